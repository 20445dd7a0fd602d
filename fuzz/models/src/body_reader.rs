//! Reads Kafka's wire format without the library, for targets that compare the library with a model.

use super::Body;
use kafka_view::DecodeErrorKind as Kind;

/// Reads a body that may be malformed. After the first error, every field is 0, null or empty.
pub struct BodyReader<'a> {
    bytes: &'a [u8],
    position: usize,
    is_flexible: bool,
    values: Vec<Value>,
    error: Option<Malformed>,
}

/// The kind and the offset of an error.
pub type Malformed = (Kind, usize);

/// A field, or the start of an array.
#[derive(Debug, PartialEq)]
pub enum Value {
    Null,
    Int(i64),
    Bytes(Vec<u8>),
    Array { len: usize },
    Tagged { tag: u32, bytes: Vec<u8> },
}

impl<'a> BodyReader<'a> {
    pub fn new(bytes: &'a [u8], is_flexible: bool) -> Self {
        BodyReader { bytes, position: 0, is_flexible, values: Vec::with_capacity(64), error: None }
    }

    /// Returns all values in wire order, or the first error.
    pub fn finish(mut self) -> Result<Vec<Value>, Malformed> {
        if self.position < self.bytes.len() {
            self.fail(Kind::TrailingBytes, self.position);
        }
        self.error.map_or(Ok(self.values), Err)
    }

    pub fn int16(&mut self) -> i16 {
        self.int(i16::from_be_bytes)
    }

    pub fn records(&mut self) -> &'a [u8] {
        self.not_null(Self::nullable_records)
    }

    pub fn nullable_records(&mut self) -> Option<&'a [u8]> {
        let len = self.length(i32::from_be_bytes)?;
        Some(self.content(len))
    }

    fn int<const N: usize, T: Copy + Into<i64>>(&mut self, from_bytes: fn([u8; N]) -> T) -> T {
        let value = from_bytes(self.chunk());
        self.values.push(Value::Int(value.into()));
        value
    }

    fn content(&mut self, len: usize) -> &'a [u8] {
        let bytes = self.take(len);
        self.values.push(Value::Bytes(bytes.to_vec()));
        bytes
    }

    fn not_null<T: Default>(&mut self, read: fn(&mut Self) -> Option<T>) -> T {
        let start = self.position;
        let value = read(self);
        if value.is_none() {
            self.fail(Kind::UnexpectedNull, start);
        }
        value.unwrap_or_default()
    }

    /// Reads a length, or `None` for null. `classic` parses it in a version that is not flexible.
    fn length<const N: usize, T: Into<i64>>(&mut self, classic: fn([u8; N]) -> T) -> Option<usize> {
        let start = self.position;
        let len = if self.is_flexible { i64::from(self.varint()) - 1 } else { classic(self.chunk()).into() };
        if len < 0 {
            self.values.push(Value::Null);
            return None;
        }
        if len > i32::MAX.into() {
            self.fail(Kind::InvalidLength, start);
        }
        self.require(len as usize).then_some(len as usize)
    }

    fn varint(&mut self) -> u32 {
        let start = self.position;
        let mut value = 0;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.chunk();
            if shift == 28 && byte > 0x0f {
                self.fail(Kind::InvalidVarint, start);
            }
            value |= u32::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                break;
            }
        }
        value
    }

    fn chunk<const N: usize>(&mut self) -> [u8; N] {
        self.take(N).try_into().unwrap_or([0; N])
    }

    fn take(&mut self, len: usize) -> &'a [u8] {
        if !self.require(len) {
            return &[];
        }
        self.position += len;
        &self.bytes[self.position - len..self.position]
    }

    /// Fails unless `len` bytes are left. Returns whether reading can continue.
    fn require(&mut self, len: usize) -> bool {
        if len > self.bytes.len() - self.position {
            self.fail(Kind::Incomplete, self.bytes.len());
        }
        self.error.is_none()
    }

    fn fail(&mut self, kind: Kind, offset: usize) {
        self.error.get_or_insert((kind, offset));
    }
}

impl<'a> Body<'a> for BodyReader<'a> {
    fn bool(&mut self) -> bool {
        self.int(|[byte]| byte != 0)
    }

    fn int8(&mut self) -> i8 {
        self.int(i8::from_be_bytes)
    }

    fn int32(&mut self) -> i32 {
        self.int(i32::from_be_bytes)
    }

    fn int64(&mut self) -> i64 {
        self.int(i64::from_be_bytes)
    }

    fn error_code(&mut self) -> i16 {
        self.int16()
    }

    fn uuid(&mut self) -> [u8; 16] {
        self.content(16).try_into().unwrap_or_default()
    }

    fn string(&mut self) -> &'a [u8] {
        self.not_null(Self::nullable_string)
    }

    fn nullable_string(&mut self) -> Option<&'a [u8]> {
        let len = self.length(i16::from_be_bytes)?;
        Some(self.content(len))
    }

    fn count(&mut self) -> usize {
        self.not_null(Self::nullable_count)
    }

    fn nullable_count(&mut self) -> Option<usize> {
        let len = self.length(i32::from_be_bytes)?;
        self.values.push(Value::Array { len });
        Some(len)
    }

    fn tags(&mut self) -> Vec<(u32, &'a [u8])> {
        let count = if self.is_flexible { self.varint() as usize } else { 0 };
        let mut tags = Vec::new();
        // Each field has at least a tag and a size.
        if self.require(count.saturating_mul(2)) {
            for _ in 0..count {
                let tag = self.varint();
                let size = self.varint();
                let bytes = self.take(size as usize);
                self.values.push(Value::Tagged { tag, bytes: bytes.to_vec() });
                tags.push((tag, bytes));
            }
        }
        tags
    }
}

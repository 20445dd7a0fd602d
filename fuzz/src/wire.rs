//! Writes Kafka's wire format without the library, for targets that compare the library with a model.

use super::Input;

/// Appends an unsigned varint, padded to at least `min_len` bytes.
pub fn push_varint(out: &mut Vec<u8>, mut value: u64, min_len: usize) {
    let min_end = out.len() + min_len;
    while value >= 0x80 || out.len() + 1 < min_end {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Writes the body of a message. Methods without an argument take their value from the input, and return it.
pub struct BodyWriter<'a> {
    pub input: Input<'a>,
    pub body: Vec<u8>,
    is_flexible: bool,
    min_varint_len: usize,
    has_tags: bool,
}

impl<'a> BodyWriter<'a> {
    /// Takes one byte from the input, which chooses padded varints and unknown tagged fields.
    pub fn new(mut input: Input<'a>, is_flexible: bool) -> Self {
        let style = input.byte();
        let min_varint_len = usize::from(style % 16).saturating_sub(10);
        BodyWriter { input, body: Vec::new(), is_flexible, min_varint_len, has_tags: style >= 0xc0 }
    }

    pub fn int32(&mut self) -> i32 {
        let value = self.input.int();
        self.body.extend(value.to_be_bytes());
        value
    }

    pub fn int64(&mut self) -> i64 {
        let value = self.input.number();
        self.body.extend(value.to_be_bytes());
        value
    }

    /// Writes an error code, which is usually 0.
    pub fn error_code(&mut self) -> i16 {
        let code = if self.input.byte() >> 4 == 0xe { self.input.short() } else { 0 };
        self.body.extend(code.to_be_bytes());
        code
    }

    /// Writes a UUID in which at most one byte is not zero.
    pub fn uuid(&mut self) -> [u8; 16] {
        let byte = self.input.byte();
        let mut uuid = [0; 16];
        uuid[usize::from(byte % 16)] = byte;
        self.body.extend(uuid);
        uuid
    }

    pub fn string(&mut self) -> &'a [u8] {
        let string = self.input.bytes().unwrap_or(b"name");
        self.write_string(Some(string));
        string
    }

    pub fn nullable_string(&mut self) -> Option<&'a [u8]> {
        let string = self.input.bytes();
        self.write_string(string);
        string
    }

    /// Writes the length of an array: up to 4, or rarely around 127, where a compact length gets its second byte.
    pub fn count(&mut self) -> usize {
        let count = match self.input.byte() {
            count @ 126..=127 => count.into(),
            byte => usize::from(byte % 5),
        };
        self.write_length(Some(count));
        count
    }

    /// Ends a struct, and returns its unknown tagged fields.
    pub fn tags(&mut self) -> Vec<(u32, &'a [u8])> {
        let mut tags = Vec::new();
        if self.is_flexible {
            let count = if self.has_tags { self.input.byte() % 3 } else { 0 };
            self.write_varint(count.into());
            for _ in 0..count {
                let tag = self.input.byte();
                let data = self.input.bytes().unwrap_or_default();
                self.write_varint(tag.into());
                self.write_varint(data.len());
                self.body.extend(data);
                tags.push((tag.into(), data));
            }
        }
        tags
    }

    /// Writes the length of an array or of a records field. `None` is null.
    pub fn write_length(&mut self, len: Option<usize>) {
        if self.is_flexible {
            self.write_varint(len.map_or(0, |len| len + 1));
        } else {
            self.body.extend(len.map_or(-1, |len| len as i32).to_be_bytes());
        }
    }

    fn write_string(&mut self, string: Option<&[u8]>) {
        if self.is_flexible {
            self.write_length(string.map(<[u8]>::len));
        } else {
            self.body.extend(string.map_or(-1, |string| string.len() as i16).to_be_bytes());
        }
        self.body.extend(string.unwrap_or_default());
    }

    fn write_varint(&mut self, value: usize) {
        push_varint(&mut self.body, value as u64, self.min_varint_len);
    }
}

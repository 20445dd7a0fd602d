//! Writes Kafka's wire format without the library, for targets that compare the library with a model.

use super::{Body, Input};
use std::ops::Range;

/// Lengths that are null, huge or no valid varint: compact ones, then those of classic strings and arrays.
const ODD_LENGTHS: [&[u8]; 14] = [
    b"\0",
    b"\x80\0",
    b"\x80\x80\x80\x80\x08",
    b"\x81\x80\x80\x80\x08",
    b"\xff\xff\xff\xff\x0f",
    b"\x81\x80\x80\x80\x10",
    b"\x81\x80\x80\x80\x80\0",
    b"\xff\xff",
    b"\xff\xfe",
    b"\x7f\xff",
    b"\xff\xff\xff\xff",
    b"\x80\0\0\0",
    b"\x40\0\0\0",
    b"\x7f\xff\xff\xff",
];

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
    damage: [u8; 4],
    /// The positions of all lengths, counts and tags, where damage matters most.
    lengths: Vec<Range<usize>>,
}

impl<'a> BodyWriter<'a> {
    /// Takes five bytes from the input, which choose padded varints, unknown tagged fields and damage.
    pub fn new(mut input: Input<'a>, is_flexible: bool) -> Self {
        let style = input.byte();
        let min_varint_len = usize::from(style % 16).saturating_sub(10);
        let has_tags = style >= 0xc0;
        let damage = input.chunk();
        BodyWriter { input, body: Vec::new(), is_flexible, min_varint_len, has_tags, damage, lengths: Vec::new() }
    }

    /// Returns the body, which a quarter of the choices damage.
    pub fn finish(self) -> Vec<u8> {
        let [kind, high, low, byte] = self.damage;
        let choice = usize::from(u16::from_be_bytes([high, low]));
        let mut body = self.body;
        let position = choice % body.len();
        let length = self.lengths[choice % self.lengths.len()].clone();
        match kind {
            0..192 => {}
            192..208 => body[position] ^= byte,
            208..216 => body.truncate(position),
            216..220 => body.insert(position + 1, byte),
            220..224 => _ = body.remove(position),
            224..228 => _ = body.splice(position.., self.input.0.iter().copied()),
            228..240 => body[length.end - 1] = body[length.end - 1].wrapping_add(byte % 5).wrapping_sub(2),
            240.. => _ = body.splice(length, ODD_LENGTHS[usize::from(byte) % ODD_LENGTHS.len()].iter().copied()),
        }
        body
    }

    /// Writes the length of an array or of a records field. `None` is null.
    pub fn write_length(&mut self, len: Option<usize>) {
        if self.is_flexible {
            self.write_varint(len.map_or(0, |len| len + 1));
        } else {
            self.write_classic_length(&len.map_or(-1, |len| len as i32).to_be_bytes());
        }
    }

    pub fn write_string(&mut self, string: Option<&[u8]>) {
        if self.is_flexible {
            self.write_length(string.map(<[u8]>::len));
        } else {
            self.write_classic_length(&string.map_or(-1, |string| string.len() as i16).to_be_bytes());
        }
        self.body.extend(string.unwrap_or_default());
    }

    fn write_varint(&mut self, value: usize) {
        let start = self.body.len();
        push_varint(&mut self.body, value as u64, self.min_varint_len);
        self.lengths.push(start..self.body.len());
    }

    fn write_classic_length(&mut self, bytes: &[u8]) {
        let start = self.body.len();
        self.body.extend(bytes);
        self.lengths.push(start..self.body.len());
    }
}

impl<'a> Body<'a> for BodyWriter<'a> {
    fn bool(&mut self) -> bool {
        self.int8() != 0
    }

    fn int8(&mut self) -> i8 {
        let byte = self.input.byte();
        self.body.push(byte);
        byte.cast_signed()
    }

    fn int32(&mut self) -> i32 {
        let value = self.input.int();
        self.body.extend(value.to_be_bytes());
        value
    }

    fn int64(&mut self) -> i64 {
        let value = self.input.number();
        self.body.extend(value.to_be_bytes());
        value
    }

    /// Writes an error code, which is usually 0.
    fn error_code(&mut self) -> i16 {
        let code = if self.input.byte() >> 4 == 0xe { self.input.short() } else { 0 };
        self.body.extend(code.to_be_bytes());
        code
    }

    /// Writes a UUID in which at most one byte is not zero.
    fn uuid(&mut self) -> [u8; 16] {
        let byte = self.input.byte();
        let mut uuid = [0; 16];
        uuid[usize::from(byte % 16)] = byte;
        self.body.extend(uuid);
        uuid
    }

    fn string(&mut self) -> &'a [u8] {
        let string = self.input.bytes().unwrap_or(b"name");
        self.write_string(Some(string));
        string
    }

    fn nullable_string(&mut self) -> Option<&'a [u8]> {
        let string = self.input.bytes();
        self.write_string(string);
        string
    }

    /// Writes the length of an array: up to 4, or rarely a long one.
    fn count(&mut self) -> usize {
        let count = match self.input.byte() {
            126 => self.input.long_count().unwrap_or(9),
            byte => usize::from(byte % 5),
        };
        self.write_length(Some(count));
        count
    }

    fn nullable_count(&mut self) -> Option<usize> {
        if self.input.byte() % 4 == 3 {
            self.write_length(None);
            return None;
        }
        Some(self.count())
    }

    fn tags(&mut self) -> Vec<(u32, &'a [u8])> {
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
}

//! Writes varints in their shortest form, without the library.

pub fn unsigned_varint(mut value: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while value > 0x7f {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
    bytes
}

/// A zigzag-encoded number.
pub fn varint(value: i64) -> Vec<u8> {
    unsigned_varint(((value << 1) ^ (value >> 63)) as u64)
}

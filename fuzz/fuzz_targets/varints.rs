//! Fuzzes numbers of variable length: the result is that of a simple reader.
#![no_main]

use kafka_view::{DecodeError, DecodeErrorKind as Kind, varint};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| varints(data));

fn varints(data: &[u8]) {
    // Take seven bits of each byte, for a number of `bits` bits.
    let plain = |bits: u32| {
        let most = bits.div_ceil(7) as usize;
        let used = data.iter().take(most).position(|byte| byte & 0x80 == 0).map(|at| at + 1);
        let number = |n| data[..n].iter().rev().fold(0_u128, |sum, byte| sum << 7 | u128::from(byte & 0x7f));
        match used {
            Some(used) if number(used) >> bits == 0 => Ok((number(used), used)),
            None if data.len() < most => Err((Kind::Incomplete, data.len(), 1)),
            _ => Err((Kind::InvalidVarint, 0, 0)),
        }
    };
    let error_fields = |error: DecodeError| (error.kind, error.offset as usize, error.missing);
    let zigzag = |(number, used): (u128, usize)| ((number >> 1) as i128 ^ -((number & 1) as i128), used);
    assert_eq!(varint::unsigned(data).map(|(n, used)| (n.into(), used)).map_err(error_fields), plain(32));
    assert_eq!(varint::signed(data).map(|(n, used)| (n.into(), used)).map_err(error_fields), plain(32).map(zigzag));
    assert_eq!(
        varint::signed_long(data).map(|(n, used)| (n.into(), used)).map_err(error_fields),
        plain(64).map(zigzag)
    );
}

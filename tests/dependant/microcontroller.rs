//! With the README's features for a microcontroller, all four codecs decompress without a heap, and two of them compress.
//!
//! The program runs on the host. For a target without an operating system, it links only if no crate needs `std` or a heap.
#![cfg_attr(target_os = "none", no_std, no_main)]

use kafka_view::compression::{Codec, CompressError, Decompressor, compress, decompress};

/// Includes a file that `server.rs` has written.
macro_rules! saved {
    ($name:literal) => {
        include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/payloads/", $name))
    };
}

const TEXT: &[u8] = saved!("text");

#[cfg_attr(target_os = "none", unsafe(no_mangle))]
fn main() {
    expect_text(Codec::Gzip, saved!("gzip"));
    expect_text(Codec::Snappy, saved!("snappy"));
    expect_text(Codec::Lz4, saved!("lz4"));
    expect_text(Codec::Zstd, saved!("zstd"));

    let mut payload = [0; TEXT.len() / 2];
    for codec in [Codec::Snappy, Codec::Lz4] {
        let len = compress(codec, TEXT, &mut payload).unwrap();
        expect_text(codec, &payload[..len]);
    }
    for codec in [Codec::Gzip, Codec::Zstd] {
        assert_eq!(compress(codec, TEXT, &mut payload), Err(CompressError::Unavailable(codec)));
    }
}

/// Decompresses a payload at once, and then in pieces.
fn expect_text(codec: Codec, mut payload: &[u8]) {
    let mut memory = [0; 80 << 10];
    assert_eq!(decompress(codec, payload, &mut memory), Ok(TEXT), "{codec:?}");

    let mut decompressor = Decompressor::new(&mut memory, 1 << 20);
    decompressor.start(codec).unwrap();
    while decompressor.fill(&mut payload).unwrap() {}
    assert_eq!(decompressor.unread(), TEXT, "{codec:?}");
}

#[cfg(target_os = "none")]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    loop {}
}

//! Decompresses the records of a batch into a buffer, and compresses them.
//!
//! The floor calls the codec's library directly. For lz4, snappy and zstd it skips the framing around the blocks, and
//! the checksums unless the library always checks them. For gzip it is the reader of `flate2`, which checks the CRC-32;
//! `inflate` leaves out the CRC-32, which is most of the work.
//!
//! For compressing, the floor is `snap` or `lz4_flex`, which search in the same way. gzip and zstd are left out, because there
//! the crate only calls the library.

use crate::records;
use crate::workload::Workload;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;
use kafka_view::compression::{Codec, compress, decompress};
use kafka_view::records::HEADER_LEN;
use miniz_oxide::inflate::core::inflate_flags::TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF;
use miniz_oxide::inflate::core::{DecompressorOxide, decompress as inflate};
use std::cell::RefCell;
use std::io::{Read, Write};
use test_support::content;

pub fn workloads() -> Vec<Workload> {
    let payload = records::batch(2_000, 2).split_off(HEADER_LEN);
    let len = payload.len();
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::default());
    gzip.write_all(&payload).unwrap();
    let gzip = gzip.finish().unwrap();
    let snappy = snap::raw::Encoder::new().compress_vec(&payload).unwrap();
    let lz4 = {
        let mut encoder = lz4::EncoderBuilder::new();
        encoder.block_mode(lz4::BlockMode::Independent).checksum(lz4::ContentChecksum::NoChecksum);
        encoder.block_checksum(lz4::liblz4::BlockChecksum::NoBlockChecksum);
        let mut encoder = encoder.build(Vec::new()).unwrap();
        encoder.write_all(&payload).unwrap();
        encoder.finish().0
    };
    let zstd = zstd::encode_all(&payload[..], 3).unwrap();

    let ours = |name, codec, bytes: &[u8]| {
        Workload::transform(name, "view", bytes, len, move |bytes, out| {
            decompress(codec, bytes, out).unwrap().len() as u64
        })
    };
    let events = content::events(1200).split_off(HEADER_LEN);
    vec![
        compressing("compress lz4", "view", &events, |bytes, out| _ = compress(Codec::Lz4, bytes, out).unwrap()),
        compressing("compress lz4", "floor", &events, |bytes, out| {
            for (block, out) in bytes.chunks(64 << 10).zip(out.chunks_mut(80 << 10)) {
                lz4_flex::block::compress_into(block, out).unwrap();
            }
        }),
        compressing("compress snappy", "view", &events, |bytes, out| _ = compress(Codec::Snappy, bytes, out).unwrap()),
        compressing("compress snappy", "floor", &events, |bytes, out| {
            let mut encoder = snap::raw::Encoder::new();
            for (chunk, out) in bytes.chunks(32 << 10).zip(out.chunks_mut(40 << 10)) {
                encoder.compress(chunk, out).unwrap();
            }
        }),
        ours("decompress gzip", Codec::Gzip, &gzip),
        Workload::transform("decompress gzip", "inflate", &gzip, len, |bytes, out| {
            let mut state = DecompressorOxide::new();
            inflate(&mut state, &bytes[10..], out, 0, TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF).2 as u64
        }),
        Workload::transform("decompress gzip", "floor", &gzip, len, |bytes, out| {
            let mut reader = GzDecoder::new(bytes);
            reader.read_exact(out).unwrap();
            // The CRC-32 is checked at the end of the stream.
            assert_eq!(reader.read(&mut [0]).unwrap(), 0);
            out.len() as u64
        }),
        ours("decompress lz4", Codec::Lz4, &lz4),
        Workload::transform("decompress lz4", "floor", &lz4, len, lz4_blocks),
        ours("decompress snappy", Codec::Snappy, &snappy),
        Workload::transform("decompress snappy", "floor", &snappy, len, |bytes, out| {
            snap::raw::Decoder::new().decompress(bytes, out).unwrap() as u64
        }),
        ours("decompress zstd", Codec::Zstd, &zstd),
        Workload::transform("decompress zstd", "floor", &zstd, len, |bytes, out| {
            ruzstd::decoding::FrameDecoder::new().decode_all(bytes, out).unwrap() as u64
        }),
    ]
}

/// A way to compress. Each way has its own output, so the result is only the length of the input.
fn compressing(name: &str, way: &'static str, input: &[u8], run: impl Fn(&[u8], &mut [u8]) + 'static) -> Workload {
    let out = RefCell::new(vec![0; 2 * input.len()]);
    Workload::read(name, way, input, move |bytes| {
        run(bytes, &mut out.borrow_mut());
        bytes.len() as u64
    })
}

/// Decompresses the blocks of an lz4 frame whose header has seven bytes.
fn lz4_blocks(bytes: &[u8], out: &mut [u8]) -> u64 {
    let (mut at, mut end) = (7, 0);
    loop {
        let length = u32::from_le_bytes(bytes[at..at + 4].try_into().unwrap());
        at += 4;
        if length == 0 {
            return end as u64;
        }
        let block = &bytes[at..at + (length & 0x7fff_ffff) as usize];
        at += block.len();
        let is_compressed = length >> 31 == 0;
        end += if is_compressed {
            lz4_flex::block::decompress_into(block, &mut out[end..]).unwrap()
        } else {
            out[end..end + block.len()].copy_from_slice(block);
            block.len()
        };
    }
}

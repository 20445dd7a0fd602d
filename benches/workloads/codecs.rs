//! Decompresses the records of a batch into a buffer, and compresses them.
//!
//! The floor calls the codec's library directly. For lz4 and snappy it skips the framing around the blocks. For zstd
//! it is libzstd. For gzip it is the reader of `flate2`, which checks the CRC-32;
//! `inflate` leaves out the CRC-32, which is most of the work.
//!
//! For compressing, the floor is `snap` or `lz4_flex`, which search in the same way. gzip and zstd are left out, because there
//! the crate only calls the library. `benches/peers` compares the time of every codec with the fastest libraries.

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
    let [gzip, snappy, lz4, zstd] = compressed(&payload);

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
        Workload::transform("decompress lz4", "floor", &lz4, len, |bytes, out| {
            lz4_blocks(bytes, out, |block, out| lz4_flex::block::decompress_into(block, out).unwrap()) as u64
        }),
        ours("decompress snappy", Codec::Snappy, &snappy),
        Workload::transform("decompress snappy", "floor", &snappy, len, |bytes, out| {
            snap::raw::Decoder::new().decompress(bytes, out).unwrap() as u64
        }),
        ours("decompress zstd", Codec::Zstd, &zstd),
        Workload::transform("decompress zstd", "floor", &zstd, len, |bytes, out| {
            zstd::bulk::decompress_to_buffer(bytes, out).unwrap() as u64
        }),
    ]
}

/// The payload as gzip, snappy, lz4 and zstd, written by other libraries.
pub fn compressed(payload: &[u8]) -> [Vec<u8>; 4] {
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::default());
    gzip.write_all(payload).unwrap();
    let snappy = snap::raw::Encoder::new().compress_vec(payload).unwrap();
    let mut lz4 = lz4::EncoderBuilder::new();
    lz4.block_mode(lz4::BlockMode::Independent).checksum(lz4::ContentChecksum::NoChecksum);
    lz4.block_checksum(lz4::liblz4::BlockChecksum::NoBlockChecksum);
    let mut lz4 = lz4.build(Vec::new()).unwrap();
    lz4.write_all(payload).unwrap();
    [gzip.finish().unwrap(), snappy, lz4.finish().0, zstd::encode_all(payload, 3).unwrap()]
}

/// A way to compress. Each way has its own output, so the result is only the length of the input.
pub fn compressing(name: &str, way: &'static str, input: &[u8], run: impl Fn(&[u8], &mut [u8]) + 'static) -> Workload {
    let out = RefCell::new(vec![0; 2 * input.len()]);
    Workload::read(name, way, input, move |bytes| {
        run(bytes, &mut out.borrow_mut());
        bytes.len() as u64
    })
}

/// Decompresses the blocks of an lz4 frame whose header has seven bytes.
pub fn lz4_blocks(bytes: &[u8], out: &mut [u8], decompress: impl Fn(&[u8], &mut [u8]) -> usize) -> usize {
    let (mut at, mut end) = (7, 0);
    loop {
        let length = u32::from_le_bytes(bytes[at..at + 4].try_into().unwrap());
        at += 4;
        if length == 0 {
            return end;
        }
        let block = &bytes[at..at + (length & 0x7fff_ffff) as usize];
        at += block.len();
        let is_compressed = length >> 31 == 0;
        end += if is_compressed {
            decompress(block, &mut out[end..])
        } else {
            out[end..end + block.len()].copy_from_slice(block);
            block.len()
        };
    }
}

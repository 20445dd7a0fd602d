//! Each codec beside the fastest libraries for it, on 85 kB of JSON readings.
//!
//! Every operation creates its own context, except that the feature `native` reuses libzstd's. For lz4 and snappy, the other libraries compress
//! blocks of the sizes that Kafka uses, without the few bytes of framing.

use kafka_view::compression::{Codec, compress, decompress};
use workloads::codecs::{compressed, compressing, lz4_blocks};
use workloads::workload::Workload;

/// Reads the input, writes the output and returns its length.
type Transform = Box<dyn Fn(&[u8], &mut [u8]) -> usize>;

struct Library {
    codec: Codec,
    way: &'static str,
    compress: Transform,
    decompress: Transform,
}

/// In the order of [`compressed`].
const CODECS: [Codec; 4] = [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

pub fn workloads(ours: &'static str) -> Vec<Workload> {
    let json = readings();
    let mut all = Vec::new();
    for (codec, payload) in CODECS.into_iter().zip(compressed(&json)) {
        for Library { way, compress, decompress, .. } in libraries(ours).filter(|library| library.codec == codec) {
            all.push(compressing(&format!("compress JSON, {codec}"), way, &json, move |bytes, out| {
                _ = compress(bytes, out)
            }));
            let name = format!("decompress JSON, {codec}");
            all.push(Workload::transform(name, way, &payload, json.len(), move |bytes, out| {
                decompress(bytes, out) as u64
            }));
        }
    }
    all
}

pub fn print_sizes(ours: &'static str) {
    let json = readings();
    for Library { codec, way, compress, .. } in libraries(ours) {
        println!("{codec}\t{way}\t{}", compress(&json, &mut vec![0; 2 * json.len()]));
    }
}

fn libraries(way: &'static str) -> impl Iterator<Item = Library> {
    let ours = CODECS.map(|codec| Library {
        codec,
        way,
        compress: Box::new(move |bytes, out| compress(codec, bytes, out).unwrap()),
        decompress: Box::new(move |bytes, out| decompress(codec, bytes, out).unwrap().len()),
    });
    ours.into_iter().chain([zlib_rs(), libdeflate(), snap(), liblz4(), libzstd()])
}

fn zlib_rs() -> Library {
    Library {
        codec: Codec::Gzip,
        way: "zlib-rs",
        compress: Box::new(|bytes, out| {
            let mut stream = flate2::Compress::new_gzip(flate2::Compression::default(), 15);
            assert_eq!(stream.compress(bytes, out, flate2::FlushCompress::Finish).unwrap(), flate2::Status::StreamEnd);
            stream.total_out() as usize
        }),
        decompress: Box::new(|bytes, out| {
            let mut stream = flate2::Decompress::new_gzip(15);
            assert_eq!(
                stream.decompress(bytes, out, flate2::FlushDecompress::Finish).unwrap(),
                flate2::Status::StreamEnd
            );
            stream.total_out() as usize
        }),
    }
}

fn libdeflate() -> Library {
    Library {
        codec: Codec::Gzip,
        way: "libdeflate",
        compress: Box::new(|bytes, out| {
            libdeflater::Compressor::new(Default::default()).gzip_compress(bytes, out).unwrap()
        }),
        decompress: Box::new(|bytes, out| libdeflater::Decompressor::new().gzip_decompress(bytes, out).unwrap()),
    }
}

fn snap() -> Library {
    Library {
        codec: Codec::Snappy,
        way: "snap",
        compress: Box::new(|bytes, out| {
            let mut encoder = snap::raw::Encoder::new();
            bytes.chunks(32 << 10).fold(0, |len, chunk| len + encoder.compress(chunk, &mut out[len..]).unwrap())
        }),
        decompress: Box::new(|bytes, out| snap::raw::Decoder::new().decompress(bytes, out).unwrap()),
    }
}

fn liblz4() -> Library {
    use lz4::block::{compress_to_buffer, decompress_to_buffer};
    Library {
        codec: Codec::Lz4,
        way: "liblz4",
        compress: Box::new(|bytes, out| {
            bytes
                .chunks(64 << 10)
                .fold(0, |len, block| len + compress_to_buffer(block, None, false, &mut out[len..]).unwrap())
        }),
        decompress: Box::new(|bytes, out| {
            lz4_blocks(bytes, out, |block, out| decompress_to_buffer(block, Some(out.len() as i32), out).unwrap())
        }),
    }
}

fn libzstd() -> Library {
    Library {
        codec: Codec::Zstd,
        way: "libzstd",
        compress: Box::new(|bytes, out| zstd::bulk::compress_to_buffer(bytes, out, 3).unwrap()),
        decompress: Box::new(|bytes, out| zstd::bulk::decompress_to_buffer(bytes, out).unwrap()),
    }
}

fn readings() -> Vec<u8> {
    let mut seed = 1u64;
    let reading = |i: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let (device, time, bar) = (seed >> 60, 1_790_000_000_000 + 250 * i, (seed >> 20) % 300);
        let celsius = format!("{}.{}", 20 + (seed >> 40) % 9, (seed >> 30) % 100);
        format!(r#"{{"device":"press-{device}","time":{time},"celsius":{celsius},"bar":{bar},"state":"running"}}"#)
    };
    (0..1000).map(reading).collect::<String>().into_bytes()
}

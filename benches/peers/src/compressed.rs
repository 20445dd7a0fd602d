//! ShareFetch responses with one compressed batch of JSON records, as other libraries compress it.

use kafka_view::Records;
use kafka_view::compression::Codec;
use kafka_view::records::BuildError;
use test_support::content;
use workloads::workload::Workload;
use workloads::{codecs, consume, records, share_fetch};

/// The responses, with the names of their workloads.
pub fn responses() -> Vec<(String, Vec<u8>)> {
    let mut all = Vec::new();
    for count in [100, 2000] {
        let plain = content::events(count);
        let batch = Records::from(&plain[..]).batches().next().unwrap().unwrap();
        let [gzip, _, lz4, zstd] = codecs::compressed(batch.payload());
        let snappy = snappy_frame(batch.payload());
        for (codec, payload) in [(Codec::Gzip, gzip), (Codec::Snappy, snappy), (Codec::Lz4, lz4), (Codec::Zstd, zstd)] {
            let copy = |_: &[u8], room: &mut [u8]| {
                room[..payload.len()].copy_from_slice(&payload);
                Ok::<_, BuildError>(payload.len())
            };
            let batch = batch.with_payload(codec, plain.clone().leak(), copy).unwrap();
            let name = format!("consume ShareFetch, {codec}, {count} records");
            all.push((name, share_fetch::response(batch.as_bytes(), 1, 1, 1)));
        }
    }
    all
}

/// Consumes each response with `ShareDelivery`.
pub fn by_delivery(way: &'static str) -> Vec<Workload> {
    let mut all = Vec::new();
    for (name, bytes) in responses() {
        let decompressor = records::decompressor();
        all.push(Workload::read(name, way, &bytes, move |bytes| {
            consume::by_delivery(bytes, &mut decompressor.borrow_mut())
        }));
    }
    all
}

/// The frame of `snappy-java`. krabka reads no raw blocks.
fn snappy_frame(payload: &[u8]) -> Vec<u8> {
    let mut frame = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec();
    for chunk in payload.chunks(32 << 10) {
        let block = snap::raw::Encoder::new().compress_vec(chunk).unwrap();
        frame.extend((block.len() as u32).to_be_bytes());
        frame.extend(block);
    }
    frame
}

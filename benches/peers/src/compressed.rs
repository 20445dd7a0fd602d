//! ShareFetch responses with one compressed batch of JSON records, as other libraries compress it.

use kafka_view::Records;
use kafka_view::compression::Codec;
use kafka_view::records::BuildError;
use test_support::content;
use workloads::workload::Workload;
use workloads::{codecs, share_fetch};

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
            let name = format!("read ShareFetch, {codec}, {count} records");
            all.push((name, share_fetch::response(batch.as_bytes(), 1, 1, 1)));
        }
    }
    all
}

/// Reads each response with `acquired`.
pub fn with_acquired(way: &'static str) -> Vec<Workload> {
    responses().into_iter().map(|(name, bytes)| share_fetch::with_acquired(name, way, &bytes)).collect()
}

/// Reads each response with a loop over its batches, and with memory that is reused.
#[cfg(feature = "native")]
pub fn by_batch() -> Vec<Workload> {
    use workloads::records;

    /// Decompresses each batch as a whole, as krabka does.
    fn by_buffer(records: Records<'_>, memory: &mut [u8]) -> u64 {
        let mut sum = 0u64;
        for batch in records.batches() {
            let batch = batch.unwrap();
            records::verify_crc(&batch);
            for record in batch.records_in(batch.decompress(memory).unwrap()).unwrap() {
                sum = sum.wrapping_add(records::of_record(&record.unwrap()));
            }
        }
        sum
    }

    let mut all = Vec::new();
    for (name, bytes) in responses() {
        let memory = std::cell::RefCell::new(vec![0; 1 << 20]);
        all.push(Workload::read(&*name, "decompress", &bytes, move |bytes| {
            share_fetch::by_view_with(bytes, |records| by_buffer(records, &mut memory.borrow_mut()))
        }));
        let decompressor = records::decompressor();
        all.push(Workload::read(name, "RecordReader", &bytes, move |bytes| {
            share_fetch::by_view_with(bytes, |records| records::by_reader(records, &mut decompressor.borrow_mut()))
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

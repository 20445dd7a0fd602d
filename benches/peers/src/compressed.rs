//! ShareFetch responses with one compressed batch of JSON records, as other libraries compress it.

use kafka_view::Records;
use kafka_view::compression::Codec;
use kafka_view::records::BuildError;
use std::cell::RefCell;
use test_support::content;
use workloads::workload::Workload;
use workloads::{codecs, records, share_fetch};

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

/// Reads each response with memory that is reused.
pub fn workloads(way: &'static str, read: impl Fn(Records<'_>, &mut [u8]) -> u64 + Copy + 'static) -> Vec<Workload> {
    let workload = |(name, bytes): (String, Vec<u8>)| {
        let memory = RefCell::new(vec![0; 1 << 20]);
        Workload::read(name, way, &bytes, move |bytes| {
            share_fetch::by_view_with(bytes, |records| read(records, &mut memory.borrow_mut()))
        })
    };
    responses().into_iter().map(workload).collect()
}

/// Decompresses each batch as a whole, as krabka does.
pub fn by_buffer(records: Records<'_>, memory: &mut [u8]) -> u64 {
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

/// Streams each batch through a new `Decompressor`.
#[cfg(feature = "native")]
pub fn by_reader(records: Records<'_>, memory: &mut [u8]) -> u64 {
    use kafka_view::{compression::Decompressor, records::RecordReader};
    let (mut decompressor, mut sum) = (Decompressor::new(memory, 16 << 20), 0u64);
    for batch in records.batches() {
        let batch = batch.unwrap();
        records::verify_crc(&batch);
        let mut reader = RecordReader::new(&batch, &mut decompressor).unwrap();
        while let Some(record) = reader.next_record().unwrap() {
            sum = sum.wrapping_add(records::of_record(&record));
        }
    }
    sum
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

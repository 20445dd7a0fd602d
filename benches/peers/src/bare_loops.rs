//! Consumes the compressed responses with loops over their batches. Like the other libraries, they acknowledge with a [`Member`].

use kafka_view::Decode;
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use kafka_view::records::{Record, RecordBatch, RecordReader};
use std::cell::RefCell;
use workloads::member::Member;
use workloads::records;
use workloads::workload::Workload;

pub fn workloads() -> Vec<Workload> {
    let mut all = Vec::new();
    for (name, bytes) in crate::compressed::responses() {
        let memory = RefCell::new(vec![0; 1 << 20]);
        all.push(consume(&name, "decompress", &bytes, move |batch, member| {
            by_buffer(batch, member, &mut memory.borrow_mut())
        }));
        let decompressor = records::decompressor();
        all.push(consume(&name, "RecordReader", &bytes, move |batch, member| {
            by_reader(batch, member, &mut decompressor.borrow_mut())
        }));
    }
    all
}

fn consume(
    name: &str,
    way: &'static str,
    response: &[u8],
    read_batch: impl Fn(&RecordBatch<'_>, &mut Member) -> u64 + 'static,
) -> Workload {
    let member = RefCell::new(Member::default());
    Workload::read(name, way, response, move |bytes| {
        let mut member = member.borrow_mut();
        let mut sum = 0;
        for (_, partition) in ShareFetchResponseView::decode(bytes, 1).unwrap().partitions().unwrap() {
            member.start(partition.acquired_records.iter().map(|range| (range.first_offset, range.last_offset)));
            for batch in partition.records.unwrap_or_default().batches() {
                let batch = batch.unwrap();
                sum += read_batch(&batch, &mut member);
            }
            sum += member.finish();
        }
        sum
    })
}

/// Decompresses the batch as a whole, as krabka does.
fn by_buffer(batch: &RecordBatch<'_>, member: &mut Member, memory: &mut [u8]) -> u64 {
    let mut sum = 0;
    for record in batch.records_in(batch.decompress(memory).unwrap()).unwrap() {
        sum += accept(&record.unwrap(), member);
    }
    sum
}

fn by_reader(batch: &RecordBatch<'_>, member: &mut Member, decompressor: &mut Decompressor<'_>) -> u64 {
    let mut sum = 0;
    let mut reader = RecordReader::new(batch, decompressor).unwrap();
    while let Some(record) = reader.next_record().unwrap() {
        sum += accept(&record, member);
    }
    sum
}

/// Returns the sum of the record's fields, or 0 if the record is not acquired.
#[inline(always)]
fn accept(record: &Record<'_>, member: &mut Member) -> u64 {
    if member.accept(record.offset) { records::of_record(record) } else { 0 }
}

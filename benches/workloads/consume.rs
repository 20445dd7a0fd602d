//! Consumes a ShareFetchResponse: every way selects the acquired records, reads them, and acknowledges all acquired offsets.
//!
//! The result is the sum of the records' fields, plus the number of acknowledged offsets.

use super::member::Member;
use super::share_fetch::{by_chunks_with, response, response_with_ranges};
use super::workload::{Workload, leak};
use super::{allocations, floor, records};
use kafka_view::Decode;
use kafka_view::compression::Decompressor;
use kafka_view::events::Next;
use kafka_view::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView};
use kafka_view::records::{BatchEvent, BatchSettings, ControlRecord, NewRecord, RecordBatchBuilder};
use kafka_view::share::{AcknowledgeType, Acknowledgements, ChunkedAcquiredReader, ShareDelivery, Step};
use std::cell::RefCell;

/// The workload whose records do not fit into the chunked reader's window.
const LARGE_VALUES: &str = "consume ShareFetch, values of 100 kB";
/// All offsets are below this one.
const END_OFFSET: usize = 500;

pub fn workloads() -> Vec<Workload> {
    let mut all = Vec::new();
    for (name, bytes) in responses() {
        for (way, run) in [("ShareDelivery", by_delivery as fn(&[u8], &mut _) -> u64), ("acquired", by_acquired)] {
            let decompressor = records::decompressor();
            all.push(Workload::read(name, way, &bytes, move |bytes| run(bytes, &mut decompressor.borrow_mut())));
        }
        if name != LARGE_VALUES {
            all.push(Workload::read(name, "ChunkedAcquiredReader", &bytes, by_chunks));
        }
        let member = RefCell::new(Member::default());
        all.push(Workload::read(name, "floor", &bytes, move |bytes| {
            floor::consume_share_fetch(bytes, &mut member.borrow_mut())
        }));
    }
    all
}

/// The responses to consume, with the names of their workloads.
pub fn responses() -> Vec<(&'static str, Vec<u8>)> {
    let single = |offset| batch([offset], 100);
    let compacted = batch((0..400).filter(|offset| offset % 4 < 2), 100);
    let transaction = |first| [batch(first..first + 3, 100), marker(first + 3)].concat();
    let transactions = (0..200).step_by(4).flat_map(transaction);
    let every_fifth = (4..500).step_by(5).map(|offset| offset..=offset);
    let redelivered = response_with_ranges(leak(batch(0..500, 100)), 1, 1, every_fifth);
    vec![
        ("consume ShareFetch, 1 partition", response(leak(batch(0..100, 100)), 1, 1, 1)),
        ("consume ShareFetch, 100 batches of 1 record", response(leak((0..100).flat_map(single)), 1, 1, 1)),
        ("consume ShareFetch, 500 partitions of 1 record", response(leak(single(0)), 1, 500, 1)),
        ("consume ShareFetch, compacted", response(leak(compacted), 1, 1, 1)),
        ("consume ShareFetch, small transactions", response(leak(transactions), 1, 1, 1)),
        ("consume ShareFetch, a fifth redelivered", redelivered),
        (LARGE_VALUES, response(leak((0..5).flat_map(|offset| batch([offset], 100_000))), 1, 1, 1)),
    ]
}

/// A batch with a value of this length at each offset. It must not exceed 1 MiB.
pub fn batch(offsets: impl IntoIterator<Item = i64>, value_len: usize) -> Vec<u8> {
    let mut buf = vec![0; 1 << 20];
    let settings = BatchSettings { base_offset: None, ..Default::default() };
    let mut builder = RecordBatchBuilder::new(&mut buf, settings).unwrap();
    for offset in offsets {
        let value = vec![offset as u8; value_len];
        let timestamp = 1_700_000_000_000 + offset / 10;
        let record = NewRecord { offset: Some(offset), timestamp, value: Some(&value), ..Default::default() };
        builder.push(&record).unwrap();
    }
    allocations::forbid(|| builder.finish()).unwrap().as_bytes().to_vec()
}

/// The batch that commits a transaction.
fn marker(offset: i64) -> Vec<u8> {
    let settings = BatchSettings {
        base_offset: Some(offset),
        producer_id: 1,
        producer_epoch: 0,
        is_transactional: true,
        is_control: true,
        ..Default::default()
    };
    let mut buf = [0; 128];
    let mut builder = RecordBatchBuilder::new(&mut buf, settings).unwrap();
    builder.push_control(1_700_000_000_000, &ControlRecord::Commit(Default::default())).unwrap();
    builder.finish().unwrap().as_bytes().to_vec()
}

/// Uses `ShareDelivery` on a body without a header, which is what the other ways get.
pub fn by_delivery(bytes: &[u8], decompressor: &mut Decompressor<'_>) -> u64 {
    let response = ShareFetchResponseView::decode(bytes, 1).unwrap();
    let mut delivery = ShareDelivery::<32>::new(&response, decompressor);
    let mut sum = 0;
    while let Some((_, _, step)) = delivery.next_step().unwrap() {
        match step {
            Step::Process(record) => {
                sum += records::of_record(&record);
                delivery.acknowledge(AcknowledgeType::ACCEPT);
            }
            Step::Report(error) => panic!("{error}"),
            Step::Send(acks) => sum += count(acks),
        }
    }
    sum
}

fn by_acquired(bytes: &[u8], decompressor: &mut Decompressor<'_>) -> u64 {
    let mut sum = 0;
    for (_, partition) in ShareFetchResponseView::decode(bytes, 1).unwrap().partitions().unwrap() {
        let mut acks = Acknowledgements::<512>::new();
        let mut records = partition.acquired(decompressor).unwrap();
        while let Some(record) = records.next_record(&mut acks).unwrap() {
            sum += records::of_record(&record);
            acks.accept(record.offset).unwrap();
        }
        sum += count(&acks);
    }
    sum
}

fn by_chunks(bytes: &[u8]) -> u64 {
    let mut acquired = ChunkedAcquiredReader::<16>::new();
    let mut acks = Acknowledgements::<512>::new();
    let mut candidates = [0; END_OFFSET];
    let mut sum = 0;
    by_chunks_with(bytes, |events, next| {
        if let Some(BatchEvent::Record(record)) = acquired.observe(events, next).unwrap() {
            candidates[record.offset as usize] = records::of_record(&record);
        }
        while let Some(range) = acquired.next_range(&mut acks) {
            sum += candidates[range.first_offset as usize..=range.last_offset as usize].iter().sum::<u64>();
            acks.add(range.offsets(), AcknowledgeType::ACCEPT).unwrap();
        }
        if matches!(next, Next::Event(Event::PartitionData(partition)) if partition.is_end()) {
            sum += count(&acks);
            acks.clear();
        }
    });
    sum
}

fn count<const N: usize>(acks: &Acknowledgements<N>) -> u64 {
    acks.iter().map(|(offsets, _)| (offsets.end() - offsets.start() + 1) as u64).sum()
}

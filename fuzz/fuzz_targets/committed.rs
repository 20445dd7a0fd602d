//! Fuzzes `ReadCommitted`: it admits the batches that Kafka's `CompletedFetch` would return.
#![no_main]

use kafka_view::messages::fetch::{
    AbortedTransaction, FetchResponse, FetchResponseView, FetchableTopicResponse, PartitionData,
};
use kafka_view::records::{BatchSettings, ControlRecord, ReadCommitted, RecordBatchBuilder};
use kafka_view::{Decode, Encode};
use kafka_view_fuzz::{Input, with_buffers};
use libfuzzer_sys::fuzz_target;
use std::collections::HashSet;

fuzz_target!(|data: &[u8]| committed(data));

/// Like Kafka, keeps a queue of aborted transactions, and the set of producers whose aborted transaction has begun.
///
/// Input: the number of aborted transactions; producer and offset of each; two bytes for each batch.
fn committed(data: &[u8]) {
    let mut input = Input(data);
    let mut aborted = Vec::new();
    for _ in 0..input.byte() % 12 {
        let [producer, offset] = input.chunk();
        let (producer_id, first_offset) = (i64::from(producer % 4), i64::from(offset));
        aborted.push(AbortedTransaction { producer_id, first_offset, ..Default::default() });
    }
    let listed = aborted.clone();
    aborted.sort_by_key(|transaction| transaction.first_offset);
    let partitions = [PartitionData { aborted_transactions: Some((&listed[..]).into()), ..Default::default() }];
    let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let response = FetchResponse { responses: (&topics).into(), ..Default::default() };
    with_buffers([1024, 256, 48], |[bytes, batch, table]| {
        let n = response.encode(11, bytes).expect("the buffer is large enough");
        let response = FetchResponseView::decode(&bytes[..n], 11).expect("an encoded response decodes");
        let partition = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        let list = partition.expect("the response has it").aborted_transactions.expect("the response has it");
        // Two bytes have no room for an index.
        let table = if data.len().is_multiple_of(2) { table } else { &mut table[..2] };
        let mut filter = ReadCommitted::new(list, table).expect("the table has a bit for each transaction");

        let mut queue = aborted.iter().peekable();
        let mut open = HashSet::new();
        let mut offset = 0;
        while !input.is_empty() {
            let [kind, gap] = input.chunk();
            let is_control = kind & 3 == 3;
            let settings = BatchSettings {
                base_offset: Some(offset),
                last_offset: Some(offset + i64::from(gap % 8)),
                producer_id: i64::from(kind >> 2 & 3),
                producer_epoch: 0,
                base_sequence: if is_control { -1 } else { 0 },
                is_transactional: kind & 3 != 1,
                is_control,
                ..Default::default()
            };
            let mut builder = RecordBatchBuilder::new(batch, settings).expect("the settings are valid");
            let is_abort = is_control && kind & 0x20 == 0 && kind & 0xc0 != 0;
            if is_control && kind & 0xc0 != 0 {
                let marker = Default::default();
                let marker = if is_abort { ControlRecord::Abort(marker) } else { ControlRecord::Commit(marker) };
                builder.push_control(0, &marker).expect("the buffer is large enough");
            }
            let batch = builder.finish().expect("the buffer is large enough");
            offset = batch.next_offset() + i64::from(gap >> 6);

            while let Some(next) = queue.next_if(|next| next.first_offset <= batch.last_offset()) {
                open.insert(next.producer_id);
            }
            let is_void = settings.is_transactional && open.contains(&settings.producer_id);
            if is_control && open.remove(&settings.producer_id) && !is_abort {
                return; // Kafka lists a transaction only if its producer's next marker aborts it
            }
            assert_eq!(filter.admits(&batch), Ok(!is_control && !is_void));
        }
    });
}

//! The manual's taps count only what is whole and meant for the application.

use crate::records::share::encode;
use kafka_view::messages::control_record::EndTxnMarker;
use kafka_view::messages::fetch::{AbortedTransaction, FetchResponse, FetchableTopicResponse, PartitionData};
use kafka_view::records::{BatchSettings, ControlRecord, NewRecord, RecordBatchBuilder};

const VERSION: i16 = 12;

/// A transactional batch with `count` records, or with a marker.
fn batch(base_offset: i64, producer_id: i64, count: usize, marker: Option<ControlRecord<'_>>) -> Vec<u8> {
    let settings = BatchSettings {
        base_offset: Some(base_offset),
        producer_id,
        producer_epoch: 0,
        base_sequence: if marker.is_some() { -1 } else { 0 },
        is_transactional: true,
        is_control: marker.is_some(),
        ..Default::default()
    };
    let mut buffer = [0; 1000];
    let mut builder = RecordBatchBuilder::new(&mut buffer, settings).unwrap();
    for _ in 0..count {
        builder.push(&NewRecord { value: Some(b"job"), ..Default::default() }).unwrap();
    }
    if let Some(marker) = marker {
        builder.push_control(0, &marker).unwrap();
    }
    builder.finish().unwrap().as_bytes().to_vec()
}

/// Producer 7 commits 1 record, aborts 2 and commits 8. Producer 8 commits 4 meanwhile. A batch of 16 follows.
fn log() -> [Vec<u8>; 9] {
    let commit = Some(ControlRecord::Commit(EndTxnMarker::default()));
    [
        batch(0, 7, 1, None),
        batch(1, 7, 0, commit),
        batch(2, 7, 2, None),
        batch(4, 8, 4, None),
        batch(8, 7, 0, Some(ControlRecord::Abort(EndTxnMarker::default()))),
        batch(9, 8, 0, commit),
        batch(10, 7, 8, None),
        batch(18, 7, 0, commit),
        batch(19, 7, 16, None),
    ]
}

/// Two partitions with the same records. Only the first lists the aborted transaction, and a later one that does not begin here.
fn response(records: &[u8]) -> Vec<u8> {
    let aborted =
        [2, 100].map(|first_offset| AbortedTransaction { producer_id: 7, first_offset, ..Default::default() });
    let partitions = [Some((&aborted).into()), None].map(|aborted_transactions| PartitionData {
        aborted_transactions,
        records: Some(records.into()),
        ..Default::default()
    });
    let topic = FetchableTopicResponse { topic: "jobs".into(), partitions: (&partitions).into(), ..Default::default() };
    encode(&FetchResponse { responses: (&[topic]).into(), ..Default::default() }, VERSION)
}

mod delivered {
    use super::{VERSION, log, response};
    use kafka_view::ApiKey;

    program!("delivered.rs" in "docs/taps.md");

    /// The records and the errors that the tap counts, which must not depend on the pieces.
    fn count(records: &[u8]) -> (i64, u64) {
        let body = response(records);
        let counts = [1, 7, body.len()].map(|piece_len| {
            let mut buffer = [0; 128];
            let window = Window::new(&mut buffer);
            let aborted = heapless::Vec::new();
            let mut tap = Delivered { window, events: None, aborted, unverified: 0, records: 0, errors: 0 };
            tap.begin(&MessageHead::response(ApiKey::FETCH, VERSION, body.len()));
            body.chunks(piece_len).for_each(|piece| tap.read(piece));
            (tap.records, tap.errors)
        });
        assert_eq!(counts, [counts[0]; 3]);
        counts[0]
    }

    #[test]
    fn leaves_out_markers_and_aborted_records() {
        assert_eq!(count(&log().concat()), (29 + 31, 0));
    }

    #[test]
    fn a_cut_batch_is_neither_counted_nor_an_error() {
        let log = log();
        let records = log.concat();
        for missing in 1..log[8].len() {
            assert_eq!(count(&records[..records.len() - missing]), (13 + 15, 0), "{missing} bytes are missing");
        }
    }

    #[test]
    fn a_damaged_batch_is_an_error() {
        let mut log = log();
        *log[6].last_mut().unwrap() ^= 1;
        assert_eq!(count(&log.concat()), (21 + 23, 2));
    }
}

mod meter {
    use super::{batch, encode};
    use kafka_view::ApiKey;
    use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
    use kafka_view::records::crc32c;

    program!("meter.rs" in "docs/taps.md");

    #[test]
    fn adds_nothing_of_a_batch_with_an_error_and_a_matching_checksum() {
        main().unwrap();
        // The batch claims three records, but has two.
        let mut short = batch(0, 7, 2, None);
        short[60] = 3;
        let crc = crc32c(&short[21..]);
        short[17..21].copy_from_slice(&crc.to_be_bytes());
        let batches = [short, batch(0, 7, 1, None)];
        let partitions = [0, 1].map(|index| PartitionProduceData {
            index,
            records: Some(batches[index as usize].as_slice().into()),
            ..Default::default()
        });
        let topics =
            [TopicProduceData { name: "jobs".into(), partition_data: (&partitions).into(), ..Default::default() }];
        let body = encode(&ProduceRequest::new(&topics), 9);

        let mut buffer = [0; 128];
        let mut meter = Meter::new(&mut buffer);
        meter.begin(&MessageHead::request(ApiKey::PRODUCE, 9, body.len()));
        meter.read(&body);
        assert_eq!((meter.bytes, meter.errors), (3, 1));
    }
}

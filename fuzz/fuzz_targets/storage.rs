//! Fuzzes keys and values that a broker stores: `Topic` and the enums agree, and storing them again changes nothing.
#![no_main]

use kafka_view::messages::producer_snapshot::ProducerSnapshot;
use kafka_view::storage::cluster_metadata::MetadataRecord;
use kafka_view::storage::consumer_offsets::{GroupKey, GroupValue};
use kafka_view::storage::producer_snapshot;
use kafka_view::storage::remote_log_metadata::RemoteLogRecord;
use kafka_view::storage::share_group_state::{ShareKey, ShareValue};
use kafka_view::storage::transaction_state::{TransactionKey, TransactionValue};
use kafka_view::storage::{Store, Stored, Topic};
use kafka_view::{DecodeError, EncodeError, schema};
use kafka_view_fuzz::{Input, with_buffers};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| stored(data));

/// Input: topic, size of the key, key, value.
fn stored(data: &[u8]) {
    let mut input = Input(data);
    let [topic, n] = input.chunk();
    let (key, value) = (input.take(n.into()), input.0);
    /// Reads key and value with their enums, and stores both again.
    macro_rules! coordinator {
        ($topic:ident $key:ident $value:ident) => {{
            let by_topic = Topic::$topic.key(key);
            let by_enum = $key::decode(key);
            same(key, by_topic, by_enum.as_ref().map(|_| ()), matches!(by_enum, Ok($key::Unknown { .. })));
            let Ok(by_enum) = by_enum else { return };
            again(key, |buf| by_enum.store(buf), |bytes| $key::decode(bytes) == Ok(by_enum));
            let record_type = by_enum.record_type();
            assert_eq!(by_topic.map(|stored| stored.record_type), Ok(record_type));
            let by_topic = Topic::$topic.value(Some(record_type), value);
            let of_key = by_enum.value(value);
            let is_unknown = matches!(of_key, Ok($value::Unknown { .. }));
            // The value of an unknown type is not read, not even its version.
            if !matches!(by_enum, $key::Unknown { .. }) {
                same(value, by_topic, of_key.as_ref().map(|_| ()), is_unknown);
            }
            let Ok(of_key) = of_key else { return };
            again(value, |buf| of_key.store(buf), |bytes| by_enum.value(bytes) == Ok(of_key));
        }};
    }
    macro_rules! framed {
        ($topic:ident $record:ident) => {{
            let by_enum = $record::decode(value);
            let is_unknown = matches!(by_enum, Ok($record::Unknown { .. }));
            same(value, Topic::$topic.value(None, value), by_enum.as_ref().map(|_| ()), is_unknown);
            let Ok(by_enum) = by_enum else { return };
            again(value, |buf| by_enum.store(buf), |bytes| $record::decode(bytes) == Ok(by_enum));
        }};
    }
    match topic % 6 {
        0 => coordinator!(ConsumerOffsets GroupKey GroupValue),
        1 => coordinator!(ShareGroupState ShareKey ShareValue),
        2 => coordinator!(TransactionState TransactionKey TransactionValue),
        3 => framed!(ClusterMetadata MetadataRecord),
        4 => framed!(RemoteLogMetadata RemoteLogRecord),
        _ => {
            let Ok(snapshot) = producer_snapshot(value) else { return };
            // A snapshot begins with its version.
            let version = i16::from_be_bytes([value[0], value[1]]);
            let snapshot_again = |bytes: &[u8]| producer_snapshot(bytes) == Ok(snapshot);
            again(value, |buf| ProducerSnapshot::from(snapshot).store(version, buf), snapshot_again);
        }
    }
}

/// Checks that `Topic` and the enum agree.
fn same(bytes: &[u8], by_topic: Result<Stored<'_>, DecodeError>, by_enum: Result<(), &DecodeError>, is_unknown: bool) {
    match by_topic {
        Err(error) => assert_eq!(by_enum, Err(&error)),
        Ok(stored) => {
            assert_eq!(stored.message.is_none(), is_unknown);
            assert_eq!(*stored.body, bytes[stored.body_start..]);
            let Some(message) = stored.message else {
                assert_eq!(by_enum, Ok(()));
                return;
            };
            let skipped = schema::skip(message.schema(), stored.body, stored.version);
            match by_enum {
                Ok(()) => assert_eq!(skipped, Ok(stored.body.len())),
                Err(error) => {
                    assert!(!error.is_incomplete(), "a stored record has a known end");
                    assert!(skipped != Ok(stored.body.len()));
                }
            }
        }
    }
}

/// Checks that a record that was read is stored in exactly the length it reports, and read again as the same record.
fn again(bytes: &[u8], store: impl Fn(&mut [u8]) -> Result<usize, EncodeError>, read: impl FnOnce(&[u8]) -> bool) {
    with_buffers([4 * bytes.len() + 64], |[buffer]| {
        let n = store(buffer).expect("a record that was read can be stored");
        assert!(read(&buffer[..n]));
        assert_eq!(store(&mut buffer[..n]), Ok(n));
        assert!(n == 0 || store(&mut buffer[..n - 1]).is_err());
    });
}

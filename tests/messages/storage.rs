//! Reads and writes stored records with the enums and with `Topic`: Kafka's own, unknown ones, and invalid ones.

use crate::support::by_view;
use crate::support::vectors::{OF_MESSAGES, version_of};
use kafka_view::messages::producer_snapshot::ProducerSnapshot;
use kafka_view::storage::cluster_metadata::MetadataRecord;
use kafka_view::storage::consumer_offsets::GroupKey;
use kafka_view::storage::producer_snapshot;
use kafka_view::storage::remote_log_metadata::RemoteLogRecord;
use kafka_view::storage::share_group_state::ShareKey;
use kafka_view::storage::transaction_state::TransactionKey;
use kafka_view::storage::{Store, Stored, Topic};
use kafka_view::{DecodeError, DecodeErrorKind as Kind};
use serde_json::Value;

/// A row of a vector file.
struct Vector {
    topic: Option<Topic>,
    message: String,
    record_type: Option<i16>,
    version: i16,
    framed: Vec<u8>,
    body: Vec<u8>,
    json: Value,
}

fn vectors() -> Vec<Vector> {
    let rows = OF_MESSAGES.iter().map(|(_, row, _)| row);
    let vectors = rows.filter(|row| row["framed"].is_string()).map(|row| {
        let message = row["message"].as_str().unwrap().to_owned();
        let bytes = |name: &str| hex::decode(row[name].as_str().unwrap()).unwrap();
        Vector {
            topic: match row["module"].as_str().unwrap() {
                "group-coordinator" => Some(Topic::ConsumerOffsets),
                "share-coordinator" => Some(Topic::ShareGroupState),
                "transaction-coordinator" => Some(Topic::TransactionState),
                "metadata" => Some(Topic::ClusterMetadata),
                _ if message.starts_with("Remote") => Some(Topic::RemoteLogMetadata),
                _ => None,
            },
            // Kafka 4.0 wrote the version of this key where the record type belongs.
            record_type: match message.as_str() {
                "ShareGroupPartitionMetadataKey" | "ShareGroupPartitionMetadataValue" => Some(9),
                _ => row["apiKey"].as_i64().map(|key| i16::try_from(key).unwrap()),
            },
            version: version_of(row),
            framed: bytes("framed"),
            body: bytes("hex"),
            json: row["json"].clone(),
            message,
        }
    });
    vectors.collect()
}

/// The result of reading with an enum: the name of the variant, and the bytes that it writes again.
type Read = Result<(String, Vec<u8>), DecodeError>;

/// Reads a key, or the value of a record type, with the enum of the topic.
fn by_enum(topic: Topic, is_key: bool, record_type: i16, bytes: &[u8]) -> Read {
    let variant = |debug: String| debug.split(['(', ' ']).next().unwrap().to_owned();
    let mut buf = vec![0; bytes.len()];
    let number = record_type.to_be_bytes();
    macro_rules! coordinator {
        ($key:ident) => {{
            if is_key {
                let key = $key::decode(bytes)?;
                assert_eq!(key.record_type(), record_type);
                let n = key.store(&mut buf).unwrap();
                return Ok((variant(format!("{key:?}")), buf[..n].to_vec()));
            }
            // A key of this type whose fields are all empty.
            let stub = [&number[..], &[0; 32]].concat();
            let key = (2..stub.len()).find_map(|n| $key::decode(&stub[..n]).ok()).unwrap();
            let value = key.value(bytes)?;
            let n = value.store(&mut buf).unwrap();
            Ok((variant(format!("{value:?}")), buf[..n].to_vec()))
        }};
    }
    macro_rules! framed {
        ($record:ident) => {{
            let record = $record::decode(bytes)?;
            assert_eq!(record.record_type(), record_type);
            let n = record.store(&mut buf).unwrap();
            Ok((variant(format!("{record:?}")), buf[..n].to_vec()))
        }};
    }
    match topic {
        Topic::ConsumerOffsets => coordinator!(GroupKey),
        Topic::ShareGroupState => coordinator!(ShareKey),
        Topic::TransactionState => coordinator!(TransactionKey),
        Topic::ClusterMetadata => framed!(MetadataRecord),
        Topic::RemoteLogMetadata => framed!(RemoteLogRecord),
        other => panic!("{other:?}"),
    }
}

fn by_topic(topic: Topic, is_key: bool, record_type: i16, bytes: &[u8]) -> Result<Stored<'_>, DecodeError> {
    if is_key { topic.key(bytes) } else { topic.value(Some(record_type), bytes) }
}

#[test]
fn kafkas_bytes_both_ways() {
    let mut tried = 0;
    for v in vectors() {
        let what = format!("{} {}", v.message, hex::encode(&v.framed));
        tried += 1;
        let Some(topic) = v.topic else {
            // Kafka's serializer writes any number as the checksum.
            let mut sealed = v.framed.clone();
            sealed[2..6].copy_from_slice(&kafka_view::records::crc32c(&v.framed[6..]).to_be_bytes());
            let view = producer_snapshot(&sealed).unwrap();
            let mut buf = vec![0; sealed.len()];
            assert_eq!(ProducerSnapshot::from(view).store(1, &mut buf), Ok(buf.len()), "{what}");
            assert_eq!(buf, sealed, "{what}");
            for at in 2..buf.len() {
                buf[at] ^= 1;
                assert!(producer_snapshot(&buf).is_err(), "{what} with damage at {at}");
                buf[at] ^= 1;
            }
            continue;
        };
        let (is_key, record_type) = (v.message.ends_with("Key"), v.record_type.unwrap());
        let (variant, written) = by_enum(topic, is_key, record_type, &v.framed).unwrap();
        assert_eq!(written, v.framed, "{what}");
        let suffix = if !topic.has_keys() {
            "Record"
        } else if is_key {
            "Key"
        } else {
            "Value"
        };
        assert_eq!(variant + suffix, v.message);

        let stored = by_topic(topic, is_key, record_type, &v.framed).unwrap();
        let message = stored.message.unwrap();
        assert_eq!((message.name(), stored.body), (v.message.as_str(), v.body.as_slice()), "{what}");
        assert_eq!((stored.record_type, stored.version), (record_type, v.version), "{what}");
        assert_eq!(by_view::decode(message, stored.version, stored.body).unwrap().json, v.json, "{what}");
        assert_eq!(v.framed[stored.body_start..], v.body, "{what}");

        // A stored record cannot grow, so one that is too short is invalid, not incomplete.
        for cut in 0..v.framed.len() {
            let error = by_enum(topic, is_key, record_type, &v.framed[..cut]).unwrap_err();
            assert!(!error.is_incomplete() && error.offset as usize <= cut && error.missing == 0, "{error:?}: {what}");
        }
        let long = [&v.framed[..], &[0]].concat();
        let error = by_enum(topic, is_key, record_type, &long).unwrap_err();
        assert_eq!((error.kind, error.offset as usize), (Kind::TrailingBytes, v.framed.len()), "{what}");
    }
    assert_eq!(tried, 446);
}

#[test]
fn unknown_records_are_kept_and_invalid_ones_refused() {
    for topic in [Topic::ConsumerOffsets, Topic::ShareGroupState, Topic::TransactionState] {
        for record_type in [-1_i16, 99, i16::MAX] {
            let key = [&record_type.to_be_bytes()[..], b"anything"].concat();
            assert_eq!(by_enum(topic, true, record_type, &key), Ok(("Unknown".to_owned(), key.clone())));
            let stored = topic.key(&key).unwrap();
            assert!(stored.message.is_none() && stored.record_type == record_type && stored.body == b"anything");
            // The value of an unknown key can be anything, even empty.
            for value in [&b""[..], b"\0", b"\0\0anything"] {
                let read = by_enum(topic, false, record_type, value);
                assert_eq!(read, Ok(("Unknown".to_owned(), value.to_vec())));
            }
        }
        for version in [-1_i16, 99] {
            let value = [&version.to_be_bytes()[..], b"anything"].concat();
            assert_eq!(by_enum(topic, false, 0, &value), Ok(("Unknown".to_owned(), value.clone())));
            assert!(topic.value(Some(0), &value).unwrap().message.is_none());
        }
    }
    for topic in [Topic::ClusterMetadata, Topic::RemoteLogMetadata] {
        for (bytes, record_type, version) in [(&b"\x01\x63\0anything"[..], 99, 0), (b"\x01\x02\x63anything", 2, 99)] {
            assert_eq!(by_enum(topic, false, record_type, bytes), Ok(("Unknown".to_owned(), bytes.to_vec())));
            let stored = topic.value(None, bytes).unwrap();
            assert_eq!((stored.record_type, stored.version, stored.body), (record_type, version, &b"anything"[..]));
            assert!(stored.message.is_none() && !topic.has_keys());
        }
        for (bytes, kind, offset) in [
            (&b""[..], Kind::InvalidLength, 0),
            (b"\x00\x02\0", Kind::UnsupportedVersion, 0),
            (b"\x02\x02\0", Kind::UnsupportedVersion, 0),
            (b"\x01", Kind::InvalidLength, 1),
            (b"\x01\xff\xff\x03\0", Kind::InvalidVarint, 1),
            (b"\x01\x02\x80\x80\x02\0", Kind::InvalidVarint, 2),
            (b"\x01\x02\x80", Kind::InvalidLength, 3),
        ] {
            let error = by_enum(topic, false, 2, bytes).unwrap_err();
            assert_eq!((error.kind, error.offset), (kind, offset), "{bytes:?}");
            assert_eq!(topic.value(None, bytes).unwrap_err(), error);
        }
    }
    // Topics without keys accept any key.
    for topic in [Topic::ClusterMetadata, Topic::RemoteLogMetadata] {
        for key in [&b""[..], b"k", b"\0\x02any"] {
            let stored = topic.key(key).unwrap();
            assert!(stored.message.is_none() && (stored.record_type, stored.body_start, stored.body) == (-1, 0, key));
        }
    }
    for bytes in [&b"\0\0\0\0\0\0\0\0\0\0"[..], b"\0\x02\0\0\0\0\0\0\0\0", b"\xff\xff"] {
        let error = producer_snapshot(bytes).unwrap_err();
        assert_eq!((error.kind, error.offset), (Kind::UnsupportedVersion, 0), "{bytes:?}");
    }
    // `Debug` is bounded.
    let long = [&[0x7f; 2][..], &[1; 100_000]].concat();
    assert!(format!("{:?}", GroupKey::decode(&long).unwrap()).len() < 5000);
}

//! Records that brokers store in internal topics, in the metadata log and its snapshots, and in files.
//!
//! Each key and each value is a message, after a preamble that says which message it is and in which version:
//!
//! | topic | module | key | value |
//! |---|---|---|---|
//! | `__consumer_offsets` | [`consumer_offsets`] | int16 record type, body | int16 version, body |
//! | `__share_group_state` | [`share_group_state`] | int16 record type, body | int16 version, body |
//! | `__transaction_state` | [`transaction_state`] | int16 record type, body | int16 version, body |
//! | `__cluster_metadata`, snapshots | [`cluster_metadata`] | null | uvarint frame version (1), uvarint record type, uvarint version, body |
//! | `__remote_log_metadata` | [`remote_log_metadata`] | null | uvarint frame version (1), uvarint record type, uvarint version, body |
//! | files `.snapshot` of producers | [`producer_snapshot()`] | | int16 version, body |
//!
//! The body of a key is never flexible. It has only one version, which is not stored. In topics with keys, a value
//! has the record type of its key. A null value deletes what the key identifies. The metadata quorum stores its
//! elections as JSON, with the fields of [`QuorumStateData`](crate::messages::quorum_state_data::QuorumStateData).
//!
//! Each topic has an enum for its keys and one for its values. Records of unknown types and versions are kept as bytes.
//! [`Topic`] reads records when the topic is only known at run time. [`Store`] writes a message with its preamble.
//!
//! ```
//! use kafka_view::storage::consumer_offsets::{GroupKey, GroupValue};
//!
//! let (key, value) = (b"\0\x01\0\x01g\0\x01t\0\0\0\x05", b"\0\x03\0\0\0\0\0\0\0\x2a\xff\xff\xff\xff\0\0\0\0\0\0\0\0\0\0");
//! let key = GroupKey::decode(key)?;
//! let GroupKey::OffsetCommit(of) = key else { panic!() };
//! let GroupValue::OffsetCommit(committed, 3) = key.value(value)? else { panic!() };
//! assert_eq!((of.group, of.topic, of.partition, committed.offset), ("g".into(), "t".into(), 5, 42));
//! # Ok::<(), kafka_view::DecodeError>(())
//! ```

use crate::checksum::crc32c;
use crate::error::{DecodeError, DecodeErrorKind as Kind, EncodeError};
use crate::message::{Decode, Encode};
use crate::messages::Message;
use crate::messages::producer_snapshot::{ProducerSnapshot, ProducerSnapshotView};
use crate::show::ByteCount;
use crate::wire::{Reader, Str, Writer};

#[macro_use]
mod open_enum;
pub mod cluster_metadata;
pub mod consumer_offsets;
pub mod remote_log_metadata;
pub mod share_group_state;
pub mod transaction_state;

/// The frame version of metadata and remote-log records.
const FRAME_VERSION: u32 = 1;

/// What comes before the body of a stored message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Preamble {
    /// An int16 record type: the key of a record.
    Key(i16),
    /// An int16 version: the value of a record with a key, or a snapshot of producers.
    Value,
    /// Three unsigned varints, which are the frame version, this record type, and the version: a record without a key.
    /// Kafka calls this a frame, though it has nothing to do with the [frames](crate::frame) of a connection.
    Frame(i16),
}

/// A message that brokers store, after a [`Preamble`].
///
/// ```
/// use kafka_view::{storage::Store, messages::cluster_metadata_records::FeatureLevelRecord};
///
/// let record = FeatureLevelRecord { name: "kraft.version".into(), feature_level: 1, ..Default::default() };
/// let mut buf = [0; 32];
/// let n = record.store(0, &mut buf)?;
/// assert_eq!(buf[..n], *b"\x01\x0c\0\x0ekraft.version\0\x01\0");
/// # Ok::<(), kafka_view::EncodeError>(())
/// ```
pub trait Store: Encode {
    /// What comes before the body.
    const PREAMBLE: Preamble;

    /// Encodes the preamble and the body into `buf`, and returns the number of bytes. Keys have one version only, and
    /// ignore `version`.
    ///
    /// # Errors
    /// The errors of [`Encode::encode`]. Offsets count from the start of `buf`.
    fn store(&self, version: i16, buf: &mut [u8]) -> Result<usize, EncodeError> {
        let version = match Self::PREAMBLE {
            Preamble::Key(_) => *Self::SCHEMA.versions().start(),
            Preamble::Value | Preamble::Frame(_) => version,
        };
        let mut w = Self::SCHEMA.writer(buf, version)?;
        match Self::PREAMBLE {
            Preamble::Key(record_type) => w.raw(&record_type.to_be_bytes()),
            Preamble::Value => w.raw(&version.to_be_bytes()),
            Preamble::Frame(record_type) => {
                w.uvarint(FRAME_VERSION);
                w.uvarint(record_type.unsigned_abs().into());
                w.uvarint(version.unsigned_abs().into());
            }
        }
        self.write(&mut w);
        w.finish()
    }
}

/// An internal topic, for code that reads any of them.
///
/// ```
/// use kafka_view::storage::Topic;
///
/// let stored = Topic::ClusterMetadata.value(None, b"\x01\x14\0\0")?;
/// assert_eq!(stored.message.map(|message| message.name()), Some("NoOpRecord"));
/// assert_eq!((stored.record_type, stored.version, stored.body), (20, 0, &b"\0"[..]));
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Topic {
    /// `__consumer_offsets`, written by group coordinators.
    ConsumerOffsets,
    /// `__share_group_state`, written by share coordinators.
    ShareGroupState,
    /// `__transaction_state`, written by transaction coordinators.
    TransactionState,
    /// `__cluster_metadata` and its snapshots.
    ClusterMetadata,
    /// `__remote_log_metadata`.
    RemoteLogMetadata,
}

/// The key or value of a record, with its preamble decoded.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Stored<'a> {
    /// The record type.
    pub record_type: i16,
    /// The version of the body.
    pub version: i16,
    /// The message in the body. `None` if the record type or the version is unknown.
    pub message: Option<Message>,
    /// Where the body starts in the key or value.
    pub body_start: usize,
    /// The bytes of the body.
    pub body: &'a [u8],
}

show!(Stored<'_>, |stored| {
    record_type: stored.record_type,
    version: stored.version,
    message: stored.message.map(|message| Str::from(message.name())),
    body_start: stored.body_start,
    body: ByteCount(stored.body.len()),
});

impl Topic {
    /// Whether records have keys. A value then has the record type of its key.
    #[must_use]
    pub const fn has_keys(self) -> bool {
        matches!(self, Topic::ConsumerOffsets | Topic::ShareGroupState | Topic::TransactionState)
    }

    /// Decodes the preamble of a key. In a topic without keys, the record type is -1, and all bytes are the body.
    ///
    /// # Errors
    /// [`InvalidLength`](Kind::InvalidLength) if the topic has keys, and this one has fewer than two bytes.
    pub fn key(self, bytes: &[u8]) -> Result<Stored<'_>, DecodeError> {
        if !self.has_keys() {
            return Ok(Stored { record_type: -1, version: 0, message: None, body_start: 0, body: bytes });
        }
        let (record_type, body) = split_int16(bytes)?;
        let message = self.names(record_type).map(|[key, _]| key).and_then(Message::from_name);
        let version = message.map_or(0, |message| *message.schema().versions().start());
        Ok(Stored { record_type, version, message, body_start: 2, body })
    }

    /// Decodes the preamble of a value. In a topic with keys, `record_type` is the type of the key; `None` becomes -1.
    ///
    /// # Errors
    /// [`InvalidLength`](Kind::InvalidLength) if the value ends in the preamble. In a topic without keys also
    /// [`UnsupportedVersion`](Kind::UnsupportedVersion) if the frame version is not 1, and
    /// [`InvalidVarint`](Kind::InvalidVarint) for a number that is too long or above 32767.
    pub fn value(self, record_type: Option<i16>, bytes: &[u8]) -> Result<Stored<'_>, DecodeError> {
        let (record_type, version, body_start) =
            if self.has_keys() { (record_type.unwrap_or(-1), split_int16(bytes)?.0, 2) } else { frame(bytes)? };
        let message = self.names(record_type).map(|[_, value]| value).and_then(Message::from_name);
        let message = message.filter(|message| message.schema().has_version(version));
        Ok(Stored { record_type, version, message, body_start, body: bytes.get(body_start..).unwrap_or_default() })
    }

    /// Kafka's names of the key and the value of a record type.
    fn names(self, record_type: i16) -> Option<[&'static str; 2]> {
        match self {
            Topic::ConsumerOffsets => consumer_offsets::names(record_type),
            Topic::ShareGroupState => share_group_state::names(record_type),
            Topic::TransactionState => transaction_state::names(record_type),
            Topic::ClusterMetadata => cluster_metadata::names(record_type).map(|name| [name, name]),
            Topic::RemoteLogMetadata => remote_log_metadata::names(record_type).map(|name| [name, name]),
        }
    }
}

/// Decodes a snapshot of a partition's producers, a file with the extension `.snapshot`.
///
/// Layout: int16 version, body. The body starts with a checksum, the CRC-32C of all bytes after it. To salvage a damaged
/// snapshot, decode its body as a [`ProducerSnapshotView`].
///
/// # Errors
/// [`CrcMismatch`](Kind::CrcMismatch) at the checksum, byte 2. Otherwise the errors of [`Decode::decode`], but bytes that end too
/// early are [`InvalidLength`](Kind::InvalidLength), because a file cannot grow.
///
/// ```
/// use kafka_view::storage::producer_snapshot;
///
/// let snapshot = producer_snapshot(b"\0\x01\x48\x67\x4b\xc7\0\0\0\0")?;
/// assert!(snapshot.producer_entries.is_empty());
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
pub fn producer_snapshot(bytes: &[u8]) -> Result<ProducerSnapshotView<'_>, DecodeError> {
    const CRC_AT: usize = 2;
    const CRC_END: usize = 6;
    let (version, _) = split_int16(bytes)?;
    if !ProducerSnapshotView::SCHEMA.has_version(version) {
        return Err(DecodeError::new(Kind::UnsupportedVersion, 0));
    }
    let snapshot: ProducerSnapshotView<'_> = body(bytes, CRC_AT, version)?;
    if crc32c(bytes.get(CRC_END..).unwrap_or_default()) != snapshot.crc {
        return Err(DecodeError::new(Kind::CrcMismatch, CRC_AT));
    }
    Ok(snapshot)
}

stored! { ProducerSnapshot Preamble::Value; }

/// Reads the preamble of a key, or of a value with a key. Returns the number and the body.
fn split_int16(bytes: &[u8]) -> Result<(i16, &[u8]), DecodeError> {
    let (number, body) = bytes.split_first_chunk().ok_or(DecodeError::new(Kind::InvalidLength, bytes.len()))?;
    Ok((i16::from_be_bytes(*number), body))
}

/// Reads the preamble of a record without a key. Returns the record type, the version, and where the body starts.
fn frame(bytes: &[u8]) -> Result<(i16, i16, usize), DecodeError> {
    let mut r = Reader::new(bytes, 0, true);
    if r.uvarint() != FRAME_VERSION {
        r.fail(Kind::UnsupportedVersion, 0);
    }
    let mut int16 = || {
        let start = r.position();
        i16::try_from(r.uvarint()).inspect_err(|_| r.fail(Kind::InvalidVarint, start)).unwrap_or(0)
    };
    let (record_type, version) = (int16(), int16());
    Ok((record_type, version, r.check().map_err(DecodeError::closed)?))
}

/// Copies the bytes of an unknown record into `buf`, and returns their number.
fn copy(bytes: &[u8], buf: &mut [u8]) -> Result<usize, EncodeError> {
    let mut w = Writer::new(buf, 0, false);
    w.raw(bytes);
    w.finish()
}

/// Decodes the body of a key or value, which takes all bytes from `start` on.
fn body<'a, V: Decode<'a>>(bytes: &'a [u8], start: usize, version: i16) -> Result<V, DecodeError> {
    V::decode(bytes.get(start..).unwrap_or_default(), version).map_err(|error| error.closed().shifted(start))
}

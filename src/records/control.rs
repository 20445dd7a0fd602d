//! Control records, which Kafka writes between those of applications.

use super::record::Record;
use crate::error::{DecodeError, DecodeErrorKind as Kind, EncodeError, EncodeErrorKind, FieldId};
use crate::message::{Decode, Encode};
use crate::messages::control_record::{
    EndTxnMarker, EndTxnMarkerView, KRaftVersionRecord, KRaftVersionRecordView, SnapshotFooterRecord,
    SnapshotFooterRecordView, SnapshotHeaderRecord, SnapshotHeaderRecordView,
};
use crate::messages::leader_change_message::{LeaderChangeMessage, LeaderChangeMessageView};
use crate::messages::voters_record::{VotersRecord, VotersRecordView};
use crate::show::padded;
use crate::wire::Writer;
use core::fmt;

/// The type of a control record, stored in its key (Kafka's `ControlRecordType`).
///
/// `Display` prints Kafka's name, or `UNKNOWN` and the number for a type that Kafka 4.4 does not know.
///
/// ```
/// use kafka_view::records::ControlType;
///
/// assert_eq!(ControlType::COMMIT.to_string(), "COMMIT");
/// assert_eq!(ControlType(99).to_string(), "UNKNOWN(99)");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct ControlType(pub i16);

impl ControlType {
    /// 0: a transaction of the batch's producer was aborted (KIP-98).
    pub const ABORT: Self = ControlType(0);
    /// 1: a transaction of the batch's producer was committed (KIP-98).
    pub const COMMIT: Self = ControlType(1);
    /// 2: the metadata quorum has a new leader (KIP-595).
    pub const LEADER_CHANGE: Self = ControlType(2);
    /// 3: a snapshot of the metadata log begins (KIP-630).
    pub const SNAPSHOT_HEADER: Self = ControlType(3);
    /// 4: a snapshot of the metadata log ends (KIP-630).
    pub const SNAPSHOT_FOOTER: Self = ControlType(4);
    /// 5: the KRaft version of the metadata quorum (KIP-853).
    pub const KRAFT_VERSION: Self = ControlType(5);
    /// 6: the voters of the metadata quorum (KIP-853).
    pub const KRAFT_VOTERS: Self = ControlType(6);

    /// Kafka's name. `None` for a type that Kafka 4.4 does not know.
    #[must_use]
    pub const fn name(self) -> Option<&'static str> {
        Some(match self {
            Self::ABORT => "ABORT",
            Self::COMMIT => "COMMIT",
            Self::LEADER_CHANGE => "LEADER_CHANGE",
            Self::SNAPSHOT_HEADER => "SNAPSHOT_HEADER",
            Self::SNAPSHOT_FOOTER => "SNAPSHOT_FOOTER",
            Self::KRAFT_VERSION => "KRAFT_VERSION",
            Self::KRAFT_VOTERS => "KRAFT_VOTERS",
            _ => return None,
        })
    }

    /// Decodes the key of a control record: its type, and the version of the key.
    ///
    /// # Errors
    /// [`ControlKey`](Kind::ControlKey) at 0 if the key is null, has fewer than four bytes, or has a negative version.
    pub fn of_key(key: Option<&[u8]>) -> Result<(Self, i16), DecodeError> {
        let bytes = key.and_then(|key| key.first_chunk::<4>()).copied();
        match bytes.map(|[a, b, c, d]| (i16::from_be_bytes([a, b]), i16::from_be_bytes([c, d]))) {
            Some((version @ 0.., id)) => Ok((ControlType(id), version)),
            _ => Err(DecodeError::new(Kind::ControlKey, 0)),
        }
    }
}

impl fmt::Display for ControlType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| match self.name() {
            Some(name) => f.write_str(name),
            None => write!(f, "UNKNOWN({})", self.0),
        })
    }
}

/// A control record, decoded by [`Record::control`].
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ControlRecordView<'a> {
    /// Aborts a transaction of the batch's producer: its records are void.
    Abort(EndTxnMarkerView<'a>),
    /// Commits a transaction of the batch's producer: its records are valid.
    Commit(EndTxnMarkerView<'a>),
    /// A new leader of the metadata quorum.
    LeaderChange(LeaderChangeMessageView<'a>),
    /// The first record of a snapshot.
    SnapshotHeader(SnapshotHeaderRecordView<'a>),
    /// The last record of a snapshot.
    SnapshotFooter(SnapshotFooterRecordView<'a>),
    /// The KRaft version of the quorum.
    KRaftVersion(KRaftVersionRecordView<'a>),
    /// The voters of the quorum.
    KRaftVoters(VotersRecordView<'a>),
    /// A type that Kafka 4.4 does not know, which readers ignore.
    Unknown {
        /// The type.
        control_type: ControlType,
        /// The version of the key, never negative.
        key_version: i16,
    },
}

impl ControlRecordView<'_> {
    /// The type.
    #[must_use]
    pub const fn control_type(&self) -> ControlType {
        match self {
            Self::Abort(_) => ControlType::ABORT,
            Self::Commit(_) => ControlType::COMMIT,
            Self::LeaderChange(_) => ControlType::LEADER_CHANGE,
            Self::SnapshotHeader(_) => ControlType::SNAPSHOT_HEADER,
            Self::SnapshotFooter(_) => ControlType::SNAPSHOT_FOOTER,
            Self::KRaftVersion(_) => ControlType::KRAFT_VERSION,
            Self::KRaftVoters(_) => ControlType::KRAFT_VOTERS,
            Self::Unknown { control_type, .. } => *control_type,
        }
    }
}

impl<'a> Record<'a> {
    /// Decodes a record of a [control batch](super::BatchHeader::is_control). For records of other batches, the result is
    /// meaningless.
    ///
    /// Values with a newer version than Kafka 4.4 knows are decoded as the latest known version, and trailing bytes are
    /// ignored, as in Kafka's `EndTransactionMarker`.
    ///
    /// # Errors
    /// - [`ControlKey`](Kind::ControlKey) at 0 if the key is null, has fewer than four bytes, or has a negative version.
    /// - The offsets of all other errors count from the start of the value: [`UnexpectedNull`](Kind::UnexpectedNull),
    ///   [`UnsupportedVersion`](Kind::UnsupportedVersion) for a negative version, [`InvalidLength`](Kind::InvalidLength) if the
    ///   value is truncated, and the errors of [`Decode::decode_prefix`].
    ///
    /// ```
    /// # let bytes = b"\0\0\0\0\0\0\0\x07\0\0\0\x42\0\0\0\0\x02\x0f\xa8\x3c\x97\0\x30\0\0\0\0\0\0\0\0\0\0\x03\xe8\0\0\0\0\0\0\x07\xd0\
    /// #     \0\0\0\0\0\0\0\x05\0\0\xff\xff\xff\xff\0\0\0\x01\x20\0\0\0\x08\0\0\0\x01\x0c\0\0\0\0\0\x09\0";
    /// use kafka_view::records::{Batches, ControlRecordView};
    ///
    /// let batch = Batches::new(bytes).next().unwrap()?;
    /// assert!(batch.is_control());
    /// let marker = batch.records()?.next().unwrap()?;
    /// let ControlRecordView::Commit(marker) = marker.control()? else { panic!() };
    /// assert_eq!(marker.coordinator_epoch, 9);
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    pub fn control(&self) -> Result<ControlRecordView<'a>, DecodeError> {
        let (control_type, key_version) = ControlType::of_key(self.key)?;
        let value = self.value.ok_or(DecodeError::new(Kind::UnexpectedNull, 0));
        Ok(match control_type {
            ControlType::ABORT => ControlRecordView::Abort(decode(value?, 2)?),
            ControlType::COMMIT => ControlRecordView::Commit(decode(value?, 2)?),
            ControlType::LEADER_CHANGE => ControlRecordView::LeaderChange(decode(value?, 0)?),
            ControlType::SNAPSHOT_HEADER => ControlRecordView::SnapshotHeader(decode(value?, 0)?),
            ControlType::SNAPSHOT_FOOTER => ControlRecordView::SnapshotFooter(decode(value?, 0)?),
            ControlType::KRAFT_VERSION => ControlRecordView::KRaftVersion(decode(value?, 0)?),
            ControlType::KRAFT_VOTERS => ControlRecordView::KRaftVoters(decode(value?, 0)?),
            _ => ControlRecordView::Unknown { control_type, key_version },
        })
    }
}

/// Decodes a value, which begins with its version. The message begins at `start`: with the version, or after it.
fn decode<'a, V: Decode<'a>>(value: &'a [u8], start: usize) -> Result<V, DecodeError> {
    let (version, _) = V::SCHEMA.split_version(value).map_err(DecodeError::closed)?;
    match V::decode_prefix(value.get(start..).unwrap_or_default(), version) {
        Ok((view, _)) => Ok(view),
        Err(error) => Err(error.shifted(start).closed()),
    }
}

/// A control record to write with [`RecordBatchBuilder::push_control`](super::RecordBatchBuilder::push_control).
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ControlRecord<'a> {
    /// Aborts a transaction of the batch's producer: its records are void.
    Abort(EndTxnMarker<'a>),
    /// Commits a transaction of the batch's producer: its records are valid.
    Commit(EndTxnMarker<'a>),
    /// A new leader of the metadata quorum.
    LeaderChange(LeaderChangeMessage<'a>),
    /// The first record of a snapshot.
    SnapshotHeader(SnapshotHeaderRecord<'a>),
    /// The last record of a snapshot.
    SnapshotFooter(SnapshotFooterRecord<'a>),
    /// The KRaft version of the quorum.
    KRaftVersion(KRaftVersionRecord<'a>),
    /// The voters of the quorum.
    KRaftVoters(VotersRecord<'a>),
}

impl<'a> ControlRecord<'a> {
    /// Converts a decoded record, to write it again. `None` if its type is unknown.
    #[must_use]
    pub fn from_view(view: ControlRecordView<'a>) -> Option<Self> {
        Some(match view {
            ControlRecordView::Abort(marker) => ControlRecord::Abort(marker.into()),
            ControlRecordView::Commit(marker) => ControlRecord::Commit(marker.into()),
            ControlRecordView::LeaderChange(message) => ControlRecord::LeaderChange(message.into()),
            ControlRecordView::SnapshotHeader(message) => ControlRecord::SnapshotHeader(message.into()),
            ControlRecordView::SnapshotFooter(message) => ControlRecord::SnapshotFooter(message.into()),
            ControlRecordView::KRaftVersion(message) => ControlRecord::KRaftVersion(message.into()),
            ControlRecordView::KRaftVoters(message) => ControlRecord::KRaftVoters(message.into()),
            ControlRecordView::Unknown { .. } => return None,
        })
    }

    /// The type.
    #[must_use]
    pub const fn control_type(&self) -> ControlType {
        match self {
            Self::Abort(_) => ControlType::ABORT,
            Self::Commit(_) => ControlType::COMMIT,
            Self::LeaderChange(_) => ControlType::LEADER_CHANGE,
            Self::SnapshotHeader(_) => ControlType::SNAPSHOT_HEADER,
            Self::SnapshotFooter(_) => ControlType::SNAPSHOT_FOOTER,
            Self::KRaftVersion(_) => ControlType::KRAFT_VERSION,
            Self::KRaftVoters(_) => ControlType::KRAFT_VOTERS,
        }
    }

    /// The key: version 0, and the type.
    pub(super) const fn key(&self) -> [u8; 4] {
        let [a, b] = self.control_type().0.to_be_bytes();
        [0, 0, a, b]
    }

    /// Writes the length of the value, and the value in the version that the message states. Markers have version 0.
    /// Returns that length.
    pub(super) fn write_value(&self, w: &mut Writer<'_>) -> Result<usize, EncodeError> {
        match self {
            Self::Abort(marker) | Self::Commit(marker) => write_sized(&[0, 0], marker, 0, w),
            Self::LeaderChange(message) => write_sized(&[], message, message.version, w),
            Self::SnapshotHeader(message) => write_sized(&[], message, message.version, w),
            Self::SnapshotFooter(message) => write_sized(&[], message, message.version, w),
            Self::KRaftVersion(message) => write_sized(&[], message, message.version, w),
            Self::KRaftVoters(message) => write_sized(&[], message, message.version, w),
        }
    }
}

/// The error for a message whose size differs between two passes.
pub(super) const ELEMENTS_CHANGED: EncodeError =
    EncodeError { kind: EncodeErrorKind::ElementsChanged, field: FieldId { struct_id: 0, field: 0 }, offset: 0 };

/// Writes the length of `front` and a message, and then both. Returns that length.
fn write_sized(front: &[u8], message: &impl Encode, version: i16, w: &mut Writer<'_>) -> Result<usize, EncodeError> {
    let len = message.encoded_len(version)?;
    // The builder counts a record before it writes it, and rejects more than 2^31 - 1 bytes.
    w.varint(i32::try_from(len.saturating_add(front.len())).unwrap_or(i32::MAX));
    w.raw(front);
    match w.place(len, |place| message.encode(version, place)) {
        Some(Ok(written)) if written != len => Err(ELEMENTS_CHANGED),
        Some(Err(error)) if error.needed().is_some() => Err(ELEMENTS_CHANGED),
        Some(Err(error)) => Err(error),
        Some(Ok(_)) | None => Ok(len.saturating_add(front.len())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys() {
        for (key, expected) in [
            (None, None),
            (Some(&[][..]), None),
            (Some(&[0, 0, 0]), None),
            (Some(&[0xff, 0xff, 0, 0]), None),
            (Some(&[0, 0, 0, 1]), Some((ControlType::COMMIT, 0))),
            (Some(&[0, 5, 0, 99, 0xaa]), Some((ControlType(99), 5))),
            (Some(&[0, 0, 0xff, 0xff]), Some((ControlType(-1), 0))),
        ] {
            let found = ControlType::of_key(key);
            assert_eq!(found.ok(), expected, "{key:?}");
            assert_eq!(found.is_err_and(|error| error.kind == Kind::ControlKey), expected.is_none());
        }
    }
}

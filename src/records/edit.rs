//! Changes the header of a batch in place.

use super::batch_header::{ATTRIBUTES_AT, BatchHeader, HeaderFields, LOG_APPEND_TIME, MAGIC_AT, TimestampType};
use super::batches::Batches;
use super::build_error::BuildError;
use super::builder::BatchSettings;
use crate::checksum::crc32c;
use crate::error::{DecodeError, DecodeErrorKind as Kind};
use zerocopy::FromBytes as _;

/// Changes the header of a batch of magic 2 in place, compressed or not.
///
/// A broker does this when it appends a producer's batch:
///
/// ```
/// # let mut bytes = *b"\0\0\0\0\0\0\0\x64\0\0\0\x31\0\0\0\0\x02\xbc\x7b\xb7\x18\0\0\0\0\0\x04\0\0\0\0\0\0\x03\xe8\0\0\0\0\
/// #     \0\0\x07\xd0\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\0";
/// use kafka_view::records::{Batches, RecordBatchMut, TimestampType};
///
/// let mut batch = RecordBatchMut::new(&mut bytes)?;
/// batch.set_base_offset(5000);
/// batch.set_partition_leader_epoch(7);
/// batch.set_max_timestamp(TimestampType::LogAppend, 1_700_000_000_000);
///
/// let batch = Batches::new(&bytes).next().unwrap()?;
/// batch.verify_crc()?;
/// assert_eq!((batch.base_offset(), batch.last_offset(), batch.partition_leader_epoch()), (5000, 5004, 7));
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
///
/// A producer can collect records before it has a producer ID, and [set it](Self::set_producer) when it sends the batch.
pub struct RecordBatchMut<'b> {
    /// Only the batch.
    bytes: &'b mut [u8],
}

impl<'b> RecordBatchMut<'b> {
    /// Edits the batch at the front of `bytes`. Other batches may follow.
    ///
    /// # Errors
    /// The errors of [`Batches`], [`Incomplete`](Kind::Incomplete) if `bytes` is empty, and
    /// [`UnsupportedMagic`](Kind::UnsupportedMagic) for any magic other than 2, and for a
    /// [suspended](super::SuspendedBatch) batch.
    pub fn new(bytes: &'b mut [u8]) -> Result<Self, DecodeError> {
        let batch = Batches::new(bytes).next().unwrap_or(Err(DecodeError::incomplete(0, 12)))?;
        if batch.fields.is_none() {
            return Err(DecodeError::new(Kind::UnsupportedMagic(batch.magic()), MAGIC_AT));
        }
        let size = batch.size();
        Ok(RecordBatchMut { bytes: bytes.get_mut(..size).unwrap_or_default() })
    }

    /// The bytes of the batch.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        self.bytes
    }

    /// Sets the offset of the first record, which shifts the offsets of all records. The checksum does not cover it.
    pub fn set_base_offset(&mut self, offset: i64) {
        self.change(|header| header.base_offset.set(offset));
    }

    /// Sets the epoch of the leader that appends the batch; -1 for none. The checksum does not cover it.
    pub fn set_partition_leader_epoch(&mut self, epoch: i32) {
        self.change(|header| header.partition_leader_epoch.set(epoch));
    }

    /// Sets the timestamp type and the largest timestamp, in milliseconds since the Unix epoch. With
    /// [`TimestampType::LogAppend`], it applies to all records. [`TimestampType::None`] counts as [`TimestampType::Create`].
    ///
    /// This updates the checksum in two passes over the batch. An incorrect checksum stays incorrect, whereas Kafka's
    /// `DefaultRecordBatch.setMaxTimestamp` would write a correct one and hide the damage.
    pub fn set_max_timestamp(&mut self, timestamp_type: TimestampType, timestamp: i64) {
        self.set_max_timestamp_with(timestamp_type, timestamp, crc32c);
    }

    /// Same as [`set_max_timestamp`](Self::set_max_timestamp), with your own function for the CRC-32C. It is called twice.
    pub fn set_max_timestamp_with(
        &mut self,
        timestamp_type: TimestampType,
        timestamp: i64,
        crc: impl FnMut(&[u8]) -> u32,
    ) {
        self.change_checked(crc, |header| {
            let attributes = header.attributes.get() & !LOG_APPEND_TIME;
            let append_time = if timestamp_type == TimestampType::LogAppend { LOG_APPEND_TIME } else { 0 };
            header.attributes.set(attributes | append_time);
            header.max_timestamp.set(timestamp);
        });
    }

    /// Sets the producer ID and epoch, which InitProducerId returns, and the sequence number of the first record. -1 for all
    /// three means a plain producer.
    ///
    /// The checksum is updated in two passes over the batch. An incorrect checksum stays incorrect.
    ///
    /// ```
    /// use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder, RecordBatchMut};
    ///
    /// let mut buf = [0; 128];
    /// let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default())?;
    /// builder.push(&NewRecord { value: Some(b"21.5"), ..Default::default() })?;
    /// builder.finish()?;
    ///
    /// // Later, when the device is online:
    /// let mut batch = RecordBatchMut::new(&mut buf)?;
    /// batch.set_producer(4000, 0, 17)?;
    /// // Put batch.as_bytes() into a Produce request.
    /// # let sent = kafka_view::records::Batches::new(&buf).next().unwrap()?;
    /// # sent.verify_crc()?;
    /// # assert_eq!((sent.producer_id(), sent.producer_epoch(), sent.next_sequence()), (4000, 0, Some(18)));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`ProducerId`](BuildError::ProducerId), [`ProducerEpoch`](BuildError::ProducerEpoch) and
    /// [`Sequence`](BuildError::Sequence) for an incomplete producer, as in [`BatchSettings`]. An error changes nothing.
    pub fn set_producer(&mut self, id: i64, epoch: i16, base_sequence: i32) -> Result<(), BuildError> {
        self.set_producer_with(id, epoch, base_sequence, crc32c)
    }

    /// Same as [`set_producer`](Self::set_producer), with your own function for the CRC-32C. It is called twice.
    ///
    /// # Errors
    /// Same as [`set_producer`](Self::set_producer).
    pub fn set_producer_with(
        &mut self,
        id: i64,
        epoch: i16,
        base_sequence: i32,
        crc: impl FnMut(&[u8]) -> u32,
    ) -> Result<(), BuildError> {
        let header = BatchHeader::new(self.bytes, 0);
        let settings = BatchSettings {
            producer_id: id,
            producer_epoch: epoch,
            base_sequence,
            is_transactional: header.is_transactional(),
            is_control: header.is_control(),
            ..Default::default()
        };
        settings.check_producer()?;
        self.change_checked(crc, |header| {
            header.producer_id.set(id);
            header.producer_epoch.set(epoch);
            header.base_sequence.set(base_sequence);
        });
        Ok(())
    }

    /// Changes fields that the checksum covers, and updates it. An incorrect checksum stays incorrect.
    fn change_checked(&mut self, mut crc: impl FnMut(&[u8]) -> u32, change: impl FnOnce(&mut HeaderFields)) {
        let before = crc(self.crc_bytes());
        self.change(change);
        let after = crc(self.crc_bytes());
        self.change(|header| header.crc.set(header.crc.get() ^ before ^ after));
    }

    fn crc_bytes(&self) -> &[u8] {
        self.bytes.get(ATTRIBUTES_AT..).unwrap_or_default()
    }

    fn change(&mut self, change: impl FnOnce(&mut HeaderFields)) {
        if let Ok((header, _)) = HeaderFields::mut_from_prefix(self.bytes) {
            change(header);
        }
    }
}

show!(RecordBatchMut<'_>, |batch| { batch: Batches::new(batch.bytes).next().and_then(Result::ok) });

//! Writes record batches.

use super::batch::RecordBatch;
use super::batch_header::{
    ATTRIBUTES_AT, CONTROL, DELETE_HORIZON, HEADER_LEN, HeaderFields, LOG_APPEND_TIME, MAGIC, TRANSACTIONAL,
    TimestampType, UNCOUNTED,
};
use super::build_error::BuildError;
use super::control::{ControlRecord, ControlType, ELEMENTS_CHANGED};
use super::new_record::NewRecord;
use crate::checksum::crc32c;
use crate::codec::Codec;
use crate::compression::compress;
use crate::varint::{varint_size, varlong_size};
use crate::window::fill;
use crate::wire::{Buffer, Writer};
#[cfg(feature = "alloc")]
use alloc::vec::Vec;
use zerocopy::{FromBytes as _, IntoBytes as _};

/// The header fields of a new batch that do not follow from its records.
///
/// The default suits a plain producer: offsets from 0, create time, no producer ID.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct BatchSettings {
    /// The base offset. A producer sends 0, which the broker replaces. `None` uses the offset of the first record.
    pub base_offset: Option<i64>,
    /// The epoch of the leader that appends the batch; -1 from a producer.
    pub partition_leader_epoch: i32,
    /// The meaning of the timestamps. A producer sends [`TimestampType::Create`]. [`TimestampType::LogAppend`] requires a
    /// [`max_timestamp`](Self::max_timestamp). [`TimestampType::None`] is an error, because it only exists in magic 0.
    pub timestamp_type: TimestampType,
    /// The largest timestamp, in milliseconds since the Unix epoch. `None` uses the largest one of the records, or -1. With
    /// [`TimestampType::Create`], a record with a larger one replaces it.
    pub max_timestamp: Option<i64>,
    /// The ID of an idempotent or transactional producer, from InitProducerId; -1 for none.
    pub producer_id: i64,
    /// The producer epoch; -1 for none.
    pub producer_epoch: i16,
    /// The sequence number of the first record; -1 for none, as in a control batch. A producer starts with 0 in each partition,
    /// and continues with the [`next_sequence`](super::BatchHeader::next_sequence) of its previous batch there.
    pub base_sequence: i32,
    /// Whether the batch is part of a transaction, which requires a producer ID.
    pub is_transactional: bool,
    /// Whether the records are control records.
    pub is_control: bool,
    /// The time from which compaction may remove tombstones and markers, in milliseconds since the Unix epoch (KIP-534). It
    /// replaces the first timestamp as the base of the timestamp deltas.
    pub delete_horizon: Option<i64>,
    /// The last offset of the batch, in case compaction removed the last records. `None` uses the offset of the last record.
    pub last_offset: Option<i64>,
}

impl Default for BatchSettings {
    #[inline]
    fn default() -> Self {
        BatchSettings {
            base_offset: Some(0),
            partition_leader_epoch: -1,
            timestamp_type: TimestampType::Create,
            max_timestamp: None,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            is_transactional: false,
            is_control: false,
            delete_horizon: None,
            last_offset: None,
        }
    }
}

show!(BatchSettings, |settings| {
    base_offset, partition_leader_epoch, timestamp_type, max_timestamp, producer_id, producer_epoch, base_sequence,
    is_transactional, is_control, delete_horizon, last_offset,
});

impl BatchSettings {
    /// The settings of an existing batch, to write its records again. For a message of magic 0 or 1 they are the default with
    /// its offset and timestamp type, or create time in magic 0.
    ///
    /// Some producers fill in the header of a compressed message incorrectly, so offsets and create times are then taken from
    /// the records.
    ///
    /// With [`RecordBatchBuilder::new`], a record that you leave out becomes a gap in the offsets, which suits a consumer. For a
    /// broker, use [`RecordBatchBuilder::for_produce`]. [`RecordBatch::rebuild`] does all of this.
    #[must_use]
    pub fn of(batch: &RecordBatch<'_>) -> Self {
        let is_wrapper = batch.magic() < MAGIC && batch.codec() != Codec::None;
        let has_max = batch.timestamp_type() == TimestampType::LogAppend || !is_wrapper;
        // Without a producer ID, epoch and sequence mean nothing. Kafka's coordinators and some producers send 0.
        let has_producer = batch.producer_id() != -1;
        BatchSettings {
            base_offset: (!is_wrapper).then(|| batch.base_offset()),
            partition_leader_epoch: batch.partition_leader_epoch(),
            timestamp_type: match batch.timestamp_type() {
                TimestampType::None => TimestampType::Create,
                timestamp_type => timestamp_type,
            },
            max_timestamp: Some(batch.max_timestamp()).filter(|&time| has_max && time >= 0),
            producer_id: batch.producer_id(),
            producer_epoch: if has_producer { batch.producer_epoch() } else { -1 },
            base_sequence: if has_producer { batch.base_sequence() } else { -1 },
            is_transactional: batch.is_transactional(),
            is_control: batch.is_control(),
            delete_horizon: batch.delete_horizon(),
            last_offset: (!is_wrapper).then(|| batch.last_offset()),
        }
    }

    /// Rejects what Kafka's `MemoryRecordsBuilder` and `DefaultRecordBatch.writeHeader` reject, and what no broker accepts: an
    /// incomplete producer or an impossible last offset.
    #[inline]
    fn check(&self) -> Result<(), BuildError> {
        self.check_producer()?;
        let is_below_none = |time: Option<i64>| time.is_some_and(|time| time < -1);
        let lacks_time = match self.timestamp_type {
            TimestampType::None => true,
            TimestampType::Create => false,
            TimestampType::LogAppend => self.max_timestamp.is_none_or(|time| time < 0),
        };
        if lacks_time || is_below_none(self.max_timestamp) || is_below_none(self.delete_horizon) {
            return Err(BuildError::Timestamp);
        }
        self.base_offset.map_or(Ok(()), |base| self.check_last(base))
    }

    /// Rejects an incomplete producer.
    #[inline]
    pub(super) fn check_producer(&self) -> Result<(), BuildError> {
        let (id, epoch, sequence) = (self.producer_id, self.producer_epoch, self.base_sequence);
        if id < -1 || (id == -1 && (self.is_transactional || epoch != -1 || sequence != -1)) {
            return Err(BuildError::ProducerId);
        }
        if id >= 0 && epoch < 0 {
            return Err(BuildError::ProducerEpoch);
        }
        if id >= 0 && sequence < if self.is_control { -1 } else { 0 } {
            return Err(BuildError::Sequence);
        }
        Ok(())
    }

    /// Rejects a last offset that does not fit the base offset.
    #[inline]
    fn check_last(&self, base: i64) -> Result<(), BuildError> {
        match self.last_offset {
            Some(last) if last < base => Err(BuildError::OffsetOrder),
            Some(last) => delta(base, last).map(|_| ()),
            None => Ok(()),
        }
    }

    /// Rejects the key of a record that the batch cannot contain because it is a control batch.
    #[inline]
    fn check_key(&self, key: Option<&[u8]>) -> Result<(), BuildError> {
        if !self.is_control {
            return Ok(());
        }
        match ControlType::of_key(key) {
            Err(_) => Err(BuildError::Control),
            Ok((ControlType::ABORT | ControlType::COMMIT, _)) if !self.is_transactional => Err(BuildError::ProducerId),
            Ok((ControlType::LEADER_CHANGE, _)) if self.partition_leader_epoch < 0 => Err(BuildError::LeaderEpoch),
            Ok(_) => Ok(()),
        }
    }

    /// A control record without its value. An error outside of control batches.
    fn control_record<'k>(&self, timestamp: i64, key: &'k [u8]) -> Result<NewRecord<'k>, BuildError> {
        let record = NewRecord { timestamp, key: Some(key), ..Default::default() };
        if self.is_control { Ok(record) } else { Err(BuildError::Control) }
    }

    fn attributes(&self) -> i16 {
        let flag = |is: bool, flag: i16| if is { flag } else { 0 };
        flag(self.timestamp_type == TimestampType::LogAppend, LOG_APPEND_TIME)
            | flag(self.is_transactional, TRANSACTIONAL)
            | flag(self.is_control, CONTROL)
            | flag(self.delete_horizon.is_some(), DELETE_HORIZON)
    }
}

/// Writes a batch of magic 2 into a buffer: first the records, one at a time, and finally the header in front of them.
///
/// It rejects what Kafka's `MemoryRecordsBuilder` rejects. A record that is rejected or does not fit leaves the batch unchanged,
/// so you can finish the batch and push the record into the next one. **That batch belongs in the next request**, because a Produce
/// request holds only one batch for each partition. To collect records over time, [`suspend`](Self::suspend) the builder.
///
/// ```
/// use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
///
/// let settings = BatchSettings { producer_id: 9, producer_epoch: 0, base_sequence: 5, ..Default::default() };
/// let mut buf = [0; 256];
/// let mut builder = RecordBatchBuilder::new(&mut buf, settings)?;
/// for value in [b"one", b"two"] {
///     let record = NewRecord { timestamp: 1_700_000_000_000, value: Some(value), ..Default::default() };
///     builder.push(&record)?;
/// }
/// let batch = builder.finish()?;
/// assert_eq!((batch.records_count(), batch.last_offset(), batch.size()), (Some(2), 1, 81));
/// // Put batch.as_bytes() into a Produce request.
/// # Ok::<(), kafka_view::records::BuildError>(())
/// ```
pub struct RecordBatchBuilder<'b> {
    buf: Buffer<'b>,
    settings: BatchSettings,
    totals: Totals,
}

/// A batch under construction without its buffer, so that both fit into one struct. It borrows nothing.
///
/// [`RecordBatchBuilder::suspend`] returns it, and [`RecordBatchBuilder::resume`] continues the batch.
///
/// ```
/// use kafka_view::records::{BatchSettings, BuildError, NewRecord, RecordBatch, RecordBatchBuilder, SuspendedBatch};
///
/// /// Readings that wait until the device is online.
/// struct Readings {
///     buf: [u8; 512],
///     batch: SuspendedBatch,
/// }
///
/// impl Readings {
///     fn new() -> Result<Self, BuildError> {
///         Ok(Readings { buf: [0; 512], batch: Self::empty()? })
///     }
///
///     /// A batch without records, which needs no buffer yet.
///     fn empty() -> Result<SuspendedBatch, BuildError> {
///         Ok(RecordBatchBuilder::new(&mut [], BatchSettings::default())?.suspend())
///     }
///
///     fn push(&mut self, reading: &[u8]) -> Result<(), BuildError> {
///         let mut builder = RecordBatchBuilder::resume(&mut self.buf, self.batch)?;
///         builder.push(&NewRecord { value: Some(reading), ..Default::default() })?;
///         self.batch = builder.suspend();
///         Ok(())
///     }
///
///     /// Returns the finished batch. The next reading starts a new one, which overwrites it.
///     fn finish(&mut self) -> Result<RecordBatch<'_>, BuildError> {
///         let builder = RecordBatchBuilder::resume(&mut self.buf, self.batch)?;
///         self.batch = Self::empty()?;
///         builder.finish()
///     }
/// }
///
/// let mut readings = Readings::new()?;
/// readings.push(b"21.5")?;
/// readings.push(b"21.7")?;
/// assert_eq!((readings.batch.count(), readings.batch.size()), (2, 83));
/// assert_eq!(readings.finish()?.records_count(), Some(2));
/// readings.push(b"21.9")?;
/// assert_eq!(readings.finish()?.records_count(), Some(1));
/// # Ok::<(), BuildError>(())
/// ```
#[derive(Clone, Copy)]
pub struct SuspendedBatch {
    settings: BatchSettings,
    totals: Totals,
}

impl SuspendedBatch {
    /// The size of the batch so far in bytes, including its header of 61 bytes.
    #[must_use]
    pub const fn size(&self) -> usize {
        self.totals.size
    }

    /// The number of records so far.
    #[must_use]
    pub const fn count(&self) -> i32 {
        self.totals.count
    }
}

show!(SuspendedBatch, |batch| { settings, count: batch.count(), size: batch.size() });

/// What follows from the records so far.
#[derive(Clone, Copy)]
struct Totals {
    /// The size of the batch, including its header.
    size: usize,
    count: i32,
    /// The base of the offset deltas, once it is known.
    base_offset: Option<i64>,
    /// The offset of the last record.
    last_offset: Option<i64>,
    /// The base of the timestamp deltas, once it is known.
    base_timestamp: Option<i64>,
    max_timestamp: i64,
    /// Whether each record gets the next offset, whichever it has.
    renumbers: bool,
    /// Whether the records replace those of an existing batch, and so may have any timestamp.
    is_rebuilding: bool,
}

/// The numbers of a record in wire format.
pub(super) struct Deltas {
    pub(super) length: i32,
    pub(super) timestamp: i64,
    pub(super) offset: i32,
}

/// A field of a record that begins with its length: bytes, or the value of a control record.
///
/// These are two types, so that the messages of control records are only linked into programs that write them.
trait Field: Copy {
    /// The size of the field, including its length.
    fn size(self) -> Result<usize, BuildError>;
    /// Writes a field whose [`size`](Self::size) was accepted.
    fn write(self, w: &mut Writer<'_>) -> Result<(), BuildError>;
}

impl Field for Option<&[u8]> {
    #[inline]
    fn size(self) -> Result<usize, BuildError> {
        self.map_or(Ok(1), |bytes| Ok(varint_size(length(bytes.len())?).wrapping_add(bytes.len())))
    }

    #[inline]
    fn write(self, w: &mut Writer<'_>) -> Result<(), BuildError> {
        w.varint(self.map_or(Ok(-1), |bytes| length(bytes.len()))?);
        w.raw(self.unwrap_or_default());
        Ok(())
    }
}

/// The value of a control record, which must keep its size although it may contain generated arrays.
#[derive(Clone, Copy)]
struct ControlValue<'a> {
    record: &'a ControlRecord<'a>,
    size: usize,
}

impl<'a> ControlValue<'a> {
    fn measure(record: &'a ControlRecord<'a>) -> Result<Self, BuildError> {
        let size = record.write_value(&mut Writer::new(&mut [], 0, false)).map_err(BuildError::Message)?;
        Ok(ControlValue { record, size })
    }
}

impl Field for ControlValue<'_> {
    fn size(self) -> Result<usize, BuildError> {
        Ok(varint_size(length(self.size)?).wrapping_add(self.size))
    }

    fn write(self, w: &mut Writer<'_>) -> Result<(), BuildError> {
        let size = self.record.write_value(w).map_err(BuildError::Message)?;
        if size == self.size { Ok(()) } else { Err(BuildError::Message(ELEMENTS_CHANGED)) }
    }
}

impl<'b> RecordBatchBuilder<'b> {
    /// Starts a batch without records at the front of `buf`.
    ///
    /// # Errors
    /// Settings that no broker accepts.
    #[cfg_attr(not(kafka_view_small), inline)]
    pub fn new(buf: &'b mut [u8], settings: BatchSettings) -> Result<Self, BuildError> {
        Self::start(Buffer::Fixed(buf), settings)
    }

    /// Starts a batch for a Produce request, from the [settings](BatchSettings::of) and any of the records of another batch.
    ///
    /// A broker refuses gaps in the offsets, so the records are numbered from 0, whatever offsets they have. Of the settings, only
    /// the producer's ID, epoch, sequence and transactional flag are used. Leaving out a record also moves the
    /// [next sequence](super::BatchHeader::next_sequence) that the broker expects: see [`Recipient`](super::Recipient::Broker).
    ///
    /// # Errors
    /// An incomplete producer, and [`Control`](BuildError::Control) for a control batch, which only brokers write.
    pub fn for_produce(buf: &'b mut [u8], settings: BatchSettings) -> Result<Self, BuildError> {
        Self::start_for_produce(Buffer::Fixed(buf), settings)
    }

    /// Starts a batch of at most `limit` bytes at the end of `out`, which grows with it. After [`finish`](Self::finish), `out` ends
    /// with the batch. If you do not finish it, truncate `out` to its former length.
    ///
    /// ```
    /// use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
    ///
    /// let mut out = Vec::new();
    /// let mut builder = RecordBatchBuilder::appending(&mut out, BatchSettings::default(), 1 << 20)?;
    /// builder.push(&NewRecord { value: Some(b"v"), ..Default::default() })?;
    /// builder.finish()?;
    /// assert_eq!(out.len(), 69);
    /// # Ok::<(), kafka_view::records::BuildError>(())
    /// ```
    ///
    /// # Errors
    /// Same as [`new`](Self::new). Above the limit, [`push`](Self::push) returns [`BufferTooSmall`](BuildError::BufferTooSmall).
    #[cfg(feature = "alloc")]
    #[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
    pub fn appending(out: &'b mut Vec<u8>, settings: BatchSettings, limit: usize) -> Result<Self, BuildError> {
        Self::start(Buffer::after(out, limit), settings)
    }

    /// Starts a batch [for a Produce request](Self::for_produce) at the [end of `out`](Self::appending).
    ///
    /// # Errors
    /// Same as [`for_produce`](Self::for_produce).
    #[cfg(feature = "alloc")]
    #[cfg_attr(docsrs, doc(cfg(feature = "alloc")))]
    pub fn appending_for_produce(
        out: &'b mut Vec<u8>,
        settings: BatchSettings,
        limit: usize,
    ) -> Result<Self, BuildError> {
        Self::start_for_produce(Buffer::after(out, limit), settings)
    }

    pub(super) fn start_for_produce(buf: Buffer<'b>, settings: BatchSettings) -> Result<Self, BuildError> {
        let BatchSettings { producer_id, producer_epoch, base_sequence, is_transactional, is_control, .. } = settings;
        if is_control {
            return Err(BuildError::Control);
        }
        let settings =
            BatchSettings { producer_id, producer_epoch, base_sequence, is_transactional, ..Default::default() };
        let mut builder = Self::start(buf, settings)?;
        builder.totals.renumbers = true;
        Ok(builder)
    }

    #[inline]
    pub(super) fn start(mut buf: Buffer<'b>, settings: BatchSettings) -> Result<Self, BuildError> {
        settings.check()?;
        buf.grow(HEADER_LEN);
        // A batch that was suspended in this buffer is lost, so `resume` must not find its header.
        if let Some(header) = header_of(buf.bytes()) {
            header.batch_length.set(0);
        }
        Ok(RecordBatchBuilder { buf, settings, totals: Totals::new(&settings) })
    }

    /// Accepts any timestamp, because the records replace those of an existing batch.
    pub(super) fn set_rebuilding(&mut self) {
        self.totals.is_rebuilding = true;
    }

    /// Releases the buffer. [`resume`](Self::resume) continues the batch. If a builder is dropped instead, the records pushed
    /// since the last `suspend` are lost.
    #[must_use]
    pub fn suspend(mut self) -> SuspendedBatch {
        // This marks the buffer. The place of the header is free until the batch is finished.
        if let (Ok(header), Some(place)) = (self.unfinished_header(), header_of(self.buf.bytes())) {
            *place = header;
        }
        SuspendedBatch { settings: self.settings, totals: self.totals }
    }

    /// Continues a suspended batch. `buf` must contain the bytes that were in its buffer, but may have moved or grown.
    ///
    /// # Errors
    /// - [`BufferTooSmall`](BuildError::BufferTooSmall) if the buffer is smaller than the batch.
    /// - [`OtherBuffer`](BuildError::OtherBuffer) if the buffer contains something else: another batch, or a later state of
    ///   this one, such as the finished batch. Batches of the same size, with the same number of records, timestamps and
    ///   settings, cannot be told apart.
    ///
    /// A batch without records can be continued in any buffer. Another batch that is suspended there is lost.
    pub fn resume(buf: &'b mut [u8], batch: SuspendedBatch) -> Result<Self, BuildError> {
        let SuspendedBatch { settings, totals } = batch;
        if totals.count == 0 {
            return Ok(RecordBatchBuilder { totals, ..Self::new(buf, settings)? });
        }
        let mut builder = RecordBatchBuilder { buf: Buffer::Fixed(buf), settings, totals };
        let header = builder.unfinished_header()?;
        let written =
            builder.buf.bytes().get(..totals.size).ok_or(BuildError::BufferTooSmall { needed: totals.size })?;
        if !written.starts_with(header.as_bytes()) {
            return Err(BuildError::OtherBuffer);
        }
        Ok(builder)
    }

    /// Returns the exact size in bytes of a batch of these records, without a buffer.
    ///
    /// # Errors
    /// Same as [`new`](Self::new) and [`push`](Self::push), except for a buffer that is too small.
    ///
    /// ```
    /// use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
    ///
    /// let record = NewRecord { value: Some(b"v"), ..Default::default() };
    /// assert_eq!(RecordBatchBuilder::size_of(BatchSettings::default(), [record, record]), Ok(77));
    /// ```
    pub fn size_of<'r>(
        settings: BatchSettings,
        records: impl IntoIterator<Item = NewRecord<'r>>,
    ) -> Result<usize, BuildError> {
        settings.check()?;
        let mut totals = Totals::new(&settings);
        for record in records {
            totals = totals.with(&settings, &record, record.value)?.1;
        }
        Ok(totals.size)
    }

    /// The size of the batch so far in bytes, including its header of 61 bytes.
    #[must_use]
    pub const fn size(&self) -> usize {
        self.totals.size
    }

    /// The number of records so far.
    #[must_use]
    pub const fn count(&self) -> i32 {
        self.totals.count
    }

    /// Returns the size of the batch with one more record, even if it does not fit into the buffer.
    ///
    /// # Errors
    /// Same as [`push`](Self::push), except for a buffer that is too small.
    pub fn size_with(&self, record: &NewRecord<'_>) -> Result<usize, BuildError> {
        Ok(self.totals.with(&self.settings, record, record.value)?.1.size)
    }

    /// Same as [`size_with`](Self::size_with), for a control record.
    ///
    /// # Errors
    /// Same as [`push_control`](Self::push_control), except for a buffer that is too small.
    pub fn size_with_control(&self, timestamp: i64, control: &ControlRecord<'_>) -> Result<usize, BuildError> {
        let key = control.key();
        let record = self.settings.control_record(timestamp, &key)?;
        Ok(self.totals.with(&self.settings, &record, ControlValue::measure(control)?)?.1.size)
    }

    /// Adds a record. In a control batch, its key must contain a control type: use [`push_control`](Self::push_control) for new
    /// control records.
    ///
    /// # Errors
    /// All errors leave the batch unchanged. [`BufferTooSmall`](BuildError::BufferTooSmall) has the size of the batch including
    /// this record.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    pub fn push(&mut self, record: &NewRecord<'_>) -> Result<(), BuildError> {
        self.write(record, record.value)
    }

    /// Adds a control record at the next offset.
    ///
    /// # Errors
    /// Same as [`push`](Self::push), and [`Message`](BuildError::Message) if the message cannot be encoded in its version.
    ///
    /// ```
    /// use kafka_view::messages::control_record::EndTxnMarker;
    /// use kafka_view::records::{BatchSettings, ControlRecord, RecordBatchBuilder};
    ///
    /// let producer = BatchSettings { producer_id: 9, producer_epoch: 0, ..Default::default() };
    /// let settings = BatchSettings { is_transactional: true, is_control: true, ..producer };
    /// let mut buf = [0; 128];
    /// let mut builder = RecordBatchBuilder::new(&mut buf, settings)?;
    /// let marker = EndTxnMarker { coordinator_epoch: 3, ..Default::default() };
    /// builder.push_control(1_700_000_000_000, &ControlRecord::Commit(marker))?;
    /// assert_eq!(builder.finish()?.size(), 78);
    /// # Ok::<(), kafka_view::records::BuildError>(())
    /// ```
    pub fn push_control(&mut self, timestamp: i64, control: &ControlRecord<'_>) -> Result<(), BuildError> {
        let key = control.key();
        let record = self.settings.control_record(timestamp, &key)?;
        self.write(&record, ControlValue::measure(control)?)
    }

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn write(&mut self, record: &NewRecord<'_>, value: impl Field) -> Result<(), BuildError> {
        let (deltas, totals) = self.totals.with(&self.settings, record, value)?;
        self.buf.grow(totals.size);
        let Some(place) = self.buf.bytes().get_mut(self.totals.size..totals.size) else {
            return Err(BuildError::BufferTooSmall { needed: totals.size });
        };
        let mut w = Writer::new(place, 0, false);
        w.varint(deltas.length);
        deltas.write(record, value, &mut w)?;
        self.totals = totals;
        Ok(())
    }

    /// Writes the header and returns the batch.
    ///
    /// # Errors
    /// [`NoRecords`](BuildError::NoRecords) for a batch without records, unless the settings contain its base and last offset.
    /// [`BufferTooSmall`](BuildError::BufferTooSmall) if the header does not fit.
    pub fn finish(self) -> Result<RecordBatch<'b>, BuildError> {
        self.finish_with(crc32c)
    }

    /// Same as [`finish`](Self::finish), with your own function for the CRC-32C.
    ///
    /// # Errors
    /// Same as [`finish`](Self::finish).
    pub fn finish_with(self, crc: impl FnOnce(&[u8]) -> u32) -> Result<RecordBatch<'b>, BuildError> {
        let header = self.header()?;
        seal(self.buf.finish(self.totals.size), self.totals.size, header, crc)
    }

    /// Same as [`finish`](Self::finish), but compresses the records through `scratch` if that is possible and shortens them.
    pub(super) fn finish_compressed(
        mut self,
        codec: Codec,
        scratch: &mut Buffer<'_>,
    ) -> Result<RecordBatch<'b>, BuildError> {
        let (mut header, mut size) = (self.header()?, self.totals.size);
        if codec != Codec::None {
            let payload = self.buf.bytes().get_mut(HEADER_LEN..size).unwrap_or_default();
            scratch.grow(payload.len());
            if let Some(len) = compress(codec, payload, scratch.bytes()).ok().filter(|&len| len < payload.len()) {
                fill(payload, scratch.bytes().get(..len).unwrap_or_default());
                header.set_codec(codec);
                size = HEADER_LEN.saturating_add(len);
            }
        }
        seal(self.buf.finish(size), size, header, crc32c)
    }

    /// The header of a suspended batch. Its magic does not exist, so no reader takes the batch for a finished one.
    fn unfinished_header(&self) -> Result<HeaderFields, BuildError> {
        Ok(HeaderFields { magic: -1, ..self.header()? })
    }

    /// The header without its checksum.
    fn header(&self) -> Result<HeaderFields, BuildError> {
        let (settings, totals) = (self.settings, self.totals);
        let last_offset = settings.last_offset.or(totals.last_offset);
        let (Some(base_offset), Some(last_offset)) = (totals.base_offset, last_offset) else {
            return Err(BuildError::NoRecords);
        };
        let of_records = if settings.timestamp_type == TimestampType::LogAppend { -1 } else { totals.max_timestamp };
        let max_timestamp = settings.max_timestamp.unwrap_or(-1).max(of_records);
        Ok(HeaderFields {
            base_offset: base_offset.into(),
            batch_length: batch_length(totals.size)?.into(),
            partition_leader_epoch: settings.partition_leader_epoch.into(),
            magic: MAGIC,
            crc: 0.into(),
            attributes: settings.attributes().into(),
            last_offset_delta: delta(base_offset, last_offset)?.into(),
            base_timestamp: totals.base_timestamp.unwrap_or(-1).into(),
            max_timestamp: max_timestamp.into(),
            producer_id: settings.producer_id.into(),
            producer_epoch: settings.producer_epoch.into(),
            base_sequence: settings.base_sequence.into(),
            records_count: totals.count.into(),
        })
    }
}

show!(RecordBatchBuilder<'_>, |builder| { settings, count: builder.count(), size: builder.size() });

impl Totals {
    #[inline]
    fn new(settings: &BatchSettings) -> Self {
        Totals {
            size: HEADER_LEN,
            count: 0,
            base_offset: settings.base_offset,
            last_offset: None,
            base_timestamp: settings.delete_horizon,
            max_timestamp: -1,
            renumbers: false,
            is_rebuilding: false,
        }
    }

    /// Returns the numbers of the next record, and the totals including it.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn with(
        self,
        settings: &BatchSettings,
        record: &NewRecord<'_>,
        value: impl Field,
    ) -> Result<(Deltas, Self), BuildError> {
        settings.check_key(record.key)?;
        let stated_offset = record.offset.filter(|_| !self.renumbers);
        if record.timestamp < -1 && stated_offset.is_none() && !self.is_rebuilding {
            return Err(BuildError::Timestamp);
        }
        let next = match self.last_offset {
            None => self.base_offset.or(record.offset).unwrap_or(0),
            Some(last) => last.checked_add(1).ok_or(BuildError::OffsetRange)?,
        };
        let offset = stated_offset.unwrap_or(next);
        if offset < next {
            return Err(BuildError::OffsetOrder);
        }
        let base_offset = self.base_offset.unwrap_or(offset);
        if settings.last_offset.is_some_and(|last| offset > last) {
            return Err(BuildError::OffsetRange);
        }
        settings.check_last(base_offset)?;
        let base_timestamp = self.base_timestamp.unwrap_or(record.timestamp);
        let mut deltas = Deltas {
            length: 0,
            timestamp: record.timestamp.wrapping_sub(base_timestamp),
            offset: delta(base_offset, offset)?,
        };
        let content = deltas.size(record, value)?;
        deltas.length = length(content)?;
        let size = self.size.saturating_add(varint_size(deltas.length)).saturating_add(content);
        batch_length(size)?;
        let totals = Totals {
            size,
            count: self.count.checked_add(1).ok_or(BuildError::TooLarge)?,
            base_offset: Some(base_offset),
            last_offset: Some(offset),
            base_timestamp: Some(base_timestamp),
            max_timestamp: self.max_timestamp.max(record.timestamp),
            renumbers: self.renumbers,
            is_rebuilding: self.is_rebuilding,
        };
        Ok((deltas, totals))
    }
}

impl Deltas {
    #[inline]
    pub(super) fn numbers_size(&self) -> usize {
        varlong_size(self.timestamp).wrapping_add(varint_size(self.offset)).wrapping_add(1)
    }

    /// Writes what comes between the length and the key.
    #[inline]
    pub(super) fn write_numbers(&self, w: &mut Writer<'_>) {
        w.byte(0);
        w.varlong(self.timestamp);
        w.varint(self.offset);
    }

    /// The number of bytes that [`write`](Self::write) writes.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn size(&self, record: &NewRecord<'_>, value: impl Field) -> Result<usize, BuildError> {
        let mut size = self.numbers_size().saturating_add(record.key.size()?).saturating_add(value.size()?);
        if record.headers.len() == 0 {
            return Ok(size.saturating_add(1));
        }
        size = size.saturating_add(varint_size(length(record.headers.len())?));
        for header in record.headers.iter() {
            size = size.saturating_add(Some(header.key.as_bytes()).size()?).saturating_add(header.value.size()?);
        }
        Ok(size)
    }

    /// Writes a record without its length.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn write(&self, record: &NewRecord<'_>, value: impl Field, w: &mut Writer<'_>) -> Result<(), BuildError> {
        self.write_numbers(w);
        record.key.write(w)?;
        value.write(w)?;
        if record.headers.len() == 0 {
            w.byte(0);
            return Ok(());
        }
        w.varint(length(record.headers.len())?);
        for header in record.headers.iter() {
            Some(header.key.as_bytes()).write(w)?;
            header.value.write(w)?;
        }
        Ok(())
    }
}

/// The length in the header of a batch.
#[inline]
fn batch_length(size: usize) -> Result<i32, BuildError> {
    length(size.saturating_sub(UNCOUNTED))
}

/// Converts a length or count to its wire type.
#[inline]
pub(super) fn length(n: usize) -> Result<i32, BuildError> {
    i32::try_from(n).map_err(|_| BuildError::TooLarge)
}

/// The delta of an offset.
#[inline]
fn delta(base: i64, offset: i64) -> Result<i32, BuildError> {
    let delta = offset.checked_sub(base).and_then(|delta| i32::try_from(delta).ok());
    delta.ok_or(BuildError::OffsetRange)
}

/// Writes the header in front of the payload, which is already in `buf`, with the right length and checksum.
pub(super) fn seal(
    buf: &mut [u8],
    size: usize,
    mut header: HeaderFields,
    crc: impl FnOnce(&[u8]) -> u32,
) -> Result<RecordBatch<'_>, BuildError> {
    let too_small = BuildError::BufferTooSmall { needed: size };
    header.batch_length.set(batch_length(size)?);
    let batch = buf.get_mut(..size).ok_or(too_small)?;
    *header_of(batch).ok_or(too_small)? = header;
    let crc = crc(batch.get(ATTRIBUTES_AT..).unwrap_or_default());
    header_of(batch).ok_or(too_small)?.crc.set(crc);
    Ok(RecordBatch::new(batch, 0))
}

#[inline]
fn header_of(batch: &mut [u8]) -> Option<&mut HeaderFields> {
    HeaderFields::mut_from_prefix(batch).ok().map(|(header, _)| header)
}

//! Leaves out the batches of aborted transactions.

use super::batch::RecordBatch;
use super::batch_header::BatchHeader;
use super::control::ControlType;
use super::record::Record;
use crate::error::DecodeError;
use crate::messages::fetch::{AbortedTransaction, AbortedTransactionView};
use crate::show::padded;
use crate::wire::{Array, Items, Read, Reader, Write, Writer};
use core::fmt;

/// Filters the batches of a fetched partition for a consumer with the isolation level `read_committed` (KIP-98).
///
/// A Fetch response contains all batches up to the last stable offset, and a list of aborted transactions with their producer
/// and first offset. All batches of that producer are void from there up to the marker that aborts the transaction (Kafka's
/// `CompletedFetch`). The filter stores one bit per transaction, which says whether its marker was read.
///
/// Use one filter for each partition of a response, and pass it all batches in order.
///
/// The filter searches the list for each transactional batch, so its work grows with batches times aborted transactions. The size
/// of the table bounds that work, because [`new`](Self::new) refuses a list that does not fit.
///
/// ```
/// use kafka_view::messages::fetch::PartitionDataView;
/// use kafka_view::records::ReadCommitted;
/// use kafka_view::DecodeError;
///
/// fn committed(partition: PartitionDataView<'_>) -> Result<usize, DecodeError> {
///     let mut table = [0; 32]; // for up to 256 aborted transactions
///     let aborted = partition.aborted_transactions.unwrap_or_default();
///     let mut filter = ReadCommitted::new(aborted, &mut table).expect("no more than 256");
///     let mut records = 0;
///     for batch in partition.records.unwrap_or_default().batches() {
///         let batch = match batch {
///             Err(error) if error.is_incomplete() => break, // truncated by max_bytes
///             batch => batch?,
///         };
///         if filter.admits(&batch)? {
///             for record in batch.records()? {
///                 println!("{:?}", record?.value);
///                 records += 1;
///             }
///         }
///     }
///     Ok(records)
/// }
/// assert_eq!(committed(PartitionDataView::default()), Ok(0));
/// # let mut truncated = PartitionDataView::default();
/// # truncated.records = Some([0; 8][..].into());
/// # assert_eq!(committed(truncated), Ok(0));
/// ```
///
/// When reading in chunks, collect the list from its events. Call [`admits_header`](Self::admits_header) when a batch begins,
/// and [`read_marker`](Self::read_marker) for the records of control batches.
pub struct ReadCommitted<'a, 't> {
    aborted: AbortedTransactions<'a, 't>,
    /// One bit per transaction: whether it has ended.
    ended: &'t mut [u8],
    /// The producer and last offset of the current control batch, until its marker is read.
    marker: Option<(i64, i64)>,
}

impl<'a, 't> ReadCommitted<'a, 't> {
    /// Creates a filter for the aborted transactions of a partition, from a response or a slice.
    ///
    /// A [generated](Items#generated-elements) list is copied into `table`, which takes 4 more bytes, and 16 for each transaction.
    ///
    /// # Errors
    /// If `table` has less than one bit for each transaction, or no room for the copy of a generated list. That is also the
    /// error for a generated list that changes its length.
    pub fn new(
        aborted: impl Into<Items<'a, AbortedTransaction<'a>, AbortedTransactionView<'a>>>,
        table: &'t mut [u8],
    ) -> Result<Self, TableTooSmall> {
        let listed = aborted.into();
        let ended_len = listed.len().div_ceil(8);
        let copy_len = AbortedTransactions::copy_len(listed);
        let too_small = TableTooSmall { needed: ended_len.saturating_add(copy_len) };
        let (ended, rest) = table.split_at_mut_checked(ended_len).ok_or(too_small)?;
        let aborted = AbortedTransactions::new(listed, rest.get_mut(..copy_len).ok_or(too_small)?).ok_or(too_small)?;
        ended.fill(0);
        Ok(ReadCommitted { aborted, ended, marker: None })
    }

    /// Returns whether the next batch is for the application: `false` for control batches and batches of aborted transactions.
    ///
    /// It verifies the checksum of each batch that it leaves out. The others are verified when you read their records.
    ///
    /// # Errors
    /// If such a batch is damaged, or its marker is invalid. Do not read on in the partition, because the filter needs every
    /// marker for the batches after it.
    pub fn admits(&mut self, batch: &RecordBatch<'_>) -> Result<bool, DecodeError> {
        if self.admits_header(batch) {
            return Ok(true);
        }
        batch.ensure_intact()?;
        if self.marker.is_some() {
            if let Some(record) = batch.assume_intact().records()?.next() {
                self.read_marker(&record?)?;
            }
        }
        Ok(false)
    }

    /// Same as [`admits`](Self::admits), before the records are available. Pass the records of a control batch to
    /// [`read_marker`](Self::read_marker).
    ///
    /// Do not skip a control batch, although this returns `false` for it. Without its marker, later committed batches of the same
    /// producer are left out as well.
    pub fn admits_header(&mut self, batch: &BatchHeader<'_>) -> bool {
        let (producer_id, last_offset) = (batch.producer_id(), batch.last_offset());
        self.marker = (batch.is_control() && producer_id >= 0).then_some((producer_id, last_offset));
        let is_void = batch.is_transactional()
            && self
                .aborted
                .of_producer(producer_id, last_offset)
                .any(|i| self.ended.get(i / 8).is_some_and(|bits| bits & bit(i) == 0));
        !batch.is_control() && !is_void
    }

    /// Reads a record of the current control batch. The first record may be a marker that aborts a transaction; others are
    /// ignored.
    ///
    /// # Errors
    /// [`ControlKey`](crate::DecodeErrorKind::ControlKey) if the key of the record has no control type.
    pub fn read_marker(&mut self, record: &Record<'_>) -> Result<(), DecodeError> {
        let Some((producer_id, last_offset)) = self.marker.take() else { return Ok(()) };
        if ControlType::of_key(record.key)?.0 == ControlType::ABORT {
            for i in self.aborted.of_producer(producer_id, last_offset) {
                if let Some(bits) = self.ended.get_mut(i / 8) {
                    *bits |= bit(i);
                }
            }
        }
        Ok(())
    }
}

/// The list of a filter. One of its two fields is empty.
#[derive(Clone, Copy)]
struct AbortedTransactions<'a, 't> {
    listed: Items<'a, AbortedTransaction<'a>, AbortedTransactionView<'a>>,
    /// The elements that `listed` generates, which its `iter` omits.
    copied: Array<'t, AbortedTransactionView<'t>>,
}

impl<'a, 't> AbortedTransactions<'a, 't> {
    /// The first version of Fetch with such a list, where it is an int32 count and two int64 for each transaction.
    const VERSION: i16 = 4;

    /// The number of bytes that the copy of a list takes: none unless the list is generated.
    fn copy_len(listed: Items<'a, AbortedTransaction<'a>, AbortedTransactionView<'a>>) -> usize {
        let is_generated = !listed.is_empty() && listed.iter().next().is_none();
        if is_generated { listed.len().saturating_mul(16).saturating_add(4) } else { 0 }
    }

    /// `None` if a generated list does not fill `room`.
    fn new(listed: Items<'a, AbortedTransaction<'a>, AbortedTransactionView<'a>>, room: &'t mut [u8]) -> Option<Self> {
        if room.is_empty() {
            return Some(AbortedTransactions { listed, copied: Array::default() });
        }
        let mut w = Writer::new(room, Self::VERSION, false);
        listed.write(&mut w);
        w.finish().ok()?;
        let copied = Array::read(&mut Reader::new(room, Self::VERSION, false));
        Some(AbortedTransactions { listed, copied })
    }

    /// The indexes of a producer's transactions that began at or before an offset.
    fn of_producer(self, producer_id: i64, last_offset: i64) -> impl Iterator<Item = usize> {
        let listed = self.listed.iter().map(|aborted| (aborted.producer_id, aborted.first_offset));
        let copied = self.copied.iter().map(|aborted| (aborted.producer_id, aborted.first_offset));
        let has_begun = move |&(id, first_offset): &(i64, i64)| id == producer_id && first_offset <= last_offset;
        listed.chain(copied).enumerate().filter(move |(_, aborted)| has_begun(aborted)).map(|(i, _)| i)
    }
}

/// The bit of a transaction in its byte.
const fn bit(i: usize) -> u8 {
    1 << (i % 8)
}

show!(ReadCommitted<'_, '_>, |filter| { aborted: filter.aborted.listed.len() });

/// The table of a [`ReadCommitted`] is too small for the aborted transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct TableTooSmall {
    /// The required number of bytes.
    pub needed: usize,
}

impl fmt::Display for TableTooSmall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| write!(f, "table too small: {} bytes are needed", self.needed))
    }
}

impl core::error::Error for TableTooSmall {}

//! Leaves out the batches of aborted transactions.

mod aborted_list;
mod index;

use super::batch::RecordBatch;
use super::batch_header::BatchHeader;
use crate::error::DecodeError;
use crate::messages::fetch::{AbortedTransaction, AbortedTransactionView};
use crate::show::padded;
use crate::wire::Items;
use aborted_list::{AbortedItems, AbortedList, Key};
use core::fmt;
use index::{Entry, Index};

/// The longest list that a filter searches for each batch if its table has no room for an index.
const MAX_LEN_WITHOUT_INDEX: usize = 256;

/// Filters the batches of a fetched partition for a consumer with the isolation level `read_committed` (KIP-98).
///
/// A Fetch response contains all batches up to the last stable offset, and a list of aborted transactions with their producer
/// and first offset. All batches of that producer are void from there up to its next control batch, which ends the
/// transaction. The filter keeps a sorted index of the list in a table that you provide, and notes there which transactions have
/// ended. Each transactional batch takes one binary search.
///
/// Use one filter for each partition of a response, and pass it all batches in order.
///
/// ```
/// use kafka_view::messages::fetch::PartitionDataView;
/// use kafka_view::records::ReadCommitted;
///
/// fn committed(partition: PartitionDataView<'_>) -> Result<usize, Box<dyn core::error::Error>> {
///     let aborted = partition.aborted_transactions.unwrap_or_default();
///     let mut table = vec![0; ReadCommitted::table_len(aborted)];
///     let mut filter = ReadCommitted::new(aborted, &mut table)?;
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
/// assert_eq!(committed(PartitionDataView::default())?, 0);
/// # let mut truncated = PartitionDataView::default();
/// # truncated.records = Some([0; 8][..].into());
/// # assert_eq!(committed(truncated)?, 0);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
///
/// When reading in chunks, collect the list from its events. Call [`admits_header`](Self::admits_header) when a batch begins,
/// and skip the batches that it refuses.
pub struct ReadCommitted<'a, 't> {
    aborted: AbortedList<'a, 't>,
    index: Option<Index<'t>>,
    /// One bit per transaction, in the order of the index if there is one: whether the transaction has ended.
    ended: &'t mut [u8],
}

impl<'a, 't> ReadCommitted<'a, 't> {
    /// Creates a filter for the aborted transactions of a partition, from a response or a slice.
    ///
    /// `table` needs 33 bits for each transaction, and [`table_len`](Self::table_len) returns the total. For a list of at most 256
    /// transactions, one bit each is enough, and the filter then searches the whole list instead of an index.
    ///
    /// A [generated](Items#generated-elements) list is copied into `table`, which then needs about 17 more bytes for each
    /// transaction. `table_len` includes them.
    ///
    /// # Errors
    /// If `table` is too small. That is also the error for a generated list that changes its length.
    pub fn new(
        aborted: impl Into<Items<'a, AbortedTransaction<'a>, AbortedTransactionView<'a>>>,
        table: &'t mut [u8],
    ) -> Result<Self, TableTooSmall> {
        let items = aborted.into();
        let layout = TableLayout::of(items);
        let needed = if items.len() <= MAX_LEN_WITHOUT_INDEX { layout.len_without_index() } else { layout.len() };
        let too_small = TableTooSmall { needed };
        if table.len() < needed {
            return Err(too_small);
        }
        let (ended, rest) = table.split_at_mut_checked(layout.ended_len).ok_or(too_small)?;
        let (copy, rest) = rest.split_at_mut_checked(layout.copy_len).ok_or(too_small)?;
        let aborted = AbortedList::new(items, copy).ok_or(too_small)?;
        let entries = rest.as_chunks_mut().0.get_mut(..items.len());
        let index = entries.map(|entries| Index::new(&aborted, entries).ok_or(too_small)).transpose()?;
        ended.fill(0);
        Ok(ReadCommitted { aborted, index, ended })
    }

    /// Returns the length in bytes of the table for these aborted transactions.
    #[must_use]
    pub fn table_len(aborted: impl Into<Items<'a, AbortedTransaction<'a>, AbortedTransactionView<'a>>>) -> usize {
        TableLayout::of(aborted.into()).len()
    }

    /// Returns whether the next batch is for the application: `false` for control batches and batches of aborted transactions.
    ///
    /// It verifies the checksum of each batch that it leaves out. The others are verified when you read their records.
    ///
    /// # Errors
    /// If such a batch is damaged. Stop reading the partition then, because the filter needs the header of every control batch for
    /// the batches after it.
    pub fn admits(&mut self, batch: &RecordBatch<'_>) -> Result<bool, DecodeError> {
        if self.admits_header(batch) {
            return Ok(true);
        }
        batch.ensure_intact()?;
        Ok(false)
    }

    /// Same as [`admits`](Self::admits), before the records are available. It cannot verify a checksum.
    pub fn admits_header(&mut self, batch: &BatchHeader<'_>) -> bool {
        let key = Key { producer_id: batch.producer_id(), offset: batch.last_offset() };
        if batch.is_control() {
            self.end_transactions(key);
            return false;
        }
        !(batch.is_transactional() && self.is_aborted(key))
    }

    /// Whether the producer has a transaction that began at or before the offset, and has not ended.
    fn is_aborted(&self, batch: Key) -> bool {
        let is_open = |i: usize| self.ended.get(i / 8).is_some_and(|bits| bits & bit(i) == 0);
        match &self.index {
            // A marker ends all earlier transactions of its producer, so the latest one decides.
            Some(index) => index.begun(&self.aborted, batch).next().is_some_and(is_open),
            None => search_begun(&self.aborted, batch).any(is_open),
        }
    }

    /// Ends the producer's transactions that began at or before the offset.
    fn end_transactions(&mut self, marker: Key) {
        // Returns whether the transaction was open.
        let mut end = |i: usize| {
            let Some(bits) = self.ended.get_mut(i / 8) else { return false };
            let was_open = *bits & bit(i) == 0;
            *bits |= bit(i);
            was_open
        };
        match &self.index {
            // The transactions before one that has ended have ended too.
            Some(index) => _ = index.begun(&self.aborted, marker).all(end),
            None => search_begun(&self.aborted, marker).for_each(|i| _ = end(i)),
        }
    }
}

/// Searches the whole list for a producer's transactions that began at or before an offset, and returns their indexes.
fn search_begun(list: &AbortedList<'_, '_>, batch: Key) -> impl Iterator<Item = usize> {
    let has_begun = move |key: Key| key.producer_id == batch.producer_id && key.offset <= batch.offset;
    list.positions().enumerate().filter(move |&(_, position)| list.key(position).is_some_and(has_begun)).map(|(i, _)| i)
}

/// The lengths in bytes of the parts of a table, in their order.
struct TableLayout {
    ended_len: usize,
    copy_len: usize,
    index_len: usize,
}

impl TableLayout {
    fn of(items: AbortedItems<'_>) -> Self {
        TableLayout {
            ended_len: items.len().div_ceil(8),
            copy_len: AbortedList::copy_len(items),
            index_len: items.len().saturating_mul(size_of::<Entry>()),
        }
    }

    fn len_without_index(&self) -> usize {
        self.ended_len.saturating_add(self.copy_len)
    }

    fn len(&self) -> usize {
        self.len_without_index().saturating_add(self.index_len)
    }
}

/// The bit of a transaction in its byte.
const fn bit(i: usize) -> u8 {
    1 << (i % 8)
}

show!(ReadCommitted<'_, '_>, |filter| { aborted: filter.aborted.len() });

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

//! The aborted transactions of a partition, in the order of the response.

use crate::messages::fetch::{AbortedTransaction, AbortedTransactionView};
use crate::wire::{Array, Items, Read, Reader, Write, Writer};

pub(super) type AbortedItems<'a> = Items<'a, AbortedTransaction<'a>, AbortedTransactionView<'a>>;

/// The first flexible version of Fetch, in which a copy can keep tagged fields.
const VERSION: i16 = 12;

/// A producer and an offset. Keys are ordered by producer first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) producer_id: i64,
    pub(super) offset: i64,
}

/// A list whose transactions can be read in any order, by their *positions*.
#[derive(Clone, Copy)]
pub(super) enum AbortedList<'a, 't> {
    /// A position is an index.
    Values(&'a [AbortedTransaction<'a>]),
    /// A position counts bytes, because tagged fields give the elements different lengths.
    Decoded(Array<'a, AbortedTransactionView<'a>>),
    /// The same, for the copy of a generated list.
    Copied(Array<'t, AbortedTransactionView<'t>>),
}

impl<'a, 't> AbortedList<'a, 't> {
    /// The number of bytes that the copy of a list takes: none unless the list is generated.
    pub(super) fn copy_len(items: AbortedItems<'_>) -> usize {
        if AbortedList::stored(items).is_some() {
            return 0;
        }
        let mut w = Writer::new(&mut [], VERSION, true);
        items.write(&mut w);
        // A list that cannot be counted cannot be copied either, which `new` reports.
        w.count().unwrap_or(0)
    }

    /// `None` if a generated list does not fill `room`.
    pub(super) fn new(items: AbortedItems<'a>, room: &'t mut [u8]) -> Option<Self> {
        if let Some(list) = Self::stored(items) {
            return Some(list);
        }
        let mut w = Writer::new(room, VERSION, true);
        items.write(&mut w);
        w.finish().ok()?;
        Some(AbortedList::Copied(Array::read(&mut Reader::new(room, VERSION, true))))
    }

    fn stored(items: AbortedItems<'a>) -> Option<Self> {
        items.as_slice().map(AbortedList::Values).or(items.as_array().map(AbortedList::Decoded))
    }

    pub(super) fn len(&self) -> usize {
        match self {
            AbortedList::Values(values) => values.len(),
            AbortedList::Decoded(array) => array.len(),
            AbortedList::Copied(array) => array.len(),
        }
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = usize> {
        let (value_count, array) = match *self {
            AbortedList::Values(values) => (values.len(), Array::default()),
            AbortedList::Decoded(array) => (0, array),
            AbortedList::Copied(array) => (0, array.cast()),
        };
        (0..value_count).chain(array.positions())
    }

    /// Returns the producer and the first offset of the transaction at a position.
    #[inline(always)]
    pub(super) fn key(&self, position: usize) -> Option<Key> {
        let bytes = match self {
            AbortedList::Values(values) => {
                return values
                    .get(position)
                    .map(|value| Key { producer_id: value.producer_id, offset: value.first_offset });
            }
            AbortedList::Decoded(array) => array.as_bytes(),
            AbortedList::Copied(array) => array.as_bytes(),
        };
        // The elements start with these two fields in every version.
        let (producer_id, rest) = bytes.get(position..)?.split_first_chunk()?;
        Some(Key { producer_id: i64::from_be_bytes(*producer_id), offset: i64::from_be_bytes(*rest.first_chunk()?) })
    }
}

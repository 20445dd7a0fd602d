//! Sorts the aborted transactions by producer and first offset, so that a batch need not search all of them.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "ranks stay below twice the number of entries, which have four bytes"
)]

use super::aborted_list::{AbortedList, Key};

/// The position of a transaction in the list.
pub(super) type Entry = [u8; 4];

/// The entries of all transactions, in the order of their keys. A transaction's *rank* is its place in that order.
pub(super) struct Index<'t>(&'t [Entry]);

impl<'t> Index<'t> {
    /// Fills one entry for each transaction. `None` if a position does not fit into an entry.
    pub(super) fn new(list: &AbortedList<'_, '_>, entries: &'t mut [Entry]) -> Option<Self> {
        for (entry, position) in entries.iter_mut().zip(list.positions()) {
            *entry = u32::try_from(position).ok()?.to_ne_bytes();
        }
        // A broker's list is often in order already.
        if !entries.is_sorted_by_key(|entry| key_of(list, *entry)) {
            heapsort(list, entries)?;
        }
        Some(Index(entries))
    }

    /// The ranks of a producer's transactions that began at or before an offset, latest first.
    #[inline]
    pub(super) fn begun(&self, list: &AbortedList<'_, '_>, batch: Key) -> impl Iterator<Item = usize> {
        let end = self.0.partition_point(|entry| key_of(list, *entry).is_some_and(|key| key <= batch));
        (0..end).rev().take_while(move |&rank| {
            let key = self.0.get(rank).and_then(|entry| key_of(list, *entry));
            key.is_some_and(|key| key.producer_id == batch.producer_id)
        })
    }
}

#[inline(always)]
fn key_of(list: &AbortedList<'_, '_>, entry: Entry) -> Option<Key> {
    list.key(u32::from_ne_bytes(entry) as usize)
}

/// Sorts the entries by their keys. The sort in `core` is not an option, because it recurses and may panic.
fn heapsort(list: &AbortedList<'_, '_>, entries: &mut [Entry]) -> Option<()> {
    for root in (0..entries.len() / 2).rev() {
        sift_down(list, entries, root)?;
    }
    let mut heap = entries;
    while let Some((last, rest @ [_, ..])) = heap.split_last_mut() {
        core::mem::swap(rest.first_mut()?, last);
        sift_down(list, rest, 0)?;
        heap = rest;
    }
    Some(())
}

/// Moves an entry down until neither child has a greater key.
fn sift_down(list: &AbortedList<'_, '_>, heap: &mut [Entry], mut parent: usize) -> Option<()> {
    let entry = *heap.get(parent)?;
    let key = key_of(list, entry)?;
    while let Some(&[left, ref rest @ ..]) = heap.get(2 * parent + 1..) {
        let mut greatest = (key_of(list, left)?, left, 2 * parent + 1);
        if let Some(&right) = rest.first() {
            let right_key = key_of(list, right)?;
            if right_key > greatest.0 {
                greatest = (right_key, right, 2 * parent + 2);
            }
        }
        let (child_key, child_entry, child) = greatest;
        if child_key <= key {
            break;
        }
        *heap.get_mut(parent)? = child_entry;
        parent = child;
    }
    *heap.get_mut(parent)? = entry;
    Some(())
}

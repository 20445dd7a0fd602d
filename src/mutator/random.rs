//! Seeded choices, and random changes to numbers, bytes and lists.

use alloc::vec::Vec;
use core::ops::RangeInclusive;

/// How much the caller's function may lengthen a field at once. No word in libFuzzer's dictionary is longer.
const MAX_GROWTH: usize = 64;
/// How often the caller's function is asked for a word.
const WORD_ATTEMPTS: usize = 64;
/// The lengths to which a short list can grow at once. A fuzzer gets no new coverage for each step toward a limit such as 32.
const LONG_LIST_LENS: RangeInclusive<usize> = 12..=48;

/// Takes `bytes`, `size` and `max_size`. Mutates `bytes[..size]`, and returns the new size, which is at most `max_size`.
type MutateBytes<'m> = dyn FnMut(&mut [u8], usize, usize) -> usize + 'm;

pub(super) struct Random<'m> {
    state: u64,
    mutate_bytes: &'m mut MutateBytes<'m>,
}

impl<'m> Random<'m> {
    pub(super) fn new(seed: u32, mutate_bytes: &'m mut MutateBytes<'m>) -> Self {
        Random { state: seed.into(), mutate_bytes }
    }

    /// A number below `n`, or 0 if there is none. The generator is SplitMix64.
    pub(super) fn below(&mut self, n: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed >> 32) as usize).checked_rem(n).unwrap_or(0)
    }

    pub(super) fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }

    /// Decides whether to follow a rule that real peers follow. A handler must also survive the exceptions.
    pub(super) fn usually(&mut self) -> bool {
        !self.one_in(16)
    }

    pub(super) fn pick<T>(&mut self, items: impl IntoIterator<Item = T, IntoIter: Clone>) -> Option<T> {
        let mut items = items.into_iter();
        items.nth(self.below(items.clone().count()))
    }

    /// Picks an element to change. Returns `None` if the list itself should change instead.
    pub(super) fn element_of<'l, T>(&mut self, list: &'l mut [T]) -> Option<&'l mut T> {
        if self.one_in(5) { None } else { list.get_mut(self.below(list.len())) }
    }

    /// Returns another signed number of `width` bytes. Neighbors, small numbers and limits are the most likely.
    pub(super) fn changed_number(&mut self, old: i64, width: usize) -> i64 {
        let unused_bits = size_of::<i64>().saturating_sub(width).saturating_mul(8);
        let new = match self.below(6) {
            0 => self.pick([old.wrapping_sub(1), old.wrapping_add(1)]),
            1 | 2 => self.pick(-2..=16),
            3 => self.pick([0, -1, i64::MIN >> unused_bits, i64::MAX >> unused_bits]),
            _ => {
                let mut bytes = old.to_le_bytes();
                self.change_in_place(bytes.get_mut(..width).unwrap_or_default());
                Some(i64::from_le_bytes(bytes))
            }
        };
        (new.unwrap_or(old) << unused_bits) >> unused_bits
    }

    pub(super) fn change_in_place(&mut self, bytes: &mut [u8]) {
        (self.mutate_bytes)(bytes, bytes.len(), bytes.len());
    }

    pub(super) fn change_bytes(&mut self, bytes: &mut Vec<u8>) {
        match self.below(8) {
            0 => bytes.clear(),
            1 => {
                // Most limits are small, and a length above 127 takes a second byte.
                let limit = if self.one_in(8) { 300 } else { 20 };
                bytes.resize(self.below(limit), b'a');
            }
            2 | 3 => self.replace_with_word(bytes),
            _ => self.mutate_first(bytes.len(), bytes),
        }
    }

    /// Given no bytes, a fuzzer sometimes returns a word from its dictionary or from a comparison, such as a topic name. It mostly
    /// returns a number or one repeated byte, so this asks until the result looks like text.
    fn replace_with_word(&mut self, bytes: &mut Vec<u8>) {
        for _ in 0..WORD_ATTEMPTS {
            self.mutate_first(0, bytes);
            if bytes.iter().all(u8::is_ascii_graphic) && bytes.iter().any(|byte| Some(byte) != bytes.first()) {
                break;
            }
        }
    }

    /// Replaces `bytes` with what the caller's function makes of the first `size`.
    fn mutate_first(&mut self, size: usize, bytes: &mut Vec<u8>) {
        let max_size = size.saturating_add(MAX_GROWTH);
        bytes.resize(max_size, 0);
        let new_size = (self.mutate_bytes)(bytes, size, max_size);
        bytes.truncate(new_size);
    }

    pub(super) fn change_nullable(&mut self, bytes: &mut Option<Vec<u8>>) {
        if bytes.is_some() && self.one_in(8) {
            *bytes = None;
        } else {
            self.change_bytes(bytes.get_or_insert_default());
        }
    }

    /// Adds a new element, or repeats or removes existing ones.
    pub(super) fn change_list<T: Clone>(&mut self, list: &mut Vec<T>, new: impl FnOnce() -> T) {
        let at = self.below(list.len());
        match (self.below(8), list.get(at)) {
            (0, Some(_)) => list.truncate(at),
            (1 | 2, Some(_)) => _ = list.remove(at),
            (3, Some(_)) => self.repeat_list(list),
            (4 | 5, Some(element)) => list.push(element.clone()),
            _ => list.insert(at, new()),
        }
    }

    /// Doubles a list, or repeats a short one until it is long.
    fn repeat_list<T: Clone>(&mut self, list: &mut Vec<T>) {
        if list.len() < *LONG_LIST_LENS.start() && self.one_in(2) {
            let len = self.pick(LONG_LIST_LENS).unwrap_or_default();
            *list = list.iter().cycle().take(len).cloned().collect();
        } else {
            list.extend_from_within(..);
        }
    }
}

//! A set of offsets, stored as a bitmap. It uses one bit per byte of input, however many ranges are added.

use std::iter;
use std::ops::Range;

const BITS: usize = u64::BITS as usize;

#[derive(Clone, Debug, Default)]
pub(crate) struct Spans {
    /// The offset of the first bit.
    origin: usize,
    /// The last word is never 0.
    words: Vec<u64>,
}

impl Spans {
    /// Creates a set for offsets from `origin` on.
    pub(super) const fn starting_at(origin: usize) -> Self {
        Spans { origin, words: Vec::new() }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    pub(super) fn insert(&mut self, span: Range<usize>) {
        if span.is_empty() {
            return;
        }
        let mut at = span.start - self.origin;
        let end = span.end - self.origin;
        let words = end.div_ceil(BITS);
        self.words.resize(words.max(self.words.len()), 0);
        for word in self.words.get_mut(at / BITS..words).unwrap_or_default() {
            let len = (end - at).min(BITS - at % BITS);
            *word |= (u64::MAX >> (BITS - len)) << (at % BITS);
            at += len;
        }
    }

    /// Whether the set has any offset of a range.
    pub(crate) fn overlaps(&self, span: &Range<usize>) -> bool {
        self.find(span.clone(), true).is_some()
    }

    /// The longest ranges of consecutive offsets, in ascending order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Range<usize>> {
        let limit = self.origin + self.words.len() * BITS;
        let mut end = self.origin;
        iter::from_fn(move || {
            let start = self.find(end..limit, true)?;
            end = self.find(start..limit, false).unwrap_or(limit);
            Some(start..end)
        })
    }

    /// The first offset of a range whose bit is in the bitmap and has this value.
    fn find(&self, span: Range<usize>, value: bool) -> Option<usize> {
        let mut at = span.start.saturating_sub(self.origin);
        let end = span.end.saturating_sub(self.origin);
        while at < end {
            let word = *self.words.get(at / BITS)?;
            let matches = (if value { word } else { !word }) >> (at % BITS);
            if matches != 0 {
                at += matches.trailing_zeros() as usize;
                return (at < end).then_some(self.origin + at);
            }
            at += BITS - at % BITS;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_joined_in_any_order() {
        let mut spans = Spans::starting_at(5);
        [133..453, 5..5, 9..69, 7..9, 70..70, 140..150].into_iter().for_each(|span| spans.insert(span));
        assert_eq!(Vec::from_iter(spans.iter()), [7..69, 133..453]);
        for start in 0..500 {
            for end in start..500 {
                let expected = start < end && ((start < 69 && end > 7) || (start < 453 && end > 133));
                assert_eq!(spans.overlaps(&(start..end)), expected, "{start}..{end}");
            }
        }
    }
}

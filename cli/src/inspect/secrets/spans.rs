//! A set of offsets, stored as a bitmap. It uses one bit per byte of input, however many ranges are added.

use std::ops::Range;

const BITS: usize = u64::BITS as usize;

#[derive(Default)]
pub(super) struct Spans {
    /// The start of the first range. No later range begins before it.
    origin: Option<usize>,
    words: Vec<u64>,
}

impl Spans {
    /// Adds a range. Ranges must be added in ascending order.
    pub(super) fn push(&mut self, span: Range<usize>) {
        let origin = *self.origin.get_or_insert(span.start);
        let mut at = span.start - origin;
        let end = span.end - origin;
        self.words.resize(end.div_ceil(BITS), 0);
        for word in self.words.iter_mut().skip(at / BITS) {
            let len = (end - at).min(BITS - at % BITS);
            if len > 0 {
                *word |= (u64::MAX >> (BITS - len)) << (at % BITS);
            }
            at += len;
        }
    }
}

/// Yields the longest ranges of consecutive offsets.
impl IntoIterator for Spans {
    type Item = Range<usize>;
    type IntoIter = std::vec::IntoIter<Range<usize>>;

    fn into_iter(self) -> Self::IntoIter {
        let origin = self.origin.unwrap_or(0);
        let bits = self.words.iter().flat_map(|word| (0..BITS).map(move |bit| (word >> bit) & 1 == 1));
        let mut spans: Vec<Range<usize>> = Vec::new();
        for (at, _) in (origin..).zip(bits).filter(|&(_, is_set)| is_set) {
            match spans.last_mut() {
                Some(last) if last.end == at => last.end += 1,
                _ => spans.push(at..at + 1),
            }
        }
        spans.into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_ranges_are_joined() {
        let mut spans = Spans::default();
        [5..5, 7..9, 9..69, 70..70, 133..400].into_iter().for_each(|span| spans.push(span));
        assert_eq!(Vec::from_iter(spans), [7..69, 133..400]);
    }
}

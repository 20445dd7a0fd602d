//! Selects and acknowledges acquired records, for the floor and for libraries that only decode.
//!
//! The Go and Java programs in `benches/peers` have the same logic.

const GAP: i8 = 0;
const ACCEPT: i8 = 1;

/// A member of a share group that accepts every record. It reuses its memory for each partition.
#[derive(Default)]
pub struct Member {
    /// The first and last offset of each acquired range, without the offsets that are acknowledged.
    ranges: Vec<(i64, i64)>,
    /// The position of the current range.
    current: usize,
    /// The first offset, last offset and type of each acknowledgement.
    acks: Vec<(i64, i64, i8)>,
}

impl Member {
    /// Starts a partition.
    #[inline]
    pub fn start(&mut self, ranges: impl Iterator<Item = (i64, i64)>) {
        self.ranges.clear();
        self.ranges.extend(ranges);
        self.current = 0;
        self.acks.clear();
    }

    /// Accepts a record if it is acquired, and marks the acquired offsets before it as gaps.
    #[inline(always)]
    pub fn accept(&mut self, offset: i64) -> bool {
        while let Some(&(first, last)) = self.ranges.get(self.current) {
            if offset < first {
                break;
            }
            if first < offset && first <= last {
                self.acknowledge(first, last.min(offset - 1), GAP);
            }
            if offset <= last {
                self.acknowledge(offset, offset, ACCEPT);
                self.ranges[self.current].0 = offset + 1;
                return true;
            }
            self.current += 1;
        }
        false
    }

    /// Ends a partition, and returns the number of acknowledged offsets.
    #[inline]
    pub fn finish(&mut self) -> u64 {
        self.accept(i64::MAX);
        self.acks.iter().map(|(first, last, _)| (last - first + 1) as u64).sum()
    }

    #[inline(always)]
    fn acknowledge(&mut self, first: i64, last: i64, kind: i8) {
        match self.acks.last_mut() {
            Some((_, end, previous_kind)) if *previous_kind == kind && *end == first - 1 => *end = last,
            _ => self.acks.push((first, last, kind)),
        }
    }
}

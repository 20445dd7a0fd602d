//! Fits the acquired ranges of a ShareFetch response to its records, because a consumer skips the records outside them.

use super::tree::{Member, Node};
use crate::schema::Value;
use crate::wire::Records;

/// The acquired ranges of a partition, and the offsets that its batches span.
pub(super) struct AcquiredRanges<'p> {
    ranges: &'p mut [Node],
    first_offset: i64,
    last_offset: i64,
}

impl<'p> AcquiredRanges<'p> {
    /// Finds the ranges in a struct of ShareFetch. Returns `None` unless the struct is a partition with at least one batch.
    pub(super) fn of(members: &'p mut [Member]) -> Option<Self> {
        // The ranges follow the records. Comparing names would fill the fuzzer's table of compared strings with them.
        let nodes = members.iter_mut().map(|member| &mut member.node);
        let mut nodes = nodes.skip_while(|node| !matches!(node, Node::Records(_)));
        let Node::Records(bytes) = nodes.next()? else { return None };
        let Node::Array(ranges) = nodes.next()? else { return None };
        let records = Records::from(bytes.as_slice());
        let first_offset = records.batches().flatten().map(|batch| batch.base_offset()).min()?;
        let last_offset = records.batches().flatten().map(|batch| batch.last_offset()).max()?;
        Some(AcquiredRanges { ranges, first_offset, last_offset })
    }

    /// Makes each range that is still blank cover all records.
    pub(super) fn fill_blank_ranges(&mut self) {
        for (first, last) in self.ranges.iter_mut().filter_map(bounds) {
            if matches!(first, Node::Absent) {
                *first = Node::Fixed(Value::Int(self.first_offset));
                *last = Node::Fixed(Value::Int(self.last_offset));
            }
        }
    }

    /// Extends the first range back to the first record, and the last range to the last record.
    pub(super) fn widen(&mut self) {
        if let Some((Node::Fixed(Value::Int(first)), _)) = self.ranges.first_mut().and_then(bounds) {
            *first = self.first_offset.min(*first);
        }
        if let Some((_, Node::Fixed(Value::Int(last)))) = self.ranges.last_mut().and_then(bounds) {
            *last = self.last_offset.max(*last);
        }
    }
}

/// The fields `FirstOffset` and `LastOffset` of a range.
fn bounds(range: &mut Node) -> Option<(&mut Node, &mut Node)> {
    let Node::Struct(members, _) = range else { return None };
    let [first, last] = members.first_chunk_mut()?;
    Some((&mut first.node, &mut last.node))
}

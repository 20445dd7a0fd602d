//! Remembers how to acknowledge the records of a partition, until the response tells which of them are acquired.
//!
//! Nearly all records are accepted, so only the exceptions are stored. Records that find no room are *deferred*: they
//! are released, and have priority in the next response, which repeats the settled records of their batch as well.

use core::ops::RangeInclusive;
use kafka_view::share::{AcknowledgeType as Type, Acknowledgements};

/// How many ranges of offsets a partition can acknowledge in one request.
pub const RANGES: usize = 16;

/// A record that is delivered this often is accepted instead of released. The broker gives up after five deliveries.
const LAST_DELIVERY: i16 = 4;

/// Stands for verdicts that found no room. It is never sent.
const UNKNOWN: Type = Type(-1);

/// The verdicts on the records of one partition in one response.
#[derive(Default)]
pub struct Verdicts {
    exceptions: Acknowledgements<RANGES>,
    /// Verdicts before this offset give way when room runs out.
    priority: i64,
    /// The first exception that found no room. All records from there on are deferred.
    overflow: Option<i64>,
    /// The deferred offset that should have priority next.
    pub deferred: Option<i64>,
}

impl Verdicts {
    /// Starts a partition, with the offset that an earlier response deferred.
    #[must_use]
    pub fn new(priority: i64) -> Self {
        Verdicts { priority, ..Default::default() }
    }

    /// Takes the verdict on a candidate.
    pub fn add(&mut self, offset: i64, kind: Type) {
        // A corrupt batch may have left verdicts on offsets that were not its own.
        let stale = self.exceptions.iter().last().map_or(-1, |(offsets, _)| *offsets.end());
        if offset <= stale {
            self.store(offset, stale, Type::ACCEPT);
        }
        if kind != Type::ACCEPT {
            self.store(offset, offset, kind);
        }
    }

    fn store(&mut self, first: i64, last: i64, kind: Type) {
        if self.overflow.is_some_and(|overflow| overflow <= first) {
            return;
        }
        if self.exceptions.len() == RANGES {
            let _ = self.exceptions.add(0..=self.priority.min(first) - 1, UNKNOWN); // fails if nothing can give way
        }
        if self.exceptions.add(first..=last, kind).is_err() {
            self.overflow = Some(first);
        }
    }

    /// Acknowledges an acquired range. It starts out as released, so what finds no room comes back with the next response.
    pub fn acknowledge(&mut self, offsets: RangeInclusive<i64>, delivery: i16, acks: &mut Acknowledgements<RANGES>) {
        let _ = acks.add(offsets.clone(), Type::RELEASE); // without room, the locks of deferred records expire
        let mut done = offsets.start() - 1;
        while done < *offsets.end() {
            let first = done + 1;
            let (last, kind) = self.run_at(first);
            let kind = if kind == Type::RELEASE && delivery >= LAST_DELIVERY { Type::ACCEPT } else { kind };
            done = last.min(*offsets.end());
            if kind == UNKNOWN || acks.add(first..=done, kind).is_err() {
                self.defer(first);
            }
        }
    }

    /// The priority moves forward through the batch before it returns to records that gave way.
    fn defer(&mut self, offset: i64) {
        if self.deferred.is_none_or(|deferred| deferred < self.priority && self.priority <= offset) {
            self.deferred = Some(offset);
        }
    }

    /// The last offset of the run that has the same verdict as `offset`, and that verdict.
    fn run_at(&self, offset: i64) -> (i64, Type) {
        let known = self.overflow.map_or(i64::MAX, |overflow| overflow - 1);
        match self.exceptions.iter().find(|(run, _)| *run.end() >= offset) {
            _ if offset > known => (i64::MAX, UNKNOWN),
            Some((run, kind)) if *run.start() <= offset => (known.min(*run.end()), kind),
            Some((run, _)) => (known.min(run.start() - 1), Type::ACCEPT),
            None => (known, Type::ACCEPT),
        }
    }
}

// These run on the host, as a test target of tests/support.
#[cfg(test)]
mod tests {
    use super::*;

    /// Delivers a batch of 100 records until those from `first` on are settled. Returns the number of deliveries.
    fn deliveries(mut first: i64, last_reject: i64) -> Option<i16> {
        let verdict = |offset| if offset % 2 == 0 && offset <= last_reject { Type::REJECT } else { Type::ACCEPT };
        let mut priority = 0;
        (1..=5).find(|delivery| {
            let (mut verdicts, mut acks) = (Verdicts::new(priority), Acknowledgements::new());
            (0..100).for_each(|offset| verdicts.add(offset, verdict(offset)));
            verdicts.acknowledge(first..=99, *delivery, &mut acks);
            assert!(acks.iter().flat_map(|(offsets, _)| offsets).eq(first..=99));
            priority = verdicts.deferred.unwrap_or(100);
            for (mut offsets, kind) in acks.iter() {
                assert!(offsets.all(|offset| kind == if offset < priority { verdict(offset) } else { Type::RELEASE }));
            }
            first = priority;
            first == 100
        })
    }

    #[test]
    fn settled_records_do_not_block_a_redelivered_batch() {
        assert_eq!(deliveries(0, 12), Some(1));
        assert_eq!(deliveries(0, 32), Some(3));
        assert_eq!(deliveries(0, 70), Some(5));
        assert_eq!(deliveries(32, 32), Some(2));
        assert_eq!(deliveries(90, 98), Some(2));
    }

    #[test]
    fn an_offset_that_comes_again_gets_a_new_verdict() {
        let (mut verdicts, mut acks) = (Verdicts::new(0), Acknowledgements::new());
        for (offset, kind) in [(1, Type::REJECT), (0, Type::REJECT), (1, Type::ACCEPT)] {
            verdicts.add(offset, kind);
        }
        verdicts.acknowledge(0..=1, 1, &mut acks);
        assert!(acks.iter().eq([(0..=0, Type::REJECT), (1..=1, Type::ACCEPT)]));
    }
}

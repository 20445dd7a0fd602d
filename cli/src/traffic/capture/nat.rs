//! Recognizes a connection that was captured on both sides of a NAT.
//!
//! `tcpdump -i any` on a container host sees each packet before and after its addresses are translated. The sequence
//! numbers stay the same, and they begin at random values, so they identify the connection.

use super::segment::{Path, Segment, Vantage, distance};
use std::collections::VecDeque;

/// The number of new connections to remember.
const MAX_RECENT: usize = 1024;

/// The longest time between two copies of a SYN, in microseconds.
const MAX_DELAY: u64 = 1_000_000;

/// The most bytes in flight between the first segments of two copies.
const MAX_DISTANCE: i64 = 16 << 20;

/// The first segments of the latest connections.
#[derive(Default)]
pub struct Recent(VecDeque<First>);

struct First {
    path: Path,
    vantage: Vantage,
    time: u64,
    /// The sequence numbers of its first byte, and after its last one.
    start: u32,
    end: u32,
    ack: Option<u32>,
}

impl Recent {
    /// Takes the first segment with new addresses. Returns its other addresses, if its connection is already known.
    pub fn original(&mut self, segment: &Segment<'_>) -> Option<Path> {
        let &Segment { path, vantage, time, ack, .. } = segment;
        let start = segment.start();
        let end = start.wrapping_add(u32::try_from(segment.size()).unwrap_or(0));
        let new = First { path, vantage, time, start, end, ack };
        let original = self.0.iter().rev().find_map(|old| old.translate(&new));
        if original.is_none() {
            if self.0.len() == MAX_RECENT {
                self.0.pop_front();
            }
            self.0.push_back(new);
        }
        original
    }
}

impl First {
    /// The addresses of `new` in this connection, if it is a copy of this segment or of the next one. The latter
    /// happens if the capture begins between two copies.
    fn translate(&self, new: &First) -> Option<Path> {
        if !self.vantage.may_differ(new.vantage) {
            return None;
        }
        let is_near = |a, b| distance(a, b).abs() <= MAX_DISTANCE;
        let continues = new.start == self.start || new.start == self.end;
        let path = match (self.ack, new.ack) {
            (None, _) if self.time.abs_diff(new.time) > MAX_DELAY => return None,
            (None, _) if continues => self.path,
            (None, Some(ack)) if ack == self.end => self.path.reversed(),
            (Some(old), Some(ack)) if continues && is_near(old, ack) => self.path,
            (Some(old), Some(ack)) if new.start == old && is_near(self.end, ack) => self.path.reversed(),
            (Some(old), Some(ack)) if ack == self.end && is_near(old, new.start) => self.path.reversed(),
            _ => return None,
        };
        // Generated captures often give all connections between two hosts the same sequence numbers.
        ((path.from.ip(), path.to.ip()) != (new.path.from.ip(), new.path.to.ip())).then_some(path)
    }
}

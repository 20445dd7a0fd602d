//! Recognizes a connection that was captured on both sides of a NAT.
//!
//! `tcpdump -i any` on a container host sees each packet before and after its addresses are translated. The sequence
//! numbers stay the same, and they begin at random values, so they identify the connection.

use super::segment::{Path, Segment, Vantage, distance};
use std::collections::BTreeMap;
use std::rc::Rc;

/// The approximate memory for a first segment and its entries in the index.
pub const FIRST_SIZE: usize = size_of::<First>() + 150;

/// The most connections to compare for one sequence number. Only generated captures have more, and then the number
/// identifies none of them.
const MAX_OF_A_NUMBER: usize = 16;

/// The longest time between two copies of a SYN, in microseconds.
const MAX_DELAY: u64 = 1_000_000;

/// The most bytes in flight between the first segments of two copies.
const MAX_DISTANCE: i64 = 16 << 20;

/// The first segments of all connections in memory, by each of their sequence numbers and by their serial number.
#[derive(Default)]
pub struct Firsts(BTreeMap<(u32, u64), Rc<First>>);

/// The first segment of a connection.
pub struct First {
    /// Tells connections with the same addresses apart. Later ones have higher numbers.
    pub serial: u64,
    pub path: Path,
    vantage: Vantage,
    time: u64,
    /// The sequence numbers of its first byte, and after its last one.
    start: u32,
    end: u32,
    ack: Option<u32>,
}

impl Firsts {
    pub fn insert(&mut self, first: &Rc<First>) {
        for number in first.numbers() {
            self.0.insert((number, first.serial), Rc::clone(first));
        }
    }

    pub fn remove(&mut self, first: &First) {
        for number in first.numbers() {
            self.0.remove(&(number, first.serial));
        }
    }

    /// Takes the first segment with new addresses. Returns its other addresses, if its connection is already known.
    pub fn original(&self, new: &First) -> Option<Path> {
        let with_number = |number| self.0.range((number, 0)..=(number, u64::MAX)).rev().take(MAX_OF_A_NUMBER);
        let candidates = [new.start].into_iter().chain(new.ack).flat_map(with_number);
        let originals = candidates.filter_map(|(_, old)| Some((old.serial, old.translate(new)?)));
        originals.max_by_key(|&(serial, _)| serial).map(|(_, path)| path)
    }
}

impl First {
    pub fn new(segment: &Segment<'_>, serial: u64) -> Self {
        let &Segment { path, vantage, time, ack, .. } = segment;
        let start = segment.start();
        let end = start.wrapping_add(u32::try_from(segment.size()).unwrap_or(0));
        First { serial, path, vantage, time, start, end, ack }
    }

    /// A copy begins at one of these sequence numbers, or acknowledges one.
    fn numbers(&self) -> impl Iterator<Item = u32> {
        [self.start, self.end].into_iter().chain(self.ack)
    }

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

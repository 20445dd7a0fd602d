//! The rules of forwarding.
//!
//! A *round* is the next records of the log, with one batch for each of their partitions, its *lanes*. Every *attempt* at it
//! has an epoch of its own, in which each batch has the sequence number 0. A checkpoint with the round and the attempt
//! is durable before anything is sent. After a start, the same batches are built again, and brokers recognize those that
//! they have.
//!
//! A broker confirms a batch with known numbers without looking at its records. So the lane of a record depends on nothing
//! but itself and the round's `Layout`s: if one is damaged, no other takes its place.
//!
//! A lane whose batch is refused is *repaired* after the others are stored: its records are sent in pieces, which halve
//! until the culprit is alone. If a round has several lanes, all are refused and none is in doubt, the round is halved instead.
//!
//! A batch *in doubt* may be stored already. Its first piece therefore keeps its epoch, as does each smaller piece after that.
//! A broker that remembers the producer takes only one batch with these numbers. So if it accepts the piece, it has not
//! stored the original, and will refuse the original if that arrives late. Any other outcome of the piece proves nothing, and the
//! round is counted as possible duplicates, unless the piece is a [probe](super::probe). The pieces of an epoch all start with
//! the same record, so an equal count means the same records. Dropped or damaged records would break that rule, so they end
//! the epoch.

use crate::platform::IS_HOST;
use crate::producer::Numbers;
use crate::slot::TopicSlot;
use core::ops::Range;
use heapless::Vec;

/// The most topics and lanes in a round. A record beyond them starts the next one.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub topics: usize,
    pub lanes: usize,
}

impl Limits {
    pub const SMALL: Self = Limits { topics: 4, lanes: 16 };
    pub const LARGE: Self = if IS_HOST { Limits { topics: 64, lanes: 1024 } } else { Self::SMALL };
}

/// It starts at the checkpoint's cursor.
#[derive(Debug, PartialEq)]
pub(super) struct Round {
    pub stage: Stage,
    /// The number of the first record after it.
    pub end: u64,
    /// How many of its records could not be read.
    pub missing: u64,
    /// How many records before the cursor its batches still have, because they were dropped in flight. It is not stored.
    pub dropped: u64,
    /// Whether its records have been counted as possible duplicates.
    pub is_counted: bool,
    /// What may have been sent, and has no outcome yet.
    pub attempt: Option<Attempt>,
    /// The attempt at the whole round, if it may have stored lanes that wait for their repair.
    pub in_doubt: Option<Attempt>,
    /// How often a probe for the attempt's piece was out of order.
    pub refused_probes: u8,
    pub layouts: Vec<Layout, { Limits::LARGE.topics }>,
    /// The lanes to repair. The last one comes first.
    pub lanes: Vec<Lane, { Limits::LARGE.lanes }>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Stage {
    Closed,
    /// The attempt has all lanes.
    Whole,
    /// The attempt, if any, has these records of the last lane. Its earlier ones are settled.
    Repair(Range<u64>),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Attempt {
    pub producer_id: i64,
    pub epoch: i16,
    /// Milliseconds since 1970, or -1 without a clock.
    pub started_at: i64,
    /// The uptime at `started_at`. It is not stored.
    pub started_uptime: Option<u64>,
}

/// What decides the partitions of a topic's records.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Layout {
    /// The CRC-32C of the name.
    pub hash: u32,
    pub partitions: i32,
    /// The partition for records without a key.
    pub keyless: i32,
    /// The producer's slot for the topic, once a record has shown its name.
    pub slot: Option<TopicSlot>,
    /// The highest partition that the outbox has chosen for a record of the attempt, or -1. It is not stored.
    pub highest_chosen: i32,
}

impl Layout {
    pub const fn new(hash: u32, partitions: i32, keyless: i32) -> Self {
        Layout { hash, partitions, keyless, slot: None, highest_chosen: -1 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Lane {
    /// The index of the topic's layout.
    pub topic: u8,
    pub partition: i32,
}

impl Round {
    pub const CLOSED: Self = Round {
        stage: Stage::Closed,
        end: 0,
        missing: 0,
        dropped: 0,
        is_counted: false,
        attempt: None,
        in_doubt: None,
        refused_probes: 0,
        layouts: Vec::new(),
        lanes: Vec::new(),
    };

    pub fn is_open(&self) -> bool {
        self.stage != Stage::Closed
    }

    /// The same as assigning `CLOSED`, without its bytes on the stack.
    pub fn close(&mut self) {
        (self.stage, self.end, self.missing, self.is_counted, self.attempt) = (Stage::Closed, 0, 0, false, None);
        self.dropped = 0;
        self.in_doubt = None;
        self.refused_probes = 0;
        self.layouts.clear();
        self.lanes.clear();
    }

    /// The number of the first record after those that the attempt has, or that the next one may take.
    pub fn attempt_end(&self) -> u64 {
        match &self.stage {
            Stage::Closed | Stage::Whole => self.end,
            Stage::Repair(piece) => piece.end.min(self.end),
        }
    }

    /// Whether a record in a lane belongs to the attempt, or may belong to the next one.
    pub fn wants(&self, number: u64, lane: Lane) -> bool {
        match &self.stage {
            Stage::Closed | Stage::Whole => true,
            Stage::Repair(piece) => piece.contains(&number) && self.lanes.last() == Some(&lane),
        }
    }

    /// Notes a refused batch of the whole round.
    pub fn add_repair(&mut self, topic: TopicSlot, partition: i32) {
        let topic = (0..).zip(&self.layouts).find(|(_, layout)| layout.slot == Some(topic)).map(|(index, _)| index);
        let is_added = topic.is_some_and(|topic| self.lanes.push(Lane { topic, partition }).is_ok());
        debug_assert!(is_added, "a round has room for all of its lanes");
    }

    /// Goes on with the last lane from a record, in a new epoch.
    pub fn repair_from(&mut self, number: u64) {
        (self.stage, self.attempt) = (Stage::Repair(number..self.end), None);
        self.refused_probes = 0;
    }

    /// Starts the repair of the last lane.
    pub fn repair_lane(&mut self, cursor: u64) {
        self.repair_from(cursor);
        self.attempt = self.in_doubt;
    }
}

impl Attempt {
    pub fn numbers(&self) -> Numbers {
        Numbers { producer_id: self.producer_id, epoch: self.epoch, sequence: 0 }
    }
}

//! The rules of forwarding.
//!
//! A *round* is a range of the log's oldest waiting records, which are sent with one batch for each of their partitions. Those
//! partitions are the round's *lanes*. Every *attempt* at a round has a producer epoch of its own, in which each batch has the
//! sequence number 0. A checkpoint with the round and the attempt is durable before anything is sent. After a restart, the same
//! batches are built again, and brokers recognize the batches that they already have.
//!
//! A broker confirms a batch with a known producer ID, epoch and sequence range without looking at its records. A rebuilt batch
//! must therefore not contain a new record, even if one of its records has been damaged. So a record's lane depends only on the
//! record and the round's [`RoundTopicLayout`]s.
//!
//! A lane whose batch is refused is *repaired* after the other lanes are stored. The repair sends the lane's records in smaller
//! batches, called *pieces*, which end before each record that the broker has named as invalid. If the broker names none, the
//! repair halves each refused piece until the bad record is alone. If a round has several lanes, and all of its batches are too
//! large and certainly not stored, the round is halved instead.
//!
//! A batch is *in doubt* if the broker may have stored it already. The first piece of such a batch keeps the batch's epoch, and
//! so does each smaller piece that replaces the first. A broker that remembers the producer accepts only one batch with the
//! sequence number 0 in this epoch. So if the broker accepts the piece, it has not stored the original batch, and will refuse the
//! original if that arrives late. Any other outcome of the piece proves nothing, and the round is *counted* as possible
//! duplicates, unless the piece is a [probe](super::probe).
//!
//! All pieces of one epoch start with the same record, so two pieces with the same record count have the same records. Dropping
//! or losing records would break that rule, so the repair then continues in a new epoch.

use crate::platform::IS_HOST;
use crate::producer::ProducerFields;
use crate::slot::TopicSlot;
use core::ops::Range;
use heapless::Vec;

/// The most topics and lanes in a round. A record that would exceed them starts the next round.
#[derive(Clone, Copy)]
pub(super) struct RoundLimits {
    pub topics: usize,
    pub lanes: usize,
}

impl RoundLimits {
    pub const SMALL: Self = RoundLimits { topics: 4, lanes: 16 };
    pub const LARGE: Self = if IS_HOST { RoundLimits { topics: 64, lanes: 1024 } } else { Self::SMALL };
}

/// A range of records whose batches share a checkpoint. It starts at the checkpoint's cursor.
#[derive(Debug, PartialEq)]
pub(super) struct ForwardingRound {
    pub stage: RoundStage,
    /// The number of the first record after the round.
    pub end: u64,
    /// How many of the round's records could not be read.
    pub unreadable_records: u64,
    /// How many records before the cursor are still in the batches, because a full outbox dropped them while they were in flight.
    /// The count is not stored in the checkpoint.
    pub dropped_in_flight: u64,
    /// Whether the round's records have been counted as possible duplicates.
    pub is_counted_as_duplicates: bool,
    /// The attempt that may have been sent, and has no outcome yet.
    pub attempt: Option<RoundAttempt>,
    /// The attempt at the whole round, if a lane that waits for its repair may have been stored by that attempt.
    pub whole_attempt_in_doubt: Option<RoundAttempt>,
    /// How many probes for the attempt's piece the broker has refused as out of order.
    pub refused_probes: u8,
    /// In a repair, the end of the batch that a probe has replaced in this attempt, or `end` if there has been no probe.
    pub probed_batch_end: u64,
    pub topics: Vec<RoundTopicLayout, { RoundLimits::LARGE.topics }>,
    /// The lanes to repair. The last one is repaired first.
    pub lanes_to_repair: Vec<PartitionLane, { RoundLimits::LARGE.lanes }>,
}

/// Which of a round's records are being sent.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum RoundStage {
    /// No round is open.
    Closed,
    /// The attempt has a batch for each lane.
    Whole,
    /// The last lane is being repaired, and the current piece consists of that lane's records in this range of record numbers.
    /// The lane's earlier records are stored or refused.
    Repair(Range<u64>),
}

/// The producer ID and epoch with which batches were sealed, and when that was.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct RoundAttempt {
    pub producer_id: i64,
    pub epoch: i16,
    /// Milliseconds since 1970, or -1 without a clock.
    pub started_at: i64,
    /// The uptime at `started_at`. It is not stored.
    pub started_uptime: Option<u64>,
}

/// How a round assigns a topic's records to partitions. The assignment stays the same throughout the round.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct RoundTopicLayout {
    /// The CRC-32C of the topic's name.
    pub name_hash: u32,
    pub partition_count: i32,
    /// The partition for records without a key.
    pub keyless_partition: i32,
    /// The producer's slot for the topic. A checkpoint has only the name's hash, so the slot is unknown until one of the topic's
    /// records has been read. It is not stored.
    pub slot: Option<TopicSlot>,
    /// The highest partition that the outbox, rather than the application, has chosen for a record of the attempt, or -1. It is
    /// not stored.
    pub highest_chosen_partition: i32,
}

impl RoundTopicLayout {
    pub const fn new(name_hash: u32, partition_count: i32, keyless_partition: i32) -> Self {
        RoundTopicLayout { name_hash, partition_count, keyless_partition, slot: None, highest_chosen_partition: -1 }
    }
}

/// One partition of one of the round's topics.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct PartitionLane {
    /// The topic's index in [`ForwardingRound::topics`].
    pub topic: u8,
    pub partition: i32,
}

impl ForwardingRound {
    pub const CLOSED: Self = ForwardingRound {
        stage: RoundStage::Closed,
        end: 0,
        unreadable_records: 0,
        dropped_in_flight: 0,
        is_counted_as_duplicates: false,
        attempt: None,
        whole_attempt_in_doubt: None,
        refused_probes: 0,
        probed_batch_end: 0,
        topics: Vec::new(),
        lanes_to_repair: Vec::new(),
    };

    pub fn is_open(&self) -> bool {
        self.stage != RoundStage::Closed
    }

    /// Has the same effect as assigning `CLOSED`, without a copy of that large value on the stack.
    pub fn close(&mut self) {
        self.stage = RoundStage::Closed;
        self.end = 0;
        self.unreadable_records = 0;
        self.dropped_in_flight = 0;
        self.is_counted_as_duplicates = false;
        self.attempt = None;
        self.whole_attempt_in_doubt = None;
        self.refused_probes = 0;
        self.probed_batch_end = 0;
        self.topics.clear();
        self.lanes_to_repair.clear();
    }

    /// The number of the first record after the current attempt. If there is no attempt, the next one must end at or before this
    /// number.
    pub fn attempt_end(&self) -> u64 {
        match &self.stage {
            RoundStage::Closed | RoundStage::Whole => self.end,
            RoundStage::Repair(piece) => piece.end.min(self.end),
        }
    }

    /// Whether a record in a lane belongs to the current attempt, or may belong to the next one.
    pub fn is_in_attempt(&self, number: u64, lane: PartitionLane) -> bool {
        match &self.stage {
            RoundStage::Closed | RoundStage::Whole => true,
            RoundStage::Repair(piece) => piece.contains(&number) && self.lanes_to_repair.last() == Some(&lane),
        }
    }

    /// Schedules the repair of a lane whose batch has failed in the attempt at the whole round.
    pub fn add_lane_to_repair(&mut self, slot: TopicSlot, partition: i32) {
        let index = self.topics.iter().position(|topic| topic.slot == Some(slot));
        let is_added = match index.map(u8::try_from) {
            Some(Ok(topic)) => self.lanes_to_repair.push(PartitionLane { topic, partition }).is_ok(),
            _ => false,
        };
        debug_assert!(is_added, "a round has room for all of its lanes");
    }

    /// Continues the repair of the last lane from a record, in a new epoch.
    pub fn repair_from(&mut self, number: u64) {
        self.stage = RoundStage::Repair(number..self.end);
        self.attempt = None;
        self.refused_probes = 0;
        self.probed_batch_end = self.end;
    }

    /// Starts the repair of the last lane. Its first piece keeps the epoch of the whole round, if that attempt is in doubt.
    pub fn start_lane_repair(&mut self, cursor: u64) {
        self.repair_from(cursor);
        self.attempt = self.whole_attempt_in_doubt;
    }
}

impl RoundAttempt {
    /// The producer ID, epoch and base sequence of each batch of the attempt.
    pub fn producer_fields(&self) -> ProducerFields {
        ProducerFields { producer_id: self.producer_id, epoch: self.epoch, sequence: 0 }
    }
}

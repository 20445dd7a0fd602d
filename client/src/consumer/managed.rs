//! The partition consumer inside a group consumer, which chooses its partitions and runs its rounds.
//!
//! The topics are a subscription, so they stay in use while they have no partition.

use super::config::Start;
use super::state::Consumer;
use crate::cluster::Brokers;
use crate::coordination::Offsets;
use crate::error::Error;
use crate::fetched::Position;
use crate::slot::{PartitionSlot, SocketSlot};
use core::task::Poll;

impl<'m> Consumer<'m> {
    pub(crate) fn brokers(&mut self) -> &mut Brokers<'m> {
        &mut self.cluster.brokers
    }

    pub(crate) fn offsets(&mut self) -> &mut Offsets<'m> {
        &mut self.offsets
    }

    // Partitions

    /// Reads a partition from `start` on, and drops what has been fetched for it.
    pub(crate) fn start_at(&mut self, slot: PartitionSlot, start: Start) -> Result<(), Error> {
        self.check(start)?;
        self.positions.restart(slot, start);
        self.forget_error(slot);
        Ok(())
    }

    /// Hands over nothing more of a partition. A position stays for a commit, and the search for one ends.
    pub(crate) fn stop(&mut self, slot: PartitionSlot) {
        match self.positions.partitions[slot].position() {
            Some(_) => self.positions.pause(slot),
            None => self.positions.remove(slot),
        }
        self.forget_error(slot);
    }

    /// Drops the position and the unsent commit of a partition. It keeps its slot.
    pub(crate) fn forget(&mut self, slot: PartitionSlot) {
        self.offsets.remove(slot);
        self.positions.remove(slot);
        self.forget_error(slot);
    }

    fn forget_error(&mut self, slot: PartitionSlot) {
        let topics = &self.cluster.brokers.topics;
        self.positions.forget_error(topics, topics[slot].topic, Some(topics[slot].index));
    }

    // Records

    pub(crate) fn has_record(&mut self) -> bool {
        self.positions.find_record().is_some()
    }

    /// The partition of the next record, and what may be committed until that is finished.
    pub(crate) fn before_record(&mut self) -> Option<(PartitionSlot, Position)> {
        let slot = self.positions.find_record()?;
        Some((slot, self.positions.partitions[slot].position()?))
    }

    pub(crate) fn position(&self, slot: PartitionSlot) -> Option<i64> {
        self.positions.partitions[slot].position().map(|position| position.offset)
    }

    /// Ready if there is an error to take, whether or not records are waiting.
    pub(crate) fn poll_error(&mut self) -> Poll<()> {
        let (has_record, brokers) = (self.has_record(), &mut self.cluster.brokers);
        match has_record {
            true => self.positions.fetcher.next_error.poll(&mut brokers.context),
            false => self.positions.poll_error(brokers),
        }
    }

    /// Adds the positions that have moved to the commit, or `all`. `unfinished` replaces the position of one partition.
    pub(crate) fn commit_positions(&mut self, unfinished: Option<(PartitionSlot, Position)>, all: bool) {
        self.positions.settle();
        for slot in self.cluster.brokers.topics.partition_slots() {
            let position = match unfinished {
                Some((held, position)) if held == slot => Some(position),
                _ => self.positions.partitions[slot].position(),
            };
            if let Some(position) = position.filter(|position| all || !self.offsets.is_committed(slot, *position)) {
                self.offsets.commit(slot, position);
            }
        }
    }

    // Rounds

    /// Whether a request shares its `socket` with one to a leader. One that has no socket yet does, unless one is spare.
    pub(crate) fn leaders_occupy(&self, socket: Option<SocketSlot>) -> bool {
        let links = &self.cluster.brokers.links;
        match socket {
            Some(socket) => self.leaders.is_busy(socket),
            None => links.len() == links.limit() && !links.iter().any(|link| link.connection.is_closed()),
        }
    }

    pub(crate) fn set_wants_records(&mut self, wants_records: bool) {
        self.wants_records = wants_records;
    }

    /// Ends a round, and returns when to start the next.
    pub(crate) fn end(&mut self) -> u64 {
        self.cluster.end()
    }
}

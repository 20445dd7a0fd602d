//! Which partitions the member owns, and what the application knows of that.
//!
//! ```text
//! Vacant -> Assigned -> Owned -> Revoked -> Yielding -> Vacant
//!                         |         |
//!                         +---------+-----> Lost -----> Vacant
//! ```
//!
//! The application moves a partition out of `Assigned`, `Revoked` and `Lost`, by taking its event. One that goes before the
//! application has heard of it has no events.

use super::event::Event;
use crate::cluster::Topics;
use crate::consumer::{Consumer, Start};
use crate::coordination::Assignment;
use crate::error::{Error, Resource};
use crate::slot::{PartitionSlot, Slot, Table, slots_from};
use kafka_view::messages::consumer_group_heartbeat::AssignmentView;

pub(super) struct Ownership<'m> {
    claims: Table<'m, PartitionSlot, Claim>,
    /// The number of partitions that have an event.
    events: usize,
    /// The index at which the search for the next event starts.
    next: usize,
    /// The number of partitions that are `Revoked` or `Yielding`.
    leaving: usize,
    /// Whether the application is done with those, so that they go once the commit has ended.
    is_releasing: bool,
    /// Whether a claim has a change that [`apply`](Self::apply) has not seen.
    has_changes: bool,
    loss: Loss,
    /// Whether a slot has become vacant since the latest heartbeat was sent.
    has_shrunk: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Claim {
    stage: Stage,
    change: Option<Change>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Stage {
    Vacant,
    Assigned,
    Owned,
    /// It delivers no more records.
    Revoked,
    /// It waits for its last commit.
    Yielding,
    /// It keeps its slot only for the event.
    Lost,
}

/// How far the application has got with the latest loss of partitions.
#[derive(Clone, Copy, PartialEq)]
enum Loss {
    None,
    /// It has not polled since.
    Unseen,
    /// It is taking the events.
    Reporting,
}

/// A response borrows the consumer, so its changes are noted first.
#[derive(Clone, Copy, PartialEq)]
enum Change {
    Gain,
    Revoke,
    Lose,
}

impl Claim {
    pub const VACANT: Self = Claim { stage: Stage::Vacant, change: None };
}

impl Stage {
    fn has_event(self) -> bool {
        matches!(self, Stage::Assigned | Stage::Revoked | Stage::Lost)
    }

    fn is_read(self) -> bool {
        matches!(self, Stage::Assigned | Stage::Owned)
    }

    fn is_leaving(self) -> bool {
        matches!(self, Stage::Revoked | Stage::Yielding)
    }
}

impl<'m> Ownership<'m> {
    pub fn new(claims: Table<'m, PartitionSlot, Claim>) -> Self {
        Ownership {
            claims,
            events: 0,
            next: 0,
            leaving: 0,
            is_releasing: false,
            has_changes: false,
            loss: Loss::None,
            has_shrunk: false,
        }
    }

    /// Whether heartbeats list the partition, and it may be committed.
    pub fn owns(&self, slot: PartitionSlot) -> bool {
        !matches!(self.claims[slot].stage, Stage::Vacant | Stage::Lost)
    }

    /// Whether the partition is owned, and not revoked.
    pub fn reads(&self, slot: PartitionSlot) -> bool {
        self.claims[slot].stage.is_read()
    }

    pub fn has_event(&self) -> bool {
        self.events > 0
    }

    /// Whether the group waits for a partition.
    pub fn is_revoking(&self) -> bool {
        self.leaving > 0
    }

    /// Whether partitions were lost since the application last polled.
    pub fn has_lost(&self) -> bool {
        self.loss == Loss::Unseen
    }

    /// Whether the application may still believe that it owns a lost partition. That ends at the poll after the last event.
    pub fn is_reporting_loss(&self) -> bool {
        self.loss != Loss::None
    }

    /// Returns `true` once after a slot has become vacant. The group may wait for its partition, or have another for it.
    pub fn take_shrinking(&mut self) -> bool {
        core::mem::take(&mut self.has_shrunk)
    }

    // The group's changes

    /// Notes how an assignment differs from the owned partitions, and gives slots to the new ones.
    ///
    /// Each response repeats the assignment, so a partition that cannot be used yet is left to a later one.
    ///
    /// # Errors
    ///
    /// The memory has too few slots. The partitions that fit are read.
    pub fn compare(&mut self, topics: &mut Topics<'_>, assignment: &AssignmentView<'_>) -> Result<Assignment, Error> {
        self.mark_all(Change::Revoke);
        let (mut count, mut result) = (0, Assignment::Complete);
        for assigned in assignment.topic_partitions {
            count += assigned.partitions.len();
            let Some(topic) = topics.find_id(assigned.topic_id) else {
                result = Assignment::Incomplete;
                continue;
            };
            for slot in assigned.partitions.iter().filter_map(|index| topics.add_partition(topic, index).ok()) {
                let claim = &mut self.claims[slot];
                claim.change = (claim.stage == Stage::Vacant).then_some(Change::Gain);
            }
        }
        Resource::Partitions.check(topics.partition_capacity(), count)?;
        Ok(if count == 0 { Assignment::Empty } else { result })
    }

    pub fn lose(&mut self, slot: PartitionSlot) {
        (self.claims[slot].change, self.has_changes) = (Some(Change::Lose), true);
    }

    pub fn lose_all(&mut self) {
        self.mark_all(Change::Lose);
    }

    fn mark_all(&mut self, change: Change) {
        debug_assert!(!self.has_changes, "the earlier changes should have been applied");
        self.claims.for_each(|claim| claim.change = Some(change));
        self.has_changes = true;
    }

    /// Starts and stops the partitions that have changed.
    #[inline(never)]
    pub fn apply(&mut self, consumer: &mut Consumer<'_>) {
        if !core::mem::take(&mut self.has_changes) {
            return;
        }
        for slot in self.claims.slots() {
            let claim = &mut self.claims[slot];
            let stage = match (claim.change.take(), claim.stage) {
                (Some(Change::Gain), _) => {
                    let _ = consumer.start_at(slot, Start::Committed); // the settings have a group
                    Stage::Assigned
                }
                (Some(Change::Revoke), stage @ (Stage::Assigned | Stage::Owned)) => {
                    consumer.stop(slot);
                    self.is_releasing = false;
                    if stage == Stage::Owned { Stage::Revoked } else { Stage::Yielding }
                }
                (Some(Change::Lose), stage) if self.owns(slot) => {
                    consumer.forget(slot);
                    self.loss = Loss::Unseen;
                    consumer.offsets().fail_commit(Error::PartitionsLost);
                    if matches!(stage, Stage::Owned | Stage::Revoked) { Stage::Lost } else { Stage::Vacant }
                }
                _ => continue,
            };
            self.enter(consumer, slot, stage);
            consumer.context().wake(); // work continues once the application has taken the events
        }
    }

    // The application's progress

    /// Notes that the application asks for more. Returns whether it has thereby let go of the revoked partitions.
    pub fn poll(&mut self) -> bool {
        self.loss = if self.is_reporting_loss() && self.has_event() { Loss::Reporting } else { Loss::None };
        self.is_revoking() && !self.has_event() && !core::mem::replace(&mut self.is_releasing, true)
    }

    /// Takes an event. One has to be there.
    #[inline(never)]
    pub fn take_event<'c>(&mut self, consumer: &'c mut Consumer<'_>) -> Option<Event<'c>> {
        let slot = slots_from(self.next, self.claims.len()).find(|slot| self.claims[*slot].stage.has_event());
        debug_assert!(slot.is_some(), "the events should have been counted");
        let slot: PartitionSlot = slot?;
        let (found, stage) = (consumer.topics()[slot], self.claims[slot].stage);
        self.next = slot.index();
        self.enter(
            consumer,
            slot,
            match stage {
                Stage::Assigned => Stage::Owned,
                Stage::Revoked => Stage::Yielding,
                _ => Stage::Vacant,
            },
        );
        let (topic, partition) = (consumer.topics().name(found.topic), found.index);
        Some(match stage {
            Stage::Assigned => Event::Assigned { topic, partition },
            Stage::Revoked => Event::Revoked { topic, partition },
            _ => Event::Lost { topic, partition },
        })
    }

    /// Gives up the partitions that the application has let go of, or `all`. No commit may be under way.
    pub fn release(&mut self, consumer: &mut Consumer<'_>, all: bool) {
        if !core::mem::take(&mut self.is_releasing) && !all {
            return;
        }
        for slot in self.claims.slots() {
            let stage = self.claims[slot].stage;
            if stage == Stage::Yielding || all && stage != Stage::Vacant {
                consumer.forget(slot);
                self.enter(consumer, slot, Stage::Vacant);
            }
        }
    }

    #[inline(never)]
    fn enter(&mut self, consumer: &mut Consumer<'_>, slot: PartitionSlot, stage: Stage) {
        let old = core::mem::replace(&mut self.claims[slot].stage, stage);
        self.events = self.events + usize::from(stage.has_event()) - usize::from(old.has_event());
        self.leaving = self.leaving + usize::from(stage.is_leaving()) - usize::from(old.is_leaving());
        let topics = &mut consumer.brokers().topics;
        match stage {
            Stage::Assigned => info!("{} is assigned", topics.describe(slot)),
            Stage::Revoked => info!("{} is revoked", topics.describe(slot)),
            Stage::Lost => warn!("{} is lost", topics.describe(slot)),
            Stage::Vacant => {
                topics.remove_partition(slot);
                self.has_shrunk = true;
            }
            Stage::Owned | Stage::Yielding => {}
        }
    }
}

//! Tracks which partitions the member owns, and which changes the application has yet to learn of.
//!
//! ```text
//! Unowned -> Assigned -> Owned -> Revoked -> AwaitingCommit -> Unowned
//!                          |         |
//!                          +---------+-----> Lost -----------> Unowned
//! ```
//!
//! The application moves a partition out of `Assigned`, `Revoked` and `Lost` by taking the partition's event. A partition that
//! is revoked or lost before the application has taken its `Assigned` has no events.

use super::event::Event;
use crate::cluster::TopicCache;
use crate::consumer::{Consumer, Start};
use crate::coordination::AssignmentStatus;
use crate::error::{Error, Resource};
use crate::slot::{PartitionSlot, Slot, Table, slots_wrapping_from};
use kafka_view::messages::consumer_group_heartbeat::AssignmentView;

/// Follows the group's assignment by starting and stopping partitions in the partition consumer.
pub(super) struct OwnedPartitions<'m> {
    partitions: Table<'m, PartitionSlot, PartitionOwnership>,
    /// The number of partitions that have an event.
    event_count: usize,
    /// The index at which the search for the next event starts.
    next_event_index: usize,
    /// The number of partitions that are `Revoked` or `AwaitingCommit`.
    revoking_count: usize,
    /// Whether the application is done with the revoked partitions, so that they can be released once the commit has ended.
    can_release_revoked: bool,
    /// Whether a partition has a change that [`apply_changes`](Self::apply_changes) has not seen.
    has_unapplied_changes: bool,
    loss_report: LossReportState,
    /// Whether a slot has become free since the latest heartbeat was sent.
    has_freed_slot: bool,
}

/// The ownership of one partition, and a change that has yet to be applied to it.
#[derive(Clone, Copy)]
pub(super) struct PartitionOwnership {
    stage: OwnershipStage,
    change: Option<AssignmentChange>,
}

/// Where a partition is between its assignment and its release.
#[derive(Clone, Copy, Debug, PartialEq)]
enum OwnershipStage {
    Unowned,
    /// The partition is being read, and the application has yet to take its `Assigned` event.
    Assigned,
    Owned,
    /// The partition delivers no more records, and the application has yet to take its `Revoked` event.
    Revoked,
    /// The partition is revoked, and is released after its last commit.
    AwaitingCommit,
    /// The partition keeps its slot only until the application has taken its `Lost` event.
    Lost,
}

/// How much the application knows of the latest loss of partitions.
#[derive(Clone, Copy, PartialEq)]
enum LossReportState {
    None,
    /// The application has not polled since the loss.
    Unseen,
    /// The application is taking the `Lost` events.
    Reporting,
}

/// A change of one partition. A heartbeat response borrows the consumer, so changes are noted first and applied afterwards.
#[derive(Clone, Copy, PartialEq)]
enum AssignmentChange {
    Gain,
    Revoke,
    Lose,
}

impl PartitionOwnership {
    pub const UNOWNED: Self = PartitionOwnership { stage: OwnershipStage::Unowned, change: None };
}

impl OwnershipStage {
    fn has_event(self) -> bool {
        matches!(self, OwnershipStage::Assigned | OwnershipStage::Revoked | OwnershipStage::Lost)
    }

    fn is_being_read(self) -> bool {
        matches!(self, OwnershipStage::Assigned | OwnershipStage::Owned)
    }

    fn is_being_revoked(self) -> bool {
        matches!(self, OwnershipStage::Revoked | OwnershipStage::AwaitingCommit)
    }
}

impl<'m> OwnedPartitions<'m> {
    pub fn new(partitions: Table<'m, PartitionSlot, PartitionOwnership>) -> Self {
        OwnedPartitions {
            partitions,
            event_count: 0,
            next_event_index: 0,
            revoking_count: 0,
            can_release_revoked: false,
            has_unapplied_changes: false,
            loss_report: LossReportState::None,
            has_freed_slot: false,
        }
    }

    /// Whether the member owns the partition, so that heartbeats list it and its offset may be committed. A revoked partition is
    /// owned until it is released.
    pub fn is_owned(&self, slot: PartitionSlot) -> bool {
        !matches!(self.partitions[slot].stage, OwnershipStage::Unowned | OwnershipStage::Lost)
    }

    /// Whether the partition is owned, and not revoked.
    pub fn is_reading(&self, slot: PartitionSlot) -> bool {
        self.partitions[slot].stage.is_being_read()
    }

    pub fn has_event(&self) -> bool {
        self.event_count > 0
    }

    /// Whether the group is waiting for the member to release a partition.
    pub fn is_revoking(&self) -> bool {
        self.revoking_count > 0
    }

    /// Whether partitions were lost since the application last polled.
    pub fn has_unseen_loss(&self) -> bool {
        self.loss_report == LossReportState::Unseen
    }

    /// Whether the application may still believe that it owns a lost partition. That ends at the poll after the last event.
    pub fn is_reporting_loss(&self) -> bool {
        self.loss_report != LossReportState::None
    }

    /// Returns `true` once after a slot has become free. A heartbeat is urgent then: the group may be waiting for the released
    /// partition, or may have assigned a partition that had no slot until now.
    pub fn take_has_freed_slot(&mut self) -> bool {
        core::mem::take(&mut self.has_freed_slot)
    }

    // The group's changes

    /// Notes how an assignment differs from the owned partitions, and gives slots to the new ones.
    ///
    /// Each response repeats the assignment, so a partition that cannot be used yet is left to a later response.
    ///
    /// # Errors
    ///
    /// The memory has too few slots. The partitions that got a slot are still consumed.
    pub fn on_assignment(
        &mut self,
        topics: &mut TopicCache<'_>,
        assignment: &AssignmentView<'_>,
    ) -> Result<AssignmentStatus, Error> {
        self.mark_all_with_change(AssignmentChange::Revoke);
        let mut count = 0;
        let mut status = AssignmentStatus::Complete;
        for assigned in assignment.topic_partitions {
            count += assigned.partitions.len();
            let Some(topic) = topics.find_by_id(assigned.topic_id) else {
                status = AssignmentStatus::Incomplete;
                continue;
            };
            for index in assigned.partitions {
                let Ok(slot) = topics.add_partition(topic, index) else { continue };
                let partition = &mut self.partitions[slot];
                partition.change = (partition.stage == OwnershipStage::Unowned).then_some(AssignmentChange::Gain);
            }
        }
        Resource::Partitions.check_capacity(topics.partition_capacity(), count)?;
        Ok(if count == 0 { AssignmentStatus::Empty } else { status })
    }

    pub fn mark_lost(&mut self, slot: PartitionSlot) {
        self.partitions[slot].change = Some(AssignmentChange::Lose);
        self.has_unapplied_changes = true;
    }

    pub fn mark_all_lost(&mut self) {
        self.mark_all_with_change(AssignmentChange::Lose);
    }

    fn mark_all_with_change(&mut self, change: AssignmentChange) {
        debug_assert!(!self.has_unapplied_changes, "the earlier changes should have been applied");
        for slot in self.partitions.slots() {
            self.partitions[slot].change = Some(change);
        }
        self.has_unapplied_changes = true;
    }

    /// Starts and stops the partitions that have changed.
    #[inline(never)]
    pub fn apply_changes(&mut self, consumer: &mut Consumer<'_>) {
        if !self.has_unapplied_changes {
            return;
        }
        self.has_unapplied_changes = false;
        for slot in self.partitions.slots() {
            let partition = &mut self.partitions[slot];
            let change = partition.change.take();
            let stage = match (change, partition.stage) {
                (Some(AssignmentChange::Gain), _) => {
                    let _ = consumer.start_partition_at(slot, Start::Committed); // cannot fail, because the settings have a group
                    OwnershipStage::Assigned
                }
                (Some(AssignmentChange::Revoke), stage @ (OwnershipStage::Assigned | OwnershipStage::Owned)) => {
                    consumer.stop_partition(slot);
                    self.can_release_revoked = false;
                    if stage == OwnershipStage::Owned {
                        OwnershipStage::Revoked
                    } else {
                        OwnershipStage::AwaitingCommit
                    }
                }
                (Some(AssignmentChange::Lose), stage) if self.is_owned(slot) => {
                    consumer.clear_partition(slot);
                    self.loss_report = LossReportState::Unseen;
                    consumer.offsets().fail_commit(Error::PartitionsLost);
                    if matches!(stage, OwnershipStage::Owned | OwnershipStage::Revoked) {
                        OwnershipStage::Lost
                    } else {
                        OwnershipStage::Unowned
                    }
                }
                _ => continue,
            };
            self.set_stage(consumer, slot, stage);
            consumer.context().wake_now(); // work continues once the application has taken the events
        }
    }

    // The application's progress

    /// Notes that the application polls, and updates how far a loss has been reported. Returns `true` at the first poll after the
    /// application has taken all events of a revocation. That poll means that it is done with the revoked partitions.
    pub fn on_poll(&mut self) -> bool {
        let has_loss_to_report = self.is_reporting_loss() && self.has_event();
        self.loss_report = if has_loss_to_report { LossReportState::Reporting } else { LossReportState::None };
        let lets_go_of_revoked = self.is_revoking() && !self.has_event() && !self.can_release_revoked;
        self.can_release_revoked |= lets_go_of_revoked;
        lets_go_of_revoked
    }

    /// Removes and returns the next event. Call it only if there is one.
    #[inline(never)]
    pub fn take_event<'c>(&mut self, consumer: &'c mut Consumer<'_>) -> Option<Event<'c>> {
        let slot = slots_wrapping_from(self.next_event_index, self.partitions.len())
            .find(|slot| self.partitions[*slot].stage.has_event());
        debug_assert!(slot.is_some(), "the events should have been counted");
        let slot: PartitionSlot = slot?;
        let metadata = consumer.topics()[slot];
        let stage = self.partitions[slot].stage;
        let next_stage = match stage {
            OwnershipStage::Assigned => OwnershipStage::Owned,
            OwnershipStage::Revoked => OwnershipStage::AwaitingCommit,
            _ => OwnershipStage::Unowned,
        };
        self.next_event_index = slot.index();
        self.set_stage(consumer, slot, next_stage);
        let topic = consumer.topics().name(metadata.topic);
        let partition = metadata.index;
        Some(match stage {
            OwnershipStage::Assigned => Event::Assigned { topic, partition },
            OwnershipStage::Revoked => Event::Revoked { topic, partition },
            _ => Event::Lost { topic, partition },
        })
    }

    /// Removes all events, without letting go of the revoked partitions. Returns whether there was an event or a loss.
    #[cfg(feature = "tokio")]
    pub fn skip_events(&mut self, consumer: &mut Consumer<'_>) -> bool {
        let has_changed = self.has_event() || self.has_unseen_loss();
        while self.has_event() && self.take_event(consumer).is_some() {}
        self.loss_report = LossReportState::None;
        has_changed
    }

    /// Releases the revoked partitions, if the application is done with them. No commit may be in progress.
    pub fn release_revoked(&mut self, consumer: &mut Consumer<'_>) {
        if self.can_release_revoked {
            self.release_partitions_if(consumer, |stage| stage == OwnershipStage::AwaitingCommit);
        }
    }

    /// Releases all partitions, so that the member can leave. No commit may be in progress.
    pub fn release_all(&mut self, consumer: &mut Consumer<'_>) {
        self.release_partitions_if(consumer, |stage| stage != OwnershipStage::Unowned);
    }

    fn release_partitions_if(&mut self, consumer: &mut Consumer<'_>, should_release: fn(OwnershipStage) -> bool) {
        self.can_release_revoked = false;
        for slot in self.partitions.slots() {
            if should_release(self.partitions[slot].stage) {
                consumer.clear_partition(slot);
                self.set_stage(consumer, slot, OwnershipStage::Unowned);
            }
        }
    }

    /// Moves a partition to another stage, updates the counts, and logs the change. A partition that becomes `Unowned` loses its
    /// slot.
    #[inline(never)]
    fn set_stage(&mut self, consumer: &mut Consumer<'_>, slot: PartitionSlot, stage: OwnershipStage) {
        let old = core::mem::replace(&mut self.partitions[slot].stage, stage);
        self.event_count = self.event_count + usize::from(stage.has_event()) - usize::from(old.has_event());
        self.revoking_count =
            self.revoking_count + usize::from(stage.is_being_revoked()) - usize::from(old.is_being_revoked());
        let topics = &mut consumer.brokers().topics;
        match stage {
            OwnershipStage::Assigned => info!("{} is assigned", topics.partition_name(slot)),
            OwnershipStage::Revoked => info!("{} is revoked", topics.partition_name(slot)),
            OwnershipStage::Lost => warn!("{} is lost", topics.partition_name(slot)),
            OwnershipStage::Unowned => {
                topics.remove_partition(slot);
                self.has_freed_slot = true;
            }
            OwnershipStage::Owned | OwnershipStage::AwaitingCommit => {}
        }
    }
}

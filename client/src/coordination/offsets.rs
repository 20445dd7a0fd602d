//! Commits and looks up a group's offsets.
//!
//! The consumer notes the position to commit for each partition. Each request carries as many pending commits or lookups as
//! fit. Only one OffsetCommit or OffsetFetch is in flight at a time, so that commits stay in order.

use super::membership::Membership;
use super::offset_requests::{self, OffsetRequestTarget};
use crate::cluster::{BrokerError, Brokers, Context, CoordinatorFinder, RetryingRequest, SentRequest};
use crate::error::Error;
use crate::fetched::{FetchPosition, OffsetResults, PartitionSelection};
use crate::slot::{PartitionSlot, SocketSlot, Table};
use core::task::Poll;
use kafka_view::{ApiKey, ErrorCode};

/// The bytes of a partition in either direction, with some room for the metadata that other clients commit.
const OFFSET_PARTITION_LEN: usize = 64;

/// The error of a commit whose topic has been deleted and recreated under the same name. A broker returns the same error.
pub(crate) const TOPIC_RECREATED: Error = Error::Broker(ApiKey::OFFSET_COMMIT, ErrorCode::UNKNOWN_TOPIC_ID);

/// A group's committed offsets, and the commits that are pending or in flight.
pub(crate) struct GroupOffsetManager<'m> {
    partitions: Table<'m, PartitionSlot, PartitionCommitState>,
    /// The result so far of the commit that the application has started.
    commit_result: Option<Result<(), Error>>,
    /// Whether the pending commits may include the position after an offset reset. Such a position is sent even if no commit has
    /// been started, and has no result of its own.
    may_have_reset_commit: bool,
    /// The API of the latest request.
    latest_request_api: ApiKey,
    request: RetryingRequest,
    /// A group member's heartbeats use it too.
    pub coordinator: CoordinatorFinder,
}

/// The group's offset of one partition.
#[derive(Clone, Copy)]
pub(crate) struct PartitionCommitState {
    /// The latest offset that the coordinator has confirmed, or -1, and its leader epoch.
    committed: i64,
    committed_epoch: i32,
    /// The position to commit. It stays pending until the coordinator has confirmed it.
    pending_commit: Option<FetchPosition>,
    /// Whether the commit is waiting for the lookup of the partition's start offset, which it then includes.
    awaits_start_offset: bool,
    in_flight: OffsetRequestInFlight,
}

/// What the request in flight does with a partition. An answer for a partition that the request does not name is ignored.
#[derive(Clone, Copy, PartialEq)]
enum OffsetRequestInFlight {
    None,
    Fetch,
    Commit(FetchPosition),
}

/// The result of looking up a partition's committed offset.
pub(crate) struct CommittedOffsetLookup {
    /// The offset is negative if the group has none.
    pub position: FetchPosition,
    /// Whether the partition has a pending commit, which will replace `position`.
    pub has_pending_commit: bool,
}

/// The consumer on whose behalf the requests are sent: a group member, or a standalone partition consumer.
///
/// It is a trait, so that a program links only the requests of its own consumer.
pub(crate) trait OffsetRequestSender: Copy {
    fn member(&self) -> Option<&Membership>;
}

/// A consumer that uses a group only to store offsets.
#[derive(Clone, Copy)]
pub(crate) struct StandaloneConsumer;

impl OffsetRequestSender for StandaloneConsumer {
    fn member(&self) -> Option<&Membership> {
        None
    }
}

impl OffsetRequestSender for &Membership {
    fn member(&self) -> Option<&Membership> {
        Some(self)
    }
}

impl PartitionCommitState {
    pub const NEW: Self = PartitionCommitState {
        committed: -1,
        committed_epoch: -1,
        pending_commit: None,
        awaits_start_offset: false,
        in_flight: OffsetRequestInFlight::None,
    };
}

impl<'m> GroupOffsetManager<'m> {
    pub fn new(partitions: Table<'m, PartitionSlot, PartitionCommitState>) -> Self {
        GroupOffsetManager {
            partitions,
            commit_result: None,
            may_have_reset_commit: false,
            latest_request_api: ApiKey::OFFSET_FETCH,
            request: RetryingRequest::NEW,
            coordinator: CoordinatorFinder::NEW,
        }
    }

    pub fn committed(&self, slot: PartitionSlot) -> Option<i64> {
        Some(self.partitions[slot].committed).filter(|offset| *offset >= 0)
    }

    /// Whether `position` is the group's committed position, and no other commit is pending. The leader epoch is compared too,
    /// because after a log truncation it may be the only difference.
    pub fn is_committed(&self, slot: PartitionSlot, position: FetchPosition) -> bool {
        let partition = &self.partitions[slot];
        FetchPosition { offset: partition.committed, leader_epoch: partition.committed_epoch } == position
            && partition.pending_commit.is_none()
    }

    /// Drops a partition, with its unsent commit.
    pub fn remove_partition(&mut self, slot: PartitionSlot) {
        self.partitions[slot] = PartitionCommitState::NEW;
    }

    /// Forgets a partition's committed and pending offsets, because its topic has been recreated. If an offset was pending, the
    /// started commit fails.
    pub fn on_topic_recreated(&mut self, slot: PartitionSlot) {
        let partition = &mut self.partitions[slot];
        partition.committed = -1;
        partition.in_flight = OffsetRequestInFlight::None;
        if partition.pending_commit.is_some() {
            partition.pending_commit = None;
            self.fail_commit(TOPIC_RECREATED);
        }
    }

    /// Starts a commit, to which the partitions are then added. The partitions of an unfinished commit stay in it.
    pub fn start_commit(&mut self) {
        self.commit_result = Some(Ok(()));
    }

    pub fn set_pending_commit(&mut self, slot: PartitionSlot, position: FetchPosition) {
        self.partitions[slot].pending_commit = Some(position);
    }

    /// Lowers the offset that the partition will have after the commit to `position`. It never raises that offset.
    #[cfg(feature = "std")]
    pub fn cap_pending_commit(&mut self, slot: PartitionSlot, position: FetchPosition) {
        let partition = &self.partitions[slot];
        let offset = partition.pending_commit.map_or(partition.committed, |pending| pending.offset);
        if offset > position.offset {
            self.set_pending_commit(slot, position);
        }
    }

    /// Commits the position after a reset, independently of the application's commits.
    pub fn commit_reset_position(&mut self, slot: PartitionSlot, position: FetchPosition) {
        self.may_have_reset_commit = true;
        self.set_pending_commit(slot, position);
    }

    /// Whether a commit of the partition has yet to end.
    pub fn has_pending_commit(&self, slot: PartitionSlot) -> bool {
        self.partitions[slot].pending_commit.is_some()
    }

    /// Sets whether the commit waits for the lookup of a partition's start offset.
    pub fn set_awaiting_start_offset(&mut self, slot: PartitionSlot, awaits_start: bool) {
        self.partitions[slot].awaits_start_offset = awaits_start;
    }

    /// Handles the result of looking up a partition's start offset. If the commit was waiting for the result, this adds the
    /// position to the commit or fails the commit, and returns `true`.
    pub fn on_start_offset_lookup(&mut self, slot: PartitionSlot, start: Result<FetchPosition, Error>) -> bool {
        let was_awaited = core::mem::take(&mut self.partitions[slot].awaits_start_offset);
        match start {
            Ok(position) if was_awaited => self.set_pending_commit(slot, position),
            Err(error) if was_awaited => self.fail_commit(error),
            _ => {}
        }
        was_awaited
    }

    /// Fails the application's commit, if there is one.
    pub fn fail_commit(&mut self, error: Error) {
        if self.has_started_commit() {
            self.commit_result = Some(Err(error));
        }
    }

    /// Whether a commit has been started, and its result not taken.
    pub fn has_started_commit(&self) -> bool {
        self.commit_result.is_some()
    }

    /// Whether the commit waits for the start of any partition to be looked up.
    pub fn is_awaiting_start_offsets(&self) -> bool {
        self.has_started_commit() && self.partitions.iter().any(|partition| partition.awaits_start_offset)
    }

    /// Whether any partition has a commit that the coordinator has yet to confirm.
    pub fn has_pending_commits(&self) -> bool {
        (self.has_started_commit() || self.may_have_reset_commit)
            && self.partitions.iter().any(|partition| partition.pending_commit.is_some())
    }

    /// Removes and returns the result of the commit, once there is one.
    pub fn take_commit_result(&mut self) -> Option<Result<(), Error>> {
        if self.has_pending_commits() || self.is_awaiting_start_offsets() { None } else { self.commit_result.take() }
    }

    /// Whether [`send_commit_or_lookup`](Self::send_commit_or_lookup) may have anything to do besides lookups.
    pub fn has_work(&self) -> bool {
        self.has_started_commit() || self.may_have_reset_commit || self.coordinator.has_request_in_flight()
    }

    /// The socket of the request in flight.
    pub fn socket(&self) -> Option<SocketSlot> {
        self.request.sent_request().map(SentRequest::socket)
    }

    /// Sends the pending commits, or looks up the partitions for which `needs_lookup` is true.
    #[inline(never)]
    pub fn send_commit_or_lookup(
        &mut self,
        brokers: &mut Brokers<'_>,
        group: &str,
        sender: impl OffsetRequestSender,
        budget: usize,
        needs_lookup: impl Fn(PartitionSlot) -> bool,
    ) {
        if self.request.sent_request().is_some() {
            return;
        }
        let is_committing = self.has_pending_commits();
        self.may_have_reset_commit &= is_committing;
        // On a slow link, one commit may follow another, so lookups take turns with commits.
        let is_lookups_turn =
            || self.latest_request_api == ApiKey::OFFSET_COMMIT && brokers.topics.partition_slots().any(&needs_lookup);
        let is_commit = is_committing && !is_lookups_turn();
        let is_needed =
            |slot| if is_commit { self.partitions[slot].pending_commit.is_some() } else { needs_lookup(slot) };
        let cost: &dyn Fn(_) -> _ = &|slot| if is_needed(slot) { OFFSET_PARTITION_LEN } else { 0 };
        let first = brokers.topics.partition_slots().find(|slot| cost(*slot) > 0);
        // Even with nothing to send, read the response to a FindCoordinator that is in flight.
        if first.is_none() && !self.coordinator.has_request_in_flight() {
            return;
        }
        let Some(node) = self.coordinator.find_node(brokers, group) else { return };
        if self.request.poll_can_send(&mut brokers.context).is_pending() {
            return;
        }
        let Some(first) = first else { return };
        let Some(socket) = brokers.socket_to_coordinator(node) else { return };
        let selection = PartitionSelection::new(&brokers.topics, first, budget, cost);
        let target = OffsetRequestTarget { socket, group, selection: &selection };
        let sent_request = match sender.member() {
            member if is_commit => {
                offset_requests::send_commit(brokers, target, member, |slot| self.partitions[slot].pending_commit)
            }
            Some(member) => offset_requests::send_member_offset_fetch(brokers, target, member),
            None => offset_requests::send_standalone_offset_fetch(brokers, target),
        };
        let is_sent = self.request.start_attempt(sent_request);
        if !is_sent {
            return;
        }
        self.latest_request_api = if is_commit { ApiKey::OFFSET_COMMIT } else { ApiKey::OFFSET_FETCH };
        for &slot in selection.slots() {
            let partition = &mut self.partitions[slot];
            partition.in_flight = match partition.pending_commit {
                Some(position) if is_commit => OffsetRequestInFlight::Commit(position),
                _ => OffsetRequestInFlight::Fetch,
            };
        }
    }

    /// Reads the response, if it has arrived. `on_lookup` gets each committed offset, or an error that is not transient.
    ///
    /// Returns whether the coordinator has rejected the sender's member ID or epoch. The request is then repeated, and a
    /// heartbeat has to get the current epoch or find that the member is fenced.
    #[inline(never)]
    pub fn receive_response(
        &mut self,
        brokers: &mut Brokers<'_>,
        sender: impl OffsetRequestSender,
        mut on_lookup: impl FnMut(&mut Context<'_>, PartitionSlot, Result<CommittedOffsetLookup, Error>),
    ) -> bool {
        let api = self.latest_request_api;
        let mut results = OffsetResults::default();
        let polled = self.request.poll_attempt(|sent_request| match sender.member() {
            _ if api == ApiKey::OFFSET_COMMIT => offset_requests::poll_commit(brokers, sent_request, &mut results),
            Some(_) => offset_requests::poll_member_offset_fetch(brokers, sent_request, &mut results),
            None => offset_requests::poll_standalone_offset_fetch(brokers, sent_request, &mut results),
        });
        let Poll::Ready((socket, response_code)) = polled else { return false };
        let response_code = response_code.unwrap_or_default();
        let mut has_failed = false;
        let mut is_membership_rejected = false;
        for slot in brokers.topics.partition_slots() {
            let in_flight = core::mem::replace(&mut self.partitions[slot].in_flight, OffsetRequestInFlight::None);
            if in_flight == OffsetRequestInFlight::None {
                continue;
            }
            let partition_result = results.iter().find(|result| result.slot == slot && response_code.is_ok());
            let code = partition_result.map_or(response_code, |result| result.code);
            has_failed |= partition_result.is_none() || !code.is_ok();
            let lookup = match partition_result {
                Some(partition_result) if code.is_ok() => {
                    self.coordinator.on_coordinator_confirmed();
                    self.partitions[slot].on_success(in_flight, partition_result.position).map(Ok)
                }
                // The request is lost, or the response has left out the partition.
                None if code.is_ok() => None,
                _ if sender.member().is_some() && is_membership_error(code) => {
                    debug!("{} for {}", Error::Broker(api, code), brokers.topics.partition_name(slot));
                    brokers.context.set_last_error(Error::Broker(api, code));
                    is_membership_rejected = true;
                    None
                }
                _ => {
                    let broker_error = BrokerError::new(api, code);
                    broker_error.log_for_partition(brokers, socket, slot);
                    self.on_partition_error(brokers, socket, slot, broker_error).map(Err)
                }
            };
            if let Some(result) = lookup {
                on_lookup(&mut brokers.context, slot, result);
            }
        }
        if has_failed {
            self.request.back_off(&mut brokers.context);
        } else {
            self.request.reset_backoff();
        }
        is_membership_rejected
    }

    /// Handles the error of one partition. Returns the error of a lookup if it is not transient.
    ///
    /// An error is never treated as "the group has no offset", because the consumer would then reset its position.
    fn on_partition_error(
        &mut self,
        brokers: &mut Brokers<'_>,
        socket: SocketSlot,
        slot: PartitionSlot,
        broker_error: BrokerError,
    ) -> Option<Error> {
        brokers.context.set_last_error(broker_error.error());
        let is_commit = broker_error.api == ApiKey::OFFSET_COMMIT;
        // Retrying for a deleted topic would hold up every later request.
        let is_deleted =
            matches!(broker_error.code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID);
        if broker_error.is_transient() && !(is_commit && is_deleted) {
            self.coordinator.on_coordinator_error(brokers, socket, broker_error.code);
        } else if is_commit {
            self.partitions[slot].pending_commit = None;
            self.fail_commit(broker_error.error());
            brokers.request_metadata_refresh();
        } else {
            return Some(broker_error.error());
        }
        None
    }
}

impl PartitionCommitState {
    /// Handles an answer without an error. Returns the result if the request was a lookup.
    fn on_success(
        &mut self,
        in_flight: OffsetRequestInFlight,
        position: FetchPosition,
    ) -> Option<CommittedOffsetLookup> {
        if let OffsetRequestInFlight::Commit(sent) = in_flight {
            self.committed = sent.offset;
            self.committed_epoch = sent.leader_epoch;
            if self.pending_commit == Some(sent) {
                self.pending_commit = None;
            }
            return None;
        }
        self.committed = position.offset;
        self.committed_epoch = position.leader_epoch;
        Some(CommittedOffsetLookup { position, has_pending_commit: self.pending_commit.is_some() })
    }
}

/// Whether the coordinator does not accept a request's member ID or epoch.
fn is_membership_error(code: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(code, E::STALE_MEMBER_EPOCH | E::FENCED_MEMBER_EPOCH | E::UNKNOWN_MEMBER_ID | E::GROUP_ID_NOT_FOUND)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::with_brokers;

    const SLOT: PartitionSlot = PartitionSlot::FIRST;

    fn with_commit(test: impl FnOnce(&mut GroupOffsetManager<'_>)) {
        let mut rows = [PartitionCommitState::NEW];
        let mut offsets = GroupOffsetManager::new(Table::new(&mut rows).unwrap());
        offsets.start_commit();
        offsets.set_pending_commit(SLOT, FetchPosition::at(5));
        test(&mut offsets);
    }

    #[test]
    fn the_answer_to_an_earlier_commit_does_not_end_a_later_one() {
        with_commit(|offsets| {
            for (offset, result) in [(4, None), (5, Some(Ok(())))] {
                offsets.partitions[SLOT]
                    .on_success(OffsetRequestInFlight::Commit(FetchPosition::at(offset)), FetchPosition::at(-1));
                assert_eq!((offsets.committed(SLOT), offsets.take_commit_result()), (Some(offset), result));
            }
        });
    }

    #[test]
    fn the_same_offset_in_another_epoch_is_not_committed() {
        with_commit(|offsets| {
            offsets.partitions[SLOT]
                .on_success(OffsetRequestInFlight::Commit(FetchPosition::at(5)), FetchPosition::at(-1));
            let positions = [FetchPosition::at(5), FetchPosition { offset: 5, leader_epoch: 2 }];
            assert_eq!(positions.map(|position| offsets.is_committed(SLOT, position)), [true, false]);
        });
    }

    #[test]
    fn a_lookup_is_stale_while_a_commit_waits() {
        with_commit(|offsets| {
            assert!(
                offsets.partitions[SLOT]
                    .on_success(OffsetRequestInFlight::Fetch, FetchPosition::at(3))
                    .unwrap()
                    .has_pending_commit
            )
        });
    }

    #[test]
    fn a_commit_outlasts_its_coordinator_but_not_its_topic() {
        for (code, result) in
            [(ErrorCode::NOT_COORDINATOR, None), (ErrorCode::UNKNOWN_TOPIC_ID, Some(Err(TOPIC_RECREATED)))]
        {
            with_commit(|offsets| {
                let error = BrokerError::new(ApiKey::OFFSET_COMMIT, code);
                with_brokers(|brokers| offsets.on_partition_error(brokers, SocketSlot::FIRST, SLOT, error));
                assert_eq!(offsets.take_commit_result(), result);
            });
        }
    }
}

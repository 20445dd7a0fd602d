//! Which partition belongs to which share session, when sessions end, and when locks run short.

use super::acks::ACK_RANGES;
use super::config::ShareConfig;
use super::demand::Demand;
use super::partition::SharePartition;
use super::partitions::Partitions;
use super::ranges::{Ranges, Run, Span};
use super::receipt::SESSION_LOST;
use super::session::{Peer, Purpose, Session};
use crate::cluster::{Brokers, Context, Lane, Topics};
use crate::error::{Error, Resource};
use crate::fetched::{Allowance, Fetcher};
use crate::slot::{PartitionSlot, SocketSlot, Table, TopicSlot};
use kafka_view::Uuid;
use kafka_view::messages::share_group_heartbeat::AssignmentView;

pub(super) struct Sessions<'m> {
    config: &'m ShareConfig<'m>,
    pub partitions: Partitions<'m>,
    pub sockets: Table<'m, SocketSlot, Session>,
    pub ranges: Ranges<'m>,
    /// How long a lock lasts, or 0 until a broker has said so.
    lock_ms: u32,
    /// Whether a broker has acquired records for a watch, or has refused one.
    lacks_watches: bool,
    pub allowance: Allowance,
    pub fetcher: Fetcher<'m>,
}

impl<'m> Sessions<'m> {
    pub fn new(
        config: &'m ShareConfig<'m>,
        partitions: Partitions<'m>,
        sockets: Table<'m, SocketSlot, Session>,
        ranges: Ranges<'m>,
        fetcher: Fetcher<'m>,
    ) -> Self {
        Sessions {
            config,
            partitions,
            sockets,
            ranges,
            lock_ms: 0,
            lacks_watches: false,
            allowance: Allowance::NEW,
            fetcher,
        }
    }

    pub fn config(&self) -> &'m ShareConfig<'m> {
        self.config
    }

    pub fn lock_ms(&self) -> u32 {
        self.lock_ms
    }

    /// Takes the lock duration of a response. Without one, it uses the request timeout.
    pub fn set_lock_ms(&mut self, lock_ms: i32) {
        self.lock_ms = if lock_ms > 0 { lock_ms.unsigned_abs() } else { self.config.client.request_timeout_ms };
    }

    /// The most bytes that the link should have to carry in one response.
    pub fn link_limit(&self) -> u32 {
        self.allowance.limit(self.fetcher.field.batch_len())
    }

    /// Whether the first buffered record can be handed over. That needs the acquired offsets, which follow the records.
    pub fn has_deliverable(&mut self) -> bool {
        self.fetcher.field.buffer.front().is_some_and(|slot| !self.fetcher.cursors[slot].is_waiting())
    }

    // Partitions

    /// Has the rounds look at a partition again. Whatever changes a partition from outside a round's loops calls this first.
    pub fn wake(&mut self, slot: PartitionSlot) {
        if self.partitions.wake(slot) {
            if let Some(socket) = self.partitions[slot].socket() {
                self.sockets[socket].on_partition_activated();
            }
        }
    }

    pub fn wake_all(&mut self) {
        for slot in self.partitions.all() {
            self.wake(slot);
        }
    }

    /// Lets the partitions rest that only wait for records, or are no longer in use.
    pub fn retire(&mut self, brokers: &Brokers<'_>) {
        let Sessions { partitions, sockets, fetcher, .. } = self;
        partitions.retain_active(|slot, partition| {
            let is_in_place = match partition.socket() {
                Some(_) => {
                    partition.is_assigned()
                        && partition.is_listed()
                        && is_at_leader(&brokers.topics, sockets, slot, partition)
                }
                None => !partition.is_assigned(),
            };
            let rests = is_in_place && partition.is_idle() && fetcher.cursors[slot].is_free(brokers.context.now());
            if let Some(socket) = partition.socket().filter(|_| rests) {
                sockets[socket].on_partition_deactivated();
            }
            !rests
        });
    }

    /// Finds a partition of the session on a socket.
    pub fn find(&self, topics: &Topics<'_>, socket: SocketSlot, topic_id: &Uuid, index: i32) -> Option<PartitionSlot> {
        let is_it = |slot: &PartitionSlot| {
            let partition = &self.partitions[*slot];
            topics[*slot].index == index && partition.is_at(socket) && partition.topic_id() == *topic_id
        };
        let known = topics.find_id(*topic_id).and_then(|topic| topics.find_partition(topic, index));
        // The metadata may have another ID for the topic by now.
        known.filter(is_it).or_else(|| self.partitions.all().find(is_it))
    }

    /// The active partitions of the session on a socket. Most sockets of a host have none, and cost no search.
    pub fn at(&self, socket: SocketSlot) -> impl Iterator<Item = &SharePartition> {
        let is_open = self.sockets[socket].peer().is_some();
        self.partitions.iter().take_while(move |_| is_open).filter(move |partition| partition.is_at(socket))
    }

    /// The first range of a partition that has not been handed over.
    pub fn next_range(&self, slot: PartitionSlot) -> Option<Run> {
        self.ranges.first(&self.partitions[slot].unread)
    }

    /// The ranges that a response on the socket can fill.
    pub fn room(&self, socket: SocketSlot) -> Span {
        let parts = (self.sockets.capacity(), self.config.ranges_per_session());
        self.ranges.room(socket, parts, self.partitions.iter().map(|partition| &partition.unread))
    }

    pub fn revoke_all(&mut self) {
        self.wake_all();
        self.partitions.all().for_each(|slot| self.partitions[slot].set_assigned(false));
    }

    /// Marks the assigned partitions. Returns `false` if some have to wait for metadata, or for the slots of revoked ones.
    pub fn assign(&mut self, topics: &mut Topics<'_>, assignment: &AssignmentView<'_>) -> Result<bool, Error> {
        let (mut count, mut is_complete) = (0, true);
        self.revoke_all();
        for assigned in assignment.topic_partitions {
            let topic = topics.find_id(assigned.topic_id);
            for index in assigned.partitions {
                count += 1;
                match topic.and_then(|topic| self.find_slot(topics, topic, index)) {
                    Some(slot) => self.partitions[slot].set_assigned(true),
                    None => is_complete = false,
                }
            }
        }
        self.wake_all(); // some are new
        debug!("the group assigns {} partitions", count);
        Resource::Partitions.check(topics.partition_capacity(), count).map(|()| is_complete)
    }

    /// Finds the slot of a partition, or adds one, or reuses a revoked partition's slot.
    fn find_slot(&mut self, topics: &mut Topics<'_>, topic: TopicSlot, index: i32) -> Option<PartitionSlot> {
        if let Ok(slot) = topics.add_partition(topic, index) {
            self.partitions.set_len(topics.partition_len());
            return Some(slot);
        }
        let slot = self.partitions.all().find(|slot| self.partitions[*slot].is_done()).filter(|_| index >= 0)?;
        topics.replace_partition(slot, topic, index);
        Some(slot)
    }

    /// Whether the partition's session is with its leader, and the topic has not been created anew.
    pub fn is_at_leader(&self, topics: &Topics<'_>, slot: PartitionSlot) -> bool {
        is_at_leader(topics, &self.sockets, slot, &self.partitions[slot])
    }

    /// Whether the next acquired record of a partition has to be fetched, and can be.
    pub fn needs_reread(&self, brokers: &Brokers<'_>, slot: PartitionSlot) -> bool {
        let cursor = &self.fetcher.cursors[slot];
        self.next_range(slot).is_some_and(|range| range.first == cursor.position().offset)
            && cursor.is_free(brokers.context.now())
            && self.is_at_leader(&brokers.topics, slot)
    }

    /// Moves a partition out of a session that is done with it, and into its leader's session.
    pub fn place(&mut self, brokers: &mut Brokers<'_>, demand: &Demand, slot: PartitionSlot) {
        let is_at_leader = self.is_at_leader(&brokers.topics, slot);
        let (partition, context) = (&mut self.partitions[slot], &mut brokers.context);
        // One broker's metadata may lag, so the coordinator has to agree that the topic is gone.
        if !partition.is_assigned()
            && partition.locks.are_given_up()
            && brokers.topics.is_missing(brokers.topics[slot].topic)
        {
            partition.unread = Span::EMPTY;
        }
        if let Some(socket) = partition.socket() {
            let session = &self.sockets[socket];
            if partition.is_held() && context.poll_timer(session.held_until()).is_ready() {
                partition.expire_held();
            }
            let is_needed = is_at_leader && (partition.is_in_use() || partition.is_held());
            if !is_needed && !partition.is_listed() && partition.acks.is_flushed() && session.request().is_none() {
                partition.detach();
                context.wake();
            }
        } else if !partition.acks.is_flushed() {
            if partition.acks.is_idle() {
                partition.acks.send();
                partition.settle(Err(SESSION_LOST));
            }
        } else if partition.is_in_use()
            && demand.wants_records()
            && !demand.is_closing()
            && context.poll_timer(self.fetcher.cursors[slot].backoff.until()).is_ready()
        {
            let found = brokers.topics[slot];
            let Some(socket) = brokers.socket_to(found.leader, Lane::Data) else { return };
            let generation = brokers.links[socket].connection.generation();
            self.sockets[socket].open(Peer { node: found.leader, generation });
            partition.attach(socket, brokers.topics.id(found.topic));
        }
    }

    /// Notices locks that would expire during the next job, or soon in the current one.
    pub fn check_locks(&mut self, context: &mut Context<'_>, demand: &Demand, slot: PartitionSlot) {
        let (partition, pace) = (&self.partitions[slot], &demand.pace);
        let (Some(range), Some(socket)) = (self.next_range(slot), partition.socket()) else { return };
        let until = partition.locks.until();
        let margin_ms = if demand.wants_records() { pace.needed_ms(until, self.lock_ms) } else { self.lock_ms / 8 };
        if !partition.locks.are_running()
            || self.fetcher.cursors[slot].is_waiting()
            || context.poll_timer(until.saturating_sub(margin_ms.into())).is_pending()
        {
            return;
        }
        let can_renew = context.poll_timer(until).is_pending()
            && self.sockets[socket].can_renew()
            && partition.unread.len() <= ACK_RANGES;
        // First deliveries that would outlast a lock go to other members. A paused consumer renews nothing.
        let is_working = demand.wants_records() || self.partitions.iter().any(SharePartition::is_held);
        let others = u32::try_from(range.last - range.first).unwrap_or(u32::MAX);
        let keeps = is_working && (range.is_redelivered() || !pace.outlasts(others, self.lock_ms));
        self.partitions[slot].locks.run_short(can_renew && keeps);
    }

    // Sessions

    #[inline(never)]
    pub fn count(&self) -> u32 {
        self.sockets.iter().map(|session| u32::from(session.peer().is_some())).sum()
    }

    pub fn has_request(&self, purpose: Purpose) -> bool {
        self.sockets.iter().any(|session| session.request().is_some_and(|(_, sent)| sent == purpose))
    }

    /// Whether the broker at a socket supports watches. They need ShareFetch 2, as renewals do.
    ///
    /// With ShareFetch 1, the broker could close the next session when it notices that an interrupted watch has disconnected.
    pub fn may_watch(&self, socket: SocketSlot) -> bool {
        self.sockets[socket].can_renew() && !self.lacks_watches
    }

    pub fn stop_watching(&mut self) {
        info!("the broker cannot wait for records without acquiring them, so idle_wait_ms is not used");
        self.lacks_watches = true;
    }

    /// Whether closing the socket would release records.
    #[inline(never)]
    pub fn holds_records(&self, socket: SocketSlot, now: u64) -> bool {
        self.at(socket).any(|partition| partition.holds_records(now))
    }

    /// Ends a session whose connection has closed, or that has nothing to close.
    pub fn check(&mut self, brokers: &mut Brokers<'_>, demand: &Demand, socket: SocketSlot) {
        let session = &self.sockets[socket];
        let (Some(peer), None) = (session.peer(), session.request()) else { return };
        let is_connected = brokers.links.to_node(peer.node, Lane::Data) == Some(socket)
            && brokers.links[socket].connection.generation() == peer.generation;
        if !is_connected || demand.is_closing() && !session.has_begun() {
            self.end(&mut brokers.context, socket, SESSION_LOST);
        }
    }

    /// Ends a session, and fails its acknowledgements in flight. The broker releases its records.
    pub fn end(&mut self, context: &mut Context<'_>, socket: SocketSlot, cause: Error) {
        debug!("the share session on socket {:?} ends: {}", socket, cause);
        self.wake_all();
        self.sockets[socket] = Session::NONE;
        for slot in self.partitions.all() {
            let partition = &mut self.partitions[slot];
            if partition.is_at(socket) {
                partition.settle(Err(cause));
                partition.detach();
                context.back_off(&mut self.fetcher.cursors[slot].backoff);
                context.wake();
            }
        }
    }

    /// Keeps the connection open while the session holds records. Returns whether the next job has to wait, because it
    /// would delay a renewal, or the acknowledgements of earlier jobs.
    pub fn guard(&self, brokers: &mut Brokers<'_>, demand: &Demand, socket: SocketSlot) -> bool {
        let (session, holds_records) = (&self.sockets[socket], self.holds_records(socket, brokers.context.now()));
        let link = &mut brokers.links[socket];
        let (mut has_unsent, mut renews) = (session.request().is_some() && link.connection.is_writing(), false);
        for partition in self.at(socket) {
            has_unsent |= !partition.acks.queued().is_empty();
            renews |= partition.locks.await_renewal();
            if holds_records {
                link.connection.keep_open_until(session.held_until().max(partition.locks.until()));
            }
        }
        link.pin(holds_records);
        renews || has_unsent && demand.pace.is_slow()
    }
}

fn is_at_leader(
    topics: &Topics<'_>,
    sockets: &Table<'_, SocketSlot, Session>,
    slot: PartitionSlot,
    partition: &SharePartition,
) -> bool {
    let (found, peer) = (&topics[slot], partition.socket().and_then(|socket| sockets[socket].peer()));
    peer.is_some_and(|peer| peer.node == found.leader) && topics.id(found.topic) == partition.topic_id()
}

#[cfg(test)]
mod tests {
    use super::super::locks::{Locks, State};
    use super::super::memory::Memory;
    use super::*;
    use crate::cluster::Coverage;
    use kafka_view::share::AcknowledgeType;

    const SOCKET: SocketSlot = SocketSlot::FIRST;

    /// Runs a test with one partition that has an unread record, whose lock of 1,000 ms ends at 1000.
    fn with_record(version: i16, test: impl FnOnce(&mut Sessions<'_>, PartitionSlot)) {
        let config = ShareConfig::new("bootstrap", "group", &["t"]);
        let mut memory = Memory::<_>::new(std::vec![0; config.memory_len(2, 1000)]);
        let (mut cluster, mut sessions) = memory.divide(&config, [0; 32]).unwrap();
        let topic = cluster.brokers.topics.add("t", Coverage::Chosen).unwrap();
        let slot = sessions.find_slot(&mut cluster.brokers.topics, topic, 0).unwrap();
        sessions.wake(slot);
        sessions.set_lock_ms(1000);
        sessions.sockets[SOCKET].open(Peer { node: 1, generation: 1 });
        sessions.sockets[SOCKET].set_version(version);
        let (mut room, partition) = (sessions.room(SOCKET), &mut sessions.partitions[slot]);
        partition.attach(SOCKET, Uuid::ZERO);
        partition.locks = Locks::held_until(1000);
        sessions.ranges.push(&mut partition.unread, &mut room, Run { first: 5, last: 5, delivery_count: 2 }).unwrap();
        test(&mut sessions, slot);
    }

    #[test]
    fn a_lock_is_renewed_shortly_before_its_end_if_the_broker_can_and_the_application_works() {
        for (version, wants_records, now, state) in [
            (2, true, 900, State::Held),
            (2, true, 950, State::Short),
            (2, true, 1000, State::Ending),
            (1, true, 950, State::Ending),
            (2, false, 950, State::Ending),
        ] {
            with_record(version, |sessions, slot| {
                let mut demand = Demand::new(false);
                demand.pace.hand_over(0);
                demand.set_wants_records(wants_records);
                sessions.check_locks(&mut Context::at(now), &demand, slot);
                assert_eq!(sessions.partitions[slot].locks.state(), state, "at {now}");
            });
        }
    }

    #[test]
    fn an_ended_session_fails_its_acknowledgements_and_leaves_the_unread_records() {
        with_record(2, |sessions, slot| {
            let acks = &mut sessions.partitions[slot].acks;
            acks.queue(4..=4, AcknowledgeType::ACCEPT).unwrap();
            acks.send();
            assert!(sessions.holds_records(SOCKET, 0));
            sessions.end(&mut Context::at(0), SOCKET, Error::TimedOut);
            assert_eq!(sessions.partitions[slot].acks.result(), Some(Err(Error::TimedOut)));
            assert!(sessions.count() == 0 && !sessions.holds_records(SOCKET, 0) && sessions.next_range(slot).is_some());
        });
    }
}

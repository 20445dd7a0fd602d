//! Chooses and sends the next request of a session.

use super::acks::ACK_RANGES;
use super::demand::Demand;
use super::intake::{self, Budget};
use super::locks::State;
use super::session::{Purpose, Watch};
use super::sessions::Sessions;
use super::watch::{self, NO_RECORDS};
use crate::cluster::{Brokers, Channel, Lane, Ticket};
use crate::fetched::{FETCH_PARTITION_LEN, Limits, REQUEST_LEN, Selection, signed};
use crate::slot::{PartitionSlot, SocketSlot};
use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
use kafka_view::messages::share_fetch::{
    FINAL_EPOCH, FetchPartition, FetchTopic, ForgottenTopic, ShareAcquireMode, ShareFetchRequest,
};
use kafka_view::{ApiKey, Str};

/// How long after the previous request the acknowledgements of quick jobs wait for a ShareFetch.
const LINGER_MS: u64 = 200;

/// Upper bounds for the bytes of a partition that is also forgotten, and of a range of acknowledgements.
const PARTITION_LEN: usize = 46;
const RANGE_LEN: usize = 19;

/// The bytes for a partition and its error message in a ShareAcknowledge response, which is read as a whole.
const RESULT_LEN: usize = 160;

/// The request for a full queue of one partition, which cannot be split, without client ID and group.
pub(super) const MIN_REQUEST_LEN: usize = REQUEST_LEN + PARTITION_LEN + ACK_RANGES * RANGE_LEN;

/// Sends the request that the session on a socket needs, if it needs one and has none in flight.
pub(super) fn send<'m>(
    brokers: &mut Brokers<'m>,
    sessions: &mut Sessions<'m>,
    demand: &mut Demand,
    member_id: Str<'_>,
    socket: SocketSlot,
) {
    let session = &sessions.sockets[socket];
    if session.watch().is_some() && (demand.is_closing() || has_changes(brokers, sessions, socket)) {
        brokers.links.interrupt(socket);
    }
    let (Some(peer), None) = (session.peer(), session.request()) else { return };
    let mut next = NextRequest { brokers, sessions, demand, member_id, socket };
    let Some(purpose) = next.purpose() else { return };
    if next.brokers.socket_to(peer.node, Lane::Data).is_some() {
        next.send(purpose);
    }
}

struct NextRequest<'a, 'm> {
    brokers: &'a mut Brokers<'m>,
    sessions: &'a mut Sessions<'m>,
    demand: &'a mut Demand,
    member_id: Str<'a>,
    socket: SocketSlot,
}

/// What a ShareFetch asks for.
struct Amount {
    records: u32,
    bytes: u32,
    /// Whether the broker may exceed `records` to finish a batch.
    mode: ShareAcquireMode,
}

impl NextRequest<'_, '_> {
    fn purpose(&mut self) -> Option<Purpose> {
        let is_buffer_empty = self.sessions.fetcher.field.buffer.front().is_none();
        let (brokers, sessions, demand) = (&*self.brokers, &*self.sessions, &*self.demand);
        let (mut has_acks, mut is_urgent, mut needs_fetch) =
            (false, false, sessions.sockets[self.socket].has_resting());
        let (mut has_unread, mut needs_reread, mut has_stranded) = (false, false, false);
        for slot in sessions.partitions.active() {
            let partition = &sessions.partitions[slot];
            // Records that wait for their leader do not hold up the other partitions.
            has_unread |= !partition.unread.is_empty() && is_available(brokers, sessions, slot);
            if partition.is_at(self.socket) {
                let acks = &partition.acks;
                if !acks.is_idle() {
                    return None; // until the application has taken the results
                }
                has_acks |= !acks.queued().is_empty();
                is_urgent |= acks.renews() || partition.locks.state() == State::Short || !acks.queued().has_room();
                needs_fetch |= partition.is_listed() || is_wanted(brokers, sessions, slot);
                needs_reread |= sessions.needs_reread(brokers, slot);
                has_stranded |= partition.is_listed_with_unread() && !sessions.is_at_leader(&brokers.topics, slot);
            }
        }
        let is_hungry = demand.wants_records() && is_buffer_empty && !has_unread;
        let is_between_jobs = demand.wants_records() && demand.pace.is_slow();
        let lingers_until = sessions.sockets[self.socket].sent_at() + LINGER_MS;
        if is_urgent || has_acks && demand.wants_results() {
            Some(Purpose::Acknowledge)
        } else if demand.is_closing() {
            Some(Purpose::Close)
        } else if is_hungry && needs_fetch && self.may_acquire() {
            Some(Purpose::Acquire)
        } else if has_acks
            && (is_hungry || is_between_jobs || self.brokers.context.poll_timer(lingers_until).is_ready())
        {
            Some(Purpose::Acknowledge)
        } else if is_hungry && has_stranded && sessions.room(self.socket).is_empty() {
            // Only a ShareFetch could make the broker forget the partition, and that needs room.
            Some(Purpose::Close)
        } else {
            // No lock is renewed during a reread, and whether one has to be is known only before a slow application's next job.
            let are_locks_checked = demand.wants_records() || !demand.pace.is_slow();
            let may_reread = is_buffer_empty && are_locks_checked && !sessions.has_request(Purpose::Reread);
            (needs_reread && may_reread).then_some(Purpose::Reread)
        }
    }

    fn may_acquire(&self) -> bool {
        let (sessions, socket) = (&*self.sessions, self.socket);
        let yields =
            sessions.sockets[socket].must_yield() && sessions.holds_records(socket, self.brokers.context.now());
        // If even one record from each session is too much for a lock, the sessions take turns.
        let awaits_turn =
            self.demand.pace.outlasts(sessions.count(), sessions.lock_ms()) && sessions.has_request(Purpose::Acquire);
        !(yields || awaits_turn || sessions.room(socket).is_empty())
    }

    fn send(&mut self, mut purpose: Purpose) {
        let mut selection = select(self.brokers, self.sessions, self.socket, purpose);
        if purpose == Purpose::Acquire && selection.is_partial() {
            purpose = self.in_place_of_partial(&selection);
            selection = select(self.brokers, self.sessions, self.socket, purpose);
        }
        let may_watch = purpose == Purpose::Acquire && !has_changes(self.brokers, self.sessions, self.socket);
        let watch_ms = if may_watch { watch::wait_ms(self.brokers, self.sessions, self.socket) } else { None };
        if watch_ms.is_some() {
            purpose = Purpose::Watch(Watch::Started);
        }
        let ticket = match purpose {
            Purpose::Acquire | Purpose::Watch(_) => self.share_fetch(&selection, watch_ms),
            Purpose::Acknowledge | Purpose::Close => self.share_acknowledge(&selection, purpose),
            Purpose::Reread => {
                if let Some(intake) = self.demand.intake.get_mut() {
                    intake.note_overflow();
                }
                let limits = Limits {
                    max_wait_ms: self.sessions.config().max_wait_ms,
                    idle_wait_ms: None,
                    min_bytes: 1,
                    max_bytes: self.max_bytes(),
                    max_partition_bytes: None,
                    read_committed: false,
                };
                self.sessions.fetcher.send_fetch(self.brokers, self.socket, &selection, &limits)
            }
        };
        if let Some(ticket) = ticket {
            self.sessions.sockets[self.socket].start_request(ticket, purpose);
        }
    }

    /// What to send if a ShareFetch could name only `selection` of the partitions that it has to.
    fn in_place_of_partial(&self, selection: &Selection) -> Purpose {
        let mut purpose = Purpose::Acquire;
        for slot in self.sessions.partitions.active() {
            let partition = &self.sessions.partitions[slot];
            if partition.is_at(self.socket) {
                // They might find no room, and would then have to wait for its long poll.
                if !partition.acks.queued().is_empty() {
                    return Purpose::Acknowledge;
                }
                // The broker would acquire records that the partition cannot take. A new session starts without it.
                if partition.is_listed_with_unread() && !selection.slots().contains(&slot) {
                    purpose = Purpose::Close;
                }
            }
        }
        purpose
    }

    fn max_bytes(&self) -> u32 {
        let buffer_len = signed(self.sessions.fetcher.field.buffer.capacity()).unsigned_abs();
        self.sessions.config().max_bytes.min(buffer_len).min(self.sessions.link_limit()).max(1)
    }

    fn amount(&mut self) -> Amount {
        let buffer_bytes = self.max_bytes();
        // A broker sends a whole batch, which the link may never carry. Each attempt uses up a delivery of its records.
        if self.sessions.allowance.keeps_breaking() {
            return Amount { records: 1, bytes: buffer_bytes, mode: ShareAcquireMode::RECORD_LIMIT };
        }
        let (sessions, Demand { pace, intake, .. }) = (&*self.sessions, &mut *self.demand);
        let (room, count, lock_ms) = (sessions.room(self.socket).len(), sessions.count(), sessions.lock_ms());
        let whole = intake.get_mut().filter(|_| room >= intake::MIN_ROOM).and_then(|intake| {
            if intake.looks_quick() {
                pace.raise_limit(intake::SAMPLE); // each step transfers a batch
            }
            let (time_ms, buffer_len) = ((lock_ms / 2).checked_div(count)?, sessions.fetcher.field.buffer.capacity());
            let records = intake.plan(pace.job_ms(), &Budget { time_ms, buffer_len })?;
            // Kafka divides the bytes among the partitions, and sends the torn batch at the end of each part that it
            // uses up. So the number of records should end a response first.
            let link_bytes = sessions.config().max_bytes.min(sessions.link_limit()).max(1);
            let bytes = if intake.is_wary() { buffer_bytes } else { link_bytes };
            Some(Amount { records, bytes, mode: ShareAcquireMode::BATCH_OPTIMIZED })
        });
        let most = sessions.config().record_limit().min(signed(room).unsigned_abs());
        let records = pace.acquire(self.socket, count, lock_ms, most);
        whole.unwrap_or(Amount { records, bytes: buffer_bytes, mode: ShareAcquireMode::RECORD_LIMIT })
    }

    /// Acquires records, or watches for `watch_ms`. It also acknowledges, and changes the partitions of the session.
    #[inline(never)]
    fn share_fetch(&mut self, selection: &Selection, watch_ms: Option<u32>) -> Option<Ticket> {
        let channel = Channel::open(&mut self.brokers.links, self.socket, ApiKey::SHARE_FETCH, 1..=2)?;
        let Amount { records, bytes, mode } = match watch_ms {
            Some(_) => Amount { records: 1, bytes: self.max_bytes(), mode: ShareAcquireMode::RECORD_LIMIT },
            None => self.amount(),
        };
        let (brokers, sessions, socket) = (&mut *self.brokers, &mut *self.sessions, self.socket);
        let (config, max_records) = (sessions.config(), signed(records));
        // The partitions that found no room in this request would have to wait for its long poll.
        let max_wait_ms = if selection.is_partial() { 0 } else { config.max_wait_ms };
        let mut adds_partitions = false;
        for slot in selection.slots() {
            let is_wanted = is_wanted(brokers, sessions, *slot);
            let partition = &mut sessions.partitions[*slot];
            adds_partitions |= is_wanted && !partition.is_listed();
            partition.set_listed(is_wanted);
            partition.acks.send();
        }
        let session = &mut sessions.sockets[socket];
        session.set_version(channel.version);
        session.set_growing(adds_partitions && selection.is_partial());
        session.set_awaits_batches(mode == ShareAcquireMode::BATCH_OPTIMIZED);
        let share_session_epoch = session.next_epoch(brokers.context.now());
        let (names, states) = (&brokers.topics, &sessions.partitions);
        let is_leaving = |slot| !states[slot].is_listed() && selection.slots().contains(&slot);
        let leaving =
            Selection::among(names, states.active(), sessions.fetcher.budget(), &|slot| is_leaving(slot).into());
        // Each partition has its own entry, because two of one topic differ in their ID while the topic is being replaced.
        let (mut partitions, mut topics) =
            (Selection::room::<FetchPartition<'_>>(), Selection::room::<FetchTopic<'_>>());
        let topics = selection.singly(
            (&mut partitions, &mut topics),
            |entry, slot| {
                (entry.partition_index, entry.acknowledgement_batches) =
                    (names[slot].index, states[slot].acks.sent().into())
            },
            |entry, slot, one| (entry.topic_id, entry.partitions) = (states[slot].topic_id(), one.into()),
        );
        let (mut indexes, mut forgotten) = (Selection::room::<i32>(), Selection::room::<ForgottenTopic<'_>>());
        let forgotten = leaving.singly(
            (&mut indexes, &mut forgotten),
            |index, slot| *index = names[slot].index,
            |entry, slot, one| (entry.topic_id, entry.partitions) = (states[slot].topic_id(), one.into()),
        );
        let request = ShareFetchRequest {
            group_id: Some(config.group.into()),
            member_id: Some(self.member_id),
            share_session_epoch,
            max_wait_ms: signed(watch_ms.unwrap_or(max_wait_ms)),
            min_bytes: 1,
            max_bytes: signed(bytes),
            max_records: if watch_ms.is_some() { NO_RECORDS } else { max_records },
            batch_size: max_records,
            share_acquire_mode: mode.0,
            topics: topics.into(),
            forgotten_topics_data: forgotten.into(),
            ..Default::default()
        };
        let ticket = channel.send(&mut brokers.links, &request, max_wait_ms)?;
        if watch_ms.is_some() {
            ticket.mark_idle(&mut brokers.links);
        }
        Some(ticket)
    }

    /// Acknowledges, renews the locks of unread records, or closes the session.
    #[inline(never)]
    fn share_acknowledge(&mut self, selection: &Selection, purpose: Purpose) -> Option<Ticket> {
        let (brokers, sessions) = (&mut *self.brokers, &mut *self.sessions);
        let channel = Channel::open(&mut brokers.links, self.socket, ApiKey::SHARE_ACKNOWLEDGE, 1..=2)?;
        let (renewed_until, group) = (brokers.context.after(sessions.lock_ms()), sessions.config().group);
        let (session, mut is_renew_ack) = (&mut sessions.sockets[self.socket], false);
        for slot in selection.slots() {
            let partition = &mut sessions.partitions[*slot];
            if partition.acks.renews() {
                is_renew_ack = true;
                session.renew_held(renewed_until);
            }
            partition.acks.send();
            if partition.acks.is_idle() {
                is_renew_ack = true;
                sessions
                    .ranges
                    .iter(&partition.unread)
                    .for_each(|range| partition.acks.send_renewal(range.first..=range.last));
                partition.locks.start_renewal(renewed_until);
            }
        }
        let (epoch, names, states) = (session.next_epoch(brokers.context.now()), &brokers.topics, &sessions.partitions);
        let (mut partitions, mut topics) =
            (Selection::room::<AcknowledgePartition<'_>>(), Selection::room::<AcknowledgeTopic<'_>>());
        let topics = selection.singly(
            (&mut partitions, &mut topics),
            |entry, slot| {
                (entry.partition_index, entry.acknowledgement_batches) =
                    (names[slot].index, states[slot].acks.sent().into())
            },
            |entry, slot, one| (entry.topic_id, entry.partitions) = (states[slot].topic_id(), one.into()),
        );
        let request = ShareAcknowledgeRequest {
            group_id: Some(group.into()),
            member_id: Some(self.member_id),
            share_session_epoch: if purpose == Purpose::Close { FINAL_EPOCH } else { epoch },
            is_renew_ack,
            topics: topics.into(),
            ..Default::default()
        };
        channel.send(&mut brokers.links, &request, 0)
    }
}

/// The partitions that a request has to name.
fn select(brokers: &Brokers<'_>, sessions: &Sessions<'_>, socket: SocketSlot, purpose: Purpose) -> Selection {
    Selection::among(&brokers.topics, sessions.partitions.active(), sessions.fetcher.budget(), &|slot| {
        let partition = &sessions.partitions[slot];
        match (purpose, partition.acks.queued().len()) {
            _ if !partition.is_at(socket) => 0,
            (Purpose::Reread, _) if sessions.needs_reread(brokers, slot) => FETCH_PARTITION_LEN,
            (Purpose::Acknowledge, 0) if partition.locks.state() == State::Short => {
                RESULT_LEN + RANGE_LEN * partition.unread.len()
            }
            (Purpose::Acknowledge, ranges @ 1..) => RESULT_LEN + RANGE_LEN * ranges,
            (Purpose::Acquire, ranges) if ranges > 0 || partition.is_listed() != is_wanted(brokers, sessions, slot) => {
                PARTITION_LEN + RANGE_LEN * ranges
            }
            _ => 0,
        }
    })
}

/// Whether the session has acknowledgements to send, or its partitions have changed.
#[inline(never)]
fn has_changes(brokers: &Brokers<'_>, sessions: &Sessions<'_>, socket: SocketSlot) -> bool {
    sessions.partitions.active().any(|slot| {
        let partition = &sessions.partitions[slot];
        partition.is_at(socket)
            && (!partition.acks.queued().is_empty() || partition.is_listed() != is_wanted(brokers, sessions, slot))
    })
}

/// Whether the partition is at its leader, and not backing off.
fn is_available(brokers: &Brokers<'_>, sessions: &Sessions<'_>, slot: PartitionSlot) -> bool {
    sessions.fetcher.cursors[slot].backoff.until() <= brokers.context.now()
        && sessions.is_at_leader(&brokers.topics, slot)
}

/// Whether the session should fetch the partition. One that backs off is left out, or its error would end each long poll.
fn is_wanted(brokers: &Brokers<'_>, sessions: &Sessions<'_>, slot: PartitionSlot) -> bool {
    sessions.partitions[slot].is_assigned() && is_available(brokers, sessions, slot)
}

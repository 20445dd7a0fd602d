//! Chooses and sends the next request of a session.

use super::state::{ACK_RANGES, Locks, Purpose, ShareConsumer};
use crate::cluster::{Lane, Ticket};
use crate::fetched::{FETCH_PARTITION_LEN, Limits, REQUEST_LEN, Selection, signed};
use kafka_view::ApiKey;
use kafka_view::messages::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest};
use kafka_view::messages::share_fetch::{
    FINAL_EPOCH, FetchPartition, FetchTopic, ForgottenTopic, ShareAcquireMode, ShareFetchRequest,
};

/// How long after the previous request the acknowledgements of quick jobs wait for a ShareFetch.
const LINGER_MS: u64 = 200;

/// Upper bounds for the bytes of a partition that is also forgotten, and of a range of acknowledgements.
const PARTITION_LEN: usize = 46;
const RANGE_LEN: usize = 19;

/// The bytes for a partition and its error message in a ShareAcknowledge response, which is read as a whole.
const RESULT_LEN: usize = 160;

/// The request for a full queue of one partition, which cannot be split, without client ID and group.
pub(super) const MIN_REQUEST_LEN: usize = REQUEST_LEN + PARTITION_LEN + ACK_RANGES * RANGE_LEN;

impl ShareConsumer<'_> {
    #[inline(never)]
    pub(super) fn send_request(&mut self, socket: usize) -> Option<()> {
        let (node, _) = self.sessions.get(socket).filter(|session| session.request.is_none())?.peer?;
        let mut purpose = self.next_purpose(socket)?;
        self.fetcher.cluster.socket_to(node, Lane::Data)?;
        let mut selection = self.select(socket, purpose);
        // Acknowledgements that find no room in a ShareFetch would have to wait for its long poll.
        if purpose == Purpose::Acquire && selection.is_partial {
            let acknowledging = self.select(socket, Purpose::Acknowledge);
            if !acknowledging.slots().is_empty() {
                (purpose, selection) = (Purpose::Acknowledge, acknowledging);
            }
        }
        let ticket = match purpose {
            Purpose::Acquire => self.send_share_fetch(socket, &selection),
            Purpose::Acknowledge | Purpose::Close => self.send_share_acknowledge(socket, &selection, purpose),
            Purpose::Reread => {
                let limits = Limits {
                    max_wait_ms: self.config.max_wait_ms,
                    min_bytes: 1,
                    max_bytes: self.max_bytes(),
                    max_partition_bytes: None,
                    read_committed: false,
                };
                self.fetcher.send_fetch(socket, &selection, &limits)
            }
        };
        self.sessions.get_mut(socket)?.request = Some((ticket?, purpose));
        Some(())
    }

    fn next_purpose(&mut self, socket: usize) -> Option<Purpose> {
        let is_buffer_empty = self.fetcher.field.buffer.front().is_none();
        let (mut has_acks, mut is_urgent, mut needs_fetch) = (false, false, false);
        let (mut has_unread, mut needs_reread) = (false, false);
        for (slot, partition) in self.used().iter().enumerate() {
            // Records that wait for their leader do not hold up the other partitions.
            has_unread |= !partition.unread.is_empty() && self.is_available(slot);
            if partition.socket == Some(socket) {
                if !partition.sent.is_empty() {
                    return None; // until the application has taken the results
                }
                has_acks |= !partition.queued.is_empty();
                is_urgent |= partition.renews || partition.locks == Locks::Short || !partition.queued.has_room();
                needs_fetch |= partition.is_in_session || self.is_wanted(slot);
                needs_reread |= self.needs_reread(slot);
            }
        }
        let session = self.sessions.get(socket)?;
        let is_hungry = self.wants_records && is_buffer_empty && !has_unread;
        let is_between_jobs = self.wants_records && self.pace.is_slow();
        if is_urgent || has_acks && (self.is_flushing || self.is_closing) {
            Some(Purpose::Acknowledge)
        } else if self.is_closing {
            Some(Purpose::Close)
        } else if is_hungry && needs_fetch && self.may_acquire(socket) {
            Some(Purpose::Acquire)
        } else if has_acks && (is_hungry || is_between_jobs || self.fetcher.cluster.is_due(session.sent_at + LINGER_MS))
        {
            Some(Purpose::Acknowledge)
        } else {
            (needs_reread && is_buffer_empty && !self.has_request(Purpose::Reread)).then_some(Purpose::Reread)
        }
    }

    /// The partitions that a request has to name.
    #[inline(never)]
    fn select(&self, socket: usize, purpose: Purpose) -> Selection {
        self.fetcher.select(0, &|slot, _| match self.partitions.get(slot) {
            Some(partition) if partition.socket == Some(socket) => match (purpose, partition.queued.len()) {
                (Purpose::Reread, _) if self.needs_reread(slot) => FETCH_PARTITION_LEN,
                (Purpose::Acknowledge, 0) if partition.locks == Locks::Short => {
                    RESULT_LEN + RANGE_LEN * partition.unread.len()
                }
                (Purpose::Acknowledge, ranges @ 1..) => RESULT_LEN + RANGE_LEN * ranges,
                (Purpose::Acquire, ranges) if ranges > 0 || partition.is_in_session != self.is_wanted(slot) => {
                    PARTITION_LEN + RANGE_LEN * ranges
                }
                _ => 0,
            },
            _ => 0,
        })
    }

    fn may_acquire(&self, socket: usize) -> bool {
        let must_yield = self.sessions.get(socket).is_some_and(|session| session.must_yield);
        // If even one record from each session is too much for a lock, the sessions take turns.
        let awaits_turn = self.pace.outlasts(self.session_count(), self.lock_ms) && self.has_request(Purpose::Acquire);
        !(must_yield && self.holds_records(socket) || awaits_turn || self.free_ranges(socket).is_empty())
    }

    #[inline(never)]
    fn session_count(&self) -> u32 {
        self.sessions.iter().fold(0, |count, session| count + u32::from(session.peer.is_some()))
    }

    #[inline(never)]
    fn has_request(&self, purpose: Purpose) -> bool {
        self.sessions.iter().any(|session| session.request.is_some_and(|(_, sent)| sent == purpose))
    }

    /// Whether the partition is at its leader, and not backing off.
    #[inline(never)]
    fn is_available(&self, slot: usize) -> bool {
        self.fetcher.cursors.get(slot).is_some_and(|cursor| cursor.backoff.until <= self.fetcher.cluster.now())
            && self.is_at_leader(slot)
    }

    /// Whether the session should fetch the partition. One that backs off is left out, or its error would end each long poll.
    #[inline(never)]
    fn is_wanted(&self, slot: usize) -> bool {
        self.partitions.get(slot).is_some_and(|partition| partition.is_assigned) && self.is_available(slot)
    }

    #[inline(never)]
    pub(super) fn needs_reread(&self, slot: usize) -> bool {
        let (Some(range), Some(cursor)) = (self.next_range(slot), self.fetcher.cursors.get(slot)) else { return false };
        cursor.progress.offset == range.first.get()
            && cursor.is_free(self.fetcher.cluster.now())
            && self.is_at_leader(slot)
    }

    fn max_bytes(&self) -> u32 {
        self.config.max_bytes.min(signed(self.fetcher.field.buffer.capacity()).unsigned_abs()).max(1)
    }

    /// Acquires records. It also acknowledges, and changes the partitions of the session.
    #[inline(never)]
    fn send_share_fetch(&mut self, socket: usize, selection: &Selection) -> Option<Ticket> {
        let version = self.fetcher.cluster.version(socket, ApiKey::SHARE_FETCH, 1..=2)?;
        for slot in selection.slots() {
            let is_wanted = self.is_wanted(*slot);
            let partition = self.partitions.get_mut(*slot)?;
            partition.is_in_session = is_wanted;
            partition.send_queued();
        }
        let most = self.config.max_records.min(signed(self.free_ranges(socket).len()).unsigned_abs());
        let max_records = signed(self.pace.acquire(socket, self.session_count(), self.lock_ms, most));
        let session = self.sessions.get_mut(socket)?;
        session.can_renew = version >= 2;
        let share_session_epoch = session.next_epoch(self.fetcher.cluster.now());
        let leaving =
            self.fetcher.select(0, &|slot, _| usize::from(selection.slots().contains(&slot) && !self.is_wanted(slot)));
        let (names, states) = (&self.fetcher.cluster.topics, &*self.partitions);
        let (mut partitions, mut topics) =
            (Selection::room::<FetchPartition<'_>>(), Selection::room::<FetchTopic<'_>>());
        let (mut indexes, mut forgotten) = (Selection::room::<i32>(), Selection::room::<ForgottenTopic<'_>>());
        // Each partition has its own entry, because two of one topic differ in their ID while the topic is being replaced.
        for ((slot, entry), topic) in selection.slots().iter().zip(&mut partitions).zip(&mut topics) {
            let state = states.get(*slot)?;
            (entry.partition_index, entry.acknowledgement_batches) =
                (names.partitions().get(*slot)?.index, (&state.sent).into());
            (topic.topic_id, topic.partitions) = (state.topic_id, core::slice::from_ref(&*entry).into());
        }
        for ((slot, index), topic) in leaving.slots().iter().zip(&mut indexes).zip(&mut forgotten) {
            *index = names.partitions().get(*slot)?.index;
            (topic.topic_id, topic.partitions) = (states.get(*slot)?.topic_id, core::slice::from_ref(&*index).into());
        }
        let request = ShareFetchRequest {
            group_id: Some(self.config.group.into()),
            member_id: Some(self.member.id.as_slice().into()),
            share_session_epoch,
            max_wait_ms: signed(self.config.max_wait_ms),
            min_bytes: 1,
            max_bytes: signed(self.max_bytes()),
            max_records,
            batch_size: max_records,
            share_acquire_mode: ShareAcquireMode::RECORD_LIMIT.0,
            topics: topics.get(..selection.slots().len())?.into(),
            forgotten_topics_data: forgotten.get(..leaving.slots().len())?.into(),
            ..Default::default()
        };
        self.fetcher.cluster.send(socket, &request, version, self.config.max_wait_ms)
    }

    /// Acknowledges, renews the locks of unread records, or closes the session.
    #[inline(never)]
    fn send_share_acknowledge(&mut self, socket: usize, selection: &Selection, purpose: Purpose) -> Option<Ticket> {
        let version = self.fetcher.cluster.version(socket, ApiKey::SHARE_ACKNOWLEDGE, 1..=2)?;
        let (now, mut is_renew_ack) = (self.fetcher.cluster.now(), false);
        for slot in selection.slots() {
            let partition = self.partitions.get_mut(*slot)?;
            if partition.renews {
                (is_renew_ack, self.sessions.get_mut(socket)?.held_until) = (true, now + u64::from(self.lock_ms));
            }
            partition.send_queued();
            if partition.sent.is_empty() {
                is_renew_ack = true;
                self.renew_unread(*slot);
            }
        }
        let epoch = self.sessions.get_mut(socket)?.next_epoch(now);
        let (mut partitions, mut topics) =
            (Selection::room::<AcknowledgePartition<'_>>(), Selection::room::<AcknowledgeTopic<'_>>());
        for ((slot, entry), topic) in selection.slots().iter().zip(&mut partitions).zip(&mut topics) {
            let state = self.partitions.get(*slot)?;
            (entry.partition_index, entry.acknowledgement_batches) =
                (self.fetcher.cluster.topics.partitions().get(*slot)?.index, (&state.sent).into());
            (topic.topic_id, topic.partitions) = (state.topic_id, core::slice::from_ref(&*entry).into());
        }
        let request = ShareAcknowledgeRequest {
            group_id: Some(self.config.group.into()),
            member_id: Some(self.member.id.as_slice().into()),
            share_session_epoch: if purpose == Purpose::Close { FINAL_EPOCH } else { epoch },
            is_renew_ack,
            topics: topics.get(..selection.slots().len())?.into(),
            ..Default::default()
        };
        self.fetcher.cluster.send(socket, &request, version, 0)
    }
}

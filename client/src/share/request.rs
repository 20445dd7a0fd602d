//! Chooses and sends the next request of a session. ShareFetch also acknowledges and closes, which saves ShareAcknowledge's code.

use super::state::{ACK_RANGES, Purpose, ShareConsumer};
use crate::cluster::{Lane, Ticket};
use crate::fetched::{FETCH_PARTITION_LEN, Limits, REQUEST_LEN, Selection, signed};
use kafka_view::ApiKey;
use kafka_view::messages::share_fetch::{
    FINAL_EPOCH, FetchPartition, FetchTopic, ForgottenTopic, ShareAcquireMode, ShareFetchRequest,
};

/// How long after the previous ShareFetch acknowledgements wait for the next one.
const LINGER_MS: u64 = 200;

/// Upper bounds for the bytes of a partition that is also forgotten, and of a range of acknowledgements.
const PARTITION_LEN: usize = 46;
const RANGE_LEN: usize = 19;

/// The request for a full queue of one partition, which cannot be split, without client ID and group.
pub(super) const MIN_REQUEST_LEN: usize = REQUEST_LEN + PARTITION_LEN + ACK_RANGES * RANGE_LEN;

impl ShareConsumer<'_> {
    #[inline(never)]
    pub(super) fn send_request(&mut self, socket: usize) -> Option<()> {
        let (node, _) = self.sessions.get(socket).filter(|session| session.request.is_none())?.peer?;
        let mut purpose = self.next_purpose(socket)?;
        self.fetcher.cluster.socket_to(node, Lane::Data)?;
        let selection = self.fetcher.select(0, &|slot, _| match self.partitions.get(slot) {
            Some(partition) if partition.socket == Some(socket) => match purpose {
                Purpose::Reread if self.needs_reread(slot) => FETCH_PARTITION_LEN,
                Purpose::Reread | Purpose::Close => 0,
                _ if partition.queued.is_empty() && partition.is_in_session == self.is_wanted(slot) => 0,
                _ => PARTITION_LEN + RANGE_LEN * partition.queued.len(),
            },
            _ => 0,
        });
        if purpose == Purpose::Acquire && (selection.is_partial || self.awaits_turn()) {
            selection.slots().first()?;
            purpose = Purpose::Update;
        }
        if purpose == Purpose::Acquire {
            self.pace.acquire(socket);
        }
        let ticket = if purpose == Purpose::Reread {
            let max_wait_ms = self.config.max_wait_ms;
            let limits = Limits {
                max_wait_ms,
                min_bytes: 1,
                max_bytes: self.max_bytes(),
                max_partition_bytes: None,
                read_committed: false,
            };
            self.fetcher.send_fetch(socket, &selection, &limits)
        } else {
            self.send_share_fetch(socket, &selection, purpose)
        };
        self.sessions.get_mut(socket)?.request = Some((ticket?, purpose));
        Some(())
    }

    /// Whether the application is so slow that only one session may acquire at a time, and another one does.
    fn awaits_turn(&self) -> bool {
        self.pace.needs_turns(self.sessions.iter().filter(|session| session.peer.is_some()).count(), self.lock_ms)
            && self.sessions.iter().any(|session| matches!(session.request, Some((_, Purpose::Acquire))))
    }

    fn next_purpose(&mut self, socket: usize) -> Option<Purpose> {
        let is_buffer_empty = self.fetcher.field.buffer.front().is_none();
        let (mut has_acks, mut is_urgent, mut has_wanted, mut has_unwanted) = (false, false, false, false);
        let (mut has_unread, mut needs_reread) = (false, false);
        for (slot, partition) in self.used().iter().enumerate() {
            has_unread |= !partition.unread.is_empty();
            if partition.socket == Some(socket) {
                if !partition.sent.is_empty() {
                    return None; // until the application has taken the results
                }
                let is_wanted = self.is_wanted(slot);
                has_acks |= !partition.queued.is_empty();
                is_urgent |= partition.renews || !partition.queued.has_room();
                has_wanted |= is_wanted;
                has_unwanted |= partition.is_in_session && !is_wanted;
                needs_reread |= self.needs_reread(slot);
            }
        }
        let session = self.sessions.get(socket)?;
        let is_hungry = self.wants_records && is_buffer_empty && !has_unread;
        let is_rereading = self.sessions.iter().any(|session| matches!(session.request, Some((_, Purpose::Reread))));
        if is_urgent || has_acks && (self.is_flushing || self.is_closing) {
            Some(Purpose::Update)
        } else if self.is_closing {
            Some(Purpose::Close)
        } else if is_hungry && has_wanted && !has_unwanted && !(session.must_yield && self.holds_records(socket)) {
            Some(Purpose::Acquire)
        } else if has_unwanted || has_acks && (is_hungry || self.fetcher.cluster.is_due(session.sent_at + LINGER_MS)) {
            Some(Purpose::Update)
        } else {
            (needs_reread && is_buffer_empty && !is_rereading).then_some(Purpose::Reread)
        }
    }

    /// Whether the session should fetch the partition. One that backs off is left out, or its error would end each long poll.
    #[inline(never)]
    fn is_wanted(&self, slot: usize) -> bool {
        self.partitions.get(slot).is_some_and(|partition| partition.is_assigned)
            && self.fetcher.cursors.get(slot).is_some_and(|cursor| cursor.backoff.until <= self.fetcher.cluster.now())
            && self.is_at_leader(slot)
    }

    #[inline(never)]
    fn needs_reread(&self, slot: usize) -> bool {
        let (Some(range), Some(cursor)) = (self.next_range(slot), self.fetcher.cursors.get(slot)) else { return false };
        cursor.progress.offset == range.first.get()
            && cursor.is_free(self.fetcher.cluster.now())
            && self.is_at_leader(slot)
    }

    fn max_bytes(&self) -> u32 {
        self.config.max_bytes.min(signed(self.fetcher.field.buffer.capacity()).unsigned_abs()).max(1)
    }

    #[inline(never)]
    fn send_share_fetch(&mut self, socket: usize, selection: &Selection, purpose: Purpose) -> Option<Ticket> {
        let version = self.fetcher.cluster.version(socket, ApiKey::SHARE_FETCH, 1..=2)?;
        let mut is_renew_ack = false;
        for slot in selection.slots() {
            let is_wanted = self.is_wanted(*slot);
            let partition = self.partitions.get_mut(*slot)?;
            is_renew_ack |= partition.renews;
            partition.is_in_session = is_wanted;
            partition.send_queued();
        }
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
        let limit = |value| if purpose == Purpose::Acquire { value } else { 0 };
        let (max_wait_ms, max_records, max_bytes) =
            (limit(self.config.max_wait_ms), signed(limit(self.pace.record_limit)), limit(self.max_bytes()));
        let session = self.sessions.get_mut(socket)?;
        let request = ShareFetchRequest {
            group_id: Some(self.config.group.into()),
            member_id: Some(self.member.id.as_slice().into()),
            share_session_epoch: if purpose == Purpose::Close { FINAL_EPOCH } else { session.epoch },
            max_wait_ms: signed(max_wait_ms),
            min_bytes: signed(limit(1)),
            max_bytes: signed(max_bytes),
            max_records,
            batch_size: max_records,
            share_acquire_mode: ShareAcquireMode::RECORD_LIMIT.0,
            is_renew_ack,
            topics: topics.get(..selection.slots().len())?.into(),
            forgotten_topics_data: forgotten.get(..leaving.slots().len())?.into(),
            ..Default::default()
        };
        if is_renew_ack {
            session.held_until = self.fetcher.cluster.now() + u64::from(self.lock_ms);
        }
        // After the largest epoch comes 1, because 0 opens a session.
        (session.epoch, session.version, session.sent_at) =
            (session.epoch.checked_add(1).unwrap_or(1), version, self.fetcher.cluster.now());
        self.fetcher.cluster.send(socket, &request, version, max_wait_ms)
    }
}

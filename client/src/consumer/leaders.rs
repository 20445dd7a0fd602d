//! A round of the consumer, and its requests to leaders: ListOffsets and Fetch, one at a time per socket.

use super::config::Start;
use super::state::{Assigned, Consumer};
use crate::cluster::{Lane, Partition, Ticket};
use crate::error::Error;
use crate::fetched::{FETCH_PARTITION_LEN, Limits, Problem, Selection};
use crate::machine::{Machine, Socket};
use crate::time::Time;
use kafka_view::messages::list_offsets::{
    EARLIEST, LATEST, ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use kafka_view::{ApiKey, ErrorCode};

/// The longest poll while other partitions wait for the same socket.
const SHARED_WAIT_MS: u32 = 50;

/// After this many refreshes, which include the bootstrap list, a committed leader epoch is reported as unknown.
const REFRESHES_PER_REPORT: u32 = 32;

impl<'m> Machine<'m> for Consumer<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.fetcher.begin(now, true);
        self.check_topic_ids();
        self.assign_new_partitions();
        self.read_group();
        self.ask_group();
        for socket in 0..self.requests.len() {
            self.read_leader(socket);
        }
        for slot in 0..self.len() {
            self.check_leader_epoch(slot);
        }
        self.commit_starts();
        if self.wants_records && self.fetcher.field.buffer.front().is_none() {
            self.find_error();
        }
        for api in [ApiKey::LIST_OFFSETS, ApiKey::FETCH] {
            for slot in 0..self.len() {
                self.ask_leader(slot, api);
            }
        }
        self.fetcher.cluster.end()
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.fetcher.cluster.socket(index)
    }
}

impl Consumer<'_> {
    /// The request that a partition is ready for.
    #[inline(never)]
    fn next_request(&self, slot: usize) -> Option<ApiKey> {
        let (partition, cursor, now) =
            (self.partitions.get(slot)?, self.fetcher.cursors.get(slot)?, self.fetcher.cluster.now());
        if partition.timestamp().is_some() {
            return (cursor.socket.is_none() && cursor.backoff.until <= now).then_some(ApiKey::LIST_OFFSETS);
        }
        let is_read = self.wants_records && partition.start.is_none() && !partition.is_paused && !partition.is_orphaned;
        (is_read && cursor.is_free(now)).then_some(ApiKey::FETCH)
    }

    /// Backs off while the metadata is older than the committed offset, which a former leader would find out of range.
    fn check_leader_epoch(&mut self, slot: usize) -> Option<()> {
        const CODE: ErrorCode = ErrorCode::UNKNOWN_LEADER_EPOCH;
        self.next_request(slot).filter(|next| *next == ApiKey::FETCH)?;
        let known = self.fetcher.cluster.topics.partitions().get(slot)?.leader_epoch;
        let (partition, cursor) = (self.partitions.get_mut(slot)?, self.fetcher.cursors.get_mut(slot)?);
        if known >= partition.min_leader_epoch {
            partition.min_leader_epoch = -1;
        } else if known >= 0 {
            cursor.refused(&mut self.fetcher.cluster, ApiKey::FETCH, CODE);
            // The offset may come from another topic or cluster, so that no leader will ever reach its epoch.
            if cursor.backoff.failures % REFRESHES_PER_REPORT == 0 {
                cursor.problem = Some(Problem::Refused(CODE));
            }
        }
        Some(())
    }

    /// If a partition is ready for `api`, sends it for all such partitions of its leader.
    #[inline(never)]
    fn ask_leader(&mut self, slot: usize, api: ApiKey) -> Option<()> {
        self.next_request(slot).filter(|next| *next == api)?;
        let cursor = self.fetcher.cursors.get(slot)?;
        // Fetching ahead at the end of the log would put a long poll in the way of the next commit.
        if api == ApiKey::FETCH && cursor.progress.offset >= cursor.end && self.fetcher.field.buffer.front().is_some() {
            return None;
        }
        let leader = self.fetcher.cluster.topics.partitions().get(slot)?.leader;
        let socket = self.fetcher.cluster.socket_to(leader, Lane::Data)?;
        if self.requests.get(socket)?.is_some() {
            return None;
        }
        let cost = |slot, found: &Partition| {
            if found.leader == leader && self.next_request(slot) == Some(api) { FETCH_PARTITION_LEN } else { 0 }
        };
        // Only the first partition with records gets a batch above the limits, so each takes its turn at the front.
        let (mut first, mut longest) = (slot, 0);
        for (slot, found) in self.fetcher.cluster.topics.partitions().iter().enumerate() {
            let waited = self.turn.wrapping_sub(self.partitions.get(slot)?.turn);
            if waited > longest && cost(slot, found) > 0 {
                (first, longest) = (slot, waited);
            }
        }
        let selection = self.fetcher.select(first, &cost);
        let ticket = match api {
            ApiKey::FETCH => self.fetch(socket, &selection),
            _ => self.list_offsets(socket, &selection),
        };
        *self.requests.get_mut(socket)? = Some((ticket?, api));
        Some(())
    }

    fn fetch(&mut self, socket: usize, selection: &Selection) -> Option<Ticket> {
        self.turn = self.turn.wrapping_add(1);
        // Partitions at their end give up their turn, so that those that were left out come next.
        let mut has_led = false;
        for slot in selection.slots() {
            let cursor = self.fetcher.cursors.get(*slot)?;
            if cursor.progress.offset >= cursor.end || !core::mem::replace(&mut has_led, true) {
                self.partitions.get_mut(*slot)?.turn = self.turn;
            }
        }
        let config = self.config;
        let limits = Limits {
            max_wait_ms: config.max_wait_ms.min(if selection.is_partial { SHARED_WAIT_MS } else { u32::MAX }),
            min_bytes: config.min_bytes,
            max_bytes: config.max_bytes.max(1),
            max_partition_bytes: config.max_partition_bytes,
            read_committed: config.read_committed,
        };
        self.fetcher.send_fetch(socket, selection, &limits)
    }

    #[inline(never)]
    fn list_offsets(&mut self, socket: usize, selection: &Selection) -> Option<Ticket> {
        let version = self.fetcher.cluster.version(socket, ApiKey::LIST_OFFSETS, 2..=7)?;
        let (connection, names) = self.fetcher.cluster.connection_and_topics(socket)?;
        let (mut partitions, mut topics) =
            (Selection::room::<ListOffsetsPartition<'_>>(), Selection::room::<ListOffsetsTopic<'_>>());
        let topics = selection.group(
            names,
            (&mut partitions, &mut topics),
            |entry, slot, found| {
                let partition = self.partitions.get_mut(slot)?;
                (entry.partition_index, entry.current_leader_epoch) = (found.index, found.leader_epoch);
                (entry.timestamp, partition.is_listing_start) =
                    (partition.timestamp()?, partition.start_timestamp().is_some());
                Some(())
            },
            |entry, _, found, run| {
                (entry.name, entry.partitions) = (names.name(found.topic).into(), run.into());
                Some(())
            },
        )?;
        let isolation_level = self.config.read_committed.into();
        let request =
            ListOffsetsRequest { replica_id: -1, isolation_level, topics: topics.into(), ..Default::default() };
        let sent = connection.send(&request, version, 0);
        self.fetcher.await_answers(socket, selection, sent)
    }

    #[inline(never)]
    fn read_leader(&mut self, socket: usize) -> Option<()> {
        let (ticket, api) = (*self.requests.get(socket)?)?;
        if api == ApiKey::FETCH {
            let can_wait = self.wants_records || self.query.is_none() && !self.may_block_commit();
            let aborted = self.config.read_committed.then_some(&mut self.aborted);
            self.fetcher.read_fetch(ticket, aborted, can_wait).then_some(())?;
        } else {
            for answer in self.read_answers(ticket, api)?.as_slice() {
                self.offset_listed(socket, answer.slot, answer.code, answer.position.0);
            }
            self.fetcher.finish(ticket);
        }
        self.requests.get_mut(socket)?.take().map(drop)
    }

    /// Whether an unread Fetch response can keep a commit from finishing.
    fn may_block_commit(&self) -> bool {
        let has_own_socket = |(ticket, _): (Ticket, _)| matches!(self.requests.get(ticket.socket), Some(None));
        self.awaits_starts() || self.is_committing() && !self.group_request.is_some_and(has_own_socket)
    }

    fn offset_listed(&mut self, socket: usize, slot: usize, code: ErrorCode, offset: i64) -> Option<()> {
        let cursor = self.fetcher.cursors.get_mut(slot).filter(|cursor| cursor.socket == Some(socket))?;
        let partition = self.partitions.get_mut(slot)?;
        if !code.is_ok() {
            if cursor.refused(&mut self.fetcher.cluster, ApiKey::LIST_OFFSETS, code) {
                let failure = Err(Error::Broker(ApiKey::LIST_OFFSETS, code));
                if core::mem::take(&mut partition.needs_end) {
                    self.query = self.query.map(|_| failure);
                }
                if core::mem::take(&mut partition.commits_start) {
                    self.commit = Some(failure);
                }
            }
        } else if offset < 0 {
            if let Some(Start::Timestamp(_)) = partition.start {
                self.restart(slot, Start::Latest);
            }
        } else if partition.is_listing_start {
            self.move_to(slot, offset, -1);
        } else {
            (cursor.socket, cursor.end, partition.needs_end) = (None, offset, false);
        }
        Some(())
    }
}

impl Assigned {
    /// What to ask ListOffsets for.
    fn timestamp(&self) -> Option<i64> {
        // The end comes after the committed offset, so that the lag is not too small.
        self.start_timestamp().or((self.is_used() && self.needs_end && !self.needs_committed).then_some(LATEST))
    }

    fn start_timestamp(&self) -> Option<i64> {
        match self.start? {
            Start::Earliest => Some(EARLIEST),
            Start::Latest => Some(LATEST),
            Start::Timestamp(timestamp) => Some(timestamp),
            Start::Committed | Start::Offset(_) => None,
        }
    }
}

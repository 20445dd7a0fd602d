//! Requests to the group's coordinator: OffsetCommit and OffsetFetch, one at a time, so that commits stay in order.

use super::config::Start;
use super::state::{Assigned, Consumer, Position};
use crate::cluster::{Backoff, Ticket};
use crate::error::{Error, Invalid};
use crate::fetched::{Problem, Selection};
use kafka_view::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_view::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use kafka_view::{ApiKey, ErrorCode};

/// The bytes of a partition in either direction, with some room for the metadata that other clients commit.
const PARTITION_LEN: usize = 64;

/// What a broker says about a commit for an earlier topic of the same name.
pub(super) const TOPIC_RECREATED: Error = Error::Broker(ApiKey::OFFSET_COMMIT, ErrorCode::UNKNOWN_TOPIC_ID);

impl Consumer<'_> {
    /// Starts to commit the positions, which are past every record that was handed over. It replaces an unfinished commit.
    ///
    /// Between assigning and the next poll, it also looks up and commits each [`Start`] other than `Committed`. Later it
    /// leaves out partitions that still have no position. It always leaves out paused ones whose position is committed.
    ///
    /// # Errors
    ///
    /// The configuration has no group.
    pub fn commit(&mut self) -> Result<(), Error> {
        self.config.group.ok_or(Invalid::Group)?;
        self.settle_positions();
        (self.commit, self.wants_records) = (Some(Ok(())), false);
        let len = self.len();
        let is_awaited =
            |start| self.has_new_start && !matches!(start, None | Some(Start::Committed | Assigned::NO_START));
        for whole in self.topics.iter_mut() {
            whole.commits_start = whole.count == 0 && is_awaited(whole.start);
        }
        for partition in self.partitions.iter_mut().take(len) {
            partition.commits_start = is_awaited(partition.start);
        }
        for partition in self.partitions.iter_mut().filter(|partition| partition.start.is_none()) {
            if partition.is_orphaned {
                if !partition.is_paused {
                    self.commit = Some(Err(TOPIC_RECREATED));
                }
            } else if !partition.is_paused
                || partition.position.0 != partition.committed
                || partition.to_commit.is_some()
            {
                partition.to_commit = Some(partition.position);
            }
        }
        Ok(())
    }

    /// Starts to commit, for one assigned partition, the offset of the next record to process. The position stays.
    ///
    /// Unless it is the position, it is stored without a leader epoch, so that truncation goes unnoticed across a restart.
    ///
    /// # Errors
    ///
    /// The configuration has no group, the offset is negative, the partition is not assigned, or its topic was recreated.
    pub fn commit_offset(&mut self, topic: &str, partition: i32, offset: i64) -> Result<(), Error> {
        self.config.group.ok_or(Invalid::Group)?;
        self.check(Start::Offset(offset))?;
        let (_, partition) = self.find(topic, partition)?;
        if partition.is_orphaned {
            return Err(TOPIC_RECREATED);
        }
        let position = if offset == partition.position.0 { partition.position } else { (offset, -1) };
        (partition.to_commit, partition.commits_start) = (Some(position), false);
        (self.commit, self.wants_records) = (Some(Ok(())), false);
        Ok(())
    }

    /// Takes the result of a commit, once it has one. Outages are retried without limit.
    pub fn commit_result(&mut self) -> Option<Result<(), Error>> {
        if self.is_committing() || self.awaits_starts() { None } else { self.commit.take() }
    }

    pub(super) fn awaits_starts(&self) -> bool {
        self.commit.is_some()
            && (self.topics.iter().any(|whole| whole.commits_start)
                || self.partitions.iter().any(|partition| partition.commits_start))
    }

    /// Adds the starts that this round has found to the commit, before a poll can move past them.
    pub(super) fn commit_starts(&mut self) {
        let len = self.len();
        for partition in self.partitions.iter_mut().take(len) {
            if partition.commits_start && partition.start.is_none() {
                (partition.commits_start, partition.to_commit) = (false, Some(partition.position));
                self.fetcher.cluster.wake_at(0);
            }
        }
    }

    pub(super) fn is_committing(&self) -> bool {
        self.commit.is_some() && self.partitions.iter().any(|partition| partition.to_commit.is_some())
    }

    #[inline(never)]
    fn needs_group(&self, slot: usize, api: ApiKey) -> bool {
        let (Some(partition), Some(cursor)) = (self.partitions.get(slot), self.fetcher.cursors.get(slot)) else {
            return false;
        };
        match api {
            _ if !partition.is_used() => false,
            ApiKey::OFFSET_COMMIT => partition.to_commit.is_some(),
            _ => {
                partition.needs_committed
                    || matches!(partition.start, Some(Start::Committed)) && cursor.is_free(self.fetcher.cluster.now())
            }
        }
    }

    #[inline(never)]
    pub(super) fn ask_group(&mut self) -> Option<()> {
        let group = self.config.group.filter(|_| self.group_request.is_none())?;
        let api = if self.is_committing() { ApiKey::OFFSET_COMMIT } else { ApiKey::OFFSET_FETCH };
        let first = (0..self.len()).find(|slot| self.needs_group(*slot, api));
        let cluster = &mut self.fetcher.cluster;
        if first.is_none() && !self.coordinator.is_asking() {
            return None;
        }
        let node = self.coordinator.node(cluster, group).filter(|_| cluster.is_due(self.group_backoff.until))?;
        let (first, socket) = (first?, cluster.control_socket(node)?);
        let selection =
            self.fetcher.select(first, &|slot, _| if self.needs_group(slot, api) { PARTITION_LEN } else { 0 });
        let ticket = match api {
            ApiKey::OFFSET_COMMIT => self.send_commit(socket, group, &selection),
            _ => self.send_offset_fetch(socket, group, &selection),
        };
        self.group_request = Some((ticket?, api));
        for slot in selection.slots() {
            let partition = self.partitions.get_mut(*slot)?;
            (partition.awaits_group, partition.committing) = (true, partition.to_commit.unwrap_or_default());
        }
        Some(())
    }

    #[inline(never)]
    fn send_commit(&mut self, socket: usize, group: &str, selection: &Selection) -> Option<Ticket> {
        let newest = if selection.has_topic_ids { 10 } else { 9 };
        let version = self.fetcher.cluster.version(socket, ApiKey::OFFSET_COMMIT, 2..=newest)?;
        let (connection, names) = self.fetcher.cluster.connection_and_topics(socket)?;
        let mut partitions = Selection::room::<OffsetCommitRequestPartition<'_>>();
        let mut topics = Selection::room::<OffsetCommitRequestTopic<'_>>();
        let topics = selection.group(
            names,
            (&mut partitions, &mut topics),
            |entry, slot, found| {
                entry.partition_index = found.index;
                (entry.committed_offset, entry.committed_leader_epoch) = self.partitions.get(slot)?.to_commit?;
                Some(())
            },
            |entry, _, found, run| {
                (entry.name, entry.topic_id) = (names.name(found.topic).into(), names.id(found.topic));
                entry.partitions = run.into();
                Some(())
            },
        )?;
        let request = OffsetCommitRequest { group_id: group.into(), topics: topics.into(), ..Default::default() };
        let sent = connection.send(&request, version, 0);
        self.fetcher.cluster.ticket(socket, sent)
    }

    #[inline(never)]
    fn send_offset_fetch(&mut self, socket: usize, group: &str, selection: &Selection) -> Option<Ticket> {
        let version = self.fetcher.cluster.version(socket, ApiKey::OFFSET_FETCH, 2..=7)?;
        let (connection, names) = self.fetcher.cluster.connection_and_topics(socket)?;
        let (mut partitions, mut topics) = (Selection::room::<i32>(), Selection::room::<OffsetFetchRequestTopic<'_>>());
        let topics = selection.group(
            names,
            (&mut partitions, &mut topics),
            |entry, _, found| {
                *entry = found.index;
                Some(())
            },
            |entry, _, found, run| {
                (entry.name, entry.partition_indexes) = (names.name(found.topic).into(), run.into());
                Some(())
            },
        )?;
        let sent = connection.send(&OffsetFetchRequest::single_group(group, Some(topics.into()), version), version, 0);
        self.fetcher.cluster.ticket(socket, sent)
    }

    #[inline(never)]
    pub(super) fn read_group(&mut self) -> Option<()> {
        let (ticket, api) = self.group_request?;
        let (answers, mut has_failed) = (self.read_answers(ticket, api)?, false);
        self.group_request = None;
        for slot in 0..self.len() {
            if core::mem::take(&mut self.partitions.get_mut(slot)?.awaits_group) {
                match answers.as_slice().iter().find(|answer| answer.slot == slot && answers.code.is_ok()) {
                    Some(answer) if answer.code.is_ok() => self.group_answered(slot, api, answer.position),
                    answer => {
                        has_failed = true;
                        self.group_refused(slot, api, answer.map_or(answers.code, |answer| answer.code))
                    }
                };
            }
        }
        if has_failed {
            self.fetcher.cluster.backoff(&mut self.group_backoff);
        } else {
            self.group_backoff = Backoff::NONE;
        }
        Some(())
    }

    fn group_answered(&mut self, slot: usize, api: ApiKey, (offset, leader_epoch): Position) -> Option<()> {
        let partition = self.partitions.get_mut(slot)?;
        if api == ApiKey::OFFSET_COMMIT {
            partition.committed = partition.committing.0;
            return partition.to_commit.take_if(|latest| *latest == partition.committing).map(drop);
        }
        (partition.committed, partition.needs_committed) = (offset, false);
        // A commit that is still to be sent would make the answer stale.
        if let (Some(Start::Committed), None) = (partition.start, partition.to_commit) {
            partition.min_leader_epoch = leader_epoch;
            match self.config.reset.start() {
                _ if offset >= 0 => self.move_to(slot, offset, leader_epoch),
                Some(start) => self.restart(slot, start),
                None => self.fetcher.cursors.get_mut(slot)?.problem = Some(Problem::NoOffset),
            }
        }
        Some(())
    }

    /// Takes the error of a partition, which is `NONE` if it got no answer. An error never means "no offset".
    fn group_refused(&mut self, slot: usize, api: ApiKey, code: ErrorCode) -> Option<()> {
        let partition = self.partitions.get_mut(slot).filter(|_| !code.is_ok())?;
        let (cluster, error) = (&mut self.fetcher.cluster, Error::Broker(api, code));
        cluster.note(error);
        // Retrying for a deleted topic would hold up every later request.
        let is_deleted = api == ApiKey::OFFSET_COMMIT
            && matches!(code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID);
        if error.is_retriable() && !is_deleted {
            self.coordinator.forget(cluster);
        } else if api == ApiKey::OFFSET_COMMIT {
            (partition.to_commit, self.commit) = (None, Some(Err(error)));
            cluster.refresh();
        } else if core::mem::take(&mut partition.needs_committed) {
            self.query = self.query.map(|_| Err(error));
        } else {
            cluster.report(error);
        }
        Some(())
    }
}

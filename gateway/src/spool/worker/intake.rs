//! The worker's side toward the clients: it appends their batches, and publishes what they may know about the topic.

use super::{FileOutboxError, TopicWorker};
use crate::spool::append::{AppendError, TopicOutbox};
use crate::spool::notes::facts_note;
use crate::spool::outbox_file::FileState;
use crate::spool::queue::AppendRequest;
use crate::spool::refusal::{AppendResult, Refusal};
use crate::spool::topic::{TopicReadiness, TopicState};
use crate::spool::worker_config::{TopicRole, WorkerConfig};
use crate::upstream::TopicFacts;
use kafka_view_client::outbox::{OutboxError, Status};
use tracing::warn;

/// The most batches that share a sync.
const MAX_BATCHES_PER_SYNC: usize = 64;

/// A topic with fewer free bytes counts as full.
const MIN_FREE_LEN: u64 = 32 << 10;

const DAY_MS: i64 = 86_400_000;

impl TopicWorker {
    /// Stores the topic's partition count and settings in a note if the cluster has reported new ones. Returns the facts to
    /// validate batches against: the reported ones, or else the stored ones, or else defaults with the configured partition
    /// count.
    pub(super) async fn update_topic_facts(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        config: &WorkerConfig,
    ) -> Result<TopicFacts, FileOutboxError> {
        let stored = outbox.machine().handler().facts;
        // Ignore facts from a cluster other than the one that the outbox is bound to. Its partition count would misroute keys,
        // and the spool would confirm records that the bound cluster cannot accept.
        let found = config
            .facts
            .filter(|_| config.found_cluster_id.as_ref().is_none_or(|id| outbox.machine().accepts_cluster(id)));
        if let Some(facts) = found.filter(|facts| Some(*facts) != stored) {
            match outbox.machine_mut().note(&facts_note(facts)).await {
                Ok(()) => {
                    outbox.sync().await?;
                    if facts.max_ms_before < DAY_MS && !facts.has_append_time {
                        let topic = &self.topic_name;
                        let seconds = facts.max_ms_before / 1000;
                        warn!(
                            topic,
                            seconds,
                            "the cluster refuses records that wait longer: raise message.timestamp.before.max.ms"
                        );
                    }
                }
                // The next call tries again.
                Err(OutboxError::Full) => {}
                Err(failure) => return Err(failure),
            }
        }
        let partitions = if let TopicRole::Configured(settings) = config.role { settings.partitions.into() } else { 0 };
        Ok(found.or(stored).unwrap_or(TopicFacts::assumed(partitions)))
    }

    /// Appends a batch and the batches that are queued after it, syncs once, and sends their results. Returns the state
    /// of the file after that.
    pub(super) async fn append_and_sync(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        mut facts: TopicFacts,
        first: AppendRequest,
    ) -> Result<FileState, FileOutboxError> {
        // A batch that is refused after it has been appended still moves to the new file, and its retry may duplicate it.
        let file_state = outbox.machine().storage().state();
        if file_state != FileState::Current {
            self.refuse_for_storage(first);
            return Ok(file_state);
        }
        let mut replies = Vec::new();
        let mut next = Some(first);
        let mut result = Ok(());
        while let Some(request) = next.take() {
            let batch_result: AppendResult = match self.append(outbox, &mut facts, &request).await {
                Ok(()) => Ok(()),
                Err(AppendError::Refused(refusal) | AppendError::RefusedByFacts(refusal)) => Err(refusal),
                Err(AppendError::Full(needed_len)) => {
                    self.needed_free_bytes = needed_len;
                    Err(Refusal::FULL)
                }
                Err(AppendError::Storage(failure)) => {
                    result = Err(failure);
                    Err(Refusal::STORAGE)
                }
            };
            replies.push((request.sequence, batch_result, request.reply));
            if result.is_ok() && replies.len() < MAX_BATCHES_PER_SYNC {
                next = self.queue.try_recv();
            }
        }
        if result.is_ok() {
            result = outbox.sync().await;
        }
        let file_state = outbox.machine().storage().state();
        let is_durable = result.is_ok() && file_state == FileState::Current;
        for (sequence, batch_result, reply) in replies {
            let batch_result = if is_durable { batch_result } else { Err(Refusal::STORAGE) };
            let _ = reply.send(self.appender.finalize_batch_result(sequence, batch_result));
        }
        result.map(|()| file_state)
    }

    pub(super) fn refuse_for_storage(&mut self, request: AppendRequest) {
        let _ = request.reply.send(self.appender.finalize_batch_result(request.sequence, Err(Refusal::STORAGE)));
    }

    /// Appends a batch. Before old facts refuse it for good, the cluster gets a moment to report newer ones.
    async fn append(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        facts: &mut TopicFacts,
        request: &AppendRequest,
    ) -> Result<(), AppendError> {
        let result = self.appender.append(outbox, facts, request).await;
        if !matches!(result, Err(AppendError::RefusedByFacts(_))) {
            return result;
        }
        let upstream = self.config_updates.borrow().upstream.clone();
        upstream.doubt_description(&self.topic_name);
        upstream.wait_for_description(&self.topic_name).await;
        let config = self.config_updates.borrow().clone();
        let newest = self.update_topic_facts(outbox, &config).await?;
        if newest == *facts {
            return result;
        }
        *facts = newest;
        self.appender.append(outbox, facts, request).await
    }

    /// Returns whether the topic is full. After a batch is refused for lack of room, the topic stays full until that batch would
    /// fit or the backlog is empty.
    pub(super) fn update_fullness(&mut self, status: &Status) -> bool {
        if status.free_bytes >= self.needed_free_bytes || status.records == 0 {
            self.needed_free_bytes = 0;
        }
        status.free_bytes < self.needed_free_bytes.max(MIN_FREE_LEN)
    }

    /// Updates the state that connections and the health checks see.
    pub(super) fn publish_state(
        &self,
        config: &WorkerConfig,
        facts: &TopicFacts,
        status: &Status,
        is_full: bool,
        outage: Option<String>,
    ) {
        let readiness = if is_full { TopicReadiness::Full } else { TopicReadiness::Open };
        let state = TopicState {
            partition_count: Some(facts.partitions).filter(|count| *count > 0),
            described_partition_count: config.facts.map(|facts| facts.partitions),
            readiness,
            has_backlog: status.records > 0,
            outage,
        };
        self.state.send_if_modified(|old| {
            if is_full && old.readiness != TopicReadiness::Full {
                warn!(topic = self.topic_name, "the spool is full, and clients have to wait");
            }
            let has_changed = *old != state;
            *old = state;
            has_changed
        });
    }
}

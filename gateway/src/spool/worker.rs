//! The worker thread of one topic. It appends the clients' batches to the outbox, syncs them, and forwards records between
//! appends.
//!
//! `run` opens the outbox, and opens it again after a failure or a change of its settings. While the outbox is open, `serve`
//! loops: it reports the status, checks whether the outbox has to close, and then waits for a new configuration, a batch, or
//! the end of a period of forwarding.

use super::append::{self, AppendError, BatchAppender, TopicOutbox};
use super::backoff::{BackoffDecision, ForwardingBackoff, RetryPolicy};
use super::codec::to_producer_compression;
use super::folder::TopicFolder;
use super::linger::LingerTracker;
use super::notes::{TopicNotes, facts_note};
use super::problem::ForwardingProblem;
use super::queue::{self, AppendRequest};
use super::refusal::{AppendResult, Refusal};
use super::refused::RefusedRecordsFile;
use super::report::StatusReporter;
use super::resize::{OutboxResizer, backlog_fits};
use super::topic::{TopicHandle, TopicReadiness, TopicState};
use super::worker_config::{TopicRole, WorkerConfig};
use crate::config::SpoolTopic;
use crate::sync::Vital;
use crate::telemetry::metrics::AllMetrics;
use crate::upstream::{Network, TopicFacts};
use kafka_view::compression::Codec;
use kafka_view_client::adapters;
use kafka_view_client::outbox::{OutboxConfig, OutboxError, Status};
use kafka_view_client::producer::Memory;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{error, info, warn};

/// The most batches that share a sync.
const MAX_BATCHES_PER_SYNC: usize = 64;

/// The memory for the batches of a round, which limits what one round trip can forward. The largest record just fits.
const ROUND_MEMORY_LEN: usize = append::MAX_RECORD_LEN + (32 << 10);

/// The `linger_ms` of the outbox's producer. Each round needs a sync of its own, so fewer rounds leave more of the disk's syncs
/// for the clients' batches.
const LINGER_MS: u32 = 25;

/// How often the worker updates the metrics, and tries to reopen an outbox that has failed.
const TICK_INTERVAL: Duration = Duration::from_secs(1);

/// How long the open round may take to finish before the outbox closes.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

/// A topic with fewer free bytes counts as full.
const MIN_FREE_LEN: u64 = 32 << 10;

const DAY_MS: i64 = 86_400_000;

/// The state of a topic's thread. It is kept when the outbox is reopened.
struct TopicWorker {
    topic_name: String,
    folder: TopicFolder,
    queue: queue::AppendReceiver,
    config_updates: watch::Receiver<WorkerConfig>,
    state: watch::Sender<TopicState>,
    metrics: Arc<AllMetrics>,
    appender: BatchAppender,
    /// Whether the outbox is opened with `log_append_time`. When the topic's timestamp type changes, the worker updates this
    /// field and reopens the outbox.
    has_append_time: bool,
    /// The producers' codec that the outbox is opened with. This is a copy of the codec in the notes, because the notes can be
    /// read only after the outbox has been configured and opened.
    producer_codec: Codec,
    /// The free bytes needed by the latest batch that was refused for lack of room. It is reset to 0 once that batch would fit.
    needed_free_bytes: u64,
    resizer: OutboxResizer,
}

/// Why an outbox is closed without a failure.
enum OutboxCloseReason {
    /// The outbox's settings or its file have changed, or the gateway is stopping. `run` decides what follows.
    Reopen,
    /// The topic is retired, and has nothing to forward.
    Drained,
}

/// What the outbox may do in one period of forwarding.
#[derive(Clone, Copy)]
enum ForwardingMode {
    Forward,
    /// The outbox finishes its open round, and starts no other.
    FinishRound,
    /// The outbox does not run for this long.
    Wait(Duration),
}

/// The error of an outbox in a file.
type FileOutboxError = OutboxError<io::Error>;

/// Starts the worker thread of a topic. The thread ends after [`TopicRole::Stopping`], which closes the handle's `state` channel.
pub fn spawn(
    name: &str,
    folder: TopicFolder,
    config_updates: watch::Receiver<WorkerConfig>,
    metrics: Arc<AllMetrics>,
) -> io::Result<TopicHandle> {
    let (queue_sender, queue) = queue::channel();
    let (state, state_receiver) = watch::channel(TopicState::default());
    let worker = TopicWorker {
        topic_name: name.to_owned(),
        folder,
        queue,
        config_updates,
        state,
        metrics,
        appender: BatchAppender::new(name.into()),
        has_append_time: false,
        producer_codec: Codec::None,
        needed_free_bytes: 0,
        resizer: OutboxResizer::new(),
    };
    let (started, result) = std::sync::mpsc::channel();
    // A runtime must not be dropped within another, so the thread builds its own.
    std::thread::Builder::new().name("spool".into()).spawn(move || {
        let _vital = Vital;
        match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => {
                let _ = started.send(Ok(()));
                runtime.block_on(Box::pin(worker.run()));
                // Do not wait for a DNS lookup that may still be blocking a thread.
                runtime.shutdown_background();
            }
            Err(error) => _ = started.send(Err(error)),
        }
    })?;
    result.recv().map_err(io::Error::other)??;
    Ok(TopicHandle { queue: queue_sender, state: state_receiver })
}

impl TopicWorker {
    async fn run(mut self) {
        loop {
            let config = self.config_updates.borrow_and_update().clone();
            let result = match config.role {
                TopicRole::Stopping => return,
                TopicRole::Retired if !self.folder.has_outbox() => Ok(OutboxCloseReason::Drained),
                TopicRole::Retired if self.folder.holds_other_topics_records(&self.topic_name) => {
                    warn!(dir = %self.folder.path().display(), "the spool ignores a folder with another topic's records");
                    Ok(OutboxCloseReason::Drained)
                }
                _ => self.open_and_serve(config).await,
            };
            match result {
                Ok(OutboxCloseReason::Reopen) => {}
                Ok(OutboxCloseReason::Drained) => {
                    self.metrics.spools().remove(self.folder.spool_dir(), &self.topic_name);
                    self.state.send_replace(TopicState::default());
                    self.refuse_batches_for(Duration::MAX).await;
                }
                Err(failure) => {
                    self.report_failure(&failure);
                    self.refuse_batches_for(TICK_INTERVAL).await;
                }
            }
        }
    }

    /// Refuses all batches for a time, or until the configuration changes.
    async fn refuse_batches_for(&mut self, duration: Duration) {
        let mut pause = std::pin::pin!(sleep(duration));
        loop {
            tokio::select! {
                biased;
                Ok(()) = self.config_updates.changed() => return,
                () = &mut pause => return,
                Some(request) = self.queue.recv() => {
                    let _ = request.reply.send(self.appender.finalize_batch_result(request.sequence, Err(Refusal::STORAGE)));
                }
            }
        }
    }

    fn report_failure(&mut self, failure: &FileOutboxError) {
        let readiness = TopicReadiness::Failed(failure.to_string().into());
        if self.state.borrow().readiness != readiness {
            error!(topic = self.topic_name, dir = %self.folder.path().display(), "the spool takes no records: {failure}");
            self.state.send_modify(|state| state.readiness = readiness);
        }
        self.metrics.spools().of(self.folder.spool_dir(), &self.topic_name).set_failed();
    }

    /// Opens and replays the outbox's file, and serves the outbox until it has to be closed. `run` calls this again after a
    /// failure.
    async fn open_and_serve(&mut self, config: WorkerConfig) -> Result<OutboxCloseReason, FileOutboxError> {
        let (size, refused_size) = match config.role {
            TopicRole::Configured(settings) => (settings.size, settings.refused_size),
            TopicRole::Retired | TopicRole::Stopping => (SpoolTopic::MIN_SIZE, SpoolTopic::MIN_SIZE),
        };
        let storage = self.folder.open_or_create_outbox(size).map_err(OutboxError::Storage)?;
        // A crash during a resize may have left an unfinished copy, or a rename that is not yet durable.
        self.folder.remove_resized().and_then(|()| self.folder.sync_outbox_dir()).map_err(OutboxError::Storage)?;

        let access = config.upstream.access();
        let config_updates = self.config_updates.clone();
        let bearer = access.bearer();
        let mut outbox_config = OutboxConfig::new("");
        outbox_config.producer.client = access.config(bearer.as_ref());
        outbox_config.producer.linger_ms = LINGER_MS;
        if let Some(seconds) = config.forwarding.producer_expiry_seconds {
            outbox_config.producer.producer_expiry_ms = seconds.saturating_mul(1000).try_into().unwrap_or(u32::MAX);
        }
        outbox_config.producer.log_append_time = self.has_append_time;
        outbox_config.producer.compression =
            to_producer_compression(config.forwarding.effective_codec(self.producer_codec));
        let network = Network::new(move || config_updates.borrow().upstream.clone()).map_err(OutboxError::Storage)?;
        // The largest record may meet the topic's size limit only when compressed, so there must be room for the record and for
        // its compressed copy.
        let round_len =
            if outbox_config.producer.compression.is_some() { 2 * ROUND_MEMORY_LEN } else { ROUND_MEMORY_LEN };
        let mut memory = Memory::on_heap(outbox_config.buffer_len + round_len);
        let notes = TopicNotes::new(RefusedRecordsFile::new(self.folder.refused_path(), refused_size));
        let mut outbox = adapters::Outbox::new(storage, network, &outbox_config, &mut memory)?.with_handler(notes);
        outbox.sync().await?;
        if outbox.machine().handler().has_unreadable_notes {
            return Err(OutboxError::NewerFormat);
        }
        if let Some(id) = &config.forwarding.cluster_id {
            outbox.bind(Some(id)).await?;
        }
        self.appender.configured_codec = config.forwarding.compress.map(|compress| compress.codec());
        let metrics = self.metrics.spools().of(self.folder.spool_dir(), &self.topic_name);
        let mut reporter = StatusReporter::new(self.topic_name.clone(), metrics, outbox.status());
        let result = self.serve(&mut outbox, &config, &mut reporter).await;
        reporter.log_duplicates_and_damage(&outbox.status());
        result
    }

    /// Appends and forwards until the outbox has to be closed.
    async fn serve(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        opened_with: &WorkerConfig,
        reporter: &mut StatusReporter,
    ) -> Result<OutboxCloseReason, FileOutboxError> {
        let mut status = outbox.status();
        if status.records > 0 || matches!(self.state.borrow().readiness, TopicReadiness::Failed(_)) {
            info!(topic = self.topic_name, records = status.records, "the spool is open");
        }
        let mut config = opened_with.clone();
        let mut has_forwarded = false;
        let mut backoff = ForwardingBackoff::default();
        let mut linger = LingerTracker::with_backlog_due(&status);
        self.log_role_effects(outbox, config.role);
        repartition_if_configured(outbox, config.role);
        loop {
            // A sync does not notice a file that has been moved away.
            if self.folder.has_lost_outbox() {
                error!(topic = self.topic_name, records = status.records, "the spool's file is gone, with its backlog");
                return Ok(OutboxCloseReason::Reopen);
            }
            let facts = self.update_topic_facts(outbox, &config).await?;
            status = outbox.status();
            if status.records > 0 {
                config.upstream.spooled.mark_used(&self.topic_name);
            }
            if status.records == 0 || reporter.has_progressed(&status) {
                outbox.network().forget_failures();
                backoff.reset();
            }
            let problem = ForwardingProblem::of(&status, outbox.network().unanswered());
            let policy =
                problem.as_ref().and_then(|problem| RetryPolicy::of(problem, &self.topic_name, &config.upstream));
            let decision = backoff.decide(policy, config.upstream.latency());
            if decision == BackoffDecision::Retry {
                outbox.network().forget_failures();
            }
            let is_full = self.update_fullness(&status);
            reporter.report(&config, status, problem, !is_full);
            self.publish_state(&facts, is_full, reporter.outage());

            let is_outdated = config.forwarding != opened_with.forwarding
                || !config.upstream.has_same_access(&opened_with.upstream)
                || facts.has_append_time != self.has_append_time;
            if is_outdated || config.role == TopicRole::Stopping {
                self.has_append_time = facts.has_append_time;
                // Finish the open round first. Otherwise it is sent again after reopening, which duplicates records that have old
                // timestamps.
                if has_forwarded && status.obstacle.is_none() {
                    outbox.settle(SETTLE_TIMEOUT).await?;
                }
                if let (TopicRole::Stopping, records @ 1..) = (config.role, outbox.status().records) {
                    info!(topic = self.topic_name, dir = %self.folder.path().display(), records, "a backlog stays in the spool");
                }
                return Ok(OutboxCloseReason::Reopen);
            }
            // A change of codec waits until the open round has finished, because after reopening it would be unknown whether the
            // cluster has stored that round. A round that was recovered from the file does not delay the change: its outcome is
            // unknown anyway, and resending it needs the memory for its codec.
            if self.has_pending_codec_change(outbox, &config) && (outbox.machine().is_settled() || !has_forwarded) {
                self.producer_codec = outbox.machine().handler().codec;
                return Ok(OutboxCloseReason::Reopen);
            }
            // A resize sends the open round, so it has to come after the change of codec.
            if let Some(reason) = self.resize_or_check_drained(outbox, config.role, &status).await? {
                return Ok(reason);
            }

            if is_full {
                linger = LingerTracker::with_backlog_due(&status);
            }
            let is_paused = decision == BackoffDecision::Pause;
            let mode = if is_paused {
                ForwardingMode::Wait(TICK_INTERVAL)
            } else {
                self.forwarding_mode(outbox, &config, &mut linger)
            };
            has_forwarded = true;
            tokio::select! {
                biased;
                Ok(()) = self.config_updates.changed() => {
                    let old_role = config.role;
                    config = self.config_updates.borrow_and_update().clone();
                    backoff.reset();
                    if config.role != old_role {
                        self.log_role_effects(outbox, config.role);
                    }
                    repartition_if_configured(outbox, config.role);
                }
                Some(request) = self.queue.recv() => {
                    config.upstream.spooled.mark_used(&self.topic_name);
                    self.append_and_sync(outbox, &facts, request).await?;
                    // Forward after each sync too, so that busy clients cannot starve forwarding.
                    if !is_paused {
                        let mode = self.forwarding_mode(outbox, &config, &mut linger);
                        forward(outbox, mode, Duration::ZERO).await?;
                    }
                }
                result = forward(outbox, mode, TICK_INTERVAL) => result?,
            }
            if let Some(warning) = outbox.machine_mut().take_warning() {
                reporter.log_warning_once(warning);
            }
        }
    }

    /// Applies the file sizes of a configured topic, or checks whether a retired topic has drained. Returns a reason if the
    /// outbox has to be closed.
    async fn resize_or_check_drained(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        role: TopicRole,
        status: &Status,
    ) -> Result<Option<OutboxCloseReason>, FileOutboxError> {
        if let TopicRole::Configured(settings) = role {
            let settle_timeout = status.obstacle.is_none().then_some(SETTLE_TIMEOUT);
            let is_resized =
                self.resizer.resize(outbox, &self.folder, &self.topic_name, settings.size, settle_timeout).await?;
            if is_resized {
                return Ok(Some(OutboxCloseReason::Reopen));
            }
            outbox.machine_mut().handler_mut().refused.size = settings.refused_size;
        } else if outbox.machine().is_empty() && self.queue.is_empty() {
            let dir = self.folder.path().display();
            info!(topic = self.topic_name, %dir, "no listener has this topic, and its backlog has drained: you can delete its folder");
            return Ok(Some(OutboxCloseReason::Drained));
        }
        Ok(None)
    }

    /// Whether the codec to forward with has changed since the outbox was opened.
    fn has_pending_codec_change(&self, outbox: &TopicOutbox<'_>, config: &WorkerConfig) -> bool {
        config.forwarding.effective_codec(outbox.machine().handler().codec)
            != config.forwarding.effective_codec(self.producer_codec)
    }

    /// Chooses what the outbox may do next. No new round starts while the records linger, or while a change of codec is pending.
    fn forwarding_mode(
        &self,
        outbox: &mut TopicOutbox<'_>,
        config: &WorkerConfig,
        linger: &mut LingerTracker,
    ) -> ForwardingMode {
        let remaining = linger.remaining_wait(config.role.linger(), &outbox.status());
        let wait = if self.has_pending_codec_change(outbox, config) { Some(Duration::ZERO) } else { remaining };
        match wait {
            // With `Forward`, the next round would start as soon as this one ends, with the few records that arrived meanwhile.
            _ if !outbox.machine().is_settled() && (wait.is_some() || linger.has_lingering_records()) => {
                ForwardingMode::FinishRound
            }
            Some(duration) => ForwardingMode::Wait(duration),
            None => ForwardingMode::Forward,
        }
    }

    /// Stores the topic's partition count and settings in a note if the cluster has reported new ones. Returns the facts to
    /// validate batches against: the reported ones, or else the stored ones, or else defaults with the configured partition
    /// count.
    async fn update_topic_facts(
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

    /// Appends a batch and the batches that are queued after it, syncs once, and sends their results.
    async fn append_and_sync(
        &mut self,
        outbox: &mut TopicOutbox<'_>,
        facts: &TopicFacts,
        first: AppendRequest,
    ) -> Result<(), FileOutboxError> {
        let mut replies = Vec::new();
        let mut next = Some(first);
        let mut result = Ok(());
        while let Some(request) = next.take() {
            let batch_result: AppendResult = match self.appender.append(outbox, facts, &request).await {
                Ok(()) => Ok(()),
                Err(AppendError::Refused(refusal)) => Err(refusal),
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
        for (sequence, batch_result, reply) in replies {
            let batch_result = if result.is_ok() { batch_result } else { Err(Refusal::STORAGE) };
            let _ = reply.send(self.appender.finalize_batch_result(sequence, batch_result));
        }
        result
    }

    /// Logs how the backlog is affected by the topic's role: it may delay a resize, have to drain, or be partitioned again.
    fn log_role_effects(&self, outbox: &mut TopicOutbox<'_>, role: TopicRole) {
        let topic = &self.topic_name;
        let records = outbox.status().records;
        match role {
            TopicRole::Configured(SpoolTopic { size, .. }) if !backlog_fits(outbox, size) => {
                info!(topic, records, size, "the spool keeps its old size until its backlog fits");
            }
            TopicRole::Retired if records > 0 => {
                info!(topic, records, "no listener has this topic: its backlog drains")
            }
            _ => {}
        }
        if matches!(role, TopicRole::Configured(SpoolTopic { repartition: true, .. })) && records > 0 {
            info!(topic, records, "waiting records are partitioned again if the cluster lacks their partition");
        }
    }

    /// Returns whether the topic is full. After a batch is refused for lack of room, the topic stays full until that batch would
    /// fit or the backlog is empty.
    fn update_fullness(&mut self, status: &Status) -> bool {
        if status.free_bytes >= self.needed_free_bytes || status.records == 0 {
            self.needed_free_bytes = 0;
        }
        status.free_bytes < self.needed_free_bytes.max(MIN_FREE_LEN)
    }

    /// Updates the state that connections and the health checks see.
    fn publish_state(&self, facts: &TopicFacts, is_full: bool, outage: Option<String>) {
        let readiness = if is_full { TopicReadiness::Full } else { TopicReadiness::Open };
        let state =
            TopicState { partition_count: Some(facts.partitions).filter(|count| *count > 0), readiness, outage };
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

/// Lets the outbox forward for at most `limit`.
async fn forward(outbox: &mut TopicOutbox<'_>, mode: ForwardingMode, limit: Duration) -> Result<(), FileOutboxError> {
    match mode {
        ForwardingMode::Forward => outbox.run_for(limit).await,
        ForwardingMode::FinishRound => outbox.settle(limit).await.map(drop),
        // Even an empty sleep lasts until the timer's next millisecond.
        ForwardingMode::Wait(_) if limit.is_zero() => Ok(()),
        ForwardingMode::Wait(duration) => {
            sleep(duration.min(limit)).await;
            Ok(())
        }
    }
}

/// If the operator has set `repartition`, lets the outbox choose new partitions for the waiting records whose partitions do not
/// exist in the cluster.
///
/// The worker calls this again for each new configuration, because the batches that arrived before it were validated against the
/// old partition count.
fn repartition_if_configured(outbox: &mut TopicOutbox<'_>, role: TopicRole) {
    if let TopicRole::Configured(SpoolTopic { repartition: true, .. }) = role {
        outbox.machine_mut().repartition();
    }
}

//! The worker thread of one topic. It appends the clients' batches to the outbox, syncs them, and forwards records between
//! appends.
//!
//! This file opens the outbox, and opens it again after a failure, or a change of its settings or its file. `serve` is the loop
//! that runs while the outbox is open. It leaves the clients' batches to `intake`, and the link to `forwarding`.

mod forwarding;
mod intake;
mod serve;

use super::append::{self, BatchAppender};
use super::attempt::disable_retries;
use super::codec::to_producer_compression;
use super::folder::TopicFolder;
use super::link_budget::LinkBudget;
use super::notes::TopicNotes;
use super::outbox_file::{FileState, OutboxFile};
use super::queue;
use super::refused::RefusedRecords;
use super::replaced::{ClosedOutbox, ReplacedOutboxes};
use super::report::StatusReporter;
use super::resize::OutboxResizer;
use super::topic::{TopicHandle, TopicReadiness, TopicState};
use super::worker_config::{TopicRole, WorkerConfig};
use crate::config::SpoolTopic;
use crate::sync::Vital;
use crate::telemetry::metrics::AllMetrics;
use crate::upstream::Network;
use kafka_view::compression::Codec;
use kafka_view_client::adapters;
use kafka_view_client::outbox::{OutboxConfig, OutboxError, Status};
use kafka_view_client::producer::Memory;
use memmap2::MmapMut;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

/// The memory for the batches of a round, which limits what one round trip can forward. The largest record just fits.
const ROUND_MEMORY_LEN: usize = append::MAX_RECORD_LEN + (32 << 10);

/// The `linger_ms` of the outbox's producer. Each round needs a sync of its own, so fewer rounds leave more of the disk's syncs
/// for the clients' batches.
const LINGER_MS: u32 = 25;

/// How often the worker updates the metrics, and tries to reopen an outbox that has failed.
const TICK_INTERVAL: Duration = Duration::from_secs(1);

/// How long an outbox's path has to stay unchanged after an operator has changed it. Swapping a folder takes two steps, and a `mv`
/// from another file system copies.
const QUIET_TIME: Duration = Duration::from_secs(3);

/// What a worker gets from the registry.
pub struct Setup {
    pub topic_name: String,
    pub config_updates: watch::Receiver<WorkerConfig>,
    pub metrics: Arc<AllMetrics>,
    pub link_budget: Arc<LinkBudget>,
    pub deregister: Deregister,
}

/// Removes a drained worker from the registry, and returns whether the worker may end. It may not if it has a new configuration.
type Deregister = Box<dyn Fn(&TopicFolder, &watch::Receiver<WorkerConfig>) -> bool + Send>;

/// The state of a topic's thread. It is kept when the outbox is reopened.
struct TopicWorker {
    topic_name: String,
    folder: TopicFolder,
    queue: queue::AppendReceiver,
    config_updates: watch::Receiver<WorkerConfig>,
    state: watch::Sender<TopicState>,
    metrics: Arc<AllMetrics>,
    link_budget: Arc<LinkBudget>,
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
    replaced: ReplacedOutboxes,
}

/// Why an outbox is closed without a failure.
#[derive(PartialEq)]
enum OutboxCloseReason {
    /// The outbox's settings or its file have changed, or the gateway is stopping. `run` decides what follows.
    Reopen,
    /// The worker itself has replaced the file by a copy of another size.
    Resized,
    /// The topic is retired, and has nothing to forward.
    Drained,
}

/// The error of an outbox in a file.
type FileOutboxError = OutboxError<io::Error>;

type ServeResult = Result<OutboxCloseReason, FileOutboxError>;

/// Starts the worker thread of a topic. The thread ends after [`TopicRole::Stopping`], or once a retired topic has drained. That
/// closes the handle's `state` channel.
pub fn spawn(setup: Setup) -> io::Result<TopicHandle> {
    let Setup { topic_name, config_updates, metrics, link_budget, deregister } = setup;
    let folder = config_updates.borrow().folder.clone();
    let (queue_sender, queue) = queue::channel();
    let (state, state_receiver) = watch::channel(TopicState::default());
    let handle = TopicHandle { queue: queue_sender, state: state_receiver, config: config_updates.clone() };
    let worker = TopicWorker {
        appender: BatchAppender::new(topic_name.clone()),
        replaced: ReplacedOutboxes::new(topic_name.clone(), folder.clone()),
        topic_name,
        folder,
        queue,
        config_updates,
        state,
        metrics,
        link_budget,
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
                runtime.block_on(Box::pin(worker.run(deregister)));
                // Do not wait for a DNS lookup that may still be blocking a thread.
                runtime.shutdown_background();
            }
            Err(error) => _ = started.send(Err(error)),
        }
    })?;
    result.recv().map_err(io::Error::other)??;
    Ok(handle)
}

impl TopicWorker {
    async fn run(mut self, deregister: Deregister) {
        loop {
            let config = self.config_updates.borrow_and_update().clone();
            self.update_folder();
            // The registry drops the workers of a configuration that it could not apply.
            let is_abandoned = self.config_updates.has_changed().is_err();
            if config.role == TopicRole::Stopping || is_abandoned {
                return self.replaced.set_aside().await;
            }
            match self.open_and_serve(&config).await {
                Ok(OutboxCloseReason::Reopen | OutboxCloseReason::Resized) => {}
                Ok(OutboxCloseReason::Drained) => {
                    self.metrics.spools().remove(self.folder.spool_dir(), &self.topic_name);
                    self.state.send_replace(TopicState::default());
                    if deregister(&self.folder, &self.config_updates) {
                        return;
                    }
                }
                Err(failure) => {
                    self.report_failure(&failure);
                    if self.replaced.is_due() {
                        self.replaced.set_aside().await;
                    }
                    self.refuse_batches_for(TICK_INTERVAL).await;
                }
            }
        }
    }

    /// Adopts the folder's path in the newest configuration, and removes the metrics that name the old path.
    fn update_folder(&mut self) {
        let folder = self.config_updates.borrow().folder.clone();
        if folder != self.folder {
            self.metrics.spools().remove(self.folder.spool_dir(), &self.topic_name);
            self.replaced.set_folder(folder.clone());
            self.folder = folder;
        }
    }

    /// Whether the folder of a retired topic has an outbox that may be forwarded.
    fn has_own_backlog(&self) -> Result<bool, FileOutboxError> {
        if !self.folder.try_has_outbox().map_err(OutboxError::Storage)? {
            return Ok(false);
        }
        let is_foreign = self.folder.holds_other_topics_records(&self.topic_name)?;
        if is_foreign {
            warn!(dir = %self.folder.path().display(), "the spool ignores a folder with another topic's records");
        }
        Ok(!is_foreign)
    }

    /// Refuses all batches for a time, or until the configuration changes.
    async fn refuse_batches_for(&mut self, duration: Duration) {
        let mut pause = std::pin::pin!(sleep(duration));
        loop {
            tokio::select! {
                biased;
                Ok(()) = self.config_updates.changed() => return,
                () = &mut pause => return,
                Some(request) = self.queue.recv() => self.refuse_for_storage(request),
            }
        }
    }

    fn report_failure(&mut self, failure: &FileOutboxError) {
        let reason: Arc<str> = failure.to_string().into();
        if self.state.borrow().readiness != TopicReadiness::Failed(reason.clone()) {
            error!(topic = self.topic_name, dir = %self.folder.path().display(), "the spool takes no records: {failure}");
        }
        self.publish_failure(reason);
    }

    /// Tells the connections, the health check and the metrics that the topic takes no records.
    fn publish_failure(&self, reason: Arc<str>) {
        self.state.send_modify(|state| state.readiness = TopicReadiness::Failed(reason));
        self.metrics.spools().of(self.folder.spool_dir(), &self.topic_name).set_failed();
    }

    /// Opens the outbox's file, and serves the outbox until it has to be closed. `run` calls this again after a failure.
    async fn open_and_serve(&mut self, config: &WorkerConfig) -> ServeResult {
        let is_retired = config.role == TopicRole::Retired && self.replaced.is_empty();
        if is_retired && !self.has_own_backlog()? {
            return Ok(OutboxCloseReason::Drained);
        }
        let mut file =
            self.folder.open_or_create_outbox(file_sizes(config.role).outbox).map_err(OutboxError::Storage)?;
        // A crash during a resize may have left an unfinished copy, or a rename that is not yet durable.
        self.folder.remove_resized().and_then(|()| self.folder.sync_outbox_dir()).map_err(OutboxError::Storage)?;
        self.replaced.skip_records_in(&mut file).await;

        let (result, closed) = Box::pin(self.replay_and_serve(&mut file, config)).await?;
        let is_resized = result.as_ref().is_ok_and(|reason| *reason == OutboxCloseReason::Resized);
        if is_resized || file.state() == FileState::Current {
            return result;
        }
        let state = self.wait_for_final_state(&mut file, &closed.status).await;
        let topic = &self.topic_name;
        let dir = self.folder.path().display();
        let records = closed.status.records;
        match state {
            // A reload during the wait may have brought a drained topic back.
            FileState::Current => return result.map(|_| OutboxCloseReason::Reopen),
            FileState::Unreadable(_) => {
                error!(topic, %dir, records, "the spool's file is still unreadable: if it was replaced, its backlog is lost");
            }
            FileState::Replaced => {
                info!(topic, %dir, records, "the spool's file has been replaced, and the new one is opened");
                self.replaced.push(file, closed);
            }
            FileState::Gone => error!(topic, records, "the spool's file is gone, with its backlog"),
            FileState::Overwritten => {
                drop(file);
                self.log_overwrite(&closed.status).await;
            }
        }
        // The counters come from the file, so they start again.
        self.metrics.spools().remove_counters(self.folder.spool_dir(), topic);
        Ok(OutboxCloseReason::Reopen)
    }

    /// Refuses batches until it is clear what has become of the file, or the gateway stops. The file stays open meanwhile, because
    /// it may have lost its name.
    async fn wait_for_final_state(&mut self, file: &mut OutboxFile, old: &Status) -> FileState {
        let mut is_quiet = false;
        loop {
            // After a reload, the operator may remove a link that only the old path used.
            self.update_folder();
            file.set_path(self.folder.outbox_path());
            let state = file.state();
            let is_stopping = self.config_updates.borrow().role == TopicRole::Stopping;
            match state {
                FileState::Unreadable(kind) if !is_stopping => {
                    let error = io::Error::new(kind, format!("its file cannot be read: {kind}"));
                    self.report_failure(&OutboxError::Storage(error));
                    self.refuse_batches_for(TICK_INTERVAL).await;
                    is_quiet = false;
                }
                FileState::Gone | FileState::Replaced | FileState::Overwritten if !is_quiet => {
                    self.wait_until_path_is_quiet(old).await;
                    is_quiet = true;
                }
                _ => return state,
            }
        }
    }

    /// Logs what another program has done to the file. A mere `touch` looks like a write until the file has been read again.
    async fn log_overwrite(&self, old: &Status) {
        let topic = &self.topic_name;
        let records = old.records;
        let counts = |status: &Status| (status.accepted, status.records, status.bytes);
        if self.folder.read_status().await.is_some_and(|new| counts(&new) == counts(old)) {
            warn!(
                topic,
                records, "another program has touched the spool's file, whose backlog still has the same size"
            );
        } else {
            error!(
                topic,
                records, "the spool's file has been overwritten, with its backlog: replace it with mv instead"
            );
        }
    }

    /// Adds the backlog of the file that is about to be opened to the metrics, so that the topic does not look drained.
    async fn publish_combined_backlog(&self, old: &Status) {
        if let Some(new) = self.folder.read_status().await {
            let metrics = self.metrics.spools().of(self.folder.spool_dir(), &self.topic_name);
            metrics.set_backlog(old.records + new.records, old.bytes + new.bytes);
        }
    }

    /// Refuses batches until the operator has finished changing the outbox's file, or the gateway stops.
    async fn wait_until_path_is_quiet(&mut self, old: &Status) {
        let mut seen = self.folder.outbox_version();
        self.publish_combined_backlog(old).await;
        info!(topic = self.topic_name, "the spool's file is being changed, and clients have to wait");
        self.publish_failure("its file is being changed".into());
        let mut changed_at = Instant::now();
        while changed_at.elapsed() < QUIET_TIME && self.config_updates.borrow().role != TopicRole::Stopping {
            self.refuse_batches_for(QUIET_TIME / 10).await;
            let current = self.folder.outbox_version();
            if current != seen {
                seen = current;
                changed_at = Instant::now();
                self.publish_combined_backlog(old).await;
            }
        }
    }

    /// Fails if the file cannot be opened as an outbox. Otherwise returns how serving has ended.
    async fn replay_and_serve(
        &mut self,
        file: &mut OutboxFile,
        config: &WorkerConfig,
    ) -> Result<(ServeResult, ClosedOutbox), FileOutboxError> {
        let access = config.upstream.access();
        let config_updates = self.config_updates.clone();
        let bearer = access.bearer();
        let mut outbox_config = OutboxConfig::new("");
        outbox_config.producer.client = access.config(bearer.as_ref());
        disable_retries(&mut outbox_config.producer.client);
        outbox_config.producer.linger_ms = LINGER_MS;
        if let Some(seconds) = config.forwarding.producer_expiry_seconds {
            outbox_config.producer.producer_expiry_ms = seconds.saturating_mul(1000).try_into().unwrap_or(u32::MAX);
        }
        outbox_config.producer.log_append_time = self.has_append_time;
        outbox_config.producer.compression =
            to_producer_compression(config.forwarding.effective_codec(self.producer_codec));
        let link_budget = self.link_budget.clone();
        let newest_upstream = move || config_updates.borrow().upstream.clone();
        let on_handshake = move |time| link_budget.on_handshake(time);
        let network = Network::new(newest_upstream, on_handshake).map_err(OutboxError::Storage)?;
        // The largest record may meet the topic's size limit only when compressed, so there must be room for the record and for
        // its compressed copy.
        let round_len =
            if outbox_config.producer.compression.is_some() { 2 * ROUND_MEMORY_LEN } else { ROUND_MEMORY_LEN };
        let memory_len = outbox_config.buffer_len + round_len;
        let memory = Memory::on_heap_with(memory_len, &outbox_config.producer, MmapMut::map_anon);
        let mut memory = memory.map_err(OutboxError::Storage)?;
        let notes = TopicNotes::new(RefusedRecords::new(self.folder.refused_path(), file_sizes(config.role).refused));
        let mut outbox =
            Box::new(adapters::Outbox::new(file, network, &outbox_config, &mut memory)?.with_handler(notes));
        outbox.sync().await?;
        if outbox.machine().handler().has_unreadable_notes {
            return Err(OutboxError::NewerFormat);
        }
        if let Some(id) = &config.forwarding.cluster_id {
            outbox.bind(Some(id)).await?;
        }
        self.appender.on_records_imported(&outbox.status());
        let metrics = self.metrics.spools().of(self.folder.spool_dir(), &self.topic_name);
        let mut reporter = StatusReporter::new(self.topic_name.clone(), metrics, outbox.status());
        let result = self.serve(&mut outbox, config, &mut reporter).await;
        reporter.log_duplicates_and_damage(&outbox.status());
        Ok((result, ClosedOutbox::new(&mut outbox)))
    }
}

/// The sizes of a topic's new files.
struct FileSizes {
    outbox: u64,
    refused: u64,
}

fn file_sizes(role: TopicRole) -> FileSizes {
    match role {
        TopicRole::Configured(settings) => FileSizes { outbox: settings.size, refused: settings.refused_size },
        TopicRole::Retired | TopicRole::Stopping => {
            FileSizes { outbox: SpoolTopic::MIN_SIZE, refused: SpoolTopic::MIN_SIZE }
        }
    }
}

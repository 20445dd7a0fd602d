//! The thread of one topic. It appends and syncs batches, and forwards them in between.

use super::backoff::{Backoff, RetryPolicy, Turn};
use super::codec::compression;
use super::folder::Folder;
use super::intake::{self, Intake, NotTaken, Outbox};
use super::ledger::{Ledger, facts_note};
use super::linger::Linger;
use super::plan::{Plan, Role};
use super::queue::{self, Job};
use super::refused::RefusedFile;
use super::report::Reporter;
use super::topic::{Readiness, State, Topic};
use super::trouble::Trouble;
use super::verdict::{Refusal, Verdict};
use crate::config::SpoolTopic;
use crate::sync::Vital;
use crate::telemetry::metrics::AllMetrics;
use crate::upstream::{Network, TopicFacts};
use kafka_view::compression::Codec;
use kafka_view_client::Error;
use kafka_view_client::adapters::{self, FileStorage};
use kafka_view_client::outbox::{OutboxConfig, OutboxError, Status};
use kafka_view_client::producer::Memory;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

/// The most batches that share a sync.
const GROUP_LEN: usize = 64;

/// The memory for the batches of a round, which is what one round trip can forward. It is just large enough for the largest record.
const ROUND_LEN: usize = intake::MAX_RECORD_LEN + (32 << 10);

/// Each round takes a sync of its own. This leaves most of them to the clients.
const LINGER_MS: u32 = 25;

/// How often the metrics are updated, and a failed file is tried again.
const TICK: Duration = Duration::from_secs(1);

/// How long the open round has to end before the outbox closes.
const SETTLE_LIMIT: Duration = Duration::from_secs(5);

/// The pause after a resize has failed.
const RESIZE_PAUSE: Duration = Duration::from_secs(60);

/// A topic with fewer free bytes counts as full.
const MIN_FREE_LEN: u64 = 32 << 10;

const DAY_MS: i64 = 86_400_000;

struct Worker {
    name: String,
    folder: Folder,
    jobs: queue::Receiver,
    plans: watch::Receiver<Plan>,
    state: watch::Sender<State>,
    metrics: Arc<AllMetrics>,
    intake: Intake,
    /// Whether the topic has LogAppendTime, as far as the outbox was last seen to know.
    has_append_time: bool,
    /// The codec of the topic's producers. It is a copy of the ledger's, because the outbox needs it before it reads its notes.
    codec: Codec,
    /// The free bytes that the latest batch without room needed.
    needed_len: u64,
    resize_at: Instant,
}

/// Why an outbox is closed without a failure.
enum Closed {
    /// Its settings or its file have changed.
    ToReopen,
    Done,
}

/// How far the outbox may go in one turn.
#[derive(Clone, Copy)]
enum Pace {
    Forward,
    /// It ends its open round, and starts no other.
    Settle,
    /// It does not run for this long.
    Wait(Duration),
}

type Failure = OutboxError<io::Error>;

/// Starts the worker of a topic. It ends after [`Role::Stopping`], and then drops the sender of the topic's state.
pub fn spawn(name: &str, folder: Folder, plans: watch::Receiver<Plan>, metrics: Arc<AllMetrics>) -> io::Result<Topic> {
    let ((sender, jobs), (state, receiver)) = (queue::channel(), watch::channel(State::default()));
    let (name, intake) = (name.to_owned(), Intake::new(name.into()));
    let worker = Worker {
        name,
        folder,
        jobs,
        plans,
        state,
        metrics,
        intake,
        has_append_time: false,
        codec: Codec::None,
        needed_len: 0,
        resize_at: Instant::now(),
    };
    let (started, result) = std::sync::mpsc::channel();
    // A runtime must not be dropped within another, so the thread builds its own.
    std::thread::Builder::new().name("spool".into()).spawn(move || {
        let _vital = Vital;
        match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => {
                let _ = started.send(Ok(()));
                runtime.block_on(Box::pin(worker.run()));
                // The system may still look up a host.
                runtime.shutdown_background();
            }
            Err(error) => _ = started.send(Err(error)),
        }
    })?;
    result.recv().map_err(io::Error::other)??;
    Ok(Topic { jobs: sender, state: receiver })
}

impl Worker {
    async fn run(mut self) {
        loop {
            let plan = self.plans.borrow_and_update().clone();
            let result = match plan.role {
                Role::Stopping => return,
                Role::Retired if !self.folder.has_outbox() => Ok(Closed::Done),
                Role::Retired if self.folder.is_copy_of_another(&self.name) => {
                    warn!(dir = %self.folder.path().display(), "the spool ignores a folder with another topic's records");
                    Ok(Closed::Done)
                }
                _ => self.open(plan).await,
            };
            match result {
                Ok(Closed::ToReopen) => {}
                Ok(Closed::Done) => {
                    self.metrics.spools().remove(self.folder.dir(), &self.name);
                    self.state.send_replace(State::default());
                    self.rest(Duration::MAX).await;
                }
                Err(failure) => {
                    self.fail(&failure);
                    self.rest(TICK).await;
                }
            }
        }
    }

    /// Refuses all batches for a time, or until the plan changes.
    async fn rest(&mut self, duration: Duration) {
        let mut pause = std::pin::pin!(sleep(duration));
        loop {
            tokio::select! {
                biased;
                Ok(()) = self.plans.changed() => return,
                () = &mut pause => return,
                Some(job) = self.jobs.recv() => {
                    let _ = job.reply.send(self.intake.answer(job.stamp, Err(Refusal::STORAGE)));
                }
            }
        }
    }

    fn fail(&mut self, failure: &Failure) {
        let readiness = Readiness::Failed(failure.to_string().into());
        if self.state.borrow().readiness != readiness {
            error!(topic = self.name, dir = %self.folder.path().display(), "the spool takes no records: {failure}");
            self.state.send_modify(|state| state.readiness = readiness);
        }
        self.metrics.spools().of(self.folder.dir(), &self.name).set_failed();
    }

    /// Opens the outbox, and serves it until it has to be closed. After a failure, its file is opened and read again.
    async fn open(&mut self, plan: Plan) -> Result<Closed, Failure> {
        let settings = if let Role::Configured(settings) = plan.role { Some(settings) } else { None };
        let [size, refused_size] = settings.map_or([SpoolTopic::MIN_SIZE; 2], |it| [it.size, it.refused_size]);
        let storage = self.folder.open(size).map_err(OutboxError::Storage)?;
        // A crash may have come between a rename and its sync.
        self.folder.remove_draft().and_then(|()| self.folder.sync()).map_err(OutboxError::Storage)?;

        let (access, plans) = (plan.upstream.access(), self.plans.clone());
        let bearer = access.bearer();
        let mut config = OutboxConfig::new("");
        config.producer.client = access.config(bearer.as_ref());
        config.producer.linger_ms = LINGER_MS;
        if let Some(seconds) = plan.forwarding.producer_expiry_seconds {
            config.producer.producer_expiry_ms = seconds.saturating_mul(1000).try_into().unwrap_or(u32::MAX);
        }
        config.producer.log_append_time = self.has_append_time;
        config.producer.compression = compression(plan.forwarding.codec(self.codec));
        let network = Network::new(move || plans.borrow().upstream.clone()).map_err(OutboxError::Storage)?;
        // The largest record may be within the topic's limit only as a compressed copy, which needs room beside it.
        let round_len = if config.producer.compression.is_some() { 2 * ROUND_LEN } else { ROUND_LEN };
        let mut memory = Memory::on_heap(config.buffer_len + round_len);
        let ledger = Ledger::new(RefusedFile::new(self.folder.refused(), refused_size));
        let mut outbox = adapters::Outbox::new(storage, network, &config, &mut memory)?.with_handler(ledger);
        outbox.sync().await?;
        if outbox.machine().handler().has_newer_notes {
            return Err(OutboxError::NewerFormat);
        }
        if let Some(id) = &plan.forwarding.cluster_id {
            outbox.bind(Some(id)).await?;
        }
        self.intake.compresses = plan.forwarding.compress.is_some();
        self.serve(&mut outbox, &plan).await
    }

    async fn serve(&mut self, outbox: &mut Outbox<'_>, opened_with: &Plan) -> Result<Closed, Failure> {
        let (metrics, mut status) = (self.metrics.spools().of(self.folder.dir(), &self.name), outbox.status());
        if status.records > 0 || matches!(self.state.borrow().readiness, Readiness::Failed(_)) {
            info!(topic = self.name, records = status.records, "the spool is open");
        }
        let mut reporter = Reporter::new(self.name.clone(), metrics, status);
        let (mut plan, mut has_forwarded) = (opened_with.clone(), false);
        let mut backoff = Backoff::default();
        let mut linger = Linger::after(&status);
        self.announce(outbox, plan.role);
        repartition(outbox, plan.role);
        loop {
            // A sync does not notice a file that has been moved away.
            if self.folder.has_lost_outbox() {
                error!(topic = self.name, records = status.records, "the spool's file is gone, with its backlog");
                return Ok(Closed::ToReopen);
            }
            let facts = self.learn(outbox, &plan).await?;
            status = outbox.status();
            if status.records > 0 {
                plan.upstream.spooled.mark_used(&self.name);
            }
            if status.records == 0 || reporter.has_moved(&status) {
                outbox.network().forget_failures();
                backoff.reset();
            }
            let trouble = Trouble::of(&status, outbox.network().unanswered());
            let policy = trouble.as_ref().and_then(|trouble| RetryPolicy::of(trouble, &self.name, &plan.upstream));
            let turn = backoff.turn(policy, plan.upstream.latency());
            if turn == Turn::Retry {
                outbox.network().forget_failures();
            }
            let is_full = self.is_full(&status);
            reporter.report(&plan, status, trouble, !is_full);
            self.publish(&facts, is_full, reporter.outage());

            let is_outdated = plan.forwarding != opened_with.forwarding
                || !plan.upstream.has_same_access(&opened_with.upstream)
                || facts.has_append_time != self.has_append_time;
            if is_outdated || plan.role == Role::Stopping {
                self.has_append_time = facts.has_append_time;
                // Otherwise the round would be sent again, which duplicates records with old timestamps.
                if has_forwarded && status.obstacle.is_none() {
                    outbox.settle(SETTLE_LIMIT).await?;
                }
                if let (Role::Stopping, records @ 1..) = (plan.role, outbox.status().records) {
                    info!(topic = self.name, dir = %self.folder.path().display(), records, "a backlog stays in the spool");
                }
                return Ok(Closed::ToReopen);
            }
            match plan.role {
                Role::Configured(settings) if self.resize(outbox, &status, settings.size).await? => {
                    return Ok(Closed::ToReopen);
                }
                Role::Configured(settings) => outbox.machine_mut().handler_mut().refused.size = settings.refused_size,
                _ if outbox.machine().is_empty() && self.jobs.is_empty() => {
                    let dir = self.folder.path().display();
                    info!(topic = self.name, %dir, "no listener has this topic, and its backlog has drained: you can delete its folder");
                    return Ok(Closed::Done);
                }
                _ => {}
            }

            // A new codec waits for the open round, because reopening would put that round in doubt.
            // A round from before the start is in doubt already, and resending it needs the memory for its codec.
            if self.has_other_codec(outbox, &plan) && (outbox.machine().is_settled() || !has_forwarded) {
                self.codec = outbox.machine().handler().codec;
                return Ok(Closed::ToReopen);
            }
            if is_full {
                linger = Linger::after(&status);
            }
            let pace = match turn {
                Turn::Pause => Pace::Wait(TICK),
                Turn::Run | Turn::Retry => self.pace(outbox, &plan, &mut linger),
            };

            has_forwarded = true;
            tokio::select! {
                biased;
                Ok(()) = self.plans.changed() => {
                    let old = std::mem::replace(&mut plan, self.plans.borrow_and_update().clone());
                    backoff.reset();
                    if plan.role != old.role {
                        self.announce(outbox, plan.role);
                    }
                    repartition(outbox, plan.role);
                }
                Some(job) = self.jobs.recv() => {
                    plan.upstream.spooled.mark_used(&self.name);
                    self.store(outbox, &facts, job).await?;
                    // However busy the clients are, forwarding gets its turn.
                    if turn != Turn::Pause {
                        let pace = self.pace(outbox, &plan, &mut linger);
                        self.forwarded(forward(outbox, pace, Duration::ZERO).await)?;
                    }
                }
                result = forward(outbox, pace, TICK) => self.forwarded(result)?,
            }
        }
    }

    /// Whether the codec to forward with has changed since the outbox was opened.
    fn has_other_codec(&self, outbox: &Outbox<'_>, plan: &Plan) -> bool {
        plan.forwarding.codec(outbox.machine().handler().codec) != plan.forwarding.codec(self.codec)
    }

    /// Keeps new rounds from starting while the records linger, or wait for another codec.
    fn pace(&self, outbox: &mut Outbox<'_>, plan: &Plan, linger: &mut Linger) -> Pace {
        let remaining = linger.remaining(plan.role.linger(), &outbox.status());
        let wait = if self.has_other_codec(outbox, plan) { Some(Duration::ZERO) } else { remaining };
        match wait {
            // The end of a round would start the next, with the few records that have arrived meanwhile.
            _ if !outbox.machine().is_settled() && (wait.is_some() || linger.is_gathering()) => Pace::Settle,
            Some(duration) => Pace::Wait(duration),
            None => Pace::Forward,
        }
    }

    /// Stores what the cluster has said about the topic, and returns what batches are checked against.
    async fn learn(&mut self, outbox: &mut Outbox<'_>, plan: &Plan) -> Result<TopicFacts, Failure> {
        let stored = outbox.machine().handler().facts;
        // Another cluster's partitions would send keys astray, and confirm records that this one cannot take.
        let found =
            plan.facts.filter(|_| plan.found_cluster.as_ref().is_none_or(|id| outbox.machine().accepts_cluster(id)));
        if let Some(facts) = found.filter(|facts| Some(*facts) != stored) {
            match outbox.machine_mut().note(&facts_note(facts)).await {
                Ok(()) => {
                    outbox.sync().await?;
                    if facts.max_ms_before < DAY_MS && !facts.has_append_time {
                        let (topic, seconds) = (&self.name, facts.max_ms_before / 1000);
                        warn!(
                            topic,
                            seconds,
                            "the cluster refuses records that wait longer: raise message.timestamp.before.max.ms"
                        );
                    }
                }
                // It is tried again in each turn.
                Err(OutboxError::Full) => {}
                Err(failure) => return Err(failure),
            }
        }
        let partitions = if let Role::Configured(settings) = plan.role { settings.partitions.into() } else { 0 };
        Ok(found.or(stored).unwrap_or(TopicFacts::assumed(partitions)))
    }

    /// Appends this batch and those that wait behind it, syncs once, and answers them.
    async fn store(&mut self, outbox: &mut Outbox<'_>, facts: &TopicFacts, first: Job) -> Result<(), Failure> {
        let (mut answers, mut next, mut result) = (Vec::new(), Some(first), Ok(()));
        while let Some(job) = next.take() {
            let verdict: Verdict = match self.intake.take(outbox, facts, &job).await {
                Ok(()) => Ok(()),
                Err(NotTaken::Refused(refusal)) => Err(refusal),
                Err(NotTaken::Full(needed_len)) => {
                    self.needed_len = needed_len;
                    Err(Refusal::FULL)
                }
                Err(NotTaken::Storage(failure)) => {
                    result = Err(failure);
                    Err(Refusal::STORAGE)
                }
            };
            answers.push((job.stamp, verdict, job.reply));
            if result.is_ok() && answers.len() < GROUP_LEN {
                next = self.jobs.try_recv();
            }
        }
        if result.is_ok() {
            result = outbox.sync().await;
        }
        for (stamp, verdict, reply) in answers {
            let verdict = if result.is_ok() { verdict } else { Err(Refusal::STORAGE) };
            let _ = reply.send(self.intake.answer(stamp, verdict));
        }
        result
    }

    /// A topic that has left LogAppendTime is no reason to take no records. The next facts correct the setting.
    fn forwarded(&self, result: Result<(), Failure>) -> Result<(), Failure> {
        let Err(OutboxError::Client(error @ Error::Invalid(_))) = result else { return result };
        warn!(topic = self.name, "{error}");
        Ok(())
    }

    /// Moves the backlog to a file of the configured size, once it fits. Returns whether it has.
    async fn resize(&mut self, outbox: &mut Outbox<'_>, status: &Status, size: u64) -> Result<bool, Failure> {
        let size = size - size % FileStorage::SECTOR_LEN;
        if size == outbox.machine().storage().size() || !fits(outbox, size) || Instant::now() < self.resize_at {
            return Ok(false);
        }
        let copied = match self.folder.open_draft(size) {
            Ok(draft) => {
                if status.obstacle.is_none() {
                    outbox.settle(SETTLE_LIMIT).await?;
                }
                outbox.machine_mut().copy_to(draft, &mut vec![0; 128 << 10]).await
            }
            Err(error) => Err(OutboxError::Storage(error)),
        };
        if let Err(failure) = copied {
            warn!(topic = self.name, "the spool keeps its old size for now: {failure}");
            self.resize_at = Instant::now() + RESIZE_PAUSE;
            return self.folder.remove_draft().map(|()| false).map_err(OutboxError::Storage);
        }
        self.folder.adopt_draft().map_err(OutboxError::Storage)?;
        info!(topic = self.name, size, "the spool has its new size");
        Ok(true)
    }

    /// Logs what a new role has to wait for.
    fn announce(&self, outbox: &mut Outbox<'_>, role: Role) {
        let (topic, records) = (&self.name, outbox.status().records);
        match role {
            Role::Configured(SpoolTopic { size, .. }) if !fits(outbox, size) => {
                info!(topic, records, size, "the spool keeps its old size until its backlog fits");
            }
            Role::Retired if records > 0 => info!(topic, records, "no listener has this topic: its backlog drains"),
            _ => {}
        }
        if matches!(role, Role::Configured(SpoolTopic { repartition: true, .. })) && records > 0 {
            info!(topic, records, "waiting records are partitioned again if the cluster lacks their partition");
        }
    }

    fn is_full(&mut self, status: &Status) -> bool {
        if status.free_bytes >= self.needed_len || status.records == 0 {
            self.needed_len = 0;
        }
        status.free_bytes < self.needed_len.max(MIN_FREE_LEN)
    }

    /// Updates the state that connections and the health checks see.
    fn publish(&self, facts: &TopicFacts, is_full: bool, outage: Option<String>) {
        let readiness = if is_full { Readiness::Full } else { Readiness::Open };
        let state = State { partitions: Some(facts.partitions).filter(|count| *count > 0), readiness, outage };
        self.state.send_if_modified(|old| {
            if is_full && old.readiness != Readiness::Full {
                warn!(topic = self.name, "the spool is full, and clients have to wait");
            }
            std::mem::replace(old, state.clone()) != state
        });
    }
}

/// Gives the outbox a turn of at most `limit`.
async fn forward(outbox: &mut Outbox<'_>, pace: Pace, limit: Duration) -> Result<(), Failure> {
    match pace {
        Pace::Forward => outbox.run_for(limit).await,
        Pace::Settle => outbox.settle(limit).await.map(drop),
        // Even an empty sleep lasts until the timer's next millisecond.
        Pace::Wait(_) if limit.is_zero() => Ok(()),
        Pace::Wait(duration) => {
            sleep(duration.min(limit)).await;
            Ok(())
        }
    }
}

/// Lets the present backlog leave the partitions that the cluster lacks, if the operator wants that.
///
/// Each new plan needs it, because batches are checked against the old number of partitions until then.
fn repartition(outbox: &mut Outbox<'_>, role: Role) {
    if let Role::Configured(SpoolTopic { repartition: true, .. }) = role {
        outbox.machine_mut().repartition();
    }
}

/// Whether the backlog fits into a file of this size.
fn fits(outbox: &mut Outbox<'_>, size: u64) -> bool {
    // The first and the last sector of the backlog count whole, and two stay free.
    let needed = (outbox.status().bytes + 4 * FileStorage::SECTOR_LEN).next_multiple_of(FileStorage::SECTOR_LEN);
    size >= needed.min(outbox.machine().storage().size())
}

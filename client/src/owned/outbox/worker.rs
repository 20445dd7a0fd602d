//! The loop on an outbox's thread. It forwards records, appends new ones, and answers the calls of the handles.
//!
//! The loop blocks only on the file and in one place on the network, where a new command wakes it.

use super::command::{AppendCall, CloseCall, DiscardCounts, OutboxCommand, OutboxReport};
use super::refusals::{LatestRefusals, RefusalRecorder, RefusedRecord};
use crate::adapters::{self, FileStorage, Network, ThreadedNetwork, block_on, fail_if_held_too_long};
use crate::error::Error;
use crate::outbox::{Obstacle, OutboxError, Status};
use crate::owned::error::{ClientError, ErrorFacts, ErrorKind};
use crate::owned::explain::explain;
use crate::owned::non_waiting::NonWaitingNetwork;
use crate::owned::ready_calls::ReadyCalls;
use crate::owned::reply::{Reply, lock};
use crate::producer::Flushed;
use crate::time::{NEVER, millis};
use core::cell::RefCell;
use core::pin::pin;
use core::task::{Context, Poll, Waker};
use core::time::Duration;
use kafka_view::ApiKey;
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex};
use std::time::Instant;
use std::vec::Vec;

/// How long forwarding pauses after an error, which is most likely a failure of the file.
const FORWARDING_RETRY_MS: u64 = 1000;

/// How long forwarding may keep the thread from answering calls.
const FORWARDING_TURN_MS: u64 = 100;

pub(super) type FileOutbox<'m, 'n> =
    adapters::Outbox<'m, FileStorage, NonWaitingNetwork<'n, ThreadedNetwork>, RefusalRecorder<'n>>;

pub(super) struct OutboxWorker<'m, 'n> {
    outbox: FileOutbox<'m, 'n>,
    path: &'n Path,
    report: &'n Mutex<OutboxReport>,
    forwarding: Forwarding,
    /// The calls whose records are still to be appended, oldest first.
    appends: VecDeque<AppendCall>,
    flushes: Vec<FlushCall>,
    ready_calls: ReadyCalls,
    /// Whether the file has failed during an append. The next sync then reports those records once more.
    has_failed_append: bool,
    /// Since when the waiting calls have seen an obstacle that needs an operator, or `NEVER`.
    held_since: u64,
    refusals: &'n RefCell<LatestRefusals>,
    /// The counts at the start, or the highest that a flush of any handle has reported. `close` reports only newer ones.
    reported: DiscardCounts,
}

enum Forwarding {
    On,
    /// The application has called `disconnect`.
    Off,
    Failed {
        error: ClientError,
        retry_at: u64,
    },
}

/// A call that waits until the records before `end` have left the outbox.
struct FlushCall {
    end: u64,
    deadline: u64,
    /// The discarded records that the calling handle already knows of.
    reported: Arc<Mutex<DiscardCounts>>,
    reply: Reply<Flushed>,
}

impl<'m, 'n> OutboxWorker<'m, 'n> {
    /// Reads the file, and publishes the first report.
    pub fn open(
        outbox: FileOutbox<'m, 'n>,
        path: &'n Path,
        report: &'n Mutex<OutboxReport>,
        refusals: &'n RefCell<LatestRefusals>,
    ) -> Result<Self, ClientError> {
        let mut worker = OutboxWorker {
            outbox,
            path,
            report,
            forwarding: Forwarding::On,
            appends: VecDeque::new(),
            flushes: Vec::new(),
            ready_calls: ReadyCalls::default(),
            has_failed_append: false,
            held_since: NEVER,
            refusals,
            reported: DiscardCounts::from(&Status::default()),
        };
        block_on(worker.outbox.sync()).map_err(|error| worker.explain(error))?;
        worker.reported = DiscardCounts::from(&worker.publish_report());
        Ok(worker)
    }

    /// Runs until a handle closes the outbox. Returns that call's reply with its result.
    pub fn run(mut self, commands: &Receiver<OutboxCommand>) -> (Reply<()>, Result<(), ClientError>) {
        loop {
            for command in commands.try_iter() {
                if let Some(CloseCall { limit, reply }) = self.start_command(command) {
                    return (reply, self.close(limit));
                }
            }
            self.append_and_sync();
            self.flushes.retain(|call| !call.reply.is_canceled());
            self.ready_calls.remove_canceled();
            if !self.appends.is_empty() || !self.flushes.is_empty() || !self.ready_calls.is_empty() {
                self.reconnect();
            }
            let forward_at = self.forward();
            // Forwarding may have made room for the calls that wait.
            let has_appended = self.append_and_sync();
            let answer_at = self.answer_waiting_calls();
            if !has_appended {
                block_on(self.outbox.network.inner.wait(forward_at.min(answer_at)));
            }
        }
    }

    /// Carries out a command, or queues it. A call of `close` is handed back.
    fn start_command(&mut self, command: OutboxCommand) -> Option<CloseCall> {
        let now = self.now();
        match command {
            OutboxCommand::Append(call) => self.appends.push_back(call),
            OutboxCommand::Flush { timeout, reported, reply } => {
                self.append_and_sync();
                self.outbox.machine_mut().flush();
                let end = self.outbox.status().accepted;
                self.flushes.push(FlushCall { end, deadline: now.saturating_add(millis(timeout)), reported, reply });
            }
            OutboxCommand::Ready(reply) => {
                self.ready_calls.start(self.outbox.machine_mut(), now, reply);
            }
            OutboxCommand::Disconnect(reply) => {
                block_on(self.outbox.disconnect());
                self.forwarding = Forwarding::Off;
                reply.send(Ok(()));
            }
            OutboxCommand::Bind { cluster_id, reply } => {
                let result = block_on(self.outbox.bind(cluster_id.as_deref()));
                reply.send(result.map_err(|error| self.explain(error)));
            }
            OutboxCommand::RefuseNext(reply) => {
                let is_refusing = self.outbox.refuse_next();
                if is_refusing {
                    self.reconnect(); // the record leaves as a part of forwarding
                }
                reply.send(Ok(is_refusing));
            }
            OutboxCommand::Repartition(reply) => {
                self.outbox.machine_mut().repartition();
                reply.send(Ok(()));
            }
            OutboxCommand::Close(call) => return Some(call),
        }
        None
    }

    fn reconnect(&mut self) {
        if matches!(self.forwarding, Forwarding::Off) {
            self.forwarding = Forwarding::On;
        }
    }

    /// Appends the waiting records that fit, syncs once for all of them, and answers their calls. Returns whether it has
    /// appended any.
    fn append_and_sync(&mut self) -> bool {
        self.appends.retain(|call| !call.reply.is_canceled());
        if self.appends.is_empty() {
            return false;
        }
        if self.has_failed_append {
            match block_on(self.outbox.sync()) {
                Ok(()) | Err(OutboxError::Unconfirmed { .. }) => self.has_failed_append = false,
                Err(error) => {
                    let error = self.explain(error);
                    self.fail_appends(&error);
                    return false;
                }
            }
        }

        let accepted_before = self.outbox.status().accepted;
        let mut finished = Vec::new();
        let mut is_full = false;
        for mut call in core::mem::take(&mut self.appends) {
            // A call must not overtake one that waits for room.
            let result = if is_full { Err(OutboxError::Full) } else { self.append_records(&mut call) };
            if call.waits_for_room && matches!(result, Err(OutboxError::Full)) {
                is_full = true;
                self.appends.push_back(call);
            } else {
                finished.push((call.reply, result.map_err(|error| self.explain(error))));
            }
        }
        let has_appended = self.outbox.status().accepted != accepted_before;

        let synced = block_on(self.outbox.sync()).map_err(|error| self.explain(error));
        self.publish_report();
        if let Err(error) = &synced {
            self.has_failed_append = true;
            self.fail_appends(error);
        }
        for (reply, result) in finished {
            reply.send(synced.clone().and(result));
        }
        has_appended
    }

    fn append_records(&mut self, call: &mut AppendCall) -> Result<(), OutboxError<io::Error>> {
        while let Some(record) = call.records.front() {
            record.lend(|record| block_on(self.outbox.try_send(record)))?;
            call.records.pop_front();
        }
        Ok(())
    }

    fn fail_appends(&mut self, error: &ClientError) {
        for call in self.appends.drain(..) {
            call.reply.send(Err(error.clone()));
        }
    }

    /// Forwards until the outbox would wait for the network, or its turn ends. Returns the uptime at which to call this again.
    fn forward(&mut self) -> u64 {
        let now = self.now();
        match self.forwarding {
            Forwarding::Off => return NEVER,
            Forwarding::Failed { retry_at, .. } if now < retry_at => return retry_at,
            _ => self.forwarding = Forwarding::On,
        }
        self.outbox.network.yield_at = Some(now + FORWARDING_TURN_MS);
        let result = poll_once(self.outbox.run_for(Duration::MAX));
        self.outbox.network.yield_at = None;
        let Poll::Ready(Err(error)) = result else {
            return self.outbox.network.wake_at;
        };
        let retry_at = now + FORWARDING_RETRY_MS;
        self.forwarding = Forwarding::Failed { error: self.explain(error), retry_at };
        // A socket that nobody serves would end every wait at once.
        block_on(self.outbox.disconnect());
        retry_at
    }

    /// Answers the calls that have waited long enough. Returns the uptime at which to call this again.
    fn answer_waiting_calls(&mut self) -> u64 {
        let status = self.publish_report();
        let now = self.now();
        for call in core::mem::take(&mut self.flushes) {
            let is_flushed = status.accepted - status.records >= call.end;
            if call.reply.is_canceled() {
                continue;
            } else if is_flushed || now >= call.deadline {
                let discarded = self.report_discarded(&status, &call.reported);
                let flushed = if is_flushed { Flushed::All } else { Flushed::TimedOut };
                call.reply.send(discarded.map_or(Ok(flushed), Err));
            } else {
                self.flushes.push(call);
            }
        }

        let gives_up_at = self.give_up_if_held().unwrap_or_else(|error| {
            self.fail_appends(&error);
            for call in self.flushes.drain(..) {
                call.reply.send(Err(error.clone()));
            }
            self.held_since = NEVER;
            NEVER
        });

        let (machine, network) = self.outbox.machine_and_network();
        let network = network.inner.diagnostics();
        let check_at = self.ready_calls.answer(machine, now, |machine, error| explain(error.into(), machine, &network));
        self.flushes.iter().map(|call| call.deadline).fold(gives_up_at.min(check_at), u64::min)
    }

    /// The error for the records that have left the outbox undelivered since a handle's last flush, if there are any.
    fn report_discarded(&mut self, status: &Status, reported: &Mutex<DiscardCounts>) -> Option<ClientError> {
        let mut reported = lock(reported);
        if let Some(error) = self.refused_since(&reported, status) {
            reported.refused = status.refused;
            self.reported.refused = status.refused;
            return Some(error);
        }
        if let Some(error) = self.damaged_since(&reported, status) {
            reported.damaged = status.damaged;
            self.reported.damaged = status.damaged;
            return Some(error);
        }
        let records = status.dropped.saturating_sub(reported.dropped);
        reported.dropped = status.dropped;
        let facts = ErrorFacts { path: Some(self.path.into()), ..ErrorFacts::default() };
        (records > 0).then(|| ClientError::new(ErrorKind::Dropped { records }, facts))
    }

    fn refused_since(&self, reported: &DiscardCounts, status: &Status) -> Option<ClientError> {
        let cause = self.refusals.borrow().removed.as_ref()?.cause;
        let records = status.refused.saturating_sub(reported.refused);
        (records > 0).then(|| self.explain(OutboxError::Refused { records, cause }))
    }

    fn damaged_since(&self, reported: &DiscardCounts, status: &Status) -> Option<ClientError> {
        let records = status.damaged.saturating_sub(reported.damaged);
        (records > 0).then(|| self.explain(OutboxError::Damaged { records }))
    }

    /// The file of refused records, unless the application has a handler for them.
    fn refused_file(&self) -> Option<&Path> {
        self.outbox.machine().handler().sink.file_path()
    }

    /// Fails if calls wait for records that cannot leave without an operator. Otherwise returns when to check again.
    fn give_up_if_held(&mut self) -> Result<u64, ClientError> {
        if self.appends.is_empty() && self.flushes.is_empty() {
            self.held_since = NEVER;
            return Ok(NEVER);
        }
        if let Forwarding::Failed { error, .. } = &self.forwarding {
            return Err(error.clone());
        }
        let now = self.outbox.network.now();
        let result = fail_if_held_too_long(self.outbox.machine(), &mut self.held_since, now);
        result.map_err(|error| lock(self.report).failure.clone().unwrap_or_else(|| self.explain(error)))
    }

    /// Makes the last records durable, and fails if there are damaged or refused records that no flush has reported.
    fn close(&mut self, limit: Duration) -> Result<(), ClientError> {
        self.append_and_sync();
        self.settle(limit)?;
        let status = self.outbox.status();
        let refused = self.refused_since(&self.reported, &status).filter(|_| self.refused_file().is_some());
        self.damaged_since(&self.reported, &status).or(refused).map_or(Ok(()), Err)
    }

    /// Waits for the records in flight, so that the next start does not send them again.
    fn settle(&mut self, limit: Duration) -> Result<(), ClientError> {
        let deadline = self.now().saturating_add(millis(limit));
        while matches!(self.forwarding, Forwarding::On) {
            let remaining = Duration::from_millis(deadline.saturating_sub(self.now()));
            if let Poll::Ready(result) = poll_once(self.outbox.settle(remaining)) {
                self.publish_report();
                return result.map(drop).map_err(|error| self.explain(error));
            }
            let wake_at = self.outbox.network.wake_at;
            block_on(self.outbox.network.inner.wait(wake_at));
        }
        Ok(())
    }

    fn publish_report(&mut self) -> Status {
        let status = self.outbox.status();
        let mut report = lock(self.report);
        report.failure = match (&self.forwarding, status.obstacle) {
            (Forwarding::Failed { error, .. }, _) => Some(error.clone()),
            (_, Some(obstacle)) => {
                // The first explanation of a failed connection is kept, because the next attempt erases details such as the
                // reason for a failed login.
                let kind = ErrorKind::Outbox(OutboxError::Held(obstacle));
                let earlier = report.failure.take().filter(|earlier| earlier.kind() == kind && !is_about_records(kind));
                earlier.or_else(|| Some(self.explain(OutboxError::Held(obstacle))))
            }
            (_, None) => None,
        };
        report.status = status;
        report.reported_at = Instant::now();
        status
    }

    fn explain(&self, error: OutboxError<io::Error>) -> ClientError {
        let kind = ErrorKind::from(&error);
        let network = self.outbox.network.inner.diagnostics();
        let refusals = self.refusals.borrow();
        let destination = match error {
            OutboxError::Refused { .. } => refusals.removed.as_ref().map(RefusedRecord::destination),
            OutboxError::Held(Obstacle::Handler(_)) => refusals.kept.as_ref().map(RefusedRecord::destination),
            _ if is_about_records(kind) => self.outbox.machine().blocked_destination(),
            _ => None,
        };
        let mut facts = ErrorFacts::collect(kind, destination, self.outbox.machine(), &network);
        if matches!(kind, ErrorKind::Outbox(_)) {
            facts.path = Some(self.path.into());
            facts.refused_file = self.refused_file().map(Into::into);
        }
        if matches!(error, OutboxError::Held(Obstacle::Handler(_))) {
            facts.refused_file_failure.clone_from(&refusals.file_failure);
        }
        if let OutboxError::Storage(source) = error {
            facts.source = Some(Arc::new(source));
        }
        ClientError::new(kind, facts)
    }

    fn now(&mut self) -> u64 {
        self.outbox.network.now().uptime()
    }
}

/// Whether the cluster objects to certain records or their topic, rather than to the connection or the producer.
fn is_about_records(kind: ErrorKind) -> bool {
    matches!(kind.reason(), Some(Error::Broker(ApiKey::METADATA | ApiKey::PRODUCE, _) | Error::RequestTooLarge))
}

/// Runs a call of the outbox until it ends or would wait for the network. The file blocks, so its work is never canceled.
fn poll_once<T>(call: impl Future<Output = T>) -> Poll<T> {
    pin!(call).poll(&mut Context::from_waker(Waker::noop()))
}

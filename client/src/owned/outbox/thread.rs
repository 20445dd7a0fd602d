//! Starts an outbox's thread, sends it commands, and ends it with the last handle.

use super::command::{AppendCall, CloseCall, DiscardCounts, OutboxCommand, OutboxReport};
use super::copied_record::CopiedRecord;
use super::refusals::{RefusalRecorder, RefusalSink};
use super::worker::OutboxWorker;
use crate::adapters::{self, FileStorage, ThreadedNetwork};
use crate::error::{Error, Invalid};
use crate::outbox::Status;
use crate::owned::error::ClientError;
use crate::owned::non_waiting::NonWaitingNetwork;
use crate::owned::reply::{PendingReply, Reply, lock, reply_channel};
use crate::owned::settings::ClientSettings;
use crate::producer::{Flushed, Memory, Record};
use crate::time::millis;
use core::cell::RefCell;
use core::time::Duration;
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Instant;

/// How long `close` and a drop wait for the records that are in flight.
const CLOSE_LIMIT: Duration = Duration::from_secs(5);
const DROP_LIMIT: Duration = Duration::from_secs(1);

/// The link from all handles of an outbox to its thread.
pub(super) struct OutboxThread {
    commands: Sender<OutboxCommand>,
    waker: Arc<mio::Waker>,
    report: Arc<Mutex<OutboxReport>>,
    /// Whether a drop waits until the file is unlocked.
    is_blocking: bool,
}

impl OutboxThread {
    /// Starts the thread. The reply arrives once the thread has opened the file.
    pub fn spawn(
        settings: &ClientSettings,
        path: &Path,
        is_blocking: bool,
    ) -> Result<(Self, PendingReply<()>), ClientError> {
        let mut network = settings.unchecked_std_network()?;
        let waker = network.make_responsive()?;
        let (commands, inbox) = channel();
        let report = OutboxReport { status: Status::default(), reported_at: Instant::now(), failure: None };
        let report = Arc::new(Mutex::new(report));
        let (opened, pending_open) = reply_channel();

        let settings = settings.clone();
        let path = path.to_path_buf();
        let shared_report = Arc::clone(&report);
        thread::Builder::new().name("kafka-view-outbox".into()).spawn(move || {
            let mut opened = Some(opened);
            let ended = open_and_run(&settings, &path, network, &shared_report, &mut opened, &inbox);
            lock(&shared_report).failure = Some(Error::from(Invalid::Closed).into());
            // The file is unlocked by now, so the caller can open it again.
            match (ended, opened) {
                (Ok((closed, result)), _) => closed.send(result),
                (Err(error), Some(opened)) => opened.send(Err(error)),
                (Err(_), None) => {}
            }
        })?;
        Ok((OutboxThread { commands, waker, report, is_blocking }, pending_open))
    }

    pub fn send(&self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> PendingReply<()> {
        let mut record = Record::new(topic, value);
        record.key = key;
        self.send_record(&record)
    }

    pub fn send_record(&self, record: &Record<'_>) -> PendingReply<()> {
        self.send_all([*record])
    }

    pub fn send_all<'r>(&self, records: impl IntoIterator<Item = Record<'r>>) -> PendingReply<()> {
        let records = records.into_iter().map(|record| CopiedRecord::new(&record)).collect();
        self.call(|reply| OutboxCommand::Append(AppendCall { records, waits_for_room: true, reply }))
    }

    pub fn try_send(&self, record: &Record<'_>) -> PendingReply<()> {
        let records = [CopiedRecord::new(record)].into();
        self.call(|reply| OutboxCommand::Append(AppendCall { records, waits_for_room: false, reply }))
    }

    pub fn flush_timeout(&self, timeout: Duration, reported: Arc<Mutex<DiscardCounts>>) -> PendingReply<Flushed> {
        self.call(|reply| OutboxCommand::Flush { timeout, reported, reply })
    }

    pub fn ready(&self) -> PendingReply<()> {
        self.call(OutboxCommand::Ready)
    }

    pub fn disconnect(&self) -> PendingReply<()> {
        self.call(OutboxCommand::Disconnect)
    }

    pub fn bind(&self, cluster_id: Option<&str>) -> PendingReply<()> {
        self.call(|reply| OutboxCommand::Bind { cluster_id: cluster_id.map(Into::into), reply })
    }

    pub fn refuse_next(&self) -> PendingReply<bool> {
        self.call(OutboxCommand::RefuseNext)
    }

    pub fn repartition(&self) -> PendingReply<()> {
        self.call(OutboxCommand::Repartition)
    }

    pub fn close(&self) -> PendingReply<()> {
        self.call(|reply| OutboxCommand::Close(CloseCall { limit: CLOSE_LIMIT, reply }))
    }

    pub fn status(&self) -> Status {
        let report = lock(&self.report);
        let age_ms = report.status.age_ms.map(|age_ms| age_ms.saturating_add(millis(report.reported_at.elapsed())));
        Status { age_ms, ..report.status }
    }

    pub fn last_failure(&self) -> Option<ClientError> {
        lock(&self.report).failure.clone()
    }

    fn call<T>(&self, command: impl FnOnce(Reply<T>) -> OutboxCommand) -> PendingReply<T> {
        let (reply, pending) = reply_channel();
        // If the thread has ended, the command is dropped, and its reply says that the outbox is closed.
        if self.commands.send(command(reply)).is_ok() {
            let _ = self.waker.wake();
        }
        pending
    }
}

impl Drop for OutboxThread {
    fn drop(&mut self) {
        let closed = self.call(|reply| OutboxCommand::Close(CloseCall { limit: DROP_LIMIT, reply }));
        if self.is_blocking {
            let _ = closed.wait();
        }
    }
}

/// Opens the outbox, takes `opened` to report that, and runs until the outbox is closed. Returns the reply to the closing call,
/// with its result.
fn open_and_run(
    settings: &ClientSettings,
    path: &Path,
    mut network: ThreadedNetwork,
    report: &Mutex<OutboxReport>,
    opened: &mut Option<Reply<()>>,
    commands: &Receiver<OutboxCommand>,
) -> Result<(Reply<()>, Result<(), ClientError>), ClientError> {
    let config = settings.outbox_config()?;
    settings.check_std_connection(&config.producer.client)?;
    let mut memory = Memory::on_heap(settings.memory_len.saturating_add(config.buffer_len));
    let storage = FileStorage::open(path, settings.outbox_len)?;
    let sink = match &settings.on_refusal {
        Some(handler) => RefusalSink::Handler(Arc::clone(handler)),
        None => RefusalSink::file_beside(path, &storage)?,
    };
    let refusals = RefCell::default();
    let outbox = adapters::Outbox::new(storage, NonWaitingNetwork::new(&mut network), &config, &mut memory)?;
    let mut outbox = outbox.with_handler(RefusalRecorder { latest: &refusals, sink });
    settings.apply_to(outbox.machine_mut());
    let worker = OutboxWorker::open(outbox, path, report, &refusals)?;
    if let Some(opened) = opened.take() {
        opened.send(Ok(()));
    }
    Ok(worker.run(commands))
}

//! The outbox's public facade. It joins the `LogWriter`, the `OutboxForwarder` and the application's handler.
//!
//! Each call that needs the storage runs a `StorageTask`, which `tasks` carries out.

mod tasks;

use super::buffer::BufferedStorage;
use super::checkpoint::Checkpoint;
use super::config::{OutboxConfig, WhenFull};
use super::entry::EntryKind;
use super::error::{LogError, OutboxError};
use super::forwarder::OutboxForwarder;
use super::handler::{Handler, Logged};
use super::log::{LogPosition, SectorLog};
use super::obstacle::Obstacle;
use super::recovery::recover;
use super::status::Status;
use super::storage::{Geometry, Medium, Storage};
use super::writer::{LogWriter, StorageState};
use crate::bytes::copy;
use crate::cluster::hash_cluster_id;
use crate::connection::LoginFailure;
use crate::error::{Error, Invalid};
use crate::machine::{Machine, Socket};
use crate::producer::{Memory, OutboxProducer, Record};
use crate::time::{MIN_UNIX_MS, Time};
use core::fmt;
use kafka_view::Str;

/// An outbox without a network. Drive it as a [`Machine`], and call [`work`](Self::work) whenever it [is due](Self::is_due).
///
/// Only its storage is async. If a call fails on the storage, or is canceled while it waits for the storage, the next call
/// reads the storage again.
///
/// After [`Error::Internal`], the outbox writes nothing more, and each call that could write fails with that error. A new
/// outbox on the same storage continues with the confirmed records.
pub struct Outbox<'m, S: Storage, H = ()> {
    when_full: WhenFull,
    /// How far the log was read for the latest attempt. This position is at or before the first record after the round, so the
    /// next round can start reading here.
    read_position: LogPosition,
    /// The number of records that were refused since the last report, and the latest reason.
    unreported_refusals: Option<(u64, Error)>,
    /// Whether the application has added a handler. Without one, refused records are discarded.
    has_handler: bool,
    writer: LogWriter<'m, S>,
    forwarder: OutboxForwarder<'m>,
    handler: H,
}

/// What a call needs from the storage.
#[derive(Clone, Copy)]
enum StorageTask {
    /// Makes room for an entry of this length.
    MakeRoom(u32),
    /// Makes the entries and the checkpoint durable.
    Sync,
    /// Finishes one attempt and builds the next, and then syncs.
    Forward(Time),
}

impl<'m, S: Storage> Outbox<'m, S> {
    /// Creates an outbox, which reads its storage in the first call. `entropy` must be unpredictable.
    ///
    /// # Errors
    ///
    /// A setting or the geometry is invalid, or the memory is too small.
    pub fn new<const K: usize, const P: usize, const T: usize, const N: usize, const Q: usize>(
        storage: S,
        config: &'m OutboxConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, K, P, T, N, Q>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        config.check_producer_settings()?;
        if !storage.geometry().is_valid() {
            return Err(Invalid::Geometry.into());
        }
        let (producer, buffer) = OutboxProducer::new(&config.producer, memory, config.buffer_len, entropy)?;
        let (writer, limits) = LogWriter::new(storage, buffer)?;
        Ok(Outbox {
            when_full: config.when_full,
            read_position: LogPosition::default(),
            unreported_refusals: None,
            has_handler: false,
            writer,
            forwarder: OutboxForwarder::new(producer, limits),
            handler: (),
        })
    }

    /// Passes refused records to a handler. A handler that keeps notes must be added before the first `send`, at every start.
    pub fn with_handler<H: Handler>(self, handler: H) -> Outbox<'m, S, H> {
        let Outbox { when_full, read_position, unreported_refusals, mut writer, forwarder, .. } = self;
        if H::KEEPS_NOTES {
            writer.enable_notes();
        }
        Outbox { when_full, read_position, unreported_refusals, has_handler: true, writer, forwarder, handler }
    }
}

impl<'m, S: Storage, H: Handler> Outbox<'m, S, H> {
    /// Appends a record. It is confirmed by the next [`sync`](Self::sync).
    ///
    /// The record is accepted if and only if this returns `Ok`, so a canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The record is invalid or can never fit, the storage has failed or is no outbox, or it is full ([`OutboxError::Full`]).
    pub async fn send(&mut self, record: &Record<'_>, now: Time) -> Result<(), OutboxError<S::Error>> {
        let accepted_at = now.date().unwrap_or(-1);
        let len = self.writer.check_record(record, accepted_at)?;
        self.forwarder.producer.check_record_is_sendable(record.topic, record.content_len(), now)?;
        if !self.can_append_without_io(len) {
            self.run_storage_task(StorageTask::MakeRoom(len)).await?;
        }
        self.writer.push_record(record, accepted_at, len, &self.forwarder.checkpoint);
        self.handler.apply(Logged::Record);
        self.forwarder.schedule_storage_work(now.uptime() + u64::from(self.forwarder.producer.config().linger_ms));
        Ok(())
    }

    /// Appends a note for a handler that [keeps notes](Handler::KEEPS_NOTES). If a later entry survives a power cut, so does
    /// the note.
    ///
    /// # Errors
    ///
    /// The same as for [`send`](Self::send).
    pub async fn note(&mut self, note: &[u8]) -> Result<(), OutboxError<S::Error>> {
        let len = self.writer.check_body_len(note.len())?;
        if !self.can_append_without_io(len) {
            self.run_storage_task(StorageTask::MakeRoom(len)).await?;
        }
        self.writer.log.append_entry(EntryKind::Note, len, &mut |body| copy(body, note));
        self.handler.apply(Logged::Note(note));
        Ok(())
    }

    /// Confirms the accepted records: they now survive a power cut. The first call opens the storage.
    ///
    /// # Errors
    ///
    /// The storage has failed or is no outbox. After a failure with records that were not synced, one call also fails with
    /// [`OutboxError::Unconfirmed`].
    pub async fn sync(&mut self) -> Result<(), OutboxError<S::Error>> {
        self.run_storage_task(StorageTask::Sync).await?;
        self.writer.report_unconfirmed()
    }

    /// Whether [`work`](Self::work) should be called. The deadline that [`advance`](Machine::advance) returns accounts for this.
    #[must_use]
    pub fn is_due(&self, now: Time) -> bool {
        !self.is_usable() || self.forwarder.work_due_at() <= now.uptime()
    }

    /// Saves the progress, passes a refused record to the handler, and starts the next round. It also syncs.
    ///
    /// # Errors
    ///
    /// The storage has failed or is no outbox.
    pub async fn work(&mut self, now: Time) -> Result<(), OutboxError<S::Error>> {
        self.run_storage_task(StorageTask::Forward(now)).await?;
        // The status shows the cluster's errors while they last. One that is kept would fail a later call of `ready`.
        self.forwarder.producer.cluster.take_error();
        Ok(())
    }

    /// Makes the accepted records due at once, instead of after `linger_ms`.
    pub fn flush(&mut self) {
        self.forwarder.flush_before(self.writer.log.next_record_number());
    }

    /// Gives up all connections before the link goes off. Perform each socket's [action](Socket::action), and do not call
    /// [`advance`](Machine::advance) until the link is back. The outbox then connects without a backoff. Its
    /// [`status`](Self::status) no longer shows an outage of the link.
    ///
    /// An open round is sent again, as after a broken connection. It counts as possible duplicates if the broker may have
    /// forgotten the producer by then.
    pub fn disconnect(&mut self) {
        self.forwarder.disconnect();
    }

    /// Whether no record is waiting, and the stored checkpoint confirms that.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.is_settled() && self.forwarder.checkpoint.cursor == self.writer.log.next_record_number()
    }

    /// Stops forwarding, or resumes it. A paused outbox sends no records, not even those of an open round, and its status shows
    /// [`Obstacle::Paused`]. A request that is already in flight is not canceled.
    pub fn set_paused(&mut self, is_paused: bool) {
        self.forwarder.set_paused(is_paused);
    }

    /// Keeps new rounds from starting, or lets them start again. An open round continues until the outbox
    /// [is settled](Self::is_settled). The adapters set this in each call that forwards; use their `settle` instead.
    pub fn set_settling(&mut self, is_settling: bool) {
        self.forwarder.set_settling(is_settling);
    }

    /// Limits the next round to about `len` bytes, because other outboxes of the gateway share the link.
    #[doc(hidden)]
    pub fn limit_next_round(&mut self, len: usize) {
        self.forwarder.producer.limit_next_round(len);
    }

    /// Lets the outbox retry whatever has failed. The gateway calls it when a topic's turn starts.
    #[doc(hidden)]
    pub fn end_backoffs(&mut self) {
        self.forwarder.producer.end_backoffs();
    }

    /// Whether records wait for nothing but the end of a backoff. The answer holds only right after `advance`.
    #[doc(hidden)]
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        !self.was_work_due() && self.forwarder.is_stalled()
    }

    /// Whether no round is open, and the stored checkpoint confirms that. Nothing is then sent again after a restart.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.is_usable() && !self.forwarder.checkpoint.round.is_open() && self.forwarder.is_checkpoint_saved()
    }

    /// The backlog and the counters. They are zero until the storage has been read.
    #[must_use]
    pub fn status(&self, now: Time) -> Status {
        let mut status = self.writer.status(&self.forwarder.checkpoint);
        let accepted_at = self.writer.oldest_accepted_at;
        if accepted_at >= MIN_UNIX_MS && status.records > 0 {
            status.age_ms = now.date().map(|now| now.saturating_sub(accepted_at).max(0) as u64);
        }
        status.obstacle = self.forwarder.obstacle();
        status
    }

    /// Returns an [`OutboxError::Refused`] for the records that were refused since the last call.
    pub fn take_refused(&mut self) -> Option<OutboxError<S::Error>> {
        self.unreported_refusals.take().map(|(records, cause)| OutboxError::Refused { records, cause })
    }

    /// Like [`take_refused`](Self::take_refused), but only if no handler has received the records.
    pub(crate) fn take_discarded(&mut self) -> Option<OutboxError<S::Error>> {
        if self.has_handler { None } else { self.take_refused() }
    }

    /// Removes and returns the latest warning that holds up no record: [`Invalid::Compression`] or [`Invalid::LogAppendTime`].
    /// The client's log has these too.
    pub fn take_warning(&mut self) -> Option<Error> {
        self.forwarder.producer.take_warning()
    }

    /// Returns an [`OutboxError::Damaged`] for the records that were skipped as damaged since the last call.
    pub fn take_damaged(&mut self) -> Option<OutboxError<S::Error>> {
        let records = self.forwarder.take_unreported_damage();
        (records > 0).then_some(OutboxError::Damaged { records })
    }

    /// Forwards only to the cluster with this ID from now on, or with `None` to the next one that answers.
    ///
    /// An outbox binds itself to the first cluster that it forwards to. If the binding changes during a round, that round is
    /// sent again, and counts as possible duplicates.
    ///
    /// # Errors
    ///
    /// The storage has failed or is no outbox.
    pub async fn bind(&mut self, cluster_id: Option<&str>) -> Result<(), OutboxError<S::Error>> {
        self.run_storage_task(StorageTask::Sync).await?;
        self.forwarder.bind_to_cluster(cluster_id.map(|id| hash_cluster_id(id.into())));
        self.run_storage_task(StorageTask::Sync).await
    }

    /// Whether the outbox would forward to the cluster with this ID.
    #[must_use]
    pub fn accepts_cluster(&self, cluster_id: &str) -> bool {
        self.forwarder.checkpoint.accepts_cluster(hash_cluster_id(cluster_id.into()))
    }

    /// Gives up the record that an [`Obstacle::Fault`] holds back, such as one for a misspelled topic. The record goes to the
    /// handler, and counts as refused.
    ///
    /// Returns whether there is such a record. A fault that concerns all records, such as a wrong password, has none.
    pub fn refuse_next(&mut self) -> bool {
        self.is_usable() && self.forwarder.refuse_blocked_record()
    }

    /// Unblocks a backlog that waits for a missing partition. If a waiting record names a partition that its topic lacks, the
    /// record is forwarded as if it named none: by its key, as in Java, or else to any partition. Other records keep their
    /// partitions.
    ///
    /// The call applies to the records that [`status`](Self::status) counts at that moment, and its effect is not stored. If the
    /// open round waits for a missing partition, that round is sent again, and counts as possible duplicates.
    pub fn repartition(&mut self) {
        self.forwarder.repartition_before(self.writer.log.next_record_number());
    }

    /// Erases the storage, whatever it holds, and starts an empty outbox.
    ///
    /// # Errors
    ///
    /// The storage has failed. The next call then erases it again, as it does after a cancellation.
    pub async fn format(&mut self) -> Result<(), OutboxError<S::Error>> {
        self.forwarder.restart_from_checkpoint();
        self.forwarder.repartition_before(0);
        self.forwarder.flush_before(0);
        self.writer.schedule_format();
        self.run_storage_task(StorageTask::Sync).await
    }

    /// Copies the outbox to a blank storage with another number of sectors, through `buffer`. Use only one of the two afterwards.
    ///
    /// Until this returns `Ok`, the target may open as an outbox that lacks records. After a failure, erase it.
    ///
    /// # Errors
    ///
    /// A storage has failed, the target is not blank or has other sectors, or the backlog does not fit ([`OutboxError::Full`]).
    pub async fn copy_to(
        &mut self,
        target: impl Storage<Error = S::Error>,
        buffer: &mut [u8],
    ) -> Result<(), OutboxError<S::Error>> {
        self.run_storage_task(StorageTask::Sync).await?;
        let geometry = target.geometry();
        let own_geometry = self.writer.log.geometry();
        let has_same_sectors = own_geometry == Geometry { sectors: own_geometry.sectors, ..geometry };
        if !geometry.is_valid() || !has_same_sectors {
            return Err(OutboxError::OtherGeometry);
        }
        if !self.writer.log.fits_into_sectors(geometry.sectors) {
            return Err(OutboxError::Full);
        }
        // The target may be on the same chip, which a canceled or failed write leaves busy. The outbox then has to read its own
        // storage again.
        if geometry.medium == Medium::Flash {
            self.writer.state = StorageState::Busy;
        }
        let mut target = SectorLog::new(BufferedStorage::new(target, buffer));
        let result = match recover(&mut target, &mut { Checkpoint::NEW }).await {
            Ok(_) if target.head().last_serial == 0 => self.writer.log.copy_to(&mut target.buffer).await,
            Ok(_) => Err(LogError::Foreign),
            Err(error) => Err(error),
        };
        if result != Err(LogError::Storage) {
            self.writer.state = StorageState::Consistent;
        }
        let source = &mut self.writer.log.buffer;
        result.map_err(|error| {
            let has_source_failed = source.has_storage_error();
            if has_source_failed { source.take_error(error) } else { target.buffer.take_error(error) }
        })
    }

    /// The storage.
    pub fn storage(&self) -> &S {
        self.writer.log.buffer.storage()
    }

    /// The handler.
    pub fn handler(&self) -> &H {
        &self.handler
    }

    /// The handler, for changing it.
    pub fn handler_mut(&mut self) -> &mut H {
        &mut self.handler
    }

    /// See [`Producer::error_message`](crate::producer::Producer::error_message).
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.forwarder.producer.error_message()
    }

    /// The broker's reason for a failed login, its mechanisms, or a hint at what it expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.forwarder.producer.cluster.login_failure()
    }

    /// Whether the outbox [was due](Self::is_due) in the latest step.
    pub(crate) fn was_work_due(&self) -> bool {
        self.is_due(Time::new(self.forwarder.producer.cluster.brokers.context.now(), None))
    }

    pub(crate) fn config(&self) -> &'m crate::Config<'m> {
        &self.forwarder.producer.config().client
    }

    /// How long a call waits for a missing topic.
    pub(crate) fn new_topic_timeout_ms(&self) -> u32 {
        self.forwarder.producer.cluster.brokers.context.new_topic_timeout_ms()
    }

    pub(crate) fn obstacle(&self) -> Option<Obstacle> {
        self.forwarder.obstacle()
    }
}

impl<S: Storage, H> Outbox<'_, S, H> {
    /// Whether the state in memory can be trusted. If not, the next storage task reads the storage again, or fails.
    fn is_usable(&self) -> bool {
        self.writer.is_consistent() && !self.forwarder.is_corrupt()
    }

    /// Whether an entry of `len` bytes can be appended without running a storage task.
    fn can_append_without_io(&self, len: u32) -> bool {
        self.is_usable() && self.writer.can_append_without_io(len)
    }
}

#[cfg(feature = "std")]
impl<'m, S: Storage, H> crate::cluster::ClusterClient<'m> for Outbox<'m, S, H> {
    fn as_brokers(&self) -> &crate::cluster::Brokers<'m> {
        &self.forwarder.producer.cluster.brokers
    }

    fn as_brokers_mut(&mut self) -> &mut crate::cluster::Brokers<'m> {
        &mut self.forwarder.producer.cluster.brokers
    }

    fn broker_message(&self) -> Option<kafka_view::Str<'_>> {
        self.forwarder.producer.error_message()
    }

    fn needs_topic(&self, topic: crate::slot::TopicSlot) -> bool {
        self.forwarder.blocked_destination().is_some_and(|(blocked, _)| blocked == topic)
    }
}

#[cfg(all(feature = "file", unix))]
impl<S: Storage, H> Outbox<'_, S, H> {
    /// The topic of the record that the queue waits for, and its partition if that is known.
    pub(crate) fn blocked_destination(&self) -> Option<(&str, Option<i32>)> {
        let (topic, partition) = self.forwarder.blocked_destination()?;
        Some((self.forwarder.producer.cluster.brokers.topics.name(topic), partition))
    }
}

impl<'m, S: Storage, H> Machine<'m> for Outbox<'m, S, H> {
    fn advance(&mut self, now: Time) -> u64 {
        let deadline = self.forwarder.advance(now);
        if self.is_usable() { deadline } else { 0 }
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.forwarder.producer.socket(index)
    }
}

impl<S: Storage, H> fmt::Debug for Outbox<'_, S, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Outbox({} records)",
            self.writer.log.next_record_number().saturating_sub(self.forwarder.checkpoint.cursor)
        )
    }
}

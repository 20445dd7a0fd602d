//! The public face of the outbox, and the order of its work on the storage.

use super::buffer::Buffer;
use super::checkpoint::Checkpoint;
use super::config::{OutboxConfig, WhenFull};
use super::entry::{FRAME_LEN, Kind};
use super::error::{LogError, OutboxError};
use super::forwarder::Forwarder;
use super::handler::{Handler, Logged};
use super::log::{Log, Place, Room};
use super::record::{self, Body};
use super::recovery::{recall, recover};
use super::round::Limits;
use super::status::Status;
use super::storage::{Geometry, Medium, Storage};
use crate::bytes::{Writer, copy};
use crate::cluster::hash_cluster_id;
use crate::connection::LoginFailure;
use crate::error::{Error, Invalid, Resource};
use crate::machine::{Machine, Socket};
use crate::producer::{Memory, OutboxProducer, Record};
use crate::time::Time;
use core::fmt;
use kafka_view::Str;

/// An outbox without a network. Drive it as a [`Machine`], and call [`work`](Self::work) whenever it [is due](Self::is_due).
///
/// Only its storage is async. After a call that has failed on the storage, or was canceled while it waited for it, the next
/// one reads the storage again.
pub struct Outbox<'m, S: Storage, H = ()> {
    health: Health,
    when_full: WhenFull,
    /// The longest entry that fits into a new sector.
    max_len: u32,
    /// At or before the first record that waits.
    place: Place,
    /// At or before the first record after the round.
    after_round: Place,
    /// When the first record that waits was accepted, or -1.
    oldest: i64,
    /// The records that were not synced at a failure, and that no `sync` has reported.
    unconfirmed: u64,
    /// The records that the latest recovery has found after a gap.
    discarded: u16,
    /// The records that were refused since the last report, and the latest reason.
    refusals: Option<(u64, Error)>,
    log: Log<'m, S>,
    forwarder: Forwarder<'m>,
    handler: H,
}

/// Whether the fields agree with the storage.
#[derive(Clone, Copy, PartialEq)]
enum Health {
    Unread,
    /// The storage has to be erased first, because a `format` has not ended.
    Formatting,
    Sound,
    /// A call is at work, or has ended in the middle.
    Busy,
}

#[derive(Clone, Copy)]
enum Task {
    /// Making room for an entry of this length.
    Room(u32),
    Sync,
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
        config.check()?;
        if !storage.geometry().is_valid() {
            return Err(Invalid::Geometry.into());
        }
        let (courier, bytes) = OutboxProducer::new(&config.producer, memory, config.buffer_len, entropy)?;
        let log = Log::new(Buffer::new(storage, bytes));
        let (limits, max_len) = budget(&log)?;
        Ok(Outbox {
            health: Health::Unread,
            when_full: config.when_full,
            max_len,
            place: Place::default(),
            after_round: Place::default(),
            oldest: -1,
            unconfirmed: 0,
            discarded: 0,
            refusals: None,
            log,
            forwarder: Forwarder::new(courier, limits),
            handler: (),
        })
    }

    /// Passes refused records to a handler. Add one that keeps notes before the first `send`, at every start.
    pub fn with_handler<H: Handler>(self, handler: H) -> Outbox<'m, S, H> {
        let Outbox { when_full, place, after_round, oldest, unconfirmed, discarded, refusals, log, forwarder, .. } =
            self;
        let (mut health, mut max_len) = (self.health, self.max_len);
        if H::KEEPS_NOTES {
            max_len = max_len.saturating_sub(max_summary_len(log.geometry()));
            health = Health::Busy;
        }
        Outbox {
            health,
            when_full,
            max_len,
            place,
            after_round,
            oldest,
            unconfirmed,
            discarded,
            refusals,
            log,
            forwarder,
            handler,
        }
    }
}

/// The limits of a round, and the longest entry that fits into a sector beside their checkpoint.
fn budget(log: &Log<'_, impl Storage>) -> Result<(Limits, u32), Error> {
    let (entries, capacity) = (log.geometry().entries(), log.buffer.max_entry_len());
    let large_len = Checkpoint::max_len(Limits::LARGE);
    let limits = if large_len <= capacity.min(entries.end / 8) { Limits::LARGE } else { Limits::SMALL };
    let len = Checkpoint::max_len(limits);
    if len > capacity {
        return Err(log.buffer.needs(len));
    }
    Ok((limits, (entries.end - entries.start).saturating_sub(log.cost(len) + log.cost(0))))
}

fn max_summary_len(geometry: Geometry) -> u32 {
    geometry.round_up(geometry.sector_len / 4 + FRAME_LEN)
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
        let accepted_at = now.unix_ms.unwrap_or(-1).max(-1);
        let len = self.check(record, accepted_at)?;
        if !self.has_room(len) {
            self.run(Task::Room(len)).await?;
        }
        let is_first = self.forwarder.checkpoint.cursor == self.log.end();
        let place =
            self.log.push(Kind::Record, len, &mut |body| record::encode(record, accepted_at, &mut Writer::new(body)));
        if is_first {
            (self.place, self.oldest) = (place, accepted_at);
        }
        self.handler.apply(Logged::Record);
        self.forwarder.hasten(now.uptime() + u64::from(self.forwarder.courier.config().linger_ms));
        Ok(())
    }

    /// Appends a note for a handler that [keeps them](Handler::KEEPS_NOTES). A power cut spares it if it spares a later entry.
    ///
    /// # Errors
    ///
    /// Those of [`send`](Self::send).
    pub async fn note(&mut self, note: &[u8]) -> Result<(), OutboxError<S::Error>> {
        let len = self.entry_len(note.len())?;
        if !self.has_room(len) {
            self.run(Task::Room(len)).await?;
        }
        self.log.push(Kind::Note, len, &mut |body| copy(body, note));
        self.handler.apply(Logged::Note(note));
        Ok(())
    }

    /// Confirms the accepted records: they now survive a power cut. A first call opens the storage.
    ///
    /// # Errors
    ///
    /// The storage has failed or is no outbox. After a failure with records that were not synced, one call also fails with
    /// [`OutboxError::Unconfirmed`].
    pub async fn sync(&mut self) -> Result<(), OutboxError<S::Error>> {
        self.run(Task::Sync).await?;
        match core::mem::take(&mut self.unconfirmed) {
            0 => Ok(()),
            records => Err(OutboxError::Unconfirmed { records }),
        }
    }

    /// Whether forwarding has work on the storage. The deadline of [`advance`](Machine::advance) includes that.
    #[must_use]
    pub fn is_due(&self, now: Time) -> bool {
        self.health != Health::Sound || self.forwarder.due_at() <= now.uptime()
    }

    /// Saves the progress, hands over a refused record, and starts the next round. It also syncs.
    ///
    /// # Errors
    ///
    /// The storage has failed or is no outbox, or a topic has contradicted `log_append_time`.
    pub async fn work(&mut self, now: Time) -> Result<(), OutboxError<S::Error>> {
        self.run(Task::Forward(now)).await?;
        match self.forwarder.courier.cluster.take_error() {
            Some(error @ Error::Invalid(Invalid::LogAppendTime)) => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Makes the accepted records stop waiting for more.
    pub fn flush(&mut self) {
        self.forwarder.hasten(0);
    }

    /// Whether no record waits, and the storage says so.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.is_settled() && self.forwarder.checkpoint.cursor == self.log.end()
    }

    /// Stops forwarding, or resumes it. A paused outbox sends no records, not even those of an open round, and its status shows
    /// [`Obstacle::Paused`](super::Obstacle::Paused). A request that is already on its way is not taken back.
    pub fn set_paused(&mut self, is_paused: bool) {
        self.forwarder.set_paused(is_paused);
    }

    /// Keeps new rounds from starting, or lets them start again. An open one goes on until the outbox
    /// [is settled](Self::is_settled). The adapters set this in each call that forwards; use their `settle` instead.
    pub fn set_settling(&mut self, is_settling: bool) {
        self.forwarder.set_settling(is_settling);
    }

    /// Whether no round is open, and the storage says so. A start then sends nothing again.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.health == Health::Sound && !self.forwarder.checkpoint.round.is_open() && self.forwarder.is_saved()
    }

    /// The backlog and the counters. They are zero until the storage has been read.
    #[must_use]
    pub fn status(&self, now: Time) -> Status {
        let status = Status::of(&self.log, &self.forwarder.checkpoint, self.place, self.discarded);
        let age_ms =
            now.unix_ms.filter(|_| self.oldest >= 0 && status.records > 0).map(|now| now.saturating_sub(self.oldest));
        Status { age_ms: age_ms.map(|age| age.max(0) as u64), obstacle: self.forwarder.obstacle(), ..status }
    }

    /// Takes an [`OutboxError::Refused`] for the records that were refused since the last call.
    pub fn take_refused(&mut self) -> Option<OutboxError<S::Error>> {
        self.refusals.take().map(|(records, cause)| OutboxError::Refused { records, cause })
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
        self.run(Task::Sync).await?;
        self.forwarder.bind(cluster_id.map(|id| hash_cluster_id(id.into())));
        self.run(Task::Sync).await
    }

    /// Whether the outbox would forward to the cluster with this ID.
    #[must_use]
    pub fn accepts_cluster(&self, cluster_id: &str) -> bool {
        self.forwarder.checkpoint.cluster.is_none_or(|bound| bound == hash_cluster_id(cluster_id.into()))
    }

    /// Gives up the record that an [`Obstacle::Fault`](super::Obstacle::Fault) holds back, such as one for a misspelled
    /// topic. It goes to the handler, and counts as refused.
    ///
    /// Returns whether there is such a record. A fault that concerns all records, such as a wrong password, has none.
    pub fn refuse_next(&mut self) -> bool {
        self.health == Health::Sound && self.forwarder.refuse_next()
    }

    /// Frees a backlog that is held by a missing partition. Each waiting record that names a partition which its topic lacks
    /// is forwarded as if it named none: by its key, as in Java, or else to any partition. Other records keep their partitions.
    ///
    /// It applies to the records that [`status`](Self::status) counts at this call, and is not stored. If the open round waits
    /// for a missing partition, that round is sent again, and counts as possible duplicates.
    pub fn repartition(&mut self) {
        self.forwarder.repartition_before(self.log.end());
    }

    /// Erases the storage, whatever it holds, and starts an empty outbox.
    ///
    /// # Errors
    ///
    /// The storage has failed. The next call then erases it again, as it does after a cancellation.
    pub async fn format(&mut self) -> Result<(), OutboxError<S::Error>> {
        self.forwarder.restart();
        self.forwarder.repartition_before(0);
        self.health = Health::Formatting;
        self.unconfirmed = 0;
        self.run(Task::Sync).await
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
        self.run(Task::Sync).await?;
        let geometry = target.geometry();
        if !geometry.is_valid()
            || self.log.geometry() != (Geometry { sectors: self.log.geometry().sectors, ..geometry })
        {
            return Err(OutboxError::OtherGeometry);
        }
        if !self.log.fits_into(geometry.sectors) {
            return Err(OutboxError::Full);
        }
        // The target may be on the same chip, which a canceled or failed write leaves busy.
        if geometry.medium == Medium::Flash {
            self.health = Health::Busy;
        }
        let mut target = Log::new(Buffer::new(target, buffer));
        let result = match recover(&mut target, &mut { Checkpoint::NEW }).await {
            Ok(_) if target.head().last_serial == 0 => self.log.copy_to(&mut target.buffer).await,
            result => result.and(Err(LogError::Foreign)),
        };
        if result != Err(LogError::Storage) {
            self.health = Health::Sound;
        }
        result.map_err(|fault| {
            if self.log.buffer.has_error() { self.log.buffer.explain(fault) } else { target.buffer.explain(fault) }
        })
    }

    /// The storage.
    pub fn storage(&self) -> &S {
        self.log.buffer.storage()
    }

    /// The handler.
    pub fn handler(&self) -> &H {
        &self.handler
    }

    /// The handler, to change it.
    pub fn handler_mut(&mut self) -> &mut H {
        &mut self.handler
    }

    /// See [`Producer::error_message`](crate::producer::Producer::error_message).
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.forwarder.courier.error_message()
    }

    /// The broker's reason for a failed login, its mechanisms, or a hint at what it expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.forwarder.courier.cluster.login_failure()
    }

    /// For the adapter: whether it was due in the latest `advance`.
    pub(crate) fn was_due(&self) -> bool {
        self.is_due(Time::new(self.forwarder.courier.cluster.brokers.context.now(), None))
    }

    /// For the adapter.
    pub(crate) fn config(&self) -> &'m crate::Config<'m> {
        &self.forwarder.courier.config().client
    }

    /// For the adapter.
    pub(crate) fn obstacle(&self) -> Option<super::Obstacle> {
        self.forwarder.obstacle()
    }
}

impl<S: Storage, H: Handler> Outbox<'_, S, H> {
    /// Returns the length of a record's entry.
    fn check(&mut self, record: &Record<'_>, accepted_at: i64) -> Result<u32, Error> {
        if record.timestamp.is_some_and(|timestamp| timestamp < -1) {
            return Err(Invalid::Timestamp.into());
        }
        if record.partition.is_some_and(i32::is_negative) {
            return Err(Invalid::Partition.into());
        }
        let mut counter = Writer::new(&mut []);
        record::encode(record, accepted_at, &mut counter);
        let len = self.entry_len(counter.len())?;
        self.forwarder.courier.check(record.topic, record.content_len()).map(|()| len)
    }

    fn entry_len(&self, body_len: usize) -> Result<u32, Error> {
        let len = u32::try_from(body_len).unwrap_or(u32::MAX).saturating_add(FRAME_LEN);
        if len > self.max_len {
            return Err(
                Resource::Sector.needs((len - self.max_len).saturating_add(self.log.geometry().sector_len) as usize)
            );
        }
        if len > self.log.buffer.max_entry_len() { Err(self.log.buffer.needs(len)) } else { Ok(len) }
    }

    fn has_room(&self, len: u32) -> bool {
        self.health == Health::Sound && self.log.room(len) == Room::Head && !self.log.buffer.is_full(len)
    }

    /// All work on the storage passes through here, so that a failure or a cancellation cannot go unnoticed.
    async fn run(&mut self, task: Task) -> Result<(), OutboxError<S::Error>> {
        match self.try_run(task).await {
            Ok(is_done) => {
                self.health = Health::Sound;
                if is_done { Ok(()) } else { Err(OutboxError::Full) }
            }
            Err(fault) => Err(self.log.buffer.explain(fault)),
        }
    }

    async fn try_run(&mut self, task: Task) -> Result<bool, LogError> {
        if self.health != Health::Sound {
            self.open().await?;
        }
        self.health = Health::Busy;
        if let Task::Forward(now) = task {
            self.forward(now).await?;
        }
        loop {
            let room = match task {
                Task::Room(len) => self.log.room(len),
                // A blank storage is claimed at once.
                _ if self.log.head().header.serial == 0 => Room::NextSector,
                _ if self.forwarder.is_saved() => return self.log.sync().await.map(|()| true),
                _ => Room::Head,
            };
            match (task, room) {
                (Task::Room(_), Room::Head) => return self.log.buffer.flush().await.map(|()| true),
                (_, Room::None) if self.when_full == WhenFull::Wait => return Ok(false),
                (_, Room::None) => self.drop_oldest().await?,
                _ => {}
            }
            self.save(room == Room::NextSector).await?;
        }
    }

    async fn open(&mut self) -> Result<(), LogError> {
        if self.health == Health::Formatting {
            self.log.wipe().await?;
        }
        if core::mem::replace(&mut self.health, Health::Unread) == Health::Busy {
            self.unconfirmed += self.log.unsynced();
        }
        self.forwarder.restart();
        self.discarded = recover(&mut self.log, &mut self.forwarder.checkpoint).await?;
        if H::KEEPS_NOTES {
            recall(&mut self.log, &mut self.handler).await?;
        }
        self.forwarder.saved();
        self.place = Place::default();
        self.locate().await?;
        self.release();
        Ok(())
    }

    /// Finds the first record that waits.
    async fn locate(&mut self) -> Result<(), LogError> {
        if let Some(found) = self.log.find(self.place, self.forwarder.checkpoint.cursor).await? {
            self.place = found.place();
            self.oldest = Body::decode(self.log.body(&found)).map_or(-1, |body| body.accepted_at);
        }
        Ok(())
    }

    /// Frees the sectors that the stored checkpoint has passed.
    fn release(&mut self) {
        self.log.release((self.forwarder.checkpoint.cursor < self.log.end()).then_some(self.place));
    }

    /// Appends the checkpoint, and syncs. It starts a new sector if it has to, or with `needs_sector`.
    async fn save(&mut self, needs_sector: bool) -> Result<(), LogError> {
        let mut counter = Writer::new(&mut []);
        self.forwarder.checkpoint.encode(&mut counter);
        let len = self.own_entry_len(counter.len(), u32::MAX)?;
        if needs_sector || !self.log.fits(len) {
            let context = &mut self.forwarder.courier.cluster.brokers.context;
            self.log.open_sector(u64::from(context.random()) << 32 | u64::from(context.random())).await?;
            if H::KEEPS_NOTES {
                let summary_len = self.handler.summary().len();
                let len = self.own_entry_len(summary_len, max_summary_len(self.log.geometry()))?;
                self.log.push(Kind::Summary, len, &mut |body| copy(body, self.handler.summary()));
            }
        }
        if self.log.buffer.is_full(len) {
            self.log.buffer.flush().await?;
        }
        self.log.push(Kind::Checkpoint, len, &mut |body| self.forwarder.checkpoint.encode(&mut Writer::new(body)));
        self.log.sync().await?;
        self.forwarder.saved();
        self.release();
        Ok(())
    }

    fn own_entry_len(&mut self, body_len: usize, limit: u32) -> Result<u32, LogError> {
        let len = u32::try_from(body_len).unwrap_or(u32::MAX).saturating_add(FRAME_LEN);
        if len > limit.min(self.log.buffer.max_entry_len()) { Err(self.log.buffer.too_small(len)) } else { Ok(len) }
    }

    /// Moves the cursor past the tail.
    async fn drop_oldest(&mut self) -> Result<(), LogError> {
        let mut number = self.forwarder.checkpoint.cursor;
        number = loop {
            match self.log.find(self.place, number).await? {
                Some(found) if self.log.is_in_tail(&found) => (self.place, number) = (found.after(), found.number + 1),
                Some(found) => break found.number,
                None => break self.log.end(),
            }
        };
        self.forwarder.drop_before(number);
        self.locate().await
    }

    async fn forward(&mut self, now: Time) -> Result<(), LogError> {
        let cursor = self.forwarder.checkpoint.cursor;
        if self.forwarder.conclude() && self.after_round > self.place {
            self.place = self.after_round;
        }
        if let Some((number, cause)) = self.forwarder.refusal() {
            let from = self.forwarder.bookmark().map_or(self.place, |bookmark| bookmark.place);
            let found = self.log.find(from, number).await?.filter(|found| found.number == number);
            let record = found.and_then(|found| Body::decode(self.log.body(&found))?.view(number));
            let is_taken = record.map(|record| self.handler.refused(&record, cause));
            if is_taken == Some(true) {
                self.refusals = Some((self.refusals.map_or(1, |(records, _)| records + 1), cause));
            }
            self.forwarder.refused(is_taken, now);
        }
        if self.forwarder.checkpoint.cursor != cursor {
            self.locate().await?;
        }
        let Some(mut fill) = self.forwarder.begin(self.log.end(), now) else { return Ok(()) };
        let mut number = self.forwarder.checkpoint.cursor;
        self.after_round = self.place;
        if let Some(bookmark) = self.forwarder.bookmark() {
            number = bookmark.number;
            self.after_round = bookmark.place;
        }
        let end = self.forwarder.checkpoint.round.attempt_end();
        while number < end {
            let found = self.log.find(self.after_round, number).await?;
            let Some(found) = found.filter(|found| found.number < end) else { break };
            let body = Body::decode(self.log.body(&found)).filter(|body| body.view(found.number).is_some());
            if body.is_some_and(|body| self.forwarder.offer(&mut fill, found.number, found.place(), &body).is_break()) {
                break;
            }
            (self.after_round, number) = (found.after(), found.number + 1);
        }
        self.forwarder.end(&fill, self.log.end(), now);
        Ok(())
    }
}

impl<'m, S: Storage, H> Machine<'m> for Outbox<'m, S, H> {
    fn advance(&mut self, now: Time) -> u64 {
        let deadline = self.forwarder.advance(now);
        if self.health == Health::Sound { deadline } else { 0 }
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.forwarder.courier.socket(index)
    }
}

impl<S: Storage, H> fmt::Debug for Outbox<'_, S, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Outbox({} records)", self.log.end().saturating_sub(self.forwarder.checkpoint.cursor))
    }
}

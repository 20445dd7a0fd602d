//! The async outbox.

use super::driver::{CallPhase, drive_within};
use super::network::Network;
use crate::error::Error;
use crate::outbox::{self, Handler, Obstacle, OutboxConfig, OutboxError, Status, Storage, StoredRecord};
use crate::producer::{Memory, Record};
use crate::time::{NEVER, millis};
use core::fmt;
use core::time::Duration;

/// An async outbox: a producer whose queue is on flash or disk, and survives power cuts.
///
/// [`send`](Self::send) and [`sync`](Self::sync) use only the storage, unless that is full. Records are forwarded during
/// [`run_for`](Self::run_for) and [`flush`](Self::flush). Dropping it loses no confirmed record.
///
/// Any call can be canceled. If it was waiting for the storage, the next one reads that again, and the next `sync` reports
/// the records that were not confirmed.
pub struct Outbox<'m, S: Storage, N, H = ()> {
    machine: outbox::Outbox<'m, S, H>,
    network: N,
}

/// What a call waits for.
#[derive(Clone, Copy, PartialEq)]
enum Goal {
    /// Any work on the storage, which may make room.
    Work,
    Empty,
    /// The end of the open round, or the deadline.
    Settled,
    Deadline,
}

impl<'m, S: Storage, N: Network> Outbox<'m, S, N> {
    /// Creates an outbox, which reads its storage in the first call. It needs no cluster to accept records.
    ///
    /// # Errors
    ///
    /// A setting or the geometry is invalid, the memory is too small, or the network has too few sockets.
    pub fn new<const K: usize, const P: usize, const T: usize, const B: usize, const Q: usize>(
        storage: S,
        mut network: N,
        config: &'m OutboxConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, K, P, T, B, Q>,
    ) -> Result<Self, Error> {
        memory.offer_sockets(N::SOCKETS)?;
        Ok(Outbox { machine: outbox::Outbox::new(storage, config, memory, network.entropy())?, network })
    }

    /// Creates an outbox, and reads its storage. A blank one becomes an empty outbox.
    ///
    /// # Errors
    ///
    /// Those of [`new`](Self::new) and [`sync`](Self::sync). To [`format`](Self::format) a storage that is refused, call
    /// these two instead.
    pub async fn open<const K: usize, const P: usize, const T: usize, const B: usize, const Q: usize>(
        storage: S,
        network: N,
        config: &'m OutboxConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, K, P, T, B, Q>,
    ) -> Result<Self, OutboxError<S::Error>> {
        let mut outbox = Self::new(storage, network, config, memory)?;
        outbox.sync().await?;
        Ok(outbox)
    }

    /// Passes each record that the cluster will never take to `handler`, with the reason. The record then leaves the outbox.
    pub fn on_refusal<H: FnMut(&StoredRecord<'_>, Error)>(self, handler: H) -> Outbox<'m, S, N, H> {
        self.with_handler(handler)
    }

    /// Like [`on_refusal`](Self::on_refusal), for a [`Handler`] that may decline a record or keep notes.
    pub fn with_handler<H: Handler>(self, handler: H) -> Outbox<'m, S, N, H> {
        Outbox { machine: self.machine.with_handler(handler), network: self.network }
    }
}

impl<'m, S: Storage, N: Network, H: Handler> Outbox<'m, S, N, H> {
    /// Appends a record with a key and a value. See [`send_record`](Self::send_record).
    ///
    /// # Errors
    ///
    /// Those of `send_record`.
    pub async fn send(&mut self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), OutboxError<S::Error>> {
        let mut record = Record::new(topic, value);
        record.key = key;
        self.send_record(&record).await
    }

    /// Appends a record, which the next [`sync`](Self::sync) confirms. While the storage is full, it forwards and waits.
    ///
    /// The record is accepted if and only if this returns `Ok`, so a canceled call can be repeated.
    ///
    /// # Errors
    ///
    /// The record is invalid or can never fit, or the storage has failed. Or it is full, and its records are
    /// [held](OutboxError::Held). The outbox stays usable.
    pub async fn send_record(&mut self, record: &Record<'_>) -> Result<(), OutboxError<S::Error>> {
        let mut held_since = NEVER;
        loop {
            match self.try_send(record).await {
                Err(OutboxError::Full) => {}
                result => return result,
            }
            self.run(Goal::Work, NEVER, &mut held_since).await?;
        }
    }

    /// Like [`send_record`](Self::send_record), for a program that must not wait for the link.
    ///
    /// # Errors
    ///
    /// The record is invalid or can never fit, or the storage has failed or is full ([`OutboxError::Full`]).
    pub fn try_send<'a>(
        &'a mut self,
        record: &'a Record<'_>,
    ) -> impl Future<Output = Result<(), OutboxError<S::Error>>> {
        self.machine.send(record, self.network.now())
    }

    /// Confirms the accepted records: they now survive a power cut. One call for many records costs no more than for one.
    ///
    /// # Errors
    ///
    /// The storage has failed or is no outbox. After a failure with records that were not synced, one call also fails with
    /// [`OutboxError::Unconfirmed`].
    pub fn sync(&mut self) -> impl Future<Output = Result<(), OutboxError<S::Error>>> {
        self.machine.sync()
    }

    /// Forwards for a time, whenever the cluster is reachable. `run_for(Duration::MAX)` can wait in a `select!`.
    ///
    /// With a storage that is really async, prefer short calls: canceling one during its I/O costs as much as a start.
    ///
    /// # Errors
    ///
    /// The storage has failed, or a topic has contradicted `log_append_time`. Any other trouble with the cluster only shows in
    /// the [`status`](Self::status).
    pub async fn run_for(&mut self, duration: Duration) -> Result<(), OutboxError<S::Error>> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(duration));
        self.run(Goal::Deadline, deadline, &mut { NEVER }).await
    }

    /// Confirms the accepted records, and forwards until none waits. It waits through any outage.
    ///
    /// # Errors
    ///
    /// Those of [`sync`](Self::sync) and [`run_for`](Self::run_for). Also, the records are [held](OutboxError::Held) for
    /// something that needs an operator, or some have been [refused](OutboxError::Refused) since the last `flush`.
    pub async fn flush(&mut self) -> Result<(), OutboxError<S::Error>> {
        self.sync().await?;
        self.machine.flush();
        self.run(Goal::Empty, NEVER, &mut { NEVER }).await?;
        self.machine.take_refused().map_or(Ok(()), Err)
    }

    /// Forwards until the open round has ended, for at most `limit`, and starts no other. Returns whether it has.
    ///
    /// Call it before a planned shutdown. The next start then has nothing to send again, and so no possible duplicates.
    /// A paused outbox returns at once.
    ///
    /// # Errors
    ///
    /// Those of [`run_for`](Self::run_for).
    pub async fn settle(&mut self, limit: Duration) -> Result<bool, OutboxError<S::Error>> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(limit));
        self.run(Goal::Settled, deadline, &mut { NEVER }).await.map(|()| self.machine.is_settled())
    }

    /// The backlog, the counters, and what keeps the records from moving.
    pub fn status(&mut self) -> Status {
        self.machine.status(self.network.now())
    }

    /// Forwards only to this cluster from now on, or to the next that answers. See [`outbox::Outbox::bind`].
    ///
    /// # Errors
    ///
    /// The storage has failed or is no outbox.
    pub async fn bind(&mut self, cluster_id: Option<&str>) -> Result<(), OutboxError<S::Error>> {
        self.machine.bind(cluster_id).await
    }

    /// Gives up the record that holds the queue. See [`outbox::Outbox::refuse_next`].
    pub fn refuse_next(&mut self) -> bool {
        self.machine.refuse_next()
    }

    /// The outbox without its network.
    pub fn machine(&self) -> &outbox::Outbox<'m, S, H> {
        &self.machine
    }

    /// The same, for the rarer calls that change it.
    pub fn machine_mut(&mut self) -> &mut outbox::Outbox<'m, S, H> {
        &mut self.machine
    }

    /// Erases the storage, whatever it holds, and starts an empty outbox.
    ///
    /// # Errors
    ///
    /// The storage has failed. Its contents are then undefined, so call this again.
    pub async fn format(&mut self) -> Result<(), OutboxError<S::Error>> {
        self.machine.format().await
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }

    /// `held_since` is the uptime from which the caller has seen an obstacle that needs an operator.
    async fn run(&mut self, goal: Goal, deadline: u64, held_since: &mut u64) -> Result<(), OutboxError<S::Error>> {
        self.machine.set_settling(goal == Goal::Settled);
        let watches_holds = matches!(goal, Goal::Work | Goal::Empty);
        let mut phase = CallPhase::First;
        loop {
            let now = self.network.now();
            let is_due = self.machine.is_due(now);
            if is_due {
                self.machine.work(now).await?;
            }
            let is_reached = match goal {
                Goal::Work => is_due,
                Goal::Empty => self.machine.is_empty(),
                Goal::Settled => self.machine.is_settled() || self.machine.obstacle() == Some(Obstacle::Paused),
                Goal::Deadline => false,
            };
            if is_reached {
                return Ok(());
            }
            let hold = hold(&self.machine).filter(|_| watches_holds);
            // A wrong password takes turns with the outage of a dead bootstrap address.
            match self.machine.obstacle() {
                None => *held_since = NEVER,
                Some(_) if hold.is_some() => *held_since = now.uptime().min(*held_since),
                Some(_) => {}
            }
            let gives_up_at = hold.map_or(NEVER, |(_, patience_ms)| *held_since + u64::from(patience_ms));
            if let Some((obstacle, _)) = hold.filter(|_| now.uptime() >= gives_up_at) {
                return Err(OutboxError::Held(obstacle));
            }
            let check = move |machine: &mut outbox::Outbox<'m, S, H>| {
                let has_changed = watches_holds && self::hold(machine).is_some() != hold.is_some();
                (has_changed || machine.was_due()).then_some(())
            };
            drive_within(&mut self.network, &mut self.machine, deadline.min(gives_up_at), phase, |_| NEVER, check)
                .await;
            phase = CallPhase::Later;
            // The time is that before the work, so each call ends with a turn of both.
            if now.uptime_ms >= deadline {
                return Ok(());
            }
        }
    }
}

/// An obstacle that needs an operator, and how long a call waits for it to pass.
fn hold(outbox: &outbox::Outbox<'_, impl Storage, impl Handler>) -> Option<(Obstacle, u32)> {
    let config = outbox.config();
    match outbox.obstacle()? {
        Obstacle::Outage(_) => None,
        // The application cannot resume the outbox during its own call.
        Obstacle::Paused => Some((Obstacle::Paused, 0)),
        // A missing topic may be on its way.
        obstacle @ Obstacle::Fault(error) if error.is_retriable() => Some((obstacle, config.request_timeout_ms)),
        // It may have been repaired since the last attempt.
        obstacle => Some((obstacle, config.max_backoff_ms.saturating_mul(2))),
    }
}

impl<S: Storage, N, H> fmt::Debug for Outbox<'_, S, N, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}

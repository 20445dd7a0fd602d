//! The async outbox. Its calls alternate between work on the storage and I/O on the network, until a condition holds.

mod attempts;

use super::driver::{CallPhase, disconnect_sockets, drive_with_io_limits, hard_limit_for_deadline};
use super::network::Network;
use crate::error::Error;
use crate::outbox::{self, Handler, Obstacle, OutboxConfig, OutboxError, Status, Storage, StoredRecord};
use crate::producer::{Flushed, Memory, Record};
use crate::time::{NEVER, Time, millis};
use core::fmt;
use core::time::Duration;

/// An async outbox: a producer whose queue is on flash or disk, and survives power cuts.
///
/// [`send`](Self::send) and [`sync`](Self::sync) use only the storage, unless the storage is full. Records are forwarded during
/// [`run_for`](Self::run_for) and [`flush`](Self::flush). Dropping it loses no confirmed record.
///
/// Any call can be canceled. If the call was waiting for the storage, the next call reads the storage again, and the next `sync`
/// reports the records that were not confirmed.
pub struct Outbox<'m, S: Storage, N, H = ()> {
    machine: outbox::Outbox<'m, S, H>,
    pub(crate) network: N,
}

/// What a call waits for.
#[derive(Clone, Copy, PartialEq)]
enum OutboxWaitCondition {
    /// The outbox has done some work on the storage, which may have made room for a record.
    StorageWork,
    /// All records are forwarded.
    Empty,
    /// The open round has ended, or the outbox is paused.
    Settled,
    /// Only the deadline ends the call.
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
        let machine = outbox::Outbox::new(storage, config, memory, network.entropy())?;
        Ok(Outbox { machine, network })
    }

    /// Creates an outbox, and reads its storage. A blank one becomes an empty outbox.
    ///
    /// # Errors
    ///
    /// The errors of [`new`](Self::new) and [`sync`](Self::sync). To [`format`](Self::format) a storage that is refused, call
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

    /// Passes each record that the cluster will never accept to `handler`, with the reason. The record then leaves the outbox.
    ///
    /// Without a handler, such a record is discarded, and the next [`flush`](Self::flush) or [`settle`](Self::settle) fails.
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
    /// The errors of `send_record`.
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
    /// The record is invalid or can never fit, the storage has failed, or the storage is full and its records are
    /// [held](OutboxError::Held). The outbox stays usable.
    pub async fn send_record(&mut self, record: &Record<'_>) -> Result<(), OutboxError<S::Error>> {
        let mut held_since = NEVER;
        loop {
            match self.try_send(record).await {
                Err(OutboxError::Full) => {}
                result => return result,
            }
            self.forward_until(OutboxWaitCondition::StorageWork, NEVER, &mut held_since).await?;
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
    /// The storage has failed or does not contain an outbox. If a failure has hit records that were not synced, one call also
    /// fails with [`OutboxError::Unconfirmed`].
    pub fn sync(&mut self) -> impl Future<Output = Result<(), OutboxError<S::Error>>> {
        self.machine.sync()
    }

    /// Forwards for a time, whenever the cluster is reachable. `run_for(Duration::MAX)` can wait in a `select!`.
    ///
    /// If the storage is really async, prefer short calls. Canceling a call during storage I/O makes the outbox read the storage
    /// again, which costs as much as opening it.
    ///
    /// # Errors
    ///
    /// The storage has failed. Trouble with the cluster only shows in the [`status`](Self::status).
    pub async fn run_for(&mut self, duration: Duration) -> Result<(), OutboxError<S::Error>> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(duration));
        let mut held_since = NEVER;
        self.forward_until(OutboxWaitCondition::Deadline, deadline, &mut held_since).await
    }

    /// Confirms the accepted records, and forwards until no record is left. It waits through any outage.
    ///
    /// # Errors
    ///
    /// The errors of [`sync`](Self::sync) and [`run_for`](Self::run_for). Also, the records are [held](OutboxError::Held) for
    /// something that needs an operator, or some have been [refused](OutboxError::Refused) or found
    /// [damaged](OutboxError::Damaged) since the last `flush`.
    pub async fn flush(&mut self) -> Result<(), OutboxError<S::Error>> {
        self.flush_timeout(Duration::MAX).await.map(drop)
    }

    /// Like [`flush`](Self::flush), for at most `timeout`. If the time runs out, the remaining records
    /// are confirmed, and the [`status`](Self::status) shows any obstacle until you [`disconnect`](Self::disconnect).
    ///
    /// Unlike [`run_for`](Self::run_for), it breaks off a connect or a write that would outlast the timeout. So leave enough time
    /// to connect. Work on the storage is never broken off.
    ///
    /// # Errors
    ///
    /// The errors of `flush`.
    pub async fn flush_timeout(&mut self, timeout: Duration) -> Result<Flushed, OutboxError<S::Error>> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(timeout));
        self.sync().await?;
        self.machine.flush();
        let mut held_since = NEVER;
        self.forward_until(OutboxWaitCondition::Empty, deadline, &mut held_since).await?;
        match self.machine.take_refused().or_else(|| self.machine.take_damaged()) {
            Some(error) => Err(error),
            None if self.machine.is_empty() => Ok(Flushed::All),
            None => Ok(Flushed::TimedOut),
        }
    }

    /// Closes all connections, and waits until the network [has told the brokers](Network::disconnect). Call it before the link
    /// goes off. The next call that forwards connects again at once.
    ///
    /// It does not wait for responses, so flush first. See [`outbox::Outbox::disconnect`] for a round that is still open.
    pub async fn disconnect(&mut self) {
        self.machine.disconnect();
        disconnect_sockets(&mut self.network, &mut self.machine).await;
    }

    /// Forwards until the open round has ended, for at most `limit`, and starts no other. Returns whether the round has ended.
    ///
    /// Call it before a planned shutdown. The next start then has nothing to send again, so it cannot cause duplicates. A paused
    /// outbox returns at once.
    ///
    /// # Errors
    ///
    /// The errors of [`run_for`](Self::run_for). It also fails if an outbox without a handler has discarded
    /// [refused](OutboxError::Refused) records that no `flush` has reported. That error comes only once, after the wait.
    pub async fn settle(&mut self, limit: Duration) -> Result<bool, OutboxError<S::Error>> {
        let deadline = self.network.now().uptime_ms.saturating_add(millis(limit));
        let mut held_since = NEVER;
        self.forward_until(OutboxWaitCondition::Settled, deadline, &mut held_since).await?;
        match self.machine.take_discarded() {
            Some(error) => Err(error),
            None => Ok(self.machine.is_settled()),
        }
    }

    /// The backlog, the counters, and what keeps the records from moving.
    pub fn status(&mut self) -> Status {
        self.machine.status(self.network.now())
    }

    /// Forwards only to this cluster from now on. `None` selects the next cluster that answers. See [`outbox::Outbox::bind`].
    ///
    /// # Errors
    ///
    /// The storage has failed or does not contain an outbox.
    pub async fn bind(&mut self, cluster_id: Option<&str>) -> Result<(), OutboxError<S::Error>> {
        self.machine.bind(cluster_id).await
    }

    /// Gives up the record that blocks the queue. See [`outbox::Outbox::refuse_next`].
    pub fn refuse_next(&mut self) -> bool {
        self.machine.refuse_next()
    }

    /// The outbox without its network.
    pub fn machine(&self) -> &outbox::Outbox<'m, S, H> {
        &self.machine
    }

    /// The outbox without its network, for the rarer calls that change it.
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

    #[cfg(all(feature = "file", unix))]
    pub(crate) fn machine_and_network(&mut self) -> (&mut outbox::Outbox<'m, S, H>, &N) {
        (&mut self.machine, &self.network)
    }

    /// Forwards records until the condition holds, or until the deadline.
    ///
    /// `held_since` is the uptime at which the application's call first saw an obstacle that needs an operator, or `NEVER`. The
    /// caller owns it, because `send_record` calls this function repeatedly, and the grace period must not restart each time.
    async fn forward_until(
        &mut self,
        condition: OutboxWaitCondition,
        deadline: u64,
        held_since: &mut u64,
    ) -> Result<(), OutboxError<S::Error>> {
        self.machine.set_settling(condition == OutboxWaitCondition::Settled);
        // `send_record` and a flush fail if the records are held, or they could wait for an operator forever.
        let fails_when_held = matches!(condition, OutboxWaitCondition::StorageWork | OutboxWaitCondition::Empty);
        let is_flush = condition == OutboxWaitCondition::Empty;
        let hard_limit = if is_flush { hard_limit_for_deadline(deadline) } else { NEVER };
        let mut phase = CallPhase::First;
        loop {
            let now = self.network.now();
            let is_due = self.machine.is_due(now);
            if is_due {
                self.machine.work(now).await?;
            }
            let is_reached = match condition {
                OutboxWaitCondition::StorageWork => is_due,
                OutboxWaitCondition::Empty => self.machine.is_empty(),
                OutboxWaitCondition::Settled => {
                    self.machine.is_settled() || self.machine.obstacle() == Some(Obstacle::Paused)
                }
                OutboxWaitCondition::Deadline => false,
            };
            if is_reached {
                return Ok(());
            }

            let gives_up_at =
                if fails_when_held { fail_if_held_too_long(&self.machine, held_since, now)? } else { NEVER };
            let is_held = gives_up_at != NEVER;

            let check = move |machine: &mut outbox::Outbox<'m, S, H>| {
                let has_changed = fails_when_held && operator_obstacle(machine).is_some() != is_held;
                (has_changed || machine.was_work_due()).then_some(())
            };
            drive_with_io_limits(
                &mut self.network,
                &mut self.machine,
                deadline.min(gives_up_at),
                phase,
                move |_| hard_limit,
                check,
            )
            .await;
            phase = CallPhase::Later;
            // `now` was read before the storage work, so both the storage and the network get one turn after the deadline.
            if now.uptime_ms >= deadline {
                return Ok(());
            }
        }
    }
}

/// Tracks in `held_since` how long the outbox has had an obstacle that needs an operator, and fails once the grace period is
/// over.
///
/// Otherwise returns the uptime at which the grace period ends, or `NEVER` if there is no such obstacle.
pub(crate) fn fail_if_held_too_long<S: Storage>(
    outbox: &outbox::Outbox<'_, S, impl Handler>,
    held_since: &mut u64,
    now: Time,
) -> Result<u64, OutboxError<S::Error>> {
    let Some(OperatorObstacle { obstacle, grace_period_ms }) = operator_obstacle(outbox) else {
        // Only the absence of any obstacle restarts the grace period. An outage does not, because attempts can alternate between
        // a broker that refuses the password and a bootstrap address that is down.
        if outbox.obstacle().is_none() {
            *held_since = NEVER;
        }
        return Ok(NEVER);
    };
    *held_since = now.uptime().min(*held_since);
    let gives_up_at = *held_since + u64::from(grace_period_ms);
    if now.uptime() >= gives_up_at { Err(OutboxError::Held(obstacle)) } else { Ok(gives_up_at) }
}

/// An obstacle that will probably last until an operator acts.
struct OperatorObstacle {
    obstacle: Obstacle,
    /// How long a call waits for the obstacle to pass before it fails with [`OutboxError::Held`].
    grace_period_ms: u32,
}

/// Returns the outbox's obstacle with its grace period. Returns `None` if there is no obstacle, or only an outage.
fn operator_obstacle(outbox: &outbox::Outbox<'_, impl Storage, impl Handler>) -> Option<OperatorObstacle> {
    let config = outbox.config();
    let obstacle = outbox.obstacle()?;
    let grace_period_ms = match obstacle {
        Obstacle::Outage(_) => return None,
        // The application cannot resume the outbox during its own call.
        Obstacle::Paused => 0,
        // A missing topic may be about to be created.
        Obstacle::Fault(error) if error.is_retriable() => outbox.new_topic_timeout_ms(),
        // The cause may have been repaired since the last attempt, so leave time for a retry.
        _ => config.max_backoff_ms.saturating_mul(2),
    };
    Some(OperatorObstacle { obstacle, grace_period_ms })
}

impl<S: Storage, N, H> fmt::Debug for Outbox<'_, S, N, H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}

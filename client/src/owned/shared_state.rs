//! What the handles of a shared producer and its task have in common.
//!
//! A sender writes its record straight into the sans-IO producer. The task holds the same lock for I/O that needs no
//! waiting, and waits without it.

use super::connect_error::ConnectError;
use super::outcomes::{Outcomes, Queued, lock};
use super::shared_line::{GIVE_WAY_MS, PartitionHash, WaitQueue, WaiterId};
use super::strings::Strings;
use crate::adapters::{HostClock, Network, RETRY_MS, TokioNetwork, drive};
use crate::address::Address;
use crate::connection::Phase;
use crate::error::{Error, Invalid, NetworkError};
use crate::producer::{Memory, Producer, ProducerConfig, Record};
use crate::time::{NEVER, Time};
use core::future::poll_fn;
use core::pin::pin;
use core::task::{Context, Poll, Waker};
use kafka_view::records::partition_for_key;
use std::boxed::Box;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::{Arc, Mutex};
use std::vec::Vec;
use tokio::io::{AsyncRead, AsyncWrite};

/// A record is large if it takes more than this fraction of the memory. A smaller one fits into what the producer keeps
/// free for partitions without a batch.
const LARGE_DIVISOR: usize = 64;

/// How long a large record gives way once the requests in flight have freed nothing for `RETRY_MS`. A silent broker would
/// otherwise stop all partitions until its requests time out.
const STALLED_GIVE_WAY_MS: u64 = 4 * RETRY_MS;

pub(super) struct State {
    pub machine: Cell,
    pub outcomes: Outcomes,
    clock: HostClock,
    last_error: Option<ConnectError>,
    is_closed: bool,
    /// Whether records were queued since the task last ran.
    has_new_records: bool,
    task: Task,
    /// Whether the latest call of a sender has started with a yield.
    has_yielded: bool,
    memory_len: usize,
    line: WaitQueue,
    /// When the senders in the line try again at the latest.
    retry_at: u64,
}

enum Task {
    /// It runs again at this uptime, if not earlier.
    Waiting(Waker, u64),
    /// It has been due to run since this uptime.
    Woken(u64),
}

#[ouroboros::self_referencing]
pub(super) struct Cell {
    strings: Strings,
    #[borrows(strings)]
    #[not_covariant]
    config: ProducerConfig<'this>,
    #[borrows()]
    #[not_covariant]
    memory: Box<Memory<'this, Vec<u8>, 16, 512, 32, 32, 64>>,
    #[borrows(config, mut memory)]
    #[not_covariant]
    pub client: Producer<'this>,
}

impl State {
    pub fn new(config: &ProducerConfig<'_>, len: usize, entropy: [u8; 32], clock: HostClock) -> Result<Self, Error> {
        let machine = Cell::try_new(
            Strings::new(&config.client, None, &[])?,
            |strings| Ok(strings.producer(config)),
            Memory::on_heap(len),
            |config, memory| {
                memory.offer_sockets(<TokioNetwork>::SOCKETS)?;
                Producer::new(config, memory, entropy)
            },
        )?;
        Ok(State {
            machine,
            outcomes: Outcomes::default(),
            clock,
            last_error: None,
            is_closed: false,
            has_new_records: false,
            task: Task::Woken(0),
            has_yielded: false,
            memory_len: len,
            line: WaitQueue::default(),
            retry_at: NEVER,
        })
    }

    /// Whether a sender should yield first, because the task is overdue and may need the sender's thread.
    ///
    /// A `select!` drops a call that yields if another branch is ready. So no two calls in a row yield.
    fn take_yield(&mut self, now: Time) -> bool {
        let is_overdue = matches!(self.task, Task::Woken(since) if since < now.uptime());
        self.has_yielded = is_overdue && !self.has_yielded;
        self.has_yielded
    }

    /// Queues a record, or gives its sender a `place` in the line.
    fn poll_send(
        &mut self,
        record: &Record<'_>,
        place: &mut Option<WaiterId>,
        now: Time,
        context: &Context<'_>,
    ) -> Poll<Result<Queued, Error>> {
        if self.is_closed {
            return Poll::Ready(Err(Invalid::Closed.into()));
        }
        if let Some(place) = *place {
            self.line.wait(place, context.waker());
        }
        let may_try = self.may_try(record, *place);
        if may_try {
            match self.try_send(record, now) {
                Err(Error::Full) => {}
                result => return Poll::Ready(result),
            }
        }
        let place = *place.get_or_insert_with(|| {
            let lane = self.lane(record);
            let place = self.line.next_place(lane);
            self.line.wait(place, context.waker());
            place
        });
        if may_try {
            let is_large = record.content_len() > self.memory_len / LARGE_DIVISOR;
            self.line.found_full(place, is_large, now.uptime());
            self.retry_at = self.retry_at.min(now.uptime() + RETRY_MS);
        }
        Poll::Pending
    }

    fn may_try(&mut self, record: &Record<'_>, place: Option<WaiterId>) -> bool {
        match place {
            Some(place) => self.line.admits(place),
            None if self.line.is_empty() => true,
            // A record that can never fit gets its error without waiting.
            None if record.content_len() >= self.memory_len => true,
            None => {
                let lane = self.lane(record);
                self.line.admits_new(lane)
            }
        }
    }

    /// The lane of a record. Within a topic, all records whose partition is not known yet share one lane.
    fn lane(&mut self, record: &Record<'_>) -> PartitionHash {
        let count = self.machine.with_client_mut(|machine| {
            let topics = &machine.brokers().topics;
            topics.find(record.topic.as_bytes()).map_or(0, |topic| topics.partition_count(topic))
        });
        let partition = record.partition.or_else(|| partition_for_key(record.key?, count));
        BuildHasherDefault::<DefaultHasher>::default().hash_one((record.topic, partition))
    }

    fn try_send(&mut self, record: &Record<'_>, now: Time) -> Result<Queued, Error> {
        let (result, is_due) = self.machine.with_client_mut(|machine| {
            (self.outcomes.queue(|id| machine.send(&record.id(id), now)), machine.is_due(now))
        });
        let is_full = matches!(result, Err(Error::Full));
        // A record may have opened a batch, whose timer the task does not know yet.
        let is_far_off = matches!(self.task, Task::Waiting(_, until) if until > now.uptime() + 1);
        if is_due || is_full || is_far_off {
            self.wake_task();
        }
        self.has_new_records |= !is_full;
        result
    }

    /// Makes the queued records stop waiting for more.
    pub fn flush(&mut self) {
        self.machine.with_client_mut(|machine| machine.flush());
        self.wake_task();
    }

    /// Refuses further records. The task ends once the others have their outcomes.
    pub fn close(&mut self) {
        self.is_closed = true;
        self.line.wake_all();
        self.flush();
    }

    pub fn last_error(&self) -> Option<ConnectError> {
        self.last_error.clone()
    }

    fn wake_task(&mut self) {
        if let Task::Waiting(waker, _) = &self.task {
            waker.wake_by_ref();
            self.task = Task::Woken(self.clock.now().uptime());
        }
    }

    /// Does the I/O that needs no waiting, and wakes the senders that may have room. Returns when to do it again.
    fn work<S: AsyncRead + AsyncWrite + Unpin>(
        &mut self,
        network: &mut TokioNetwork<S>,
        context: &mut Context<'_>,
    ) -> Option<u64> {
        let (mut network, mut lasting_error) = (NonWaiting { network, wake_at: 0 }, None);
        let (has_room, is_empty) = self.machine.with_client_mut(|machine| {
            let dequeued = machine.dequeued();
            let check = |machine: &mut Producer<'_>| {
                while let Some(delivery) = machine.delivery() {
                    self.outcomes.deliver(&delivery);
                }
                lasting_error = machine.take_error().or(lasting_error);
                None::<()>
            };
            let _ = pin!(drive(&mut network, machine, NEVER, check)).poll(context);
            let error = lasting_error.or(machine.last_error());
            if lasting_error.is_some() || error != self.last_error.as_ref().map(|last| last.error) {
                self.last_error = error.map(|error| ConnectError::new(error, machine, network.network));
            }
            (machine.dequeued() != dequeued, machine.is_empty())
        });
        // The producer retries until the delivery timeout. Without one, nothing else would end the task.
        let is_endless = self.is_closed && self.machine.with_config(|config| config.delivery_timeout_ms.is_none());
        if let Some(cause) = lasting_error.filter(|_| is_endless) {
            self.outcomes.abandon(cause);
            return None;
        }
        self.outcomes.wake();
        let now = network.now().uptime();
        if !has_room && now >= self.retry_at && self.line.awaits_memory() {
            self.line.give_way(now + STALLED_GIVE_WAY_MS);
            self.retry_at = NEVER;
        } else if has_room || now >= self.retry_at {
            self.line.release();
            self.retry_at = NEVER;
        } else if self.line.awaits_memory() && network.has_waited() && !self.machine.with_client_mut(is_draining) {
            self.line.give_way(now + GIVE_WAY_MS);
        }
        // While records keep coming, it returns by itself, so that they need not wake it one by one.
        let soon = if core::mem::take(&mut self.has_new_records) { now + 1 } else { NEVER };
        let wake_at = network.wake_at.min(self.retry_at).min(self.line.call_roll(now)).min(soon);
        self.task = Task::Waiting(context.waker().clone(), wake_at);
        (!self.is_closed || !is_empty).then_some(wake_at)
    }
}

/// Whether a connection has requests in flight or is throttled. Otherwise the remaining batches are stuck.
fn is_draining(machine: &mut Producer<'_>) -> bool {
    let mut connections = machine.brokers().links.iter().map(|link| &link.connection);
    connections.any(|connection| connection.phase() == Phase::Ready && !(connection.is_idle() && connection.is_ready()))
}

/// One call of `send`. Dropping it gives up its place in the line.
pub(super) struct Sender<'a> {
    state: &'a Mutex<State>,
    place: Option<WaiterId>,
    is_new: bool,
}

impl<'a> Sender<'a> {
    pub fn new(state: &'a Mutex<State>) -> Self {
        Sender { state, place: None, is_new: true }
    }

    /// Queues a record. The first poll may return `None`, after which the caller yields and polls again.
    pub fn poll_send(&mut self, record: &Record<'_>, context: &Context<'_>) -> Poll<Option<Result<Queued, Error>>> {
        let mut state = lock(self.state);
        let now = state.clock.now();
        if core::mem::take(&mut self.is_new) && state.take_yield(now) {
            return Poll::Ready(None);
        }
        state.poll_send(record, &mut self.place, now, context).map(Some)
    }
}

impl Drop for Sender<'_> {
    fn drop(&mut self) {
        if let Some(place) = self.place {
            lock(self.state).line.leave(place);
        }
    }
}

/// The task of a shared producer. It relies on a `TokioNetwork` ending a `wait` at any wake-up.
pub(super) fn run<S: AsyncRead + AsyncWrite + Unpin>(
    state: Arc<Mutex<State>>,
    mut network: TokioNetwork<S>,
) -> impl Future<Output = ()> {
    let running = Running(state);
    async move {
        loop {
            let wake_at = poll_fn(|context| Poll::Ready(lock(&running.0).work(&mut network, context))).await;
            let Some(wake_at) = wake_at else { return drop(running) };
            network.wait(wake_at).await;
        }
    }
}

/// Leaves no task waiting if the runtime shuts down.
struct Running(Arc<Mutex<State>>);

impl Drop for Running {
    fn drop(&mut self) {
        let mut state = lock(&self.0);
        state.close();
        state.outcomes.abandon(Invalid::Closed.into());
    }
}

/// A network whose `wait` only notes its deadline, and never ends.
struct NonWaiting<'a, N> {
    network: &'a mut N,
    wake_at: u64,
}

impl<N> NonWaiting<'_, N> {
    /// Whether the client has done all that it can. Otherwise a yield has interrupted it.
    fn has_waited(&self) -> bool {
        self.wake_at > 0
    }
}

impl<N: Network> Network for NonWaiting<'_, N> {
    fn now(&mut self) -> Time {
        self.network.now()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.network.entropy()
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        self.network.connect(socket, address, deadline_ms).await
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        self.network.write(socket, pieces, deadline_ms).await
    }

    fn has_keepalive(&self) -> bool {
        self.network.has_keepalive()
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        self.network.read(socket, buffer).await
    }

    fn close(&mut self, socket: usize) {
        self.network.close(socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.wake_at = deadline_ms;
        core::future::pending().await
    }
}

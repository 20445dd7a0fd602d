//! What the handles of a shared producer and its task have in common.
//!
//! A sender writes its record straight into the sans-IO producer. The task holds the same lock for I/O that needs no
//! waiting, and waits without it.

use super::connect_error::ConnectError;
use super::outcomes::{Outcomes, Queued, lock};
use super::strings::Strings;
use crate::adapters::{HostClock, Network, RETRY_MS, TokioNetwork, drive};
use crate::address::Address;
use crate::error::{Error, Invalid, NetworkError};
use crate::producer::{Memory, Producer, ProducerConfig, Record};
use crate::time::{NEVER, Time};
use core::future::poll_fn;
use core::pin::pin;
use core::task::{Context, Poll, Waker};
use std::boxed::Box;
use std::sync::{Arc, Mutex};
use std::vec::Vec;
use tokio::io::{AsyncRead, AsyncWrite};

pub(super) struct State {
    pub machine: Cell,
    pub outcomes: Outcomes,
    clock: HostClock,
    last_error: Option<ConnectError>,
    is_closed: bool,
    /// Whether records were queued since the task last ran.
    has_new_records: bool,
    task: Task,
    /// The senders that wait for room, and when they try again at the latest.
    blocked: Vec<Waker>,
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
        let (outcomes, blocked) = (Outcomes::default(), Vec::new());
        Ok(State {
            machine,
            outcomes,
            clock,
            last_error: None,
            is_closed: false,
            has_new_records: false,
            task: Task::Woken(0),
            blocked,
            retry_at: NEVER,
        })
    }

    /// Queues a record. If `may_yield`, it first returns `None` when the task is overdue, which may need the sender's thread.
    #[inline]
    pub fn poll_send(
        &mut self,
        record: &Record<'_>,
        may_yield: bool,
        context: &Context<'_>,
    ) -> Poll<Option<Result<Queued, Error>>> {
        let now = self.clock.now();
        if self.is_closed {
            return Poll::Ready(Some(Err(Invalid::Closed.into())));
        }
        if may_yield && matches!(self.task, Task::Woken(since) if since < now.uptime()) {
            return Poll::Ready(None);
        }
        let (result, is_due) = self.machine.with_client_mut(|machine| {
            (self.outcomes.queue(|id| machine.send(&record.id(id), now)), machine.is_due(now))
        });
        let is_full = matches!(result, Err(Error::Full));
        // A record may have opened a batch, whose timer the task does not know yet.
        let is_far_off = matches!(self.task, Task::Waiting(_, until) if until > now.uptime() + 1);
        if is_due || is_full || is_far_off {
            self.wake_task();
        }
        if is_full {
            self.blocked.push(context.waker().clone());
            self.retry_at = self.retry_at.min(now.uptime() + RETRY_MS);
            return Poll::Pending;
        }
        self.has_new_records = true;
        Poll::Ready(Some(result))
    }

    /// Makes the queued records stop waiting for more.
    pub fn flush(&mut self) {
        self.machine.with_client_mut(|machine| machine.flush());
        self.wake_task();
    }

    /// Refuses further records. The task ends once the others have their outcomes.
    pub fn close(&mut self) {
        self.is_closed = true;
        self.blocked.drain(..).for_each(Waker::wake);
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

    /// Does the I/O that needs no waiting, and moves the senders that may have room to `ready`. Returns when to do it again.
    fn work<S: AsyncRead + AsyncWrite + Unpin>(
        &mut self,
        network: &mut TokioNetwork<S>,
        ready: &mut Vec<Waker>,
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
        if has_room || now >= self.retry_at {
            ready.append(&mut self.blocked);
            self.retry_at = NEVER;
        }
        // While records keep coming, it returns by itself, so that they need not wake it one by one.
        let soon = if core::mem::take(&mut self.has_new_records) { now + 1 } else { NEVER };
        let wake_at = network.wake_at.min(self.retry_at).min(soon);
        self.task = Task::Waiting(context.waker().clone(), wake_at);
        (!self.is_closed || !is_empty).then_some(wake_at)
    }
}

/// The task of a shared producer. It relies on a `TokioNetwork` ending a `wait` at any wake-up.
pub(super) fn run<S: AsyncRead + AsyncWrite + Unpin>(
    state: Arc<Mutex<State>>,
    mut network: TokioNetwork<S>,
) -> impl Future<Output = ()> {
    let (running, mut ready) = (Running(state), Vec::new());
    async move {
        loop {
            let wake_at =
                poll_fn(|context| Poll::Ready(lock(&running.0).work(&mut network, &mut ready, context))).await;
            ready.drain(..).for_each(Waker::wake);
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

//! The thread that drives a `Producer<Std>` while the application does something else.
//!
//! The application's calls and the thread take turns at one lock, and each does its own I/O. The thread stays away from the lock
//! while the calls do I/O often enough, so a busy application always finds it free. The thread holds the lock while it waits for the
//! network, and a call ends that wait with the network's waker.
//!
//! The handler is not behind the lock, so it need not be `Send`. If there is one, the thread leaves the outcomes to the next call.

use super::error::ClientError;
use super::producer::ProducerCell;
use super::producer_drop::finish_with_explanation;
use super::runtime::Std;
use super::settings::ClientSettings;
use crate::adapters::{self, ProducerCall, block_on, drive};
use crate::error::Error;
use crate::producer::{self, Delivery, ProducerConfig, Record};
use crate::time::NEVER;
use core::sync::atomic::Ordering::{Relaxed, SeqCst};
use core::sync::atomic::{AtomicBool, AtomicUsize};
use core::time::Duration;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, TryLockError};
use std::thread::{self, JoinHandle};

/// The thread takes over once the application has done no I/O for this long. It also leaves the lock alone for this long after a
/// call has asked for it.
const QUIET_TIME: Duration = Duration::from_millis(5);

/// The type of a handler that does not exist.
type NoHandler = fn(&mut Delivery<'_, '_>);

/// The application's side of a producer with a thread. Dropping it finishes the producer and ends the thread.
pub(super) struct ThreadedProducer<H> {
    shared: Arc<Shared>,
    handler: Option<H>,
    /// It is `None` only during the drop.
    thread: Option<JoinHandle<()>>,
    /// A `Drop` impl cannot have stricter bounds than its type, so `start` supplies the function that the drop calls.
    finish: fn(&mut Self),
}

struct Shared {
    state: Mutex<State>,
    /// Ends the thread's wait for the network.
    waker: Arc<mio::Waker>,
    /// The number of calls that are waiting for the lock. Those with `&self` can come from several threads.
    waiting_calls: AtomicUsize,
    /// The low bits of the uptime at which the application last did I/O. The thread only looks for changes.
    attended_until: AtomicUsize,
    is_closed: AtomicBool,
}

struct State {
    cell: ProducerCell<Std, NoHandler>,
    /// Whether the thread has nothing to do, and sleeps until a call wakes it.
    is_thread_parked: bool,
}

impl<H: FnMut(&mut Delivery<'_, '_>)> ThreadedProducer<H> {
    pub fn start(
        mut network: Std,
        config: &ProducerConfig<'_>,
        settings: &ClientSettings,
        handler: Option<H>,
    ) -> Result<Self, ClientError> {
        let waker = network.0.make_responsive()?;
        let mut cell = ProducerCell::build(network, config, settings.memory_len, None)?;
        cell.with_client_mut(|client| {
            settings.apply_to(&mut client.machine);
            client.call().report.has_thread = true;
        });
        let shared = Arc::new(Shared {
            state: Mutex::new(State { cell, is_thread_parked: false }),
            waker,
            waiting_calls: AtomicUsize::new(0),
            attended_until: AtomicUsize::new(0),
            is_closed: AtomicBool::new(false),
        });
        let has_handler = handler.is_some();
        let for_thread = Arc::clone(&shared);
        let thread = thread::Builder::new()
            .name("kafka-view-producer".into())
            .spawn(move || for_thread.run_thread(has_handler))?;
        let finish = |producer: &mut Self| producer.call(finish_with_explanation);
        Ok(ThreadedProducer { shared, handler, thread: Some(thread), finish })
    }

    /// Runs a call that may wait. It ends the thread's rest after `disconnect`.
    #[inline]
    pub fn call<T>(&mut self, run: impl FnOnce(&mut ProducerCall<'_, '_, Std, H>) -> T) -> T {
        self.with_lock(|call| {
            call.report.is_disconnected = false;
            run(call)
        })
    }

    #[inline]
    pub fn try_send(&mut self, record: &Record<'_>) -> Result<(), Error> {
        let has_handler = self.handler.is_some();
        self.with_lock(|call| {
            // The batches that the thread has finished keep their memory until the handler has seen them.
            if has_handler && call.machine.has_run_in_background() {
                call.report.drain_deliveries(call.machine, call.handler);
            }
            call.machine.send(record, adapters::Network::now(call.network))
        })
    }

    pub fn inspect<T>(&self, look: impl FnOnce(&adapters::Producer<'_, Std>) -> T) -> T {
        self.shared.lock_for_call().cell.with_client(|client| look(client))
    }

    /// Runs a call under the lock, and then wakes the thread if the call has left work for it.
    #[inline]
    fn with_lock<T>(&mut self, run: impl FnOnce(&mut ProducerCall<'_, '_, Std, H>) -> T) -> T {
        let state = &mut *self.shared.lock_for_call();
        state.cell.with_client_mut(|client| {
            let result = run(&mut client.call_with(&mut self.handler));
            #[expect(clippy::cast_possible_truncation, reason = "the low bits show a change")]
            self.shared.attended_until.store(client.machine.attended_until() as usize, Relaxed);
            if state.is_thread_parked && has_work(client) {
                state.is_thread_parked = false;
                self.thread.iter().for_each(|thread| thread.thread().unpark());
            }
            result
        })
    }
}

impl<H> Drop for ThreadedProducer<H> {
    fn drop(&mut self) {
        // The thread ends first, so that it also ends if the handler panics during the flush.
        self.shared.is_closed.store(true, SeqCst);
        if let Some(thread) = self.thread.take() {
            let _ = self.shared.waker.wake();
            thread.thread().unpark();
            // If the application's token source has panicked on the thread, that panic has been printed already.
            let _ = thread.join();
        }
        (self.finish)(self);
    }
}

impl Shared {
    /// Takes the lock, and makes the thread release it if necessary. Only the application's code can poison the lock, and the
    /// producer stays usable after such a panic.
    #[inline]
    fn lock_for_call(&self) -> MutexGuard<'_, State> {
        match self.state.try_lock() {
            Ok(state) => state,
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => self.take_lock_from_thread(),
        }
    }

    #[cold]
    fn take_lock_from_thread(&self) -> MutexGuard<'_, State> {
        self.waiting_calls.fetch_add(1, SeqCst);
        let _ = self.waker.wake();
        let state = self.lock();
        self.waiting_calls.fetch_sub(1, SeqCst);
        state
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run_thread(&self, has_handler: bool) {
        while !self.is_closed.load(SeqCst) {
            let attended_until = self.attended_until.load(Relaxed);
            let has_application_done_io = || self.attended_until.load(Relaxed) != attended_until;
            thread::park_timeout(QUIET_TIME);
            if has_application_done_io() {
                continue;
            }
            // If the application is in a long call, the thread sleeps here.
            let mut state = self.lock();
            if has_application_done_io() {
                continue;
            }
            let is_idle = state.cell.with_client_mut(|client| {
                if has_work(client) {
                    self.drive_until_interrupted(client, has_handler);
                }
                !has_work(client)
            });
            state.is_thread_parked = is_idle;
            drop(state);
            // `park_timeout` may have used up the wake-up of the drop.
            if is_idle && !self.is_closed.load(SeqCst) {
                thread::park();
            }
        }
    }

    /// Drives the producer until its queue is empty, or the application wants it back. Errors wait for the next call.
    fn drive_until_interrupted(&self, client: &mut adapters::Producer<'_, Std>, has_handler: bool) {
        let ProducerCall { machine, network, report, handler: no_handler } = client.call();
        let check = |machine: &mut producer::Producer<'_>| {
            if !has_handler {
                report.drain_deliveries(machine, no_handler);
            }
            let is_interrupted = self.waiting_calls.load(SeqCst) > 0 || self.is_closed.load(SeqCst);
            (is_interrupted || machine.is_empty()).then_some(())
        };
        block_on(drive(network, machine, NEVER, check));
    }
}

/// Whether the thread has records to look after, and may use the network.
fn has_work(client: &adapters::Producer<'_, Std>) -> bool {
    !client.machine.is_empty() && !client.report().is_disconnected
}

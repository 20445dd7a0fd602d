//! The thread that drives a `Producer<Std>` while the application does something else.
//!
//! The application's calls and the thread take turns at one lock, and each does its own I/O. The thread stays away from the lock
//! while the calls do I/O often enough, so a busy application always finds it free. The thread holds the lock while it waits for the
//! network, and a call ends that wait with the network's waker.
//!
//! The handler is not behind the lock, so it need not be `Send`. If there is one, the thread copies the stored batches for the next
//! call, and leaves the failed ones in their queues. The thread calls the logger only without the lock.

use super::error::ClientError;
use super::producer_cell::ProducerCell;
use super::producer_drop::finish_with_explanation;
use super::runtime::Std;
use super::settings::ClientSettings;
use crate::adapters::{self, ProducerCall, ThreadState, block_on, drive};
use crate::error::Error;
use crate::producer::{self, Delivery, ProducerConfig, Record};
use crate::time::NEVER;
use crate::trace::deferred;
use core::any::Any;
use core::sync::atomic::Ordering::{Relaxed, SeqCst};
use core::sync::atomic::{AtomicBool, AtomicUsize};
use core::time::Duration;
use std::boxed::Box;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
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
    finish: fn(&mut ProducerCell<Std, NoHandler>, &mut Option<H>),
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
    /// Whether the thread is calling the logger, or is about to. It is set under the lock.
    is_thread_logging: AtomicBool,
}

struct State {
    /// The drop takes it, because a thread that is stuck in the logger outlives the drop.
    cell: Option<ProducerCell<Std, NoHandler>>,
    /// Whether the thread has nothing to do, and sleeps until a call wakes it.
    is_thread_parked: bool,
    /// The first panic on the thread that no call has resumed, for example from the application's token source.
    panic: Option<Box<dyn Any + Send>>,
}

/// Why the thread has released the lock.
enum TurnEnd {
    /// The application is using the producer, or has dropped it.
    Interrupted,
    Idle,
    HasLogRecords,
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
            client.call().report.thread = ThreadState::Active;
        });
        let shared = Arc::new(Shared {
            state: Mutex::new(State { cell: Some(cell), is_thread_parked: false, panic: None }),
            waker,
            waiting_calls: AtomicUsize::new(0),
            attended_until: AtomicUsize::new(0),
            is_closed: AtomicBool::new(false),
            is_thread_logging: AtomicBool::new(false),
        });
        let has_handler = handler.is_some();
        let for_thread = Arc::clone(&shared);
        let thread = thread::Builder::new()
            .name("kafka-view-producer".into())
            .spawn(move || for_thread.run_thread(has_handler))?;
        let finish = |cell: &mut ProducerCell<Std, NoHandler>, handler: &mut Option<H>| {
            cell.with_client_mut(|client| finish_with_explanation(&mut client.call_with(handler)));
        };
        Ok(ThreadedProducer { shared, handler, thread: Some(thread), finish })
    }

    /// Runs a call that may wait. It ends the thread's rest after `disconnect`.
    #[inline]
    pub fn call<T>(&mut self, run: impl FnOnce(&mut ProducerCall<'_, '_, Std, H>) -> T) -> T {
        self.with_lock(|call| {
            call.report.thread = ThreadState::Active;
            run(call)
        })
    }

    #[inline]
    pub fn try_send(&mut self, record: &Record<'_>) -> Result<(), Error> {
        let has_handler = self.handler.is_some();
        self.with_lock(|call| {
            // The batches that the thread has finished take up memory until the handler has seen them.
            if has_handler && call.machine.has_run_in_background() {
                call.report.drain_deliveries(call.machine, call.handler);
            }
            call.machine.send(record, adapters::Network::now(call.network))
        })
    }

    pub fn inspect<T>(&self, look: impl FnOnce(&adapters::Producer<'_, Std>) -> T) -> T {
        let Some(cell) = &self.shared.lock_for_call().cell else { unreachable!("only the drop takes the producer") };
        cell.with_client(|client| look(client))
    }

    /// Runs a call under the lock, and then wakes the thread if the call has left work for it.
    #[inline]
    fn with_lock<T>(&mut self, run: impl FnOnce(&mut ProducerCall<'_, '_, Std, H>) -> T) -> T {
        let state = &mut *self.shared.lock_for_call();
        if state.panic.is_some() {
            resume_panic(&mut state.panic);
        }
        let Some(cell) = &mut state.cell else { unreachable!("only the drop takes the producer") };
        cell.with_client_mut(|client| {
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
        let cell = self.shared.lock_for_call().cell.take();
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // The logger may be waiting for a lock that the application holds. The thread then ends when the logger returns.
            if !self.shared.is_thread_logging.load(SeqCst) {
                let _ = thread.join();
            }
        }
        if let Some(mut cell) = cell {
            (self.finish)(&mut cell, &mut self.handler);
        }
        resume_panic(&mut self.shared.lock().panic);
    }
}

/// Resumes the thread's panic in the application's call, unless a second panic would abort the program.
#[cold]
fn resume_panic(panic: &mut Option<Box<dyn Any + Send>>) {
    if let Some(payload) = panic.take_if(|_| !thread::panicking()) {
        resume_unwind(payload);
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

    fn is_wanted_by_application(&self) -> bool {
        self.waiting_calls.load(SeqCst) > 0 || self.is_closed.load(SeqCst)
    }

    fn run_thread(&self, has_handler: bool) {
        deferred::start();
        while !self.is_closed.load(SeqCst) {
            let attended_until = self.attended_until.load(Relaxed);
            thread::park_timeout(QUIET_TIME);
            loop {
                match self.take_turn(attended_until, has_handler) {
                    TurnEnd::HasLogRecords => self.write_log_records(),
                    TurnEnd::Interrupted => break,
                    TurnEnd::Idle => {
                        // `park_timeout` may have used up the wake-up of the drop.
                        if !self.is_closed.load(SeqCst) {
                            thread::park();
                        }
                        break;
                    }
                }
            }
        }
    }

    /// Takes the lock and drives the producer, unless the application has done I/O since `attended_until` was read.
    fn take_turn(&self, attended_until: usize, has_handler: bool) -> TurnEnd {
        let is_application_active =
            || self.attended_until.load(Relaxed) != attended_until || self.is_wanted_by_application();
        if is_application_active() {
            return TurnEnd::Interrupted;
        }
        // If the application is in a long call, the thread sleeps here.
        let state = &mut *self.lock();
        let Some(cell) = state.cell.as_mut().filter(|_| !is_application_active()) else { return TurnEnd::Interrupted };
        let is_idle = cell.with_client_mut(|client| {
            if !has_work(client) {
                return true;
            }
            if let Err(payload) = catch_unwind(AssertUnwindSafe(|| self.drive_until_interrupted(client, has_handler))) {
                state.panic.get_or_insert(payload);
                client.machine.fail_logins();
            }
            !has_work(client)
        });
        if deferred::has_pending() {
            self.is_thread_logging.store(true, SeqCst);
            return TurnEnd::HasLogRecords;
        }
        state.is_thread_parked = is_idle;
        if is_idle { TurnEnd::Idle } else { TurnEnd::Interrupted }
    }

    fn write_log_records(&self) {
        if let Err(payload) = catch_unwind(deferred::write_pending) {
            self.lock().panic.get_or_insert(payload);
        }
        self.is_thread_logging.store(false, SeqCst);
    }

    /// Drives the producer until its queue is empty, there is something to log, or the application wants it back. An error that
    /// lasts waits for the next call.
    fn drive_until_interrupted(&self, client: &mut adapters::Producer<'_, Std>, has_handler: bool) {
        let ProducerCall { machine, network, report, handler: no_handler } = client.call();
        let check = |machine: &mut producer::Producer<'_>| {
            if has_handler {
                report.set_aside_stored_batches(machine);
            } else {
                report.drain_deliveries(machine, no_handler);
            }
            machine.discard_ended_error();
            (self.is_wanted_by_application() || machine.is_empty() || deferred::has_pending()).then_some(())
        };
        block_on(drive(network, machine, NEVER, check));
    }
}

/// Whether the thread has records to look after, and may use the network.
fn has_work(client: &adapters::Producer<'_, Std>) -> bool {
    !client.machine.is_empty() && client.report().thread == ThreadState::Active
}

//! The I/O loop that runs any sans-IO client on any network.
//!
//! Each step reads from the sockets, calls the client's `advance`, and then does the writes, closes and connects that the client
//! asks for. Between two steps, the loop waits for the network or for the client's next timer.
//!
//! A *call* is one call of a client's method by the application, such as `recv_timeout` or `flush`. Four time limits apply to it.
//! Each is an uptime in milliseconds:
//!
//! - The call's *deadline* (`deadline_ms`) is when the loop stops waiting. The call then returns, and no connection fails.
//! - The *cutoff* (`CallIoCutoff`) is when the call stops starting connects, and pauses a write that can be resumed. It equals the
//!   deadline, except that a call with a very short timeout gets a little longer.
//! - A socket's own *timeout* (`Socket::deadline_ms`) is when a blocked connect or write fails, and the connection with it.
//! - The *hard limit* (`hard_limit`) makes a blocked connect or write fail before the socket's timeout. Only a flush sets
//!   one, so that it ends at the delivery timeout or at its own time limit.

use super::network::Network;
use crate::error::NetworkError;
use crate::machine::{Action, Machine, Socket};
use crate::platform::SIZES;
use crate::time::NEVER;
use core::pin::pin;
use core::task::{Context, Poll, Waker};

pub(super) const MAX_WRITE_SLICES: usize = SIZES.write_slices;

/// The maximum number of extra steps that a call runs after its deadline, to finish work that needs no waiting.
const MAX_STEPS_AFTER_DEADLINE: u8 = 16;

/// The minimum time that a call gets for starting connects and awaiting writes. Without it, an application that polls with a
/// timeout of 0 would never connect.
///
/// It is also the threshold for a slow write: a write that takes at least this long counts as blocked.
const MIN_IO_TIME_PER_CALL_MS: u64 = 10;

/// Runs a sans-IO client until `check` returns a value, or until the uptime `deadline_ms`.
///
/// `check` is called after each step of I/O. A deadline of 0 does the work that needs no waiting.
/// The future is cancel-safe.
///
/// If the deadline is at least 10 ms away, no connect starts after it. A connect that has started can outlast the deadline, if
/// the network awaits connects.
///
/// A nearer deadline is relaxed, so that polling makes progress: connects may start during the first 10 ms, and the first connect
/// may start even later.
pub async fn drive<'m, M: Machine<'m>, T>(
    network: &mut impl Network,
    machine: &mut M,
    deadline_ms: u64,
    check: impl FnMut(&mut M) -> Option<T>,
) -> Option<T> {
    drive_with_io_limits(network, machine, deadline_ms, CallPhase::First, |_| NEVER, check).await
}

/// Whether the application's current call has already run the I/O loop. Some calls run the loop several times.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum CallPhase {
    /// The call runs the loop for the first time, and may connect even if its deadline has passed.
    First,
    /// The call has had its chance to connect, so the deadline applies strictly.
    Later,
}

/// Like [`drive`], with two more parameters.
///
/// `phase` says whether a near deadline is relaxed. `hard_limit` returns the uptime at which a blocked connect or write fails at
/// the latest, or `NEVER` to leave that to the socket's timeout.
pub(super) async fn drive_with_io_limits<'m, M: Machine<'m>, T>(
    network: &mut impl Network,
    machine: &mut M,
    deadline_ms: u64,
    phase: CallPhase,
    hard_limit: impl Fn(&M) -> u64 + Copy,
    mut check: impl FnMut(&mut M) -> Option<T>,
) -> Option<T> {
    let mut cutoff = CallIoCutoff::new(network.now().uptime_ms, deadline_ms, phase);
    let mut steps_after_deadline = 0;
    loop {
        let step = run_io_step(network, machine, &mut cutoff, hard_limit).await;
        if let Some(value) = check(machine) {
            return Some(value);
        }
        if step.has_blocked_past_cutoff {
            return None;
        }
        let is_busy = step.next_step_at <= step.now || has_untried_io(machine, &step);
        if step.now >= deadline_ms {
            steps_after_deadline += 1;
            if !is_busy || steps_after_deadline > MAX_STEPS_AFTER_DEADLINE {
                return None;
            }
        } else if !is_busy {
            let wait_until = step.next_step_at.min(deadline_ms);
            machine.on_wait(wait_until);
            network.wait(wait_until).await;
        }
    }
}

/// The hard limit of a call that must not outlast its deadline. It comes just after the cutoff, so that a write that can be
/// resumed is paused and does not fail.
pub(super) fn hard_limit_for_deadline(deadline_ms: u64) -> u64 {
    deadline_ms.saturating_add(2 * MIN_IO_TIME_PER_CALL_MS)
}

/// Disconnects all sockets of a client that has given up its connections. If the future is dropped, the client's next step closes
/// the remaining sockets.
pub(super) async fn disconnect_sockets<'m>(network: &mut impl Network, machine: &mut impl Machine<'m>) {
    let mut index = 0;
    while let Some(mut socket) = machine.socket(index) {
        network.disconnect(index).await;
        socket.closed();
        index += 1;
    }
}

/// Runs a future whose network blocks instead of returning `Pending`. Any other future is polled in a busy loop.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return value;
        }
    }
}

/// The time at which a call stops starting connects and awaiting writes.
struct CallIoCutoff {
    at: u64,
    /// Whether the next connect may start after the cutoff. This is set for a call with a very short timeout, because on a slow
    /// device, reading and `advance` alone can last until the cutoff.
    allows_late_connect: bool,
}

impl CallIoCutoff {
    fn new(now: u64, deadline_ms: u64, phase: CallPhase) -> Self {
        let earliest = now.saturating_add(MIN_IO_TIME_PER_CALL_MS);
        let is_brief = phase == CallPhase::First && deadline_ms < earliest;
        CallIoCutoff { at: if is_brief { earliest } else { deadline_ms }, allows_late_connect: is_brief }
    }

    /// Returns whether a connect may start now. Only the first connect can be allowed to start after the cutoff.
    fn admit_connect(&mut self, now: u64) -> bool {
        let is_admitted = self.allows_late_connect || now < self.at;
        self.allows_late_connect = false;
        is_admitted
    }
}

/// What one step has done, from which the loop decides whether to wait.
struct StepReport {
    /// The uptime that was passed to `advance`.
    now: u64,
    /// When the next step is due. It is 0 if any I/O has made progress.
    next_step_at: u64,
    /// The number of reads and writes that were tried.
    io_attempt_count: usize,
    /// Whether a write blocked for at least `MIN_IO_TIME_PER_CALL_MS`, and returned at or after the cutoff. Further writes would probably
    /// block too, so the call ends without any extra steps.
    has_blocked_past_cutoff: bool,
}

/// Reads from all sockets, advances the client, and then does what the client asks of each socket.
async fn run_io_step<'m, M: Machine<'m>>(
    network: &mut impl Network,
    machine: &mut M,
    cutoff: &mut CallIoCutoff,
    hard_limit: impl Fn(&M) -> u64,
) -> StepReport {
    let mut attempts = 0;
    let mut has_progressed = false;
    let mut index = 0;
    while let Some(mut socket) = machine.socket(index) {
        let input = socket.input();
        if !input.is_empty() {
            attempts += 1;
            let result = network.read(index, input).await;
            has_progressed |= report_io_result(&mut socket, result, Socket::received);
        }
        socket.set_network_deadline(network.connect_deadline_ms(index));
        index += 1;
    }

    let now = network.now();
    let next_timer_at = machine.advance(now);
    let hard_limit_ms = hard_limit(machine);

    let mut has_overrun = false;
    let mut has_queued_connects = false;
    index = 0;
    while let Some(mut socket) = machine.socket(index) {
        match socket.action() {
            Some(Action::Connect(_)) => {
                socket.queue_connect();
                has_queued_connects = true;
            }
            Some(Action::Write) => {
                attempts += 1;
                let started_at = network.now().uptime_ms;
                let fails_at = socket.deadline_ms().min(hard_limit_ms);
                // If the network can resume a write, the write is paused at the cutoff, and the next call continues it.
                let pauses_at_cutoff = network.can_resume_writes() && cutoff.at < fails_at;
                let write_until = if pauses_at_cutoff { cutoff.at } else { fails_at };
                socket.set_written_len_exact(false);
                let mut slices = [&[][..]; MAX_WRITE_SLICES];
                let result =
                    network.write(index, collect_write_slices(socket.output(), &mut slices), write_until).await;

                let ended_at = network.now().uptime_ms;
                if network.has_keepalive() {
                    socket.extend_idle_time(ended_at);
                }
                let is_past_cutoff = ended_at >= cutoff.at;
                has_overrun |= is_past_cutoff && ended_at.saturating_sub(started_at) >= MIN_IO_TIME_PER_CALL_MS;
                let is_paused = pauses_at_cutoff && is_past_cutoff && result == Err(NetworkError::TimedOut);
                socket.set_written_len_exact(is_paused || result.is_ok());
                if !is_paused {
                    has_progressed |= report_io_result(&mut socket, result, Socket::written);
                }
            }
            Some(Action::Close) => {
                if socket.has_timed_out() {
                    network.abort(index);
                } else {
                    network.close(index);
                }
                socket.closed();
                has_progressed = true;
            }
            None => {}
        }
        index += 1;
    }
    if has_queued_connects {
        has_progressed |= start_queued_connects(network, machine, cutoff, hard_limit_ms).await;
    }

    let next_step_at = if has_progressed { 0 } else { next_timer_at };
    StepReport { now: now.uptime_ms, next_step_at, io_attempt_count: attempts, has_blocked_past_cutoff: has_overrun }
}

/// Fills `slices` with the start of a socket's output, and returns the filled part.
fn collect_write_slices<'s, 'a>(
    output: impl Iterator<Item = &'a [u8]>,
    slices: &'s mut [&'a [u8]; MAX_WRITE_SLICES],
) -> &'s [&'a [u8]] {
    let mut count = 0;
    for (slice, piece) in slices.iter_mut().zip(output) {
        *slice = piece;
        count += 1;
    }
    slices.get(..count).unwrap_or_default()
}

/// Starts the queued connects one by one, until the cutoff. Returns whether there was an attempt.
async fn start_queued_connects<'m>(
    network: &mut impl Network,
    machine: &mut impl Machine<'m>,
    cutoff: &mut CallIoCutoff,
    hard_limit_ms: u64,
) -> bool {
    let mut has_tried = false;
    while let Some(index) = next_socket_to_connect(machine) {
        let now = network.now();
        if !cutoff.admit_connect(now.uptime_ms) {
            break;
        }
        let Some(mut socket) = machine.socket(index) else { break };
        let Some(Action::Connect(address)) = socket.action() else { break };
        socket.start_connect(now);
        network.prepare_connect(socket.config());
        match network.connect(index, address, socket.deadline_ms().min(hard_limit_ms)).await {
            Ok(()) => socket.connected(),
            Err(error) => socket.failed(error),
        }
        has_tried = true;
    }
    has_tried
}

/// Returns the socket that has waited longest for its connect, which is the one with the earliest timeout.
///
/// Going by socket number could starve the later sockets: a connect to a broker that never answers can last until the cutoff, and
/// that broker would come first in every call.
fn next_socket_to_connect<'m>(machine: &mut impl Machine<'m>) -> Option<usize> {
    let mut next = None;
    let mut earliest = NEVER;
    let mut index = 0;
    while let Some(socket) = machine.socket(index) {
        if matches!(socket.action(), Some(Action::Connect(_))) && socket.deadline_ms() < earliest {
            next = Some(index);
            earliest = socket.deadline_ms();
        }
        index += 1;
    }
    next
}

/// Reports the result of a read or write to the socket. Returns whether bytes have moved or the socket has failed.
fn report_io_result<'a, 'm>(
    socket: &mut Socket<'a, 'm>,
    result: Result<usize, NetworkError>,
    on_success: impl FnOnce(&mut Socket<'a, 'm>, usize),
) -> bool {
    match result {
        Ok(len) => on_success(socket, len),
        Err(error) => socket.failed(error),
    }
    result != Ok(0)
}

/// Whether the client wants I/O that the step has not tried, such as a write that the `check` callback has just queued.
///
/// The loop must not wait in that case, because the network's `wait` only watches the reads and writes that were tried.
fn has_untried_io<'m>(machine: &mut impl Machine<'m>, step: &StepReport) -> bool {
    let mut wanted = 0;
    let mut index = 0;
    while let Some(mut socket) = machine.socket(index) {
        match socket.action() {
            Some(Action::Write) => wanted += 1,
            Some(_) => return true,
            None => {}
        }
        wanted += usize::from(!socket.input().is_empty());
        index += 1;
    }
    // The step made no progress, so the reads and writes that it tried are still pending. If the client now wants a different
    // number of them, it has changed what it wants, and needs another step.
    wanted != step.io_attempt_count
}

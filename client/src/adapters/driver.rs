//! The loop that runs any client on any network.

use super::network::Network;
use crate::error::NetworkError;
use crate::machine::{Action, Machine, Socket};
use crate::platform::SIZES;
use crate::time::NEVER;
use core::pin::pin;
use core::task::{Context, Poll, Waker};

pub(super) const MAX_PIECES: usize = SIZES.write_slices;

/// The number of rounds after the deadline in which work that needs no waiting continues.
const EXTRA_ROUNDS: u8 = 16;

/// How long a call may start connects and await writes, even if its deadline is earlier.
const MIN_CALL_MS: u64 = 10;

/// Runs a sans-IO client until `check` returns a value, or until the uptime `deadline_ms`.
///
/// `check` is called after each round of I/O. A deadline of 0 does the work that needs no waiting.
/// The future is cancel-safe.
///
/// No connect starts after the deadline, but a connect that the network awaits can outlast it. A deadline less than 10 ms away
/// is the exception, so that polling makes progress: the call may start connects for 10 ms, and its first one at any time.
pub async fn drive<'m, M: Machine<'m>, T>(
    network: &mut impl Network,
    machine: &mut M,
    deadline_ms: u64,
    check: impl FnMut(&mut M) -> Option<T>,
) -> Option<T> {
    drive_within(network, machine, deadline_ms, CallPhase::First, |_| NEVER, check).await
}

/// Whether the application's call has driven the client before. Only its first turn may connect after the deadline.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum CallPhase {
    First,
    Later,
}

/// Like [`drive`]. A connect or write that the network awaits fails at the uptime `limit`, if not earlier.
pub(super) async fn drive_within<'m, M: Machine<'m>, T>(
    network: &mut impl Network,
    machine: &mut M,
    deadline_ms: u64,
    phase: CallPhase,
    limit: impl Fn(&M) -> u64 + Copy,
    mut check: impl FnMut(&mut M) -> Option<T>,
) -> Option<T> {
    let mut cutoff = Cutoff::new(network.now().uptime_ms, deadline_ms, phase);
    let mut extra_rounds = 0;
    loop {
        let round = round(network, machine, &mut cutoff, limit).await;
        if let Some(value) = check(machine) {
            return Some(value);
        }
        if round.has_overrun {
            return None;
        }
        let is_busy = round.wake_at <= round.now || has_new_work(machine, &round);
        if round.now >= deadline_ms {
            extra_rounds += 1;
            if !is_busy || extra_rounds > EXTRA_ROUNDS {
                return None;
            }
        } else if !is_busy {
            network.wait(round.wake_at.min(deadline_ms)).await;
        }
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

/// When a call stops starting connects and awaiting writes.
struct Cutoff {
    at: u64,
    /// Whether the next connect may start after the cutoff. A slow device may use up a brief call before it reaches the connect.
    owes_connect: bool,
}

impl Cutoff {
    fn new(now: u64, deadline_ms: u64, phase: CallPhase) -> Self {
        let earliest = now.saturating_add(MIN_CALL_MS);
        let is_brief = phase == CallPhase::First && deadline_ms < earliest;
        Cutoff { at: if is_brief { earliest } else { deadline_ms }, owes_connect: is_brief }
    }

    fn admit_connect(&mut self, now: u64) -> bool {
        core::mem::take(&mut self.owes_connect) || now < self.at
    }
}

struct Round {
    now: u64,
    /// When the next round is due: at once if any I/O succeeded.
    wake_at: u64,
    /// The number of reads and actions that were tried.
    attempts: usize,
    /// Whether a write has waited past the cutoff. Further writes would wait too, so the call ends.
    has_overrun: bool,
}

async fn round<'m, M: Machine<'m>>(
    network: &mut impl Network,
    machine: &mut M,
    cutoff: &mut Cutoff,
    limit: impl Fn(&M) -> u64,
) -> Round {
    let (mut index, mut attempts, mut has_progressed) = (0, 0, false);
    while let Some(mut socket) = machine.socket(index) {
        let input = socket.input();
        if !input.is_empty() {
            attempts += 1;
            let result = network.read(index, input).await;
            has_progressed |= report(&mut socket, result, Socket::received);
        }
        index += 1;
    }
    let now = network.now();
    let wake_at = machine.advance(now);
    let limit = limit(machine);
    let mut has_overrun = false;
    let mut has_connects = false;
    index = 0;
    while let Some(mut socket) = machine.socket(index) {
        match socket.action() {
            Some(Action::Connect(_)) => {
                socket.queue_connect();
                has_connects = true;
            }
            Some(Action::Write) => {
                attempts += 1;
                let started_at = network.now().uptime_ms;
                let deadline_ms = socket.deadline_ms().min(limit);
                let pauses = network.can_resume_writes() && cutoff.at < deadline_ms;
                let mut pieces = [&[][..]; MAX_PIECES];
                let count = pieces.iter_mut().zip(socket.output()).map(|(place, piece)| *place = piece).count();
                let pieces = pieces.get(..count).unwrap_or_default();
                let result = network.write(index, pieces, if pauses { cutoff.at } else { deadline_ms }).await;
                let ended_at = network.now().uptime_ms;
                if network.has_keepalive() {
                    socket.extend_idle_time(ended_at);
                }
                let is_late = ended_at >= cutoff.at;
                has_overrun |= is_late && ended_at.saturating_sub(started_at) >= MIN_CALL_MS;
                if !(pauses && is_late && result == Err(NetworkError::TimedOut)) {
                    has_progressed |= report(&mut socket, result, Socket::written);
                }
            }
            Some(Action::Close) => {
                network.close(index);
                socket.closed();
                has_progressed = true;
            }
            None => {}
        }
        index += 1;
    }
    if has_connects {
        has_progressed |= connect_queued(network, machine, cutoff, limit).await;
    }
    Round { now: now.uptime_ms, wake_at: if has_progressed { 0 } else { wake_at }, attempts, has_overrun }
}

/// Connects sockets until the cutoff. Returns whether there was an attempt.
async fn connect_queued<'m>(
    network: &mut impl Network,
    machine: &mut impl Machine<'m>,
    cutoff: &mut Cutoff,
    limit: u64,
) -> bool {
    let mut has_tried = false;
    while let Some(index) = next_to_connect(machine) {
        let now = network.now();
        if !cutoff.admit_connect(now.uptime_ms) {
            break;
        }
        let Some(mut socket) = machine.socket(index) else { break };
        let Some(Action::Connect(address)) = socket.action() else { break };
        socket.start_connect(now);
        match network.connect(index, address, socket.deadline_ms().min(limit)).await {
            Ok(()) => socket.connected(),
            Err(error) => socket.failed(error),
        }
        has_tried = true;
    }
    has_tried
}

/// The socket that has waited longest for its connect. In a fixed order, a silent broker could use up every call.
fn next_to_connect<'m>(machine: &mut impl Machine<'m>) -> Option<usize> {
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

/// Passes on the result of a read or write. Returns whether anything happened.
fn report<'a, 'm>(
    socket: &mut Socket<'a, 'm>,
    result: Result<usize, NetworkError>,
    moved: impl FnOnce(&mut Socket<'a, 'm>, usize),
) -> bool {
    match result {
        Ok(len) => moved(socket, len),
        Err(error) => socket.failed(error),
    }
    result != Ok(0)
}

/// Whether there is I/O that the round has not tried, and that the network would therefore not wait for.
fn has_new_work<'m>(machine: &mut impl Machine<'m>, round: &Round) -> bool {
    let (mut index, mut wanted) = (0, 0);
    while let Some(mut socket) = machine.socket(index) {
        match socket.action() {
            Some(Action::Write) => wanted += 1,
            Some(_) => return true,
            None => {}
        }
        wanted += usize::from(!socket.input().is_empty());
        index += 1;
    }
    wanted != round.attempts
}

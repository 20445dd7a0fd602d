//! The loop that runs any client on any network.

use super::network::Network;
use crate::config::IS_HOST;
use crate::error::NetworkError;
use crate::machine::{Action, Machine, Socket};
use crate::time::NEVER;
use core::pin::pin;
use core::task::{Context, Poll, Waker};

/// The number of pieces in one write. A Produce request has two for each batch.
pub(super) const MAX_PIECES: usize = if IS_HOST { 65 } else { 4 };

/// The number of rounds after the deadline in which work that needs no waiting continues.
const EXTRA_ROUNDS: u8 = 16;

/// Runs a sans-IO client until `check` returns a value, or until the uptime `deadline_ms`.
///
/// `check` is called after each round of I/O. A deadline of 0 does the work that needs no waiting.
/// The future is cancel-safe.
pub async fn drive<'m, M: Machine<'m>, T>(
    network: &mut impl Network,
    machine: &mut M,
    deadline_ms: u64,
    check: impl FnMut(&mut M) -> Option<T>,
) -> Option<T> {
    drive_within(network, machine, deadline_ms, |_| NEVER, check).await
}

/// Like [`drive`]. A connect or write that the network awaits fails at the uptime `limit`, if not earlier.
pub(super) async fn drive_within<'m, M: Machine<'m>, T>(
    network: &mut impl Network,
    machine: &mut M,
    deadline_ms: u64,
    limit: impl Fn(&M) -> u64 + Copy,
    mut check: impl FnMut(&mut M) -> Option<T>,
) -> Option<T> {
    let mut extra_rounds = 0;
    loop {
        let round = round(network, machine, limit).await;
        if let Some(value) = check(machine) {
            return Some(value);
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

struct Round {
    now: u64,
    /// When the next round is due: at once if any I/O succeeded.
    wake_at: u64,
    /// The number of reads and actions that were tried.
    attempts: usize,
}

async fn round<'m, M: Machine<'m>>(network: &mut impl Network, machine: &mut M, limit: impl Fn(&M) -> u64) -> Round {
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
    index = 0;
    loop {
        let limit = limit(machine);
        let Some(mut socket) = machine.socket(index) else { break };
        let deadline_ms = socket.deadline_ms().min(limit);
        match socket.action() {
            Some(Action::Connect(address)) => {
                match network.connect(index, address, deadline_ms).await {
                    Ok(()) => socket.connected(),
                    Err(error) => socket.failed(error),
                }
                has_progressed = true;
            }
            Some(Action::Write) => {
                attempts += 1;
                let mut pieces = [&[][..]; MAX_PIECES];
                let count = pieces.iter_mut().zip(socket.output()).map(|(place, piece)| *place = piece).count();
                let result = network.write(index, pieces.get(..count).unwrap_or_default(), deadline_ms).await;
                has_progressed |= report(&mut socket, result, Socket::written);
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
    Round { now: now.uptime_ms, wake_at: if has_progressed { 0 } else { wake_at }, attempts }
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

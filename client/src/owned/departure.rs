//! Lets a dropped member leave its group, so that its replacement does not wait for the session to expire.

use crate::adapters::{Network, block_on, drive};
use crate::machine::{Action, Machine};
use core::pin::pin;
use core::task::{Context, Poll, Waker};

/// How long a drop may block.
const TIMEOUT_MS: u64 = 1000;

/// The most rounds of a drop that must not block.
const ROUNDS: usize = 4;

/// What dropping an owned member does with its cell `C`.
///
/// A `Drop` impl cannot have stricter bounds than its type. So the constructor supplies `leave`, and each blocking method
/// records that the drop may block too.
pub(super) struct Departure<C> {
    leave: fn(&mut C, DropMode),
    mode: DropMode,
}

/// Whether a drop may wait for the coordinator.
#[derive(Clone, Copy)]
pub(super) enum DropMode {
    Block,
    /// The drop only writes the request. Spawning a task would not help, because it would not run at the end of `main`.
    NoWait,
}

impl<C> Departure<C> {
    pub fn new(leave: fn(&mut C, DropMode)) -> Self {
        Departure { leave, mode: DropMode::NoWait }
    }

    pub fn allow_blocking(&mut self) {
        self.mode = DropMode::Block;
    }

    pub fn run(&self, cell: &mut C) {
        (self.leave)(cell, self.mode);
    }
}

/// Runs a member that has started to leave, until it `is_closed` or the attempt is given up.
pub(super) fn finish<'m, M: Machine<'m>>(
    network: &mut impl Network,
    member: &mut M,
    mode: DropMode,
    mut is_closed: impl FnMut(&mut M) -> bool,
) {
    if is_closed(member) {
        return;
    }
    match mode {
        DropMode::Block => {
            let deadline_ms = network.now().uptime_ms.saturating_add(TIMEOUT_MS);
            block_on(drive(network, member, deadline_ms, |member| is_closed(member).then_some(())));
        }
        DropMode::NoWait => {
            for _ in 0..ROUNDS {
                poll_briefly(round_without_connecting(network, member));
                if is_closed(member) {
                    break;
                }
            }
        }
    }
}

/// Runs a round on the connections that are logged in. A new connection or a timer would panic if the tokio runtime is gone.
async fn round_without_connecting<'m>(network: &mut impl Network, member: &mut impl Machine<'m>) {
    for index in 0.. {
        let Some(mut socket) = member.socket(index) else { break };
        if socket.is_logged_in() && !socket.input().is_empty() {
            match network.read(index, socket.input()).await {
                Ok(len) => socket.received(len),
                Err(error) => socket.failed(error),
            }
        }
    }
    let now = network.now();
    member.advance(now);
    for index in 0.. {
        let Some(mut socket) = member.socket(index) else { break };
        if socket.is_logged_in() && socket.action() == Some(Action::Write) {
            let pieces = alloc::vec::Vec::from_iter(socket.output());
            match network.write(index, &pieces, now.uptime_ms).await {
                Ok(len) => socket.written(len),
                Err(error) => socket.failed(error),
            }
        }
    }
}

/// Polls a future often enough to get past a network's voluntary yields, and then gives it up.
fn poll_briefly(future: impl Future<Output = ()>) {
    const POLLS: usize = 16;
    // The task may have used up its budget for I/O.
    #[cfg(feature = "tokio")]
    let future = tokio::task::unconstrained(future);
    let mut future = pin!(future);
    for _ in 0..POLLS {
        if future.as_mut().poll(&mut Context::from_waker(Waker::noop())) == Poll::Ready(()) {
            return;
        }
    }
}

//! Lets a dropped member leave its group, so that its replacement does not wait for the session to expire.
//!
//! If the application uses blocking calls, the drop drives the member until the coordinator has answered. Otherwise the drop
//! only writes the request to a connection that is already open.

use crate::adapters::{Network, block_on, drive};
use crate::machine::{Action, Machine};
use core::pin::pin;
use core::task::{Context, Poll, Waker};

/// How long a drop may block.
const BLOCKING_DROP_TIMEOUT_MS: u64 = 1000;

/// The maximum number of I/O steps that a non-blocking drop runs.
const MAX_STEPS_WITHOUT_BLOCKING: usize = 4;

/// Makes an owned consumer leave its group when it is dropped. `C` is the self-referencing cell that contains the consumer.
///
/// A `Drop` impl cannot have stricter bounds than its type, so it can neither use the `Network` trait nor tell whether the
/// network is `Blocking`. The consumer's constructor therefore supplies the function that leaves, and each blocking method
/// records here that the drop may block too.
pub(super) struct LeaveGroupOnDrop<C> {
    leave: fn(&mut C, LeaveWaitMode),
    mode: LeaveWaitMode,
}

/// Whether a drop may wait for the coordinator.
#[derive(Clone, Copy)]
pub(super) enum LeaveWaitMode {
    Block,
    /// The drop only writes the request. A spawned task could not finish the job, because it would not run once `main` has ended.
    NoWait,
}

impl<C> LeaveGroupOnDrop<C> {
    pub fn new(leave: fn(&mut C, LeaveWaitMode)) -> Self {
        LeaveGroupOnDrop { leave, mode: LeaveWaitMode::NoWait }
    }

    pub fn allow_blocking(&mut self) {
        self.mode = LeaveWaitMode::Block;
    }

    pub fn leave_group(&self, cell: &mut C) {
        (self.leave)(cell, self.mode);
    }
}

/// Drives a member that has started to leave its group, until `is_closed` returns `true`. A blocking drop gives up after a
/// timeout, and a non-blocking drop after a few steps.
pub(super) fn finish_leaving<'m, M: Machine<'m>>(
    network: &mut impl Network,
    member: &mut M,
    mode: LeaveWaitMode,
    mut is_closed: impl FnMut(&mut M) -> bool,
) {
    if is_closed(member) {
        return;
    }
    match mode {
        LeaveWaitMode::Block => {
            let deadline_ms = network.now().uptime_ms.saturating_add(BLOCKING_DROP_TIMEOUT_MS);
            block_on(drive(network, member, deadline_ms, |member| is_closed(member).then_some(())));
        }
        LeaveWaitMode::NoWait => {
            for _ in 0..MAX_STEPS_WITHOUT_BLOCKING {
                poll_without_waiting(step_without_connecting(network, member));
                if is_closed(member) {
                    break;
                }
            }
        }
    }
}

/// Runs one step of I/O, on only the connections that are logged in.
///
/// This cannot use [`drive`]. Even with a deadline of 0, `drive` opens new connections, and polls the sockets that are still
/// connecting. Both need tokio's timers, which panic if the runtime has shut down, and a drop can happen after that.
async fn step_without_connecting<'m>(network: &mut impl Network, member: &mut impl Machine<'m>) {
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

/// Polls a future often enough to get past a network's voluntary yields, and drops it if it is still pending.
fn poll_without_waiting(future: impl Future<Output = ()>) {
    const POLLS: usize = 16;
    // The current task may have used up tokio's cooperative scheduling budget, which would make all I/O return `Pending`.
    #[cfg(feature = "tokio")]
    let future = tokio::task::unconstrained(future);
    let mut future = pin!(future);
    for _ in 0..POLLS {
        if future.as_mut().poll(&mut Context::from_waker(Waker::noop())) == Poll::Ready(()) {
            return;
        }
    }
}

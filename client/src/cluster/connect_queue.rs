//! The queue of brokers that need a socket.
//!
//! The queue stores no entries. Each broker's [`BrokerConnectState`] remembers the number of its latest connection attempt, and
//! the waiting broker with the oldest attempt gets the next free socket.

use super::backoff::Backoff;
use super::context::Context;
use crate::error::Error;

/// Which of the two connections to a broker is meant.
///
/// A broker answers a connection's requests in order, so requests that must not wait for a long poll need a second connection.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub(crate) enum ConnectionKind {
    /// The main connection, which may carry long polls.
    Data,
    /// A connection to a coordinator, without long polls.
    Control,
}

/// A broker's reconnect backoff, and its place in the queue for sockets. All any-broker connections share one such state.
#[derive(Clone, Copy)]
pub(super) struct BrokerConnectState {
    backoff: Backoff,
    /// The value of [`ConnectQueue::attempts`] after the broker's latest connection attempt.
    last_attempt_number: u32,
    /// The kind of connection that was asked for in this step, if the broker is waiting for a socket.
    waiting_for: Option<ConnectionKind>,
    /// Whether the latest connection has failed before it was established.
    pub is_down: bool,
    /// Whether the broker has answered a Metadata request since it got its current address.
    pub has_answered: bool,
}

impl BrokerConnectState {
    pub const NEW: Self = BrokerConnectState {
        backoff: Backoff::NONE,
        last_attempt_number: 0,
        waiting_for: None,
        is_down: false,
        has_answered: false,
    };

    /// The backoff after failed connections.
    pub fn backoff(&self) -> &Backoff {
        &self.backoff
    }

    /// Allows the next attempt from the uptime `time` on, at the latest.
    pub fn end_backoff_by(&mut self, time: u64) {
        self.backoff.end_pause_by(time);
    }

    pub fn is_waiting(&self) -> bool {
        self.waiting_for.is_some()
    }

    /// Joins the queue for this step. Only the first kind of connection that is asked for counts.
    pub fn wait_for_socket(&mut self, kind: ConnectionKind) {
        self.waiting_for = self.waiting_for.or(Some(kind));
    }

    pub fn stop_waiting(&mut self) {
        self.waiting_for = None;
    }

    /// Extends the backoff if the connection has failed. The first answer after a failure resets the backoff, and clears the
    /// client's last error.
    pub fn on_connection_outcome(&mut self, outcome: &Result<(), Error>, context: &mut Context<'_>) {
        if outcome.is_err() {
            context.extend_backoff(&mut self.backoff);
        } else if self.backoff.failures() > 0 {
            self.backoff = Backoff::NONE;
            context.clear_last_error();
        }
    }
}

/// Decides which waiting broker connects next.
pub(super) struct ConnectQueue {
    /// The number of connection attempts to all brokers. It wraps.
    attempts: u32,
}

impl ConnectQueue {
    pub const NEW: Self = ConnectQueue { attempts: 0 };

    /// The broker that has waited longest, among those that want a socket and are not backing off. `T` identifies a broker.
    pub fn longest_waiting<'s, T>(
        &self,
        brokers: impl Iterator<Item = (T, &'s mut BrokerConnectState)>,
        context: &mut Context<'_>,
    ) -> Option<(T, ConnectionKind, &'s mut BrokerConnectState)> {
        let mut chosen = None;
        let mut longest_wait = 0;
        for (broker, state) in brokers {
            let Some(kind) = state.waiting_for else { continue };
            if context.poll_timer(state.backoff.ends_at()).is_pending() {
                continue;
            }
            let wait = self.attempts.wrapping_sub(state.last_attempt_number);
            if chosen.is_none() || wait > longest_wait {
                chosen = Some((broker, kind, state));
                longest_wait = wait;
            }
        }
        chosen
    }

    /// Moves a broker that has been given a socket to the back of the queue.
    pub fn on_socket_granted(&mut self, state: &mut BrokerConnectState) {
        self.attempts = self.attempts.wrapping_add(1);
        state.last_attempt_number = self.attempts;
        state.stop_waiting();
    }

    pub fn move_to_front(&self, state: &mut BrokerConnectState) {
        // The wait is `attempts - last_attempt_number`, which now wraps around to the largest possible value.
        state.last_attempt_number = self.attempts.wrapping_add(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lets all brokers ask for a socket, and returns the index of the one that gets it.
    fn grant(queue: &mut ConnectQueue, brokers: &mut [BrokerConnectState], context: &mut Context<'_>) -> Option<usize> {
        for state in brokers.iter_mut() {
            state.wait_for_socket(ConnectionKind::Data);
        }
        let (index, _, state) = queue.longest_waiting(brokers.iter_mut().enumerate(), context)?;
        queue.on_socket_granted(state);
        Some(index)
    }

    #[test]
    fn brokers_take_turns_unless_one_is_moved_to_the_front() {
        let mut queue = ConnectQueue::NEW;
        let mut brokers = [BrokerConnectState::NEW; 3];
        let mut context = Context::at(0);
        assert_eq!([(); 4].map(|()| grant(&mut queue, &mut brokers, &mut context).unwrap()), [0, 1, 2, 0]);
        queue.move_to_front(&mut brokers[0]);
        assert_eq!(grant(&mut queue, &mut brokers, &mut context), Some(0));
    }

    #[test]
    fn a_failed_broker_waits_until_its_backoff_ends() {
        let mut queue = ConnectQueue::NEW;
        let mut brokers = [BrokerConnectState::NEW];
        let mut context = Context::at(0);
        brokers[0].on_connection_outcome(&Err(Error::TimedOut), &mut context);
        assert_eq!(grant(&mut queue, &mut brokers, &mut context), None);
        context.begin_step(context.next_step_at());
        assert_eq!(grant(&mut queue, &mut brokers, &mut context), Some(0));
    }
}

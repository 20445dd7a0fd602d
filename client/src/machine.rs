//! The sans-IO interface of all clients.
//!
//! A client never touches the network. Its caller asks each [`Socket`] for an [`Action`], performs it, and reports the result.

use crate::address::Address;
use crate::config::Config;
use crate::connection::{Connection, ConnectionPhase, SplicedRecords};
use crate::error::NetworkError;
use crate::time::Time;
use core::fmt;

/// A client without I/O, whose memory lives for `'m`.
///
/// Its caller repeats this loop, as [`drive`](crate::adapters::drive) does:
///
/// 1. Read from each socket into its [`input`](Socket::input).
/// 2. Call [`advance`](Self::advance).
/// 3. Perform each socket's [`action`](Socket::action).
/// 4. If nothing happened, wait for a socket or the deadline.
pub trait Machine<'m> {
    /// Reads responses, checks timers and prepares requests. Returns the uptime at which to call it again, which may
    /// have passed. Also call it after any I/O, and after giving the client work.
    fn advance(&mut self, now: Time) -> u64;

    /// One of the client's sockets, counted from 0, or `None` after the last.
    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>>;

    /// Announces that the caller waits for the network, at most until the uptime `deadline_ms`.
    #[doc(hidden)]
    fn on_wait(&mut self, _deadline_ms: u64) {}
}

/// What a client wants done with a socket. The client keeps returning the action until the caller reports its result, or calls
/// [`Socket::failed`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Action<'a> {
    /// Connect, and call [`Socket::connected`].
    Connect(Address<'a>),
    /// Write some of [`Socket::output`], and call [`Socket::written`].
    Write,
    /// Drop the connection or the attempt, if there is one, and call [`Socket::closed`].
    Close,
}

/// A client's side of one socket.
pub struct Socket<'a, 'm> {
    connection: &'a mut Connection<'m>,
    /// The broker's address. It is only set while connecting.
    address: Address<'a>,
    /// The records that are spliced into the request being written.
    payload: SplicedRecords<'a>,
}

impl<'a, 'm> Socket<'a, 'm> {
    /// Creates the view of a connection. The closure `address` is called only if the connection is in the phase `Connecting`.
    pub(crate) fn new(connection: &'a mut Connection<'m>, address: impl FnOnce() -> Address<'a>) -> Self {
        let address = if connection.phase() == ConnectionPhase::Connecting { address() } else { Address::default() };
        Socket { connection, address, payload: SplicedRecords::default() }
    }

    /// Adds the records that the latest request refers to.
    pub(crate) fn with_payload(self, payload: SplicedRecords<'a>) -> Self {
        Socket { payload, ..self }
    }

    /// Whether the connection is logged in, and is neither re-authenticating nor closing.
    #[cfg(feature = "std")]
    pub(crate) fn is_logged_in(&self) -> bool {
        self.connection.phase() == ConnectionPhase::Ready
    }

    /// What to do next, besides reading.
    #[must_use]
    pub fn action(&self) -> Option<Action<'a>> {
        match self.connection.phase() {
            ConnectionPhase::Connecting => Some(Action::Connect(self.address)),
            ConnectionPhase::Closing => Some(Action::Close),
            _ => self.connection.wants_to_write().then_some(Action::Write),
        }
    }

    /// The uptime at which a blocking connect or write should give up.
    #[must_use]
    pub fn deadline_ms(&self) -> u64 {
        self.connection.timeout_at()
    }

    pub(crate) fn config(&self) -> &'m Config<'m> {
        self.connection.config()
    }

    /// Queues the connect. Its timeout is suspended until `start_connect`, unless a canceled attempt has started it.
    pub(crate) fn queue_connect(&mut self) {
        self.connection.queue_connect();
    }

    /// Reports that a queued connect starts now, which also starts the connect timeout.
    pub(crate) fn start_connect(&mut self, now: Time) {
        self.connection.start_connect(now.uptime());
    }

    /// Keeps the socket from timing out before the uptime `deadline_ms`, until the next call.
    pub(crate) fn set_network_deadline(&mut self, deadline_ms: Option<u64>) {
        self.connection.set_network_deadline(deadline_ms);
    }

    /// Whether the socket has to be closed because of a timeout. It is always `false` on a microcontroller.
    pub(crate) fn has_timed_out(&self) -> bool {
        self.connection.has_timed_out()
    }

    /// Reports that the socket is connected, or that it is connecting and will accept bytes later.
    pub fn connected(&mut self) {
        self.connection.connected();
    }

    /// The bytes to write, in pieces that are not empty.
    pub fn output(&self) -> impl Iterator<Item = &[u8]> {
        self.connection.output(self.payload)
    }

    /// Reports that the first `len` bytes of the output were written.
    pub fn written(&mut self, len: usize) {
        self.connection.written(len);
    }

    /// Says whether the network is known to have taken only the bytes that were reported as [written](Self::written). That is
    /// not known during a write, or after one that has failed or was canceled.
    pub(crate) fn set_written_len_exact(&mut self, is_exact: bool) {
        self.connection.set_written_len_exact(is_exact);
    }

    /// Extends the idle time of a socket with TCP keepalive, counted from a write at the uptime `now`.
    pub(crate) fn extend_idle_time(&mut self, now: u64) {
        // A re-authentication does not count as use.
        if self.connection.phase() == ConnectionPhase::Ready {
            let idle_ms = self.connection.config().keepalive_idle_ms();
            self.connection.keep_open_until(now.saturating_add(idle_ms.into()));
        }
    }

    /// The room for received bytes. Do not read from the socket while this slice is empty.
    pub fn input(&mut self) -> &mut [u8] {
        self.connection.input()
    }

    /// Reports that `len` bytes were read into the input.
    pub fn received(&mut self, len: usize) {
        self.connection.received(len);
    }

    /// Reports an error, or the end of the stream. The next action is to close the socket.
    pub fn failed(&mut self, error: NetworkError) {
        self.connection.fail(error.into());
    }

    /// Reports that the socket is closed.
    pub fn closed(&mut self) {
        self.connection.closed();
    }
}

impl fmt::Debug for Socket<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.connection.fmt(f)
    }
}

impl<'m> Machine<'m> for Connection<'m> {
    fn advance(&mut self, now: Time) -> u64 {
        self.advance_login_and_timers(now.uptime());
        self.deadline()
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        let config = self.config();
        (index == 0).then(|| Socket::new(self, || config.bootstrap_address(0)))
    }
}

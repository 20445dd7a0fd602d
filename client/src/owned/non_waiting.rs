//! A network wrapper that separates the I/O loop from its waiting. A shared producer's task releases its lock in between, and an
//! outbox's thread answers calls.

use crate::adapters::Network;
use crate::address::Address;
use crate::config::Config;
use crate::error::NetworkError;
use crate::time::Time;

/// A network whose `wait` only records its deadline, and never completes. The caller drops the pending future, and later
/// waits on the inner network.
pub(super) struct NonWaitingNetwork<'a, N> {
    pub inner: &'a mut N,
    /// The deadline of `wait`, or 0 if `wait` has not been called.
    pub wake_at: u64,
    /// From this uptime on, a read or a connect acts like a `wait` with a deadline of 0. That interrupts a loop that never
    /// runs out of work.
    pub yield_at: Option<u64>,
}

impl<'a, N> NonWaitingNetwork<'a, N> {
    pub fn new(inner: &'a mut N) -> Self {
        NonWaitingNetwork { inner, wake_at: 0, yield_at: None }
    }

    /// Whether the I/O loop has run out of work and called `wait`. If not, the loop has yielded with work left to do.
    #[cfg(feature = "tokio")]
    pub fn has_reached_wait(&self) -> bool {
        self.wake_at > 0
    }
}

impl<N: Network> NonWaitingNetwork<'_, N> {
    async fn yield_if_due(&mut self) {
        if self.yield_at.is_some_and(|yield_at| self.inner.now().uptime() >= yield_at) {
            self.wait(0).await;
        }
    }
}

impl<N: Network> Network for NonWaitingNetwork<'_, N> {
    const SOCKETS: usize = N::SOCKETS;

    fn now(&mut self) -> Time {
        self.inner.now()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.inner.entropy()
    }

    fn prepare_connect(&mut self, config: &Config<'_>) {
        self.inner.prepare_connect(config);
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        self.yield_if_due().await;
        self.inner.connect(socket, address, deadline_ms).await
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], deadline_ms: u64) -> Result<usize, NetworkError> {
        self.inner.write(socket, pieces, deadline_ms).await
    }

    fn has_keepalive(&self) -> bool {
        self.inner.has_keepalive()
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        self.yield_if_due().await;
        self.inner.read(socket, buffer).await
    }

    fn connect_deadline_ms(&mut self, socket: usize) -> Option<u64> {
        self.inner.connect_deadline_ms(socket)
    }

    fn abort(&mut self, socket: usize) {
        self.inner.abort(socket);
    }

    fn close(&mut self, socket: usize) {
        self.inner.close(socket);
    }

    async fn disconnect(&mut self, socket: usize) {
        self.inner.disconnect(socket).await;
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.wake_at = deadline_ms;
        core::future::pending().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::StdNetwork;
    use core::pin::pin;
    use core::task::{Context, Waker};

    #[test]
    fn a_late_read_or_connect_yields_and_asks_for_the_next_turn_at_once() {
        let mut inner = StdNetwork::new().unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = Address { host: "127.0.0.1", port: listener.local_addr().unwrap().port() };
        let mut context = Context::from_waker(Waker::noop());
        for (yield_at, is_pending, wake_at) in [(None, false, 7), (Some(u64::MAX), false, 7), (Some(0), true, 0)] {
            let mut network = NonWaitingNetwork { inner: &mut inner, wake_at: 7, yield_at };
            let mut buffer = [0];
            assert_eq!(pin!(network.connect(0, address, u64::MAX)).poll(&mut context).is_pending(), is_pending);
            assert_eq!(pin!(network.read(0, &mut buffer)).poll(&mut context).is_pending(), is_pending);
            assert_eq!(network.wake_at, wake_at);
        }
    }
}

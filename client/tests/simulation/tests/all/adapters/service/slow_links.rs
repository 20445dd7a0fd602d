//! Connecting over a link on which each step takes long, and giving up a connection.

use super::deadline::{Deadline, PATIENCE};
use kafka_view_client::adapters::dial::ConnectDeadline;
use kafka_view_client::adapters::{Connection, Network, StdNetwork, Tls, TokioNetwork, block_on};
use kafka_view_client::{Address, Config, Error, NetworkError, Time};
use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};
use test_certificates::Identity;

/// No test waits for this timeout. The tests read the deadlines, and end the attempts themselves.
const TIMEOUT_MS: u64 = 3_600_000;

/// Runs a test on both networks, with a listener that does nothing by itself.
macro_rules! on_both_networks {
    ($test:ident, $tls:expr) => {
        let listen = || TcpListener::bind("127.0.0.1:0").unwrap();
        block_on($test(StdNetwork::new().unwrap().with_tls($tls), listen()));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on($test(TokioNetwork::new().unwrap().with_tls($tls), listen()));
    };
}

async fn start_connect(network: &mut impl Network, listener: &TcpListener) {
    let address = Address { host: "127.0.0.1", port: listener.local_addr().unwrap().port() };
    let deadline_ms = network.now().uptime_ms + TIMEOUT_MS;
    network.connect(0, address, deadline_ms).await.unwrap();
}

/// The time that the attempt has left, rounded to a multiple of the configured timeout.
fn remaining_timeouts(network: &mut impl Network) -> u64 {
    let remaining_ms = network.connect_deadline_ms(0).unwrap() - network.now().uptime_ms;
    (remaining_ms + TIMEOUT_MS / 2) / TIMEOUT_MS
}

/// A network on a simulated clock, whose broker never answers.
#[derive(Default)]
struct SilentNetwork {
    now: u64,
    has_attempt: bool,
    /// The deadline once the lookup has ended, after 10 ms. Until then, it is four timeouts.
    deadline_ms: u64,
    aborted_at: Option<u64>,
}

impl Network for SilentNetwork {
    fn now(&mut self) -> Time {
        Time::new(self.now, None)
    }

    fn entropy(&mut self) -> [u8; 32] {
        [1; 32]
    }

    fn prepare_connect(&mut self, _: &kafka_view_client::Config<'_>) {}

    async fn connect(&mut self, _: usize, _: Address<'_>, deadline_ms: u64) -> Result<(), NetworkError> {
        assert_eq!(deadline_ms, TIMEOUT_MS);
        self.has_attempt = true;
        Ok(())
    }

    fn connect_deadline_ms(&mut self, _: usize) -> Option<u64> {
        self.has_attempt.then_some(if self.now == 0 { 4 * TIMEOUT_MS } else { self.deadline_ms })
    }

    async fn write(&mut self, _: usize, pieces: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
        Ok(pieces[0].len())
    }

    async fn read(&mut self, _: usize, _: &mut [u8]) -> Result<usize, NetworkError> {
        Ok(0)
    }

    fn close(&mut self, _: usize) {}

    fn abort(&mut self, _: usize) {
        self.aborted_at = Some(self.now);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.now = if self.now == 0 { 10 } else { deadline_ms };
    }
}

#[test]
fn a_client_aborts_an_attempt_at_the_deadline_of_its_network() {
    let mut config = Config::new("broker-0");
    config.connect_timeout_ms = TIMEOUT_MS as u32;
    for deadline_ms in [TIMEOUT_MS, 2 * TIMEOUT_MS, 4 * TIMEOUT_MS] {
        let mut network = SilentNetwork { deadline_ms, ..Default::default() };
        let mut memory = vec![0; 64 << 10];
        let mut connection = Connection::new(&mut network, &config, &mut memory).unwrap();
        assert_eq!(block_on(connection.ready()).unwrap_err(), Error::TimedOut);
        assert_eq!(connection.into_network().aborted_at, Some(deadline_ms));
    }
}

#[test]
fn a_timeout_resets_the_connection_and_gives_the_next_one_longer() {
    async fn test(mut network: impl Network, listener: TcpListener) {
        for factor in [1, 2, 4] {
            start_connect(&mut network, &listener).await;
            let deadline = Deadline::start();
            while network.write(0, &[b"?"], u64::MAX).await.unwrap() == 0 {
                deadline.check();
                let soon = network.now().uptime_ms + 5;
                network.wait(soon).await;
            }
            assert_eq!(remaining_timeouts(&mut network), factor);
            network.abort(0);
            let mut peer = listener.accept().unwrap().0;
            peer.set_read_timeout(Some(PATIENCE)).unwrap();
            assert_eq!(peer.read_to_end(&mut Vec::new()).unwrap_err().kind(), ErrorKind::ConnectionReset);
        }
    }
    on_both_networks!(test, None);
}

#[test]
fn each_part_of_a_handshake_restarts_the_deadline() {
    async fn test(mut network: impl Network, listener: TcpListener) {
        start_connect(&mut network, &listener).await;
        let accepting = thread::spawn(move || {
            let mut peer: TcpStream = listener.accept().unwrap().0;
            peer.read_exact(&mut [0]).unwrap();
            peer
        });
        let started = Instant::now();
        let mut step = async || {
            assert!(started.elapsed() < PATIENCE);
            assert_eq!(network.write(0, &[b"?"], u64::MAX).await, Ok(0));
            let soon = network.now().uptime_ms + 5;
            network.wait(soon).await;
            network.connect_deadline_ms(0).unwrap()
        };
        while !accepting.is_finished() {
            step().await;
        }
        let mut peer = accepting.join().unwrap();
        for byte in [22, 3, 3] {
            let before = step().await;
            thread::sleep(Duration::from_millis(50));
            peer.write_all(&[byte]).unwrap();
            while step().await < before + 40 {}
        }
    }
    let tls = Tls::from_ca_pem(Identity::for_hosts(&["127.0.0.1"]).pem().as_bytes()).unwrap();
    on_both_networks!(test, tls.clone());
}

/// A name server that was slow once must not make the client wait longer for a dead host.
#[tokio::test]
async fn a_dead_host_gets_the_configured_timeout_after_slow_lookups() {
    let mut attempts = 0;
    let dial = move |_, _, deadline: ConnectDeadline| {
        attempts += 1;
        async move {
            if attempts > 2 {
                deadline.on_resolved();
            }
            std::future::pending::<std::io::Result<tokio::net::TcpStream>>().await
        }
    };
    let mut network = TokioNetwork::with_dialer(dial, |_| ()).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    for (before_poll, after_poll) in [(1, 1), (2, 2), (4, 1)] {
        start_connect(&mut network, &listener).await;
        assert_eq!(remaining_timeouts(&mut network), before_poll);
        assert_eq!(network.write(0, &[b"?"], u64::MAX).await, Ok(0));
        assert_eq!(remaining_timeouts(&mut network), after_poll);
        network.abort(0);
    }
}

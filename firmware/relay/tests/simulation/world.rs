//! The firmware's proxy between its clients and a broker, on a simulated clock.

use crate::host::{Host, interface};
use crate::link::Nic;
use log::{LevelFilter, Log, Metadata, Record};
use relay::{Buffers, Memory, Proxy, Settings};
use smoltcp::iface::{Interface, SocketHandle, SocketStorage};
use smoltcp::time::{Duration, Instant};
use smoltcp::wire::Ipv4Packet;
use std::cell::RefCell;
use std::net::Ipv4Addr;

// These addresses exist only in the simulation.
pub const BOARD: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
const CLIENTS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 2);
pub const BROKER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 3);
pub const PORT: u16 = 9092;

/// The proxy is polled at least this often, for its timers.
const TICK: Duration = Duration::from_millis(50);

/// No test waits longer for anything.
pub const LIMIT: Duration = Duration::from_secs(600);

pub struct RoundTrips {
    pub clients: Duration,
    pub broker: Duration,
}

/// The sockets at the two ends of a relayed connection.
#[derive(Clone, Copy)]
pub struct Connection {
    pub client: SocketHandle,
    pub broker: SocketHandle,
}

pub struct World {
    pub clients: Host,
    pub broker: Host,
    pub proxy: Proxy,
    nic: Nic,
    iface: Interface,
    now: Instant,
}

impl World {
    pub fn new() -> Self {
        World::with(RoundTrips { clients: Duration::from_millis(1), broker: Duration::from_millis(50) })
    }

    pub fn with(round_trips: RoundTrips) -> Self {
        // An earlier test may have set it.
        _ = log::set_logger(&Recorder);
        log::set_max_level(LevelFilter::Info);
        LINES.take();
        let memory = Memory {
            buffers: Box::leak(Box::new([const { Buffers::empty() }; _])),
            slots: Box::leak(Box::default()),
            sockets: Box::leak(Box::new([SocketStorage::EMPTY; _])),
            statistics: Box::leak(Box::default()),
        };
        let settings = Settings { listen_port: PORT, broker_address: (BROKER, PORT).into(), advertise: |_| None };
        let mut nic = Nic::new(relay::MTU);
        let mut world = World {
            clients: Host::new(CLIENTS, round_trips.clients),
            broker: Host::new(BROKER, round_trips.broker),
            proxy: Proxy::new(memory, &settings),
            iface: interface(BOARD, &mut nic),
            nic,
            now: Instant::ZERO,
        };
        world.poll();
        world
    }

    pub fn now(&self) -> Instant {
        self.now
    }

    /// Starts to connect a client to the proxy.
    pub fn dial(&mut self) -> SocketHandle {
        self.clients.connect((BOARD, PORT).into())
    }

    /// Connects a client through the proxy to the broker.
    pub fn connect(&mut self) -> Connection {
        let broker = self.broker.listen(PORT);
        let client = self.dial();
        self.run_until("the broker accepts", |world| world.broker.socket(broker).may_send());
        Connection { client, broker }
    }

    /// Sends bytes from the client, checks that they reach the broker unchanged, and returns how long that took.
    pub fn request(&mut self, connection: Connection, bytes: &[u8]) -> Duration {
        let Connection { client, broker } = connection;
        self.clients.send(client, bytes);
        let time = self.run_until("the request arrives", |world| world.broker.received(broker).len() >= bytes.len());
        assert!(std::mem::take(self.broker.received(broker)) == bytes, "the request was changed");
        time
    }

    /// Same as `request`, in the other direction.
    pub fn respond(&mut self, connection: Connection, bytes: &[u8]) -> Duration {
        let Connection { client, broker } = connection;
        self.broker.send(broker, bytes);
        let time = self.run_until("the response arrives", |world| world.clients.received(client).len() >= bytes.len());
        assert!(std::mem::take(self.clients.received(client)) == bytes, "the response was changed");
        time
    }

    /// Closes both ends, and waits until the slot is free.
    pub fn close(&mut self, connection: Connection) {
        self.clients.socket(connection.client).close();
        self.broker.socket(connection.broker).close();
        self.run_until_slot_is_freed();
    }

    pub fn run_until_slot_is_freed(&mut self) -> Duration {
        let connections = self.proxy.connections();
        self.run_until("a slot is freed", |world| world.proxy.connections() < connections)
    }

    pub fn run_for(&mut self, duration: Duration) {
        let end = self.now + duration;
        self.run_until("the time is over", |world| world.now >= end);
    }

    /// Returns how long it took.
    pub fn run_until(&mut self, what: &str, mut is_done: impl FnMut(&mut World) -> bool) -> Duration {
        let start = self.now;
        while !is_done(self) {
            assert!(self.now - start <= LIMIT, "timed out waiting until {what}: {:#?}", self.logged(""));
            let events = [self.clients.next_event(self.now), self.broker.next_event(self.now)];
            let next = events.into_iter().flatten().fold(self.now + TICK, Instant::min);
            self.now = next.max(self.now + Duration::from_micros(1));
            self.poll();
        }
        self.now - start
    }

    fn poll(&mut self) {
        for host in [&mut self.clients, &mut self.broker] {
            host.poll(self.now);
            host.to_board.deliver(self.now, &mut self.nic);
        }
        self.proxy.poll(self.now, &mut self.iface, &mut self.nic);
        for packet in self.nic.sent.drain(..) {
            let is_for_broker = Ipv4Packet::new_unchecked(&packet).dst_addr() == BROKER;
            let host = if is_for_broker { &mut self.broker } else { &mut self.clients };
            host.from_board.send(self.now, packet);
        }
    }

    /// The lines of the log that contain this text.
    pub fn logged(&self, text: &str) -> Vec<String> {
        LINES.with_borrow(|lines| lines.iter().filter(|line| line.contains(text)).cloned().collect())
    }

    /// Logs a summary, and returns the rest of its line with this start.
    pub fn summary(&self, start: &str) -> String {
        self.proxy.statistics().log();
        let line = self.logged(start).pop().expect("the summary has such a line");
        line.strip_prefix(start).unwrap().to_owned()
    }
}

thread_local! {
    /// The log of this thread's test.
    static LINES: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

struct Recorder;

impl Log for Recorder {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        LINES.with_borrow_mut(|lines| lines.push(record.args().to_string()));
    }

    fn flush(&self) {}
}

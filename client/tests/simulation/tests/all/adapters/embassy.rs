//! `EmbassyConnector` on embassy-net. Two stacks are joined in memory: a device, and a host with DNS and the model's brokers.

use super::{TOPIC, answer, assert_stored, cluster};
use client_simulation::model::{self, Fault};
use embassy_futures::join::{join, join_array};
use embassy_futures::select::select;
use embassy_futures::yield_now;
use embassy_net::driver::{Capabilities, Driver, HardwareAddress, LinkState, RxToken, TxToken};
use embassy_net::tcp::TcpSocket;
use embassy_net::udp::{PacketMetadata, UdpSocket};
use embassy_net::{Config, Ipv4Cidr, Stack, StackResources, StaticConfigV4};
use embassy_time::{Instant, MockDriver, Timer};
use embedded_io_async::Write;
use kafka_view::ApiKey;
use kafka_view_client::NetworkError;
use kafka_view_client::adapters::{Clock, EmbassyClock, EmbassyConnector, EmbeddedNetwork, Producer};
use kafka_view_client::producer::{Flushed, Memory, ProducerConfig, Record};
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Waker};
use std::time::Duration;
use test_support::cases::one_of;

const BOOT_UNIX_MS: i64 = 1_800_000_000_000;

/// The last bytes of the addresses. Node N listens on port 9092 + N of the host, and nothing has the third address.
const HOST: u8 = 1;
const DEVICE: u8 = 2;
const VACANT: u8 = 3;

/// One direction of the link. It loses the packets that are sent while it is off.
#[derive(Default)]
struct Wire {
    packets: RefCell<VecDeque<Vec<u8>>>,
    is_off: Cell<bool>,
}

struct Nic<'a> {
    from: &'a Wire,
    to: &'a Wire,
}

struct Packet(Vec<u8>);

impl RxToken for Packet {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(mut self, read: F) -> R {
        read(&mut self.0)
    }
}

impl TxToken for &Wire {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, len: usize, write: F) -> R {
        let mut packet = vec![0; len];
        let result = write(&mut packet);
        if !self.is_off.get() {
            self.packets.borrow_mut().push_back(packet);
        }
        result
    }
}

impl Driver for Nic<'_> {
    type RxToken<'a>
        = Packet
    where
        Self: 'a;
    type TxToken<'a>
        = &'a Wire
    where
        Self: 'a;

    fn receive(&mut self, _: &mut Context<'_>) -> Option<(Packet, &Wire)> {
        Some((Packet(self.from.packets.borrow_mut().pop_front()?), self.to))
    }

    fn transmit(&mut self, _: &mut Context<'_>) -> Option<&Wire> {
        Some(self.to)
    }

    fn link_state(&mut self, _: &mut Context<'_>) -> LinkState {
        LinkState::Up
    }

    fn capabilities(&self) -> Capabilities {
        let mut capabilities = Capabilities::default();
        capabilities.max_transmission_unit = 1500;
        capabilities
    }

    fn hardware_address(&self) -> HardwareAddress {
        HardwareAddress::Ip
    }
}

struct Host {
    cluster: RefCell<model::Cluster>,
    /// What every name resolves to.
    addresses: Cell<&'static [u8]>,
    accepted: Cell<usize>,
    open: Cell<usize>,
    /// The link from the device.
    uplink: Wire,
}

impl Host {
    async fn serve_broker(&self, stack: Stack<'_>, node: u16) {
        let (mut received, mut sent, mut bytes) = (vec![0; 4096], vec![0; 4096], vec![0; 4096]);
        loop {
            let mut socket = TcpSocket::new(stack, &mut received, &mut sent);
            socket.accept(9092 + node).await.unwrap();
            let mut connection = model::Connection::new(self.accepted.replace(self.accepted.get() + 1), node.into(), 0);
            self.open.set(self.open.get() + 1);
            while let Ok(len @ 1..) = socket.read(&mut bytes).await {
                let responses = answer(&mut self.cluster.borrow_mut(), &mut connection, &bytes[..len]);
                let _ = socket.write_all(&responses).await;
            }
            self.open.set(self.open.get() - 1);
        }
    }

    async fn serve_dns(&self, stack: Stack<'_>) {
        let ([mut received, mut sent, mut query], [mut senders, mut receivers]) =
            ([[0; 256]; 3], [[PacketMetadata::EMPTY; 2]; 2]);
        let mut socket = UdpSocket::new(stack, &mut senders, &mut received, &mut receivers, &mut sent);
        socket.bind(53).unwrap();
        loop {
            let (len, sender) = socket.recv_from(&mut query).await.unwrap();
            let mut response = query[..len].to_vec();
            response[2] |= 0x80;
            response[7] = self.addresses.get().len() as u8;
            for last in self.addresses.get() {
                // A pointer to the question's name, type A, class IN, a minute to live, and four bytes.
                response.extend([0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, *last]);
            }
            socket.send_to(&response, sender).await.unwrap();
        }
    }
}

/// Runs a device on a simulated clock, and checks that it leaves no connection open.
fn run(device: impl AsyncFnOnce(Stack<'_>, &Host)) {
    static CLOCK: Mutex<()> = Mutex::new(());
    let _clock = CLOCK.lock().unwrap_or_else(PoisonError::into_inner);
    MockDriver::get().reset();

    let mut cluster = cluster(3);
    cluster.nodes.iter_mut().zip(9092..).for_each(|(node, port)| node.port = port);
    let addresses = Cell::new(&[HOST][..]);
    let host = Host { cluster: cluster.into(), addresses, accepted: 0.into(), open: 0.into(), uplink: Wire::default() };
    let config = |last| {
        let address = Ipv4Cidr::new([192, 0, 2, last].into(), 24);
        let dns_servers = [[192, 0, 2, HOST].into()].into_iter().collect();
        Config::ipv4_static(StaticConfigV4 { address, gateway: None, dns_servers })
    };
    let (up, down) = (&host.uplink, Wire::default());
    let (mut small, mut large) = (StackResources::<2>::new(), StackResources::<8>::new());
    let (device_stack, mut device_runner) =
        embassy_net::new(Nic { from: &down, to: up }, config(DEVICE), &mut small, 1);
    let (host_stack, mut host_runner) = embassy_net::new(Nic { from: up, to: &down }, config(HOST), &mut large, 2);
    let brokers = join_array([0, 0, 1, 1, 2, 2].map(|node| host.serve_broker(host_stack, node)));
    let background = join(join(brokers, host.serve_dns(host_stack)), join(device_runner.run(), host_runner.run()));
    let foreground = async {
        device(device_stack, &host).await;
        Timer::after_millis(100).await;
        assert_eq!(host.open.get(), 0, "connections are left open");
    };
    let mut both = pin!(select(background, foreground));
    while both.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending() {
        assert!(Instant::now().as_secs() < 200, "the device is stuck");
        MockDriver::get().advance(embassy_time::Duration::from_millis(5));
    }
}

type Network<'a, 'd> = EmbeddedNetwork<&'a EmbassyConnector<'d>, EmbassyClock>;

/// Runs a device that has a producer.
fn run_producer(bootstrap: &str, script: impl AsyncFnOnce(&mut Producer<'_, Network<'_, '_>>, &Host)) {
    run(async |stack, host| {
        let (mut received, mut sent) = ([0; 1024], [0; 1024]);
        let connector = EmbassyConnector::new(stack, [TcpSocket::new(stack, &mut received, &mut sent)]);
        let network = EmbeddedNetwork::new(&connector, EmbassyClock::with_date(BOOT_UNIX_MS), [7; 32]);
        let mut config = ProducerConfig::new(bootstrap);
        config.client.request_buffer_len = 512;
        (config.client.connect_timeout_ms, config.client.max_idle_ms) = (1000, 2000);
        let mut memory = Memory::<_>::new([0; 4096]);
        let mut producer = Producer::new(network, &config, &mut memory).unwrap();
        script(&mut producer, host).await;
        drop(producer);
        connector.close().await;
    });
}

async fn store(producer: &mut Producer<'_, Network<'_, '_>>, number: u32, partition: u32) {
    producer.send_record(&Record::new(TOPIC, &number.to_be_bytes()).partition(partition as i32)).await.unwrap();
    producer.flush().await.unwrap();
}

#[test]
fn turns_between_leaders_leave_one_connection_and_idling_none() {
    run_producer("broker-0", async |producer, host| {
        for number in 0..30 {
            store(producer, number, number % 3).await;
            assert_eq!(host.open.get(), 1);
        }
        assert!(host.accepted.get() >= 30);
        producer.run_for(Duration::from_secs(3)).await.unwrap();
        assert_eq!(host.open.get(), 0);
        assert_stored(&host.cluster.borrow(), 30);
    });
}

#[test]
fn a_connection_that_times_out_is_reset() {
    run_producer("broker-0", async |producer, host| {
        host.cluster.borrow_mut().faults.script(ApiKey::API_VERSIONS, [Fault::LoseRequest]);
        // Here the broker does not close the socket, but stays silent.
        store(producer, 0, 0).await;
        assert!(host.accepted.get() > 1 && host.open.get() == 1);
    });
}

#[test]
fn a_canceled_connect_is_reset() {
    for polls in 1..12 {
        run_producer("broker-0", async |producer, host| {
            let pause = async {
                for _ in 0..polls {
                    yield_now().await;
                }
            };
            select(pause, producer.ready()).await;
            Timer::after_millis(100).await;
            store(producer, 0, 0).await;
            assert_eq!(host.open.get(), 1);
        });
    }
}

/// Switches the modem off for ten seconds, and checks that the brokers have no connection left.
async fn sleep(host: &Host) {
    host.uplink.is_off.set(true);
    Timer::after_secs(10).await;
    assert_eq!(host.open.get(), 0);
    host.uplink.is_off.set(false);
}

#[test]
fn the_modem_can_go_off_as_soon_as_disconnect_returns() {
    run_producer("broker-0", async |producer, host| {
        for number in 0..4 {
            store(producer, number, number % 3).await;
            let start = Instant::now();
            producer.disconnect().await;
            assert!(start.elapsed().as_millis() < 100);
            assert!(host.uplink.packets.borrow().len() <= 1, "only the RST may be on its way");
            sleep(host).await;
            assert_eq!(producer.machine().last_error(), None);
        }
        assert_stored(&host.cluster.borrow(), 4);
    });
}

#[test]
fn disconnect_follows_a_flush_that_ends_at_any_point() {
    for timeout_ms in (0..200).step_by(5 * one_of(5_usize)) {
        run_producer("broker-0", async |producer, host| {
            producer.try_send(&Record::new(TOPIC, &[0; 4]).partition(1)).unwrap();
            let _ = producer.flush_timeout(Duration::from_millis(timeout_ms)).await.unwrap();
            producer.disconnect().await;
            sleep(host).await;
            assert_eq!(producer.flush_timeout(Duration::from_secs(1)).await, Ok(Flushed::All));
            assert_eq!(producer.machine().last_error(), None);
            assert_stored(&host.cluster.borrow(), 1);
        });
    }
}

#[test]
fn disconnect_sends_the_reset_of_a_stream_that_was_dropped_just_before() {
    run_producer("broker-0", async |producer, host| {
        store(producer, 0, 0).await;
        Timer::after_secs(3).await;
        // This closes the idle connection, and returns before the stack has run.
        producer.run_for(Duration::ZERO).await.unwrap();
        assert!(host.open.get() == 1 && host.uplink.packets.borrow().is_empty());
        producer.disconnect().await;
        sleep(host).await;
    });
}

#[test]
fn a_dead_link_holds_up_neither_a_flush_nor_disconnect() {
    run_producer("broker-0", async |producer, host| {
        host.uplink.is_off.set(true);
        producer.try_send(&Record::new(TOPIC, &[0; 4])).unwrap();
        let start = Instant::now();
        assert_eq!(producer.flush_timeout(Duration::from_millis(300)).await, Ok(Flushed::TimedOut));
        assert!(start.elapsed().as_millis() < 350);
        producer.disconnect().await;
        sleep(host).await;
        assert_eq!(producer.flush_timeout(Duration::from_secs(1)).await, Ok(Flushed::All));

        host.uplink.is_off.set(true);
        let start = Instant::now();
        producer.disconnect().await;
        assert_eq!(start.elapsed().as_secs(), 2);
        // The broker has heard nothing.
        assert_eq!(host.open.replace(0), 1);
    });
}

#[test]
fn the_clock_has_a_date_only_if_it_is_given_one() {
    thread_local!(static DATE: Cell<Option<i64>> = const { Cell::new(None) });
    run(async |_, _| {
        Timer::after_secs(1).await;
        let mut clocks =
            [EmbassyClock::new(), EmbassyClock::with_date(5000), EmbassyClock::with_date_from(|| DATE.get())];
        assert_eq!(clocks.map(|mut clock| clock.now().unix_ms), [None, Some(5000), None]);
        DATE.set(Some(7));
        clocks[0].sleep_until(1500).await;
        assert_eq!(clocks[0].now().uptime_ms, 1500);
        assert_eq!(clocks.map(|mut clock| clock.now().unix_ms), [None, Some(5500), Some(7)]);
        assert!(select(clocks[0].sleep_until(u64::MAX), Timer::after_secs(1)).await.is_second());
    });
}

#[test]
fn an_ipv6_address_is_an_error() {
    run_producer("[2001:db8::1]", async |producer, _| {
        assert_eq!(producer.ready().await, Err(NetworkError::Resolve.into()));
    });
}

#[test]
fn the_one_good_address_of_a_name_is_found_and_kept() {
    for addresses in [&[VACANT, HOST][..], &[VACANT, VACANT, HOST]] {
        run_producer("broker-0", async |producer, host| {
            host.addresses.set(addresses);
            store(producer, 0, 0).await;
            let start = Instant::now();
            for number in 1..10 {
                store(producer, number, number % 3).await;
            }
            assert!(start.elapsed().as_secs() < 3, "a later attempt timed out");
        });
    }
}

//! Reading, writing and canceling after the handshake.

use crate::link::{Date, Device, Link, address, finish, poll_once, receive, send};
use crate::pki::{HOST, Pki};
use crate::server::Echo;
use embedded_io_async::{Read, Write};
use kafka_view_client::Address;
use kafka_view_client::NetworkError::{self, *};
use kafka_view_client::adapters::{Buffering, Connector, EmbeddedNetwork, Network};
use kafka_view_tls::{BUFFER_LEN, MIN_BUFFER_LEN, TlsConfig, TlsConnector};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

fn pattern(len: usize) -> Vec<u8> {
    // Zeros and content types at the end of a record must not pass for its trailer.
    (0..len).map(|index| [0, 23, 0, 0, index as u8, 21, (index >> 8) as u8][index % 7]).collect()
}

#[test]
fn long_messages_pass_in_both_directions() {
    let pki = Pki::private_ca();
    let mut server = Echo::new(&pki);
    let link = Link::to(server.clone());
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    let mut stream = device.connect(&link).unwrap();

    let message = pattern(40_000);
    send(&mut stream, &message).unwrap();
    link.state().to_device.extend(server.say(&message));
    let mut received = vec![0; 2 * message.len()];
    finish(stream.read_exact(&mut received)).unwrap();
    assert!(received == message.repeat(2));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 16, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_read_can_be_canceled_after_any_byte(
        record_lens in prop::collection::vec(1..1000_usize, 1..12),
        steps in prop::collection::vec(prop_oneof![Just(1), 1..700_usize], 1..8),
        read_len in prop_oneof![Just(1), 1..2000_usize],
    ) {
        let pki = Pki::private_ca();
        let mut server = Echo::new(&pki);
        let link = Link::to(server.clone());
        let root = pki.root();
        let roots = [&root[..]];
        // In a small buffer, embedded-tls often has to start a record at the front again.
        let mut device = Device { buffer: vec![0; MIN_BUFFER_LEN + 500], ..Device::trusting(&roots) };
        let mut stream = device.connect(&link).unwrap();

        let records: Vec<_> = record_lens.into_iter().map(pattern).collect();
        for record in &records {
            link.state().to_device.extend(server.say(record));
        }
        let mut received: Vec<u8> = Vec::new();
        let mut buffer = vec![0; read_len];
        for step in steps.into_iter().cycle() {
            let remaining = link.state().to_device.len();
            if remaining == 0 {
                break;
            }
            link.state().readable = step.min(remaining);
            while let Some(len) = poll_once(stream.read(&mut buffer)) {
                received.extend(&buffer[..len.unwrap()]);
            }
        }
        prop_assert!(received == records.concat());
    }
}

#[test]
fn a_canceled_write_ends_the_connection_before_a_nonce_repeats() {
    let pki = Pki::private_ca();
    let link = Link::to(Echo::new(&pki));
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    let mut stream = device.connect(&link).unwrap();

    link.state().writable = 10;
    finish(stream.write(b"the first secret")).unwrap();
    assert!(poll_once(stream.flush()).is_none());
    link.state().writable = usize::MAX;
    link.state().from_device.clear();
    assert_eq!(send(&mut stream, b"the second secret"), Err(Closed));
    assert_eq!(receive(&mut stream), Err(Closed));
    assert_eq!(link.state().from_device, []);
}

#[test]
fn a_key_update_or_close_notify_asks_for_a_new_connection() {
    let pki = Pki::private_ca();
    let root = pki.root();
    let roots = [&root[..]];
    for is_key_update in [true, false] {
        let mut server = Echo::new(&pki);
        let link = Link::to(server.clone());
        let mut device = Device::trusting(&roots);
        let mut stream = device.connect(&link).unwrap();
        link.state().to_device.extend(server.say(b"before"));
        if is_key_update {
            server.0.borrow_mut().refresh_traffic_keys().unwrap();
        } else {
            server.0.borrow_mut().send_close_notify();
        }
        link.state().to_device.extend(server.say(b"after"));
        assert_eq!(receive(&mut stream).unwrap(), b"before");
        assert_eq!(receive(&mut stream), Err(Closed));
    }
}

#[test]
fn a_buffer_serves_one_connection_at_a_time() {
    let pki = Pki::private_ca();
    let link = Link::to(Echo::new(&pki));
    let restart = || {
        link.state().server = Box::new(Echo::new(&pki));
        link.state().to_device.clear();
    };
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    let mut connector = device.connector(link.clone());

    link.state().readable = 200;
    assert!(poll_once(connector.connect(0, address(HOST))).is_none());
    link.state().readable = usize::MAX;
    restart();
    assert_eq!(finish(connector.connect(0, address("other.test"))).err(), Some(TlsWrongName));
    restart();
    let mut first = finish(connector.connect(0, address(HOST))).unwrap();

    assert_eq!(finish(connector.connect(0, address(HOST))).err(), Some(Other));
    assert_eq!(finish(connector.connect(1, address(HOST))).err(), Some(Other));
    send(&mut first, b"first").unwrap();
    assert_eq!(receive(&mut first).unwrap(), b"first");

    drop(first);
    restart();
    let mut second = finish(connector.connect(0, address(HOST))).unwrap();
    send(&mut second, b"second").unwrap();
    assert_eq!(receive(&mut second).unwrap(), b"second");
}

#[test]
fn disconnecting_sends_close_notify_and_frees_the_buffer() {
    let pki = Pki::private_ca();
    let link = Link::to(Echo::new(&pki));
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    let mut network = EmbeddedNetwork::<_, _>::new(device.connector(link.clone()), Date::today(), [0; 32]);
    for is_canceled in [true, false, false] {
        let server = Echo::new(&pki);
        link.state().server = Box::new(server.clone());
        link.state().to_device.clear();
        link.state().writable = usize::MAX;
        finish(network.connect(0, address(HOST), u64::MAX)).unwrap();
        if is_canceled {
            link.state().writable = 0;
            assert!(poll_once(network.disconnect(0)).is_none());
        } else {
            finish(network.disconnect(0));
            assert!(server.0.borrow_mut().process_new_packets().unwrap().peer_has_closed());
            assert_eq!(std::mem::take(&mut link.state().endings), ["with a stream"]);
        }
    }
    finish(network.disconnect(0));
    assert_eq!(link.state().endings, ["without a stream"]);
}

/// A link for each socket, which needs no flush.
struct Unbuffered(Vec<Link>);

impl Connector for Unbuffered {
    type Stream = Link;
    const BUFFERING: Buffering = Buffering::Unbuffered;

    async fn connect(&mut self, socket: usize, _: Address<'_>) -> Result<Link, NetworkError> {
        Ok(self.0[socket].clone())
    }
}

#[test]
fn a_network_uses_several_sockets_and_learns_each_cause() {
    let pki = Pki::private_ca();
    let mut servers = [Echo::new(&pki), Echo::new(&pki)];
    let links = servers.clone().map(Link::to);
    let root = pki.root();
    let roots = [&root[..]];
    let mut large = vec![0; BUFFER_LEN];
    let mut small = vec![0; MIN_BUFFER_LEN + 500];
    let tcp = Unbuffered(links.to_vec());
    let tls =
        TlsConnector::new(tcp, TlsConfig::new(&roots), Date::today(), crate::link::random, [&mut large, &mut small]);
    // `unbuffered` is wrong for TLS, and has to be ignored.
    let mut network = EmbeddedNetwork::<_, _, 2>::new(tls.unwrap(), Date::today(), [0; 32]).unbuffered();

    let mut buffer = [0; 4000];
    for socket in 0..2 {
        finish(network.connect(socket, address(HOST), u64::MAX)).unwrap();
        assert_eq!(finish(network.write(socket, &[b"socket ", &[socket as u8]], u64::MAX)), Ok(8));
    }
    for socket in 0..2 {
        assert_eq!(finish(network.read(socket, &mut buffer)), Ok(8));
        assert_eq!(buffer[7], socket as u8);
        links[socket].state().to_device.extend(servers[socket].say(&[1; 3000]));
        assert_eq!(links[socket].state().flushes, 0, "a flush of embassy-net's TCP waits for a round trip");
    }
    assert_eq!(finish(network.read(0, &mut buffer)), Ok(3000));
    assert_eq!(finish(network.read(1, &mut buffer)), Err(TlsBufferTooSmall));
}

#[test]
fn a_stream_that_may_buffer_is_flushed() {
    let pki = Pki::private_ca();
    let link = Link::to(Echo::new(&pki));
    let root = pki.root();
    let roots = [&root[..]];
    let mut device = Device::trusting(&roots);
    let mut stream = device.connect(&link).unwrap();
    assert_eq!(link.state().flushes, 2);
    send(&mut stream, b"ping").unwrap();
    assert_eq!(link.state().flushes, 3);
}

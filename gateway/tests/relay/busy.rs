//! The memory of connections that are stuck in both directions, so that all their buffers are full.

use crate::support::pki::{DAY, install_ca, root_ca, subject};
use crate::support::{self, Broker, Gateway, PATIENCE, Reply, Scratch, Wire, poll};
use kafka_view::messages::fetch::{
    FetchRequest, FetchRequestView, FetchResponse, FetchableTopicResponse, PartitionData,
};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest};
use kafka_view::{ApiKey, Decode, Encode, Uuid};
use socket2::{Domain, Socket, Type};
use std::io::{ErrorKind, Write};
use std::net::SocketAddr;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;
use test_support::cases::one_of;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::version::TLS13;

/// The manual's limits for a connection, in KB. They leave room for the resident set to vary between runs.
const PLAINTEXT_KB: u32 = 140;
const TLS_KB: u32 = 180;

const TENANT: &str = "prefix = 'a.'";

/// The last version of Fetch and Produce with names.
const VERSION: i16 = 12;

/// Nearly as many requests as the gateway keeps in flight.
const FETCHES: usize = 255;

/// Marks the last Fetch for the broker.
const LAST_MIN_BYTES: i32 = 7;

/// More than the gateway can send to a peer that does not read: Linux buffers up to 4 MiB.
const LARGE: usize = 5 << 20;

/// With these records, a message is just short enough to be held whole: in plaintext, and with TLS.
const WHOLE: usize = 32_500;
const WHOLE_WITH_TLS: usize = 16_200;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn short_messages_stay_within_the_limit() {
    for (has_tls, len) in [(false, WHOLE), (true, WHOLE_WITH_TLS), (true, WHOLE)].into_iter().step_by(one_of(3)) {
        measure(&format!("{len} bytes"), has_tls, TENANT, &produce(["t"], len), &fetched(len));
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn messages_that_stream_stay_within_the_limit() {
    for (has_tls, prefix) in [(true, TENANT), (true, ""), (false, "")].into_iter().step_by(one_of(3)) {
        measure("streaming", has_tls, prefix, &produce(["t"], LARGE), &fetched(LARGE));
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn names_beyond_the_buffer_stay_within_the_limit() {
    // Such short records are copied, whereas longer ones pass.
    measure("piecewise", true, TENANT, &produce(["t"; 1700], 3000), &fetched(WHOLE_WITH_TLS));
}

/// Prints and checks what one more connection adds to the peak memory.
fn measure(case: &str, has_tls: bool, prefix: &str, request: &[u8], response: &[u8]) {
    const MEASURED: u32 = 40;
    let (ca, files) = (root_ca("ca"), Scratch::new());
    let fetch = support::framed(&support::content_of(&FetchRequest::default(), VERSION));
    let last_fetch = FetchRequest { min_bytes: LAST_MIN_BYTES, ..Default::default() };
    let last_fetch = support::framed(&support::content_of(&last_fetch, VERSION));
    let requests = [fetch.repeat(FETCHES - 1), last_fetch, request.repeat(LARGE.div_ceil(request.len()))].concat();
    let responses = response.repeat(LARGE.div_ceil(response.len()).min(FETCHES));
    let responses_len = responses.len();
    let (broker, stuck) = start_broker(has_tls.then(|| ca.issue(subject("broker", DAY)).server()), responses);
    let [listener, upstream] = install_ca(&ca, &files);
    let tls = if has_tls { format!("{listener}client_ca = {:?}\n{upstream}", files.path("ca.pem")) } else { "".into() };
    let gateway = Gateway::start(&broker, &format!("{prefix}\n{tls}"));
    gateway.wait_for("the node has a new address");
    let client = has_tls.then(|| ca.client(&TLS13, Some(&ca.issue(subject("device", DAY)))));
    let stall = || {
        let socket = small_socket();
        socket.set_read_timeout(Some(PATIENCE)).unwrap();
        socket.connect(&SocketAddr::from(([127, 0, 0, 1], gateway.port)).into()).unwrap();
        let mut wire = Wire::client(socket.into(), client.as_ref()).unwrap();
        write_until_stuck(&mut wire, &requests);
        wire
    };
    let mut metrics = String::new();
    // The first ones also take the memory that all connections share.
    let peaks = [20, MEASURED].map(|count| {
        let clients: Vec<_> = thread::scope(|scope| {
            let threads: Vec<_> = (0..count).map(|_| scope.spawn(stall)).collect();
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        });
        let brokers: Vec<_> = (0..count).map(|_| stuck.recv_timeout(PATIENCE).unwrap()).collect();
        poll(PATIENCE, || {
            let earlier = gateway.page("/metrics").1;
            thread::sleep(Duration::from_millis(500));
            metrics = gateway.page("/metrics").1;
            (metrics == earlier).then_some(()).ok_or("the connections keep moving")
        });
        (gateway.peak_memory(), clients, brokers)
    });
    assert_eq!(gateway.count("WARN"), 0);
    for (direction, len) in [("to_cluster", requests.len()), ("to_client", responses_len)] {
        let line = metrics.lines().find(|line| line.contains(direction)).unwrap();
        let passed: usize = line.rsplit(' ').next().unwrap().parse().unwrap();
        assert!(passed < 59 * len, "the connections are not stuck: {line}");
    }
    let [(before, ..), (after, ..)] = peaks;
    let result = (after - before) / MEASURED;
    println!("{result} KB for each connection: {case}, {} {prefix}", if has_tls { "TLS" } else { "plaintext" });
    let stated = if has_tls { TLS_KB } else { PLAINTEXT_KB };
    assert!(result < stated, "{result} KB, but the manual states less than {stated}");
}

/// A request with `acks=0`, and records of this length for each topic.
fn produce<const N: usize>(names: [&str; N], len: usize) -> Vec<u8> {
    let records = vec![0; len];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topics = crate::relay::topics_with(names.map(|name| (name, Uuid::ZERO)), &partitions);
    let request = ProduceRequest { acks: 0, topic_data: (&topics).into(), ..Default::default() };
    support::framed(&support::content_of(&kafka_view::UncheckedPartitions(&request), VERSION))
}

/// A response with records of this length.
fn fetched(len: usize) -> Vec<u8> {
    let (records, mut body) = (vec![0; len], Vec::new());
    let partitions = [PartitionData { records: Some(records[..].into()), ..Default::default() }];
    let topics =
        [FetchableTopicResponse { topic: "a.t".into(), partitions: (&partitions).into(), ..Default::default() }];
    FetchResponse { responses: (&topics).into(), ..Default::default() }.append_to(VERSION, &mut body).unwrap();
    support::respond(&support::content_of(&FetchRequest::default(), VERSION), &body)
}

/// Starts a broker that sends these responses after the last Fetch, and then reads no more. It hands over the stuck connections.
fn start_broker(tls: Option<Arc<ServerConfig>>, responses: Vec<u8>) -> (String, mpsc::Receiver<Wire>) {
    let socket = small_socket();
    socket.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).unwrap();
    socket.listen(128).unwrap();
    let broker = Broker::listen(socket.into());
    broker.state().tls = tls;
    let (sender, stuck) = mpsc::channel();
    let responses = Arc::new(responses);
    let stall = move |mut wire| {
        write_until_stuck(&mut wire, &responses);
        let _ = sender.send(wire);
    };
    broker.set_handler(move |request| match request.api {
        ApiKey::FETCH if FetchRequestView::decode(request.body, VERSION).unwrap().min_bytes == LAST_MIN_BYTES => {
            Some(Reply::HandOver(Box::new(stall.clone())))
        }
        ApiKey::FETCH => Some(Reply::Nothing),
        _ => None,
    });
    (broker.address, stuck)
}

/// A small window and small segments also keep the gateway's send buffer small.
fn small_socket() -> Socket {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.set_recv_buffer_size(16 << 10).and_then(|()| socket.set_send_buffer_size(16 << 10)).unwrap();
    socket.set_tcp_mss(1400).unwrap();
    socket
}

/// Sends as much as the gateway's socket takes.
fn write_until_stuck(wire: &mut Wire, bytes: &[u8]) {
    wire.socket.set_write_timeout(Some(Duration::from_secs(1))).unwrap();
    assert!(wire.write_all(bytes).err().is_none_or(|error| error.kind() == ErrorKind::WouldBlock));
}

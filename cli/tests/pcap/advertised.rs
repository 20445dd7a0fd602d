//! Attempts to connect to the addresses that brokers advertise.

use super::{show, summary};
use crate::common::lines;
use etherparse::PacketBuilder;
use kafka_view::messages::describe_cluster::{DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse};
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka_view::messages::metadata::{MetadataRequest, MetadataResponse, MetadataResponseBroker};
use kafka_view::{Request, Response, frame};
use serde_json::{Value, json};
use std::net::{IpAddr, SocketAddr};
use test_support::capture::{Link, Recording, pcap_header, pcap_packet};

const SECOND: u64 = 1_000_000;
const SEQ: u32 = 500;

/// A capture in which 10.0.0.1 talks to the broker 10.0.0.2:9092, and then tries other addresses.
#[derive(Clone)]
struct Capture {
    file: Vec<u8>,
    time: u64,
    port: u16,
}

/// A packet of an attempt to connect.
#[derive(Clone, Copy)]
enum Step {
    Syn,
    SynAck,
    Ack,
    Reset,
    /// "Destination unreachable" with this code, about this sequence number.
    Icmp(u8, u32),
    Wait(u64),
}
use Step::{Ack, Icmp, Reset, Syn, SynAck, Wait};

impl Capture {
    fn new() -> Self {
        Capture { file: pcap_header(Link::Raw), time: 0, port: 40_000 }
    }

    fn add(&mut self, packet: &[u8]) {
        self.time += 100;
        self.file.extend(pcap_packet(self.time, packet, usize::MAX));
    }

    fn ask(mut self, request: &impl Request, response: &impl Response, version: i16) -> Self {
        let (mut asked, mut answer) = (Vec::new(), Vec::new());
        frame::append_request(request, version, 7, Some("app".into()), &mut asked).unwrap();
        frame::append_response(response, version, 7, &mut answer).unwrap();
        self.port += 1;
        for segment in Recording::of(&[(0, &asked), (1, &answer)]).segments(self.port, 1, 1448) {
            self.add(&segment.packet(Link::Raw, false));
        }
        self
    }

    fn metadata(self, hosts: &[&str], port: i32) -> Self {
        let brokers: Vec<_> = hosts
            .iter()
            .map(|&host| MetadataResponseBroker { host: host.into(), port, ..Default::default() })
            .collect();
        let response = MetadataResponse { brokers: brokers.as_slice().into(), ..Default::default() };
        self.ask(&MetadataRequest::default(), &response, 12)
    }

    fn connect(mut self, client: &str, to: &str, steps: &[Step]) -> Self {
        self.port += 1;
        let (client, to) = (SocketAddr::new(client.parse().unwrap(), self.port), to.parse::<SocketAddr>().unwrap());
        let ip = |from: SocketAddr, to: SocketAddr| match (from.ip(), to.ip()) {
            (IpAddr::V4(from), IpAddr::V4(to)) => PacketBuilder::ipv4(from.octets(), to.octets(), 64),
            (IpAddr::V6(from), IpAddr::V6(to)) => PacketBuilder::ipv6(from.octets(), to.octets(), 64),
            _ => panic!("two address families"),
        };
        let tcp = |from: SocketAddr, to: SocketAddr, seq| ip(from, to).tcp(from.port(), to.port(), seq, 65_535);
        for &step in steps {
            let mut packet = Vec::new();
            match step {
                Syn => tcp(client, to, SEQ).syn().write(&mut packet, &[]),
                SynAck => tcp(to, client, 9).syn().ack(SEQ + 1).write(&mut packet, &[]),
                Ack => tcp(client, to, SEQ + 1).ack(10).write(&mut packet, &[]),
                Reset => tcp(to, client, 0).rst().ack(SEQ + 1).write(&mut packet, &[]),
                Icmp(code, seq) => {
                    let mut quoted = Vec::new();
                    tcp(client, to, seq).syn().write(&mut quoted, &[]).unwrap();
                    match to.ip() {
                        IpAddr::V4(_) => ip(to, client).icmpv4_raw(3, code, [0; 4]).write(&mut packet, &quoted[..28]),
                        IpAddr::V6(_) => ip(to, client).icmpv6_raw(1, code, [0; 4]).write(&mut packet, &quoted),
                    }
                }
                // Any packet shows that time has passed.
                Wait(time) => {
                    self.time += time;
                    ip(client, to).udp(1, 1).write(&mut packet, &[])
                }
            }
            .unwrap();
            self.add(&packet);
        }
        self
    }

    fn failures(&self) -> Vec<Value> {
        let failures = lines(&show(&["--errors", "--json"], &self.file));
        let summary = summary(&self.file);
        let counts = summary["failures"].as_array().unwrap().iter().map(|of| of["connections"].as_u64().unwrap());
        assert_eq!(counts.sum::<u64>(), failures.len() as u64);
        failures
    }

    fn causes(&self) -> Vec<String> {
        super::failures::causes(&self.file)
    }
}

#[test]
fn the_failure_names_the_address_and_its_response() {
    let capture = Capture::new().metadata(&["10.0.0.9"], 9093).connect("10.0.0.1", "10.0.0.9:9093", &[Syn, Reset]);
    let [line] = &capture.failures()[..] else { panic!() };
    assert_eq!([&line["client"], &line["broker"]], ["10.0.0.1:40002", "10.0.0.9:9093"]);
    let advertised = json!({
        "hosts": ["10.0.0.9"], "port": 9093, "api_key": 3, "api_version": 12, "api": "Metadata", "correlation_id": 7,
        "t_us": 400, "client": "10.0.0.1:40001", "broker": "10.0.0.2:9092",
    });
    assert_eq!(line["failure"], json!({ "cause": "advertised_refused", "unanswered": [], "advertised": advertised }));
    let note = "to 10.0.0.9:9093, which 10.0.0.2:9092 advertised in Metadata v12 #7: refused";
    for (selection, count) in [("--api=Metadata", 1), ("--client=app", 1), ("--api=Fetch", 0), ("--client=other", 0)] {
        assert_eq!(show(&["--errors", selection], &capture.file).text().matches(note).count(), count, "{selection}");
    }
}

#[test]
fn ways_to_fail() {
    let cases: [(&[Step], &[&str]); 12] = [
        (&[Syn, Reset], &["advertised_refused"]),
        (&[Syn, Syn, Reset, Reset, Wait(SECOND), Syn, Reset], &["advertised_refused"]),
        (&[Syn, Icmp(1, SEQ), Wait(9 * SECOND), Syn, Icmp(1, SEQ)], &["advertised_unreachable"]),
        (&[Syn, Wait(SECOND), Syn], &["advertised_unanswered"]),
        (&[Syn, Wait(7 * SECOND), Syn, Wait(8 * SECOND), Syn], &["advertised_unanswered"]),
        // The capture ends, a SYN is lost, or the SYN-ACK is not captured.
        (&[Syn, Wait(SECOND / 2)], &[]),
        (&[Syn, Wait(3 * SECOND), Syn, SynAck, Ack, Wait(9 * SECOND)], &[]),
        (&[Syn, Ack, Wait(9 * SECOND)], &[]),
        (&[Syn, SynAck, Syn, Wait(9 * SECOND)], &[]),
        (&[Syn, SynAck, Ack, Reset], &[]),
        (&[Syn, Icmp(1, SEQ + 9), SynAck], &[]),
        (&[Syn, SynAck, Ack, Icmp(1, SEQ)], &[]),
    ];
    for (host, client, to) in [("10.0.0.9", "10.0.0.1", "10.0.0.9:9093"), ("fd00::9", "fd00::1", "[fd00::9]:9093")] {
        for (i, (steps, causes)) in cases.iter().enumerate() {
            assert_eq!(
                Capture::new().metadata(&[host], 9093).connect(client, to, steps).causes(),
                *causes,
                "{host} {i}"
            );
        }
    }
    let too_big = [Syn, Icmp(4, SEQ), SynAck];
    let capture = Capture::new().metadata(&["10.0.0.9"], 9093).connect("10.0.0.1", "10.0.0.9:9093", &too_big);
    assert!(capture.causes().is_empty());
}

#[test]
fn which_addresses_match() {
    for (host, client, to, shown) in [
        ("kafka", "10.0.0.1", "10.0.0.9:9093", Some("to probably kafka:9093,")),
        ("a\x1b\n", "10.0.0.1", "10.0.0.9:9093", Some(r"a\u{1b}\n:9093,")),
        ("localhost", "127.0.0.1", "127.0.0.1:9093", Some("to localhost:9093,")),
        ("localhost", "::1", "[::1]:9093", Some("to localhost:9093,")),
        ("0.0.0.0", "127.0.0.1", "127.0.0.1:9093", Some("to 0.0.0.0:9093,")),
        ("fd00:0::9", "fd00::1", "[fd00::9]:9093", Some("to [fd00:0::9]:9093,")),
        ("[fe80::9%eth0]", "fe80::1", "[fe80::9]:9093", Some("to [fe80::9%eth0]:9093,")),
        ("10.0.0.9", "10.0.0.1", "10.0.0.9:443", None),
        ("10.0.0.9", "10.0.0.1", "10.0.0.8:9093", None),
        ("kafka", "10.0.0.1", "10.0.0.9:443", None),
        ("kafka", "10.0.0.5", "10.0.0.9:9093", None),
        ("localhost", "10.0.0.1", "10.0.0.9:9093", None),
    ] {
        let failures = Capture::new().metadata(&[host], 9093).connect(client, to, &[Syn, Reset]).failures();
        assert_eq!(failures.len(), usize::from(shown.is_some()), "{host} {client} {to}");
        assert!(shown.is_none_or(|shown| failures[0]["note"].as_str().unwrap().contains(shown)), "{failures:?}");
    }
    let before = Capture::new().connect("10.0.0.1", "10.0.0.9:9093", &[Syn, Wait(2 * SECOND)]);
    assert!(before.metadata(&["10.0.0.9"], 9093).causes().is_empty());
}

#[test]
fn a_name_may_work_in_only_one_address_family() {
    let ipv6 = |capture: Capture, steps| capture.connect("::1", "[::1]:9093", steps);
    let ipv4 = |capture: Capture, steps| capture.connect("127.0.0.1", "127.0.0.1:9093", steps);
    let (start, refused, accepted) = (Capture::new().metadata(&["localhost"], 9093), &[Syn, Reset], &[Syn, SynAck]);
    let working = ipv4(ipv6(start.clone(), refused), accepted);
    assert!(ipv6(working.clone(), refused).causes().is_empty());
    assert_eq!(ipv4(ipv6(start, refused), refused).causes().len(), 2);
    let stopped = ipv4(ipv6(working, refused), refused).failures();
    assert_eq!((stopped.len(), &stopped[0]["broker"]), (1, &json!("127.0.0.1:9093")));
}

#[test]
fn other_responses_advertise_too() {
    let source = |capture: Capture| {
        let failures = capture.connect("10.0.0.1", "10.0.0.9:9093", &[Syn, Reset]).failures();
        let advertised = &failures[0]["failure"]["advertised"];
        format!("{} {}", advertised["api"].as_str().unwrap(), advertised["hosts"])
    };
    let (request, host, port) = (FindCoordinatorRequest::default(), "b".into(), 9093);
    let old = FindCoordinatorResponse { host, port, ..Default::default() };
    assert_eq!(source(Capture::new().ask(&request, &old, 2)), r#"FindCoordinator ["b"]"#);
    let coordinators = [Coordinator { host, port, ..Default::default() }];
    let new = FindCoordinatorResponse { coordinators: (&coordinators).into(), ..Default::default() };
    assert_eq!(source(Capture::new().metadata(&["b"], port).ask(&request, &new, 4)), r#"FindCoordinator ["b"]"#);
    assert_eq!(source(Capture::new().metadata(&["a", "b"], port).ask(&request, &new, 4)), r#"Metadata ["a","b"]"#);
    let brokers = [DescribeClusterBroker { host, port, ..Default::default() }];
    let cluster = DescribeClusterResponse { brokers: (&brokers).into(), ..Default::default() };
    assert_eq!(source(Capture::new().ask(&DescribeClusterRequest::default(), &cluster, 0)), r#"DescribeCluster ["b"]"#);
}

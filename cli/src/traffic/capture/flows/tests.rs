//! Fleets in little memory.

use super::*;
use crate::inspect::secrets::Secrets;
use crate::output::text::Text;
use crate::traffic::capture::segment::Vantage;
use crate::traffic::{Detail, Selection, Traffic};
use serde_json::Value;
use test_support::capture::{frame, heartbeat};

const CLIENT: usize = 0;
const BROKER: usize = 1;

/// A capture of devices, each with one connection to the same broker.
struct Fleet {
    flows: Flows,
    traffic: Traffic,
    /// The next sequence numbers of each device and of the broker.
    next: HashMap<u32, [u32; 2]>,
    time: u64,
}

/// What `pcap --summary` reports.
struct Report {
    summary: Value,
    /// The last lines of the text.
    census: String,
    errors: String,
    notes: String,
}

impl Fleet {
    fn new(limit: usize) -> Self {
        let traffic = Traffic::new(&Selection::default(), Detail::default(), Secrets::Auto).unwrap();
        Fleet { flows: Flows::new(limit), traffic, next: HashMap::new(), time: 0 }
    }

    /// The next segment from one end of a device's connection.
    fn segment<'a>(&mut self, device: u32, from: usize, payload: &'a [u8]) -> Segment<'a> {
        let path = Path { from: (device.to_be_bytes(), 20_000).into(), to: ([192, 0, 2, 2], 9092).into() };
        let path = if from == CLIENT { path } else { path.reversed() };
        let next = self.next.entry(device).or_insert([1, 1]);
        let (seq, ack) = (next[from], Some(next[1 - from]));
        next[from] += u32::try_from(payload.len()).unwrap();
        let vantage = Vantage::Interface((0, 0));
        Segment { path, vantage, time: self.time, seq, ack, syn: false, fin: false, rst: false, payload, cut: 0 }
    }

    fn add_unchecked(&mut self, segment: Segment<'_>) {
        let mut text = Text { out: &mut io::sink(), colour: false, width: None };
        self.flows.add_segment(segment, &mut |peers, seen| self.traffic.observe(peers, seen, &mut text)).unwrap();
    }

    /// Adds a segment, and checks the memory.
    fn add(&mut self, segment: Segment<'_>) {
        self.add_unchecked(segment);
        let size: usize = self.flows.flows.iter().map(|(_, flow)| flow.size()).sum();
        assert!(
            size == self.flows.usage.size && size <= self.flows.limit,
            "{size} bytes, {} counted",
            self.flows.usage.size
        );
    }

    fn send(&mut self, device: u32, from: usize, payload: &[u8]) {
        let segment = self.segment(device, from, payload);
        self.add(segment);
    }

    fn heartbeats(&mut self, device: u32, from: usize, ids: std::ops::Range<i32>) {
        self.send(device, from, &ids.flat_map(|id| heartbeat(id)[from].clone()).collect::<Vec<_>>());
    }

    fn reset(&mut self, device: u32) {
        let segment = self.segment(device, BROKER, b"");
        self.add(Segment { rst: true, ..segment });
    }

    fn finish(mut self) -> Report {
        let mut text = Text { out: &mut io::sink(), colour: false, width: None };
        let census = self.flows.finish(&mut |peers, seen| self.traffic.observe(peers, seen, &mut text)).unwrap();
        self.traffic.add_payload(census.account, census.payload);
        let mut out = Vec::new();
        self.traffic.summary().print_json(&mut out).unwrap();
        let summary = serde_json::from_slice(&out).unwrap();
        test_support::any_capture::assert_balanced(&summary);
        let notes = [census.limit_notes(), self.traffic.limit_notes()].concat().join("\n");
        let errors = [census.limit_errors(), self.traffic.into_errors()].concat().join("\n");
        Report { summary, census: census.notes().join("\n"), errors, notes }
    }
}

/// All devices send a request before the first gets its response.
fn take_turns(devices: u32, limit: usize) -> Report {
    let mut fleet = Fleet::new(limit);
    for id in 0..2 {
        for from in [CLIENT, BROKER] {
            (0..devices).for_each(|device| fleet.heartbeats(device, from, id..id + 1));
        }
    }
    fleet.finish()
}

#[test]
fn connections_that_fit_are_paired() {
    let report = take_turns(100, 100 * 3500);
    assert_eq!((report.errors.as_str(), report.notes.as_str()), ("", ""));
    assert_eq!(report.summary["decoded"], report.summary["payload"]);
    assert_eq!(report.census, "connections with Kafka messages: 100");
}

#[test]
fn forgetting_an_active_connection_is_an_error() {
    let report = take_turns(100, 100_000);
    assert!(report.errors.contains("exceed the limit") && report.errors.contains("active"), "{}", report.errors);
    assert_eq!(report.summary["all"]["requests"], 200);
    assert_eq!(report.summary["other"], 0);
    assert!(report.census.contains("at most") && !report.census.contains("filter"), "{}", report.census);

    let mut fleet = Fleet::new(100_000);
    let request = &heartbeat(1)[CLIENT];
    (0..100).for_each(|device| fleet.send(device, CLIENT, &request[..request.len() - 1]));
    assert!(fleet.finish().errors.contains("active"));
}

#[test]
fn forgetting_an_idle_connection_is_a_note() {
    let mut fleet = Fleet::new(100_000);
    for device in 0..200 {
        fleet.heartbeats(device, CLIENT, 0..1);
        fleet.heartbeats(device, BROKER, 0..1);
    }
    let report = fleet.finish();
    assert!(report.errors.is_empty() && report.notes.contains("idle connections"), "{}", report.notes);
    assert_eq!(report.summary["decoded"], report.summary["payload"]);
}

#[test]
fn closed_connections_are_forgotten_first() {
    let mut fleet = Fleet::new(30_000);
    fleet.heartbeats(0, CLIENT, 0..1);
    for device in 1..200 {
        fleet.heartbeats(device, CLIENT, 0..1);
        fleet.heartbeats(device, BROKER, 0..1);
        fleet.reset(device);
    }
    fleet.heartbeats(0, BROKER, 0..1);
    let report = fleet.finish();
    assert!(report.errors.is_empty() && report.notes.contains("closed connections"), "{}", report.notes);
    assert_eq!(report.census, "connections with Kafka messages: 200");
}

#[test]
fn closed_connections_last_while_segments_may_be_retransmitted() {
    let mut fleet = Fleet::new(300_000);
    let request = &heartbeat(0)[CLIENT];
    let segments: Vec<_> = (0..100).map(|device| fleet.segment(device, CLIENT, request)).collect();
    for (device, &segment) in (0..).zip(&segments) {
        fleet.add(segment);
        fleet.reset(device);
    }
    segments.into_iter().for_each(|segment| fleet.add(Segment { time: 900_000_000, ..segment }));
    fleet.time = 3_600_000_000;
    fleet.heartbeats(100, CLIENT, 0..1);
    let left = fleet.flows.flows.len();
    let report = fleet.finish();
    assert_eq!(report.summary["all"]["requests"], 101);
    assert_eq!((report.errors.as_str(), report.notes.as_str(), left), ("", "", 1));
}

/// The requests alone would take 1.5 MB.
fn one_way() -> Fleet {
    let mut fleet = Fleet::new(300_000);
    for round in 0..10 {
        (0..30).for_each(|device| fleet.heartbeats(device, CLIENT, 20 * round..20 * (round + 1)));
    }
    fleet
}

#[test]
fn requests_that_are_never_answered_stay_within_the_limit() {
    let mut fleet = one_way();
    // They leave room for a message, and a failure counts them all.
    fleet.send(0, CLIENT, &authenticate(10_000));
    fleet.reset(1);
    let report = fleet.finish();
    assert_eq!((report.errors.as_str(), report.notes.as_str()), ("", ""));
    assert_eq!(report.summary["all"]["requests"], 6001);
    assert_eq!(report.summary["failures"][0]["unanswered"], 200);
    assert!(report.census.contains("only one direction of 29 connections"), "{}", report.census);
}

#[test]
fn the_requests_of_silent_connections_leave_room_for_messages() {
    for (devices, requests) in [(12, 200), (40, 200), (150, 40)] {
        let mut fleet = Fleet::new(if devices > 100 { 1_200_000 } else { 500_000 });
        (0..devices).for_each(|device| fleet.heartbeats(device, CLIENT, 0..requests));
        let message = authenticate(20_000);
        let mut segments: Vec<_> = message.chunks(1448).map(|packet| fleet.segment(0, CLIENT, packet)).collect();
        segments.swap(3, 4);
        segments.into_iter().for_each(|segment| fleet.add(segment));
        let report = fleet.finish();
        assert_eq!((report.errors.as_str(), report.notes.as_str()), ("", ""), "{devices} devices");
        assert_eq!(report.summary["decoded"], report.summary["payload"]);
    }
}

#[test]
fn a_one_way_capture_is_named_even_if_connections_are_forgotten() {
    let mut fleet = Fleet::new(100_000);
    (0..200).for_each(|device| fleet.heartbeats(device, BROKER, 0..1));
    let report = fleet.finish();
    assert!(report.notes.contains("idle connections"), "{}", report.notes);
    assert!(report.census.contains("only one direction of 200 connections"), "{}", report.census);
}

#[test]
fn a_response_to_a_forgotten_request_is_an_error() {
    let mut fleet = one_way();
    fleet.heartbeats(7, BROKER, 0..200);
    let report = fleet.finish();
    let unpaired = report.summary["skipped"].as_u64().unwrap() / heartbeat(0)[BROKER].len() as u64;
    assert!(report.errors.starts_with(&format!("forgot {unpaired} requests in flight")), "{}", report.errors);
}

/// A SaslAuthenticate request of version 0 with this many bytes of data.
fn authenticate(size: usize) -> Vec<u8> {
    frame(&[b"\0\x24\0\0\0\0\0\x07\0\x03app", &frame(&[&vec![b'x'; size]])])
}

#[test]
fn idle_connections_leave_the_room_of_their_last_message() {
    let mut fleet = Fleet::new(300_000);
    for device in 0..40 {
        authenticate(10_000).chunks(1448).for_each(|packet| fleet.send(device, CLIENT, packet));
    }
    let report = fleet.finish();
    assert_eq!((report.errors.as_str(), report.notes.as_str()), ("", ""));
}

#[test]
fn what_does_not_fit_in_the_room_is_named() {
    let mut fleet = Fleet::new(60_000);
    fleet.heartbeats(0, CLIENT, 0..1);
    authenticate(20_000).chunks(1448).for_each(|packet| fleet.send(0, CLIENT, packet));
    assert!(fleet.finish().notes.starts_with("skipped the end of 1 message,"));

    let mut fleet = Fleet::new(60_000);
    fleet.heartbeats(0, CLIENT, 0..1);
    let request = &heartbeat(1)[CLIENT];
    let delayed = fleet.segment(0, CLIENT, request);
    (2..100).for_each(|id| fleet.heartbeats(0, CLIENT, id..id + 1));
    fleet.add(delayed);
    assert!(fleet.finish().notes.starts_with("stopped waiting for 1 retransmission,"));
}

#[test]
fn the_addresses_of_a_copy_last_as_long_as_its_connection() {
    let mut fleet = Fleet::new(100_000);
    let request = &heartbeat(1)[CLIENT];
    for device in 0..100 {
        fleet.next.insert(device, [device * 1000, device * 1000 + 500]);
        let segment = Segment { vantage: Vantage::Unknown, ..fleet.segment(device, CLIENT, request) };
        let path = Path { to: ([192, 0, 2, 3], 9092).into(), ..segment.path };
        fleet.add(Segment { ..segment });
        fleet.add(Segment { path, ..segment });
        assert_eq!(fleet.flows.originals.len(), 2 * fleet.flows.flows.len());
    }
    assert!(fleet.flows.flows.len() < 100);
    fleet.next.insert(100, [0, 500]);
    let copy_of_first = First::new(&Segment { vantage: Vantage::Unknown, ..fleet.segment(100, CLIENT, request) }, 100);
    assert!(fleet.flows.firsts.original(&copy_of_first).is_none());
    assert_eq!(fleet.finish().summary["all"]["requests"], 100);
}

#[test]
fn a_copy_is_recognized_after_many_other_connections() {
    let mut fleet = Fleet::new(20 << 20);
    let request = &heartbeat(1)[CLIENT];
    fleet.next.extend((0..1100).map(|device| (device, [device * 1000, device * 1000 + 500])));
    let segments: Vec<_> = (0..1100).map(|device| fleet.segment(device, CLIENT, request)).collect();
    segments.iter().for_each(|&segment| fleet.add_unchecked(segment));
    for segment in segments {
        let path = Path { to: ([192, 0, 2, 3], 9092).into(), ..segment.path };
        fleet.add_unchecked(Segment { path, vantage: Vantage::Interface((1, 0)), ..segment });
    }
    assert_eq!(fleet.finish().summary["all"]["requests"], 1100);
}

//! A poll loop keeps the halves in a struct, writes only a part of each `Send`, and reuses its memory.

use super::{advertise, exchange, offset_fetch, request, response, share_fetch_response, summary};
use kafka_view::Str;
use kafka_view::messages::api_versions::ApiVersionsResponse;
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::share_fetch::{AcquiredRecords, PartitionData, ShareFetchRequest};
use kafka_view::relay::{
    self, Memory, Observer, Relay, Report, RequestObserver, RequestStep, Requests, RequestsInFlight, ResponseObserver,
    ResponseStep, Responses, Tap,
};
use kafka_view::rewrite::Address;
use std::cell::RefCell;
use std::io::Read;
use std::rc::Rc;

/// Each report with its group.
#[derive(Clone, Default)]
pub struct Log(Rc<RefCell<Vec<String>>>);

impl Observer for Log {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        let group = group_id.map_or("none".into(), |id| id.to_string());
        self.0.borrow_mut().push(format!("{group}: {}", summary(report)));
    }
}

pub type Advertise = fn(Address<'_>) -> Option<(&'static str, u16)>;

pub struct Slot<'m, R = RequestObserver<'m, Log>, O = ResponseObserver<'m, Log>, const IN_FLIGHT: usize = 256> {
    requests: Requests<'m, R>,
    pub responses: Responses<'m, Advertise, O>,
    pub in_flight: RequestsInFlight<IN_FLIGHT>,
    log: Log,
    /// The most bytes that a socket takes or returns at once.
    pub chunk_len: usize,
}

impl Slot<'static> {
    pub fn new() -> Self {
        Slot::with(Memory::new())
    }
}

impl<const IN_FLIGHT: usize> Slot<'static, RequestObserver<'static, Log>, ResponseObserver<'static, Log>, IN_FLIGHT> {
    pub fn with<const A: usize, const B: usize, const C: usize>(memory: Memory<A, B, C, IN_FLIGHT>) -> Self {
        let log = Log::default();
        let relay = Relay::with_observer(Box::leak(Box::new(memory)), advertise as Advertise, log.clone());
        Slot { log: log.clone(), ..Slot::of(relay.observe_requests(vec![0; 512].leak(), log)) }
    }
}

impl<'m, R: Tap, O: Tap, const IN_FLIGHT: usize> Slot<'m, R, O, IN_FLIGHT> {
    pub fn of(relay: Relay<'m, Advertise, O, R, IN_FLIGHT>) -> Self {
        let (requests, responses, in_flight) = relay.split();
        Slot { requests, responses, in_flight, log: Log::default(), chunk_len: 100 }
    }

    pub fn reset(&mut self) {
        relay::reset(&mut self.requests, &mut self.responses, &mut self.in_flight);
    }

    /// Returns what the broker gets once the client has sent these bytes.
    pub fn request(&mut self, mut bytes: &[u8]) -> Vec<u8> {
        let mut sent = Vec::new();
        loop {
            match self.requests.next(|| &mut self.in_flight).unwrap() {
                RequestStep::Receive if bytes.is_empty() => return sent,
                RequestStep::Receive => {
                    let len = (&mut bytes).take(self.chunk_len as u64).read(self.requests.space()).unwrap();
                    self.requests.filled(len);
                }
                RequestStep::Send(piece) => {
                    let unsent = write(piece, self.chunk_len, &mut sent);
                    self.requests.space().fill(0xee);
                    self.requests.unsent(unsent);
                }
                RequestStep::Flush => {}
                RequestStep::Wait | RequestStep::Closed => {
                    assert!(bytes.is_empty(), "the window is too small for this test");
                    return sent;
                }
            }
        }
    }

    /// Returns what the client gets once the broker has sent these bytes.
    pub fn respond(&mut self, mut bytes: &[u8]) -> Vec<u8> {
        let mut sent = Vec::new();
        loop {
            match self.responses.next(|| &mut self.in_flight).unwrap() {
                ResponseStep::Receive if bytes.is_empty() => return sent,
                ResponseStep::Receive => {
                    let len = (&mut bytes).take(self.chunk_len as u64).read(self.responses.space()).unwrap();
                    self.responses.filled(len);
                }
                ResponseStep::Send(piece) => {
                    let unsent = write(piece, self.chunk_len, &mut sent);
                    self.responses.space().fill(0xee);
                    self.responses.unsent(unsent);
                }
                ResponseStep::Flush => {}
                ResponseStep::Closed => return sent,
            }
        }
    }

    pub fn reports(&self) -> Vec<String> {
        self.log.0.take()
    }
}

/// Writes the start of a piece, and returns the length of the rest.
fn write(piece: &[u8], most: usize, socket: &mut Vec<u8>) -> usize {
    let (written, rest) = piece.split_at(piece.len().min(most));
    socket.extend(written);
    rest.len()
}

fn fetch(group_id: Option<&str>) -> Vec<u8> {
    let fetch = ShareFetchRequest::new("", "member", 0, &[]);
    request(&ShareFetchRequest { group_id: group_id.map(Into::into), ..fetch }, 1)
}

fn fetched(records_len: usize) -> Vec<u8> {
    let ranges = [AcquiredRecords { first_offset: 3, last_offset: 4, ..Default::default() }];
    let records: Vec<_> = (0..=250).cycle().take(records_len).collect();
    let records = Some(records[..].into());
    share_fetch_response(0, &[PartitionData { records, acquired_records: (&ranges).into(), ..Default::default() }])
}

#[test]
fn partial_writes_change_neither_bytes_nor_reports() {
    let coordinator = Coordinator { node_id: 1, host: "broker".into(), port: 9092, ..Default::default() };
    let coordinators = vec![coordinator; 600];
    let found = |count| FindCoordinatorResponse { coordinators: coordinators[..count].into(), ..Default::default() };
    let newer = b"\0\0\0\x0b\0\x12\0\x63\0\0\0\x05\xff\xff\0".to_vec();
    let refusal = response(&ApiVersionsResponse::refusal(), 0);
    let exchanges = [
        (newer, refusal),
        (fetch(Some("g")), fetched(20_000)),
        (request(&FindCoordinatorRequest::default(), 4), response(&found(3), 4)),
        (request(&FindCoordinatorRequest::default(), 4), response(&found(600), 4)),
        offset_fetch(5, &[4000; 3]),
    ];
    for chunk_len in [5, 1000] {
        let mut slot = Slot::new();
        slot.chunk_len = chunk_len;
        for (asked, answer) in &exchanges {
            let whole = exchange(asked, answer);
            assert!(slot.request(asked) == whole.to_broker && slot.respond(answer) == whole.to_client);
            let reports = slot.reports();
            assert!(reports.iter().map(|report| report.split_once(": ").unwrap().1).eq(&whole.reports));
        }
    }
}

#[test]
fn bytes_that_a_socket_refuses_come_again() {
    let asked = fetch(Some("g"));
    let mut slot = Slot::new();
    slot.requests.space()[..asked.len()].copy_from_slice(&asked);
    slot.requests.filled(asked.len());
    for unsent in [usize::MAX, asked.len(), 0] {
        assert_eq!(slot.requests.next(|| &mut slot.in_flight), Ok(RequestStep::Send(&asked)));
        slot.requests.unsent(unsent);
    }
    assert_eq!(slot.requests.next(|| &mut slot.in_flight), Ok(RequestStep::Flush));
    slot.requests.unsent(1);
    assert_eq!(slot.requests.next(|| &mut slot.in_flight), Ok(RequestStep::Receive));
}

#[test]
fn a_slot_serves_a_new_connection_wherever_the_last_one_ended() {
    let (asked, answer) = ([fetch(Some("old")), fetch(Some("old"))].concat(), fetched(200));
    let mut slot = Slot::with(Memory::<64, 64, 64, 2>::with_sizes());
    for end in 0..=asked.len() + answer.len() {
        slot.request(&asked[..end.min(asked.len())]);
        slot.respond(&answer[..end.saturating_sub(asked.len())]);
        slot.requests.filled(0);
        slot.responses.filled(0);
        slot.reports();
        slot.reset();
        assert_eq!(slot.request(&fetch(Some("new"))), fetch(Some("new")));
        assert_eq!(slot.respond(&answer), answer);
        assert_eq!(slot.reports(), ["new: acquired 3 to 4"]);
    }
}

#[test]
fn the_number_of_requests_in_flight_is_a_parameter() {
    let asked = request(&HeartbeatRequest::default(), 4);
    let mut slot = Slot::with(Memory::<256, 64, 64, 3>::with_sizes());
    assert_eq!(slot.request(&asked.repeat(4)), asked.repeat(3));
}

#[test]
fn a_request_for_another_group_passes_at_once_and_is_never_taken_for_it() {
    let asked = ["a", "b", "a"].map(|group| fetch(Some(group))).concat();
    let mut slot = Slot::new();
    assert_eq!(slot.request(&asked), asked);
    slot.respond(&fetched(0).repeat(2));
    // The table takes the next group while the last response is still passing.
    let large = fetched(20_000);
    slot.respond(&large[..10_000]);
    assert_eq!(slot.request(&fetch(Some("b"))), fetch(Some("b")));
    slot.respond(&[&large[10_000..], &fetched(0)].concat());
    assert_eq!(slot.reports(), ["a", "none", "a", "b"].map(|group| format!("{group}: acquired 3 to 4")));
}

#[test]
fn a_group_that_cannot_be_remembered_is_none() {
    let long = "g".repeat(256);
    let asked = [Some("a"), None, Some(&long), Some("a")].map(fetch).concat();
    let mut slot = Slot::new();
    assert_eq!(slot.request(&asked), asked);
    slot.respond(&fetched(0).repeat(4));
    assert_eq!(slot.reports(), ["a", "none", "none", "a"].map(|group| format!("{group}: acquired 3 to 4")));

    let asked = [Some("a"), Some(&long[..60])].map(fetch).concat();
    let mut slot = Slot::with(Memory::<64, 64, 64>::with_sizes());
    assert_eq!(slot.request(&asked), asked);
    slot.respond(&fetched(0).repeat(2));
    assert_eq!(slot.reports(), ["a: acquired 3 to 4", "none: acquired 3 to 4"]);
}

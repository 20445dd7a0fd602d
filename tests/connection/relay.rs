//! The relay forwards conversations, and reports what passes. `messages::models` compares it with the views on generated ones.

mod acknowledgements;
mod halves;
mod jobs;
mod pipelining;
mod sockets;
mod taps;
mod threads;

use embedded_io_async::{ErrorType, Read, Write};
use kafka_view::in_flight::CorrelationError;
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::messages::metadata::{
    MetadataRequest, MetadataResponse, MetadataResponseBroker, MetadataResponseTopic,
};
use kafka_view::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use kafka_view::messages::produce::ProduceRequest;
use kafka_view::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use kafka_view::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchRequest, ShareFetchResponse, ShareFetchableTopicResponse,
};
use kafka_view::relay::{Memory, Peer, Relay, RelayError, Report, RequestStep, ResponseStep, RunError};
use kafka_view::rewrite::Address;
use kafka_view::{ApiKey, ErrorCode, Request, Response, frame};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// A socket whose peer sends only what a test has put there.
#[derive(Default)]
struct Socket {
    unread: RefCell<VecDeque<u8>>,
    is_closed: RefCell<bool>,
    unflushed: RefCell<Vec<u8>>,
    received: RefCell<Vec<u8>>,
}

impl ErrorType for &Socket {
    type Error = Infallible;
}

impl Read for &Socket {
    async fn read(&mut self, buf: &mut [u8]) -> Result<usize, Infallible> {
        let is_ready = || !self.unread.borrow().is_empty() || *self.is_closed.borrow();
        poll_fn(|_| if is_ready() { Poll::Ready(()) } else { Poll::Pending }).await;
        let len = buf.len().min(1000);
        Ok(std::io::Read::read(&mut *self.unread.borrow_mut(), &mut buf[..len]).unwrap())
    }
}

impl Write for &Socket {
    async fn write(&mut self, buf: &[u8]) -> Result<usize, Infallible> {
        let len = buf.len().min(700);
        self.unflushed.borrow_mut().extend(&buf[..len]);
        Ok(len)
    }

    async fn flush(&mut self) -> Result<(), Infallible> {
        self.received.borrow_mut().extend(self.unflushed.take());
        Ok(())
    }
}

/// What the peers and the observer got.
#[derive(Debug)]
struct Relayed {
    to_broker: Vec<u8>,
    to_client: Vec<u8>,
    reports: Vec<String>,
    result: Result<(), RelayError>,
}

/// Serves broker 1 at `gateway:101`, and no other one.
fn advertise(broker: Address<'_>) -> Option<(&'static str, u16)> {
    (broker.broker_id == Some(1)).then_some(("gateway", 101))
}

/// Sends each chunk once the relay has stopped on the earlier ones. Then `last` closes its connection.
fn converse(chunks: &[(Peer, &[u8])], last: Peer) -> Relayed {
    let client = Socket::default();
    let broker = Socket::default();
    let socket = |peer| if peer == Peer::Client { &client } else { &broker };
    let mut memory = Memory::new();
    let mut reports = Vec::new();
    let result = {
        let relay = Relay::new(&mut memory, advertise, |report| reports.push(summary(report)));
        let mut run = pin!(relay.run((&client, &client), (&broker, &broker)));
        let mut poll = || run.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        let early = chunks.iter().find_map(|(peer, bytes)| {
            socket(*peer).unread.borrow_mut().extend(*bytes);
            Some(poll()).filter(Poll::is_ready)
        });
        socket(last).is_closed.replace(true);
        match early.unwrap_or_else(poll) {
            Poll::Ready(Ok(())) => Ok(()),
            Poll::Ready(Err(RunError::Relay(error))) => Err(error),
            Poll::Ready(Err(error)) => panic!("{error}"),
            Poll::Pending => panic!("the relay has stalled"),
        }
    };
    Relayed { to_broker: broker.received.take(), to_client: client.received.take(), reports, result }
}

fn summary(report: Report<'_>) -> String {
    match report {
        Report::Acquired { range, .. } => format!("acquired {} to {}", range.first_offset, range.last_offset),
        Report::Committed(committed) => {
            let (group, metadata) = (committed.group_id.unwrap(), committed.metadata.unwrap());
            format!("group of {}, metadata of {}", group.len(), metadata.len())
        }
        Report::AcknowledgementFailed { code, .. } => format!("not acknowledged: {code}"),
        Report::ShareAcknowledgeFailed { code } => format!("nothing acknowledged: {code}"),
        Report::Acknowledged { topic_id, partition_index, range } => {
            let kind = range.acknowledge_type.0;
            format!("{topic_id}-{partition_index}, {} to {} as {kind}", range.first_offset, range.last_offset)
        }
        Report::OffsetFetchFailed { group_id, code } => format!("{group_id}: {code}"),
        other => format!("{other:?}"),
    }
}

fn exchange(requests: &[u8], responses: &[u8]) -> Relayed {
    converse(&[(Peer::Client, requests), (Peer::Broker, responses)], Peer::Broker)
}

/// The reports of an exchange that has to pass unchanged.
fn reports(requests: &[u8], responses: &[u8]) -> Vec<String> {
    let relayed = exchange(requests, responses);
    assert_eq!(relayed.result, Ok(()));
    assert!(relayed.to_broker == requests && relayed.to_client == responses);
    relayed.reports
}

fn request(request: &impl Request, version: i16) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame::append_request(request, version, 5, None, &mut bytes).unwrap();
    bytes
}

fn response(response: &impl Response, version: i16) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame::append_response(response, version, 5, &mut bytes).unwrap();
    bytes
}

fn share_fetch_request() -> Vec<u8> {
    request(&ShareFetchRequest::new("group", "member", 0, &[]), 1)
}

fn share_fetch_response(throttle_time_ms: i32, partitions: &[PartitionData<'_>]) -> Vec<u8> {
    let topics = [ShareFetchableTopicResponse { partitions: partitions.into(), ..Default::default() }];
    response(&ShareFetchResponse { throttle_time_ms, responses: (&topics).into(), ..Default::default() }, 1)
}

/// An OffsetFetch 7 with one partition for each length of metadata.
fn offset_fetch(group_len: usize, metadata_lens: &[usize]) -> (Vec<u8>, Vec<u8>) {
    let text = "x".repeat(5000);
    let partition =
        |len: &usize| OffsetFetchResponsePartition { metadata: Some(text[..*len].into()), ..Default::default() };
    let partitions: Vec<_> = metadata_lens.iter().map(partition).collect();
    let name = text[..249].into();
    let topics = [OffsetFetchResponseTopic { name, partitions: partitions[..].into(), ..Default::default() }];
    let asked = request(&OffsetFetchRequest::single_group(&text[..group_len], None, 7), 7);
    (asked, response(&OffsetFetchResponse { topics: (&topics).into(), ..Default::default() }, 7))
}

#[test]
fn a_connection_takes_less_than_32_kib() {
    let (socket, mut memory) = (Socket::default(), Memory::new());
    let run = Relay::new(&mut memory, advertise, |_| {}).run((&socket, &socket), (&socket, &socket));
    let size = size_of::<Memory>() + size_of_val(&run);
    assert!(size < 32 << 10, "{size} bytes");
}

#[test]
fn clients_see_no_address_of_a_broker() {
    let metadata = |addresses: [(&str, i32); 2]| {
        let broker =
            |node_id, (host, port): (_, i32)| MetadataResponseBroker { node_id, host, port, ..Default::default() };
        let [first, second] = addresses.map(|(host, port)| (host.into(), port));
        let brokers = [broker(1, first), broker(2, second)];
        response(&MetadataResponse { brokers: (&brokers).into(), ..Default::default() }, 12)
    };
    let relayed = exchange(&request(&MetadataRequest::all_topics(), 12), &metadata([("a", 9092), ("b", 9092)]));
    assert_eq!(relayed.to_client, metadata([("gateway", 101), ("invalid", 0)]));
}

#[test]
fn any_number_of_coordinators_passes() {
    let key = "billing-service-1".into();
    // The first response fits, the second one only before the change, and the third one not at all.
    for (count, host) in [(100, "b"), (250, "b"), (5000, "broker.example.org")] {
        let coordinator = Coordinator { key, node_id: 1, host: host.into(), port: 9092, ..Default::default() };
        let coordinators = vec![coordinator; count];
        let found = FindCoordinatorResponse { coordinators: (&coordinators).into(), ..Default::default() };
        let relayed = exchange(&request(&FindCoordinatorRequest::default(), 4), &response(&found, 4));
        assert_eq!(relayed.result, Ok(()));
        let (content, rest) = frame::split(&relayed.to_client, frame::FrameKind::Response, usize::MAX).unwrap();
        let (_, received) = frame::decode_response::<FindCoordinatorRequest>(content, 4).unwrap();
        let advertised = Coordinator { host: "gateway".into(), port: 101, ..coordinator };
        assert!(received.coordinators.iter().map(Coordinator::from).eq(vec![advertised; count]) && rest.is_empty());
        assert_eq!(received.unknown_tagged_fields().is_empty(), count == 100, "padding");
    }
}

#[test]
fn about_140_brokers_pass_without_padding() {
    let host = "b".repeat(40);
    let broker = MetadataResponseBroker { node_id: 1, host: host[..].into(), port: 9092, ..Default::default() };
    let topics = vec![MetadataResponseTopic { name: Some("jobs".into()), ..Default::default() }; 300];
    for count in [140, 170] {
        let brokers = vec![broker; count];
        let (brokers, topics) = (brokers[..].into(), topics[..].into());
        let metadata = response(&MetadataResponse { brokers, topics, ..Default::default() }, 12);
        let relayed = exchange(&request(&MetadataRequest::all_topics(), 12), &metadata);
        let (_, received) = frame::decode_response::<MetadataRequest>(&relayed.to_client[4..], 12).unwrap();
        assert_eq!(received.brokers.iter().filter(|broker| broker.host == "gateway").count(), count);
        assert_eq!(received.unknown_tagged_fields().is_empty(), count == 140);
        assert_eq!(relayed.reports, vec![r#"Topic { topic_name: Some("jobs"), topic_id: None }"#; 300]);
    }
}

#[test]
fn a_newer_client_learns_a_version_that_the_relay_can_read() {
    let refusal = b"\0\0\0\x10\0\0\0\x07\0\x23\0\0\0\x01\0\x12\0\0\0\x63";
    let relayed = exchange(b"\0\0\0\x0b\0\x12\0\x63\0\0\0\x07\xff\xff\0", refusal);
    assert_eq!(relayed.to_broker, b"\0\0\0\x0b\0\x12\x7f\xff\0\0\0\x07\xff\xff\0");
    let newest = *ApiKey::API_VERSIONS.versions().unwrap().end();
    assert_eq!(relayed.to_client, [&refusal[..18], &newest.to_be_bytes()].concat());
}

#[test]
fn a_newer_broker_offers_only_what_the_relay_can_read() {
    let offer = |apis: &[(ApiKey, i16)]| {
        let api = |&(api_key, max_version): &_| ApiVersion { api_key, max_version, ..Default::default() };
        let apis: Vec<_> = apis.iter().map(api).collect();
        response(&ApiVersionsResponse { api_keys: apis[..].into(), ..Default::default() }, 3)
    };
    let asked = request(&ApiVersionsRequest::new("client", "1"), 3);
    let newest = *ApiKey::SHARE_FETCH.versions().unwrap().end();
    let relayed = exchange(&asked, &offer(&[(ApiKey::SHARE_FETCH, 99), (ApiKey(999), 1)]));
    assert_eq!(relayed.to_client, offer(&[(ApiKey::SHARE_FETCH, newest)]));
    let too_small = RelayError::ResponseBufferTooSmall { api_key: ApiKey::API_VERSIONS, size: 8192 };
    assert_eq!(exchange(&asked, &offer(&[(ApiKey::FETCH, 4); 1500])).result, Err(too_small));
}

/// The broker would acquire records for a response that cannot pass.
#[test]
fn a_request_in_an_unknown_version_is_not_forwarded() {
    let mut asked = share_fetch_request();
    asked[7] = 99;
    let relayed = exchange(&asked, &[]);
    assert_eq!(relayed.result, Err(RelayError::UnsupportedRequest { api_key: ApiKey::SHARE_FETCH, version: 99 }));
    assert!(relayed.to_broker.is_empty());
}

#[test]
fn other_protocols_are_refused_at_once() {
    let from_openssl = b"\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03\x5a\x17";
    let from_java = b"\x16\x03\x03\x01\x83\x01\0\x01\x7f\x03\x03\x5a\x17";
    for client_hello in [from_openssl, from_java] {
        assert_eq!(exchange(client_hello, &[]).result, Err(RelayError::TlsClient));
    }
    let result = exchange(b"GET / HTTP/1.1\r\n\r\n", &[]).result;
    assert!(matches!(result, Err(RelayError::UnsupportedRequest { .. })), "{result:?}");
}

#[test]
fn requests_without_responses_take_no_room() {
    let one_way = request(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    let asked = [one_way.repeat(20), request(&HeartbeatRequest::default(), 4)].concat();
    assert!(reports(&asked, &response(&HeartbeatResponse::default(), 4)).is_empty());
}

#[test]
fn the_acks_of_a_produce_request_have_to_fit() {
    let transactional_id = "x".repeat(4000);
    let produce = ProduceRequest { transactional_id: Some(transactional_id.as_str().into()), ..Default::default() };
    assert_eq!(exchange(&request(&produce, 9), &[]).result, Err(RelayError::RequestBufferTooSmall { size: 3072 }));
}

/// Kafka reads this length as 0. It sends no response, so the next response would pass for that of Produce.
#[test]
fn a_produce_request_with_unreadable_acks_is_not_forwarded() {
    let produce = b"\0\0\0\x18\0\0\0\x09\0\0\0\x05\xff\xff\0\x80\x80\x80\x80\x10\0\0\0\0\0\0\x01\0";
    let relayed = exchange(produce, &[]);
    assert_eq!(relayed.result, Err(RelayError::InvalidRequest));
    assert!(relayed.to_broker.is_empty());
}

/// Its response would pass for a token too, with the broker's addresses.
#[test]
fn a_request_with_a_long_header_does_not_pass_for_a_sasl_token() {
    let handshake = request(&SaslHandshakeRequest::default(), 0);
    let agreed = response(&SaslHandshakeResponse::default(), 0);
    let mut asked = Vec::new();
    let client_id = "x".repeat(3100);
    frame::append_request(&MetadataRequest::all_topics(), 9, 6, Some(client_id.as_str().into()), &mut asked).unwrap();
    let brokers = [MetadataResponseBroker { node_id: 1, host: "private".into(), port: 9092, ..Default::default() }];
    let mut answer = Vec::new();
    let metadata = MetadataResponse { brokers: (&brokers).into(), ..Default::default() };
    frame::append_response(&metadata, 9, 6, &mut answer).unwrap();
    let chunks = [(Peer::Client, &handshake), (Peer::Broker, &agreed), (Peer::Client, &asked), (Peer::Broker, &answer)];
    let relayed = converse(&chunks.map(|(peer, bytes)| (peer, &bytes[..])), Peer::Broker);
    assert_eq!(relayed.result, Ok(()));
    assert!(relayed.to_broker == [handshake, asked].concat());
    let to_client = String::from_utf8_lossy(&relayed.to_client);
    assert!(to_client.contains("gateway") && !to_client.contains("private"));
}

#[test]
fn a_request_in_an_unknown_version_does_not_pass_for_a_sasl_token() {
    let handshake = request(&SaslHandshakeRequest::default(), 0);
    let agreed = response(&SaslHandshakeResponse::default(), 0);
    let asked = b"\0\0\0\x0a\0\x03\0\x1f\0\0\0\x06\xff\xff";
    let relayed = converse(&[(Peer::Client, &handshake), (Peer::Broker, &agreed), (Peer::Client, asked)], Peer::Broker);
    assert_eq!(relayed.result, Err(RelayError::UnsupportedRequest { api_key: ApiKey::METADATA, version: 31 }));
    assert_eq!(relayed.to_broker, handshake);
}

#[test]
fn the_257th_request_waits_for_a_response() {
    let (asked, answer) = (request(&HeartbeatRequest::default(), 4), response(&HeartbeatResponse::default(), 4));
    for answered in 0..3 {
        let relayed = exchange(&asked.repeat(300), &answer.repeat(answered));
        assert_eq!(relayed.to_broker, asked.repeat(256 + answered));
    }
}

#[test]
fn the_answer_to_a_produce_request_with_acks_0_is_dropped() {
    let mut asked = Vec::new();
    frame::append_request(&ProduceRequest { acks: 0, ..Default::default() }, 9, 4, None, &mut asked).unwrap();
    asked.extend(request(&HeartbeatRequest::default(), 4));
    let wanted = response(&HeartbeatResponse::default(), 4);
    for len in [4, 100, 8188, 8189, 100_000_u32] {
        let unwanted = [&len.to_be_bytes()[..], &4_i32.to_be_bytes(), &vec![0; len as usize - 4]].concat();
        let relayed = exchange(&asked, &[&unwanted[..], &wanted, &unwanted].concat());
        assert_eq!((relayed.result, &relayed.to_client), (Ok(()), &wanted), "{len}");
        let cut = exchange(&asked, &unwanted[..unwanted.len() - 1]);
        assert_eq!(cut.result, Err(RelayError::Truncated(Peer::Broker)));
    }
}

#[test]
fn bare_sasl_tokens_pass() {
    let handshake = request(&SaslHandshakeRequest::default(), 0);
    let agreed = response(&SaslHandshakeResponse::default(), 0);
    let token = [&20_000_u32.to_be_bytes()[..], &[b'n'; 20_000]].concat();
    let (asked, answer) = offset_fetch(1, &[0]);
    let from_client = [&handshake[..], &token, &asked];
    let from_broker = [&agreed[..], &[0; 4], &answer];
    let turns = from_client.into_iter().zip(from_broker);
    let chunks: Vec<_> = turns.flat_map(|(asked, answer)| [(Peer::Client, asked), (Peer::Broker, answer)]).collect();
    let relayed = converse(&chunks, Peer::Client);
    assert_eq!((relayed.result, relayed.reports.len()), (Ok(()), 1));
    assert!(relayed.to_broker == from_client.concat() && relayed.to_client == from_broker.concat());
}

#[test]
fn a_connection_that_ends_inside_a_message_is_an_error() {
    let (asked, answer) = offset_fetch(5000, &[4000; 5]);
    for len in [1, 4, 3072, asked.len() - 1] {
        let result = converse(&[(Peer::Client, &asked[..len])], Peer::Client).result;
        assert_eq!(result, Err(RelayError::Truncated(Peer::Client)), "{len}");
    }
    for len in [1, 4, 8192, answer.len() - 1] {
        assert_eq!(exchange(&asked, &answer[..len]).result, Err(RelayError::Truncated(Peer::Broker)), "{len}");
    }
}

#[test]
fn a_client_that_has_closed_its_side_gets_all_responses() {
    let (asked, answer) = offset_fetch(1, &[4000; 5]);
    let answers = answer.repeat(10);
    let client = Socket::default();
    let broker = Socket::default();
    client.unread.borrow_mut().extend(asked.repeat(10));
    client.is_closed.replace(true);
    let mut memory = Memory::new();
    let mut run = pin!(Relay::new(&mut memory, advertise, |_| {}).run((&client, &client), (&broker, &broker)));
    let mut poll = || run.as_mut().poll(&mut Context::from_waker(Waker::noop()));
    for chunk in answers.chunks(500) {
        assert_eq!(poll(), Poll::Pending);
        broker.unread.borrow_mut().extend(chunk);
    }
    assert_eq!(poll(), Poll::Ready(Ok(())));
    assert!(broker.received.take() == asked.repeat(10) && client.received.take() == answers);
}

#[test]
fn a_response_needs_its_request() {
    let unknown = RelayError::Correlation(Peer::Broker, CorrelationError::UnknownCorrelationId(5));
    assert_eq!(exchange(&[], &response(&HeartbeatResponse::default(), 4)).result, Err(unknown));
}

#[test]
fn a_throttle_comes_last_unless_something_was_acquired() {
    let failed = PartitionData { acknowledge_error_code: ErrorCode::INVALID_RECORD_STATE, ..Default::default() };
    let failed = PartitionData { records: Some([][..].into()), ..failed };
    let ranges = [AcquiredRecords { first_offset: 3, last_offset: 4, ..Default::default() }];
    let acquired = PartitionData { acquired_records: (&ranges).into(), ..failed };
    let observe = |throttle, partition| reports(&share_fetch_request(), &share_fetch_response(throttle, &[partition]));
    let error = "not acknowledged: INVALID_RECORD_STATE";
    assert_eq!(observe(0, failed), [error]);
    assert_eq!(observe(70, failed), [error, "Throttled { throttle_time_ms: 70 }"]);
    assert_eq!(observe(70, acquired), [error, "acquired 3 to 4"]);
}

#[test]
fn the_error_of_a_group_follows_its_partitions() {
    let partitions = [OffsetFetchResponsePartitions { metadata: Some("".into()), ..Default::default() }];
    let topics =
        [OffsetFetchResponseTopics { name: "t".into(), partitions: (&partitions).into(), ..Default::default() }];
    let good = OffsetFetchResponseGroup { group_id: "g".into(), topics: (&topics).into(), ..Default::default() };
    let groups =
        [good, OffsetFetchResponseGroup { group_id: "bad".into(), error_code: ErrorCode::NOT_COORDINATOR, ..good }];
    let answer = response(&OffsetFetchResponse { groups: (&groups).into(), ..Default::default() }, 9);
    let expected = ["group of 1, metadata of 0", "group of 3, metadata of 0", "bad: NOT_COORDINATOR"];
    assert_eq!(reports(&request(&OffsetFetchRequest::new(&[]), 9), &answer), expected);
}

#[test]
fn a_megabyte_of_offsets_is_reported_with_the_longest_metadata() {
    let (asked, answer) = offset_fetch(255, &[4096; 256]);
    assert_eq!(reports(&asked, &answer), ["group of 255, metadata of 4096"; 256]);
}

#[test]
fn a_large_value_costs_the_observer_only_the_rest_of_its_response() {
    let exchanges = [offset_fetch(1, &[10, 4200, 20]), offset_fetch(256, &[30]), offset_fetch(1, &[40])];
    let (asked, answers): (Vec<_>, Vec<_>) = exchanges.into_iter().unzip();
    let missed = |cause| format!("Missed {{ api_key: ApiKey(9 OffsetFetch), cause: {cause} }}");
    let expected = [
        "group of 1, metadata of 10",
        &missed("ObserverBufferTooSmall { size: 4160 }"),
        &missed("UnknownGroup"),
        "group of 1, metadata of 40",
    ];
    assert_eq!(reports(&asked.concat(), &answers.concat()), expected);
}

#[test]
fn requests_for_many_groups_pass_at_once() {
    let (asked, answers): (Vec<_>, Vec<_>) = (1..=250).map(|group_len| offset_fetch(group_len, &[0])).unzip();
    assert!(exchange(&asked.concat(), &[]).to_broker == asked.concat());
    let missed = "Missed { api_key: ApiKey(9 OffsetFetch), cause: UnknownGroup }";
    assert_eq!(
        reports(&asked.concat(), &answers.concat()),
        [&["group of 1, metadata of 0"], &[missed; 249][..]].concat()
    );
}

#[test]
fn the_table_is_not_locked_during_steps_or_closures() {
    let (asked, answer) = offset_fetch(1, &[0]);
    let shared = std::cell::OnceCell::<RefCell<_>>::new();
    let mut memory = Memory::new();
    let mut unlocked = 0;
    let observe = |_: Report<'_>| unlocked += usize::from(shared.get().unwrap().try_borrow_mut().is_ok());
    let (mut requests, mut responses, in_flight) = Relay::new(&mut memory, advertise, observe).split();
    let in_flight = shared.get_or_init(|| RefCell::new(in_flight));
    requests.space()[..asked.len()].copy_from_slice(&asked);
    requests.filled(asked.len());
    let request_step = requests.next(|| in_flight.borrow_mut());
    responses.space()[..answer.len()].copy_from_slice(&answer);
    responses.filled(answer.len());
    assert_eq!(responses.next(|| in_flight.borrow_mut()), Ok(ResponseStep::Send(&answer)));
    assert_eq!((request_step, unlocked), (Ok(RequestStep::Send(&asked)), 1));
}

//! Taps get each message's head and body, and read records from its pieces.

use super::halves::{Advertise, Slot};
use super::{advertise, request, response, share_fetch_request, share_fetch_response};
use kafka_view::compression::Codec;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use kafka_view::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::messages::produce::{
    PartitionProduceData, ProduceRequest, ProduceRequestView, ProduceResponse, TopicProduceData,
};
use kafka_view::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use kafka_view::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use kafka_view::records::{BatchEvent, BatchSettings, NewRecord, RecordBatchBuilder, RecordHeader, crc32};
use kafka_view::relay::{Memory, MessageHead, Observer, Relay, RelayError, Report, ResponseObserver, Tap};
use kafka_view::relay::{Peer, RequestStep, ResponseStep};
use kafka_view::{ApiKey, Encode, Str, Window, frame};
use std::cell::{OnceCell, RefCell};
use test_support::chunks::{self, Seen};
use test_support::content::{CODECS, content};
use test_support::feeding::{Entry, Setup, compare_feed_with_next};
use test_support::rng::Rng;

type Produce = ProduceRequestView<'static>;

/// Logs each head, and the length of each piece.
struct Calls<'l>(&'l RefCell<Vec<String>>);

impl Tap for Calls<'_> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.0.borrow_mut().push(format!("{:?} {} {:?}", head.kind, head.api_key, head.body_len));
    }

    fn read(&mut self, piece: &[u8]) {
        self.0.borrow_mut().push(piece.len().to_string());
    }

    fn reset(&mut self) {
        self.0.borrow_mut().push("reset".into());
    }
}

/// The calls of both taps for exchanges that have to pass unchanged.
fn calls(exchanges: &[(&[u8], &[u8])]) -> Vec<String> {
    let log = RefCell::default();
    let mut memory = Memory::<64, 256, 0>::with_sizes();
    let mut slot = Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, Calls(&log), Calls(&log)));
    log.take();
    for (asked, answer) in exchanges {
        assert!(slot.request(asked) == *asked && slot.respond(answer) == *answer);
    }
    log.take()
}

#[test]
fn credentials_are_hidden_in_both_directions() {
    let auth_bytes = b"\0user\0secret"[..].into();
    for version in 0..=2 {
        let asked = request(&SaslAuthenticateRequest { auth_bytes, ..Default::default() }, version);
        let answer = response(&SaslAuthenticateResponse { auth_bytes, ..Default::default() }, version);
        let expected = ["Request SaslAuthenticate Err(Secret)", "Response SaslAuthenticate Err(Secret)"];
        assert_eq!(calls(&[(&asked, &answer)]), expected);
    }
}

#[test]
fn bare_tokens_cause_no_call() {
    let handshake =
        (&request(&SaslHandshakeRequest::default(), 0)[..], &response(&SaslHandshakeResponse::default(), 0)[..]);
    let token = b"\0\0\0\x0c\0user\0secret";
    assert_eq!(calls(&[handshake, (token, token)]), calls(&[handshake]));
}

#[test]
fn a_header_that_does_not_fit_hides_its_body() {
    let mut asked = Vec::new();
    frame::append_request(&HeartbeatRequest::default(), 4, 5, Some("c".repeat(60)[..].into()), &mut asked).unwrap();
    assert_eq!(calls(&[(&asked, &[])]), ["Request Heartbeat Err(UnreadableHeader)"]);
}

#[test]
fn an_empty_body_is_one_empty_piece() {
    let asked = request(&ApiVersionsRequest::default(), 0);
    let answer = response(&ApiVersionsResponse::default(), 0);
    assert_eq!(calls(&[(&asked, &answer)]), ["Request ApiVersions Ok(0)", "0", "Response ApiVersions Ok(6)", "6"]);
}

#[test]
fn a_tap_gets_the_trailing_bytes_that_padding_replaces() {
    let coordinators = [Coordinator { node_id: 1, host: "broker".into(), ..Default::default() }; 30];
    let mut answer =
        response(&FindCoordinatorResponse { coordinators: (&coordinators).into(), ..Default::default() }, 4);
    answer.extend([0xee; 1000]);
    let len = answer.len() as u32 - 4;
    answer[..4].copy_from_slice(&len.to_be_bytes());
    let log = RefCell::default();
    let mut memory = Memory::<64, 256, 0>::with_sizes();
    let mut slot = Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, (), Calls(&log)));
    slot.request(&request(&FindCoordinatorRequest::default(), 4));
    assert!(!slot.respond(&answer).ends_with(&[0xee]));
    let shown: usize = log.take().iter().filter_map(|call| call.parse::<usize>().ok()).sum();
    assert_eq!(shown, answer.len() - 9);
}

#[test]
fn a_tap_learns_which_response_was_cut_off() {
    let answer = share_fetch_response(0, &[]);
    for len in 1..answer.len() {
        let log = RefCell::default();
        let mut memory = Memory::new();
        let mut slot = Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, (), Calls(&log)));
        slot.request(&share_fetch_request());
        slot.respond(&answer[..len]);
        slot.responses.filled(0);
        let error = (0..3).find_map(|_| slot.responses.next(|| &mut slot.in_flight).err());
        assert_eq!(error, Some(RelayError::Truncated(Peer::Broker)));
        let has_header = len >= 9;
        assert_eq!(log.take().iter().any(|call| call.starts_with("Response ShareFetch")), has_header, "{len}");
    }
}

#[test]
fn a_pair_is_both_taps() {
    let log = RefCell::default();
    let mut memory = Memory::new();
    let mut second = Calls(&log);
    let mut slot = Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, (Calls(&log), &mut second), ()));
    assert_eq!(log.take(), ["reset", "reset"]);
    slot.request(&request(&ApiVersionsRequest::default(), 0));
    slot.reset();
    assert_eq!(log.take(), ["Request ApiVersions Ok(0)", "Request ApiVersions Ok(0)", "0", "0", "reset", "reset"]);
}

/// Logs the number in each head.
struct Numbers<'l>(&'l RefCell<Vec<Option<u16>>>);

impl Tap for Numbers<'_> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.0.borrow_mut().push(head.number);
    }

    fn read(&mut self, _: &[u8]) {}
}

/// A request and its response with this correlation ID.
fn heartbeat(correlation_id: i32) -> (Vec<u8>, Vec<u8>) {
    let mut asked = Vec::new();
    frame::append_request(&HeartbeatRequest::default(), 4, correlation_id, None, &mut asked).unwrap();
    let mut answer = Vec::new();
    frame::append_response(&HeartbeatResponse::default(), 4, correlation_id, &mut answer).unwrap();
    (asked, answer)
}

#[test]
fn a_response_has_the_number_of_its_request_even_if_correlation_ids_repeat() {
    let log = RefCell::default();
    let mut memory = Memory::new();
    let mut slot = Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, Numbers(&log), Numbers(&log)));
    for correlation_id in [7, 7, 8, 7] {
        slot.request(&heartbeat(correlation_id).0);
    }
    assert_eq!(log.take(), [0, 1, 2, 3].map(Some));
    for correlation_id in [7, 8, 7, 7] {
        slot.respond(&heartbeat(correlation_id).1);
    }
    assert_eq!(log.take(), [0, 2, 1, 3].map(Some));
}

#[test]
fn a_request_without_a_response_has_no_number() {
    let log = RefCell::default();
    let mut memory = Memory::new();
    let mut slot = Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, Numbers(&log), Numbers(&log)));
    for acks in [0, 1, 0, 0, -1] {
        slot.request(&request(&ProduceRequest { acks, ..Default::default() }, 9));
    }
    assert_eq!(log.take(), [None, Some(0), None, None, Some(1)]);
    // The third response answers `acks` 0, as some brokers do.
    slot.respond(&response(&ProduceResponse::default(), 9).repeat(3));
    assert_eq!(log.take(), [Some(0), Some(1)]);
}

#[test]
fn numbers_restart_on_a_new_connection() {
    let log = RefCell::default();
    let mut memory = Memory::new();
    let mut slot = Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, Numbers(&log), Numbers(&log)));
    let (asked, answer) = heartbeat(7);
    slot.request(&asked.repeat(3));
    slot.respond(&answer);
    assert_eq!(log.take(), [0, 1, 2, 0].map(Some));
    slot.reset();
    slot.request(&asked);
    slot.respond(&answer);
    assert_eq!(log.take(), [Some(0); 2]);
}

#[test]
fn numbers_repeat_after_32767() {
    let log = RefCell::default();
    let mut memory = Memory::new();
    let mut slot = Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, Numbers(&log), Numbers(&log)));
    let (asked, answer) = heartbeat(7);
    for number in (0..=32_767).chain(0..2) {
        slot.request(&asked);
        slot.respond(&answer);
        assert_eq!(log.take(), [Some(number); 2]);
    }
}

#[test]
fn no_tap_runs_under_the_lock() {
    struct Unlocked<'c>(&'c dyn Fn());

    impl Tap for Unlocked<'_> {
        fn begin(&mut self, _: &MessageHead<'_>) {
            self.0();
        }

        fn read(&mut self, _: &[u8]) {
            self.0();
        }
    }

    let shared = OnceCell::<RefCell<_>>::new();
    let unlocked = RefCell::new(Vec::new());
    let check = || unlocked.borrow_mut().push(shared.get().unwrap().try_borrow_mut().is_ok());
    let mut memory = Memory::new();
    let (mut requests, mut responses, in_flight) =
        Relay::with_taps(&mut memory, advertise, Unlocked(&check), Unlocked(&check)).split();
    let in_flight = shared.get_or_init(|| RefCell::new(in_flight));
    let versions = (request(&ApiVersionsRequest::default(), 0), response(&ApiVersionsResponse::default(), 0));
    for (asked, answer) in [versions, (share_fetch_request(), share_fetch_response(0, &[]))] {
        requests.space()[..asked.len()].copy_from_slice(&asked);
        requests.filled(asked.len());
        while requests.next(|| in_flight.borrow_mut()).unwrap() != RequestStep::Flush {}
        responses.space()[..answer.len()].copy_from_slice(&answer);
        responses.filled(answer.len());
        while responses.next(|| in_flight.borrow_mut()).unwrap() != ResponseStep::Flush {}
    }
    assert_eq!(unlocked.take(), [true; 8]);
}

#[test]
fn an_observer_gets_only_the_apis_that_it_wants() {
    struct Topics<'l>(&'l mut Vec<String>);

    impl Observer for Topics<'_> {
        fn observe(&mut self, _: Option<Str<'_>>, report: Report<'_>) {
            self.0.push(format!("{report:?}"));
        }

        fn wants(api_key: ApiKey) -> bool {
            api_key == ApiKey::METADATA
        }
    }

    let mut reports = Vec::new();
    let mut buffer = [0; 64];
    let mut tap = ResponseObserver::new(&mut buffer, Topics(&mut reports));
    for api_key in [ApiKey::SHARE_FETCH, ApiKey::SHARE_ACKNOWLEDGE, ApiKey::OFFSET_FETCH, ApiKey::METADATA] {
        tap.begin(&MessageHead::response(api_key, 1, 0));
        tap.read(&[]);
        // It has no reports for the other direction.
        tap.begin(&MessageHead::request(api_key, 1, 0));
        tap.read(&[]);
    }
    assert!(matches!(&reports[..], [only] if only.starts_with("Missed { api_key: ApiKey(3 Metadata)")), "{reports:?}");
}

/// A batch of up to 20 records, of which some exceed a small window.
fn batch(rng: &mut Rng, codec: Codec) -> Vec<u8> {
    let text = content("text", 1000);
    let headers = [RecordHeader::new("h", Some(b"v"))];
    let mut buffer = vec![0; 30_000];
    let mut builder = RecordBatchBuilder::new(&mut buffer, BatchSettings::default()).unwrap();
    for _ in 0..=rng.below(20) {
        let most = if rng.one_in(5) { 1000 } else { 100 };
        let (key, value) = (text.get(..rng.below(9)), text.get(..rng.below(most)));
        builder.push(&NewRecord { key, value, headers: headers[..rng.below(2)].into(), ..Default::default() }).unwrap();
    }
    let mut compressed = vec![0; 60_000];
    let len = builder.finish().unwrap().compress(codec, &mut compressed).unwrap().size();
    compressed[..len].to_vec()
}

fn produce(records: &[u8]) -> Vec<u8> {
    let partition = |index| PartitionProduceData { index, records: Some(records.into()), ..Default::default() };
    let partitions = [partition(0), partition(1)];
    let topics = [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let mut body = vec![0; 2 * records.len() + 100];
    let len = ProduceRequest::new(&topics).encode(9, &mut body).unwrap();
    body[..len].to_vec()
}

/// A message of magic 1 with a value of up to 400 bytes.
fn legacy_message(rng: &mut Rng) -> Vec<u8> {
    let value = vec![7; rng.below(400)];
    let content = [&[1, 0][..], &[0; 8], &[0xff; 4], &(value.len() as u32).to_be_bytes(), &value].concat();
    [&[0; 8][..], &(content.len() as u32 + 4).to_be_bytes(), &crc32(&content).to_be_bytes(), &content].concat()
}

/// A response with two partitions, whose first batch has this codec. Half of the responses are damaged.
fn any_response(rng: &mut Rng, codec: Codec) -> Vec<u8> {
    let mut first = [batch(rng, codec), legacy_message(rng), batch(rng, Codec::None)].concat();
    if rng.one_in(5) {
        first.truncate(rng.below(first.len()));
    }
    let message_len = if rng.one_in(8) { rng.below(400) } else { 0 };
    let mut body = chunks::response(&[&first, &batch(rng, codec)], message_len);
    if rng.one_in(2) {
        let most = if rng.one_in(3) { 120 } else { body.len() };
        let at = rng.below(most);
        body[at] ^= 1 << rng.below(8);
    }
    body
}

#[test]
fn feeding_gives_the_events_of_next_wherever_the_pieces_end() {
    let mut rng = Rng::new(1);
    for codec in CODECS {
        let mut entries = Vec::new();
        for seed in 0..300 {
            let body = any_response(&mut rng, codec);
            let window_len = [rng.below(61), 61, 62 + rng.below(300), 62 + rng.below(2000), 20_000][rng.below(5)];
            let codecs = (!rng.one_in(4)).then_some(100_000);
            entries.extend(compare_feed_with_next(&body, Setup { window_len, codecs, seed }));
        }
        let count = |is_counted: fn(&Entry) -> bool| entries.iter().filter(|entry| is_counted(entry)).count();
        let counts = [
            count(|entry| matches!(entry, Entry::Batch(Seen::Record { .. }))),
            count(|entry| matches!(entry, Entry::Batch(Seen::Error(_)))),
            count(|entry| matches!(entry, Entry::Content { part: Some(_), .. })),
            count(|entry| matches!(entry, Entry::Content { part: None, .. })),
            count(|entry| matches!(entry, Entry::RecordsTooLarge)),
            count(|entry| matches!(entry, Entry::StructTooLarge)),
            count(|entry| matches!(entry, Entry::End)),
        ];
        assert!(counts.iter().all(|count| *count > 10), "{codec}: {counts:?}");
    }
}

#[test]
fn content_is_cut_only_where_a_piece_ends() {
    let mut buffer = vec![0; 20_000];
    let mut builder = RecordBatchBuilder::new(&mut buffer, BatchSettings::default()).unwrap();
    builder.push(&NewRecord { value: Some(&[7; 10_000]), ..Default::default() }).unwrap();
    let body = produce(builder.finish().unwrap().as_bytes());
    let events = ChunkedEvents::<Produce>::new(body.len(), 9).unwrap();
    for mut events in [events.clone().allow_large_records(), events.raw()] {
        let mut buffer = [0; 64];
        let mut window = Window::new(&mut buffer);
        let mut pieces = 0;
        for piece in body.chunks(8192) {
            let result = events.feed(piece, &mut window, |_, next| {
                pieces += usize::from(matches!(next, Next::Bytes { .. } | Next::Records(Ok(BatchEvent::Piece { .. }))));
            });
            assert_eq!(result, Ok(()));
        }
        // Each of the two partitions spans one cut.
        assert_eq!(pieces, 4);
    }
}

#[test]
fn only_what_spans_two_pieces_is_copied() {
    let mut rng = Rng::new(2);
    let records: Vec<_> = (0..100).flat_map(|_| batch(&mut rng, Codec::None)).collect();
    let body = produce(&records);
    let mut buffer = [0; 2000];
    let mut window = Window::new(&mut buffer);
    let mut events = MessageHead::request(ApiKey::PRODUCE, 9, body.len()).events::<Produce>(&mut window).unwrap();
    let (mut in_place, mut copied) = (0, 0);
    for piece in body.chunks(8192) {
        let result = events.feed(piece, &mut window, |_, next| {
            if let Next::Records(Ok(BatchEvent::Record(record))) = next {
                let is_in_piece = piece.as_ptr_range().contains(&record.value.unwrap().as_ptr());
                *(if is_in_piece { &mut in_place } else { &mut copied }) += 1;
            }
        });
        assert_eq!(result, Ok(()));
    }
    assert!(copied > 0 && in_place > 10 * copied, "{in_place} {copied}");
}

#[test]
fn a_head_has_a_reader_only_for_its_own_message() {
    let mut window = Window::new(&mut []);
    let mut has_reader = |head: MessageHead<'_>| head.events::<Produce>(&mut window).is_some();
    assert!(has_reader(MessageHead::request(ApiKey::PRODUCE, 9, 1)));
    assert!(!has_reader(MessageHead::response(ApiKey::PRODUCE, 9, 1)));
    assert!(!has_reader(MessageHead::request(ApiKey::FETCH, 9, 1)));
}

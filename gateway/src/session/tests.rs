//! Whole sessions over in-memory streams, on a simulated clock.

use super::*;
use crate::config::Config;
use crate::failure::Violation;
use crate::sync::TURN_WITH_WORKERS;
use crate::transport::connection::wrapped;
use kafka_view::frame::{self, PREFIX};
use kafka_view::in_flight::CorrelationError;
use kafka_view::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse};
use kafka_view::messages::fetch::{FetchRequest, FetchResponse, FetchTopic, FetchableTopicResponse, PartitionData};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka_view::messages::metadata::*;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData};
use kafka_view::messages::share_fetch::{self, ShareFetchRequest, ShareFetchResponse, ShareFetchableTopicResponse};
use kafka_view::{ApiKey, ErrorCode, Request, Response, Uuid};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

fn config(settings: &str) -> Config {
    let text = format!("[upstream]\nbootstrap = ['127.0.0.1:1']\n[[listener]]\nlisten = '127.0.0.1:9'\n{settings}");
    Config::parse(&text).unwrap()
}

fn listener(settings: &str) -> Arc<Listener> {
    Listener::detached(&config(settings))
}

/// Starts a session, and returns its client, its broker and its result.
fn start(listener: &Arc<Listener>) -> (Peer, Peer, JoinHandle<Result<(), SessionError>>) {
    let ((client, near), (broker, far), listener) = (duplex(1 << 20), duplex(1 << 20), listener.clone());
    let session = tokio::spawn(async move {
        let ((from_client, to_client), traffic) = (split(wrapped(near)), Default::default());
        let session = Session::new(&listener, None, to_client, &traffic);
        let mut broker = Broker::new(&session);
        broker.attach(wrapped(far), listener.shared.upstream.detached_link(None).into());
        session.run(from_client, &mut broker).await
    });
    (Peer(client), Peer(broker), session)
}

struct Peer(DuplexStream);

impl Peer {
    async fn send(&mut self, bytes: &[u8]) {
        self.0.write_all(bytes).await.unwrap();
    }

    /// The next frame. `None` at the end of the connection, or if none starts within 5 seconds.
    async fn receive(&mut self) -> Option<Vec<u8>> {
        let len = timeout(Duration::from_secs(5), self.0.read_u32()).await.ok()?.ok()?;
        let mut content = vec![0; len as usize];
        self.0.read_exact(&mut content).await.ok()?;
        Some([&len.to_be_bytes()[..], &content].concat())
    }
}

fn request(request: &impl Request, version: i16) -> Vec<u8> {
    let mut frame = Vec::new();
    frame::append_request(request, version, 7, Some("test".into()), &mut frame).unwrap();
    frame
}

fn response(response: &impl Response, version: i16) -> Vec<u8> {
    let mut frame = Vec::new();
    frame::append_response(response, version, 7, &mut frame).unwrap();
    frame
}

fn request_with_id(id: i32, mut frame: Vec<u8>) -> Vec<u8> {
    frame[PREFIX + 4..][..4].copy_from_slice(&id.to_be_bytes());
    frame
}

fn response_with_id(id: i32, mut frame: Vec<u8>) -> Vec<u8> {
    frame[PREFIX..][..4].copy_from_slice(&id.to_be_bytes());
    frame
}

fn heartbeat() -> [Vec<u8>; 2] {
    [request(&HeartbeatRequest::default(), 4), response(&HeartbeatResponse::default(), 4)]
}

/// A request with `len` bytes of records for each topic.
fn produce(acks: i16, topics: usize, len: usize) -> Vec<u8> {
    let records = vec![7; len];
    let partitions = [PartitionProduceData { records: Some(records[..].into()), ..Default::default() }];
    let topic = TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() };
    let topics = vec![topic; topics];
    request(&kafka_view::UncheckedPartitions(&ProduceRequest { acks, ..ProduceRequest::new(&topics) }), 9)
}

#[tokio::test(start_paused = true)]
async fn a_refused_one_way_request_closes_the_connection_after_earlier_responses() {
    let ((mut client, mut broker, session), [asked, answer]) = (start(&listener("read_only = true")), heartbeat());
    client.send(&[asked.clone(), produce(0, 1, 10), asked.clone()].concat()).await;
    assert_eq!(broker.receive().await, Some(asked));
    broker.send(&answer).await;
    assert_eq!([client.receive().await, client.receive().await, broker.receive().await], [Some(answer), None, None]);
    let error = session.await.unwrap().unwrap_err();
    assert!(matches!((error.side, error.failure), (Side::Client, Failure::Protocol(Violation::RefusedOneWay(_)))));
}

#[tokio::test(start_paused = true)]
async fn the_backlog_of_a_client_that_is_gone_loses_only_its_reads() {
    let ((mut client, mut broker, _session), records) = (start(&listener("")), produce(0, 1, 10));
    let (fetch, mut fetches) = (request(&FetchRequest::default(), 17), 0);
    client.send(&[fetch.repeat(4 * state::IN_FLIGHT), records.clone()].concat()).await;
    drop(client);
    loop {
        let arrived = broker.receive().await.unwrap();
        if arrived != fetch {
            break assert_eq!(arrived, records);
        }
        fetches += 1;
        broker.send(&response(&FetchResponse::default(), 17)).await;
    }
    assert!(fetches <= state::IN_FLIGHT, "{fetches}");
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_relays_what_the_client_will_not_send_again() {
    let listener = listener("");
    let ((mut client, mut broker, session), records) = (start(&listener), produce(0, 1, 10));
    client.send(&[records.clone(), produce(1, 1, 10)].concat()).await;
    listener.shared.process.stop.send_replace(true);
    assert_eq!(client.receive().await, None);
    // This one was on its way when the gateway hung up.
    client.send(&records).await;
    for expected in [Some(&records), Some(&records), None] {
        assert_eq!(broker.receive().await.as_ref(), expected);
    }
    assert!(!session.is_finished());
    drop(broker);
    session.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn records_outlive_a_client_that_leaves_without_its_response() {
    // The quota holds the records back until the response has failed.
    let (mut client, mut broker, _) = start(&listener("bytes_per_second = 1000"));
    let ([asked, answer], records) = (heartbeat(), produce(0, 1, 2000));
    client.send(&[asked, records.repeat(3)].concat()).await;
    drop(client);
    broker.receive().await.unwrap();
    broker.send(&answer).await;
    for _ in 0..3 {
        assert_eq!(broker.receive().await.as_ref(), Some(&records));
    }
}

#[tokio::test(start_paused = true)]
async fn failures_know_their_side() {
    let (listener, [asked, _]) = (listener(""), heartbeat());
    for (bytes, blames_sender) in [(&b"\0\0\0\x01x"[..], true), (b"\0\0\0\x20stalls", true), (b"\x7f\0\0\0", false)] {
        for sender in [Side::Client, Side::Cluster] {
            let (mut client, mut broker, session) = start(&listener);
            client.send(&asked).await;
            broker.receive().await.unwrap();
            let peer = if sender == Side::Client { &mut client } else { &mut broker };
            peer.send(bytes).await;
            assert_eq!(session.await.unwrap().unwrap_err().side, if blames_sender { sender } else { Side::Gateway });
        }
    }
}

#[tokio::test(start_paused = true)]
async fn old_metadata_requests_create_no_topic() {
    let asking = |name: &str, version| {
        let topics = [MetadataRequestTopic::by_name(name)];
        request(&MetadataRequest { allow_auto_topic_creation: version < 4, ..MetadataRequest::new(&topics) }, version)
    };
    let answering = |name: &str, version| {
        let partitions = [MetadataResponsePartition { leader_id: 3, ..Default::default() }];
        let (name, partitions) = (Some(name.into()), (&partitions).into());
        let topics = [MetadataResponseTopic { name, partitions, is_internal: true, ..Default::default() }];
        let (topics, cluster_id) = ((&topics).into(), Some("c".into()));
        response(&MetadataResponse { topics, cluster_id, controller_id: 3, ..Default::default() }, version)
    };
    for (settings, name) in [("", "t"), ("prefix = 'a.'\ncache_seconds = 60", "a.t")] {
        let (mut client, mut broker, _) = start(&listener(&format!("read_only = true\n{settings}")));
        for version in 0..=4 {
            let [next, next_answer] = heartbeat();
            client.send(&[asking("t", version), next].concat()).await;
            assert_eq!(broker.receive().await, Some(asking(name, 4)));
            broker.receive().await.unwrap();
            broker.send(&[answering(name, 4), next_answer.clone()].concat()).await;
            assert_eq!(client.receive().await, Some(answering("t", version)));
            assert_eq!(client.receive().await, Some(next_answer));
        }
        // In version 0, an empty list means all topics.
        let all = request(&MetadataRequest { allow_auto_topic_creation: true, ..Default::default() }, 0);
        client.send(&all).await;
        assert_eq!(broker.receive().await, Some(all));
    }
}

#[tokio::test(start_paused = true)]
async fn a_producer_that_stalls_before_compression_holds_up_no_other() {
    let _turn = TURN_WITH_WORKERS.lock().await;
    // The pool has room for one large request.
    let listener = listener("prefix = 'a.'\ncompress = 'lz4'\n[limits]\nbuffer = 102400\nmemory = 512000");
    let ((mut stalled, mut its_broker, _), large) = (start(&listener), produce(1, 1, 60_000));
    stalled.send(&large[..50_000]).await;
    sleep(Duration::from_millis(1)).await;
    // With two topics, the request needs the memory for its prefixes.
    for topics in [1, 2] {
        let (mut client, mut broker, _) = start(&listener);
        client.send(&produce(1, topics, 40_000)).await;
        assert!(broker.receive().await.is_some());
    }
    stalled.send(&large[50_000..]).await;
    assert!(its_broker.receive().await.unwrap().ends_with(&large[100..]));
}

#[tokio::test(start_paused = true)]
async fn tenants_do_not_take_the_memory_of_others() {
    let config = config("prefix = 'a.'\n[[listener]]\nlisten = '127.0.0.1:200'\nprefix = 'b.'");
    let greedy = Listener::detached(&config);
    let other = Listener::new(greedy.shared.clone(), &config, config.listeners[1].clone(), None, &[]);
    let large = produce(1, 2, 500_000);
    // Together, these requests need more than the whole pool.
    let mut stalled = [(); 10].map(|()| start(&greedy));
    for (client, ..) in &mut stalled {
        client.send(&large[..100_000]).await;
    }
    sleep(Duration::from_millis(1)).await;

    let (mut client, mut broker, _) = start(&other);
    client.send(&large).await;
    assert!(broker.receive().await.is_some());

    // None had to be disconnected for that.
    for (client, ..) in &mut stalled {
        client.send(&large[100_000..]).await;
    }
    for (_, broker, _) in &mut stalled {
        assert!(broker.receive().await.is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn compression_does_not_skip_the_rest_of_the_check() {
    let (mut client, mut broker, session) = start(&listener("apis = ['Produce']\ncompress = 'lz4'"));
    let mut invalid = produce(1, 1, 60_000);
    *invalid.last_mut().unwrap() = 1;
    client.send(&invalid).await;
    assert_eq!(broker.receive().await, None);
    assert!(matches!(session.await.unwrap().unwrap_err().failure, Failure::Protocol(Violation::Unreadable(..))));
}

/// Each connection keeps this future, even while it is idle.
#[tokio::test]
async fn a_session_is_small() {
    let size = size_of_val(&serve(listener(""), wrapped(duplex(1).0), [([127, 0, 0, 1], 1).into(); 2], None));
    assert!(size < 16 << 10, "{size}");
}

/// Asks for metadata on a new connection. Returns whether the request reached the broker.
async fn misses_cache(listener: &Arc<Listener>) -> bool {
    let (mut client, mut broker, session) = start(listener);
    client.send(&request(&MetadataRequest::default(), 12)).await;
    let is_miss = broker.receive().await.is_some();
    if is_miss {
        broker.send(&response(&MetadataResponse { throttle_time_ms: 500, ..Default::default() }, 12)).await;
    }
    let answer = client.receive().await.unwrap();
    let (_, metadata) = frame::decode_response::<MetadataRequest>(&answer[PREFIX..], 12).unwrap();
    assert_eq!(metadata.throttle_time_ms, if is_miss { 500 } else { 0 });
    drop(client);
    session.await.unwrap().unwrap();
    is_miss
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_hangs_up_ends_the_cache() {
    let listener = listener("cache_seconds = 60");
    assert!(misses_cache(&listener).await && !misses_cache(&listener).await);
    let (mut client, mut broker, _) = start(&listener);
    client.send(&produce(0, 1, 10)).await;
    broker.receive().await.unwrap();
    drop(broker);
    assert!(client.receive().await.is_none() && misses_cache(&listener).await);
}

/// These streams count as TLS, where a connection's own memory is smaller.
#[tokio::test(start_paused = true)]
async fn the_cache_takes_responses_of_up_to_32_kib() {
    let (name, asked) = ("t".repeat(30_000), request(&MetadataRequest::default(), 12));
    let topics = [MetadataResponseTopic { name: Some(name.as_str().into()), ..Default::default() }];
    let answer = response(&MetadataResponse { topics: (&topics).into(), ..Default::default() }, 12);
    let (mut client, mut broker, _) = start(&listener("cache_seconds = 60"));
    client.send(&asked).await;
    broker.receive().await.unwrap();
    broker.send(&answer).await;
    assert!(client.receive().await.as_ref() == Some(&answer));
    client.send(&asked).await;
    assert!(client.receive().await == Some(answer) && broker.receive().await.is_none());
}

#[tokio::test(start_paused = true)]
async fn an_error_after_many_records_ends_the_cache() {
    let (listener, records) = (listener("cache_seconds = 60"), vec![7; 300_000]);
    let (mut client, mut broker, _) = start(&listener);
    assert!(misses_cache(&listener).await);
    for version in [11, 17] {
        for (error_code, is_sign) in [(ErrorCode::OFFSET_OUT_OF_RANGE, false), (ErrorCode::FENCED_LEADER_EPOCH, true)] {
            let full = PartitionData { records: Some(records[..].into()), ..Default::default() };
            let partitions = [full, PartitionData { error_code, ..Default::default() }, full];
            let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
            let answer = response(&FetchResponse { responses: (&topics).into(), ..Default::default() }, version);
            client.send(&request(&FetchRequest::default(), version)).await;
            broker.receive().await.unwrap();
            broker.send(&answer).await;
            assert!(client.receive().await == Some(answer));
            assert_eq!(misses_cache(&listener).await, is_sign);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_never_answers_ends_the_cache() {
    let listener = listener("cache_seconds = 600");
    assert!(misses_cache(&listener).await && !misses_cache(&listener).await);
    let (mut client, _broker, session) = start(&listener);
    client.send(&produce(1, 1, 10)).await;
    drop(client);
    session.await.unwrap().unwrap();
    assert!(misses_cache(&listener).await);
}

#[tokio::test(start_paused = true)]
async fn a_cached_answer_is_no_older_than_the_responses_before_it() {
    let (listener, metadata) = (listener("cache_seconds = 60"), request(&MetadataRequest::default(), 12));
    let create = [request(&CreateTopicsRequest::default(), 7), response(&CreateTopicsResponse::default(), 7)];
    assert!(misses_cache(&listener).await);
    for ([asked, answer], is_change) in [(heartbeat(), false), (create, true)] {
        let (mut client, mut broker, _) = start(&listener);
        client.send(&[asked, metadata.clone()].concat()).await;
        broker.receive().await.unwrap();
        broker.send(&answer).await;
        assert_eq!(client.receive().await, Some(answer));
        assert_eq!((broker.receive().await.is_some(), client.receive().await.is_some()), (is_change, !is_change));
    }
}

#[tokio::test(start_paused = true)]
async fn a_full_pipeline_does_not_wait_forever_for_a_silent_broker() {
    let (mut client, _broker, session) = start(&listener(""));
    client.send(&produce(1, 1, 10).repeat(2 * state::IN_FLIGHT)).await;
    drop(client);
    let error = timeout(Duration::from_secs(3600), session).await.unwrap().unwrap().unwrap_err();
    assert!(matches!(error.failure, Failure::Stalled(Side::Cluster)));
}

/// The number of frames that arrive before the peer pauses.
async fn count_frames(peer: &mut Peer) -> usize {
    let mut count = 0;
    while peer.receive().await.is_some() {
        count += 1;
    }
    count
}

/// librdkafka sends one request for each partition without waiting.
#[tokio::test(start_paused = true)]
async fn a_pipeline_holds_256_requests() {
    for settings in ["", "prefix = 'a.'"] {
        let (mut client, mut broker, _session) = start(&listener(settings));
        client.send(&produce(1, 1, 10).repeat(300)).await;
        assert_eq!(count_frames(&mut broker).await, 256);
        broker.send(&response(&ProduceResponse::default(), 9).repeat(10)).await;
        assert_eq!(count_frames(&mut client).await, 10);
        assert_eq!(count_frames(&mut broker).await, 10);
    }
}

#[tokio::test(start_paused = true)]
async fn the_last_slot_of_a_pipeline_is_enough_to_look_up_a_topic_id() {
    let api_of = |frame: Vec<u8>| RequestHeaderView::preamble(&frame[PREFIX..]).unwrap().api_key;
    let (mut client, mut broker, _session) = start(&listener("prefix = 'a.'"));
    client.send(&produce(1, 1, 10).repeat(state::IN_FLIGHT - 1)).await;
    assert_eq!(count_frames(&mut broker).await, state::IN_FLIGHT - 1);
    let topics = [FetchTopic { topic_id: Uuid([7; 16]), ..Default::default() }];
    client
        .send(&request_with_id(8, request(&FetchRequest { topics: (&topics).into(), ..Default::default() }, 17)))
        .await;
    assert_eq!(broker.receive().await.map(api_of), Some(ApiKey::METADATA));
    broker.send(&response_with_id(8, response(&MetadataResponse::default(), 12))).await;
    assert_eq!(broker.receive().await.map(api_of), Some(ApiKey::FETCH));
}

#[tokio::test(start_paused = true)]
async fn only_a_few_requests_of_a_pipeline_keep_their_bodies_for_the_cache() {
    let asking = |index: usize| {
        let name = index.to_string();
        request(&MetadataRequest::new(&[MetadataRequestTopic::by_name(name.as_str())]), 12)
    };
    let requests: Vec<_> = (0..100).flat_map(asking).collect();
    let (mut client, mut broker, _session) = start(&listener("cache_seconds = 600"));
    client.send(&requests).await;
    assert_eq!(count_frames(&mut broker).await, 100);
    broker.send(&response(&MetadataResponse::default(), 12).repeat(100)).await;
    assert_eq!(count_frames(&mut client).await, 100);
    client.send(&requests).await;
    assert_eq!(count_frames(&mut client).await, route::MAX_MISSES_IN_FLIGHT);
}

#[tokio::test(start_paused = true)]
async fn the_answer_to_a_one_way_request_is_dropped_at_any_size() {
    let (records, [asked, answer]) = (request_with_id(8, produce(0, 1, 10)), heartbeat());
    for settings in ["", "prefix = 'a.'"] {
        let (mut client, mut broker, _session) = start(&listener(settings));
        // The last one exceeds `limits.buffer`.
        for len in [0, 100, 100_000, 5 << 20] {
            client.send(&[records.clone(), asked.clone()].concat()).await;
            assert_eq!(count_frames(&mut broker).await, 2);
            let unwanted = [&(4 + len as i32).to_be_bytes()[..], &8_i32.to_be_bytes(), &vec![0; len]].concat();
            broker.send(&[unwanted, answer.clone()].concat()).await;
            assert_eq!(client.receive().await.as_ref(), Some(&answer));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_in_flight_gets_the_response_although_a_one_way_request_has_its_id() {
    let ((mut client, mut broker, _session), [asked, answer]) = (start(&listener("")), heartbeat());
    client.send(&[produce(0, 1, 10), asked].concat()).await;
    assert_eq!(count_frames(&mut broker).await, 2);
    broker.send(&answer).await;
    assert_eq!(client.receive().await, Some(answer));
}

#[tokio::test(start_paused = true)]
async fn an_unknown_correlation_id_is_fatal_without_a_one_way_request() {
    let (mut client, mut broker, session) = start(&listener(""));
    client.send(&produce(1, 1, 10)).await;
    broker.receive().await.unwrap();
    broker.send(&response_with_id(8, response(&ProduceResponse::default(), 9))).await;
    assert_eq!(client.receive().await, None);
    assert!(session.is_finished());
    let error = session.await.unwrap().unwrap_err();
    assert!(matches!(error.failure, Failure::Correlation(CorrelationError::UnknownCorrelationId(8))), "{error:?}");
}

/// The seconds after which a frame starts to arrive.
async fn seconds_until_frame(peer: &mut Peer, since: Instant) -> u64 {
    while peer.receive().await.is_none() {
        assert!(since.elapsed().as_secs() < 10_000);
        sleep(Duration::from_millis(1)).await;
    }
    since.elapsed().as_secs()
}

#[tokio::test(start_paused = true)]
async fn a_quota_announces_its_pause_and_enforces_it() {
    let (mut client, mut broker, _) = start(&listener("bytes_per_second = 1000"));
    let since = Instant::now();
    client.send(&produce(1, 1, 9000)).await;
    broker.receive().await.unwrap();
    broker.send(&response(&ProduceResponse::default(), 9)).await;
    let answer = client.receive().await.unwrap();
    let (_, answer) = frame::decode_response::<ProduceRequest>(&answer[PREFIX..], 9).unwrap();
    // The first 1000 bytes pass at once, and each further one takes a millisecond.
    assert!((8000..8100).contains(&answer.throttle_time_ms), "{}", answer.throttle_time_ms);
    client.send(&request(&HeartbeatRequest::default(), 4)).await;
    assert_eq!(seconds_until_frame(&mut broker, since).await, 8);
}

#[tokio::test(start_paused = true)]
async fn a_quota_does_not_make_an_idle_share_fetch_look_like_dropped_records() {
    let acknowledged = share_fetch::PartitionData::default();
    let fetched = share_fetch::PartitionData { records: Some([7; 10][..].into()), ..Default::default() };
    let partitions = [acknowledged, fetched];
    let [only_acknowledged, with_records] = [&partitions[..1], &partitions]
        .map(|partitions| [ShareFetchableTopicResponse { partitions: partitions.into(), ..Default::default() }]);
    for version in 0..=2 {
        // The broker's own throttle time has to reach the client.
        for (topics, from_broker, expected) in [
            (&[][..], 0, 0..1),
            (&[], 5, 5..6),
            (&only_acknowledged, 0, 0..1),
            (&only_acknowledged, 5, 5..6),
            (&with_records, 0, 8000..8200),
        ] {
            let listener = listener("bytes_per_second = 1000");
            let (mut client, mut broker, _) = start(&listener);
            let since = Instant::now();
            let fetch = request(&ShareFetchRequest { max_records: 0, ..Default::default() }, version);
            client.send(&fetch).await;
            broker.receive().await.unwrap();

            let (mut other, mut others_broker, _) = start(&listener);
            let records = vec![7; 9000];
            let partitions = [PartitionData { records: Some(records[..].into()), ..Default::default() }];
            let busy = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
            other.send(&request(&FetchRequest::default(), 17)).await;
            others_broker.receive().await.unwrap();
            others_broker.send(&response(&FetchResponse { responses: (&busy).into(), ..Default::default() }, 17)).await;
            other.receive().await.unwrap();

            let answer =
                ShareFetchResponse { throttle_time_ms: from_broker, responses: topics.into(), ..Default::default() };
            broker.send(&response(&answer, version)).await;
            let answer = client.receive().await.unwrap();
            let (_, answer) = frame::decode_response::<ShareFetchRequest>(&answer[PREFIX..], version).unwrap();
            assert!(expected.contains(&answer.throttle_time_ms), "{} is not in {expected:?}", answer.throttle_time_ms);
            client.send(&fetch).await;
            assert_eq!(seconds_until_frame(&mut broker, since).await, 8);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_quota_announces_its_pause_in_a_share_fetch_response_that_streams() {
    let (mut client, mut broker, _) = start(&listener("bytes_per_second = 10000"));
    let records = vec![7; 1_000_000];
    let partitions = [share_fetch::PartitionData { records: Some(records[..].into()), ..Default::default() }];
    let topics = [ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    client.send(&request(&ShareFetchRequest::default(), 2)).await;
    broker.receive().await.unwrap();
    let answer = response(&ShareFetchResponse { responses: (&topics).into(), ..Default::default() }, 2);
    let ((), answer) = tokio::join!(broker.send(&answer), client.receive());
    let answer = answer.unwrap();
    let (_, answer) = frame::decode_response::<ShareFetchRequest>(&answer[PREFIX..], 2).unwrap();
    assert!((99_000..99_100).contains(&answer.throttle_time_ms), "{}", answer.throttle_time_ms);
}

#[tokio::test(start_paused = true)]
async fn a_quota_delays_one_way_requests_however_long_it_takes() {
    // Each needs memory of the pool, and 1,000 seconds of the quota.
    let (listener, records) = (listener("prefix = 'a.'\nbytes_per_second = 100"), produce(0, 2, 50_000));
    let since = Instant::now();
    for turn in 0..4 {
        let (mut client, mut broker, _) = start(&listener);
        client.send(&records).await;
        drop(client);
        let seconds = seconds_until_frame(&mut broker, since).await;
        assert!(seconds.abs_diff(1000 * turn) < 5, "{seconds}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_quota_counts_all_of_a_large_response() {
    let (listener, records) = (listener("bytes_per_second = 1000"), vec![7; 100_000]);
    let partitions = [PartitionData { records: Some(records[..].into()), ..Default::default() }];
    let topics = [FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let since = Instant::now();
    for expected in [0, 99] {
        let (mut client, mut broker, _) = start(&listener);
        client.send(&request(&FetchRequest::default(), 17)).await;
        assert_eq!(seconds_until_frame(&mut broker, since).await, expected);
        broker.send(&response(&FetchResponse { responses: (&topics).into(), ..Default::default() }, 17)).await;
        let answer = client.receive().await.unwrap();
        let (_, answer) = frame::decode_response::<FetchRequest>(&answer[PREFIX..], 17).unwrap();
        assert!((99_000..101_000).contains(&answer.throttle_time_ms), "{}", answer.throttle_time_ms);
    }
}

#[tokio::test(start_paused = true)]
async fn a_quota_does_not_count_bytes_that_were_only_announced() {
    let listener = listener("bytes_per_second = 10000");
    let (mut stranger, _its_broker, session) = start(&listener);
    stranger.send(&produce(1, 1, 900_000)[..5000]).await;
    drop(stranger);
    session.await.unwrap().unwrap_err();
    let ((mut client, mut broker, _), since) = (start(&listener), Instant::now());
    client.send(&produce(0, 1, 10).repeat(2)).await;
    for _ in 0..2 {
        assert_eq!(seconds_until_frame(&mut broker, since).await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_ends_the_wait_for_a_quota() {
    let (listener, records) = (listener("bytes_per_second = 100"), produce(0, 1, 50_000));
    let [mut first, mut second] = [(); 2].map(|()| start(&listener));
    for ((client, broker, _), passes) in [(&mut first, true), (&mut second, false)] {
        client.send(&records).await;
        assert_eq!(broker.receive().await.is_some(), passes);
    }
    listener.shared.process.stop.send_replace(true);
    assert_eq!(second.1.receive().await, Some(records));
}

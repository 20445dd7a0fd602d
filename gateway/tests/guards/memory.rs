//! Messages with very many small elements take no more memory than the pool gives them.

use crate::guards::{READ_ONLY, SMALL_POOL, TENANT};
use crate::support::{Broker, FixedTimer, Gateway, PATIENCE, content_of, framed, poll, require_unless_stalled};
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use kafka_view::messages::delete_groups::DeleteGroupsRequest;
use kafka_view::messages::fetch::{FetchRequest, FetchTopic};
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
use kafka_view::{ApiKey, Encode, Request, UncheckedPartitions, Uuid, frame};
use std::io::Write;
use std::time::Duration;

/// If a client pauses for this long within a request, the gateway forwards the request uncompressed.
const COMPRESSION_PATIENCE: Duration = Duration::from_secs(1);

/// Checks the peak memory for an exchange of about 2 MB: at most four times its size.
fn assert_bounded<T>(broker: &Broker, settings: &str, exchange: impl FnOnce(&Gateway) -> T) -> T {
    let gateway = Gateway::start(&broker.address, settings);
    gateway.wait_for("the node has a new address");
    let before = gateway.peak_data_memory();
    let result = exchange(&gateway);
    let growth = gateway.peak_data_memory().saturating_sub(before);
    assert!(growth < 8000, "{growth} KB");
    result
}

/// Sends a Produce request of version 9, and waits for its response. Returns whether a pause may have prevented its compression.
fn produce(gateway: &Gateway, request: &impl Request) -> bool {
    let bytes = framed(&content_of(request, 9));
    let mut client = gateway.client();
    let patience = FixedTimer::start(COMPRESSION_PATIENCE);
    client.stream.write_all(&bytes).unwrap();
    let may_have_paused = patience.may_have_expired();
    frame::decode_response::<ProduceRequest>(&client.receive(), 9).unwrap();
    may_have_paused
}

/// A batch with one value of `len` equal bytes.
pub fn batch(len: usize) -> Vec<u8> {
    let mut memory = vec![0; len + 100];
    let mut builder = RecordBatchBuilder::new(&mut memory, BatchSettings::default()).unwrap();
    builder.push(&NewRecord { value: Some(&vec![b'x'; len]), ..Default::default() }).unwrap();
    builder.finish().unwrap().as_bytes().to_vec()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn compressing_many_topics() {
    let batch = batch(500);
    let partitions = [PartitionProduceData { records: Some(batch[..].into()), ..Default::default() }];
    let mut topics = vec![TopicProduceData::default(); 690_000];
    topics[0].partition_data = (&partitions).into();
    let request = ProduceRequest { acks: 1, topic_data: topics.as_slice().into(), ..Default::default() };
    let request = UncheckedPartitions(&request);
    poll(PATIENCE, || {
        let broker = Broker::start();
        let may_have_paused = assert_bounded(&broker, "compress = \"lz4\"", |gateway| produce(gateway, &request));
        let saved_len = content_of(&request, 9).len() - broker.requests_to(ApiKey::PRODUCE)[0].len();
        require_unless_stalled(saved_len > 400, may_have_paused, "nothing is compressed")
    });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn looking_up_many_topic_ids() {
    let topic = |id: u128| FetchTopic { topic_id: Uuid(id.to_be_bytes()), ..Default::default() };
    let topics: Vec<_> = (1..115_000).map(topic).collect();
    let request = FetchRequest { topics: topics.as_slice().into(), ..Default::default() };
    assert_bounded(&Broker::start(), TENANT, |gateway| gateway.client().call(&request, 17, |_| ()));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn narrowing_many_api_versions() {
    let (broker, apis, mut body) = (Broker::start(), vec![ApiVersion::default(); 340_000], Vec::new());
    ApiVersionsResponse { api_keys: apis.as_slice().into(), ..Default::default() }.append_to(0, &mut body).unwrap();
    broker.state().next_body = Some(body);
    assert_bounded(&broker, "", |gateway| gateway.client().call(&ApiVersionsRequest::default(), 0, |_| ()));
}

fn assert_refuses_groups(gateway: &Gateway, count: usize) {
    let names: Vec<_> = (0..count).map(|index| format!("{index:x}")).collect();
    let groups: Vec<_> = names.iter().map(|name| name.as_str().into()).collect();
    let request = DeleteGroupsRequest { groups_names: groups.as_slice().into(), ..Default::default() };
    gateway.client().call(&request, 2, |response| {
        assert!(response.results.iter().map(|result| result.group_id).eq(groups.iter().copied()));
    });
}

#[test]
fn a_refusal_takes_only_its_own_size_from_the_pool() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, &format!("{READ_ONLY}\n{SMALL_POOL}"));
    for count in [1000, 5000, 13_500] {
        assert_refuses_groups(&gateway, count);
    }
    for (count, acks, survives) in [(1900, 1, true), (3000, 0, false), (3000, 1, false)] {
        let partitions = vec![PartitionProduceData::default(); count];
        let topics = [TopicProduceData { partition_data: partitions.as_slice().into(), ..Default::default() }];
        let request = ProduceRequest { acks, topic_data: (&topics).into(), ..Default::default() };
        let request = UncheckedPartitions(&request);
        assert_eq!(gateway.client().survives(&content_of(&request, 9)), survives, "{count}");
    }
    gateway.wait_for("exceeds the listener's memory: raise limits.memory");
}

#[test]
fn a_short_refusal_does_not_wait_for_the_pool() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, &format!("{READ_ONLY}\n{SMALL_POOL}"));
    let (mut stalled, mut request) = (gateway.client(), content_of(&MetadataRequest::default(), 12));
    assert!(stalled.survives(&request));
    request.resize(60_000, 0);
    let frame = framed(&request);
    stalled.stream.write_all(&frame[..50_000]).unwrap();
    assert_refuses_groups(&gateway, 1000);
    stalled.stream.write_all(&frame[50_000..]).unwrap();
    stalled.receive();
}

/// libzstd allocates outside the pool, but only for two large requests at a time.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn compressing_with_zstd_for_many_clients() {
    const CLIENTS: usize = 24;
    let batch = batch(2_000_000);
    poll(PATIENCE, || {
        let broker = Broker::start();
        let gateway = Gateway::start(&broker.address, "compress = \"zstd\"");
        gateway.wait_for("the node has a new address");
        let before = gateway.peak_data_memory();
        let send = || {
            let partitions = [PartitionProduceData { records: Some(batch[..].into()), ..Default::default() }];
            let topics =
                [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
            let request = ProduceRequest { acks: 1, topic_data: (&topics).into(), ..Default::default() };
            produce(&gateway, &request)
        };
        let may_have_paused = std::thread::scope(|scope| {
            let clients = [(); CLIENTS].map(|()| scope.spawn(send));
            clients.map(|client| client.join().unwrap()).contains(&true)
        });
        // The default of `limits.memory`.
        let growth = gateway.peak_data_memory().saturating_sub(before);
        assert!(growth < 24 << 10, "{growth} KB");
        // The pool has room for two at once. The others do not wait for it.
        let is_any_compressed = broker.requests_to(ApiKey::PRODUCE).iter().any(|request| request.len() < 1000);
        require_unless_stalled(is_any_compressed, may_have_paused, "nothing is compressed")
    });
}

#[test]
fn a_full_pool_still_compresses_what_shrinks_well() {
    let (broker, batch) = (Broker::start(), batch(65_000));
    let gateway = Gateway::start(&broker.address, &format!("{TENANT}\ncompress = \"lz4\"\n{SMALL_POOL}"));
    let partitions = [PartitionProduceData { records: Some(batch[..].into()), ..Default::default() }];
    let topics = [TopicProduceData { name: "t".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let request = ProduceRequest { acks: 1, topic_data: (&topics).into(), ..Default::default() };
    poll(PATIENCE, || {
        let may_have_paused = produce(&gateway, &request);
        let forwarded = broker.requests_to(ApiKey::PRODUCE).pop().unwrap();
        require_unless_stalled(forwarded.len() < 1000, may_have_paused, "nothing is compressed")
    });
}

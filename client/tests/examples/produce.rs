use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::init_producer_id::InitProducerIdResponse;
use kafka_view::messages::metadata::{
    MetadataRequestView, MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_view::messages::produce::{
    PartitionProduceResponse, ProduceRequestView, ProduceResponse, TopicProduceResponse,
};
use kafka_view::{ApiKey, Decode, ErrorCode};
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

#[path = "../../examples/produce.rs"]
#[allow(dead_code, reason = "its `main` reads arguments")]
mod example;

/// Only a test that hangs takes this long, even on a busy machine.
const PATIENCE_MS: u32 = 120_000;

/// Answers one request of a connection. Returns the values of the records in it.
fn answer(socket: &mut TcpStream, port: u16) -> Option<Vec<String>> {
    let mut length = [0; PREFIX];
    socket.read_exact(&mut length).ok()?;
    let mut request = vec![0; frame::length(&length, FrameKind::Request, 2 << 20).unwrap()];
    socket.read_exact(&mut request).unwrap();
    let (header, body) = RequestHeaderView::split(&request).unwrap();
    let (version, id) = (header.request_api_version, header.correlation_id);
    let (mut out, mut values) = (Vec::new(), Vec::new());
    match header.request_api_key {
        ApiKey::API_VERSIONS => {
            let api = |api_key, max_version| ApiVersion { api_key, max_version, ..Default::default() };
            let apis = [api(ApiKey::METADATA, 12), api(ApiKey::INIT_PRODUCER_ID, 4), api(ApiKey::PRODUCE, 99)];
            let response = ApiVersionsResponse { api_keys: (&apis).into(), ..Default::default() };
            frame::append_response(&response, version, id, &mut out).unwrap();
        }
        ApiKey::INIT_PRODUCER_ID => {
            let response = InitProducerIdResponse { producer_id: 7, ..Default::default() };
            frame::append_response(&response, version, id, &mut out).unwrap();
        }
        ApiKey::METADATA => {
            let asked = MetadataRequestView::decode(body, version).unwrap();
            let name = asked.topics.unwrap().iter().next().unwrap().name;
            let brokers = [MetadataResponseBroker {
                node_id: 4,
                host: "127.0.0.1".into(),
                port: port.into(),
                ..Default::default()
            }];
            let leader = |partition_index, leader_id| MetadataResponsePartition {
                partition_index,
                leader_id,
                ..Default::default()
            };
            let leaders = [leader(1, -1), leader(0, 4)];
            let topic = MetadataResponseTopic { name, ..Default::default() };
            let topics = [match name.is_some_and(|name| name == "secret") {
                true => MetadataResponseTopic { error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED, ..topic },
                false => MetadataResponseTopic { partitions: (&leaders).into(), ..topic },
            }];
            let response =
                MetadataResponse { brokers: (&brokers).into(), topics: (&topics).into(), ..Default::default() };
            frame::append_response(&response, version, id, &mut out).unwrap();
        }
        _ => {
            let request = ProduceRequestView::decode(body, version).unwrap();
            let partition = request.topic_data.iter().next().unwrap().partition_data.iter().next().unwrap();
            for batch in partition.records.unwrap().batches() {
                let batch = batch.unwrap();
                batch.verify_crc().unwrap();
                let records = batch.records().unwrap().map(|record| record.unwrap().value.unwrap().to_vec());
                values.extend(records.map(|value| String::from_utf8(value).unwrap()));
            }
            let accepted = PartitionProduceResponse { index: partition.index, base_offset: 42, ..Default::default() };
            // These make the response larger than the producer's window.
            let record_errors = vec![Default::default(); 10_000];
            let refused = PartitionProduceResponse {
                error_code: ErrorCode::INVALID_RECORD,
                error_message: Some("no key".into()),
                record_errors: record_errors.as_slice().into(),
                ..accepted
            };
            let results = [if values == ["invalid"] { refused } else { accepted }];
            let topics = [TopicProduceResponse {
                name: "orders".into(),
                partition_responses: (&results).into(),
                ..Default::default()
            }];
            let response = ProduceResponse { responses: (&topics).into(), ..Default::default() };
            frame::append_response(&response, version, id, &mut out).unwrap();
        }
    }
    socket.write_all(&out).unwrap();
    Some(values)
}

/// The example sends records to a broker, and says what is wrong.
#[test]
fn the_produce_example_sends_records() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (received, all) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        for socket in listener.incoming() {
            let (mut socket, received) = (socket.unwrap(), received.clone());
            std::thread::spawn(move || {
                while let Some(values) = answer(&mut socket, address.port()) {
                    if !values.is_empty() {
                        received.send(values).unwrap();
                    }
                }
            });
        }
    });
    let produce = |topic, values: &[&str]| {
        let values: Vec<_> = values.iter().map(|value| (*value).to_owned()).collect();
        example::produce(&address.to_string(), topic, &values, PATIENCE_MS).map_err(|error| error.to_string())
    };
    assert_eq!(produce("orders", &["first", "second"]), Ok(42));
    assert_eq!(all.recv().unwrap(), ["first", "second"]);
    assert_eq!(produce("orders", &["x".repeat(10_000).as_str(); 104]), Ok(42));
    // The first request is small, until the link has shown what it carries.
    assert!(all.iter().flatten().take(104).all(|value| value.len() == 10_000));
    assert!(produce("secret", &["lost"]).unwrap_err().ends_with("Metadata failed with TOPIC_AUTHORIZATION_FAILED"));
    let refusal = if kafka_view::IS_MICROCONTROLLER { "INVALID_RECORD" } else { "INVALID_RECORD no key" };
    assert!(produce("orders", &["invalid"]).unwrap_err().ends_with(refusal));
    assert_eq!(all.recv().unwrap(), ["invalid"]);
}

//! What a spool takes from clients, and what it refuses.

use super::records::{PLAIN, Record, batch, large, record, records, varied, words};
use super::site::{READINGS, Site};
use crate::relay::topics_with;
use crate::support::{NONE, read_frame};
use kafka_view::compression::Codec;
use kafka_view::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use kafka_view::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::produce::*;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ErrorCode, Uuid};
use test_support::rng::Rng;

const TOO_LARGE: ErrorCode = ErrorCode::MESSAGE_TOO_LARGE;

#[test]
fn records_of_each_codec_arrive_unchanged() {
    let site = Site::online(READINGS, &[]);
    for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        assert_eq!(site.produce("readings", 1, &batch(&varied(), PLAIN, codec)), NONE, "{codec:?}");
    }
    assert_eq!(site.forward("readings", 20), vec![varied(); 5].concat());
}

#[test]
fn it_refuses_what_the_topic_would() {
    let site = Site::online(READINGS, &[("cleanup.policy", "delete,compact"), ("max.message.bytes", "1000")]);
    let largest = large("largest", 927);
    assert_eq!(batch(std::slice::from_ref(&largest), PLAIN, Codec::None).len(), 1000);
    for (record, error) in [
        (largest, NONE),
        (large("larger", 928), TOO_LARGE),
        (Record { timestamp: -2, ..record("negative") }, ErrorCode::INVALID_TIMESTAMP),
        (Record { key: None, ..record("keyless") }, ErrorCode::INVALID_RECORD),
    ] {
        // A batch is refused whole.
        let both = [self::record("+"), record];
        assert_eq!(site.send("readings", PLAIN, &both), error, "{}", words(&both));
    }

    let mut bytes = batch(&[record("last")], PLAIN, Codec::None);
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!([-1, 3, 2].map(|partition| site.produce("readings", partition, &bytes)), [unknown, unknown, NONE]);
    assert_eq!(site.produce("readings", 0, &bytes.repeat(2)), ErrorCode::INVALID_RECORD);
    *bytes.last_mut().unwrap() ^= 1;
    assert_eq!(site.produce("readings", 0, &bytes), ErrorCode::CORRUPT_MESSAGE);
    assert_eq!(words(&site.forward("readings", 3)), "+ largest last");
}

#[test]
fn records_and_batches_have_limits_of_size() {
    let site = Site::online(&format!("{READINGS}\n[limits]\nbuffer = '2MiB'"), &[("max.message.bytes", "10000000")]);
    for (word, count, len, codec, error) in [
        ("record", 1, 1119 << 10, Codec::None, NONE),
        ("above-1120-KiB", 1, 1120 << 10, Codec::None, TOO_LARGE),
        ("buffer", 2, 1023 << 10, Codec::None, NONE),
        ("above-the-buffer", 2, 1 << 20, Codec::None, TOO_LARGE),
        ("plain", 3, 1 << 20, Codec::Zstd, NONE),
        ("above-8-MiB", 8, 1 << 20, Codec::Zstd, TOO_LARGE),
    ] {
        assert_eq!(site.produce("readings", 0, &batch(&vec![large(word, len); count], PLAIN, codec)), error, "{word}");
    }
    assert_eq!(words(&site.forward("readings", 6)), "record buffer buffer plain plain plain");
}

#[test]
fn a_record_that_fits_the_topic_only_when_compressed_is_forwarded_compressed() {
    // It shrinks to three quarters.
    let value = Rng::new(1).bytes(1_100_000).iter().map(|byte| char::from(b'0' + byte % 64)).collect();
    let sent = [Record { value: Some(value), ..record("") }];
    for setting in ["compress = 'zstd'", ""] {
        let site = Site::online(&format!("{READINGS}\n{setting}"), &[]);
        assert_eq!(site.produce("readings", 0, &batch(&sent, PLAIN, Codec::Zstd)), NONE);
        assert!(site.forward("readings", 1) == sent);
        assert_eq!(site.cluster.state().codecs["readings"], Codec::Zstd);
    }
}

#[test]
fn it_refuses_other_topics_and_all_but_producing() {
    let site = Site::offline(READINGS);
    assert_eq!(site.metadata("other"), Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
    assert_eq!(site.send("other", PLAIN, &records("a")), ErrorCode::TOPIC_AUTHORIZATION_FAILED);

    let mut client = site.gateway.client();
    let partitions = [FetchPartition::default()];
    let topics = [FetchTopic { topic: "readings".into(), partitions: (&partitions).into(), ..Default::default() }];
    let error = client.call(&FetchRequest { topics: (&topics).into(), ..Default::default() }, 12, |response| {
        response.responses.iter().next().unwrap().partitions.iter().next().unwrap().error_code
    });
    assert_eq!(error, ErrorCode::TOPIC_AUTHORIZATION_FAILED);

    let request = ProduceRequest { transactional_id: Some("t".into()), acks: -1, ..Default::default() };
    let errors = [
        client.call(&InitProducerIdRequest::transactional("t"), 4, |response| response.error_code),
        site.produce_with(request, "readings", 0, &batch(&records("a"), (1, 0, 0), Codec::None)).0,
    ];
    assert_eq!(errors, [ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED; 2]);

    let topics = [CreatableTopic { name: "other".into(), ..Default::default() }];
    let request = CreateTopicsRequest { topics: (&topics).into(), ..Default::default() };
    let errors = [
        client.call(&HeartbeatRequest::default(), 4, |response| response.error_code),
        client.call(&request, 7, |response| response.topics.iter().next().unwrap().error_code),
    ];
    assert_eq!(errors, [ErrorCode::CLUSTER_AUTHORIZATION_FAILED; 2]);

    let request = SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() };
    assert_eq!(site.gateway.client().call(&request, 1, |it| it.error_code), ErrorCode::UNSUPPORTED_SASL_MECHANISM);
    site.store("readings", "only");
    assert_eq!(words(&site.forward("readings", 1)), "only");
}

#[test]
fn pipelined_requests_keep_their_order_with_any_acks_and_version() {
    let site = Site::offline(READINGS);
    let mut client = site.gateway.client();
    let mut send = |index, value: &str, acks, version| {
        let bytes = batch(&records(value), PLAIN, Codec::None);
        let partitions = [PartitionProduceData { index, records: Some(bytes[..].into()), ..Default::default() }];
        let topics = topics_with([("readings", Uuid::default())], &partitions);
        client.send(&ProduceRequest { acks, topic_data: (&topics).into(), ..Default::default() }, version)
    };
    let mut expected = Vec::new();
    for version in 3..=12 {
        let acks = version % 3 - 1;
        let id = send(0, &version.to_string(), acks, version);
        expected.extend((acks != 0).then_some(id));
    }
    // Without a response, only the end of the connection can report an error.
    send(2, "unknown-partition", 0, 12);
    let responses = std::iter::from_fn(|| read_frame(&mut client.stream));
    let ids: Vec<_> = responses.map(|response| i32::from_be_bytes(*response.first_chunk().unwrap())).collect();
    assert_eq!(ids, expected);
    assert_eq!(words(&site.forward("readings", 10)), "3 4 5 6 7 8 9 10 11 12");
}

#[test]
fn the_listeners_settings_apply() {
    let settings = "prefix = 'plant.'\napis = ['Metadata', 'Produce']\ncompress = 'zstd'\nbytes_per_second = 1000";
    let site = Site::online(&format!("{READINGS}\n{settings}"), &[]);
    let error = site.gateway.client().call(&InitProducerIdRequest::idempotent(), 4, |response| response.error_code);
    assert_eq!(error, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    assert_eq!(site.metadata("plant.readings"), Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED));

    let (sent, request) = ([large("a", 600_000)], ProduceRequest { acks: 1, ..Default::default() });
    let (error, pause) = site.produce_with(request, "readings", 0, &batch(&sent, PLAIN, Codec::None));
    assert!(error == NONE && (1..600_000).contains(&pause), "{error} {pause}");
    assert_eq!(site.forward("plant.readings", 1), sent);
    assert_eq!(site.cluster.state().codecs["plant.readings"], Codec::Zstd);
    assert!(site.path("plant.readings/outbox").is_file());
}

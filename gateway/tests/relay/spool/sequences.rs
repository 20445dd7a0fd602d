//! The records of idempotent producers arrive once and in order.

use super::cluster::Cluster;
use super::records::{Record, large, record, records, words};
use super::site::{GAP, READINGS, RETRY_TIMEOUT, Site};
use crate::support::{FixedTimer, NONE, Scratch, eventually};
use kafka_view::ErrorCode;
use kafka_view::messages::init_producer_id::InitProducerIdRequest;
use kafka_view::messages::metadata::*;

#[test]
fn it_starts_without_a_link_and_recognizes_retries_after_a_crash() {
    let mut site = Site::offline(READINGS);
    assert_eq!(site.partitions("readings"), 2);
    site.gateway.client().call(&crate::relay::all_topics(), 12, |response| {
        let brokers: Vec<_> = response.brokers.iter().map(|it| (it.node_id, it.host.to_string(), it.port)).collect();
        assert_eq!(brokers, [(1, "127.0.0.1".into(), site.gateway.port.into())]);
        let leaders = |topic: MetadataResponseTopicView<'_>| topic.partitions.iter().map(|it| it.leader_id).collect();
        let topics: Vec<(_, Vec<_>)> = response.topics.iter().map(|topic| (topic.name, leaders(topic))).collect();
        assert_eq!(topics, [(Some("readings".into()), vec![1, 1])]);
    });
    let new_id = |site: &Site| site.gateway.client().call(&InitProducerIdRequest::idempotent(), 4, |it| it.producer_id);
    let id = new_id(&site);
    let batches = [(0, "a b"), (2, "c"), (3, "d e f"), (6, "g"), (7, "h"), (8, "i j")];
    for (sequence, values) in batches {
        assert_eq!([(); 2].map(|()| site.send("readings", (id, 0, sequence), &records(values))), [NONE; 2]);
    }

    site.gateway.restart();
    let retries = batches.map(|(sequence, values)| site.send("readings", (id, 0, sequence), &records(values)));
    assert_eq!(retries, [GAP, NONE, NONE, NONE, NONE, NONE]);
    // The same numbers are new for another producer, and for another partition.
    assert_eq!(site.send("readings", (new_id(&site), 0, 8), &records("k l")), NONE);
    assert_eq!(site.send("readings", (id, 0, 7), &[Record { partition: 1, ..record("m") }]), NONE);
    assert_eq!(words(&site.drain("readings", 13)), "a b c d e f g h i j k l m");

    // It also remembers batches that have left.
    site.gateway.restart();
    assert_eq!(site.send("readings", (id, 0, 8), &records("i j")), NONE);
    assert_eq!(site.send("readings", (id, 0, 10), &records("n")), NONE);
    assert_eq!(words(&site.forward("readings", 14)), "a b c d e f g h i j k l n m");
}

#[test]
fn gaps_and_old_epochs_are_refused() {
    let site = Site::offline(READINGS);
    for (stamp, record, error) in [
        ((1, 0, 0), record("a"), NONE),
        ((1, 0, 2), record("gap"), GAP),
        ((1, 0, 1), record("b"), NONE),
        // A new epoch starts at 0.
        ((1, 1, 2), record("gap"), GAP),
        ((1, 1, 0), record("c"), NONE),
        ((1, 0, 2), record("fenced"), ErrorCode::INVALID_PRODUCER_EPOCH),
        // After a first batch that is refused for good, a producer may use its numbers again, or go on.
        ((2, 0, 0), large("large", 1_100_000), ErrorCode::MESSAGE_TOO_LARGE),
        ((2, 0, 0), record("d"), NONE),
        ((2, 0, 1), record("e"), NONE),
        ((4, 0, 0), large("large", 1_100_000), ErrorCode::MESSAGE_TOO_LARGE),
        ((4, 0, 1), record("next"), NONE),
        ((4, 0, 3), record("gap"), GAP),
        // Sequence numbers wrap.
        ((3, 0, i32::MAX), record("f"), NONE),
        ((3, 0, 0), record("g"), NONE),
        ((3, 0, i32::MAX), record("f"), NONE),
    ] {
        assert_eq!(site.send("readings", stamp, &[record]), error, "{stamp:?}");
    }
    assert_eq!(words(&site.forward("readings", 8)), "a b c d e next f g");
}

#[test]
fn a_batch_that_the_disk_has_failed_is_not_passed() {
    let scratch = Scratch::new();
    scratch.write("readings", "a file in the folder's place");
    let site = Site::start(Cluster::start(), scratch, READINGS);
    let retry_timeout = FixedTimer::start(RETRY_TIMEOUT);
    assert_eq!(site.send("readings", (1, 0, 0), &records("a")), ErrorCode::KAFKA_STORAGE_ERROR);
    assert_eq!(site.metadata("readings"), Err(ErrorCode::LEADER_NOT_AVAILABLE));
    assert_eq!(site.gateway.page("/health").0, 503);
    site.expect("readings", &[("taking_records", 0), ("held", 1)]);

    std::fs::remove_file(site.path("readings")).unwrap();
    eventually(|| site.gateway.page("/health").0 == 200);
    let send = |(sequence, value)| site.send("readings", (1, 0, sequence), &records(value));
    let error = send((1, "b"));
    assert!(error == ErrorCode::KAFKA_STORAGE_ERROR || error == GAP && retry_timeout.may_have_expired(), "{error}");
    assert_eq!([(0, "a"), (1, "b")].map(send), [NONE; 2]);
    assert_eq!(words(&site.forward("readings", 2)), "a b");
}

/// The records are older than a broker remembers their producer.
#[test]
fn a_lost_response_counts_as_duplicates_unless_the_topic_has_append_time() {
    for (timestamps, duplicates) in [("CreateTime", 2), ("LogAppendTime", 0)] {
        let site = Site::online(READINGS, &[("message.timestamp.type", timestamps)]);
        site.cluster.state().loses_response = true;
        site.store("readings", "a b");
        let stored = words(&site.drain("readings", 2));
        assert!(stored == "a b" || duplicates > 0 && stored == "a b a b", "{stored}");
        site.expect("readings", &[("possible_duplicates_total", duplicates)]);
    }
}

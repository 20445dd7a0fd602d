//! What the spool leaves to the cluster, what the log says about refusals, and how refused records are sent again.

use super::cluster::Cluster;
use super::records::{PLAIN, Record, batch, in_file, large, record, records, varied, words};
use super::site::{BOTH, READINGS, Site};
use crate::relay::topics_with;
use crate::support::{
    FixedTimer, NONE, PATIENCE, Scratch, content_of, eventually, framed, numbers_after, poll, wait_for_exit,
};
use kafka_view::compression::Codec;
use kafka_view::messages::produce::*;
use kafka_view::{ErrorCode, Uuid, frame};
use std::fs;
use std::io::Write;
use std::time::{Duration, SystemTime};

const HOUR_MS: i64 = 3_600_000;

#[test]
fn timestamps_are_judged_by_the_clusters_clock_and_not_by_the_gateways() {
    let limits = [("message.timestamp.before.max.ms", "3600000"), ("message.timestamp.after.max.ms", "3600000")];
    let gateway_time = i64::try_from(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
    for hours in [2, -48] {
        let cluster_time = gateway_time + hours * HOUR_MS;
        let site = Site::online(READINGS, &limits);
        site.cluster.state().timestamps = Some(cluster_time - HOUR_MS..cluster_time + HOUR_MS);
        let right = Record { timestamp: cluster_time, ..record("right") };
        let wrong = Record { timestamp: gateway_time, ..record("wrong") };
        assert_eq!(site.send("readings", PLAIN, &[right.clone(), wrong, right.clone()]), NONE);
        assert_eq!(site.drain("readings", 3), [right.clone(), right]);
        assert!(site.gateway.line_with("the cluster refuses a record for readings").contains("INVALID_TIMESTAMP"));
        assert_eq!(words(&in_file(&site.path("readings/refused"))), "wrong");
    }
}

#[test]
fn each_kind_of_refusal_is_logged_for_each_topic_and_repeats_are_counted() {
    poll(PATIENCE, || {
        let summary_interval = FixedTimer::start(Duration::from_secs(30));
        let mut site = Site::offline(BOTH);
        let good = batch(&records("a"), PLAIN, Codec::None);
        let mut damaged = good.clone();
        *damaged.last_mut().unwrap() ^= 1;
        for _ in 0..20 {
            site.produce("readings", 0, &damaged);
        }
        site.produce("events", 0, &damaged);
        site.produce("readings", 2, &good);
        site.produce("readings", 0, &good.repeat(2));
        site.produce("readings", 0, &[]);
        site.produce("other", 0, &good);
        site.send("readings", PLAIN, &[large("large", 1_100_000)]);
        site.send("readings", (1, 1, 0), &records("first"));
        site.send("readings", (1, 1, 5), &records("gap"));
        site.send("readings", (1, 0, 1), &records("fenced"));
        site.produce_with(ProduceRequest { acks: 2, ..Default::default() }, "readings", 0, &good);
        let transactional = ProduceRequest { transactional_id: Some("t".into()), acks: -1, ..Default::default() };
        site.produce_with(transactional, "readings", 0, &good);

        // The log has its summary at the end.
        site.gateway.signal("TERM");
        wait_for_exit(&mut site.gateway.process);
        let repeated = "for readings with CORRUPT_MESSAGE";
        // A slow run also gets the periodic summaries, which split the count.
        eventually(|| {
            let log = site.gateway.log();
            let lines = log.lines().filter(|line| line.contains(repeated));
            lines.map(|line| numbers_after("repeats=", line).next().unwrap_or(1)).sum::<usize>() == 20
        });
        site.gateway.wait_for("requests in flight may finish");
        for (text, count) in [
            ("for events with CORRUPT_MESSAGE", 1),
            ("for readings with UNKNOWN_TOPIC_OR_PARTITION", 1),
            ("for readings with INVALID_RECORD", 2),
            ("topic=\"other\"", 1),
            ("for readings with MESSAGE_TOO_LARGE", 1),
            ("for readings with OUT_OF_ORDER_SEQUENCE_NUMBER", 1),
            ("for readings with INVALID_PRODUCER_EPOCH", 1),
            ("for readings with INVALID_REQUIRED_ACKS", 1),
            ("for readings with TRANSACTIONAL_ID_AUTHORIZATION_FAILED", 1),
        ] {
            assert_eq!(site.gateway.count(text), count, "{text}");
        }
        summary_interval.require(site.gateway.count(repeated) == 6, "the repeats are not in one summary")
    });
}

/// The requests also have bytes after their body, which Kafka ignores.
#[test]
fn batches_in_flight_behind_a_first_one_that_is_refused_for_good_are_taken() {
    let site = Site::offline(READINGS);
    let mut requests = Vec::new();
    for (record, sequence) in
        [Record { timestamp: -2, ..record("refused") }, record("a"), record("b")].into_iter().zip(0..)
    {
        let bytes = batch(&[record], (1, 0, sequence), Codec::None);
        let partitions = [PartitionProduceData { records: Some(bytes[..].into()), ..Default::default() }];
        let topics = topics_with([("readings", Uuid::default())], &partitions);
        let content = content_of(&ProduceRequest { acks: -1, topic_data: (&topics).into(), ..Default::default() }, 12);
        requests.extend(framed(&[&content[..], b"trailing"].concat()));
    }
    let mut client = site.gateway.client();
    client.stream.write_all(&requests).unwrap();
    for expected in [ErrorCode::INVALID_TIMESTAMP, NONE, NONE] {
        let content = client.receive();
        let (_, response) = frame::decode_response::<ProduceRequest>(&content, 12).unwrap();
        let topic = response.responses.iter().next().unwrap();
        assert_eq!(topic.partition_responses.iter().next().unwrap().error_code, expected);
    }
    assert_eq!(words(&site.forward("readings", 2)), "a b");
}

#[test]
fn a_file_of_refused_records_is_forwarded_as_the_outbox_of_another_dir() {
    let site = Site::online(READINGS, &[]);
    site.cluster.state().timestamps = Some(0..1);
    assert_eq!(site.send("readings", PLAIN, &varied()), NONE);
    site.expect("readings", &[("refused_records_total", 4)]);

    let resend = Scratch::new();
    fs::create_dir(resend.path("readings")).unwrap();
    fs::rename(site.path("readings/refused"), resend.path("readings/outbox")).unwrap();
    let mut resent = Site::start(Cluster::start(), resend, READINGS).forward("readings", 4);
    for record in &mut resent {
        assert_eq!(record.headers.pop().unwrap().0, "kafka-view-refusal");
    }
    assert_eq!(resent, varied());
}

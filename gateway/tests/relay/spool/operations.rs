//! Topics that are full or held, and what an operator sees of them.

use super::records::{PLAIN, Record, in_file, large, record, records, varied, words};
use super::site::{BOTH, GAP, READINGS, RETRY_TIMEOUT, Site};
use crate::support::{FixedTimer, NONE, PATIENCE, eventually, poll};
use kafka_view::records::partition_for_key;
use kafka_view::{ApiKey, ErrorCode};
use std::fs;
use std::thread;
use std::time::Duration;

#[test]
fn health_and_metrics_follow_the_backlog_and_the_link() {
    let site = Site::offline(READINGS);
    let health = || ["/health", "/health/upstream"].map(|path| site.gateway.page(path).0);
    eventually(|| health() == [200, 503]);
    site.expect("readings", &[("taking_records", 1), ("link_up", 0), ("backlog_records", 0), ("backlog_bytes", 0)]);
    openmetrics_parser::openmetrics::parse_openmetrics(&site.gateway.page("/metrics").1).unwrap();
    let metric = |name| site.metric("readings", name).unwrap();
    // Two sectors of 2 MiB stay free of records.
    eventually(|| (11 << 20..=12 << 20).contains(&metric("free_bytes")));
    let free = metric("free_bytes");

    assert_eq!(site.send("readings", PLAIN, &vec![large("a", 1000); 100]), NONE);
    site.expect("readings", &[("accepted_records_total", 100), ("backlog_records", 100), ("held", 0)]);
    assert_eq!(metric("link_up"), 0);
    // The age counts from the arrival, not from the timestamp.
    eventually(|| (1..3600).contains(&metric("backlog_age_seconds")));
    // The manual has about 35 bytes besides topic, key and value.
    for bytes in [metric("backlog_bytes"), free - metric("free_bytes")] {
        assert!((30..40).contains(&(bytes / 100 - "readingskey".len() as u64 - 1000)), "{bytes}");
    }

    assert_eq!(site.drain("readings", 100).len(), 100);
    eventually(|| health() == [200, 200]);
    site.expect("readings", &[("link_up", 1), ("backlog_bytes", 0), ("backlog_age_seconds", 0)]);
}

#[test]
fn a_full_and_held_topic_does_not_hold_up_another() {
    let site = Site::online(BOTH, &[]);
    site.cluster.state().forbidden = "readings";
    let send =
        |producer, sequence| site.send("readings", (producer, 0, sequence), &[large(&sequence.to_string(), 1_000_000)]);
    let taken = (0..16).find(|&sequence| send(1, sequence) != NONE).unwrap();
    assert!(taken >= 10, "{taken}");
    let retry_timeout = FixedTimer::start(RETRY_TIMEOUT);
    assert_eq!([send(1, taken), send(2, 0)], [ErrorCode::NOT_ENOUGH_REPLICAS; 2]);
    // A retry needs no room.
    assert_eq!(send(1, taken - 1), NONE);
    site.expect("readings", &[("taking_records", 0), ("held", 1), ("link_up", 1), ("backlog_records", taken as u64)]);
    eventually(|| site.gateway.page("/health") == (503, "the spool of readings takes no records: it is full\n".into()));
    assert!(site.gateway.line_with("the spool holds its records").contains("TOPIC_AUTHORIZATION_FAILED"));

    site.store("events", "a");
    assert_eq!(words(&site.forward("events", 1)), "a");
    site.expect("events", &[("taking_records", 1), ("held", 0)]);

    site.cluster.state().forbidden = "";
    site.expect("readings", &[("taking_records", 1), ("held", 0), ("backlog_records", 0)]);
    eventually(|| site.gateway.page("/health").0 == 200);
    // There is room now, but producer 2's first batch is still missing.
    let error = send(2, 1);
    assert!(error == ErrorCode::NOT_ENOUGH_REPLICAS || error == GAP && retry_timeout.may_have_expired(), "{error}");
    assert_eq!(send(1, taken), NONE);
    let expected: Vec<_> = (0..=taken).map(|sequence| sequence.to_string()).collect();
    assert_eq!(words(&site.forward("readings", taken as u64 + 1)), expected.join(" "));
}

#[test]
fn a_refused_record_leaves_only_for_its_file() {
    let site = Site::online(READINGS, &[]);
    let path = site.path("readings/refused");
    fs::create_dir(&path).unwrap();
    let bad = Record { value: Some("bad".into()), ..varied().remove(0) };
    let [before, after] = ["before", "after"].map(|value| Record { partition: 1, ..record(value) });
    assert_eq!(site.send("readings", PLAIN, &[before.clone(), bad.clone(), after.clone()]), NONE);
    site.gateway.wait_for("a refused record cannot be set aside");
    site.expect("readings", &[("held", 1), ("taking_records", 1), ("refused_records_total", 0)]);
    assert_eq!(words(&site.cluster.records("readings")), "before");

    fs::remove_dir(&path).unwrap();
    assert_eq!(site.drain("readings", 3), [before, after]);
    site.expect("readings", &[("held", 0), ("refused_records_total", 1), ("possible_duplicates_total", 0)]);
    let mut refused = in_file(&path);
    let (header, reason) = refused[0].headers.pop().unwrap();
    assert!(header == "kafka-view-refusal" && reason.as_ref().unwrap().contains("INVALID_RECORD"), "{reason:?}");
    assert_eq!(refused, [bad]);
}

#[test]
fn a_full_file_of_refused_records_holds_the_topic() {
    let site = Site::online(READINGS, &[("max.message.bytes", "2000000")]);
    // Each takes a sector, and the file has six for records.
    for number in 1..=7 {
        eventually(|| site.send("readings", PLAIN, &[large(&format!("bad{number}"), 1_100_000)]) == NONE);
    }
    site.store("readings", "good");
    site.gateway.wait_for("the file of refused records is full");
    site.expect("readings", &[("held", 1), ("backlog_records", 2), ("refused_records_total", 6)]);

    fs::rename(site.path("readings/refused"), site.path("moved")).unwrap();
    assert_eq!(words(&site.drain("readings", 8)), "good");
    assert_eq!(words(&in_file(&site.path("readings/refused"))), "bad7");
    assert_eq!(words(&in_file(&site.path("moved"))), "bad1 bad2 bad3 bad4 bad5 bad6");
}

#[test]
fn a_missing_partition_holds_the_topic_until_it_is_added() {
    let site = Site::offline(READINGS);
    let [second, fifth] = [1, 4].map(|partition| [Record { partition, ..record("a") }]);
    assert_eq!(site.send("readings", PLAIN, &second), NONE);
    site.cluster.state().partitions = 1;
    site.cluster.come_up();
    // A reload asks the cluster at once.
    site.reload(READINGS);
    eventually(|| site.partitions("readings") == 1);
    site.expect("readings", &[("held", 1), ("backlog_records", 1)]);
    assert_eq!(site.send("readings", PLAIN, &fifth), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);

    site.cluster.state().partitions = 5;
    assert_eq!(site.forward("readings", 1), second);
    site.reload(READINGS);
    eventually(|| site.partitions("readings") == 5);
    assert_eq!(site.send("readings", PLAIN, &fifth), NONE);
    assert_eq!(site.forward("readings", 2), [second, fifth].concat());
}

/// Records for partitions 0 to 5 with Java's choice of partition among them, and one without a key.
fn for_six_partitions() -> Vec<Record> {
    let keyed = (0..24).map(|number| {
        let key = format!("sensor-{}", number % 12);
        let partition = partition_for_key(key.as_bytes(), 6).unwrap();
        Record { partition, key: Some(key), ..record(&number.to_string()) }
    });
    keyed.chain([Record { partition: 5, key: None, ..record("keyless") }]).collect()
}

#[test]
fn repartition_frees_a_backlog_that_was_taken_with_too_many_partitions() {
    let too_many = READINGS.replace("= 2", "= 6");
    let remedy = READINGS.replace("= 2", "= 6, repartition = true");
    for is_set_early in [false, true] {
        let site = Site::offline(if is_set_early { &remedy } else { &too_many });
        let sent = for_six_partitions();
        assert!(sent.iter().filter(|record| record.partition >= 4).count() > 2);
        for record in &sent {
            assert_eq!(site.send("readings", PLAIN, std::slice::from_ref(record)), NONE);
        }
        site.cluster.state().partitions = 4;
        site.cluster.come_up();
        if !is_set_early {
            site.gateway.wait_for("set repartition = true");
            site.expect("readings", &[("held", 1)]);
            site.reload(&remedy);
        }

        let stored = site.drain("readings", 25);
        site.expect("readings", &[("held", 0), ("possible_duplicates_total", 0), ("refused_records_total", 0)]);
        let keyless = stored.iter().find(|record| record.key.is_none()).unwrap().partition;
        assert!((0..4).contains(&keyless));
        let mut expected = sent;
        for record in expected.iter_mut().filter(|record| record.partition >= 4) {
            record.partition = record.key.as_ref().map_or(keyless, |key| partition_for_key(key.as_bytes(), 4).unwrap());
        }
        expected.sort_by_key(|record| record.partition);
        assert_eq!(stored, expected);

        eventually(|| site.partitions("readings") == 4);
        // A running librdkafka producer keeps the old partition count.
        site.cluster.state().topics.clear();
        for record in for_six_partitions().iter().filter(|record| record.key.is_some()) {
            assert_eq!(site.send("readings", PLAIN, std::slice::from_ref(record)), NONE);
        }
        expected.retain(|record| record.key.is_some());
        assert_eq!(site.drain("readings", 49), expected);
        site.gateway.wait_for("keep repartition until it has restarted");
    }
}

#[test]
fn another_cluster_gets_nothing_until_the_operator_agrees() {
    let mut site = Site::online(READINGS, &[]);
    site.store("readings", "a");
    site.drain("readings", 1);
    site.cluster.state().id = "second";
    site.cluster.state().partitions = 5;
    site.gateway.restart();
    site.store("readings", "b");
    site.gateway.wait_for("this is another cluster");
    site.expect("readings", &[("held", 1), ("taking_records", 1), ("backlog_records", 1)]);

    site.reload(&format!("{READINGS}\nspool.cluster_id = 'third'"));
    site.store("readings", "c");
    site.expect("readings", &[("held", 1), ("backlog_records", 2)]);
    assert_eq!(words(&site.cluster.records("readings")), "a");
    assert_eq!(site.partitions("readings"), 3);

    site.reload(&format!("{READINGS}\nspool.cluster_id = 'second'"));
    assert_eq!(words(&site.forward("readings", 3)), "a b c");
    eventually(|| site.partitions("readings") == 5);
}

#[test]
fn the_log_names_a_cluster_that_replaces_the_first_while_the_gateway_runs() {
    let site = Site::online(READINGS, &[]);
    site.store("readings", "a");
    site.drain("readings", 1);
    site.cluster.go_down();
    site.store("readings", "b");
    site.gateway.wait_for("the cluster cannot be reached");
    site.cluster.state().id = "second";
    site.cluster.come_up();
    site.gateway.wait_for("cluster_id=\"second\"");
    assert_eq!(site.gateway.count("cluster_id=\"first\""), 0);
}

/// A restart makes the stored facts old, as five idle minutes do.
#[test]
fn old_facts_are_refreshed_before_a_producer_relies_on_them() {
    /// A producer gets the old facts once the cluster has been silent for this long.
    const DESCRIPTION_WAIT: Duration = Duration::from_secs(2);
    poll(PATIENCE, || {
        let mut site = Site::online(READINGS, &[("max.message.bytes", "1000")]);
        let broker = site.cluster.broker.clone();
        site.gateway.kill();
        site.cluster.state().partitions = 6;
        site.cluster.state().configs.clear();

        let descriptions = broker.count(ApiKey::DESCRIBE_CONFIGS);
        broker.withhold(ApiKey::DESCRIBE_CONFIGS);
        site.gateway.restart();
        site.expect("readings", &[("taking_records", 1)]);
        eventually(|| broker.count(ApiKey::DESCRIBE_CONFIGS) > descriptions);

        let has_new_partitions = || site.partitions("readings") == 6;
        let has_new_limit = || site.send("readings", PLAIN, &[large("a", 2000)]) == NONE;
        let wait = FixedTimer::start(DESCRIPTION_WAIT);
        thread::scope(|scope| {
            let partitions = scope.spawn(|| wait.require(has_new_partitions(), "the partition count is old"));
            let limit = scope.spawn(|| wait.require(has_new_limit(), "the limit is old"));
            // A gateway that does not wait answers with the old facts meanwhile.
            thread::sleep(DESCRIPTION_WAIT / 4);
            broker.release();
            partitions.join().unwrap().and(limit.join().unwrap())
        })
    });
}

#[test]
fn a_raised_limit_takes_effect_within_seconds() {
    let site = Site::online(READINGS, &[("max.message.bytes", "1000")]);
    let send = || site.send("readings", PLAIN, &[large("a", 2000)]);
    assert_eq!(send(), ErrorCode::MESSAGE_TOO_LARGE);
    site.cluster.state().configs.clear();
    // The gateway doubts a description after two seconds. A stall uses up no attempts, so it cannot fail the test.
    let is_accepted = (0..60).any(|_| {
        std::thread::sleep(Duration::from_millis(500));
        send() == NONE
    });
    assert!(is_accepted);
}

#[test]
fn damage_loses_only_the_record_that_it_hits() {
    let mut site = Site::offline(READINGS);
    site.store("readings", "before damaged after");
    site.restart_without("readings", "damaged", 1);
    assert_eq!(site.drain("readings", 3), records("before after"));
    site.expect("readings", &[("damaged_records_total", 1)]);
    site.gateway.wait_for("damaged records are skipped");
}

#[test]
fn leaving_a_backlog_in_another_dir_is_warned_of() {
    let site = Site::offline(BOTH);
    site.store("readings", "a");
    // The worker publishes its state before it takes the next batch.
    site.store("readings", "b");
    site.gateway.reload(&site.cluster.broker.address, &format!("spool.dir = {:?}\n{BOTH}", site.path("new")));
    assert!(site.gateway.line_with("can overtake the backlog").contains("readings"));
    assert_eq!(site.gateway.count("can overtake the backlog"), 1);
}

#[test]
fn repartition_is_warned_of_even_without_a_producer() {
    let site = Site::offline("spool.topics.readings = { size = '16MiB', partitions = 2, repartition = true }");
    assert!(site.gateway.line_with("repartition is set for readings").contains("WARN"));
}

#[test]
fn a_new_partition_is_no_error() {
    let site = Site::online(READINGS, &[]);
    site.store("readings", "a");
    site.drain("readings", 1);
    site.cluster.state().partitions = 6;
    site.cluster.broker.state().delay = Duration::from_millis(100);
    let mut new = records("b");
    new[0].partition = 5;
    eventually(|| site.send("readings", PLAIN, &new) == NONE);
    site.store("readings", "c");
    assert_eq!((words(&site.drain("readings", 3)), site.gateway.count("ERROR")), ("a c b".into(), 0));
}

#[test]
fn a_folder_with_refused_records_is_not_called_deletable() {
    let site = Site::online(BOTH, &[]);
    site.store("events", "bad");
    site.drain("events", 1);
    site.reload(READINGS);
    assert!(site.gateway.line_with("its backlog has drained").contains("still holds records"));
}

#[test]
fn a_folder_with_a_backup_is_not_called_deletable() {
    let site = Site::online(BOTH, &[]);
    site.store("events", "a");
    fs::copy(site.path("events/outbox"), site.path("events/outbox~")).unwrap();
    site.reload(READINGS);
    assert!(!site.gateway.line_with("its backlog has drained").contains("delete"));
}

//! The outbox that a `Client` creates, which runs on a thread of its own.

use super::deadline::{Deadline, until, wait_until};
use super::tcp_broker::{ClosedPort, TcpBroker, TestFile};
use crate::adapters::TOPIC;
use client_simulation::model::{Fault, Topic};
use kafka_view::records::RecordHeader;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::outbox::{Obstacle, OutboxError, WhenFull};
use kafka_view_client::owned::{ErrorKind, Outbox, Std};
use kafka_view_client::producer::{Flushed, Record};
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::mpsc::channel;
use std::time::Duration;
use tokio::task::JoinSet;

const SIZE: u64 = 8 << 20;

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
async fn records_of_many_tasks_outlast_an_outage_and_a_restart() {
    let closed = ClosedPort::new();
    let file = TestFile::new("restart.outbox");
    let client = closed.client().outbox_size(SIZE).tokio();
    let values = Vec::from_iter((100..200).map(|number| number.to_string()));

    let outbox = client.outbox(&file.0).await.unwrap();
    let mut tasks = JoinSet::new();
    for value in values.clone() {
        let outbox = outbox.clone();
        tasks.spawn(async move { outbox.send(TOPIC, None, value.as_bytes()).await.unwrap() });
    }
    tasks.join_all().await;
    assert_eq!(outbox.status().records, 100);
    let deadline = Deadline::start();
    while outbox.last_failure().is_none() {
        deadline.check();
        assert_eq!(outbox.flush_timeout(Duration::from_millis(20)).await.unwrap(), Flushed::TimedOut);
    }
    assert_eq!(outbox.last_failure().unwrap().address(), Some(closed.address.as_str()));
    let in_use = client.outbox(&file.0).await.unwrap_err();
    assert!(in_use.to_string().ends_with("restart.outbox: another outbox is using it"), "{in_use}");
    outbox.close().await.unwrap();
    assert_eq!(outbox.send(TOPIC, None, b"").await.unwrap_err().to_string(), "the client is closed");

    let outbox = client.outbox(&file.0).await.unwrap();
    let broker = closed.start_broker();
    // No call is needed for the records to leave.
    until(|| outbox.status().records == 0).await;
    assert_eq!(broker.values(), values);
    assert!(outbox.last_failure().is_none());
}

#[test]
fn an_error_that_has_passed_does_not_fail_ready() {
    let broker = TcpBroker::start();
    let file = TestFile::new("recovered.outbox");
    let denied = Fault::Error(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    broker.cluster().faults.script(ApiKey::INIT_PRODUCER_ID, [denied]);
    let outbox = broker.client().outbox_size(SIZE).outbox(&file.0).unwrap();
    outbox.send(TOPIC, None, b"value").unwrap();
    wait_until(|| outbox.status().records == 0);
    outbox.ready().unwrap();
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
fn a_flush_fails_once_for_damaged_records() {
    let broker = TcpBroker::start();
    let file = TestFile::new("damaged.outbox");
    let outbox = outbox_with_damaged_record(&broker, &file);
    let kind = outbox.flush().unwrap_err().kind();
    assert!(matches!(kind, ErrorKind::Outbox(OutboxError::Damaged { records: 1, .. })), "{kind:?}");
    outbox.flush().unwrap();
    assert_eq!(broker.values().len(), 2);
    outbox.close().unwrap();
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
fn close_fails_for_damaged_records_that_no_flush_has_reported() {
    let broker = TcpBroker::start();
    let file = TestFile::new("damaged-unflushed.outbox");
    let outbox = outbox_with_damaged_record(&broker, &file);
    outbox.ready().unwrap();
    wait_until(|| outbox.status().records == 0);
    let kind = outbox.close().unwrap_err().kind();
    assert!(matches!(kind, ErrorKind::Outbox(OutboxError::Damaged { records: 1, .. })), "{kind:?}");
}

/// A disconnected outbox with three records, of which the second is damaged.
fn outbox_with_damaged_record(broker: &TcpBroker, file: &TestFile) -> Outbox<Std> {
    let outbox = broker.client().outbox_size(SIZE).outbox(&file.0).unwrap();
    outbox.disconnect().unwrap();
    // The last record displaces the others from the outbox's buffer.
    for value in [&b"first"[..], b"spoiled", &[b'.'; 200_000]] {
        outbox.send(TOPIC, None, value).unwrap();
    }
    let at = std::fs::read(&file.0).unwrap().windows(7).position(|bytes| bytes == b"spoiled").unwrap();
    std::fs::File::options().write(true).open(&file.0).unwrap().write_all_at(b"?", at as u64).unwrap();
    outbox
}

#[test]
fn a_record_keeps_all_its_parts() {
    let broker = TcpBroker::start();
    let file = TestFile::new("parts.outbox");
    let outbox = broker.client().outbox_size(SIZE).outbox(&file.0).unwrap();
    let timestamp = broker.cluster().unix_ms() - 5;
    let headers = [RecordHeader::new("unit", Some(b"C")), RecordHeader::new("null", None)];
    outbox
        .send_record(&Record::new(TOPIC, b"21").key(b"k").partition(2).timestamp(timestamp).headers(&headers))
        .unwrap();
    outbox.flush().unwrap();
    let cluster = broker.cluster();
    let entry = cluster.partitions[2].log.entry(0).unwrap();
    assert_eq!((entry.key.as_deref(), &entry.value[..], entry.timestamp), (Some(&b"k"[..]), &b"21"[..], timestamp));
    assert_eq!(entry.headers, [("unit".into(), Some(b"C".into())), ("null".into(), None)]);
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
fn a_full_outbox_refuses_try_send_and_makes_room_for_send() {
    let broker = TcpBroker::start();
    let file = TestFile::new("full.outbox");
    let outbox = broker.client().outbox_size(SIZE).outbox(&file.0).unwrap();
    outbox.disconnect().unwrap();
    let value = vec![b'x'; 500_000];
    let record = Record::new(TOPIC, &value);
    let full = std::iter::repeat_with(|| outbox.try_send(&record)).find_map(Result::err).unwrap();
    assert_eq!(full.kind(), ErrorKind::Outbox(OutboxError::Full));
    assert!(broker.cluster().requests.is_empty(), "a disconnected outbox stays off the network");

    let accepted = outbox.status().accepted as usize;
    outbox.send_all([record; 12]).unwrap();
    outbox.flush().unwrap();
    assert_eq!(broker.values().len(), accepted + 12);
}

#[test]
fn a_record_that_blocks_the_queue_can_be_given_up() {
    let broker = TcpBroker::start();
    let file = TestFile::new("blocked.outbox");
    let (sender, refused) = channel();
    let client = broker.client().outbox_size(SIZE).grace_period(Duration::ZERO);
    let outbox =
        client.on_refusal(move |record, _| sender.send(record.topic.to_owned()).unwrap()).outbox(&file.0).unwrap();
    outbox.send("ordres", None, b"lost").unwrap();
    assert_eq!(outbox.flush().unwrap_err().topic(), Some("ordres"));
    outbox.send(TOPIC, None, b"kept").unwrap();
    assert!(outbox.refuse_next().unwrap());
    assert_eq!(refused.recv().unwrap(), "ordres");
    assert!(matches!(outbox.flush().unwrap_err().kind(), ErrorKind::Outbox(OutboxError::Refused { records: 1, .. })));
    assert_eq!(broker.values(), ["kept"]);
}

#[test]
fn a_topic_that_was_given_up_is_not_blamed_for_later_records() {
    let broker = TcpBroker::start();
    let file = TestFile::new("blame.outbox");
    let outbox = broker.client().outbox_size(SIZE).grace_period(Duration::ZERO).outbox(&file.0).unwrap();
    for topic in ["first", "second"] {
        outbox.send(topic, None, b"lost").unwrap();
        assert_eq!(outbox.flush().unwrap_err().topic(), Some(topic));
        assert_eq!(outbox.ready().unwrap_err().topic(), Some(topic));
        assert!(outbox.refuse_next().unwrap());
        assert_eq!(outbox.flush().unwrap_err().topic(), Some(topic));
        outbox.ready().unwrap();
    }

    outbox.send_record(&Record::new(TOPIC, b"kept").partition(999)).unwrap();
    let error = outbox.flush().unwrap_err();
    assert_eq!(error.topic(), Some(TOPIC));
    assert!(error.to_string().ends_with("add the partition, or call `Outbox::repartition`"), "{error}");
    outbox.repartition().unwrap();
    outbox.flush().unwrap();
    assert_eq!(broker.values(), ["kept"]);
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
async fn a_disconnect_does_not_strand_a_flush_that_waits() {
    let closed = ClosedPort::new();
    let file = TestFile::new("stranded.outbox");
    let outbox = closed.client().outbox_size(SIZE).tokio().outbox(&file.0).await.unwrap();
    outbox.send(TOPIC, None, b"kept").await.unwrap();
    let disconnect_and_start = async {
        outbox.disconnect().await.unwrap();
        closed.start_broker()
    };
    let (flushed, broker) = tokio::join!(biased; outbox.flush(), disconnect_and_start);
    flushed.unwrap();
    assert_eq!(broker.values(), ["kept"]);
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
async fn a_canceled_flush_does_not_undo_a_disconnect() {
    let closed = ClosedPort::new();
    let file = TestFile::new("canceled.outbox");
    let client = closed.client().outbox_size(SIZE).configure(|config| config.max_backoff_ms = 1);
    let outbox = client.tokio().outbox(&file.0).await.unwrap();
    outbox.send(TOPIC, None, b"kept").await.unwrap();
    tokio::time::timeout(Duration::from_millis(20), outbox.flush()).await.unwrap_err();
    outbox.disconnect().await.unwrap();
    let broker = closed.start_broker();
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert!(broker.cluster().requests.is_empty());
}

#[test]
fn the_explanation_follows_a_topic_that_appears_with_too_few_partitions() {
    let broker = TcpBroker::start();
    let file = TestFile::new("appears.outbox");
    let outbox = broker.client().outbox_size(SIZE).grace_period(Duration::ZERO).outbox(&file.0).unwrap();
    outbox.send_record(&Record::new("late", b"").partition(5)).unwrap();
    assert!(outbox.flush().unwrap_err().to_string().contains("does not exist"));
    broker.cluster().create(Topic::new("late", 1));
    wait_until(|| outbox.last_failure().is_some_and(|failure| failure.to_string().contains("lacks the partition")));
}

#[test]
fn each_handle_learns_of_a_record_that_is_given_up_while_disconnected() {
    let broker = TcpBroker::start();
    let file = TestFile::new("handles.outbox");
    let outbox = broker.client().outbox_size(SIZE).grace_period(Duration::ZERO).outbox(&file.0).unwrap();
    let other = outbox.clone();
    outbox.send("ordres", None, b"lost").unwrap();
    outbox.flush().unwrap_err();
    outbox.disconnect().unwrap();
    assert!(outbox.refuse_next().unwrap());
    wait_until(|| outbox.status().records == 0);
    for handle in [&other, &outbox] {
        let kind = handle.flush().unwrap_err().kind();
        assert!(matches!(kind, ErrorKind::Outbox(OutboxError::Refused { records: 1, .. })), "{kind:?}");
        handle.flush().unwrap();
    }
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
fn a_flush_reports_that_records_were_dropped() {
    let broker = TcpBroker::start();
    let file = TestFile::new("dropping.outbox");
    let client = broker.client().outbox_size(SIZE).configure_outbox(|config| config.when_full = WhenFull::DropOldest);
    let outbox = client.outbox(&file.0).unwrap();
    outbox.disconnect().unwrap();
    let value = vec![b'x'; 500_000];
    let deadline = Deadline::start();
    while outbox.status().dropped == 0 {
        deadline.check();
        outbox.send(TOPIC, None, &value).unwrap();
    }
    let kind = outbox.flush().unwrap_err().kind();
    assert!(matches!(kind, ErrorKind::Dropped { records, .. } if records == outbox.status().dropped), "{kind:?}");
    outbox.flush().unwrap();
}

#[test]
fn a_handler_that_panics_keeps_its_record() {
    let broker = TcpBroker::start();
    let file = TestFile::new("panic.outbox");
    let client = broker.client().outbox_size(SIZE).grace_period(Duration::ZERO);
    let outbox = client.on_refusal(|_, _| panic!("a bug in the handler")).outbox(&file.0).unwrap();
    outbox.send("ordres", None, b"kept").unwrap();
    outbox.flush().unwrap_err();
    assert!(outbox.refuse_next().unwrap());
    wait_until(|| matches!(outbox.status().obstacle, Some(Obstacle::Handler(_))));
    outbox.send(TOPIC, None, b"kept").unwrap();
    let status = outbox.status();
    assert_eq!((status.records, status.refused), (2, 0));
}

#[test]
fn a_discarded_record_is_reported_apart_from_one_whose_handler_panicked() {
    let broker = TcpBroker::start();
    let file = TestFile::new("apart.outbox");
    let client = broker.client().outbox_size(SIZE).grace_period(Duration::ZERO);
    let outbox = client.on_refusal(|record, _| assert_ne!(record.topic, "kept")).outbox(&file.0).unwrap();
    for topic in ["discarded", "kept"] {
        outbox.send(topic, None, b"").unwrap();
        wait_until(|| outbox.last_failure().is_some_and(|failure| failure.topic() == Some(topic)));
        assert!(outbox.refuse_next().unwrap());
    }
    wait_until(|| matches!(outbox.status().obstacle, Some(Obstacle::Handler(_))));

    assert_eq!(outbox.last_failure().unwrap().topic(), Some("kept"));
    assert_eq!(outbox.flush_timeout(Duration::ZERO).unwrap_err().topic(), Some("discarded"));
}

#[test]
fn a_batch_that_the_leader_refuses_is_reported_with_its_topic() {
    let broker = TcpBroker::start();
    broker.cluster().create(Topic::new("forbidden", 1));
    let file = TestFile::new("forbidden.outbox");
    let outbox = broker.client().outbox_size(SIZE).outbox(&file.0).unwrap();
    outbox.send(TOPIC, None, b"first").unwrap();
    outbox.flush().unwrap();

    broker.cluster().faults.script(ApiKey::PRODUCE, [Fault::Error(ErrorCode::TOPIC_AUTHORIZATION_FAILED); 1000]);
    outbox.send("forbidden", None, b"second").unwrap();
    let cause = r#"answered Produce with TOPIC_AUTHORIZATION_FAILED for topic "forbidden""#;
    wait_until(|| outbox.last_failure().is_some_and(|failure| failure.to_string().contains(cause)));

    broker.cluster().faults.clear_script();
    wait_until(|| outbox.status().records == 0);
    assert_eq!(broker.values(), ["first", "second"]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn the_remedy_for_an_oversized_record_works() {
    let closed = ClosedPort::new();
    let file = TestFile::new("oversized.outbox");
    let send_with = |buffer_len| {
        let client = closed.client().outbox_size(SIZE);
        let outbox = client.configure_outbox(move |config| config.buffer_len = buffer_len).outbox(&file.0).unwrap();
        outbox.send(TOPIC, None, &[0; 20_000])
    };
    let error = send_with(16 << 10).unwrap_err();
    assert!(error.to_string().ends_with("raise `buffer_len` in `Client::configure_outbox`"), "{error}");
    send_with(32 << 10).unwrap();
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn an_invalid_record_fails_alone_and_a_drop_unlocks_the_file() {
    let closed = ClosedPort::new();
    let file = TestFile::new("invalid.outbox");
    let client = closed.client().outbox_size(SIZE);
    let outbox = client.outbox(&file.0).unwrap();
    assert!(outbox.send("no spaces", None, b"").unwrap_err().to_string().contains("a topic name"));
    outbox.send(TOPIC, None, b"").unwrap();
    drop(outbox);
    assert_eq!(client.outbox(&file.0).unwrap().status().records, 1);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn a_failure_of_the_file_fails_every_send() {
    let closed = ClosedPort::new();
    let file = TestFile::new("deleted.outbox");
    let outbox = closed.client().outbox_size(SIZE).outbox(&file.0).unwrap();
    std::fs::remove_file(&file.0).unwrap();
    for _ in 0..3 {
        let error = outbox.send(TOPIC, None, b"").unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Outbox(OutboxError::Storage(io::ErrorKind::NotFound)));
        assert!(error.to_string().ends_with("deleted.outbox: the file failed: the outbox's file has been deleted"));
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn another_file_is_left_alone() {
    let closed = ClosedPort::new();
    let file = TestFile::with_content("notes.txt", "notes");
    let error = closed.client().outbox(&file.0).unwrap_err();
    assert!(error.to_string().ends_with("notes.txt: a file of 5 bytes is not an outbox"), "{error}");
}

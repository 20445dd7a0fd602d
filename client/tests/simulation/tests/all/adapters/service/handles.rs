//! What other tasks can have of a consumer: owned records, and a monitor.

use super::deadline::{Deadline, until, wait_until};
use super::tcp_broker::{ClosedPort, TcpBroker};
use crate::adapters::TOPIC;
use client_simulation::model::Entry;
use client_simulation::writer::batch;
use kafka_view::records::{BatchSettings, RecordHeader};
use kafka_view_client::OwnedRecord;
use kafka_view_client::producer::Record;
use kafka_view_client::share::AcknowledgeType;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

#[test]
fn an_owned_record_equals_one_that_a_test_constructs() {
    let broker = TcpBroker::start();
    let headers = [RecordHeader::new("trace", Some(b"1")), RecordHeader::new("trace", None)];
    let mut producer = broker.client().producer().unwrap();
    producer.send_record(&Record::new(TOPIC, b"pizza").key(b"k").partition(2).timestamp(7).headers(&headers)).unwrap();
    producer.flush().unwrap();

    let mut expected = OwnedRecord::new(TOPIC, "pizza");
    expected.key = Some("k".into());
    expected.partition = 2;
    expected.timestamp = 7;
    expected.headers = vec![("trace".into(), Some("1".into())), ("trace".into(), None)];
    let mut member = broker.client().group_consumer("billing", &[TOPIC]).unwrap();
    assert_eq!(OwnedRecord::from(member.recv().unwrap()), expected);
    expected.delivery_count = Some(1);
    let mut worker = broker.client().share_consumer("workers", &[TOPIC]).unwrap();
    assert_eq!(OwnedRecord::from(worker.recv().unwrap()), expected);
}

#[tokio::test]
async fn a_monitor_shows_the_assignment_and_the_lag_while_jobs_run() {
    let broker = TcpBroker::start();
    let mut producer = broker.client().producer().unwrap();
    (0..5).for_each(|_| producer.send(TOPIC, None, b"order").unwrap());
    producer.flush().unwrap();
    let client = broker.client().configure_group(|config| config.auto_commit_ms = Some(20)).tokio();
    let mut member = client.group_consumer("billing", &[TOPIC]).await.unwrap();
    let monitor = member.monitor();
    let may_finish = Arc::new(AtomicBool::new(false));
    let script = async {
        until(|| monitor.lag() == Some(5) && monitor.assignment().len() == 3).await;
        may_finish.store(true, Ordering::Relaxed);
        until(|| monitor.lag() == Some(0)).await;
    };
    let served = member.serve(8, script, |_| {
        let may_finish = Arc::clone(&may_finish);
        async move {
            until(|| may_finish.load(Ordering::Relaxed)).await;
            std::io::Result::Ok(())
        }
    });
    served.await.unwrap();
    drop(member);
    assert_eq!(monitor.last_failure().unwrap().to_string(), "the client is closed");
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
async fn a_monitor_shows_an_outage_until_it_ends() {
    let port = ClosedPort::new();
    let mut worker = port.client().lazy().tokio().share_consumer("workers", &[TOPIC]).await.unwrap();
    let monitor = worker.monitor();
    let script = async {
        until(|| monitor.last_failure().is_some()).await;
        assert_eq!(monitor.last_failure().unwrap().address(), Some(&*port.address));
        let _broker = port.start_broker();
        until(|| monitor.last_failure().is_none() && monitor.assignment().len() == 3).await;
    };
    worker.serve(8, script, |_| async { AcknowledgeType::ACCEPT }).await.unwrap();
}

#[test]
fn a_monitor_reports_a_member_that_is_not_called_until_it_runs_again() {
    let broker = TcpBroker::start();
    let client = broker.client().configure_group(|config| config.session_timeout_ms = 2000);
    let mut member = client.group_consumer("billing", &[TOPIC]).unwrap();
    let monitor = member.monitor();
    wait_until(|| monitor.last_failure().is_some_and(|failure| failure.to_string().contains("has not been called")));
    assert_eq!(monitor.assignment(), []);
    let deadline = Deadline::start();
    while monitor.last_failure().is_some() || monitor.assignment().is_empty() {
        deadline.check();
        member.recv_timeout(Duration::from_millis(100)).unwrap();
    }
}

/// The member spends more than a session in one call. The monitor's unit test shows that the updates leave no gap.
#[test]
fn a_joined_member_updates_its_monitor_during_a_long_call() {
    const SESSION_MS: u32 = 3000;
    let broker = TcpBroker::start();
    let client = broker.client().configure_group(|config| config.session_timeout_ms = SESSION_MS);
    let mut member = client.group_consumer("billing", &[TOPIC]).unwrap();
    let monitor = member.monitor();
    let receiver = std::thread::spawn(move || member.recv().unwrap().offset);
    std::thread::sleep(Duration::from_millis((SESSION_MS + 500).into()));
    wait_until(|| !monitor.assignment().is_empty() && monitor.last_failure().is_none());

    let mut producer = client.producer().unwrap();
    producer.send(TOPIC, None, b"").unwrap();
    producer.flush().unwrap();
    assert_eq!(receiver.join().unwrap(), 0);
}

#[tokio::test]
async fn a_monitor_shows_a_partition_without_a_leader_until_it_has_one() {
    let broker = TcpBroker::start();
    broker.cluster().elect(1, -1, 0, 0);
    let mut worker = broker.client().lazy().tokio().share_consumer("workers", &[TOPIC]).await.unwrap();
    let monitor = worker.monitor();
    let script = async {
        until(|| monitor.last_failure().is_some_and(|failure| failure.to_string().contains("LEADER_NOT_AVAILABLE")))
            .await;
        broker.cluster().elect(1, 0, 0, 0);
        until(|| monitor.last_failure().is_none()).await;
    };
    worker.serve(8, script, |_| async { AcknowledgeType::ACCEPT }).await.unwrap();
}

#[test]
fn a_monitor_shows_that_an_open_transaction_holds_a_member_back() {
    let broker = TcpBroker::start();
    let settings = BatchSettings {
        producer_id: 100,
        producer_epoch: 0,
        base_sequence: 0,
        is_transactional: true,
        ..Default::default()
    };
    broker.cluster().partitions[0].log.append(batch(settings, &[Entry::default()]));
    broker.cluster().partitions[0].log.replicate();
    let mut member = broker.client().group_consumer("billing", &[TOPIC]).unwrap();
    let monitor = member.monitor();
    let deadline = Deadline::start();
    while !monitor.assignment().iter().map(|partition| partition.held_back).eq([1, 0, 0].map(Some)) {
        deadline.check();
        assert!(member.recv_timeout(Duration::from_millis(20)).unwrap().is_none());
    }
}

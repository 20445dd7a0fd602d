//! A producer's thread or task reports the failures that no call returns.

use super::deadline::{Deadline, until, wait_until};
use super::own_process::rerun_alone;
use super::tcp_broker::TcpBroker;
use crate::adapters::TOPIC;
use client_simulation::model::Topic;
use kafka_view_client::producer::{Outcome, Record};
use std::sync::Mutex;
use std::sync::mpsc::channel;
use std::time::Duration;

const UNRETURNED: &str = "a producer has an error that no call has returned yet: 1 record was not stored";

static ERRORS: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// The logger waits for this lock after each line.
static LOGGER_LOCK: Mutex<()> = Mutex::new(());

struct ErrorLog;

impl log::Log for ErrorLog {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        ERRORS.lock().unwrap().push(record.args().to_string());
        drop(LOGGER_LOCK.lock());
    }

    fn flush(&self) {}
}

/// Runs `test` in a process of its own, with a broker whose topic "small" refuses large records.
fn with_error_log(test: impl FnOnce(&TcpBroker)) {
    if let Some(output) = rerun_alone() {
        return assert_eq!(String::from_utf8_lossy(&output.stderr), "", "the logger takes the reports");
    }
    log::set_logger(&ErrorLog).unwrap();
    log::set_max_level(log::LevelFilter::Error);
    let broker = TcpBroker::start();
    broker.cluster().create(Topic { max_message_bytes: 200, ..Topic::new("small", 1) });
    test(&broker);
}

fn has_report() -> bool {
    !ERRORS.lock().unwrap().is_empty()
}

#[track_caller]
fn assert_reported(parts: &[&str]) {
    let line = &ERRORS.lock().unwrap()[0];
    assert!(parts.iter().all(|part| line.contains(part)), "{line}");
}

/// The flush would hang if the thread held the producer's lock while it reports.
#[test]
fn a_refusal_after_try_send_is_reported_and_still_returned() {
    with_error_log(|broker| {
        let _logger_lock = LOGGER_LOCK.lock().unwrap();
        let mut producer = broker.client().producer().unwrap();
        producer.try_send(&Record::new("small", &[0; 300])).unwrap();
        wait_until(has_report);
        assert_reported(&[UNRETURNED, "MESSAGE_TOO_LARGE", "\"small\""]);
        assert!(producer.flush().unwrap_err().to_string().starts_with("1 record was not stored"));
    });
}

/// The program never leaves the lock to the thread for its quiet time.
#[test]
fn a_refusal_is_reported_while_the_program_is_busy_with_another_topic() {
    with_error_log(|broker| {
        let mut producer = broker.client().producer().unwrap();
        producer.send("small", None, &[0; 300]).unwrap();
        let deadline = Deadline::start();
        while !has_report() {
            deadline.check();
            producer.send(TOPIC, None, b"").unwrap();
            std::thread::sleep(Duration::from_millis(1));
        }
        assert_reported(&[UNRETURNED]);
    });
}

#[test]
fn a_refusal_that_waits_for_the_handler_is_reported_and_still_handled() {
    with_error_log(|broker| {
        let (sender, outcomes) = channel();
        let client = broker.client();
        let mut producer = client.producer_with_handler(move |it| sender.send(it.outcome()).unwrap()).unwrap();
        producer.try_send(&Record::new("small", &[0; 300])).unwrap();
        wait_until(has_report);
        assert_reported(&["a failed batch that waits for its handler", "MESSAGE_TOO_LARGE", "\"small\""]);
        producer.run_for(Duration::ZERO).unwrap();
        assert!(matches!(outcomes.try_recv(), Ok(Outcome::Refused(_))));
    });
}

#[test]
fn a_failed_login_after_try_send_is_reported() {
    with_error_log(|broker| {
        let mut producer = super::tokens::client_with_tokens(broker, || "expired").producer().unwrap();
        producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
        wait_until(has_report);
        assert_reported(&["no call has returned yet", "the login to"]);
        producer.flush().unwrap_err();
    });
}

#[test]
fn an_outage_is_reported_and_its_records_stay_queued() {
    with_error_log(|broker| {
        broker.cluster().elect(0, -1, 0, 0);
        let client = broker.client().configure_producer(|config| config.delivery_timeout_ms = Some(1000));
        let mut producer = client.producer().unwrap();
        producer.try_send(&Record::new(TOPIC, b"value").partition(0)).unwrap();
        wait_until(has_report);
        assert_reported(&["a producer has been failing for", "with 1 record still queued", "LEADER_NOT_AVAILABLE"]);
        broker.cluster().elect(0, 0, 0, 0);
        wait_until(|| broker.values() == ["value"]);
    });
}

/// The two other producers have had their failures for longer, so they would report first.
#[test]
fn a_shared_producer_reports_only_the_refusals_that_nobody_awaits() {
    with_error_log(|broker| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let client = broker.client().tokio();
            let awaited = client.shared_producer().await.unwrap();
            awaited.send("small", None, &[0; 300]).await.unwrap().await.unwrap_err();
            let flushed = client.shared_producer().await.unwrap();
            drop(flushed.send("small", None, &[0; 300]).await.unwrap());
            flushed.flush().await.unwrap_err();
            tokio::time::sleep(Duration::from_secs(2)).await;

            let ignored = client.shared_producer().await.unwrap();
            for _ in 0..2 {
                drop(ignored.send("small", None, &[0; 300]).await.unwrap());
            }
            until(|| ERRORS.lock().unwrap().iter().any(|line| line.contains("2 records"))).await;
            assert_reported(&["a shared producer has an error", "2 records were not stored", "MESSAGE_TOO_LARGE"]);
            assert!(ignored.close().await.unwrap_err().to_string().starts_with("2 records were not stored"));
        });
    });
}

/// The call to `last_failure` would hang if the task held the producer's lock while it reports.
#[test]
fn a_shared_producer_reports_a_refusal_that_a_waiting_flush_has_not_returned() {
    with_error_log(|broker| {
        broker.cluster().elect(0, -1, 0, 0);
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let _logger_lock = LOGGER_LOCK.lock().unwrap();
        runtime.block_on(async {
            let producer = broker.client().tokio().shared_producer().await.unwrap();
            drop(producer.send("small", None, &[0; 300]).await.unwrap());
            drop(producer.send_record(&Record::new(TOPIC, b"value").partition(0)).await.unwrap());
            let flusher = producer.clone();
            tokio::spawn(async move { flusher.flush().await });
            wait_until(has_report);
            assert_reported(&["a shared producer has an error", "1 record was not stored", "MESSAGE_TOO_LARGE"]);
            let _ = producer.last_failure();
        });
    });
}

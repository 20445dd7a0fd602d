//! A `Client`'s blocking producer keeps sending while the program does something else.

use super::deadline::Deadline;
use super::tcp_broker::TcpBroker;
use crate::adapters::TOPIC;
use client_simulation::model::Topic;
use kafka_view_client::Error;
use kafka_view_client::producer::{Outcome, Record};
use std::cell::RefCell;
use std::rc::Rc;
use std::thread;
use std::time::Duration;

/// It is many times the time after which the thread takes over.
const A_WHILE: Duration = Duration::from_millis(200);

fn sleep_until(mut condition: impl FnMut() -> bool) {
    let deadline = Deadline::start();
    while !condition() {
        deadline.check();
        thread::sleep(Duration::from_millis(1));
    }
}

#[test]
fn records_are_stored_without_another_call() {
    let broker = TcpBroker::start();
    // The name makes the thread look it up.
    broker.cluster().advertised_host = Some("localhost");
    let mut producer = broker.client().lazy().producer().unwrap();
    for count in 1..=3 {
        producer.send(TOPIC, None, b"sent").unwrap();
        producer.try_send(&Record::new(TOPIC, b"tried")).unwrap();
        sleep_until(|| broker.values().len() == 2 * count);
    }
}

#[test]
fn calls_without_io_do_not_keep_the_thread_away() {
    let broker = TcpBroker::start();
    let mut producer = broker.client().producer().unwrap();
    sleep_until(|| {
        producer.partition_count(TOPIC).unwrap();
        assert!(producer.last_failure().is_none());
        assert!(matches!(producer.try_send(&Record::new(TOPIC, b"value")), Ok(()) | Err(Error::Full)));
        !broker.values().is_empty()
    });
}

#[test]
fn the_time_of_the_thread_counts_against_no_delivery_timeout() {
    const TIMEOUT_MS: u32 = 1000;
    let broker = TcpBroker::start();
    broker.cluster().elect(0, -1, 0, 0);
    let client = broker.client().configure_producer(|config| config.delivery_timeout_ms = Some(TIMEOUT_MS));
    let mut producer = client.producer().unwrap();
    producer.try_send(&Record::new(TOPIC, b"value").partition(0)).unwrap();
    sleep_until(|| producer.last_failure().is_some());
    thread::sleep(Duration::from_millis((2 * TIMEOUT_MS).into()));
    broker.cluster().elect(0, 0, 0, 0);
    sleep_until(|| broker.values().len() == 1);
}

#[test]
fn a_flush_after_the_time_of_the_thread_still_gives_up() {
    let broker = TcpBroker::start();
    broker.cluster().elect(0, -1, 0, 0);
    let mut producer =
        broker.client().configure_producer(|config| config.delivery_timeout_ms = Some(300)).producer().unwrap();
    producer.try_send(&Record::new(TOPIC, b"value").partition(0)).unwrap();
    sleep_until(|| producer.last_failure().is_some());
    assert!(producer.flush().unwrap_err().to_string().contains("1 record was not stored"));
}

#[test]
fn a_handler_need_not_be_send_and_runs_only_inside_calls() {
    let broker = TcpBroker::start();
    let outcomes = Rc::new(RefCell::new(Vec::new()));
    let seen = Rc::clone(&outcomes);
    let mut producer =
        broker.client().producer_with_handler(move |delivery| seen.borrow_mut().push(delivery.outcome())).unwrap();
    producer.send(TOPIC, None, b"value").unwrap();
    sleep_until(|| broker.values().len() == 1);
    thread::sleep(A_WHILE);
    assert_eq!(outcomes.borrow().len(), 0);
    // Without this, a program that only calls `try_send` would fill the memory with stored records.
    sleep_until(|| {
        producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
        !outcomes.borrow().is_empty()
    });
    assert!(matches!(outcomes.borrow()[0], Outcome::Stored { .. }));
}

#[test]
fn a_failure_on_the_thread_is_returned_by_a_later_call() {
    let broker = TcpBroker::start();
    broker.cluster().create(Topic { max_message_bytes: 200, ..Topic::new("small", 1) });
    let mut producer = broker.client().producer().unwrap();
    producer.send("small", None, &[0; 300]).unwrap();
    producer.try_send(&Record::new("small", b"next")).unwrap();
    sleep_until(|| broker.values() == ["next"]);
    assert!(producer.send(TOPIC, None, b"value").unwrap_err().to_string().contains("1 record was not stored"));
}

#[test]
fn a_program_that_pauses_learns_of_a_missing_topic() {
    let broker = TcpBroker::start();
    let mut producer = broker.client().grace_period(Duration::from_millis(100)).producer().unwrap();
    sleep_until(|| {
        thread::sleep(Duration::from_millis(600));
        producer.send("typo", None, b"value").is_err()
    });
}

#[test]
fn after_a_disconnect_the_thread_rests_until_a_call_that_may_wait() {
    let broker = TcpBroker::start();
    let mut producer = broker.client().producer().unwrap();
    producer.disconnect();
    producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
    thread::sleep(A_WHILE);
    assert_eq!(broker.values().len(), 0);
    producer.send(TOPIC, None, b"value").unwrap();
    sleep_until(|| broker.values().len() == 2);
}

//! What becomes of the records of a producer that is dropped without a flush.

use super::deadline::{Deadline, HOUR_MS, wait_until};
use super::own_process::rerun_alone;
use super::tcp_broker::TcpBroker;
use super::tokens::client_with_tokens;
use crate::adapters::TOPIC;
use client_simulation::model::{TOKEN, Topic};
use client_simulation::trace::{self, take_client_log};
use kafka_view_client::owned::Producer;
use kafka_view_client::producer::{Flushed, Record};
use kafka_view_client::{Client, Sasl};
use log::Level;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// Its records leave only in a flush. Errors are logged from here on.
fn lingering(broker: &TcpBroker) -> Client {
    trace::enable();
    broker.client().configure_producer(|config| {
        config.linger_ms = HOUR_MS;
        config.delivery_timeout_ms = None;
    })
}

fn queue(producer: &mut Producer, count: usize) {
    for _ in 0..count {
        producer.try_send(&Record::new(TOPIC, b"value").partition(0)).unwrap();
    }
}

/// Returns the cause or the advice that follows the count.
#[track_caller]
fn assert_loss_is_logged(count: usize) -> String {
    let expected = format!("a producer was dropped with queued records, so {count} may not have been stored: ");
    let log = take_client_log(Level::Error);
    let [line] = &log[..] else { panic!("{log:?}") };
    line.strip_prefix(&expected).unwrap_or_else(|| panic!("{line}")).into()
}

/// A producer whose `flush_timeout` has just given up on three records. Their partition has its leader back.
fn after_a_flush_in_vain(broker: &TcpBroker) -> Producer {
    broker.cluster().elect(0, -1, 0, 0);
    let mut producer = lingering(broker).producer().unwrap();
    queue(&mut producer, 3);
    assert_eq!(producer.flush_timeout(Duration::from_millis(20)).unwrap(), Flushed::TimedOut);
    broker.cluster().elect(0, 0, 0, 0);
    producer
}

/// Drops the producer that `prepare` returns. Starts over with a new broker if a busy machine has used up the time of the drop.
fn drop_in_time(prepare: impl Fn(&TcpBroker) -> Producer) -> TcpBroker {
    let deadline = Deadline::start();
    loop {
        let broker = TcpBroker::start();
        let producer = prepare(&broker);
        let start = Instant::now();
        drop(producer);
        if start.elapsed() < Duration::from_secs(4) {
            return broker;
        }
        take_client_log(Level::Error);
        deadline.check();
    }
}

#[test]
fn a_blocking_producer_flushes() {
    let broker = drop_in_time(|broker| {
        let mut producer = lingering(broker).producer().unwrap();
        queue(&mut producer, 100);
        producer
    });
    assert_eq!(broker.values().len(), 100);
    assert_eq!(take_client_log(Level::Error), [""; 0]);
}

#[test]
fn a_drop_gives_up_in_an_outage_although_the_records_never_expire() {
    let broker = TcpBroker::start();
    broker.cluster().elect(0, -1, 0, 0);
    let mut producer = lingering(&broker).producer().unwrap();
    queue(&mut producer, 7);
    drop(producer);
    let cause = assert_loss_is_logged(7);
    assert!(cause.contains("LEADER_NOT_AVAILABLE"), "{cause}");
}

#[test]
fn a_record_that_is_refused_during_the_drop_is_logged() {
    drop_in_time(|broker| {
        broker.cluster().create(Topic { max_message_bytes: 200, ..Topic::new("small", 1) });
        let mut producer = lingering(broker).producer().unwrap();
        producer.try_send(&Record::new("small", &[0; 300])).unwrap();
        producer
    });
    let log = take_client_log(Level::Error);
    assert!(matches!(&log[..], [line] if line.contains("1 record was not stored")), "{log:?}");
}

#[test]
fn a_panic_does_not_wait_for_a_flush() {
    let broker = TcpBroker::start();
    let mut producer = lingering(&broker).producer().unwrap();
    let panics = AssertUnwindSafe(move || {
        queue(&mut producer, 3);
        panic!("on purpose");
    });
    catch_unwind(panics).unwrap_err();
    assert_loss_is_logged(3);
    assert_eq!(broker.values().len(), 0);
}

#[test]
fn a_drop_does_not_repeat_a_flush_that_has_given_up() {
    let broker = TcpBroker::start();
    drop(after_a_flush_in_vain(&broker));
    assert_loss_is_logged(3);
    assert_eq!(broker.values().len(), 0);
}

#[test]
fn a_drop_does_not_repeat_a_flush_that_has_failed() {
    let broker = TcpBroker::start();
    let client = lingering(&broker).sasl(Sasl::plain("user", "password"));
    let mut producer = client.lazy().producer().unwrap();
    queue(&mut producer, 3);
    producer.flush().unwrap_err();
    drop(producer);
    assert_loss_is_logged(3);
}

#[test]
fn an_error_from_before_the_drop_does_not_end_its_flush() {
    let broker = drop_in_time(|broker| {
        let token = Arc::new(Mutex::new("expired"));
        let source = Arc::clone(&token);
        let mut producer = client_with_tokens(broker, move || *source.lock().unwrap()).producer().unwrap();
        queue(&mut producer, 3);
        wait_until(|| producer.last_error().is_some());
        // The thread rests, so it does not see the error end.
        producer.disconnect();
        *token.lock().unwrap() = TOKEN;
        producer
    });
    assert_eq!(broker.values().len(), 3);
}

#[test]
fn a_record_after_a_flush_that_has_given_up_gets_its_chance() {
    let broker = drop_in_time(|broker| {
        let mut producer = after_a_flush_in_vain(broker);
        queue(&mut producer, 1);
        producer
    });
    assert_eq!(broker.values().len(), 4);
}

#[test]
fn a_shared_producer_logs_the_records_that_the_end_of_its_runtime_loses() {
    for is_handle_kept in [false, true] {
        let broker = TcpBroker::start();
        broker.cluster().elect(0, -1, 0, 0);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let _handle = runtime.block_on(async {
            let producer = lingering(&broker).tokio().shared_producer().await.unwrap();
            for _ in 0..3 {
                producer.send_record(&Record::new(TOPIC, b"value").partition(0)).await.unwrap();
            }
            is_handle_kept.then_some(producer)
        });
        drop(runtime);
        let log = take_client_log(Level::Error);
        assert!(matches!(&log[..], [line] if line.contains("(0 refused, 3 unknown)")), "{log:?}");
    }
}

#[test]
fn a_shared_producer_logs_a_failure_unless_close_returns_it() {
    for is_closed in [false, true] {
        let broker = TcpBroker::start();
        broker.cluster().create(Topic { max_message_bytes: 200, ..Topic::new("small", 1) });
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let producer = lingering(&broker).tokio().shared_producer().await.unwrap();
            let queued = producer.send("small", None, &[0; 300]).await.unwrap();
            if is_closed {
                producer.close().await.unwrap_err();
            }
            drop(producer);
            queued.await.unwrap_err();
        });
        drop(runtime);
        let log = take_client_log(Level::Error);
        assert_eq!(log.iter().filter(|line| line.contains("(1 refused, 0 unknown)")).count(), usize::from(!is_closed));
    }
}

#[test]
fn without_a_logger_the_loss_is_reported_on_standard_error() {
    let Some(output) = rerun_alone() else {
        let mut producer = Client::new("localhost").lazy().producer().unwrap();
        // Neither the resting thread nor a drop during a panic connects.
        producer.disconnect();
        producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
        let unwinds = move || {
            let _producer = producer;
            std::panic::resume_unwind(Box::new(()));
        };
        return assert!(catch_unwind(AssertUnwindSafe(unwinds)).is_err());
    };
    let expected = "kafka-view: a producer was dropped with queued records, so 1 may not have been stored: \
                    end with a successful `flush`\n";
    assert_eq!(String::from_utf8_lossy(&output.stderr), expected);
}

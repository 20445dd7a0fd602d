//! A `Client`'s blocking producer keeps sending while the program does something else.

use super::deadline::Deadline;
use super::own_process::rerun_alone;
use super::tcp_broker::TcpBroker;
use super::tokens::client_with_tokens;
use crate::adapters::TOPIC;
use client_simulation::model::{TOKEN, Topic};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::owned::Producer;
use kafka_view_client::producer::{Outcome, Record};
use kafka_view_client::{AuthError, Error, Sasl};
use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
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
fn a_failure_on_the_thread_is_returned_by_a_later_send_to_its_topic() {
    let broker = TcpBroker::start();
    broker.cluster().create(Topic { max_message_bytes: 200, ..Topic::new("small", 1) });
    let mut producer = broker.client().producer().unwrap();
    producer.send("small", None, &[0; 300]).unwrap();
    producer.try_send(&Record::new("small", b"next")).unwrap();
    sleep_until(|| broker.values() == ["next"]);
    producer.send(TOPIC, None, b"value").unwrap();
    let error = producer.send("small", None, b"dropped").unwrap_err().to_string();
    assert!(
        error.starts_with("this record was not queued, because earlier records failed: 1 record was not stored"),
        "{error}"
    );
    producer.flush().unwrap();
    assert_eq!(broker.values(), ["next", "value"]);
}

#[test]
fn an_error_says_if_its_totals_cover_several_topics() {
    let broker = TcpBroker::start();
    for name in ["small", "tiny"] {
        broker.cluster().create(Topic { max_message_bytes: 200, ..Topic::new(name, 1) });
    }
    let mut producer = broker.client().producer().unwrap();
    for (topics, expected) in [(["small", "tiny"], ", in several topics"), (["small", "small"], ": ")] {
        for topic in topics {
            producer.try_send(&Record::new(topic, &[0; 300])).unwrap();
        }
        let error = producer.flush().unwrap_err().to_string();
        assert!(error.starts_with(&format!("2 records were not stored{expected}")), "{error}");
    }
}

#[test]
fn a_program_that_pauses_learns_of_a_missing_topic() {
    let broker = TcpBroker::start();
    let mut producer = broker.client().grace_period(Duration::from_millis(100)).producer().unwrap();
    let mut error = None;
    sleep_until(|| {
        thread::sleep(Duration::from_millis(600));
        error = producer.send("typo", None, b"value").err();
        error.is_some()
    });
    let error = error.unwrap();
    assert_eq!(error.reason(), Some(Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)), "{error}");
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

#[test]
fn an_error_that_the_thread_has_seen_end_is_not_returned() {
    let broker = TcpBroker::start();
    let has_failed = AtomicBool::new(false);
    let client = client_with_tokens(&broker, move || if has_failed.swap(true, SeqCst) { TOKEN } else { "expired" });
    let mut producer = client.producer().unwrap();
    producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
    sleep_until(|| broker.values().len() == 1);
    producer.send(TOPIC, None, b"value").unwrap();
    producer.flush().unwrap();
}

#[test]
fn an_error_that_lasts_is_returned_and_the_machine_has_its_details() {
    let broker = TcpBroker::start();
    let mut producer = client_with_tokens(&broker, || "expired").producer().unwrap();
    producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
    sleep_until(|| {
        producer.with_machine(|machine| machine.login_failure().is_some() && machine.last_error().is_some())
    });
    let error = producer.send(TOPIC, None, b"value").unwrap_err();
    assert_eq!(error.reason(), Some(AuthError::Rejected.into()), "{error}");
}

/// A producer whose thread has stored a record after its token source has panicked once.
fn after_a_panic_on_the_thread(broker: &TcpBroker) -> Producer {
    let has_panicked = AtomicBool::new(false);
    let client = client_with_tokens(broker, move || {
        assert!(has_panicked.swap(true, SeqCst), "no token");
        TOKEN
    });
    let mut producer = client.producer().unwrap();
    producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
    sleep_until(|| broker.values().len() == 1);
    producer
}

fn panic_message(call: impl FnOnce()) -> &'static str {
    *catch_unwind(AssertUnwindSafe(call)).unwrap_err().downcast().unwrap()
}

#[test]
fn the_next_call_resumes_a_panic_and_the_thread_goes_on() {
    let broker = TcpBroker::start();
    let mut producer = after_a_panic_on_the_thread(&broker);
    assert_eq!(panic_message(|| producer.send(TOPIC, None, b"lost").unwrap()), "no token");
    producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
    sleep_until(|| broker.values() == ["value"; 2]);
}

#[test]
fn a_drop_resumes_a_panic_unless_it_is_unwinding() {
    let producer = after_a_panic_on_the_thread(&TcpBroker::start());
    assert_eq!(panic_message(|| drop(producer)), "no token");
    let producer = after_a_panic_on_the_thread(&TcpBroker::start());
    let panics = move || {
        let _producer = producer;
        panic!("on purpose");
    };
    assert_eq!(panic_message(panics), "on purpose");
}

#[test]
fn a_split_batch_does_not_wait_for_the_handler() {
    let broker = TcpBroker::start();
    broker.cluster().create(Topic { max_message_bytes: 400, ..Topic::new("small", 1) });
    let seen = Rc::new(RefCell::new(Vec::new()));
    let by_handler = Rc::clone(&seen);
    let client = broker.client();
    let mut producer = client
        .producer_with_handler(move |delivery| {
            let first = by_handler.borrow().len();
            assert!(
                matches!(delivery.outcome(), Outcome::Stored { base_offset, .. } if base_offset == Some(first as i64))
            );
            assert_eq!((delivery.topic(), delivery.partition()), ("small", Some(0)));
            let batch = delivery.records().batches().next().unwrap().unwrap();
            assert_eq!(batch.records_count(), Some(delivery.count() as i32));
            by_handler.borrow_mut().extend(delivery.ids());
        })
        .unwrap();
    // While the thread rests, the records form one batch.
    producer.disconnect();
    for id in 0..20 {
        producer.try_send(&Record::new("small", &[b'x'; 100]).id(id)).unwrap();
    }
    producer.run_for(Duration::ZERO).unwrap();
    sleep_until(|| broker.values().len() == 20);
    producer.flush().unwrap();
    assert_eq!(*seen.borrow(), Vec::from_iter(0..20));
}

/// It runs itself in a process of its own, in which no other test has installed a logger.
#[test]
fn a_program_may_hold_the_lock_of_its_logger() {
    static HAS_LOGGED: AtomicBool = AtomicBool::new(false);
    struct StdoutLogger;
    impl log::Log for StdoutLogger {
        fn enabled(&self, _: &log::Metadata<'_>) -> bool {
            true
        }

        fn log(&self, record: &log::Record<'_>) {
            // In a build of the workspace, mio traces its calls too. The client cannot defer those records.
            if !record.target().starts_with("kafka_view_client::") {
                return;
            }
            HAS_LOGGED.fetch_or(thread::current().name() == Some("kafka-view-producer"), SeqCst);
            drop(std::io::stdout().lock());
        }

        fn flush(&self) {}
    }

    if rerun_alone().is_some() {
        return;
    }
    log::set_logger(&StdoutLogger).unwrap();
    log::set_max_level(log::LevelFilter::Trace);
    let broker = TcpBroker::start();
    let token = Arc::new(TOKEN);
    let in_producer = Arc::clone(&token);
    let mut producer = client_with_tokens(&broker, move || *in_producer).producer().unwrap();

    // A logger that does not block leaves a thread working.
    let mut other = broker.client().sasl(Sasl::oauth_bearer(&TOKEN)).producer().unwrap();
    other.try_send(&Record::new(TOPIC, b"value")).unwrap();
    sleep_until(|| broker.values().len() == 1);
    drop(other);

    let _stdout = std::io::stdout().lock();
    HAS_LOGGED.store(false, SeqCst);
    producer.try_send(&Record::new(TOPIC, b"value")).unwrap();
    sleep_until(|| HAS_LOGGED.load(SeqCst));
    producer.send(TOPIC, None, b"value").unwrap();
    producer.flush().unwrap();
    drop(producer);
    assert_eq!(Arc::strong_count(&token), 1, "the producer's state has outlived the drop");
}

#[test]
#[cfg(target_os = "linux")]
fn the_thread_sleeps_when_nothing_can_be_sent_and_ends_with_the_producer() {
    use std::{fs, path::Path, sync::OnceLock};

    // After the small record, the queue is empty. The large one is refused, and waits for the handler.
    for value in [&[0; 10][..], &[0; 300]] {
        let broker = TcpBroker::start();
        broker.cluster().create(Topic { max_message_bytes: 200, ..Topic::new("small", 1) });
        let task = Arc::new(OnceLock::new());
        let on_thread = Arc::clone(&task);
        let client = client_with_tokens(&broker, move || {
            on_thread.get_or_init(|| Path::new("/proc").join(fs::read_link("/proc/thread-self").unwrap()));
            TOKEN
        });
        let mut producer = client.producer_with_handler(|_| ()).unwrap();
        producer.try_send(&Record::new("small", value)).unwrap();
        sleep_until(|| broker.cluster().requests.iter().any(|(api, ..)| *api == ApiKey::PRODUCE));
        let task = task.get().unwrap();
        let state_and_wake_ups = || {
            let status = fs::read_to_string(task.join("status")).unwrap();
            String::from_iter(status.lines().filter(|line| line.starts_with("State") || line.contains("ctxt_switches")))
        };
        sleep_until(|| {
            let before = state_and_wake_ups();
            thread::sleep(A_WHILE);
            before.contains("sleeping") && state_and_wake_ups() == before
        });
        drop(producer);
        sleep_until(|| !task.exists());
    }
}

//! A producer that the child of a `fork` has inherited.
#![allow(unsafe_code, reason = "std has no fork")]

use super::deadline::{PATIENCE, wait_until};
use super::own_process::rerun_alone;
use super::tcp_broker::TcpBroker;
use crate::adapters::TOPIC;
use kafka_view_client::owned::Producer;
use kafka_view_client::producer::{Delivery, Record};
use kafka_view_client::{Error, Invalid};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

const FORKED: Error = Error::Invalid(Invalid::Forked);

/// Lets a child use the producer and drop it. Returns the parent's producer if the child has neither panicked nor hung.
fn in_child<P>(producer: P, test: impl FnOnce(&mut P)) -> P {
    // SAFETY: the child runs only `test` and the drop, and the C library keeps its allocator usable.
    let child = unsafe { libc::fork() };
    if child == 0 {
        // SAFETY: it takes no pointers.
        unsafe { libc::alarm(PATIENCE.as_secs() as u32) };
        let result = catch_unwind(AssertUnwindSafe(move || test(&mut { producer })));
        // SAFETY: it takes no pointers.
        unsafe { libc::_exit(result.is_err().into()) };
    }
    let mut status = -1;
    // SAFETY: `status` outlives the call.
    unsafe { libc::waitpid(child, &raw mut status, 0) };
    assert_eq!(status, 0);
    producer
}

fn assert_every_call_fails(producer: &mut Producer) {
    // The next record makes a step due.
    std::thread::sleep(Duration::from_millis(2));
    let record = Record::new(TOPIC, b"child");
    for result in [
        producer.send_record(&record),
        producer.send_all([record]),
        producer.flush(),
        producer.flush_timeout(PATIENCE).map(drop),
        producer.run_for(PATIENCE),
        producer.ready(),
        producer.partition_count("unknown").map(drop),
    ] {
        assert_eq!(result.unwrap_err().reason(), Some(FORKED));
    }
    let first_error = std::iter::repeat_with(|| producer.try_send(&record)).find_map(Result::err);
    assert_eq!(first_error, Some(FORKED));
    producer.disconnect();
    assert_eq!(producer.last_failure().unwrap().reason(), Some(FORKED));
}

#[test]
fn a_child_can_do_no_io_and_leaves_the_parents_producer_working() {
    if rerun_alone().is_some() {
        return;
    }
    let broker = TcpBroker::start();
    let mut producer = broker.client().memory(1 << 20).producer().unwrap();
    producer.send_record(&Record::new(TOPIC, b"before").partition(1)).unwrap();
    producer.flush().unwrap();
    let mut producer = in_child(producer, assert_every_call_fails);

    // The thread holds the lock while it waits for a leader.
    broker.cluster().elect(0, -1, 0, 0);
    producer.try_send(&Record::new(TOPIC, b"waiting").partition(0)).unwrap();
    wait_until(|| producer.last_failure().is_some());
    std::thread::sleep(Duration::from_millis(100));
    let mut producer = in_child(producer, assert_every_call_fails);

    broker.cluster().elect(0, 0, 0, 0);
    producer.flush().unwrap();
    assert_eq!(broker.values(), ["before", "waiting"]);
}

#[test]
fn a_child_neither_calls_nor_drops_the_parents_handler() {
    struct OnlyInParent(u32);
    impl OnlyInParent {
        fn check(&self) {
            assert_eq!(std::process::id(), self.0);
        }
    }
    impl Drop for OnlyInParent {
        fn drop(&mut self) {
            self.check();
        }
    }

    if rerun_alone().is_some() {
        return;
    }
    let broker = TcpBroker::start();
    let guard = OnlyInParent(std::process::id());
    let (sender, outcomes) = std::sync::mpsc::channel();
    let handler = move |_: &mut Delivery<'_, '_>| {
        guard.check();
        sender.send(()).unwrap();
    };
    let mut producer = broker.client().producer_with_handler(handler).unwrap();
    let record = Record::new(TOPIC, b"value");
    producer.try_send(&record).unwrap();
    wait_until(|| producer.with_machine(|machine| machine.is_empty()));
    let mut producer = in_child(producer, |producer| assert_eq!(producer.try_send(&record), Err(FORKED)));
    producer.flush().unwrap();
    assert_eq!(outcomes.try_iter().count(), 1);
}

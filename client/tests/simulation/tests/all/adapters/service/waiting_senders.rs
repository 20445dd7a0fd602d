//! The order in which a full shared producer serves its senders.

use super::owned::{client, client_with_mute, record, shared};
use kafka_view_client::owned::{SharedProducer, Tokio};
use kafka_view_client::producer::Record;
use kafka_view_client::{Client, Error, Invalid};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Waker};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::timeout;

const LEN: usize = 1 << 20;
const PATIENCE: Duration = Duration::from_secs(60);

/// A large record loses its priority once no memory has been freed for a second. This is a little less.
const STALL: Duration = Duration::from_millis(900);

static SMALL: [u8; 2000] = [0; 2000];
static LARGE: [u8; 400_000] = [0; 400_000];

/// With a delivery timeout, `send` could wait for the link before the memory is full, depending on the response times.
fn without_timeout(client: Client<Tokio>) -> Client<Tokio> {
    client.configure_producer(|config| config.delivery_timeout_ms = None)
}

/// Polls a future once.
fn is_pending(future: impl Future) -> bool {
    pin!(future).poll(&mut Context::from_waker(Waker::noop())).is_pending()
}

/// A producer that knows the partitions. With three nodes, the leader of partition 2 is dead.
async fn producer(nodes: usize) -> SharedProducer {
    let producer = without_timeout(client(&shared(nodes))).shared_producer().await.unwrap();
    producer.send_record(&record(b"").partition(0)).await.unwrap().await.unwrap();
    producer
}

/// Sends without letting the producer's task run, until the memory is full.
fn fill(producer: &SharedProducer, record: &Record<'_>) {
    // A single pending call may only have yielded.
    while !(0..3).all(|_| is_pending(producer.send_record(record))) {}
}

#[tokio::test]
async fn a_large_record_is_not_starved_by_small_ones() {
    for partition in [0, 1] {
        let start = Instant::now();
        while let Err(longest_pause) = send_large_record_in_a_flood(partition).await {
            // To the producer, a stalled machine is a silent broker, so small records may overtake. Such a run proves nothing.
            assert!(longest_pause >= STALL && start.elapsed() < 4 * PATIENCE, "the large record is starved");
        }
    }
}

/// If the flood of small records ends before the large record is accepted, returns the longest pause in the flood.
async fn send_large_record_in_a_flood(partition: i32) -> Result<(), Duration> {
    let producer = producer(1).await;
    let small = record(&SMALL).partition(0);
    let large = record(b"").partition(partition).key(&LARGE);
    let mut accepted_at = Instant::now();
    fill(&producer, &small);
    let flood = async {
        let mut longest_pause = Duration::ZERO;
        for _ in 0..5 * LEN / SMALL.len() {
            producer.send_record(&small).await.unwrap();
            let now = Instant::now();
            longest_pause = longest_pause.max(now - accepted_at);
            accepted_at = now;
        }
        longest_pause
    };
    tokio::select! {
        biased;
        longest_pause = flood => return Err(longest_pause),
        queued = producer.send_record(&large) => queued.unwrap().await.unwrap(),
    };
    Ok(())
}

#[tokio::test]
async fn waiting_records_are_stored_in_the_order_of_their_calls() {
    let producer = producer(1).await;
    fill(&producer, &record(&SMALL).partition(0));
    let mut senders = JoinSet::new();
    for (number, len) in [200_000, 1, 5000, 1, 200_000, 100, 7000, 1].into_iter().enumerate() {
        let producer = producer.clone();
        let mut send = Box::pin(async move {
            let queued = producer.send_record(&record(b"").key(&LARGE[..len]).partition(0)).await.unwrap();
            (number, queued.await.unwrap().offset)
        });
        // The first poll may only yield.
        assert!(is_pending(&mut send) && is_pending(&mut send));
        senders.spawn(send);
    }
    let mut offsets = timeout(PATIENCE, senders.join_all()).await.unwrap();
    offsets.sort_unstable();
    assert!(offsets.is_sorted_by_key(|(_, offset)| *offset), "{offsets:?}");
}

#[tokio::test]
#[cfg_attr(kafka_view_small, ignore = "for hosts")]
async fn a_record_for_which_the_memory_would_grow_waits_for_its_turn() {
    let client = without_timeout(client(&shared(1))).configure(|config| config.memory_limit = 8 * LEN);
    let producer = client.shared_producer().await.unwrap();
    producer.send_record(&record(b"").partition(0)).await.unwrap().await.unwrap();
    let small = record(&SMALL).partition(0);
    fill(&producer, &small);
    let mut earlier = pin!(producer.send_record(&small));
    assert!(is_pending(&mut earlier) && is_pending(&mut earlier));
    let bytes = vec![0; 2 * LEN];
    let oversized = record(b"").key(&bytes).partition(0);
    let mut later = pin!(producer.send_record(&oversized));
    assert!(is_pending(&mut later) && is_pending(&mut later));
    let (earlier, later) = timeout(PATIENCE, async { tokio::join!(earlier, later) }).await.unwrap();
    assert!(earlier.is_ok() && later.is_ok());
}

#[tokio::test]
async fn a_canceled_or_hopeless_record_gives_up_its_place() {
    let producer = producer(1).await;
    let small = record(&SMALL).partition(0);
    let large = record(b"").key(&LARGE).partition(0);
    let bytes = vec![0; LEN];
    fill(&producer, &small);
    let mut canceled = Box::pin(producer.send_record(&large));
    assert!(is_pending(&mut canceled) && is_pending(&mut canceled));
    // The second is smaller than the memory, so only an attempt shows that it can never fit.
    let hopeless = [LEN, LEN - 30].map(|len| record(b"").key(&bytes[..len]).partition(0));
    assert!(matches!(producer.send_record(&hopeless[0]).await.unwrap_err().reason(), Some(Error::TooSmall { .. })));
    let others = async {
        tokio::join!(producer.send_record(&hopeless[1]), producer.send_record(&small), async {
            tokio::time::sleep(Duration::from_millis(20)).await;
            drop(canceled);
        })
    };
    let (refused, accepted, ()) = timeout(PATIENCE, others).await.unwrap();
    assert!(matches!(refused.unwrap_err().reason(), Some(Error::TooSmall { .. })));
    accepted.unwrap().await.unwrap();
}

#[tokio::test]
async fn a_large_record_gives_way_while_a_dead_leader_has_the_memory() {
    let producer = producer(3).await;
    fill(&producer, &record(&SMALL).partition(2));
    let large = record(b"").key(&LARGE).partition(1);
    let healthy = async {
        for _ in 0..20 {
            producer.send_record(&record(b"healthy").partition(0)).await.unwrap().await.unwrap();
        }
    };
    tokio::select! {
        biased;
        _ = producer.send_record(&large) => panic!("the memory should be full"),
        result = timeout(PATIENCE, healthy) => result.unwrap(),
    }
}

#[tokio::test]
async fn a_large_record_gives_way_while_a_silent_leader_has_the_memory() {
    assert_eq!(send_beside_a_silent_leader(without_timeout).await, 0);
}

/// The link allows a queue of at most 2 MB, depending on the first response's time. Sealing the batches can make room for one
/// more record.
#[tokio::test]
async fn a_silent_leader_does_not_use_up_the_queue_that_the_link_allows() {
    assert!(send_beside_a_silent_leader(|client| client.memory(16 * LEN)).await <= 1);
}

/// Fills the queue of a silent leader, and stores a record on another leader while large records wait for the silent one. Returns
/// how many of those were accepted.
async fn send_beside_a_silent_leader(edit: fn(Client<Tokio>) -> Client<Tokio>) -> usize {
    let is_mute = Arc::new(AtomicBool::new(false));
    let client = edit(client_with_mute(&shared(2), Arc::clone(&is_mute)));
    let client = client.configure(|config| config.request_timeout_ms = 10 * PATIENCE.as_millis() as u32);
    let producer = client.shared_producer().await.unwrap();
    producer.send_record(&record(b"").partition(1)).await.unwrap().await.unwrap();
    is_mute.store(true, Ordering::Relaxed);
    fill(&producer, &record(&SMALL).partition(1));
    let mut accepted = 0;
    let stuck = async {
        loop {
            producer.send_record(&record(b"").key(&LARGE).partition(1)).await.unwrap();
            accepted += 1;
        }
    };
    let healthy = async {
        tokio::time::sleep(Duration::from_millis(20)).await;
        producer.send_record(&record(b"healthy").partition(0)).await.unwrap().await.unwrap();
    };
    // The response for the healthy record may raise the limit, so it ends the count.
    tokio::select! {
        biased;
        result = timeout(PATIENCE, healthy) => result.unwrap(),
        _ = stuck => {}
    }
    accepted
}

#[tokio::test]
async fn senders_that_nothing_polls_hold_up_no_other() {
    let small = record(&SMALL).partition(0);
    for waiting in [small, record(b"").key(&LARGE).partition(0)] {
        let producer = producer(1).await;
        fill(&producer, &small);
        let mut neglected = Vec::from_iter((0..300).map(|_| Box::pin(producer.send_record(&waiting))));
        assert!(neglected.iter_mut().all(|send| is_pending(&mut *send) && is_pending(send)));
        timeout(PATIENCE, producer.send_record(&small)).await.unwrap().unwrap().await.unwrap();
        timeout(PATIENCE, neglected.pop().unwrap()).await.unwrap().unwrap().await.unwrap();
    }
}

#[tokio::test]
async fn closing_ends_every_wait() {
    let producer = producer(3).await;
    let stuck = record(&SMALL).partition(2);
    fill(&producer, &stuck);
    let mut senders = JoinSet::new();
    for _ in 0..3 {
        let producer = producer.clone();
        let mut send = Box::pin(async move { producer.send_record(&stuck.key(&LARGE)).await.unwrap_err().reason() });
        assert!(is_pending(&mut send) && is_pending(&mut send));
        senders.spawn(send);
    }
    assert!(is_pending(producer.close()));
    assert_eq!(timeout(PATIENCE, senders.join_all()).await.unwrap(), [Some(Invalid::Closed.into()); 3]);
}

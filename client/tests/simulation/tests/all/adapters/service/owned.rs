//! Owned clients and the shared producer, against the model.

use super::deadline::{Deadline, HOUR_MS, PATIENCE, until};
use crate::adapters::{TOPIC, answer, assert_stored, cluster};
use client_simulation::model::{Cluster, Connection, PASSWORD, Topic, USER};
use kafka_view_client::adapters::TokioNetwork;
use kafka_view_client::consumer::Start;
use kafka_view_client::owned::{self, Consumer, DeliveryError, SharedProducer, Tokio};
use kafka_view_client::producer::{Delivery, ProduceError, Record};
use kafka_view_client::share::AcknowledgeType;
use kafka_view_client::{AuthError, Client, ClientError, Error, Invalid, Sasl, TokenSource};
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::task::{JoinSet, yield_now};
use tokio::time::timeout;

pub(super) type Shared = Arc<Mutex<Cluster>>;

const LEN: usize = 1 << 20;
const SILENT: &str = "broker-2";

pub(super) fn shared(nodes: usize) -> Shared {
    Arc::new(Mutex::new(cluster(nodes)))
}

/// A client of the model, with `LEN` bytes of memory. The third broker refuses its connections.
pub(super) fn client(cluster: &Shared) -> Client<Tokio> {
    client_with_mute(cluster, Arc::default())
}

/// Like `client`. While `is_mute` is set, the second broker answers nothing.
pub(super) fn client_with_mute(cluster: &Shared, is_mute: Arc<AtomicBool>) -> Client<Tokio> {
    let cluster = Arc::clone(cluster);
    let client = Client::new("broker-0").memory(LEN).configure(|config| config.connect_timeout_ms = HOUR_MS);
    let connector = move |host: String, port| std::future::ready(connect(&cluster, &is_mute, &host, port));
    client.allow_plaintext_secrets().tokio().connector(connector)
}

/// The network of `client`, for the adapters.
pub(super) fn network(cluster: &Shared) -> TokioNetwork<DuplexStream> {
    let cluster = Arc::clone(cluster);
    TokioNetwork::with_connector(move |host, port| std::future::ready(connect(&cluster, &Arc::default(), &host, port)))
        .unwrap()
}

fn connect(cluster: &Shared, is_mute: &Arc<AtomicBool>, host: &str, port: u16) -> io::Result<DuplexStream> {
    if host == SILENT {
        return Err(ErrorKind::ConnectionRefused.into());
    }
    let ((client, mut server), cluster) = (tokio::io::duplex(4096), Arc::clone(cluster));
    let mut connection = Connection::new(0, cluster.lock().unwrap().node_at(host, port).unwrap(), 0);
    let is_mute = if host == "broker-1" { Arc::clone(is_mute) } else { Arc::default() };
    tokio::spawn(async move {
        let mut buffer = [0; 4096];
        while let Ok(len @ 1..) = server.read(&mut buffer).await {
            if is_mute.load(Ordering::Relaxed) {
                continue;
            }
            let responses = answer(&mut cluster.lock().unwrap(), &mut connection, &buffer[..len]);
            let _ = server.write_all(&responses).await;
        }
    });
    Ok(client)
}

/// The model refuses the host's time, which is far ahead of its own.
pub(super) fn record(value: &[u8]) -> Record<'_> {
    static NOW: std::sync::LazyLock<i64> = std::sync::LazyLock::new(|| cluster(1).unix_ms());
    Record::new(TOPIC, value).key(value).timestamp(*NOW)
}

/// The numbers of refused and unknown records in the error of a flush.
#[track_caller]
fn undelivered(result: Result<(), ClientError>) -> (usize, usize) {
    match result.unwrap_err().kind() {
        owned::ErrorKind::Produce(ProduceError::Undelivered { refused, unknown, .. }) => (refused, unknown),
        kind => panic!("{kind:?}"),
    }
}

#[tokio::test]
async fn a_struct_holds_clients_that_outlive_their_settings_and_move_to_a_task() {
    struct Service {
        producer: SharedProducer,
        consumer: Consumer<Tokio>,
    }
    let cluster = shared(2);
    cluster.lock().unwrap().sasl_lifetime_ms = Some(0);
    let mut service = {
        let [user, password] = [USER, PASSWORD].map(String::from);
        let client = client(&cluster).memory(4 * LEN).sasl(Sasl::plain(&user, &password)).lazy();
        Service { producer: client.shared_producer().await.unwrap(), consumer: client.consumer().await.unwrap() }
    };
    let task = tokio::spawn(async move {
        service.producer.send_record(&record(b"owned").partition(1)).await.unwrap();
        service.producer.flush().await.unwrap();
        service.consumer.assign(TOPIC, 1, Start::Earliest).unwrap();
        assert_eq!(service.consumer.offsets().await.unwrap()[0].end, Some(1));
        service.consumer.recv().await.unwrap().value.unwrap().to_vec()
    });
    assert_eq!(task.await.unwrap(), b"owned");
}

#[test]
fn dropping_a_client_frees_what_it_owns() {
    struct Tokens;
    impl TokenSource for Tokens {
        fn token(&self, _: &mut dyn FnMut(&str)) {}
    }
    let tokens = Arc::new(Tokens);
    let client = || Client::new("localhost").lazy().sasl(Sasl::oauth_bearer(&tokens));
    let held = Arc::clone(&tokens);
    let handler = move |_: &mut Delivery<'_, '_>| drop(Arc::clone(&held));
    let producer = client().producer_with_handler(handler).unwrap();
    assert_eq!(Arc::strong_count(&tokens), 3);
    std::thread::spawn(move || drop(producer)).join().unwrap();
    assert_eq!(Arc::strong_count(&tokens), 1);

    let error = client().memory(0).producer().unwrap_err();
    assert!(matches!(error.reason(), Some(Error::TooSmall { .. })));
    assert_eq!(Arc::strong_count(&tokens), 1);
    let error = client().sasl(Sasl::oauth_bearer(&Tokens)).producer().unwrap_err();
    assert_eq!(error.reason(), Some(Invalid::TokenSource.into()));
}

/// The records exceed the memory, and some calls are canceled while they wait for room.
#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn each_task_gets_the_place_of_its_own_records() {
    let cluster = shared(2);
    let client = client(&cluster).configure_producer(|config| config.delivery_timeout_ms = Some(HOUR_MS));
    let producer = client.shared_producer().await.unwrap();
    let mut tasks = JoinSet::new();
    for task in 0..8u32 {
        let producer = producer.clone();
        tasks.spawn(async move {
            let mut queued = Vec::new();
            while queued.len() < 1000 {
                let value = [task, queued.len() as u32].map(u32::to_be_bytes).concat().repeat(20);
                let record = record(&value);
                tokio::select! {
                    sent = producer.send_record(&record) => queued.push((value, sent.unwrap())),
                    () = yield_now() => {}
                }
            }
            let mut places = Vec::new();
            for (value, outcome) in queued {
                places.push((value, outcome.await.unwrap()));
            }
            places
        });
    }
    let places = tasks.join_all().await.concat();
    let cluster = cluster.lock().unwrap();
    let logs = Vec::from_iter(cluster.partitions.iter().map(|partition| Vec::from_iter(partition.log.entries())));
    assert_eq!(logs.iter().map(Vec::len).sum::<usize>(), 8000);
    for (value, stored) in places {
        assert_eq!(logs[stored.partition as usize][stored.offset.unwrap() as usize].value, value);
    }
}

#[tokio::test]
async fn a_sender_that_never_waits_lets_its_records_leave() {
    let producer = client(&shared(1)).memory(64 * LEN).lazy().shared_producer().await.unwrap();
    let first = producer.send_record(&record(b"first")).await.unwrap();
    for sent in 0.. {
        if format!("{first:?}").contains("Stored") {
            break;
        }
        assert!(sent < 20_000, "the memory has room for many more");
        std::thread::sleep(Duration::from_micros(300));
        producer.send_record(&record(b"more")).await.unwrap();
    }
}

/// Each record comes within the millisecond in which the producer's task has gone to sleep.
#[tokio::test]
async fn a_record_that_follows_an_outcome_leaves_without_a_flush() {
    // No other timer may wake the task in time.
    let client = client(&shared(1)).configure_producer(|config| {
        config.client.request_timeout_ms = HOUR_MS;
        config.delivery_timeout_ms = Some(HOUR_MS);
    });
    let producer = client.lazy().shared_producer().await.unwrap();
    for offset in 0..50 {
        let queued = producer.send_record(&record(b"next")).await.unwrap();
        assert_eq!(timeout(PATIENCE, queued).await.unwrap().unwrap().offset, Some(offset));
    }
}

#[tokio::test]
async fn closing_sends_lingering_records_and_refuses_more() {
    let cluster = shared(2);
    let lingering = || client(&cluster).configure_producer(|config| config.linger_ms = HOUR_MS).lazy();
    let producer = lingering().shared_producer().await.unwrap();
    for number in 0..100u32 {
        producer.send_record(&record(&number.to_be_bytes())).await.unwrap();
    }
    producer.clone().close().await.unwrap();
    assert_stored(&cluster.lock().unwrap(), 100);
    assert_eq!(producer.send_record(&record(b"late")).await.unwrap_err().reason(), Some(Invalid::Closed.into()));

    let producer = lingering().shared_producer().await.unwrap();
    let queued = producer.send_record(&record(b"last")).await.unwrap();
    drop(producer);
    queued.await.unwrap();
    // The networks and their connections are gone.
    until(|| Arc::strong_count(&cluster) == 1).await;
}

#[tokio::test]
async fn a_refused_record_has_its_outcome_and_fails_one_flush_of_each_handle() {
    let cluster = shared(1);
    cluster.lock().unwrap().create(Topic { max_message_bytes: 200, ..Topic::new("small", 1) });
    let producer = client(&cluster).lazy().shared_producer().await.unwrap();
    assert_eq!(producer.send("no spaces", None, b"").await.unwrap_err().reason(), Some(Invalid::TopicName.into()));
    let other = producer.clone();
    let refused = producer.send_record(&Record::new("small", &[0; 300]).timestamp(0)).await.unwrap();
    let stored = producer.send_record(&record(b"fine")).await.unwrap();
    for handle in [&other, &producer] {
        assert_eq!(undelivered(handle.flush().await), (1, 0));
        handle.flush().await.unwrap();
        producer.clone().flush().await.unwrap();
    }
    let error = refused.await.unwrap_err().to_string();
    assert!(error.starts_with("the record was not stored: ") && error.contains("MESSAGE_TOO_LARGE"), "{error}");
    assert_eq!(stored.await.unwrap().offset, Some(0));
}

#[tokio::test]
async fn closing_through_a_fresh_clone_reports_the_failures_that_no_handle_has_reported() {
    let cluster = shared(1);
    cluster.lock().unwrap().create(Topic { max_message_bytes: 200, ..Topic::new("small", 1) });
    let producer = client(&cluster).lazy().shared_producer().await.unwrap();
    let too_large = Record::new("small", &[0; 300]).timestamp(0);
    for _ in 0..2 {
        producer.send_record(&too_large).await.unwrap().await.unwrap_err();
    }
    let other = producer.clone();
    other.send_record(&too_large).await.unwrap();
    assert_eq!(undelivered(other.flush().await), (1, 0));
    assert_eq!(undelivered(producer.clone().close().await), (2, 0));
    producer.clone().close().await.unwrap();
}

#[tokio::test]
async fn a_task_that_waits_for_a_dead_leader_does_not_hold_up_the_others() {
    let producer = client(&shared(3)).shared_producer().await.unwrap();
    let (value, pause) = ([0; 2000], Duration::from_millis(300));
    let stuck = record(&value).partition(2);
    producer.send_record(&stuck).await.unwrap();
    until(|| producer.last_failure().is_some()).await;
    let deadline = Deadline::start();
    while timeout(pause, producer.send_record(&stuck)).await.is_ok() {
        deadline.check();
    }
    let healthy = async { producer.send_record(&record(b"healthy").partition(0)).await.unwrap().await };
    tokio::select! {
        biased;
        _ = async { while producer.send_record(&stuck).await.is_ok() {} } => unreachable!(),
        stored = timeout(PATIENCE, healthy) => assert_eq!(stored.unwrap().unwrap().partition, 0),
    }
}

#[test]
fn a_runtime_that_shuts_down_leaves_no_outcome_open() {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (producer, queued) = runtime().block_on(async {
        let producer = client(&shared(1)).lazy().shared_producer().await.unwrap();
        (producer.clone(), producer.send_record(&record(b"")).await.unwrap())
    });
    let unknown = owned::ErrorKind::Delivery(DeliveryError::Unknown(Invalid::Closed.into()));
    assert_eq!(runtime().block_on(queued).unwrap_err().kind(), unknown);
    assert_eq!(undelivered(runtime().block_on(producer.close())), (0, 1));
}

#[tokio::test]
async fn a_failed_login_is_explained_without_the_password() {
    let cluster = shared(1);
    cluster.lock().unwrap().sasl_lifetime_ms = Some(0);
    let error = client(&cluster).sasl(Sasl::plain(USER, "hunter2")).shared_producer().await.unwrap_err();
    assert_eq!(error.reason(), Some(AuthError::Rejected.into()));
    assert!(!format!("{error} {error:?}").contains("hunter2"));
}

#[tokio::test]
async fn closing_without_a_delivery_timeout_ends_at_a_failed_login() {
    let cluster = shared(1);
    cluster.lock().unwrap().sasl_lifetime_ms = Some(0);
    let client = client(&cluster).sasl(Sasl::plain(USER, "wrong")).lazy();
    let producer =
        client.configure_producer(|config| config.delivery_timeout_ms = None).shared_producer().await.unwrap();
    let (queued, cause) = (producer.send_record(&record(b"")).await.unwrap(), AuthError::Rejected.into());
    let closed = timeout(PATIENCE, producer.close()).await.unwrap();
    assert_eq!(undelivered(closed), (0, 1));
    assert_eq!(queued.await.unwrap_err().kind(), owned::ErrorKind::Delivery(DeliveryError::Unknown(cause)));
    assert_eq!(producer.last_failure().unwrap().reason(), Some(cause));
}

#[tokio::test]
async fn serving_needs_a_place_for_a_job_and_an_open_consumer() {
    let mut worker = client(&shared(1)).memory(4 * LEN).lazy().share_consumer("workers", &[TOPIC]).await.unwrap();
    worker.close().await.unwrap();
    for (limit, expected) in [(0, Invalid::JobLimit), (1, Invalid::Closed)] {
        let result = worker.serve(limit, std::future::pending::<()>(), |_| async { AcknowledgeType::ACCEPT }).await;
        assert_eq!(result.unwrap_err().reason(), Some(expected.into()));
    }
}

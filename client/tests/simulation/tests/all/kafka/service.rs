//! A service on a host: properties, the shared producer, pipelines that are killed, and long jobs.

use super::setup::{Listener::*, *};
use client_simulation::model::{PASSWORD, Topic, USER};
use kafka_view::ErrorCode;
use kafka_view::messages::consumer_group_describe::ConsumerGroupDescribeRequest;
use kafka_view::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use kafka_view::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use kafka_view::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use kafka_view_client::cluster::Target;
use kafka_view_client::consumer::Start;
use kafka_view_client::owned::{ErrorKind, Pipeline, Std, Tokio};
use kafka_view_client::producer::{ProduceError, Record};
use kafka_view_client::share::{AcknowledgeType, Acquired};
use kafka_view_client::{Client, OwnedRecord, Properties};
use std::collections::BTreeSet;
use std::future::pending;
use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_millis(PATIENCE_MS);

/// Outputs leave only when the pipeline flushes.
fn properties(group: &str) -> Properties {
    Properties::from_iter([
        ("bootstrap.servers", config(Plain).bootstrap),
        ("group.id", group),
        ("linger.ms", "3600000"),
    ])
}

/// Creates a topic with these numbers.
fn filled(name: &'static str, count: u32) -> &'static str {
    let (topic, mut producer) = (create(Topic::new(name, 3)), producer(tcp(), config(Plain), |_| ()));
    send(&mut producer, topic, 0..count);
    producer.flush().unwrap();
    topic
}

fn client(properties: &Properties) -> Client {
    Client::from_properties(properties.clone()).unwrap().lazy()
}

/// A pipeline in a group that is named after its input.
fn blocking_pipeline(properties: &Properties, input: &str) -> Pipeline<Std> {
    client(properties).pipeline(input, &[input]).unwrap()
}

async fn tokio_pipeline(properties: Properties, input: &str) -> Pipeline<Tokio> {
    client(&properties).tokio().pipeline(input, &[input]).await.unwrap()
}

/// The sorted numbers in a topic: those that `group` has committed, or all.
fn numbers(topic: &str, group: Option<&str>) -> Vec<u32> {
    let properties = properties(group.unwrap_or_default());
    let mut consumer = client(&properties).consumer().unwrap();
    consumer.assign_all(topic, Start::Earliest).unwrap();
    let mut ends = [0; 3];
    for it in consumer.offsets().unwrap() {
        ends[it.partition as usize] = if group.is_some() { it.committed } else { it.end }.unwrap_or(0);
    }
    let mut numbers = Vec::new();
    while (numbers.len() as i64) < ends.iter().sum() {
        let record = consumer.recv_timeout(PATIENCE).unwrap().unwrap();
        numbers.extend((record.offset < ends[record.partition as usize]).then(|| number(record.value)));
    }
    numbers.sort_unstable();
    numbers
}

/// The member IDs of a group, each with its client ID and the number of its topics.
fn members(group: &str) -> Vec<(String, String, usize)> {
    let (groups, mut cluster) = ([group.into()], any_broker());
    let request = ConsumerGroupDescribeRequest { group_ids: (&groups).into(), ..Default::default() };
    let response = cluster.call(Target::Coordinator(group), &request).unwrap();
    let members = response.groups.iter().flat_map(|group| group.members);
    members
        .map(|it| (it.member_id.to_string(), it.client_id.to_string(), it.assignment.topic_partitions.len()))
        .collect()
}

fn configure_group(group: &str, settings: &[(&str, &str)]) {
    const GROUP_RESOURCE: i8 = 32;
    let configs = Vec::from_iter(settings.iter().map(|(name, value)| AlterableConfig {
        name: (*name).into(),
        value: Some((*value).into()),
        ..Default::default()
    }));
    let resources = [AlterConfigsResource {
        resource_type: GROUP_RESOURCE,
        resource_name: group.into(),
        configs: configs.as_slice().into(),
        ..Default::default()
    }];
    let request = IncrementalAlterConfigsRequest { resources: (&resources).into(), ..Default::default() };
    assert_eq!(controller().call(&request).unwrap().responses.iter().next().unwrap().error_code, ErrorCode::NONE);
}

#[track_caller]
fn until(mut is_reached: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_reached() {
        assert!(start.elapsed() < PATIENCE);
        std::thread::sleep(Duration::from_millis(100));
    }
}

#[tokio::test]
#[ignore = "needs Kafka: tests/kafka/run client"]
async fn a_shared_producer_logs_in_over_tls_from_properties() {
    let (topic, servers, ca) = (create(Topic::new("properties", 3)), config(SaslOverTls).bootstrap, certificate());
    let properties = Properties::parse(&format!(
        "\u{feff}bootstrap.servers=SASL_SSL://{servers}\r\nssl.ca.location={ca}\r\nsasl.mechanism=PLAIN\r\n\
         sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\\r\n\
         username='{USER}' password='{PASSWORD}';\r\n"
    ));
    let connect = async |it: Properties| Client::from_properties(it).unwrap().tokio().shared_producer().await;
    let error = connect(properties.clone().unwrap().without("ssl.ca.location")).await.unwrap_err().to_string();
    assert!(error.starts_with("TLS with") && error.contains("unknown authority"), "{error}");
    let producer = connect(properties.unwrap()).await.unwrap();
    for number in (0..50_000).map(|number| number.to_string()) {
        producer.send(topic, Some(number.as_bytes()), number.as_bytes()).await.unwrap();
    }
    producer.close().await.unwrap();
    assert!(numbers(topic, None).into_iter().eq(0..50_000), "each number should be stored once");
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn a_pipeline_stores_its_outputs_while_it_waits() {
    let (input, output) = (filled("waiting-in", 200), create(Topic::new("waiting-out", 3)));
    let mut pipeline = blocking_pipeline(&properties(input).with("auto.commit.interval.ms", "3600000"), input);
    for _ in 0..200 {
        let (record, to) = pipeline.recv().unwrap();
        to.send(output, record.key, record.value.unwrap()).unwrap();
    }
    assert!(pipeline.recv_timeout(Duration::from_millis(100)).unwrap().is_none());
    assert_eq!((numbers(output, None), numbers(input, Some(input))), (Vec::from_iter(0..200), vec![]));
    pipeline.close().unwrap();
    assert_eq!((numbers(input, Some(input)).len(), members(input)), (200, vec![]));
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn a_pipeline_commits_neither_a_refused_output_nor_an_unfinished_input() {
    let (input, output) =
        (filled("refused-in", 10), create(Topic { max_message_bytes: 200, ..Topic::new("refused-out", 3) }));
    let mut pipeline = blocking_pipeline(&properties(input), input);
    let finished = [(); 3].map(|()| number(pipeline.recv().unwrap().0.value));
    pipeline.recv().unwrap();
    pipeline.close().unwrap();
    pipeline.close().unwrap();

    let mut pipeline = blocking_pipeline(&properties(input), input);
    pipeline.recv().unwrap().1.send(output, None, &[0; 300]).unwrap();
    let error = pipeline.commit().unwrap_err();
    assert!(matches!(error.kind(), ErrorKind::Produce(ProduceError::Undelivered { refused: 1, .. })), "{error}");
    let later = [pipeline.recv().unwrap_err(), pipeline.commit().unwrap_err(), pipeline.close().unwrap_err()];
    assert_eq!(later.map(|error| error.kind()), [error.kind(); 3]);
    assert_eq!((numbers(input, Some(input)), members(input)), (Vec::from_iter(BTreeSet::from(finished)), vec![]));
}

#[tokio::test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
async fn a_pipeline_repeats_an_input_whose_output_was_canceled() {
    let (input, output) = (filled("canceled-in", 30), create(Topic::new("canceled-out", 3)));
    let (mut pipeline, mut sent, mut canceled) = (tokio_pipeline(properties(input), input).await, 0, 0);
    while sent < 30 {
        let (record, to) = pipeline.recv_timeout(PATIENCE).await.unwrap().unwrap();
        std::thread::sleep(Duration::from_millis(3)); // the producer is due for a round, and yields in it
        tokio::select! {
            biased;
            result = to.send(output, record.key, record.value.unwrap()) => sent += result.map(|()| 1).unwrap(),
            () = async {}, if canceled <= sent / 3 => canceled += 1,
        }
    }
    pipeline.commit().await.unwrap();
    assert!(canceled > 0);
    assert_eq!((numbers(output, None), numbers(input, Some(input)).len()), (Vec::from_iter(0..30), 30));
}

#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn a_pipeline_goes_on_after_one_of_its_topics_is_deleted() {
    let (topics, properties) = ([filled("deleted-in", 30), create(Topic::new("kept-in", 3))], properties("deleted-in"));
    let properties = properties.with("auto.commit.interval.ms", "3600000");
    let mut pipeline = client(&properties).pipeline("deleted-in", &topics).unwrap();
    (0..30).for_each(|_| _ = pipeline.recv().unwrap());
    let deleted = [DeleteTopicState { name: Some(topics[0].into()), ..Default::default() }];
    let request = DeleteTopicsRequest { topics: (&deleted).into(), timeout_ms: 30_000, ..Default::default() };
    assert_eq!(controller().call(&request).unwrap().responses.iter().next().unwrap().error_code, ErrorCode::NONE);
    let mut writer = producer(tcp(), config(Plain), |_| ());
    send(&mut writer, topics[1], 0..1);
    writer.flush().unwrap();
    std::thread::sleep(Duration::from_secs(2));

    let _ = pipeline.commit(); // refused, unless the member has lost the partitions first
    until(
        || matches!(pipeline.recv_timeout(Duration::from_secs(1)), Ok(Some((record, _))) if record.topic == topics[1]),
    );
}

/// Without periodic commits, only the commit at a revocation keeps the new owner from repeating inputs.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
async fn a_pipeline_hands_over_its_partitions_with_their_outputs_stored() {
    const COUNT: u32 = 30_000;
    let (input, output) = (filled("handover-in", COUNT), create(Topic::new("handover-out", 3)));
    let (properties, taken) =
        (properties(input).with("auto.commit.interval.ms", "3600000"), Arc::new(Mutex::new([0; 2])));
    let member = |index: usize| {
        let (pipeline, taken) = (tokio_pipeline(properties.clone(), input), Arc::clone(&taken));
        tokio::spawn(async move {
            let mut pipeline = pipeline.await;
            while taken.lock().unwrap().iter().sum::<u32>() < COUNT {
                // Calls are canceled all the time.
                let Ok(next) = tokio::time::timeout(Duration::from_millis(20), pipeline.recv()).await else { continue };
                let (record, to) = next.unwrap();
                to.send(output, record.key, record.value.unwrap()).await.unwrap();
                taken.lock().unwrap()[index] += 1;
                if taken.lock().unwrap()[1] == 0 {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            }
            pipeline.commit().await.and(pipeline.close().await).unwrap();
        })
    };
    let first = member(0);
    until(|| taken.lock().unwrap()[0] > 0);
    let second = member(1);
    until(|| taken.lock().unwrap()[1] > 0);
    assert!(!assert_committed_are_stored(input, output).is_empty());
    first.await.and(second.await).unwrap();
    assert!(numbers(output, None).into_iter().eq(0..COUNT), "each number should be stored once");
}

/// Returns the committed numbers.
fn assert_committed_are_stored(input: &str, output: &str) -> Vec<u32> {
    let (committed, stored) = (numbers(input, Some(input)), BTreeSet::from_iter(numbers(output, None)));
    assert_eq!(committed.iter().find(|number| !stored.contains(number)), None);
    committed
}

/// This test program as a pipeline in another process, which is killed on drop.
struct Worker(Child);

impl Worker {
    const VARIABLE: &str = "PIPELINE_WORKER";

    fn start(test: &str, arguments: [&str; 3]) -> Self {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--ignored", "--exact", test]).env(Self::VARIABLE, arguments.join(" ")).stdout(Stdio::null());
        Worker(command.spawn().unwrap())
    }

    /// Runs the obvious loop, if this process is a worker.
    fn run_if_asked() {
        let Ok(arguments) = std::env::var(Self::VARIABLE) else { return };
        let [form, input, output] = Vec::from_iter(arguments.split(' '))[..] else { unreachable!() };
        let properties = properties(input).with("client.id", form).with("auto.commit.interval.ms", "50");
        let job = Duration::from_millis(1);
        if form == "blocking" {
            let mut pipeline = blocking_pipeline(&properties, input);
            loop {
                let (record, to) = pipeline.recv().unwrap();
                std::thread::sleep(job);
                to.send(output, record.key, record.value.unwrap()).unwrap();
            }
        }
        tokio::runtime::Runtime::new().unwrap().block_on(async {
            let mut pipeline = tokio_pipeline(properties, input).await;
            loop {
                let (record, to) = pipeline.recv().await.unwrap();
                tokio::time::sleep(job).await;
                to.send(output, record.key, record.value.unwrap()).await.unwrap();
            }
        })
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).unwrap();
    }
}

/// A blocking and a tokio worker share the group, and are killed in turn.
#[test]
#[ignore = "needs Kafka 4: tests/kafka/run client"]
fn killed_pipelines_lose_nothing() {
    const COUNT: u32 = 100_000;
    const FORMS: [&str; 2] = ["blocking", "tokio"];
    Worker::run_if_asked();
    let (input, output) = (filled("killed-in", COUNT), create(Topic::new("killed-out", 3)));
    let start = |form| Some(Worker::start("kafka::service::killed_pipelines_lose_nothing", [form, input, output]));
    // It saves waiting for the session timeout.
    let evict = |form| {
        for (member, ..) in members(input).iter().filter(|(_, client, _)| client == form) {
            let (group_id, member_id) = (input.into(), member.as_str().into());
            let leave = ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch: -1, ..Default::default() };
            assert_eq!(any_broker().call(Target::Coordinator(input), &leave).unwrap().error_code, ErrorCode::NONE);
        }
    };
    let (mut workers, mut committed) = (FORMS.map(start), 0);
    for (kill, index) in (0..8).zip([0, 1].into_iter().cycle()) {
        until(|| members(input).iter().filter(|(.., topics)| *topics > 0).count() == 2);
        until(|| numbers(input, Some(input)).len() > committed);
        std::thread::sleep(Duration::from_millis(200 + 37 * kill));
        workers[index] = None;
        committed = assert_committed_are_stored(input, output).len();
        evict(FORMS[index]);
        workers[index] = start(FORMS[index]);
    }
    drop(workers);
    assert!(assert_committed_are_stored(input, output).len() < COUNT as usize);
    FORMS.into_iter().for_each(evict);

    let mut pipeline = blocking_pipeline(&properties(input), input);
    while numbers(input, Some(input)).len() < COUNT as usize {
        while let Some((record, to)) = pipeline.recv_timeout(Duration::from_secs(1)).unwrap() {
            to.send(output, record.key, record.value.unwrap()).unwrap();
        }
        pipeline.commit().unwrap();
    }
    assert_eq!(assert_committed_are_stored(input, output).len(), COUNT as usize);
}

/// Six jobs outlast their locks, while others pass through the two remaining places. One panics once, which ends the first call.
#[tokio::test]
#[ignore = "needs Kafka 4.2: tests/kafka/run client"]
async fn long_jobs_are_renewed_and_run_eight_at_a_time() {
    #[derive(Default)]
    struct Log {
        deliveries: Vec<(u32, i16)>,
        running: usize,
        most: usize,
    }
    let topic = filled("jobs", 40);
    configure_group(topic, &[("share.auto.offset.reset", "earliest"), ("share.record.lock.duration.ms", "15000")]);
    let (properties, log) = (properties(topic).with("max.poll.records", "1"), Arc::new(Mutex::new(Log::default())));
    let mut worker = client(&properties).tokio().share_consumer(topic, &[topic]).await.unwrap();
    let mut panicked = None;
    let mut start = |record: Acquired<'_>| {
        let (shared, mut log) = (Arc::clone(&log), log.lock().unwrap());
        log.deliveries.push((number(record.value), record.delivery_count));
        log.running += 1;
        log.most = log.most.max(log.running);
        let position = log.deliveries.len();
        panicked = panicked.or((position == 10).then(|| number(record.value)));
        async move {
            tokio::time::sleep(Duration::from_millis(if position <= 6 { 25_000 } else { 300 })).await;
            shared.lock().unwrap().running -= 1;
            assert_ne!(position, 10, "this job panics on purpose");
            AcknowledgeType::ACCEPT
        }
    };
    let stop = async {
        while log.lock().unwrap().deliveries.len() < 41 || log.lock().unwrap().running > 5 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let error = worker.serve(8, pending::<()>(), &mut start).await.unwrap_err();
    assert!(matches!(error.kind(), ErrorKind::Job { .. }), "{error}");
    worker.serve(8, stop, start).await.unwrap();
    assert_eq!(worker.with(|worker| worker.machine().lock_timeout_ms()), Some(15_000));
    worker.close().await.unwrap();
    let mut log = log.lock().unwrap();
    let mut expected = Vec::from_iter((0..40).map(|number| (number, 1)).chain(panicked.map(|number| (number, 2))));
    log.deliveries.sort_unstable();
    expected.sort_unstable();
    assert_eq!((&log.deliveries, log.running, log.most), (&expected, 0, 8));
}

/// The manual's recipe for a program that takes over from librdkafka.
#[test]
#[ignore = "needs Kafka: tests/kafka/run client"]
fn keys_can_keep_the_partitions_of_librdkafka() {
    let topic = create(Topic::new("crc32-keys", 7));
    let keys: Vec<_> = (0..200).map(|number| format!("key-{number}")).collect();
    let bootstrap = config(Plain).bootstrap;
    let mut kcat = Command::new("kcat");
    kcat.args(["-P", "-K:", "-b", bootstrap, "-t", topic]).stdin(Stdio::piped());
    let mut kcat = kcat.spawn().unwrap();
    kcat.stdin.take().unwrap().write_all((keys.join(":theirs\n") + ":theirs\n").as_bytes()).unwrap();
    assert!(kcat.wait().unwrap().success());

    let client = Client::new(bootstrap);
    let mut producer = client.producer().unwrap();
    for key in &keys {
        let partition = crc32fast::hash(key.as_bytes()) % producer.partition_count(topic).unwrap();
        producer.send_record(&Record::new(topic, b"ours").key(key.as_bytes()).partition(partition as i32)).unwrap();
    }
    producer.flush().unwrap();

    let mut consumer = client.consumer().unwrap();
    consumer.assign_all(topic, Start::Earliest).unwrap();
    let mut places = BTreeSet::new();
    for _ in 0..2 * keys.len() {
        let record = OwnedRecord::from(consumer.recv_timeout(PATIENCE).unwrap().unwrap());
        places.insert((record.key, record.partition));
    }
    assert_eq!(places.len(), keys.len());
}

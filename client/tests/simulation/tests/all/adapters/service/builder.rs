//! The clients that a `Client` creates, over real sockets.

use super::deadline::{Deadline, patient, until, wait_until};
use super::tcp_broker::{ClosedPort, TcpBroker, TestFile, trust};
use crate::adapters::TOPIC;
use client_simulation::model::{PASSWORD, TOKEN, Topic, USER};
use kafka_view_client::consumer::{Fetched, Start};
use kafka_view_client::owned::{
    Consumer, ErrorKind, GroupConsumer, Outbox, Pipeline, Producer, ShareConsumer, SharedProducer, Std, Tokio,
};
use kafka_view_client::producer::{Outcome, Record};
use kafka_view_client::share::AcknowledgeType;
use kafka_view_client::{Client, ClientError, Sasl};
use std::error::Error as _;
use std::future::pending;
use std::num::ParseIntError;
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Stores the values in partition 0.
fn fill(client: &Client, values: &[&str]) {
    let mut producer = client.producer().unwrap();
    producer.send_all(values.iter().map(|value| Record::new(TOPIC, value.as_bytes()).partition(0))).unwrap();
    producer.flush().unwrap();
}

#[test]
fn all_clients_fit_into_a_struct_that_is_sent_to_another_thread() {
    fn is_send<T: Send + 'static>() {}
    fn is_shareable<T: Clone + Send + Sync + 'static>() {}
    is_send::<(Producer, Consumer<Std>, GroupConsumer<Std>, ShareConsumer<Std>, Pipeline<Std>)>();
    is_send::<(Consumer<Tokio>, GroupConsumer<Tokio>, ShareConsumer<Tokio>, Pipeline<Tokio>)>();
    is_shareable::<(Client, Client<Tokio>, ClientError, Outbox<Std>, Outbox<Tokio>, SharedProducer)>();
}

#[test]
fn blocking_clients_work_over_tls_with_a_login() {
    let (broker, certificate) = TcpBroker::start_with_tls();
    broker.cluster().sasl_lifetime_ms = Some(0);
    let client = broker.client().tls(trust(&certificate)).sasl(Sasl::plain(USER, PASSWORD));
    fill(&client, &["a", "b"]);

    let mut consumer = client.clone().offset_group("readers").consumer().unwrap();
    consumer.assign(TOPIC, 0, Start::Earliest).unwrap();
    consumer.ready().unwrap();
    assert_eq!(consumer.recv().unwrap().value, Some(&b"a"[..]));
    consumer.commit().unwrap();
    assert_eq!(consumer.offsets().unwrap()[0].lag(), Some(1));

    let mut member = client.group_consumer("billing", &[TOPIC]).unwrap();
    assert_eq!(member.recv().unwrap().value, Some(&b"b"[..]), "the model has one group");
    assert!(member.recv_timeout(Duration::ZERO).unwrap().is_none());
    member.close().unwrap();

    let mut worker = client.share_consumer("workers", &[TOPIC]).unwrap();
    let receipt = worker.recv().unwrap().receipt;
    worker.accept(receipt).unwrap();
    worker.close().unwrap();
    assert_eq!(broker.cluster().partitions[0].share.acknowledged[0], (0, AcknowledgeType::ACCEPT));
}

#[tokio::test]
async fn async_clients_work_in_a_spawned_task() {
    let broker = TcpBroker::start();
    broker.cluster().create(Topic::new("copies", 1));
    let client = broker.client().tokio();
    let task = tokio::spawn(async move {
        let shared = client.shared_producer().await?;
        shared.send(TOPIC, Some(b"key"), b"a").await?;
        assert_eq!(shared.send(TOPIC, Some(b"key"), b"b").await?.await?.offset, Some(1));
        shared.close().await?;
        assert_eq!(shared.ready().await.unwrap_err().to_string(), "the client is closed");

        let mut consumer = client.consumer().await?;
        consumer.assign_all(TOPIC, Start::Earliest)?;
        assert_eq!(consumer.recv().await?.value, Some(&b"a"[..]));

        let mut pipeline = client.pipeline("copiers", &[TOPIC]).await?;
        let (input, output) = pipeline.recv().await?;
        output.send("copies", None, &input.value.unwrap().to_ascii_uppercase()).await?;
        pipeline.commit().await?;
        pipeline.close().await?;

        let mut member = client.group_consumer("copiers", &[TOPIC]).await?;
        assert_eq!(member.recv().await?.value, Some(&b"b"[..]));
        member.close().await
    });
    task.await.unwrap().unwrap();
    assert_eq!(broker.values(), ["A", "a", "b"]);
}

#[tokio::test]
async fn serve_names_a_failed_job_and_can_skip_its_record() {
    let broker = TcpBroker::start();
    fill(&broker.client(), &["1", "two", "3"]);
    let mut member = broker.client().tokio().group_consumer("billing", &[TOPIC]).await.unwrap();
    let numbers = Arc::new(Mutex::new(Vec::new()));
    let start = |record: Fetched<'_>| parse_into(Arc::clone(&numbers), record.value.unwrap().to_vec());

    let error = member.serve(8, pending::<()>(), start).await.unwrap_err();
    let expected = r#"the job for offset 1 in partition 0 of topic "readings" failed: invalid digit found in string"#;
    assert_eq!(format!("{error:?}"), expected);
    assert_eq!(format!("{error}: {}", error.source().unwrap()), expected);
    assert!(error.source().unwrap().is::<ParseIntError>());
    let ErrorKind::Job { partition, offset, .. } = error.kind() else { panic!("{error:#?}") };

    member.seek(error.topic().unwrap(), partition, Start::Offset(offset + 1)).unwrap();
    member.serve(8, until_len(&numbers, 2), start).await.unwrap();
    assert_eq!(*numbers.lock().unwrap(), [1, 3]);
    member.close().await.unwrap();
    let error = member.serve(8, pending::<()>(), start).await.unwrap_err();
    assert_eq!(error.to_string(), "the client is closed");
}

#[tokio::test]
async fn serve_works_in_a_spawned_task() {
    let broker = TcpBroker::start();
    fill(&broker.client(), &["1", "2"]);
    let mut member = broker.client().tokio().group_consumer("billing", &[TOPIC]).await.unwrap();
    let task = tokio::spawn(async move {
        let numbers = Arc::new(Mutex::new(Vec::new()));
        let start = |record: Fetched<'_>| parse_into(Arc::clone(&numbers), record.value.unwrap().to_vec());
        member.serve(8, until_len(&numbers, 2), start).await.unwrap();
        numbers
    });
    assert_eq!(*task.await.unwrap().lock().unwrap(), [1, 2]);
}

async fn parse_into(numbers: Arc<Mutex<Vec<u32>>>, value: Vec<u8>) -> Result<(), ParseIntError> {
    numbers.lock().unwrap().push(String::from_utf8_lossy(&value).parse()?);
    Ok(())
}

async fn until_len(numbers: &Mutex<Vec<u32>>, len: usize) {
    until(|| numbers.lock().unwrap().len() >= len).await;
}

#[test]
fn a_properties_file_configures_the_clients_and_code_overrides_it() {
    let (broker, certificate) = TcpBroker::start_with_tls();
    broker.cluster().sasl_lifetime_ms = Some(0);
    let ca = TestFile::with_content("builder-ca.pem", certificate);
    let properties = format!(
        "bootstrap.servers=SASL_SSL://{}\nssl.ca.location={}\nsasl.mechanism=PLAIN\nsasl.username={USER}\n\
         sasl.password=hunter2\nlinger.ms=7\ndelivery.timeout.ms=600000",
        broker.address,
        ca.0.display()
    );
    let file = TestFile::with_content("builder.properties", properties);
    let client = patient(Client::from_file(&file.0).unwrap());
    assert!(!format!("{client:?}").contains("hunter2"));
    assert!(client.producer().unwrap_err().to_string().contains("rejected the credentials"));

    let (sender, seen) = channel();
    let client = client
        .sasl(Sasl::oauth_bearer(&TOKEN))
        .client_id("billing")
        .configure_producer(|config| config.linger_ms *= 2)
        .configure_producer(move |config| sender.send((config.linger_ms, config.client.client_id.to_owned())).unwrap());
    fill(&client, &["a"]);
    assert_eq!(seen.try_recv(), Ok((14, "billing".into())));
    // The file has no group.id, and an outbox ignores the delivery timeout.
    assert_eq!(client.group_consumer("billing", &[TOPIC]).unwrap().recv().unwrap().offset, 0);
    let outbox = TestFile::new("builder.outbox");
    client.outbox_size(8 << 20).outbox(&outbox.0).unwrap().ready().unwrap();
}

#[test]
fn a_handler_gets_the_outcomes() {
    let (sender, outcomes) = channel();
    let client = TcpBroker::start().client();
    let mut producer = client.producer_with_handler(move |delivery| sender.send(delivery.outcome()).unwrap()).unwrap();
    producer.send(TOPIC, None, b"").unwrap();
    producer.flush().unwrap();
    assert!(matches!(outcomes.try_recv(), Ok(Outcome::Stored { .. })));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn one_dead_bootstrap_server_is_no_mistake() {
    let broker = TcpBroker::start();
    let closed = ClosedPort::new();
    // The first server is chosen at random.
    for _ in 0..8 {
        let client = patient(Client::new(format!("{},{}", closed.address, broker.address)));
        client.grace_period(Duration::ZERO).producer().unwrap();
    }
}

#[test]
fn the_advertised_address_may_differ_from_the_bootstrap_list() {
    let broker = TcpBroker::start();
    broker.cluster().advertised_host = Some("localhost");
    fill(&broker.client(), &["a"]);
    let file = TestFile::new("localhost.outbox");
    let outbox = broker.client().outbox_size(8 << 20).outbox(&file.0).unwrap();
    outbox.ready().unwrap();
    outbox.send(TOPIC, None, b"b").unwrap();
    outbox.flush().unwrap();
    assert_eq!(broker.values(), ["a", "b"]);
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
async fn the_grace_period_lets_the_cluster_and_its_topic_appear() {
    let closed = ClosedPort::new();
    let client = closed.client().grace_period(Duration::MAX).tokio();
    let mut member = client.lazy().group_consumer("billing", &["late"]).await.unwrap();
    let deadline = Deadline::start();
    while member.last_failure().is_none() {
        deadline.check();
        assert!(tokio::time::timeout(Duration::from_millis(50), member.ready()).await.is_err());
    }
    let broker = closed.start_broker();
    let create_topic = async {
        until(|| !broker.cluster().described.is_empty()).await;
        broker.cluster().create(Topic::new("late", 1));
    };
    tokio::join!(member.ready(), create_topic).0.unwrap();
}

#[test]
fn a_dropped_member_leaves_its_group() {
    let broker = TcpBroker::start();
    let member = broker.client().group_consumer("billing", &[TOPIC]).unwrap();
    let member_count = || broker.cluster().consumer_group.members.len();
    assert_eq!(member_count(), 1);
    drop(member);
    wait_until(|| member_count() == 0);
}

#[test]
fn the_blocking_adapters_have_ready() {
    use kafka_view_client::{adapters::StdNetwork, blocking, consumer, share};

    let broker = TcpBroker::start();
    let config = consumer::ConsumerConfig::new(&broker.address);
    let mut memory = consumer::Memory::on_heap(4 << 20);
    let mut consumer = blocking::Consumer::new(StdNetwork::new().unwrap(), &config, &mut memory).unwrap();
    consumer.assign_all("missing", Start::Earliest).unwrap();
    assert_eq!(consumer.ready(), Ok(()));
    assert_eq!(broker.cluster().described, ["missing"]);

    let config = share::ShareConfig::new(&broker.address, "workers", &[TOPIC]);
    let mut memory = share::Memory::on_heap(4 << 20);
    let mut worker = blocking::ShareConsumer::new(StdNetwork::new().unwrap(), &config, &mut memory).unwrap();
    assert_eq!(worker.ready(), Ok(()));
    assert!(worker.machine().member_epoch() > 0);
}

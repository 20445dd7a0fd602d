//! Clients that reach their cluster through a connector, and pipelines between two clusters.

use super::deadline::{Deadline, PATIENCE, patient};
use super::mistakes::assert_mentions;
use super::tcp_broker::{HOST, TcpBroker, TestFile, UNKNOWN_HOST, trust};
use crate::adapters::TOPIC;
use client_simulation::model::{PASSWORD, USER};
use kafka_view_client::consumer::Start;
use kafka_view_client::owned::{ErrorKind, Tokio};
use kafka_view_client::{Client, NetworkError, Sasl};
use rustls::{ClientConnection, StreamOwned};
use std::io;
use std::net::TcpStream;
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;
use test_certificates::Identity;

/// A broker that only a tunnel reaches, and a client without one.
fn hidden(broker: &TcpBroker) -> Client {
    broker.cluster().advertised_host = Some(UNKNOWN_HOST);
    patient(Client::new(broker.address.replace(HOST, UNKNOWN_HOST)))
}

fn with_tunnel(client: Client) -> Client {
    client.connector(|_, port| TcpStream::connect((HOST, port)), |_, stream| Ok(stream))
}

fn with_async_tunnel(client: Client) -> Client<Tokio> {
    client.tokio().connector(|_, port| tokio::net::TcpStream::connect((HOST, port)))
}

#[test]
fn every_blocking_client_goes_through_the_tunnel() {
    let broker = TcpBroker::start();
    let client = with_tunnel(hidden(&broker));
    let mut producer = client.producer().unwrap();
    producer.send(TOPIC, Some(b"key"), b"a").unwrap();
    producer.flush().unwrap();
    let file = TestFile::new("tunnel.outbox");
    let outbox = client.clone().outbox_size(8 << 20).outbox(&file.0).unwrap();
    outbox.send(TOPIC, Some(b"key"), b"b").unwrap();
    outbox.flush().unwrap();
    assert_eq!(broker.values(), ["a", "b"]);

    let mut consumer = client.consumer().unwrap();
    consumer.assign_all(TOPIC, Start::Earliest).unwrap();
    assert_eq!(consumer.recv().unwrap().value, Some(&b"a"[..]));
    assert_eq!(client.group_consumer("billing", &[TOPIC]).unwrap().recv().unwrap().offset, 0);
    assert_eq!(client.share_consumer("workers", &[TOPIC]).unwrap().recv().unwrap().offset, 0);
}

#[test]
fn a_connector_can_bring_its_own_tls() {
    let identity = Identity::for_hosts(&[HOST]);
    let broker = TcpBroker::start_with_identity(&identity);
    let tls = identity.client(&rustls::version::TLS13, None);
    let client = broker.client().connector(
        |host, port| TcpStream::connect((host, port)),
        move |host, stream| {
            let session = ClientConnection::new(Arc::clone(&tls), host.to_owned().try_into().unwrap());
            Ok(StreamOwned::new(session.map_err(io::Error::other)?, stream))
        },
    );
    let mut producer = client.producer().unwrap();
    producer.send(TOPIC, None, &[b'x'; 300_000]).unwrap();
    producer.flush().unwrap();
    let mut consumer = client.consumer().unwrap();
    consumer.assign_all(TOPIC, Start::Earliest).unwrap();
    assert_eq!(consumer.recv().unwrap().value.unwrap().len(), 300_000);
}

#[tokio::test]
async fn a_secret_needs_tls_or_permission_even_on_loopback() {
    let plain = Sasl::plain(USER, PASSWORD);
    let broker = TcpBroker::start();
    broker.cluster().sasl_lifetime_ms = Some(0);
    let client = broker.client().sasl(plain);
    let file = TestFile::new("tunneled-secret.outbox");
    for error in [
        with_tunnel(client.clone()).lazy().producer().unwrap_err(),
        with_tunnel(client.clone()).outbox(&file.0).unwrap_err(),
        with_async_tunnel(client.clone()).lazy().shared_producer().await.unwrap_err(),
        with_async_tunnel(client.clone()).lazy().consumer().await.unwrap_err(),
    ] {
        assert_eq!(error.reason(), Some(NetworkError::PlaintextLogin.into()), "{error}");
    }
    assert!(broker.cluster().requests.is_empty());
    with_tunnel(client.clone().allow_plaintext_secrets()).producer().unwrap();
    with_async_tunnel(client.allow_plaintext_secrets()).shared_producer().await.unwrap();

    let (broker, certificate) = TcpBroker::start_with_tls();
    broker.cluster().sasl_lifetime_ms = Some(0);
    let client = broker.client().sasl(plain).tls(trust(&certificate));
    with_tunnel(client.clone()).producer().unwrap();
    with_async_tunnel(client).shared_producer().await.unwrap();
}

#[tokio::test]
async fn no_client_bypasses_a_connector_that_it_cannot_use() {
    let broker = TcpBroker::start();
    let file = TestFile::new("bypass.outbox");
    let blocking_only = with_tunnel(broker.client()).tokio();
    assert_mentions(&blocking_only.shared_producer().await.unwrap_err(), &["async connector"]);
    assert_mentions(&blocking_only.consumer().await.unwrap_err(), &["async connector"]);
    assert_mentions(&with_async_tunnel(broker.client()).outbox(&file.0).await.unwrap_err(), &["blocking connector"]);
    assert!(broker.cluster().requests.is_empty());

    let both = with_async_tunnel(with_tunnel(hidden(&broker))).outbox_size(8 << 20);
    both.outbox(&file.0).await.unwrap().ready().await.unwrap();
    both.shared_producer().await.unwrap();
}

#[test]
fn the_error_of_a_connector_is_quoted() {
    let open = |_: &str, _| Err(io::Error::other("the proxy says no"));
    let client = patient(Client::new("kafka:9092")).grace_period(Duration::ZERO).connector(open, |_, tcp| Ok(tcp));
    assert_mentions(&client.consumer().unwrap_err(), &["kafka:9092", "the proxy says no", "check the connector"]);
    let client = client.connector(|_, _| panic!("on purpose"), |_, tcp| Ok(tcp));
    assert_mentions(&client.consumer().unwrap_err(), &["the connector has panicked"]);
}

#[test]
fn a_monitor_points_to_the_connector() {
    let open = |_: &str, _| Err(io::Error::other("the proxy says no"));
    let client = patient(Client::new("kafka:9092")).lazy().connector(open, |_, tcp| Ok(tcp));
    let mut member = client.group_consumer("billing", &[TOPIC]).unwrap();
    let monitor = member.monitor();
    let deadline = Deadline::start();
    while monitor.last_failure().is_none() {
        deadline.check();
        member.run_for(Duration::from_millis(10)).unwrap();
    }
    assert_mentions(&monitor.last_failure().unwrap(), &["check the connector"]);
}

#[test]
fn a_connector_that_hangs_times_out() {
    let (_release, released) = mpsc::channel::<()>();
    let released = Mutex::new(released);
    let open = move |_: &str, _| Err(io::Error::other(released.lock().unwrap().recv_timeout(PATIENCE).unwrap_err()));
    let client = patient(Client::new("kafka:9092")).configure(|config| config.connect_timeout_ms = 50);
    let error = client.grace_period(Duration::ZERO).connector(open, |_, tcp| Ok(tcp)).consumer().unwrap_err();
    assert_mentions(&error, &["did not answer in time"]);
}

#[test]
fn a_pipeline_writes_to_a_second_cluster_with_its_own_settings() {
    let source = TcpBroker::start();
    let mut producer = source.client().producer().unwrap();
    producer.send(TOPIC, None, b"a").unwrap();
    producer.flush().unwrap();
    let (target, certificate) = TcpBroker::start_with_tls();
    target.cluster().sasl_lifetime_ms = Some(0);
    let output = |password| target.client().tls(trust(&certificate)).sasl(Sasl::plain(USER, password));

    let error = source.client().pipeline_to(&output("wrong"), "copiers", &[TOPIC]).unwrap_err();
    assert_eq!(error.address(), Some(&*target.address), "{error}");
    assert!(matches!(error.kind(), ErrorKind::Client(_)));
    assert!(source.cluster().consumer_group.members.is_empty());

    let mut pipeline = source.client().pipeline_to(&output(PASSWORD), "copiers", &[TOPIC]).unwrap();
    let (input, output) = pipeline.recv().unwrap();
    let partition = input.partition as usize;
    output.send(TOPIC, None, &input.value.unwrap().to_ascii_uppercase()).unwrap();
    pipeline.commit().unwrap();
    assert_eq!(source.values(), ["a"]);
    assert_eq!(target.values(), ["A"]);
    assert_eq!(source.cluster().partitions[partition].commits.last().unwrap().0, 1);
}

//! A password or token leaves the machine without TLS only by an explicit choice.

use super::deadline::patient;
use super::mistakes::{assert_mentions, error_of_all};
use super::tcp_broker::{HOST, TcpBroker, TestFile, trust};
use crate::adapters::TOPIC;
use client_simulation::model::{PASSWORD, TOKEN, USER};
use kafka_view_client::adapters::{Connection, StdNetwork, TokioNetwork};
use kafka_view_client::blocking::Producer;
use kafka_view_client::producer::{Memory, ProduceError, ProducerConfig};
use kafka_view_client::{Client, ClientError, Config, NetworkError, Properties, Sasl};
use std::io::{Read, Write};
use test_certificates::Identity;

/// It is not a loopback address, but Linux connects it to the test's own broker.
const BEYOND_LOOPBACK: &str = "0.0.0.0";

const PLAIN: Sasl<'_> = Sasl::plain(USER, PASSWORD);

fn broker_with_sasl() -> TcpBroker {
    let broker = TcpBroker::start();
    broker.cluster().sasl_lifetime_ms = Some(0);
    broker
}

fn properties(servers: &str, lines: &str) -> Client {
    let properties = Properties::parse(&format!("bootstrap.servers={servers}\n{lines}")).unwrap();
    patient(Client::from_properties(properties).unwrap())
}

#[track_caller]
fn assert_refused(error: &ClientError, peer: &str) {
    assert_eq!(error.reason(), Some(NetworkError::PlaintextLogin.into()), "{error}");
    assert_mentions(error, &[peer, "without TLS", "`Client::tls`", "`Client::allow_plaintext_secrets`"]);
}

#[tokio::test]
async fn a_remote_bootstrap_server_is_refused_before_any_connection() {
    let servers = "localhost:9092,kafka.example:9092";
    let file = TestFile::new("plaintext-login.outbox");
    let ca = Identity::for_hosts(&[HOST]).pem().replace('\n', "\\n");
    let over_tls =
        format!("security.protocol=SASL_SSL\nssl.ca.pem={ca}\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=p");
    for client in [
        Client::new(servers).sasl(PLAIN),
        Client::new(servers).sasl(Sasl::oauth_bearer(&TOKEN)),
        Client::new(servers).configure(|config| config.sasl = Some(PLAIN)),
        properties(servers, "security.protocol=PLAINTEXT").sasl(PLAIN),
        properties(servers, &over_tls).tls(None),
    ] {
        let client = client.lazy();
        for error in [
            client.producer().unwrap_err(),
            client.consumer().unwrap_err(),
            client.group_consumer("g", &["t"]).unwrap_err(),
            client.share_consumer("g", &["t"]).unwrap_err(),
            client.pipeline("g", &["t"]).unwrap_err(),
            client.outbox(&file.0).unwrap_err(),
            client.tokio().shared_producer().await.unwrap_err(),
        ] {
            assert_refused(&error, "bootstrap server kafka.example:9092");
        }
        assert!(!file.0.exists());
    }
}

#[test]
fn a_remote_broker_that_a_local_one_advertises_is_refused() {
    let broker = broker_with_sasl();
    broker.cluster().advertised_host = Some(BEYOND_LOOPBACK);
    assert_refused(&error_of_all(broker.client().sasl(PLAIN)), "broker 0 at 0.0.0.0:");
}

#[test]
fn loopback_needs_no_permission() {
    let broker = broker_with_sasl();
    broker.cluster().advertised_host = Some("localhost");
    broker.client().sasl(PLAIN).producer().unwrap();
    Client::new("LOCALHOST:1,127.0.0.2:1,[::1]:1").sasl(PLAIN).lazy().producer().unwrap();
}

#[test]
fn tls_and_scram_need_no_permission() {
    let client = Client::new("kafka.example:9092").lazy();
    client.clone().sasl(PLAIN).tls(trust(&Identity::for_hosts(&[HOST]).pem())).producer().unwrap();
    client.sasl(Sasl::scram_sha_512(USER, PASSWORD)).producer().unwrap();
}

#[test]
fn the_code_or_the_properties_can_allow_it() {
    let broker = broker_with_sasl();
    broker.cluster().advertised_host = Some(BEYOND_LOOPBACK);
    let servers = broker.address.replace(HOST, BEYOND_LOOPBACK);
    patient(Client::new(&servers)).sasl(PLAIN).allow_plaintext_secrets().producer().unwrap();
    let lines = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username={USER}\nsasl.password={PASSWORD}"
    );
    properties(&servers, &lines).producer().unwrap();
}

/// The error of the first flush of a producer on a network of the test's own.
fn flush_error<S: Read + Write + 'static>(network: StdNetwork<S>, config: Config<'_>) -> Option<ProduceError> {
    let mut producer_config = ProducerConfig::new("");
    producer_config.client = config;
    let mut memory = Memory::on_heap(1 << 20);
    let mut producer = Producer::new(network, &producer_config, &mut memory).unwrap();
    producer.send(TOPIC, None, b"value").and_then(|()| producer.flush()).err()
}

#[tokio::test]
async fn the_networks_for_hosts_have_the_same_rule_and_the_same_ways_out() {
    let broker = broker_with_sasl();
    broker.cluster().advertised_host = Some(BEYOND_LOOPBACK);
    let mut config = Config::new(&broker.address);
    config.sasl = Some(PLAIN);
    let refused = Some(ProduceError::Client(NetworkError::PlaintextLogin.into()));
    assert_eq!(flush_error(StdNetwork::new().unwrap(), config), refused);
    assert_eq!(flush_error(StdNetwork::new().unwrap().with_tls(None), config), refused);
    assert_eq!(flush_error(StdNetwork::new().unwrap().allow_plaintext_secrets(), config), None);
    assert_eq!(flush_error(StdNetwork::with_streams(|_, tcp| Ok(tcp)).unwrap(), config), None);

    let servers = broker.address.replace(HOST, BEYOND_LOOPBACK);
    let login = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username={USER}\nsasl.password={PASSWORD}"
    );
    let properties = Properties::parse(&format!("bootstrap.servers={servers}\n{login}")).unwrap();
    assert_eq!(flush_error(properties.std_network().unwrap(), properties.client().unwrap()), None);
    assert_eq!(flush_error(StdNetwork::new().unwrap(), properties.client().unwrap()), None);

    config.bootstrap = &servers;
    let mut memory = vec![0; 1 << 16];
    let error = Connection::connect(TokioNetwork::new().unwrap(), &config, &mut memory).await.err();
    assert_eq!(error, Some(NetworkError::PlaintextLogin.into()));
    Connection::connect(TokioNetwork::new().unwrap().allow_plaintext_secrets(), &config, &mut memory).await.unwrap();
}

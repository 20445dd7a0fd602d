//! The messages for common mistakes. Each names the cause and the remedy.

use super::deadline::{Deadline, HOUR_MS, until};
use super::tcp_broker::{ClosedPort, HOST, TcpBroker, TestFile, UNKNOWN_HOST, trust};
use crate::adapters::TOPIC;
use client_simulation::model::{Fault, PASSWORD, Profile, Topic, USER};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::consumer::{Reset, Start};
use kafka_view_client::owned::{DeliveryError, ErrorKind};
use kafka_view_client::producer::Flushed;
use kafka_view_client::producer::Record;
use kafka_view_client::share::AcknowledgeType;
use kafka_view_client::{AuthError, Client, ClientError, Error, NetworkError, Properties, Sasl};
use std::error::Error as _;
use std::future::pending;
use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::time::Duration;

const MISSING_TOPIC: &str =
    r#"topic "ordres" does not exist (UNKNOWN_TOPIC_OR_PARTITION); check the spelling, or create the topic"#;

/// Gives up at once, and has timeouts of a day. So a test hangs if a mistake is only reported after a timeout.
fn impatient(client: Client) -> Client {
    const DAY_MS: u32 = 86_400_000;
    client
        .grace_period(Duration::ZERO)
        .outbox_size(8 << 20)
        .configure(|config| config.connect_timeout_ms = DAY_MS)
        .configure(|config| config.request_timeout_ms = DAY_MS)
        .configure_producer(|config| config.delivery_timeout_ms = Some(DAY_MS))
}

/// The next attempt erases the details of a failed login. On a busy machine, it could start before they have been reported.
fn without_retries(client: Client) -> Client {
    client.configure(|config| {
        config.backoff_ms = HOUR_MS;
        config.max_backoff_ms = HOUR_MS;
    })
}

fn on_tokio<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(future)
}

/// The error with which every kind of client fails, both blocking and on tokio.
pub(super) fn error_of_all(client: Client) -> ClientError {
    let client = impatient(client);
    let file = TestFile::new(&format!("{:?}.outbox", std::thread::current().id()));
    let mut errors = vec![
        client.producer().unwrap_err(),
        client.consumer().unwrap_err(),
        client.group_consumer("billing", &[TOPIC]).unwrap_err(),
        client.share_consumer("workers", &[TOPIC]).unwrap_err(),
        client.pipeline("billing", &[TOPIC]).unwrap_err(),
        client.outbox(&file.0).unwrap().ready().unwrap_err(),
    ];
    let client = client.tokio();
    on_tokio(async {
        errors.push(client.shared_producer().await.unwrap_err());
        errors.push(client.consumer().await.unwrap_err());
        errors.push(client.pipeline("billing", &[TOPIC]).await.unwrap_err());
        errors.push(client.group_consumer("billing", &[TOPIC]).await.unwrap_err());
        errors.push(client.share_consumer("workers", &[TOPIC]).await.unwrap_err());
    });
    for (index, error) in errors.iter().enumerate() {
        assert_eq!(error.to_string(), errors[0].to_string(), "client {index}");
        assert_eq!(format!("{error:?}"), error.to_string(), "`main` prints an error with Debug");
    }
    errors.remove(0)
}

#[track_caller]
pub(super) fn assert_mentions(error: &ClientError, parts: &[&str]) {
    for part in parts {
        assert!(error.to_string().contains(part), "no {part:?} in: {error}");
    }
}

fn broker_with_sasl() -> TcpBroker {
    let broker = TcpBroker::start();
    broker.cluster().sasl_lifetime_ms = Some(0);
    broker
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn a_wrong_port() {
    let closed = ClosedPort::new();
    let error = error_of_all(Client::new(&closed.address));
    let remedy = "check the host and the port, and that the broker is running";
    assert_eq!(error.to_string(), format!("bootstrap server {} refused the connection; {remedy}", closed.address));
    assert_eq!(error.kind(), ErrorKind::Client(NetworkError::Refused.into()));
    assert_eq!((error.broker_id(), error.address()), (None, Some(closed.address.as_str())));
    let source = error.source().unwrap().downcast_ref::<io::Error>().unwrap();
    assert_eq!(source.kind(), io::ErrorKind::ConnectionRefused);
}

#[test]
fn the_port_of_a_web_server() {
    let listener = TcpListener::bind((HOST, 0)).unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for mut tcp in listener.incoming().map(Result::unwrap) {
            let _ = tcp.read(&mut [0; 1000]);
            let _ = tcp.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n");
        }
    });
    assert_mentions(&error_of_all(Client::new(&address)), &[&address, "does not speak Kafka", "check the port"]);
}

#[test]
fn an_unknown_host() {
    let error = error_of_all(Client::new(UNKNOWN_HOST));
    assert_mentions(&error, &["cannot resolve the host name of bootstrap server kafka..invalid:9092", "spelling"]);
}

#[test]
fn a_silent_host() {
    let listener = TcpListener::bind((HOST, 0)).unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let client = impatient(Client::new(&address)).configure(|config| config.connect_timeout_ms = 50);
    assert_mentions(&client.producer().unwrap_err(), &[&address, "did not answer in time", "firewall"]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn a_wrong_advertised_port() {
    let broker = TcpBroker::start();
    let closed = ClosedPort::new();
    broker.cluster().nodes[0].port = closed.port;
    let error = error_of_all(broker.client());
    assert_mentions(
        &error,
        &[&format!("broker 0 at {} refused the connection", closed.address), "advertised.listeners"],
    );
    assert_eq!(error.broker_id(), Some(0));
}

#[test]
fn a_wrong_advertised_host() {
    let broker = TcpBroker::start();
    broker.cluster().advertised_host = Some(UNKNOWN_HOST);
    assert_mentions(
        &error_of_all(broker.client()),
        &["host name of broker 0 at kafka..invalid:", "advertised.listeners"],
    );
}

#[test]
fn plaintext_to_a_tls_port() {
    let (broker, _) = TcpBroker::start_with_tls();
    assert_mentions(&error_of_all(broker.client()), &[&broker.address, "expects TLS", "`Client::tls`"]);
}

#[test]
fn tls_to_a_plaintext_port() {
    let (_, certificate) = TcpBroker::start_with_tls();
    let broker = TcpBroker::start();
    let error = error_of_all(broker.client().tls(trust(&certificate)));
    assert_mentions(&error, &[&broker.address, "during the TLS handshake; if this port has no TLS", "without TLS"]);
}

#[test]
fn a_wrong_ca() {
    let (broker, _) = TcpBroker::start_with_tls();
    let (_, other_certificate) = TcpBroker::start_with_tls();
    let error = error_of_all(broker.client().tls(trust(&other_certificate)));
    let problem = format!("TLS with bootstrap server {} failed: the certificate of the broker", broker.address);
    assert_mentions(&error, &[&problem, "another authority of the same name signed it"]);
    assert_eq!(error.reason(), Some(NetworkError::Tls.into()));
}

#[test]
fn a_certificate_for_another_host() {
    let (broker, certificate) = TcpBroker::start_with_tls();
    broker.cluster().advertised_host = Some("localhost");
    let error = error_of_all(broker.client().tls(trust(&certificate)));
    assert_mentions(&error, &["TLS with broker 0 at localhost:", "is for another host", "advertised.listeners"]);
}

#[test]
fn a_wrong_password() {
    let broker = broker_with_sasl();
    let error = error_of_all(without_retries(broker.client()).sasl(Sasl::plain(USER, "hunter2")));
    assert_mentions(
        &error,
        &[&broker.address, r#"the broker says "Wrong\npassword""#, "check the user name and the password"],
    );
    assert_eq!(error.reason(), Some(AuthError::Rejected.into()));
    assert_eq!(error.broker_message(), Some("Wrong\npassword"));
    assert!(!format!("{error:#?}").contains("hunter2"));
}

#[test]
fn a_wrong_mechanism() {
    let error = error_of_all(without_retries(broker_with_sasl().client()).sasl(Sasl::scram_sha_512(USER, PASSWORD)));
    assert_mentions(&error, &[r#"the broker offers ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"]"#, "sasl.mechanism"]);
}

#[test]
fn a_missing_login() {
    assert_mentions(&error_of_all(broker_with_sasl().client()), &["expects a login", "`Client::sasl`"]);
}

#[test]
fn a_login_on_a_port_without_sasl() {
    let error = error_of_all(TcpBroker::start().client().sasl(Sasl::plain(USER, PASSWORD)));
    assert_mentions(&error, &["does not use SASL on this port", "without a login"]);
}

#[test]
fn a_missing_topic_to_consume() {
    let client = impatient(TcpBroker::start().client());
    let mut consumer = client.consumer().unwrap();
    consumer.assign_all("ordres", Start::Earliest).unwrap();
    let lazy = client.clone().lazy();
    let errors = [
        client.group_consumer("billing", &[TOPIC, "ordres"]).unwrap_err(),
        client.share_consumer("workers", &["ordres"]).unwrap_err(),
        consumer.recv().unwrap_err(),
        lazy.group_consumer("billing", &["ordres"]).unwrap().recv().unwrap_err(),
        lazy.share_consumer("workers", &["ordres"]).unwrap().recv().unwrap_err(),
        lazy.pipeline("billing", &["ordres"]).unwrap().recv().unwrap_err(),
    ];
    for error in errors {
        assert_eq!(error.to_string(), MISSING_TOPIC);
        assert_eq!(error.topic(), Some("ordres"));
    }
}

#[test]
fn a_missing_topic_to_produce() {
    let cause = format!("{MISSING_TOPIC}; `Client::grace_period` sets how long records wait for a new topic");
    let client = impatient(TcpBroker::start().client());
    let mut producer = client.producer().unwrap();
    producer.send("ordres", None, b"").unwrap();
    assert_eq!(producer.flush().unwrap_err().to_string(), format!("1 record was not stored: {cause}"));

    let file = TestFile::new("missing-topic.outbox");
    let outbox = client.outbox(&file.0).unwrap();
    outbox.send("ordres", None, b"").unwrap();
    let expected = format!(
        "{}: the records wait in the outbox: topic \"ordres\" does not exist (UNKNOWN_TOPIC_OR_PARTITION); \
         create the topic, or if it is misspelled, give up its records with `Outbox::refuse_next`",
        file.0.display()
    );
    assert_eq!(outbox.flush().unwrap_err().to_string(), expected);
    assert_eq!(outbox.last_failure().unwrap().to_string(), expected);

    on_tokio(async {
        let producer = client.tokio().shared_producer().await.unwrap();
        let error = producer.send("ordres", None, b"").await.unwrap().await.unwrap_err();
        assert_eq!(error.to_string(), format!("the record was not stored: {cause}"));
        assert!(matches!(error.kind(), ErrorKind::Delivery(DeliveryError::Refused(_))));
        assert_eq!(producer.close().await.unwrap_err().to_string(), format!("1 record was not stored: {cause}"));
    });
}

#[test]
fn a_topic_that_is_created_after_the_grace_period() {
    let broker = TcpBroker::start();
    let (outcomes, received) = std::sync::mpsc::channel();
    let mut producer = impatient(broker.client()).producer_with_handler(move |_| outcomes.send(()).unwrap()).unwrap();
    producer.send("orders", None, b"early").unwrap();
    let deadline = Deadline::start();
    while received.try_recv().is_err() {
        deadline.check();
        producer.run_for(Duration::from_millis(5)).unwrap();
    }
    broker.cluster().create(Topic::new("orders", 1));
    producer.send("orders", None, b"late").unwrap();
    assert_mentions(&producer.flush().unwrap_err(), &[r#"topic "orders" did not exist yet"#, "`Client::grace_period`"]);
}

#[test]
fn a_quota_that_outlasts_the_delivery_timeout() {
    let broker = TcpBroker::start();
    broker.cluster().faults.script(ApiKey::INIT_PRODUCER_ID, [Fault::Throttle(600_000)]);
    let client = broker.client().configure_producer(|config| config.delivery_timeout_ms = Some(2000));
    let mut producer = client.producer().unwrap();
    // The leader is known before the record's time starts, so nothing has to succeed within the delivery timeout.
    producer.partition_count(TOPIC).unwrap();
    producer.send_record(&Record::new(TOPIC, b"throttled").partition(0)).unwrap();
    let cause = "the delivery timeout passed: the producer was still waiting for broker 0";
    assert_mentions(&producer.flush().unwrap_err(), &[cause, "quota", "`delivery_timeout_ms`"]);
}

#[test]
fn old_records_on_a_connection_that_breaks() {
    let broker = TcpBroker::start();
    broker.cluster().faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
    let mut producer = impatient(broker.client()).producer().unwrap();
    producer.send_record(&Record::new(TOPIC, b"").timestamp(1)).unwrap();
    assert_mentions(
        &producer.flush().unwrap_err(),
        &["closed the connection", "old timestamps", "send_again", "outbox"],
    );
}

#[test]
fn a_shared_producer_advises_no_handler() {
    let broker = TcpBroker::start();
    broker.cluster().faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
    on_tokio(async {
        let producer = impatient(broker.client()).tokio().shared_producer().await.unwrap();
        let queued = producer.send_record(&Record::new(TOPIC, b"").timestamp(1)).await.unwrap();
        for error in [queued.await.unwrap_err(), producer.flush().await.unwrap_err()] {
            assert_mentions(&error, &["old timestamps", "call `send` again"]);
        }
    });
}

#[test]
fn a_pipeline_advises_no_handler() {
    let broker = TcpBroker::start();
    let client = impatient(broker.client()).configure_consumer(|config| config.reset = Reset::Earliest);
    let mut producer = client.producer().unwrap();
    producer.send(TOPIC, None, b"input").unwrap();
    producer.flush().unwrap();

    broker.cluster().faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
    let mut pipeline = client.pipeline("billing", &[TOPIC]).unwrap();
    let (_, output) = pipeline.recv().unwrap();
    output.send_record(&Record::new(TOPIC, b"").timestamp(1)).unwrap();
    assert_mentions(&pipeline.commit().unwrap_err(), &["old timestamps", "close the pipeline"]);
}

#[test]
fn tls_to_an_advertised_plaintext_port() {
    let (secure, certificate) = TcpBroker::start_with_tls();
    let plain = TcpBroker::start();
    secure.cluster().nodes[0].port = plain.cluster().nodes[0].port;
    let error = impatient(secure.client().tls(trust(&certificate))).producer().unwrap_err();
    assert_mentions(&error, &["broker 0", &plain.address, "if this port has no TLS"]);
}

#[test]
fn a_cut_handshake_at_an_address_that_has_worked_is_an_outage() {
    let (broker, certificate) = TcpBroker::start_with_tls();
    let mut producer = impatient(broker.client().tls(trust(&certificate))).producer().unwrap();
    broker.cluster().nodes[0].is_up = false;
    producer.disconnect();
    producer.send(TOPIC, None, b"").unwrap();
    let deadline = Deadline::start();
    while producer.last_failure().and_then(|error| error.broker_id()).is_none() {
        deadline.check();
        producer.run_for(Duration::from_millis(5)).unwrap();
    }
    assert_mentions(&producer.last_failure().unwrap(), &["broker 0", "closed the connection; check the broker's log"]);
    broker.cluster().nodes[0].is_up = true;
    producer.flush().unwrap();
}

#[test]
fn too_few_replicas_are_the_last_failure_until_they_return() {
    let broker = TcpBroker::start();
    let client = impatient(broker.client());
    let expected = ["broker 0", "NOT_ENOUGH_REPLICAS", TOPIC, "min.insync.replicas"];
    broker.cluster().faults.script(ApiKey::PRODUCE, [Fault::Error(ErrorCode::NOT_ENOUGH_REPLICAS); 1000]);
    let mut producer = client.producer().unwrap();
    producer.send(TOPIC, None, b"").unwrap();
    let deadline = Deadline::start();
    while producer.last_failure().is_none() {
        deadline.check();
        producer.run_for(Duration::from_millis(5)).unwrap();
    }
    assert_mentions(&producer.last_failure().unwrap(), &expected);

    on_tokio(async {
        let shared = client.tokio().shared_producer().await.unwrap();
        let queued = shared.send(TOPIC, None, b"").await.unwrap();
        until(|| shared.last_failure().is_some()).await;
        assert_mentions(&shared.last_failure().unwrap(), &expected);
        broker.cluster().faults = crate::adapters::cluster(1).faults;
        queued.await.unwrap();
        assert!(shared.last_failure().is_none());
    });
    producer.flush().unwrap();
    assert!(producer.last_failure().is_none());
}

#[test]
fn a_missing_topic_to_serve() {
    let client = impatient(TcpBroker::start().client()).lazy().tokio();
    on_tokio(async {
        let mut member = client.group_consumer("billing", &["ordres"]).await.unwrap();
        let error = member.serve(8, pending::<()>(), |_| async { io::Result::Ok(()) }).await.unwrap_err();
        assert_eq!(error.to_string(), MISSING_TOPIC);
        let mut worker = client.share_consumer("workers", &["ordres"]).await.unwrap();
        let error = worker.serve(8, pending::<()>(), |_| async { AcknowledgeType::ACCEPT }).await.unwrap_err();
        assert_eq!(error.to_string(), MISSING_TOPIC);
    });
}

#[test]
fn a_missing_partition() {
    let mut producer = impatient(TcpBroker::start().client()).producer().unwrap();
    producer.send_record(&Record::new(TOPIC, b"").partition(7)).unwrap();
    assert_mentions(&producer.flush().unwrap_err(), &[r#"topic "readings" lacks the partition"#, "record's partition"]);
}

#[test]
fn a_record_that_is_too_large() {
    let broker = TcpBroker::start();
    for partition in &mut broker.cluster().partitions {
        partition.topic.max_message_bytes = 500;
    }
    let mut producer = impatient(broker.client()).producer().unwrap();
    producer.send(TOPIC, None, &[0; 1000]).unwrap();
    let cause =
        format!(r#"broker 0 at {} answered Produce with MESSAGE_TOO_LARGE for topic "readings""#, broker.address);
    assert_mentions(&producer.flush().unwrap_err(), &[&cause, "max.message.bytes"]);
    assert_mentions(&producer.send(TOPIC, None, &vec![0; 100 << 20]).unwrap_err(), &["`Client::memory`"]);
}

#[test]
fn a_missing_permission() {
    let broker = TcpBroker::start();
    let client = impatient(broker.client());
    let mut consumer = client.consumer().unwrap();
    broker.cluster().faults.script(ApiKey::METADATA, [Fault::Error(ErrorCode::TOPIC_AUTHORIZATION_FAILED)]);
    consumer.assign_all(TOPIC, Start::Earliest).unwrap();
    assert_mentions(&consumer.recv().unwrap_err(), &[r#"topic "readings" is forbidden"#, "ACL"]);

    broker
        .cluster()
        .faults
        .script(ApiKey::CONSUMER_GROUP_HEARTBEAT, [Fault::Error(ErrorCode::GROUP_AUTHORIZATION_FAILED)]);
    assert_mentions(&client.group_consumer("billing", &[TOPIC]).unwrap_err(), &["ACL Read for the group"]);
}

#[test]
fn a_broker_without_the_kind_of_group() {
    let broker = TcpBroker::start();
    broker.cluster().profile = Profile::EventHubs;
    let client = impatient(broker.client());
    assert_mentions(&client.group_consumer("billing", &[TOPIC]).unwrap_err(), &["Kafka 4.0"]);
    assert_mentions(&client.share_consumer("workers", &[TOPIC]).unwrap_err(), &["Kafka 4.1"]);
}

#[test]
fn a_bad_properties_file() {
    let cases = [
        ("bootstrap.server=a:1", "bootstrap.servers: is missing; these keys are unknown: bootstrap.server"),
        ("bootstrap.servers=a:1\nsasl.username=u", "has no effect unless security.protocol is SASL_SSL"),
        ("bootstrap.servers=SSL://a:1\nssl.ca.location=/no/ca.pem", "ssl.ca.location: /no/ca.pem: No such file"),
        ("bootstrap.servers=a:1\n<xml>", "line 2 is not like"),
    ];
    for (content, expected) in cases {
        let file = TestFile::with_content("bad.properties", content);
        let error = Client::from_file(&file.0).unwrap_err();
        assert_mentions(&error, &["bad.properties: ", expected]);
        assert_eq!(error.kind(), ErrorKind::Properties);
    }
    assert_mentions(&Client::from_file("/no/client.properties").unwrap_err(), &["/no/client.properties: No such file"]);
}

#[test]
fn a_secret_that_has_lost_its_key_is_never_printed() {
    let with_secret = |lines: &str| Properties::parse(&format!("{lines}\neyJ.secret.abc==\n")).unwrap();
    let error = Client::from_properties(with_secret("bootstrap.server=a:1")).unwrap_err();
    assert_eq!(error.to_string(), "bootstrap.servers: is missing; these keys are unknown: bootstrap.server");
    let client = Client::from_properties(with_secret("bootstrap.servers=a:1")).unwrap();
    assert_eq!(format!("{client:?}"), r#"Client(Properties(Properties(["bootstrap.servers"])))"#);
}

#[test]
fn a_failure_is_forgotten_once_the_client_has_recovered() {
    let broker = TcpBroker::start();
    let loading = Fault::Error(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    broker.cluster().faults.script(ApiKey::CONSUMER_GROUP_HEARTBEAT, [loading]);
    broker.cluster().faults.script(ApiKey::INIT_PRODUCER_ID, [loading]);
    let member = broker.client().group_consumer("billing", &[TOPIC]).unwrap();
    assert!(member.last_error().is_some() && member.last_failure().is_none());
    let mut producer = broker.client().producer().unwrap();
    producer.send(TOPIC, None, b"").unwrap();
    producer.flush().unwrap();
    assert!(producer.last_error().is_some() && producer.last_failure().is_none());
}

#[tokio::test]
async fn the_error_of_a_job_stays_on_one_line() {
    let client = TcpBroker::start().client().tokio();
    let producer = client.shared_producer().await.unwrap();
    producer.send(TOPIC, None, b"").await.unwrap();
    producer.flush().await.unwrap();
    let client = client.configure_consumer(|config| config.reset = Reset::Earliest);
    let mut member = client.group_consumer("billing", &[TOPIC]).await.unwrap();
    let error = member.serve(1, pending::<()>(), |_| async { Err("two\nlines") }).await.unwrap_err();
    assert!(format!("{error:?}").ends_with(r"failed: two\nlines"), "{error:?}");
}

#[test]
fn a_url_as_the_bootstrap_list() {
    let error = Client::new("SASL_SSL://kafka:9093").producer().unwrap_err();
    assert_mentions(&error, &["a list like host:9092", "leave out any prefix"]);
    assert!(matches!(error.reason(), Some(Error::Invalid(_))));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn an_outage_after_the_start_names_the_leader() {
    let broker = TcpBroker::start();
    let closed = ClosedPort::new();
    broker.cluster().nodes[0].port = closed.port;
    let mut producer = broker.client().lazy().producer().unwrap();
    producer.send(TOPIC, None, b"").unwrap();
    let deadline = Deadline::start();
    while producer.last_failure().is_none() {
        deadline.check();
        assert_eq!(producer.flush_timeout(Duration::from_millis(50)).unwrap(), Flushed::TimedOut);
    }
    assert_mentions(&producer.last_failure().unwrap(), &[&format!("broker 0 at {} refused", closed.address)]);
}

#[test]
fn a_partition_consumer_names_its_mistakes() {
    let broker = TcpBroker::start();
    let client = impatient(broker.client());
    let mut consumer = client.consumer().unwrap();
    assert!(consumer.commit().unwrap_err().to_string().ends_with("`Client::offset_group`"));
    consumer.assign(TOPIC, 3, Start::Earliest).unwrap();
    let message = consumer.recv().unwrap_err().to_string();
    assert!(message.starts_with(r#"partition 3 of topic "readings" does not exist"#), "{message}");
    for error in [
        client.group_consumer("billing", &[TOPIC, "a,b"]).unwrap_err(),
        client.share_consumer("workers", &[TOPIC, "a,b"]).unwrap_err(),
    ] {
        let message = error.to_string();
        assert!(message.starts_with(r#"topic "a,b" is invalid"#), "{message}");
        assert!(message.ends_with("pass each topic separately"), "{message}");
    }

    let mut consumer = client.offset_group("billing").consumer().unwrap();
    consumer.assign(TOPIC, 0, Start::Offset(0)).unwrap();
    broker.cluster().faults.script(ApiKey::OFFSET_COMMIT, [Fault::Error(ErrorCode::UNKNOWN_MEMBER_ID)]);
    assert!(consumer.commit().unwrap_err().to_string().contains("only members can commit"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for ClosedPort")]
fn a_report_with_sources_says_nothing_twice() {
    let (broker, _) = TcpBroker::start_with_tls();
    let (_, other_certificate) = TcpBroker::start_with_tls();
    let port = ClosedPort::new();
    for error in [
        impatient(broker.client()).tls(trust(&other_certificate)).producer().unwrap_err(),
        impatient(Client::new(&port.address)).producer().unwrap_err(),
        Client::from_properties(Properties::parse("acks=all").unwrap()).unwrap_err(),
    ] {
        assert!(!error.to_string().contains(&error.source().unwrap().to_string()), "{error}");
    }
}

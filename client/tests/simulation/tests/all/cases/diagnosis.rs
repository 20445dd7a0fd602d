//! What a user can find out when nothing moves: from the log, and from `login_failure`.

use super::producer::{outcomes, send};
use super::{ONE_SOCKET, ROOMY};
use client_simulation::app::{ConsumerApp, ProducerApp, ShareApp};
use client_simulation::model::{Fault, PASSWORD, TOKEN, USER};
use client_simulation::schedule::Client;
use client_simulation::trace::take_client_log;
use client_simulation::{App, Incident, World};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::cluster::{self, Cluster};
use kafka_view_client::consumer::{self, Consumer, ConsumerConfig, Start};
use kafka_view_client::producer::{self, Producer, ProducerConfig, Record};
use kafka_view_client::share::{self, ShareConfig, ShareConsumer};
use kafka_view_client::{Config, Connection, Machine, Sasl};
use log::Level;
use test_support::cases::one_of;

/// A world in which the client's log is kept.
fn world(partitions: i32) -> World {
    client_simulation::trace::enable();
    super::world(partitions)
}

#[track_caller]
fn assert_warned(expected: &str) {
    let log = take_client_log(Level::Warn);
    assert!(log.iter().any(|line| line.starts_with(expected)), "no warning starts with {expected:?}: {log:#?}");
}

#[test]
fn a_healthy_client_gives_no_warning() {
    ProducerApp::with(&mut world(3), &ProducerConfig::new("broker-0"), ONE_SOCKET, |app| {
        (0..3).for_each(|partition| send(app, partition, 1));
        assert_eq!(outcomes(app), "SSS");
    });
    let mut config = ShareConfig::new("broker-0", "group", &["t"]);
    config.window_len = 256;
    ShareApp::with(&mut world(3), &config, ROOMY, Codec::None, |app| {
        app.writer.write(app.world, 1, 5);
        app.catch_up();
        app.close();
    });
    assert_eq!(take_client_log(Level::Warn), [""; 0]);
}

#[test]
fn a_stuck_producer_names_the_broker_and_the_cause() {
    let refusal = Fault::Error(ErrorCode::NOT_ENOUGH_REPLICAS);
    for (api, fault, expected) in [
        (ApiKey::PRODUCE, refusal, "broker 1 at broker-1:9092: Produce failed with NOT_ENOUGH_REPLICAS"),
        (ApiKey::PRODUCE, Fault::Silence, "broker 1 at broker-1:9092: no answer in time"),
        (ApiKey::PRODUCE, Fault::Throttle(900), "broker 1 at broker-1:9092: a quota holds back requests for 900 ms"),
        (ApiKey::API_VERSIONS, Fault::Silence, "bootstrap server broker-0:9092: no answer in time"),
    ] {
        ProducerApp::with(&mut world(3), &ProducerConfig::new("broker-0"), ROOMY, |app| {
            app.world.cluster.faults.script(api, [fault]);
            send(app, 1, 1);
            assert_eq!(outcomes(app), "S");
            assert_warned(expected);
        });
    }
}

#[test]
fn a_stuck_consumer_names_the_missing_topic_or_the_coordinator() {
    let mut config = ConsumerConfig::new("broker-0");
    (config.group, config.window_len) = (Some("group"), 256);
    ConsumerApp::with(&mut world(1), &config, ROOMY, Codec::None, |app| {
        app.consumer.assign_all("typo", Start::Earliest).unwrap();
        app.run_for(2000);
        assert_warned("topic typo: Metadata failed with UNKNOWN_TOPIC_OR_PARTITION");
    });
    let mut config = ShareConfig::new("broker-0", "group", &["t"]);
    config.window_len = 256;
    ShareApp::with(&mut world(1), &config, ROOMY, Codec::None, |app| {
        let loading = Fault::Error(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        app.world.cluster.faults.script(ApiKey::SHARE_GROUP_HEARTBEAT, [loading]);
        app.run_for(2000);
        assert_warned("broker 2 at broker-2:9092: ShareGroupHeartbeat failed with COORDINATOR_LOAD_IN_PROGRESS");
        app.world.cause(Incident::Stop(2));
        app.run_for(20_000);
        assert_warned("broker 2 at broker-2:9092: the ");
    });
}

#[test]
fn an_outage_gives_few_warnings_and_its_end_is_logged() {
    ProducerApp::with(&mut world(1), &ProducerConfig::new("broker-0"), ROOMY, |app| {
        send(app, 0, 1);
        app.settle();
        app.world.cause(Incident::Stop(0));
        send(app, 0, 1);
        app.run_for(50_000);
        let warnings = take_client_log(Level::Warn);
        assert!((1..=5).contains(&warnings.len()) && !warnings.concat().contains("SASL"), "{warnings:#?}");
        app.world.cause(Incident::Start(0));
        assert_eq!(outcomes(app), "SS");
        app.run_for(100);
        assert!(take_client_log(Level::Info).contains(&"broker 0 at broker-0:9092 answers again".into()));
    });
}

#[test]
fn a_broker_that_answers_between_its_disconnects_gives_one_warning() {
    ProducerApp::with(&mut world(1), &ProducerConfig::new("broker-0"), ROOMY, |app| {
        for _ in 0..20 {
            app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
            send(app, 0, 1);
            app.settle();
        }
        assert!(app.world.now() < 60_000);
        let log = take_client_log(Level::Info);
        let count = |text| log.iter().filter(|line| line.contains(text)).count();
        assert_eq!([count("closed the connection"), count("answers again")], [1, 1], "{log:#?}");
    });
}

#[test]
fn a_hint_needs_a_cluster_that_has_not_answered() {
    ProducerApp::with(&mut world(2), &ProducerConfig::new("broker-0"), ROOMY, |app| {
        send(app, 0, 1);
        app.settle();
        app.world.cluster.faults.script(ApiKey::API_VERSIONS, [Fault::LoseRequest]);
        send(app, 1, 1);
        app.run_until("the connection closes", |app| app.producer.last_error().is_some());
        assert_eq!(app.producer.login_failure(), None);
        assert_warned("broker 1 at broker-1:9092: the broker closed the connection");
    });
}

/// The schedules log in with each mechanism, and reach most statements.
#[test]
fn the_log_has_no_credentials_and_one_line_per_statement() {
    client_simulation::trace::enable();
    for client in Client::HONEST {
        (0..20 / one_of(4_u64)).for_each(|seed| client.run(seed));
    }
    let log = take_client_log(Level::Trace);
    assert!(["PLAIN", "OAUTHBEARER"].iter().all(|name| log.contains(&format!("logging in with {name}"))));
    assert_eq!(log.iter().find(|line| [PASSWORD, TOKEN, USER, "\n"].iter().any(|part| line.contains(part))), None);
}

/// Drives a client until `failure` has something to say.
fn wait_for<'m, M: Machine<'m>>(world: &mut World, mut client: M, failure: fn(&M) -> Option<String>) -> String {
    let until = world.now() + 5000;
    loop {
        world.advance(&mut client);
        if let Some(text) = failure(&client) {
            world.network.forget_sockets();
            return text;
        }
        assert!(world.now() < until, "the client has no details");
        world.wait(&mut client, until);
    }
}

/// What each of the five clients says about its first connection.
fn login_failures(world: &mut World, sasl: Option<Sasl<'static>>) -> [String; 5] {
    let mut client = Config::new("broker-0");
    (client.sasl, client.request_buffer_len) = (sasl, 1024);
    let bytes = || vec![0; 1 << 20];

    let mut memory = bytes();
    let connection = Connection::new(&client, &mut memory, [0; 32]).unwrap();

    let mut memory = cluster::Memory::<_, 2>::new(bytes());
    let mut cluster = Cluster::new(&client, &mut memory, [0; 32]).unwrap();
    cluster.refresh();

    let (mut config, mut memory) = (ProducerConfig::new(""), producer::Memory::<_, 2>::new(bytes()));
    config.client = client;
    let mut producer = Producer::new(&config, &mut memory, [0; 32]).unwrap();
    producer.send(&Record::new("t", b"value"), world.time()).unwrap();

    let (mut config, mut memory) = (ConsumerConfig::new(""), consumer::Memory::<_, 2>::new(bytes()));
    config.client = client;
    let mut consumer = Consumer::new(&config, &mut memory, [0; 32]).unwrap();
    consumer.assign_all("t", Start::Earliest).unwrap();

    let (mut config, mut memory) = (ShareConfig::new("", "group", &["t"]), share::Memory::<_, 2>::new(bytes()));
    config.client = client;
    let member = ShareConsumer::new(&config, &mut memory, [0; 32]).unwrap();
    [
        wait_for(world, connection, |connection| {
            // It sends no request of its own.
            connection.login_failure().map(|failure| failure.to_string()).or(connection.is_ready().then(String::new))
        }),
        wait_for(world, cluster, |cluster| cluster.login_failure().map(|failure| failure.to_string())),
        wait_for(world, producer, |producer| producer.login_failure().map(|failure| failure.to_string())),
        wait_for(world, consumer, |consumer| consumer.login_failure().map(|failure| failure.to_string())),
        wait_for(world, member, |member| member.login_failure().map(|failure| failure.to_string())),
    ]
}

#[test]
fn null_auth_bytes_do_not_hide_the_reason() {
    let mut world = world(1);
    world.cluster.sasl_lifetime_ms = Some(0);
    world.cluster.quirk = Some(client_simulation::model::Quirk::NullAuthBytes);
    let failures = login_failures(&mut world, Some(Sasl::plain(USER, "wrong")));
    assert_eq!(failures, [r#"the broker says "Wrong\npassword""#; 5]);
}

#[test]
fn every_client_has_the_reason_and_the_mechanisms_of_the_broker() {
    for (sasl, expected) in [
        (Sasl::plain(USER, "wrong"), r#"the broker says "Wrong\npassword""#),
        (Sasl::scram_sha_512(USER, PASSWORD), r#"the broker offers ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"]"#),
    ] {
        let mut world = world(1);
        world.cluster.sasl_lifetime_ms = Some(0);
        assert_eq!(login_failures(&mut world, Some(sasl)), [expected; 5]);
        assert!(
            take_client_log(Level::Warn).iter().any(|line| line.contains("broker-0:9092") && line.ends_with(expected))
        );
    }
}

#[test]
fn a_connection_that_closes_early_hints_at_sasl_or_tls() {
    let mut world = world(1);
    world.cluster.sasl_lifetime_ms = Some(0);
    assert_eq!(
        login_failures(&mut world, None)[1..],
        ["the broker closed the connection after ApiVersions, so it may expect SASL"; 4]
    );
    world.cluster.faults.script(ApiKey::API_VERSIONS, [Fault::LoseRequest; 5]);
    assert_eq!(
        login_failures(&mut world, None),
        ["the peer closed the connection without answering, so it may expect TLS, or refuse it"; 5]
    );
}

#[test]
fn a_connection_that_closes_later_gives_no_hint() {
    ProducerApp::with(&mut world(1), &ProducerConfig::new("broker-0"), ONE_SOCKET, |app| {
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::LoseRequest]);
        send(app, 0, 1);
        app.run_until("the connection closes", |app| app.producer.last_error().is_some());
        assert_eq!(app.producer.login_failure(), None);
    });
}

#[test]
fn an_outage_gives_no_hint_at_settings_that_have_worked() {
    let mut config = ProducerConfig::new("broker-0");
    config.delivery_timeout_ms = Some(60_000);
    for closing_api in [ApiKey::API_VERSIONS, ApiKey::METADATA] {
        ProducerApp::with(&mut world(3), &config, ONE_SOCKET, |app| {
            (0..3).for_each(|partition| send(app, partition, 1));
            app.settle();
            for api in [ApiKey::PRODUCE, closing_api] {
                app.world.cluster.faults.script(api, [Fault::LoseRequest; 1000]);
            }
            send(app, 0, 1);
            app.run_until("the record expires", |app| {
                assert_eq!(app.producer.login_failure(), None);
                app.sent.iter().all(|sent| sent.outcome.is_some())
            });
        });
        let warnings = take_client_log(Level::Warn);
        assert!(warnings.iter().any(|line| line.ends_with("the broker closed the connection")), "{warnings:#?}");
    }
}

#[test]
fn an_advertised_address_that_has_never_worked_hints_at_sasl_or_tls() {
    for (closing_api, hint) in [(ApiKey::API_VERSIONS, "may expect TLS"), (ApiKey::METADATA, "may expect SASL")] {
        ProducerApp::with(&mut world(2), &ProducerConfig::new("broker-0"), ONE_SOCKET, |app| {
            send(app, 0, 1);
            app.settle();
            app.world.cluster.faults.script(closing_api, [Fault::LoseRequest]);
            send(app, 1, 1);
            app.settle();
        });
        let warnings = take_client_log(Level::Warn);
        assert!(warnings.iter().any(|line| line.starts_with("broker 1") && line.contains(hint)), "{warnings:#?}");
    }
}

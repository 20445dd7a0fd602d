//! What a spool spends on its link, and what it says about it.

use super::cluster::Cluster;
use super::records::{PLAIN, large, words};
use super::site::{BOTH, READINGS, Site};
use crate::support::{Broker, Fault, NONE, PASSWORD, Scratch, eventually};
use kafka_view::ApiKey;
use std::thread::sleep;
use std::time::Duration;

#[test]
fn an_idle_spool_keeps_one_connection_and_warns_of_wrong_topics_once() {
    let cluster = Cluster::start();
    cluster.come_up();
    cluster.state().missing = "events";
    let site = Site::start(cluster, Scratch::new(), BOTH);
    assert!(site.gateway.line_with("does not have the spool's topic").contains("events"));
    let warning = site.gateway.line_with("another number of partitions");
    assert!(
        ["WARN", "readings", "configured=2", "partitions=3"].iter().all(|part| warning.contains(part)),
        "{warning}"
    );

    let count = |api| site.cluster.broker.count(api);
    let (versions, metadata) = (count(ApiKey::API_VERSIONS), count(ApiKey::METADATA));
    // The missing topic is asked for after one second, and after two more. Without a spool, these checks would probe.
    eventually(|| site.gateway.page("/health/upstream").0 == 200 && count(ApiKey::METADATA) >= metadata + 2);
    assert_eq!((count(ApiKey::API_VERSIONS), count(ApiKey::DESCRIBE_CONFIGS)), (versions, 1));
    assert_eq!(site.cluster.broker.state().connections, 1);
    assert_eq!(site.gateway.count("does not have the spool's topic"), 1);
}

#[test]
fn a_leader_that_does_not_answer_is_named_and_shows_in_all_signals() {
    let (cluster, leader) = (Cluster::start(), Broker::minimal());
    leader.state().fault = Some(Fault::HangsUp);
    cluster.come_up();
    cluster.broker.state().nodes = vec![(1, leader.address.clone())];
    let site = Site::start(cluster, Scratch::new(), READINGS);
    site.store("readings", "a");
    let complaint = format!("{} does not answer", leader.address);
    assert!(site.gateway.line_with(&complaint).contains("WARN"));

    let attempts = leader.state().connections;
    eventually(|| site.gateway.page("/health/upstream").1.contains(&complaint));
    eventually(|| {
        assert_eq!((site.metric("readings", "link_up"), site.gateway.page("/health/upstream").0), (Some(0), 503));
        leader.state().connections >= attempts + 2
    });
    assert_eq!((site.gateway.count("forwards again"), site.gateway.page("/health").0), (0, 200));

    site.cluster.broker.state().nodes = vec![(1, site.cluster.broker.address.clone())];
    assert_eq!(words(&site.drain("readings", 1)), "a");
    site.gateway.wait_for("forwards again");
    eventually(|| site.gateway.page("/health/upstream").0 == 200);
}

#[test]
fn a_leader_beyond_loopback_gets_no_password_and_the_records_wait() {
    let (cluster, leader) = (Cluster::start(), Broker::minimal());
    cluster.come_up();
    // This address is not loopback, but it leads to the mock on this machine.
    cluster.broker.state().nodes = vec![(1, format!("0.0.0.0:{}", leader.port))];
    let login = "[upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_env = 'PASSWORD'";
    let site = Site::start(cluster, Scratch::new(), &format!("{READINGS}\n{login}"));
    site.store("readings", "a");
    eventually(|| site.gateway.count("allow_plaintext_secrets") + leader.state().connections > 0);
    assert_eq!(leader.state().connections, 0);
    site.expect("readings", &[("held", 1), ("link_up", 0), ("backlog_records", 1)]);
    assert!(site.gateway.line_with("the spool holds its records").contains("allow_plaintext_secrets"));

    site.cluster.broker.state().nodes = vec![(1, site.cluster.broker.address.clone())];
    assert_eq!(words(&site.drain("readings", 1)), "a");
    site.expect("readings", &[("held", 0)]);
}

#[test]
fn a_leader_that_is_the_gateway_itself_needs_an_operator() {
    let site = Site::offline(READINGS);
    site.cluster.broker.state().nodes = vec![(1, format!("127.0.0.1:{}", site.gateway.port))];
    site.cluster.come_up();
    site.store("readings", "a");
    site.expect("readings", &[("held", 1), ("link_up", 0)]);
    assert!(site.gateway.line_with("the spool holds its records").contains("this is the gateway itself"));
}

#[test]
fn a_missing_login_needs_an_operator() {
    let cluster = Cluster::start();
    cluster.broker.state().secret = Some(PASSWORD);
    cluster.come_up();
    let site = Site::start(cluster, Scratch::new(), READINGS);
    site.store("readings", "a");
    site.expect("readings", &[("held", 1), ("link_up", 0)]);
    assert!(site.gateway.line_with("the spool holds its records").contains("add [upstream.login]"));
    let connections = site.cluster.broker.state().connections;
    eventually(|| {
        assert_eq!(site.metric("readings", "held"), Some(1), "a retry does not clear it");
        site.cluster.broker.state().connections >= connections + 3
    });

    site.reload(&format!("{READINGS}\n[upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_env = 'PASSWORD'"));
    assert_eq!(words(&site.drain("readings", 1)), "a");
    site.expect("readings", &[("held", 0)]);
}

#[test]
fn a_missing_topic_is_held_until_it_is_created() {
    let site = Site::offline(READINGS);
    site.cluster.state().missing = "readings";
    site.cluster.come_up();
    site.store("readings", "a");
    site.gateway.wait_for("does not have the spool's topic");
    site.expect("readings", &[("held", 1), ("link_up", 1)]);
    site.cluster.state().missing = "";
    assert_eq!(words(&site.forward("readings", 1)), "a");
}

#[test]
fn link_up_follows_the_forwarding_after_an_outage() {
    let site = Site::offline(READINGS);
    site.store("readings", "a");
    // Discovery then pauses for four seconds.
    eventually(|| site.gateway.count("the cluster cannot be reached") >= 3);
    site.drain("readings", 1);
    assert_eq!(site.metric("readings", "link_up"), Some(1));
    // The worker publishes its state after its metrics, but before it takes the next batch.
    site.store("readings", "b");
    assert_eq!(site.gateway.page("/health/upstream").0, 200);
}

#[test]
fn topics_leave_a_refused_login_to_discovery_and_a_reload_retries_at_once() {
    let (node, files) = (Broker::minimal(), Scratch::new());
    node.state().secret = Some("right");
    files.write("password", "wrong");
    let settings = format!(
        "{BOTH}\n[upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_file = {:?}",
        files.path("password")
    );
    let cluster = Cluster::with_broker(node.clone());
    let site = Site::start(cluster, Scratch::new(), &settings);
    site.gateway.wait_for("the cluster cannot be reached");
    for topic in ["readings", "events"] {
        site.store(topic, "a");
        site.expect(topic, &[("held", 1), ("link_up", 0)]);
    }
    // From now on, each attempt gets stuck on its connection. Only discovery may make one.
    node.withhold(ApiKey::API_VERSIONS);
    let connections = node.state().connections;
    sleep(Duration::from_millis(2500));
    assert!(node.state().connections <= connections + 1);
    node.release();

    files.write("password", "right");
    site.reload(&settings);
    // This broker serves no producers, which an outbox finds out after its login.
    site.gateway.wait_for("no suitable version of InitProducerId");
    site.expect("readings", &[("link_up", 1)]);
}

#[test]
fn the_kept_connection_renews_its_login() {
    let node = Broker::minimal();
    node.state().secret = Some(PASSWORD);
    node.state().session_lifetime_ms = 1;
    let login = "[upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_env = 'PASSWORD'";
    let cluster = Cluster::with_broker(node.clone());
    let site = Site::start(cluster, Scratch::new(), &format!("{READINGS}\n{login}"));
    site.gateway.wait_for("does not have the spool's topic");

    // The session must not end between a renewal and its request.
    node.withhold(ApiKey::METADATA);
    eventually(|| node.state().withheld_responses == 1);
    // This ends the session. The next question for the missing topic finds the login due.
    node.state().session_epoch += 1;
    let second = Broker::minimal();
    node.state().nodes.push((2, second.address.clone()));
    node.release();
    site.gateway.wait_for(&second.address);
    let state = node.state();
    assert_eq!((state.connections, state.violations), (1, 0));
}

#[test]
fn many_topics_connect_and_send_a_few_at_a_time() {
    let topics: Vec<_> = (0..12).map(|number| format!("t{number}")).collect();
    let settings = topics.iter().map(|topic| format!("spool.topics.{topic} = {{ size = '16MiB', partitions = 3 }}\n"));
    let cluster = Cluster::start();
    cluster.come_up();
    cluster.state().forbidden = "t0";
    cluster.broker.withhold(ApiKey::API_VERSIONS);
    let site = Site::start(cluster, Scratch::new(), &settings.collect::<String>());
    for topic in &topics {
        assert_eq!(site.send(topic, PLAIN, &vec![large("a", 1000); 50]), NONE);
    }
    // Until a handshake has ended, no turn is added and none is overdue. So only discovery and four topics connect.
    let handshakes = || site.cluster.broker.count(ApiKey::API_VERSIONS);
    eventually(|| handshakes() >= 5);
    sleep(Duration::from_millis(500));
    assert_eq!(handshakes(), 5);

    site.cluster.broker.withhold(ApiKey::PRODUCE);
    eventually(|| site.cluster.broker.count(ApiKey::PRODUCE) >= 4);
    // Only the first topic found the link unused, and was free to send more.
    let large_rounds = site.cluster.state().batches.values().filter(|records| **records > 11).count();
    assert!(large_rounds <= 1, "{large_rounds} large rounds");

    site.cluster.broker.release();
    eventually(|| topics[1..].iter().all(|topic| site.cluster.records(topic).len() == 50));
    site.expect("t0", &[("held", 1)]);
}

#[test]
fn a_topic_closes_its_connections_after_the_idle_time() {
    let site = Site::online(&format!("{READINGS}\n[limits]\nspool_idle_seconds = 1"), &[]);
    site.store("readings", "a");
    site.drain("readings", 1);
    eventually(|| site.cluster.broker.state().ended_produce_connections > 0);
    let connections = site.cluster.broker.state().connections;
    site.store("readings", "b");
    assert_eq!(words(&site.forward("readings", 2)), "a b");
    assert!(site.cluster.broker.state().connections > connections);
}

#[test]
fn an_outbox_obeys_connect_seconds_and_a_timeout_lengthens_the_next_attempt() {
    let cluster = Cluster::start();
    cluster.broker.state().fault = Some(Fault::Silent);
    let mut site = Site::start(cluster, Scratch::new(), READINGS);
    // The timeout would also apply to this request.
    site.store("readings", "a");
    site.restart_with(&format!("{READINGS}\n[limits]\nconnect_seconds = 1"));
    // The outbox can double the timeout twice before discovery logs it.
    eventually(|| site.gateway.count("no answer in 2 s") + site.gateway.count("no answer in 4 s") > 0);
    site.gateway.wait_for("the spool cannot forward its records");
    site.cluster.broker.state().delay = Duration::from_millis(1200);
    assert_eq!(words(&site.forward("readings", 1)), "a");
}

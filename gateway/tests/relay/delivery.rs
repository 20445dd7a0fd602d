//! When a session needs its broker, and what happens to records with acks=0 meanwhile.

use crate::support::{Broker, Client, Gateway, NONE, PASSWORD, eventually, framed, free_ports, read_frame, retry};
use kafka_view::messages::api_versions::ApiVersionsRequest;
use kafka_view::messages::describe_acls::DescribeAclsRequest;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::{MetadataRequest, MetadataResponse, MetadataResponseBroker};
use kafka_view::messages::produce::ProduceRequest;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, ErrorCode};
use std::thread;
use std::time::Duration;

#[test]
fn a_refusal_needs_no_broker_but_a_dead_one_is_noticed() {
    let gateway = Gateway::start(&format!("127.0.0.1:{}", free_ports()), "prefix = 'a.'");
    let mut client = gateway.client();
    let error = client.call(&DescribeAclsRequest::default(), 3, |response| response.error_code);
    assert_eq!(error, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    client.send(&HeartbeatRequest::default(), 4);
    assert_eq!(read_frame(&mut client.stream), None);
    gateway.wait_for("side=cluster");
}

#[test]
fn an_expired_login_is_renewed_before_the_next_request() {
    const LIFETIME: Duration = Duration::from_millis(1200);
    const CONNECT_SECONDS: u64 = 1;
    let broker = Broker::start();
    broker.state().secret = Some(PASSWORD);
    broker.state().session_lifetime_ms = LIFETIME.as_millis().try_into().unwrap();
    let login = "[upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_env = 'PASSWORD'";
    let gateway = Gateway::start(&broker.address, login);
    let mut client = gateway.client();
    for sent in 1..=3 {
        client.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
        assert_eq!(client.call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
        assert_eq!(broker.count(ApiKey::PRODUCE), sent);
        thread::sleep(LIFETIME);
        broker.state().session_epoch += 1;
    }

    // The broker reads nothing for a while, as if a quota were used up. The renewal waits beyond `connect_seconds`.
    broker.withhold(ApiKey::PRODUCE);
    client.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    eventually(|| broker.count(ApiKey::PRODUCE) == 4);
    gateway.reload(&broker.address, &format!("{login}\n[limits]\nconnect_seconds = {CONNECT_SECONDS}"));
    thread::sleep(LIFETIME);
    client.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    thread::sleep(Duration::from_secs(CONNECT_SECONDS + 1));
    broker.release();
    client.call(&HeartbeatRequest::default(), 4, |_| ());
    assert_eq!(broker.count(ApiKey::PRODUCE), 5);
}

#[test]
fn a_login_is_renewed_although_the_answer_to_acks_0_is_on_its_way() {
    const LIFETIME: Duration = Duration::from_millis(1200);
    let broker = Broker::start();
    broker.state().secret = Some(PASSWORD);
    broker.state().session_lifetime_ms = LIFETIME.as_millis().try_into().unwrap();
    let login = "[upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_env = 'PASSWORD'";
    let gateway = Gateway::start(&broker.address, login);
    let mut client = gateway.client();
    let id = client.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    eventually(|| broker.count(ApiKey::PRODUCE) == 1);
    broker.state().late_answer = Some(framed(&[&id.to_be_bytes()[..], &[0; 100_000]].concat()));
    thread::sleep(LIFETIME);
    broker.state().session_epoch += 1;
    client.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    assert_eq!(client.call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
    assert_eq!(broker.count(ApiKey::PRODUCE), 2);
    assert!(broker.state().late_answer.is_none());
}

#[test]
fn records_follow_a_node_that_turns_out_to_be_elsewhere() {
    let (first, node) = (Broker::start(), Broker::start());
    let gateway = Gateway::start(&first.address, "nodes = [2]");
    gateway.wait_for("the node has a new address");
    first.ignore_discovery();
    node.ignore_discovery();
    let port = node.port.into();
    let brokers = [MetadataResponseBroker { node_id: 2, host: "127.0.0.1".into(), port, ..Default::default() }];
    first.answer_with(&MetadataResponse { brokers: (&brokers).into(), ..Default::default() }, 12);
    let mut client = Client::connect(gateway.port + 3);
    client.call(&MetadataRequest::default(), 12, |_| ());
    client.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    assert_eq!(read_frame(&mut client.stream), None);
    retry(|| node.requests_to(ApiKey::PRODUCE).pop().ok_or(ErrorCode::REQUEST_TIMED_OUT));
}

/// Nodes 1 and 2, and a gateway that has just started with the first one as its bootstrap broker. It also has a port for node 3.
fn restarted(secret: Option<&'static str>) -> ([Broker; 2], Gateway) {
    let nodes = [Broker::minimal(), Broker::minimal()];
    for node in &nodes {
        node.state().nodes = (1..).zip(&nodes).map(|(id, node)| (id, node.address.clone())).collect();
        node.state().secret = secret;
    }
    let gateway = Gateway::start(&nodes[0].address, "nodes = [1, 2, 3]");
    (nodes, gateway)
}

/// A connection to a node on which a client would send its records. `None` if the login is not confirmed.
fn logged_in(gateway: &Gateway, node: u16) -> Option<Client> {
    let mut client = Client::connect(gateway.port + 1 + node);
    client.call(&SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() }, 1, |_| ());
    client.send(&SaslAuthenticateRequest { auth_bytes: b"\0user\0secret", ..Default::default() }, 1);
    read_frame(&mut client.stream).map(|_| client)
}

#[test]
fn after_a_restart_a_login_is_confirmed_only_at_its_node() {
    for (node, attempts, produced) in [(1, 1, [1, 0]), (2, 2, [0, 1])] {
        let (nodes, gateway) = restarted(Some("secret"));
        let (attempt, mut client) = (1..3).find_map(|attempt| Some((attempt, logged_in(&gateway, node)?))).unwrap();
        client.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
        client.call(&MetadataRequest::default(), 4, |_| ());
        assert_eq!((attempt, nodes.each_ref().map(|node| node.count(ApiKey::PRODUCE))), (attempts, produced));
        assert!(logged_in(&gateway, 3).is_none());
    }
}

#[test]
fn no_broker_takes_the_records_for_a_node_that_is_missing() {
    let (nodes, gateway) = restarted(None);
    gateway.wait_for("the node has a new address");
    let [mut asking, mut producing] = [(); 2].map(|()| Client::connect(gateway.port + 4));
    asking.send(&ApiVersionsRequest::default(), 0);
    producing.send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    assert_eq!([read_frame(&mut asking.stream), read_frame(&mut producing.stream)], [None, None]);
    gateway.wait_for("the cluster names no node 3");

    // It joins before the next routine probe.
    let third = Broker::minimal();
    nodes.iter().for_each(|node| node.state().nodes.push((3, third.address.clone())));
    Client::connect(gateway.port + 4).send(&ProduceRequest { acks: 0, ..Default::default() }, 9);
    eventually(|| third.count(ApiKey::PRODUCE) == 1);
    assert!(nodes.iter().all(|node| node.count(ApiKey::PRODUCE) == 0));
}

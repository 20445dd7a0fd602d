//! The addresses that clients learn, and the nodes that they lead to.

use crate::relay::all_topics;
use crate::support::{Broker, Client, Gateway, NONE, eventually, ports};
use kafka_view::messages::describe_configs::*;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use std::io::Read;

#[test]
fn clients_learn_only_the_gateway() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let mut client = gateway.client();
    let (host, port) = client.call(&MetadataRequest::default(), 12, |response| {
        let node = response.brokers.iter().next().unwrap();
        (node.host.to_string(), node.port)
    });
    assert_eq!((host.as_str(), port), ("127.0.0.1", i32::from(gateway.port) + 2)); // node 1
    let mut node = Client::connect(port.try_into().unwrap());
    assert_eq!(node.call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
}

/// A client that returns after a restart of the gateway may know the port of a node before the gateway knows the node.
#[test]
fn the_port_of_an_unknown_node_leads_to_any_node() {
    let broker = Broker::start();
    broker.ignore_discovery();
    let gateway = Gateway::start(&broker.address.replace("127.0.0.1", "localhost"), "nodes = [1]");
    let mut client = Client::connect(gateway.port + 2);
    assert_eq!(client.call(&MetadataRequest::default(), 12, |response| response.brokers.len()), 1);
    // Now the gateway knows where the node is, and the client has to connect again.
    client.send(&MetadataRequest::default(), 12);
    assert!(!matches!(client.stream.read(&mut [0; 8]), Ok(1..)));
    let mut client = Client::connect(gateway.port + 2);
    (0..2).for_each(|_| client.call(&MetadataRequest::default(), 12, |_| ()));
}

#[test]
fn the_configuration_of_a_broker_has_no_addresses() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let configs = [("advertised.listeners", "PLAINTEXT://secret:9092"), ("log.dirs", "/data")].map(|(name, value)| {
        DescribeConfigsResourceResult { name: name.into(), value: Some(value.into()), ..Default::default() }
    });
    let results = [DescribeConfigsResult { configs: (&configs).into(), ..Default::default() }];
    let response = DescribeConfigsResponse { results: (&results).into(), ..Default::default() };
    broker.answer_with(&response, 4);
    let resources = [4, 2].map(|resource_type| DescribeConfigsResource { resource_type, ..Default::default() });
    let request = |of: usize| DescribeConfigsRequest { resources: resources[of..=of].into(), ..Default::default() };
    gateway.client().call(&request(0), 4, |response| {
        let configs = response.results.iter().next().unwrap().configs;
        let values: Vec<_> = configs.iter().map(|config| config.value.map(|value| value.to_string())).collect();
        assert_eq!(values, [None, Some("/data".into())]);
    });

    // The configuration of topics can be larger than memory.
    let value = "v".repeat(30_000);
    let config = DescribeConfigsResourceResult { value: Some(value.as_str().into()), ..Default::default() };
    let configs = vec![config; 100];
    let results = [DescribeConfigsResult { configs: configs.as_slice().into(), ..Default::default() }];
    let response = DescribeConfigsResponse { results: (&results).into(), ..Default::default() };
    broker.answer_with(&response, 4);
    gateway.client().call(&request(1), 4, |response| {
        assert_eq!(response.results.iter().next().unwrap().configs.len(), 100);
    });
}

#[test]
fn nodes_without_a_port_are_reported_once() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    gateway.wait_for("the node has a new address");
    broker.state().nodes = (0..10).map(|id| (id, broker.address.clone())).collect();
    for _ in 0..3 {
        let ports: Vec<_> = gateway.client().call(&all_topics(), 12, |response| {
            response.brokers.iter().map(|node| node.port - i32::from(gateway.port)).collect()
        });
        assert_eq!(ports.iter().filter(|port| **port == 0).count(), 2, "{ports:?}");
    }
    eventually(|| gateway.count("raise ports") >= 2);
    assert_eq!(gateway.count("raise ports"), 2);
}

#[test]
fn clients_learn_the_advertised_ports() {
    let gateway = Gateway::start(&Broker::minimal().address, "advertise = 'nat.test:31092'");
    assert_eq!(ports(&mut gateway.client()), [31094]);
    assert_eq!(ports(&mut Client::connect(gateway.port + 2)), [31094]);
}

#[test]
fn colliding_nodes_get_the_same_ports_in_any_order() {
    for ids in [[1, 9, 17], [17, 1, 9]] {
        let node = Broker::minimal();
        node.state().nodes = ids.map(|id| (id, node.address.clone())).into();
        let gateway = Gateway::start(&node.address, "");
        gateway.wait_for("list all IDs in nodes");
        assert_eq!(ports(&mut gateway.client()), [2, 3, 4].map(|offset| gateway.port + offset));
    }
}

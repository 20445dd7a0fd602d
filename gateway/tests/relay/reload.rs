//! Reloading the configuration.

use crate::relay::all_topics;
use crate::support::{self, Broker, Client, Gateway, eventually, log_in, ports};
use kafka_view::ApiKey;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use std::io::{Read, Write};
use std::process::Command;

#[test]
fn a_new_configuration_needs_free_addresses() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let taken = broker.port;
    std::fs::write(&gateway.config, support::configuration(&broker.address, taken, "")).unwrap();
    gateway.signal("HUP");
    gateway.wait_for("the old configuration stays: the gateway cannot listen at");
    gateway.client().call(&HeartbeatRequest::default(), 4, |_| ());

    let mut second = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"));
    let output = second.args(["--upstream", &broker.address, "--listen", &broker.address]).output().unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    assert!(log.contains("cannot listen at") && log.lines().count() == 1, "{log}");
}

#[test]
fn a_new_configuration_keeps_connections() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let mut old = gateway.client();
    let count = |client: &mut Client| client.call(&all_topics(), 12, |response| response.topics.len());
    assert_eq!(count(&mut old), 2);

    std::fs::write(&gateway.config, "nonsense").unwrap();
    gateway.signal("HUP");
    gateway.wait_for("the old configuration stays");
    // The memory for messages of this size would have to be larger from the start.
    let new = "[limits]\nbuffer = 8000000\nmemory = 100000000";
    std::fs::write(&gateway.config, support::configuration(&broker.address, gateway.port, new)).unwrap();
    gateway.signal("HUP");
    gateway.wait_for("the old configuration stays: limits.buffer");
    gateway.reload(&broker.address, "cache_seconds = 1");
    assert_eq!(count(&mut old), 2);
}

#[test]
fn a_connection_ends_when_a_reload_takes_away_its_rights() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let request = support::content_of(&all_topics(), 12);
    for (settings, loss) in [
        ("prefix = 'a.'", Some("prefix")),
        ("prefix = 'b.'", Some("prefix")),
        ("prefix = 'b.'\nread_only = true", Some("read_only")),
        ("prefix = 'b.'", None),
        ("prefix = 'b.'\napis = 'Metadata'", Some("apis")),
    ] {
        let mut old = gateway.client();
        assert!(old.survives(&request));
        gateway.reload(&broker.address, settings);
        assert_eq!(old.survives(&request), loss.is_none(), "{settings}");
        loss.inspect(|key| gateway.wait_for(&format!("a reload has changed {key}")));
    }
}

/// Certificates and passwords can be new although the configuration is the same.
#[test]
fn a_reload_keeps_counts_and_forgets_another_cluster() {
    let (old, new) = (Broker::start(), Broker::start());
    let gateway = Gateway::start(&old.address, "[limits]\nconnections = 2");
    let mut first = gateway.client();
    let port = first.call(&MetadataRequest::default(), 12, |response| response.brokers.iter().next().unwrap().port);
    gateway.reload(&old.address, "[limits]\nconnections = 2");
    gateway.reload(&new.address, "[limits]\nconnections = 2");

    let mut node = Client::connect(port.try_into().unwrap());
    node.call(&HeartbeatRequest::default(), 4, |_| ());
    assert_eq!((old.requests_to(ApiKey::HEARTBEAT).len(), new.requests_to(ApiKey::HEARTBEAT).len()), (0, 1));
    // The first connection counts still.
    assert!(!matches!(gateway.client().stream.read(&mut [0; 1]), Ok(1)));
    let metrics = gateway.page("/metrics").1;
    let listener = format!("{{listener=\"127.0.0.1:{}\"}}", gateway.port);
    assert!(metrics.contains(&format!("kafka_gateway_connections{listener} 2\n")), "{metrics}");
    assert!(metrics.contains(&format!("kafka_gateway_refused_connections_total{listener} 1\n")), "{metrics}");
}

/// Only the clients can log in, so the gateway learns the nodes from the responses to them.
#[test]
fn an_old_connection_opens_the_port_of_a_new_node() {
    let (first, second) = (Broker::minimal(), Broker::start());
    first.state().secret = Some("secret");
    let gateway = Gateway::start(&first.address, "");
    let mut old = log_in(gateway.client(), "secret");
    gateway.reload(&first.address, "");
    first.state().nodes.push((2, second.address.clone()));
    Client::connect(ports(&mut old)[1]).call(&HeartbeatRequest::default(), 4, |_| ());
    assert_eq!(second.requests_to(ApiKey::HEARTBEAT).len(), 1);
}

#[test]
fn a_removed_listener_closes_its_ports_and_drains_its_connections() {
    let (broker, port) = (Broker::start(), support::free_ports());
    let second = format!("[[listener]]\nlisten = '127.0.0.1:{port}'\nports = 8");
    let gateway = Gateway::start(&broker.address, &second);
    let (mut stays, mut idle) = (gateway.client(), Client::connect(port));
    assert_eq!((ports(&mut stays).len(), ports(&mut idle)), (1, vec![port + 2]));
    // Its connections are now from two configurations.
    gateway.reload(&broker.address, &second);
    let mut busy = Client::connect(port);
    broker.withhold(ApiKey::HEARTBEAT);
    busy.send(&HeartbeatRequest::default(), 4);
    eventually(|| !broker.requests_to(ApiKey::HEARTBEAT).is_empty());

    gateway.reload(&broker.address, "");
    broker.release();
    busy.receive();
    let request = support::content_of(&HeartbeatRequest::default(), 4);
    assert_eq!([stays, idle, busy].map(|mut client| client.survives(&request)), [true, false, false]);
    assert_eq!(broker.requests_to(ApiKey::HEARTBEAT).len(), 2);
    for port in [port, port + 2] {
        assert!(std::net::TcpStream::connect(("127.0.0.1", port)).is_err());
    }
}

#[test]
fn a_client_cannot_prolong_its_access_with_an_unfinished_request() {
    let (broker, limits) = (Broker::start(), "[limits]\nshutdown_seconds = 1");
    let gateway = Gateway::start(&broker.address, limits);
    let mut client = gateway.client();
    let request = support::framed(&support::content_of(&HeartbeatRequest::default(), 4));
    client.stream.write_all(&[&request[..], &request[..9]].concat()).unwrap();
    client.receive();
    gateway.reload(&broker.address, &format!("read_only = true\n{limits}"));
    assert_eq!(support::read_frame(&mut client.stream), None);
    gateway.wait_for("cut off after limits.shutdown_seconds");
}

#[test]
fn new_limits_apply_to_open_connections() {
    let broker = Broker::start();
    let settings = |limits: &str| format!("read_only = true\n[limits]\n{limits}");
    let gateway = Gateway::start(&broker.address, &settings("buffer = 32768\nmessage = 32768"));
    let mut clients = [(); 4].map(|()| gateway.client());
    clients.iter_mut().for_each(|client| client.call(&all_topics(), 12, |_| ()));
    let [first, second, reader, stalled] = &mut clients;
    // A read-only listener buffers Metadata requests of old versions whole.
    let large = [support::content_of(&all_topics(), 3), vec![0; 50_000]].concat();

    for (client, key) in [(first, "buffer"), (second, "message")] {
        gateway.reload(&broker.address, &settings(""));
        assert!(client.survives(&large));
        gateway.reload(&broker.address, &settings(&format!("{key} = 40000")));
        assert!(!client.survives(&large));
        gateway.wait_for(&format!("limits.{key}"));
    }

    gateway.reload(&broker.address, &settings("stall_seconds = 1"));
    stalled.stream.write_all(&[0]).unwrap();
    gateway.wait_for("limits.stall_seconds");

    gateway.reload(&broker.address, &settings(""));
    broker.state().next_body = Some(vec![0; 50_000]);
    reader.send(&HeartbeatRequest::default(), 4);
    assert!(reader.receive().len() > 50_000);
}

#[test]
fn each_reload_warns_while_a_restart_is_due() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    for (memory, warnings) in [(48, 1), (48, 1), (24, 0)] {
        gateway.reload(&broker.address, &format!("[limits]\nmemory = '{memory}MiB'"));
        assert_eq!(gateway.count("change at the next start"), warnings);
    }
}

//! The log and the metrics.

use crate::all_topics;
use crate::support::{self, Broker, Client, Gateway};
use kafka_view::Encode;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

/// For example, the program that reads the log has ended.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_log_that_cannot_be_written_stops_nothing() {
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let broker = Broker::start();
    let port = support::free_ports();
    let mut gateway = Command::new(env!("CARGO_BIN_EXE_kafka-view-gateway"))
        .args(["--upstream", &broker.address, "--listen", &format!("127.0.0.1:{port}")])
        .stderr(full)
        .spawn()
        .unwrap();
    while TcpStream::connect(("127.0.0.1", port)).is_err() {
        assert!(gateway.try_wait().unwrap().is_none());
        std::thread::sleep(Duration::from_millis(10));
    }
    (0..3).for_each(|_| Client::connect(port).call(&HeartbeatRequest::default(), 4, |_| ()));
    gateway.kill().unwrap();
    gateway.wait().unwrap();
}

#[test]
fn names_from_brokers_cannot_forge_the_log() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let host = "broker\n\u{1b}[31mERROR";
    let brokers = [MetadataResponseBroker { node_id: 3, host: host.into(), port: 1, ..Default::default() }];
    let mut body = Vec::new();
    MetadataResponse { brokers: (&brokers).into(), ..Default::default() }.append_to(12, &mut body).unwrap();
    *broker.body.lock().unwrap() = Some(body);
    gateway.client().call(&all_topics(), 12, |_| ());
    gateway.wait_for("address=broker\\n\\u{1b}[31mERROR:1");
}

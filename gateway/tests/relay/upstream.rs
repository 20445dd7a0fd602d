//! Finding the cluster and logging in to it.

use crate::support::{self, Broker, Gateway, NONE};
use kafka_view::ApiKey;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

#[test]
fn a_wrong_address_of_the_cluster_is_explained() {
    let gateway = Gateway::start(&Broker::start().address, "");
    let own = format!("127.0.0.1:{}", gateway.port);
    gateway.reload(&own, "");
    gateway.wait_for(&format!("{own}: this is the gateway itself"));
    // Kafka closes connections that do not start with TLS.
    for (answer, reason) in
        [("HTTP/1.1 400 Bad Request\r\n\r\n", "it does not speak Kafka"), ("", "add [upstream.tls]")]
    {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = server.local_addr().unwrap().to_string();
        std::thread::spawn(move || {
            for mut stream in server.incoming().map_while(Result::ok) {
                let _ = stream.read(&mut [0; 512]);
                let _ = stream.write_all(answer.as_bytes());
            }
        });
        gateway.reload(&address, "");
        gateway.wait_for(reason);
        assert!(answer.is_empty() || gateway.count(&format!("{address}: {reason}")) > 0);
    }
}

#[test]
fn the_cluster_can_come_later() {
    let address = format!("127.0.0.1:{}", support::free_ports());
    let gateway = Gateway::start(&address, "");
    // A connection that asks for nothing does not hold up the others.
    let _idle = TcpStream::connect(("127.0.0.1", gateway.port + 9)).unwrap();
    gateway.wait_for("the cluster cannot be reached");
    let (status, reason) = gateway.page("/health");
    assert!(status == 503 && reason.contains(&address), "{status} {reason}");
    let _broker = Broker::at(&address);
    gateway.wait_for("the node has a new address");
    assert_eq!(gateway.page("/health"), (200, "ok\n".into()));
}

/// A load balancer, for example, accepts connections although its broker is down.
#[test]
fn an_address_that_only_hangs_up_is_no_longer_the_first() {
    let (broker, dead) = (Broker::start(), std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let addresses = format!("{},{}", dead.local_addr().unwrap(), broker.address);
    std::thread::spawn(move || dead.incoming().for_each(drop));
    let gateway = Gateway::start(&addresses, "");
    let mut answers = (0..5).map(|_| support::ask(&mut gateway.client(), ApiKey::API_VERSIONS, 0, &[]));
    assert!(answers.any(|answer| answer.is_some()));
}

/// The broker answers every SASL message with success and no bytes. That completes PLAIN, but is no SCRAM challenge.
#[test]
fn the_gateway_logs_in_before_it_relays() {
    let broker = Broker::start();
    let start = |mechanism| {
        let login = format!("[upstream.login]\nmechanism = '{mechanism}'\nuser = 'a'\npassword_env = 'CARGO_PKG_NAME'");
        Gateway::start(&broker.address, &login)
    };
    assert_eq!(start("PLAIN").client().call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
    start("SCRAM-SHA-256").wait_for("the SCRAM challenge is invalid");
}

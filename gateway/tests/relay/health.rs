//! The health check, through outages.

use crate::support::{Broker, Fault, Gateway, eventually};
use kafka_view::ApiKey;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;

/// No client helps, and no attempt times out during the test.
#[test]
fn health_follows_an_outage() {
    let outage = |fault, secret| {
        let node = Broker::minimal();
        node.state().secret = secret;
        let gateway = Gateway::start(&node.address, "[limits]\nconnect_seconds = 100");
        // On a busy machine, a single probe could make the link look slow.
        eventually(|| gateway.page("/health").0 == 200 && node.state().connections > 1);
        for (fault, status) in [(Some(fault), 503), (None, 200)] {
            node.state().fault = fault;
            eventually(|| gateway.page("/health").0 == status);
        }
        assert_eq!(gateway.count("[upstream.tls]"), 0);
        assert!(node.state().violations <= secret.map_or(0, |_| 3));
    };
    std::thread::scope(|scope| {
        for fault in [Fault::HangsUp, Fault::Silent] {
            scope.spawn(move || outage(fault, None));
            scope.spawn(move || outage(fault, Some("only clients know it")));
        }
    });
}

#[test]
fn idle_connections_do_not_block_the_health_check() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    gateway.wait_for("the node has a new address");
    for start in ["", "GET /health HTTP/1.1\r\n"] {
        let mut idle = [(); 100].map(|()| {
            let mut stream = TcpStream::connect(("127.0.0.1", gateway.port + 9)).unwrap();
            stream.write_all(start.as_bytes()).unwrap();
            stream.set_nonblocking(true).unwrap();
            stream
        });
        assert_eq!((gateway.page("/health").0, gateway.page("/metrics").0), (200, 200));
        // The answers did not wait for their timeouts, and the oldest have made room.
        let is_open = |stream: &mut TcpStream| stream.read(&mut [0]).is_err_and(|e| e.kind() == ErrorKind::WouldBlock);
        let open = idle.each_mut().map(is_open);
        assert!(open[..30] == [false; 30] && open[50..] == [true; 50], "{open:?}");
    }
}

#[test]
fn a_draining_gateway_is_unhealthy() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "[limits]\nshutdown_seconds = 60");
    broker.withhold(ApiKey::HEARTBEAT);
    let mut client = gateway.client();
    client.send(&HeartbeatRequest::default(), 4);
    eventually(|| !broker.requests_to(ApiKey::HEARTBEAT).is_empty());
    gateway.signal("TERM");
    gateway.wait_for("requests in flight may finish");
    assert_eq!(gateway.page("/health"), (503, "the gateway is shutting down\n".into()));
}

//! How connections start and end, and how the gateway shuts down.

use crate::support::{Broker, Client, Gateway, eventually, read_frame, wait_for_exit};
use kafka_view::ApiKey;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use std::io::{Read, Write};
use std::time::Duration;

/// A reload sets this once the clients are connected, because connecting may take longer.
const SHORT_TIMEOUT: &str = "[limits]\nconnect_seconds = 1";

/// Connects a client, and waits until the broker withholds the response to its request.
fn waiting_client(broker: &Broker, gateway: &Gateway) -> Client {
    let earlier = broker.count(ApiKey::HEARTBEAT);
    broker.withhold(ApiKey::HEARTBEAT);
    let mut client = gateway.client();
    client.send(&HeartbeatRequest::default(), 4);
    eventually(|| broker.count(ApiKey::HEARTBEAT) == earlier + 1);
    client
}

#[test]
fn requests_in_flight_finish_before_the_end() {
    let broker = Broker::start();
    let mut gateway = Gateway::start(&broker.address, "");
    let mut idle = gateway.client();
    idle.call(&HeartbeatRequest::default(), 4, |_| ());
    let _silent = gateway.client();
    let mut client = waiting_client(&broker, &gateway);
    gateway.reload(&broker.address, SHORT_TIMEOUT);
    gateway.signal("TERM");
    gateway.wait_for("requests in flight may finish");
    std::thread::sleep(Duration::from_millis(2500));
    broker.release();
    assert_eq!(client.receive()[..4], [0, 0, 0, 1]);
    // Clients without a request do not hold up the end.
    assert!(wait_for_exit(&mut gateway.process).success());
}

#[test]
fn a_second_signal_ends_the_gateway_at_once() {
    let broker = Broker::start();
    let mut gateway = Gateway::start(&broker.address, "");
    let _client = waiting_client(&broker, &gateway);
    gateway.signal("TERM");
    gateway.wait_for("requests in flight may finish");
    gateway.signal("TERM");
    assert!(wait_for_exit(&mut gateway.process).success());
}

#[test]
fn silent_clients_hold_no_place() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "[limits]\nconnections = 1\nconnect_seconds = 1");
    // The second one stops within the header.
    for start in [&[0][..], &[0, 0, 0, 99, 0, 12]] {
        let mut silent = gateway.client();
        silent.stream.write_all(start).unwrap();
        assert_eq!(read_frame(&mut silent.stream), None);
    }
    // A reload keeps the count of connections, and gives the next client more than a second.
    gateway.reload(&broker.address, "[limits]\nconnections = 1");
    gateway.client().call(&HeartbeatRequest::default(), 4, |_| ());
}

#[test]
fn clients_that_have_left_hold_no_place() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "");
    let client = waiting_client(&broker, &gateway);
    gateway.reload(&broker.address, SHORT_TIMEOUT);
    drop(client);
    let none = format!("gateway_connections{{listener=\"127.0.0.1:{}\"}} 0\n", gateway.port);
    eventually(|| gateway.page("/metrics").1.contains(&none));
}

/// A client may say that it has no more requests before it has all responses.
#[test]
fn half_closed_connections_get_their_responses() {
    let broker = Broker::start();
    let gateway = Gateway::start(&broker.address, "[limits]\nshutdown_seconds = 1");
    let mut client = gateway.client();
    broker.state().delay = Duration::from_millis(1500);
    client.send(&HeartbeatRequest::default(), 4);
    client.stream.shutdown(std::net::Shutdown::Write).unwrap();
    assert_eq!(client.receive()[..4], [0, 0, 0, 1]);
    assert_eq!(client.stream.read(&mut [0; 1]).unwrap(), 0);
}

#[test]
fn a_proxy_header_names_the_client_only_where_it_is_expected() {
    let broker = Broker::start();
    let version_1 = b"PROXY TCP4 192.0.2.1 192.0.2.2 5 6\r\n";
    let version_2 = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xc0\0\x02\x01\xc0\0\x02\x02\0\x05\0\x06";
    for header in [&version_1[..], version_2] {
        let gateway = Gateway::start(&broker.address, "");
        gateway.client().stream.write_all(header).unwrap();
        gateway.wait_for("set proxy_protocol = true");

        gateway.reload(&broker.address, "proxy_protocol = true");
        let mut client = gateway.client();
        client.stream.write_all(header).unwrap();
        client.call(&HeartbeatRequest::default(), 4, |_| ());
        assert!(gateway.page("/metrics").1.contains("client=\"192.0.2.1\""));
        gateway.client().send(&HeartbeatRequest::default(), 4);
        gateway.wait_for("without a valid PROXY header");
    }
    assert_eq!(broker.requests_to(ApiKey::HEARTBEAT).len(), 2);
}

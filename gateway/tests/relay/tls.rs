//! Listeners with TLS.

use crate::support::pki::install_identity;
use crate::support::{Broker, Client, Gateway, NONE, Scratch};
use kafka_view::Encode;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use kafka_view::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::thread::sleep;
use std::time::{Duration, Instant};
use test_certificates::Identity;
use tokio_rustls::rustls::{ClientConnection, StreamOwned, version};

/// One port serves all nodes, because clients name the node that they want.
#[test]
fn tls_clients_tell_nodes_apart_by_name() {
    let files = Scratch::new();
    let hosts = ["gateway.test", "node-1.test", "node-2.test"];
    let old = Identity::for_hosts(&hosts);
    let tls = install_identity(&old, &files) + "node_names = 'node-*.test'";
    let broker = Broker::start();
    let listener = format!("advertise = \"gateway.test\"\n{tls}");
    let gateway = Gateway::start(&broker.address, &listener);

    // The client trusts only the new certificate, which the gateway finds although its configuration is the same.
    let new = Identity::for_hosts(&hosts);
    install_identity(&new, &files);
    assert_ne!(old.der(), new.der());
    gateway.reload(&broker.address, &listener);
    let config = new.client(&version::TLS13, None);
    let connect = |name: &str| {
        let connection = ClientConnection::new(config.clone(), name.to_owned().try_into().unwrap()).unwrap();
        Client::new(StreamOwned::new(connection, gateway.client().stream))
    };
    let node = connect("gateway.test").call(&MetadataRequest::default(), 12, |response| {
        response.brokers.iter().next().map(|node| (node.host.to_string(), node.port))
    });
    assert_eq!(node, Some(("node-1.test".into(), gateway.port.into())));
    assert_eq!(connect("node-1.test").call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
    gateway.wait_for("node=1 requests=1");

    let mut plain = gateway.client();
    plain.send(&HeartbeatRequest::default(), 4);
    gateway.wait_for("the client does not speak TLS");
}

/// A connection that keeps what it receives.
struct Recorded(TcpStream, Vec<u8>);

impl Read for Recorded {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        self.0.read(buf).inspect(|len| self.1.extend(&buf[..*len]))
    }
}

impl Write for Recorded {
    fn write(&mut self, buf: &[u8]) -> io::Result<usize> {
        self.0.write(buf)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[test]
fn no_record_on_the_wire_exceeds_the_maximum_size() {
    // With these names, the certificate needs several records too.
    let names: Vec<_> = (0..200).map(|node| format!("node-{node}.test")).collect();
    let identity = Identity::for_hosts(&Vec::from_iter(names.iter().map(String::as_str)));
    let files = Scratch::new();
    let broker = Broker::start();
    let assignment: Vec<u8> = (0..=250).cycle().take(100_000).collect();
    let mut body = Vec::new();
    SyncGroupResponse { assignment: &assignment, ..Default::default() }.append_to(3, &mut body).unwrap();

    for (setting, expected) in [
        ("", [16_413, 16_406]),
        ("max_record_size = '64KiB'", [16_413, 16_406]),
        ("max_record_size = '2KiB'", [2048, 2041]),
        ("max_record_size = 512", [512, 505]),
    ] {
        let tls = install_identity(&identity, &files) + setting;
        let gateway = Gateway::start(&broker.address, &tls);
        let largest = [&version::TLS12, &version::TLS13].map(|version| {
            let config = identity.client(version, None);
            let connection = ClientConnection::new(config, "node-1.test".try_into().unwrap()).unwrap();
            let mut client = Client::new(StreamOwned::new(connection, Recorded(gateway.client().stream, Vec::new())));
            broker.state().next_body = Some(body.clone());
            client.send(&SyncGroupRequest::default(), 3);
            assert!(client.receive().ends_with(&body));

            let (mut wire, mut largest) = (client.stream.sock.1.as_slice(), 0);
            while let [_, _, _, high, low, ..] = *wire {
                let len = 5 + usize::from(u16::from_be_bytes([high, low]));
                (wire, largest) = (&wire[len..], largest.max(len));
            }
            largest
        });
        assert_eq!(largest, expected, "{setting}");
    }
}

/// Returns the settings of a listener with TLS, and a client that trusts it.
fn listener_and_client(files: &Scratch) -> (String, ClientConnection) {
    let identity = Identity::for_hosts(&["gateway.test"]);
    let config = identity.client(&version::TLS13, None);
    let connection = ClientConnection::new(config, "gateway.test".try_into().unwrap()).unwrap();
    (install_identity(&identity, files), connection)
}

#[test]
fn a_slow_handshake_outlasts_a_silent_client_and_counts_as_a_connection() {
    let broker = Broker::start();
    let files = Scratch::new();
    let (tls, mut connection) = listener_and_client(&files);
    let limits = "[limits]\nconnections = 2\nconnect_seconds = 2\nhandshake_seconds = 600";
    let gateway = Gateway::start(&broker.address, &format!("{tls}{limits}"));
    // The timeouts start when the gateway accepts the connections.
    gateway.signal("STOP");
    let mut slow = gateway.client().stream;
    connection.write_tls(&mut slow).unwrap();
    let mut silent = gateway.client().stream;
    let _refused = gateway.client();
    gateway.signal("CONT");
    gateway.wait_for("limits.connections is 2");

    assert_eq!(silent.read(&mut [0]).unwrap(), 0);
    sleep(Duration::from_millis(200));
    // The request gets more time. The handshake keeps the limits that it has started with.
    gateway.reload(&broker.address, &tls);
    Client::new(StreamOwned::new(connection, slow)).call(&HeartbeatRequest::default(), 4, |_| ());
}

#[test]
fn progress_does_not_extend_the_deadline_of_a_handshake() {
    let broker = Broker::start();
    for limits in ["handshake_seconds = 1\nconnect_seconds = 600", "connect_seconds = 1"] {
        let files = Scratch::new();
        let (tls, mut connection) = listener_and_client(&files);
        let gateway = Gateway::start(&broker.address, &format!("{tls}[limits]\n{limits}"));
        let mut hello = Vec::new();
        connection.write_tls(&mut hello).unwrap();
        let start = Instant::now();
        // A client whose first byte is late would count as silent.
        gateway.signal("STOP");
        let mut stream = gateway.client().stream;
        stream.write_all(&hello[..1]).unwrap();
        gateway.signal("CONT");
        let sent = hello[1..].chunks(1).try_for_each(|byte| {
            sleep(Duration::from_millis(500));
            stream.write_all(byte)
        });
        assert!(sent.is_err(), "{limits}");
        assert!(start.elapsed() >= Duration::from_secs(1), "{limits}");
        gateway.wait_for("did not finish the TLS handshake within limits.handshake_seconds");
    }
}

//! Finding the cluster and logging in to it.

use crate::support::{self, BEFORE_ROUTINE_PROBE, Broker, Fault, Gateway, NONE, Scratch, eventually, poll, ports};
use kafka_view::ApiKey;
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::MetadataRequest;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use test_certificates::Identity;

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
    let _broker = Broker::listen(TcpListener::bind(&address).unwrap());
    gateway.wait_for("the node has a new address");
    wait_until_healthy(&gateway);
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
        let login = format!("[upstream.login]\nmechanism = '{mechanism}'\nuser = 'a'\npassword_env = 'PASSWORD'");
        Gateway::start(&broker.address, &login)
    };
    assert_eq!(start("PLAIN").client().call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
    start("SCRAM-SHA-256").wait_for("the SCRAM challenge is invalid");
}

fn is_served(gateway: &Gateway) -> bool {
    let mut client = gateway.client();
    client.send(&MetadataRequest::default(), 4);
    support::read_frame(&mut client.stream).is_some()
}

#[test]
fn a_silent_first_address_is_passed_over() {
    let (silent, live) = (Broker::minimal(), Broker::minimal());
    silent.state().fault = Some(Fault::Silent);
    let gateway = Gateway::start(&format!("{},{}", silent.address, live.address), "");
    gateway.wait_for("the node has a port");
    assert!((0..3).all(|_| is_served(&gateway)));
}

#[test]
fn known_nodes_stand_in_for_the_bootstrap_address() {
    let (first, second) = (Broker::minimal(), Broker::minimal());
    first.state().nodes.push((2, second.address.clone()));
    let gateway = Gateway::start(&first.address, "");
    assert_eq!(ports(&mut gateway.client()).len(), 2);
    first.state().fault = Some(Fault::HangsUp);
    eventually(|| is_served(&gateway));
    wait_until_healthy(&gateway);
}

#[test]
fn a_tunnel_keeps_the_name_of_the_broker_unless_another_is_set() {
    let identity = Identity::for_hosts(&["localhost", "kafka.test"]);
    let files = Scratch::new();
    files.write("tunnel.pem", identity.pem());
    let ca = files.path("tunnel.pem");
    let unreachable = format!("localhost:{}", support::free_ports());
    for (setting, name) in [("", "localhost"), ("server_name = 'kafka.test'", "kafka.test")] {
        let node = Broker::minimal();
        node.state().tls = Some(identity.server());
        node.state().nodes = vec![(1, unreachable.clone())];
        let mapping = format!("[upstream.addresses]\n'{unreachable}' = '{}'", node.address);
        let gateway = Gateway::start(&unreachable, &format!("{mapping}\n[upstream.tls]\nca = {ca:?}\n{setting}"));
        let learned = ports(&mut gateway.client());
        assert_eq!(ports(&mut support::Client::connect(learned[0])), learned);
        assert_eq!(node.state().server_name.as_deref(), Some(name));
    }
}

#[test]
fn the_token_file_is_read_for_each_login() {
    let node = Broker::minimal();
    node.state().secret = Some("auth=Bearer first\x01pool=a\x01");
    let files = Scratch::new();
    files.write("token", "first\n");
    let path = files.path("token");
    let login = format!("[upstream.login]\nmechanism = 'OAUTHBEARER'\ntoken_file = {path:?}\nextensions.pool = 'a'");
    let gateway = Gateway::start(&node.address, &login);
    files.write("token", "");
    assert!(is_served(&gateway));
    gateway.wait_for("the previous token stays in use");

    node.state().secret = Some("auth=Bearer second\x01");
    assert!(!is_served(&gateway));
    eventually(|| gateway.page("/health").1.contains("refuses the token"));
    files.write("token", "second");
    eventually(|| is_served(&gateway));
}

#[test]
fn an_open_connection_renews_its_login_with_a_reloaded_password() {
    let node = Broker::minimal();
    node.state().secret = Some("first");
    node.state().session_lifetime_ms = 1000;
    let files = Scratch::new();
    files.write("password", "first");
    let path = files.path("password");
    let login = format!("[upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_file = {path:?}");
    let gateway = Gateway::start(&node.address, &login);
    let mut client = gateway.client();
    let before = ports(&mut client);

    node.state().secret = Some("second");
    files.write("password", "second");
    gateway.reload(&node.address, &login);
    std::thread::sleep(std::time::Duration::from_millis(1100));
    assert_eq!(ports(&mut client), before);
}

fn wait_until_healthy(gateway: &Gateway) {
    let is_healthy = || gateway.page("/health") == (200, "ok\n".into());
    poll(BEFORE_ROUTINE_PROBE, || is_healthy().then_some(()).ok_or("the gateway stays unhealthy"));
}

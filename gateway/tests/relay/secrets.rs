//! Passwords and tokens on a link to the cluster without TLS, and configurations that would give something away.

use crate::support::pki::{install_ca, root_ca};
use crate::support::{Broker, Client, Gateway, NONE, PASSWORD, Scratch, Wire, configuration, ports};
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;
use kafka_view::{ApiKey, ErrorCode};
use test_certificates::Identity;
use tokio_rustls::rustls::version::TLS13;

const KEY: &str = "allow_plaintext_secrets = true";
const LOGIN: &str = "[upstream.login]\nmechanism = 'PLAIN'\nuser = 'a'\npassword_env = 'PASSWORD'";
const SPOOL: &str = "spool.topics.readings = { size = '16MiB', partitions = 1 }";

/// A cluster that is bootstrapped on loopback, and whose node 2 is not at a loopback address.
struct Site {
    local: Broker,
    remote: Broker,
    ca: Identity,
    /// The table for a listener with TLS.
    tls: String,
    files: Scratch,
}

impl Site {
    fn new() -> Self {
        let (local, remote) = (Broker::start(), Broker::start());
        // This address is not loopback, but it leads to the mock on this machine.
        let nodes = vec![(1, local.address.clone()), (2, format!("0.0.0.0:{}", remote.port))];
        local.state().nodes.clone_from(&nodes);
        remote.state().nodes = nodes;
        let (ca, files) = (root_ca("ca"), Scratch::new());
        let [tls, _] = install_ca(&ca, &files);
        Site { local, remote, ca, tls, files }
    }

    /// Connects to the port of a node with TLS.
    fn connect(&self, gateway: &Gateway, node: u16) -> Client<Wire> {
        let config = self.ca.client(&TLS13, None);
        let connect = |port| Client::new(Wire::client(Client::connect(port).stream, Some(&config)).unwrap());
        connect(gateway.port).call(&MetadataRequest::default(), 4, |_| ());
        connect(gateway.port + 1 + node)
    }
}

/// Adds the key to `[upstream]`, and restarts.
fn allow_plaintext_secrets(gateway: &mut Gateway) {
    let settings = std::fs::read_to_string(&gateway.config).unwrap();
    std::fs::write(&gateway.config, settings.replace("[upstream]\n", &format!("[upstream]\n{KEY}\n"))).unwrap();
    gateway.restart();
}

fn handshake(mechanism: &str) -> SaslHandshakeRequest<'_> {
    SaslHandshakeRequest { mechanism: mechanism.into(), ..Default::default() }
}

/// Sends a handshake and a token, and returns the error and the message for the token.
fn log_in(mut client: Client<impl std::io::Read + std::io::Write>, mechanism: Option<&str>) -> (ErrorCode, String) {
    if let Some(mechanism) = mechanism {
        client.call(&handshake(mechanism), 1, |_| ());
    }
    let token = SaslAuthenticateRequest { auth_bytes: b"\0user\0secret", ..Default::default() };
    client.call(&token, 1, |response| (response.error_code, response.error_message.unwrap_or_default().to_string()))
}

#[test]
fn the_gateways_secret_does_not_go_to_a_broker_that_is_advertised_beyond_loopback() {
    let site = Site::new();
    site.remote.state().secret = Some(PASSWORD);
    let mut gateway = Gateway::start(&site.local.address, LOGIN);
    let is_served = |gateway: &Gateway, index: usize| {
        let port = ports(&mut gateway.client())[index];
        let mut client = Client::connect(port);
        client.send(&HeartbeatRequest::default(), 4);
        crate::support::read_frame(&mut client.stream).is_some()
    };
    assert!(is_served(&gateway, 0));
    assert!(!is_served(&gateway, 1));
    gateway.wait_for(KEY);
    assert_eq!(site.remote.state().connections, 0);
    allow_plaintext_secrets(&mut gateway);
    assert!(is_served(&gateway, 1));
}

#[test]
fn a_secret_that_arrives_over_tls_does_not_leave_the_machine_in_plaintext() {
    for restriction in ["", "prefix = 'a.'"] {
        let site = Site::new();
        let mut gateway = Gateway::start(&site.local.address, &format!("{restriction}\n{}", site.tls));
        for mechanism in [Some("PLAIN"), Some("OAUTHBEARER"), Some("CUSTOM"), None] {
            let (error, message) = log_in(site.connect(&gateway, 2), mechanism);
            assert_eq!(error, ErrorCode::SASL_AUTHENTICATION_FAILED, "{mechanism:?}");
            assert!(message.contains("allow_plaintext_secrets"), "{message}");
            assert_eq!(log_in(site.connect(&gateway, 1), mechanism).0, NONE);
        }
        // The latest handshake counts.
        let mut client = site.connect(&gateway, 2);
        client.call(&handshake("SCRAM-SHA-256"), 1, |_| ());
        assert_eq!(log_in(client, Some("PLAIN")).0, ErrorCode::SASL_AUTHENTICATION_FAILED);
        gateway.wait_for(KEY);
        assert_eq!(site.remote.count(ApiKey::SASL_AUTHENTICATE), 0);

        for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512", "GSSAPI"] {
            assert_eq!(log_in(site.connect(&gateway, 2), Some(mechanism)).0, NONE);
        }
        allow_plaintext_secrets(&mut gateway);
        assert_eq!(log_in(site.connect(&gateway, 2), Some("PLAIN")).0, NONE);
    }
}

#[test]
fn a_bare_token_does_not_either() {
    let site = Site::new();
    let gateway = Gateway::start(&site.local.address, &site.tls);
    let mut client = site.connect(&gateway, 2);
    let error = client.call(&handshake("PLAIN"), 0, |response| response.error_code);
    assert_eq!(error, ErrorCode::UNSUPPORTED_SASL_MECHANISM);
    assert!(!client.survives(b"\0user\0secret"));
    assert!(site.remote.state().requests.is_empty());
    assert_eq!(site.connect(&gateway, 2).call(&handshake("SCRAM-SHA-256"), 0, |response| response.error_code), NONE);
}

#[test]
fn a_client_without_tls_has_chosen_plaintext() {
    let site = Site::new();
    let gateway = Gateway::start(&site.local.address, "");
    let port = ports(&mut gateway.client())[1];
    assert_eq!(log_in(Client::connect(port), Some("PLAIN")).0, NONE);
    assert_eq!(site.remote.count(ApiKey::SASL_AUTHENTICATE), 1);
}

#[test]
fn a_loopback_listener_behind_a_balancer_is_open_to_the_network() {
    let Site { tls, files, .. } = Site::new();
    let certificate = tls.replace("[listener.tls]", "[upstream.tls]");
    for identity in [LOGIN, &certificate] {
        let check = |settings: &str| files.check(&format!("{settings}\n{identity}"));
        check("").unwrap();
        let error = check("proxy_protocol = true").unwrap_err();
        assert!(error.contains("127.0.0.1:9092") && error.contains("add `allow_anonymous = true`"), "{error}");
        check("proxy_protocol = true\nallow_anonymous = true").unwrap();
        check(&format!("proxy_protocol = true\n{tls}client_ca = 'ca.pem'")).unwrap();
    }
    let (_, log) = files.check(&format!("proxy_protocol = true\nspool.dir = 'spool'\n{SPOOL}")).unwrap();
    assert!(log.contains("takes records from anyone"), "{log}");
}

#[test]
fn a_loopback_listener_that_advertises_another_host_is_open_to_the_network() {
    let Site { tls, files, .. } = Site::new();
    let certificate = tls.replace("[listener.tls]", "[upstream.tls]");
    for identity in [LOGIN, &certificate] {
        let check = |settings: &str| files.check(&format!("{settings}\n{identity}"));
        for host in ["localhost", "LOCALHOST:19092", "127.0.0.2", "[::1]:19092"] {
            check(&format!("advertise = '{host}'")).unwrap();
        }
        for (advertise, node_names) in [
            ("advertise = 'gateway.test'", ""),
            ("advertise = '10.0.0.10:9092'", ""),
            ("advertise = 'localhost.test'", ""),
            ("", "node_names = 'node-*.gateway.test'"),
        ] {
            let error = check(&format!("{advertise}\n{tls}{node_names}")).unwrap_err();
            assert!(error.contains("127.0.0.1:9092") && error.contains("add `allow_anonymous = true`"), "{error}");
            check(&format!("{advertise}\nallow_anonymous = true\n{tls}{node_names}")).unwrap();
            check(&format!("{advertise}\n{tls}client_ca = 'ca.pem'\n{node_names}")).unwrap();
        }
    }
    files.check("advertise = 'gateway.test'").unwrap();
    let (_, log) = files.check(&format!("advertise = 'gateway.test'\nspool.dir = 'spool'\n{SPOOL}")).unwrap();
    assert!(log.contains("takes records from anyone"), "{log}");
}

#[test]
fn a_refused_start_leaves_the_spool_untouched_and_a_refused_reload_changes_nothing() {
    let (site, scratch) = (Site::new(), Scratch::new());
    let spool = format!("spool.dir = {:?}\n{SPOOL}", scratch.path("spool"));
    let mtls = format!("{}client_ca = {:?}\n", site.tls, site.files.path("ca.pem"));
    let gateway = Gateway::start(&site.local.address, "");
    let second = "[[listener]]\nports = 1\nadvertise = 'gateway.test'\nlisten = ";
    let (local, remote) = (site.local.address.clone(), format!("0.0.0.0:{}", site.remote.port));
    let port = crate::support::free_ports();
    for (broker, settings, line) in [
        (&remote, format!("{spool}\n{LOGIN}"), KEY),
        (&local, format!("{spool}\n{second}'0.0.0.0:{}'\n{LOGIN}", port), "allow_anonymous = true"),
        (
            &local,
            format!("{spool}\nprefix = 'a.'\n{mtls}{second}{}\nprefix = 'b.'\n{mtls}", port),
            "client_subjects = ",
        ),
    ] {
        scratch.write("file", configuration(broker, gateway.port, &settings));
        let error = scratch.try_sh("gateway --config file").unwrap_err();
        assert!(error.contains(&format!("add `{line}")), "{error}");

        gateway.configure(broker, &settings);
        gateway.signal("HUP");
        assert!(gateway.line_with(line).contains("the old configuration stays"));
        assert_eq!(gateway.client().call(&HeartbeatRequest::default(), 4, |response| response.error_code), NONE);
        assert!(!scratch.path("spool").exists());
    }
}

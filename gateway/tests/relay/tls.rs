//! Listeners with TLS.

use crate::support::{Broker, Client, Gateway, NONE};
use kafka_view::messages::heartbeat::HeartbeatRequest;
use kafka_view::messages::metadata::*;
use std::sync::Arc;
use tokio_rustls::rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

/// One port serves all nodes, because clients name the node that they want.
#[test]
fn tls_clients_tell_nodes_apart_by_name() {
    let path = |name| std::env::temp_dir().join(format!("kafka-view-gateway-{}.{name}", std::process::id()));
    let renew = || {
        let names = ["gateway.test", "node-1.test", "node-2.test"].map(str::to_owned);
        let certificate = rcgen::generate_simple_self_signed(names).unwrap();
        std::fs::write(path("pem"), certificate.cert.pem()).unwrap();
        std::fs::write(path("key"), certificate.signing_key.serialize_pem()).unwrap();
        certificate.cert
    };
    let old = renew();
    let tls = format!(
        "[listener.tls]\ncertificate = {:?}\nkey = {:?}\nnode_names = \"node-*.test\"",
        path("pem"),
        path("key")
    );
    let broker = Broker::start();
    let listener = format!("advertise = \"gateway.test\"\n{tls}");
    let gateway = Gateway::start(&broker.address, &listener);

    // The client trusts only the new certificate, which the gateway finds although its configuration is the same.
    let new = renew();
    assert_ne!(old.der(), new.der());
    gateway.reload(&broker.address, &listener);
    let mut roots = RootCertStore::empty();
    roots.add(new.der().clone()).unwrap();
    #[expect(deprecated, reason = "as in tls.rs")]
    let provider = Arc::new(tokio_rustls::rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let config = Arc::new(config.with_root_certificates(roots).with_no_client_auth());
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
    ["pem", "key"].iter().for_each(|name| std::fs::remove_file(path(name)).unwrap());
}

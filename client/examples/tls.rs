//! Sends a record over TLS with rustls. With `KAFKA_USER` and `KAFKA_PASSWORD`, it logs in with SCRAM-SHA-512.
//!
//! `cargo run --example tls -- localhost:9093 ca.pem orders hello`

use kafka_view_client::producer::{Memory, ProducerConfig};
use kafka_view_client::{Sasl, adapters::StdNetwork, blocking::Producer};
use rustls::pki_types::{CertificateDer, ServerName, pem::PemObject};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned, crypto::ring};
use std::{env, io, sync::Arc};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = env::args().skip(1).collect();
    let [broker, ca, topic, value] = args.as_slice() else { return Err("usage: tls BROKER CA TOPIC VALUE".into()) };

    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_file_iter(ca).map_err(|error| format!("{ca}: {error}"))? {
        roots.add(certificate?)?;
    }
    #[expect(deprecated, reason = "ring lacks post-quantum algorithms, as Kafka does")]
    let tls = ClientConfig::builder_with_provider(ring::default_provider().into());
    let tls = Arc::new(tls.with_safe_default_protocol_versions()?.with_root_certificates(roots).with_no_client_auth());
    let mut network = StdNetwork::with_streams(move |host, tcp| {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        Ok(StreamOwned::new(ClientConnection::new(tls.clone(), name).map_err(io::Error::other)?, tcp))
    })?;

    let login = env::var("KAFKA_USER").ok().zip(env::var("KAFKA_PASSWORD").ok());
    let mut config = ProducerConfig::new(broker);
    config.client.sasl = login.as_ref().map(|(user, password)| Sasl::scram_sha_512(user, password));
    let mut memory = Memory::on_heap(4 << 20);
    let mut producer = Producer::new(&mut network, &config, &mut memory)?;
    let sent = producer.send(topic, None, value.as_bytes()).and_then(|()| producer.flush());
    // The network has the details, such as why a certificate was refused.
    let details = network.last_error().map(|error| format!(" ({error})")).unwrap_or_default();
    Ok(sent.map_err(|error| format!("{error}{details}"))?)
}

//! Sends a record over TLS. With `KAFKA_USER` and `KAFKA_PASSWORD`, it logs in with SCRAM-SHA-512.
//!
//! `cargo run --example tls -- localhost:9093 ca.pem orders hello`

use kafka_view_client::adapters::{StdNetwork, Tls};
use kafka_view_client::{Sasl, owned::Producer, producer::ProducerConfig};
use std::env;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = env::args().skip(1).collect();
    let [broker, ca, topic, value] = args.as_slice() else { return Err("usage: tls BROKER CA TOPIC VALUE".into()) };
    let login = env::var("KAFKA_USER").ok().zip(env::var("KAFKA_PASSWORD").ok());
    let mut config = ProducerConfig::new(broker);
    config.client.sasl = login.as_ref().map(|(user, password)| Sasl::scram_sha_512(user, password));
    let mut producer = Producer::new(StdNetwork::new()?.with_tls(Tls::from_ca_file(ca)?), &config, 4 << 20)?;
    let sent = producer.send(topic, None, value.as_bytes()).and_then(|()| producer.flush());
    // The network has the details, such as why a certificate was refused.
    let details = producer.network().last_error().map(|error| format!(" ({error})")).unwrap_or_default();
    Ok(sent.map_err(|error| format!("{error}{details}"))?)
}

//! Sends a record over TLS. With `KAFKA_USER` and `KAFKA_PASSWORD`, it logs in with SCRAM-SHA-512.
//!
//! `cargo run --example tls -- localhost:9093 ca.pem orders hello`

use kafka_view_client::{Client, Sasl, adapters::Tls};
use std::env;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = env::args().skip(1).collect();
    let [broker, ca, topic, value] = args.as_slice() else { return Err("usage: tls BROKER CA TOPIC VALUE".into()) };
    let mut client = Client::new(broker).tls(Tls::from_ca_file(ca)?);
    if let (Ok(user), Ok(password)) = (env::var("KAFKA_USER"), env::var("KAFKA_PASSWORD")) {
        client = client.sasl(Sasl::scram_sha_512(&user, &password));
    }
    let mut producer = client.producer()?;
    producer.send(topic, None, value.as_bytes())?;
    Ok(producer.flush()?)
}

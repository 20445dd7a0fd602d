//! Copies a topic to another in upper case, as a member of a consumer group. An input is committed only after its output is
//! stored, so a crash loses nothing.
//!
//! `cargo run --example transform -- client.properties shouters words shouts`

use kafka_view_client::Client;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [file, group, from, to] = &args[..] else { return Err("usage: transform PROPERTIES GROUP FROM TO".into()) };
    let mut pipeline = Client::from_file(file)?.pipeline(group, &[from])?;
    loop {
        let (record, output) = pipeline.recv()?;
        output.send(to, record.key, &record.value.unwrap_or_default().to_ascii_uppercase())?;
    }
}

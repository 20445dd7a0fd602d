//! Copies a topic to another in upper case, as a member of the group `group.id`. An input is committed only after its output
//! is stored, so a crash loses nothing.
//!
//! `cargo run --example transform -- client.properties words shouts`

use kafka_view_client::{Properties, owned::Pipeline};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [file, from, to] = args.as_slice() else { return Err("usage: transform PROPERTIES FROM TO".into()) };
    let properties = Properties::from_file(file)?;
    let topics = [from.as_str()];
    let input = properties.group(&topics)?;
    let output = properties.producer()?;
    let mut pipeline = Pipeline::new(properties.std_network()?, &input, properties.std_network()?, &output, 4 << 20)?;
    loop {
        let (record, output) = pipeline.recv()?;
        output.send(to, record.key, &record.value.unwrap_or_default().to_ascii_uppercase())?;
    }
}

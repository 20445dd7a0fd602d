//! Sends each line of its input through an outbox, and prints it once it would survive a power cut.
//! Usage: `outbox BOOTSTRAP TOPIC FILE`. It exits when the input has ended and the cluster has all lines.

use kafka_view_client::{Client, producer::Record};
use std::io::{BufRead, BufReader, Write, stdin, stdout};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let [bootstrap, topic, file] = &args[..] else { return Err("usage: outbox BOOTSTRAP TOPIC FILE".into()) };
    let outbox = Client::new(bootstrap).outbox_size(32 << 20).outbox(file)?;

    let mut input = BufReader::with_capacity(128 << 10, stdin());
    let mut lines = String::new();
    while input.read_line(&mut lines)? > 0 {
        // All lines that have already arrived share one fsync.
        if !input.buffer().contains(&b'\n') {
            outbox.send_all(lines.lines().map(|line| Record::new(topic, line.as_bytes())))?;
            stdout().write_all(lines.as_bytes())?;
            lines.clear();
        }
    }
    Ok(outbox.flush()?)
}

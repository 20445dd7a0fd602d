//! Sends each line of its input through an outbox, and prints it once it would survive a power cut.
//! Usage: `outbox BOOTSTRAP TOPIC FILE`. It exits when the input has ended and the cluster has all lines.

use kafka_view_client::adapters::{FileStorage, StdNetwork};
use kafka_view_client::{blocking::Outbox, outbox::OutboxConfig, producer::Memory};
use std::io::{BufRead, Write, stdin, stdout};
use std::sync::mpsc::{TryRecvError, sync_channel};
use std::{env, error::Error, thread, time::Duration};

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = env::args().skip(1).collect();
    let [bootstrap, topic, file] = &args[..] else { return Err("usage: outbox BOOTSTRAP TOPIC FILE".into()) };
    let config = OutboxConfig::new(bootstrap);
    let mut memory = Memory::on_heap(4 << 20);
    let outbox = Outbox::open(FileStorage::open(file, 32 << 20)?, StdNetwork::new()?, &config, &mut memory)?;
    let mut outbox = outbox.on_refusal(|record, cause| eprintln!("record {} is refused: {cause}", record.number));

    // Another thread waits for the input, so that this one can forward in the meantime.
    let (sender, input) = sync_channel(1000);
    thread::spawn(move || stdin().lock().split(b'\n').try_for_each(|line| sender.send(line)));
    loop {
        let first = match input.try_recv() {
            Err(TryRecvError::Disconnected) => return Ok(outbox.flush()?),
            first => first.ok(),
        };
        let lines = first.into_iter().chain(input.try_iter().take(1000)).collect::<Result<Vec<_>, _>>()?;
        for line in &lines {
            outbox.send(topic, None, line)?;
        }
        outbox.sync()?; // one sync confirms them all
        for line in &lines {
            stdout().write_all(&[line, &b"\n"[..]].concat())?;
        }
        outbox.run_for(Duration::from_millis(if lines.is_empty() { 10 } else { 0 }))?;
    }
}

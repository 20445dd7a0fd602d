//! Prints the topic `jobs` as a member of the share group `workers`, in fixed memory. `docs/share-groups.md` explains it.
//!
//! `cargo run --example share_member -- localhost:9092`

use core::{convert::Infallible, time::Duration};
use kafka_view_client::adapters::{Blocking, Network, StdNetwork};
use kafka_view_client::blocking::ShareConsumer;
use kafka_view_client::kafka_view::compression::Decompressor;
use kafka_view_client::share::{ConsumeError, Memory, ShareConfig};

const SOCKETS: usize = 2;
const PARTITIONS: usize = 16;
const RECORD_BUFFER_LEN: usize = 128 << 10;
const DECOMPRESSOR_LEN: usize = 192 << 10; // the largest record and one lz4 block
const CONFIG: ShareConfig<'_> = {
    let mut config = ShareConfig::new("localhost:9092", "workers", &["jobs"]);
    config.client.client_id = "worker";
    config.window_len = 65 << 10; // one lz4 block
    config
};

fn main() {
    let broker = std::env::args().nth(1);
    let mut config = CONFIG;
    config.client.bootstrap = broker.as_deref().unwrap_or(CONFIG.client.bootstrap);
    let Err(error) = run(StdNetwork::new().expect("cannot create the network"), &config);
    eprintln!("correct this before you restart: {error}");
    std::process::exit(1);
}

fn run(network: impl Network + Blocking, config: &ShareConfig<'_>) -> Result<Infallible, ConsumeError> {
    let mut decompressed = [0; DECOMPRESSOR_LEN];
    let mut decompressor = Decompressor::new(&mut decompressed, 64 << 20);
    let mut bytes = [0; CONFIG.memory_len(SOCKETS, RECORD_BUFFER_LEN)];
    let mut memory = Memory::<_, SOCKETS, PARTITIONS>::new(&mut bytes);
    let mut member = ShareConsumer::new(network, config, &mut memory)?;
    member.set_decompressor(&mut decompressor);
    let Err(fatal) = consume(&mut member);
    if let Err(error) = member.close() {
        eprintln!("some jobs may run again: {error}");
    }
    Err(fatal)
}

fn consume(member: &mut ShareConsumer<'_, impl Network + Blocking>) -> Result<Infallible, ConsumeError> {
    let mut shown = None;
    loop {
        match member.recv_timeout(Duration::from_secs(10)) {
            Ok(Some(job)) => {
                println!("{}", job.value.unwrap_or_default().escape_ascii()); // do the job, and only then accept it
                let receipt = job.receipt;
                member.accept(receipt)?;
            }
            Ok(None) => {
                if let Some(error) = member.machine().last_error().filter(|error| shown != Some(*error)) {
                    eprintln!("the latest failure: {error}");
                    shown = Some(error);
                }
            }
            Err(error @ ConsumeError::Partition { .. }) => eprintln!("retrying: {error}"),
            Err(error @ ConsumeError::Unreadable { cause, .. }) if !cause.is_configuration() => {
                eprintln!("releasing corrupt records: {error}");
                if let Some(receipt) = member.unreadable() {
                    member.release(receipt)?;
                }
            }
            Err(fatal) => return Err(fatal),
        }
    }
}

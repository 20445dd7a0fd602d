//! Consumes a topic in a share group, in 64 KiB of RAM and without a heap. docs/firmware.md explains it.
//!
//! Arguments: the broker's port on the computer that runs QEMU, and how many milliseconds to wait for another record.
#![no_std]
#![no_main]

use core::ptr::NonNull;
use firmware::clock::{SysTickClock, uptime_ms};
use firmware::console::argument;
use firmware::tcp::{self, Tcp};
use firmware::{board, place, say};
use heapless::String;
use kafka_view::{Str, compression::Decompressor};
use kafka_view_client::Error;
use kafka_view_client::adapters::EmbeddedNetwork;
use kafka_view_client::blocking::ShareConsumer;
use kafka_view_client::share::{AcknowledgeType, Acknowledged, Acquired, ConsumeError, Memory, ShareConfig};

const USAGE: &str = "PORT MILLISECONDS (how long to wait for another record)";
const GROUP: &str = "devices";
const TOPIC: &str = "telemetry";

/// The receive window, which must hold a compressed block of lz4, and the record buffer. They get what the codecs leave.
const BUFFER_LENS: (usize, usize) = match (cfg!(feature = "gzip"), cfg!(feature = "lz4")) {
    (true, _) => (3 << 10, 2120),
    (false, true) => (6 << 10, 6 << 10),
    (false, false) => (1 << 10, 40 << 10),
};

/// Both buffers, one for requests, and 16 acquired ranges.
const MEMORY_LEN: usize = BUFFER_LENS.0 + BUFFER_LENS.1 + 512 + 16 * 18;

const HAS_CODEC: bool = cfg!(any(feature = "gzip", feature = "lz4"));

/// The buffer for decompressed bytes. Gzip refers to the last 32 KiB.
const DECOMPRESSED_LEN: usize = if HAS_CODEC { 33 << 10 } else { 0 };
const MAX_DECOMPRESSED_BATCH: u64 = 1 << 20;

/// How long to wait for the first assignment.
const JOIN_TIMEOUT_MS: u64 = 60_000;

/// The delivery in which a record that asks to be released is accepted. The broker archives it after the fifth.
const LAST_DELIVERY: i16 = 4;

type Consumer = ShareConsumer<'static, EmbeddedNetwork<Tcp, SysTickClock>>;

#[cortex_m_rt::entry]
fn main() -> ! {
    let (port, patience_ms) = (argument(1, USAGE), argument::<u32>(2, USAGE));
    let tcp = Tcp::start(place!([u8; 1024]), place!([u8; 512]));
    match create(tcp, port) {
        Ok(consumer) => run(consumer, patience_ms.into()),
        Err(error) => board::exit(Err(error)),
    }
}

#[inline(never)] // its temporaries must not stay on the stack
fn create(tcp: Tcp, port: u16) -> Result<&'static mut Consumer, Error> {
    let bootstrap = place!(String<24> = tcp::bootstrap(port));
    let config = place!(ShareConfig<'static> = ShareConfig::new(bootstrap, GROUP, &[TOPIC]));
    config.client.client_id = "firmware";
    config.window_len = BUFFER_LENS.0;
    config.max_records = 16;
    config.max_wait_ms = 250;

    let network = EmbeddedNetwork::new(tcp, SysTickClock { start_unix_ms: None }, board::entropy());
    let bytes: &mut [u8] = place!([u8; MEMORY_LEN]);
    let memory = place!(Memory<'static, &mut [u8], 1> = Memory::new(bytes));
    let consumer: Consumer = ShareConsumer::new(network, config, memory)?.on_acknowledged(print_result);
    Ok(place!(Consumer = consumer))
}

/// Keeps the decompressor on the stack. With gzip it takes 11 KB, and moving it to a static would need that twice.
#[inline(never)]
fn run(consumer: &mut Consumer, patience_ms: u64) -> ! {
    let mut decompressor = Decompressor::new(place!([u8; DECOMPRESSED_LEN]), MAX_DECOMPRESSED_BATCH);
    if HAS_CODEC {
        // SAFETY: this function neither returns nor uses the decompressor again, and a panic does not unwind.
        consumer.set_decompressor(unsafe { NonNull::from(&mut decompressor).as_mut() });
    }
    board::exit(consume(consumer, patience_ms))
}

/// Consumes until no record has come for `patience_ms`, and leaves the group.
#[inline(never)]
fn consume(consumer: &mut Consumer, patience_ms: u64) -> Result<(), ConsumeError> {
    join(consumer)?;
    let mut was_slow = false;
    loop {
        match consumer.recv_timeout(patience_ms) {
            Ok(Some(record)) => {
                let (receipt, verdict) = (record.receipt, process(&record));
                if record.value.unwrap_or_default().starts_with(b"[slow]") && !was_slow {
                    was_slow = true;
                    let lock_ms = consumer.lock_timeout_ms().unwrap_or(0);
                    say!("takes longer than the lock of {lock_ms} ms");
                    consumer.run_for(u64::from(lock_ms) + 1000);
                }
                consumer.acknowledge(receipt, verdict)?;
            }
            Ok(None) => break,
            Err(error) => {
                // Another member may be able to read what this one cannot.
                let receipt = consumer.unreadable().ok_or(error)?;
                say!("error in {error}");
                consumer.release(receipt)?;
            }
        }
    }
    let _ = consumer.flush(); // `print_result` has shown the failures
    consumer.close()?;
    say!("left");
    Ok(())
}

fn join(consumer: &mut Consumer) -> Result<(), Error> {
    while consumer.assignment().next().is_none() {
        let error = consumer.last_error().unwrap_or(Error::TimedOut);
        if !error.is_retriable() || uptime_ms() > JOIN_TIMEOUT_MS {
            return Err(error);
        }
        consumer.run_for(100);
    }
    consumer.assignment().for_each(|(_, partition)| say!("assigned: {partition}"));
    say!("joined");
    Ok(())
}

/// Prints a record. For the test, the start of its value determines how it is acknowledged.
fn process(record: &Acquired<'_>) -> AcknowledgeType {
    let (partition, offset, delivery) = (record.partition, record.offset, record.delivery_count);
    let (key, value) = (Str::from(record.key.unwrap_or_default()), record.value.unwrap_or_default());
    say!("record {partition} {offset} {key} {} {:08x}", value.len(), fnv1a(value));
    say!("acquired {partition} {offset} {offset} delivery {delivery}");
    if value.starts_with(b"[reject]") {
        AcknowledgeType::REJECT
    } else if value.starts_with(b"[release]") && delivery < LAST_DELIVERY {
        AcknowledgeType::RELEASE
    } else {
        AcknowledgeType::ACCEPT
    }
}

fn fnv1a(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

fn print_result(acknowledged: &Acknowledged<'_>) {
    let Acknowledged { partition, first_offset: first, last_offset: last, kind, result, .. } = acknowledged;
    let kind = match *kind {
        AcknowledgeType::ACCEPT => "Accept",
        AcknowledgeType::RELEASE => "Release",
        AcknowledgeType::REJECT => "Reject",
        _ => "Gap",
    };
    match result {
        Ok(()) => say!("acknowledged {partition} {first} {last} {kind}"),
        Err(Error::Broker(_, code)) => say!("refused {partition} {first} {last} {kind}: {code}"),
        Err(error) => say!("unconfirmed {partition} {first} {last} {kind}: {error}"),
    }
}

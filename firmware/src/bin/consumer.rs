//! Consumes a topic in a share group, in 64 KiB of RAM and without a heap. docs/firmware.md explains it.
//!
//! Arguments: the broker's port on the computer that runs QEMU, and how many milliseconds to wait for another record.
#![no_std]
#![no_main]

use cortex_m::singleton;
use firmware::broker::{Broker, Error};
use firmware::clock::Moment;
use firmware::share::Member;
use firmware::tcp::Tcp;
use firmware::{console, retry, say, stack};
use kafka_view::Window;
use kafka_view::compression::Decompressor;
use semihosting::process;

const GROUP: &str = "devices";
const TOPIC: &str = "telemetry";
const MEMBER: &str = "S2Fma2EtVmlldy1EZXZpYw"; // a UUID in Kafka's base64; a real device would derive it from its serial number

/// The size of the window for received bytes. It must hold the largest response that is read as a whole, and the
/// largest compressed block of lz4. Records that do not fit are read in pieces.
const WINDOW: usize = 6 << 10;

/// The size of the buffer for decompressed bytes. Gzip refers to the last 32 KiB.
const DECOMPRESSED: usize = if cfg!(feature = "codecs") { 33 << 10 } else { 0 };

/// Batches that are larger than this when decompressed are refused.
const MAX_DECOMPRESSED: u64 = 1 << 20;

#[cortex_m_rt::entry]
fn main() -> ! {
    process::exit(i32::from(!run()))
}

fn run() -> bool {
    let Some([port, patience]) = console::arguments() else {
        say!("usage: PORT MILLISECONDS (how long to wait for another record)");
        return false;
    };
    let port = u16::try_from(port).unwrap_or_default();

    let rx = singleton!(: [u8; 2048] = [0; 2048]).expect("taken once");
    let tx = singleton!(: [u8; 1024] = [0; 1024]).expect("taken once");
    let window = singleton!(: [u8; WINDOW] = [0; WINDOW]).expect("taken once");
    let decompressed = singleton!(: [u8; DECOMPRESSED] = [0; DECOMPRESSED]).expect("taken once");
    // This takes 11 KB with gzip. It stays on the stack, because moving it to a static would need the space twice.
    let mut codecs = Decompressor::new(decompressed, MAX_DECOMPRESSED);

    let mut broker = Broker::new(Tcp::start(rx, tx), Window::new(window));
    let mut member = Member::new(GROUP, TOPIC, MEMBER);
    // After a lost connection, records that were not acknowledged are delivered again.
    let done = retry::until_done(&mut broker, |broker, failures| {
        consume(broker, &mut member, &mut codecs, port, patience, failures)
    });
    let (free, used) = stack::sizes();
    say!("stack: {used} of {free} bytes, {} ms", Moment::now().millis());
    done
}

/// Connects, and consumes until no record has come for `patience` milliseconds.
fn consume(
    broker: &mut Broker,
    member: &mut Member,
    codecs: &mut Decompressor<'_>,
    port: u16,
    patience: u32,
    failures: &mut u32,
) -> Result<(), Error> {
    broker.connect(port)?;
    member.join(broker)?;
    say!("joined");
    *failures = 0;
    let mut last = Moment::now();
    while last.elapsed() < patience {
        member.heartbeat_if_due(broker)?;
        if member.fetch(broker, codecs)? > 0 {
            last = Moment::now();
        }
    }
    member.close(broker, codecs)?;
    member.leave(broker)?;
    say!("left");
    Ok(())
}

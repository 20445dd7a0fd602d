//! Sends the readings of four sensors to a topic, in 64 KiB of RAM and without a heap. docs/firmware.md explains it.
//!
//! Arguments: a broker's port on the computer that runs QEMU, the number of readings, the milliseconds between two of them,
//! and the time in seconds since 1970.
#![no_std]
#![no_main]

use firmware::{board, place, readings::Readings, tcp::Tcp};
use kafka_view_client::producer::Compression;

const USAGE: &str = "PORT READINGS MILLISECONDS (between two readings) SECONDS (since 1970)";

#[cortex_m_rt::entry]
fn main() -> ! {
    let readings = Readings::from_arguments(USAGE);
    let tcp = Tcp::start(place!([u8; 1024]), place!([u8; 1536]));
    board::exit(readings.send(tcp, Some(Compression::LZ4)))
}

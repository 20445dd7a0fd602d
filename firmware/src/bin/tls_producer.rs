//! The producer over TLS 1.3. Its fifth argument is the SHA-256 fingerprint of the only certificate that it accepts.
#![no_std]
#![no_main]

use firmware::{board, console::argument, place, readings::Readings, tcp::Tcp, tls::Tls};

const USAGE: &str =
    "PORT READINGS MILLISECONDS (between two readings) SECONDS (since 1970) FINGERPRINT (SHA-256, in hex)";

#[cortex_m_rt::entry]
fn main() -> ! {
    let readings = Readings::from_arguments(USAGE);
    // With a receive buffer this small, `try` also tests TLS records that arrive in parts.
    let tcp = Tcp::start(place!([u8; 256]), place!([u8; 1536]));
    board::exit(readings.send(Tls::new(tcp, argument(5, USAGE)), None))
}

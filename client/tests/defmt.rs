//! Checks that `defmt` never logs credentials.
#![allow(unsafe_code, reason = "a logger needs unsafe code")]

use kafka_view_client::Sasl;
use kafka_view_client::producer::ProducerConfig;
use std::cell::RefCell;

thread_local! {
    static LOG: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

#[defmt::global_logger]
struct Logger;

// SAFETY: each thread has its own log.
unsafe impl defmt::Logger for Logger {
    fn acquire() {}
    unsafe fn flush() {}
    unsafe fn release() {}
    unsafe fn write(bytes: &[u8]) {
        LOG.with_borrow_mut(|log| log.extend(bytes));
    }
}

// On a device, defmt's linker script supplies defaults for these two.
defmt::timestamp!("");

#[defmt::panic_handler]
fn panic() -> ! {
    panic!("defmt panicked")
}

#[test]
fn the_log_has_the_mechanism_and_no_secret() {
    let secret = "hunter2";
    for sasl in [Sasl::plain(secret, secret), Sasl::scram_sha_256(secret, secret), Sasl::oauth_bearer(&secret)] {
        let mut config = ProducerConfig::new("broker");
        config.client.sasl = Some(sasl);
        defmt::println!("{}", config);
        let log = String::from_utf8_lossy(&LOG.take()).into_owned();
        assert!(log.contains(sasl.mechanism()) && !log.contains(secret), "{log:?}");
    }
}

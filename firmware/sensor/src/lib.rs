//! A battery sensor that keeps its readings on flash, and forwards them to Kafka over TLS. ../README.md explains it.
//!
//! [`run`] is the sensor. Each board's `main` gives it a network stack, flash, a random seed and a [`Board`].
#![no_std]

mod board;
mod clock;
mod failure;
mod forward;
mod reading;
mod sensor;
mod settings;

pub use board::Board;
pub use failure::Failure;
pub use sensor::run;
pub use settings::{Settings, sasl};

/// The sockets that the stack needs: DHCP, DNS, SNTP and Kafka.
pub const SOCKETS: usize = 4;

const _: () = assert!(embassy_net::DNS_MAX_SERVER_COUNT >= 3, "Cargo.toml must name embassy-net's version of smoltcp");

/// A heap that is large enough to verify RSA signatures of up to 4,096 bits.
pub const RSA_HEAP_LEN: usize = 32 << 10;

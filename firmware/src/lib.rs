//! What the programs in `bin/` share. docs/firmware.md explains them.
#![no_std]

pub mod board;
pub mod clock;
pub mod console;
pub mod flash;
pub mod nic;
pub mod readings;
pub mod stack;
pub mod tcp;
#[cfg(feature = "tls")]
pub mod tls;

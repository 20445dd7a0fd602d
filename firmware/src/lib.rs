//! What the programs in `bin/` share. firmware/README.md explains them.
#![no_std]

pub mod clock;
pub mod network;
pub mod nic;
mod place;
pub mod tcp;

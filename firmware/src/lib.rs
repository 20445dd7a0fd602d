//! What the programs in `bin/` consist of. docs/firmware.md explains them.
#![no_std]

pub mod broker;
pub mod clock;
pub mod console;
pub mod incoming;
pub mod nic;
pub mod producer;
pub mod retry;
pub mod share;
pub mod stack;
pub mod tcp;
pub mod verdicts;

//! Drivers for QEMU's mps2-an386, a Cortex-M4 that no HAL supports. Call them only on that board.

pub mod counter;
pub mod ethernet;
mod register;

/// The frequency of the processor and of its SysTick timer.
pub const MHZ: u32 = 25;

//! The microsecond counter of the board's FPGA.

use super::MHZ;
use super::register::Register;

// SAFETY: these are registers of the FPGA's counter.
const COUNTER: Register = unsafe { Register::at(0x4002_8018) };
const PRESCALE: Register = unsafe { Register::at(0x4002_801c) };

/// Starts the counter at zero.
pub fn start() {
    PRESCALE.write(MHZ - 1);
    COUNTER.write(0);
}

/// Returns the microseconds since [`start`]. The counter wraps after 71 minutes, so pass a result that is more recent than that.
pub fn uptime_us(previous_us: u64) -> u64 {
    previous_us + u64::from(COUNTER.read().wrapping_sub(previous_us as u32))
}

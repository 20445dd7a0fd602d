//! The time, and an interrupt that wakes the processor once per millisecond.

use cortex_m::peripheral::{SYST, syst::SystClkSource};
use cortex_m_rt::exception;
use emulator::mps2::{MHZ, counter};
use smoltcp::time::Instant;

pub struct Clock {
    uptime_us: u64,
}

impl Clock {
    pub fn start(systick: &mut SYST) -> Self {
        counter::start();
        systick.set_clock_source(SystClkSource::Core);
        systick.set_reload(MHZ * 1000 - 1);
        systick.clear_current();
        systick.enable_interrupt();
        systick.enable_counter();
        Clock { uptime_us: 0 }
    }

    pub fn now(&mut self) -> Instant {
        self.uptime_us = counter::uptime_us(self.uptime_us);
        Instant::from_micros(self.uptime_us.cast_signed())
    }
}

#[exception]
fn SysTick() {}

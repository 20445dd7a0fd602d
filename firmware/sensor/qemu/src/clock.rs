//! The driver of embassy-time, on the microsecond counter of the board's FPGA. It also measures how long the processor is busy.

use core::cell::RefCell;
use core::task::Waker;
use cortex_m::interrupt::{self, Mutex};
use cortex_m::peripheral::{SYST, syst::SystClkSource};
use cortex_m_rt::exception;
use embassy_time_driver::Driver;
use embassy_time_queue_utils::Queue;
use emulator::mps2::{MHZ, counter};

struct CounterDriver(Mutex<RefCell<ClockState>>);

struct ClockState {
    /// The latest time, which extends the counter's 32 bits.
    uptime_us: u64,
    idle_us: u64,
    timers: Queue,
}

embassy_time_driver::time_driver_impl!(
    static DRIVER: CounterDriver =
        CounterDriver(Mutex::new(RefCell::new(ClockState { uptime_us: 0, idle_us: 0, timers: Queue::new() })))
);

impl CounterDriver {
    fn with<T>(&self, change: impl FnOnce(&mut ClockState) -> T) -> T {
        interrupt::free(|section| change(&mut self.0.borrow(section).borrow_mut()))
    }
}

impl Driver for CounterDriver {
    fn now(&self) -> u64 {
        self.with(|state| {
            state.uptime_us = counter::uptime_us(state.uptime_us);
            state.uptime_us
        })
    }

    fn schedule_wake(&self, at: u64, waker: &Waker) {
        self.with(|state| state.timers.schedule_wake(at, waker));
    }
}

/// Starts the counter, and an interrupt that ends [`idle`] once per millisecond.
pub fn start(systick: &mut SYST) {
    counter::start();
    systick.set_clock_source(SystClkSource::Core);
    systick.set_reload(MHZ * 1000 - 1);
    systick.clear_current();
    systick.enable_interrupt();
    systick.enable_counter();
}

#[exception]
fn SysTick() {}

/// Halts the processor until the next millisecond.
pub fn idle() {
    let start = DRIVER.now();
    cortex_m::asm::wfi();
    let end = DRIVER.now();
    DRIVER.with(|state| state.idle_us += end - start);
}

/// Wakes the tasks whose timers have expired.
pub fn wake_if_due() {
    let now = DRIVER.now();
    DRIVER.with(|state| state.timers.next_expiration(now));
}

/// The microseconds spent outside of [`idle`]. With QEMU's `-icount shift=0`, each is 1,000 instructions.
pub fn busy_us() -> u64 {
    DRIVER.now() - DRIVER.with(|state| state.idle_us)
}

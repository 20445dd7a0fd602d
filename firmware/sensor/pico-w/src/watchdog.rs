//! A watchdog whose timeout can be longer than a handshake.
//!
//! The RP2040's watchdog counts at most 8.3 seconds, and a handshake can block the main executor for longer. So a task at interrupt
//! priority feeds the hardware, for as long as the sensor keeps calling [`feed`].

use core::sync::atomic::{AtomicU32, Ordering};
use embassy_executor::InterruptExecutor;
use embassy_rp::interrupt;
use embassy_rp::interrupt::{InterruptExt, Priority};
use embassy_rp::watchdog::Watchdog;
use embassy_time::{Duration, Instant, Timer};

const HARDWARE_TIMEOUT: Duration = Duration::from_secs(8);
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

static EXECUTOR: InterruptExecutor = InterruptExecutor::new();

/// The uptime in seconds at the latest call of [`feed`].
static FED_AT: AtomicU32 = AtomicU32::new(0);

/// From now on, the board resets a few seconds after `timeout` has passed without a call of [`feed`].
pub fn start(mut hardware: Watchdog, timeout: Duration) {
    hardware.start(HARDWARE_TIMEOUT);
    interrupt::SWI_IRQ_0.set_priority(Priority::P3);
    EXECUTOR.start(interrupt::SWI_IRQ_0).spawn(supervise(hardware, timeout).expect("spawned once"));
}

pub fn feed() {
    FED_AT.store(Instant::now().as_secs() as u32, Ordering::Relaxed);
}

#[embassy_executor::task]
async fn supervise(mut hardware: Watchdog, timeout: Duration) {
    while Instant::from_secs(FED_AT.load(Ordering::Relaxed).into()).elapsed() < timeout {
        hardware.feed(HARDWARE_TIMEOUT);
        Timer::after(CHECK_INTERVAL).await;
    }
}

#[interrupt]
unsafe fn SWI_IRQ_0() {
    // SAFETY: this is the executor's interrupt, which stays masked until the executor has started.
    unsafe { EXECUTOR.on_interrupt() }
}

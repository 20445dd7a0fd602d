//! The sensor on QEMU's mps2-an386, a Cortex-M4. No HAL supports that board, so the modules here and `emulator::mps2` take its place.
#![no_std]
#![no_main]

mod arguments;
mod clock;
mod flash;
#[cfg(feature = "rsa")]
mod heap;
mod nic;

use arguments::Arguments;
use core::pin::pin;
use core::sync::atomic::{AtomicBool, Ordering};
use embassy_executor::{Spawner, raw::Executor};
use embassy_net::{Config, Runner, StackResources};
use emulator::{entropy, say};
use flash::FileFlash;
use kafka_view_client::adapters::{BlockingFlash, block_on};
use kafka_view_client::outbox::{Contents, OutboxConfig};
use log::{LevelFilter, Log, Metadata, Record};
use nic::Nic;
use sensor::Board;

static HAS_WORK: AtomicBool = AtomicBool::new(false);

#[cortex_m_rt::entry]
fn main() -> ! {
    clock::start(&mut cortex_m::Peripherals::take().expect("taken once").SYST);
    // SAFETY: this runs once, before anything logs or allocates.
    unsafe {
        let _ = log::set_logger_racy(&Console);
        log::set_max_level_racy(LevelFilter::Info);
        #[cfg(feature = "rsa")]
        heap::init();
    }
    let executor = cortex_m::singleton!(: Executor = Executor::new(core::ptr::null_mut())).expect("placed once");
    let executor: &'static Executor = executor;
    let spawner = executor.spawner();
    spawner.spawn(run(spawner, inspect_flash()).expect("spawned once"));
    // The drivers are polled each millisecond, so that they need no interrupts.
    loop {
        HAS_WORK.store(false, Ordering::Relaxed);
        // SAFETY: only this loop polls the executor.
        unsafe { executor.poll() };
        while !HAS_WORK.load(Ordering::Relaxed) {
            clock::idle();
            clock::wake_if_due();
            nic::wake_if_received();
        }
    }
}

/// The executor calls this when a task is woken.
#[unsafe(export_name = "__pender")]
fn pend(_: *mut ()) {
    HAS_WORK.store(true, Ordering::Relaxed);
}

#[embassy_executor::task]
async fn run(spawner: Spawner, flash: FileFlash) {
    let arguments = Arguments::read();
    let root_cas = [arguments.root_ca()];
    let settings = arguments.settings(&root_cas);
    let resources = cortex_m::singleton!(: StackResources<{ sensor::SOCKETS }> = StackResources::new());
    let resources = resources.expect("placed once");
    let dhcp = Config::dhcpv4(Default::default());
    let (stack, runner) = embassy_net::new(Nic::start(), dhcp, resources, u64::from_le_bytes(entropy()));
    spawner.spawn(run_network(runner).expect("spawned once"));
    let board = Qemu { forwards_left: arguments::forwards().checked_sub(1) };
    let storage = BlockingFlash::new(flash, 0..flash::LEN);
    // Without `pin!`, the compiler copies the future through 16 KB of stack.
    let Err(error) = pin!(sensor::run(board, stack, storage, entropy(), &settings)).await;
    emulator::exit(Err(error))
}

/// Polling a socket wakes the runner. If it shared the sensor's task, that task would wake itself, and never sleep.
#[embassy_executor::task]
async fn run_network(mut runner: Runner<'static, Nic>) {
    runner.run().await
}

/// Opens the flash, and prints what the last power cut has left. The test checks that its cuts hit all that matters.
#[inline(never)] // the buffer must not stay on the stack
fn inspect_flash() -> FileFlash {
    let mut flash = arguments::with_flash_path(FileFlash::open);
    let mut buffer = [0; OutboxConfig::new("").buffer_len];
    if let Ok(contents) = block_on(Contents::open(BlockingFlash::new(&mut flash, 0..flash::LEN), &mut buffer)) {
        let round = contents.in_flight();
        say!("open round: {} readings", round.end - round.start);
    }
    let (fewest, most) = flash.wear();
    say!("erases: {fewest} to {most} per page");
    say!("interrupted: {}", flash.take_interrupted());
    flash
}

struct Qemu {
    /// The forwards after the next one, unless the sensor runs forever.
    forwards_left: Option<u32>,
}

impl Board for Qemu {
    fn millicelsius(&mut self) -> i32 {
        20_000 + i32::from(i16::from_le_bytes(entropy())) / 8
    }

    async fn with_link(&mut self, work: impl AsyncFnOnce()) {
        nic::set_link(true);
        log::info!("link on");
        work().await;
        nic::set_link(false);
        log::info!("link off");
        if self.forwards_left == Some(0) {
            #[cfg(feature = "rsa")]
            heap::report();
            emulator::exit(Ok::<(), &str>(()));
        }
        self.forwards_left = self.forwards_left.map(|left| left - 1);
    }

    /// QEMU runs without a watchdog, because a reset would hide a hang from the tests.
    fn feed_watchdog(&mut self) {}
}

/// Prints the log. Each line starts with the milliseconds for which the processor has been busy.
struct Console;

impl Log for Console {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        say!("{:6} {}", clock::busy_us() / 1000, record.args());
    }

    fn flush(&self) {}
}

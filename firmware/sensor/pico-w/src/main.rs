//! The sensor on a Raspberry Pi Pico W. It reads the chip's own thermometer, and logs to a serial port on USB.
#![no_std]
#![no_main]

mod watchdog;

use core::future::pending;
use core::ops::Range;
use core::pin::pin;
use cyw43::{A4, Aligned, Control, JoinOptions, PowerManagementMode, SpiBus};
use cyw43_pio::{DEFAULT_CLOCK_DIVIDER, PioSpi};
use embassy_executor::Spawner;
use embassy_futures::select::select;
use embassy_net::{Config, Runner, StackResources};
use embassy_rp::adc::{self, Adc};
use embassy_rp::flash::{self, Flash};
use embassy_rp::gpio::{Level, Output};
use embassy_rp::peripherals::{DMA_CH0, PIO0, USB};
use embassy_rp::pio::{self, Pio};
use embassy_rp::watchdog::Watchdog;
use embassy_rp::{bind_interrupts, clocks::RoscRng, dma, usb};
use embassy_time::{Duration, Timer, block_for};
use kafka_view_client::adapters::BlockingFlash;
use sensor::{Board, Settings};
use sha2::{Digest, Sha256};
use static_cell::StaticCell;

/// A handshake can take more than ten seconds on a Cortex-M0+, so the time limits are longer than by default.
const SETTINGS: Settings<'_> = Settings {
    sntp_server: Some("pool.ntp.org"),
    connect_timeout_ms: 60_000,
    flush_timeout: Duration::from_secs(90),
    ..sensor::settings_from_env!()
};
const SSID: &str = env!("WIFI_SSID", "set WIFI_SSID to the name of the Wi-Fi network");
const PASSWORD: &str = env!("WIFI_PASSWORD", "set WIFI_PASSWORD to the password of the Wi-Fi network");

const FLASH_LEN: u32 = 2048 << 10;
/// memory.x keeps the program out of this range.
const OUTBOX: Range<u32> = FLASH_LEN - (256 << 10)..FLASH_LEN;

/// Includes one of the radio's firmware files.
macro_rules! radio_file {
    ($name:literal) => {{
        static BYTES: &Aligned<A4, [u8]> = &Aligned(*include_bytes!(concat!(
            env!("CYW43_FIRMWARE", "set CYW43_FIRMWARE to the absolute path of embassy's folder cyw43-firmware"),
            "/",
            $name
        )));
        BYTES
    }};
}

bind_interrupts!(struct Irqs {
    DMA_IRQ_0 => dma::InterruptHandler<DMA_CH0>;
    PIO0_IRQ_0 => pio::InterruptHandler<PIO0>;
    USBCTRL_IRQ => usb::InterruptHandler<USB>;
});

#[cfg(feature = "rsa")]
#[global_allocator]
static HEAP: embedded_alloc::LlffHeap = embedded_alloc::LlffHeap::empty();

#[embassy_executor::main]
async fn main(spawner: Spawner) {
    // SAFETY: this runs once, before anything allocates.
    #[cfg(feature = "rsa")]
    unsafe {
        embedded_alloc::init!(HEAP, sensor::RSA_HEAP_LEN);
    }
    let chip = embassy_rp::init(Default::default());
    watchdog::start(Watchdog::new(chip.WATCHDOG), SETTINGS.watchdog_timeout());
    spawner.spawn(run_logger(usb::Driver::new(chip.USB, Irqs)).expect("spawned once"));

    let power = Output::new(chip.PIN_23, Level::Low);
    let cs = Output::new(chip.PIN_25, Level::High);
    let Pio { mut common, sm0, irq0, .. } = Pio::new(chip.PIO0, Irqs);
    let dma = dma::Channel::new(chip.DMA_CH0, Irqs);
    let spi = PioSpi::new(&mut common, sm0, DEFAULT_CLOCK_DIVIDER, irq0, cs, chip.PIN_24, chip.PIN_29, dma);
    static STATE: StaticCell<cyw43::State> = StaticCell::new();
    let state = STATE.init_with(cyw43::State::new);
    let (device, mut radio, radio_runner) =
        cyw43::new(state, power, spi, radio_file!("43439A0.bin"), radio_file!("nvram_rp2040.bin")).await;
    spawner.spawn(run_radio(radio_runner).expect("spawned once"));
    radio.init(radio_file!("43439A0_clm.bin")).await;
    radio.set_power_management(PowerManagementMode::PowerSave).await;

    static RESOURCES: StaticCell<StackResources<{ sensor::SOCKETS }>> = StaticCell::new();
    let resources = RESOURCES.init_with(StackResources::new);
    let dhcp = Config::dhcpv4(Default::default());
    let (stack, runner) = embassy_net::new(device, dhcp, resources, RoscRng.next_u64());
    spawner.spawn(run_network(runner).expect("spawned once"));
    let flash = Flash::<_, flash::Blocking, { FLASH_LEN as usize }>::new_blocking(chip.FLASH);
    let storage = BlockingFlash::new(flash, OUTBOX);

    let adc = Adc::new_blocking(chip.ADC, Default::default());
    let mut board = PicoW { radio, adc, thermometer: adc::Channel::new_temp_sensor(chip.ADC_TEMP_SENSOR) };
    let seed = board.random_seed();
    // Without `pin!`, the compiler copies the future through 16 KB of stack.
    let Err(error) = pin!(sensor::run(board, stack, storage, seed, &SETTINGS)).await;
    // The watchdog ends this loop.
    loop {
        log::error!("the sensor gives up: {error}");
        Timer::after_secs(10).await;
    }
}

#[embassy_executor::task]
async fn run_logger(driver: usb::Driver<'static, USB>) {
    embassy_usb_logger::run!(1024, log::LevelFilter::Info, driver);
}

#[embassy_executor::task]
async fn run_radio(runner: cyw43::Runner<'static, SpiBus<Output<'static>, PioSpi<'static, PIO0, 0>>>) {
    runner.run().await
}

/// Polling a socket wakes the runner. If it shared the sensor's task, that task would wake itself, and never sleep.
#[embassy_executor::task]
async fn run_network(mut runner: Runner<'static, cyw43::NetDriver<'static>>) {
    runner.run().await
}

/// USB stops with the executor, so a panic cannot be logged. The outbox survives the reset.
#[panic_handler]
fn reset(_: &core::panic::PanicInfo<'_>) -> ! {
    cortex_m::peripheral::SCB::sys_reset()
}

struct PicoW {
    radio: Control<'static>,
    adc: Adc<'static, adc::Blocking>,
    thermometer: adc::Channel<'static>,
}

impl PicoW {
    /// The RP2040 has no true random number generator. Its ring oscillator jitters, but the bits are biased and correlated. So
    /// this hashes thousands of samples, with the noise of the ADC.
    fn random_seed(&mut self) -> [u8; 32] {
        let mut hash = Sha256::new();
        for _ in 0..8192 {
            block_for(Duration::from_micros(10));
            hash.update([RoscRng::next_u8()]);
            hash.update(self.sample().to_le_bytes());
        }
        hash.finalize().into()
    }

    /// Reads the thermometer's voltage. A conversion that fails is repeated.
    fn sample(&mut self) -> u16 {
        loop {
            if let Ok(sample) = self.adc.blocking_read(&mut self.thermometer) {
                return sample;
            }
        }
    }
}

impl Board for PicoW {
    /// The voltage is 706 mV at 27 °C, and falls by 1.721 mV per degree. The ADC divides 3.3 V into 4,096 steps.
    fn millicelsius(&mut self) -> i32 {
        let microvolts = i64::from(self.sample()) * 3_300_000 / 4096;
        (27_000 - (microvolts - 706_000) * 1000 / 1721) as i32
    }

    /// The radio leaves the network between forwards, but stays powered.
    async fn with_link(&mut self, work: impl AsyncFnOnce()) {
        select(work(), join(&mut self.radio)).await;
        self.radio.leave().await;
    }

    fn feed_watchdog(&mut self) {
        watchdog::feed();
    }
}

/// Tries to join the network until that succeeds. If the link breaks afterwards, the next forward joins again.
async fn join(radio: &mut Control<'_>) -> ! {
    while let Err(error) = radio.join(SSID, JoinOptions::new(PASSWORD.as_bytes())).await {
        log::warn!("cannot join {SSID}: {error:?}");
        Timer::after_secs(1).await;
    }
    pending().await
}

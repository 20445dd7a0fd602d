//! The sensor on an ESP32-C3. It reads the chip's own thermometer, and logs to the serial port.
#![no_std]
#![no_main]

use core::future::pending;
use core::ops::Range;
use core::pin::pin;
use embassy_executor::Spawner;
use embassy_futures::select::select;
use embassy_net::{Runner, StackResources};
use embassy_time::{Duration, Timer, block_for, with_timeout};
use esp_backtrace as _;
use esp_bootloader_esp_idf::partitions::{PARTITION_TABLE_MAX_LEN, read_partition_table};
use esp_hal::peripherals::{ADC1, RNG, RTC_TIMER, TSENS, WIFI};
use esp_hal::rng::{Trng, TrngSource};
use esp_hal::rtc_cntl::{Rtc, Rwdt, RwdtStage};
use esp_hal::tsens::TemperatureSensor;
use esp_hal::{clock::CpuClock, ram, timer::timg::TimerGroup};
use esp_radio::wifi::sta::StationConfig;
use esp_radio::wifi::{AuthenticationMethodConfig, Config, ControllerConfig, Interface, WifiController, WifiError};
use esp_storage::FlashStorage;
use kafka_view_client::adapters::BlockingFlash;
use sensor::{Board, Settings};
use static_cell::StaticCell;

esp_bootloader_esp_idf::esp_app_desc!();

const SETTINGS: Settings<'_> = Settings { sntp_server: Some("pool.ntp.org"), ..sensor::settings_from_env!() };
const SSID: &str = env!("WIFI_SSID", "set WIFI_SSID to the name of the Wi-Fi network");
const PASSWORD: &str = env!("WIFI_PASSWORD", "set WIFI_PASSWORD to the password of the Wi-Fi network");

/// The radio's transmit power, from 2 to 20 dBm. esp-radio's default of 5 dBm has little range, and its manual warns that some
/// boards cannot authenticate above 16 dBm.
const TX_POWER_DBM: i8 = 15;

/// The sensor keeps taking readings while the radio does not start, and resets the board only after this many attempts.
const MAX_FAILED_STARTS: u8 = 3;

#[esp_rtos::main]
async fn main(spawner: Spawner) -> ! {
    esp_println::logger::init_logger(log::LevelFilter::Info);
    let chip = esp_hal::init(esp_hal::Config::default().with_cpu_clock(CpuClock::max()));
    let watchdog = start_watchdog(chip.RTC_TIMER);
    // esp-radio asks for 100 KiB. The first part is RAM that the bootloader no longer needs.
    esp_alloc::heap_allocator!(#[ram(reclaimed)] size: 64 << 10);
    esp_alloc::heap_allocator!(size: (36 << 10) + sensor::RSA_HEAP_LEN);
    esp_rtos::start(TimerGroup::new(chip.TIMG0).timer0, chip.FROM_CPU_INTR0);

    let (seed, stack_seed) = random_seeds(chip.RNG, chip.ADC1);
    static RESOURCES: StaticCell<StackResources<{ sensor::SOCKETS }>> = StaticCell::new();
    let resources = RESOURCES.init_with(StackResources::new);
    let dhcp = embassy_net::Config::dhcpv4(Default::default());
    let (stack, runner) = embassy_net::new(Interface::station(), dhcp, resources, stack_seed);
    spawner.spawn(run_network(runner).expect("spawned once"));

    let mut flash = FlashStorage::new(chip.FLASH);
    let partition = outbox_partition(&mut flash);
    let storage = BlockingFlash::new(flash, partition);

    let board = Esp32C3 { wifi: chip.WIFI, thermometer: chip.TSENS, watchdog, failed_starts: 0 };
    // Without `pin!`, the compiler copies the future through 16 KB of stack.
    let Err(error) = pin!(sensor::run(board, stack, storage, seed, &SETTINGS)).await;
    panic!("the sensor gives up: {error}");
}

/// Polling a socket wakes the runner. If it shared the sensor's task, that task would wake itself, and never sleep.
#[embassy_executor::task]
async fn run_network(mut runner: Runner<'static, Interface>) {
    runner.run().await
}

/// The watchdog also ends a panic, after which esp-backtrace prints the cause and halts.
fn start_watchdog(timer: RTC_TIMER<'_>) -> Rwdt {
    let mut watchdog = Rtc::new(timer).rwdt;
    let timeout = esp_hal::time::Duration::from_secs(SETTINGS.watchdog_timeout().as_secs());
    watchdog.set_timeout(RwdtStage::Stage0, timeout);
    watchdog.enable();
    watchdog.feed();
    watchdog
}

/// The generator is truly random only while the ADC or the radio feeds it noise. The ADC is released before the radio starts.
fn random_seeds(rng: RNG<'_>, adc: ADC1<'_>) -> ([u8; 32], u64) {
    let _noise = TrngSource::new(rng, adc);
    let generator = Trng::try_new().expect("the source is on");
    let mut seed = [0; 32];
    let mut stack_seed = [0; 8];
    generator.read(&mut seed);
    generator.read(&mut stack_seed);
    (seed, u64::from_le_bytes(stack_seed))
}

/// Looks up the partition `outbox` in the table on the chip, so that the outbox cannot overwrite anything else.
fn outbox_partition(flash: &mut FlashStorage<'_>) -> Range<u32> {
    let mut bytes = [0; PARTITION_TABLE_MAX_LEN];
    let table = read_partition_table(flash, &mut bytes).expect("the partition table cannot be read");
    let partition = table.iter().find(|partition| partition.label_as_str() == "outbox");
    let partition = partition.expect("there is no partition `outbox`: flash with --partition-table partitions.csv");
    partition.offset()..partition.offset() + partition.len()
}

struct Esp32C3 {
    wifi: WIFI<'static>,
    thermometer: TSENS<'static>,
    watchdog: Rwdt,
    /// How often the radio has failed to start since it last worked.
    failed_starts: u8,
}

impl Board for Esp32C3 {
    /// Switching the radio off also powers the thermometer down, so each reading sets it up again.
    fn millicelsius(&mut self) -> i32 {
        let thermometer = TemperatureSensor::new(self.thermometer.reborrow(), Default::default());
        let thermometer = thermometer.expect("the default is valid");
        block_for(Duration::from_millis(1)); // the thermometer settles
        let celsius = thermometer.get_temperature().to_celsius();
        thermometer.power_down();
        (celsius * 1000.0) as i32
    }

    async fn with_link(&mut self, work: impl AsyncFnOnce()) {
        let mut radio = match start_radio(self.wifi.reborrow()) {
            Ok(radio) => radio,
            Err(error) => {
                log::warn!("not forwarded: the radio does not start: {error:?}");
                self.failed_starts += 1;
                if self.failed_starts == MAX_FAILED_STARTS {
                    esp_hal::system::software_reset();
                }
                return;
            }
        };
        self.failed_starts = 0;
        select(work(), join(&mut radio)).await;
        let _ = with_timeout(Duration::from_secs(1), radio.disconnect_async()).await;
    }

    fn feed_watchdog(&mut self) {
        self.watchdog.feed();
    }
}

/// Switches the radio on. Dropping the controller switches it off.
fn start_radio(wifi: WIFI<'_>) -> Result<WifiController<'_>, WifiError> {
    let password = PASSWORD.try_into().expect("WIFI_PASSWORD is too long");
    let station = StationConfig::default()
        .with_ssid(SSID.try_into().expect("WIFI_SSID is too long"))
        .with_authentication(AuthenticationMethodConfig::Wpa2Personal(password));
    let config = ControllerConfig::default().with_initial_config(Config::Station(station));
    let mut radio = WifiController::new(wifi, config)?;
    radio.set_max_tx_power(4 * TX_POWER_DBM)?; // in steps of 0.25 dBm
    Ok(radio)
}

/// Tries to join the network until that succeeds. If the link breaks afterwards, the next forward joins again.
async fn join(radio: &mut WifiController<'_>) -> ! {
    while let Err(error) = radio.connect_async().await {
        log::warn!("cannot join {SSID}: {error:?}");
        Timer::after_secs(1).await;
    }
    pending().await
}

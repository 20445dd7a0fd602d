//! The sensor on an ESP32-C3. It reads the chip's own thermometer, and logs to the serial port.
#![no_std]
#![no_main]

use core::future::pending;
use core::ops::Range;
use core::pin::pin;
use embassy_executor::Spawner;
use embassy_futures::select::select;
use embassy_net::{Runner, StackResources};
use embassy_time::{Duration, Timer, with_timeout};
use esp_backtrace as _;
use esp_bootloader_esp_idf::partitions::{PARTITION_TABLE_MAX_LEN, read_partition_table};
use esp_hal::peripherals::{ADC1, RNG, WIFI};
use esp_hal::rng::{Trng, TrngSource};
use esp_hal::tsens::TemperatureSensor;
use esp_hal::{clock::CpuClock, ram, timer::timg::TimerGroup};
use esp_radio::wifi::sta::StationConfig;
use esp_radio::wifi::{AuthenticationMethodConfig, Config, ControllerConfig, Interface, WifiController};
use esp_storage::FlashStorage;
use kafka_view_client::adapters::BlockingFlash;
use sensor::{Board, Settings};
use static_cell::StaticCell;

esp_bootloader_esp_idf::esp_app_desc!();

const SETTINGS: Settings<'_> = sensor::settings_from_env!();
const SSID: &str = env!("WIFI_SSID", "set WIFI_SSID to the name of the Wi-Fi network");
const PASSWORD: &str = env!("WIFI_PASSWORD", "set WIFI_PASSWORD to the password of the Wi-Fi network");

#[esp_rtos::main]
async fn main(spawner: Spawner) -> ! {
    esp_println::logger::init_logger(log::LevelFilter::Info);
    let chip = esp_hal::init(esp_hal::Config::default().with_cpu_clock(CpuClock::max()));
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

    let thermometer = TemperatureSensor::new(chip.TSENS, Default::default()).expect("the default is valid");
    Timer::after_millis(1).await; // the thermometer settles
    let board = Esp32C3 { wifi: chip.WIFI, thermometer };
    // Without `pin!`, the compiler copies the future through 16 KB of stack.
    let Err(error) = pin!(sensor::run(board, stack, storage, seed, &SETTINGS)).await;
    panic!("the sensor gives up: {error}");
}

/// Polling a socket wakes the runner. If it shared the sensor's task, that task would wake itself, and never sleep.
#[embassy_executor::task]
async fn run_network(mut runner: Runner<'static, Interface>) {
    runner.run().await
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
    thermometer: TemperatureSensor<'static>,
}

impl Board for Esp32C3 {
    fn millicelsius(&mut self) -> i32 {
        (self.thermometer.get_temperature().to_celsius() * 1000.0) as i32
    }

    async fn with_link(&mut self, work: impl AsyncFnOnce()) {
        let password = PASSWORD.try_into().expect("WIFI_PASSWORD is too long");
        let station = StationConfig::default()
            .with_ssid(SSID.try_into().expect("WIFI_SSID is too long"))
            .with_authentication(AuthenticationMethodConfig::Wpa2Personal(password));
        let config = ControllerConfig::default().with_initial_config(Config::Station(station));
        // Dropping the controller switches the radio off.
        let mut radio = WifiController::new(self.wifi.reborrow(), config).expect("the radio does not start");
        select(work(), join(&mut radio)).await;
        let _ = with_timeout(Duration::from_secs(1), radio.disconnect_async()).await;
    }
}

/// Tries to join the network until that succeeds. If the link breaks afterwards, the next forward joins again.
async fn join(radio: &mut WifiController<'_>) -> ! {
    while let Err(error) = radio.connect_async().await {
        log::warn!("cannot join {SSID}: {error:?}");
        Timer::after_secs(1).await;
    }
    pending().await
}

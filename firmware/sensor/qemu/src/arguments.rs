//! The settings that the script `run` passes.

use core::ffi::CStr;

use embassy_time::Duration;
use emulator::console::argument;
use heapless::String;
use kafka_view_client::adapters::EmbassyClock;
use semihosting::{fs::File, io::Read};
use sensor::Settings;

/// The arguments that [`Settings`] borrow.
pub struct Arguments {
    bootstrap: String<200>,
    user: String<100>,
    password: String<100>,
    topic: String<64>,
    name: String<32>,
    sntp_server: String<100>,
    root_ca: [u8; 2048],
    root_ca_len: usize,
}

impl Arguments {
    #[inline(never)] // its buffers must not stay on the stack
    pub fn read() -> Self {
        let mut root_ca = [0; 2048];
        let mut file = with_path(5, "KAFKA_ROOT_CA: at most 255 bytes", |path| File::open(path).ok());
        let root_ca_len = file.as_mut().and_then(|file| file.read(&mut root_ca).ok());
        let Some(root_ca_len @ ..2048) = root_ca_len else {
            emulator::exit(Err("KAFKA_ROOT_CA must be a file of less than 2 KiB, with one certificate in DER"))
        };
        Arguments {
            bootstrap: argument(1, "KAFKA_BOOTSTRAP: at most 200 bytes"),
            user: argument(3, "KAFKA_USER: at most 100 bytes"),
            password: argument(4, "KAFKA_PASSWORD: at most 100 bytes"),
            topic: argument(7, "SENSOR_TOPIC: at most 64 bytes"),
            name: argument(8, "SENSOR_NAME: at most 32 bytes"),
            sntp_server: argument(14, "SENSOR_SNTP: at most 100 bytes"),
            root_ca,
            root_ca_len,
        }
    }

    pub fn root_ca(&self) -> &[u8] {
        &self.root_ca[..self.root_ca_len]
    }

    pub fn settings<'a>(&'a self, root_cas: &'a [&'a [u8]]) -> Settings<'a> {
        const MECHANISMS: &str = "KAFKA_MECHANISM must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512";
        let mechanism: String<16> = argument(2, MECHANISMS);
        let Some(sasl) = sensor::sasl(&mechanism, &self.user, &self.password) else { emulator::exit(Err(MECHANISMS)) };
        let wall_clock = match argument::<i64>(9, "SENSOR_DATE: seconds since 1970") {
            0 => None,
            ..0 => Some(EmbassyClock::new()),
            seconds => Some(EmbassyClock::with_date(seconds.saturating_mul(1000))),
        };
        let timeout = Duration::from_secs(argument::<u32>(12, "SENSOR_TIMEOUT: seconds").into());
        Settings {
            topic: &self.topic,
            name: &self.name,
            wall_clock,
            sntp_server: Some(self.sntp_server.as_str()).filter(|host| *host != "none"),
            interval: Duration::from_millis(argument::<u32>(10, "SENSOR_INTERVAL: milliseconds").into()),
            wakes_per_forward: argument(11, "SENSOR_WAKES: a number above 0"),
            join_timeout: timeout,
            flush_timeout: timeout,
            ..Settings::new(&self.bootstrap, sasl, root_cas)
        }
    }
}

/// Calls `open` with the path of the file that holds the flash.
pub fn with_flash_path<T>(open: impl FnOnce(&CStr) -> T) -> T {
    with_path(6, "SENSOR_FLASH: at most 255 bytes", open)
}

/// The number of forwards after which the program stops, or 0.
pub fn forwards() -> u32 {
    argument(13, "SENSOR_FORWARDS: a number")
}

fn with_path<T>(position: usize, usage: &str, open: impl FnOnce(&CStr) -> T) -> T {
    let path: String<255> = argument(position, usage);
    let mut terminated = [0; 256];
    terminated[..path.len()].copy_from_slice(path.as_bytes());
    open(CStr::from_bytes_until_nul(&terminated).expect("the last byte is a null"))
}

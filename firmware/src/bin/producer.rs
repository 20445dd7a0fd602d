//! Sends the readings of four sensors to a topic, in 64 KiB of RAM and without a heap. firmware/README.md explains it.
//!
//! Arguments: a broker's port on the computer that runs QEMU, the number of readings, the milliseconds between two of them,
//! and the time in seconds since 1970.
#![no_std]
#![no_main]

use core::time::Duration;
use emulator::console::argument;
use firmware::clock::{SysTickClock, uptime_ms};
use firmware::place;
use firmware::tcp::{self, Tcp};
use heapless::{String, format};
use kafka_view_client::adapters::EmbeddedNetwork;
use kafka_view_client::blocking::Producer;
use kafka_view_client::producer::{Compression, Memory, ProduceError, ProducerConfig, Record};

const USAGE: &str = "PORT READINGS MILLISECONDS (between two readings) SECONDS (since 1970)";

const TOPIC: &str = "readings";
const SENSORS: u32 = 4;

/// Two buffers for the socket, six batches, and room to compress one.
const MEMORY_LEN: usize = 2 * 512 + 7 * 2048;

#[cortex_m_rt::entry]
fn main() -> ! {
    let readings = Readings::from_arguments();
    let tcp = Tcp::start(place!([u8; 1024]), place!([u8; 1536]));
    emulator::exit(readings.send(tcp))
}

/// What to send, and where.
struct Readings {
    port: u16,
    count: u32,
    interval_ms: u32,
    start_unix_ms: i64,
}

impl Readings {
    fn from_arguments() -> Self {
        Readings {
            port: argument(1, USAGE),
            count: argument(2, USAGE),
            interval_ms: argument(3, USAGE),
            start_unix_ms: i64::from(argument::<u32>(4, USAGE)) * 1000,
        }
    }

    /// Sends each reading when it is due, and waits until all are stored. This works once.
    fn send(&self, tcp: Tcp) -> Result<(), ProduceError> {
        let bootstrap = tcp::bootstrap(self.port);
        let mut config = ProducerConfig::new(&bootstrap);
        config.client.client_id = "firmware";
        config.compression = Some(Compression::LZ4);
        config.linger_ms = 1000;
        config.delivery_timeout_ms = Some(300_000);

        let clock = SysTickClock { start_unix_ms: Some(self.start_unix_ms) };
        let mut network = EmbeddedNetwork::<_, _>::new(tcp, clock, emulator::entropy());
        let mut memory = Memory::<_>::new(place!([u8; MEMORY_LEN]));
        let mut producer = Producer::connect(&mut network, &config, &mut memory)?;

        for number in 0..self.count {
            let due = u64::from(number) * u64::from(self.interval_ms);
            producer.run_for(Duration::from_millis(due.saturating_sub(uptime_ms())))?;
            let (key, value) = measure(number);
            let timestamp = self.start_unix_ms.saturating_add_unsigned(due);
            producer.send_record(&Record::new(TOPIC, value.as_bytes()).key(key.as_bytes()).timestamp(timestamp))?;
        }
        producer.flush()
    }
}

/// The key and the value of a reading. A real device would measure here.
fn measure(number: u32) -> (String<16>, String<64>) {
    let sensor = number % SENSORS;
    let millikelvin = 293_000 + number.wrapping_mul(7919) % 3000;
    let value = format!(r#"{{"number":{number},"sensor":{sensor},"millikelvin":{millikelvin}}}"#);
    (format!("sensor-{sensor}").expect("it fits"), value.expect("it fits"))
}

//! Sends the readings of four sensors to a topic.

use crate::clock::{SysTickClock, uptime_ms};
use crate::console::argument;
use crate::{board, place, tcp};
use core::time::Duration;
use heapless::{String, format};
use kafka_view_client::adapters::{Connector, EmbeddedNetwork};
use kafka_view_client::blocking::Producer;
use kafka_view_client::producer::{Compression, Memory, ProduceError, ProducerConfig, Record};

pub const TOPIC: &str = "readings";
const SENSORS: u32 = 4;

/// Two buffers for the socket, six batches, and room to compress one.
pub const MEMORY_LEN: usize = 2 * 512 + 7 * 2048;

/// What to send, and where.
pub struct Readings {
    pub port: u16,
    pub count: u32,
    pub interval_ms: u32,
    pub start_unix_ms: i64,
}

impl Readings {
    /// Reads the first four arguments.
    pub fn from_arguments(usage: &str) -> Self {
        Readings {
            port: argument(1, usage),
            count: argument(2, usage),
            interval_ms: argument(3, usage),
            start_unix_ms: i64::from(argument::<u32>(4, usage)) * 1000,
        }
    }

    /// Sends each reading when it is due, and waits until all are stored. This works once.
    pub fn send(&self, connector: impl Connector, compression: Option<Compression>) -> Result<(), ProduceError> {
        let bootstrap = tcp::bootstrap(self.port);
        let mut config = ProducerConfig::new(&bootstrap);
        config.client.client_id = "firmware";
        config.compression = compression;
        config.linger_ms = 1000;
        config.delivery_timeout_ms = Some(300_000);

        let clock = SysTickClock { start_unix_ms: Some(self.start_unix_ms) };
        let mut network = EmbeddedNetwork::<_, _>::new(connector, clock, board::entropy());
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
pub fn measure(number: u32) -> (String<16>, String<64>) {
    let sensor = number % SENSORS;
    let millikelvin = 293_000 + number.wrapping_mul(7919) % 3000;
    let value = format!(r#"{{"number":{number},"sensor":{sensor},"millikelvin":{millikelvin}}}"#);
    (format!("sensor-{sensor}").expect("it fits"), value.expect("it fits"))
}

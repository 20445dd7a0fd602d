//! A producer on embassy-net. The client's tests run it on a stack in memory, because embassy does not support this board.
#![no_std]

use embassy_net::{Stack, tcp::TcpSocket};
use embassy_time::{Instant, Timer};
use kafka_view_client::Time;
use kafka_view_client::adapters::{Clock, Connector, EmbassyConnector, EmbeddedNetwork, Producer};
use kafka_view_client::producer::{Memory, ProduceError, ProducerConfig};

/// Sends one reading. `entropy` comes from the hardware generator, and the date from SNTP or an RTC.
pub async fn report(stack: Stack<'_>, brokers: &str, entropy: [u8; 32], boot_unix_ms: i64) -> Result<(), ProduceError> {
    let (mut received, mut sent) = ([0; 1024], [0; 1024]);
    let connector = EmbassyConnector::new(stack, [TcpSocket::new(stack, &mut received, &mut sent)]);
    let result = send(&connector, EmbassyClock { boot_unix_ms }, brokers, entropy).await;
    connector.close().await; // also after an error
    result
}

async fn send(tcp: impl Connector, clock: impl Clock, brokers: &str, entropy: [u8; 32]) -> Result<(), ProduceError> {
    let network = EmbeddedNetwork::<_, _>::new(tcp, clock, entropy).unbuffered();
    let mut config = ProducerConfig::new(brokers);
    config.client.request_buffer_len = 512;
    let mut memory = Memory::<_>::new([0; 4096]);
    let mut producer = Producer::new(network, &config, &mut memory)?;
    producer.send("readings", Some(b"sensor-1"), b"21.5").await?;
    producer.flush().await
}

/// The clock of embassy-time.
pub struct EmbassyClock {
    /// The date at which the uptime was 0, in milliseconds since 1970.
    pub boot_unix_ms: i64,
}

impl Clock for EmbassyClock {
    fn now(&mut self) -> Time {
        let uptime_ms = Instant::now().as_millis();
        Time::new(uptime_ms, self.boot_unix_ms.checked_add_unsigned(uptime_ms))
    }

    async fn sleep_until(&mut self, deadline: u64) {
        Timer::at(Instant::from_millis(deadline)).await;
    }
}

//! A producer on embassy-net. `check` compiles it; it is not run, because embassy does not support this board.
#![no_std]

use embassy_net::tcp::client::{TcpClient, TcpClientState};
use embassy_net::{Stack, dns::DnsSocket};
use embassy_time::{Instant, Timer};
use kafka_view_client::Time;
use kafka_view_client::adapters::{Clock, EmbeddedNetwork, NalConnector, Producer};
use kafka_view_client::producer::{Memory, ProduceError, ProducerConfig};

/// Sends one reading. `entropy` comes from the hardware generator, and the date from SNTP or an RTC.
pub async fn report(stack: Stack<'_>, entropy: [u8; 32], boot_unix_ms: i64) -> Result<(), ProduceError> {
    let buffers = TcpClientState::<1, 1024, 1024>::new();
    let tcp = TcpClient::new(stack, &buffers);
    let connector = NalConnector::new(&tcp, DnsSocket::new(stack));
    let network = EmbeddedNetwork::<_, _>::new(connector, EmbassyClock { boot_unix_ms }, entropy).unbuffered();

    let config = ProducerConfig::new("broker:9092");
    let mut memory = Memory::<_>::new([0; 4096]);
    let mut producer = Producer::new(network, &config, &mut memory)?;
    producer.send("readings", Some(b"sensor-1"), b"21.5").await?;
    producer.flush().await
}

struct EmbassyClock {
    boot_unix_ms: i64,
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

//! The sensor: it wakes, stores a reading, sometimes forwards, and sleeps.

use crate::board::{Board, sleep};
use crate::clock::ReadingClock;
use crate::forward::{forward, log_discarded};
use crate::{Failure, Settings, reading};
use core::convert::Infallible;
use embassy_net::{Stack, tcp::TcpSocket};
use embedded_storage::nor_flash::NorFlash;
use kafka_view_client::adapters::{BlockingFlash, EmbassyConnector, EmbeddedNetwork, Outbox};
use kafka_view_client::outbox::OutboxError;
use kafka_view_client::producer::{Memory, Record};
use kafka_view_tls::{BUFFER_LEN, TlsConnector};
use rand_chacha::{ChaCha20Rng, rand_core::RngCore, rand_core::SeedableRng};

/// Runs the sensor. The secrecy of TLS depends on `seed`, which must be truly random at each start.
pub async fn run<F: NorFlash>(
    mut board: impl Board,
    stack: Stack<'_>,
    flash: BlockingFlash<F>,
    seed: [u8; 32],
    settings: &Settings<'_>,
) -> Result<Infallible, Failure<F::Error>> {
    let mut generator = ChaCha20Rng::from_seed(seed);
    let mut entropy = [0; 32];
    generator.fill_bytes(&mut entropy);
    let mut received = [0; 4096];
    let mut sent = [0; 1024];
    let mut records = [0; BUFFER_LEN];
    let tcp = EmbassyConnector::new(stack, [TcpSocket::new(stack, &mut received, &mut sent)]);
    let random = |bytes: &mut [u8]| generator.fill_bytes(bytes);
    let tls = TlsConnector::new(&tcp, settings.tls_config(), settings.clock(), random, [&mut records])?;
    let network = EmbeddedNetwork::<_, _>::new(tls, settings.clock(), entropy);
    let config = settings.outbox_config();
    let mut memory = Memory::<_>::new([0; 4096]);
    let mut outbox = Outbox::open(flash, network, &config, &mut memory).await?.on_refusal(log_discarded);
    let mut clock = ReadingClock::new(stack, settings);

    loop {
        for wake in 0..settings.wakes_per_forward.get() {
            let value = reading::to_json(outbox.status().accepted, board.millicelsius(), clock.unix_ms());
            match outbox.try_send(&Record::new(settings.topic, value.as_bytes()).key(settings.name.as_bytes())).await {
                Ok(()) => outbox.sync().await.inspect(|()| log::info!("confirmed {} {value}", settings.name))?,
                Err(OutboxError::Full) => log::warn!("the flash is full, so a reading is skipped"),
                Err(error) => return Err(error.into()),
            }
            if wake == 0 {
                board.with_link(async || forward(&mut outbox, &mut clock, stack, settings).await).await;
            }
            sleep(&mut board, settings.interval).await;
        }
    }
}

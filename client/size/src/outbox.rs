//! An outbox on NOR flash, with the memory of the producer and its own buffer.

use crate::platform::{self, Device, Net, unknown};
use core::hint::black_box;
use kafka_view_client::adapters::{self, block_on};
use kafka_view_client::outbox::OutboxConfig;
use kafka_view_client::producer::Memory;

#[cfg(not(feature = "async-flash"))]
type Flash = adapters::BlockingFlash<Device>;
#[cfg(feature = "async-flash")]
type Flash = adapters::Flash<Device>;

type Outbox = adapters::Outbox<'static, Flash, Net>;

const BYTES: usize = CONFIG.memory_len(1, 6, 512);

static CONFIG: OutboxConfig<'_> = {
    let mut config = OutboxConfig::new("broker:9092");
    config.producer.client.sasl = platform::SASL;
    config
};

pub fn main() {
    if let Some(outbox) = create() {
        run(outbox);
    }
}

#[inline(never)]
fn create() -> Option<&'static mut Outbox> {
    let bytes = place!([u8; BYTES], [0; BYTES]);
    let memory = place!(Memory<'static, &mut [u8]>, Memory::new(bytes));
    let flash = Flash::new(Device, unknown());
    Some(place!(Outbox, Outbox::new(flash, platform::network(), black_box(&CONFIG), memory).map_err(black_box).ok()?))
}

#[inline(never)]
fn run(outbox: &mut Outbox) {
    block_on(async {
        while unknown() {
            black_box(&outbox.send(unknown(), unknown(), unknown()).await);
            black_box(&outbox.sync().await);
            black_box(&outbox.run_for(unknown()).await);
        }
        black_box(&outbox.flush().await);
    });
}

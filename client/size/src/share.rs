//! A share consumer with two sockets, one topic of four partitions, and a record buffer of 4 KiB.

use crate::platform::{self, Net, unknown};
use core::hint::black_box;
use kafka_view_client::adapters::{ShareConsumer, block_on};
use kafka_view_client::share::{AcknowledgeType, Memory, ShareConfig};

const BYTES: usize = CONFIG.memory_len(2, 4096);

static CONFIG: ShareConfig<'_> = {
    let mut config = ShareConfig::new("broker:9092", "group", &["topic"]);
    config.client.sasl = platform::SASL;
    config
};

pub fn main() {
    if let Some(consumer) = create() {
        run(consumer);
    }
}

#[inline(never)]
fn create() -> Option<&'static mut ShareConsumer<'static, Net>> {
    let bytes = place!([u8; BYTES], [0; BYTES]);
    let memory = place!(Memory<'static, &mut [u8]>, Memory::new(bytes));
    Some(place!(
        ShareConsumer<'static, Net>,
        ShareConsumer::new(platform::network(), black_box(&CONFIG), memory).map_err(black_box).ok()?
    ))
}

#[inline(never)]
fn run(consumer: &mut ShareConsumer<'static, Net>) {
    block_on(async {
        while unknown() {
            let receipt = black_box(&consumer.recv().await).as_ref().ok().map(|record| record.receipt);
            if let Some(receipt) = receipt.or_else(|| consumer.unreadable()) {
                black_box(&consumer.acknowledge(receipt, AcknowledgeType(unknown())).await);
            }
        }
        black_box(&consumer.close().await);
    });
}

//! A group consumer with one socket, one topic of four partitions, and a record buffer of 4 KiB.

use crate::platform::{self, Net, unknown};
use core::hint::black_box;
use kafka_view_client::adapters::{GroupConsumer, block_on};
use kafka_view_client::group::{GroupConfig, Memory};

const BYTES: usize = CONFIG.memory_len(1, 4096);

static CONFIG: GroupConfig<'_> = {
    let mut config = GroupConfig::new("broker:9092", "group", &["topic"]);
    config.consumer.client.sasl = platform::SASL;
    config
};

pub fn main() {
    if let Some(consumer) = create() {
        run(consumer);
    }
}

#[inline(never)]
fn create() -> Option<&'static mut GroupConsumer<'static, Net>> {
    let bytes = place!([u8; BYTES], [0; BYTES]);
    let memory = place!(Memory<'static, &mut [u8]>, Memory::new(bytes));
    Some(place!(
        GroupConsumer<'static, Net>,
        GroupConsumer::new(platform::network(), black_box(&CONFIG), memory).map_err(black_box).ok()?
    ))
}

#[inline(never)]
fn run(consumer: &mut GroupConsumer<'static, Net>) {
    block_on(async {
        while unknown() {
            if let &Err(error) = black_box(&consumer.recv().await) {
                consumer.skip(&error);
            }
        }
        black_box(&consumer.close().await);
    });
}

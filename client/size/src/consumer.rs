//! A partition consumer with one socket, one topic of four partitions, and a record buffer of 4 KiB.

use crate::platform::{self, Net, unknown};
use core::hint::black_box;
use kafka_view_client::adapters::{Consumer, block_on};
use kafka_view_client::consumer::{ConsumerConfig, Memory, Start};

const BYTES: usize = CONFIG.memory_len(1, 4096);

static CONFIG: ConsumerConfig<'_> = {
    let mut config = ConsumerConfig::new("broker:9092");
    config.client.sasl = platform::SASL;
    config.group = Some("group");
    config
};

pub fn main() {
    if let Some(consumer) = create() {
        run(consumer);
    }
}

#[inline(never)]
fn create() -> Option<&'static mut Consumer<'static, Net>> {
    let bytes = place!([u8; BYTES], [0; BYTES]);
    let memory = place!(Memory<'static, &mut [u8]>, Memory::new(bytes));
    Some(place!(
        Consumer<'static, Net>,
        Consumer::new(platform::network(), black_box(&CONFIG), memory).map_err(black_box).ok()?
    ))
}

#[inline(never)]
fn run(consumer: &mut Consumer<'static, Net>) {
    black_box(&consumer.assign(unknown(), unknown(), black_box(Start::Committed)));
    block_on(async {
        while unknown() {
            if let &Err(error) = black_box(&consumer.recv().await) {
                consumer.skip(&error);
            }
            black_box(&consumer.commit().await);
        }
    });
}

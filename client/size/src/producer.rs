//! A producer with one socket, one topic of four partitions, and six batches of 512 bytes.

use crate::platform::{self, Net, unknown};
use core::hint::black_box;
use kafka_view_client::adapters::{Producer, block_on};
use kafka_view_client::producer::{Compression, Memory, ProducerConfig};

const BYTES: usize = CONFIG.memory_len(1, 6, 512);

const COMPRESSION: Option<Compression> = match () {
    #[cfg(feature = "heap")]
    () if cfg!(feature = "gzip") => Some(Compression::GZIP),
    #[cfg(feature = "heap")]
    () if cfg!(feature = "zstd") => Some(Compression::ZSTD),
    () if cfg!(feature = "lz4") => Some(Compression::LZ4),
    () if cfg!(feature = "snappy") => Some(Compression::SNAPPY),
    () => None,
};

static CONFIG: ProducerConfig<'_> = {
    let mut config = ProducerConfig::new("broker:9092");
    config.client.sasl = platform::SASL;
    config.compression = COMPRESSION;
    config
};

pub fn main() {
    if let Some(producer) = create() {
        run(producer);
    }
}

#[inline(never)]
fn create() -> Option<&'static mut Producer<'static, Net>> {
    let bytes = place!([u8; BYTES], [0; BYTES]);
    let memory = place!(Memory<'static, &mut [u8]>, Memory::new(bytes));
    Some(place!(
        Producer<'static, Net>,
        Producer::new(platform::network(), black_box(&CONFIG), memory).map_err(black_box).ok()?
    ))
}

#[inline(never)]
fn run(producer: &mut Producer<'static, Net>) {
    block_on(async {
        while unknown() {
            black_box(&producer.send(unknown(), unknown(), unknown()).await);
            black_box(&producer.run_for(unknown()).await);
        }
        black_box(&producer.flush().await);
    });
}

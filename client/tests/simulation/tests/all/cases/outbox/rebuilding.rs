//! A start builds the batches of the open round again, however full they leave the memory.
#![cfg(not(kafka_view_small))]

use super::super::world;
use super::{Rig, send_unanswered};
use kafka_view_client::outbox::{Geometry, Medium, OutboxConfig};
use kafka_view_client::producer::Compression;
use test_support::cases::one_of;
use test_support::rng::Rng;

/// Leaves a round open that fills a memory on the heap, and returns how many records the next start counts.
fn counted_after_a_start(seed: u64, before: Option<Compression>, after: Option<Compression>) -> u64 {
    let mut rng = Rng::new(seed);
    let (partitions, len) = (10 + rng.below(15), 300 + rng.below(180));
    let mut rig = Rig::new(Geometry::new(Medium::Disk, 6, 65_536, 1));
    rig.world = world(partitions as i32);
    rig.config.producer.client.request_buffer_len = OutboxConfig::new("").producer.client.request_buffer_len;
    rig.config.producer.compression = before;
    rig.site.boot(&mut rig.world, &rig.config, None, |app| {
        for _ in 0..110_000 / len {
            let partition = if rng.one_in(6) { 0 } else { rng.below(partitions) };
            app.send(&app.record(partition, len)).unwrap();
        }
        app.sync().unwrap();
        send_unanswered(app);
    });
    rig.config.producer.compression = after;
    rig.site.boot(&mut rig.world, &rig.config, None, |app| app.drain());
    rig.site.check(&mut rig.world);
    rig.site.status.possible_duplicates
}

#[test]
fn the_same_settings_rebuild_a_compressed_round() {
    for seed in 0..30 / one_of(10_u64) {
        assert_eq!(counted_after_a_start(seed, Some(Compression::LZ4), Some(Compression::LZ4)), 0, "seed {seed}");
    }
}

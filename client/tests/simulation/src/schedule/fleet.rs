//! A schedule for several slow members of a share group, whose broker archives records.
//!
//! No response is lost here. A member that never learns of a delivery cannot hand it over.

use super::setting::{TOPICS, any_node, any_partition};
use crate::app::{App, Fleet};
use crate::choose::Choose;
use crate::incident::Incident;
use crate::model::{LOCK_MS, Profile};
use crate::world::{BOOTSTRAP, World};
use crate::writer::Writer;
use kafka_view::compression::Codec;
use kafka_view_client::share::ShareConfig;

pub fn run(world: &mut World) {
    let World { cluster, network, rng, .. } = world;
    (cluster.faults.percent, cluster.sasl_lifetime_ms) = (0, None);
    (network.cut_percent, network.max_chunk) = (0, usize::MAX);
    cluster.profile = rng.choose(&[Profile::Current, Profile::Current, Profile::EarlyShareGroups]);
    let (delivery_limit, allows_renewal) = (rng.choose(&[2, 3, 5]), !rng.one_in(6));
    for partition in &mut cluster.partitions {
        (partition.share.delivery_limit, partition.share.allows_renewal) = (delivery_limit, allows_renewal);
    }
    let topics: Vec<_> = TOPICS.into_iter().filter(|topic| cluster.find(*topic, 0).is_ok()).collect();
    let mut config = ShareConfig::new(BOOTSTRAP, "group", &topics);
    // With the manual's settings, quick jobs lead to whole batches.
    let is_default = rng.one_in(3);
    if !is_default {
        (config.max_records, config.max_wait_ms) = (rng.choose(&[16, 64]), rng.choose(&[500, 1500]));
        (config.client.request_buffer_len, config.window_len) = (512, 512);
    }
    config.client.max_idle_ms = rng.choose(&[6000, 180_000]);
    let (workers, buffer_len, is_steady) = (1 + rng.below(4), rng.choose(&[280, 4000]), rng.one_in(2));
    let job_ms = if is_steady {
        vec![LOCK_MS * rng.choose(&[0, 1, 7, 30, 45, 62, 85]) / 100]
    } else {
        Vec::from_iter((0..3).map(|_| rng.choose(&[0, 0, 5, 900, LOCK_MS / 2, LOCK_MS + 500])))
    };
    trace!("{:?}, delivery limit {delivery_limit}, jobs of {job_ms:?} ms", cluster.profile);
    let keeps_locks = is_steady && allows_renewal && cluster.profile == Profile::Current;

    let script = |fleet: &mut Fleet<'_, '_>| {
        let mut writer = Writer::new(Codec::None);
        if is_default && (!is_steady || job_ms == [0]) {
            // The workers learn a pace that the later jobs may not keep.
            let partition = any_partition(fleet.world);
            (0..workers).for_each(|_| writer.write(fleet.world, partition, 50));
            fleet.finish();
        }
        fleet.job_ms = job_ms;
        for _ in 0..1 + fleet.world.rng.below(4) {
            let world = &mut *fleet.world;
            let (partition, node, count) =
                (any_partition(world), any_node(world), 1 + world.rng.below(if is_default { 50 } else { 14 }) as i64);
            writer.write(world, partition, count);
            let ms = world.rng.duration(2 * LOCK_MS);
            fleet.run_for(ms);
            match fleet.world.rng.below(6) {
                _ if is_steady => {}
                0 => fleet.world.cause(Incident::EvictShareSessions),
                1 => fleet.world.cause(Incident::EvictMembers),
                2 => fleet.world.cause(Incident::MoveLeader { partition, node, lag_ms: 0 }),
                _ => {}
            }
        }
        fleet.finish();
        assert!(fleet.errors.is_empty(), "errors without a fault: {:?}", fleet.errors);
        if keeps_locks {
            let repeated = fleet.jobs.iter().filter(|job| job.2 > 1).count();
            assert!(repeated <= fleet.jobs.len() / 20, "{repeated} steady jobs missed their first delivery");
            assert_eq!(fleet.failures, 0, "acknowledgements of steady jobs failed");
        }
    };
    if is_default {
        Fleet::on_heap(world, &config, workers, 4 << 20, script);
    } else {
        Fleet::with(world, &config, workers, buffer_len, script);
    }
}

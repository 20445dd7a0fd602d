//! How much a share worker acquires, and when.

use super::{requests, world};
use client_simulation::app::Fleet;
use client_simulation::model::{Fault, FetchQuota, Profile, RIVAL, Topic};
use client_simulation::writer::Writer;
use client_simulation::{App, BOOTSTRAP, Incident, World};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::share::ShareConfig;

fn with_workers(count: usize, case: impl FnOnce(&mut Fleet<'_, '_>, &mut Writer)) {
    let mut world = world(1);
    world.network.max_chunk = usize::MAX;
    let config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    Fleet::on_heap(&mut world, &config, count, 4 << 20, |fleet| case(fleet, &mut Writer::new(Codec::None)));
}

fn fetch_count(world: &World) -> usize {
    requests(world, ApiKey::SHARE_FETCH).len()
}

/// Returns how long it takes until `count` more jobs have started.
fn run_jobs(fleet: &mut Fleet<'_, '_>, count: usize) -> u64 {
    let start = fleet.world.now();
    for done in fleet.jobs.len()..fleet.jobs.len() + count {
        fleet.run_until("a job starts", |fleet| fleet.jobs.len() > done);
    }
    fleet.world.now() - start
}

#[test]
fn aborted_records_take_few_fetches() {
    // On the slowest link, connecting takes so long that the second fetch is an idle poll.
    for (latency_ms, max_fetches) in [(2, 17), (400, 16), (600, 16), (3000, 17)] {
        with_workers(1, |fleet, writer| {
            fleet.world.network.latency_ms = latency_ms;
            writer.write(fleet.world, 0, 601);
            fleet.world.cluster.partitions[0].share.aborted = 0..600;
            run_jobs(fleet, 1);
            assert_eq!(fleet.jobs, [(0, 600, 1)]);
            let fetches = fetch_count(fleet.world);
            assert!(fetches <= max_fetches, "{fetches} fetches at {latency_ms} ms");
        });
    }
}

#[test]
fn aborted_records_take_few_fetches_after_a_large_record_on_a_slow_link() {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new("t", 10));
    world.network.max_chunk = usize::MAX;
    world.network.latency_ms = 600;
    let mut writer = Writer::new(Codec::None);
    writer.write_sized(&mut world, 0, 1, 7000);
    Fleet::on_heap(&mut world, &ShareConfig::new(BOOTSTRAP, "group", &["t"]), 1, 4 << 20, |fleet| {
        run_jobs(fleet, 1);
        writer.write_sized(fleet.world, 0, 601, 10);
        fleet.world.cluster.partitions[0].share.aborted = 1..601;
        run_jobs(fleet, 1);
        let fetches = fetch_count(fleet.world);
        assert!(fetches <= 20, "{fetches} fetches");
    });
}

#[test]
fn compacted_offsets_take_few_fetches_however_slow_the_jobs_are() {
    for job_ms in [0, 3000] {
        with_workers(1, |fleet, writer| {
            fleet.job_ms = vec![job_ms];
            (0..20).for_each(|_| writer.write_compacted(fleet.world, 0, 50));
            run_jobs(fleet, 20);
            let fetches = fetch_count(fleet.world);
            assert!(fetches <= 30, "{fetches} fetches for jobs of {job_ms} ms");
            assert!(fleet.jobs.iter().all(|job| job.2 == 1));
        });
    }
}

#[test]
fn an_idle_topic_lowers_the_limit() {
    for latency_ms in [2, 600] {
        with_workers(1, |fleet, writer| {
            fleet.world.network.latency_ms = latency_ms;
            fleet.job_ms = vec![5];
            writer.write_sized(fleet.world, 0, 300, 10);
            run_jobs(fleet, 300);
            fleet.run_for(60_000);
            writer.write(fleet.world, 0, 100);
            run_jobs(fleet, 1);
            assert_eq!(fleet.world.cluster.partitions[0].share.acquired.len(), 301);
        });
    }
}

#[test]
fn short_jobs_do_not_wait_for_a_round_trip_each() {
    with_workers(1, |fleet, writer| {
        fleet.world.network.latency_ms = 40;
        fleet.job_ms = vec![5];
        writer.write(fleet.world, 0, 600);
        let elapsed_ms = run_jobs(fleet, 600);
        assert!(elapsed_ms < 2 * 600 * 5, "{elapsed_ms} ms");
    });
}

#[test]
fn on_a_lan_each_job_waits_for_the_previous_acknowledgement_even_if_the_broker_is_slow() {
    with_workers(1, |fleet, writer| {
        fleet.world.network.latency_ms = 1;
        fleet.world.cluster.faults.script(ApiKey::SHARE_ACKNOWLEDGE, [Fault::Delay(30); 50]);
        fleet.job_ms = vec![5];
        writer.write(fleet.world, 0, 50);
        for done in 0..50 {
            run_jobs(fleet, 1);
            // The latest acknowledgement is still on its way.
            assert!(fleet.world.cluster.partitions[0].share.start() >= done - 1);
        }
    });
}

#[test]
fn a_quota_costs_no_job_its_last_deliveries() {
    for (workers, profile) in [(1, Profile::Current), (1, Profile::EarlyShareGroups), (5, Profile::Current)] {
        with_workers(workers, |fleet, writer| {
            fleet.world.cluster.profile = profile;
            fleet.world.cluster.fetch_quota = Some(FetchQuota::new(100_000));
            (0..120).for_each(|_| writer.write_sized(fleet.world, 0, 10, 10_000));
            let elapsed_ms = run_jobs(fleet, 1200);
            let deliveries = fleet.jobs.iter().map(|job| job.2).max().unwrap();
            // Members that share a quota also throttle each other. Kafka's default limit is five deliveries.
            let max_deliveries = if cfg!(kafka_view_small) && workers > 1 { 4 } else { 3 };
            assert!(
                (2..=max_deliveries).contains(&deliveries),
                "{workers} workers, {profile:?}: {deliveries} deliveries"
            );
            assert!(elapsed_ms < 2 * 120_000, "{workers} workers, {profile:?}: {elapsed_ms} ms");
        });
    }
}

#[test]
fn a_worker_warns_of_a_quota_and_recovers_when_it_is_lifted() {
    with_workers(1, |fleet, writer| {
        client_simulation::trace::enable();
        fleet.world.cluster.fetch_quota = Some(FetchQuota::new(20_000));
        (0..50).for_each(|_| writer.write_sized(fleet.world, 0, 2, 5000));
        run_jobs(fleet, 100);
        let warnings = client_simulation::trace::take_client_log(log::Level::Warn);
        assert!(warnings.iter().any(|line| line.contains("jobs are at risk")), "{warnings:?}");
        fleet.world.cluster.fetch_quota = None;
        (0..450).for_each(|_| writer.write_sized(fleet.world, 0, 2, 5000));
        // At the quota, these would take 225 s.
        let elapsed_ms = run_jobs(fleet, 900);
        assert!(elapsed_ms < 90_000, "{elapsed_ms} ms");
    });
}

#[test]
fn a_quota_costs_no_job_its_last_deliveries_if_batches_exceed_the_buffer() {
    let mut world = world(1);
    world.network.max_chunk = usize::MAX;
    world.cluster.fetch_quota = Some(FetchQuota::new(5000));
    world.cluster.partitions[0].share.delivery_limit = 3;
    let mut writer = Writer::new(Codec::None);
    (0..60).for_each(|_| writer.write_sized(&mut world, 0, 10, 500));
    let config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    Fleet::with(&mut world, &config, 1, 2000, |fleet| fleet.finish());
}

/// A gateway adds its throttle time to a response with records, and drops nothing.
#[test]
fn a_throttled_response_with_records_causes_no_long_pause() {
    with_workers(1, |fleet, writer| {
        writer.write(fleet.world, 0, 1);
        fleet.world.cluster.faults.script(ApiKey::SHARE_FETCH, [Fault::Throttle(1000)]);
        run_jobs(fleet, 1);
        fleet.run_for(3000);
        assert!(fleet.world.cluster.faults.is_script_finished());
        writer.write(fleet.world, 0, 1);
        let elapsed_ms = run_jobs(fleet, 1);
        assert!(elapsed_ms < 2000, "{elapsed_ms} ms");
    });
}

#[test]
fn a_worker_pauses_if_the_throttled_fetch_carried_acknowledgements() {
    with_workers(1, |fleet, writer| {
        writer.write(fleet.world, 0, 1);
        run_jobs(fleet, 1);
        writer.write(fleet.world, 0, 1);
        fleet.world.cluster.faults.script(ApiKey::SHARE_FETCH, [Fault::ThrottleAndDrop(1000)]);
        let earlier_fetches = fetch_count(fleet.world);
        fleet.run_for(10_000);
        assert!(requests(fleet.world, ApiKey::SHARE_ACKNOWLEDGE).is_empty());
        assert_eq!(fetch_count(fleet.world), earlier_fetches + 1);
        fleet.run_until("the dropped job comes back", |fleet| fleet.jobs.len() == 2);
        assert_eq!(fleet.jobs, [(0, 0, 1), (0, 1, 2)]);
    });
}

#[test]
fn a_brief_request_quota_does_not_slow_a_later_burst() {
    for (is_trickling, record_len) in [(false, 1000), (true, 1000), (false, 10_000), (true, 10_000)] {
        with_workers(1, |fleet, writer| {
            writer.write(fleet.world, 0, 1);
            run_jobs(fleet, 1);
            fleet.world.cluster.faults.script(ApiKey::SHARE_FETCH, [Fault::ThrottleAndDrop(1000)]);
            let earlier_fetches = fetch_count(fleet.world);
            fleet.run_for(10_000);
            assert_eq!(fetch_count(fleet.world), earlier_fetches + 1, "the worker should pause");
            for _ in 0..30 {
                if is_trickling {
                    writer.write_sized(fleet.world, 0, 1, 1000);
                }
                fleet.run_for(1000);
            }
            (0..20).for_each(|_| writer.write_sized(fleet.world, 0, 10, record_len));
            let elapsed_ms = run_jobs(fleet, 200);
            assert!(elapsed_ms < 2000, "{elapsed_ms} ms");
        });
    }
}

#[test]
fn a_moved_partition_does_not_wait_for_the_pause_of_its_former_leader() {
    let mut writer = Writer::new(Codec::None);
    let mut config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    config.idle_wait_ms = 0; // a throttled idle poll causes no pause
    Fleet::with(&mut world(1), &config, 1, 2000, |fleet| {
        writer.write(fleet.world, 0, 1);
        run_jobs(fleet, 1);
        fleet.world.cluster.faults.script(ApiKey::SHARE_FETCH, [Fault::ThrottleAndDrop(100); 4]);
        fleet.run_for(80_000);
        let earlier_fetches = fetch_count(fleet.world);
        writer.write(fleet.world, 0, 1);
        fleet.run_for(10_000);
        assert_eq!((fetch_count(fleet.world), fleet.jobs.len()), (earlier_fetches, 1), "the worker should pause");
        fleet.world.cause(Incident::MoveLeader { partition: 0, node: 1, lag_ms: 0 });
        let elapsed_ms = run_jobs(fleet, 1);
        assert!(elapsed_ms < 17_000, "{elapsed_ms} ms");
    });
}

#[test]
fn a_quota_that_admits_next_to_nothing_costs_no_job_its_last_deliveries() {
    with_workers(1, |fleet, writer| {
        fleet.world.cluster.fetch_quota = Some(FetchQuota::new(2000));
        fleet.world.cluster.partitions[0].share.delivery_limit = 3;
        (0..300).for_each(|_| writer.write_sized(fleet.world, 0, 1, 1000));
        fleet.finish();
    });
}

/// Has one worker drain 1,800 small jobs under a steady quota. Returns the delivery count of each job, and the elapsed time.
fn drain_under_quota(bytes_per_second: u64, partitions: usize, batch_records: usize, lock_ms: u64) -> (Vec<i16>, u64) {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new("t", partitions as i32));
    world.network.max_chunk = usize::MAX;
    world.cluster.fetch_quota = Some(FetchQuota::new(bytes_per_second));
    world.cluster.partitions.iter_mut().for_each(|partition| partition.share.lock_ms = lock_ms);
    let mut writer = Writer::new(Codec::None);
    for batch in 0..1800 / batch_records {
        writer.write_sized(&mut world, batch % partitions, batch_records, 100);
    }
    let mut result = (Vec::new(), 0);
    Fleet::on_heap(&mut world, &ShareConfig::new(BOOTSTRAP, "group", &["t"]), 1, 4 << 20, |fleet| {
        fleet.job_ms = vec![2];
        let elapsed_ms = run_jobs(fleet, 1800);
        result = (fleet.jobs.iter().map(|job| job.2).collect(), elapsed_ms);
    });
    result
}

#[test]
fn a_worker_learns_a_steady_quota_however_low_it_is() {
    for bytes_per_second in [1000, 1500, 2000, 3000, 5000, 20_000] {
        for (partitions, batch_records, lock_ms) in [(1, 20, 30_000), (6, 20, 30_000), (6, 5, 30_000), (6, 20, 15_000)]
        {
            let case =
                format!("{bytes_per_second} B/s, {partitions} partitions, {batch_records} records, {lock_ms} ms");
            let (deliveries, elapsed_ms) = drain_under_quota(bytes_per_second, partitions, batch_records, lock_ms);
            let highest = deliveries.iter().max().unwrap();
            assert!(*highest <= 3, "{case}: {highest} deliveries");
            let lost: i16 = deliveries.iter().map(|count| count - 1).sum();
            assert!(lost <= 400, "{case}: {lost} lost deliveries");
            // The log has a little more than 200 kB.
            let ideal_ms = 200_000 * 1000 / bytes_per_second;
            assert!(elapsed_ms < 3 * ideal_ms + lock_ms, "{case}: {elapsed_ms} ms");
        }
    }
}

#[test]
fn a_throttle_that_drops_one_job_of_a_trickle_does_not_slow_a_later_burst() {
    for (record_len, lock_seconds) in [(300, 60), (1000, 30), (2500, 30)] {
        with_workers(1, |fleet, writer| {
            fleet.world.cluster.partitions[0].share.lock_ms = lock_seconds * 1000;
            for second in 0..lock_seconds + 55 {
                fleet.world.cluster.fetch_quota = (second == 20).then(|| FetchQuota::new(record_len / 11));
                writer.write_sized(fleet.world, 0, 1, record_len as usize);
                fleet.run_for(1000);
            }
            assert_eq!(fleet.jobs.iter().filter(|job| job.2 > 1).count(), 1);
            (0..20).for_each(|_| writer.write_sized(fleet.world, 0, 10, 1000));
            let elapsed_ms = run_jobs(fleet, 200);
            assert!(elapsed_ms < 2000, "records of {record_len} bytes: {elapsed_ms} ms");
        });
    }
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "only a host acquires whole batches")]
fn redeliveries_keep_a_worker_from_whole_batches_unless_it_is_paced() {
    for (fault, is_whole) in [(Fault::Throttle(100), true), (Fault::None, false)] {
        with_workers(1, |fleet, writer| {
            fleet.world.cluster.faults.script(ApiKey::SHARE_FETCH, [fault]);
            fleet.run_for(5000);
            writer.write_sized(fleet.world, 0, 100, 1000);
            let share = &mut fleet.world.cluster.partitions[0].share;
            (0..100).for_each(|offset| assert_eq!(share.acquire(RIVAL, offset, 0), Some(1)));
            share.release(RIVAL);
            run_jobs(fleet, 40);
            let acquired = fleet.world.cluster.partitions[0].share.acquired.len();
            assert_eq!(acquired == 100, is_whole, "{acquired} records");
        });
    }
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "only a host acquires whole batches")]
fn a_paced_worker_acquires_the_rest_of_a_large_batch_if_its_jobs_are_quick_enough() {
    for (fault, job_ms, is_whole) in
        [(Fault::Throttle(100), 5, true), (Fault::Throttle(100), 200, false), (Fault::None, 5, false)]
    {
        with_workers(1, |fleet, writer| {
            fleet.job_ms = vec![job_ms];
            fleet.world.cluster.faults.script(ApiKey::SHARE_FETCH, [fault]);
            fleet.run_for(5000);
            writer.write_sized(fleet.world, 0, 100, 1000);
            run_jobs(fleet, 2);
            let acquired = fleet.world.cluster.partitions[0].share.acquired.len();
            assert_eq!(acquired == 100, is_whole, "{acquired} records for jobs of {job_ms} ms");
        });
    }
}

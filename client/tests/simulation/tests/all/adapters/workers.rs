//! Share workers that close early, or whose jobs fail. The schedules of `workshop.rs` cover the receive loops at random.

use super::TOPIC;
use client_simulation::app::{DELIVERY_LIMIT, Form, Habit, Shift, Workshop};
use client_simulation::model::{LOCK_MS, Topic};
use client_simulation::writer::Writer;
use client_simulation::{Incident, World};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::adapters::{Blocking, Network};
use kafka_view_client::share::{AcknowledgeType, Memory, Receipt, ShareConfig};
use kafka_view_client::{Error, blocking};
use std::time::Duration;

const CONFIG: ShareConfig<'_> = ShareConfig::new("broker-0", "group", &[TOPIC]);
#[cfg(not(kafka_view_small))]
const TO_THE_END: Shift = Shift::Jobs(usize::MAX);

fn world(brokers: usize, partitions: i32) -> World {
    let mut world = World::new(0, brokers);
    world.cluster.create(Topic::new(TOPIC, partitions));
    world
}

fn request_count(workshop: &Workshop<'_>, api: ApiKey) -> usize {
    workshop.world.borrow().cluster.requests.iter().filter(|request| request.0 == api).count()
}

/// The references are the bytes that a worker downloads without any limit from the delivery counts, as in 0.2.0.
#[test]
#[cfg(not(kafka_view_small))]
fn a_long_lived_worker_downloads_no_more_than_without_the_limit() {
    for (form, job_ms, bad_job, reference) in [
        (Form::Blocking, 0, None, 384_958),
        (Form::Blocking, 0, Some(0), 522_443),
        (Form::Blocking, 0, Some(1700), 494_946),
        (Form::Async, 3, None, 632_431),
        (Form::Async, 3, Some(0), 742_419),
        (Form::HeapFree, 0, Some(40), 604_934),
    ] {
        let mut world = world(1, 2);
        let mut workshop = Workshop::new(&mut world);
        workshop.job_ms = job_ms;
        workshop.bad_jobs.extend(bad_job);
        workshop.add_jobs(12, 250);
        workshop.run_worker(form, &CONFIG, TO_THE_END);
        assert!(workshop.undone_jobs().is_empty());
        let downloaded = workshop.downloaded();
        assert!(downloaded <= reference + reference / 10, "{form:?}, bad job {bad_job:?}: {downloaded} bytes");
    }
}

#[test]
#[cfg(not(kafka_view_small))]
fn the_records_of_one_crashed_worker_take_few_fetches() {
    use client_simulation::model::RIVAL;
    let mut world = world(1, 1);
    let mut workshop = Workshop::new(&mut world);
    workshop.add_jobs(4, 500);
    let share = &mut workshop.world.get_mut().cluster.partitions[0].share;
    (0..2000).for_each(|offset| assert_eq!(share.acquire(RIVAL, offset, 0), Some(1)));
    share.release(RIVAL);
    workshop.run_worker(Form::Blocking, &CONFIG, TO_THE_END);
    assert!(workshop.undone_jobs().is_empty());
    let fetches = request_count(&workshop, ApiKey::SHARE_FETCH);
    assert!(fetches <= 14, "{fetches} fetches");
}

/// No other jobs outweigh the delivery counts of these bad ones before the burst starts.
#[test]
fn bad_jobs_in_an_idle_topic_do_not_limit_the_next_burst() {
    let download_after = |bad_jobs, rejects_last_failure| {
        let mut world = world(1, 1);
        let mut workshop = Workshop::new(&mut world);
        workshop.bad_jobs.extend(0..bad_jobs);
        workshop.rejects_last_failure = rejects_last_failure;
        let mut writer = Writer::new(Codec::None);
        let mut memory = Memory::on_heap(4 << 20);
        let mut worker = blocking::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
        for job_count in [3, 250] {
            writer.write_sized(&mut workshop.world.borrow_mut(), 0, job_count, 100);
            while let Some(job) = worker.recv_timeout(Duration::from_secs(3)).unwrap() {
                let (receipt, kind) = (job.receipt, workshop.run_job(&job));
                worker.acknowledge(receipt, kind).unwrap();
            }
        }
        assert!(workshop.is_finished());
        workshop.downloaded()
    };
    let reference = download_after(0, false);
    for (bad_jobs, rejects_last_failure) in [(1, false), (1, true), (2, false)] {
        let downloaded = download_after(bad_jobs, rejects_last_failure);
        assert!(downloaded <= reference + reference / 10, "{bad_jobs} bad jobs: {downloaded} bytes, not {reference}");
    }
}

#[test]
fn short_lived_workers_lose_no_job_however_they_acknowledge() {
    for habit in Habit::ALL {
        for form in Form::ALL {
            let mut world = world(1, 1);
            let mut workshop = Workshop::new(&mut world);
            workshop.habit = habit;
            workshop.add_jobs(4, 250);
            while !workshop.is_finished() {
                workshop.run_worker(form, &CONFIG, Shift::Jobs(50));
            }
            assert_eq!(workshop.undone_jobs().len(), 0, "{habit:?}, {form:?}");
        }
    }
}

/// A worker already has a connection to its bootstrap broker, and gets several jobs from there while it connects to the others.
#[test]
fn the_start_does_not_end_while_other_leaders_are_connecting() {
    for jobs in [3, 4, 6] {
        let mut world = world(3, 3);
        let mut workshop = Workshop::new(&mut world);
        workshop.add_jobs(60, 1);
        workshop.run_worker(Form::HeapFree, &CONFIG, Shift::Jobs(jobs));
        let partitions = &workshop.world.borrow().cluster.partitions;
        assert_eq!(partitions.iter().map(|it| it.share.acquired.len()).sum::<usize>(), jobs);
    }
}

#[test]
fn an_outage_of_the_cluster_does_not_hide_behind_the_slowdown() {
    let mut world = world(1, 1);
    let mut workshop = Workshop::new(&mut world);
    workshop.add_jobs(1, 100);
    let mut config = CONFIG;
    config.release_pause_ms = 600_000;
    let mut memory = Memory::on_heap(4 << 20);
    let mut worker = blocking::ShareConsumer::new(workshop.network(), &config, &mut memory).unwrap();
    while let Some(receipt) = worker.recv_timeout(Duration::from_secs(10)).unwrap().map(|job| job.receipt) {
        worker.release(receipt).unwrap();
    }
    for is_up in [true, false, true] {
        workshop.world.borrow_mut().cluster.nodes[0].is_up = is_up;
        assert!(worker.recv_timeout(Duration::from_secs(100)).unwrap().is_none());
        let error = worker.machine().last_error().unwrap();
        assert_eq!(error == Error::JobsReleased, is_up, "{error:?}");
    }
}

/// A fixed order of partitions would lose jobs only if the workers close at certain points, which depend on the sizes of their first fetches.
#[test]
fn short_lived_workers_do_not_all_prefetch_from_the_same_partition() {
    for jobs in 13..20 {
        let mut world = world(1, 6);
        let mut workshop = Workshop::new(&mut world);
        workshop.add_jobs(60, 10);
        while !workshop.is_finished() {
            workshop.run_worker(Form::HeapFree, &CONFIG, Shift::Jobs(jobs));
        }
        assert!(workshop.undone_jobs().is_empty(), "{jobs} jobs each: {:?}", workshop.undone_jobs());
    }
}

/// Leaves each job with one delivery.
fn skip_until_last_delivery(workshop: &mut Workshop<'_>, jobs: usize) {
    workshop.outage = 0..u64::MAX;
    workshop.skips_failures = true;
    let mut careless = CONFIG;
    careless.release_pause_ms = 0;
    for _ in 1..DELIVERY_LIMIT {
        workshop.run_worker(Form::HeapFree, &careless, Shift::Jobs(jobs));
    }
    workshop.outage = 0..0;
}

#[test]
fn a_worker_that_has_seen_a_last_delivery_asks_one_broker_at_a_time() {
    // A session's first fetch waits for no other, because its broker may be idle.
    for jobs in 10..16 {
        let mut world = world(3, 3);
        let mut workshop = Workshop::new(&mut world);
        workshop.add_jobs(3, 20);
        skip_until_last_delivery(&mut workshop, 60);
        workshop.run_worker(Form::HeapFree, &CONFIG, Shift::Jobs(jobs));
        assert_eq!(workshop.attempts.borrow().last().unwrap().delivery_count, DELIVERY_LIMIT);
        assert_eq!(workshop.last_deliveries_spent_knowingly(), [], "{jobs} jobs");
    }
}

#[test]
fn a_broker_that_has_run_out_of_records_does_not_hold_its_turn_for_a_long_poll() {
    let mut world = world(3, 3);
    let mut writer = Writer::new(Codec::None);
    for (partition, count) in [(0, 50), (1, 5), (2, 5)] {
        writer.write_sized(&mut world, partition, count, 100);
    }
    let mut workshop = Workshop::new(&mut world);
    skip_until_last_delivery(&mut workshop, 60);
    workshop.attempts.take();
    workshop.run_worker(Form::HeapFree, &CONFIG, Shift::Jobs(60));
    let attempts = workshop.attempts.borrow();
    let elapsed_ms = attempts[59].started_at - attempts[0].started_at;
    assert!(elapsed_ms < CONFIG.max_wait_ms.into(), "{elapsed_ms} ms");
}

#[test]
fn the_setting_changes_the_pause_or_turns_it_off() {
    for (release_pause_ms, attempts) in [(0, 500..501), (250, 80..130), (5000, 10..50)] {
        let mut world = world(1, 1);
        let mut workshop = Workshop::new(&mut world);
        workshop.outage = 0..u64::MAX;
        workshop.add_jobs(1, 100);
        let mut config = CONFIG;
        config.release_pause_ms = release_pause_ms;
        workshop.run_worker(Form::HeapFree, &config, Shift::Until(21_000));
        let count = workshop.attempts.borrow().len();
        assert!(attempts.contains(&count), "{count} attempts with a pause of {release_pause_ms} ms");
    }
}

#[test]
fn heartbeats_and_acknowledgements_go_on_during_a_long_pause() {
    let mut world = world(1, 1);
    let mut workshop = Workshop::new(&mut world);
    workshop.outage = 0..u64::MAX;
    workshop.add_jobs(1, 100);
    let mut config = CONFIG;
    config.release_pause_ms = 600_000;
    workshop.run_worker(Form::Blocking, &config, Shift::Until(120_000));
    assert!(request_count(&workshop, ApiKey::SHARE_GROUP_HEARTBEAT) >= 20);
    let cluster = &workshop.world.borrow().cluster;
    let share = &cluster.partitions[0].share;
    assert_eq!((cluster.group.joins, share.expired_locks), (1, 0));
    assert_eq!(share.acknowledged.len(), share.acquired.len());
}

/// Kafka hands out the redeliveries of the bad jobs before the good jobs, which arrive two seconds later.
#[test]
fn good_jobs_wait_only_behind_16_bad_ones_in_a_row() {
    for (mixed_jobs, run_len, expected_wait_ms) in
        [(1, 12, 0..1000), (1, 15, 0..1000), (401, 15, 0..1000), (1, 16, 10_000..80_000)]
    {
        let mut world = world(1, 1);
        let mut workshop = Workshop::new(&mut world);
        workshop.bad_jobs.extend((1..mixed_jobs).step_by(2));
        workshop.bad_jobs.extend(mixed_jobs..mixed_jobs + run_len);
        let mut writer = Writer::new(Codec::None);
        let mut memory = Memory::on_heap(4 << 20);
        let mut worker = blocking::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
        let mut written_at = 0;
        for (job_count, duration_ms) in [(mixed_jobs + run_len, 2000), (100, 90_000)] {
            writer.write_sized(&mut workshop.world.borrow_mut(), 0, job_count, 100);
            written_at = workshop.now();
            while workshop.now() < written_at + duration_ms {
                let Some(job) = worker.recv_timeout(Duration::from_millis(500)).unwrap() else { continue };
                let (receipt, kind) = (job.receipt, workshop.run_job(&job));
                worker.acknowledge(receipt, kind).unwrap();
            }
        }
        assert!(workshop.is_finished());
        let wait_ms = workshop.attempts.borrow().last().unwrap().started_at - written_at;
        assert!(expected_wait_ms.contains(&wait_ms), "good jobs wait for {wait_ms} ms behind {run_len} bad ones");
    }
}

#[test]
fn a_worker_that_skips_every_job_for_170_s_keeps_the_backlog() {
    for (release_pause_ms, expected_losses) in [(CONFIG.release_pause_ms, 0..=60), (0, 2000..=2000)] {
        let mut world = world(1, 1);
        world.cluster.partitions[0].share.lock_ms = 30_000;
        let mut workshop = Workshop::new(&mut world);
        workshop.outage = 0..170_000;
        workshop.skips_failures = true;
        workshop.add_jobs(4, 500);
        let mut config = CONFIG;
        config.release_pause_ms = release_pause_ms;
        workshop.run_worker(Form::Blocking, &config, Shift::Until(210_000));
        let lost = workshop.undone_jobs().len();
        assert!(expected_losses.contains(&lost), "{lost} jobs are lost with a pause of {release_pause_ms} ms");
        assert_eq!(workshop.slowdown_reports.get() > 0, release_pause_ms > 0);
    }
}

/// The skipped jobs come back together after each lock, and Kafka hands them out before the good jobs that arrive later.
#[test]
fn a_worker_that_skips_only_bad_jobs_keeps_its_pace() {
    let mut world = world(1, 1);
    let mut workshop = Workshop::new(&mut world);
    workshop.bad_jobs.extend((9..1000).step_by(10));
    let mut writer = Writer::new(Codec::None);
    let mut memory = Memory::on_heap(4 << 20);
    let mut worker = blocking::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
    for (job_count, duration_ms, expected_done) in [(1000, 5 * LOCK_MS / 2, 900), (100, 2000, 100)] {
        writer.write_sized(&mut workshop.world.borrow_mut(), 0, job_count, 100);
        let end = workshop.now() + duration_ms;
        let mut done = 0;
        while workshop.now() < end {
            let Some(job) = worker.recv_timeout(Duration::from_millis(500)).unwrap() else { continue };
            let receipt = job.receipt;
            if workshop.run_job(&job) == AcknowledgeType::ACCEPT {
                worker.accept(receipt).unwrap();
                done += 1;
            }
            assert_eq!(worker.machine().last_error(), None);
        }
        assert_eq!(done, expected_done);
    }
}

fn next_receipt(worker: &mut blocking::ShareConsumer<'_, impl Network + Blocking>) -> Receipt {
    worker.recv_timeout(Duration::from_secs(60)).unwrap().expect("no job has arrived").receipt
}

#[test]
fn the_slowdown_for_skipped_jobs_starts_after_one_lock_and_lasts_until_an_accept_or_a_reject() {
    for (kind, expected_error) in [
        (AcknowledgeType::ACCEPT, None),
        (AcknowledgeType::REJECT, None),
        (AcknowledgeType::RELEASE, Some(Error::JobsUnacknowledged)),
        (AcknowledgeType::RENEW, Some(Error::JobsUnacknowledged)),
    ] {
        let mut world = world(1, 1);
        let mut workshop = Workshop::new(&mut world);
        workshop.add_jobs(1, 100);
        let mut memory = Memory::on_heap(4 << 20);
        let mut worker = blocking::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
        for _ in 0..16 {
            next_receipt(&mut worker);
        }
        worker.run_for(Duration::from_millis(LOCK_MS - 500)).unwrap();
        next_receipt(&mut worker);
        assert_eq!(worker.machine().last_error(), None);
        worker.run_for(Duration::from_millis(600)).unwrap();
        let receipt = next_receipt(&mut worker);
        let message = worker.machine().last_error().expect("the worker does not say why it waits").to_string();
        assert!(message.contains("without an acknowledgement") && message.contains("renew"), "{message}");

        worker.acknowledge(receipt, kind).unwrap();
        next_receipt(&mut worker);
        assert_eq!(worker.machine().last_error(), expected_error, "after {kind:?}");
    }
}

/// How a careful worker spends several lock durations.
#[derive(Clone, Copy, Debug)]
enum Interlude {
    /// It renews the locks of its jobs, and still holds them afterward.
    RenewedJob,
    /// Its job blocks the thread, or its device sleeps. It then acknowledges one job.
    BlockingJob(AcknowledgeType),
    /// It holds its jobs through an outage, and then accepts one.
    Outage,
    /// It has accepted its jobs, and waits for the next one.
    Idle,
}

#[test]
fn a_careful_worker_keeps_its_pace_after_several_lock_durations() {
    let lock = Duration::from_millis(LOCK_MS);
    for interlude in [
        Interlude::RenewedJob,
        Interlude::BlockingJob(AcknowledgeType::ACCEPT),
        Interlude::BlockingJob(AcknowledgeType::RELEASE),
        Interlude::Outage,
        Interlude::Idle,
    ] {
        let mut world = world(1, 1);
        let workshop = Workshop::new(&mut world);
        let mut writer = Writer::new(Codec::None);
        writer.write_sized(&mut workshop.world.borrow_mut(), 0, 16, 100);
        let mut memory = Memory::on_heap(4 << 20);
        let mut worker = blocking::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
        // Fewer jobs could not start a slowdown.
        let receipts = [(); 16].map(|()| next_receipt(&mut worker));
        match interlude {
            Interlude::RenewedJob => {
                for _ in 0..6 {
                    worker.run_for(lock / 2).unwrap();
                    receipts.iter().for_each(|receipt| worker.renew(*receipt).unwrap());
                }
            }
            Interlude::BlockingJob(kind) => {
                workshop.world.borrow_mut().sleep(2 * LOCK_MS);
                worker.acknowledge(receipts[0], kind).unwrap();
            }
            Interlude::Outage => {
                workshop.world.borrow_mut().cause(Incident::Stop(0));
                assert!(worker.recv_timeout(3 * lock).unwrap().is_none());
                workshop.world.borrow_mut().cause(Incident::Start(0));
                worker.accept(receipts[0]).unwrap();
            }
            Interlude::Idle => {
                receipts.iter().for_each(|receipt| worker.accept(*receipt).unwrap());
                assert!(worker.recv_timeout(3 * lock).unwrap().is_none());
            }
        }
        // The worker collects these jobs, as for one database transaction, so no accept could end a slowdown.
        writer.write_sized(&mut workshop.world.borrow_mut(), 0, 50, 100);
        next_receipt(&mut worker);
        let started_at = workshop.now();
        for _ in 1..50 {
            next_receipt(&mut worker);
            assert_ne!(worker.machine().last_error(), Some(Error::JobsUnacknowledged), "{interlude:?}");
        }
        let elapsed_ms = workshop.now() - started_at;
        assert!(elapsed_ms < 1000, "{interlude:?}: {elapsed_ms} ms");
    }
}

#[cfg(not(kafka_view_small))]
mod serve {
    use super::*;
    use kafka_view_client::adapters;
    use std::future::ready;
    use tokio::task::yield_now;

    async fn serve_until(
        workshop: &Workshop<'_>,
        worker: &mut adapters::ShareConsumer<'_, impl Network>,
        limit: usize,
        is_over: impl Fn() -> bool,
    ) {
        let stop = async {
            while !is_over() {
                yield_now().await;
            }
        };
        worker.serve(limit, stop, |job| ready(workshop.run_job(&job))).await.unwrap();
    }

    #[tokio::test]
    async fn the_pace_depends_neither_on_the_concurrency_nor_on_the_calls() {
        for (brokers, limit) in [(1, 1), (1, 64), (3, 8)] {
            let mut world = world(brokers, 3);
            let mut workshop = Workshop::new(&mut world);
            workshop.outage = 0..60_000;
            workshop.add_jobs(6, 100);
            let mut memory = Memory::on_heap(4 << 20);
            let mut worker = adapters::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
            serve_until(&workshop, &mut worker, limit, || workshop.now() >= 10_000).await;
            let attempts = || workshop.attempts.borrow().len();
            let early_count = attempts();
            while workshop.now() < 55_000 {
                let count = attempts();
                serve_until(&workshop, &mut worker, limit, || attempts() > count).await;
                assert_eq!(worker.machine().last_error(), Some(Error::JobsReleased));
            }
            assert!((40..=46).contains(&(attempts() - early_count)), "{} attempts", attempts() - early_count);
            serve_until(&workshop, &mut worker, limit, || workshop.is_finished()).await;
            assert_eq!(worker.machine().last_error(), None);
            assert!(workshop.now() < 70_000 && workshop.undone_jobs().len() <= 15, "{:?}", workshop.undone_jobs());
        }
    }

    #[tokio::test]
    async fn gaps_neither_lift_the_pace_nor_stall_the_worker() {
        for (gaps, max_attempts) in [(1, 11), (7, 11), (3000, 11 + 63)] {
            let mut world = world(1, 1);
            let mut workshop = Workshop::new(&mut world);
            workshop.outage = 0..u64::MAX;
            workshop.add_jobs(1, 8);
            let mut memory = Memory::on_heap(4 << 20);
            let mut worker = adapters::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
            serve_until(&workshop, &mut worker, 64, || workshop.is_finished()).await;
            let mut writer = Writer::new(Codec::None);
            writer.write_compacted(&mut workshop.world.borrow_mut(), 0, gaps + 1);
            writer.write_sized(&mut workshop.world.borrow_mut(), 0, 200, 100);
            workshop.attempts.take();
            let earlier_fetches = request_count(&workshop, ApiKey::SHARE_FETCH);
            let end = workshop.now() + 10_000;
            serve_until(&workshop, &mut worker, 64, || workshop.now() >= end).await;
            let attempts = workshop.attempts.borrow().len();
            let fetches = request_count(&workshop, ApiKey::SHARE_FETCH) - earlier_fetches;
            assert!((8..=max_attempts).contains(&attempts), "{attempts} attempts after {gaps} gaps");
            assert!(fetches <= 120, "{fetches} fetches for {gaps} gaps");
        }
    }

    #[tokio::test]
    async fn a_new_worker_acquires_as_many_jobs_as_it_has_free_slots() {
        let mut world = world(1, 1);
        let mut workshop = Workshop::new(&mut world);
        workshop.add_jobs(1, 100);
        let mut memory = Memory::on_heap(4 << 20);
        let mut worker = adapters::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
        serve_until(&workshop, &mut worker, 8, || workshop.attempts.borrow().len() > 8).await;
        assert_eq!(workshop.world.borrow().cluster.partitions[0].share.acquired.len(), 2 * 8);
    }

    #[tokio::test]
    async fn workers_that_stop_early_lose_no_job() {
        let mut world = world(1, 3);
        let mut workshop = Workshop::new(&mut world);
        workshop.add_jobs(6, 200);
        while !workshop.is_finished() {
            let mut memory = Memory::on_heap(4 << 20);
            let mut worker = adapters::ShareConsumer::new(workshop.network(), &CONFIG, &mut memory).unwrap();
            let end = workshop.attempts.borrow().len() + 80;
            let is_over = || workshop.attempts.borrow().len() >= end || workshop.is_finished();
            serve_until(&workshop, &mut worker, 8, is_over).await;
            worker.close().await.unwrap();
        }
        assert!(workshop.undone_jobs().is_empty(), "{:?}", workshop.undone_jobs());
    }
}

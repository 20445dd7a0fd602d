//! The share consumer's `serve`.

use super::stage::Stage;
use super::{MIB, TOPIC};
use client_simulation::model::{Fault, Profile, SharePartition};
use client_simulation::trace;
use embassy_futures::join::{join, join_array};
use kafka_view::ApiKey;
use kafka_view_client::Error;
use kafka_view_client::adapters::ShareConsumer;
use kafka_view_client::share::{AcknowledgeType, Memory, ShareConfig};
use std::cell::RefMut;
use std::future::pending;

#[derive(Debug)]
struct StartedJob {
    offset: i64,
    delivery_count: i16,
    started_at: u64,
}

fn share_partition(stage: &Stage) -> RefMut<'_, SharePartition> {
    RefMut::map(stage.world.borrow_mut(), |world| &mut world.cluster.partitions[0].share)
}

/// Runs a worker with four jobs at a time, until the group has finished the offsets below `end`.
async fn work(stage: &Stage, end: i64, job_ms: impl Fn(i64) -> u64) -> Vec<StartedJob> {
    let config = ShareConfig::new("broker-0", "group", &[TOPIC]);
    let mut memory = Memory::on_heap(4 * MIB);
    let mut worker = ShareConsumer::new(stage.network(), &config, &mut memory).unwrap();
    let mut jobs = Vec::new();
    let serve = worker.serve(4, stage.until(|| share_partition(stage).start() == end), |job| {
        jobs.push(StartedJob { offset: job.offset, delivery_count: job.delivery_count, started_at: stage.now() });
        let timer = stage.timer(job_ms(job.offset));
        async {
            timer.await;
            AcknowledgeType::ACCEPT
        }
    });
    serve.await.unwrap();
    jobs
}

/// Has workers take 200 short jobs in bursts, and then 24 long jobs per worker. Returns the highest delivery count.
async fn divide_long_jobs<const WORKERS: usize>(burst: usize) -> i16 {
    let stage = Stage::new(1, 0);
    let long_jobs = 24 * WORKERS;
    let job_ms = |offset| if offset < 200 { 10 } else { 2000 };
    let workers = [(); WORKERS].map(|()| Box::pin(work(&stage, 200 + long_jobs as i64, job_ms)));
    let script = async {
        for _ in 0..200 / burst {
            stage.sleep(30).await;
            stage.write_batch(0, burst, 10);
        }
        stage.write_batch(0, long_jobs, 10);
        stage.until(|| share_partition(&stage).start() >= 200).await;
        stage.now()
    };
    let (jobs, start) = stage.run(join(join_array(workers), script)).await;
    let shares = jobs.each_ref().map(|jobs| jobs.iter().filter(|job| job.offset >= 200).count());
    let elapsed_ms = stage.now() - start;
    assert_eq!(shares.iter().sum::<usize>(), long_jobs);
    assert!(elapsed_ms <= 12_000 * 3 / 2, "{shares:?} in {elapsed_ms} ms");
    jobs.iter().flatten().map(|job| job.delivery_count).max().unwrap()
}

#[tokio::test]
async fn long_jobs_after_a_trickle_of_short_ones_are_divided_on_their_first_delivery() {
    assert_eq!(divide_long_jobs::<3>(1).await, 1);
    assert_eq!(divide_long_jobs::<20>(1).await, 1);
}

#[tokio::test]
async fn long_jobs_within_a_backlog_of_short_ones_are_passed_on_at_most_once() {
    assert!(divide_long_jobs::<3>(200).await <= 2);
}

#[tokio::test]
async fn a_job_does_not_wait_for_acknowledgements() {
    let stage = Stage::new(1, 400);
    stage.world.borrow_mut().cluster.faults.script(ApiKey::SHARE_ACKNOWLEDGE, [Fault::Delay(250); 400]);
    let jobs = stage.run(work(&stage, 400, |_| 20)).await;
    let pauses = jobs.windows(2).filter(|pair| pair[1].started_at - pair[0].started_at > 100).count();
    assert!(pauses < 10, "{pauses} pauses");
}

#[tokio::test]
async fn jobs_of_any_length_run_on_their_first_delivery() {
    for job_ms in [10, 900, 7000, 40_000] {
        let stage = Stage::new(1, 20);
        let jobs = stage.run(work(&stage, 20, |_| job_ms)).await;
        assert!(jobs.iter().all(|job| job.delivery_count == 1), "{jobs:?}");
    }
}

#[tokio::test]
async fn a_job_that_outlasts_several_locks_does_not_slow_down_the_next_ones() {
    let stage = Stage::new(1, 1);
    let script = async {
        stage.sleep(40_000).await;
        stage.write_batch(0, 3, 10);
    };
    let (jobs, ()) = stage.run(join(work(&stage, 4, |_| 60_000), script)).await;
    assert!(jobs.len() == 4 && jobs.iter().all(|job| job.started_at < 41_000), "{jobs:?}");
}

#[tokio::test]
async fn without_renewals_no_job_starts_on_a_lock_that_is_too_short() {
    let stage = Stage::new(1, 16);
    stage.world.borrow_mut().cluster.profile = Profile::EarlyShareGroups;
    let jobs = stage.run(work(&stage, 16, |_| 4000)).await;
    assert_eq!(jobs.len(), 16);
    assert_eq!(share_partition(&stage).expired_locks, 0);
}

#[tokio::test]
async fn renewals_follow_a_lock_that_is_shortened_during_a_job() {
    let stage = Stage::new(1, 4);
    let script = async {
        stage.sleep(3000).await;
        share_partition(&stage).lock_ms = 2000;
    };
    stage.run(join(work(&stage, 4, |_| 20_000), script)).await;
    assert_eq!(share_partition(&stage).expired_locks, 0);
}

#[tokio::test]
async fn disabled_renewals_cause_one_warning_that_names_the_setting() {
    trace::enable();
    let stage = Stage::new(1, 20);
    share_partition(&stage).allows_renewal = false;
    stage.run(work(&stage, 20, |_| 2000)).await;
    let warnings = trace::take_client_log(log::Level::Warn);
    assert!(matches!(&warnings[..], [only] if only.contains("share.renew.acknowledge.enable")), "{warnings:?}");
}

#[tokio::test]
async fn a_panic_releases_its_record_and_ends_serve_after_the_running_jobs() {
    let stage = Stage::new(1, 100);
    let config = ShareConfig::new("broker-0", "group", &[TOPIC]);
    let mut memory = Memory::on_heap(4 * MIB);
    let mut worker = ShareConsumer::new(stage.network(), &config, &mut memory).unwrap();
    let serve = worker.serve(4, pending::<()>(), |job| {
        let offset = job.offset;
        let timer = stage.timer(if offset == 1 { 1000 } else { 20_000 });
        async move {
            timer.await;
            assert_ne!(offset, 1, "this job panics on purpose");
            AcknowledgeType::ACCEPT
        }
    });
    assert_eq!(stage.run(serve).await, Err(Error::JobPanicked.into()));
    stage.run(worker.flush()).await.unwrap();

    let partition = share_partition(&stage);
    let is_verdict = |(offset, kind): &&(i64, AcknowledgeType)| *offset < 4 && *kind != AcknowledgeType::RENEW;
    let mut verdicts = Vec::from_iter(partition.acknowledged.iter().filter(is_verdict).copied());
    verdicts.sort_by_key(|(offset, _)| *offset);
    let [accept, release] = [AcknowledgeType::ACCEPT, AcknowledgeType::RELEASE];
    assert_eq!(verdicts, [(0, accept), (1, release), (2, accept), (3, accept)]);
    assert!(partition.acquired.iter().all(|(_, delivery_count)| *delivery_count == 1));
}

#[tokio::test]
async fn jobs_that_all_panic_cost_no_record_more_than_one_delivery() {
    let stage = Stage::new(1, 100);
    share_partition(&stage).delivery_limit = 5;
    let config = ShareConfig::new("broker-0", "group", &[TOPIC]);
    let mut memory = Memory::on_heap(4 * MIB);
    let mut worker = ShareConsumer::new(stage.network(), &config, &mut memory).unwrap();
    let serve = worker.serve(4, stage.sleep(10_000), |_| async { panic!("the database is down") });
    assert_eq!(stage.run(serve).await, Err(Error::JobPanicked.into()));
    stage.run(worker.close()).await.unwrap();

    let jobs = stage.run(work(&stage, 100, |_| 10)).await;
    assert_eq!(jobs.len(), 100);
    assert!(jobs.iter().all(|job| job.delivery_count <= 2), "{jobs:?}");
}

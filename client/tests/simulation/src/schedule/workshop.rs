//! Schedules for everyday share workers on a healthy cluster. A worker neither spends the last delivery of a job that it does not
//! run, nor burns through a backlog, and no good job waits long.

use super::setting::TOPICS;
use crate::app::{DELIVERY_LIMIT, Form, Habit, Shift, Workshop};
use crate::choose::Choose;
use crate::model::{LOCK_MS, Profile};
use crate::world::World;
use kafka_view_client::share::ShareConfig;
use test_support::rng::Rng;

/// The default of `release_pause_ms`.
const PAUSE_MS: u64 = 1000;
/// The releases in a row after which a worker slows down.
const RELEASES_IN_A_ROW: usize = 16;
/// The time for joining, for the last long poll, and for closing.
const SHIFT_OVERHEAD_MS: u64 = 4000;

struct Plan<'a> {
    form: Form,
    config: ShareConfig<'a>,
    /// How many records a broker hands out if it is asked for one.
    min_acquired: usize,
    job_count: usize,
    /// The time for one job, if it needs a fetch of its own.
    job_and_fetch_ms: u64,
    rng: Rng,
}

pub fn run(world: &mut World) {
    let World { cluster, network, rng, .. } = world;
    cluster.faults.percent = 0;
    cluster.failing_node = None;
    cluster.sasl_lifetime_ms = None;
    network.cut_percent = 0;
    network.max_chunk = usize::MAX;
    network.latency_ms = network.latency_ms.min(5);
    let run_scenario = rng.choose(&[close_early, close_early, fail_for_a_while, skip_for_a_while, meet_bad_jobs]);
    let jobs_per_batch = rng.choose(&[1, 4, 25, 100]);
    let has_whole_batches = jobs_per_batch <= 4 && rng.one_in(2);
    cluster.profile = if has_whole_batches { Profile::EarlyShareGroups } else { Profile::Current };
    let topics: Vec<_> = TOPICS.into_iter().filter(|topic| cluster.find(*topic, 0).is_ok()).collect();
    let job_ms = rng.choose(&[0, 0, 3]);
    let plan = Plan {
        form: rng.choose(&Form::ALL),
        config: ShareConfig::new("broker-0", "group", &topics),
        min_acquired: if has_whole_batches { jobs_per_batch } else { 1 },
        job_count: 600,
        job_and_fetch_ms: job_ms + 4 * network.latency_ms,
        rng: Rng::new(rng.below(1 << 30) as u64),
    };
    trace!(
        "{:?}, {} partitions, batches of {jobs_per_batch}, jobs of {job_ms} ms",
        cluster.profile,
        cluster.partitions.len()
    );
    let mut workshop = Workshop::new(world);
    workshop.job_ms = job_ms;
    workshop.add_jobs(plan.job_count / jobs_per_batch, jobs_per_batch);
    run_scenario(&mut workshop, plan);
}

/// Workers do a few jobs each, as under cron.
///
/// No job may be lost, unless a worker has acquired its last delivery *blind*: before it ran any job of that partition, or any
/// with a high delivery count. A ShareFetch shows a count only by acquiring the record, and the broker chooses the partition.
/// To rule that loss out, a new worker would have to download a batch from each partition before it prefetches.
fn close_early(workshop: &mut Workshop<'_>, mut plan: Plan<'_>) {
    let jobs = 20 + plan.rng.below(60);
    workshop.habit = plan.rng.choose(&Habit::ALL);
    event!("short-lived workers", "{jobs} jobs each, {:?}", workshop.habit);
    while !workshop.is_finished() {
        let started_at = workshop.now();
        workshop.run_worker(plan.form, &plan.config, Shift::Jobs(jobs));
        let spent = workshop.last_deliveries_spent_knowingly();
        assert!(spent.is_empty(), "closing has spent the last delivery of jobs that never ran: {spent:?}");
        let elapsed_ms = workshop.now() - started_at;
        let limit_ms = SHIFT_OVERHEAD_MS + jobs as u64 * plan.job_and_fetch_ms;
        assert!(elapsed_ms <= limit_ms, "good jobs wait: {jobs} of them took {elapsed_ms} ms");
    }
    // The first fetch asks for one record. So a worker that gets just one, from the only partition, never prefetches blind.
    let can_prefetch_blind = plan.min_acquired > 1 || workshop.world.borrow().cluster.partitions.len() > 1;
    let lost = workshop.undone_jobs().len();
    assert!(lost == 0 || can_prefetch_blind, "closing has spent the last delivery of {lost} jobs that never ran");
}

/// All jobs fail for a while, as when a database is down.
fn fail_for_a_while(workshop: &mut Workshop<'_>, mut plan: Plan<'_>) {
    let outage_ms = 15_000 + plan.rng.below(45_000) as u64;
    let mut start = 0;
    match plan.rng.below(3) {
        // An earlier worker leaves redeliveries behind.
        0 => workshop.run_worker(plan.form, &plan.config, Shift::Jobs(40)),
        // The outage starts in the middle of the work.
        1 => {
            workshop.job_ms = 3;
            start = 300 + plan.rng.below(1000) as u64;
        }
        _ => {}
    }
    let end = workshop.now() + start + outage_ms;
    workshop.outage = end - outage_ms..end;
    event!("all jobs fail", "{:?}", workshop.outage);
    let brokers = workshop.world.borrow().cluster.nodes.len();
    let recovery_ms = brokers as u64 * PAUSE_MS + plan.job_count as u64 * plan.job_and_fetch_ms;
    workshop.run_worker(plan.form, &plan.config, Shift::Until(end + recovery_ms + SHIFT_OVERHEAD_MS));
    assert!(workshop.is_finished(), "good jobs wait after the outage");

    let lost = workshop.undone_jobs().len();
    let fetches = (outage_ms / PAUSE_MS) as usize + brokers;
    let max_lost = (RELEASES_IN_A_ROW + fetches.div_ceil(DELIVERY_LIMIT as usize)) * plan.min_acquired;
    assert!(lost <= max_lost, "the worker burns through the backlog: {lost} jobs are lost in {outage_ms} ms");
    check_slowdown(workshop, &plan);
}

/// All jobs fail for longer than their deliveries last, and the worker skips them without an acknowledgement.
fn skip_for_a_while(workshop: &mut Workshop<'_>, mut plan: Plan<'_>) {
    let start = plan.rng.choose(&[0, 1000]);
    if start > 0 {
        workshop.job_ms = 3;
    }
    let outage_ms = (DELIVERY_LIMIT as u64 + 1) * LOCK_MS + plan.rng.below(45_000) as u64;
    workshop.outage = start..start + outage_ms;
    workshop.skips_failures = true;
    event!("all jobs are skipped", "{:?}", workshop.outage);
    let recovery_ms = LOCK_MS + plan.job_count as u64 * plan.job_and_fetch_ms;
    workshop.run_worker(plan.form, &plan.config, Shift::Until(workshop.outage.end + recovery_ms + SHIFT_OVERHEAD_MS));
    assert!(workshop.is_finished(), "good jobs wait after the skipped ones");

    // The first locks expire just before the worker slows down, so a job can have two deliveries at full speed.
    let slow_deliveries = DELIVERY_LIMIT as usize - 2;
    let lost = workshop.undone_jobs().len();
    let max_lost = (outage_ms / PAUSE_MS) as usize / slow_deliveries * plan.min_acquired;
    assert!(lost <= max_lost, "the worker skips through the backlog: {lost} jobs are lost in {outage_ms} ms");
    check_slowdown(workshop, &plan);
}

/// Checks the pace in the last ten pauses during which all jobs failed.
///
/// The brokers with a backlog take turns. An idle broker is polled beside them, so it adds a fetch when it has records again.
fn check_slowdown(workshop: &Workshop<'_>, plan: &Plan<'_>) {
    let end = workshop.outage.end;
    let attempts = workshop.attempts.borrow();
    let ten_pauses = end - 10 * PAUSE_MS..end;
    let late_count = attempts.iter().filter(|attempt| ten_pauses.contains(&attempt.started_at)).count();
    let cluster = &workshop.world.borrow().cluster;
    let added_fetches = cluster.idle_session_acquisitions.iter().filter(|time| ten_pauses.contains(time)).count();
    let max_count = (10 + added_fetches) * plan.min_acquired;
    assert!(late_count <= max_count, "the worker burns {late_count} deliveries in ten pauses");
    assert!(late_count >= 9, "good jobs would wait: only {late_count} deliveries in ten pauses");
    assert!(workshop.slowdown_reports.get() > 0, "the worker does not say why it waits");
}

/// Some jobs always fail: every twentieth, or a run at the start.
fn meet_bad_jobs(workshop: &mut Workshop<'_>, mut plan: Plan<'_>) {
    let run_len = plan.rng.choose(&[0, 10]);
    workshop.bad_jobs = if run_len > 0 { (0..run_len).collect() } else { (19..plan.job_count).step_by(20).collect() };
    event!("bad jobs", "{:?}", workshop.bad_jobs);
    let pauses_ms = run_len as u64 * DELIVERY_LIMIT as u64 * PAUSE_MS;
    let limit_ms = SHIFT_OVERHEAD_MS + pauses_ms + plan.job_count as u64 * plan.job_and_fetch_ms;
    workshop.run_worker(plan.form, &plan.config, Shift::Until(limit_ms));
    let undone = workshop.undone_jobs();
    assert!(undone.is_empty(), "good jobs wait behind bad ones: {} are not done after {limit_ms} ms", undone.len());
    assert!(run_len > 0 || workshop.slowdown_reports.get() == 0, "good jobs wait for scattered bad ones");
}

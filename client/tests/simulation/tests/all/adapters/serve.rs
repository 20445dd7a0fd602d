//! The group consumer's `serve`.

#[cfg(not(kafka_view_small))]
mod share;
#[cfg(not(kafka_view_small))]
mod silence;
mod stage;

use super::TOPIC;
use client_simulation::Incident;
use kafka_view_client::group::{ConsumeError, Marker, Memory, ServeError, Start};
use kafka_view_client::{Error, Invalid};
use stage::{JobState, Member, Stage, Work};
use std::future::pending;
use std::time::Duration;

const MINUTE_MS: u64 = 60_000;
const MIB: usize = 1 << 20;

/// Declares a member with the manual's memory, after changing its settings.
macro_rules! member {
    ($member:ident, $stage:expr $(, $($field:ident).+ = $value:expr)*) => {
        #[allow(unused_mut, reason = "not every member changes a setting")]
        let mut config = Stage::config();
        $(config.$($field).+ = $value;)*
        let mut memory = Memory::on_heap(4 * MIB);
        let mut $member = Member::new($stage.network(), &config, &mut memory).unwrap();
    };
}

/// Jobs of 100 ms, except for one that takes `slow_ms`.
fn one_slow_job(slow: (i32, i64), slow_ms: u64) -> impl Fn(i32, i64) -> Work {
    move |partition, offset| Work::Take(if (partition, offset) == slow { slow_ms } else { 100 })
}

#[tokio::test]
async fn jobs_run_concurrently_up_to_the_limit_and_in_order_within_a_partition() {
    for (limit, expected) in [(1, 1), (4, 4), (100, 6)] {
        let stage = Stage::new(6, 20);
        member!(member, stage);
        let mut most_running = 0;
        let script = stage.until(|| {
            most_running = most_running.max(stage.running().len());
            (0..6).all(|partition| stage.done(partition) == 20)
        });
        let work = |partition, offset| Work::Take(30 + (partition as u64 * 70 + offset as u64 * 30) % 200);
        stage.serve(&mut member, limit, work, script).await.unwrap();
        assert_eq!(most_running, expected);
        (0..6).for_each(|partition| stage.assert_done_once(partition, 20));
    }
}

#[tokio::test]
async fn partitions_take_turns_even_if_slow_ones_could_fill_all_places() {
    let stage = Stage::new(3, 0);
    stage.write(0, 1000);
    stage.write(1, 1000);
    member!(member, stage);
    let script = async {
        stage.sleep(10_000).await;
        stage.write(2, 3);
        stage.sleep(10_000).await;
    };
    stage.serve(&mut member, 2, |_, _| Work::Take(1000), script).await.unwrap();
    stage.assert_done_once(2, 3);
}

#[tokio::test]
async fn a_long_job_keeps_the_session_and_holds_back_only_its_own_partition() {
    for auto_commit_ms in [Some(1000), None] {
        let stage = Stage::new(2, 10);
        member!(member, stage, auto_commit_ms = auto_commit_ms);
        let script = async {
            stage.sleep(2 * MINUTE_MS).await;
            stage.write(1, 5);
            stage.sleep(10_000).await;
            assert_eq!((stage.running(), stage.committed(0), stage.committed(1)), (vec![(0, 3)], 3, 15));
            stage.until(|| stage.done(0) == 10).await;
        };
        stage.serve(&mut member, 8, one_slow_job((0, 3), 3 * MINUTE_MS), script).await.unwrap();
        stage.assert_done_once(0, 10);
        assert_eq!(stage.join_count(), 1);

        // The consumer's own setting applies again.
        stage.write(0, 2);
        for _ in 0..2 {
            stage.run(member.recv()).await.unwrap();
        }
        stage.run(member.close()).await.unwrap();
        assert_eq!(stage.committed(0), if auto_commit_ms.is_some() { 11 } else { 10 });
    }
}

#[tokio::test]
async fn one_socket_and_a_small_buffer_are_enough() {
    let stage = Stage::new(3, 60);
    let config = Stage::config();
    let mut memory = Memory::<_, 1>::new(vec![0; config.memory_len(1, 2000)]);
    let mut member = Member::new(stage.network(), &config, &mut memory).unwrap();
    let script = stage.until(|| (0..3).all(|partition| stage.done(partition) == 60));
    stage.serve(&mut member, 8, one_slow_job((1, 7), 2 * MINUTE_MS), script).await.unwrap();
    (0..3).for_each(|partition| stage.assert_done_once(partition, 60));
    assert_eq!(stage.join_count(), 1);
}

#[tokio::test]
async fn a_slow_partition_is_not_fetched_beyond_its_share_and_nothing_is_fetched_twice() {
    // The only partition with a backlog gets all 16 MiB.
    let stage = Stage::new(16, 0);
    member!(member, stage, consumer.max_partition_bytes = Some(1)); // one batch per response
    let fetched_len = || stage.world.borrow().cluster.fetches.record_bytes;
    let script = async {
        stage.sleep(3000).await;
        (0..64).for_each(|_| stage.write_sized(0, MIB / 2));
        stage.sleep(30_000).await;
        stage.write(3, 5); // it has the same leader
        stage.sleep(10_000).await;
        assert_eq!((stage.done(0), stage.done(3)), (0, 5));
        assert!((16 * MIB..17 * MIB).contains(&fetched_len()), "{} bytes", fetched_len());
        stage.until(|| stage.done(0) == 64).await;
    };
    stage.serve(&mut member, 8, one_slow_job((0, 0), MINUTE_MS), script).await.unwrap();
    stage.assert_done_once(0, 64);
    assert!(fetched_len() < 32 * MIB + MIB / 8, "{} bytes", fetched_len());
}

#[tokio::test]
async fn the_part_of_a_response_that_exceeds_the_memory_is_fetched_again_only_after_a_wait() {
    for (job_ms, expected_mib) in [(1000, 66..68), (10_000, 68..72)] {
        let stage = Stage::new(1, 0);
        (0..66).for_each(|_| stage.write_sized(0, MIB));
        member!(member, stage, consumer.max_partition_bytes = Some(100 << 20), consumer.max_bytes = 100 << 20);
        stage.serve(&mut member, 8, one_slow_job((0, 0), job_ms), stage.until(|| stage.done(0) == 66)).await.unwrap();
        stage.assert_done_once(0, 66);
        let fetched_mib = stage.world.borrow().cluster.fetches.record_bytes / MIB;
        assert!(expected_mib.contains(&fetched_mib), "{fetched_mib} MiB");
    }
}

#[tokio::test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
async fn a_backlog_in_many_partitions_is_fetched_about_once_with_the_default_limits() {
    let stage = Stage::new(48, 0);
    for partition in 0..48 {
        (0..16).for_each(|_| stage.write_batch(partition, 4, MIB / 32));
    }
    member!(member, stage);
    let is_done = || stage.jobs().len() == 48 * 64;
    stage.serve(&mut member, 8, |_, _| Work::Take(20), stage.until(is_done)).await.unwrap();
    (0..48).for_each(|partition| stage.assert_done_once(partition, 64));
    let fetched_len = stage.world.borrow().cluster.fetches.record_bytes;
    assert!(fetched_len < 96 * MIB * 5 / 4, "{} MiB", fetched_len / MIB);
}

#[tokio::test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
async fn batches_above_the_first_partition_limit_share_their_fetches() {
    let stage = Stage::new(600, 0);
    (0..600).for_each(|partition| stage.write_sized(partition, 20_000));
    member!(member, stage);
    stage.serve(&mut member, 100, |_, _| Work::Take(10), stage.until(|| stage.jobs().len() == 600)).await.unwrap();
    (0..600).for_each(|partition| stage.assert_done_once(partition, 1));
    let requests = &stage.world.borrow().cluster.requests;
    let fetches = requests.iter().filter(|request| request.0 == kafka_view::ApiKey::FETCH).count();
    assert!(fetches < 100, "{fetches} fetches");
}

#[tokio::test]
#[cfg_attr(kafka_view_small, ignore = "it needs the default sizes of a host")]
async fn many_partitions_with_large_records_do_not_exceed_the_memory() {
    let stage = Stage::new(120, 0);
    (0..120).for_each(|partition| stage.write_sized(partition, MIB));
    member!(member, stage, consumer.max_bytes = 4 << 20);
    let script = async {
        stage.sleep(30_000).await;
        let fetched_len = stage.world.borrow().cluster.fetches.record_bytes;
        assert!(fetched_len < 96 * MIB, "{} MiB", fetched_len / MIB);
        stage.until(|| stage.jobs().len() == 120).await;
    };
    let work = |_, _| Work::Take(if stage.now() < MINUTE_MS { MINUTE_MS } else { 100 });
    stage.serve(&mut member, 2, work, script).await.unwrap();
    (0..120).for_each(|partition| stage.assert_done_once(partition, 1));
}

#[tokio::test]
async fn a_revoked_partition_is_given_up_after_its_job_while_the_others_go_on() {
    for auto_commit_ms in [Some(600_000), None] {
        let stage = Stage::new(2, 10);
        member!(member, stage, auto_commit_ms = auto_commit_ms);
        let script = async {
            stage.until(|| stage.running().contains(&(0, 3))).await;
            stage.cause(Incident::Withhold(0));
            stage.sleep(30_000).await;
            stage.write(1, 5);
            stage.sleep(10_000).await;
            assert_eq!((stage.is_owned(0), stage.done(1)), (true, 15));
            stage.until(|| !stage.is_owned(0)).await;
            assert!(stage.now() < MINUTE_MS + 2000);
            stage.assert_done_once(0, 4);

            stage.cause(Incident::Withhold(0));
            stage.until(|| stage.done(0) == 10).await;
        };
        stage.serve(&mut member, 8, one_slow_job((0, 3), MINUTE_MS), script).await.unwrap();
        stage.assert_done_once(0, 10);
        assert_eq!(stage.join_count(), 1);
    }
}

#[tokio::test]
async fn a_job_that_would_outlast_the_rebalance_timeout_is_aborted_and_no_other() {
    let stage = Stage::new(2, 5);
    member!(member, stage, rebalance_timeout_ms = 20_000);
    let script = async {
        stage.until(|| stage.running().contains(&(0, 3))).await;
        stage.cause(Incident::Withhold(0));
        stage.until(|| !stage.is_owned(0)).await;
        assert!(stage.now() > 18_000);
        stage.sleep(100).await;
        assert_eq!((stage.running(), stage.offsets(0, JobState::Unfinished)), (vec![(1, 3)], vec![3]));
    };
    stage
        .serve(&mut member, 8, |_, offset| Work::Take(if offset == 3 { MINUTE_MS } else { 100 }), script)
        .await
        .unwrap();
    stage.assert_done_once(0, 3);
    stage.assert_done_once(1, 4);
    assert_eq!(stage.join_count(), 1);
}

#[tokio::test]
async fn the_job_of_a_lost_partition_is_aborted_and_its_record_comes_again() {
    for is_revoked_first in [false, true] {
        let stage = Stage::new(2, 5);
        member!(member, stage);
        let script = async {
            stage.until(|| stage.committed(0) == 3).await;
            if is_revoked_first {
                stage.cause(Incident::Withhold(0));
                stage.sleep(10_000).await;
                stage.cause(Incident::Withhold(0));
            }
            stage.cause(Incident::EvictMembers);
            stage.until(|| stage.done(0) == 5).await;
        };
        stage.serve(&mut member, 8, one_slow_job((0, 3), MINUTE_MS), script).await.unwrap();
        assert_eq!(stage.offsets(0, JobState::Unfinished), [3]);
        (0..2).for_each(|partition| stage.assert_done_once(partition, 5));
    }
}

#[tokio::test]
async fn members_that_keep_trading_partitions_never_overlap_and_repeat_nothing() {
    let stage = Stage::new(6, 150);
    stage.world.borrow_mut().cluster.consumer_group.heartbeat_interval_ms = 500;
    member!(first, stage);
    member!(second, stage, auto_commit_ms = None);
    let is_done = || (0..6).all(|partition| stage.done(partition) >= 150);
    let work = |partition, offset| Work::Take(if (offset + i64::from(partition) * 7) % 50 == 0 { 4000 } else { 150 });
    let script = async {
        while !is_done() {
            stage.sleep(2300).await;
            stage.cause(Incident::Reassign);
        }
    };
    let both = async {
        tokio::try_join!(
            first.serve(2, script, |record| stage.start(record, &work)),
            second.serve(8, stage.until(is_done), |record| stage.start(record, &work)),
        )
    };
    stage.run(both).await.unwrap();
    (0..6).for_each(|partition| stage.assert_done_once(partition, 150));
    let group = &stage.world.borrow().cluster.consumer_group;
    assert!(group.rotation > 10 && group.commits.iter().all(|commit| commit.is_by_owner));
}

#[tokio::test]
async fn a_failed_job_ends_serving_and_is_the_next_record_of_its_partition() {
    for (failure, cause) in [(Work::Fail, "out of paper"), (Work::Panic, "out of ink")] {
        let stage = Stage::new(2, 10);
        member!(member, stage);
        let work = |partition, offset| match (partition, offset) {
            (0, 3) => failure,
            (0, _) => Work::Take(100),
            _ => Work::Take(5000),
        };
        for attempt in 1..=2 {
            let error = stage.serve(&mut member, 8, work, pending()).await.unwrap_err();
            assert!(matches!(error, ServeError::Job { partition: 0, offset: 3, .. }), "{error}");
            let message = error.to_string();
            assert!(message.starts_with("the job for offset 3 of readings-0 failed: ") && message.contains(cause));
            assert_eq!((stage.running(), stage.offsets(0, JobState::Unfinished)), (vec![], vec![3; attempt]));
            stage.assert_done_once(0, 3);
            stage.assert_done_once(1, stage.done(1).max(1));
        }
        member.seek(TOPIC, 0, Start::Offset(4)).unwrap();
        stage.serve(&mut member, 8, work, stage.until(|| stage.done(0) == 9)).await.unwrap();
        assert_eq!(stage.committed(0), 10);
    }
}

#[tokio::test]
async fn stopping_waits_for_the_running_jobs_and_starts_no_other() {
    let stage = Stage::new(2, 10);
    member!(member, stage);
    let script = stage.until(|| stage.running().contains(&(0, 3)));
    stage.serve(&mut member, 8, one_slow_job((0, 3), 2 * MINUTE_MS), script).await.unwrap();
    stage.run(member.close()).await.unwrap();
    stage.assert_done_once(0, 4);
    stage.assert_done_once(1, stage.done(1).min(5));
    assert_eq!(stage.join_count(), 1);
}

#[tokio::test]
async fn canceling_aborts_the_jobs_and_leaves_their_records_unfinished() {
    // The partition has used up its share, so it is paused at the time of the cancellation.
    let stage = Stage::new(16, 0);
    (0..20).for_each(|_| stage.write_sized(0, MIB));
    member!(member, stage, auto_commit_ms = Some(600_000));
    tokio::select! {
        _ = stage.serve(&mut member, 8, one_slow_job((0, 3), MINUTE_MS), pending()) => unreachable!(),
        () = stage.sleep(10_000) => {}
    }
    stage.pass(100).await;
    assert_eq!(stage.offsets(0, JobState::Unfinished), [3]);
    stage.run(member.commit()).await.unwrap();
    stage.assert_done_once(0, 3);
    for offset in 3..20 {
        assert_eq!(stage.run(member.recv()).await.unwrap().offset, offset);
    }
}

#[tokio::test]
async fn serving_continues_after_a_received_record_and_leaves_a_paused_partition_alone() {
    let stage = Stage::new(2, 0);
    stage.write(0, 5);
    member!(member, stage);
    assert_eq!(stage.run(member.recv()).await.unwrap().offset, 0);
    member.pause(TOPIC, 1).unwrap();
    stage.write(1, 5);
    for _ in 0..2 {
        stage.serve(&mut member, 8, |_, _| Work::Take(100), stage.sleep(10_000)).await.unwrap();
    }
    assert_eq!((stage.offsets(0, JobState::Succeeded), stage.committed(0), stage.done(1)), (vec![1, 2, 3, 4], 5, 0));
}

#[tokio::test]
async fn an_unreadable_record_is_reported_after_the_earlier_jobs_and_can_be_skipped() {
    let stage = Stage::new(1, 5);
    stage.write_sized(0, 10_000);
    stage.write(0, 2);
    let config = Stage::config();
    let mut memory = Memory::<_, 2>::new(vec![0; config.memory_len(2, 5000)]);
    let mut member = Member::new(stage.network(), &config, &mut memory).unwrap();
    let result = stage.serve(&mut member, 8, |_, _| Work::Take(1000), pending()).await;
    let Err(ServeError::Consume(error @ ConsumeError::Unreadable { first_offset: 5, .. })) = result else {
        panic!("{result:?}");
    };
    stage.assert_done_once(0, 5);
    member.skip(&error);
    stage.serve(&mut member, 8, |_, _| Work::Take(1000), stage.until(|| stage.done(0) == 7)).await.unwrap();
    assert_eq!(stage.committed(0), 8);
}

#[tokio::test]
async fn a_reset_is_reported_once_unless_resets_are_silent() {
    for report_resets in [true, false] {
        let stage = Stage::new(16, 0);
        (0..30).for_each(|_| stage.write_sized(0, MIB));
        member!(member, stage, consumer.max_partition_bytes = Some(1), consumer.report_resets = report_resets);
        let work = |_, _| Work::Take(1000);
        let script = async {
            stage.until(|| stage.done(0) == 1).await;
            stage.cause(Incident::Delete { partition: 0, count: 25 });
            stage.until(|| stage.committed(0) == 30).await;
        };
        let mut result = stage.serve(&mut member, 8, work, script).await;
        if report_resets {
            assert!(matches!(result, Err(ServeError::Consume(ConsumeError::OutOfRange { .. }))), "{result:?}");
            result = stage.serve(&mut member, 8, work, stage.until(|| stage.committed(0) == 30)).await;
        }
        result.unwrap();
        let offsets = stage.offsets(0, JobState::Succeeded);
        let fetched_count = offsets.len() as i64 - 5;
        assert!(fetched_count >= 2, "{offsets:?}");
        assert_eq!(offsets, Vec::from_iter((0..fetched_count).chain(25..30)));
    }
}

#[tokio::test]
async fn a_reset_that_becomes_due_while_stopping_is_reported_by_the_next_call() {
    let stage = Stage::new(1, 1);
    member!(member, stage, consumer.report_resets = true);
    let work = one_slow_job((0, 0), MINUTE_MS);
    let script = async {
        stage.until(|| stage.running() == [(0, 0)]).await;
        stage.write(0, 5);
        stage.write(0, 5);
        stage.cause(Incident::Delete { partition: 0, count: 6 });
        stage.sleep(30_000).await;
    };
    stage.serve(&mut member, 8, &work, script).await.unwrap();
    let result = stage.serve(&mut member, 8, &work, stage.sleep(10_000)).await;
    assert!(matches!(result, Err(ServeError::Consume(ConsumeError::OutOfRange { .. }))), "{result:?}");
}

#[tokio::test]
async fn a_job_that_keeps_blocking_the_runtime_is_reported() {
    let stage = Stage::new(1, 5);
    member!(member, stage);
    let work = |_, _| {
        stage.jump(MINUTE_MS);
        Work::Take(0)
    };
    let error = stage.serve(&mut member, 8, work, pending()).await.unwrap_err();
    assert!(matches!(error, ServeError::Consume(ConsumeError::Client(Error::JobTooLong))), "{error}");
    assert_eq!(stage.committed(0), 0);
}

#[tokio::test]
async fn serving_needs_a_place_for_a_job_and_an_open_consumer() {
    let stage = Stage::new(1, 1);
    member!(member, stage);
    stage.run(member.close()).await.unwrap();
    for (limit, expected) in [(0, Invalid::JobLimit), (1, Invalid::Closed)] {
        let error = stage.serve(&mut member, limit, |_, _| Work::Take(0), pending()).await.unwrap_err();
        assert!(matches!(error, ServeError::Consume(error) if error == Error::from(expected).into()), "{error}");
    }
}

/// Serves until the job for offset 3 of partition 0 has failed.
async fn fail_fourth_job(stage: &Stage, member: &mut Member<'_, '_>) {
    let work = |partition, offset| if (partition, offset) == (0, 3) { Work::Fail } else { Work::Take(100) };
    stage.serve(member, 1, work, pending()).await.unwrap_err();
}

#[tokio::test]
async fn serving_again_retries_the_failed_job_first_and_fetches_nothing_twice() {
    let stage = Stage::new(3, 10);
    member!(member, stage);
    fail_fourth_job(&stage, &mut member).await;
    let fetched_len = stage.world.borrow().cluster.fetches.record_bytes;
    let job_count = stage.jobs().len();
    stage.serve(&mut member, 1, |_, _| Work::Take(100), stage.until(|| stage.jobs().len() == 31)).await.unwrap();
    let retry = &stage.jobs()[job_count];
    assert_eq!((retry.partition, retry.offset), (0, 3));
    assert_eq!(stage.world.borrow().cluster.fetches.record_bytes, fetched_len);
    (0..3).for_each(|partition| stage.assert_done_once(partition, 10));
}

#[tokio::test]
async fn records_that_serve_has_left_queued_count_as_unread() {
    for next_call in ["recv", "commit", "close", "revocation", "loss"] {
        let stage = Stage::new(1, 10);
        member!(member, stage);
        fail_fourth_job(&stage, &mut member).await;
        assert_eq!(member.machine().partitions().next().unwrap().position, Some(3));
        match next_call {
            "recv" => assert_eq!(stage.run(member.recv()).await.unwrap().offset, 3),
            "commit" => stage.run(member.commit()).await.unwrap(),
            "close" => stage.run(member.close()).await.unwrap(),
            _ => {
                stage.cause(Incident::Withhold(0));
                if next_call == "loss" {
                    stage.cause(Incident::EvictMembers);
                }
                stage.run(member.run_for(Duration::from_secs(20))).await.unwrap();
                stage.serve(&mut member, 1, |_, _| Work::Fail, stage.sleep(10_000)).await.unwrap();
                assert!(!stage.is_owned(0));
            }
        }
        assert_eq!(stage.committed(0), 3, "{next_call}");
    }
}

async fn defer_records<const N: usize>(stage: &Stage, member: &mut Member<'_, '_>) -> [Marker; N] {
    let mut markers = Vec::new();
    for _ in 0..N {
        stage.run(member.recv()).await.unwrap();
        markers.push(member.defer().unwrap());
    }
    markers.try_into().unwrap()
}

#[tokio::test]
async fn commits_stop_at_the_first_unmarked_record() {
    let stage = Stage::new(1, 10);
    member!(member, stage);
    let [first, second, third, fourth, fifth] = defer_records(&stage, &mut member).await;
    assert_eq!(member.defer().unwrap_err(), Error::from(Invalid::NothingToDefer));
    drop(fourth);
    for (marker, committed) in [(third, 0), (first, 1), (second, 3), (fifth, 3)] {
        std::thread::spawn(|| marker.mark()).join().unwrap();
        stage.run(member.run_for(Duration::from_secs(6))).await.unwrap();
        assert_eq!(stage.committed(0), committed);
    }
    stage.run(member.close()).await.unwrap();
    assert_eq!(stage.committed(0), 3);
}

#[tokio::test]
async fn markers_from_before_a_seek_or_a_reassignment_are_ignored() {
    for is_seek in [true, false] {
        let stage = Stage::new(1, 2);
        member!(member, stage);
        let [_old_first, old_second] = defer_records(&stage, &mut member).await;
        if is_seek {
            member.seek(TOPIC, 0, Start::Offset(0)).unwrap();
        } else {
            stage.cause(Incident::EvictMembers);
        }
        let [first, _second] = defer_records(&stage, &mut member).await;
        first.mark();
        old_second.mark();
        stage.run(member.commit()).await.unwrap();
        assert_eq!(stage.committed(0), 1);
    }
}

#[tokio::test]
async fn commits_stop_at_unmarked_records_that_replace_truncated_ones() {
    let stage = Stage::new(1, 0);
    (0..5).for_each(|_| stage.write(0, 1));
    member!(member, stage, consumer.report_resets = false);
    let [first, second, third, fourth, _truncated] = defer_records(&stage, &mut member).await;
    [first, second, third, fourth].into_iter().for_each(Marker::mark);
    stage.cause(Incident::Truncate { partition: 0, node: 1, lost: 3 });
    assert!(stage.run(member.recv_timeout(Duration::from_secs(20))).await.unwrap().is_none());
    for _ in 0..2 {
        stage.run(member.commit()).await.unwrap();
        assert_eq!(stage.committed(0), 2);
    }
    stage.write(0, 5);
    let [first, _second, _third, _fourth] = defer_records(&stage, &mut member).await;
    first.mark();
    stage.run(member.commit()).await.unwrap();
    assert_eq!(stage.committed(0), 3);
}

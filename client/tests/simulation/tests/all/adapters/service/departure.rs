//! Owned members that are dropped without `close`.

use super::deadline::{Deadline, HOUR_MS, PATIENCE};
use crate::adapters::TOPIC;
use crate::adapters::threaded_model::ThreadedModel;
use client_simulation::model::{Fault, Topic};
use client_simulation::{World, writer::Writer};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

/// How long a blocking drop waits for the coordinator.
const DROP_TIMEOUT: Duration = Duration::from_secs(1);

/// One broker, and a partition with 5 records.
fn model() -> ThreadedModel {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    world.cluster.consumer_group.session_timeout_ms = HOUR_MS.into();
    world.cluster.partitions[0].share.lock_ms = HOUR_MS.into();
    Writer::new(Codec::None).write(&mut world, 0, 5);
    ThreadedModel::new(world)
}

fn members(world: &World) -> usize {
    world.cluster.consumer_group.members.len() + world.cluster.group.members.len()
}

/// Runs a program that returns the instant at which its drop begins. Starts over with a new model if the drop takes `limit` or
/// longer, as it can on a busy machine.
fn within(limit: Duration, program: impl Fn(&ThreadedModel) -> Instant) -> ThreadedModel {
    let deadline = Deadline::start();
    loop {
        let model = model();
        if program(&model).elapsed() < limit {
            return model;
        }
        deadline.check();
    }
}

#[test]
fn a_member_that_panics_leaves_and_its_record_comes_again() {
    let model = within(DROP_TIMEOUT, |model| {
        let panic = catch_unwind(AssertUnwindSafe(|| {
            let mut member = model.client().group_consumer("group", &[TOPIC]).unwrap();
            assert_eq!(member.recv().unwrap().offset, 0);
            std::panic::resume_unwind(Box::new(Instant::now()));
        }));
        *panic.unwrap_err().downcast().unwrap()
    });
    assert_eq!(members(&model.settled_world()), 0);
    assert_eq!(model.client().group_consumer("group", &[TOPIC]).unwrap().recv().unwrap().offset, 0);
}

#[test]
fn a_blocking_drop_retries_and_gives_up() {
    for (refusals, limit, remaining) in [(1, DROP_TIMEOUT, 0), (10_000, PATIENCE, 1)] {
        let model = within(limit, |model| {
            let mut pipeline = model.client().pipeline("group", &[TOPIC]).unwrap();
            pipeline.recv().unwrap();
            let faults = vec![Fault::Error(ErrorCode::NOT_COORDINATOR); refusals];
            model.world().cluster.faults.script(ApiKey::CONSUMER_GROUP_HEARTBEAT, faults);
            Instant::now()
        });
        assert_eq!(members(&model.settled_world()), remaining);
    }
}

#[test]
fn a_dropped_share_consumer_leaves_and_accepts_only_what_the_application_has() {
    let model = within(DROP_TIMEOUT, |model| {
        let mut worker = model.client().share_consumer("jobs", &[TOPIC]).unwrap();
        let done = worker.recv().unwrap().receipt;
        assert_eq!(worker.recv().unwrap().offset, 1);
        worker.accept(done).unwrap();
        Instant::now()
    });
    assert_eq!(members(&model.settled_world()), 0);
    assert_eq!(model.client().share_consumer("jobs", &[TOPIC]).unwrap().recv().unwrap().offset, 1);
}

#[test]
fn a_member_that_has_not_joined_or_has_closed_sends_nothing() {
    let model = model();
    drop(model.client().group_consumer("group", &[TOPIC]).unwrap());
    assert!(model.settled_world().cluster.requests.is_empty());
    let mut member = model.client().group_consumer("group", &[TOPIC]).unwrap();
    member.recv().unwrap();
    member.close().unwrap();
    // A fetch from before the close may still be on its way.
    let count_others = |world: &World| world.cluster.requests.iter().filter(|(api, ..)| *api != ApiKey::FETCH).count();
    let requests = count_others(&model.world());
    drop(member);
    assert_eq!(count_others(&model.settled_world()), requests);
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

#[test]
fn members_on_tokio_leave_at_the_end_of_main() {
    let model = model();
    runtime().block_on(async {
        let mut member = model.tokio_client().group_consumer("group", &[TOPIC]).await.unwrap();
        let mut worker = model.tokio_client().share_consumer("jobs", &[TOPIC]).await.unwrap();
        member.recv().await.unwrap();
        worker.recv().await.unwrap();
        assert_eq!(members(&model.world()), 2);
    });
    assert_eq!(members(&model.settled_world()), 0);
    assert!(model.world().cluster.partitions[0].commits.iter().all(|commit| commit.0 == 0));
}

#[test]
fn a_member_in_a_task_leaves_when_the_runtime_shuts_down() {
    let model = model();
    runtime().block_on(async {
        let mut member = model.tokio_client().group_consumer("group", &[TOPIC]).await.unwrap();
        member.recv().await.unwrap();
        tokio::spawn(async move { member.run_for(Duration::from_secs(3600)).await });
        tokio::task::yield_now().await;
    });
    assert_eq!(members(&model.settled_world()), 0);
}

#[test]
fn a_member_can_be_dropped_after_its_runtime() {
    let model = model();
    let mut member = runtime().block_on(model.tokio_client().group_consumer("group", &[TOPIC])).unwrap();
    runtime().block_on(member.recv()).unwrap();
    drop(member);
    assert_eq!(members(&model.settled_world()), 1, "its sockets have ended with the runtime");
}

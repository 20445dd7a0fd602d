//! What a member of a group tells its application about long jobs, lost partitions, lag and refused heartbeats.

use super::TOPIC;
use super::wire::{Wire, pass};
use client_simulation::model::{Fault, Topic};
use client_simulation::{Incident, World, writer::Writer};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::blocking::{Consumer, GroupConsumer, ShareConsumer};
use kafka_view_client::consumer::{self, ConsumerConfig};
use kafka_view_client::group::{ConsumeError, Event, GroupConfig, Memory, Start};
use kafka_view_client::share::{self, ShareConfig};
use kafka_view_client::{Error, Invalid};
use std::cell::RefCell;
use std::time::Duration;

const LEN: usize = 4 << 20;
const WAIT: Duration = Duration::from_secs(15);
const HEARTBEAT: ApiKey = ApiKey::CONSUMER_GROUP_HEARTBEAT;

type Member = GroupConsumer<'static, Wire<'static>>;

/// One broker, and partitions with 5 records each.
fn world(partitions: usize) -> &'static RefCell<World> {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, partitions as i32));
    (0..partitions).for_each(|partition| Writer::new(Codec::None).write(&mut world, partition, 5));
    Box::leak(Box::new(RefCell::new(world)))
}

fn config() -> GroupConfig<'static> {
    GroupConfig::new("broker-0", "group", &[TOPIC])
}

fn member(world: &'static RefCell<World>, config: GroupConfig<'static>) -> Member {
    GroupConsumer::new(Wire::new(world), Box::leak(Box::new(config)), Box::leak(Memory::on_heap(LEN))).unwrap()
}

/// Runs `job` for the offset of each record, until there is none, or an error.
fn work(member: &mut Member, mut job: impl FnMut(&mut Member, i64)) -> Result<(), ConsumeError> {
    for _ in 0..100 {
        let Some(offset) = member.recv_timeout(WAIT)?.map(|record| record.offset) else { return Ok(()) };
        job(member, offset);
    }
    panic!("the records keep coming");
}

#[test]
fn a_job_that_outlasts_the_session_twice_is_an_error() {
    for (partitions, slow_offset, auto_commit_ms) in [(1, 0, Some(5000)), (1, 3, Some(5000)), (3, 3, None)] {
        let world = world(partitions);
        let mut config = config();
        config.auto_commit_ms = auto_commit_ms;
        let mut member = member(world, config);
        let mut slow_jobs = 0;
        let result = work(&mut member, |_, offset| {
            if offset == slow_offset {
                slow_jobs += 1;
                pass(world, 50_000);
            }
        });
        assert_eq!((result, slow_jobs), (Err(Error::JobTooLong.into()), 2));
        // The remedy works on the same consumer.
        let first = member.recv().map(|record| (record.partition, record.offset)).unwrap();
        member.run_for(Duration::from_secs(50)).unwrap();
        assert_ne!(member.recv().map(|record| (record.partition, record.offset)).unwrap(), first);
    }
}

#[test]
fn a_job_that_outlasts_only_the_groups_own_session_is_an_error_too() {
    for session_timeout_ms in [120_000, 600_000] {
        let world = world(1);
        let mut config = config();
        config.session_timeout_ms = session_timeout_ms;
        assert_eq!(work(&mut member(world, config), |_, _| pass(world, 50_000)), Err(Error::JobTooLong.into()));
    }
}

#[test]
fn jobs_that_each_outlast_the_session_once_are_no_error() {
    let world = world(1);
    let mut next_slow = 0;
    let result = work(&mut member(world, config()), |_, offset| {
        if offset == next_slow {
            next_slow += 1;
            pass(world, 50_000);
        }
    });
    assert_eq!((result, next_slow), (Ok(()), 5));
}

#[test]
fn sleeping_after_a_commit_is_no_error() {
    let world = world(1);
    let result = work(&mut member(world, config()), |member, _| {
        member.commit().unwrap();
        pass(world, 50_000);
    });
    assert_eq!(result, Ok(()));
}

#[test]
fn sessions_that_an_outage_ends_are_not_blamed_on_the_job() {
    let world = world(1);
    let mut member = member(world, config());
    for _ in 0..3 {
        assert_eq!(member.recv_timeout(4 * WAIT).unwrap().unwrap().offset, 0);
        let outage = [Fault::Error(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS); 70];
        world.borrow_mut().cluster.faults.script(HEARTBEAT, outage);
        member.run_for(Duration::from_secs(46)).unwrap();
        assert_eq!(member.machine().member_epoch(), 0);
    }
}

#[test]
fn committing_an_offset_between_lost_events_reports_the_loss() {
    let world = world(2);
    let mut member = member(world, config());
    member.recv().unwrap();
    world.borrow_mut().cause(Incident::Withhold(0));
    pass(world, 50_000);
    for _ in 0..2 {
        assert!(matches!(member.recv_event(), Ok(Event::Lost { .. })));
        assert_eq!([0, 1].map(|partition| member.commit_offset(TOPIC, partition, 1)), [Err(Error::PartitionsLost); 2]);
    }
    member.recv().unwrap();
    assert_eq!(
        [0, 1].map(|partition| member.commit_offset(TOPIC, partition, 1)),
        [Err(Invalid::Unassigned.into()), Ok(())]
    );
}

#[test]
fn a_paused_partition_has_no_lag_until_it_is_resumed() {
    let world = world(1);
    let mut member = member(world, config());
    let lag = |member: &Member| member.machine().partitions().next().unwrap().lag();
    work(&mut member, |_, _| ()).unwrap();
    assert_eq!(lag(&member), Some(0));
    member.pause(TOPIC, 0).unwrap();
    Writer::new(Codec::None).write(&mut world.borrow_mut(), 0, 7);
    assert_eq!(member.recv_timeout(WAIT), Ok(None));
    assert_eq!(lag(&member), None);
    member.resume(TOPIC, 0).unwrap();
    member.recv().unwrap();
    assert_eq!(lag(&member), Some(7));
}

#[test]
fn the_end_of_a_paused_partition_can_be_looked_up() {
    let world = world(1);
    let config = ConsumerConfig::new("broker-0");
    let mut memory = consumer::Memory::on_heap(LEN);
    let mut consumer = Consumer::new(Wire::new(world), &config, &mut memory).unwrap();
    consumer.assign(TOPIC, 0, Start::Earliest).unwrap();
    consumer.recv().unwrap();
    consumer.pause(TOPIC, 0).unwrap();
    Writer::new(Codec::None).write(&mut world.borrow_mut(), 0, 7);
    assert_eq!(consumer.machine().partitions().next().unwrap().end, None);
    assert_eq!(consumer.offsets().unwrap().next().unwrap().end, Some(12));
}

#[test]
fn a_refused_heartbeat_has_the_coordinators_explanation() {
    let long_name = "x".repeat(2000).leak();
    let limit = if kafka_view::IS_MICROCONTROLLER { 80 } else { 1024 };
    for assignor in ["sticky", long_name] {
        let mut config = config();
        config.assignor = Some(assignor);
        config.consumer.client.request_buffer_len = 4096;
        config.consumer.window_len = 4096;
        let mut member = member(world(1), config);
        assert_eq!(member.machine().error_message(), None);
        assert_eq!(member.ready(), Err(Error::Broker(HEARTBEAT, ErrorCode::UNSUPPORTED_ASSIGNOR)));
        let mut expected = format!("ServerAssignor {assignor} is not supported. Supported assignors: uniform, range.");
        expected.truncate(limit);
        assert_eq!(member.machine().error_message().unwrap().to_string(), expected);
    }
}

#[test]
fn a_refused_share_heartbeat_has_the_coordinators_explanation() {
    let (world, api, code) = (world(1), ApiKey::SHARE_GROUP_HEARTBEAT, ErrorCode::GROUP_MAX_SIZE_REACHED);
    world.borrow_mut().cluster.faults.script(api, [Fault::Error(code)]);
    let config = ShareConfig::new("broker-0", "jobs", &[TOPIC]);
    let mut memory = share::Memory::on_heap(LEN);
    let mut worker = ShareConsumer::new(Wire::new(world), &config, &mut memory).unwrap();
    assert_eq!(worker.recv().err(), Some(Error::Broker(api, code).into()));
    assert_eq!(
        worker.machine().error_message().unwrap().to_string(),
        "The share group has reached its maximum capacity."
    );
}

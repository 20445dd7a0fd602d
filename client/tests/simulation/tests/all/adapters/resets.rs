//! Programs that exit at the first error, and are restarted, when the log lacks their group's offset.

use super::TOPIC;
use super::service::deadline::Deadline;
use super::threaded_model::ThreadedModel;
use super::wire::Wire;
use client_simulation::model::{Fault, Topic};
use client_simulation::{Incident, World, writer::Writer};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::blocking::{Consumer, GroupConsumer};
use kafka_view_client::consumer::{self, ConsumerConfig};
use kafka_view_client::group::{self, ConsumeError, GroupConfig, Memory, Reset, Start};
use kafka_view_client::owned::ErrorKind;
use std::cell::RefCell;
use std::time::Duration;

const WAIT: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug)]
enum Program {
    Automatic,
    Manual,
    Partitions,
    Pipeline,
}

const PROGRAMS: [Program; 4] = [Program::Automatic, Program::Manual, Program::Partitions, Program::Pipeline];

/// Two brokers, and partitions with 10 records each, of which the group has committed some.
fn world(partitions: usize, committed: i64) -> &'static RefCell<World> {
    let mut world = World::new(0, 2);
    world.cluster.create(Topic::new(TOPIC, partitions as i32));
    let mut writer = Writer::new(Codec::None);
    for partition in 0..partitions {
        (0..10).for_each(|_| writer.write(&mut world, partition, 1));
        world.cluster.partitions[partition].commits.push((committed, 0));
    }
    Box::leak(Box::new(RefCell::new(world)))
}

fn committed(world: &RefCell<World>) -> Vec<i64> {
    world.borrow().cluster.partitions.iter().map(|partition| partition.commits.last().unwrap().0).collect()
}

fn config(reset: Reset) -> GroupConfig<'static> {
    let mut config = GroupConfig::new("broker-0", "group", &[TOPIC]);
    config.consumer.reset = reset;
    config
}

/// Starts a program, and ends it without `close` after its first call. Returns the offset of its record.
fn start(world: &'static RefCell<World>, program: Program, reset: Reset) -> Result<Option<i64>, ConsumeError> {
    world.borrow_mut().cause(Incident::EvictMembers);
    let mut config = config(reset);
    match program {
        Program::Automatic | Program::Manual => {
            config.auto_commit_ms = matches!(program, Program::Automatic).then_some(5000);
            let mut memory: Memory<'_, _, 3> = Memory::new(vec![0; 2 << 20]);
            let mut consumer = GroupConsumer::new(Wire::new(world), &config, &mut memory)?;
            Ok(consumer.recv_timeout(WAIT)?.map(|record| record.offset))
        }
        Program::Partitions => {
            let mut memory: consumer::Memory<'_, _, 3> = consumer::Memory::new(vec![0; 2 << 20]);
            let mut consumer = Consumer::new(Wire::new(world), &config.consumer, &mut memory)?;
            consumer.assign_all(TOPIC, Start::Committed)?;
            Ok(consumer.recv_timeout(WAIT)?.map(|record| record.offset))
        }
        Program::Pipeline => {
            let model = ThreadedModel::new(world.replace(World::new(0, 1)));
            let result = start_pipeline(&model, reset);
            std::mem::swap(&mut *world.borrow_mut(), &mut *model.settled_world());
            result
        }
    }
}

/// A pipeline runs on the host's clock, so the wait for a record ends once the pipeline has reached the end of each partition.
fn start_pipeline(model: &ThreadedModel, reset: Reset) -> Result<Option<i64>, ConsumeError> {
    let client = model.client().configure_consumer(move |config| config.reset = reset);
    let mut pipeline = client.pipeline("group", &[TOPIC]).unwrap();
    let partition_count = model.world().cluster.partitions.len();
    let deadline = Deadline::start();
    loop {
        match pipeline.recv_timeout(Duration::from_millis(20)).map_err(|error| error.kind()) {
            Ok(Some((record, _))) => return Ok(Some(record.offset)),
            Ok(None) => deadline.check(),
            Err(ErrorKind::Consume(error)) => return Err(error),
            Err(kind) => panic!("{kind:?}"),
        }
        let count_finished =
            |member: &group::GroupConsumer<'_>| member.partitions().filter(|it| it.lag() == Some(0)).count();
        if pipeline.consumer().with_ref(|member| count_finished(member.machine())) == partition_count {
            return Ok(None);
        }
    }
}

#[test]
fn one_restart_reads_on_after_retention_has_passed_the_offsets_of_all_partitions() {
    for program in PROGRAMS {
        for (reset, position, next) in [(Reset::Earliest, 5, Some(5)), (Reset::Latest, 10, None)] {
            let world = world(4, 2);
            (0..4).for_each(|partition| world.borrow_mut().cause(Incident::Delete { partition, count: 5 }));
            let first = start(world, program, reset);
            assert!(matches!(first, Err(ConsumeError::OutOfRange { offset: 2, .. })), "{program:?}: {first:?}");
            assert_eq!(committed(world), [position; 4], "{program:?}");
            assert_eq!(start(world, program, reset), Ok(next), "{program:?}");
        }
    }
}

#[test]
fn a_restart_reads_on_after_a_truncation_below_the_groups_offset() {
    for program in PROGRAMS {
        let world = world(1, 8);
        world.borrow_mut().cause(Incident::Truncate { partition: 0, node: 1, lost: 4 });
        Writer::new(Codec::None).write(&mut world.borrow_mut(), 0, 5);
        let first = start(world, program, Reset::Earliest);
        assert!(
            matches!(first, Err(ConsumeError::Truncated { position: 8, end_offset: 6, .. })),
            "{program:?}: {first:?}"
        );
        assert_eq!(start(world, program, Reset::Earliest), Ok(Some(6)), "{program:?}");
    }
}

#[test]
fn nothing_is_committed_if_the_consumer_must_not_reset() {
    for program in PROGRAMS {
        let world = world(1, 2);
        world.borrow_mut().cause(Incident::Delete { partition: 0, count: 5 });
        assert!(matches!(start(world, program, Reset::Fail), Err(ConsumeError::OutOfRange { .. })));
        assert_eq!(committed(world), [2]);
    }
}

#[test]
fn a_reset_leaves_a_valid_offset_to_manual_commits() {
    for reset in [Reset::Earliest, Reset::Latest] {
        let world = world(1, 2);
        let mut config = config(reset);
        config.auto_commit_ms = None;
        let mut memory: Memory<'_, _> = Memory::new(vec![0; 1 << 20]);
        let mut consumer = GroupConsumer::new(Wire::new(world), &config, &mut memory).unwrap();
        (2..10).for_each(|offset| assert_eq!(consumer.recv().unwrap().offset, offset));
        world.borrow_mut().cause(Incident::Truncate { partition: 0, node: 1, lost: 4 });
        assert!(matches!(consumer.recv(), Err(ConsumeError::Truncated { end_offset: 6, .. })));
        consumer.seek(TOPIC, 0, Start::Offset(99)).unwrap();
        assert!(matches!(consumer.recv(), Err(ConsumeError::OutOfRange { offset: 99, .. })));
        consumer.close().unwrap();
        assert_eq!(committed(world), [2]);
    }
}

#[test]
fn a_reset_is_reported_once_and_before_the_records_even_if_its_commit_fails() {
    for (code, count) in [(ErrorCode::GROUP_AUTHORIZATION_FAILED, 1), (ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, 1000)] {
        let world = world(1, 2);
        world.borrow_mut().cause(Incident::Delete { partition: 0, count: 5 });
        world.borrow_mut().cluster.faults.script(ApiKey::OFFSET_COMMIT, vec![Fault::Error(code); count]);
        let mut config = ConsumerConfig::new("broker-0");
        config.group = Some("group");
        let mut memory: consumer::Memory<'_, _, 3> = consumer::Memory::new(vec![0; 2 << 20]);
        let mut consumer = Consumer::new(Wire::new(world), &config, &mut memory).unwrap();
        consumer.assign(TOPIC, 0, Start::Committed).unwrap();
        assert!(matches!(consumer.recv_timeout(2 * WAIT), Err(ConsumeError::OutOfRange { offset: 2, .. })));
        assert_eq!(consumer.machine().last_error(), Some(Error::Broker(ApiKey::OFFSET_COMMIT, code)));
        assert_eq!(consumer.recv().unwrap().offset, 5);
        assert_eq!(committed(world), [2]);
    }
}

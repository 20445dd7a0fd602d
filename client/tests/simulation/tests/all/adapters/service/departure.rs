//! Owned members that are dropped without `close`.

use crate::adapters::wire::Wire;
use crate::adapters::{TOPIC, answer};
use client_simulation::model::{Connection, Fault, Topic};
use client_simulation::{World, writer::Writer};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::adapters::TokioNetwork;
use kafka_view_client::group::GroupConfig;
use kafka_view_client::owned::{GroupConsumer, Pipeline, ShareConsumer};
use kafka_view_client::producer::ProducerConfig;
use kafka_view_client::share::ShareConfig;
use std::cell::RefCell;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::net::TcpStream;

const LEN: usize = 4 << 20;

/// One broker, and a partition with 5 records.
fn world() -> World {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    Writer::new(Codec::None).write(&mut world, 0, 5);
    world
}

fn leaked_world() -> &'static RefCell<World> {
    Box::leak(Box::new(RefCell::new(world())))
}

fn group_config() -> GroupConfig<'static> {
    GroupConfig::new("broker-0", "group", &[TOPIC])
}

fn share_config() -> ShareConfig<'static> {
    ShareConfig::new("broker-0", "jobs", &[TOPIC])
}

fn members(world: &World) -> usize {
    world.cluster.consumer_group.members.len() + world.cluster.group.members.len()
}

#[test]
fn a_member_that_panics_leaves_and_its_record_comes_again() {
    let world = leaked_world();
    for _ in 0..2 {
        let result = catch_unwind(AssertUnwindSafe(|| {
            let mut member = GroupConsumer::new(Wire::new(world), &group_config(), LEN).unwrap();
            let offset = member.recv().unwrap().offset;
            std::panic::resume_unwind(Box::new(offset));
        }));
        assert_eq!(result.unwrap_err().downcast_ref(), Some(&0_i64));
        assert_eq!(members(&world.borrow()), 0);
    }
}

#[test]
fn a_blocking_drop_retries_for_a_second_at_most() {
    for (refusals, remaining) in [(1, 0), (100, 1)] {
        let world = leaked_world();
        let output = ProducerConfig::new("broker-0");
        let mut pipeline = Pipeline::new(Wire::new(world), &group_config(), Wire::new(world), &output, LEN).unwrap();
        pipeline.recv().unwrap();
        let faults = vec![Fault::Error(ErrorCode::NOT_COORDINATOR); refusals];
        world.borrow_mut().cluster.faults.script(ApiKey::CONSUMER_GROUP_HEARTBEAT, faults);
        let dropped_at = world.borrow().now();
        drop(pipeline);
        assert_eq!(members(&world.borrow()), remaining);
        assert!(world.borrow().now() <= dropped_at + 1005);
    }
}

#[test]
fn a_dropped_share_consumer_leaves_and_accepts_only_what_the_application_has() {
    let world = leaked_world();
    let mut worker = ShareConsumer::new(Wire::new(world), &share_config(), LEN).unwrap();
    let done = worker.recv().unwrap().receipt;
    assert_eq!(worker.recv().unwrap().offset, 1);
    worker.accept(done).unwrap();
    drop(worker);
    assert_eq!(members(&world.borrow()), 0);
    let mut next = ShareConsumer::new(Wire::new(world), &share_config(), LEN).unwrap();
    assert_eq!(next.recv_timeout(Duration::from_secs(5)).unwrap().unwrap().offset, 1);
}

#[test]
fn a_member_that_has_not_joined_or_has_closed_sends_nothing() {
    let world = leaked_world();
    drop(GroupConsumer::new(Wire::new(world), &group_config(), LEN).unwrap());
    assert!(world.borrow().cluster.requests.is_empty());
    let mut member = GroupConsumer::new(Wire::new(world), &group_config(), LEN).unwrap();
    member.recv().unwrap();
    member.close().unwrap();
    let requests = world.borrow().cluster.requests.len();
    drop(member);
    assert_eq!(world.borrow().cluster.requests.len(), requests);
}

/// The model on threads, which outlive a runtime.
#[derive(Clone)]
struct Broker {
    world: Arc<Mutex<World>>,
    threads: Arc<Mutex<Vec<JoinHandle<()>>>>,
}

impl Broker {
    fn new() -> Self {
        Broker { world: Arc::new(Mutex::new(world())), threads: Arc::default() }
    }

    fn network(&self) -> TokioNetwork {
        let broker = self.clone();
        TokioNetwork::with_connector(move |_, _| std::future::ready(TcpStream::from_std(broker.accept()))).unwrap()
    }

    fn accept(&self) -> std::net::TcpStream {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        client.set_nonblocking(true).unwrap();
        client.set_nodelay(true).unwrap();
        let (mut stream, _) = listener.accept().unwrap();
        let world = Arc::clone(&self.world);
        let mut threads = self.threads.lock().unwrap();
        let mut connection = Connection::new(threads.len(), 0, 0);
        threads.push(std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(len @ 1..) = stream.read(&mut buffer) {
                let responses = answer(&mut world.lock().unwrap().cluster, &mut connection, &buffer[..len]);
                let _ = stream.write_all(&responses);
            }
        }));
        client
    }

    /// Waits until all connections have closed.
    fn remaining_members(&self) -> usize {
        let threads = std::mem::take(&mut *self.threads.lock().unwrap());
        threads.into_iter().for_each(|thread| thread.join().unwrap());
        members(&self.world.lock().unwrap())
    }
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

#[test]
fn members_on_tokio_leave_at_the_end_of_main() {
    let broker = Broker::new();
    runtime().block_on(async {
        let mut member = GroupConsumer::new(broker.network(), &group_config(), LEN).unwrap();
        let mut worker = ShareConsumer::new(broker.network(), &share_config(), LEN).unwrap();
        member.recv().await.unwrap();
        worker.recv().await.unwrap();
        assert_eq!(members(&broker.world.lock().unwrap()), 2);
    });
    assert_eq!(broker.remaining_members(), 0);
    assert!(broker.world.lock().unwrap().cluster.partitions[0].commits.iter().all(|commit| commit.0 == 0));
}

#[test]
fn a_member_in_a_task_leaves_when_the_runtime_shuts_down() {
    let broker = Broker::new();
    runtime().block_on(async {
        let mut member = GroupConsumer::new(broker.network(), &group_config(), LEN).unwrap();
        member.recv().await.unwrap();
        tokio::spawn(async move { member.run_for(Duration::from_secs(3600)).await });
        tokio::task::yield_now().await;
    });
    assert_eq!(broker.remaining_members(), 0);
}

#[test]
fn a_member_can_be_dropped_after_its_runtime() {
    let broker = Broker::new();
    let mut member = GroupConsumer::new(broker.network(), &group_config(), LEN).unwrap();
    runtime().block_on(member.recv()).unwrap();
    drop(member);
    assert_eq!(broker.remaining_members(), 1, "its sockets have ended with the runtime");
}

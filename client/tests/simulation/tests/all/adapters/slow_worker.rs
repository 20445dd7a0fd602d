//! A share worker that spends seconds between its calls.

use super::{TOPIC, answer};
use client_simulation::model::{Connection, Topic};
use client_simulation::{World, writer::Writer};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view_client::adapters::Network;
use kafka_view_client::blocking::ShareConsumer;
use kafka_view_client::share::{Memory, ShareConfig};
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::io::Read;

/// A network on the model's clock. Each socket has its broker, its responses, and the time at which they arrive.
struct Wire<'a>(&'a RefCell<World>, BTreeMap<usize, (Connection, VecDeque<u8>, u64)>);

impl Network for Wire<'_> {
    fn now(&mut self) -> Time {
        Time::new(self.0.borrow().cluster.now, None)
    }

    fn entropy(&mut self) -> [u8; 32] {
        [1; 32]
    }

    async fn connect(&mut self, socket: usize, _: Address<'_>, _: u64) -> Result<(), NetworkError> {
        self.1.insert(socket, (Connection::new(socket, 0, 0), VecDeque::new(), 0));
        Ok(())
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
        let ((broker, responses, at), cluster) = (self.1.get_mut(&socket).unwrap(), &mut self.0.borrow_mut().cluster);
        responses.extend(answer(cluster, broker, pieces[0]));
        *at = cluster.now + 5;
        Ok(pieces[0].len())
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let (_, responses, at) = self.1.get_mut(&socket).unwrap();
        Ok(if *at <= self.0.borrow().cluster.now { responses.read(buffer).unwrap() } else { 0 })
    }

    fn close(&mut self, socket: usize) {
        self.1.remove(&socket);
    }

    async fn wait(&mut self, _: u64) {
        pass(self.0, 5);
    }
}

fn pass(world: &RefCell<World>, ms: u64) {
    let cluster = &mut world.borrow_mut().cluster;
    cluster.advance(cluster.now + ms);
}

#[test]
fn a_slow_worker_stays_in_touch_and_acquires_less() {
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    Writer::new(Codec::None).write(&mut world, 0, 100);
    let (world, config) = (RefCell::new(world), ShareConfig::new("broker-0", "group", &[TOPIC]));
    let mut memory: Memory<'_, _> = Memory::new(vec![0; 1 << 20]);
    let mut consumer = ShareConsumer::new(Wire(&world, BTreeMap::new()), &config, &mut memory).unwrap();
    // Each job is longer than the heartbeat interval, and the locks expire during the third.
    for done in 0..4 {
        let called_at = world.borrow().cluster.now;
        let receipt = consumer.recv_timeout(60_000).unwrap().unwrap().receipt;
        {
            let cluster = &world.borrow().cluster;
            assert_eq!(cluster.partitions[0].share.acknowledged.len(), done.min(2));
            assert!(cluster.requests.iter().any(|it| it.0 == ApiKey::SHARE_GROUP_HEARTBEAT && it.2 >= called_at));
        }
        pass(&world, 6000);
        consumer.accept(receipt).unwrap();
    }
    assert_eq!(world.borrow().cluster.partitions[0].share.acquired[100..], [(2, 2)]);
}

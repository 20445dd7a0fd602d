//! A blocking network to the model cluster.

use super::answer;
use client_simulation::{World, model::Connection};
use kafka_view_client::adapters::{Blocking, Network};
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::io::Read;

/// A network on the model's clock.
pub struct Wire<'a> {
    world: &'a RefCell<World>,
    /// Each socket has its broker, its responses, and the time at which they arrive.
    sockets: BTreeMap<usize, (Connection, VecDeque<u8>, u64)>,
    pub round_trip_ms: u64,
}

impl<'a> Wire<'a> {
    pub fn new(world: &'a RefCell<World>) -> Self {
        Wire { world, sockets: BTreeMap::new(), round_trip_ms: 5 }
    }

    pub fn highest_socket(&self) -> Option<usize> {
        self.sockets.keys().last().copied()
    }
}

impl Blocking for Wire<'_> {}

impl Network for Wire<'_> {
    fn now(&mut self) -> Time {
        Time::new(self.world.borrow().cluster.now, None)
    }

    fn entropy(&mut self) -> [u8; 32] {
        [1; 32]
    }

    fn prepare_connect(&mut self, _: &kafka_view_client::Config<'_>) {}

    async fn connect(&mut self, socket: usize, address: Address<'_>, _: u64) -> Result<(), NetworkError> {
        let node = self.world.borrow().cluster.node_at(address.host, address.port).ok_or(NetworkError::Refused)?;
        self.sockets.insert(socket, (Connection::new(socket, node, 0), VecDeque::new(), 0));
        Ok(())
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
        let ((broker, responses, at), cluster) =
            (self.sockets.get_mut(&socket).unwrap(), &mut self.world.borrow_mut().cluster);
        responses.extend(answer(cluster, broker, pieces[0]));
        *at = cluster.now + self.round_trip_ms;
        Ok(pieces[0].len())
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let (_, responses, at) = self.sockets.get_mut(&socket).unwrap();
        Ok(if *at <= self.world.borrow().cluster.now { responses.read(buffer).unwrap() } else { 0 })
    }

    fn close(&mut self, socket: usize) {
        self.sockets.remove(&socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        let is_quiet = self.sockets.values().all(|(_, responses, _)| responses.is_empty());
        let quiet_ms = if is_quiet { deadline_ms.saturating_sub(self.world.borrow().cluster.now) } else { 0 };
        pass(self.world, quiet_ms.clamp(5, 1000).next_multiple_of(5));
    }
}

pub fn pass(world: &RefCell<World>, ms: u64) {
    let cluster = &mut world.borrow_mut().cluster;
    cluster.advance(cluster.now + ms);
}

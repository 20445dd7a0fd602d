//! The world as a network for the client's adapters.

use crate::world::World;
use kafka_view_client::adapters::{Blocking, Network};
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::RefMut;
use std::future::poll_fn;
use std::task::Poll;

/// Owns the world in which a client runs, and decides what happens while the client waits.
pub trait Surroundings {
    /// See [`Network::SOCKETS`].
    const SOCKETS: usize;

    fn world(&self) -> RefMut<'_, World>;

    /// Moves the simulated clock until the client's uptime `deadline_ms`, or until some of the `blocked` I/O can proceed.
    async fn wait(&self, deadline_ms: u64, blocked: &BlockedIo);
}

/// The sockets whose read or write has returned 0 since the last wait.
#[derive(Default)]
pub struct BlockedIo {
    reads: Vec<usize>,
    writes: Vec<usize>,
}

impl BlockedIo {
    pub fn can_proceed(&self, world: &World) -> bool {
        let can_read = self.reads.iter().any(|socket| world.network.is_readable(world.now(), *socket));
        can_read || self.writes.iter().any(|socket| world.network.is_writable(world.now(), *socket))
    }

    /// Runs the cluster until some of the I/O can proceed, or until the time `until`. Fails at `end_of_time`.
    pub fn pass_time(&self, world: &mut World, until: u64, end_of_time: u64) {
        loop {
            let next = world.network.serve(&mut world.cluster);
            assert!(world.now() < end_of_time, "a call of the client does not return");
            if world.now() >= until || self.can_proceed(world) {
                return;
            }
            world.tick(next.min(until).min(end_of_time));
        }
    }
}

pub struct AdapterNetwork<S> {
    surroundings: S,
    blocked: BlockedIo,
}

impl<S> AdapterNetwork<S> {
    pub fn new(surroundings: S) -> Self {
        AdapterNetwork { surroundings, blocked: BlockedIo::default() }
    }
}

impl<S: Surroundings> Blocking for AdapterNetwork<S> {}

impl<S: Surroundings> Network for AdapterNetwork<S> {
    const SOCKETS: usize = S::SOCKETS;

    fn now(&mut self) -> Time {
        let mut world = self.surroundings.world();
        world.count_call();
        world.time()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.surroundings.world().entropy()
    }

    fn prepare_connect(&mut self, _: &kafka_view_client::Config<'_>) {}

    async fn connect(&mut self, socket: usize, address: Address<'_>, _: u64) -> Result<(), NetworkError> {
        let world = &mut *self.surroundings.world();
        world.network.connect(&world.cluster, socket, address)
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
        let world = &mut *self.surroundings.world();
        let len = world.network.write(&mut world.cluster, socket, pieces.iter().copied())?;
        if len == 0 && !self.blocked.writes.contains(&socket) {
            self.blocked.writes.push(socket);
        }
        Ok(len)
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let world = &mut *self.surroundings.world();
        let len = world.network.read(world.cluster.now, socket, buffer)?;
        if len == 0 && !self.blocked.reads.contains(&socket) {
            self.blocked.reads.push(socket);
        }
        Ok(len)
    }

    fn close(&mut self, socket: usize) {
        let world = &mut *self.surroundings.world();
        world.network.close(world.cluster.now, socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        self.surroundings.wait(deadline_ms, &self.blocked).await;
        self.blocked = BlockedIo::default();
    }
}

/// Lets the jobs of `serve` run before any time passes.
pub async fn yield_now() {
    let mut poll = Poll::Pending;
    poll_fn(|context| {
        context.waker().wake_by_ref();
        std::mem::replace(&mut poll, Poll::Ready(()))
    })
    .await;
}

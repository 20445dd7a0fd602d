//! A network for the adapters, whose `wait` moves the simulated clock.

use crate::world::World;
use kafka_view_client::adapters::{Blocking, Network};
use kafka_view_client::{Address, NetworkError, Time};
use std::cell::{Cell, RefCell};
use std::future::pending;
use std::rc::Rc;

/// An owned producer needs a network without a lifetime.
pub struct WorldNetwork {
    world: Rc<RefCell<World>>,
    /// The time from which `wait` stays pending, so that the program can cancel its call.
    cancel_at: Rc<Cell<u64>>,
    /// How much too late the next `wait` returns.
    next_freeze_ms: Rc<Cell<u64>>,
    /// The sockets whose read or write has returned 0 since the last wait.
    blocked_reads: Vec<usize>,
    blocked_writes: Vec<usize>,
}

impl WorldNetwork {
    pub fn new(world: &Rc<RefCell<World>>, cancel_at: &Rc<Cell<u64>>, next_freeze_ms: &Rc<Cell<u64>>) -> Self {
        WorldNetwork {
            world: Rc::clone(world),
            cancel_at: Rc::clone(cancel_at),
            next_freeze_ms: Rc::clone(next_freeze_ms),
            blocked_reads: Vec::new(),
            blocked_writes: Vec::new(),
        }
    }

    /// Lets time pass until a socket is ready, or until the time `until`.
    fn pass_time(&mut self, until: u64) {
        let world = &mut *self.world.borrow_mut();
        loop {
            let next = world.network.serve(&mut world.cluster);
            let now = world.now();
            let can_read = self.blocked_reads.iter().any(|socket| world.network.is_readable(now, *socket));
            let can_write = self.blocked_writes.iter().any(|socket| world.network.is_writable(now, *socket));
            if can_read || can_write || now >= until {
                break;
            }
            assert!(next.min(until) < u64::MAX >> 2, "a call waits forever");
            world.tick(next.min(until));
        }
        self.blocked_reads.clear();
        self.blocked_writes.clear();
    }
}

impl Blocking for WorldNetwork {}

impl Network for WorldNetwork {
    fn now(&mut self) -> Time {
        let world = &mut *self.world.borrow_mut();
        world.count_call();
        world.time()
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.world.borrow_mut().entropy()
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>, _: u64) -> Result<(), NetworkError> {
        let world = &mut *self.world.borrow_mut();
        world.network.connect(&world.cluster, socket, address)
    }

    async fn write(&mut self, socket: usize, pieces: &[&[u8]], _: u64) -> Result<usize, NetworkError> {
        let world = &mut *self.world.borrow_mut();
        let len = world.network.write(&mut world.cluster, socket, pieces.iter().copied())?;
        self.blocked_writes.extend((len == 0).then_some(socket));
        Ok(len)
    }

    async fn read(&mut self, socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        let world = &mut *self.world.borrow_mut();
        let len = world.network.read(world.cluster.now, socket, buffer)?;
        self.blocked_reads.extend((len == 0).then_some(socket));
        Ok(len)
    }

    fn close(&mut self, socket: usize) {
        let world = &mut *self.world.borrow_mut();
        world.network.close(world.cluster.now, socket);
    }

    async fn wait(&mut self, deadline_ms: u64) {
        let deadline = deadline_ms.saturating_sub(self.world.borrow().uptime_offset);
        self.pass_time(deadline.min(self.cancel_at.get()));
        if self.next_freeze_ms.get() > 0 {
            self.world.borrow_mut().sleep(self.next_freeze_ms.take());
        }
        if self.world.borrow().now() >= self.cancel_at.get() {
            pending::<()>().await;
        }
    }
}

//! Waits that the program cancels, or that end late.

use crate::adapter_network::{BlockedIo, Surroundings};
use crate::world::World;
use std::cell::{Cell, RefCell, RefMut};
use std::future::pending;
use std::rc::Rc;

/// A call of the client that is still waiting at this time is stuck.
const END_OF_TIME_MS: u64 = u64::MAX >> 2;

pub struct Interruptions {
    pub world: Rc<RefCell<World>>,
    /// The time from which `wait` stays pending, so that the program can cancel its call.
    pub cancel_at: Rc<Cell<u64>>,
    /// How much too late the next `wait` returns.
    pub next_freeze_ms: Rc<Cell<u64>>,
}

impl Surroundings for Interruptions {
    const SOCKETS: usize = usize::MAX;

    fn world(&self) -> RefMut<'_, World> {
        self.world.borrow_mut()
    }

    async fn wait(&self, deadline_ms: u64, blocked: &BlockedIo) {
        let deadline = deadline_ms.saturating_sub(self.world().uptime_offset);
        blocked.pass_time(&mut self.world(), deadline.min(self.cancel_at.get()), END_OF_TIME_MS);
        if self.next_freeze_ms.get() > 0 {
            self.world().sleep(self.next_freeze_ms.take());
        }
        if self.world().now() >= self.cancel_at.get() {
            pending::<()>().await;
        }
    }
}

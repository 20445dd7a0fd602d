//! What all applications have in common.

use crate::world::World;

/// Without new faults, everything has to end within this time.
const PATIENCE_MS: u64 = 400_000;

pub trait App: Sized {
    fn world(&mut self) -> &mut World;

    /// Calls the client, and takes its reports. Returns whether there were any.
    fn work(&mut self) -> bool;

    /// See [`World::wait`].
    fn wait(&mut self, until: u64);

    /// Runs until `is_done`, but at most for `ms`.
    fn run(&mut self, ms: u64, mut is_done: impl FnMut(&mut Self) -> bool) -> bool {
        let until = self.world().now() + ms;
        loop {
            let has_reports = self.work();
            if is_done(self) {
                return true;
            } else if self.world().now() >= until {
                return false;
            } else if !has_reports {
                self.wait(until);
            }
        }
    }

    fn run_for(&mut self, ms: u64) {
        self.run(ms, |_| false);
    }

    #[track_caller]
    fn run_until(&mut self, goal: &str, is_done: impl FnMut(&mut Self) -> bool) {
        trace!("waiting until {goal}");
        assert!(self.run(PATIENCE_MS, is_done), "stuck while waiting until {goal}");
    }
}

/// The memory of a client.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    /// 1, 2 or 4.
    pub sockets: usize,
    /// The bytes of each of a producer's batches, or of a consumer's record buffer.
    pub buffer_len: usize,
}

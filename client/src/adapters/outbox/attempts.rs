//! Lets the gateway run an outbox one attempt at a time, so that its topics can take turns on the link.
//!
//! The gateway configures a backoff that practically never ends. The outbox then tries each connection and each request once, and
//! *stalls* when nothing is left to try. `end_backoffs` starts its next attempt.

use super::Outbox;
use crate::adapters::driver::drive;
use crate::adapters::network::Network;
use crate::machine::{Machine, Socket};
use crate::outbox::{self, Handler, OutboxError, Storage};
use crate::time::{Time, millis};
use core::time::Duration;

impl<S: Storage, N: Network, H: Handler> Outbox<'_, S, N, H> {
    /// Forwards until a round may have started or ended, until the outbox stalls, or for at most `limit`. Returns whether it has
    /// stalled. Unlike the other calls, it leaves `set_settling` to the caller.
    #[doc(hidden)]
    pub async fn run_until_checkpoint_or_stall(&mut self, limit: Duration) -> Result<bool, OutboxError<S::Error>> {
        let mut deadline = self.network.now().uptime_ms.saturating_add(millis(limit));
        loop {
            let now = self.network.now();
            if self.machine.is_due(now) {
                self.machine.work(now).await?;
                deadline = now.uptime_ms;
            }
            let mut detector = StallDetector { outbox: &mut self.machine, is_stalled: false };
            let check = |detector: &mut StallDetector<'_, '_, S, H>| {
                (detector.is_stalled || detector.outbox.was_work_due()).then_some(())
            };
            drive(&mut self.network, &mut detector, deadline, check).await;
            if detector.is_stalled || now.uptime_ms >= deadline {
                return Ok(detector.is_stalled);
            }
        }
    }
}

/// Looks at the outbox right after each `advance`. Later in the step, a socket may have closed without the outbox having reacted.
struct StallDetector<'a, 'm, S: Storage, H> {
    outbox: &'a mut outbox::Outbox<'m, S, H>,
    is_stalled: bool,
}

impl<'m, S: Storage, H: Handler> Machine<'m> for StallDetector<'_, 'm, S, H> {
    fn advance(&mut self, now: Time) -> u64 {
        let next_step_at = self.outbox.advance(now);
        self.is_stalled = self.outbox.is_stalled();
        next_step_at
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.outbox.socket(index)
    }
}

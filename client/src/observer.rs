//! Calls a callback with the client after a step, at most ten times per second.

use crate::cluster::Context;
use std::boxed::Box;

const MIN_INTERVAL_MS: u32 = 100;

/// The place for a callback `F`, which gets the client.
pub(crate) struct Observer<F: ?Sized> {
    callback: Option<Box<F>>,
    next_call_at: u64,
    /// An idle client runs a step this often, so that the callback can tell it from a client that is not called.
    idle_interval_ms: u32,
}

impl<F: ?Sized> Observer<F> {
    pub const NONE: Self = Observer { callback: None, next_call_at: 0, idle_interval_ms: u32::MAX };

    pub fn set_idle_interval_ms(&mut self, interval_ms: u32) {
        self.idle_interval_ms = interval_ms.max(MIN_INTERVAL_MS);
    }

    pub fn set(&mut self, callback: Box<F>) {
        self.callback = Some(callback);
    }

    /// Removes the callback if it is to be called in this step. Put it back afterward. If a call would be too early, this asks
    /// for another step.
    pub fn take_if_due(&mut self, context: &mut Context<'_>) -> Option<Box<F>> {
        let callback = self.callback.take_if(|_| context.poll_timer(self.next_call_at).is_ready())?;
        self.next_call_at = context.time_after_ms(MIN_INTERVAL_MS);
        context.wake_at(context.time_after_ms(self.idle_interval_ms));
        Some(callback)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_idle_client_wakes_as_often_as_its_monitor_needs() {
        for (interval_ms, wake_at) in [(0, 100), (2000, 2000)] {
            let mut observer = Observer::<()>::NONE;
            observer.set(Box::new(()));
            observer.set_idle_interval_ms(interval_ms);
            let mut context = Context::at(0);
            assert!(observer.take_if_due(&mut context).is_some());
            assert_eq!(context.next_step_at(), wake_at);
        }
    }
}

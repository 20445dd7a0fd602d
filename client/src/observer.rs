//! Calls a callback with the client after a step, at most ten times per second.

use crate::cluster::Context;
use std::boxed::Box;

const MIN_INTERVAL_MS: u32 = 100;
/// An idle client still runs a step this often, so that the callback can tell it from a client that is not called.
const MAX_INTERVAL_MS: u32 = 10_000;

/// The place for a callback `F`, which gets the client.
pub(crate) struct Observer<F: ?Sized> {
    callback: Option<Box<F>>,
    next_call_at: u64,
}

impl<F: ?Sized> Observer<F> {
    pub const NONE: Self = Observer { callback: None, next_call_at: 0 };

    pub fn set(&mut self, callback: Box<F>) {
        self.callback = Some(callback);
    }

    /// Removes the callback if it is to be called in this step. Put it back afterward. If a call would be too early, this asks
    /// for another step.
    pub fn take_if_due(&mut self, context: &mut Context<'_>) -> Option<Box<F>> {
        let callback = self.callback.take_if(|_| context.poll_timer(self.next_call_at).is_ready())?;
        self.next_call_at = context.time_after_ms(MIN_INTERVAL_MS);
        context.wake_at(context.time_after_ms(MAX_INTERVAL_MS));
        Some(callback)
    }
}

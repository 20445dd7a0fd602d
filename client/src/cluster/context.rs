//! What every part of a client works with: the settings, the time of this round, jitter, and the place for errors.

use super::backoff::Backoff;
use crate::config::Config;
use crate::error::Error;
use crate::slot::InvalidSlotFlag;
use crate::time::NEVER;
use core::task::Poll;
use oorandom::Rand32;

/// A client works in rounds. A part asks in every round for the wake-ups that it needs, so there is nothing to cancel.
pub(crate) struct Context<'m> {
    now: u64,
    wake_at: u64,
    config: &'m Config<'m>,
    /// For jitter and IDs, not for secrets.
    random: Rand32,
    last_error: Option<Error>,
    unreported_error: Option<Error>,
    invalid_slot: &'m InvalidSlotFlag,
}

impl<'m> Context<'m> {
    pub(super) fn new(config: &'m Config<'m>, random: Rand32, invalid_slot: &'m InvalidSlotFlag) -> Self {
        Context { now: 0, wake_at: 0, config, random, last_error: None, unreported_error: None, invalid_slot }
    }

    pub(super) fn begin(&mut self, now: u64) {
        (self.now, self.wake_at) = (now, NEVER);
    }

    /// When the next round is due.
    pub(super) fn next_round(&self) -> u64 {
        self.wake_at.max(self.now)
    }

    pub fn config(&self) -> &'m Config<'m> {
        self.config
    }

    pub fn now(&self) -> u64 {
        self.now
    }

    /// The time `ms` from now.
    pub fn after(&self, ms: u32) -> u64 {
        self.now + u64::from(ms)
    }

    #[inline(never)]
    pub fn wake_at(&mut self, time: u64) {
        self.wake_at = self.wake_at.min(time);
    }

    /// Asks for another round at once.
    pub fn wake(&mut self) {
        self.wake_at = 0;
    }

    /// Ready once `time` has come. Until then, it asks for a round at that time.
    #[inline(never)]
    pub fn poll_timer(&mut self, time: u64) -> Poll<()> {
        if time <= self.now {
            return Poll::Ready(());
        }
        self.wake_at(time);
        Poll::Pending
    }

    /// Counts a failure, and asks for a round after the pause.
    pub fn back_off(&mut self, backoff: &mut Backoff) {
        self.count_failure(backoff);
        self.wake_at(backoff.until());
    }

    /// Counts a failure of something that is only tried again on demand.
    pub(super) fn count_failure(&mut self, backoff: &mut Backoff) {
        backoff.extend(self.now, self.config, self.random.rand_u32());
    }

    #[inline(never)]
    pub fn random(&mut self) -> u32 {
        self.random.rand_u32()
    }

    /// Remembers an error that the caller retries, or reports in another way.
    pub fn note(&mut self, error: Error) {
        self.last_error = Some(error);
    }

    /// Remembers an error, and keeps it for the application if retrying is unlikely to fix it.
    pub fn report(&mut self, error: Error) {
        self.note(error);
        if !error.is_retriable() {
            self.unreported_error = Some(error);
        }
    }

    pub fn invalid_slot(&self) -> &'m InvalidSlotFlag {
        self.invalid_slot
    }

    /// Whether a bug may have corrupted the client's tables. See [`InvalidSlotFlag`].
    pub fn is_corrupt(&self) -> bool {
        self.invalid_slot.is_raised()
    }

    #[cfg(test)]
    pub fn corrupt(&self) {
        self.invalid_slot.raise_by_indexing();
    }

    pub fn has_error(&self) -> bool {
        self.unreported_error.is_some() || self.is_corrupt()
    }

    pub fn take_error(&mut self) -> Option<Error> {
        if self.is_corrupt() { Some(Error::Internal) } else { self.unreported_error.take() }
    }

    pub fn last_error(&self) -> Option<Error> {
        self.last_error
    }

    pub fn clear_last_error(&mut self) {
        self.last_error = None;
    }

    /// The best explanation for a lost request or a missed deadline.
    #[inline(never)]
    pub fn cause(&self) -> Error {
        self.last_error.unwrap_or(Error::TimedOut)
    }
}

#[cfg(test)]
impl Context<'static> {
    /// A round with the default settings.
    pub fn at(now: u64) -> Self {
        let mut context = Context::new(const { &Config::new("a,b") }, Rand32::new(0), InvalidSlotFlag::for_test());
        context.begin(now);
        context
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::AuthError;

    #[test]
    fn the_next_round_is_at_the_earliest_timer_that_has_not_fired() {
        let mut context = Context::at(10);
        assert_eq!([30, 10, 20].map(|time| context.poll_timer(time).is_ready()), [false, true, false]);
        assert_eq!(context.next_round(), 20);
        context.wake();
        assert_eq!(context.next_round(), 10);
    }

    #[test]
    fn an_outage_does_not_hide_a_wrong_password() {
        let mut context = Context::at(0);
        context.report(AuthError::Rejected.into());
        context.report(Error::TimedOut);
        assert_eq!((context.take_error(), context.take_error()), (Some(AuthError::Rejected.into()), None));
        assert_eq!(context.last_error(), Some(Error::TimedOut));
    }
}

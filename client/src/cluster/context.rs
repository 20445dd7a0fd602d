//! What every part of a client works with: the settings, the clock, random numbers, and the latest errors.

use super::backoff::Backoff;
use crate::config::Config;
use crate::error::Error;
use crate::platform::{HostOnly, IS_HOST, StdOnly};
use crate::slot::{InvalidSlotFlag, PartitionSlot};
use crate::time::NEVER;
use core::task::Poll;
use oorandom::Rand32;

/// About what it takes to connect to a bootstrap server and then to a broker, with DNS, TLS and SCRAM.
const ROUND_TRIPS_TO_CONNECT: u64 = 20;

/// The allowance for connecting is at most this many request timeouts.
const MAX_ALLOWED_TIMEOUTS: u64 = 3;

/// The settings, the current step's time and wake-ups, a random number generator, and the latest errors.
///
/// Each part asks again in every step for the wake-ups that it needs, so there are no timers to cancel.
pub(crate) struct Context<'m> {
    /// The uptime at the start of this step.
    now: u64,
    /// The earliest wake-up that a part has asked for in this step.
    wake_at: u64,
    config: &'m Config<'m>,
    /// For jitter and IDs, not for secrets.
    random: Rand32,
    last_error: Option<Error>,
    /// When and where the last error occurred. It is `None` once the client has recovered from that error.
    failure: StdOnly<Failure>,
    /// An error that retrying is unlikely to fix. It is kept until the application takes it.
    unreported_error: Option<Error>,
    invalid_slot_flag: &'m InvalidSlotFlag,
    /// See [`Client::grace_period`](crate::Client::grace_period).
    grace_period_ms: StdOnly<u32>,
    /// The longest round-trip time of any connection.
    round_trip_ms: HostOnly<u32>,
}

struct Failure {
    occurred_at: u64,
    source: FailureSource,
}

/// What has caused the last error. It decides whether a move to other brokers ends the failure.
#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "std"), allow(dead_code, reason = "only clients with `std` track their recovery"))]
pub(super) enum FailureSource {
    Connection,
    /// A broker has returned an error for a partition that it was believed to lead. A retired connection has no node ID.
    Leader(PartitionSlot, Option<i32>),
    Other,
}

/// The waits of a call that may have to connect first: its own timeout in milliseconds, and then the allowance for a slow link.
pub(crate) enum ConnectingTimeout {
    Own(u64),
    Allowance,
    Over,
}

impl ConnectingTimeout {
    /// How much longer to wait, or `None` if the call has timed out. The first wait measures the link for the second.
    pub fn next_wait_ms(&mut self, context: &Context<'_>) -> Option<u64> {
        match core::mem::replace(self, Self::Over) {
            Self::Own(ms) => {
                *self = Self::Allowance;
                Some(ms)
            }
            Self::Allowance if IS_HOST => Some(context.connecting_allowance_ms()),
            Self::Allowance | Self::Over => None,
        }
    }
}

impl<'m> Context<'m> {
    pub(super) fn new(config: &'m Config<'m>, random: Rand32, invalid_slot: &'m InvalidSlotFlag) -> Self {
        Context {
            now: 0,
            wake_at: 0,
            config,
            random,
            last_error: None,
            failure: StdOnly::NONE,
            unreported_error: None,
            invalid_slot_flag: invalid_slot,
            grace_period_ms: StdOnly::NONE,
            round_trip_ms: HostOnly::NONE,
        }
    }

    pub(super) fn begin_step(&mut self, now: u64) {
        self.now = now;
        self.wake_at = NEVER;
    }

    /// Moves the clock on between two steps.
    pub fn set_now(&mut self, now: u64) {
        self.now = now;
    }

    /// When the next step is due.
    pub fn next_step_at(&self) -> u64 {
        self.wake_at.max(self.now)
    }

    pub fn config(&self) -> &'m Config<'m> {
        self.config
    }

    pub fn grace_period_ms(&self) -> u32 {
        self.grace_period_ms.get().copied().unwrap_or(self.config.request_timeout_ms)
    }

    #[cfg(feature = "std")]
    pub fn set_grace_period_ms(&mut self, ms: u32) {
        self.grace_period_ms = StdOnly::new(|| ms);
    }

    pub(super) fn set_round_trip_ms(&mut self, ms: u32) {
        self.round_trip_ms = HostOnly::new(|| ms);
    }

    /// How much a slow link adds to the timeout of a call that may have to connect first, such as `ready`. It is 0 until a broker
    /// has answered, so a dead host fails no later.
    fn connecting_allowance_ms(&self) -> u64 {
        let round_trip_ms = u64::from(self.round_trip_ms.get().copied().unwrap_or(0));
        (round_trip_ms * ROUND_TRIPS_TO_CONNECT).min(u64::from(self.config.request_timeout_ms) * MAX_ALLOWED_TIMEOUTS)
    }

    /// How long a call waits for the cluster's metadata.
    #[cfg(feature = "std")]
    pub fn metadata_timeout_ms(&self) -> u64 {
        let timeout_ms = self.config.request_timeout_ms.max(self.grace_period_ms());
        u64::from(timeout_ms) + self.connecting_allowance_ms()
    }

    /// How long to wait for a topic that has never existed.
    pub fn new_topic_timeout_ms(&self) -> u32 {
        if self.config.create_topics { self.config.request_timeout_ms } else { self.grace_period_ms() }
    }

    pub fn now(&self) -> u64 {
        self.now
    }

    /// The time `ms` from now.
    pub fn time_after_ms(&self, ms: u32) -> u64 {
        self.now + u64::from(ms)
    }

    /// Asks for a step at `time` or earlier.
    #[inline(never)]
    pub fn wake_at(&mut self, time: u64) {
        self.wake_at = self.wake_at.min(time);
    }

    /// Asks for another step at once.
    pub fn wake_now(&mut self) {
        self.wake_at = 0;
    }

    /// Ready once `time` has come. Until then, it asks for a step at that time.
    #[inline(never)]
    pub fn poll_timer(&mut self, time: u64) -> Poll<()> {
        if time <= self.now {
            return Poll::Ready(());
        }
        self.wake_at(time);
        Poll::Pending
    }

    /// Counts a failure, and asks for a step at the end of the backoff.
    pub fn back_off(&mut self, backoff: &mut Backoff) {
        self.extend_backoff(backoff);
        self.wake_at(backoff.ends_at());
    }

    /// Counts a failure without asking for a step, for something that is only retried on demand.
    pub(super) fn extend_backoff(&mut self, backoff: &mut Backoff) {
        backoff.start_next_pause(self.now, self.config, self.random.rand_u32());
    }

    #[inline(never)]
    pub fn random(&mut self) -> u32 {
        self.random.rand_u32()
    }

    /// Sets the last error. The caller retries, or tells the application in another way.
    pub fn set_last_error(&mut self, error: Error) {
        self.set_last_error_from(error, || FailureSource::Other);
    }

    /// Sets the last error and its source. Only clients with `std` evaluate `source`.
    pub(super) fn set_last_error_from(&mut self, error: Error, source: impl FnOnce() -> FailureSource) {
        self.last_error = Some(error);
        self.failure = StdOnly::new(|| Failure { occurred_at: self.now, source: source() });
    }

    /// The source of the last error, unless the client has recovered from that error.
    pub(super) fn failure_source(&self) -> Option<FailureSource> {
        self.last_error.and(self.failure.get()).map(|failure| failure.source)
    }

    /// Notes that the client has recovered from the last error.
    pub(super) fn end_failure(&mut self) {
        self.failure = StdOnly::NONE;
    }

    /// Notes that a response is arriving, and whether it answers a retry of the request that caused the last error.
    ///
    /// The client has recovered if it is such a retry, or if a persistent error would have recurred by now. If the response has
    /// an error too, the code that reads it sets the last error again.
    pub(super) fn on_response(&mut self, is_retry: bool) {
        let recurs_within_ms = u64::from(self.config.request_timeout_ms) + u64::from(self.config.max_backoff_ms);
        if self.failure.get().is_some_and(|failure| is_retry || self.now > failure.occurred_at + recurs_within_ms) {
            self.end_failure();
        }
    }

    /// Notes that a leader has answered for a partition without an error, which ends an earlier failure of that partition.
    pub fn on_partition_fetched(&mut self, slot: PartitionSlot) {
        if matches!(self.failure_source(), Some(FailureSource::Leader(failed, _)) if failed == slot) {
            self.end_failure();
        }
    }

    /// The last error, unless the client has recovered from it. Only clients with `std` track that, so it is `None` in others.
    pub fn current_error(&self) -> Option<Error> {
        self.failure.get().and(self.last_error)
    }

    /// Sets the last error, and also keeps the error for the application if retrying is unlikely to fix it.
    pub fn report_error(&mut self, error: Error) {
        self.report_error_from(error, FailureSource::Other);
    }

    pub(super) fn report_error_from(&mut self, error: Error, source: FailureSource) {
        self.set_last_error_from(error, || source);
        if !error.is_retriable() {
            self.unreported_error = Some(error);
        }
    }

    pub fn invalid_slot_flag(&self) -> &'m InvalidSlotFlag {
        self.invalid_slot_flag
    }

    /// Whether a bug may have corrupted the client's tables. See [`InvalidSlotFlag`].
    pub fn are_tables_corrupt(&self) -> bool {
        self.invalid_slot_flag.is_raised()
    }

    #[cfg(test)]
    pub fn corrupt(&self) {
        self.invalid_slot_flag.raise_by_indexing();
    }

    /// Whether [`take_error`](Self::take_error) would return an error.
    pub fn has_unreported_error(&self) -> bool {
        self.unreported_error().is_some()
    }

    /// The error that `take_error` would return.
    pub fn unreported_error(&self) -> Option<Error> {
        if self.are_tables_corrupt() { Some(Error::Internal) } else { self.unreported_error }
    }

    /// Returns and clears the error for the application. A corrupt client keeps returning [`Error::Internal`].
    pub fn take_error(&mut self) -> Option<Error> {
        if self.are_tables_corrupt() { Some(Error::Internal) } else { self.unreported_error.take() }
    }

    pub fn last_error(&self) -> Option<Error> {
        self.last_error
    }

    pub fn clear_last_error(&mut self) {
        self.last_error = None;
    }

    /// The best explanation for a lost request or a missed deadline: the last error, or else a timeout.
    #[inline(never)]
    pub fn last_error_or_timeout(&self) -> Error {
        self.last_error.unwrap_or(Error::TimedOut)
    }
}

#[cfg(test)]
impl Context<'static> {
    /// A step with the default settings.
    pub fn at(now: u64) -> Self {
        let mut context = Context::new(const { &Config::new("a,b") }, Rand32::new(0), InvalidSlotFlag::for_test());
        context.begin_step(now);
        context
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::AuthError;

    #[test]
    fn the_next_step_is_at_the_earliest_timer_that_has_not_fired() {
        let mut context = Context::at(10);
        assert_eq!([30, 10, 20].map(|time| context.poll_timer(time).is_ready()), [false, true, false]);
        assert_eq!(context.next_step_at(), 20);
        context.wake_now();
        assert_eq!(context.next_step_at(), 10);
    }

    #[test]
    #[cfg(feature = "std")]
    fn an_error_is_current_until_other_responses_have_outlasted_its_retries() {
        let mut context = Context::at(0);
        context.set_last_error(Error::TimedOut);
        context.begin_step(context.config.request_timeout_ms.into());
        context.on_response(false);
        assert_eq!(context.current_error(), Some(Error::TimedOut));
        context.begin_step(3_600_000);
        assert_eq!(context.current_error(), Some(Error::TimedOut));
        context.on_response(false);
        assert_eq!((context.current_error(), context.last_error()), (None, Some(Error::TimedOut)));
    }

    #[test]
    #[cfg(feature = "std")]
    fn the_error_of_a_partition_is_current_until_that_partition_is_fetched() {
        let [failed, other] = [0, 1].map(crate::slot::Slot::at);
        let mut context = Context::at(0);
        context.set_last_error_from(Error::TimedOut, || FailureSource::Leader(failed, None));
        context.on_partition_fetched(other);
        assert_eq!(context.current_error(), Some(Error::TimedOut));
        context.on_partition_fetched(failed);
        assert_eq!(context.current_error(), None);
    }

    #[test]
    fn an_outage_does_not_hide_a_wrong_password() {
        let mut context = Context::at(0);
        context.report_error(AuthError::Rejected.into());
        context.report_error(Error::TimedOut);
        assert_eq!(context.take_error(), Some(AuthError::Rejected.into()));
        assert_eq!(context.take_error(), None);
        assert_eq!(context.last_error(), Some(Error::TimedOut));
    }
}

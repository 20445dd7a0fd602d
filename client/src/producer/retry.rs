//! A batch's failed attempts decide how it is retried, in the producer and in the outbox alike.
//!
//! | what has happened | the next attempt |
//! |---|---|
//! | one broken connection, or an error that can follow an append | sends the whole batch, which the broker can confirm |
//! | a timeout, or another broken connection | is a probe if the batch exceeds the send window |
//! | the partition accepts no records | is a probe unless the batch is small |
//! | a timeout, at any time | gets all the time that its size may need |
//! | many quick failures | waits longer, the more bytes keep failing |
//!
//! A *probe* consists of the batch's first few records. Rule 7 of the sequencer says why it is safe.

use crate::cluster::FAILURES_UNTIL_STUCK;
use crate::error::Error;
use kafka_view::ErrorCode;

/// A batch up to this size is cheap to resend, and within any reasonable size limit.
pub(super) const SMALL_BATCH_LEN: usize = 4 << 10;

/// After this many refused probes, a batch ends as unknown. The broker can only confirm the whole batch, and the link is
/// evidently unable to carry it.
pub(crate) const MAX_REFUSED_PROBES: u8 = 8;

/// This many [`AttemptFailure::ClosedAtOnce`] in a row suggest a request limit.
const CLOSES_UNTIL_UNSENDABLE: u8 = 6;

/// No broker is assumed to have a lower request limit, so a smaller record is never blamed for closed connections.
const MIN_REQUEST_LIMIT: usize = 250_000;

/// Once a batch is stuck, each failure lengthens its pause by a millisecond for this many stuck bytes.
const STUCK_BYTES_PER_PAUSE_MS: usize = 64;
const MAX_PAUSE_STEP_MS: usize = 2000;
const MAX_PAUSE_MS: u32 = 60_000;
const MIN_ATTEMPTS_PER_TIMEOUT: u32 = 16;

/// How an attempt has failed.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum AttemptFailure {
    TimedOut,
    /// The connection broke before the response.
    Broken,
    /// The connection broke right after the request began, as it does if a request exceeds a broker's size limit.
    ClosedAtOnce,
    /// The partition accepts no records, for example because it lacks replicas or the producer lacks a permission.
    Blocked,
    /// The broker has answered with any other error.
    OtherError,
}

/// What the earlier attempts at a batch's front have shown.
#[derive(Clone, Copy)]
pub(crate) struct RetryHistory {
    next_attempt: NextAttempt,
    /// The attempts that were answered or closed at once. Nothing but the pause limits their rate.
    quick_failures: u8,
    /// The failed attempts since the latest probe began, except blocked ones. A rebuilt batch starts at 1, because it may be a
    /// probe that was sent before.
    probe_attempts: u8,
    closes_in_a_row: u8,
    refused_probes: u8,
    has_timed_out: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum NextAttempt {
    First,
    Whole,
    ProbeIfAboveWindow,
    ProbeUnlessSmall,
    /// The front is a probe. The value is the length of the original front, in bytes.
    Probe(u32),
}

impl RetryHistory {
    pub const NEW: Self = RetryHistory {
        next_attempt: NextAttempt::First,
        quick_failures: 0,
        probe_attempts: 0,
        closes_in_a_row: 0,
        refused_probes: 0,
        has_timed_out: false,
    };

    /// An outbox stores no history, so it assumes that the link has failed to carry a batch that it rebuilds.
    pub const REBUILT: Self =
        RetryHistory { next_attempt: NextAttempt::ProbeIfAboveWindow, probe_attempts: 1, ..Self::NEW };

    /// The history of a batch that an outbox rebuilds because the broker has refused its probe.
    pub const RESTORED: Self = RetryHistory { next_attempt: NextAttempt::Whole, has_timed_out: true, ..Self::REBUILT };

    pub(super) fn record(&mut self, failure: AttemptFailure) {
        if !matches!(failure, AttemptFailure::TimedOut | AttemptFailure::Broken) {
            self.quick_failures = self.quick_failures.saturating_add(1);
        }
        if failure != AttemptFailure::Blocked {
            self.probe_attempts = self.probe_attempts.saturating_add(1);
        }
        self.has_timed_out |= failure == AttemptFailure::TimedOut;
        self.closes_in_a_row = match failure {
            AttemptFailure::ClosedAtOnce => self.closes_in_a_row.saturating_add(1),
            _ => 0,
        };
        self.next_attempt = match (self.next_attempt, failure) {
            (NextAttempt::Probe(_), _) => self.next_attempt,
            (_, AttemptFailure::Blocked) => NextAttempt::ProbeUnlessSmall,
            (_, AttemptFailure::OtherError) => NextAttempt::Whole,
            (NextAttempt::First, AttemptFailure::Broken | AttemptFailure::ClosedAtOnce) => NextAttempt::Whole,
            _ => NextAttempt::ProbeIfAboveWindow,
        };
    }

    pub fn has_timed_out(&self) -> bool {
        self.has_timed_out
    }

    pub fn is_stuck(&self) -> bool {
        self.quick_failures >= FAILURES_UNTIL_STUCK
    }

    /// The shortest pause before the next attempt, while batches of `stuck_len` bytes in all are stuck.
    pub fn min_pause_ms(&self, stuck_len: usize, delivery_timeout_ms: Option<u32>) -> u64 {
        let failures_while_stuck = self.quick_failures.saturating_sub(FAILURES_UNTIL_STUCK - 1);
        let step_ms = (stuck_len / STUCK_BYTES_PER_PAUSE_MS).min(MAX_PAUSE_STEP_MS);
        let pause_ms = step_ms * usize::from(failures_while_stuck);
        let limit_ms = (delivery_timeout_ms.unwrap_or(u32::MAX) / MIN_ATTEMPTS_PER_TIMEOUT).min(MAX_PAUSE_MS);
        (pause_ms as u64).min(limit_ms.into())
    }

    /// Whether the latest failure was [`AttemptFailure::ClosedAtOnce`], and no outage explains it.
    pub fn was_closed_at_once(&self) -> bool {
        self.closes_in_a_row > 0
    }

    /// Whether the broker's request limit could explain the latest failure of a batch of `len` bytes.
    pub fn may_exceed_request_limit(&self, len: usize) -> bool {
        len > MIN_REQUEST_LIMIT && self.was_closed_at_once()
    }

    /// Whether a batch of `len` bytes seems to exceed the broker's request limit. The broker has answered other requests on each
    /// of the connections that it has closed, because no batch is sent before that.
    pub fn suggests_request_limit(&self, len: usize) -> bool {
        self.may_exceed_request_limit(len) && self.closes_in_a_row >= CLOSES_UNTIL_UNSENDABLE
    }

    /// Notes that connections fail without the batch too, which explains the closed connections.
    pub fn on_outage(&mut self) {
        self.closes_in_a_row = 0;
    }

    /// Whether a front of `len` bytes should be replaced by a probe.
    pub fn calls_for_probe(&self, len: usize, window_len: usize) -> bool {
        match self.next_attempt {
            NextAttempt::ProbeIfAboveWindow => len > window_len,
            NextAttempt::ProbeUnlessSmall => len > SMALL_BATCH_LEN,
            NextAttempt::First | NextAttempt::Whole | NextAttempt::Probe(_) => false,
        }
    }

    pub fn start_probe(&mut self, original_len: usize) {
        self.next_attempt = NextAttempt::Probe(u32::try_from(original_len).unwrap_or(u32::MAX));
        self.probe_attempts = 0;
    }

    /// If the front is a probe, the length of the original front.
    pub fn original_len(&self) -> Option<usize> {
        if let NextAttempt::Probe(len) = self.next_attempt { Some(len as usize) } else { None }
    }

    /// Whether the error for a probe suggests that the broker has the original batch, so that it can confirm that batch.
    ///
    /// Some brokers compare only the first sequence number, and answer `DUPLICATE_SEQUENCE_NUMBER`. If an earlier attempt has
    /// stored the probe itself, they would confirm the original without having its other records.
    pub fn suggests_original_is_stored(&self, error: Error) -> bool {
        match error {
            Error::Broker(_, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER) => true,
            Error::Broker(_, ErrorCode::DUPLICATE_SEQUENCE_NUMBER) => self.probe_attempts == 1,
            _ => false,
        }
    }

    /// Ends a probe that the broker has refused with `error`. Returns the length of the original front, if that is to be resent.
    pub fn end_refused_probe(&mut self, error: Error) -> Option<usize> {
        let len = self.original_len()?;
        if !self.suggests_original_is_stored(error) || self.refused_probes == MAX_REFUSED_PROBES {
            return None;
        }
        self.refused_probes += 1;
        self.next_attempt = NextAttempt::Whole;
        Some(len)
    }
}

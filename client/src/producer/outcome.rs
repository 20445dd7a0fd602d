//! The outcome of a record, and the error that reports failed records to the callers of async and blocking producers.

use crate::error::Error;
use core::fmt;

/// What became of a record.
///
/// The guarantee holds if the cluster keeps what it has acknowledged, the topic is not recreated, and the producer can tell when
/// a broker may have forgotten it. For the last condition, [`producer_expiry_ms`](super::ProducerConfig::producer_expiry_ms) must
/// not be above the brokers' setting. The wall clock, if there is one, must also lag the brokers' clocks by less than a sixteenth
/// of that expiry time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Outcome {
    /// The partition has the record once, after the stored records that this producer accepted earlier.
    #[non_exhaustive]
    Stored {
        /// The offset of the delivery's first record, unless the broker left it out or only acknowledged a later batch.
        base_offset: Option<i64>,
    },
    /// The partition does not have the record.
    Refused(Error),
    /// The partition has the record once or not at all. Sending it again may duplicate it.
    Unknown(Error),
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::Stored { base_offset: Some(offset) } => write!(f, "stored at offset {offset}"),
            Outcome::Stored { base_offset: None } => f.write_str("stored"),
            Outcome::Refused(error) => write!(f, "refused: {error}"),
            Outcome::Unknown(error) => write!(f, "perhaps stored: {error}"),
        }
    }
}

/// Why the producer has stopped retrying a batch that no broker has refused for good.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum GiveUpReason {
    DeliveryTimeout,
    /// A broker that has stored the batch might not recognize it when it is sent again.
    UnsafeToResend,
    /// The topic has not appeared within the grace period.
    MissingTopic,
}

/// Why a call to an async or blocking producer failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum ProduceError {
    /// The record is invalid, or the client cannot work. Records accepted earlier stay queued.
    Client(Error),
    /// Records accepted earlier were not stored, or may not have been. A client or handle counts each such record in one error.
    #[non_exhaustive]
    Undelivered {
        /// The number of [refused](Outcome::Refused) records.
        refused: usize,
        /// The number of records whose outcome is [unknown](Outcome::Unknown).
        unknown: usize,
        /// The error of the first of these records. With a shared producer, it is the error of the last.
        cause: Error,
        /// Whether a `send` has returned the error. That call's own record was then not queued, and is in neither count.
        is_from_send: bool,
    },
}

impl ProduceError {
    pub(crate) fn undelivered(refused: usize, unknown: usize, cause: Error) -> Self {
        ProduceError::Undelivered { refused, unknown, cause, is_from_send: false }
    }

    /// Adds records to the totals, unless they were stored.
    pub(crate) fn count(totals: &mut Option<Self>, outcome: Outcome, records: usize) {
        let (Outcome::Refused(cause) | Outcome::Unknown(cause)) = outcome else { return };
        if let ProduceError::Undelivered { refused, unknown, .. } = totals.get_or_insert(Self::undelivered(0, 0, cause))
        {
            let count = if matches!(outcome, Outcome::Refused(_)) { refused } else { unknown };
            *count = count.saturating_add(records);
        }
    }

    /// The same error, as the result of a `send`.
    pub(crate) fn for_send(mut self) -> Self {
        if let ProduceError::Undelivered { is_from_send, .. } = &mut self {
            *is_from_send = true;
        }
        self
    }

    /// What the message has to say first.
    pub(crate) fn preface(self) -> &'static str {
        let is_from_send = matches!(self, ProduceError::Undelivered { is_from_send: true, .. });
        if is_from_send { "this record was not queued, because earlier records failed: " } else { "" }
    }
}

impl From<Error> for ProduceError {
    fn from(error: Error) -> Self {
        ProduceError::Client(error)
    }
}

impl fmt::Display for ProduceError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProduceError::Client(error) => error.fmt(f),
            ProduceError::Undelivered { refused, unknown, cause, .. } => {
                f.write_str(self.preface())?;
                write!(f, "records were not confirmed ({refused} refused, {unknown} unknown): {cause}")
            }
        }
    }
}

impl core::error::Error for ProduceError {}

//! What has failed, as a value to match on.

use crate::consumer::ConsumeError;
use crate::error::Error;
use crate::outbox::{Obstacle, OutboxError};
#[cfg(feature = "tokio")]
use crate::owned::delivery_error::DeliveryError;
use crate::producer::ProduceError;
use std::io;

/// What a [`ClientError`](super::ClientError) is about.
///
/// The variants hold the errors of the clients without a heap. Those errors all have a variant `Client`, which always appears
/// here as [`ErrorKind::Client`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The properties cannot be read or used.
    Properties,
    /// The operating system has failed a request, such as opening an outbox's file.
    Io(io::ErrorKind),
    /// The cluster cannot be reached or used, or a setting or an argument is invalid. Queued records stay queued.
    Client(Error),
    /// Records that a producer has accepted were not stored, or may not have been.
    Produce(ProduceError),
    /// A shared producer's record was not stored, or may not have been.
    #[cfg(feature = "tokio")]
    Delivery(DeliveryError),
    /// A consumer cannot read a topic, a partition or some records. It goes on with the others.
    Consume(ConsumeError),
    /// A job of `serve` has returned an error, or has panicked. In a consumer group, its record is not committed, and is the next
    /// record of its partition. In a share group, its record is released. [`topic`](super::ClientError::topic) names the topic,
    /// and `source` is the job's own error.
    #[cfg(feature = "tokio")]
    #[non_exhaustive]
    Job {
        /// The record's partition.
        partition: i32,
        /// The record's offset.
        offset: i64,
    },
    /// An outbox cannot store or forward records.
    Outbox(OutboxError<io::ErrorKind>),
    /// A full outbox has dropped its oldest records, as [`WhenFull::DropOldest`](crate::outbox::WhenFull::DropOldest) allows.
    #[non_exhaustive]
    Dropped {
        /// The number of records.
        records: u64,
    },
}

impl ErrorKind {
    /// The root cause, if it lies with the cluster, a connection or an argument.
    pub(in crate::owned) fn reason(self) -> Option<Error> {
        match self {
            ErrorKind::Client(cause) | ErrorKind::Produce(ProduceError::Undelivered { cause, .. }) => Some(cause),
            #[cfg(feature = "tokio")]
            ErrorKind::Delivery(DeliveryError::Refused(cause) | DeliveryError::Unknown(cause)) => Some(cause),
            ErrorKind::Outbox(
                OutboxError::Refused { cause, .. }
                | OutboxError::Held(Obstacle::Outage(cause) | Obstacle::Fault(cause) | Obstacle::Handler(cause)),
            ) => Some(cause),
            _ => None,
        }
    }
}

impl From<Error> for ErrorKind {
    fn from(error: Error) -> Self {
        ErrorKind::Client(error)
    }
}

impl From<ProduceError> for ErrorKind {
    fn from(error: ProduceError) -> Self {
        match error {
            ProduceError::Client(error) => ErrorKind::Client(error),
            error => ErrorKind::Produce(error),
        }
    }
}

impl From<ConsumeError> for ErrorKind {
    fn from(error: ConsumeError) -> Self {
        match error {
            ConsumeError::Client(error) => ErrorKind::Client(error),
            error => ErrorKind::Consume(error),
        }
    }
}

impl From<&OutboxError<io::Error>> for ErrorKind {
    fn from(error: &OutboxError<io::Error>) -> Self {
        ErrorKind::Outbox(match *error {
            OutboxError::Client(error) => return ErrorKind::Client(error),
            OutboxError::Storage(ref error) => OutboxError::Storage(error.kind()),
            OutboxError::Foreign => OutboxError::Foreign,
            OutboxError::NewerFormat => OutboxError::NewerFormat,
            OutboxError::OtherGeometry => OutboxError::OtherGeometry,
            OutboxError::Full => OutboxError::Full,
            OutboxError::Unconfirmed { records } => OutboxError::Unconfirmed { records },
            OutboxError::Held(obstacle) => OutboxError::Held(obstacle),
            OutboxError::Refused { records, cause } => OutboxError::Refused { records, cause },
            OutboxError::Damaged { records } => OutboxError::Damaged { records },
            OutboxError::RolledBack => OutboxError::RolledBack,
        })
    }
}

//! Why a call to an outbox failed.

use super::obstacle::Obstacle;
use crate::error::Error;
use core::fmt;

/// Why a call to an outbox failed. `E` is the error of its [`Storage`](super::Storage).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum OutboxError<E> {
    /// The storage failed. The next call reads it again, as after a restart.
    Storage(E),
    /// The storage holds something other than an outbox. Only `format` overwrites it.
    Foreign,
    /// A later release has written the storage.
    NewerFormat,
    /// The outbox in the storage was created for sectors of another size, number, position or kind.
    OtherGeometry,
    /// There is no room until records have been forwarded.
    Full,
    /// A setting or the record is invalid, or the memory is too small.
    Client(Error),
    /// The storage failed or a call was canceled before these records were synced. Each may or may not be forwarded.
    #[non_exhaustive]
    Unconfirmed {
        /// The number of records.
        records: u64,
    },
    /// The records wait for something that an operator has to repair. They stay in the outbox.
    Held(Obstacle),
    /// The cluster will never accept these records. The outbox has passed them to its handler. Without a handler, the outbox of a
    /// `Client` has moved them to the file `PATH.refused`, and any other outbox has discarded them.
    #[non_exhaustive]
    Refused {
        /// The number of records.
        records: u64,
        /// The reason for the last of them.
        cause: Error,
    },
    /// The storage lacks entries that were synced while this outbox was open. Either the storage is not responding, or the
    /// end of its log is damaged. Nothing is written, and the next call reads the storage again. An outbox that is opened
    /// afterwards continues with the entries that remain.
    RolledBack,
    /// These records are lost, because the storage is damaged.
    #[non_exhaustive]
    Damaged {
        /// The number of records.
        records: u64,
    },
}

impl<E> From<Error> for OutboxError<E> {
    fn from(error: Error) -> Self {
        OutboxError::Client(error)
    }
}

impl<E: fmt::Display> fmt::Display for OutboxError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OutboxError::Storage(error) => write!(f, "the storage failed: {error}"),
            OutboxError::Foreign => f.write_str("the storage holds something other than an outbox"),
            OutboxError::NewerFormat => f.write_str("the outbox has the format of a later release"),
            OutboxError::OtherGeometry => f.write_str("the outbox was made for a storage of another size or layout"),
            OutboxError::Full => f.write_str("the outbox is full"),
            OutboxError::Client(error) => error.fmt(f),
            OutboxError::Unconfirmed { records } => write!(f, "{records} records may not have reached the storage"),
            OutboxError::Held(obstacle) => write!(f, "the outbox holds its records: {obstacle}"),
            OutboxError::Refused { records, cause } => write!(f, "the cluster refused {records} records: {cause}"),
            OutboxError::Damaged { records } => write!(f, "{records} records are lost, because the storage is damaged"),
            OutboxError::RolledBack => f.write_str("the storage lacks entries that were synced to it"),
        }
    }
}

impl<E: fmt::Debug + fmt::Display> core::error::Error for OutboxError<E> {}

/// An [`OutboxError`] without its details, which the `BufferedStorage` keeps until the error is returned to the application. That keeps
/// futures and their code small.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum LogError {
    Storage,
    Foreign,
    NewerFormat,
    OtherGeometry,
    RolledBack,
    Full,
    /// An entry is too long for the buffer, for example because it was written with a larger one.
    BufferTooSmall,
    /// A bug may have corrupted the producer.
    Internal,
}

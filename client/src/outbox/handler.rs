//! The application's part in an outbox.

use super::record::StoredRecord;
use crate::error::Error;

/// Takes the records that the cluster refuses. A closure with the arguments of [`refused`](Self::refused) is a handler.
///
/// A handler can also keep state in the log, which agrees with the records after any power cut, unless a note is damaged.
/// The gateway keeps its clients' sequence numbers there. Such state changes only in [`apply`](Self::apply).
pub trait Handler {
    /// Whether the handler keeps state in the log. A quarter of each sector is then reserved for its summary.
    const KEEPS_NOTES: bool = false;

    /// Takes a record that the cluster will never take, and returns whether it may leave the outbox. If not, it holds the
    /// queue, and comes again each second. After a power cut, a record that has left can come once more.
    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool;

    /// Takes what has been appended to the log, in order. After a start or a failure, it gets the newest sector again.
    fn apply(&mut self, logged: Logged<'_>) {
        let _ = logged;
    }

    /// A note that leads from [`Logged::Start`] to the present state. Each new sector begins with it.
    ///
    /// It must be no longer than a quarter of a sector, and fit into the outbox's buffer.
    fn summary(&mut self) -> &[u8] {
        &[]
    }
}

/// What a [`Handler`] that keeps notes learns about the log. It should ignore variants that it does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Logged<'a> {
    /// The log is being read again. Forget everything.
    Start,
    /// A note or a summary.
    Note(&'a [u8]),
    /// A record, even if it is damaged now.
    Record,
}

impl<F: FnMut(&StoredRecord<'_>, Error)> Handler for F {
    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool {
        self(record, cause);
        true
    }
}

/// No handler. Refused records are only counted.
impl Handler for () {
    fn refused(&mut self, _: &StoredRecord<'_>, _: Error) -> bool {
        true
    }
}

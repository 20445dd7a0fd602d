//! The trait through which the application receives refused records, and keeps state of its own in the log.

use super::record::StoredRecord;
use crate::error::Error;

/// Receives the records that the cluster refuses. A closure with the arguments of [`refused`](Self::refused) is a handler.
///
/// A handler can also keep state in the log, as notes. After any power cut, that state agrees with the records, unless a note is
/// damaged. The gateway keeps its clients' sequence numbers there. Such state changes only in [`apply`](Self::apply).
pub trait Handler {
    /// Whether the handler keeps state in the log. A quarter of each sector is then reserved for its summary.
    const KEEPS_NOTES: bool = false;

    /// Receives a record that the cluster will never accept, and returns whether the record may leave the outbox. If not, the
    /// record blocks the queue, and is passed again each second. After a power cut, a record that has left can be passed once
    /// more.
    fn refused(&mut self, record: &StoredRecord<'_>, cause: Error) -> bool;

    /// Receives what is appended to the log, in order. After a start or a failure, the newest sector is replayed.
    fn apply(&mut self, logged: Logged<'_>) {
        let _ = logged;
    }

    /// Returns a note from which `apply` can restore the present state after [`Logged::Start`]. Each new sector begins with it.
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

/// No handler. Refused records are discarded.
impl Handler for () {
    fn refused(&mut self, _: &StoredRecord<'_>, _: Error) -> bool {
        true
    }
}

//! The state that the two halves of a relay share.

use crate::Str;
use crate::in_flight::InFlight;

/// The most bytes of a group ID or a topic name that the relay remembers. Kafka limits topic names to 249.
const MAX_NAME_LEN: usize = 255;

/// A copy of a group ID or a topic name.
pub(super) type Name = heapless::Vec<u8, MAX_NAME_LEN, u8>;

/// Copies a name, unless it is too long.
pub(super) fn copy_name(name: Str<'_>) -> Option<Name> {
    Name::from_slice(name.as_bytes()).ok()
}

/// The requests of a relayed connection that wait for their responses: at most eight. Further requests
/// [wait](super::RequestStep::Wait).
///
/// Put it into a `Mutex` if the two halves run in different threads, or into a `RefCell` if they run in one.
pub struct RequestsInFlight {
    /// An OffsetFetch request up to version 7 has its group ID with it, because its response names no group.
    pub(super) table: InFlight<8, Option<Name>>,
}

impl RequestsInFlight {
    pub(super) const fn new() -> Self {
        RequestsInFlight { table: InFlight::new() }
    }
}

show!(RequestsInFlight, |in_flight| { len: in_flight.table.len() });

//! The acknowledgements that wait for their response.
//!
//! The two halves may run in different threads, and a tap cannot use the table's lock. So the taps share atomics. They only load and
//! store them, because some microcontrollers have no other atomic operation.

use crate::Str;
use crate::relay::name::{MAX_LEN, Name};
use core::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use core::sync::atomic::{AtomicBool, AtomicU8, AtomicU16, AtomicU32};

/// The accepted, released and rejected jobs of one request.
pub(super) type Endings = [u32; 3];

/// The length that stands for an unknown group.
const NO_GROUP: u16 = u16::MAX;

/// The place for one request. The tap of requests writes it while it is free, and the tap of responses reads it while it is taken.
pub(super) struct Pending {
    is_taken: AtomicBool,
    number: AtomicU16,
    endings: [AtomicU32; 3],
    group_len: AtomicU16,
    group_id: [AtomicU8; MAX_LEN],
}

impl Pending {
    pub(super) const fn new() -> Self {
        Pending {
            is_taken: AtomicBool::new(false),
            number: AtomicU16::new(0),
            endings: [const { AtomicU32::new(0) }; 3],
            group_len: AtomicU16::new(0),
            group_id: [const { AtomicU8::new(0) }; MAX_LEN],
        }
    }
}

/// The places that the two taps of a relay share.
#[derive(Clone, Copy)]
pub(super) struct PendingRequests<'m>(pub(super) &'m [Pending]);

impl PendingRequests<'_> {
    /// Remembers a request, if there is room for it.
    #[inline]
    pub(super) fn insert(self, number: u16, group_id: Option<Str<'_>>, endings: Endings) {
        let Some(place) = self.0.iter().find(|place| !place.is_taken.load(Acquire)) else { return };
        place.number.store(number, Relaxed);
        for (stored, count) in place.endings.iter().zip(endings) {
            stored.store(count, Relaxed);
        }
        let group_len = group_id.and_then(|id| u8::try_from(id.len()).ok());
        place.group_len.store(group_len.map_or(NO_GROUP, u16::from), Relaxed);
        for (stored, byte) in place.group_id.iter().zip(group_id.unwrap_or_default().as_bytes()) {
            stored.store(*byte, Relaxed);
        }
        place.is_taken.store(true, Release);
    }

    /// Removes the request with this number. Returns its endings, and copies its group.
    #[inline]
    pub(super) fn remove(self, number: u16, group_id: &mut Option<Name>) -> Option<Endings> {
        let place = self.0.iter().find(|place| place.is_taken.load(Acquire) && place.number.load(Relaxed) == number)?;
        let stored_id = place.group_id.get(..place.group_len.load(Relaxed).into());
        *group_id = stored_id.map(|id| id.iter().map(|byte| byte.load(Relaxed)).collect());
        let endings = place.endings.each_ref().map(|count| count.load(Relaxed));
        place.is_taken.store(false, Release);
        Some(endings)
    }

    #[inline]
    pub(super) fn clear(self) {
        for place in self.0 {
            place.is_taken.store(false, Release);
        }
    }
}

//! Reads a message in one pass, as events.
//!
//! It does not check the message in advance, so reading `error_code` at the front of a large response only touches a few bytes.
//! A struct is one event, or several [parts](crate::Part) with the elements of its arrays in between. A part has a method for
//! each field, which returns `None` if the field belongs to another part:
//!
//! ```
//! use kafka_view::Events;
//! use kafka_view::messages::offset_fetch::{OffsetFetchResponseEvent as Event, OffsetFetchResponseView};
//!
//! let bytes = b"\0\0\0\0\x02\x02g\x02\x02t\x02\0\0\0\x05\0\0\0\0\0\0\0\x2a\0\0\0\x01\x01\0\0\0\0\0\0\0\0";
//! let mut partitions = Vec::new();
//! for event in Events::<OffsetFetchResponseView>::new(bytes, 9)? {
//!     match event? {
//!         Event::OffsetFetchResponseGroup(group) if group.is_start() => assert!(group.group_id() == Some("g".into())),
//!         Event::OffsetFetchResponsePartitions(partition) => partitions.extend(partition.partition_index()),
//!         _ => {}
//!     }
//! }
//! assert_eq!(partitions, [5]);
//! # Ok::<(), kafka_view::DecodeError>(())
//! ```
//!
//! [`ChunkedEvents`] returns the same events for messages larger than memory.

mod chunked;
mod feed;

pub use chunked::{ChunkedEvents, EventOf, Next};
#[cfg(not(test))] // only the relay needs it, which the unit tests leave out
pub(crate) use feed::Feed;

use crate::error::DecodeError;
use crate::message::{CHUNKED, Decode, IN_PARTS, PartEnd, ReadEvent};
use crate::schema::MAX_DEPTH;
use crate::show::ByteCount;
use crate::wire::Reader;
use core::iter::FusedIterator;
use core::marker::PhantomData;

/// A struct that the reader of events is currently inside, or an array of structs.
#[derive(Clone, Copy, Debug)]
struct OpenStruct {
    struct_id: u8,
    /// The number of the next field, or 0 between two structs.
    next_field: u8,
    /// The number of structs left in the array after this one.
    left: u32,
}

/// The position of a reader of events in the structure of a message, without any of its bytes.
///
/// The innermost struct has its own field, and the others shift when a struct opens or closes, which is rare. Without an index,
/// the compiler can keep this and the reader in registers.
#[derive(Clone, Copy, Debug)]
struct OpenStructs {
    innermost: OpenStruct,
    around: [OpenStruct; MAX_DEPTH - 1],
    /// The number of open structs; 0 after the end of the message.
    depth: u8,
}

impl OpenStructs {
    /// The position before the first event of a message.
    #[inline]
    fn new() -> Self {
        let none = OpenStruct { struct_id: 0, next_field: 0, left: 0 };
        OpenStructs { innermost: OpenStruct { left: 1, ..none }, around: [none; MAX_DEPTH - 1], depth: 1 }
    }

    #[inline]
    fn open(&mut self, struct_id: u8, count: u32) {
        self.around.copy_within(..MAX_DEPTH - 2, 1);
        // Field by field, so that the compiler keeps them in registers.
        let OpenStruct { struct_id: outer, next_field, left } = self.innermost;
        self.around[0] = OpenStruct { struct_id: outer, next_field, left };
        self.innermost = OpenStruct { struct_id, next_field: 0, left: count };
        self.depth = self.depth.wrapping_add(1);
    }

    #[inline]
    fn close(&mut self) {
        let OpenStruct { struct_id, next_field, left } = self.around[0];
        self.innermost = OpenStruct { struct_id, next_field, left };
        self.around.copy_within(1.., 0);
        self.depth = self.depth.wrapping_sub(1);
    }

    /// Gives up the rest of the message.
    fn end(&mut self) {
        self.depth = 0;
    }

    fn has_ended(&self) -> bool {
        self.depth == 0
    }

    /// Leaves the arrays that have ended. Returns whether the message has another part.
    #[inline]
    fn find_part(&mut self) -> bool {
        while self.innermost.next_field == 0 && self.innermost.left == 0 {
            self.close();
            if self.has_ended() {
                return false;
            }
        }
        true
    }

    /// Reads the next part, but does not move past it. The result is only valid if the reader has not failed.
    #[inline(always)]
    fn read_part<'a, E: ReadEvent<'a>, const MODE: u8>(&self, r: &mut Reader<'a>) -> (E, PartEnd) {
        E::read_event::<MODE>(self.innermost.struct_id, self.innermost.next_field, r)
    }

    /// Moves past a part.
    #[inline]
    fn pass_part<const MODE: u8>(&mut self, end: PartEnd) {
        if self.innermost.next_field == 0 {
            self.innermost.left = self.innermost.left.wrapping_sub(1);
        }
        self.innermost.next_field = end.next_field;
        // `ChunkedEvents` reads the content of bytes and records fields before it asks for the next event.
        if end.next_field != 0 && !(MODE == CHUNKED && end.content.is_payload()) {
            self.open(end.struct_id, end.count);
        }
    }
}

/// Iterates over the events of a message in wire order. Ends after the first error, including a truncated event.
#[derive(Clone, Copy)]
pub struct Events<'a, M> {
    r: Reader<'a>,
    place: OpenStructs,
    ended: bool,
    of: PhantomData<fn() -> M>,
}

show!(['a, M] Events<'a, M>, |events| { rest: ByteCount(events.r.rest().len()), ended });

impl<'a, M: Decode<'a>> Events<'a, M> {
    /// Starts a body that fills `bytes`.
    ///
    /// # Errors
    /// [`UnsupportedVersion`](crate::DecodeErrorKind::UnsupportedVersion). The iterator returns all other errors.
    #[inline]
    pub fn new(bytes: &'a [u8], version: i16) -> Result<Self, DecodeError> {
        Ok(Events { r: M::SCHEMA.reader(bytes, version)?, place: OpenStructs::new(), ended: false, of: PhantomData })
    }

    /// The unread bytes.
    #[must_use]
    pub fn rest(&self) -> &'a [u8] {
        self.r.rest()
    }
}

impl<'a, M: Decode<'a>> Iterator for Events<'a, M> {
    type Item = Result<M::Event, DecodeError>;

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn next(&mut self) -> Option<Self::Item> {
        if self.ended {
            return None;
        }
        if self.place.find_part() {
            let (event, end) = self.place.read_part::<M::Event, IN_PARTS>(&mut self.r);
            self.place.pass_part::<IN_PARTS>(end);
            if !self.r.failed() {
                return Some(Ok(event));
            }
        }
        self.ended = true;
        self.r.finish().err().map(Err)
    }
}

impl<'a, M: Decode<'a>> FusedIterator for Events<'a, M> {}

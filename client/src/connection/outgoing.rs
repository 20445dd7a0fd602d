//! The request that is being written.
//!
//! A request is encoded into the request buffer, except for its records. The records stay in the producer's memory, and are
//! spliced in between the encoded bytes as the socket writes.

use crate::error::{Error, Invalid, Resource};
use kafka_view::{ApiKey, EncodeError};

/// The position of records that are part of a request, and are sent without being copied.
#[derive(Clone, Copy)]
pub(crate) struct RecordsSplice {
    /// The number of encoded bytes between the previous splice and this one.
    pub encoded_len_before: usize,
    /// The offset of the records in [`SplicedRecords::bytes`], as if its two slices were concatenated.
    pub start: usize,
    pub len: usize,
}

impl RecordsSplice {
    pub const EMPTY: Self = RecordsSplice { encoded_len_before: 0, start: 0, len: 0 };
}

/// The records of the latest request that had any: the memory that holds them, and their positions.
#[derive(Clone, Copy, Default)]
pub(crate) struct SplicedRecords<'a> {
    pub bytes: [&'a [u8]; 2],
    pub splices: &'a [RecordsSplice],
}

impl<'a> SplicedRecords<'a> {
    /// The bytes that a splice refers to.
    pub fn records(&self, splice: &RecordsSplice) -> Option<&'a [u8]> {
        let [first, second] = self.bytes;
        let from_start = match splice.start.checked_sub(first.len()) {
            Some(start_in_second) => second.get(start_in_second..)?,
            None => first.get(splice.start..)?,
        };
        from_start.get(..splice.len)
    }
}

/// A connection's request buffer, and how much of its request has been written.
pub(super) struct OutgoingRequest<'m> {
    buffer: &'m mut [u8],
    /// The length of the frame, with its records.
    len: usize,
    written: usize,
    has_splices: bool,
}

impl<'m> OutgoingRequest<'m> {
    pub const fn new(buffer: &'m mut [u8]) -> Self {
        OutgoingRequest { buffer, len: 0, written: 0, has_splices: false }
    }

    /// The place for the next request.
    pub fn buffer(&mut self) -> &mut [u8] {
        debug_assert!(self.is_fully_written(), "the previous request should have been written");
        self.buffer
    }

    /// Starts to write the frame of `len` bytes that has been encoded into the buffer.
    pub fn start(&mut self, len: usize) {
        self.len = len;
        self.written = 0;
        self.has_splices = false;
    }

    /// Marks the frame that has just been started as one whose records come from a [`SplicedRecords`].
    pub fn enable_splices(&mut self) {
        self.has_splices = true;
    }

    /// Drops the request, even if it is partly written.
    pub fn clear(&mut self) {
        self.start(0);
    }

    /// Whether no bytes are left to write.
    pub fn is_fully_written(&self) -> bool {
        self.written == self.len
    }

    pub fn mark_written(&mut self, len: usize) {
        self.written += len.min(self.len - self.written);
    }

    pub fn has_unwritten_records(&self) -> bool {
        self.has_splices && !self.is_fully_written()
    }

    /// The unwritten bytes, in pieces that are not empty.
    pub fn unwritten_pieces<'a>(&'a self, payload: SplicedRecords<'a>) -> impl Iterator<Item = &'a [u8]> {
        let splices = if self.has_splices { payload.splices } else { &[] };
        let mut splices = splices.iter();
        let mut encoded = &*self.buffer;
        let mut pending_splice = None;
        let mut bytes_to_skip = self.written;
        let mut remaining_len = self.len;
        core::iter::from_fn(move || {
            while remaining_len > 0 {
                // Encoded bytes and records alternate.
                let piece = match pending_splice.take() {
                    Some(splice) => payload.records(splice)?,
                    None => {
                        pending_splice = splices.next().filter(|splice| splice.len > 0);
                        let len = pending_splice.map_or(remaining_len, |splice| splice.encoded_len_before);
                        let (piece, rest) = encoded.split_at_checked(len)?;
                        encoded = rest;
                        piece
                    }
                };
                remaining_len = remaining_len.saturating_sub(piece.len());
                let unwritten = piece.get(bytes_to_skip..).unwrap_or_default();
                bytes_to_skip = bytes_to_skip.saturating_sub(piece.len());
                if !unwritten.is_empty() {
                    return Some(unwritten);
                }
            }
            None
        })
    }
}

/// Converts the error of a request that cannot be encoded.
pub(super) fn encode_error(api: ApiKey, error: &EncodeError) -> Error {
    error.needed().map_or(Invalid::Request(api).into(), |needed| Resource::RequestBuffer.too_small_error(needed))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec::Vec;

    #[test]
    fn records_are_spliced_in_wherever_a_write_stops() {
        let splices = [
            RecordsSplice { encoded_len_before: 2, start: 4, len: 2 },
            RecordsSplice { encoded_len_before: 1, start: 0, len: 3 },
        ];
        let payload = SplicedRecords { bytes: [b"XYZ-", b"VW"], splices: &splices };
        for written in 0..=10 {
            let mut buffer = *b"abcde...";
            let mut outgoing = OutgoingRequest::new(&mut buffer);
            outgoing.start(10);
            outgoing.enable_splices();
            outgoing.mark_written(written);
            assert_eq!(outgoing.unwritten_pieces(payload).collect::<Vec<_>>().concat(), b"abVWcXYZde"[written..]);
            assert!(outgoing.unwritten_pieces(payload).all(|piece| !piece.is_empty()));
        }
    }
}

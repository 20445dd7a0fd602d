//! The request that is being written.

use crate::error::{Error, Invalid, Resource};
use kafka_view::{ApiKey, EncodeError};

/// Records that belong into a request, and are sent from where they are.
#[derive(Clone, Copy)]
pub(crate) struct Splice {
    /// The number of encoded bytes between the previous splice and this one.
    pub after: usize,
    /// The position in [`Payload::bytes`], whose two parts count as one.
    pub start: usize,
    pub len: usize,
}

impl Splice {
    pub const EMPTY: Self = Splice { after: 0, start: 0, len: 0 };
}

/// The records of the latest request that had any.
#[derive(Clone, Copy, Default)]
pub(crate) struct Payload<'a> {
    pub bytes: [&'a [u8]; 2],
    pub splices: &'a [Splice],
}

impl<'a> Payload<'a> {
    pub fn records(&self, splice: &Splice) -> Option<&'a [u8]> {
        let [first, second] = self.bytes;
        let (part, start) =
            splice.start.checked_sub(first.len()).map_or((first, splice.start), |start| (second, start));
        part.get(start..)?.get(..splice.len)
    }
}

pub(super) struct Outgoing<'m> {
    buffer: &'m mut [u8],
    /// The length of the frame, with its records.
    len: usize,
    written: usize,
    has_payload: bool,
}

impl<'m> Outgoing<'m> {
    pub const fn new(buffer: &'m mut [u8]) -> Self {
        Outgoing { buffer, len: 0, written: 0, has_payload: false }
    }

    /// The place for the next request.
    pub fn buffer(&mut self) -> &mut [u8] {
        debug_assert!(self.is_empty(), "the previous request should have been written");
        self.buffer
    }

    pub fn start(&mut self, len: usize, has_payload: bool) {
        (self.len, self.written, self.has_payload) = (len, 0, has_payload);
    }

    pub fn is_empty(&self) -> bool {
        self.written == self.len
    }

    pub fn advance(&mut self, len: usize) {
        self.written += len.min(self.len - self.written);
    }

    pub fn has_unwritten_records(&self) -> bool {
        self.has_payload && !self.is_empty()
    }

    /// The unwritten bytes, in pieces that are not empty.
    pub fn pieces<'a>(&'a self, payload: Payload<'a>) -> impl Iterator<Item = &'a [u8]> {
        let mut splices = if self.has_payload { payload.splices } else { &[] }.iter();
        let (mut encoded, mut records, mut skip, mut left) = (&*self.buffer, None, self.written, self.len);
        core::iter::from_fn(move || {
            while left > 0 {
                let piece = match records.take() {
                    Some(splice) => payload.records(splice)?,
                    None => {
                        records = splices.next().filter(|splice| splice.len > 0);
                        let piece;
                        (piece, encoded) = encoded.split_at_checked(records.map_or(left, |splice| splice.after))?;
                        piece
                    }
                };
                left = left.saturating_sub(piece.len());
                let unwritten = piece.get(skip..).filter(|unwritten| !unwritten.is_empty());
                skip = skip.saturating_sub(piece.len());
                if unwritten.is_some() {
                    return unwritten;
                }
            }
            None
        })
    }
}

pub(super) fn encode_error(api: ApiKey, error: &EncodeError) -> Error {
    error.needed().map_or(Invalid::Request(api).into(), |needed| Resource::RequestBuffer.needs(needed))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec::Vec;

    #[test]
    fn records_are_spliced_in_wherever_a_write_stops() {
        let splices = [Splice { after: 2, start: 4, len: 2 }, Splice { after: 1, start: 0, len: 3 }];
        let payload = Payload { bytes: [b"XYZ-", b"VW"], splices: &splices };
        for written in 0..=10 {
            let mut buffer = *b"abcde...";
            let mut outgoing = Outgoing::new(&mut buffer);
            outgoing.start(10, true);
            outgoing.advance(written);
            assert_eq!(outgoing.pieces(payload).collect::<Vec<_>>().concat(), b"abVWcXYZde"[written..]);
            assert!(outgoing.pieces(payload).all(|piece| !piece.is_empty()));
        }
    }
}

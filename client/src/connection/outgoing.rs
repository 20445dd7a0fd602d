//! The request that is being written.

use crate::error::{Error, Invalid, Resource};
use kafka_view::{ApiKey, EncodeError};

/// Records that belong into a request, and are sent from where they are.
#[derive(Clone, Copy, Default)]
pub(crate) struct Splice {
    /// The number of encoded bytes between the previous splice and this one.
    pub after: usize,
    /// The position in [`Payload::bytes`].
    pub start: usize,
    pub len: usize,
}

/// The records of the latest request that had any.
#[derive(Clone, Copy, Default)]
pub(crate) struct Payload<'a> {
    pub bytes: &'a [u8],
    pub splices: &'a [Splice],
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

    /// The contiguous bytes that follow the first `skip` unwritten ones.
    pub fn piece<'a>(&'a self, payload: Payload<'a>, skip: usize) -> Option<&'a [u8]> {
        let mut position = self.written + skip;
        let left = self.len.checked_sub(position).filter(|left| *left > 0)?;
        let mut encoded = &*self.buffer;
        for splice in if self.has_payload { payload.splices } else { &[] } {
            if position < splice.after {
                return encoded.get(position..splice.after);
            }
            position -= splice.after;
            if position < splice.len {
                return payload.bytes.get(splice.start + position..splice.start + splice.len);
            }
            position -= splice.len;
            encoded = encoded.get(splice.after..)?;
        }
        encoded.get(position..position + left)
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
        let payload = Payload { bytes: b"XYZ-VW", splices: &splices };
        for written in 0..=10 {
            let mut buffer = *b"abcde...";
            let (mut outgoing, mut rest) = (Outgoing::new(&mut buffer), Vec::new());
            outgoing.start(10, true);
            outgoing.advance(written);
            while let Some(piece) = outgoing.piece(payload, rest.len()) {
                rest.extend_from_slice(piece);
            }
            assert_eq!(rest, b"abVWcXYZde"[written..]);
        }
    }
}

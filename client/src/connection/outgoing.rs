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

pub(crate) struct Outgoing<'m> {
    pub(super) buffer: &'m mut [u8],
    /// The length of the frame, with its records.
    len: usize,
    written: usize,
    has_payload: bool,
}

impl<'m> Outgoing<'m> {
    pub(super) const fn new(buffer: &'m mut [u8]) -> Self {
        Outgoing { buffer, len: 0, written: 0, has_payload: false }
    }

    pub(super) fn start(&mut self, len: usize, has_payload: bool) {
        (self.len, self.written, self.has_payload) = (len, 0, has_payload);
    }

    pub fn is_empty(&self) -> bool {
        self.written == self.len
    }

    pub(super) fn advance(&mut self, len: usize) {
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

//! The part of an input that holds a header or a body.

use super::rows::Region;
use crate::error::Fault;
use kafka_view::messages::Message;
use kafka_view::schema::{FieldType, MessageKind};
use kafka_view::{DecodeError, varint};

/// A header or body, and its place in the input.
#[derive(Clone, Copy, Debug)]
pub struct Part<'a> {
    /// The declaration of the header or body.
    pub message: Message,
    /// Its version.
    pub version: i16,
    /// Its bytes and those that follow.
    pub bytes: &'a [u8],
    /// The offset of its first byte in the input.
    pub at: usize,
    /// Whether the bytes end with a complete frame, so no more can follow.
    pub in_frame: bool,
}

impl<'a> Part<'a> {
    pub(super) fn is_header(&self) -> bool {
        self.message.schema().kind == MessageKind::Header
    }

    /// Whether it is the body of a request or response.
    pub(super) fn is_body(&self) -> bool {
        matches!(self.message.schema().kind, MessageKind::Request | MessageKind::Response)
    }

    pub(super) fn is_flexible(&self) -> bool {
        self.message.schema().is_flexible(self.version)
    }

    /// Whether its records fields may end inside a batch: brokers cut the last one to limit the size of a fetch.
    pub(super) fn may_cut_batches(&self) -> bool {
        self.message.schema().kind == MessageKind::Response
    }

    pub(super) fn region(&self) -> Region {
        match self.message.schema().kind {
            MessageKind::Header => Region::Header,
            MessageKind::Request => Region::Request,
            _ => Region::Response,
        }
    }

    /// Converts an error in the part to an error in the input.
    pub(super) fn fault(&self, error: DecodeError) -> Fault {
        let fault = Fault::from(error).shifted(self.at as u64);
        if self.in_frame { fault.in_whole_frame() } else { fault }
    }

    /// The bytes from offset `at` of the input.
    pub(super) fn bytes_from(&self, at: usize) -> &'a [u8] {
        self.bytes.get(at.saturating_sub(self.at)..).unwrap_or(&[])
    }

    /// Reads the length at the start of `bytes`. Returns it with the number of bytes it takes, or `None` if it is null
    /// or incomplete. `is_short` means that the length has 16 bits where it is not a varint.
    pub(super) fn read_length(&self, field_type: FieldType, is_short: bool, bytes: &[u8]) -> Option<(usize, usize)> {
        let (len, size) = if self.is_flexible() && field_type != FieldType::ClassicString {
            let (compact, size) = varint::unsigned(bytes).ok()?;
            (compact.checked_sub(1)?, size)
        } else if is_short {
            (u16::from_be_bytes(*bytes.first_chunk()?).into(), 2)
        } else {
            (u32::from_be_bytes(*bytes.first_chunk()?), 4)
        };
        Some((usize::try_from(len).ok()?, size))
    }
}

//! The bytes that one peer has sent.

#![expect(clippy::arithmetic_side_effects, reason = "the length of a frame has 31 bits")]

use super::error::{Peer, RelayError};
use crate::frame::{self, FrameKind, PREFIX};
use crate::window::Window;

/// The received bytes of one direction.
pub(super) struct Incoming<'m> {
    pub(super) window: Window<'m>,
    peer: Peer,
    is_closed: bool,
}

/// The part of a frame that has arrived. The window has not released any of it.
pub(super) struct FrameStart<'w> {
    /// The size of the whole frame, with its length prefix.
    pub(super) size: usize,
    /// The received bytes after the length prefix.
    pub(super) content: &'w [u8],
    /// Whether the window has the whole frame, or as much of it as it can hold.
    pub(super) is_ready: bool,
}

impl<'m> Incoming<'m> {
    pub(super) const fn new(peer: Peer, memory: &'m mut [u8]) -> Self {
        Incoming { window: Window::new(memory), peer, is_closed: false }
    }

    /// Reports the result of a read into the window's space.
    pub(super) fn filled(&mut self, len: usize) {
        self.window.filled(len);
        self.is_closed |= len == 0;
    }

    /// Returns the start of the next frame, once its length has arrived.
    pub(super) fn frame_start(&self) -> Result<Option<FrameStart<'_>>, RelayError> {
        let unread = self.window.unread();
        let Some(rest) = unread.get(PREFIX..) else { return Ok(None) };
        // `InFlight` checks the minimum length, which depends on the state of SASL.
        let len = frame::length(unread, FrameKind::Raw, usize::MAX);
        let len = len.map_err(|error| RelayError::Invalid(self.peer, error))?;
        let size = PREFIX + len;
        let is_ready = unread.len() >= size.min(self.window.capacity());
        Ok(Some(FrameStart { size, content: rest.get(..len).unwrap_or(rest), is_ready }))
    }

    /// Whether the peer has closed its connection, and all of its bytes have left.
    pub(super) fn has_ended(&self) -> bool {
        self.is_closed && self.window.unread().is_empty()
    }

    /// Checks that more bytes can arrive.
    pub(super) fn check_open(&self) -> Result<(), RelayError> {
        if self.is_closed { Err(RelayError::Truncated(self.peer)) } else { Ok(()) }
    }

    /// Takes up to `left` received bytes, and subtracts their number from `left`. Returns `None` if none have arrived.
    pub(super) fn pass(&mut self, left: &mut usize) -> Result<Option<&[u8]>, RelayError> {
        let len = self.window.unread().len().min(*left);
        if len == 0 {
            return self.check_open().map(|()| None);
        }
        *left -= len;
        Ok(Some(self.window.take(len)))
    }
}

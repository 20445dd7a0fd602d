//! The bytes that one peer has sent.

#![expect(clippy::arithmetic_side_effects, reason = "the length of a frame has 31 bits")]

use super::error::{Peer, RelayError};
use super::last_send::LastSend;
use crate::frame::{self, FrameKind, PREFIX};
use crate::window::Window;

/// The received bytes of one direction.
pub(super) struct Incoming<'m> {
    pub(super) window: Window<'m>,
    pub(super) last_send: LastSend,
    peer: Peer,
    is_closed: bool,
}

/// How far a frame has come.
pub(super) enum Progress {
    /// The bytes of `last_send` come next.
    Send,
    NeedsBytes,
    End,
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
        Incoming { window: Window::new(memory), last_send: LastSend::NONE, peer, is_closed: false }
    }

    /// Forgets the connection.
    pub(super) fn reset(&mut self) {
        self.window.consume(usize::MAX);
        self.last_send = LastSend::NONE;
        self.is_closed = false;
    }

    /// The free memory. It leaves out the bytes that the user may still hand back.
    pub(super) fn space(&mut self) -> &mut [u8] {
        self.window.space_keeping(self.last_send.len_in_window())
    }

    /// Reports the result of a read into the window's space.
    pub(super) fn filled(&mut self, len: usize) {
        self.window.filled(len);
        // A read into no space says nothing about the connection.
        self.is_closed |= len == 0 && !self.space().is_empty();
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

    pub(super) const fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Whether the peer has closed its connection, and all of its bytes have left.
    pub(super) fn has_ended(&self) -> bool {
        self.is_closed && self.window.unread().is_empty()
    }

    /// Checks that more bytes can arrive.
    pub(super) fn check_open(&self) -> Result<(), RelayError> {
        if self.is_closed { Err(RelayError::Truncated(self.peer)) } else { Ok(()) }
    }

    /// Makes the received bytes of a frame with `left` more bytes the next `Send`, and subtracts their number from `left`.
    pub(super) fn pass(&mut self, left: &mut usize) -> Progress {
        if *left == 0 {
            return Progress::End;
        }
        let len = self.window.take(*left).len();
        *left -= len;
        self.last_send = LastSend::unchanged(len);
        if len == 0 { Progress::NeedsBytes } else { Progress::Send }
    }

    /// Drops the received bytes of a frame with `left` more bytes, and subtracts their number from `left`.
    pub(super) fn discard(&mut self, left: &mut usize) -> Progress {
        *left -= self.window.take(*left).len();
        if *left == 0 { Progress::End } else { Progress::NeedsBytes }
    }
}

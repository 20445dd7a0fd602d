//! Splits the received bytes into responses, which may be larger than the window.

use crate::bytes::take;
use crate::error::{Error, ProtocolError, Resource};
use crate::platform::IS_HOST;
use kafka_view::{ApiKey, Window, frame};

/// How far to read ahead of the reader. What it leaves in the window is moved to the front before the next read.
const READ_AHEAD_LEN: usize = 256 << 10;

pub(super) struct Incoming<'m> {
    window: Window<'m>,
    /// The number of bytes received. Like `end`, it wraps.
    received: usize,
    /// Where the latest response ends in the stream.
    end: usize,
    /// The length of its body, until it is finished.
    body_len: Option<usize>,
}

impl<'m> Incoming<'m> {
    pub const fn new(memory: &'m mut [u8]) -> Self {
        Incoming { window: Window::new(memory), received: 0, end: 0, body_len: None }
    }

    pub fn window(&mut self) -> &mut Window<'m> {
        &mut self.window
    }

    pub fn unread(&self) -> &[u8] {
        self.window.unread()
    }

    /// The length of the current response's body, once its header has arrived.
    pub fn body_len(&self) -> Option<usize> {
        self.body_len
    }

    pub fn clear(&mut self) {
        self.window.consume(usize::MAX);
        (self.received, self.end, self.body_len) = (0, 0, None);
    }

    /// The room for the next read. A reader that needs more than is read ahead gets it in further steps.
    pub fn space(&mut self) -> &mut [u8] {
        let (limit, space) = (READ_AHEAD_LEN - self.available() % READ_AHEAD_LEN, self.window.space());
        if IS_HOST { take(&mut { space }, limit) } else { space }
    }

    pub fn filled(&mut self, len: usize) {
        let before = self.available();
        self.window.filled(len);
        self.received = self.received.wrapping_add(self.available() - before);
    }

    pub fn available(&self) -> usize {
        self.window.unread().len()
    }

    /// The number of unread bytes of the latest response, including those that have not arrived.
    pub fn left(&self) -> usize {
        self.end.wrapping_sub(self.received).wrapping_add(self.available())
    }

    /// Whether the response waits for its reader rather than for the broker.
    pub fn awaits_reader(&self) -> bool {
        self.body_len.is_some() && self.available() >= self.left().min(self.window.capacity())
    }

    /// Drops what has arrived of the latest response. Returns whether that was all of it.
    pub fn skip(&mut self) -> bool {
        self.window.consume(self.left());
        self.left() == 0
    }

    /// Ends a response that has been skipped.
    pub fn end(&mut self) {
        debug_assert_eq!(self.left(), 0, "the response should have been skipped");
        self.body_len = None;
    }

    /// Starts the next response, if its header has arrived.
    pub fn start(&mut self, api: ApiKey, version: i16, correlation_id: i32) -> Result<(), Error> {
        match frame::response_preamble(self.window.unread(), api, version, usize::MAX) {
            Ok(preamble) if preamble.correlation_id == correlation_id => {
                self.window.consume(preamble.size);
                self.end = self.end.wrapping_add(preamble.size + preamble.body_len);
                self.body_len = Some(preamble.body_len);
                Ok(())
            }
            Ok(_) => Err(ProtocolError::Correlation.into()),
            Err(error) if error.is_incomplete() => Resource::Window.check(self.window.capacity(), self.available() + 1),
            Err(_) => Err(ProtocolError::Malformed(api).into()),
        }
    }

    /// The body of the response, once all of it is in the window.
    pub fn body(&self) -> Result<Option<&[u8]>, Error> {
        let Some(len) = self.body_len else { return Ok(None) };
        Resource::Window.check(self.window.capacity(), len)?;
        Ok(self.window.unread().get(..len))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn receive(incoming: &mut Incoming<'_>, bytes: &[u8]) {
        incoming.window().space()[..bytes.len()].copy_from_slice(bytes);
        incoming.filled(bytes.len());
    }

    #[test]
    fn a_response_larger_than_the_window_can_be_skipped() {
        let mut memory = [0; 10];
        let mut incoming = Incoming::new(&mut memory);
        receive(&mut incoming, &[0, 0, 0, 16, 0, 0, 0, 7, 1, 2]);
        incoming.start(ApiKey::METADATA, 4, 7).unwrap();
        assert_eq!(incoming.body(), Err(Resource::Window.needs(12)));
        assert!(!incoming.skip() && !incoming.awaits_reader());
        receive(&mut incoming, &[0; 10]);
        assert!(incoming.awaits_reader() && incoming.skip());
    }

    #[test]
    fn a_large_window_fills_in_steps() {
        let mut memory = std::vec![0; 2 * READ_AHEAD_LEN + 10];
        let mut incoming = Incoming::new(&mut memory);
        incoming.filled(100);
        let steps = [(); 4].map(|()| {
            let len = incoming.space().len();
            incoming.filled(len);
            len
        });
        assert_eq!(
            steps,
            if IS_HOST { [READ_AHEAD_LEN - 100, READ_AHEAD_LEN, 10, 0] } else { [2 * READ_AHEAD_LEN - 90, 0, 0, 0] }
        );
    }

    #[test]
    fn a_header_has_to_be_whole_and_to_match() {
        let mut memory = [0; 10];
        let mut incoming = Incoming::new(&mut memory);
        receive(&mut incoming, &[0, 0, 0, 4, 0, 0, 0]);
        assert_eq!((incoming.start(ApiKey::METADATA, 4, 7), incoming.body_len()), (Ok(()), None));
        receive(&mut incoming, &[8]);
        assert_eq!(incoming.start(ApiKey::METADATA, 4, 7), Err(ProtocolError::Correlation.into()));
    }
}

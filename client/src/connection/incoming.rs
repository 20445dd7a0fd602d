//! Splits the received bytes into responses, which may be larger than the window.
//!
//! A reader consumes a response directly from the window. Counting the received bytes shows how much of the response is left.

use crate::bytes::split_off_front;
use crate::error::{Error, ProtocolError, Resource};
use kafka_view::{ApiKey, Window, frame};

/// The most bytes to receive in one read. The limit keeps copying cheap, because the bytes that the response's reader leaves in
/// the window are moved to the front before the next read.
const READ_AHEAD_LEN: usize = 256 << 10;

/// A connection's receive window, and the position of the current response in it.
pub(super) struct IncomingResponses<'m> {
    window: Window<'m>,
    /// The number of bytes received. Like `response_end`, it wraps.
    total_received: usize,
    /// Where the latest response ends in the stream.
    response_end: usize,
    /// The length of the latest response's body, until that response ends.
    body_len: Option<usize>,
}

impl<'m> IncomingResponses<'m> {
    pub const fn new(memory: &'m mut [u8]) -> Self {
        IncomingResponses { window: Window::new(memory), total_received: 0, response_end: 0, body_len: None }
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
        self.total_received = 0;
        self.response_end = 0;
        self.body_len = None;
    }

    /// The room for the next read. A reader that needs more than [`READ_AHEAD_LEN`] gets the rest in further reads.
    pub fn receive_space(&mut self) -> &mut [u8] {
        let limit = READ_AHEAD_LEN - self.buffered_len() % READ_AHEAD_LEN;
        let mut space = self.window.space();
        split_off_front(&mut space, limit)
    }

    pub fn on_received(&mut self, len: usize) {
        let before = self.buffered_len();
        self.window.filled(len);
        self.total_received = self.total_received.wrapping_add(self.buffered_len() - before);
    }

    /// The number of unread bytes in the window, of any response.
    pub fn buffered_len(&self) -> usize {
        self.window.unread().len()
    }

    /// The number of unread bytes of the latest response, including those that have not arrived.
    pub fn unread_response_len(&self) -> usize {
        self.response_end.wrapping_sub(self.total_received).wrapping_add(self.buffered_len())
    }

    /// Whether the response is held up by its reader rather than by the broker: all of it has arrived, or the window is full.
    pub fn is_waiting_for_reader(&self) -> bool {
        self.body_len.is_some() && self.buffered_len() >= self.unread_response_len().min(self.window.capacity())
    }

    /// Drops the bytes of the latest response that have arrived. Returns whether the whole response has been dropped.
    pub fn skip_body(&mut self) -> bool {
        self.window.consume(self.unread_response_len());
        self.unread_response_len() == 0
    }

    /// Ends a response that has been skipped.
    pub fn end_response(&mut self) {
        debug_assert_eq!(self.unread_response_len(), 0, "the response should have been skipped");
        self.body_len = None;
    }

    /// Drops the responses with other correlation IDs. Returns whether [`read_header`](Self::read_header) can go on.
    pub fn skip_to_response(&mut self, correlation_id: i32) -> bool {
        while self.skip_body() {
            // The header of ApiVersions is the correlation ID alone, with which every header starts.
            match frame::response_preamble(self.window.unread(), ApiKey::API_VERSIONS, 0, usize::MAX) {
                Ok(other) if other.correlation_id != correlation_id => {
                    self.response_end = self.response_end.wrapping_add(other.size + other.body_len);
                }
                Err(error) if error.is_incomplete() => return false,
                _ => return true,
            }
        }
        false
    }

    /// Starts the next response, if its header has arrived.
    pub fn read_header(&mut self, api: ApiKey, version: i16, correlation_id: i32) -> Result<(), Error> {
        match frame::response_preamble(self.window.unread(), api, version, usize::MAX) {
            Ok(preamble) if preamble.correlation_id == correlation_id => {
                self.window.consume(preamble.size);
                self.response_end = self.response_end.wrapping_add(preamble.size + preamble.body_len);
                self.body_len = Some(preamble.body_len);
                Ok(())
            }
            Ok(_) => Err(ProtocolError::Correlation.into()),
            Err(error) if error.is_incomplete() => {
                Resource::Window.check_capacity(self.window.capacity(), self.buffered_len() + 1)
            }
            Err(_) => Err(ProtocolError::Malformed(api).into()),
        }
    }

    /// The body of the response, once all of it is in the window.
    pub fn body(&self) -> Result<Option<&[u8]>, Error> {
        let Some(len) = self.body_len else { return Ok(None) };
        Resource::Window.check_capacity(self.window.capacity(), len)?;
        Ok(self.window.unread().get(..len))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn receive(incoming: &mut IncomingResponses<'_>, bytes: &[u8]) {
        incoming.window().space()[..bytes.len()].copy_from_slice(bytes);
        incoming.on_received(bytes.len());
    }

    #[test]
    fn a_response_larger_than_the_window_can_be_skipped() {
        let mut memory = [0; 10];
        let mut incoming = IncomingResponses::new(&mut memory);
        receive(&mut incoming, &[0, 0, 0, 16, 0, 0, 0, 7, 1, 2]);
        incoming.read_header(ApiKey::METADATA, 4, 7).unwrap();
        assert_eq!(incoming.body(), Err(Resource::Window.too_small_error(12)));
        assert!(!incoming.skip_body());
        assert!(!incoming.is_waiting_for_reader());
        receive(&mut incoming, &[0; 10]);
        assert!(incoming.is_waiting_for_reader());
        assert!(incoming.skip_body());
    }

    #[test]
    fn the_responses_before_a_wanted_one_are_skipped_in_chunks_of_any_size() {
        let others = [&[0, 0, 0, 4, 0, 0, 0, 5][..], &[0, 0, 0, 34, 0, 0, 0, 6], &[7; 30]].concat();
        let stream = [&others[..], &[0, 0, 0, 5, 0, 0, 0, 7, 9]].concat();
        for chunk_len in 1..=12 {
            let mut memory = [0; 20];
            let mut incoming = IncomingResponses::new(&mut memory);
            let mut received = 0;
            for chunk in stream.chunks(chunk_len) {
                receive(&mut incoming, chunk);
                received += chunk.len();
                assert_eq!(incoming.skip_to_response(7), received >= others.len() + 8);
            }
            incoming.read_header(ApiKey::METADATA, 4, 7).unwrap();
            assert_eq!(incoming.body(), Ok(Some(&[9][..])));
        }
    }

    #[test]
    fn a_large_window_fills_in_several_reads() {
        let mut memory = std::vec![0; 2 * READ_AHEAD_LEN + 10];
        let mut incoming = IncomingResponses::new(&mut memory);
        incoming.on_received(100);
        let reads = [(); 4].map(|()| {
            let len = incoming.receive_space().len();
            incoming.on_received(len);
            len
        });
        assert_eq!(reads, [READ_AHEAD_LEN - 100, READ_AHEAD_LEN, 10, 0]);
    }

    #[test]
    fn a_header_has_to_be_whole_and_to_match() {
        let mut memory = [0; 10];
        let mut incoming = IncomingResponses::new(&mut memory);
        receive(&mut incoming, &[0, 0, 0, 4, 0, 0, 0]);
        assert_eq!(incoming.read_header(ApiKey::METADATA, 4, 7), Ok(()));
        assert_eq!(incoming.body_len(), None);
        receive(&mut incoming, &[8]);
        assert_eq!(incoming.read_header(ApiKey::METADATA, 4, 7), Err(ProtocolError::Correlation.into()));
    }
}

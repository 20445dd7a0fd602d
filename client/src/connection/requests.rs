//! Encodes requests, and puts them in flight.

use super::outgoing::{Splice, encode_error};
use super::state::{Connection, Phase, Sent, ring_index};
use crate::error::{Error, NetworkError};
use kafka_view::{ApiKey, EncodeError, Request, frame};

impl Connection<'_> {
    /// Encodes a request, and returns its correlation ID. `wait_ms` extends the timeout, for a long poll.
    ///
    /// # Errors
    ///
    /// The request cannot be encoded, the connection is closed, or it is not ready yet ([`Error::Full`]).
    pub fn send<R: Request>(&mut self, request: &R, version: i16, wait_ms: u32) -> Result<i32, Error> {
        self.check_ready()?;
        let encoded = self.encode(request, version);
        self.enqueue(R::API_KEY, version, wait_ms, &encoded)
    }

    /// Sends a request without copying its records. `splices` has their places, and gets the distances between them.
    pub(crate) fn send_spliced<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        splices: &mut [Splice],
    ) -> Result<i32, Error> {
        self.check_ready()?;
        let client_id = Some(self.config.client_id.into());
        let pieces = frame::request_pieces(request, version, self.next_id(), client_id, self.outgoing.buffer);
        let encoded = pieces.map(|mut pieces| {
            let len = pieces.left();
            for splice in splices {
                splice.after = pieces.first().len();
                pieces.advance(splice.after + splice.len);
            }
            len
        });
        let id = self.enqueue(R::API_KEY, version, 0, &encoded)?;
        self.outgoing.start(encoded.unwrap_or(0), true);
        Ok(id)
    }

    #[inline(never)]
    fn check_ready(&self) -> Result<(), Error> {
        match self.is_ready() {
            true => Ok(()),
            false if self.is_open() => Err(Error::Full),
            false => Err(self.error.unwrap_or(NetworkError::Closed.into())),
        }
    }

    pub(super) fn encode(&mut self, request: &impl Request, version: i16) -> Result<usize, EncodeError> {
        frame::encode_request(
            request,
            version,
            self.next_id(),
            Some(self.config.client_id.into()),
            self.outgoing.buffer,
        )
    }

    /// Puts the encoded request in flight.
    #[inline(never)]
    pub(super) fn enqueue(
        &mut self,
        api: ApiKey,
        version: i16,
        wait_ms: u32,
        encoded: &Result<usize, EncodeError>,
    ) -> Result<i32, Error> {
        self.outgoing.start(*encoded.as_ref().map_err(|error| encode_error(api, error))?, false);
        let id = self.next_id();
        if let Some(sent) = self.sent.get_mut(ring_index(id)) {
            *sent = Sent { api, version, wait_ms, is_finished: false };
        }
        self.in_flight += 1;
        if self.in_flight == 1 {
            self.restart_timeout();
        }
        if wait_ms > 0 {
            self.next_poll_at = self.now + u64::from(wait_ms.min(self.config.backoff_ms));
        }
        if self.phase == Phase::Ready {
            self.idle_at = self.now + u64::from(wait_ms.saturating_add(self.config.max_idle_ms));
        }
        Ok(id)
    }

    pub(crate) fn written(&mut self, len: usize) {
        self.outgoing.advance(len);
        // A dead connection accepts bytes too, so later requests must not extend the timeout of the oldest.
        self.has_progressed |= len > 0 && self.in_flight == 1;
    }
}

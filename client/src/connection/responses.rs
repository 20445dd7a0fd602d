//! Matches responses to the requests in flight.

use super::state::{Connection, Phase, Sent, ring_index};
use crate::error::{Error, NetworkError, ProtocolError};
use kafka_view::{ApiKey, Decode, Request, Window};

/// What has become of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Status {
    /// Its response has not started, or an earlier one has to be finished first.
    Pending,
    /// The body of its response is next in the window.
    #[non_exhaustive]
    Arriving {
        /// The version of the request.
        version: i16,
        /// The length of the whole body.
        len: usize,
    },
    /// It is no longer in flight. If the connection failed, the broker may still have executed it.
    Lost,
}

impl<'m> Connection<'m> {
    /// The correlation ID of the oldest request in flight, if it is of this API.
    pub(crate) fn oldest_of(&self, api: ApiKey) -> Option<i32> {
        (self.in_flight > 0 && self.oldest().api == api).then_some(self.oldest_id)
    }

    /// What has become of the request with a correlation ID.
    #[must_use]
    #[inline(never)]
    pub fn status(&self, id: i32) -> Status {
        match self.incoming.body_len {
            _ if id.wrapping_sub(self.oldest_id) as usize >= self.in_flight() => Status::Lost,
            Some(len) if id == self.oldest_id && !self.oldest().is_finished => {
                Status::Arriving { version: self.oldest().version, len }
            }
            _ => Status::Pending,
        }
    }

    /// Whether [`response`](Self::response) has a result.
    pub(crate) fn has_result(&self, id: i32) -> bool {
        !matches!(self.body(id), Ok(None))
    }

    #[inline(never)]
    pub(super) fn body(&self, id: i32) -> Result<Option<&[u8]>, Error> {
        match self.status(id) {
            Status::Pending => Ok(None),
            Status::Arriving { .. } => self.incoming.body(),
            Status::Lost => Err(self.error.unwrap_or(NetworkError::Closed.into())),
        }
    }

    /// Decodes the response to a request of type `R` once all of it has arrived. Call [`finish`](Self::finish) afterward.
    ///
    /// # Errors
    ///
    /// The request is lost, or the response is malformed or larger than the [window](Self::window).
    pub fn response<R: Request>(&self, id: i32) -> Result<Option<R::Response<'_>>, Error> {
        self.body(id)?.map(|body| decode::<R>(body, self.oldest().version)).transpose()
    }

    /// The received bytes, for reading an [arriving](Status::Arriving) response of any size with `ChunkedEvents`.
    /// No timeout runs while the window is full.
    pub fn window(&mut self) -> &mut Window<'m> {
        &mut self.incoming.window
    }

    /// Ends a request. What is unread of its response is skipped, whenever it arrives.
    #[inline(never)]
    pub fn finish(&mut self, id: i32) {
        if self.status(id) != Status::Lost {
            if let Some(sent) = self.sent.get_mut(ring_index(id)) {
                sent.is_finished = true;
            }
            self.find_response();
        }
    }

    /// Ends the oldest request.
    pub(crate) fn finish_response(&mut self) {
        self.finish(self.oldest_id);
    }

    pub(crate) fn received(&mut self, len: usize) {
        self.incoming.filled(len);
        self.has_progressed |= len > 0;
    }

    /// Skips finished responses, and starts the next.
    pub(super) fn find_response(&mut self) {
        if let Err(error) = self.try_find_response() {
            self.fail(error);
        }
    }

    fn try_find_response(&mut self) -> Result<(), Error> {
        while self.in_flight > 0 {
            let Sent { api, version, is_finished, .. } = *self.oldest();
            if self.incoming.body_len.is_none() {
                match (self.phase, self.incoming.window.unread()) {
                    (Phase::Negotiating, [0x15, ..]) => return Err(ProtocolError::Tls.into()),
                    (Phase::Negotiating, [1..=u8::MAX, ..]) => return Err(ProtocolError::NotKafka.into()),
                    // A premature response must not free records that are still being written.
                    _ if self.in_flight == 1 && !self.outgoing.is_empty() => return Ok(()),
                    _ => self.incoming.start(api, version, self.oldest_id)?,
                }
            }
            if !(is_finished && self.incoming.body_len.is_some() && self.incoming.skip()) {
                return Ok(());
            }
            self.incoming.body_len = None;
            (self.oldest_id, self.in_flight) = (self.oldest_id.wrapping_add(1), self.in_flight - 1);
            self.has_answered |= self.phase == Phase::Ready;
            self.has_changed = true;
            self.restart_timeout();
        }
        if self.incoming.available() > 0 { Err(ProtocolError::Correlation.into()) } else { Ok(()) }
    }
}

pub(super) fn decode<R: Request>(body: &[u8], version: i16) -> Result<R::Response<'_>, Error> {
    let decoded = R::Response::decode_prefix(body, version);
    decoded.map(|(response, _)| response).map_err(|_| ProtocolError::Malformed(R::API_KEY).into())
}

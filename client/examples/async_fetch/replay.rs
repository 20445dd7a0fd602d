//! A network that plays the broker with a recorded response.

use kafka_view::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::{ApiKey, frame};
use kafka_view_client::adapters::{Blocking, Network};
use kafka_view_client::{Address, NetworkError, Time};
use std::collections::VecDeque;
use std::io::Read;

/// Answers ApiVersions, and any other request with one frame. The bytes arrive nine at a time.
pub struct Replay<'a> {
    offered: [ApiVersion<'static>; 1],
    response: &'a [u8],
    unread: VecDeque<u8>,
}

impl<'a> Replay<'a> {
    pub fn new(api_key: ApiKey, version: i16, response: &'a [u8]) -> Self {
        let offered = [ApiVersion { api_key, min_version: version, max_version: version, ..Default::default() }];
        Replay { offered, response, unread: VecDeque::new() }
    }

    fn answer(&self, request: &[u8]) -> Option<Vec<u8>> {
        let request = RequestHeaderView::preamble(request.get(frame::PREFIX..)?).ok()?;
        let mut out = Vec::new();
        if request.api_key == ApiKey::API_VERSIONS {
            let versions = ApiVersionsResponse { api_keys: (&self.offered).into(), ..Default::default() };
            frame::append_response(&versions, request.api_version, request.correlation_id, &mut out).ok()?;
        } else {
            out.extend(self.response);
            *out.get_mut(frame::PREFIX..)?.first_chunk_mut()? = request.correlation_id.to_be_bytes();
        }
        Some(out)
    }
}

impl Blocking for Replay<'_> {}

impl Network for Replay<'_> {
    fn now(&mut self) -> Time {
        Time::new(0, None)
    }

    fn entropy(&mut self) -> [u8; 32] {
        [0; 32] // there is no login
    }

    fn prepare_connect(&mut self, _: &kafka_view_client::Config<'_>) {}

    async fn connect(&mut self, _socket: usize, _address: Address<'_>, _deadline: u64) -> Result<(), NetworkError> {
        Ok(())
    }

    async fn write(&mut self, _socket: usize, pieces: &[&[u8]], _deadline: u64) -> Result<usize, NetworkError> {
        let request = pieces.concat();
        self.unread.extend(self.answer(&request).ok_or(NetworkError::Closed)?);
        Ok(request.len())
    }

    async fn read(&mut self, _socket: usize, buffer: &mut [u8]) -> Result<usize, NetworkError> {
        (&mut self.unread).take(9).read(buffer).map_err(|_| NetworkError::Other)
    }

    fn close(&mut self, _socket: usize) {
        self.unread.clear();
    }

    async fn wait(&mut self, _deadline: u64) {}
}

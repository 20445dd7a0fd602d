//! Generates a request and its response.

use super::requests::{self, Request};
use super::responses::{self, Response};
use super::setup::Setup;
use crate::{Body, BodyReader, Input};
use kafka_view::ApiKey;
use std::cell::Cell;
use std::ops::RangeInclusive;

/// The relay remembers no longer group ID or topic name.
pub const MAX_NAME_LEN: usize = 255;

/// The library does not know version 99 of ApiVersions.
const APIS: [(ApiKey, RangeInclusive<i16>); 8] = [
    (ApiKey::SHARE_FETCH, 0..=2),
    (ApiKey::SHARE_ACKNOWLEDGE, 0..=2),
    (ApiKey::OFFSET_FETCH, 0..=10),
    (ApiKey::METADATA, 0..=13),
    (ApiKey::FIND_COORDINATOR, 0..=6),
    (ApiKey::PRODUCE, 3..=13),
    (ApiKey::API_VERSIONS, 0..=4),
    (ApiKey::API_VERSIONS, 99..=99),
];

/// The number of choices for the body of a request.
const REQUEST_CHOICES: usize = 32;

pub struct Exchange {
    pub api_key: ApiKey,
    pub version: i16,
    pub correlation_id: i32,
    /// The group that the relay has to find in the request.
    pub group_id: Option<Vec<u8>>,
    /// Whether no request for another group was in flight when this one began.
    pub is_group_remembered: Cell<bool>,
    /// Whether the job counter was sure to have room for the request then.
    pub has_room: Cell<bool>,
    pub request: Request,
    /// `None` if the broker does not answer a Produce request, whose `acks` is always 0.
    pub response: Option<Response>,
}

impl Exchange {
    /// Takes a part of the input. A short part gives a small response, so that some conversations are long.
    ///
    /// The correlation IDs repeat after `id_count` requests.
    pub fn new(input: &mut Input<'_>, index: i32, id_count: i32, setup: &Setup) -> Self {
        let [api, version, len] = input.chunk();
        // Adding the index gives a run of zeros different APIs.
        let (api_key, versions) = &APIS[(usize::from(api) + index as usize) % APIS.len()];
        let api_key = *api_key;
        let version = versions.start() + i16::from(version) % (versions.end() - versions.start() + 1);
        // An answer to `acks` 0 would pass for the response to any request with its ID.
        let correlation_id = if api_key == ApiKey::PRODUCE { 100 + index } else { index % id_count };
        let request = requests::generate(Input(input.take(REQUEST_CHOICES)), api_key, version, correlation_id);
        let response = responses::generate(Input(input.take(len.into())), api_key, version, correlation_id);
        let mut exchange = Exchange {
            api_key,
            version,
            correlation_id,
            group_id: None,
            is_group_remembered: Cell::new(false),
            has_room: Cell::new(false),
            request,
            response,
        };
        exchange.group_id = exchange.group_within(setup.requests);
        exchange
    }

    /// The group that the response has to come with.
    pub fn remembered_group(&self) -> Option<Vec<u8>> {
        self.group_id.clone().filter(|_| self.is_group_remembered.get())
    }

    pub fn is_one_way(&self) -> bool {
        self.api_key == ApiKey::PRODUCE
    }

    pub fn is_share(&self) -> bool {
        matches!(self.api_key, ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE)
    }

    /// Whether only the request names the group.
    pub fn needs_group(&self) -> bool {
        self.is_share() || self.api_key == ApiKey::OFFSET_FETCH && self.version <= 7
    }

    /// Reads the group ID from the first `len` bytes of the request, which may be damaged.
    fn group_within(&self, len: usize) -> Option<Vec<u8>> {
        let body = self.request.body();
        let start = &body[..body.len().min(len - self.request.body_start)];
        let is_flexible = self.api_key.request_header_version(self.version) == Some(2);
        let group_id = BodyReader::new(start, is_flexible).nullable_string()?;
        (self.needs_group() && group_id.len() <= MAX_NAME_LEN).then(|| group_id.to_vec())
    }
}

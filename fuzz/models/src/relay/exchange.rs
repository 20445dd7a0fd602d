//! Generates a request and its response. The response is written without the library, and is sometimes damaged.

use crate::{Body, BodyWriter, Input, offset_fetch};
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use kafka_view::messages::share_fetch::ShareFetchRequest;
use kafka_view::{ApiKey, Request, frame};

/// The size of a response's length prefix and its longest header.
const MAX_HEAD_LEN: usize = 9;

pub struct Exchange {
    pub api_key: ApiKey,
    pub version: i16,
    /// The group of an OffsetFetch request.
    pub group_id: Vec<u8>,
    pub request: Vec<u8>,
    pub response: Vec<u8>,
    /// How many bytes of the response the relay has to hold at once, at most, to change its addresses.
    pub addresses_len: usize,
}

impl Exchange {
    /// Takes a part of the input. A short part gives a small response, so that some conversations are long.
    pub fn new(input: &mut Input<'_>, correlation_id: i32) -> Self {
        let [api, version, len] = input.chunk();
        let mut input = Input(input.take(len.into()));
        let (api_key, versions) =
            [(ApiKey::SHARE_FETCH, 3), (ApiKey::OFFSET_FETCH, 11), (ApiKey::METADATA, 14)][usize::from(api % 3)];
        let version = i16::from(version % versions);
        let group_id = input.bytes().unwrap_or(b"group").to_vec();
        let is_flexible = api_key.response_header_version(version) == Some(1);
        let mut writer = BodyWriter::new(input, is_flexible);
        let (request, addresses_len) = match api_key {
            ApiKey::SHARE_FETCH => {
                let request = ShareFetchRequest { max_records: 0, batch_size: 0, ..Default::default() };
                (framed(&request, version, correlation_id), share_fetch(&mut writer, version))
            }
            ApiKey::METADATA => {
                let request = MetadataRequest { allow_auto_topic_creation: true, ..MetadataRequest::new(&[]) };
                (framed(&request, version, correlation_id), metadata(&mut writer, version))
            }
            _ => {
                offset_fetch::response::fields(&mut writer, version);
                let groups = [OffsetFetchRequestGroup::new(&group_id[..], &[])];
                let single = OffsetFetchRequest::single_group(&group_id[..], Some((&[]).into()), version);
                let request = if version <= 7 { single } else { OffsetFetchRequest::new(&groups) };
                (framed(&request, version, correlation_id), 0)
            }
        };
        let intact = writer.body.clone();
        let body = writer.finish();
        let header = [&correlation_id.to_be_bytes()[..], &[0][..is_flexible.into()]].concat();
        let len = (header.len() + body.len()) as u32;
        let response = [&len.to_be_bytes()[..], &header, &body].concat();
        // Damage may move the addresses.
        let addresses_len = if body == intact { addresses_len } else { response.len() };
        Exchange { api_key, version, group_id, request, response, addresses_len }
    }
}

fn framed(request: &impl Request, version: i16, correlation_id: i32) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame::append_request(request, version, correlation_id, None, &mut bytes).unwrap();
    bytes
}

/// Writes a ShareFetch response. Returns the length of its end, from the new leaders on.
fn share_fetch(body: &mut BodyWriter<'_>, version: i16) -> usize {
    body.int32();
    body.error_code();
    body.nullable_string();
    if version >= 1 {
        body.int32();
    }
    for _ in 0..body.count() {
        body.uuid();
        for _ in 0..body.count() {
            share_partition(body);
        }
        body.tags();
    }
    let start = body.body.len();
    brokers(body, true);
    body.tags();
    body.body.len() - start
}

fn share_partition(body: &mut BodyWriter<'_>) {
    body.int32();
    // The outcomes of fetching and of acknowledging.
    for _ in 0..2 {
        body.error_code();
        body.nullable_string();
    }
    // The current leader.
    body.int32();
    body.int32();
    body.tags();
    // The relay never looks into the records, and a compact string has their layout.
    body.string();
    for _ in 0..body.count() {
        body.int64();
        body.int64();
        body.error_code(); // the delivery count has the same size
        body.tags();
    }
    body.tags();
}

/// Writes a Metadata response. Returns the length of its frame up to the end of the brokers, at most.
fn metadata(body: &mut BodyWriter<'_>, version: i16) -> usize {
    let int32_if = |body: &mut BodyWriter<'_>, is_there: bool| is_there.then(|| body.int32());
    int32_if(body, version >= 3);
    brokers(body, version >= 1);
    let addresses_len = MAX_HEAD_LEN + body.body.len();
    if version >= 2 {
        body.nullable_string();
    }
    int32_if(body, version >= 1);
    for _ in 0..body.count() {
        body.error_code();
        _ = if version >= 12 { body.nullable_string() } else { Some(body.string()) };
        if version >= 10 {
            body.uuid();
        }
        if version >= 1 {
            body.bool();
        }
        for _ in 0..body.count() {
            metadata_partition(body, version);
        }
        int32_if(body, version >= 8);
        body.tags();
    }
    int32_if(body, (8..=10).contains(&version));
    if version >= 13 {
        body.error_code();
    }
    body.tags();
    addresses_len
}

fn metadata_partition(body: &mut BodyWriter<'_>, version: i16) {
    body.error_code();
    for _ in 0..if version >= 7 { 3 } else { 2 } {
        body.int32();
    }
    // The lists of replicas.
    for _ in 0..if version >= 5 { 3 } else { 2 } {
        for _ in 0..body.count() {
            body.int32();
        }
    }
    body.tags();
}

fn brokers(body: &mut BodyWriter<'_>, has_racks: bool) {
    for _ in 0..body.count() {
        body.int32();
        let host_len = usize::from(body.input.byte() % 24);
        body.write_string(Some(&b"broker-1.kafka.example.org"[..=host_len]));
        body.int32();
        if has_racks {
            body.write_string(None);
        }
        body.tags();
    }
}

//! Writes a response without the library, and sometimes damages it.

use crate::{Body, BodyWriter, Input, offset_fetch};
use kafka_view::{ApiKey, ErrorCode};

/// The size of a response's length prefix and its longest header.
const MAX_HEAD_LEN: usize = 9;

/// The most bytes that padding adds to a tag section before its zeros.
const MAX_PADDING_START: usize = 7;

pub struct Response {
    pub frame: Vec<u8>,
    pub body_start: usize,
    /// The version of the body. A broker refuses an unknown version of ApiVersions in version 0.
    pub version: i16,
    pub layout: Layout,
}

/// Upper bounds for what changing the addresses of a response takes.
#[derive(Default)]
pub struct Layout {
    pub address_count: usize,
    /// If the window has this many bytes and room for the longer addresses, a list of addresses needs no padding.
    pub addresses_len: usize,
    /// How many bytes beside one address the relay has to hold at once.
    pub held_len: usize,
}

/// Returns `None` if the broker does not answer.
pub fn generate(mut input: Input<'_>, api_key: ApiKey, version: i16, correlation_id: i32) -> Option<Response> {
    let is_refused = !api_key.has_version(version);
    let version = if is_refused { 0 } else { version };
    let has_tags = api_key.response_header_version(version) == Some(1);
    let (body, layout) = match api_key {
        ApiKey::PRODUCE => (input.bytes()?.to_vec(), Layout::default()),
        ApiKey::API_VERSIONS => (api_versions(input, version, is_refused), Layout::default()),
        _ => damaged_body(BodyWriter::new(input, has_tags), api_key, version),
    };
    let header = [&correlation_id.to_be_bytes()[..], &[0][..has_tags.into()]].concat();
    let len = (header.len() + body.len()) as u32;
    let frame = [&len.to_be_bytes()[..], &header, &body].concat();
    Some(Response { frame, body_start: 4 + header.len(), version, layout })
}

fn damaged_body(mut writer: BodyWriter<'_>, api_key: ApiKey, version: i16) -> (Vec<u8>, Layout) {
    let layout = match api_key {
        ApiKey::SHARE_FETCH => share_response(&mut writer, version >= 1, fetched_partition),
        ApiKey::SHARE_ACKNOWLEDGE => share_response(&mut writer, version >= 2, acknowledged_partition),
        ApiKey::METADATA => metadata(&mut writer, version),
        ApiKey::FIND_COORDINATOR => find_coordinator(&mut writer, version),
        _ => {
            offset_fetch::response::fields(&mut writer, version);
            Layout::default()
        }
    };
    let intact = writer.body.clone();
    let body = writer.finish();
    if body == intact {
        return (body, layout);
    }
    // Damage may move the addresses.
    let len = MAX_HEAD_LEN + body.len();
    (body, Layout { address_count: len, addresses_len: len, held_len: len + MAX_PADDING_START })
}

/// Offers a few APIs, some of them in unknown versions.
fn api_versions(mut input: Input<'_>, version: i16, is_refused: bool) -> Vec<u8> {
    let mut body = BodyWriter::new(Input(&[]), version >= 3);
    let error_code = if is_refused { ErrorCode::UNSUPPORTED_VERSION } else { ErrorCode::NONE };
    body.body.extend(error_code.0.to_be_bytes());
    body.write_length(Some(4));
    for _ in 0..4 {
        let [api_key, max_version] = input.chunk();
        body.body.extend([0, api_key, 0, 0, 0, max_version]);
        body.tags();
    }
    if version >= 1 {
        body.int32();
    }
    body.tags();
    body.body
}

/// Writes a ShareFetch or ShareAcknowledge response. The relay holds its end, from the new leaders on.
fn share_response(body: &mut BodyWriter<'_>, has_lock_timeout: bool, partition: fn(&mut BodyWriter<'_>)) -> Layout {
    body.int32();
    outcome(body);
    if has_lock_timeout {
        body.int32();
    }
    for _ in 0..body.count() {
        body.uuid();
        for _ in 0..body.count() {
            partition(body);
        }
        body.tags();
    }
    let start = body.body.len();
    brokers(body, true);
    body.tags();
    Layout { held_len: body.body.len() - start, ..Layout::default() }
}

fn fetched_partition(body: &mut BodyWriter<'_>) {
    body.int32();
    // Of fetching, and of acknowledging.
    outcome(body);
    outcome(body);
    current_leader(body);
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

fn acknowledged_partition(body: &mut BodyWriter<'_>) {
    body.int32();
    // Without an error, this partition has no report.
    let error_code = body.input.byte() % 4;
    body.body.extend([0, error_code]);
    body.nullable_string();
    current_leader(body);
    body.tags();
}

/// Writes an error code and its message.
fn outcome(body: &mut BodyWriter<'_>) {
    body.error_code();
    body.nullable_string();
}

fn current_leader(body: &mut BodyWriter<'_>) {
    body.int32();
    body.int32();
    body.tags();
}

fn metadata(body: &mut BodyWriter<'_>, version: i16) -> Layout {
    let int32_if = |body: &mut BodyWriter<'_>, is_there: bool| is_there.then(|| body.int32());
    int32_if(body, version >= 3);
    let address_count = brokers(body, version >= 1);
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
    Layout { address_count, addresses_len, held_len: padded_tags(body) }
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

fn find_coordinator(body: &mut BodyWriter<'_>, version: i16) -> Layout {
    if version >= 1 {
        body.int32();
    }
    let address_count = if version >= 4 { address_count(body) } else { 1 };
    if version >= 4 {
        for _ in 0..address_count {
            body.string();
            address(body);
            outcome(body);
            body.tags();
        }
    } else {
        body.error_code();
        if version >= 1 {
            body.nullable_string();
        }
        address(body);
    }
    let addresses_len = MAX_HEAD_LEN + body.body.len();
    Layout { address_count, addresses_len, held_len: padded_tags(body) }
}

/// Writes an array of brokers, and returns their number.
fn brokers(body: &mut BodyWriter<'_>, has_racks: bool) -> usize {
    let count = address_count(body);
    for _ in 0..count {
        address(body);
        if has_racks {
            body.write_string(None);
        }
        body.tags();
    }
    count
}

/// Writes the length of a list of addresses. Some lists exceed a small window, and a few exceed the default one.
fn address_count(body: &mut BodyWriter<'_>) -> usize {
    let count = match body.input.byte() {
        byte @ 0..128 => usize::from(byte % 5),
        byte @ 128..252 => usize::from(byte % 32),
        252.. => 700,
    };
    body.write_length(Some(count));
    count
}

/// Writes a broker's ID, host and port.
fn address(body: &mut BodyWriter<'_>) {
    body.int32();
    let host_len = usize::from(body.input.byte() % 24);
    body.write_string(Some(&b"broker-1.kafka.example.org"[..=host_len]));
    body.int32();
}

/// Writes the message's own tag section. Returns its length with the start of any padding.
fn padded_tags(body: &mut BodyWriter<'_>) -> usize {
    let start = body.body.len();
    body.tags();
    body.body.len() - start + MAX_PADDING_START
}

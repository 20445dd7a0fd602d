//! Writes a request without the library. ShareFetch and ShareAcknowledge are sometimes damaged.

use crate::{Body, BodyWriter, Input};
use kafka_view::ApiKey;

const CLIENT_ID: &[u8] = b"\0\x06worker";

/// The most bytes of a struct beside its strings and tags, with the longest varints.
const MAX_FIXED_LEN: usize = 48;

pub struct Request {
    pub frame: Vec<u8>,
    pub body_start: usize,
    /// How many bytes the observer has to hold at once, at most.
    pub held_len: usize,
}

impl Request {
    pub fn body(&self) -> &[u8] {
        &self.frame[self.body_start..]
    }
}

pub fn generate(mut input: Input<'_>, api_key: ApiKey, version: i16, correlation_id: i32) -> Request {
    let is_flexible = api_key.request_header_version(version).is_none_or(|header| header == 2);
    let group_id = group_id(input.byte());
    let mut writer = Writer { body: BodyWriter::new(input, is_flexible), held_len: 0 };
    let body = match api_key {
        ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE => {
            writer.share_request(api_key, version, group_id);
            let intact = writer.body.body.clone();
            let body = writer.body.finish();
            if body != intact {
                writer.held_len = usize::MAX;
            }
            body
        }
        _ => start_of_body(writer.body, api_key, version, group_id),
    };
    let mut header = Vec::new();
    header.extend(api_key.0.to_be_bytes());
    header.extend(version.to_be_bytes());
    header.extend(correlation_id.to_be_bytes());
    header.extend(CLIENT_ID);
    header.extend(is_flexible.then_some(0));
    let len = (header.len() + body.len()) as u32;
    let frame = [&len.to_be_bytes()[..], &header, &body].concat();
    Request { frame, body_start: 4 + header.len(), held_len: writer.held_len }
}

/// Most requests have one of two groups. The long IDs are close to the end of a buffer of 64 bytes, or to the relay's limit.
fn group_id(choice: u8) -> Option<&'static [u8]> {
    match choice % 8 {
        0 | 1 => Some(b"workers"),
        2 | 3 => Some(b"auditors"),
        4 => None,
        5 => Some(b""),
        _ => Some(&[b'g'; 500][..[41, 42, 43, 127, 254, 255, 256, 500][usize::from(choice / 32)]]),
    }
}

/// Writes as much as the relay may read of another request, and then any bytes.
fn start_of_body(mut body: BodyWriter<'_>, api_key: ApiKey, version: i16, group_id: Option<&[u8]>) -> Vec<u8> {
    match api_key {
        ApiKey::OFFSET_FETCH if version <= 7 => body.write_string(group_id),
        ApiKey::PRODUCE => {
            body.write_string(None);
            body.body.extend(0_i16.to_be_bytes());
        }
        _ => {}
    }
    body.string();
    body.body
}

struct Writer<'a> {
    body: BodyWriter<'a>,
    held_len: usize,
}

impl Writer<'_> {
    fn share_request(&mut self, api_key: ApiKey, version: i16, group_id: Option<&[u8]>) {
        let is_fetch = api_key == ApiKey::SHARE_FETCH;
        self.body.write_string(group_id);
        self.body.nullable_string();
        let ids_len = self.body.body.len();
        // The epoch, the limits of a fetch, and the flags.
        let fixed_len = if is_fetch { [16, 24, 26] } else { [4, 4, 5] };
        self.body.body.extend(&[0; 26][..fixed_len[version as usize]]);
        for _ in 0..self.count() {
            self.body.uuid();
            for _ in 0..self.count() {
                self.partition(is_fetch && version == 0);
            }
            self.tags();
        }
        if is_fetch {
            self.forgotten_topics();
        }
        self.tags();
        self.held_len += ids_len;
    }

    fn partition(&mut self, has_max_bytes: bool) {
        self.body.int32();
        if has_max_bytes {
            self.body.int32();
        }
        for _ in 0..self.count() {
            self.batch();
        }
        self.tags();
    }

    fn batch(&mut self) {
        let [kind, len, types] = self.body.input.chunk();
        let offset_count = if len >= 192 { 2000 } else { 1 + usize::from(len) };
        let first_offset = self.body.int64();
        let last_offset = match kind % 16 {
            15 => self.body.input.number(),
            _ => first_offset.wrapping_add(offset_count as i64 - 1),
        };
        let type_count = match kind % 8 {
            1 | 2 => 1,
            3 => [0, 2, offset_count - 1, offset_count + 1][usize::from(kind / 64)],
            _ => offset_count,
        };
        self.body.body.extend(last_offset.to_be_bytes());
        self.body.write_length(Some(type_count));
        // Every few offsets have another type, which may be unknown.
        let period = 7 - usize::from(types % 7);
        let type_at = |index: usize| if index % period == period - 1 { types ^ 3 } else { 1 };
        self.body.body.extend((0..type_count).map(type_at));
        self.tags();
    }

    /// The observer has no use for them, so they do not count as held.
    fn forgotten_topics(&mut self) {
        let count = usize::from(self.body.input.byte() % 3);
        self.body.write_length(Some(count));
        for _ in 0..count {
            self.body.uuid();
            let count = usize::from(self.body.input.byte());
            self.body.write_length(Some(count));
            self.body.body.extend(vec![0; 4 * count]);
            self.body.tags();
        }
    }

    /// Writes the length of an array, which is usually 1.
    fn count(&mut self) -> usize {
        let count = usize::from(self.body.input.byte().wrapping_add(1) % 4);
        self.body.write_length(Some(count));
        count
    }

    fn tags(&mut self) {
        let start = self.body.body.len();
        self.body.tags();
        self.held_len = self.held_len.max(MAX_FIXED_LEN + self.body.body.len() - start);
    }
}

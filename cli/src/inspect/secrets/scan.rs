//! Finds the bytes of secrets in messages and records.

use super::rules;
use super::spans::Spans;
use crate::inspect::cut::CutBatch;
use crate::inspect::message::{StartsWith, What};
use crate::inspect::record::Cursor;
use kafka_view::frame;
use kafka_view::messages::{Message, header::RequestHeaderView};
use kafka_view::records::{Batches, HEADER_LEN, crc32c};
use kafka_view::schema::{Event, FieldType, MessageKind, Secret, Value, Walk};
use kafka_view::storage::Topic;
use kafka_view::{ApiKey, DecodeError, Uuid};
use std::ops::Range;
use std::sync::LazyLock;

/// Replaces each byte of a secret.
pub(super) const STAR: u8 = b'*';

const METADATA_TOPIC: &[u8] = b"__cluster_metadata";
const METADATA_TOPIC_ID: Uuid = Uuid(1_u128.to_be_bytes());

/// The checksum in a batch of magic 2. It covers all bytes after it.
const CRC: Range<usize> = 17..21;

/// Each message of a capture needs its header, and a search by name is slow.
static REQUEST_HEADER: LazyLock<Option<Message>> = LazyLock::new(|| Message::from_name("RequestHeader"));
static RESPONSE_HEADER: LazyLock<Option<Message>> = LazyLock::new(|| Message::from_name("ResponseHeader"));

/// The secrets found in an input. All ranges are offsets in that input.
pub(crate) struct Found<'a> {
    input: &'a [u8],
    pub(super) secrets: Spans,
    /// The number of places with secrets, including those that end before their first byte.
    count: usize,
    /// Intact batches with secrets, which need a new checksum.
    batches: Vec<Range<usize>>,
    /// Whether the last message needs more bytes than it was given.
    pub(super) ends_early: bool,
}

/// What the walk over a header and a body has seen, in case the message turns out to be damaged.
#[derive(Default)]
struct Walked {
    /// The offset at which decoding ended.
    end: usize,
    /// The values of fields. After a wrong length, they may hold the bytes of another field.
    values: Spans,
    has_unknown_tags: bool,
    has_records: bool,
    failure: Option<Failure>,
}

impl Walked {
    fn starting_at(start: usize) -> Self {
        Walked { end: start, values: Spans::starting_at(start), ..Walked::default() }
    }
}

/// A header or body that cannot be decoded.
struct Failure {
    message: Message,
    version: i16,
    start: usize,
    error: DecodeError,
}

impl<'a> Found<'a> {
    pub(super) fn new(input: &'a [u8]) -> Self {
        Found { input, secrets: Spans::default(), count: 0, batches: Vec::new(), ends_early: false }
    }

    pub(super) const fn count(&self) -> usize {
        self.count
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.secrets.is_empty()
    }

    pub(super) fn add(&mut self, secret: Range<usize>) {
        self.count += 1;
        self.secrets.insert(secret.start..secret.end.min(self.input.len()));
    }

    /// Overwrites the secrets in a copy of the input.
    pub(crate) fn overwrite(&self, copy: &mut [u8]) {
        for secret in self.secrets.iter() {
            copy.get_mut(secret).unwrap_or_default().fill(STAR);
        }
        for batch in &self.batches {
            let crc = crc32c(copy.get(batch.start + CRC.end..batch.end).unwrap_or_default());
            if let Some(field) = copy.get_mut(batch.start + CRC.start..batch.start + CRC.end) {
                field.copy_from_slice(&crc.to_be_bytes());
            }
        }
    }

    /// Returns the input without its secrets.
    pub(crate) fn overwritten(&self) -> Vec<u8> {
        let mut copy = self.input.to_vec();
        self.overwrite(&mut copy);
        copy
    }

    fn bytes(&self, span: Range<usize>) -> &'a [u8] {
        self.input.get(span).unwrap_or_default()
    }

    /// Searches a request or response.
    pub(super) fn message(&mut self, mut span: Range<usize>, what: What, starts_with: StartsWith) {
        let mut is_cut = false;
        if starts_with == StartsWith::Frame {
            is_cut = frame_content(self.bytes(span.clone()), what).is_none();
            span.start = span.end.min(span.start + frame::PREFIX);
        }
        if starts_with != StartsWith::Body && rules::is_sasl_token(self.bytes(span.clone())) {
            self.ends_early = false;
            return self.add(span);
        }
        let (kind, api, version) = match (what, RequestHeaderView::preamble(self.bytes(span.clone()))) {
            (What::Known { kind, api, version }, _) => (kind, api, version),
            (What::Requests, Ok(request)) => (MessageKind::Request, request.api_key, request.api_version),
            (What::Requests, Err(_)) => return,
        };
        let (header, header_version) = match kind {
            MessageKind::Response => (*RESPONSE_HEADER, api.response_header_version(version)),
            _ => (*REQUEST_HEADER, api.request_header_version(version)),
        };
        let message = Message::of(api, kind);
        let mut walked = Walked::starting_at(span.start);
        if let Some(header) = header.filter(|_| starts_with != StartsWith::Body) {
            self.walk(header, header_version.unwrap_or(0), span.end, &mut walked);
        }
        if let (Some(message), None) = (message, &walked.failure) {
            self.walk(message, version, span.end, &mut walked);
        }
        self.add_damage(span, message, walked, is_cut);
    }

    /// Searches a body.
    pub(super) fn body(&mut self, span: Range<usize>, message: Message, version: i16) {
        let mut walked = Walked::starting_at(span.start);
        self.walk(message, version, span.end, &mut walked);
        self.add_damage(span, Some(message), walked, false);
    }

    /// Searches the value of a record.
    pub(super) fn value(&mut self, span: Range<usize>, key: Option<&[u8]>, known_topic: Option<Topic>) {
        let topic = known_topic.unwrap_or(Topic::ClusterMetadata);
        let record_type = key.and_then(|key| topic.key(key).ok()).map(|key| key.record_type);
        let stored = topic.value(record_type, self.bytes(span.clone())).ok();
        let body = span.start + stored.map_or(0, |stored| stored.body_start)..span.end;
        match (stored.and_then(|stored| Some((stored.message?, stored.version))), known_topic) {
            (Some((message, version)), Some(_)) => self.body(body, message, version),
            (Some((message, version)), None)
                if key.is_none() && first_error(message, version, self.bytes(body.clone())).is_none() =>
            {
                self.body(body, message, version);
            }
            // An unknown record may be a new version of one with credentials.
            (None, Some(Topic::ClusterMetadata)) if stored.is_some() || rules::looks_secret(self.bytes(span)) => {
                self.add(body);
            }
            _ => {}
        }
    }

    /// Adds the secrets of the header or body at `walked.end`.
    fn walk(&mut self, message: Message, version: i16, limit: usize, walked: &mut Walked) {
        let start = walked.end;
        let Ok(mut walk) = Walk::new(message.schema(), self.bytes(start..limit), version) else { return };
        let (mut config_name, mut config_value, mut is_sensitive) = (&[][..], 0..0, false);
        let is_body = message.schema().kind != MessageKind::Header;
        let mut is_metadata = false;
        while let Some(step) = walk.next() {
            let step = match step {
                Ok(step) => step,
                Err(error) => {
                    let field = walk.path().segments().last().and_then(|last| message.schema().field(last.field));
                    let failure = Failure { message, version, start, error };
                    if field.is_some_and(|field| field.field_type() == FieldType::Records) {
                        walked.has_records = true;
                        if is_metadata {
                            self.metadata(self.after_length(&failure, walked.end..limit));
                        }
                        walked.end = limit;
                    }
                    walked.failure = Some(failure);
                    return;
                }
            };
            let end = start + step.end as usize;
            walked.end = end;
            let last = |len: usize| end.saturating_sub(len)..end;
            let info = step.field.and_then(|id| message.names().field_info(id));
            let name = info.map_or("", |info| info.name);
            let secret = info.and_then(|info| info.secret);
            match step.event {
                Event::Value(Value::String(text)) if secret == Some(Secret::ConfigValue) => {
                    config_value = last(text.len());
                    walked.values.insert(config_value.clone());
                    if is_sensitive || rules::is_secret_config(config_name, text.as_bytes()) {
                        self.add(std::mem::take(&mut config_value));
                    }
                }
                Event::Value(Value::String(text)) => {
                    let text = text.as_bytes();
                    walked.values.insert(last(text.len()));
                    match name {
                        _ if secret.is_some() => self.add(last(text.len())),
                        "Name" | "Key" | "key" => (config_name, config_value) = (text, 0..0),
                        // A broker quotes the value that it refuses.
                        "ErrorMessage" if rules::has_credential(text) => self.add(last(text.len())),
                        "Topic" => is_metadata = text == METADATA_TOPIC,
                        _ => {}
                    }
                }
                // The flag follows the value, and also applies to the synonyms after it.
                Event::Value(Value::Bool(true)) if name == "IsSensitive" => {
                    is_sensitive = true;
                    self.add(config_value.clone());
                }
                Event::EndStruct { .. } if name != "Synonyms" => is_sensitive = false,
                Event::Value(Value::Bytes(bytes)) => {
                    walked.values.insert(last(bytes.len()));
                    self.bytes_field(secret, last(bytes.len()));
                }
                Event::Value(Value::Records(records)) => {
                    walked.has_records = true;
                    if is_metadata {
                        self.metadata(last(records.len()));
                    }
                }
                Event::Value(Value::Uuid(id)) => {
                    is_metadata = id == METADATA_TOPIC_ID;
                    walked.values.insert(last(size_of::<Uuid>()));
                }
                Event::Value(Value::Int(..=-1 | 1..) | Value::Bool(true)) if is_body && name != "ErrorCode" => {
                    walked.values.insert(start + step.start as usize..end);
                }
                Event::UnknownTag(field) => {
                    walked.has_unknown_tags = true;
                    walked.values.insert(last(field.bytes.len()));
                }
                _ => {}
            }
        }
    }

    fn bytes_field(&mut self, secret: Option<Secret>, span: Range<usize>) {
        // Envelopes do not nest, which bounds the recursion.
        let is_request = |bytes| RequestHeaderView::preamble(bytes).is_ok_and(|it| it.api_key != ApiKey::ENVELOPE);
        match secret {
            Some(Secret::Request) if is_request(self.bytes(span.clone())) => {
                self.message(span, What::Requests, StartsWith::Header);
            }
            Some(Secret::MetadataLog) => self.metadata(span),
            Some(_) => self.add(span),
            None => {}
        }
    }

    /// Adds what may be secret in a message that does not match its schema exactly.
    fn add_damage(&mut self, span: Range<usize>, message: Option<Message>, walked: Walked, is_cut: bool) {
        let rest = walked.end..span.end;
        self.ends_early = walked.failure.as_ref().is_some_and(|failure| failure.error.is_incomplete());
        if walked.failure.is_none() && rest.is_empty() && !walked.has_unknown_tags {
            return;
        }
        // Records are the user's data, and may contain any word.
        let searched = if walked.has_records { rest.clone() } else { span };
        if !message.is_some_and(rules::has_secret_field) && !rules::looks_secret(self.bytes(searched)) {
            return;
        }
        // Truncation alone does not move any field.
        if !(is_cut && self.ends_early) {
            walked.values.iter().for_each(|value| self.add(value));
        }
        self.add(walked.failure.map_or(rest.clone(), |failure| self.after_length(&failure, rest)));
    }

    /// Returns `rest` without the length or count that causes the failure, so that the error stays the same.
    fn after_length(&self, failure: &Failure, rest: Range<usize>) -> Range<usize> {
        /// A tag and its size, as varints.
        const MAX_KEPT: usize = 10;
        /// A larger length is more likely four bytes of the secret.
        const MAX_MISSING: u32 = 1 << 24;
        if failure.error.missing >= MAX_MISSING {
            return rest;
        }
        let keeps_error = |from: &usize| {
            let mut bytes = self.bytes(failure.start..*from).to_vec();
            bytes.resize(rest.end - failure.start, STAR);
            first_error(failure.message, failure.version, &bytes) == Some(failure.error)
        };
        (rest.start..=rest.end).take(MAX_KEPT + 1).find(keeps_error).unwrap_or(rest.start)..rest.end
    }

    /// Searches batches of the metadata log. Bytes that cannot be read as records count as secret.
    fn metadata(&mut self, span: Range<usize>) {
        let mut at = span.start;
        for batch in Batches::new(self.bytes(span.clone())).map_while(Result::ok).take_while(|it| it.magic() == 2) {
            let (end, before) = (at + batch.size(), self.count());
            let mut cursor = Cursor::new(batch.payload(), at + HEADER_LEN);
            for record in batch.assume_intact().records().into_iter().flatten().map_while(Result::ok) {
                cursor.skip_record();
                if let Some(value) = record.value.filter(|value| !value.is_empty() && !batch.is_control()) {
                    let start = value.as_ptr().addr() - self.input.as_ptr().addr();
                    self.value(start..start + value.len(), None, Some(Topic::ClusterMetadata));
                }
            }
            if cursor.at < end {
                self.add(cursor.at..end);
            }
            if self.count() > before && batch.verify_crc().is_ok() {
                self.batches.push(at..end);
            }
            at = end;
        }
        let has_header = CutBatch::new(self.bytes(at..span.end)).is_some_and(|it| it.magic == 2);
        self.add(at + if has_header { HEADER_LEN } else { 0 }..span.end);
    }
}

/// The content of the frame that `bytes` begins with, if it is complete and has room for a header.
pub(super) fn frame_content(bytes: &[u8], what: What) -> Option<&[u8]> {
    frame::split(bytes, what.frame_kind(), usize::MAX).ok().map(|(content, _)| content)
}

fn first_error(message: Message, version: i16, bytes: &[u8]) -> Option<DecodeError> {
    Walk::new(message.schema(), bytes, version).map_or_else(Some, |mut walk| walk.find_map(Result::err))
}

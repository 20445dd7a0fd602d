//! Decodes one message of a conversation and collects its facts, notes and errors.

use super::entry::{ClientId, Entry, What, Why};
use super::masking::Masked;
use super::topics::{Topic, Topics};
use crate::error::Fault;
use crate::inspect::body::{Body, Struct};
use crate::inspect::budget::Budget;
use crate::inspect::error_message;
use crate::inspect::payload::{each_record, in_records};
use crate::names::api_and_version;
use crate::value::{count, quoted};
use kafka_view::compression::Codec;
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble, ResponseHeaderView};
use kafka_view::schema::{Entity, Event, FieldType, MessageKind, Value, Walk};
use kafka_view::{Decode, ErrorCode, Records, Str, Uuid};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// Maximum number of different error messages on the line of a response.
const MAX_ERROR_MESSAGES: usize = 5;

/// Maximum number of damaged batches to describe in one message.
const MAX_DAMAGED_BATCHES: usize = 100;

/// The decoded content of an entry.
#[derive(Default)]
pub(super) struct Contents<'a> {
    /// The request itself, or the request that a response answers.
    pub(super) preamble: Option<RequestPreamble>,
    pub(super) client_id: ClientId,
    pub(super) header_version: Option<i16>,
    /// The header and the body.
    content: &'a [u8],
    pub(super) header: &'a [u8],
    /// The fields of the header, if some of its tagged fields are unknown.
    pub(super) unusual_header: Option<Struct<'a>>,
    /// The message and its version, if they are known.
    pub(super) body_of: Option<(Message, i16)>,
    /// The body, possibly cut off by the end of the stream.
    pub(super) body: &'a [u8],
    pub(super) facts: Facts,
    /// Findings that are unusual but valid.
    pub(super) notes: Vec<String>,
    pub(super) faults: Vec<Fault>,
    /// The number of damaged batches beyond those in `faults`.
    pub(super) more_damaged: usize,
}

/// Facts about a body that fit on one line.
#[derive(Default)]
pub(super) struct Facts {
    /// Whether the body has any error code, including 0 for success.
    pub(super) has_error_codes: bool,
    /// The first error code other than 0, and its path.
    pub(super) error: Option<(ErrorCode, String)>,
    pub(super) errors: usize,
    /// The different messages that explain the errors, in quotes.
    pub(super) error_messages: Vec<String>,
    /// Whether there are too many to list them all.
    pub(super) has_more_error_messages: bool,
    /// Whether the latest error code is an error. Some brokers add a message such as "NONE" to a success.
    is_in_error: bool,
    /// The groups, topics and transactional IDs of a request. `None` for a response, whose line does not show them.
    pub(super) names: Option<Vec<Names>>,
    /// The topics that the body mentions by ID only, with their names.
    pub(super) topic_ids: BTreeMap<Uuid, String>,
    /// Whether the body mentions a topic that the caller looks for.
    pub(super) has_wanted_topic: bool,
    /// The first topic ID whose name is not known.
    pub(super) unnamed_topic: Option<Uuid>,
    pub(super) batches: usize,
    pub(super) records: usize,
    pub(super) codecs: BTreeSet<String>,
    /// Whether a response ends a records field inside a batch.
    has_cut_batch: bool,
}

/// The distinct names of one kind in a body. Some clients repeat a topic for each of its partitions.
pub(super) struct Names {
    kind: &'static str,
    first: String,
    first_hash: u64,
    /// Hashes keep the memory small for a message with millions of names.
    other_hashes: HashSet<u64>,
}

impl Names {
    /// Returns a text such as `topic "orders" and 2 more`.
    pub(super) fn note(&self) -> String {
        [self.kind, " ", &self.first, &and_more(self.other_hashes.len().saturating_add(1))].concat()
    }
}

impl<'a> Contents<'a> {
    /// Decodes the masked bytes of an entry. Learns the names of topics, and uses them.
    pub(super) fn new(entry: &Entry<'_>, masked: &'a Masked<'_>, budget: &Budget, topics: &mut Topics) -> Self {
        let mut contents =
            Contents { client_id: masked.client_id.clone(), content: masked.content(), ..Contents::default() };
        match entry.what {
            What::Request { preamble, one_way, repeats, .. } => {
                contents.add_message(entry, MessageKind::Request, preamble, preamble.api_version, budget, topics);
                if one_way {
                    contents.notes.push("no response expected (acks 0)".to_owned());
                }
                if repeats {
                    contents.notes.push(format!("#{} is already in flight", preamble.correlation_id));
                }
            }
            What::Response { request, version, overtakes, .. } => {
                contents.add_message(entry, MessageKind::Response, request, version, budget, topics);
                if version != request.api_version {
                    let asked = request.api_version;
                    contents.notes.push(format!("in version 0, as the broker does not support version {asked}"));
                }
                if let Some(older) = overtakes {
                    let (api, id) = (api_and_version(older.api_key, older.api_version), older.correlation_id);
                    contents.notes.push(format!("before the response to {api} #{id}"));
                }
            }
            What::Token => {
                let size = count(entry.content().len(), "byte", "bytes");
                contents.notes.push(format!("{size} without a Kafka header"));
            }
            What::Unmatched { is_unwanted: true, .. } => {
                contents.notes.push("seems to answer a Produce with acks 0".to_owned());
            }
            What::Unmatched { .. } => contents.notes.push("no request with this id".to_owned()),
            What::Fragment => {}
            What::Skipped { reason } => {
                let what = match reason {
                    Some(reason) => reason.to_string(),
                    None if entry.missing > 0 => "bytes are missing in the capture".to_owned(),
                    None if entry.span.start == 0 => "the stream begins inside a message".to_owned(),
                    None => "no message begins here".to_owned(),
                };
                contents.faults.push(Fault::at(entry.span.start, what));
            }
        }
        if entry.missing > 0 && !matches!(entry.what, What::Skipped { .. }) {
            let why = match entry.why {
                Why::End => "the stream ends inside the message",
                Why::Lost => "the capture lacks a part of the message",
                Why::Limit => "the message is too large to be read whole",
            };
            let cut = Fault::at(entry.span.end, why);
            contents.faults.push(Fault { missing: Some(entry.missing as u64), ..cut });
        }
        contents
    }

    fn add_message(
        &mut self,
        entry: &Entry<'_>,
        kind: MessageKind,
        preamble: RequestPreamble,
        version: i16,
        budget: &Budget,
        topics: &mut Topics,
    ) {
        let RequestPreamble { api_key: api, api_version, .. } = preamble;
        let header_version = match kind {
            MessageKind::Response => api.response_header_version(api_version),
            _ => api.request_header_version(api_version),
        };
        (self.preamble, self.header_version) = (Some(preamble), header_version);
        let Some(header_version) = header_version else {
            let unknown = if api.name().is_some() { "version" } else { "API" };
            self.notes.push(format!("unknown {unknown}, not decoded"));
            return;
        };
        let content = self.content;
        let at = entry.span.end.saturating_sub(content.len());
        match read_header(kind, header_version, content) {
            Ok((rest, unusual_header)) => {
                let size = content.len().saturating_sub(rest);
                (self.header, self.body) = content.split_at_checked(size).unwrap_or((content, &[]));
                self.notes.extend(unusual_header.as_ref().and_then(note_on_unknown_tags));
                self.unusual_header = unusual_header;
            }
            Err(fault) => {
                self.faults.extend(in_entry(entry, fault, at));
                return;
            }
        }
        let at = at.saturating_add(self.header.len());
        let message = Message::of(api, kind).filter(|message| message.schema().has_version(version));
        let Some(message) = message else {
            self.notes.push(format!("unknown version {version}, not decoded"));
            return;
        };
        self.body_of = Some((message, version));
        self.facts.names = (kind == MessageKind::Request).then(Vec::new);
        self.read_body(entry, message, version, at, budget, topics);
        if self.facts.has_cut_batch {
            self.notes.push("the last batch is cut off, which is normal in a fetch".to_owned());
        }
    }

    /// Walks the body, which begins at offset `at` of the stream, and collects its facts, notes and errors.
    fn read_body(
        &mut self,
        entry: &Entry<'_>,
        message: Message,
        version: i16,
        at: usize,
        budget: &Budget,
        topics: &mut Topics,
    ) {
        let (mut unknown_tags, mut first_unknown) = (0_usize, None);
        let mut learning = topics.learn();
        let mut walk = match Walk::new(message.schema(), self.body, version) {
            Ok(walk) => walk,
            Err(error) => return self.faults.extend(in_entry(entry, error, at)),
        };
        while let Some(step) = walk.next() {
            let path = || walk.path().with(message.names()).to_string();
            let step = match step {
                Ok(step) => step,
                Err(error) => {
                    self.faults.extend(in_entry(entry, Fault::from(error).in_field(path()), at));
                    return;
                }
            };
            if let Some(topic) = learning.add(message, &step) {
                self.facts.add_topic(topic);
            }
            self.facts.has_wanted_topic = learning.has_wanted;
            let field = || message.schema().field(step.field?);
            match step.event {
                Event::Value(Value::Int(code)) if field().is_some_and(|it| it.field_type() == FieldType::ErrorCode) => {
                    self.facts.add_error_code(ErrorCode(i16::try_from(code).unwrap_or_default()), &path);
                }
                Event::Value(Value::String(text)) => match field().and_then(|field| field.entity()) {
                    Some(Entity::ErrorMessage) => self.facts.add_error_message(text),
                    Some(entity) => self.facts.add_name(entity, text),
                    None => {}
                },
                Event::Value(Value::Records(records)) => {
                    let end = at.saturating_add(step.end as usize);
                    let may_be_cut = message.schema().kind == MessageKind::Response;
                    self.add_records(records, end.saturating_sub(records.len()), may_be_cut, budget, &path);
                }
                Event::UnknownTag(field) => {
                    unknown_tags = unknown_tags.saturating_add(1);
                    first_unknown.get_or_insert_with(|| (field.tag, path()));
                }
                _ => {}
            }
        }
        if let Some((tag, path)) = first_unknown {
            let path = if path.is_empty() { "the body" } else { &path };
            self.notes.push(format!("unknown tag {tag} in {path}{}", and_more(unknown_tags)));
        }
        if !walk.rest().is_empty() {
            let rest = count(walk.rest().len(), "trailing byte", "trailing bytes");
            self.notes.push(format!("{rest}, which Kafka ignores"));
        }
    }

    /// Verifies the checksums and records of all batches in a records field, which begins at offset `at` of the stream.
    /// `may_be_cut` means that the field may end inside its last batch.
    fn add_records(
        &mut self,
        records: Records<'_>,
        at: usize,
        may_be_cut: bool,
        budget: &Budget,
        path: &dyn Fn() -> String,
    ) {
        for batch in records.batches() {
            let batch = match batch {
                Ok(batch) => batch,
                Err(error) if error.is_incomplete() && may_be_cut => {
                    self.facts.has_cut_batch = true;
                    continue;
                }
                Err(error) => {
                    self.add_damaged_batch(|| in_records(error).shifted(at as u64).in_field(path()));
                    continue;
                }
            };
            if batch.magic() < 2 {
                self.facts.codecs.insert("old format".to_owned());
            } else if batch.codec() != Codec::None {
                self.facts.codecs.insert(batch.codec().to_string());
            }
            self.facts.batches = self.facts.batches.saturating_add(1);
            let mut read = 0_usize;
            let result = batch
                .verify_crc()
                .map_err(Fault::from)
                .and_then(|()| each_record(&batch, budget, |_| read = read.saturating_add(1)));
            // A batch header states the record count even if the records are damaged. Old messages have no count.
            let in_header = batch.records_count().map(|count| usize::try_from(count).unwrap_or(0));
            self.facts.records = self.facts.records.saturating_add(in_header.unwrap_or(read));
            if let Err(fault) = result {
                self.add_damaged_batch(|| fault.shifted(at as u64).within(&path()));
            }
        }
    }

    fn add_damaged_batch(&mut self, fault: impl FnOnce() -> Fault) {
        if self.faults.len() < MAX_DAMAGED_BATCHES {
            self.faults.push(fault());
        } else {
            self.more_damaged += 1;
        }
    }
}

impl Facts {
    /// Whether the line of the message quotes any of its strings.
    pub(super) fn has_strings(&self) -> bool {
        !self.error_messages.is_empty() || self.names.as_ref().is_some_and(|names| !names.is_empty())
    }

    fn add_error_code(&mut self, code: ErrorCode, path: &dyn Fn() -> String) {
        self.has_error_codes = true;
        self.is_in_error = code != ErrorCode::NONE;
        if self.is_in_error {
            self.errors = self.errors.saturating_add(1);
            self.error.get_or_insert_with(|| (code, path()));
        }
    }

    fn add_error_message(&mut self, message: Str<'_>) {
        if !self.is_in_error || message.is_empty() || self.has_more_error_messages {
            return;
        }
        let message = error_message::quoted(message);
        if self.error_messages.contains(&message) {
            return;
        }
        if self.error_messages.len() < MAX_ERROR_MESSAGES {
            self.error_messages.push(message);
        } else {
            self.has_more_error_messages = true;
        }
    }

    /// Counts a topic that is mentioned by its ID.
    fn add_topic(&mut self, topic: Topic) {
        match topic.name {
            Some(name) => {
                self.count_name("topic", name.as_bytes(), || quoted(name.as_bytes()));
                self.topic_ids.insert(topic.id, name);
            }
            None => {
                self.count_name("topic", &topic.id.0, || topic.id.to_string());
                self.unnamed_topic.get_or_insert(topic.id);
            }
        }
    }

    /// Counts a name if it belongs to a group, a topic or a transaction.
    fn add_name(&mut self, entity: Entity, name: Str<'_>) {
        let word = match entity {
            Entity::GroupId => "group",
            Entity::TopicName => "topic",
            Entity::TransactionalId => "transaction",
            _ => return,
        };
        self.count_name(word, name.as_bytes(), || quoted(name.as_bytes()));
    }

    fn count_name(&mut self, kind: &'static str, name: &[u8], text: impl FnOnce() -> String) {
        let Some(all) = &mut self.names else { return };
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(name);
        match all.iter_mut().find(|names| names.kind == kind) {
            Some(names) if names.first_hash == hash => {}
            Some(names) => _ = names.other_hashes.insert(hash),
            None => all.push(Names { kind, first: text(), first_hash: hash, other_hashes: HashSet::new() }),
        }
    }
}

/// Returns the number of bytes after a header, and its fields if some of them are unknown.
fn read_header(kind: MessageKind, version: i16, content: &[u8]) -> Result<(usize, Option<Struct<'_>>), Fault> {
    let (name, view) = if kind == MessageKind::Response {
        let view = ResponseHeaderView::decode_prefix(content, version);
        ("ResponseHeader", view.map(|(header, rest)| (header.unknown_tagged_fields(), rest)))
    } else {
        let view = RequestHeaderView::decode_prefix(content, version);
        ("RequestHeader", view.map(|(header, rest)| (header.unknown_tagged_fields(), rest)))
    };
    // Only unknown fields and errors need the slower walk that finds their paths.
    if let Some((_, rest)) = view.ok().filter(|(unknown, _)| unknown.is_empty()) {
        return Ok((rest.len(), None));
    }
    let header = Message::from_name(name).ok_or_else(|| Fault::new("unknown header"))?;
    Body::decode(header, version, content, 0).map(|header| (header.rest, Some(header.fields)))
}

/// Names the first of a header's unknown tagged fields.
fn note_on_unknown_tags(header: &Struct<'_>) -> Option<String> {
    let mut first = None;
    let mut all = 0;
    header.each_unknown("", &mut |_, field| {
        first.get_or_insert(field.tag);
        all += 1;
    });
    Some(format!("unknown tag {} in the header{}", first?, and_more(all)))
}

/// Returns ` and 3 more` for 4 items, the first of which is named separately.
pub(super) fn and_more(all: usize) -> String {
    if all > 1 { format!(" and {} more", all.saturating_sub(1)) } else { String::new() }
}

/// Converts an error in a part that begins at offset `at` of the stream. Returns `None` if the stream merely ends here;
/// that is reported separately.
fn in_entry(entry: &Entry<'_>, fault: impl Into<Fault>, at: usize) -> Option<Fault> {
    let fault = fault.into();
    let is_cut = fault.missing.is_some() && entry.missing > 0;
    (!is_cut).then(|| fault.shifted(at as u64).in_whole_frame())
}

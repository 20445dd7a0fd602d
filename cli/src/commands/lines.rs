//! `json --lines` and `encode --lines`: answers each line of JSON with one line, even if the input is invalid.

mod limits;
mod line;

use crate::error::Fault;
use crate::input::dropped::Dropped;
use crate::input::json::encode as encode_body;
use crate::input::{Document, to_utf8};
use crate::inspect::budget::{self, Budget};
use crate::inspect::embedded::is_embedded;
use crate::inspect::payload::each_record;
use crate::inspect::secrets::{Mask, Secrets};
use crate::inspect::{StartsWith, What};
use crate::output::batch_json::{Shape, batch_json, record_json};
use crate::output::json::{Decoded, Unknown, decode_with_path};
use crate::value::Safe;
use kafka_view::frame::{self, FrameKind};
use kafka_view::in_flight::{InFlight, Sent};
use kafka_view::messages::{Message, api_versions::ApiVersionsResponseView, header::RequestHeaderView};
use kafka_view::records::{Batches, Record};
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, DecodeError, DecodeErrorKind, varint};
use limits::{MAX_LINE, Values};
use line::{Line, check_version, text, unhex};
use serde_json::{Map, Value, json};
use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{self, BufRead, Read, Write};

/// Runs `json --lines`.
pub(crate) fn decode_all(
    secrets: Secrets,
    input: &mut dyn BufRead,
    out: &mut dyn Write,
    notes: &mut dyn Write,
) -> io::Result<()> {
    let mask = Mask::for_conversion(secrets);
    answer_all(input, out, |line| {
        let answer = try_decode(line, &mask).unwrap_or_else(|fault| failure(&fault));
        mask.report(notes).map(|()| answer)
    })
}

/// Runs `encode --lines`. Each dropped field gets one note, because a program may never read the notes.
pub(crate) fn encode_all(input: &mut dyn BufRead, out: &mut dyn Write, notes: &mut dyn Write) -> io::Result<()> {
    let mut reported = BTreeSet::new();
    let mut number = 0_u64;
    answer_all(input, out, |line| {
        number += 1;
        let (answer, dropped) = try_encode(line).unwrap_or_else(|fault| (failure(&fault), Vec::new()));
        for dropped in dropped.iter().filter(|dropped| reported.insert(dropped.field)) {
            writeln!(notes, "kafka-view: note: line {number}: {dropped}")?;
        }
        Ok(answer)
    })
}

fn answer_all(
    input: &mut dyn BufRead,
    out: &mut dyn Write,
    mut answer: impl FnMut(&[u8]) -> io::Result<Value>,
) -> io::Result<()> {
    let mut input = to_utf8(input);
    loop {
        let mut line = Vec::new();
        if input.by_ref().take(MAX_LINE as u64).read_until(b'\n', &mut line)? == 0 {
            return Ok(());
        }
        let is_too_long = line.len() == MAX_LINE && !line.ends_with(b"\n");
        let answer = if is_too_long { failure(&limits::line_too_long()) } else { answer(line.trim_ascii_end())? };
        drop(line);
        writeln!(out, "{}", Safe(&answer))?;
        // A program may wait for this answer before it writes the next line.
        out.flush()?;
        if is_too_long {
            input.skip_until(b'\n')?;
        }
    }
}

/// Converts bytes to JSON: `{"message","version","hex"}` to `{"ok","json","rest","unknown"?}`.
///
/// The bytes are a message body unless `"entry"` names something else:
///
/// | entry | bytes |
/// |---|---|
/// | `header` | a header, named by `"message"` |
/// | `header-peek` | the first 8 bytes of any request |
/// | `request`, `response` | a header and a body |
/// | `versioned` | an int16 version and a body; a newer subscription or assignment is read as the newest known version |
/// | `api-versions-fallback` | the response body for an ApiVersions request of `"version"`, possibly in version 0 |
/// | `frame` | frames of at most `"limit"` bytes; `"context"` is `request`, `response` or `raw` |
/// | `records` | a records field |
/// | `record` | a record of magic 2 |
/// | `sasl` | the frames that a client sends to authenticate |
/// | `uvarint`, `varint`, `varlong` | a number |
#[must_use]
pub fn decode(line: &[u8]) -> Value {
    try_decode(line, &Mask::new(Secrets::Show)).unwrap_or_else(|fault| failure(&fault))
}

/// Converts JSON to bytes: `{"message","version","json","unknown"?}` to `{"ok","hex"}`.
#[must_use]
pub fn encode(line: &[u8]) -> Value {
    try_encode(line).map_or_else(|fault| failure(&fault), |(answer, _)| answer)
}

/// The answer to an invalid line: `{"ok","kind","incomplete","missing","offset","path"}`.
fn failure(fault: &Fault) -> Value {
    let mut answer = Map::from_iter([("ok".to_owned(), false.into())]);
    if let Value::Object(fields) = fault.json() {
        answer.extend(fields);
    }
    answer.into()
}

/// The answer for a sequence of values. If one of them is invalid, the answer includes the values before it.
fn answer_for_all(json: Value, consumed: usize, fault: Option<&Fault>) -> Value {
    let Some(fault) = fault else { return answer(Decoded { json, unknown: Vec::new(), rest: 0 }) };
    let mut answer = failure(fault);
    if let Value::Object(fields) = &mut answer {
        fields.insert("json".to_owned(), json);
        fields.insert("consumed".to_owned(), consumed.into());
    }
    answer
}

fn answer(decoded: Decoded) -> Value {
    let unknown =
        (!decoded.unknown.is_empty()).then(|| ("unknown", decoded.unknown.iter().map(Unknown::json).collect()));
    object([("ok", true.into()), ("json", decoded.json), ("rest", decoded.rest.into())].into_iter().chain(unknown))
}

/// Unlike `json!`, this does not copy the values, which may be large.
fn object(fields: impl IntoIterator<Item = (&'static str, Value)>) -> Value {
    fields.into_iter().collect()
}

/// Masks the secrets in the bytes of a line. Returns `None` if the entry has none, or the line is invalid.
fn masked<'a>(line: &Line<'_>, entry: &str, bytes: &'a [u8], mask: &Mask) -> Option<Cow<'a, [u8]>> {
    Some(match entry {
        "message" => mask.body(bytes, 0, line.message().ok()?, line.version().ok()?),
        "versioned" => mask.body(bytes, 2, line.message().ok()?, i16::from_be_bytes(*bytes.first_chunk()?)),
        "request" => mask.message(bytes, What::Requests, StartsWith::Header),
        "response" => {
            let (api, version) = (line.message().ok()?.schema().api_key?, line.version().ok()?);
            mask.message(bytes, What::Known { kind: MessageKind::Response, api, version }, StartsWith::Header)
        }
        "frame" if line.frame_kind() != Ok(FrameKind::Request) => return None,
        "frame" | "sasl" => mask.stream(bytes, What::Requests, StartsWith::Frame),
        _ => return None,
    })
}

fn try_decode(line: &[u8], mask: &Mask) -> Result<Value, Fault> {
    let line = Line::parse(line)?;
    let entry = line.entry()?;
    let bytes = unhex(line.text("hex")?)?;
    let bytes = masked(&line, entry, &bytes, mask).unwrap_or(Cow::Borrowed(&bytes));
    Ok(answer(match entry {
        "message" => body(line.message()?, line.version()?, &bytes, 0)?,
        "header" => body(line.message_of(MessageKind::Header)?, line.version()?, &bytes, 0)?,
        "header-peek" => peek(&bytes)?,
        "request" => request(&line, &bytes)?,
        "response" => response(line.message_of(MessageKind::Response)?, line.version()?, &bytes)?,
        "versioned" => versioned(line.message_of(MessageKind::Data)?, &bytes)?,
        "api-versions-fallback" => fallback(line.message_of(MessageKind::Response)?, line.version()?, &bytes)?,
        "frame" => return frames(line.frame_kind()?, line.limit(usize::MAX)?, &bytes, mask),
        "records" => return records(&bytes, line.limit(budget::LIMIT)?, mask),
        "record" => record(&bytes, mask)?,
        "sasl" => return sasl(&bytes),
        "uvarint" => number(varint::unsigned(&bytes), bytes.len())?,
        "varint" => number(varint::signed(&bytes), bytes.len())?,
        "varlong" => number(varint::signed_long(&bytes), bytes.len())?,
        _ => return Err(Fault::new(format!("unsupported entry {entry}"))),
    }))
}

/// Decodes a message that begins at offset `from`.
fn body(message: Message, version: i16, bytes: &[u8], from: usize) -> Result<Decoded, Fault> {
    check_version(message, version)?;
    let bytes = bytes.get(from..).unwrap_or(&[]);
    Values::default().add_body(message, version, bytes)?;
    decode_with_path(message, version, bytes).map_err(|fault| fault.shifted(from as u64))
}

fn peek(bytes: &[u8]) -> Result<Decoded, Fault> {
    let preamble = RequestHeaderView::preamble(bytes)?;
    let json = json!({
        "requestApiKey": preamble.api_key.0, "requestApiVersion": preamble.api_version,
        "correlationId": preamble.correlation_id,
    });
    Ok(Decoded { json, unknown: Vec::new(), rest: bytes.len().saturating_sub(8) })
}

fn request(line: &Line<'_>, bytes: &[u8]) -> Result<Decoded, Fault> {
    let preamble = RequestHeaderView::preamble(bytes).map_err(|error| Fault::from(error).in_field("header"))?;
    // The header identifies the request. If the line names a message too, both must agree.
    if line.optional("message").is_some() {
        let expected = line.message_of(MessageKind::Request)?;
        if Message::of(preamble.api_key, MessageKind::Request).is_some_and(|message| message != expected) {
            return Err(Fault::new(format!("the header is for API {}", preamble.api_key)));
        }
    }
    request_with_header(bytes)
}

/// Decodes a request, which its header identifies.
fn request_with_header(bytes: &[u8]) -> Result<Decoded, Fault> {
    let preamble = RequestHeaderView::preamble(bytes).map_err(|error| Fault::from(error).in_field("header"))?;
    let header_version = preamble.api_key.request_header_version(preamble.api_version);
    let message = Message::of(preamble.api_key, MessageKind::Request);
    with_header("RequestHeader", header_version, message, preamble.api_version, bytes)
}

fn response(message: Message, version: i16, bytes: &[u8]) -> Result<Decoded, Fault> {
    let header_version = message.schema().api_key.and_then(|api| api.response_header_version(version));
    with_header("ResponseHeader", header_version, Some(message), version, bytes)
}

/// Decodes a header and the body after it.
fn with_header(
    header: &str,
    header_version: Option<i16>,
    message: Option<Message>,
    version: i16,
    bytes: &[u8],
) -> Result<Decoded, Fault> {
    let Some(message) = message else { return Err(Fault::new("the messages of this API are not supported")) };
    check_version(message, version)?;
    let (Some(header), Some(header_version)) = (Message::from_name(header), header_version) else {
        return Err(Fault::new(DecodeErrorKind::UnsupportedVersion));
    };
    let path_in = |part: &str, path: &str| if path.is_empty() { part.to_owned() } else { format!("{part}.{path}") };
    let inside = |part: &'static str| {
        move |fault: Fault| {
            let path = path_in(part, &fault.path);
            fault.in_field(path)
        }
    };
    let header = body(header, header_version, bytes, 0).map_err(inside("header"))?;
    let from = bytes.len().saturating_sub(header.rest);
    let body = body(message, version, bytes, from).map_err(inside("body"))?;
    let mut unknown = Vec::new();
    for (part, found) in [("header", header.unknown), ("body", body.unknown)] {
        unknown.extend(found.into_iter().map(|field| Unknown { path: path_in(part, &field.path), ..field }));
    }
    let json = object([("headerVersion", header_version.into()), ("header", header.json), ("body", body.json)]);
    Ok(Decoded { json, unknown, rest: body.rest })
}

/// Decodes an int16 version and a body. Only subscriptions and assignments may be newer than the known versions.
fn versioned(message: Message, bytes: &[u8]) -> Result<Decoded, Fault> {
    let stated = bytes.first_chunk().map(|version| i16::from_be_bytes(*version));
    let version = match (message.schema().split_version(bytes), stated) {
        (Ok((readable, _)), _) if is_embedded(message) => readable,
        (_, Some(stated)) => stated,
        (readable, None) => readable?.0,
    };
    body(message, version, bytes, 2)
}

/// Decodes a records field: all batches and records, including their checksums. An invalid batch is part of the answer
/// if its header can be read.
fn records(bytes: &[u8], limit: usize, mask: &Mask) -> Result<Value, Fault> {
    let (mut batches, budget) = (Batches::new(bytes), Budget::with_limit(limit, bytes.len()));
    let (mut found, mut values) = (Vec::new(), Values::default());
    let (consumed, fault) = loop {
        let consumed = batches.consumed();
        let batch = match batches.next() {
            None => break (consumed, None),
            Some(Err(error)) => break (consumed, Some(Fault::from(error))),
            Some(Ok(batch)) => batch,
        };
        let crc = batch.verify_crc();
        let mut records = Vec::new();
        let read = crc.map_err(Fault::from).and_then(|()| {
            each_record(&batch, &budget, |record| {
                if values.add_record(record.headers.len()).is_ok() {
                    records
                        .push(mask.record(record, None, |record| record_json(record, batch.is_control(), Shape::Wire)));
                }
            })
        });
        let mut json = batch_json(&batch, None, Shape::Wire);
        values.add(json.len())?;
        json.insert("records".to_owned(), records.into());
        found.push(Value::from(json));
        if let Err(fault) = read {
            break (consumed, Some(fault));
        }
    };
    Ok(answer_for_all(object([("batches", found.into())]), consumed, fault.as_ref()))
}

/// Decodes a record of magic 2, as if its batch had base offset 0 and base timestamp 0.
fn record(bytes: &[u8], mask: &Mask) -> Result<Decoded, Fault> {
    let (record, rest) = Record::decode_prefix(bytes)?;
    Values::default().add_record(record.headers.len())?;
    let json = mask.record(&record, None, |record| record_json(record, false, Shape::Wire));
    Ok(Decoded { json, unknown: Vec::new(), rest: rest.len() })
}

/// Decodes the response to an ApiVersions request. It is in version 0 if the broker does not support the version of the
/// request.
fn fallback(message: Message, version: i16, bytes: &[u8]) -> Result<Decoded, Fault> {
    if message.schema().api_key != Some(ApiKey::API_VERSIONS) {
        return Err(Fault::new(format!("{} has no other version to fall back to", message.name())));
    }
    body(message, ApiVersionsResponseView::answered_version(bytes, version), bytes, 0)
}

/// Splits a stream into frames, and returns the content of each in hex.
fn frames(kind: FrameKind, limit: usize, bytes: &[u8], mask: &Mask) -> Result<Value, Fault> {
    each_frame(
        limit,
        bytes,
        || kind,
        |content| {
            // Nothing says what a response or a raw frame contains.
            Ok(hex::encode(if kind == FrameKind::Request { content.into() } else { mask.unknown(content) }).into())
        },
    )
}

/// Decodes what a client sends to authenticate: requests and raw tokens.
fn sasl(bytes: &[u8]) -> Result<Value, Fault> {
    let in_flight = RefCell::new(InFlight::<1>::new());
    let read = |content: &[u8]| {
        let mut in_flight = in_flight.borrow_mut();
        // No responses arrive here, so drop the last request.
        in_flight.forget_oldest();
        if in_flight.request(content) == Ok(Sent::Token) {
            return Ok(json!({ "rawToken": hex::encode(content) }));
        }
        let decoded = request_with_header(content)?;
        Ok(json!({ "header": decoded.json.get("header"), "body": decoded.json.get("body") }))
    };
    each_frame(usize::MAX, bytes, || in_flight.borrow().request_kind(), read)
}

/// Reads frames up to the first error.
fn each_frame(
    limit: usize,
    bytes: &[u8],
    kind: impl Fn() -> FrameKind,
    read: impl Fn(&[u8]) -> Result<Value, Fault>,
) -> Result<Value, Fault> {
    let (mut frames, mut rest, mut fault) = (Vec::new(), bytes, None);
    let mut values = Values::default();
    while !rest.is_empty() && fault.is_none() {
        let start = bytes.len().saturating_sub(rest.len());
        let in_input = |fault: Fault| fault.shifted(start as u64);
        let in_content = |fault: Fault| in_input(fault.shifted(frame::PREFIX as u64));
        let frame = frame::split(rest, kind(), limit).map_err(|error| in_input(error.into()));
        match frame.and_then(|(content, rest)| Ok((read(content).map_err(in_content)?, rest))) {
            Ok((frame, next)) => {
                values.add_json(&frame)?;
                frames.push(frame);
                rest = next;
            }
            Err(error) => fault = Some(error),
        }
    }
    let consumed = bytes.len().saturating_sub(rest.len());
    Ok(answer_for_all(object([("frames", frames.into())]), consumed, fault.as_ref()))
}

fn number<T: Into<Value>>(read: Result<(T, usize), DecodeError>, len: usize) -> Result<Decoded, Fault> {
    let (value, size) = read?;
    Ok(Decoded { json: value.into(), unknown: Vec::new(), rest: len.saturating_sub(size) })
}

fn try_encode(line: &[u8]) -> Result<(Value, Vec<Dropped>), Fault> {
    let line = Line::parse(line)?;
    let (message, version, json) = (line.message()?, line.version()?, line.get("json")?);
    check_version(message, version)?;
    let unknown = match line.optional("unknown") {
        Some(Document::Array(unknown)) => unknown.iter().map(parse_unknown).collect::<Result<Vec<_>, _>>()?,
        None => Vec::new(),
        Some(_) => return Err(Fault::new("\"unknown\" must be an array")),
    };
    let (bytes, dropped) = encode_body(message, version, json, &unknown)?;
    Ok((json!({ "ok": true, "hex": hex::encode(bytes) }), dropped))
}

fn parse_unknown(value: &Document<'_>) -> Result<Unknown, Fault> {
    let field =
        |name: &str| value.get(name).ok_or_else(|| Fault::new(format!("an unknown tagged field has no \"{name}\"")));
    let tag = field("tag")?.as_integer();
    Ok(Unknown {
        path: text(field("path")?, "path")?.to_owned(),
        tag: tag.ok_or_else(|| Fault::new("\"tag\" must be a 32-bit number"))?,
        bytes: unhex(text(field("hex")?, "hex")?)?,
    })
}

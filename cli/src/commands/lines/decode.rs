//! Converts bytes to JSON: `{"message","version","hex"}` to `{"ok","json","rest","unknown"?}`.
//!
//! The bytes are a message body unless `"entry"` names something else:
//!
//! | entry | bytes |
//! |---|---|
//! | `header` | a header, named by `"message"` |
//! | `header-peek` | the first 8 bytes of any request |
//! | `request`, `response` | a header and a body |
//! | `versioned` | an int16 version and a body; a newer subscription or assignment is read as the newest known version |
//! | `api-versions-fallback` | the response body for an ApiVersions request of `"version"`, possibly in version 0 |
//! | `frame` | frames of at most `"limit"` bytes; `"context"` is `request`, `response` or `raw` |
//! | `records` | a records field |
//! | `record` | a record of magic 2 |
//! | `sasl` | the frames that a client sends to authenticate |
//! | `uvarint`, `varint`, `varlong` | a number |

use super::answer::{Answer, write_failure};
use super::line::{Line, check_version, unhex};
use super::sequences::{self, Framing};
use super::with_header::WithHeader;
use crate::error::Fault;
use crate::inspect::body::Body;
use crate::inspect::embedded::is_embedded;
use crate::inspect::secrets::Mask;
use crate::inspect::{StartsWith, What, budget};
use crate::output::batch_json::{Shape, record_json};
use crate::output::json::Json;
use kafka_view::frame::FrameKind;
use kafka_view::messages::{Message, api_versions::ApiVersionsResponseView, header::RequestHeaderView};
use kafka_view::records::Record;
use kafka_view::schema::MessageKind;
use kafka_view::{ApiKey, DecodeError, varint};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::io::{self, Write};

/// Answers a line.
pub(crate) fn answer(line: &[u8], mask: &Mask, out: &mut dyn Write) -> io::Result<()> {
    try_answer(line, mask, out).unwrap_or_else(|fault| write_failure(&fault, out))
}

/// Writes nothing if the line is invalid.
fn try_answer(line: &[u8], mask: &Mask, out: &mut dyn Write) -> Result<io::Result<()>, Fault> {
    let line = Line::parse(line)?;
    let entry = line.entry()?;
    let bytes = unhex(line.text("hex")?)?;
    let bytes = masked(&line, entry, &bytes, mask).unwrap_or(Cow::Borrowed(&bytes));
    let answer = match entry {
        "message" => body(line.message()?, line.version()?, &bytes, 0)?,
        "header" => body(line.message_of(MessageKind::Header)?, line.version()?, &bytes, 0)?,
        "header-peek" => peek(&bytes)?,
        "request" => request(&line, &bytes)?,
        "response" => WithHeader::response(line.message_of(MessageKind::Response)?, line.version()?, &bytes)?.into(),
        "versioned" => versioned(line.message_of(MessageKind::Data)?, &bytes)?,
        "api-versions-fallback" => fallback(line.message_of(MessageKind::Response)?, line.version()?, &bytes)?,
        "frame" => sequences::frames(
            Framing::Opaque { kind: line.frame_kind()?, limit: line.limit(usize::MAX)? },
            &bytes,
            mask,
        ),
        "sasl" => sequences::frames(Framing::Sasl, &bytes, mask),
        "records" => sequences::batches(&bytes, line.limit(budget::LIMIT)?, mask),
        "record" => return write_record(&bytes, mask, out),
        "uvarint" => number(varint::unsigned(&bytes), bytes.len())?,
        "varint" => number(varint::signed(&bytes), bytes.len())?,
        "varlong" => number(varint::signed_long(&bytes), bytes.len())?,
        _ => return Err(Fault::new(format!("unsupported entry {entry}"))),
    };
    Ok(answer.write(out))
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

/// Decodes a message that begins at offset `from`.
fn body(message: Message, version: i16, bytes: &[u8], from: usize) -> Result<Answer<'_>, Fault> {
    check_version(message, version)?;
    Body::decode(message, version, bytes, from).map(Answer::from)
}

fn peek(bytes: &[u8]) -> Result<Answer<'_>, Fault> {
    let preamble = RequestHeaderView::preamble(bytes)?;
    let json = json!({
        "requestApiKey": preamble.api_key.0, "requestApiVersion": preamble.api_version,
        "correlationId": preamble.correlation_id,
    });
    Ok(Answer::of(Json::of(json), bytes.len().saturating_sub(8)))
}

fn request<'a>(line: &Line<'_>, bytes: &'a [u8]) -> Result<Answer<'a>, Fault> {
    let preamble = RequestHeaderView::preamble(bytes).map_err(|error| Fault::from(error).in_field("header"))?;
    // The header identifies the request. If the line names a message too, both must agree.
    if line.optional("message").is_some() {
        let expected = line.message_of(MessageKind::Request)?;
        if Message::of(preamble.api_key, MessageKind::Request).is_some_and(|message| message != expected) {
            return Err(Fault::new(format!("the header is for API {}", preamble.api_key)));
        }
    }
    WithHeader::request(bytes).map(Answer::from)
}

/// Decodes an int16 version and a body. Only subscriptions and assignments may be newer than the known versions.
fn versioned(message: Message, bytes: &[u8]) -> Result<Answer<'_>, Fault> {
    let stated = bytes.first_chunk().map(|version| i16::from_be_bytes(*version));
    let version = match (message.schema().split_version(bytes), stated) {
        (Ok((readable, _)), _) if is_embedded(message) => readable,
        (_, Some(stated)) => stated,
        (readable, None) => readable?.0,
    };
    body(message, version, bytes, 2)
}

/// Decodes the response to an ApiVersions request. It is in version 0 if the broker does not support the version of the
/// request.
fn fallback(message: Message, version: i16, bytes: &[u8]) -> Result<Answer<'_>, Fault> {
    if message.schema().api_key != Some(ApiKey::API_VERSIONS) {
        return Err(Fault::new(format!("{} has no other version to fall back to", message.name())));
    }
    body(message, ApiVersionsResponseView::answered_version(bytes, version), bytes, 0)
}

/// Answers with a record of magic 2, as if its batch had base offset 0 and base timestamp 0.
fn write_record(bytes: &[u8], mask: &Mask, out: &mut dyn Write) -> Result<io::Result<()>, Fault> {
    let (record, rest) = Record::decode_prefix(bytes)?;
    Ok(mask.record(&record, None, |record| {
        Answer::of(record_json(record, false, Shape::Wire).into(), rest.len()).write(out)
    }))
}

fn number<T: Into<Value>>(read: Result<(T, usize), DecodeError>, len: usize) -> Result<Answer<'static>, Fault> {
    let (value, size) = read?;
    Ok(Answer::of(Json::of(value), len.saturating_sub(size)))
}

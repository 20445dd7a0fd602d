//! Checks whether bytes are what the command line says, and suggests what else they are.

use super::cut::CutBatch;
use super::message::{Explained, StartsWith, What, check};
use super::prefix::Layout;
use kafka_view::ApiKey;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::ApiVersionsResponseView;
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::records::Batches;
use kafka_view::schema::{MessageKind, Walk, skip};
use std::iter::successors;

const BATCH_ADVICE: &str = "a record batch, not a message: use `kafka-view records`";

/// What to do about an input that is not what the command line says.
pub(crate) enum Advice {
    /// The input may be something else. It is still read as the command line says.
    Hint(String),
    /// The input is certainly something else, so its tree and its errors would only mislead.
    Refusal(String),
}

/// Whether the bytes begin with a record batch whose checksum is correct.
pub(crate) fn begins_with_batch(bytes: &[u8]) -> bool {
    Batches::new(bytes).next().is_some_and(|batch| batch.and_then(|batch| batch.verify_crc()).is_ok())
}

/// Whether the bytes are exactly one body.
fn is_body(bytes: &[u8], message: Message, version: i16) -> bool {
    Walk::new(message.schema(), bytes, version)
        .is_ok_and(|mut walk| walk.all(|step| step.is_ok()) && walk.rest().is_empty())
}

/// Whether the bytes begin with a valid message that has no trailing bytes.
pub(crate) fn is_message(bytes: &[u8], what: What, starts_with: StartsWith) -> bool {
    is_exact(&check(bytes, what, starts_with))
}

fn is_exact(message: &Explained) -> bool {
    message.faults.is_empty() && message.parts.last().is_some_and(|body| body.end == message.end)
}

/// Returns a hint if bytes that are given as a body are a batch, or have something before the body.
pub(crate) fn body_hint(bytes: &[u8], message: Message, version: i16) -> Option<String> {
    if is_body(bytes, message, version) {
        return None;
    }
    if begins_with_batch(bytes) {
        return Some(format!("the input begins with {BATCH_ADVICE}"));
    }
    let kind = message.schema().kind;
    let option = match kind {
        MessageKind::Request => "--request",
        MessageKind::Response => "--response",
        _ => return None,
    };
    let api = message.schema().api_key?;
    let starts =
        [(StartsWith::Frame, "a frame length and a header", ""), (StartsWith::Header, "a header", " --unframed")];
    starts.into_iter().find_map(|(starts_with, front, flag)| {
        let explained = Some(check(bytes, What::Known { kind, api, version }, starts_with)).filter(is_exact)?;
        let (start, api) = (explained.parts.last()?.start, api.name()?);
        Some(format!(
            "the input seems to begin with {front}: remove its first {start} bytes, or use `explain {option} {api} \
             --version {version}{flag}`"
        ))
    })
}

/// Like [`body_hint`], for the options of `explain` and `diff`.
pub(crate) fn advice(bytes: &[u8], what: What, starts_with: StartsWith) -> Option<Advice> {
    if begins_with_batch(bytes) && has_faults(bytes, what, starts_with) {
        return Some(Advice::Refusal(format!("the input begins with {BATCH_ADVICE}")));
    }
    match (what, starts_with) {
        (What::Known { kind, api, version }, StartsWith::Body) => {
            body_hint(bytes, Message::of(api, kind)?, version).map(Advice::Hint)
        }
        (_, StartsWith::Header)
            if is_message(bytes, what, StartsWith::Frame) && !is_message(bytes, what, starts_with) =>
        {
            Some(Advice::Hint("the input seems to begin with a frame length: omit --unframed".to_owned()))
        }
        (_, StartsWith::Frame) if !begins_with_frame(bytes, what) && has_faults(bytes, what, starts_with) => {
            frame_advice(bytes, what)
        }
        _ => None,
    }
}

/// Returns a hint if the input fits only other versions. Only a request's header states the version, so users guess.
///
/// `subject` names the input in the hint.
pub(crate) fn version_hint(subject: &str, bytes: &[u8], what: What, starts_with: StartsWith) -> Option<String> {
    let What::Known { kind, api, version } = what else { return None };
    let message = Message::of(api, kind)?;
    match (kind, starts_with) {
        (MessageKind::Response, _) => {
            name_fitting_versions(subject, message, version, |version| is_response(bytes, api, version, starts_with))
        }
        (_, StartsWith::Body) => body_version_hint(subject, bytes, message, version),
        _ => None,
    }
}

/// Like [`version_hint`], for the body of a request or a response.
pub(crate) fn body_version_hint(subject: &str, bytes: &[u8], message: Message, version: i16) -> Option<String> {
    if !matches!(message.schema().kind, MessageKind::Request | MessageKind::Response) {
        return None;
    }
    name_fitting_versions(subject, message, version, |version| is_body(bytes, message, version))
}

fn name_fitting_versions(subject: &str, message: Message, given: i16, fits: impl Fn(i16) -> bool) -> Option<String> {
    if fits(given) {
        return None;
    }
    let fitting = message.schema().versions().filter(|&version| fits(version));
    let fitting: Vec<_> = fitting.map(|version| version.to_string()).collect();
    let (newest, older) = fitting.split_last()?;
    let versions = match older {
        [] => format!("version {newest}"),
        _ => format!("versions {} and {newest}", older.join(", ")),
    };
    Some(format!("{subject} fits {versions} exactly, but not version {given}: try --version {newest}"))
}

/// Whether the bytes are exactly one response, or each of their complete frames is. A stream without a complete frame fits
/// every version, and so gets no hint.
///
/// Unlike [`is_message`], this skips the records. They say nothing about the version, and may take long to decompress.
fn is_response(bytes: &[u8], api: ApiKey, version: i16, starts_with: StartsWith) -> bool {
    let body_fits = |body: &[u8]| {
        let version = match api {
            ApiKey::API_VERSIONS => ApiVersionsResponseView::answered_version(body, version),
            _ => version,
        };
        Message::of(api, MessageKind::Response).is_some_and(|message| is_body(body, message, version))
    };
    let content_fits =
        |content| ResponseHeaderView::split(content, api, version).is_ok_and(|(_, body)| body_fits(body));
    match starts_with {
        StartsWith::Body => body_fits(bytes),
        StartsWith::Header => content_fits(bytes),
        StartsWith::Frame => {
            let split = |bytes| frame::split(bytes, FrameKind::Response, usize::MAX).ok();
            let mut frames = successors(split(bytes), |&(_, rest)| split(rest));
            frames.all(|(content, _)| content_fits(content))
        }
    }
}

fn has_faults(bytes: &[u8], what: What, starts_with: StartsWith) -> bool {
    !check(bytes, what, starts_with).faults.is_empty()
}

/// Whether the bytes begin with a frame whose header and body can be decoded. It does not look into records.
fn begins_with_frame(bytes: &[u8], what: What) -> bool {
    let Ok((content, _)) = frame::split(bytes, what.frame_kind(), usize::MAX) else { return false };
    let (kind, api, version) = match (what, RequestHeaderView::preamble(content)) {
        (What::Known { kind, api, version }, _) => (kind, api, version),
        (What::Requests, Ok(request)) => (MessageKind::Request, request.api_key, request.api_version),
        (What::Requests, Err(_)) => return false,
    };
    let body = match kind {
        MessageKind::Response => ResponseHeaderView::split(content, api, version).map(|(_, body)| body),
        _ => RequestHeaderView::split(content).map(|(_, body)| body),
    };
    Message::of(api, kind).zip(body.ok()).is_some_and(|(message, body)| skip(message.schema(), body, version).is_ok())
}

/// Returns advice for bytes that do not begin with a valid frame.
fn frame_advice(bytes: &[u8], what: What) -> Option<Advice> {
    // `explain` recognizes a stored message by itself.
    if what == What::Requests && !Layout::guesses(bytes).is_empty() {
        return None;
    }
    let is_request = what.frame_kind() == FrameKind::Request;
    let has_header = is_request && RequestHeaderView::split(bytes).is_ok();
    let unframed = check(bytes, what, StartsWith::Header);
    if is_exact(&unframed) {
        let advice = format!("{} v{} without its length prefix: add --unframed", unframed.name, unframed.version?);
        // The header of a response is any number, so a damaged frame may pass for one.
        return Some(if has_header {
            Advice::Refusal(format!("the input is {advice}"))
        } else {
            Advice::Hint(format!("the input seems to be {advice}"))
        });
    }
    // The upper half of a batch's base offset reads as a frame of length 0.
    if bytes.starts_with(&[0; frame::PREFIX]) && CutBatch::new(bytes).is_some_and(|cut| cut.header().is_some()) {
        return Some(Advice::Hint(format!("the input seems to begin with {BATCH_ADVICE}")));
    }
    // The key and version of an unframed request read as a length. It is tiny for Produce, whose key is 0.
    let is_unframed = match frame::split(bytes, FrameKind::Raw, usize::MAX) {
        Ok((content, rest)) => has_header && !rest.is_empty() && RequestHeaderView::split(content).is_err(),
        Err(_) => has_header && !bytes.starts_with(&[0, 0]),
    };
    is_unframed.then(|| Advice::Hint("the input seems to begin with a header: add --unframed".to_owned()))
}

//! Checks whether bytes are what the command line says, and suggests what else they are.

use super::message::{Explained, StartsWith, What, explain};
use kafka_view::messages::Message;
use kafka_view::schema::{MessageKind, Walk};

/// Whether the bytes are exactly one body.
fn is_body(bytes: &[u8], message: Message, version: i16) -> bool {
    Walk::new(message.schema(), bytes, version)
        .is_ok_and(|mut walk| walk.all(|step| step.is_ok()) && walk.rest().is_empty())
}

/// Whether the bytes begin with a valid message that has no trailing bytes.
pub(crate) fn is_message(bytes: &[u8], what: What, starts_with: StartsWith) -> bool {
    is_exact(&explain(bytes, 0, what, starts_with))
}

fn is_exact(message: &Explained) -> bool {
    message.faults.is_empty() && message.parts.last().is_some_and(|body| body.end == message.end)
}

/// Returns a hint if bytes that are given as a body have something before the body.
pub(crate) fn body_hint(bytes: &[u8], message: Message, version: i16) -> Option<String> {
    if is_body(bytes, message, version) {
        return None;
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
        let explained = Some(explain(bytes, 0, What::Known { kind, api, version }, starts_with)).filter(is_exact)?;
        let (start, api) = (explained.parts.last()?.start, api.name()?);
        Some(format!(
            "the input seems to begin with {front}: remove its first {start} bytes, or use `explain {option} {api} \
             --version {version}{flag}`"
        ))
    })
}

/// Like [`body_hint`], for the options of `explain` and `diff`.
pub(crate) fn hint(bytes: &[u8], what: What, starts_with: StartsWith) -> Option<String> {
    match (what, starts_with) {
        (What::Known { kind, api, version }, StartsWith::Body) => body_hint(bytes, Message::of(api, kind)?, version),
        (_, StartsWith::Header)
            if is_message(bytes, what, StartsWith::Frame) && !is_message(bytes, what, starts_with) =>
        {
            Some("the input seems to begin with a frame length: omit --unframed".to_owned())
        }
        _ => None,
    }
}

//! Prints an entry as a line of JSON.

use super::contents::Contents;
use super::entry::{Entry, What};
use crate::error::Fault;
use crate::inspect::body::Body;
use crate::output::body_json::{struct_json, unknown_json};
use crate::output::json::{Json, Object};
use crate::value::count;
use std::io::{self, Write};

/// Prints the line of an entry, which ends with the keys in `more`.
pub(super) fn write(
    entry: &Entry<'_>,
    contents: &Contents<'_>,
    more: Object<'_>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut line = place_and_header(entry, contents);
    if let Some((message, version)) = contents.body_of {
        if contents.preamble.is_some_and(|preamble| preamble.api_version != version) {
            line.put("body_version", Json::of(version));
        }
        // The error in an invalid body is among the faults.
        if let Ok(body) = Body::read(message, version, contents.body, 0) {
            line.append(body_keys(body));
        }
    }
    let note = match entry.what {
        What::Token => "SASL token without a Kafka header".to_owned(),
        _ => contents.notes.join("; "),
    };
    if !note.is_empty() {
        line.put("note", Json::of(note));
    }
    if !contents.faults.is_empty() {
        line.put("errors", errors(contents));
    }
    line.append(more);
    Json::from(line).write_line(out)
}

fn errors<'a>(contents: &'a Contents<'_>) -> Json<'a> {
    let more = (contents.more_damaged > 0).then(|| {
        let batches = count(contents.more_damaged, "more batch is", "more batches are");
        Fault::new(format!("{batches} damaged"))
    });
    Json::list(move |add| contents.faults.iter().chain(&more).map(Fault::json).map(Json::of).for_each(add))
}

fn place_and_header<'a>(entry: &'a Entry<'_>, contents: &'a Contents<'_>) -> Object<'a> {
    let mut line = Object::default();
    line.put("dir", Json::of(entry.dir.to_string()));
    line.put("offset", Json::of(entry.span.start));
    if matches!(entry.what, What::Skipped { .. }) {
        line.put("skipped", Json::of(entry.span.len()));
    } else {
        line.put("length", Json::of(entry.content().len().saturating_add(entry.missing)));
    }
    if let Some(preamble) = contents.preamble {
        line.put("api_key", Json::of(preamble.api_key.0));
        line.put("api_version", Json::of(preamble.api_version));
        line.put("api", Json::of(preamble.api_key.name()));
        line.put("correlation_id", Json::of(preamble.correlation_id));
        line.put("client_id", contents.client_id.as_deref().map_or(Json::NULL, |id| Json::Text(id.into())));
        line.put("header_version", Json::of(contents.header_version));
        line.put("header_len", Json::of(contents.header.len()));
    }
    if let What::Unmatched { id, .. } = entry.what {
        line.put("correlation_id", Json::of(id));
    }
    if let Some(time) = entry.time {
        line.put("t_us", Json::of(time));
    }
    if let Some(unknown) = contents.unusual_header.as_ref().and_then(|header| unknown_json(&[("", header)])) {
        line.put("header_unknown", unknown);
    }
    line
}

fn body_keys(body: Body<'_>) -> Object<'_> {
    let unknown = unknown_json(&[("", &body.fields)]);
    let mut keys = Object::from_iter([("json", struct_json(body.fields))]);
    if let Some(unknown) = unknown {
        keys.put("unknown", unknown);
    }
    if body.rest > 0 {
        keys.put("trailing", Json::of(body.rest));
    }
    keys
}

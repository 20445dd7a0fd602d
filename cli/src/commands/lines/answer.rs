//! The forms of an answer.

use crate::error::Fault;
use crate::inspect::body::Body;
use crate::output::body_json::{struct_json, unknown_json};
use crate::output::json::{Json, Object};
use std::io::{self, Write};

/// The answer of `json --lines`.
pub(super) enum Answer<'a> {
    /// `{"ok","json","rest","unknown"?}`
    Whole { json: Json<'a>, rest: usize, unknown: Option<Json<'a>> },
    /// A sequence with an invalid value: the error, and the values in the `consumed` bytes before it.
    Partial { fault: Fault, json: Json<'a>, consumed: usize },
}

impl<'a> Answer<'a> {
    /// A value without tagged fields, and the number of bytes after it.
    pub(super) fn of(json: Json<'a>, rest: usize) -> Self {
        Answer::Whole { json, rest, unknown: None }
    }

    pub(super) fn write(self, out: &mut dyn Write) -> io::Result<()> {
        let line = match self {
            Answer::Whole { json, rest, unknown } => {
                let keys = [("ok", Json::of(true)), ("json", json), ("rest", Json::of(rest))];
                keys.into_iter().chain(unknown.map(|unknown| ("unknown", unknown))).collect()
            }
            Answer::Partial { fault, json, consumed } => {
                let mut line = failure(&fault);
                line.put("json", json);
                line.put("consumed", Json::of(consumed));
                line
            }
        };
        Json::Object(line).write_line(out)
    }
}

impl<'a> From<Body<'a>> for Answer<'a> {
    fn from(body: Body<'a>) -> Self {
        let unknown = unknown_json(&[("", &body.fields)]);
        Answer::Whole { json: struct_json(body.fields), rest: body.rest, unknown }
    }
}

/// Answers an invalid line.
pub(super) fn write_failure(fault: &Fault, out: &mut dyn Write) -> io::Result<()> {
    Json::from(failure(fault)).write_line(out)
}

/// `{"ok","kind","incomplete","missing","offset","path"}`
fn failure(fault: &Fault) -> Object<'static> {
    let mut line = Object::from_iter([("ok", Json::of(false))]);
    line.append(fault.json().into());
    line
}

//! Converts JSON to bytes: `{"message","version","json","unknown"?}` to `{"ok","hex"}`.

use super::answer::write_failure;
use super::line::{Line, check_version, text, unhex};
use crate::error::Fault;
use crate::input::Document;
use crate::input::dropped::Dropped;
use crate::input::json::{Unknown, encode};
use crate::output::json::{Json, Object};
use std::io::{self, Write};

/// Answers a line, and returns the fields whose values the version has no place for.
pub(crate) fn answer(line: &[u8], out: &mut dyn Write) -> io::Result<Vec<Dropped>> {
    match try_encode(line) {
        Ok((bytes, dropped)) => {
            let answer = Object::from_iter([("ok", Json::of(true)), ("hex", Json::Hex(&bytes))]);
            Json::from(answer).write_line(out).map(|()| dropped)
        }
        Err(fault) => write_failure(&fault, out).map(|()| Vec::new()),
    }
}

fn try_encode(line: &[u8]) -> Result<(Vec<u8>, Vec<Dropped>), Fault> {
    let line = Line::parse(line)?;
    let (message, version, json) = (line.message()?, line.version()?, line.get("json")?);
    check_version(message, version)?;
    let unknown = match line.optional("unknown") {
        Some(Document::Array(unknown)) => unknown.iter().map(parse_unknown).collect::<Result<Vec<_>, _>>()?,
        None => Vec::new(),
        Some(_) => return Err(Fault::new("\"unknown\" must be an array")),
    };
    encode(message, version, json, &unknown)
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

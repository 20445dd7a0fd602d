//! Reads the keys of a line of input.

use crate::error::Fault;
use crate::input::{Document, ParseError, first_undecodable};
use crate::{limits, names};
use kafka_view::frame::FrameKind;
use kafka_view::messages::Message;
use kafka_view::schema::MessageKind;

/// The fields of a line.
pub(super) struct Line<'t>(Document<'t>);

impl<'t> Line<'t> {
    pub(super) fn parse(line: &'t [u8]) -> Result<Self, Fault> {
        match Document::parse(line) {
            Ok(object @ Document::Object(_)) => Ok(Line(object)),
            Ok(_) => Err(Fault::new("a line must be a JSON object")),
            Err(ParseError::TooManyValues) => Err(Fault::new(format!("the line exceeds {}", limits::JSON_VALUES))),
            Err(ParseError::Invalid(_)) if first_undecodable(line).is_some() => {
                Err(Fault::new("invalid JSON: the line is not UTF-8 text: save the file as UTF-8"))
            }
            Err(ParseError::Invalid(error)) => Err(Fault::new(format!("invalid JSON: {error}"))),
        }
    }

    pub(super) fn get(&self, name: &str) -> Result<&Document<'t>, Fault> {
        self.0.get(name).ok_or_else(|| Fault::new(format!("the line has no \"{name}\"")))
    }

    /// The value of a key that may be absent or null.
    pub(super) fn optional(&self, name: &str) -> Option<&Document<'t>> {
        self.0.get(name).filter(|value| !value.is_null())
    }

    /// What the bytes of the line are.
    pub(super) fn entry(&self) -> Result<&str, Fault> {
        self.0.get("entry").map_or(Ok("message"), |entry| text(entry, "entry"))
    }

    pub(super) fn text(&self, name: &str) -> Result<&str, Fault> {
        text(self.get(name)?, name)
    }

    pub(super) fn message(&self) -> Result<Message, Fault> {
        let name = self.text("message")?;
        Message::from_name(name).ok_or_else(|| Fault::new(format!("unknown message {name}")))
    }

    /// The message, which must be of this kind.
    pub(super) fn message_of(&self, kind: MessageKind) -> Result<Message, Fault> {
        let message = self.message()?;
        if message.schema().kind == kind {
            return Ok(message);
        }
        let what = match kind {
            MessageKind::Request => "request",
            MessageKind::Response => "response",
            MessageKind::Header => "header",
            _ => "message in a bytes field or a record",
        };
        Err(Fault::new(format!("{} is not a {what}", message.name())))
    }

    pub(super) fn frame_kind(&self) -> Result<FrameKind, Fault> {
        match self.text("context")? {
            "request" => Ok(FrameKind::Request),
            "response" => Ok(FrameKind::Response),
            "raw" => Ok(FrameKind::Raw),
            other => Err(Fault::new(format!("\"context\" must be request, response or raw, not {other}"))),
        }
    }

    /// The maximum size of a frame, or the maximum decompressed size of a batch.
    pub(super) fn limit(&self, default: usize) -> Result<usize, Fault> {
        let limit = self.optional("limit").map_or(Some(default), Document::as_integer);
        limit.ok_or_else(|| Fault::new("\"limit\" must be a number of bytes"))
    }

    pub(super) fn version(&self) -> Result<i16, Fault> {
        let version = self.get("version")?.as_integer();
        version.ok_or_else(|| Fault::new("\"version\" must be a 16-bit number"))
    }
}

pub(super) fn text<'v>(value: &'v Document<'_>, name: &str) -> Result<&'v str, Fault> {
    value.as_str().ok_or_else(|| Fault::new(format!("\"{name}\" must be a string")))
}

pub(super) fn unhex(text: &str) -> Result<Vec<u8>, Fault> {
    hex::decode(text).map_err(|error| Fault::new(format!("invalid hex: {error}")))
}

pub(super) fn check_version(message: Message, version: i16) -> Result<(), Fault> {
    names::check_version(message, version).map_err(|error| Fault::new(error.to_string()))
}

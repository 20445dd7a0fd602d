//! Decodes a header and the body after it.

use super::answer::Answer;
use super::line::check_version;
use crate::error::Fault;
use crate::inspect::body::{Body, Struct};
use crate::output::body_json::{struct_json, unknown_json};
use crate::output::json::{Json, Object};
use kafka_view::DecodeErrorKind;
use kafka_view::messages::{Message, header::RequestHeaderView};
use kafka_view::schema::MessageKind;

/// A valid request or response.
pub(super) struct WithHeader<'a> {
    header_version: i16,
    header: Struct<'a>,
    body: Body<'a>,
}

impl<'a> WithHeader<'a> {
    /// Decodes a request, which its header identifies.
    pub(super) fn request(bytes: &'a [u8]) -> Result<Self, Fault> {
        let preamble = RequestHeaderView::preamble(bytes).map_err(|error| Fault::from(error).in_field("header"))?;
        let header_version = preamble.api_key.request_header_version(preamble.api_version);
        let message = Message::of(preamble.api_key, MessageKind::Request);
        let message = message.ok_or_else(|| Fault::new("the messages of this API are not supported"))?;
        WithHeader::decode("RequestHeader", header_version, message, preamble.api_version, bytes)
    }

    pub(super) fn response(message: Message, version: i16, bytes: &'a [u8]) -> Result<Self, Fault> {
        let header_version = message.schema().api_key.and_then(|api| api.response_header_version(version));
        WithHeader::decode("ResponseHeader", header_version, message, version, bytes)
    }

    fn decode(
        header: &str,
        header_version: Option<i16>,
        message: Message,
        version: i16,
        bytes: &'a [u8],
    ) -> Result<Self, Fault> {
        check_version(message, version)?;
        let (Some(header), Some(header_version)) = (Message::from_name(header), header_version) else {
            return Err(Fault::new(DecodeErrorKind::UnsupportedVersion));
        };
        let header = Body::decode(header, header_version, bytes, 0).map_err(|fault| in_part("header", fault))?;
        let start = bytes.len().saturating_sub(header.rest);
        let body = Body::decode(message, version, bytes, start).map_err(|fault| in_part("body", fault))?;
        Ok(WithHeader { header_version, header: header.fields, body })
    }

    /// `{"header","body"}`
    pub(super) fn into_parts(self) -> Object<'a> {
        Object::from_iter([("header", struct_json(self.header)), ("body", struct_json(self.body.fields))])
    }
}

impl<'a> From<WithHeader<'a>> for Answer<'a> {
    fn from(message: WithHeader<'a>) -> Self {
        let unknown = unknown_json(&[("header", &message.header), ("body", &message.body.fields)]);
        let rest = message.body.rest;
        let mut json = Object::from_iter([("headerVersion", Json::of(message.header_version))]);
        json.append(message.into_parts());
        Answer::Whole { json: json.into(), rest, unknown }
    }
}

fn in_part(part: &str, fault: Fault) -> Fault {
    let path = if fault.path.is_empty() { part.to_owned() } else { format!("{part}.{}", fault.path) };
    fault.in_field(path)
}

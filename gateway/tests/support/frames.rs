//! Writes and reads frames.

use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::messages::header::{RequestHeaderView, ResponseHeader};
use kafka_view::{Encode, Request};
use std::io::{ErrorKind, Read};

pub fn body_of(message: &impl Encode, version: i16) -> Vec<u8> {
    let mut body = Vec::new();
    message.append_to(version, &mut body).unwrap();
    body
}

/// The content of a request's frame.
pub fn content_of(request: &impl Request, version: i16) -> Vec<u8> {
    let mut frame = Vec::new();
    frame::append_request(request, version, 0, Some("test".into()), &mut frame).unwrap();
    frame.split_off(PREFIX)
}

/// A frame with this content.
pub fn framed(content: &[u8]) -> Vec<u8> {
    let mut frame = vec![0; content.len() + PREFIX];
    frame::encode_raw(content, &mut frame).unwrap();
    frame
}

/// The content of the next frame. `None` at the end of the connection.
pub fn read_frame(from: &mut impl Read) -> Option<Vec<u8>> {
    let mut read = |len| {
        let mut bytes = vec![0; len];
        match from.read_exact(&mut bytes) {
            Err(error) if matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => return None,
            result => result.unwrap(),
        }
        Some(bytes)
    };
    let prefix = read(PREFIX)?;
    read(frame::length(&prefix, FrameKind::Response, 100 << 20).unwrap())
}

/// The response to a request with this body.
pub fn respond(request: &[u8], body: &[u8]) -> Vec<u8> {
    let request = RequestHeaderView::preamble(request).unwrap();
    let header = ResponseHeader { correlation_id: request.correlation_id, ..Default::default() };
    let version = request.api_key.response_header_version(request.api_version).unwrap();
    let mut buf = [0; 8];
    let len = header.encode(version, &mut buf).unwrap();
    framed(&[&buf[..len], body].concat())
}

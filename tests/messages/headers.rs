//! A request that is decoded and framed again keeps its header.

use kafka_view::messages::header::{RequestHeader, RequestHeaderView};
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatRequestView};
use kafka_view::{ApiKey, Decode, EncodeErrorKind, frame};

#[test]
fn tagged_fields_of_the_header_are_kept() {
    // Heartbeat 4, with the unknown tags 0 and 9 in its header.
    let content = b"\0\x0c\0\x04\0\0\0\x07\0\x02me\x02\0\x100123456789abcdef\x09\x01!\x02g\0\0\0\x01\x01\0\0";
    let (header, body) = RequestHeaderView::split(content).unwrap();
    let request = HeartbeatRequest::from(HeartbeatRequestView::decode(body, 4).unwrap());
    let mut out = Vec::new();
    let needed = frame::append_request_with_header(&request, &header.into(), &mut out).unwrap();
    assert_eq!(out, [&[0, 0, 0, content.len() as u8][..], content].concat());

    for (header, expected) in [
        (header.into(), EncodeErrorKind::BufferTooSmall { needed }),
        (RequestHeader { request_api_key: ApiKey::FETCH, ..header.into() }, EncodeErrorKind::WrongType),
        (RequestHeader { request_api_version: 99, ..header.into() }, EncodeErrorKind::UnsupportedVersion),
    ] {
        assert_eq!(frame::encode_request_with_header(&request, &header, &mut []).unwrap_err().kind, expected);
    }
}

//! A request that is decoded and framed again keeps its header.

use kafka_view::messages::header::{RequestHeader, RequestHeaderView};
use kafka_view::messages::heartbeat::{HeartbeatRequest, HeartbeatRequestView};
use kafka_view::{ApiKey, Decode, DecodeErrorKind, EncodeErrorKind, frame};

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

#[test]
fn the_head_of_a_request_is_incomplete_until_its_header_has_arrived() {
    // Heartbeat 4, with a tagged field in its header. The next frame follows its body of 9 bytes.
    let mut stream = *b"\0\0\0\x19\0\x0c\0\x04\0\0\0\x07\0\x02me\x01\x09\x01!\x02g\0\0\0\x01\x01\0\0next";
    for len in 0..20 {
        let error = frame::request_head(&stream[..len], 25).unwrap_err();
        assert!(error.is_incomplete() && len + error.missing as usize <= 20, "{len}: {error}");
    }
    for len in 20..=stream.len() {
        let head = frame::request_head(&stream[..len], 25).unwrap();
        assert_eq!((head.api_key, head.api_version, head.correlation_id), (ApiKey::HEARTBEAT, 4, 7));
        assert_eq!((head.size, head.body_len), (20, 9));
    }
    assert_eq!(frame::request_head(&stream, 24).unwrap_err().kind, DecodeErrorKind::FrameTooLarge);
    for length in 8..16 {
        stream[3] = length;
        assert_eq!(frame::request_head(&stream, 25).unwrap_err().kind, DecodeErrorKind::InvalidLength);
    }
}

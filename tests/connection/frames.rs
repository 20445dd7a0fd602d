//! The length and the header of a frame: at their limits, and cut at every byte.

use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::offset_fetch::OffsetFetchRequest;
use kafka_view::{ApiKey, DecodeError, DecodeErrorKind as Kind};
use test_support::boundaries::numbers;

/// An OffsetFetch response in version 9, without groups. Its header has a tagged field, and ends at byte 14.
pub const TAGGED_RESPONSE: &[u8] = b"\0\0\0\x10\0\0\0\x07\x01\x09\x03tag\0\0\0\x05\x01\0";

/// The error for the first `len` bytes. A reader can only ask for the bytes up to the next of the `known_ends`, because
/// what follows depends on a length or a version that has not arrived.
fn incomplete(len: usize, known_ends: &[usize]) -> DecodeError {
    let end = known_ends.iter().find(|&&end| end > len).unwrap();
    DecodeError { kind: Kind::Incomplete, offset: len as u32, missing: (end - len) as u32 }
}

fn invalid(kind: Kind, offset: usize) -> DecodeError {
    DecodeError { kind, offset: offset as u32, missing: 0 }
}

#[test]
fn a_length_lies_between_the_size_of_a_header_and_the_limit() {
    for (kind, min_len) in [(FrameKind::Request, 8), (FrameKind::Response, 4), (FrameKind::Raw, 0)] {
        for length in numbers::<i32>().chain([3, 4, 7, 8]) {
            let with_limit = |limit| frame::length(&length.to_be_bytes(), kind, limit);
            match usize::try_from(length) {
                Err(_) => assert_eq!(with_limit(usize::MAX), Err(invalid(Kind::NegativeFrame, 0))),
                Ok(len) if len < min_len => assert_eq!(with_limit(usize::MAX), Err(invalid(Kind::FrameTooSmall, 0))),
                Ok(0) => assert_eq!(with_limit(0), Ok(0)),
                Ok(len) => {
                    assert_eq!([len, usize::MAX].map(with_limit), [Ok(len); 2]);
                    let error = with_limit(len - 1).unwrap_err();
                    assert_eq!((error.kind, error.offset, error.frame_len()), (Kind::FrameTooLarge, 0, Some(len)));
                    assert_eq!(
                        error.to_string(),
                        format!("frame above the limit at byte 0: its length is {len} bytes")
                    );
                    assert_eq!(frame::split(&length.to_be_bytes(), kind, len).unwrap_err().frame_len(), None);
                    assert_eq!(frame::split(&length.to_be_bytes(), kind, len), Err(incomplete(4, &[4 + len])));
                }
            }
        }
    }
}

/// The smallest header has an API key, a version and a correlation ID.
#[test]
fn a_request_below_eight_bytes_is_too_small_as_soon_as_its_length_arrives() {
    for length in 0..8 {
        let stream = [&[0, 0, 0, length], &b"\0\x12\0\x02\0\0\0\x07\0\x02me"[..]].concat();
        for len in frame::PREFIX..=stream.len() {
            let result = frame::request_head(&stream[..len], 100);
            assert_eq!(result, Err(invalid(Kind::FrameTooSmall, 0)), "length {length}, {len} bytes received");
        }
    }
    assert_eq!(frame::request_head(&[0, 0, 0, 8], 100), Err(incomplete(4, &[12])));
}

#[test]
fn a_cut_response_states_the_missing_bytes() {
    let stream = [TAGGED_RESPONSE, b"next"].concat();
    for len in 0..=stream.len() {
        let expected = if len < 20 { Err(incomplete(len, &[4, 20])) } else { Ok((&stream[4..20], &stream[20..len])) };
        assert_eq!(frame::split(&stream[..len], FrameKind::Response, 16), expected);

        let expected = if len < 14 { Err(incomplete(len, &[4, 9, 11, 14])) } else { Ok((7, 14, 6)) };
        let preamble = frame::response_preamble(&stream[..len], ApiKey::OFFSET_FETCH, 9, 16);
        assert_eq!(preamble.map(|preamble| (preamble.correlation_id, preamble.size, preamble.body_len)), expected);
    }
}

#[test]
fn a_response_that_ends_early_is_invalid_at_its_end() {
    let content = &TAGGED_RESPONSE[frame::PREFIX..];
    for len in 0..content.len() {
        let result = frame::decode_response::<OffsetFetchRequest>(&content[..len], 9);
        assert_eq!(result, Err(invalid(Kind::InvalidLength, len)));
    }
    let (correlation_id, response) = frame::decode_response::<OffsetFetchRequest>(content, 9).unwrap();
    assert_eq!((correlation_id, response.throttle_time_ms), (7, 5));
}

#[test]
fn a_request_may_end_with_its_header_but_not_before() {
    // ApiVersions in version 2, which has no body, and the header of version 3 with a tagged field.
    for (request, known_ends) in [
        (&b"\0\0\0\x0c\0\x12\0\x02\0\0\0\x07\0\x02me"[..], &[4, 12, 14, 16][..]),
        (b"\0\0\0\x12\0\x12\0\x03\0\0\0\x07\0\x02me\x01\x09\x03tag", &[4, 12, 14, 16, 17, 19, 22]),
    ] {
        for len in 0..request.len() {
            assert_eq!(frame::request_head(&request[..len], 100), Err(incomplete(len, known_ends)));
        }
        let head = frame::request_head(request, 100).unwrap();
        assert_eq!((head.size, head.body_len), (request.len(), 0));

        let mut too_short = request.to_vec();
        too_short[3] -= 1;
        let end = request.len() - 1;
        for len in end - 1..=end + 1 {
            assert_eq!(frame::request_head(&too_short[..len], 100), Err(invalid(Kind::InvalidLength, len.min(end))));
        }
    }
}

#[test]
fn any_correlation_id_and_body_length_is_kept() {
    for (correlation_id, length) in numbers::<i32>().zip([32_768, 65_600, i32::MAX].into_iter().cycle()) {
        let mut request = Vec::new();
        frame::append_request(&OffsetFetchRequest::default(), 9, correlation_id, None, &mut request).unwrap();
        assert_eq!(request[8..12], correlation_id.to_be_bytes());
        request[..4].copy_from_slice(&length.to_be_bytes());
        let head = frame::request_head(&request, usize::MAX).unwrap();
        assert_eq!((head.correlation_id, head.body_len), (correlation_id, length as usize - 11));

        let response = [&length.to_be_bytes(), &correlation_id.to_be_bytes(), &TAGGED_RESPONSE[8..]].concat();
        let preamble = frame::response_preamble(&response, ApiKey::OFFSET_FETCH, 9, usize::MAX).unwrap();
        assert_eq!((preamble.correlation_id, preamble.body_len), (correlation_id, length as usize - 10));
        assert_eq!(frame::decode_response::<OffsetFetchRequest>(&response[4..], 9).unwrap().0, correlation_id);
    }
}

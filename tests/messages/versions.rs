//! The version negotiation through a proxy.

use crate::support::vectors;
use kafka_view::frame::{self, PREFIX};
use kafka_view::messages::Message;
use kafka_view::messages::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, ApiVersionsResponseView,
};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::rewrite::{RewriteError, mask_api_versions, narrow_api_versions, refuse_api_versions};
use kafka_view::{ApiKey, Decode, Encode};
use std::ops::RangeInclusive;

fn framed(response: &ApiVersionsResponse<'_>, version: i16) -> Vec<u8> {
    let mut frame = Vec::new();
    frame::append_response(response, version, 7, &mut frame).unwrap();
    frame
}

fn narrowed(
    frame: &[u8],
    version: i16,
    allowed: fn(ApiKey) -> Option<RangeInclusive<i16>>,
) -> Result<Vec<u8>, RewriteError> {
    let mut out = vec![0; frame.len()];
    let len = narrow_api_versions(&frame[PREFIX..], version, allowed, &mut out)?;
    Ok(out[..len].to_vec())
}

/// Kafka's vectors supply the other fields. With 127 entries or more, the count gets shorter.
#[test]
fn narrowing_equals_encoding_the_narrowed_entries() {
    let api =
        |key| ApiVersion { api_key: ApiKey(key), min_version: key % 4, max_version: key % 30, ..Default::default() };
    let apis: Vec<_> = (0..200).map(api).collect();
    let mut bodies = vectors::bodies();
    bodies.retain(|(message, ..)| Some(*message) == Message::from_name("ApiVersionsResponse"));
    assert!(bodies.len() >= 6);
    for (_, version, body) in bodies {
        let response = ApiVersionsResponse::from(ApiVersionsResponseView::decode(&body, version).unwrap());
        for api_keys in [response.api_keys, apis[..0].into(), apis[..20].into(), apis[..].into()] {
            let frame = framed(&ApiVersionsResponse { api_keys, ..response }, version);
            let (_, view) = frame::decode_response::<ApiVersionsRequest>(&frame[PREFIX..], version).unwrap();
            let known: Vec<_> = view.api_keys.iter().filter_map(|api| api.narrowed()).collect();
            let expected = framed(&ApiVersionsResponse { api_keys: known[..].into(), ..response }, version);
            assert_eq!(narrowed(&frame, version, ApiKey::versions), Ok(expected));

            let needed =
                narrow_api_versions(&frame[PREFIX..], version, ApiKey::versions, &mut []).unwrap_err().needed();
            assert!(needed.unwrap() <= frame.len());
            let cut = narrowed(&frame[..frame.len() - 1], version, ApiKey::versions);
            assert!(matches!(cut, Err(RewriteError::Decode(error)) if !error.is_incomplete()));
        }
    }
}

#[test]
fn a_newer_client_gets_the_same_refusal_either_way() {
    let request = b"\0\0\0\x0b\0\x12\0\x63\0\0\0\x07\xff\xff\0";
    let local = refuse_api_versions(RequestHeaderView::preamble(&request[PREFIX..]).unwrap()).unwrap();

    assert_eq!(mask_api_versions(request), Some(*b"\0\0\0\x0b\0\x12\x7f\xff"));
    let from_newer_broker = b"\0\0\0\x10\0\0\0\x07\0\x23\0\0\0\x01\0\x12\0\0\0\x63";
    assert_eq!(narrowed(from_newer_broker, 99, |_| Some(0..=i16::MAX)).unwrap(), local);
    assert!(narrowed(&framed(&ApiVersionsResponse::default(), 3), 99, ApiKey::versions).is_err());
}

#[test]
fn other_requests_pass() {
    let known = ApiVersionsRequest::SCHEMA.versions().map(|version| (18, version as u8));
    for (key, version) in known.chain([(3, 99), (200, 0)]) {
        let request = [0, 0, 0, 8, 0, key, 0, version, 0, 0, 0, 7];
        assert_eq!(mask_api_versions(&request), None);
        assert_eq!(refuse_api_versions(RequestHeaderView::preamble(&request[PREFIX..]).unwrap()), None);
    }
    // The frame ends before the bytes that look like a header.
    assert_eq!(mask_api_versions(b"\0\0\0\x02\0\x12\0\x63\0\0\0\x07"), None);
}

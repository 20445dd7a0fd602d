//! Compares the frames that a relay has sent with those that the library's functions for whole frames give.

use super::coverage::{Coverage, Situation};
use super::exchange::Exchange;
use super::responses::Response;
use super::setup::Setup;
use kafka_view::messages::find_coordinator::{FindCoordinatorResponse, FindCoordinatorResponseView};
use kafka_view::messages::metadata::{MetadataResponse, MetadataResponseView};
use kafka_view::messages::share_acknowledge::{ShareAcknowledgeResponse, ShareAcknowledgeResponseView};
use kafka_view::messages::share_fetch::{ShareFetchResponse, ShareFetchResponseView};
use kafka_view::rewrite::{Rewriter, mask_api_versions, narrow_api_versions};
use kafka_view::schema::Entity;
use kafka_view::{ApiKey, Decode, TaggedFields};

/// A padded response is at most this much longer for each address.
const MAX_GROWTH: usize = 254;

const PADDING_TAG: u32 = 0x7f;

/// The frame that the broker has to get.
pub fn request(exchange: &Exchange) -> Vec<u8> {
    let mut frame = exchange.request.frame.clone();
    if let Some(start) = mask_api_versions(&frame) {
        frame[..start.len()].copy_from_slice(&start);
    }
    frame
}

/// The frame that the client has to get for a valid response, if the buffers are large enough.
fn exact(exchange: &Exchange, response: &Response, setup: &Setup) -> Vec<u8> {
    let content = &response.frame[4..];
    if exchange.is_one_way() {
        return Vec::new();
    }
    if exchange.api_key == ApiKey::API_VERSIONS {
        let mut frame = vec![0; response.frame.len()];
        let len = narrow_api_versions(content, response.version, ApiKey::versions, &mut frame).unwrap();
        frame.truncate(len);
        return frame;
    }
    let mut rewriter = Rewriter::new(Entity::ADDRESSES, |field| {
        if let Some(address) = field.address() {
            let (host, port) = setup.advertise(address).unwrap_or(("invalid", 0));
            field.replace_address(host, port);
        }
    });
    let mut frame = Vec::new();
    let changed = rewriter.append_response(exchange.api_key, response.version, content, &mut frame);
    if changed.unwrap().is_some() { frame } else { response.frame.clone() }
}

/// Checks the frame that was sent for a valid response.
pub fn check_response(exchange: &Exchange, sent: &[u8], setup: &Setup, coverage: &mut Coverage) {
    let response = exchange.response.as_ref().unwrap();
    let exact = exact(exchange, response, setup);
    if sent == exact {
        coverage.add_if(exchange.is_one_way(), Situation::DroppedAnswer);
        return;
    }
    assert_eq!(sent[4..response.body_start], exact[4..response.body_start]);
    // The messages have different types. Apart from the padding and the named field, they have to be equal.
    macro_rules! compare {
        ($view:ident, $value:ident $(, $may_be_left_out:ident)?) => {{
            let (view, rest) = $view::decode_prefix(&sent[response.body_start..], response.version).unwrap();
            let (wanted, wanted_rest) = $view::decode_prefix(&exact[response.body_start..], response.version).unwrap();
            let mut value = $value::from(view);
            let wanted = $value::from(wanted);
            check_tags(value.unknown_tagged_fields, wanted.unknown_tagged_fields);
            value.unknown_tagged_fields = wanted.unknown_tagged_fields;
            $(if value.$may_be_left_out.is_empty() && exact.len() > sent.len() {
                value.$may_be_left_out = wanted.$may_be_left_out;
            })?
            assert_eq!(value, wanted);
            (rest, wanted_rest)
        }};
    }
    let (rest, wanted_rest) = match exchange.api_key {
        ApiKey::SHARE_FETCH => compare!(ShareFetchResponseView, ShareFetchResponse, node_endpoints),
        ApiKey::SHARE_ACKNOWLEDGE => compare!(ShareAcknowledgeResponseView, ShareAcknowledgeResponse, node_endpoints),
        ApiKey::METADATA => compare!(MetadataResponseView, MetadataResponse),
        ApiKey::FIND_COORDINATOR => compare!(FindCoordinatorResponseView, FindCoordinatorResponse),
        api_key => panic!("a response of {api_key} is changed"),
    };
    let original_len = response.frame.len();
    if exchange.is_share() {
        // A response that does not fit keeps its length, by padding or by leaving out longer addresses.
        assert!(original_len.max(exact.len()) > setup.responses);
        assert_eq!(sent.len(), original_len);
        assert_eq!(rest, wanted_rest);
    } else {
        let growth = response.layout.address_count * setup.host.len().max("invalid".len());
        assert!(response.layout.addresses_len + growth > setup.responses, "addresses that fit are padded");
        assert!(sent.len() <= original_len + response.layout.address_count * MAX_GROWTH);
        assert!(is_zeros(rest));
        coverage.add(Situation::PaddedAddresses);
    }
}

/// The message's own tagged fields are the wanted ones, and then perhaps the padding.
fn check_tags(sent: TaggedFields<'_>, wanted: TaggedFields<'_>) {
    let mut sent = sent.iter();
    for field in wanted.iter() {
        assert_eq!(sent.next(), Some(field));
    }
    assert!(sent.next().is_none_or(|padding| padding.tag == PADDING_TAG && is_zeros(padding.bytes)));
    assert_eq!(sent.next(), None);
}

fn is_zeros(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

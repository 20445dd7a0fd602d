//! `ChunkedRewrite` replaces addresses in frames of every length around the window's size, with an `out` of that same size.

use crate::support::cases::one_of;
use kafka_view::messages::produce::NodeEndpoint;
use kafka_view::messages::{Message, fetch, metadata, produce, share_acknowledge, share_fetch};
use kafka_view::rewrite::{ChunkedRewrite, Piece, RewriteError, Rewriter};
use kafka_view::schema::{self, Entity, MessageKind, Select, Value};
use kafka_view::{ApiKey, Response, Window, frame};

const CAPACITY: usize = 400;
const HOST: &str = "broker.example.org";
const OTHER_HOSTS: [&str; 4] = ["g", "gateway.example.io", "gateway.example.org", "a-much-longer-gateway.example.org"];
/// The frame's length, the correlation ID and the header's tag section.
const BODY_START: usize = 9;
/// The start of a tag section with one unknown field of 1,024 bytes.
const LARGE_TAG: [u8; 4] = [1, 99, 0x80, 8];
const APIS: [(ApiKey, i16); 4] =
    [(ApiKey::PRODUCE, 11), (ApiKey::FETCH, 17), (ApiKey::SHARE_FETCH, 1), (ApiKey::SHARE_ACKNOWLEDGE, 1)];

/// A response with `filler` in its one partition, and this number of brokers.
fn response((api_key, version): (ApiKey, i16), filler: &str, brokers: i32) -> Vec<u8> {
    let node = |node_id| NodeEndpoint { node_id, host: HOST.into(), port: 9092, ..Default::default() };
    let nodes: Vec<_> = (0..brokers).map(node).collect();
    let node_endpoints = nodes[..].into();
    let records = Some(filler.as_bytes().into());
    let error_message = Some(filler.into());
    match api_key {
        ApiKey::PRODUCE => {
            let partitions = [produce::PartitionProduceResponse { error_message, ..Default::default() }];
            let partition_responses = (&partitions).into();
            let topics = [produce::TopicProduceResponse { partition_responses, ..Default::default() }];
            let responses = (&topics).into();
            framed(&produce::ProduceResponse { responses, node_endpoints, ..Default::default() }, version)
        }
        ApiKey::FETCH => {
            let partitions = [fetch::PartitionData { records, ..Default::default() }];
            let topics = [fetch::FetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
            framed(&fetch::FetchResponse { responses: (&topics).into(), node_endpoints, ..Default::default() }, version)
        }
        ApiKey::SHARE_FETCH => {
            let partitions = [share_fetch::PartitionData { records, ..Default::default() }];
            let partitions = (&partitions).into();
            let topics = [share_fetch::ShareFetchableTopicResponse { partitions, ..Default::default() }];
            let responses = (&topics).into();
            framed(&share_fetch::ShareFetchResponse { responses, node_endpoints, ..Default::default() }, version)
        }
        ApiKey::SHARE_ACKNOWLEDGE => {
            use share_acknowledge::{PartitionData, ShareAcknowledgeResponse, ShareAcknowledgeTopicResponse};
            let partitions = [PartitionData { error_message, ..Default::default() }];
            let topics = [ShareAcknowledgeTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
            let responses = (&topics).into();
            framed(&ShareAcknowledgeResponse { responses, node_endpoints, ..Default::default() }, version)
        }
        _ => panic!("{api_key} has no new leaders"),
    }
}

fn framed(response: &impl Response, version: i16) -> Vec<u8> {
    let mut bytes = Vec::new();
    frame::append_response(response, version, 1, &mut bytes).unwrap();
    bytes
}

fn with_end(mut frame: Vec<u8>, end: &[u8]) -> Vec<u8> {
    frame.extend(end);
    let len = frame.len() as u32 - 4;
    frame[..4].copy_from_slice(&len.to_be_bytes());
    frame
}

/// Replaces all hosts, while the frame arrives in chunks of this size. Returns the pieces.
fn pieces(api: (ApiKey, i16), frame: &[u8], host: &str, chunk: usize) -> Result<Vec<Vec<u8>>, RewriteError> {
    let mut rewriter = Rewriter::new(Entity::ADDRESSES, |field| {
        if field.address().is_some() {
            field.replace_address(host, 1);
        }
    });
    let (mut memory, mut out) = ([0; CAPACITY], [0; CAPACITY]);
    let mut window = Window::new(&mut memory);
    let mut rewrite = ChunkedRewrite::response(api.0, api.1, frame, usize::MAX)?;
    let (mut unreceived, mut pieces) = (frame, Vec::new());
    loop {
        match rewrite.next(&mut rewriter, &mut window, &mut out)? {
            Piece::Send(bytes) => pieces.push(bytes.to_vec()),
            Piece::End => return Ok(pieces),
            Piece::More => {
                let len = window.space().len().min(chunk).min(unreceived.len());
                assert!(len > 0, "it asks for more than there is, or than the window can hold");
                window.space()[..len].copy_from_slice(unreceived.split_off(..len).unwrap());
                window.filled(len);
            }
        }
    }
}

/// The hosts of a frame, which has to be valid and have no bytes after its message.
fn hosts((api_key, version): (ApiKey, i16), frame: &[u8]) -> Vec<String> {
    assert_eq!(frame[..4], (frame.len() as u32 - 4).to_be_bytes());
    let schema = Message::of(api_key, MessageKind::Response).unwrap().schema();
    let body = &frame[BODY_START..];
    assert_eq!(schema::skip(schema, body, version), Ok(body.len()));
    let text = |value| if let Value::String(host) = value { host.to_string() } else { panic!("{value:?}") };
    Select::new(schema, body, version, &[Entity::Host]).unwrap().map(|host| text(host.unwrap().value)).collect()
}

#[test]
fn new_leaders_are_replaced_or_left_out_at_every_length() {
    for api in APIS {
        for (filler_len, leaders) in (200..CAPACITY + 20).step_by(one_of(5)).flat_map(|len| [(len, 1), (len, 2)]) {
            let filler = "x".repeat(filler_len);
            let frame = response(api, &filler, leaders as i32);
            for (host, chunk) in OTHER_HOSTS.into_iter().flat_map(|host| [(host, 23), (host, usize::MAX)]) {
                let case = format!("{api:?}, {} bytes, {leaders} of {host}, chunks of {chunk}", frame.len());
                let sent = pieces(api, &frame, host, chunk).expect(&case).concat();
                assert!(String::from_utf8_lossy(&sent).contains(&filler), "{case}");
                let found = hosts(api, &sent);
                let changed_len = frame.len() + leaders * host.len() - leaders * HOST.len();
                if host.len() <= HOST.len() || changed_len <= CAPACITY {
                    assert_eq!(found, vec![host; leaders], "{case}");
                } else {
                    assert!(found == vec![host; leaders] || found.is_empty() && sent.len() == frame.len(), "{case}");
                }
            }
        }
    }
}

#[test]
fn only_a_list_that_exceeds_the_window_is_an_error() {
    for api in APIS {
        // An address takes 29 bytes.
        for filler in [String::new(), "x".repeat(1000)] {
            let sent = pieces(api, &response(api, &filler, 13), "g", usize::MAX).unwrap();
            assert_eq!(hosts(api, &sent.concat()), ["g"; 13]);
            let result = pieces(api, &response(api, &filler, 14), "g", usize::MAX);
            assert!(matches!(result, Err(RewriteError::WindowTooSmall { .. })), "{api:?}");
        }
    }
}

#[test]
fn a_large_unknown_field_passes_after_an_empty_list() {
    for api in APIS {
        let mut frame = response(api, &"x".repeat(1000), 0);
        assert_eq!(frame.pop(), Some(0), "the tag section is empty");
        let frame = with_end(frame, &[&LARGE_TAG[..], &[7; 1024]].concat());
        assert_eq!(pieces(api, &frame, "g", 100).unwrap().concat(), frame);
    }
}

/// The address can be neither replaced nor left out, and must not pass unchanged.
#[test]
fn a_leader_that_exceeds_the_window_is_an_error() {
    let api = (ApiKey::SHARE_FETCH, 1);
    let mut frame = response(api, "", 1);
    assert_eq!(frame.split_off(frame.len() - 2), [0, 0], "the tag sections of the leader and the message are empty");
    let frame = with_end(frame, &[&LARGE_TAG[..], &[7; 1024], &[0]].concat());
    for host in OTHER_HOSTS {
        assert!(matches!(pieces(api, &frame, host, 100), Err(RewriteError::WindowTooSmall { .. })), "{host}");
    }
}

#[test]
fn longer_hosts_fit_at_the_start_of_a_frame_of_any_length() {
    let response = |host: &str, port, filler: &str| {
        let brokers = [metadata::MetadataResponseBroker { host: host.into(), port, ..Default::default() }];
        let cluster_id = Some(filler.into());
        framed(&metadata::MetadataResponse { brokers: (&brokers).into(), cluster_id, ..Default::default() }, 12)
    };
    for filler in (300..CAPACITY + 20).map(|len| "x".repeat(len)) {
        for host in OTHER_HOSTS {
            let sent = pieces((ApiKey::METADATA, 12), &response(HOST, 9092, &filler), host, usize::MAX).unwrap();
            assert_eq!(sent.concat(), response(host, 1, &filler));
        }
    }
}

/// Each piece costs its caller a system call.
#[test]
fn many_partitions_pass_in_one_piece_for_each_chunk() {
    let partitions = [share_fetch::PartitionData { records: Some([7; 150][..].into()), ..Default::default() }; 100];
    let topics = [share_fetch::ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let frame = framed(&share_fetch::ShareFetchResponse { responses: (&topics).into(), ..Default::default() }, 1);
    let sent = pieces((ApiKey::SHARE_FETCH, 1), &frame, "g", 300).unwrap();
    assert_eq!(sent.concat(), frame);
    assert_eq!(sent.len(), frame.len().div_ceil(300) + 1, "the end of the message is a piece of its own");
}

//! Compares rewriting any message in flight with changing a tree of its values and encoding that.

use crate::support::cases::one_of;
use crate::support::changes::{check, rewrite};
use crate::support::tree::Node;
use crate::support::values;
use crate::support::vectors;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::Message;
use kafka_view::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use kafka_view::messages::fetch::{FetchResponse, FetchResponseView, FetchableTopicResponse, PartitionData};
use kafka_view::messages::header::{RequestHeader, ResponseHeader};
use kafka_view::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use kafka_view::messages::produce::NodeEndpoint;
use kafka_view::rewrite::{Array, ChunkedRewrite, Editor, Field, Piece, RewriteError, Rewriter};
use kafka_view::schema::{Entity, MessageKind, Select, Value};
use kafka_view::{ApiKey, Decode, Encode, EncodeErrorKind, Str, Window};
use proptest::prelude::*;

/// A body of any message: a message, a version and its bytes.
type Body = (Message, i16, Vec<u8>);

/// Counts of 127 and more elements take another byte.
#[test]
fn counts_change_their_size() {
    let message = Message::from_name("MetadataRequest").unwrap();
    for (len, kept) in [(126, 126), (127, 126), (130, 126), (130, 127), (130, 0), (20_000, 16_383), (20_000, 16_382)] {
        let topic = |i: usize| Node::Struct {
            fields: [("Name", Node::String(i.to_string().into_bytes()))].into(),
            unknown: Vec::new(),
        };
        let of = |len| Node::Struct {
            fields: [("Topics", Node::Array((0..len).map(topic).collect()))].into(),
            unknown: Vec::new(),
        };
        let mut keeps = Rewriter::new(&[Entity::TopicName], |field| {
            let Value::String(name) = field.value() else { return };
            if name.to_str().unwrap().parse::<usize>().unwrap() >= kept {
                field.remove_element();
            }
        });
        let found = rewrite(&mut keeps, message, 12, &of(len).encode(message, 12).unwrap()).unwrap();
        assert_eq!(found, (kept < len).then(|| of(kept).encode(message, 12).unwrap()), "{len} {kept}");
    }
}

/// A count that gets shorter moves bytes to the front, also from where the buffer had no room for them. What is left out later does
/// not bring them back.
#[test]
fn a_shorter_count_needs_its_bytes() {
    // The groups a and b. The topics of a, ttttt and x, have a count of five bytes.
    let body = b"\x03\x02a\x83\x80\x80\x80\0\x06ttttt\x01\0\x02x\x01\0\0\x02b\x01\0\0\0";
    let message = Message::from_name("OffsetFetchRequest").unwrap();
    let mut rewriter = Rewriter::new(&[Entity::GroupId, Entity::TopicName], |field| {
        field.replace(field.value());
        if [Value::from("x"), "b".into()].contains(&field.value()) {
            field.remove_element();
        }
    });
    let changed = rewrite(&mut rewriter, message, 8, body).unwrap().unwrap();
    assert_eq!(hex::encode(changed), hex::encode(b"\x02\x02a\x02\x06ttttt\x01\0\0\0\0"));
}

#[test]
fn api_versions_change_in_known_versions() {
    let mut rewriter = Rewriter::new(&[Entity::ClusterId], |field| field.replace("mine"));
    let mut out = [0; 64];
    let request =
        |version| [b"\0\x12\0", &[version][..], b"\0\0\0\x07\xff\xff\0\x02c\x02v\x06yours\0\0\0\x01\0"].concat();
    assert_eq!(rewriter.request(&request(99), &mut out), Ok(None));
    let len = rewriter.request(&request(5), &mut out).unwrap().unwrap();
    assert_eq!(out[4..len], *b"\0\x12\0\x05\0\0\0\x07\xff\xff\0\x02c\x02v\x05mine\0\0\0\x01\0");
}

#[test]
fn more_bytes_do_not_help_a_frame() {
    let mut rewriter = Rewriter::new(&[Entity::GroupId], |_| {});
    let heartbeat = b"\0\x0c\0\0\0\0\0\x07\xff\xff\0\x01g\0\0\0\0\0\0";
    assert_eq!(rewriter.request(heartbeat, &mut []), Ok(None));
    for len in 0..heartbeat.len() {
        match rewriter.request(&heartbeat[..len], &mut []) {
            Err(RewriteError::Decode(error)) => assert!(!error.is_incomplete(), "{len}: {error}"),
            result => panic!("{len}: {result:?}"),
        }
        // Nor do they help in chunks: the bytes after the frame belong to the next one.
        let stream = [&u32::try_from(len).unwrap().to_be_bytes()[..], &heartbeat[..len], heartbeat].concat();
        let error = match ChunkedRewrite::request(&stream, 100) {
            Err(error) => error.into(),
            Ok(_) => in_chunks(&mut rewriter, &stream[..4 + len], None, (100, 5)).unwrap_err(),
        };
        assert!(matches!(error, RewriteError::Decode(error) if !error.is_incomplete()), "{len}: {error}");
    }
}

#[test]
fn only_the_last_replacement_counts() {
    let message = Message::from_name("OffsetFetchRequest").unwrap();
    let body = b"\0\x01g\0\0\0\x01\0\x01t\0\0\0\0";
    let too_long = "x".repeat(40_000);
    let mut fixes = Rewriter::new(&[Entity::GroupId, Entity::TopicName], |field| {
        field.replace(7);
        field.replace(too_long.as_str());
        field.replace("new");
    });
    let changed = rewrite(&mut fixes, message, 1, body).unwrap().unwrap();
    assert_eq!(changed, b"\0\x03new\0\0\0\x01\0\x03new\0\0\0\0");
    // A field that is left out has no error, but the one before it does.
    for (broken, expected) in [("t", Ok(Some(b"\0\x01g\0\0\0\0".to_vec()))), ("g", Err(EncodeErrorKind::TooLong))] {
        let mut removes = Rewriter::new(&[Entity::GroupId, Entity::TopicName], |field| {
            if field.value() == Value::from(broken) {
                field.replace(too_long.as_str());
            }
            if field.entity() == Entity::TopicName {
                field.remove_element();
            }
        });
        let changed = rewrite(&mut removes, message, 1, body).map_err(|error| match error {
            RewriteError::Encode(error) => error.kind,
            error => panic!("{error}"),
        });
        assert_eq!(changed, expected);
    }
}

#[test]
fn addresses_have_the_id_of_their_broker() {
    let mut found = 0;
    for (message, version, body) in vectors::bodies() {
        let select = |entities: &[Entity]| Select::new(message.schema(), &body, version, entities).unwrap();
        let mut all = select(&[Entity::BrokerId, Entity::Host, Entity::Port]);
        // The last broker ID, and the path to the struct that has it.
        let (mut last, mut expected) = (None, Vec::new());
        while let Some(field) = all.next() {
            let field = field.unwrap();
            let path = all.path().with(message.names()).to_string();
            let of = path.rsplit_once('.').map(|(of, _)| of.to_owned());
            match (field.entity, field.value) {
                (Entity::BrokerId, Value::Int(id)) if field.index.is_none() => last = Some((of, id as i32)),
                (Entity::BrokerId, _) => {}
                _ => expected.push(last.as_ref().filter(|(at, _)| *at == of).map(|(_, id)| *id)),
            }
        }
        let ids: Vec<_> = select(&[Entity::Host, Entity::Port]).map(|field| field.unwrap().broker_id).collect();
        assert_eq!(ids, expected, "{message:?} v{version}");
        found += ids.iter().flatten().count();
    }
    assert!(found > 100, "{found}");
}

/// Pairing hosts with ports gives the same bytes as replacing each field on its own.
#[test]
fn addresses_are_paired_in_every_message() {
    let mut covered = Vec::new();
    for (message, version, body) in vectors::bodies() {
        let values = |entity| Select::new(message.schema(), &body, version, &[entity]).unwrap().map(Result::unwrap);
        let mut expected = Vec::new();
        for (host, port) in values(Entity::Host).zip(values(Entity::Port)) {
            let (Value::String(name), Value::Int(port)) = (host.value, port.value) else { panic!("{message:?}") };
            let address = (host.broker_id.filter(|id| *id >= 0), name.to_string(), port.try_into().unwrap_or(0));
            expected.push((!name.is_empty()).then_some(address));
        }
        if expected.is_empty() {
            continue;
        }
        let (mut found, mut paired, mut separate) = (Vec::new(), Vec::new(), Vec::new());
        let host = "h".repeat(130);
        let mut in_pairs = Rewriter::new(Entity::ADDRESSES, |field| {
            let Some(address) = field.address() else { return };
            found.push((address.broker_id, address.host.to_string(), address.port));
            field.replace_address("only the last replacement counts", 1);
            field.replace_address(&host, 65_535);
        });
        in_pairs.append_message(message.schema(), version, &body, &mut paired).unwrap();
        let mut has_node = expected.iter().flat_map(|address| [address.is_some(); 2]);
        let mut one_by_one =
            Rewriter::new(Entity::ADDRESSES, |field| match (has_node.next().unwrap(), field.entity()) {
                (true, Entity::Host) => field.replace(host.as_str()),
                (true, _) => field.replace(65_535),
                (false, _) => {}
            });
        one_by_one.append_message(message.schema(), version, &body, &mut separate).unwrap();
        assert_eq!(paired, separate, "{message:?} v{version}");
        assert_eq!(found, expected.into_iter().flatten().collect::<Vec<_>>(), "{message:?} v{version}");
        covered.extend(found.first().map(|_| message));
    }
    for message in Message::all() {
        let has_host = message.schema().versions().any(|version| message.schema().has_entity(Entity::Host, version));
        assert_eq!(covered.contains(&message), has_host, "{message:?}");
    }
}

#[test]
fn addresses_are_paired_across_chunks() {
    // Metadata 0 has nothing but the ID between two addresses.
    let frame = b"\0\0\0\x22\0\0\0\x07\0\0\0\x02\0\0\0\x01\0\x01a\0\0\0\x08\0\0\0\x02\0\x01b\0\0\0\x09\0\0\0\0";
    let wanted = b"\0\0\0\x24\0\0\0\x07\0\0\0\x02\0\0\0\x01\0\x02a8\0\0\0\x05\0\0\0\x02\0\x02b9\0\0\0\x05\0\0\0\0";
    let mut rewriter = Rewriter::new(Entity::ADDRESSES, |field| {
        let Some(address) = field.address() else { return };
        field.replace_address(&format!("{}{}", address.host, address.port), 5);
    });
    for chunk in 1..frame.len() {
        assert_eq!(in_chunks(&mut rewriter, frame, Some((ApiKey::METADATA, 0)), (64, chunk)).unwrap(), wanted);
    }
    for entity in Entity::ADDRESSES {
        let mut half_selected = Rewriter::new(&[*entity], |field| field.replace_address("h", 5));
        let result = half_selected.response(ApiKey::METADATA, 0, &frame[4..], &mut [0; 64]);
        assert!(matches!(result, Err(RewriteError::Encode(error)) if error.kind == EncodeErrorKind::WrongType));
    }
}

#[test]
fn vectors_change_as_their_trees_do() {
    let bodies: Vec<_> = vectors::bodies().into_iter().step_by(one_of(13)).collect();
    let changed = bodies.iter().filter(|(message, version, bytes)| check(*message, *version, bytes)).count();
    println!("{changed} of {} bodies have names", bodies.len());
    assert!(changed > bodies.len() / 6);
}

fn generated() -> impl Strategy<Value = Body> {
    let versions =
        Message::all().flat_map(|message| message.schema().versions().map(move |version| (message, version)));
    prop::sample::select(versions.collect::<Vec<_>>()).prop_flat_map(|(message, version)| {
        values::any(message, version).prop_map(move |node| (message, version, node.encode(message, version).unwrap()))
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000 / one_of(12)))]
    #[test]
    fn any_message_changes_as_its_tree_does((message, version, bytes) in generated()) {
        check(message, version, &bytes);
    }
}

/// Rewrites a frame that arrives in chunks of this size, through a window of this capacity. Checks that the length in front is right, and
/// that nothing changes if the header is only peeked, and bytes that pass go without the window.
fn in_chunks<F: FnMut(&mut Field<'_, '_>)>(
    rewriter: &mut Rewriter<F>,
    frame: &[u8],
    response: Option<(ApiKey, i16)>,
    sizes: (usize, usize),
) -> Result<Vec<u8>, RewriteError> {
    let sent = in_chunks_with(rewriter, frame, response, sizes, false);
    assert_eq!(in_chunks_with(rewriter, frame, response, sizes, true), sent);
    sent
}

fn in_chunks_with<F: FnMut(&mut Field<'_, '_>)>(
    rewriter: &mut Rewriter<F>,
    frame: &[u8],
    response: Option<(ApiKey, i16)>,
    (capacity, chunk): (usize, usize),
    without_window: bool,
) -> Result<Vec<u8>, RewriteError> {
    let (mut memory, mut out, mut sent) = (vec![0; capacity], Vec::new(), Vec::new());
    let (mut window, mut received) = (Window::new(&mut memory), frame);
    let receive = |window: &mut Window<'_>, received: &mut &[u8]| {
        let space = window.space();
        let n = space.len().min(chunk).min(received.len());
        assert!(n > 0, "it asks for more than there is, or than the window can hold");
        space[..n].copy_from_slice(&received[..n]);
        *received = &received[n..];
        window.filled(n);
    };
    let mut rewrite = loop {
        let start = if without_window { frame } else { window.unread() };
        let rewrite = match response {
            Some((api_key, version)) => ChunkedRewrite::response(api_key, version, start, 1 << 30),
            None => ChunkedRewrite::request(start, 1 << 30),
        };
        match rewrite {
            Err(error) if error.is_incomplete() => receive(&mut window, &mut received),
            rewrite => break rewrite?,
        }
    };
    loop {
        let needed = match rewrite.next(rewriter, &mut window, &mut out) {
            Ok(Piece::More) => {
                let direct = if without_window { rewrite.passing().min(chunk) } else { 0 };
                if direct == 0 || !window.unread().is_empty() {
                    receive(&mut window, &mut received);
                    continue;
                }
                sent.extend(&received[..direct]);
                received = &received[direct..];
                rewrite.passed(direct);
                continue;
            }
            Ok(Piece::Send(bytes)) => {
                assert!(!bytes.is_empty());
                sent.extend(bytes);
                continue;
            }
            Ok(Piece::End) => break,
            Err(error) => error.needed().ok_or(error)?,
        };
        assert!(needed > out.len());
        out.resize(needed, 0);
    }
    assert!(received.is_empty());
    let (content, rest) = frame::split(&sent, FrameKind::Raw, usize::MAX).unwrap();
    assert_eq!((content.len() + 4, rest), (sent.len(), &[][..]));
    Ok(sent)
}

/// Only fields after the records are changed late. This replica ID is at the start, and the rest exceeds the window.
#[test]
fn a_selected_field_that_is_arriving_is_awaited() {
    let request = kafka_view::messages::fetch::FetchRequest { rack_id: "a-long-rack".into(), ..Default::default() };
    let mut bytes = Vec::new();
    frame::append_request(&request, 13, 1, None, &mut bytes).unwrap();
    let mut rewriter = Rewriter::new(&[Entity::BrokerId], |field| field.replace(field.value()));
    assert_eq!(in_chunks_with(&mut rewriter, &bytes, None, (32, 1), false), Ok(bytes));
}

#[test]
fn chunks_give_the_same_frames() {
    let mut streamed = 0;
    for (message, version, body) in vectors::bodies().into_iter().step_by(one_of(3)) {
        let Some(api_key) = message.schema().api_key else { continue };
        let is_request = message.schema().kind == MessageKind::Request;
        let header = if is_request {
            let header = RequestHeader {
                request_api_key: api_key,
                request_api_version: version,
                client_id: Some(if api_key.request_header_version(version) == Some(0) { "" } else { "me" }.into()),
                ..Default::default()
            };
            encoded(&header, api_key.request_header_version(version).unwrap())
        } else {
            encoded(&ResponseHeader::default(), api_key.response_header_version(version).unwrap())
        };
        let content = [&header[..], &body, b"after"].concat();
        let bytes = [&u32::try_from(content.len()).unwrap().to_be_bytes()[..], &content].concat();
        let mut rewriter = Rewriter::new(Entity::RENAMING, |field| {
            if let Value::String(name) = field.value() {
                field.replace_pieces(&[b"tenant.", name.as_bytes()]);
            }
        });
        let mut whole = vec![0; bytes.len() * 12 + 100];
        let len = match is_request {
            true => rewriter.request(&content, &mut whole),
            false => rewriter.response(api_key, version, &content, &mut whole),
        };
        let expected = len.unwrap().map_or(&bytes[..], |len| &whole[..len]);
        let mut appended = b"before".to_vec();
        let appended_len = match is_request {
            true => rewriter.append_request(&content, &mut appended),
            false => rewriter.append_response(api_key, version, &content, &mut appended),
        };
        assert_eq!((appended_len, appended), (len, [b"before", &whole[..len.unwrap().unwrap_or(0)]].concat()));
        let response = (!is_request).then_some((api_key, version));
        for (capacity, chunk) in
            [(bytes.len(), usize::MAX), (bytes.len(), 1), (header.len() + 60, 7), (header.len() + 30, 999)]
        {
            match in_chunks(&mut rewriter, &bytes, response, (capacity, chunk)) {
                Ok(sent) => {
                    assert_eq!(hex::encode(sent), hex::encode(expected), "{message:?} v{version} {capacity} {chunk}");
                    streamed += usize::from(capacity < bytes.len());
                }
                Err(RewriteError::WindowTooSmall { needed }) => assert!(capacity < bytes.len() && needed > capacity),
                Err(error) => panic!("{error}: {message:?} v{version}"),
            }
        }
    }
    assert!(streamed > 100, "{streamed}");
}

fn encoded(message: &impl Encode, version: i16) -> Vec<u8> {
    let mut buf = vec![0; message.encoded_len(version).unwrap()];
    message.encode(version, &mut buf).unwrap();
    buf
}

/// Fetch responses name the new leaders at their end, in a tagged field.
#[test]
fn addresses_at_the_end_change_within_the_length() {
    let records = vec![7; 5000];
    let partitions = [
        PartitionData { partition_index: 1, records: Some(records[..].into()), ..Default::default() },
        PartitionData { partition_index: 2, aborted_transactions: None, ..Default::default() },
    ];
    // More partitions than the window has bytes.
    let many = vec![PartitionData::default(); 300];
    let topics = [&partitions[..], &many]
        .map(|partitions| FetchableTopicResponse { partitions: partitions.into(), ..Default::default() });
    for host in ["b", "broker-1.example.org"] {
        let nodes = [1, 2].map(|node_id| NodeEndpoint { node_id, host: host.into(), port: 9092, ..Default::default() });
        let response =
            FetchResponse { responses: (&topics).into(), node_endpoints: (&nodes).into(), ..Default::default() };
        let bytes = [&[0; 5][..], &encoded(&response, 17), b"after"].concat();
        let bytes = [&u32::try_from(bytes.len()).unwrap().to_be_bytes()[..], &bytes].concat();
        for to in 0..host.len() + 2 {
            let to = "gateway-and-more-and-more".get(..to).unwrap();
            let mut rewriter = Rewriter::new(&[Entity::Host, Entity::Port], |field| match field.entity() {
                Entity::Port => field.replace(9000 + i64::from(field.broker_id().unwrap())),
                _ => field.replace(to),
            });
            let sent = in_chunks(&mut rewriter, &bytes, Some((ApiKey::FETCH, 17)), (200, 64)).unwrap();
            assert_eq!(sent.len(), bytes.len());
            let (view, rest) = FetchResponseView::decode_prefix(&sent[9..], 17).unwrap();
            assert_eq!(rest, b"after");
            let expected = if to.len() > host.len() { vec![] } else { vec![to; 2] };
            assert_eq!(
                view.node_endpoints.iter().map(|node| node.host.to_str().unwrap()).collect::<Vec<_>>(),
                expected
            );
            assert!(view.node_endpoints.iter().all(|node| node.port == 9000 + node.node_id));
            assert_eq!(FetchResponse::from(view).responses, response.responses);
            // A frame that fits into the window can get longer.
            let sent = in_chunks(&mut rewriter, &bytes, Some((ApiKey::FETCH, 17)), (bytes.len(), 999)).unwrap();
            let (view, _) = FetchResponseView::decode_prefix(&sent[9..], 17).unwrap();
            assert!(view.node_endpoints.iter().all(|node| node.host == to) && view.node_endpoints.len() == 2);
            assert_eq!(sent.len() + 2 * host.len(), bytes.len() + 2 * to.len());
        }
        // An error after the start has the same position as in the whole frame.
        let mut rewriter = Rewriter::new(&[Entity::Host], |_| {});
        for cut in 1..60 {
            let len = bytes.len() - 5 - cut;
            let bytes = [&u32::try_from(len - 4).unwrap().to_be_bytes()[..], &bytes[4..len]].concat();
            let RewriteError::Decode(expected) =
                rewriter.response(ApiKey::FETCH, 17, &bytes[4..], &mut []).unwrap_err()
            else {
                panic!("{cut}")
            };
            let found = in_chunks(&mut rewriter, &bytes, Some((ApiKey::FETCH, 17)), (200, 64)).unwrap_err();
            assert_eq!(found, expected.shifted(4).into(), "{cut}");
        }
    }
}

#[test]
fn nothing_is_sent_before_it_is_in_the_window() {
    let topics = vec![FetchableTopicResponse::default(); 20];
    let mut bytes = Vec::new();
    frame::append_response(&FetchResponse { responses: topics[..].into(), ..Default::default() }, 17, 1, &mut bytes)
        .unwrap();
    for entity in [Entity::Host, Entity::GroupId] {
        let mut rewriter = Rewriter::new(&[entity], |_| {});
        let mut rewrite = ChunkedRewrite::response(ApiKey::FETCH, 17, &bytes, 1000).unwrap();
        assert_eq!(rewrite.next(&mut rewriter, &mut Window::new(&mut [0; 64]), &mut []), Ok(Piece::More));
        assert_eq!(rewrite.left(), bytes.len());
        for chunk in 1..12 {
            assert_eq!(in_chunks(&mut rewriter, &bytes, Some((ApiKey::FETCH, 17)), (64, chunk)).unwrap(), bytes);
        }
    }
}

fn heartbeat(names: &[Str<'_>]) -> Vec<u8> {
    let (subscribed_topic_names, subscribed_topic_regex) = (Some(names.into()), Some("r".into()));
    encoded(&ConsumerGroupHeartbeatRequest { subscribed_topic_names, subscribed_topic_regex, ..Default::default() }, 1)
}

#[test]
fn an_error_survives_a_shorter_count() {
    for len in [126, 127, 128, 16_383] {
        let mut names = vec![Str::from("t"); len];
        (names[0], names[len - 1]) = ("first".into(), "last".into());
        let mut rewriter = Rewriter::new(&[Entity::TopicName, Entity::TopicPattern], |field| match field.value() {
            Value::String(name) if name == "first" => field.remove_element(),
            Value::String(name) if name == "last" => field.replace(Value::Null),
            Value::String(name) if name == "r" => field.replace("other"),
            _ => {}
        });
        let mut out = b"before".to_vec();
        let result = rewriter.append_message(ConsumerGroupHeartbeatRequest::SCHEMA, 1, &heartbeat(&names), &mut out);
        let Err(RewriteError::Encode(error)) = result else { panic!("{len}: {result:?}") };
        let offset = heartbeat(&names[1..]).windows(5).position(|bytes| bytes == b"\x05last").unwrap();
        assert_eq!(
            (error.kind, error.offset as usize, &out[..]),
            (EncodeErrorKind::NullNotInVersion, offset, &b"before"[..])
        );
    }
}

#[test]
fn appending_calls_the_editor_once() {
    struct Drains {
        names: Vec<Str<'static>>,
        fields: usize,
    }
    impl Editor for Drains {
        fn field(&mut self, _: &mut Field<'_, '_>) {
            self.fields += 1;
        }
        fn end_of_array(&mut self, array: &mut Array<'_, '_>) {
            self.names.drain(..).for_each(|name| array.push(&name));
        }
    }
    // With one byte per name, the buffer is full at every possible moment, also when the count gets longer.
    for len in (2..400).chain([20_000]) {
        let names = vec![Str::from(""); len];
        let mut rewriter =
            Rewriter::with_editor(&[Entity::TopicName], Drains { names: names[1..].to_vec(), fields: 0 });
        let mut out = Vec::new();
        let result =
            rewriter.append_message(ConsumerGroupHeartbeatRequest::SCHEMA, 1, &heartbeat(&names[..1]), &mut out);
        assert_eq!((result, rewriter.editor().fields), (Ok(Some(out.len())), 1), "{len}");
        assert_eq!(out, heartbeat(&names));
    }
}

#[test]
fn subscriptions_fall_back_to_version_0() {
    for declared in [-1_i16, 0, 1, 3, 99] {
        let join = |topic: &[u8]| {
            let metadata =
                [&declared.to_be_bytes()[..], &[0, 0, 0, 1, 0, topic.len() as u8], topic, &[0xff; 4], b"?"].concat();
            let protocols = [JoinGroupRequestProtocol { metadata: &metadata, ..Default::default() }];
            encoded(&JoinGroupRequest { protocols: (&protocols).into(), ..Default::default() }, 5)
        };
        let mut rewriter = Rewriter::new(&[Entity::TopicName], |field| field.replace("tenant.t"));
        let message = Message::from_name("JoinGroupRequest").unwrap();
        assert_eq!(rewrite(&mut rewriter, message, 5, &join(b"t")), Ok(Some(join(b"tenant.t"))), "{declared}");
    }
}

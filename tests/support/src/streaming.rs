//! Compares the readers and the rewriter for messages that arrive in chunks with those for whole messages.

use super::rng::Rng;
use kafka_view::frame::PREFIX;
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeader, ResponseHeader};
use kafka_view::rewrite::{Field, PaddedRewrite, Piece, RewriteError, Rewriter};
use kafka_view::schema::Entity::{self, *};
use kafka_view::schema::{ChunkedSelect, Event, MessageKind, Select, Value, Walk};
use kafka_view::{DecodeErrorKind, Encode, EncodeErrorKind, Window};

const SELECTIONS: [&[Entity]; 5] = [
    &[],
    &[TopicName, TopicId],
    &[Host, Port, ErrorCode],
    &[GroupId, TransactionalId, BrokerId, Records],
    &[
        TopicName,
        UncheckedTopicId,
        GroupId,
        TransactionalId,
        CoordinatorKey,
        CoordinatorType,
        ConfigResource,
        AclResource,
        Host,
        Port,
        OtherString,
        Bool,
    ],
];

/// Checks that `ChunkedSelect` clears the last byte exactly if `Walk` accepts the body, and finds the same fields as `Select`.
pub fn check_select(message: Message, version: i16, body: &[u8], rng: &mut Rng) {
    let entities = *rng.pick(&SELECTIONS).unwrap();
    let case = || format!("{message:?} v{version} {entities:?} {}", hex::encode(body));
    let Ok(mut select) = ChunkedSelect::new(message.schema(), body.len(), version, entities) else { return };
    let largest_chunk = 1 << rng.below(8);
    let mut found = Vec::new();
    let mut forecasts = Vec::new();
    let mut arrived = 0;
    let mut sent = 0;
    let result = loop {
        let visit = |field| {
            found.push(field);
            Ok(())
        };
        let cleared = match select.read(&body[sent..arrived], body.len() - sent, visit) {
            Ok(cleared) if !select.is_complete() => sent + cleared,
            result => break result.map(|cleared| sent + cleared),
        };
        assert!(cleared < body.len() && arrived < body.len(), "{}", case());
        forecasts.push((found.len(), select.remaining(entities), select.remaining(&[TopicId])));
        sent = if rng.one_in(2) { cleared } else { sent + rng.below(cleared - sent + 1) };
        arrived = body.len().min(arrived.max(sent) + 1 + rng.below(largest_chunk));
    };

    if let Some(mut expected) = Walk::new(message.schema(), body, version).unwrap().find_map(Result::err) {
        if expected.is_incomplete() {
            expected.kind = DecodeErrorKind::InvalidLength;
            expected.missing = 0;
        }
        assert_eq!(result, Err(expected), "{}", case());
        assert_eq!(select.read(body, body.len(), |_| panic!()), result, "{}", case());
        return;
    }
    assert_eq!(result, Ok(body.len()), "{}", case());
    let expected: Result<Vec<_>, _> = Select::new(message.schema(), body, version, entities).unwrap().collect();
    assert_eq!(found, expected.unwrap(), "{}", case());
    for (seen, all, ids) in forecasts {
        assert!(all.may_be_more || found.len() - seen <= all.at_least, "{}", case());
        let later_ids = found[seen..].iter().filter(|field| field.entity == TopicId).count();
        assert!(!entities.contains(&TopicId) || ids.at_least <= later_ids, "{}", case());
    }
}

/// Checks that `PaddedRewrite` completes a frame exactly if `Walk` accepts the body, and writes the same values as `Rewriter`.
pub fn check_rewrite(message: Message, version: i16, body: &[u8], rng: &mut Rng) {
    let Some(frame) = frame_of(message, version, body) else { return };
    let entities = *rng.pick(&SELECTIONS).unwrap();
    let case = || format!("{message:?} v{version} {entities:?} {}", hex::encode(body));
    let mut expected = Vec::new();
    let whole = Rewriter::new(entities, mark).append_message(message.schema(), version, body, &mut expected);
    if whole == Ok(None) {
        expected = body.to_vec();
    }
    let growth = (expected.len() + rng.below(200)) as isize;
    let is_tight = rng.one_in(2);
    let growth = if is_tight { rng.below(12) as isize - 3 } else { growth };

    let schema = message.schema();
    let rewrite = match schema.kind {
        MessageKind::Request => PaddedRewrite::request(&frame, usize::MAX, entities),
        _ => PaddedRewrite::response(schema.api_key.unwrap(), version, &frame, usize::MAX, entities),
    };
    let mut sent = Vec::new();
    let result = stream(rewrite.unwrap(), &frame, |_| growth, mark, &mut sent, rng);
    let announced = sent.first_chunk().map_or(usize::MAX, |len| PREFIX + u32::from_be_bytes(*len) as usize);
    let is_valid = whole.is_ok() && Walk::new(schema, body, version).unwrap().all(|step| step.is_ok());
    if let Err(error) = result {
        let has_outgrown =
            matches!(error, RewriteError::Encode(error) if error.kind == EncodeErrorKind::GrowthExceeded);
        assert!(sent.len() < announced, "{}", case());
        assert!(!is_valid || (is_tight && has_outgrown), "{error}: {}", case());
        return;
    }
    assert!(is_valid && sent.len() == announced, "{}", case());
    let body_start = frame.len() - body.len();
    let (values, after) = contents(message, version, &sent[body_start..]);
    assert_eq!(sent[PREFIX..body_start], frame[PREFIX..body_start]);
    assert_eq!(values, contents(message, version, &expected).0, "{}", case());
    assert!(after.iter().all(|byte| *byte == 0 && !schema.is_flexible(version)), "{}", case());
}

/// Marks each name with its entity, and each port with its node.
fn mark(field: &mut Field<'_, '_>) {
    match (field.address(), field.entity(), field.value()) {
        (Some(address), ..) => field.replace_address("a-long-host-name", address.broker_id.unwrap_or(1) as u16),
        (_, TopicName, Value::String(name)) => field.replace_pieces(&[&[b't'; 125], name.as_bytes()]),
        (_, GroupId, Value::String(_)) => field.replace(""),
        (_, entity, Value::String(name)) => field.replace_pieces(&[&[entity as u8], name.as_bytes()]),
        (_, _, Value::Bool(flag)) => field.replace(!flag),
        _ => {}
    }
}

/// Passes a frame through small buffers of changing sizes, which grow on request.
pub fn stream(
    mut rewrite: PaddedRewrite,
    frame: &[u8],
    max_growth: impl Fn(&ChunkedSelect) -> isize,
    mut edit: impl FnMut(&mut Field<'_, '_>),
    sent: &mut Vec<u8>,
    rng: &mut Rng,
) -> Result<(), RewriteError> {
    let mut received = [frame, b"the next frame"].concat();
    let largest = 8 << rng.below(7);
    let mut window_len = rng.below(largest);
    let mut out = vec![0xaa; rng.below(largest)];
    loop {
        let spliced = if rng.one_in(3) { rng.below(rewrite.passing() + 1) } else { 0 };
        sent.extend(&frame[frame.len() - rewrite.left()..][..spliced]);
        rewrite.passed(spliced);

        let left = rewrite.left();
        let unread = &mut received[frame.len() - left..];
        let capacity = window_len.min(unread.len());
        let filled = if rng.one_in(4) { rng.below(capacity + 1) } else { capacity };
        let mut window = Window::new(&mut unread[..capacity]);
        window.filled(filled);
        let piece = rewrite.next(&mut window, &mut out, &max_growth, |field| {
            edit(field);
            Ok(())
        });
        match piece {
            Ok(Piece::More) => assert!(window.unread().len() < rewrite.left().min(capacity)),
            Ok(Piece::Send(bytes)) => {
                assert!(!bytes.is_empty());
                sent.extend(bytes);
                window_len = rng.below(largest);
                out = vec![0xaa; rng.below(largest)];
            }
            Ok(Piece::End) => {
                assert!(rewrite.is_complete() && rewrite.left() == 0);
                return Ok(());
            }
            Err(RewriteError::WindowTooSmall { needed }) => {
                assert!(needed > capacity);
                window_len += 1 + window_len / 4;
            }
            Err(error) => {
                let needed = error.needed().ok_or(error)?;
                assert!(needed > out.len());
                out.resize(needed, 0xaa);
            }
        }
        assert_eq!(filled - window.unread().len(), left - rewrite.left());
    }
}

/// Puts a length and a header before the body of a request or response.
pub fn frame_of(message: Message, version: i16, body: &[u8]) -> Option<Vec<u8>> {
    let api = message.schema().api_key.filter(|_| message.schema().has_version(version))?;
    let mut content = Vec::new();
    if message.schema().kind == MessageKind::Request {
        let header = RequestHeader { request_api_key: api, request_api_version: version, ..Default::default() };
        header.append_to(api.request_header_version(version)?, &mut content).unwrap();
    } else {
        ResponseHeader::default().append_to(api.response_header_version(version)?, &mut content).unwrap();
    }
    content.extend(body);
    Some([&(content.len() as u32).to_be_bytes()[..], &content].concat())
}

/// The values, counts and unknown tagged fields of a body, without padding, and the bytes after the body.
fn contents(message: Message, version: i16, body: &[u8]) -> (Vec<Event<'_>>, &[u8]) {
    let mut walk = Walk::new(message.schema(), body, version).unwrap();
    let events = walk.by_ref().map(|step| step.unwrap().event).filter(|event| match event {
        Event::UnknownTag(field) => field.tag != 0x7f || field.bytes.iter().any(|byte| *byte != 0),
        event => matches!(event, Event::Value(_) | Event::BeginArray { .. }),
    });
    (events.collect(), walk.rest())
}

//! A model of the topics that a rule on names cannot check, and the check that every selector and rewriter refuses them.

use super::rng::Rng;
use super::streaming::{frame_of, stream};
use kafka_view::frame::PREFIX;
use kafka_view::messages::Message;
use kafka_view::rewrite::{ChunkedRewrite, PaddedRewrite, Piece, RewriteError, Rewriter};
use kafka_view::schema::{ChunkedSelect, Entity, Event, MessageKind, Select, Value, Walk};
use kafka_view::{DecodeError, DecodeErrorKind, Uuid, Window};

/// Selections, and whether they refuse a topic that has only an ID.
const SELECTIONS: [(&[Entity], bool); 8] = [
    (&[Entity::TopicName], true),
    (&[Entity::TopicName, Entity::GroupId, Entity::TransactionalId, Entity::Host, Entity::Port], true),
    (&[Entity::TopicName, Entity::TopicId], false),
    (&[Entity::GroupId], false),
    (Entity::NAMES, true),
    (Entity::STRINGS, true),
    (Entity::RENAMING, false),
    (&[Entity::TopicName, Entity::UncheckedTopicId], false),
];

/// Checks a valid body with each selection. Returns whether it has a topic that only an ID identifies.
pub fn check(message: Message, version: i16, body: &[u8], rng: &mut Rng) -> bool {
    let schema = message.schema();
    let unnamed = first_unnamed(message, version, body);
    for (entities, is_guarded) in SELECTIONS {
        let case = || format!("{message:?} v{version} {entities:?} {}", hex::encode(body));
        let refusal = |offset| DecodeError { kind: DecodeErrorKind::UnselectedTopicId, offset, missing: 0 };
        let expected = unnamed.filter(|_| is_guarded).map(refusal);

        let found = Select::new(schema, body, version, entities).unwrap().find_map(Result::err);
        assert_eq!(found, expected, "{}", case());
        assert_eq!(select_in_chunks(message, version, body, entities, rng), expected, "{}", case());
        let found = Rewriter::new(entities, |_| {}).message(schema, version, body, &mut []).err();
        assert_eq!(found, expected.map(RewriteError::Decode), "{}", case());

        let Some(frame) = frame_of(message, version, body) else { continue };
        let body_start = frame.len() - body.len();
        let expected = expected.map(|error| RewriteError::Decode(error.shifted(body_start)));
        for (found, sent) in [rewrite_in_chunks, rewrite_padded].map(|run| run(message, version, &frame, entities, rng))
        {
            assert_eq!(found, expected, "{}", case());
            let Some(RewriteError::Decode(error)) = found else { continue };
            assert!(sent <= error.offset as usize, "the ID was sent: {}", case());
        }
    }
    unnamed.is_some()
}

/// The offset of the first topic ID that has no name in its struct. In a request, no name counts.
fn first_unnamed(message: Message, version: i16, body: &[u8]) -> Option<u32> {
    #[derive(Default)]
    struct Open {
        id_offset: Option<u32>,
        has_name: bool,
    }
    let schema = message.schema();
    let mut open = Vec::<Open>::new();
    let mut unnamed = Vec::new();
    for step in Walk::new(schema, body, version).unwrap().map(Result::unwrap) {
        let entity = step.field.and_then(|id| schema.field(id)?.entity());
        match (step.event, entity) {
            (Event::BeginStruct { .. }, _) => open.push(Open::default()),
            (Event::EndStruct { .. }, _) => {
                let topic = open.pop().unwrap();
                unnamed.extend(topic.id_offset.filter(|_| !topic.has_name || schema.kind == MessageKind::Request));
            }
            (Event::Value(Value::Uuid(id)), Some(Entity::TopicId)) if id != Uuid::ZERO => {
                open.last_mut().unwrap().id_offset = Some(step.start);
            }
            (Event::Value(Value::String(name)), Some(Entity::TopicName)) => {
                open.last_mut().unwrap().has_name = !name.is_empty();
            }
            _ => {}
        }
    }
    unnamed.into_iter().min()
}

fn select_in_chunks(
    message: Message,
    version: i16,
    body: &[u8],
    entities: &[Entity],
    rng: &mut Rng,
) -> Option<DecodeError> {
    let mut select = ChunkedSelect::new(message.schema(), body.len(), version, entities).unwrap();
    let mut arrived = 0;
    let mut cleared = 0;
    while !select.is_complete() {
        arrived = body.len().min(arrived + 1 + rng.below(20));
        match select.read(&body[..arrived], body.len(), |_| Ok::<_, DecodeError>(())) {
            Ok(len) => cleared = len,
            Err(error) => {
                assert!(cleared <= error.offset as usize, "the ID was cleared");
                return Some(error);
            }
        }
    }
    None
}

/// Returns the error, and the number of bytes that were sent.
fn rewrite_in_chunks(
    message: Message,
    version: i16,
    frame: &[u8],
    entities: &[Entity],
    rng: &mut Rng,
) -> (Option<RewriteError>, usize) {
    let rewrite = match message.schema().kind {
        MessageKind::Request => ChunkedRewrite::request(frame, usize::MAX),
        _ => ChunkedRewrite::response(message.schema().api_key.unwrap(), version, frame, usize::MAX),
    };
    let mut rewrite = rewrite.unwrap();
    let mut rewriter = Rewriter::new(entities, |_| {});
    let mut memory = vec![0; frame.len()];
    let mut window = Window::new(&mut memory);
    let mut out = vec![0; frame.len() + PREFIX];
    let mut rest = frame;
    let mut sent = 0;
    loop {
        match rewrite.next(&mut rewriter, &mut window, &mut out) {
            Ok(Piece::More) => {
                let (chunk, later) = rest.split_at(rest.len().min(1 + rng.below(20)));
                assert!(!chunk.is_empty(), "the whole frame has arrived");
                window.space()[..chunk.len()].copy_from_slice(chunk);
                window.filled(chunk.len());
                rest = later;
            }
            Ok(Piece::Send(bytes)) => sent += bytes.len(),
            result => return (result.err(), sent),
        }
    }
}

/// The same for a padded frame.
fn rewrite_padded(
    message: Message,
    version: i16,
    frame: &[u8],
    entities: &[Entity],
    rng: &mut Rng,
) -> (Option<RewriteError>, usize) {
    let rewrite = match message.schema().kind {
        MessageKind::Request => PaddedRewrite::request(frame, usize::MAX, entities),
        _ => PaddedRewrite::response(message.schema().api_key.unwrap(), version, frame, usize::MAX, entities),
    };
    let mut sent = Vec::new();
    let result = stream(rewrite.unwrap(), frame, |_| 20, |_| {}, &mut sent, rng);
    (result.err(), sent.len())
}

//! Validates and changes messages that arrive in chunks.

use crate::support::cases::one_of;
use crate::support::rng::Rng;
use crate::support::streaming::{check_rewrite, check_select, frame_of, stream};
use crate::support::vectors;
use kafka_view::messages::Message;
use kafka_view::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::rewrite::{Field, PaddedRewrite, RewriteError};
use kafka_view::schema::{ChunkedSelect, Entity, Event, Select, Selected, Value, Walk};
use kafka_view::{DecodeError, DecodeErrorKind, Encode, EncodeErrorKind, Window};

/// Checks the bodies that Kafka wrote as they are, with trailing bytes, cut short, and with a changed byte.
fn check_variants(check: fn(Message, i16, &[u8], &mut Rng)) {
    let mut rng = Rng::new(1);
    for (message, version, valid) in vectors::bodies().into_iter().step_by(one_of(11)) {
        for round in 0..12 {
            let mut body = valid.clone();
            match (round, rng.below(body.len().max(1))) {
                (4, _) => body.extend([7; 3]),
                (5 | 6, at) => body.truncate(at),
                (7.., at) if at < body.len() => body[at] = *rng.pick(&[0, 1, 2, 4, 32, 0x80, 0xff]).unwrap(),
                _ => {}
            }
            check(message, version, &body, &mut rng);
        }
    }
}

#[test]
fn the_last_byte_is_cleared_exactly_if_the_message_decodes() {
    check_variants(check_select);
}

#[test]
fn a_padded_frame_is_completed_exactly_if_it_decodes() {
    check_variants(check_rewrite);
}

#[test]
fn all_strings_and_bools_can_be_selected() {
    for (message, version, body) in vectors::bodies() {
        let schema = message.schema();
        let expected = Walk::new(schema, &body, version).unwrap().map(Result::unwrap).filter_map(|step| {
            let Event::Value(value @ (Value::String(_) | Value::Bool(_))) = step.event else { return None };
            Some(value)
        });
        let selected =
            Select::new(schema, &body, version, &[Entity::STRINGS, &[Entity::Bool, Entity::UncheckedTopicId]].concat())
                .unwrap();
        let values =
            selected.map(|field| field.unwrap().value).filter(|value| !matches!(value, Value::Null | Value::Int(_)));
        assert!(values.eq(expected), "{message:?} v{version}");
    }
}

fn allow(_: Selected<'_>) -> Result<(), DecodeError> {
    Ok(())
}

#[test]
fn skipped_strings_and_bytes_need_no_memory() {
    let long = "x".repeat(9000);
    let protocol = JoinGroupRequestProtocol { name: long[..].into(), metadata: long.as_bytes(), ..Default::default() };
    let protocols = [protocol; 30];
    let request = JoinGroupRequest { protocols: (&protocols).into(), ..Default::default() };
    for version in [0, 9] {
        let mut body = Vec::new();
        request.append_to(version, &mut body).unwrap();
        let mut select =
            ChunkedSelect::new(JoinGroupRequest::SCHEMA, body.len(), version, &[Entity::TopicName]).unwrap();
        let mut unsent = &body[..];
        while !unsent.is_empty() {
            let cleared = select.read(&unsent[..unsent.len().min(16)], unsent.len(), allow).unwrap();
            assert_ne!(cleared, 0);
            unsent = &unsent[cleared..];
        }
    }
}

#[test]
fn bytes_that_were_never_cleared_cannot_be_left_out() {
    let body = b"\0\0\0\x01\0\x04\0\0\0\0";
    let mut select = ChunkedSelect::new(MetadataRequest::SCHEMA, body.len(), 1, &[]).unwrap();
    assert_eq!(select.read(&body[6..], 4, allow).unwrap_err().kind, DecodeErrorKind::InvalidLength);
    assert!(select.read(body, body.len(), allow).is_err() && !select.is_complete());
}

/// A Metadata request in version 1 with 1,000 topics of this name.
fn many_topics(name: &str) -> Vec<u8> {
    let topic = [&[0, name.len() as u8], name.as_bytes()].concat();
    let body = [1000_i32.to_be_bytes().to_vec(), topic.repeat(1000)].concat();
    frame_of(Message::from_name("MetadataRequest").unwrap(), 1, &body).unwrap()
}

#[test]
fn a_refused_message_is_not_completed() {
    let mut frame = many_topics("abc");
    let refuse = || Err::<(), Box<dyn std::error::Error>>("refused".into());

    let mut select = ChunkedSelect::new(MetadataRequest::SCHEMA, 5004, 1, Entity::NAMES).unwrap();
    assert_eq!(select.read(&frame, frame.len(), |_| refuse()).unwrap_err().to_string(), "refused");
    assert!(select.read(&frame, frame.len(), allow).is_err() && !select.is_complete());

    let mut rewrite = PaddedRewrite::request(&frame, 9000, Entity::NAMES).unwrap();
    let mut window = Window::new(&mut frame);
    window.filled(rewrite.left());
    let error = rewrite.next(&mut window, &mut [0; 9000], |_| 0, |_| refuse()).unwrap_err();
    assert_eq!((&*error.to_string(), rewrite.left(), rewrite.passing()), ("refused", window.capacity(), 0));
}

fn rewrite_topics(limit: usize, each: isize, edit: impl FnMut(&mut Field<'_, '_>)) -> Result<Vec<u8>, RewriteError> {
    let frame = many_topics("abc");
    let growth = |rest: &ChunkedSelect| rest.remaining(&[Entity::TopicName]).at_least as isize * each;
    let rewrite = PaddedRewrite::request(&frame, limit, &[Entity::TopicName])?;
    let mut sent = Vec::new();
    stream(rewrite, &frame, growth, edit, &mut sent, &mut Rng::new(2))?;
    Ok(sent)
}

#[test]
fn an_exact_growth_needs_no_padding() {
    assert_eq!(rewrite_topics(9000, 2, |field| field.replace("abcde")), Ok(many_topics("abcde")));
    assert_eq!(rewrite_topics(9000, -2, |field| field.replace("a")), Ok(many_topics("a")));
}

#[test]
fn a_padded_frame_stays_within_its_length_its_limit_and_its_counts() {
    let outgrown = rewrite_topics(9000, 1, |field| field.replace("abcde"));
    assert!(matches!(outgrown, Err(RewriteError::Encode(error)) if error.kind == EncodeErrorKind::GrowthExceeded));
    let too_large = rewrite_topics(6000, 2, |field| field.replace("abcde"));
    assert!(matches!(too_large, Err(RewriteError::Decode(error)) if error.kind == DecodeErrorKind::FrameTooLarge));
    let len = many_topics("abcde").len() - kafka_view::frame::PREFIX;
    assert!(matches!(too_large, Err(RewriteError::Decode(error)) if error.frame_len() == Some(len)));
    let removed = rewrite_topics(9000, 0, |field| field.remove_element());
    assert!(matches!(removed, Err(RewriteError::Encode(error)) if error.kind == EncodeErrorKind::NotRemovable));
}

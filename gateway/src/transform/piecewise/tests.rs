//! Compares `Piecewise` with the library's rewriter, for every message.

use super::*;
use crate::policy::guard::{Allowed, Verdict};
use crate::vectors;
use kafka_view::messages::header::ResponseHeader;
use kafka_view::schema::{Event, MessageKind, Walk};
use kafka_view::{ApiKey, Encode};
use test_support::rng::Rng;

const HOST: &str = "a-gateway-with-a-long-name";

/// Marks each name with its entity, and each port with its node.
struct Marks;

impl Guard for Marks {
    fn value(&self, _: Option<Entity>, _: Value<'_>) -> Verdict {
        Ok(Allowed)
    }
}

impl Editor for Marks {
    fn name_growth(&self) -> isize {
        100
    }

    fn max_host_len(&self) -> Option<usize> {
        Some(HOST.len())
    }

    fn edit<'e>(&'e mut self, seen: Seen<'e>) -> Result<Edit<'e>, Denied> {
        let Value::String(name) = seen.value else { return Ok(Edit::Keep) };
        let mark: &[u8] = match seen.entity {
            Some(Entity::TopicName) => &[b't'; 100],
            Some(Entity::GroupId) => b"g",
            Some(Entity::TransactionalId) => b"x",
            Some(Entity::CoordinatorKey | Entity::ConfigResource) => b"other",
            _ => return Ok(Edit::Keep),
        };
        Ok(Edit::Joined([mark, name.as_bytes()]))
    }

    fn address(&mut self, node: Option<i32>, _: Address) -> Address {
        Address { host: HOST.into(), port: node.map_or(1, |node| node as u16) }
    }

    fn failure(&self, _: Denied) -> Failure {
        Failure::Silent
    }
}

/// Returns what was sent, also after a failure. Bytes arrive `chunk` at a time.
fn stream(mut piecewise: Piecewise<Marks, Marks>, frame: &[u8], chunk: usize) -> (Vec<u8>, Result<(), Failure>) {
    let (mut sent, mut arrived) = (Vec::new(), 0);
    loop {
        let at = frame.len() - piecewise.left();
        match piecewise.next(&mut &frame[at..arrived.clamp(at, frame.len())], usize::MAX) {
            Ok(Next::Input(wanted)) => {
                assert!(wanted <= piecewise.left());
                arrived = (arrived + chunk).max(frame.len() - piecewise.left() + wanted);
            }
            Ok(Next::Send { passing }) => {
                let end = frame.len() - piecewise.left();
                sent.extend([&piecewise.take_output(), &frame[end - passing..end]].concat());
            }
            Ok(Next::End) => return ([sent, piecewise.take_output()].concat(), Ok(())),
            Ok(Next::Room(_)) => unreachable!(),
            Err(failure) => return (sent, Err(failure)),
        }
    }
}

/// The values and counts of a body, and the bytes after it.
fn contents(message: Message, version: i16, body: &[u8]) -> (Vec<Event<'_>>, &[u8]) {
    let events = Walk::new(message.schema(), body, version).unwrap().map_while(Result::ok).map(|step| step.event);
    let events = events.filter(|event| matches!(event, Event::Value(_) | Event::BeginArray { .. }));
    (events.collect(), &body[schema::skip(message.schema(), body, version).unwrap()..])
}

#[test]
fn a_frame_is_completed_only_if_it_decodes_and_then_as_by_the_library() {
    use Entity::*;
    let (mut rng, limits) = (Rng::new(1), Limits { buffer: 20_000, ..Default::default() });
    let entities = [TopicName, GroupId, TransactionalId, CoordinatorKey, ConfigResource, Host, Port];
    for kind in [MessageKind::Request, MessageKind::Response] {
        for (api, version, valid) in vectors::bodies(&format!("{kind:?}")) {
            // Tenants cannot use ACLs, and only brokers send UpdateMetadata, which has ports before hosts.
            if api.to_string().ends_with("Acls") || api == ApiKey::UPDATE_METADATA {
                continue;
            }
            let (message, mut header) = (Message::of(api, kind).unwrap(), Vec::new());
            match kind {
                MessageKind::Request => header = vectors::request(api, version, &[]),
                _ => {
                    _ = ResponseHeader::default().append_to(api.response_header_version(version).unwrap(), &mut header)
                }
            }
            for round in 0..8 {
                let mut body = valid.clone();
                match (round, rng.below(body.len().max(1))) {
                    (3, _) => body.extend([7; 3]),
                    (4, at) => body.truncate(at),
                    (5.., at) if at < body.len() => body[at] = *rng.pick(&[0, 1, 2, 4, 32, 0x80, 0xff]).unwrap(),
                    _ => {}
                }
                let content = [&header[..], &body].concat();
                let frame = [&(content.len() as u32).to_be_bytes()[..], &content].concat();
                let check = match kind {
                    MessageKind::Request => Check::new(&content, frame.len(), Marks).unwrap(),
                    _ => Check::response(api, version, &content, frame.len(), Marks).unwrap(),
                };
                let mut piecewise = Piecewise::new(check, Marks, message, version, frame.len(), limits);
                piecewise.piece_len = PREFIX + rng.below(frame.len());
                let (sent, result) = stream(piecewise, &frame, 1 + rng.below(9));
                let case = format!("{api} {version} {kind:?} {}", hex::encode(&body));
                let is_whole =
                    sent.first_chunk().is_some_and(|len| u32::from_be_bytes(*len) as usize + PREFIX <= sent.len());
                assert_eq!(is_whole, result.is_ok(), "{case}");
                assert_eq!(is_whole, schema::skip(message.schema(), &body, version).is_ok(), "{case} {result:?}");
                if !is_whole {
                    continue;
                }
                let (mut expected, mut rewriter) = (
                    Vec::new(),
                    Rewriter::new(&entities, |field| match field.address() {
                        Some(old) => field.replace_address(HOST, old.broker_id.map_or(1, |node| node as u16)),
                        None => {
                            let seen = Seen { entity: Some(field.entity()), value: field.value(), info: None };
                            Marks.edit(seen).unwrap().apply(field);
                        }
                    }),
                );
                if rewriter.append_message(message.schema(), version, &body, &mut expected).unwrap().is_none() {
                    expected.clone_from(&body);
                }
                assert_eq!(sent[..PREFIX], ((sent.len() - PREFIX) as u32).to_be_bytes());
                let (values, after) = contents(message, version, &sent[PREFIX + header.len()..]);
                assert_eq!(values, contents(message, version, &expected).0, "{case}");
                assert!(after.is_empty() || !message.schema().is_flexible(version), "{case}");
            }
        }
    }
}

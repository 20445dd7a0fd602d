//! Checks changes of any message in flight against changes of its tree.

use super::tree::Node;
use kafka_view::messages::Message;
use kafka_view::rewrite::{Editor, RewriteError, Rewriter};
use kafka_view::schema::{self, Entity, Select, Value};
use kafka_view::{EncodeError, EncodeErrorKind, FieldId};
use std::sync::LazyLock;

/// All entities that fields of any message have.
static ENTITIES: LazyLock<Vec<Entity>> = LazyLock::new(|| {
    let mut all = Vec::new();
    for message in Message::all() {
        let schema = message.schema();
        for field in schema.struct_ids().flat_map(|id| schema.fields(id)) {
            all.extend(field.entity().filter(|entity| !all.contains(entity)));
        }
    }
    all
});

/// Rewrites a message. Also checks that a buffer that is too small gets the size that it needs.
pub fn rewrite<E: Editor>(
    rewriter: &mut Rewriter<E>,
    message: Message,
    version: i16,
    body: &[u8],
) -> Result<Option<Vec<u8>>, RewriteError> {
    let mut write = |len| {
        let mut out = vec![0xaa; len];
        let result = rewriter.message(message.schema(), version, body, &mut out);
        result.map(|written| written.map(|written| out[..written].to_vec()))
    };
    let needed = match write(0) {
        Err(error) if error.needed().is_some() => error.needed().unwrap(),
        result => return result,
    };
    for len in [needed - 1, needed / 2] {
        assert_eq!(write(len).unwrap_err().needed(), Some(needed), "{message:?} v{version}");
    }
    let out = write(needed)?.unwrap();
    // What is left out can take room before. So can the longer count of its array.
    assert!(needed <= out.len().max(body.len()) + 4, "{message:?} v{version}: {needed}, not {}", out.len());
    assert_eq!(write(needed + 9).unwrap().as_ref(), Some(&out));
    Ok(Some(out))
}

/// What to do with a name in a tree.
#[derive(Clone, Copy)]
enum Change<'c> {
    /// Put this before it.
    Prefix(&'c [u8]),
    /// Leave out its element, if this says so.
    Remove(fn(&[u8]) -> bool),
}

/// What the field of a struct in a tree identifies.
fn entity_of(
    message: Message,
    struct_id: u8,
    index: usize,
    fields: &std::collections::BTreeMap<&str, Node<'_>>,
) -> Option<Entity> {
    let entity = message.schema().fields(struct_id)[index].entity()?;
    let type_entity = match entity {
        Entity::AclResource => Entity::AclResourceType,
        Entity::ConfigResource => Entity::ConfigResourceType,
        Entity::CoordinatorKey => Entity::CoordinatorType,
        _ => return Some(entity),
    };
    let infos = message.names().struct_info(struct_id).unwrap().fields;
    let Some(at) = message.schema().fields(struct_id).iter().position(|field| field.entity() == Some(type_entity))
    else {
        return Some(entity);
    };
    let value = match fields.get(infos[at].name) {
        Some(Node::Int(value)) => *value,
        _ => 0,
    };
    Some(match (entity, value) {
        (Entity::AclResource | Entity::ConfigResource, 2) => Entity::TopicName,
        (Entity::AclResource, 3) | (Entity::ConfigResource, 32) | (Entity::CoordinatorKey, 0) => Entity::GroupId,
        (Entity::AclResource, 5) | (Entity::CoordinatorKey, 1) => Entity::TransactionalId,
        _ => entity,
    })
}

/// Changes the names of these entities below a struct. Returns whether the element around it is to be left out.
fn change(message: Message, struct_id: u8, node: &mut Node<'_>, of: &[Entity], how: Change<'_>) -> bool {
    let Node::Struct { fields, .. } = node else { return false };
    let mut is_removed = false;
    for (index, info) in message.names().struct_info(struct_id).unwrap().fields.iter().enumerate() {
        let field = &message.schema().fields(struct_id)[index];
        let is_name = entity_of(message, struct_id, index, fields).is_some_and(|entity| of.contains(&entity));
        let Some(value) = fields.get_mut(info.name) else { continue };
        let one = |value: &mut Node<'_>| match (value, field.struct_id(), how) {
            (value, Some(inner), _) => change(message, inner, value, of, how),
            (Node::String(text), None, Change::Prefix(prefix)) if is_name => {
                *text = [prefix, text].concat();
                false
            }
            (Node::String(text), None, Change::Remove(which)) => is_name && which(text),
            (Node::Bytes(bytes), None, _) => {
                if let Some((inner, version, len)) = field.entity().and_then(|entity| embedded(entity, bytes)) {
                    let (body, after) = bytes[2..].split_at(len);
                    let mut node = Node::read(inner, version, body).unwrap();
                    change(inner, 0, &mut node, of, how);
                    *bytes = [&bytes[..2], &node.encode(inner, version).unwrap(), after].concat();
                }
                false
            }
            _ => false,
        };
        match value {
            Node::Array(items) => items.retain_mut(|item| !one(item)),
            value => is_removed |= one(value),
        }
    }
    is_removed
}

/// The message inside bytes after two bytes with its version: the message, the version to read it in, and its length.
fn embedded(entity: Entity, bytes: &[u8]) -> Option<(Message, i16, usize)> {
    let message = Message::from_name(match entity {
        Entity::ConsumerSubscription => "ConsumerProtocolSubscription",
        Entity::ConsumerAssignment => "ConsumerProtocolAssignment",
        _ => return None,
    })?;
    let (version, body) = bytes.split_first_chunk()?;
    let version = i16::from_be_bytes(*version).min(*message.schema().versions().end());
    let read = |version| schema::skip(message.schema(), body, version).ok().map(|len| (message, version, len));
    read(version).or_else(|| read(0).filter(|_| entity == Entity::ConsumerSubscription))
}

/// Changes a body by its tree. A name to be left out that is in no array is an error.
fn changed(
    message: Message,
    version: i16,
    bytes: &[u8],
    of: &[Entity],
    how: Change<'_>,
) -> Result<Vec<u8>, EncodeError> {
    let len = schema::skip(message.schema(), bytes, version).unwrap();
    let mut node = Node::read(message, version, bytes).unwrap();
    if change(message, 0, &mut node, of, how) {
        return Err(EncodeError { kind: EncodeErrorKind::WrongType, field: FieldId::default(), offset: 0 });
    }
    Ok([&node.encode(message, version)?, &bytes[len..]].concat())
}

/// Also selects bytes that contain messages, which must not hide the names inside.
fn prefixes(of: &[Entity], prefix: &[u8]) -> Rewriter<impl Editor> {
    let with_bytes = [of, &[Entity::ConsumerSubscription, Entity::ConsumerAssignment]].concat();
    Rewriter::new(&with_bytes, move |field| {
        if let Value::String(name) = field.value() {
            field.replace_pieces(&[prefix, name.as_bytes()]);
        }
    })
}

/// Checks that each entity is found alone, apart from the IDs that topic names need. Returns the number of fields,
/// with those of messages inside bytes.
fn count_selected(message: Message, version: i16, bytes: &[u8]) -> usize {
    let of = |entity| {
        let fields =
            Select::new(message.schema(), bytes, version, &[entity, Entity::TopicId]).unwrap().map(Result::unwrap);
        let counts = fields.filter(|field| field.entity == entity).map(|field| match field.value {
            Value::Bytes(bytes) => embedded(entity, bytes)
                .map_or(1, |(message, version, len)| 1 + count_selected(message, version, &bytes[2..2 + len])),
            _ => 1,
        });
        counts.sum::<usize>()
    };
    ENTITIES.iter().copied().map(of).sum()
}

/// Checks all changes of a body against a tree. Returns whether it has names of topics, groups or transactions.
pub fn check(message: Message, version: i16, bytes: &[u8]) -> bool {
    check_names(message, version, bytes, &[Entity::TopicName, Entity::TopicId])
        | check_names(message, version, bytes, &[Entity::GroupId])
        | check_names(message, version, bytes, &[Entity::TransactionalId])
}

fn check_names(message: Message, version: i16, bytes: &[u8], of: &[Entity]) -> bool {
    let changed = |how: Change<'_>| changed(message, version, bytes, of, how);
    // Values of a body with longer varints than necessary are the same, but not their bytes.
    let original = match changed(Change::Prefix(b"")) {
        // Unknown tagged fields in another order decode, but a tree with them cannot be encoded.
        Err(EncodeError { kind: EncodeErrorKind::TagOrder, .. }) => return false,
        original => original.unwrap(),
    };
    let is_exact = original == bytes;
    let shortest = |bytes: &[u8]| match is_exact {
        true => hex::encode(bytes),
        false => hex::encode(self::changed(message, version, bytes, of, Change::Prefix(b"")).unwrap()),
    };
    let context = || format!("{message:?} v{version} {}", hex::encode(&bytes[..bytes.len().min(200)]));

    // Nothing changes.
    let mut seen = 0;
    let mut nothing = Rewriter::new(&ENTITIES, |_| seen += 1);
    assert_eq!(rewrite(&mut nothing, message, version, bytes), Ok(None), "{}", context());
    assert_eq!(count_selected(message, version, bytes), seen, "{}", context());

    // Every value is replaced by itself.
    let mut same = Rewriter::new(&ENTITIES, |field| field.replace(field.value()));
    let result = rewrite(&mut same, message, version, bytes).unwrap_or_else(|error| panic!("{error}: {}", context()));
    assert_eq!(result.is_some(), seen > 0, "{}", context());
    if let Some(result) = result {
        assert_eq!(shortest(&result), hex::encode(&original), "{}", context());
    }

    // Names get a prefix, long enough to change the size of lengths, and lose it again.
    let prefix = [b'x'; 130];
    let prefixed = rewrite(&mut prefixes(of, &prefix), message, version, bytes);
    let expected = match changed(Change::Prefix(&prefix)) {
        Ok(expected) => expected,
        Err(error) => {
            // A name is too long now.
            let found = prefixed.map_err(|error| {
                matches!(error, RewriteError::Encode(EncodeError { kind: EncodeErrorKind::TooLong, .. }))
            });
            assert_eq!(found, Err(true), "{error}: {}", context());
            return true;
        }
    };
    let prefixed = prefixed.unwrap();
    assert_eq!(shortest(prefixed.as_deref().unwrap_or(bytes)), hex::encode(expected), "{}", context());
    if let Some(prefixed) = &prefixed {
        let mut strips = Rewriter::new(of, |field| {
            if let Value::String(name) = field.value() {
                field.replace_pieces(&[name.as_bytes().strip_prefix(&prefix).unwrap()]);
            }
        });
        let stripped = rewrite(&mut strips, message, version, prefixed).unwrap().unwrap();
        assert_eq!(shortest(&stripped), hex::encode(&original), "{}", context());

        // One invalid change is an error, although the lengths around it shrink and the following fields are replaced.
        let (mut index, invalid) = (0, bytes.len() % seen);
        let mut breaks = Rewriter::new(&ENTITIES, |field| {
            match field.value() {
                _ if index == invalid => field.replace(true),
                Value::String(_) => field.replace(""),
                Value::Bytes(_) => {}
                value => field.replace(value),
            }
            index += 1;
        });
        let result = rewrite(&mut breaks, message, version, prefixed);
        assert!(
            matches!(result, Err(RewriteError::Encode(EncodeError { kind: EncodeErrorKind::WrongType, .. }))),
            "{result:?}: {}",
            context()
        );
    }

    // Some elements are left out.
    let which: fn(&[u8]) -> bool = |name| name.iter().fold(0, |sum, byte| sum ^ byte) % 2 == 0;
    let mut removes = Rewriter::new(of, |field| {
        if matches!(field.value(), Value::String(name) if which(name.as_bytes())) {
            field.remove_element();
        }
    });
    let expected = changed(Change::Remove(which)).map_err(|error| error.kind);
    let removed = rewrite(&mut removes, message, version, bytes).map_err(|error| match error {
        RewriteError::Encode(error) => error.kind,
        error => panic!("{error}: {}", context()),
    });
    let removed = removed.map(|removed| shortest(removed.as_deref().unwrap_or(bytes)));
    assert_eq!(removed, expected.map(hex::encode), "{}", context());
    prefixed.is_some()
}

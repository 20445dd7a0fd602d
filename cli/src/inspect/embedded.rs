//! Finds the messages that clients put into bytes fields: subscriptions and assignments of classic consumer groups.

use kafka_view::messages::Message;
use kafka_view::schema::{Entity, Field, skip};

/// The size of the int16 before the message, its version.
pub(super) const VERSION_SIZE: usize = 2;

/// Returns the message in a bytes field, and the version in which to read it.
///
/// Returns `None` if the bytes are something else: other groups, such as those of Kafka Connect, use the same fields.
pub(super) fn find(field: &Field, bytes: &[u8]) -> Option<(Message, i16)> {
    let embedded = field.entity().and_then(message)?;
    let (version, body) = embedded.schema().split_version(bytes).ok()?;
    skip(embedded.schema(), body, version).ok()?;
    Some((embedded, version))
}

/// Whether clients put this message into bytes fields.
pub(crate) fn is_embedded(of: Message) -> bool {
    [Entity::ConsumerSubscription, Entity::ConsumerAssignment].into_iter().any(|entity| message(entity) == Some(of))
}

fn message(entity: Entity) -> Option<Message> {
    match entity {
        Entity::ConsumerSubscription => Message::from_name("ConsumerProtocolSubscription"),
        Entity::ConsumerAssignment => Message::from_name("ConsumerProtocolAssignment"),
        _ => None,
    }
}

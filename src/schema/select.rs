//! Finds the fields of any message that identify something, and skips everything else.

use super::entity::{Entities, Entity};
use super::selector::{Found, Selector};
use super::step_reader::StepReader;
use super::value::DebugValue;
use super::{Event, Path, Schema, Value};
use crate::error::{DecodeError, FieldId};
use crate::show::debug_fields;
use core::fmt;
use core::iter::FusedIterator;

/// The fields of a message that identify certain [entities](Entity): an iterator in wire order.
///
/// It works for every message, and skips parts without such fields. An error ends it. If you select
/// [`TopicName`](Entity::TopicName), a topic ID is an error unless you also select [`TopicId`](Entity::TopicId) or
/// [`UncheckedTopicId`](Entity::UncheckedTopicId).
///
/// Some bytes contain another message with topic names: select [`ConsumerSubscription`](Entity::ConsumerSubscription) and
/// [`ConsumerAssignment`](Entity::ConsumerAssignment), too, and read these messages.
///
/// ```
/// use kafka_view::{Encode, messages::offset_fetch::*, schema::{Entity, Select, Value}};
///
/// let topics = [OffsetFetchRequestTopics { name: "orders".into(), ..Default::default() }];
/// let groups = [OffsetFetchRequestGroup { group_id: "g".into(), topics: Some((&topics).into()), ..Default::default() }];
/// let request = OffsetFetchRequest { groups: (&groups).into(), ..Default::default() };
/// let mut body = [0; 64];
/// let len = request.encode(9, &mut body)?;
///
/// let fields = Select::new(OffsetFetchRequest::SCHEMA, &body[..len], 9, &[Entity::TopicName, Entity::GroupId])?;
/// let fields: Vec<_> = fields.map(|field| field.map(|field| (field.entity, field.value))).collect::<Result<_, _>>()?;
/// assert_eq!(fields, [(Entity::GroupId, Value::String("g".into())), (Entity::TopicName, Value::String("orders".into()))]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct Select<'a> {
    selector: Selector,
    source: StepReader<'a>,
    found: Found<'a>,
}

impl<'a> Select<'a> {
    /// The fields of the message body at the start of `bytes` that identify one of these entities.
    ///
    /// # Errors
    /// [`UnsupportedVersion`](crate::DecodeErrorKind::UnsupportedVersion).
    pub fn new(
        schema: &'static Schema,
        bytes: &'a [u8],
        version: i16,
        entities: &[Entity],
    ) -> Result<Self, DecodeError> {
        let r = schema.reader(bytes, version)?;
        let entities = Entities::of(entities);
        let selector = Selector::new(schema, &r, entities, entities.with_refused().candidates());
        Ok(Select { selector, source: StepReader::whole(r), found: Found::NOTHING })
    }

    /// The path to the last field, or to what could not be read.
    #[must_use]
    pub fn path(&self) -> Path {
        self.selector.path()
    }
}

impl<'a> Iterator for Select<'a> {
    type Item = Result<Selected<'a>, DecodeError>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.source.has_failed() {
            return None;
        }
        while self.selector.find_next(&mut self.source, &mut self.found) {
            if let Some(selected) = Selected::of(&self.found) {
                return Some(Ok(selected));
            }
        }
        self.selector.check(&self.source).err().map(Err)
    }
}

impl FusedIterator for Select<'_> {}

/// A field that identifies something.
#[derive(Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Selected<'a> {
    /// What the value identifies.
    pub entity: Entity,
    /// The value; an element if the field is an array.
    pub value: Value<'a>,
    /// For a host or port, the ID of the broker, if it is beside them.
    pub broker_id: Option<i32>,
    /// The field.
    pub field: FieldId,
    /// The index in the array, if the value is an element.
    pub index: Option<u32>,
}

impl<'a> Selected<'a> {
    /// Returns the value that was found, if it is selected.
    #[inline]
    pub(super) fn of(found: &Found<'a>) -> Option<Self> {
        let (Event::Value(value), Some(entity)) = (found.event, found.entity) else { return None };
        Some(Selected { entity, value, broker_id: found.broker_id, field: found.field, index: found.index })
    }
}

impl fmt::Debug for Selected<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // No other entity selects a secret field.
        let value = DebugValue { value: self.value, is_secret: self.entity == Entity::OtherString };
        let values: [&dyn fmt::Debug; 5] = [&self.entity, &value, &self.broker_id, &self.field, &self.index];
        debug_fields(f, "Selected entity value broker_id field index", &values)
    }
}

show!(Select<'_>, |select| { position: select.source.position(), path: select.path() });

#[cfg(test)]
mod tests {
    use super::Select;
    use crate::Encode;
    use crate::messages::find_coordinator::FindCoordinatorRequest;
    use crate::schema::Entity;

    #[test]
    fn a_type_applies_to_all_keys() {
        let keys = ["a".into(), "b".into()];
        let request = FindCoordinatorRequest { key_type: 1, coordinator_keys: (&keys).into(), ..Default::default() };
        let mut body = [0; 16];
        let len = request.encode(4, &mut body).unwrap();
        let count = |entities: &[Entity]| {
            let fields = Select::new(FindCoordinatorRequest::SCHEMA, &body[..len], 4, entities).unwrap();
            fields.map(Result::unwrap).count()
        };
        assert_eq!(count(&[Entity::GroupId]), 0);
        assert_eq!(count(&[Entity::TransactionalId]), 2);
        assert_eq!(count(&[Entity::TransactionalId, Entity::CoordinatorType]), 3);
    }
}

//! What the largest messages need. Stacks have these sizes, because there is no heap. The tests below check every message.

/// Structs inside each other, the message included.
pub(crate) const MAX_DEPTH: usize = 6;

/// Structs, arrays, tag sections and tagged fields inside each other.
pub(super) const MAX_LEVELS: usize = 11;

/// Arrays and tagged fields inside each other.
pub(crate) const MAX_CONTAINERS: usize = 4;

/// Fields of a struct that vary in size or may be selected, without the tagged ones, and the tag section of a message.
pub(super) const MAX_STEPS: usize = 15;

// Unit tests have few messages, so these come from the library as others see it. With defmt, a program that contains a crate twice
// cannot be linked.
#[cfg(all(test, any(clippy, not(feature = "defmt"))))]
mod tests {
    use super::{MAX_CONTAINERS, MAX_DEPTH, MAX_LEVELS, MAX_STEPS};
    use crate::schema::{Entity, selection::struct_bit};
    use test_support::kafka_view::messages::Message;
    use test_support::kafka_view::schema::{Field, FieldType, Schema};

    /// The largest result for a message.
    fn largest(of: fn(&Schema, u8) -> usize) -> usize {
        Message::all().map(|message| of(message.schema(), 0)).max().unwrap()
    }

    /// The largest result for a field of a struct, or 0.
    fn of_fields(schema: &Schema, struct_id: u8, of: impl Fn(&Field) -> usize) -> usize {
        assert!(schema.struct_ids().any(|id| id == struct_id), "a field has an unknown struct");
        schema.fields(struct_id).iter().map(of).max().unwrap_or(0)
    }

    #[test]
    fn structs_inside_each_other() {
        fn depth(schema: &Schema, struct_id: u8) -> usize {
            1 + of_fields(schema, struct_id, |field| field.struct_id().map_or(0, |inner| depth(schema, inner)))
        }
        assert_eq!(largest(depth), MAX_DEPTH);
    }

    #[test]
    fn levels_inside_each_other() {
        fn levels(schema: &Schema, struct_id: u8) -> usize {
            let tags = usize::from(schema.flexible_from().is_some());
            let inner = of_fields(schema, struct_id, |field| {
                let tag = if field.tag().is_some() { 2 } else { 0 };
                tag + usize::from(field.is_array()) + field.struct_id().map_or(0, |inner| levels(schema, inner))
            });
            1 + inner.max(tags)
        }
        assert_eq!(largest(levels), MAX_LEVELS);
    }

    #[test]
    fn containers_inside_each_other() {
        fn containers(schema: &Schema, struct_id: u8) -> usize {
            of_fields(schema, struct_id, |field| {
                let inside = field.struct_id().map_or(0, |inner| containers(schema, inner));
                inside + usize::from(field.is_array()) + usize::from(field.tag().is_some())
            })
        }
        assert_eq!(largest(containers), MAX_CONTAINERS);
    }

    #[test]
    fn steps_of_a_struct() {
        let is_fixed = |field: &Field| !field.is_array() && field.field_type().width() > 0;
        let is_selectable = |field: &Field| field.entity().is_some() || field.field_type() == FieldType::Bool;
        let is_step = |field: &&Field| field.tag().is_none() && (!is_fixed(field) || is_selectable(field));
        let structs = Message::all().flat_map(|message| {
            let schema = message.schema();
            schema.struct_ids().map(|id| schema.fields(id).iter().filter(is_step).count() + usize::from(id == 0))
        });
        assert_eq!(structs.max(), Some(MAX_STEPS));
    }

    #[test]
    fn every_struct_fits_a_layout() {
        for message in Message::all() {
            for fields in message.schema().struct_ids().map(|id| message.schema().fields(id)) {
                let fixed_len: usize = fields.iter().map(|field| field.field_type().width()).sum();
                assert!(u8::try_from(fixed_len).is_ok(), "{message:?}");
                for array in fields.iter().filter(|field| field.is_array() && field.field_type().width() == 0) {
                    assert!(matches!(array.field_type(), FieldType::String | FieldType::Struct), "{message:?}");
                }
            }
        }
    }

    #[test]
    fn every_struct_has_a_bit() {
        for message in Message::all() {
            let bits = || message.schema().struct_ids().map(struct_bit);
            assert_eq!(bits().fold(0, |all, bit| all | bit).count_ones() as usize, bits().count(), "{message:?}");
        }
    }

    /// `Select` looks for a topic's name beside its ID, and expects no other UUID to have an entity.
    #[test]
    fn a_topic_id_is_next_to_its_name() {
        let entity = |field: &Field| field.entity().and_then(|entity| Entity::from_number(entity as u8));
        for message in Message::all() {
            for fields in message.schema().struct_ids().map(|id| message.schema().fields(id)) {
                for (at, field) in fields.iter().enumerate() {
                    let is_topic_id = entity(field) == Some(Entity::TopicId);
                    assert_eq!(is_topic_id, field.field_type() == FieldType::Uuid && entity(field).is_some());
                    let names = fields.iter().enumerate().filter(|(_, name)| entity(name) == Some(Entity::TopicName));
                    for (name_at, name) in names.filter(|_| is_topic_id) {
                        let is_plain = |field: &Field| !field.is_array() && field.tag().is_none();
                        assert!(name_at.abs_diff(at) == 1 && is_plain(name) && is_plain(field), "{message:?}");
                    }
                }
            }
        }
    }

    /// `Select` reads the field that says what another one identifies. A struct in between would hide it.
    #[test]
    fn no_struct_is_between_a_field_and_its_type() {
        let entity = |field: &Field| field.entity().and_then(|entity| Entity::from_number(entity as u8));
        for message in Message::all() {
            let schema = message.schema();
            for (fields, id) in schema.struct_ids().map(|id| (schema.fields(id), id)) {
                let position = |wanted| fields.iter().position(|field| entity(field) == Some(wanted));
                for (at, field) in fields.iter().enumerate() {
                    let Some(type_at) = entity(field).and_then(Entity::type_entity).and_then(position) else {
                        continue;
                    };
                    assert!(type_at <= at + 1, "{message:?} {id}: a later type does not follow its name directly");
                    let mut between = fields.iter().take(at.max(type_at)).skip(at.min(type_at));
                    assert!(between.all(|field| field.struct_id().is_none()), "{message:?} {id}");
                }
            }
        }
    }
}

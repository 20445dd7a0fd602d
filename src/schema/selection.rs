//! Which fields of a message may hold what is selected.

use super::entity::{Entities, Entity};
use super::{Field, Schema};

/// The parts of a message that may hold what is selected.
#[derive(Clone, Copy)]
pub(super) struct Selection {
    /// The entities with which a field may hold a selected one.
    candidates: Entities,
    /// The structs with such a field, as bits, also if it is in a struct inside.
    structs: u32,
}

impl Selection {
    pub(super) fn new(schema: &'static Schema, version: i16, candidates: Entities) -> Self {
        let mut structs = 0;
        mark_structs(schema, 0, version, candidates, &mut structs);
        Selection { candidates, structs }
    }

    pub(super) fn is_empty(self) -> bool {
        self.structs == 0
    }

    pub(super) fn contains(self, field: &Field) -> bool {
        match field.struct_id() {
            Some(struct_id) => self.structs & struct_bit(struct_id) != 0,
            None => field.selectable_as().is_some_and(|entity| self.candidates.contains(entity)),
        }
    }

    /// Tells which of a struct's fields have to be read: those that are selected, or say more about a selected one.
    pub(super) fn needed_in(self, fields: &'static [Field]) -> impl Fn(&Field) -> bool {
        move |field| match field.entity() {
            _ if self.contains(field) => true,
            Some(Entity::BrokerId) => {
                fields.iter().any(|field| self.contains(field) && field.entity().is_some_and(Entity::is_address))
            }
            entity => entity.is_some_and(Entity::is_type),
        }
    }
}

impl Schema {
    /// Whether this version of the message has a field that may identify the entity, at any depth.
    ///
    /// A message can identify its topics by ID alone, so a rule on topics has to ask for [`Entity::TopicId`] too.
    #[must_use]
    pub fn has_entity(&'static self, entity: Entity, version: i16) -> bool {
        !Selection::new(self, version, Entities::of(&[entity]).candidates()).is_empty()
    }
}

/// Marks the structs that may have a field with one of the entities, from this one inwards. Returns whether this is one.
///
/// It calls itself for structs inside structs, whose depth is that of the schema.
fn mark_structs(schema: &'static Schema, struct_id: u8, version: i16, entities: Entities, structs: &mut u32) -> bool {
    let mut is_one = false;
    for field in schema.fields(struct_id).iter().filter(|field| field.is_in(version)) {
        is_one |= may_hold(schema, field, version, entities, structs);
    }
    if is_one {
        *structs |= struct_bit(struct_id);
    }
    is_one
}

/// Whether a field may hold one of the entities, or a struct that does.
fn may_hold(schema: &'static Schema, field: &Field, version: i16, entities: Entities, structs: &mut u32) -> bool {
    match field.struct_id() {
        Some(inner) => mark_structs(schema, inner, version, entities, structs),
        None => field.selectable_as().is_some_and(|entity| entities.contains(entity)),
    }
}

/// The bit of a struct: shared structs come first. A test checks that every struct has its own.
pub(super) fn struct_bit(struct_id: u8) -> u32 {
    let index = match struct_id.checked_sub(super::FIRST_SHARED) {
        Some(shared) => shared.into(),
        None => u32::from(struct_id).wrapping_add(MAX_SHARED),
    };
    1u32.checked_shl(index).unwrap_or(0)
}

/// Maximum number of structs that a request shares with its response.
const MAX_SHARED: u32 = 8;

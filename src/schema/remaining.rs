//! Counts fields in the part of a message that has not been read.

use super::entity::Entities;
use super::{Field, Schema};

/// The number of fields that are still to come, from [`ChunkedSelect::remaining`](super::ChunkedSelect::remaining).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Remaining {
    /// The number that follows from the array counts read so far.
    pub at_least: usize,
    /// Whether there may be more, for example in a tagged field or in an array whose count has not been read.
    pub may_be_more: bool,
}

impl Remaining {
    /// Whether no such field can follow.
    #[must_use]
    pub const fn is_zero(self) -> bool {
        self.at_least == 0 && !self.may_be_more
    }
}

/// Adds up the fields with some entities. Its recursion is as deep as the schema.
pub(super) struct Counter {
    schema: &'static Schema,
    version: i16,
    entities: Entities,
    candidates: Entities,
    total: Remaining,
}

impl Counter {
    pub(super) fn new(schema: &'static Schema, version: i16, entities: Entities) -> Self {
        Counter { schema, version, entities, candidates: entities.candidates(), total: Remaining::default() }
    }

    pub(super) fn total(&self) -> Remaining {
        self.total
    }

    pub(super) fn add_structs(&mut self, struct_id: u8, count: u32) {
        for field in self.schema.fields(struct_id) {
            self.add_fields(field, count);
        }
    }

    /// Adds `count` values of a field's type.
    pub(super) fn add_values(&mut self, field: &Field, count: u32) {
        match (field.struct_id(), field.selectable_as()) {
            (Some(struct_id), _) => self.add_structs(struct_id, count),
            (None, Some(entity)) if self.entities.contains(entity) => {
                self.total.at_least = self.total.at_least.saturating_add(count as usize);
            }
            (None, Some(entity)) => self.total.may_be_more |= count > 0 && self.candidates.contains(entity),
            (None, None) => {}
        }
    }

    /// Adds a field that occurs in `count` structs.
    pub(super) fn add_fields(&mut self, field: &Field, count: u32) {
        if count == 0 || !field.is_in(self.version) {
            return;
        }
        let before = self.total.at_least;
        self.add_values(field, count);
        let is_optional_struct = field.struct_id().is_some() && field.is_nullable_in(self.version);
        if field.is_array() || field.tag().is_some() || is_optional_struct {
            self.total.may_be_more |= self.total.at_least > before;
            self.total.at_least = before;
        }
    }
}

//! Picks a place in a message, and changes it. A field's chance does not depend on its depth.

#![expect(clippy::arithmetic_side_effects, reason = "weights are small multiples of the number of nodes in memory")]

use super::acquired::AcquiredRanges;
use super::batch;
use super::random::Random;
use super::tree::{Layout, Member, NewArrays, Node, UnknownTags};
use crate::ApiKey;
use crate::schema::{Field, FieldType, Value};
use alloc::vec::Vec;

/// The relative chances of changing a struct's unknown tags, a value or an array's length, and something in a records field.
const TAGS_WEIGHT: usize = 1;
const VALUE_WEIGHT: usize = 4;
const RECORDS_WEIGHT: usize = 32;

/// Tags of one, two and five bytes that no schema has.
const UNKNOWN_TAGS: [u32; 3] = [100, 1000, 1 << 30];

/// Kafka refuses longer strings in every version.
const MAX_STRING_LEN: usize = i16::MAX as usize;

/// Makes one change. New structs are blank, so [complete](Layout::complete) the message afterward.
pub(super) fn change_message(message: &mut Node, layout: Layout, random: &mut Random<'_>) {
    if let Node::Struct(members, unknown) = message {
        Changer { layout, random }.change_struct(members, unknown);
    }
}

struct Changer<'r, 'm> {
    layout: Layout,
    random: &'r mut Random<'m>,
}

impl Changer<'_, '_> {
    fn change_struct(&mut self, members: &mut [Member], unknown: &mut UnknownTags) {
        let weights: Vec<_> = members.iter().map(|member| self.member_weight(member)).collect();
        let Some(member) = self.pick_child(members, &weights, self.tags_weight()) else {
            self.change_unknown_tags(unknown);
            return;
        };
        let field = member.field;
        self.change_member(member);
        if self.layout.schema.api_key == Some(ApiKey::SHARE_FETCH) {
            self.fit_acquired_ranges(members, field);
        }
    }

    fn fit_acquired_ranges(&mut self, members: &mut [Member], changed: &Field) {
        let Some(mut ranges) = AcquiredRanges::of(members) else { return };
        ranges.fill_blank_ranges();
        if changed.field_type() == FieldType::Records && self.random.usually() {
            ranges.widen();
        }
    }

    fn change_member(&mut self, member: &mut Member) {
        let field = member.field;
        // The more a field contains, the less often all of it is dropped.
        let rarity = self.weight(&member.node) + 1;
        match member.node {
            Node::Absent | Node::Null => {
                member.node = self.layout.new_value(member, NewArrays::OneElement);
                // A tagged field with its default would be left out again.
                self.change_node(&mut member.node, field);
            }
            _ if field.tag().is_some() && self.random.one_in(rarity) => member.node = Node::Absent,
            _ if field.is_nullable_in(self.layout.version) && self.random.one_in(rarity) => member.node = Node::Null,
            _ => self.change_node(&mut member.node, field),
        }
    }

    fn change_node(&mut self, node: &mut Node, field: &Field) {
        match node {
            Node::Absent | Node::Null => {}
            Node::Fixed(value) => self.change_fixed(value, field.field_type()),
            Node::String(text) => {
                self.random.change_bytes(text);
                text.truncate(MAX_STRING_LEN);
            }
            Node::Bytes(bytes) => self.random.change_bytes(bytes),
            Node::Records(bytes) => *bytes = batch::changed(bytes.as_slice().into(), self.random),
            Node::Array(elements) => {
                let weights: Vec<_> = elements.iter().map(|element| self.weight(element)).collect();
                match self.pick_child(elements, &weights, VALUE_WEIGHT) {
                    Some(element) => self.change_node(element, field),
                    None => self.random.change_list(elements, || self.layout.new_element(field)),
                }
            }
            Node::Struct(members, unknown) => self.change_struct(members, unknown),
        }
    }

    fn change_fixed(&mut self, value: &mut Value<'_>, field_type: FieldType) {
        match value {
            Value::Bool(flag) => *flag = !*flag,
            Value::Int(number) => {
                let signed = self.random.changed_number(*number, field_type.width());
                *number = match field_type {
                    FieldType::Uint16 => signed & i64::from(u16::MAX),
                    FieldType::Uint32 => signed & i64::from(u32::MAX),
                    _ => signed,
                };
            }
            Value::Float(number) => {
                let mut bytes = number.to_le_bytes();
                self.random.change_in_place(&mut bytes);
                let candidates = [f64::from_le_bytes(bytes), 0.0, 0.5, -1.0, f64::INFINITY, f64::NAN];
                *number = self.random.pick(candidates).unwrap_or_default();
            }
            Value::Uuid(uuid) => self.random.change_in_place(&mut uuid.0),
            Value::Null | Value::String(_) | Value::Bytes(_) | Value::Records(_) => {}
        }
    }

    fn change_unknown_tags(&mut self, unknown: &mut UnknownTags) {
        let mut fields = unknown.to_map();
        let tag = self.random.pick(fields.keys().copied().chain(UNKNOWN_TAGS)).unwrap_or_default();
        if fields.contains_key(&tag) && self.random.one_in(2) {
            fields.remove(&tag);
        } else {
            self.random.change_bytes(fields.entry(tag).or_default());
        }
        *unknown = UnknownTags::new(&fields);
    }

    /// Picks a child by its weight, or `None` for the parent.
    fn pick_child<'c, T>(
        &mut self,
        children: &'c mut [T],
        weights: &[usize],
        parent_weight: usize,
    ) -> Option<&'c mut T> {
        let mut lot = self.random.below(parent_weight + weights.iter().sum::<usize>());
        for (child, &weight) in children.iter_mut().zip(weights) {
            if lot < weight {
                return Some(child);
            }
            lot -= weight;
        }
        None
    }

    fn weight(&self, node: &Node) -> usize {
        match node {
            Node::Records(_) => RECORDS_WEIGHT,
            Node::Array(elements) => VALUE_WEIGHT + elements.iter().map(|element| self.weight(element)).sum::<usize>(),
            Node::Struct(members, _) => {
                self.tags_weight() + members.iter().map(|member| self.member_weight(member)).sum::<usize>()
            }
            _ => VALUE_WEIGHT,
        }
    }

    fn member_weight(&self, member: &Member) -> usize {
        if member.field.is_in(self.layout.version) { self.weight(&member.node) } else { 0 }
    }

    fn tags_weight(&self) -> usize {
        if self.layout.is_flexible() { TAGS_WEIGHT } else { 0 }
    }
}

//! Walks over the selected fields of a message, and corrects the lengths and counts around the changes.

#![expect(clippy::arithmetic_side_effects, reason = "positions stay inside the original")]

use super::address::FirstHalf;
use super::draft::{Draft, Encoding, FieldContext, Length};
use super::editor::{Array, Editor, Field};
use crate::Decode;
use crate::error::{DecodeError, EncodeErrorKind, FieldId};
use crate::messages::consumer_protocol_assignment::ConsumerProtocolAssignmentView;
use crate::messages::consumer_protocol_subscription::ConsumerProtocolSubscriptionView;
use crate::schema::{self, Entities, Entity, Event, Found, MAX_CONTAINERS, Schema, Selector, StepReader, Value};
use crate::varint;
use heapless::Vec;

/// One pass over a message.
pub(super) struct Pass<'p, 'b> {
    editor: &'p mut dyn Editor,
    draft: &'p mut Draft<'b>,
    schema: &'static Schema,
    version: i16,
    entities: Entities,
    /// Where the source starts in the original.
    start: usize,
    /// The open arrays and tagged fields, outermost first. There is room for every schema: a test checks it.
    containers: Vec<Container, MAX_CONTAINERS>,
    left_out: LeftOut,
    /// The latest host or port, unless it has completed an address.
    first_half: Option<FirstHalf<'b>>,
    /// The place of the message's own tag section in the copy, once the pass has reached it.
    tag_section: Option<usize>,
}

/// The array element that was left out last.
#[derive(Default)]
struct LeftOut {
    /// Where it ends in the original. `usize::MAX` if it is not whole.
    end: usize,
    /// The number of arrays inside of it that have begun, but not ended.
    arrays: usize,
}

/// A part of the message whose length or count may change.
enum Container {
    /// All arrays of a padded frame, whose counts cannot change.
    FixedArrays,
    Array {
        count: Length,
        field: FieldId,
        old_len: u32,
        /// The number of elements that were left out.
        removed: u32,
        /// Where the last element with something selected starts in the original, and in the copy.
        element: Option<(usize, usize)>,
    },
    Tag {
        size: Length,
        old_size: usize,
        /// Where the value starts in the copy, and where it ends in the original.
        place: usize,
        end: usize,
    },
}

impl<'p, 'b> Pass<'p, 'b> {
    pub(super) fn new(
        editor: &'p mut dyn Editor,
        draft: &'p mut Draft<'b>,
        schema: &'static Schema,
        version: i16,
        entities: Entities,
    ) -> Self {
        Pass {
            editor,
            draft,
            schema,
            version,
            entities,
            start: 0,
            containers: Vec::new(),
            left_out: LeftOut::default(),
            first_half: None,
            tag_section: None,
        }
    }

    /// Shows the selected fields of a whole body to the editor. The body starts at the original's byte `start`.
    pub(super) fn run(mut self, start: usize, body: &'b [u8]) -> Result<(), DecodeError> {
        let r = self.schema.reader(body, self.version)?;
        let mut source = StepReader::whole(r);
        let mut selector = Selector::new(self.schema, &r, self.entities, self.entities.with_refused().candidates());
        self.start = start;
        self.show_all(&mut selector, &mut source);
        selector.check(&source)
    }

    /// Shows the editor all selected fields that the source has.
    pub(super) fn show_all(&mut self, selector: &mut Selector, source: &mut StepReader<'b>) {
        if !selector.is_possible() {
            return;
        }
        let mut found = Found::NOTHING;
        while selector.find_next(source, &mut found) {
            self.show(&found);
        }
        self.end_tags(usize::MAX);
    }

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    pub(super) fn show(&mut self, found: &Found<'b>) {
        let start = self.position(found.start);
        if self.left_out.contains(&found.event, start) {
            return;
        }
        if let Some(Container::Tag { .. }) = self.containers.last() {
            self.end_tags(start);
        }
        self.begin_element(self.position(found.element));
        match &found.event {
            Event::BeginArray { len } => self.begin_array(found, *len),
            Event::EndArray => self.end_array(start),
            Event::BeginTags { .. } => self.tag_section = Some(self.draft.place_of(start)),
            Event::KnownTag { size, .. } => self.begin_tag(found, *size as usize),
            Event::Value(value) => {
                let is_kept = found.entity.is_none_or(|entity| self.edit(found, entity, value));
                if let (Value::Bytes(bytes), true) = (value, is_kept) {
                    self.embedded(found, bytes);
                }
            }
            _ => {}
        }
    }

    /// Refuses to remove elements. The pass must not be shown where arrays begin and end.
    pub(super) fn fix_counts(&mut self) {
        let _ = self.containers.push(Container::FixedArrays);
    }

    pub(super) fn draft(&self) -> &Draft<'b> {
        self.draft
    }

    pub(super) fn tag_section(&self) -> Option<usize> {
        self.tag_section
    }

    /// Whether this position lies between the host and the port of an address.
    pub(super) fn splits_address(&self, at: usize) -> bool {
        self.first_half.as_ref().is_some_and(|half| half.at.end == at)
    }

    /// Shows a field to the editor. Returns whether it keeps its value.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn edit(&mut self, found: &Found<'b>, entity: Entity, value: &Value<'b>) -> bool {
        let Some(field) = self.schema.field(found.field) else { return true };
        let context = self.context(found.field);
        let (start, end) = (self.position(found.start), self.position(found.end));
        let place = self.draft.place_of(start);
        let at = start..end;
        let mut field = Field {
            found,
            entity,
            value,
            field,
            at,
            place,
            context,
            draft: self.draft,
            first_half: &self.first_half,
            is_removed: false,
        };
        self.editor.field(&mut field);
        let Field { field, at, is_removed, .. } = field;
        if entity.is_address() {
            self.first_half = match &self.first_half {
                Some(half) if half.precedes(found.field, start) => None,
                _ => Some(FirstHalf { value: *value, field: found.field, field_type: field.field_type(), at, place }),
            };
        }
        if is_removed {
            self.remove_element(context);
        }
        self.draft.is_original_from(start)
    }

    /// A position in the source as one in the original.
    fn position(&self, at: usize) -> usize {
        self.start + at
    }

    fn context(&self, field: FieldId) -> FieldContext {
        FieldContext { field, version: self.version, is_flexible: self.schema.is_flexible(self.version) }
    }

    fn begin_array(&mut self, found: &Found<'_>, len: u32) {
        let count = self.length(self.position(found.start), self.position(found.end));
        let _ = self.containers.push(Container::Array {
            count,
            field: found.field,
            old_len: len,
            removed: 0,
            element: None,
        });
    }

    /// A length of bytes or a count, from `start` to `end`.
    fn length(&self, start: usize, end: usize) -> Length {
        let is_flexible = self.schema.is_flexible(self.version);
        self.draft.length(start, end, Encoding::Long { is_flexible })
    }

    /// Notes where the current element of the innermost array starts, when its first field comes.
    fn begin_element(&mut self, start: usize) {
        if let Some(Container::Array { element, .. }) = self.containers.last_mut() {
            if element.is_none_or(|(current, _)| current != start) {
                *element = Some((start, self.draft.place_of(start)));
            }
        }
    }

    /// Leaves out the current element of the innermost array.
    fn remove_element(&mut self, context: FieldContext) {
        while let Some(Container::Tag { .. }) = self.containers.last() {
            self.containers.pop();
        }
        if let Some(Container::FixedArrays) = self.containers.last() {
            return self.draft.fail(EncodeErrorKind::NotRemovable, context.field);
        }
        let Some(Container::Array { field, removed, element: Some((start, place)), .. }) = self.containers.last_mut()
        else {
            return self.draft.fail(EncodeErrorKind::WrongType, context.field);
        };
        let bytes = self.draft.original_from(*start);
        let len = schema::element_len(self.schema, *field, self.version, bytes);
        self.left_out.end = len.map_or(usize::MAX, |len| *start + len);
        if len.is_some() {
            self.draft.remove(*place, *start, self.left_out.end);
            *removed += 1;
        }
    }

    fn end_array(&mut self, end: usize) {
        let Some(Container::Array { count, field: id, old_len, removed, .. }) = self.containers.pop() else { return };
        let mut len = (old_len - removed) as usize;
        if let Some(field) = self.schema.field(id) {
            let (schema, version) = (self.schema, self.version);
            let is_element = |bytes: &[u8]| schema::element_len(schema, id, version, bytes) == Some(bytes.len());
            let context = self.context(id);
            let mut array = Array { field, end, context, draft: self.draft, len, is_element: &is_element };
            self.editor.end_of_array(&mut array);
            len = array.len;
        }
        if len != old_len as usize {
            self.draft.set_length(count, len);
        }
    }

    /// Corrects the counts of all arrays, whose current elements are the last ones. Returns `false` if that is impossible.
    pub(super) fn end_arrays(&mut self) -> bool {
        if self.left_out.end == usize::MAX {
            return false;
        }
        while let Some(container) = self.containers.pop() {
            let Container::Array { count, old_len, removed, .. } = container else { return false };
            if removed > 0 {
                self.draft.set_length(count, (old_len - removed) as usize);
            }
        }
        true
    }

    fn begin_tag(&mut self, found: &Found<'_>, size: usize) {
        // The tag comes before the size.
        let bytes = self.draft.original_from(self.position(found.start));
        let tag_len = varint::uvarint(bytes).map_or(0, |(_, len)| len);
        let (start, value) = (self.position(found.start) + tag_len, self.position(found.end));
        let _ = self.containers.push(Container::Tag {
            size: self.draft.length(start, value, Encoding::TagSize),
            old_size: size,
            place: self.draft.place_of(value),
            end: value + size,
        });
    }

    /// Ends the tagged fields that end at or before this position.
    pub(super) fn end_tags(&mut self, at: usize) {
        while let Some(&Container::Tag { size, old_size, place, end }) =
            self.containers.last().filter(|container| container.ends_before(at))
        {
            self.containers.pop();
            self.end_sized(size, old_size, place, end);
        }
    }

    /// Corrects the length of something that started at `place`, and ends at the original's byte `end`.
    fn end_sized(&mut self, length: Length, old: usize, place: usize, end: usize) {
        let new = self.draft.place_of(end).saturating_sub(place);
        if new != old {
            self.draft.set_length(length, new);
        }
    }

    /// Changes the message inside bytes: a consumer's subscription or assignment, after its version.
    ///
    /// Other kinds of groups have other bytes there, which stay as they are.
    fn embedded(&mut self, found: &Found<'_>, bytes: &'b [u8]) {
        let (start, end) = (self.position(found.start), self.position(found.end));
        let (schema, fallback) = match self.schema.field(found.field).and_then(schema::Field::entity) {
            // The coordinator reads a subscription as version 0, whichever version it declares.
            Some(Entity::ConsumerSubscription) => (ConsumerProtocolSubscriptionView::SCHEMA, Some(0)),
            Some(Entity::ConsumerAssignment) => (ConsumerProtocolAssignmentView::SCHEMA, None),
            _ => return,
        };
        let declared = schema.split_version(bytes).ok().map(|(version, _)| version);
        let body = bytes.get(size_of::<i16>()..).unwrap_or_default();
        let decodes = |&version: &i16| schema::skip(schema, body, version).is_ok();
        let Some(version) = declared.filter(decodes).or_else(|| fallback.filter(decodes)) else { return };
        let content = end - bytes.len();
        let length = self.length(start, content);
        let place = self.draft.place_of(content);
        let body_start = end - body.len();
        // This is as deep as it gets: the inner messages contain no others.
        let result = Pass::new(self.editor, self.draft, schema, version, self.entities).run(body_start, body);
        debug_assert!(result.is_ok(), "the embedded message was valid a moment ago");
        self.end_sized(length, bytes.len(), place, end);
    }
}

impl LeftOut {
    /// Whether something that starts at this position is inside of the element.
    fn contains(&mut self, event: &Event<'_>, start: usize) -> bool {
        if start >= self.end && self.arrays == 0 {
            return false;
        }
        match event {
            Event::BeginArray { .. } => self.arrays += 1,
            Event::EndArray => self.arrays = self.arrays.saturating_sub(1),
            _ => {}
        }
        true
    }
}

impl Container {
    fn ends_before(&self, at: usize) -> bool {
        matches!(self, Container::Tag { end, .. } if *end <= at)
    }
}

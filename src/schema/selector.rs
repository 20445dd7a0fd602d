//! The engine of `Select`, `ChunkedSelect` and the rewriters: reads the selected fields of a message, and skips the others.

use super::entity::{Entities, Entity};
use super::open_structs::Stop;
use super::remaining::{Counter, Remaining};
use super::selection::Selection;
use super::skip::{OpenArray, Skipper};
use super::step_reader::StepReader;
use super::walk::read_value;
use super::{Event, Field, MAX_DEPTH, MessageKind, Path, Schema, Value};
use crate::error::{DecodeError, DecodeErrorKind, FieldId, clamp};
use crate::wire::{Read, Reader, Str, Uuid};
use heapless::Vec;

/// A place in a message. It borrows no bytes, so it can continue in another [`StepReader`] unless it [is in a tag](Self::is_in_tag).
#[derive(Clone)]
pub(crate) struct Selector {
    schema: &'static Schema,
    entities: Entities,
    selection: Selection,
    skipper: Skipper,
    state: State,
    /// The fields whose structs have something selected, outermost first. Each has a level in the skipper, after the message's.
    holders: Vec<Holder, MAX_DEPTH>,
    /// The latest type of a resource or coordinator.
    name_type: i64,
    /// Whether the latest topic name was neither null nor empty.
    has_topic_name: bool,
    /// The latest broker ID, and its field.
    broker_id: Option<(FieldId, i32)>,
    /// The field that was read last, and the index of the element.
    last_read: Option<(FieldId, Option<u32>)>,
}

#[derive(Clone, Copy)]
enum State {
    Skipping,
    At(Stop),
    /// In an array of selected values.
    InArray(OpenArray),
}

#[derive(Clone, Copy)]
struct Holder {
    field: FieldId,
    /// The count, if the field is an array.
    len: Option<u32>,
}

/// A value that may be selected, the beginning or end of an array, a tagged field, or the tag section of the message itself.
#[derive(Clone)]
pub(crate) struct Found<'a> {
    pub event: Event<'a>,
    pub field: FieldId,
    /// The index in the array, if the value is an element.
    pub index: Option<u32>,
    /// What the value identifies, if it is selected.
    pub entity: Option<Entity>,
    /// See [`Selected::broker_id`](super::Selected::broker_id).
    pub broker_id: Option<i32>,
    /// The first byte in the source, and the byte after the last.
    pub start: usize,
    pub end: usize,
    /// Where the innermost array element around it starts, if that is in the same source.
    pub element: usize,
}

impl<'a> Found<'a> {
    pub(crate) const NOTHING: Self = Found::new(Event::EndArray, FieldId { struct_id: 0, field: 0 });

    const fn new(event: Event<'a>, field: FieldId) -> Self {
        Found { event, field, index: None, entity: None, broker_id: None, start: 0, end: 0, element: 0 }
    }
}

impl Selector {
    /// Starts before a message. It reads the fields of the `candidates`, and selects those that turn out to be `entities`. It refuses
    /// a topic that only an ID identifies, if IDs are candidates but not selected.
    #[inline]
    pub(crate) fn new(schema: &'static Schema, r: &Reader<'_>, entities: Entities, candidates: Entities) -> Self {
        let selection = Selection::new(schema, r.version, candidates);
        let mut selector = Selector {
            schema,
            entities,
            selection,
            skipper: Skipper::new(schema),
            state: State::Skipping,
            holders: Vec::new(),
            name_type: 0,
            has_topic_name: false,
            broker_id: None,
            last_read: None,
        };
        selector.skipper.enter_message(r, selection.needed_in(schema.fields(0)));
        selector
    }

    /// Whether the message can have a selected field in this version.
    pub(crate) fn is_possible(&self) -> bool {
        !self.selection.is_empty()
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.skipper.levels().is_empty()
    }

    pub(crate) fn is_in_tag(&self) -> bool {
        self.skipper.is_in_tag()
    }

    /// Whether a selected field or the tag section of the message itself comes next.
    pub(crate) fn is_at_selected_field(&self) -> bool {
        matches!(self.state, State::At(Stop::Field(_) | Stop::TagSection))
    }

    /// Returns the reason why the source has failed, if it has.
    pub(crate) fn check(&self, source: &StepReader<'_>) -> Result<(), DecodeError> {
        self.skipper.check(source)
    }

    pub(super) fn path(&self) -> Path {
        let mut path = Path::default();
        for (holder, level) in self.holders.iter().zip(self.skipper.levels().iter().skip(1)) {
            path.push(holder.field, holder.len.map(|len| len.saturating_sub(level.left())));
        }
        if let Some((field, index)) = self.last_read {
            path.push(field, index);
        }
        path
    }

    pub(super) fn remaining(&self, version: i16, entities: Entities) -> Remaining {
        let mut counter = Counter::new(self.schema, version, entities);
        self.skipper.count_remaining(&mut counter);
        match self.state {
            State::At(Stop::Field(id)) => {
                self.schema.field(id).into_iter().for_each(|field| counter.add_fields(field, 1))
            }
            State::InArray(array) => array.count_remaining(self.schema, &mut counter),
            State::At(_) | State::Skipping => {}
        }
        counter.total()
    }

    /// Continues reading until something is `found`. Returns `false` at the end of the message, or if the source fails.
    ///
    /// The caller owns `found`, because copying it takes longer than finding it.
    pub(crate) fn find_next<'a>(&mut self, source: &mut StepReader<'a>, found: &mut Found<'a>) -> bool {
        while self.seek(source) {
            if self.read(source, found) {
                return true;
            }
        }
        false
    }

    /// Skips to the next place where there is something to [`read`](Self::read). Returns `false` if it reaches none.
    #[inline]
    pub(crate) fn seek(&mut self, source: &mut StepReader<'_>) -> bool {
        if let State::Skipping = self.state {
            let Some(stop) = self.skipper.skip_to_stop(self.holders.len().wrapping_add(1), source) else {
                return false;
            };
            self.state = State::At(stop);
        }
        !source.has_failed()
    }

    /// Reads what [`seek`](Self::seek) has reached. Returns whether something was `found`.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    pub(crate) fn read<'a>(&mut self, source: &mut StepReader<'a>, found: &mut Found<'a>) -> bool {
        let start = source.position();
        let element = self.skipper.element_start();
        let is_found = match self.state {
            State::At(Stop::Field(id)) => self.read_field(id, source, found),
            State::At(Stop::TagSection) => self.peek_tag_section(source, found),
            State::At(Stop::Tag) => self.read_tag(source, found),
            State::At(Stop::End) => self.leave_structs(found),
            State::InArray(array) => self.read_element(array, source, found),
            State::Skipping => false,
        };
        found.start = start;
        found.end = source.position();
        found.element = if found.index.is_some() { start } else { element };
        is_found
    }

    /// Ends a step, and goes to the next state unless the step has failed.
    fn commit(&mut self, next: State, source: &mut StepReader<'_>) -> bool {
        let is_complete = source.commit();
        if is_complete {
            self.state = next;
        }
        is_complete
    }

    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn read_field<'a>(&mut self, id: FieldId, source: &mut StepReader<'a>, found: &mut Found<'a>) -> bool {
        let Some(field) = self.schema.field(id) else { return self.commit(State::Skipping, source) };
        let is_nullable = field.is_nullable_in(source.version());
        self.last_read = Some((id, None));
        if field.is_array() {
            let len = source.count(is_nullable);
            let is_complete = self.commit(State::Skipping, source);
            let Some(len) = len.filter(|_| is_complete) else { return false };
            match field.struct_id() {
                Some(struct_id) => self.enter_structs(struct_id, Holder { field: id, len: Some(len) }, source),
                None => self.state = State::InArray(OpenArray::new(id, len)),
            }
            *found = Found::new(Event::BeginArray { len }, id);
            return true;
        }
        if let Some(struct_id) = field.struct_id() {
            let follows = field.struct_follows(is_nullable, source.reader());
            if self.commit(State::Skipping, source) && follows {
                self.enter_structs(struct_id, Holder { field: id, len: None }, source);
            }
            return false;
        }
        self.read_value(id, field, is_nullable, source, found);
        self.commit(State::Skipping, source)
    }

    /// Reads an element of an array of values, or ends the array.
    fn read_element<'a>(&mut self, mut array: OpenArray, source: &mut StepReader<'a>, found: &mut Found<'a>) -> bool {
        let id = array.field();
        let index = array.advance();
        self.last_read = Some((id, index));
        let (Some(field), Some(_)) = (self.schema.field(id), index) else {
            *found = Found::new(Event::EndArray, id);
            return self.commit(State::Skipping, source);
        };
        self.read_value(id, field, false, source, found);
        found.index = index;
        self.commit(State::InArray(array), source)
    }

    /// Reads a value, and finds out what it identifies. Other fields of its struct may decide that.
    #[cfg_attr(not(any(kafka_view_small, debug_assertions)), inline(always))]
    fn read_value<'a>(
        &mut self,
        id: FieldId,
        field: &Field,
        is_nullable: bool,
        source: &mut StepReader<'a>,
        found: &mut Found<'a>,
    ) {
        let value = read_value(source.reader(), field.field_type(), is_nullable);
        source.require_received();
        *found = Found::new(Event::Value(value), id);
        let Some(mut entity) = field.selectable_as() else { return };
        match value {
            Value::Int(name_type) if entity.is_type() => self.name_type = name_type,
            Value::Int(broker_id) if entity == Entity::BrokerId && !field.is_array() => {
                self.broker_id = i32::try_from(broker_id).ok().map(|broker_id| (id, broker_id));
            }
            Value::Uuid(topic_id) if !self.entities.contains(entity) => self.refuse_unnamed(id, topic_id, source),
            _ if entity == Entity::TopicName => {
                self.has_topic_name = matches!(value, Value::String(name) if !name.is_empty());
            }
            _ => {}
        }
        if entity.is_address() {
            let beside = self.broker_id.filter(|(other, _)| other.struct_id == id.struct_id && other.field < id.field);
            found.broker_id = beside.map(|(_, broker_id)| broker_id);
        } else if let Some(type_entity) = entity.type_entity() {
            entity = self.type_of(id, type_entity, source).map_or(entity, |name_type| entity.of_type(name_type));
        }
        found.entity = self.entities.contains(entity).then_some(entity);
    }

    /// Fails the step if the topic ID that was just read, but is not selected, is all that identifies its topic.
    #[inline(never)]
    fn refuse_unnamed(&self, id: FieldId, topic_id: Uuid, source: &mut StepReader<'_>) {
        // A broker goes by the ID, whatever name the request has beside it.
        let is_named = self.schema.kind != MessageKind::Request && self.has_name_beside(id, source);
        if topic_id != Uuid::ZERO && !is_named {
            let start = source.position();
            source.reader().fail(DecodeErrorKind::UnselectedTopicId, start);
        }
    }

    /// Whether the topic ID that was just read has a name. The name comes before the ID, or directly after it.
    fn has_name_beside(&self, topic_id: FieldId, source: &mut StepReader<'_>) -> bool {
        let version = source.version();
        let mut fields = self.schema.fields_with_ids(topic_id.struct_id);
        match fields.find(|(_, field)| field.entity() == Some(Entity::TopicName) && field.is_in(version)) {
            Some((name, _)) if name.field < topic_id.field => self.has_topic_name,
            Some((_, field)) => {
                let name = source.peek(|r| Str::read_nullable(r, field.is_nullable_in(version)));
                name.is_some_and(|name| !name.is_empty())
            }
            None => false,
        }
    }

    /// Returns the type of the name that was just read. A type comes before its name, or directly after it.
    #[inline(never)]
    fn type_of(&self, name: FieldId, type_entity: Entity, source: &mut StepReader<'_>) -> Option<i64> {
        let mut fields = self.schema.fields_with_ids(name.struct_id);
        let (id, field) = fields.find(|(_, field)| field.entity() == Some(type_entity))?;
        if !field.is_in(source.version()) {
            return Some(0);
        }
        Some(if id.field < name.field { self.name_type } else { source.peek(i8::read).into() })
    }

    fn enter_structs(&mut self, struct_id: u8, holder: Holder, source: &mut StepReader<'_>) {
        let element_start = if holder.len.is_some() { source.position() } else { self.skipper.element_start() };
        let is_selected = self.selection.needed_in(self.schema.fields(struct_id));
        self.skipper.enter(struct_id, holder.len.unwrap_or(1), element_start, source, is_selected);
        let pushed = self.holders.push(holder);
        debug_assert!(pushed.is_ok(), "structs are nested deeper than `MAX_DEPTH`");
        self.last_read = None;
    }

    fn leave_structs(&mut self, found: &mut Found<'_>) -> bool {
        debug_assert_eq!(self.holders.len(), self.skipper.levels().len(), "the level that has ended has no holder");
        self.state = State::Skipping;
        let Some(holder) = self.holders.pop() else { return false };
        *found = Found::new(Event::EndArray, holder.field);
        holder.len.is_some()
    }

    fn peek_tag_section(&mut self, source: &mut StepReader<'_>, found: &mut Found<'_>) -> bool {
        let count = source.peek(Reader::tag_section);
        *found = Found::new(Event::BeginTags { count }, FieldId::default());
        self.commit(State::Skipping, source)
    }

    fn read_tag(&mut self, source: &mut StepReader<'_>, found: &mut Found<'_>) -> bool {
        self.state = State::Skipping;
        let Some((id, field)) = self.skipper.read_tag(source) else { return false };
        if !self.selection.contains(field) {
            self.skipper.skip_field(id, field, source);
            return false;
        }
        let size = clamp(source.reader().rest().len());
        *found = Found::new(Event::KnownTag { tag: field.tag().unwrap_or_default(), size }, id);
        self.commit(State::At(Stop::Field(id)), source)
    }
}

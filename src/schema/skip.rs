//! Finds the end of a message, guided by its schema.

use super::limits::MAX_DEPTH;
use super::open_structs::{Contents, OpenStructs, Reached, Stop, skip_to_contents, skip_value};
use super::remaining::Counter;
use super::step_reader::StepReader;
use super::{Field, FieldType, Schema};
use crate::error::{DecodeError, FieldId};
use crate::wire::Reader;
use heapless::Vec;

/// Returns the length of the message at the start of `bytes`, and checks all of its structure.
///
/// ```
/// use kafka_view::{Decode, messages::header::ResponseHeaderView, schema};
///
/// assert_eq!(schema::skip(ResponseHeaderView::SCHEMA, &[0, 0, 0, 1, 0, 9, 9], 1), Ok(5));
/// ```
///
/// # Errors
/// Those of [`Decode::decode_prefix`](crate::Decode::decode_prefix).
pub fn skip(schema: &'static Schema, bytes: &[u8], version: i16) -> Result<usize, DecodeError> {
    struct_len(schema, 0, &mut StepReader::whole(schema.reader(bytes, version)?))
}

/// The length of the array element at the start of these bytes, if it is whole.
pub(crate) fn element_len(schema: &'static Schema, id: FieldId, version: i16, bytes: &[u8]) -> Option<usize> {
    let field = schema.field(id)?;
    let mut source = StepReader::whole(schema.reader(bytes, version).ok()?);
    if let Some(struct_id) = field.struct_id() {
        return struct_len(schema, struct_id, &mut source).ok();
    }
    skip_value(field.field_type(), false, &mut source);
    source.commit().then(|| source.position())
}

fn struct_len(schema: &'static Schema, struct_id: u8, source: &mut StepReader<'_>) -> Result<usize, DecodeError> {
    let mut skipper = Skipper::new(schema);
    skipper.begin(Contents::Structs { struct_id, count: 1 }, source);
    while let Some(Stop::Tag) = skipper.skip_to_stop(0, source) {
        if let Some((id, field)) = skipper.read_tag(source) {
            skipper.skip_field(id, field, source);
        }
    }
    skipper.check(source)?;
    Ok(source.position())
}

/// Validates and skips nested structs, up to the places where its caller wants to [`Stop`].
#[derive(Clone)]
pub(super) struct Skipper {
    schema: &'static Schema,
    /// The open levels, outermost first. Those that have ended follow, because the next element often needs the same layouts.
    levels: Vec<OpenStructs, MAX_DEPTH>,
    /// The number of open levels.
    depth: usize,
    /// The array of strings that is being skipped in the innermost level.
    strings: Option<OpenArray>,
}

impl Skipper {
    pub(super) fn new(schema: &'static Schema) -> Self {
        Skipper { schema, levels: Vec::new(), depth: 0, strings: None }
    }

    /// Returns the open levels, outermost first.
    pub(super) fn levels(&self) -> &[OpenStructs] {
        self.levels.get(..self.depth).unwrap_or_default()
    }

    /// Returns where the innermost array element starts.
    pub(super) fn element_start(&self) -> usize {
        self.levels().last().map_or(0, OpenStructs::element_start)
    }

    pub(super) fn is_in_tag(&self) -> bool {
        self.levels().iter().any(OpenStructs::is_in_tag)
    }

    /// Returns the reason why the source has failed, if it has.
    pub(super) fn check(&self, source: &StepReader<'_>) -> Result<(), DecodeError> {
        let Some(error) = source.error() else { return Ok(()) };
        Err(if self.is_in_tag() { error.in_tagged_field() } else { error })
    }

    /// Opens the level of the message itself, which stops at its selected fields and at its tag section.
    pub(super) fn enter_message(&mut self, r: &Reader<'_>, is_selected: impl Fn(&Field) -> bool) {
        self.replace_ended_levels(0, r, is_selected);
        self.depth = 1;
        if let (Some(message), true) = (self.levels.first_mut(), r.flexible) {
            message.stop_at_tag_section();
        }
    }

    /// Opens a level of `count` structs. Structs with the same ID must always have the same selected fields.
    pub(super) fn enter(
        &mut self,
        struct_id: u8,
        count: u32,
        element_start: usize,
        source: &mut StepReader<'_>,
        is_selected: impl Fn(&Field) -> bool,
    ) {
        if self.levels.get(self.depth).is_none_or(|ended| ended.struct_id() != struct_id) {
            self.replace_ended_levels(struct_id, source.reader(), is_selected);
        }
        if let Some(level) = self.levels.get_mut(self.depth) {
            level.begin(count, element_start, source);
            self.depth = self.depth.wrapping_add(1);
        }
    }

    fn replace_ended_levels(&mut self, struct_id: u8, r: &Reader<'_>, is_selected: impl Fn(&Field) -> bool) {
        self.levels.truncate(self.depth);
        let pushed = self.levels.push(OpenStructs::new(struct_id, self.schema.fields(struct_id), r.flexible));
        debug_assert!(pushed.is_ok(), "structs are nested deeper than `MAX_DEPTH`");
        if let Some(level) = self.levels.get_mut(self.depth) {
            level.lay_out(r, is_selected);
        }
    }

    /// Skips to the next stop. Only the outer `watched` levels stop at their end. `None` if all have ended, or the source fails.
    pub(super) fn skip_to_stop(&mut self, watched: usize, source: &mut StepReader<'_>) -> Option<Stop> {
        while !source.has_failed() {
            if self.strings.is_some() {
                self.skip_string(source);
                continue;
            }
            let (open, ended) = self.levels.split_at_mut_checked(self.depth)?;
            match open.last_mut()?.skip(ended.first(), source) {
                Some(Reached::Stop(Stop::End)) => {
                    self.depth = self.depth.wrapping_sub(1);
                    if self.depth < watched {
                        return Some(Stop::End);
                    }
                }
                Some(Reached::Stop(stop)) => return Some(stop),
                Some(Reached::Contents(contents)) => self.begin(contents, source),
                None => {}
            }
        }
        None
    }

    /// See [`OpenStructs::read_tag`].
    pub(super) fn read_tag(&mut self, source: &mut StepReader<'_>) -> Option<(FieldId, &'static Field)> {
        self.levels.get_mut(..self.depth)?.last_mut()?.read_tag(self.schema, source)
    }

    /// Starts to skip the value of a tagged field.
    pub(super) fn skip_field(&mut self, id: FieldId, field: &Field, source: &mut StepReader<'_>) {
        let contents = skip_to_contents(id, field, source);
        if let (true, Some(contents)) = (source.commit(), contents) {
            self.begin(contents, source);
        }
    }

    /// Starts to skip what a field holds.
    #[inline(never)]
    fn begin(&mut self, contents: Contents, source: &mut StepReader<'_>) {
        match contents {
            Contents::Structs { struct_id, count } => {
                self.enter(struct_id, count, source.position(), source, |_| false)
            }
            Contents::Strings { field, count } => self.strings = Some(OpenArray::new(field, count)),
        }
    }

    #[cold]
    fn skip_string(&mut self, source: &mut StepReader<'_>) {
        let Some(mut strings) = self.strings else { return };
        if strings.advance().is_none() {
            self.strings = None;
            return;
        }
        skip_value(FieldType::String, false, source);
        if source.commit() {
            self.strings = Some(strings);
        }
    }

    pub(super) fn count_remaining(&self, counter: &mut Counter) {
        for level in self.levels() {
            level.count_remaining(counter);
        }
        if let Some(strings) = self.strings {
            strings.count_remaining(self.schema, counter);
        }
    }
}

/// An array of values whose count has been read.
#[derive(Clone, Copy)]
pub(super) struct OpenArray {
    field: FieldId,
    next_index: u32,
    len: u32,
}

impl OpenArray {
    pub(super) fn new(field: FieldId, len: u32) -> Self {
        OpenArray { field, next_index: 0, len }
    }

    pub(super) fn field(self) -> FieldId {
        self.field
    }

    /// Moves past the next element, and returns its index. `None` at the end.
    pub(super) fn advance(&mut self) -> Option<u32> {
        let index = (self.next_index < self.len).then_some(self.next_index)?;
        self.next_index = index.wrapping_add(1);
        Some(index)
    }

    pub(super) fn count_remaining(self, schema: &Schema, counter: &mut Counter) {
        if let Some(field) = schema.field(self.field) {
            counter.add_values(field, self.len.saturating_sub(self.next_index));
        }
    }
}

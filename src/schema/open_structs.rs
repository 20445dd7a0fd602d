//! Skips the fields of structs at one level of nesting.

use super::layout::{Layout, LayoutStep, StepKind};
use super::remaining::Counter;
use super::step_reader::StepReader;
use super::{Field, FieldType, Schema};
use crate::error::FieldId;
use crate::wire::{Reader, SMALL};

/// Structs of one kind that are being skipped: the elements of an array, or a single struct.
#[derive(Clone)]
pub(super) struct OpenStructs {
    struct_id: u8,
    fields: &'static [Field],
    layout: Layout,
    /// The number of structs to skip, including the current one.
    left: u32,
    stage: Stage,
    /// Where the innermost array element starts: the current struct, or the element around it.
    element_start: usize,
}

/// The place within the current struct.
#[derive(Clone, Copy)]
enum Stage {
    Fields { next_step: usize },
    Tags { left: u32 },
    TaggedValue { tags_left: u32, outer_end: usize },
}

/// What a level cannot skip by itself.
#[derive(Clone, Copy)]
pub(super) enum Reached {
    Contents(Contents),
    Stop(Stop),
}

/// The structs or strings that a field holds.
#[derive(Clone, Copy)]
pub(super) enum Contents {
    Structs { struct_id: u8, count: u32 },
    Strings { field: FieldId, count: u32 },
}

/// A place where the skipper's caller takes over.
#[derive(Clone, Copy)]
pub(super) enum Stop {
    /// A selected field comes next.
    Field(FieldId),
    /// The tag section of the message itself comes next.
    TagSection,
    /// A tagged field comes next.
    Tag,
    /// The structs of a level have ended.
    End,
}

impl OpenStructs {
    /// Creates a level for one struct. [`lay_out`](Self::lay_out) has to follow.
    pub(super) fn new(struct_id: u8, fields: &'static [Field], is_flexible: bool) -> Self {
        let layout = Layout::new(is_flexible);
        OpenStructs { struct_id, fields, layout, left: 1, stage: Stage::Fields { next_step: 0 }, element_start: 0 }
    }

    pub(super) fn lay_out(&mut self, r: &Reader<'_>, is_selected: impl Fn(&Field) -> bool) {
        self.layout.add_fields(self.fields, r, is_selected);
    }

    pub(super) fn stop_at_tag_section(&mut self) {
        self.layout.stop_at_tag_section();
    }

    /// Starts on `count` structs, and skips the first ones if they are short.
    pub(super) fn begin(&mut self, count: u32, element_start: usize, source: &mut StepReader<'_>) {
        self.left = self.layout.skip_short(count, source);
        self.stage = Stage::Fields { next_step: 0 };
        self.element_start = element_start;
    }

    pub(super) fn struct_id(&self) -> u8 {
        self.struct_id
    }

    pub(super) fn left(&self) -> u32 {
        self.left
    }

    pub(super) fn element_start(&self) -> usize {
        self.element_start
    }

    pub(super) fn is_in_tag(&self) -> bool {
        matches!(self.stage, Stage::TaggedValue { .. })
    }

    /// Continues skipping, and returns what it has reached, if anything. `inner` is the level that was last inside this one.
    #[inline]
    pub(super) fn skip(&mut self, inner: Option<&OpenStructs>, source: &mut StepReader<'_>) -> Option<Reached> {
        match self.stage {
            Stage::Fields { next_step } => return source.on_copy(|source| self.skip_fields(next_step, inner, source)),
            Stage::Tags { left: 0 } => self.begin(self.left.wrapping_sub(1), source.position(), source),
            Stage::Tags { .. } => return Some(Reached::Stop(Stop::Tag)),
            Stage::TaggedValue { tags_left, outer_end } => {
                if source.leave_tag(outer_end) {
                    self.stage = Stage::Tags { left: tags_left };
                }
            }
        }
        None
    }

    #[inline]
    fn skip_fields(
        &mut self,
        next_step: usize,
        inner: Option<&OpenStructs>,
        source: &mut StepReader<'_>,
    ) -> Option<Reached> {
        let all_steps = self.layout.steps();
        let mut steps = all_steps.get(next_step..).unwrap_or_default();
        let reached = 'structs: loop {
            if self.left == 0 {
                break Some(Reached::Stop(Stop::End));
            }
            while let [step, later_steps @ ..] = steps {
                source.reader().skip_fixed(step.before.into());
                match self.skip_step(step, inner, source) {
                    None if source.commit() => steps = later_steps,
                    Some(reached) if source.commit() => {
                        steps = later_steps;
                        break 'structs Some(reached);
                    }
                    _ => break 'structs None,
                }
            }
            source.reader().skip_fixed(self.layout.rest());
            let tags = source.tag_count();
            // A large count of fixed-size structs must not keep this loop busy before their bytes have arrived.
            if source.is_past_received() && self.left > 1 {
                source.require_received();
            }
            if !source.commit() {
                break None;
            }
            if tags > 0 {
                self.stage = Stage::Tags { left: tags };
                return None;
            }
            steps = all_steps;
            self.element_start = source.position();
            self.left = self.layout.skip_short(self.left.wrapping_sub(1), source);
        };
        self.stage = Stage::Fields { next_step: all_steps.len().wrapping_sub(steps.len()) };
        reached
    }

    #[inline]
    fn skip_step(
        &self,
        step: &LayoutStep,
        inner: Option<&OpenStructs>,
        source: &mut StepReader<'_>,
    ) -> Option<Reached> {
        let id = || FieldId { struct_id: self.struct_id, field: step.field };
        let field = || self.fields.get(usize::from(step.field));
        let version = source.version();
        let is_nullable = || field().is_some_and(|field| field.is_nullable_in(version));
        match step.kind {
            StepKind::Selected => Some(Reached::Stop(Stop::Field(id()))),
            StepKind::TagSection => Some(Reached::Stop(Stop::TagSection)),
            StepKind::Elements if !SMALL => {
                let count = source.reader().length_or_zero(is_nullable);
                source.skip(count, step.element_width);
                None
            }
            StepKind::Structs { struct_id } if !SMALL => {
                let count = source.reader().length_or_zero(is_nullable);
                let mut count = source.checked_count(count).filter(|count| *count > 0)?;
                if let Some(inner) = inner.filter(|inner| inner.struct_id == struct_id) {
                    count = inner.layout.skip_short(count, source);
                }
                (count > 0).then_some(Reached::Contents(Contents::Structs { struct_id, count }))
            }
            _ => source.on_copy(|source| skip_to_contents(id(), field()?, source)).map(Reached::Contents),
        }
    }

    /// Reads a tag and its size at [`Stop::Tag`]. Returns the field whose value follows, or skips the value of an unknown tag.
    #[cold]
    pub(super) fn read_tag(
        &mut self,
        schema: &Schema,
        source: &mut StepReader<'_>,
    ) -> Option<(FieldId, &'static Field)> {
        debug_assert!(matches!(self.stage, Stage::Tags { left: 1.. }), "no tagged field comes next");
        let Stage::Tags { left } = self.stage else { return None };
        let tags_left = left.wrapping_sub(1);
        let tag = source.reader().uvarint();
        let size = source.reader().uvarint() as usize;
        let known = schema.tagged_field(self.struct_id, tag, source.version());
        let stage = if known.is_some() {
            Stage::TaggedValue { tags_left, outer_end: source.enter_tag(size) }
        } else {
            source.skip(size, 1);
            Stage::Tags { left: tags_left }
        };
        if !source.commit() {
            return None;
        }
        self.stage = stage;
        known
    }

    /// Counts the fields that these structs have not reached.
    pub(super) fn count_remaining(&self, counter: &mut Counter) {
        let Some(later_structs) = self.left.checked_sub(1) else { return };
        counter.add_structs(self.struct_id, later_structs);
        for (field, index) in self.fields.iter().zip(0u8..) {
            let is_tagged = field.tag().is_some();
            let remains = match self.stage {
                Stage::Fields { next_step } => {
                    let last_step = self.layout.steps().get(..next_step).and_then(<[LayoutStep]>::last);
                    is_tagged || last_step.is_none_or(|step| step.field < index)
                }
                Stage::Tags { left } | Stage::TaggedValue { tags_left: left, .. } => is_tagged && left > 0,
            };
            if remains {
                counter.add_fields(field, 1);
            }
        }
    }
}

/// Skips any field, except for the structs or the strings that it holds, which are returned.
#[inline(never)]
pub(super) fn skip_to_contents(id: FieldId, field: &Field, source: &mut StepReader<'_>) -> Option<Contents> {
    let is_nullable = field.is_nullable_in(source.version());
    if field.element_width() > 0 {
        let count = source.reader().long_length(is_nullable)?;
        source.skip(count, field.element_width());
        return None;
    }
    let count = match field.struct_id() {
        _ if field.is_array() => source.count(is_nullable)?,
        Some(_) => field.struct_follows(is_nullable, source.reader()).into(),
        None => {
            skip_value(field.field_type(), is_nullable, source);
            return None;
        }
    };
    match field.struct_id() {
        _ if count == 0 => None,
        Some(struct_id) => Some(Contents::Structs { struct_id, count }),
        None => Some(Contents::Strings { field: id, count }),
    }
}

/// Skips a value that is not a struct.
pub(super) fn skip_value(field_type: FieldType, is_nullable: bool, source: &mut StepReader<'_>) {
    let r = source.reader();
    let len = match field_type {
        FieldType::String => r.short_length(is_nullable),
        FieldType::ClassicString => r.classic(|r| r.short_length(is_nullable)),
        FieldType::Bytes | FieldType::Records => r.long_length(is_nullable),
        _ => return r.skip_fixed(field_type.width()),
    };
    source.skip(len.unwrap_or(0), 1);
}

//! The fields of a struct in one version, reduced to what its length depends on.

use super::limits::MAX_STEPS;
use super::step_reader::StepReader;
use super::{Field, FieldType};
use crate::wire::{Reader, SMALL};
use heapless::Vec;

/// The steps from the start of a struct to its tag section.
#[derive(Clone)]
pub(super) struct Layout {
    steps: Vec<LayoutStep, MAX_STEPS>,
    /// The size of the fixed-size fields after the last step.
    rest: u8,
    /// Whether lengths are compact, and all steps are [`StepKind::Elements`].
    is_flat: bool,
}

/// Fields of fixed size, and then one field that needs attention.
#[derive(Clone, Copy)]
pub(super) struct LayoutStep {
    /// The size of the fixed-size fields.
    pub before: u8,
    /// The index of the other field.
    pub field: u8,
    pub kind: StepKind,
    /// The size of one of the [`StepKind::Elements`]. It is outside the enum so that flat structs are skipped without a branch.
    pub element_width: u8,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StepKind {
    /// A count, and elements of one size: an array of numbers, bytes, or a compact string.
    Elements,
    /// An array of structs.
    Structs { struct_id: u8 },
    /// Any other field whose size varies. Microcontrollers also use this for the two kinds above, which are only faster.
    Variable,
    /// A field that the caller reads.
    Selected,
    /// The start of the tag section, where the caller wants to stop.
    TagSection,
}

impl Layout {
    pub(super) fn new(is_flexible: bool) -> Self {
        Layout { steps: Vec::new(), rest: 0, is_flat: is_flexible }
    }

    /// Adds the fields of a struct. The layout is filled in place, because moving it would link `memcpy` on microcontrollers.
    pub(super) fn add_fields(&mut self, fields: &[Field], r: &Reader<'_>, is_selected: impl Fn(&Field) -> bool) {
        for (field, index) in fields.iter().zip(0u8..) {
            if field.tag().is_some() || !field.is_in(r.version) {
                continue;
            }
            let kind = match (field.field_type(), field.is_array()) {
                _ if is_selected(field) => StepKind::Selected,
                _ if field.fixed_width() > 0 => {
                    self.rest = self.rest.wrapping_add(field.fixed_width());
                    continue;
                }
                _ if SMALL => StepKind::Variable,
                _ if field.element_width() > 0 => StepKind::Elements,
                (FieldType::Bytes | FieldType::Records, false) => StepKind::Elements,
                (FieldType::String, false) if r.flexible => StepKind::Elements,
                (FieldType::Struct, true) => StepKind::Structs { struct_id: field.struct_id().unwrap_or_default() },
                _ => StepKind::Variable,
            };
            self.push(index, kind, field.element_width().max(1));
        }
    }

    pub(super) fn stop_at_tag_section(&mut self) {
        /// An index that tells `count_remaining` that no untagged field follows.
        const AFTER_ALL_FIELDS: u8 = u8::MAX;
        self.push(AFTER_ALL_FIELDS, StepKind::TagSection, 0);
    }

    fn push(&mut self, field: u8, kind: StepKind, element_width: u8) {
        let pushed = self.steps.push(LayoutStep { before: self.rest, field, kind, element_width });
        debug_assert!(pushed.is_ok(), "a struct has more than `MAX_STEPS` steps");
        self.rest = 0;
        self.is_flat &= kind == StepKind::Elements;
    }

    pub(super) fn steps(&self) -> &[LayoutStep] {
        &self.steps
    }

    pub(super) fn rest(&self) -> usize {
        self.rest.into()
    }

    /// Skips flat structs whose arrays are short, as most are. Returns how many of the `count` structs are left.
    #[inline]
    pub(super) fn skip_short(&self, count: u32, source: &mut StepReader<'_>) -> u32 {
        if SMALL || count == 0 || !self.is_flat {
            return count;
        }
        let arrays = self.steps.iter().map(|step| (step.before.into(), step.element_width.into()));
        let left = source.reader().skip_short_structs(count, arrays, self.rest());
        source.commit();
        left
    }
}

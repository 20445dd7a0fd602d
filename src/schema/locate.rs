//! Finds the field at an offset, and prints its path.

use super::walk::{Level, Walk};
use super::{MAX_DEPTH, Names, Schema};
use crate::FieldId;
use crate::show::padded;
use core::fmt::{self, Write as _};

/// The path from a message to one of its fields, without names. `path.with(names)` prints `responses[0].partitions[2].records`.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Path {
    // One for each struct that the path leads through, and one for the field.
    segments: [Segment; MAX_DEPTH],
    len: usize,
}

/// A part of a path: a field, and the index of an element if the path leads into an array.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Segment {
    /// The field.
    pub field: FieldId,
    /// The index of the element.
    pub index: Option<u32>,
}

impl Path {
    /// The parts of the path, outermost first. The path to the message itself has none.
    #[must_use]
    pub fn segments(&self) -> &[Segment] {
        self.segments.get(..self.len).unwrap_or(&[])
    }

    pub(super) fn push(&mut self, field: FieldId, index: Option<u32>) {
        if let Some(free) = self.segments.get_mut(self.len) {
            *free = Segment { field, index };
            self.len = self.len.wrapping_add(1);
        }
    }

    /// The path as text, with the names of its message. Empty for the message itself.
    #[must_use]
    pub fn with(self, names: &'static Names) -> impl fmt::Display {
        Named { path: self, names }
    }
}

show!(Path, |path| { segments: path.segments() });

struct Named {
    path: Path,
    names: &'static Names,
}

impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            for (i, segment) in self.path.segments().iter().enumerate() {
                if i > 0 {
                    f.write_str(".")?;
                }
                // Lower-case first letter, as in Kafka's JSON.
                let mut name = self.names.field(segment.field).map_or("?", |(_, name)| name).chars();
                if let Some(first) = name.next() {
                    f.write_char(first.to_ascii_lowercase())?;
                }
                f.write_str(name.as_str())?;
                if let Some(index) = segment.index {
                    write!(f, "[{index}]")?;
                }
            }
            Ok(())
        })
    }
}

impl Walk<'_> {
    /// The path to the last event, or to what could not be read.
    #[must_use]
    pub fn path(&self) -> Path {
        let mut path = Path::default();
        for (i, level) in self.levels.iter().enumerate() {
            let innermost = i.checked_add(1) == Some(self.levels.len());
            match *level {
                Level::Struct { field: Some(field), .. } => path.push(field, None),
                // The walk is inside of the element before the next one.
                Level::Array { field, index, .. } if !innermost => path.push(field, index.checked_sub(1)),
                _ => {}
            }
        }
        if let Some((field, index)) = self.at {
            // A struct that has just begun is in the path already.
            let begins = matches!(self.levels.last(), Some(Level::Struct { next: 0, field: holder, .. })
                if holder.is_none_or(|holder| holder == field));
            if !begins {
                path.push(field, index);
            }
        }
        path
    }
}

/// Finds the field that the byte at `offset` belongs to. If the message cannot be read up to there, the path leads to the field
/// that is invalid.
///
/// A [`DecodeError`](crate::DecodeError) has only an offset; this finds its field:
///
/// ```
/// use kafka_view::{Decode, messages::offset_fetch::OffsetFetchResponseView, schema::locate};
///
/// let bytes = [0, 0, 0, 0, 2, 4, b'g']; // a group ID of three bytes, of which one is there
/// let error = OffsetFetchResponseView::decode(&bytes, 9).unwrap_err();
/// let path = locate(OffsetFetchResponseView::SCHEMA, &bytes, 9, error.offset);
/// assert_eq!(path.with(OffsetFetchResponseView::NAMES).to_string(), "groups[0].groupId");
/// ```
#[must_use]
pub fn locate(schema: &'static Schema, bytes: &[u8], version: i16, offset: u32) -> Path {
    let Ok(mut walk) = Walk::new(schema, bytes, version) else { return Path::default() };
    while let Some(step) = walk.next() {
        if !matches!(step, Ok(step) if step.end <= offset) {
            return walk.path();
        }
    }
    Path::default()
}

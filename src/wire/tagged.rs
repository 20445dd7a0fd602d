//! Tagged fields that the schema does not know.

use super::{Reader, TaggedField, debug_bounded};
use core::fmt;

/// The tagged fields of a struct that its schema does not know (KIP-482).
///
/// In a view they come from the struct's tag section. They include fields added in later versions. In a value
/// they may also be a list with ascending tags. Encoding puts them between the known ones. It keeps the order of fields
/// from a view, even a wrong one.
///
/// ```
/// use kafka_view::{Encode, TaggedField, messages::header::ResponseHeader};
///
/// let tags = [TaggedField { tag: 7, bytes: &[1, 2] }];
/// let header = ResponseHeader { correlation_id: 1, unknown_tagged_fields: (&tags).into() };
/// let mut buf = [0; 16];
/// assert_eq!(header.encode(1, &mut buf), Ok(9));
/// assert_eq!(buf[..9], [0, 0, 0, 1, 1, 7, 2, 1, 2]);
/// ```
#[derive(Clone, Copy)]
pub struct TaggedFields<'a>(Source<'a>);

#[derive(Clone, Copy)]
enum Source<'a> {
    /// No fields. Most structs have none, so this is the quickest to test.
    Nothing,
    /// A tag section: a count, then tag, size and value of each field. Tags in the bits of `known` are fields of the struct.
    Section {
        bytes: &'a [u8],
        known: u16,
    },
    List(&'a [TaggedField<'a>]),
}

/// The highest tag of a field in a schema.
const MAX_KNOWN_TAG: u32 = 15;

impl<'a> TaggedFields<'a> {
    /// The default, for constants.
    pub(crate) const NOTHING: Self = TaggedFields(Source::Nothing);

    #[inline]
    pub(crate) fn section(bytes: &'a [u8], known: u16) -> Self {
        // A section of one byte is a count of 0.
        TaggedFields(if bytes.len() <= 1 { Source::Nothing } else { Source::Section { bytes, known } })
    }

    /// Iterates them in wire order.
    #[must_use]
    pub fn iter(&self) -> TaggedFieldsIter<'a> {
        let (bytes, known, list): (_, _, &[_]) = match self.0 {
            Source::Nothing => (&[][..], 0, &[]),
            Source::Section { bytes, known } => (bytes, known, &[]),
            Source::List(list) => (&[][..], 0, list),
        };
        let mut r = Reader::new(bytes, 0, true);
        let left = r.uvarint(); // 0 where there are no bytes
        TaggedFieldsIter { r, left, known, list }
    }

    /// Whether the section is empty. Even if it is not, all of its fields may be known.
    #[inline]
    pub(crate) fn is_plainly_empty(&self) -> bool {
        matches!(self.0, Source::Nothing)
    }

    /// Whether it is a list. Its tags have to ascend.
    pub(crate) fn is_list(&self) -> bool {
        matches!(self.0, Source::List(_))
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.is_plainly_empty() || self.iter().next().is_none()
    }
}

impl Default for TaggedFields<'_> {
    #[inline]
    fn default() -> Self {
        Self::NOTHING
    }
}

impl<'a> From<&'a [TaggedField<'a>]> for TaggedFields<'a> {
    fn from(list: &'a [TaggedField<'a>]) -> Self {
        TaggedFields(Source::List(list))
    }
}

impl<'a, const N: usize> From<&'a [TaggedField<'a>; N]> for TaggedFields<'a> {
    fn from(list: &'a [TaggedField<'a>; N]) -> Self {
        TaggedFields(Source::List(list))
    }
}

impl PartialEq for TaggedFields<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<'a> IntoIterator for TaggedFields<'a> {
    type Item = TaggedField<'a>;
    type IntoIter = TaggedFieldsIter<'a>;

    fn into_iter(self) -> TaggedFieldsIter<'a> {
        self.iter()
    }
}

/// Iterates [`TaggedFields`].
#[derive(Clone, Copy)]
pub struct TaggedFieldsIter<'a> {
    r: Reader<'a>,
    left: u32,
    known: u16,
    list: &'a [TaggedField<'a>],
}

impl<'a> Iterator for TaggedFieldsIter<'a> {
    type Item = TaggedField<'a>;

    fn next(&mut self) -> Option<TaggedField<'a>> {
        if let Some((first, rest)) = self.list.split_first() {
            self.list = rest;
            return Some(*first);
        }
        while self.left > 0 {
            self.left = self.left.wrapping_sub(1);
            let field = self.r.tagged_field();
            if !knows(self.known, field.tag) {
                return Some(field);
            }
        }
        None
    }
}

impl core::iter::FusedIterator for TaggedFieldsIter<'_> {}

/// Shows the fields that are left.
impl fmt::Debug for TaggedFieldsIter<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_bounded(f, &|f| f.debug_set().entries(*self).finish())
    }
}

/// Whether a tag is in the bits of `known`.
pub(crate) fn knows(known: u16, tag: u32) -> bool {
    tag <= MAX_KNOWN_TAG && known >> tag & 1 != 0
}

impl fmt::Debug for TaggedFields<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.iter().fmt(f)
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for TaggedFields<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        match self.iter().next() {
            None => defmt::write!(f, "none"),
            Some(first) => defmt::write!(f, "tag {=u32} and more", first.tag),
        }
    }
}

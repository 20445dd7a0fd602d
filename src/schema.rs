//! The schema of every message as constant tables, and code that handles any message through them.
//!
//! A declaration emits two tables. [`Schema`] has what decoding needs, in eight bytes per field. [`Names`] has the
//! names, docs and defaults, so a program that prints no names does not carry them. Both are constants of every
//! message: [`Decode::SCHEMA`](crate::Decode::SCHEMA) and [`Decode::NAMES`](crate::Decode::NAMES).
//!
//! | to | use |
//! |---|---|
//! | decode a message value by value | [`Walk`] |
//! | find the length of a message | [`skip`] |
//! | find names, IDs and addresses in any message | [`Select`] |
//! | validate a message and find its fields while it arrives | [`ChunkedSelect`] |
//! | find the first error code in a response | [`first_error`] |
//! | write a message from a tree of values | [`Tree`] with [`Message::encode`](crate::messages::Message::encode) |
//! | find the field that a byte belongs to | [`locate`] |
//! | find bytes that decode, but that Kafka never writes | [`Strict`] |
//!
//! Decoding all of a message this way is slower than through the views, which come from the same declaration.

mod chunked_select;
mod encode;
mod entity;
mod field;
mod first_error;
mod layout;
mod limits;
mod locate;
mod names;
mod notes;
mod open_structs;
mod remaining;
mod secret;
mod select;
mod selection;
mod selector;
mod skip;
mod step_reader;
mod strict;
mod tag;
mod value;
mod walk;

pub use chunked_select::ChunkedSelect;
pub use encode::Tree;
pub(crate) use encode::{encode, write_value};
pub(crate) use entity::Entities;
pub use entity::Entity;
pub use field::{Field, FieldType};
pub(crate) use field::{Flags, NONE};
pub use first_error::first_error;
pub(crate) use limits::{MAX_CONTAINERS, MAX_DEPTH};
pub use locate::{Path, Segment, locate};
pub use names::{DefaultValue, FieldInfo, Names, StructInfo};
pub(crate) use notes::api_notes;
pub use notes::{ApiNotes, ErrorLevel, ErrorNote, VersionNote};
pub use remaining::Remaining;
pub use secret::Secret;
pub use select::{Select, Selected};
pub(crate) use selector::{Found, Selector};
pub(crate) use skip::element_len;
pub use skip::skip;
pub(crate) use step_reader::StepReader;
pub use strict::{Finding, FindingKind, Strict};
pub use value::Value;
pub use walk::{Event, Step, Walk};

use crate::ApiKey;
use crate::error::{DecodeError, DecodeErrorKind, EncodeError, FieldId};
use crate::wire::{Reader, Writer};
use core::ops::RangeInclusive;
use field::Wanted;

/// What decoding needs to know about a message: its versions, and the fields of its structs.
///
/// Structs have IDs, which are numbers: 0 is the message itself.
pub struct Schema {
    /// Request, response, header or data.
    pub kind: MessageKind,
    /// The API of a request or response.
    pub api_key: Option<ApiKey>,
    /// First and last version.
    pub(crate) versions: (i16, i16),
    /// The first version with compact lengths and tagged fields.
    pub(crate) flexible_from: i16,
    /// The fields of each struct, by the struct's ID.
    pub(crate) structs: &'static [&'static [Field]],
    /// The same for structs that several messages share. Their IDs start at [`FIRST_SHARED`].
    pub(crate) shared: &'static [&'static [Field]],
}

/// What a message is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum MessageKind {
    /// Sent by a client.
    Request,
    /// Sent by a broker, to answer a request.
    Response,
    /// Comes before the body of a request or response.
    Header,
    /// A message inside a bytes field or a record.
    Data,
}

/// The ID of the first struct that several messages share.
pub(crate) const FIRST_SHARED: u8 = 128;

/// The `flexible_from` of a message without flexible versions.
pub(crate) const NEVER_FLEXIBLE: i16 = i16::MAX;

/// Finds the entry of a struct in the tables of a message's own structs and of its shared ones.
fn by_struct_id<T: Copy>(own: &[T], shared: &[T], struct_id: u8) -> Option<T> {
    match struct_id.checked_sub(FIRST_SHARED) {
        Some(index) => shared.get(usize::from(index)).copied(),
        None => own.get(usize::from(struct_id)).copied(),
    }
}

impl Schema {
    /// The versions of the message.
    #[must_use]
    pub const fn versions(&self) -> RangeInclusive<i16> {
        self.versions.0..=self.versions.1
    }

    /// Whether the message has this version.
    #[must_use]
    pub const fn has_version(&self, version: i16) -> bool {
        self.versions.0 <= version && version <= self.versions.1
    }

    /// Whether this version has compact lengths and tagged fields (KIP-482).
    #[must_use]
    pub const fn is_flexible(&self, version: i16) -> bool {
        version >= self.flexible_from
    }

    /// The first version with compact lengths and tagged fields, if there is one.
    #[must_use]
    pub fn flexible_from(&self) -> Option<i16> {
        (self.flexible_from != NEVER_FLEXIBLE).then_some(self.flexible_from)
    }

    /// Splits a message that starts with an int16 version into the version to read it in, and its body.
    ///
    /// The subscriptions and assignments of classic consumer groups are such messages. As in Kafka, one with a newer version than
    /// the newest known one is read as that, and the bytes after its body are ignored.
    ///
    /// ```
    /// use kafka_view::{Decode, messages::consumer_protocol_assignment::ConsumerProtocolAssignmentView};
    ///
    /// let bytes = b"\0\x63\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x05\xff\xff\xff\xff and a new field";
    /// let (version, body) = ConsumerProtocolAssignmentView::SCHEMA.split_version(bytes)?;
    /// let (assignment, _) = ConsumerProtocolAssignmentView::decode_prefix(body, version)?;
    /// assert_eq!((version, assignment.assigned_partitions.len()), (3, 1));
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    ///
    /// # Errors
    /// [`Incomplete`](DecodeErrorKind::Incomplete) if there are less than two bytes, and
    /// [`UnsupportedVersion`](DecodeErrorKind::UnsupportedVersion) for a version before the first one.
    pub fn split_version<'a>(&self, bytes: &'a [u8]) -> Result<(i16, &'a [u8]), DecodeError> {
        let Some((version, body)) = bytes.split_first_chunk() else {
            return Err(DecodeError::cut(bytes.len(), size_of::<i16>()));
        };
        let version = i16::from_be_bytes(*version).min(self.versions.1);
        if self.has_version(version) {
            Ok((version, body))
        } else {
            Err(DecodeError::new(DecodeErrorKind::UnsupportedVersion, 0))
        }
    }

    /// Starts to read a body in this version. The caller also checks the end.
    #[inline]
    pub(crate) fn reader<'a>(&self, bytes: &'a [u8], version: i16) -> Result<Reader<'a>, DecodeError> {
        if self.has_version(version) {
            Ok(Reader::new(bytes, version, self.is_flexible(version)))
        } else {
            Err(DecodeError::new(DecodeErrorKind::UnsupportedVersion, 0))
        }
    }

    /// Starts to write a body in this version.
    #[inline]
    pub(crate) fn writer<'b>(&self, buf: &'b mut [u8], version: i16) -> Result<Writer<'b>, EncodeError> {
        if self.has_version(version) {
            Ok(Writer::new(buf, version, self.is_flexible(version)))
        } else {
            Err(EncodeError::unsupported_version())
        }
    }

    /// The IDs of all structs.
    pub fn struct_ids(&self) -> impl Iterator<Item = u8> + use<> {
        let own = (0..FIRST_SHARED).take(self.structs.len());
        own.chain((FIRST_SHARED..=u8::MAX).take(self.shared.len()))
    }

    /// The fields of a struct, tagged fields last. Empty if there is no struct with this ID.
    #[must_use]
    pub fn fields(&self, struct_id: u8) -> &'static [Field] {
        by_struct_id(self.structs, self.shared, struct_id).unwrap_or(&[])
    }

    /// The fields of a struct, each with its ID.
    pub(crate) fn fields_with_ids(
        &self,
        struct_id: u8,
    ) -> impl Iterator<Item = (FieldId, &'static Field)> + Clone + use<> {
        (0..).map(move |field| FieldId { struct_id, field }).zip(self.fields(struct_id))
    }

    /// The tagged field of a struct with this tag, if the version has one.
    fn tagged_field(&self, struct_id: u8, tag: u32, version: i16) -> Option<(FieldId, &'static Field)> {
        self.fields_with_ids(struct_id).find(|(_, field)| field.tag() == Some(tag) && field.is_in(version))
    }

    /// A field.
    #[must_use]
    pub fn field(&self, id: FieldId) -> Option<&'static Field> {
        self.fields(id.struct_id).get(usize::from(id.field))
    }

    /// Whether any struct has a field of this type.
    pub(crate) const fn has_field_of(&self, field_type: FieldType) -> bool {
        self.has_field(Wanted::Type(field_type))
    }

    /// Whether any version has the host of a broker or controller.
    pub(crate) const fn has_host(&self) -> bool {
        self.has_field(Wanted::Entity(Entity::Host))
    }

    /// Whether the message's first field is a group ID.
    pub(crate) const fn starts_with_group_id(&self) -> bool {
        matches!(self.structs, [[first, ..], ..] if first.is(Wanted::Entity(Entity::GroupId)))
    }

    const fn has_field(&self, wanted: Wanted) -> bool {
        const fn any_of(wanted: Wanted, mut structs: &[&[Field]]) -> bool {
            while let &[mut fields, ref other_structs @ ..] = structs {
                while let [field, other_fields @ ..] = fields {
                    if field.is(wanted) {
                        return true;
                    }
                    fields = other_fields;
                }
                structs = other_structs;
            }
            false
        }
        any_of(wanted, self.structs) || any_of(wanted, self.shared)
    }
}

// Only the number of structs: a whole table is too long for a log line.
show!(Schema, |schema| { structs: schema.struct_ids().count() });

#[cfg(test)]
mod tests {
    use crate::error::{DecodeError, DecodeErrorKind};
    use crate::message::{Decode, Encode};
    use crate::messages::consumer_protocol_assignment::{ConsumerProtocolAssignment, ConsumerProtocolAssignmentView};
    use crate::messages::consumer_protocol_subscription::{
        ConsumerProtocolSubscription, ConsumerProtocolSubscriptionView,
    };

    /// Writes `value` after a version that may be unknown, as a member does that has one more field then.
    fn check_versions<'a, V: Decode<'a>>(value: &V::Value, buf: &'a mut [[u8; 64]; 6]) {
        for (buf, version) in buf.iter_mut().zip([0, 1, 2, 3, 4, i16::MAX]) {
            let known = version.min(3);
            buf[..2].copy_from_slice(&version.to_be_bytes());
            let end = 2 + value.encode(known, &mut buf[2..]).unwrap();
            let (found, body) = V::SCHEMA.split_version(buf).unwrap();
            let (view, rest) = V::decode_prefix(body, found).unwrap();
            assert_eq!((found, V::Value::from(view), rest.len()), (known, *value, 64 - end));
        }
        let unsupported = DecodeError::new(DecodeErrorKind::UnsupportedVersion, 0);
        assert_eq!(V::SCHEMA.split_version(b"\xff\xff\0\0\0\0"), Err(unsupported));
        assert_eq!(V::SCHEMA.split_version(b"\0"), Err(DecodeError::incomplete(1, 1)));
    }

    #[test]
    fn newer_members_are_understood() {
        let topics = ["t".into()];
        let subscription =
            ConsumerProtocolSubscription { topics: (&topics).into(), user_data: Some(b"u"), ..Default::default() };
        check_versions::<ConsumerProtocolSubscriptionView<'_>>(&subscription, &mut [[7; 64]; 6]);
        let assignment = ConsumerProtocolAssignment { user_data: Some(b"u"), ..Default::default() };
        check_versions::<ConsumerProtocolAssignmentView<'_>>(&assignment, &mut [[7; 64]; 6]);
    }
}

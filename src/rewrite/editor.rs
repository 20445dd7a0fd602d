//! What a rewriter shows its editor: a selected field, and the end of an array.

use super::address::{Address, FirstHalf};
use super::draft::{Draft, FieldContext};
use crate::error::{EncodeErrorKind as Kind, FieldId};
use crate::schema::{self, Entity, FieldType, Found, Value};
use crate::wire::{Write, Writer};
use core::ops::Range;

/// Changes the selected fields of messages. A closure is enough to change and remove; an editor can add elements, too.
///
/// ```
/// use kafka_view::{Encode, messages::metadata::*, rewrite::{Array, Editor, Field, Rewriter}, schema::Entity};
///
/// /// Adds a topic to every list of topics in a request.
/// struct Adds<'a>(MetadataRequestTopic<'a>);
///
/// impl Editor for Adds<'_> {
///     fn field(&mut self, _: &mut Field<'_, '_>) {}
///     fn end_of_array(&mut self, array: &mut Array<'_, '_>) {
///         array.push(&self.0);
///     }
/// }
///
/// let added = MetadataRequestTopic { name: Some("added".into()), ..Default::default() };
/// let mut rewriter = Rewriter::with_editor(&[Entity::TopicName], Adds(added));
/// let mut out = [0; 64];
/// let len = rewriter.message(MetadataRequest::SCHEMA, 1, &[0, 0, 0, 0], &mut out)?;
/// assert_eq!(len.map(|len| &out[..len]), Some(&b"\0\0\0\x01\0\x05added"[..]));
/// # Ok::<(), kafka_view::rewrite::RewriteError>(())
/// ```
pub trait Editor {
    /// A selected field, or a selected element of an array.
    fn field(&mut self, field: &mut Field<'_, '_>);

    /// The end of an array whose elements are selected or can have selected fields. Not called for null.
    #[allow(unused_variables, reason = "the names are documentation")]
    fn end_of_array(&mut self, array: &mut Array<'_, '_>) {}
}

impl<F: FnMut(&mut Field<'_, '_>)> Editor for F {
    fn field(&mut self, field: &mut Field<'_, '_>) {
        self(field);
    }
}

/// A selected field of a message on its way, or a selected element of an array.
pub struct Field<'f, 'b> {
    pub(super) found: &'f Found<'b>,
    pub(super) entity: Entity,
    pub(super) value: &'f Value<'b>,
    pub(super) field: &'static schema::Field,
    /// Where the value is in the original, and where it comes in the copy.
    pub(super) at: Range<usize>,
    pub(super) place: usize,
    pub(super) context: FieldContext,
    pub(super) draft: &'f mut Draft<'b>,
    pub(super) first_half: &'f Option<FirstHalf<'b>>,
    /// Whether the element around it is to be left out.
    pub(super) is_removed: bool,
}

impl<'f, 'b> Field<'f, 'b> {
    /// What the value identifies.
    #[must_use]
    pub fn entity(&self) -> Entity {
        self.entity
    }

    /// The value.
    #[must_use]
    pub fn value(&self) -> Value<'b> {
        *self.value
    }

    /// For a host or port, the ID of the broker, if it is beside them. It is the original one, also if the broker ID is replaced.
    #[must_use]
    pub fn broker_id(&self) -> Option<i32> {
        self.found.broker_id
    }

    /// The ID of the field. [`Names::field`](crate::Names::field) returns its name.
    #[must_use]
    pub fn id(&self) -> FieldId {
        self.found.field
    }

    /// Replaces the value. Only the last replacement counts.
    ///
    /// A value that does not fit the field is an error of the whole message: [`WrongType`](Kind::WrongType),
    /// [`NullNotInVersion`](Kind::NullNotInVersion), [`TooLong`](Kind::TooLong).
    pub fn replace<'v>(&mut self, value: impl Into<Value<'v>>) {
        let value = value.into();
        let field_type = self.field.field_type();
        let is_nullable = self.found.index.is_none() && self.field.is_nullable_in(self.context.version);
        self.write(&mut |w| match value {
            Value::Null if !is_nullable => w.fail(Kind::NullNotInVersion),
            value => schema::write_value(w, field_type, Some(value)),
        });
    }

    /// Replaces a string or bytes by several pieces in a row, so that a prefix needs no buffer.
    ///
    /// The errors are those of [`replace`](Self::replace).
    pub fn replace_pieces(&mut self, pieces: &[&[u8]]) {
        let len = pieces.iter().fold(0, |len: usize, piece| len.saturating_add(piece.len()));
        let field_type = self.field.field_type();
        self.write(&mut |w| {
            match field_type {
                FieldType::String => w.short_length(Some(len)),
                FieldType::ClassicString => w.classic(|w| w.short_length(Some(len))),
                FieldType::Bytes | FieldType::Records => w.long_length(Some(len)),
                _ => return w.fail(Kind::WrongType),
            }
            pieces.iter().for_each(|piece| w.raw(piece));
        });
    }

    /// Returns the address that this field completes. Select [`Entity::ADDRESSES`] to get each address once, at its second field.
    ///
    /// An empty host is not an address: brokers send it when there is no node, such as in a failed FindCoordinator response.
    ///
    /// ```
    /// use kafka_view::{ApiKey, rewrite::Rewriter, schema::Entity};
    ///
    /// let mut rewriter = Rewriter::new(Entity::ADDRESSES, |field| {
    ///     if let Some(address) = field.address() {
    ///         field.replace_address("proxy", address.port.saturating_add(1));
    ///     }
    /// });
    /// let (frame, mut out) = (b"\0\0\0\x07\0\0\0\0\0\x01\0\x06broker\0\0\x23\x84", [0; 64]);
    /// let len = rewriter.response(ApiKey::FIND_COORDINATOR, 0, frame, &mut out)?.unwrap();
    /// assert!(out[..len].ends_with(b"\0\x05proxy\0\0\x23\x85"));
    /// # Ok::<(), kafka_view::rewrite::RewriteError>(())
    /// ```
    #[must_use]
    pub fn address(&self) -> Option<Address<'b>> {
        Address::new(self.broker_id(), [self.first_half()?.value, self.value()])
    }

    /// Replaces both fields of the [`address`](Self::address).
    ///
    /// The errors are those of [`replace`](Self::replace). Any field but the second of an address has the
    /// [`WrongType`](Kind::WrongType).
    pub fn replace_address(&mut self, host: &str, port: u16) {
        let Some(half) = self.first_half() else { return self.write(&mut |w| w.fail(Kind::WrongType)) };
        let (host, port) = (Value::from(host), Value::Int(port.into()));
        let (first, second) = if self.entity == Entity::Port { (host, port) } else { (port, host) };
        let context = FieldContext { field: half.field, ..self.context };
        self.draft.remove(half.place, half.at.start, half.at.end);
        self.draft.write(context, &mut |w| schema::write_value(w, half.field_type, Some(first)));
        self.place = self.draft.place_of(self.at.start);
        self.replace(second);
    }

    fn first_half(&self) -> Option<&'f FirstHalf<'b>> {
        self.first_half.as_ref().filter(|half| self.entity.is_address() && half.precedes(self.id(), self.at.start))
    }

    fn write(&mut self, write: &mut dyn FnMut(&mut Writer<'_>)) {
        self.draft.remove(self.place, self.at.start, self.at.end);
        self.draft.write(self.context, write);
    }

    /// Leaves out the array element that the field belongs to, with everything in it. Of nested arrays, it is the innermost one.
    ///
    /// Outside of arrays, this is an error of the whole message: [`WrongType`](Kind::WrongType). In a
    /// [`PaddedRewrite`](super::PaddedRewrite), the error is [`NotRemovable`](Kind::NotRemovable).
    pub fn remove_element(&mut self) {
        self.is_removed = true;
    }
}

/// The end of an array in a message on its way.
pub struct Array<'f, 'b> {
    pub(super) field: &'static schema::Field,
    /// Where the array ends in the original.
    pub(super) end: usize,
    pub(super) context: FieldContext,
    pub(super) draft: &'f mut Draft<'b>,
    /// The number of elements in the copy.
    pub(super) len: usize,
    /// Checks whether bytes are an element of the array.
    pub(super) is_element: &'f dyn Fn(&[u8]) -> bool,
}

impl Array<'_, '_> {
    /// The ID of the field. [`Names::field`](crate::Names::field) returns its name.
    #[must_use]
    pub fn id(&self) -> FieldId {
        self.context.field
    }

    /// What the elements identify, unless they are structs.
    #[must_use]
    pub fn entity(&self) -> Option<Entity> {
        self.field.entity()
    }

    /// The number of elements, without those that were left out, and with those that were added.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether it has no elements.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Adds an element: a value of the element's struct, such as `MetadataRequestTopic`, or a plain value.
    ///
    /// Bytes that are no such element are an error of the whole message: [`WrongType`](Kind::WrongType). So is a value that this
    /// version of the message cannot hold.
    pub fn push(&mut self, element: &impl Write) {
        let place = self.draft.place_of(self.end);
        self.draft.remove(place, self.end, self.end);
        self.draft.write(self.context, &mut |w| element.write(w));
        if !self.draft.written_from(place).is_none_or(self.is_element) {
            self.draft.fail(Kind::WrongType, self.context.field);
        }
        self.len = self.len.saturating_add(1);
    }
}

show!(Field<'_, '_>, |field| { id: field.found.field, entity: field.entity });
show!(Array<'_, '_>, |array| { field: array.context.field, len });

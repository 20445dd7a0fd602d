//! Encodes a tree of values as any message, guided by its schema.

use super::field::WhenAbsent;
use super::{DefaultValue, Entity, Field, FieldInfo, FieldType, Names, Schema, Value};
use crate::error::{EncodeError, EncodeErrorKind as Kind, FieldId, clamp};
use crate::wire::{Str, TaggedFields, Uuid, Write, Writer};
use heapless::Vec;

/// A tree of values that [`Message::encode`](crate::messages::Message::encode) can write as any message: JSON, a
/// configuration, a test's own model.
///
/// The encoder checks whether a value fits its field.
pub trait Tree<'t>: Copy {
    /// The value here, or `None` for an array or a struct.
    fn value(self) -> Option<Value<'t>>;
    /// The number of elements, if this is an array.
    fn elements(self) -> Option<usize>;
    /// An element of the array.
    fn item(self, index: usize) -> Option<Self>;
    /// A field of the struct. `None` means that it has its default.
    fn field(self, info: &'static FieldInfo) -> Option<Self>;
    /// The tagged fields of the struct that the schema does not have. None by default.
    fn unknown_tagged_fields(self) -> TaggedFields<'t> {
        TaggedFields::default()
    }
}

/// A message whose fields all have their defaults.
impl<'t> Tree<'t> for () {
    fn value(self) -> Option<Value<'t>> {
        None
    }
    fn elements(self) -> Option<usize> {
        None
    }
    fn item(self, _: usize) -> Option<Self> {
        None
    }
    fn field(self, _: &'static FieldInfo) -> Option<Self> {
        None
    }
}

/// Writes a tree of values as a message. The schema and the names have to be those of one message.
pub(crate) fn encode<'t>(
    schema: &'static Schema,
    names: &'static Names,
    version: i16,
    tree: impl Tree<'t>,
    buf: &mut [u8],
) -> Result<usize, EncodeError> {
    let mut w = schema.writer(buf, version)?;
    Encoder { schema, names }.write_struct(&mut w, 0, Some(tree));
    w.finish()
}

/// It calls itself for structs inside structs. Their depth is that of the schema, whatever the tree is.
#[derive(Clone, Copy)]
struct Encoder {
    schema: &'static Schema,
    names: &'static Names,
}

impl Encoder {
    /// The fields of a struct with their IDs and defaults.
    fn fields(self, struct_id: u8) -> impl Iterator<Item = (FieldId, &'static Field, &'static FieldInfo)> + Clone {
        let infos = self.names.struct_info(struct_id).map_or(&[][..], |info| info.fields);
        self.schema.fields_with_ids(struct_id).zip(infos).map(|((id, field), info)| (id, field, info))
    }

    fn write_struct<'t, T: Tree<'t>>(self, w: &mut Writer<'_>, struct_id: u8, tree: Option<T>) {
        if tree.is_some_and(|tree| tree.elements().is_some() || tree.value().is_some()) {
            return w.fail(Kind::WrongType);
        }
        let version = w.version;
        let value = |info| tree.and_then(|tree| tree.field(info));
        for (id, field, info) in self.fields(struct_id) {
            w.at(id.struct_id, id.field);
            if !field.is_in(version) {
                w.absent(tree.is_none_or(|tree| self.can_leave_out(version, struct_id, field, info, tree)));
            } else if field.tag().is_none() {
                self.write_field(w, field, info, value(info));
            }
        }
        let unknown = tree.map_or_else(TaggedFields::default, Tree::unknown_tagged_fields);
        if !w.flexible {
            return w.no_tag_section(&unknown);
        }
        // All tags of the struct, those of this version as bits, and the fields to write. Tags are below 16.
        let mut tags = Vec::<u32, 16>::new();
        let mut known = 0;
        for field in self.schema.fields(struct_id) {
            let Some(tag) = field.tag() else { continue };
            let _ = tags.push(tag);
            if field.is_in(version) {
                known |= 1u16.checked_shl(tag).unwrap_or(0);
            }
        }
        let present = self.fields(struct_id).filter(|(_, field, info)| {
            field.tag().is_some() && field.is_in(version) && !self.is_default(field, info, value(info))
        });
        let mut unknown = w.tag_section(known, &tags, clamp(present.clone().count()), &unknown);
        for (id, field, info) in present {
            let tag = field.tag().unwrap_or(0);
            unknown.write_below(tag, w);
            w.at(id.struct_id, id.field);
            w.tag(tag, |w| self.write_field(w, field, info, value(info)));
        }
        unknown.write_rest(w);
    }

    fn write_field<'t, T: Tree<'t>>(self, w: &mut Writer<'_>, field: &Field, info: &FieldInfo, tree: Option<T>) {
        let is_nullable = field.is_nullable_in(w.version);
        let is_null = tree.map_or(info.default == DefaultValue::Null, |tree| tree.value() == Some(Value::Null));
        if is_null && !is_nullable {
            return w.fail(Kind::NullNotInVersion);
        }
        if field.is_array() {
            if is_null {
                return w.long_length(None);
            }
            match tree.map_or(Some(0), Tree::elements) {
                Some(len) => self.write_array(w, field, len, tree),
                None => w.fail(Kind::WrongType),
            }
        } else if let Some(struct_id) = field.struct_id() {
            if field.tag().is_some() && field.nullable_versions().is_some() {
                w.uvarint((!is_null).into());
            } else if is_nullable {
                (if is_null { -1i8 } else { 1i8 }).write(w);
            }
            if !is_null {
                self.write_struct(w, struct_id, tree);
            }
        } else {
            let value = tree.map_or(Some(info.default.value(field.field_type())), Tree::value);
            write_value(w, field.field_type(), value);
        }
    }

    fn write_array<'t, T: Tree<'t>>(self, w: &mut Writer<'_>, field: &Field, len: usize, tree: Option<T>) {
        w.long_length(Some(len));
        for index in 0..len {
            if w.failed() {
                break; // a tree may claim any length
            }
            let item = tree.and_then(|tree| tree.item(index));
            match field.struct_id() {
                Some(struct_id) if item.is_some_and(|item| item.value().is_none()) => {
                    self.write_struct(w, struct_id, item);
                }
                Some(_) => w.fail(Kind::WrongType),
                None => write_value(w, field.field_type(), item.and_then(Tree::value)),
            }
        }
    }

    /// Whether a version may leave out a field that it lacks. `of` is the struct with the field.
    fn can_leave_out<'t, T: Tree<'t>>(
        self,
        version: i16,
        struct_id: u8,
        field: &Field,
        info: &'static FieldInfo,
        of: T,
    ) -> bool {
        match info.when_absent {
            WhenAbsent::Refuse | WhenAbsent::RefuseAsEssential => self.is_default(field, info, of.field(info)),
            WhenAbsent::Drop => true,
            WhenAbsent::DropIfReplacedBy(other) => {
                let other = self.names.field_info(FieldId { struct_id, field: other });
                !identifies_topic(of.field(info)) || identifies_topic(other.and_then(|other| of.field(other)))
            }
            WhenAbsent::DropIfNamedIn(array) => {
                let mut kept = self.topic_names(FieldId { struct_id, field: array }, of);
                items(of.field(info)).all(|name| kept.any(|kept| name.value() == Some(kept)))
            }
            WhenAbsent::DropIfFailureRemains => {
                !self.outcomes_in_field(version, field, of.field(info)).has_failure
                    || self.outcomes_in_struct(version, struct_id, of) == Outcomes::FAILURE
            }
        }
    }

    /// The topic names in the entries of an array. `of` is the struct with the array.
    fn topic_names<'t, T: Tree<'t>>(self, array: FieldId, of: T) -> impl Iterator<Item = Value<'t>> {
        let is_name = |(_, field, _): &(_, &Field, _)| field.entity() == Some(Entity::TopicName);
        let entry_id = self.schema.field(array).and_then(Field::struct_id);
        let name = entry_id.and_then(|entry_id| self.fields(entry_id).find(is_name)).map(|(_, _, info)| info);
        let entries = self.names.field_info(array).and_then(|info| of.field(info));
        items(entries).filter_map(move |entry| entry.field(name?)?.value())
    }

    /// What a struct reports: by its own error code if the version has one, and otherwise by the entries of its arrays.
    fn outcomes_in_struct<'t, T: Tree<'t>>(self, version: i16, struct_id: u8, tree: T) -> Outcomes {
        let is_code = |field: &Field| field.field_type() == FieldType::ErrorCode && field.is_in(version);
        if let Some((_, field, info)) = self.fields(struct_id).find(|(_, field, _)| is_code(field)) {
            return self.outcomes_in_field(version, field, tree.field(info));
        }
        let arrays = self.fields(struct_id).filter(|(_, field, _)| field.is_array());
        arrays
            .map(|(_, field, info)| self.outcomes_in_field(version, field, tree.field(info)))
            .fold(Outcomes::NONE, Outcomes::and)
    }

    /// What an error code reports, or the entries of an array.
    fn outcomes_in_field<'t, T: Tree<'t>>(self, version: i16, field: &Field, tree: Option<T>) -> Outcomes {
        if field.field_type() == FieldType::ErrorCode {
            let is_ok = tree.is_none_or(|tree| tree.value() == Some(Value::Int(0)));
            return if is_ok { Outcomes::SUCCESS } else { Outcomes::FAILURE };
        }
        let Some(struct_id) = field.struct_id() else { return Outcomes::NONE };
        items(tree).map(|entry| self.outcomes_in_struct(version, struct_id, entry)).fold(Outcomes::NONE, Outcomes::and)
    }

    fn is_default<'t, T: Tree<'t>>(self, field: &Field, info: &FieldInfo, tree: Option<T>) -> bool {
        let Some(tree) = tree else { return true };
        match (tree.value(), tree.elements()) {
            (None, Some(len)) => len == 0 && info.default == DefaultValue::Zero,
            (None, None) => {
                info.default == DefaultValue::Zero
                    && field.struct_id().is_some_and(|struct_id| {
                        let mut fields = self.fields(struct_id);
                        tree.unknown_tagged_fields().is_empty()
                            && fields.all(|(_, field, info)| self.is_default(field, info, tree.field(info)))
                    })
            }
            (Some(Value::Null), _) => info.default == DefaultValue::Null,
            (Some(_), _) if field.is_array() || field.struct_id().is_some() => false,
            (Some(value), _) => value == info.default.value(field.field_type()),
        }
    }
}

/// What some error codes report.
#[derive(Clone, Copy, PartialEq)]
struct Outcomes {
    has_success: bool,
    has_failure: bool,
}

impl Outcomes {
    const NONE: Self = Outcomes { has_success: false, has_failure: false };
    const SUCCESS: Self = Outcomes { has_success: true, has_failure: false };
    const FAILURE: Self = Outcomes { has_success: false, has_failure: true };

    fn and(self, other: Self) -> Self {
        Outcomes {
            has_success: self.has_success || other.has_success,
            has_failure: self.has_failure || other.has_failure,
        }
    }
}

/// The elements of an array.
fn items<'t, T: Tree<'t>>(array: Option<T>) -> impl Iterator<Item = T> {
    (0..array.and_then(Tree::elements).unwrap_or(0)).map_while(move |index| array?.item(index))
}

/// Whether a name or an ID identifies a topic.
fn identifies_topic<'t>(tree: Option<impl Tree<'t>>) -> bool {
    match tree.and_then(Tree::value) {
        Some(Value::String(name)) => !name.is_empty(),
        Some(Value::Uuid(id)) => id != Uuid::ZERO,
        _ => false,
    }
}

/// Writes a value that is no struct. Whether it may be null was checked before.
pub(crate) fn write_value(w: &mut Writer<'_>, field_type: FieldType, value: Option<Value<'_>>) {
    fn int<N: Write + TryFrom<i64>>(w: &mut Writer<'_>, value: i64) {
        match N::try_from(value) {
            Ok(value) => value.write(w),
            Err(_) => w.fail(Kind::WrongType),
        }
    }
    match (field_type, value) {
        (FieldType::Bool, Some(Value::Bool(value))) => value.write(w),
        (FieldType::Int8, Some(Value::Int(value))) => int::<i8>(w, value),
        (FieldType::Int16 | FieldType::ErrorCode | FieldType::ApiKey, Some(Value::Int(value))) => int::<i16>(w, value),
        (FieldType::Uint16, Some(Value::Int(value))) => int::<u16>(w, value),
        (FieldType::Int32, Some(Value::Int(value))) => int::<i32>(w, value),
        (FieldType::Uint32, Some(Value::Int(value))) => int::<u32>(w, value),
        (FieldType::Int64, Some(Value::Int(value))) => value.write(w),
        (FieldType::Float64, Some(Value::Float(value))) => value.write(w),
        (FieldType::Uuid, Some(Value::Uuid(value))) => value.write(w),
        (FieldType::String, Some(Value::String(value))) => value.write(w),
        (FieldType::ClassicString, Some(Value::String(value))) => w.classic(|w| value.write(w)),
        (FieldType::Bytes | FieldType::Records, Some(Value::Bytes(value))) => value.write(w),
        (FieldType::Bytes | FieldType::Records, Some(Value::Records(value))) => value.write(w),
        (FieldType::String, Some(Value::Null)) => Str::write_null(w),
        (FieldType::ClassicString, Some(Value::Null)) => w.classic(Str::write_null),
        (FieldType::Bytes | FieldType::Records, Some(Value::Null)) => w.long_length(None),
        _ => w.fail(Kind::WrongType),
    }
}

//! The type, versions and tag of a field.

use super::entity::Entity;
use super::secret::Secret;
use crate::error::DecodeErrorKind;
use crate::wire::{FlatLayout, Reader};

macro_rules! field_types {
    ($( $(#[doc = $about:literal])* $field_type:ident $($declared:ident)?: $kafka_name:literal, $width:literal; )*) => {
        /// The type of a field, or of the elements of an array.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[cfg_attr(feature = "defmt", derive(defmt::Format))]
        #[repr(u8)]
        #[non_exhaustive]
        #[allow(missing_docs, reason = "the names are Kafka's")]
        pub enum FieldType {
            $( $(#[doc = $about])* $field_type, )*
        }

        /// The names of the types in a declaration.
        #[allow(non_upper_case_globals, dead_code, reason = "Kafka's spelling; not every type is in use yet")]
        impl FieldType {
            $($( pub(crate) const $declared: Self = FieldType::$field_type; )?)*
        }

        impl FieldType {
            /// The size of a value in bytes, or 0 if values differ in size.
            #[must_use]
            pub const fn width(self) -> usize {
                match self {
                    $( FieldType::$field_type => $width, )*
                }
            }

            /// Kafka's name of the type.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $( FieldType::$field_type => $kafka_name, )*
                }
            }
        }
    };
}

// Each type with its name in a declaration, Kafka's name, and its size.
field_types! {
    Bool bool: "bool", 1;
    Int8 int8: "int8", 1;
    Int16 int16: "int16", 2;
    Uint16 uint16: "uint16", 2;
    Int32 int32: "int32", 4;
    Uint32 uint32: "uint32", 4;
    Int64 int64: "int64", 8;
    Float64 float64: "float64", 8;
    Uuid uuid: "uuid", 16;
    String string: "string", 0;
    /// A string whose length has 16 bits in flexible versions too.
    ClassicString classic_string: "string", 0;
    Bytes bytes: "bytes", 0;
    Records records: "records", 0;
    Struct: "struct", 0;
    /// An int16 that holds an error code.
    ErrorCode error_code: "int16", 2;
    /// An int16 that holds an API key.
    ApiKey api_key: "int16", 2;
}

/// What decoding needs to know about a field, in eight bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Field {
    field_type: FieldType,
    /// The size of a value of the type in bytes, combined with the flags [`ARRAY`] and [`SECRET`].
    width: u8,
    tag: u8,
    /// The ID of the struct, if the type is a struct. Otherwise the number of the [`Entity`], or [`NONE`].
    detail: u8,
    versions: Versions,
    nullable: Versions,
}

/// In [`Field::width`]: the field is an array.
const ARRAY: u8 = 0x80;
/// In [`Field::width`]: the field is a [`Secret`]. No such field is an array.
const SECRET: u8 = 0x40;

/// Stands for no tag, no struct, no entity or no last version.
pub(crate) const NONE: u8 = u8::MAX;

/// What a search at compile time looks for. A `const fn` cannot call a closure.
#[derive(Clone, Copy)]
pub(super) enum Wanted {
    Type(FieldType),
    Entity(Entity),
}

/// First and last version. The last is [`NONE`] if the field is still in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Versions(u8, u8);

impl Versions {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "versions are small and not negative")]
    const fn new((first, last): (i16, i16)) -> Self {
        Versions(first as u8, if last >= NONE as i16 { NONE } else { last as u8 })
    }

    const fn is_empty(self) -> bool {
        self.0 > self.1
    }

    fn contains(self, version: i16) -> bool {
        u8::try_from(version).is_ok_and(|version| self.0 <= version && version <= self.1)
    }

    fn bounds(self) -> (i16, Option<i16>) {
        (i16::from(self.0), (self.1 != NONE).then_some(i16::from(self.1)))
    }
}

/// What a declaration says about a field after its type.
#[derive(Clone, Copy)]
pub(crate) struct Flags {
    /// What the value identifies.
    entity: Option<Entity>,
    /// Kafka's name of the entity, if its schema has the mark.
    pub(super) entity_type: Option<&'static str>,
    pub(super) when_absent: WhenAbsent,
    pub(super) is_map_key: bool,
    pub(super) secret: Option<Secret>,
}

/// What encoding does with a value other than the default, in a version without the field.
#[derive(Clone, Copy)]
pub(super) enum WhenAbsent {
    Refuse,
    /// Refuses it, although Kafka's schema marks the field as ignorable.
    RefuseAsEssential,
    Drop,
    /// Drops it if the struct's field with this index identifies the topic.
    DropIfReplacedBy(u8),
    /// Drops the topic names if the struct's array with this index has them, in the same order.
    DropIfNamedIn(u8),
    /// Drops it, unless it reports an error that the rest of the struct does not report.
    DropIfFailureRemains,
}

/// The flags of a declaration.
impl Flags {
    pub(crate) const NONE: Self =
        Flags { entity: None, entity_type: None, when_absent: WhenAbsent::Refuse, is_map_key: false, secret: None };

    /// What the value identifies, as Kafka's schema says.
    pub(crate) const fn entity(self, entity: Entity) -> Self {
        Flags { entity: Some(entity), entity_type: Some(entity.name()), ..self }
    }
    /// What the value identifies, where Kafka's schema does not say so.
    pub(crate) const fn our_entity(self, entity: Entity) -> Self {
        Flags { entity: Some(entity), ..self }
    }
    pub(crate) const fn ignorable(self) -> Self {
        Flags { when_absent: WhenAbsent::Drop, ..self }
    }
    pub(crate) const fn essential(self) -> Self {
        Flags { when_absent: WhenAbsent::RefuseAsEssential, ..self }
    }
    pub(crate) const fn replaced_by(self, field: u8) -> Self {
        Flags { when_absent: WhenAbsent::DropIfReplacedBy(field), ..self }
    }
    pub(crate) const fn named_in(self, array: u8) -> Self {
        Flags { when_absent: WhenAbsent::DropIfNamedIn(array), ..self }
    }
    pub(crate) const fn repeated_in(self, (): ()) -> Self {
        Flags { when_absent: WhenAbsent::DropIfFailureRemains, ..self }
    }
    pub(crate) const fn summarized_in(self, (): ()) -> Self {
        Flags { when_absent: WhenAbsent::DropIfFailureRemains, ..self }
    }
    pub(crate) const fn secret(self, kind: Secret) -> Self {
        Flags { secret: Some(kind), ..self }
    }
    pub(crate) const fn map_key(self) -> Self {
        Flags { is_map_key: true, ..self }
    }

    // These only matter for the structs that programs fill in.
    pub(crate) const fn has_records(self) -> Self {
        self
    }
    pub(crate) const fn preset(self, (): ()) -> Self {
        self
    }
    pub(crate) const fn strict_preset(self, (): ()) -> Self {
        self
    }
}

impl Field {
    /// A field of a type, or an array of it if `is_array`. `struct_id` is [`NONE`] unless the type is a struct.
    #[expect(clippy::cast_possible_truncation, reason = "a width is 16 at most")]
    pub(crate) const fn new(
        (field_type, is_array, struct_id): (FieldType, bool, u8),
        versions: (i16, i16),
        nullable: (i16, i16),
        tag: Option<u8>,
        flags: Flags,
    ) -> Self {
        Field {
            field_type,
            width: field_type.width() as u8
                | if is_array { ARRAY } else { 0 }
                | if flags.secret.is_some() { SECRET } else { 0 },
            tag: match tag {
                Some(tag) => tag,
                None => NONE,
            },
            detail: match (field_type, flags.entity) {
                (FieldType::ErrorCode, _) => Entity::ErrorCode as u8,
                (FieldType::Records, _) => Entity::Records as u8,
                (_, Some(entity)) => entity as u8,
                (FieldType::String | FieldType::ClassicString, None) => Entity::OtherString as u8,
                (FieldType::Bool, None) => Entity::Bool as u8,
                (_, None) => struct_id,
            },
            versions: Versions::new(versions),
            nullable: Versions::new(nullable),
        }
    }

    /// The type of the field, or of its elements if it is an array.
    #[must_use]
    pub const fn field_type(&self) -> FieldType {
        self.field_type
    }

    /// Whether the field is an array.
    #[must_use]
    pub const fn is_array(&self) -> bool {
        self.width & ARRAY != 0
    }

    /// Whether the value may hold a credential.
    pub(super) const fn is_secret(&self) -> bool {
        self.width & SECRET != 0
    }

    /// The size of the field in bytes, or 0 if it varies.
    pub(super) const fn fixed_width(&self) -> u8 {
        if self.is_array() { 0 } else { self.width & !SECRET }
    }

    /// The size of an array's elements in bytes; 0 if it varies, or if the field is no array.
    pub(super) const fn element_width(&self) -> u8 {
        if self.is_array() { self.width & !ARRAY } else { 0 }
    }

    /// The ID of the struct that the field is, or is an array of. [`Schema::fields`](super::Schema::fields) takes it.
    #[must_use]
    pub fn struct_id(&self) -> Option<u8> {
        matches!(self.field_type, FieldType::Struct).then_some(self.detail)
    }

    /// What the value identifies, or the values of an array.
    #[must_use]
    pub fn entity(&self) -> Option<Entity> {
        self.selectable_as().filter(|entity| !matches!(entity, Entity::OtherString | Entity::Bool))
    }

    pub(super) const fn is(&self, wanted: Wanted) -> bool {
        match wanted {
            Wanted::Type(field_type) => self.field_type as u8 == field_type as u8,
            Wanted::Entity(entity) => !matches!(self.field_type, FieldType::Struct) && self.detail == entity as u8,
        }
    }

    /// The entity that selects the field.
    pub(super) fn selectable_as(&self) -> Option<Entity> {
        if self.struct_id().is_some() { None } else { Entity::from_number(self.detail) }
    }

    /// The tag, if this is a tagged field.
    #[must_use]
    pub const fn tag(&self) -> Option<u32> {
        if self.tag == NONE { None } else { Some(self.tag as u32) }
    }

    /// Whether a version has the field.
    #[must_use]
    pub fn is_in(&self, version: i16) -> bool {
        self.versions.contains(version)
    }

    /// Whether the field may be null in a version.
    #[must_use]
    pub fn is_nullable_in(&self, version: i16) -> bool {
        self.nullable.contains(version)
    }

    /// The first version with the field, and the last one if it was removed.
    #[must_use]
    pub fn versions(&self) -> (i16, Option<i16>) {
        self.versions.bounds()
    }

    /// The first version in which the field may be null, and the last one if that ended. `None` if it never may.
    #[must_use]
    pub fn nullable_versions(&self) -> Option<(i16, Option<i16>)> {
        (!self.nullable.is_empty()).then_some(self.nullable.bounds())
    }

    /// The layout of a struct with these fields in its newest versions, if it is flat there.
    pub(crate) const fn flat_layout(mut fields: &[Field]) -> Option<FlatLayout> {
        let mut layout = FlatLayout::EMPTY;
        // Tagged fields come last.
        while let [field @ Field { tag: NONE, versions: Versions(first, last), .. }, rest @ ..] = fields {
            fields = rest;
            let is_removed = *last != NONE;
            let since = if is_removed { last.saturating_add(1) } else { *first } as i16;
            if since > layout.since {
                layout.since = since;
            }
            match (field.field_type, field.is_array(), field.field_type.width()) {
                _ if is_removed => {}
                (_, false, width @ 1..) => layout.push_fixed(width),
                _ if layout.is_full() => return None,
                (_, true, width @ 1..) => layout.push_array(width),
                (FieldType::String | FieldType::Bytes, false, _) => layout.push_array(1),
                _ => return None,
            }
        }
        Some(layout)
    }

    /// Reads the null marker of a struct, if there is one, and returns whether the struct follows. There is a marker in versions
    /// that allow null. A tagged field that was ever nullable has one in every version, and there it is a varint.
    pub(super) fn struct_follows(&self, is_nullable: bool, r: &mut Reader<'_>) -> bool {
        let is_tagged = self.tag().is_some();
        if self.nullable.is_empty() || !(is_nullable || is_tagged) {
            return true;
        }
        let at = r.position();
        let follows = if is_tagged { r.uvarint() != 0 } else { r.struct_follows() };
        if !follows && !is_nullable {
            r.fail(DecodeErrorKind::UnexpectedNull, at);
        }
        follows
    }
}

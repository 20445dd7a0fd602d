//! The names, docs and defaults of a message, which only text and encoding need.

use super::by_struct_id;
use super::field::{FieldType, Flags, WhenAbsent};
use super::secret::Secret;
use super::value::Value;
use crate::FieldId;
use crate::wire::{Records, Str, Uuid};

/// The names, docs and defaults of a message.
pub struct Names {
    /// Who answers the request: `broker`, `controller`.
    pub listeners: &'static [&'static str],
    /// The structs, in the order of the [`Schema`](super::Schema).
    pub(crate) structs: &'static [&'static StructInfo],
    /// The structs that several messages share.
    pub(crate) shared: &'static [&'static StructInfo],
}

/// The name and docs of a struct.
#[non_exhaustive]
pub struct StructInfo {
    /// Kafka's name.
    pub name: &'static str,
    /// What the struct is for.
    pub about: &'static str,
    /// The fields, in the order of the [`Schema`](super::Schema).
    pub fields: &'static [FieldInfo],
}

/// The name, docs and default of a field, and what else only text and encoding need.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct FieldInfo {
    /// Kafka's name.
    pub name: &'static str,
    /// What the field means.
    pub about: &'static str,
    /// The value of the field in messages that do not have it.
    pub default: DefaultValue,
    /// Whether Kafka's schema lets versions without the field drop its value. Encoding still fails if the message would lose
    /// a topic's only name or ID, its only error, or a value that changes what the broker does.
    pub is_ignorable: bool,
    pub(super) when_absent: WhenAbsent,
    /// Whether the field is the key, or part of the key, of the elements of its array.
    pub is_map_key: bool,
    /// What the value identifies according to Kafka's schema: `topicName`, `groupId`, `brokerId`, `producerId` or
    /// `transactionalId`. [`Field::entity`](super::Field::entity) knows more.
    pub entity_type: Option<&'static str>,
    /// The kind of credential that the field may hold, if any.
    pub secret: Option<Secret>,
}

/// The value of a field in messages that do not have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DefaultValue {
    /// Zero, false or empty. For a struct, all of its fields have their defaults.
    Zero,
    /// Null.
    Null,
    /// A number, or 1 for true.
    Int(i64),
}

impl Names {
    /// Kafka's name of the message.
    #[must_use]
    pub fn message(&self) -> &'static str {
        self.structs.first().map_or("", |message| message.name)
    }

    /// The name and docs of a struct.
    #[must_use]
    pub fn struct_info(&self, struct_id: u8) -> Option<&'static StructInfo> {
        by_struct_id(self.structs, self.shared, struct_id)
    }

    /// The name, docs and default of a field.
    #[must_use]
    pub fn field_info(&self, id: FieldId) -> Option<&'static FieldInfo> {
        self.struct_info(id.struct_id)?.fields.get(usize::from(id.field))
    }

    /// Kafka's names of a field's struct and of the field.
    #[must_use]
    pub fn field(&self, id: FieldId) -> Option<(&'static str, &'static str)> {
        Some((self.struct_info(id.struct_id)?.name, self.field_info(id)?.name))
    }
}

impl FieldInfo {
    pub(crate) const fn new(name: &'static str, about: &'static str, default: DefaultValue, flags: Flags) -> Self {
        let Flags { when_absent, is_map_key, entity_type, secret, .. } = flags;
        let is_ignorable = !matches!(when_absent, WhenAbsent::Refuse);
        FieldInfo {
            name,
            about: about.trim_ascii(),
            default,
            is_ignorable,
            when_absent,
            is_map_key,
            entity_type,
            secret,
        }
    }
}

impl DefaultValue {
    /// The default of a nullable field that declares one. It has to be null, as in all of Kafka's schemas.
    #[expect(clippy::panic, reason = "evaluated at compile time")]
    pub(crate) const fn null(declared: &str) -> Self {
        match declared.as_bytes() {
            b"null" => DefaultValue::Null,
            _ => panic!("the default of a nullable field can only be null"),
        }
    }

    /// The default as a value of the field's type.
    pub(crate) fn value(self, field_type: FieldType) -> Value<'static> {
        let number = match self {
            DefaultValue::Null => return Value::Null,
            DefaultValue::Int(number) => number,
            DefaultValue::Zero => 0,
        };
        match field_type {
            FieldType::Bool => Value::Bool(number != 0),
            FieldType::Float64 => Value::Float(0.0),
            FieldType::Uuid => Value::Uuid(Uuid::ZERO),
            FieldType::String | FieldType::ClassicString => Value::String(Str::default()),
            FieldType::Bytes | FieldType::Struct => Value::Bytes(&[]),
            FieldType::Records => Value::Records(Records::default()),
            _ => Value::Int(number),
        }
    }
}

// Only the name: a whole table is too long for a log line.
show!(Names, |names| { message: Str::from(names.message()) });
show!(StructInfo, |info| { name: Str::from(info.name) });
show!(FieldInfo, |info| { name: Str::from(info.name) });

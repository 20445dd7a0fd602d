//! Shows the fields of any view, one by one.

use crate::schema::{FieldType, Secret};
use crate::show::ByteCount;
use crate::wire::{Array, DebugBytes, DebugFloat, Read, Records, Str, TaggedFields, Uuid};
use crate::{ApiKey, ErrorCode};
use core::fmt;

/// Receives the fields of a view one by one from [`Visit`]. One visitor handles every message.
///
/// Every method but [`secret`](Self::secret) does nothing by default.
#[allow(unused_variables, reason = "the names are documentation")]
pub trait Visitor {
    /// A field comes next, with Kafka's name, and its type or the type of its elements.
    fn field(&mut self, name: &'static str, field_type: FieldType) {}
    /// The field that was just announced may hold a credential, so keep it out of logs. Its value follows in the next call of
    /// [`string`](Self::string), [`bytes`](Self::bytes) or [`null`](Self::null).
    ///
    /// This method has no default, because a visitor that overlooks it would print passwords.
    fn secret(&mut self, kind: Secret);
    /// A struct begins.
    fn begin_struct(&mut self, name: &'static str) {}
    /// The unknown tagged fields of the struct, if it has any.
    fn unknown_tagged_fields(&mut self, fields: TaggedFields<'_>) {}
    /// A struct ends.
    fn end_struct(&mut self) {}
    /// An array begins. In an event, the elements of an array of structs do not follow here: they are events of their own.
    fn begin_array(&mut self, len: usize) {}
    /// An array ends.
    fn end_array(&mut self) {}
    /// Null, of any type.
    fn null(&mut self) {}
    /// A bool.
    fn bool(&mut self, value: bool) {}
    /// A number of any width, an error code, an API key.
    fn int(&mut self, value: i64) {}
    /// A float64.
    fn float(&mut self, value: f64) {}
    /// A UUID.
    fn uuid(&mut self, value: Uuid) {}
    /// A string.
    fn string(&mut self, value: Str<'_>) {}
    /// Bytes.
    fn bytes(&mut self, value: &[u8]) {}
    /// A records field.
    fn records(&mut self, value: Records<'_>) {}
}

/// Shows its fields to a [`Visitor`]. Every view and every event implements it.
pub trait Visit {
    /// Shows the fields of `version` in the order of the declaration. It leaves out tagged fields that hold their
    /// default, which are not on the wire either.
    fn visit(&self, version: i16, visitor: &mut dyn Visitor);
}

/// The fields of a view. A tagged field comes with `false` if it holds its default.
pub type Fields<'f> = [(&'f dyn FieldValue, bool)];

/// A field of a view, for code that handles any view.
pub trait FieldValue: Visit {
    /// Prints the value, but not all of its bytes.
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;
}

macro_rules! field_values {
    ($($t:ty: $value:ident, $visitor:ident => $call:expr $(, $shown:expr)?;)*) => { $(
        impl Visit for $t {
            fn visit(&self, _: i16, $visitor: &mut dyn Visitor) {
                let $value = *self;
                $call
            }
        }
        impl FieldValue for $t {
            fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let $value = self;
                $( let $value = $shown(*$value); )?
                fmt::Debug::fmt(&$value, f)
            }
        }
    )* };
}

field_values! {
    bool: value, v => v.bool(value);
    i8: value, v => v.int(value.into()); i16: value, v => v.int(value.into()); u16: value, v => v.int(value.into());
    i32: value, v => v.int(value.into()); u32: value, v => v.int(value.into()); i64: value, v => v.int(value);
    ErrorCode: value, v => v.int(value.0.into()); ApiKey: value, v => v.int(value.0.into());
    f64: value, v => v.float(value), DebugFloat; Uuid: value, v => v.uuid(value); Str<'_>: value, v => v.string(value);
    &[u8]: value, v => v.bytes(value), DebugBytes; Records<'_>: value, v => v.records(value);
}

/// A secret field. A visitor gets its value, but `Debug` prints only its length.
pub(crate) struct Redacted<T>(pub T);

impl<T: Visit> Visit for Redacted<T> {
    fn visit(&self, version: i16, visitor: &mut dyn Visitor) {
        self.0.visit(version, visitor);
    }
}

impl FieldValue for Redacted<Str<'_>> {
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&ByteCount(self.0.len()), f)
    }
}

impl FieldValue for Redacted<&[u8]> {
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&ByteCount(self.0.len()), f)
    }
}

impl<T: Visit> Visit for Option<T> {
    fn visit(&self, version: i16, visitor: &mut dyn Visitor) {
        match self {
            Some(value) => value.visit(version, visitor),
            None => visitor.null(),
        }
    }
}

impl<T: FieldValue> FieldValue for Option<T> {
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Some(value) => f.debug_tuple("Some").field(&Debug(value)).finish(),
            None => f.write_str("None"),
        }
    }
}

impl<'a, T: Visit + Read<'a>> Visit for Array<'a, T> {
    fn visit(&self, version: i16, visitor: &mut dyn Visitor) {
        visitor.begin_array(self.len());
        for item in self.iter() {
            item.visit(version, visitor);
        }
        visitor.end_array();
    }
}

impl<'a, T: Visit + Read<'a> + fmt::Debug> FieldValue for Array<'a, T> {
    fn debug(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// Prints a field's value by [`FieldValue::debug`].
pub(super) struct Debug<'v>(pub &'v dyn FieldValue);

impl fmt::Debug for Debug<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.debug(f)
    }
}

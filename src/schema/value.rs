//! A value of any type.

use crate::show::ByteCount;
use crate::wire::{DebugBytes, DebugFloat, Records, Str, Uuid};
use core::fmt;

/// A value of any type. Floats are equal if their bits are.
///
/// A value does not know whether its field is [secret](super::Secret), so `Debug` prints only the length of a string or of bytes.
/// To log a value with its content, use [`Step::debug_value`](super::Step::debug_value).
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Value<'a> {
    /// Null, for any nullable type.
    Null,
    /// A bool.
    Bool(bool),
    /// An integer of any width, an error code or an API key.
    Int(i64),
    /// A float64.
    Float(f64),
    /// A UUID.
    Uuid(Uuid),
    /// A string.
    String(Str<'a>),
    /// Bytes.
    Bytes(&'a [u8]),
    /// A records field.
    Records(Records<'a>),
}

macro_rules! values_from {
    ($($t:ty: $value:ident => $made:expr;)+) => { $(
        impl<'a> From<$t> for Value<'a> {
            fn from($value: $t) -> Self {
                $made
            }
        }
    )+ };
}

values_from! {
    bool: value => Value::Bool(value);
    i32: value => Value::Int(value.into());
    i64: value => Value::Int(value);
    Uuid: value => Value::Uuid(value);
    Str<'a>: value => Value::String(value);
    &'a str: value => Value::String(value.into());
    &'a [u8]: value => Value::Bytes(value);
    Records<'a>: value => Value::Records(value);
}

impl PartialEq for Value<'_> {
    fn eq(&self, other: &Self) -> bool {
        match (*self, *other) {
            (Value::Null, Value::Null) => true,
            (Value::Bool(a), Value::Bool(b)) => a == b,
            (Value::Int(a), Value::Int(b)) => a == b,
            (Value::Float(a), Value::Float(b)) => a.to_bits() == b.to_bits(),
            (Value::Uuid(a), Value::Uuid(b)) => a == b,
            (Value::String(a), Value::String(b)) => a == b,
            (Value::Bytes(a), Value::Bytes(b)) => a == b,
            (Value::Records(a), Value::Records(b)) => a == b,
            _ => false,
        }
    }
}

impl fmt::Debug for Value<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Value::Null => f.write_str("Null"),
            Value::Bool(value) => write!(f, "Bool({value})"),
            Value::Int(value) => write!(f, "Int({value})"),
            Value::Float(value) => write!(f, "Float({:?})", DebugFloat(value)),
            Value::Uuid(value) => value.fmt(f),
            Value::String(value) => write!(f, "String({:?})", ByteCount(value.len())),
            Value::Bytes(value) => write!(f, "Bytes({:?})", ByteCount(value.len())),
            Value::Records(value) => value.fmt(f),
        }
    }
}

/// Prints a value with the content of its string or bytes, unless its field is secret.
pub(super) struct DebugValue<'a> {
    pub value: Value<'a>,
    pub is_secret: bool,
}

impl fmt::Debug for DebugValue<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.value {
            Value::String(text) if !self.is_secret => write!(f, "String({text:?})"),
            Value::Bytes(bytes) if !self.is_secret => write!(f, "Bytes({:?})", DebugBytes(bytes)),
            value => value.fmt(f),
        }
    }
}

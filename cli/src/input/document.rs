//! Parses JSON into a compact tree that borrows its strings. Unlike serde_json's own tree, it refuses duplicate keys, and
//! has a limit.

use crate::limits;
use crate::value::quoted;
use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Number;
use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;

/// A value in a JSON text.
#[derive(Debug)]
pub(crate) enum Document<'a> {
    Null,
    Bool(bool),
    Number(Number),
    String(Cow<'a, str>),
    Array(Box<[Document<'a>]>),
    /// The keys and values, in the order of the text.
    Object(Box<[(Cow<'a, str>, Document<'a>)]>),
}

/// The reason why a text cannot be parsed.
#[derive(Debug)]
pub(crate) enum ParseError {
    Invalid(serde_json::Error),
    /// It exceeds [`limits::JSON_VALUES`].
    TooManyValues,
}

impl<'a> Document<'a> {
    pub(crate) fn parse(text: &'a [u8]) -> Result<Self, ParseError> {
        let values = Cell::new(0);
        let mut deserializer = serde_json::Deserializer::from_slice(text);
        match (Builder { values: &values }).deserialize(&mut deserializer) {
            Ok(document) => deserializer.end().map(|()| document).map_err(ParseError::Invalid),
            Err(_) if values.get() > limits::JSON_VALUES.most => Err(ParseError::TooManyValues),
            Err(error) => Err(ParseError::Invalid(error)),
        }
    }

    /// The value of a key, if this is an object.
    pub(crate) fn get(&self, key: &str) -> Option<&Self> {
        let Document::Object(members) = self else { return None };
        members.iter().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    pub(crate) const fn is_null(&self) -> bool {
        matches!(self, Document::Null)
    }

    pub(crate) const fn as_bool(&self) -> Option<bool> {
        if let Document::Bool(value) = self { Some(*value) } else { None }
    }

    pub(crate) const fn as_number(&self) -> Option<&Number> {
        if let Document::Number(number) = self { Some(number) } else { None }
    }

    /// The number, if it is an integer that fits into `T`.
    pub(crate) fn as_integer<T: TryFrom<i128>>(&self) -> Option<T> {
        self.as_number()?.as_i128()?.try_into().ok()
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Document::String(text) = self { Some(text) } else { None }
    }

    pub(crate) fn as_array(&self) -> Option<&[Self]> {
        if let Document::Array(items) = self { Some(items) } else { None }
    }
}

/// Builds one value.
#[derive(Clone, Copy)]
struct Builder<'c> {
    /// The number of values in the whole text so far.
    values: &'c Cell<usize>,
}

impl<'a> DeserializeSeed<'a> for Builder<'_> {
    type Value = Document<'a>;

    fn deserialize<D: Deserializer<'a>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        self.values.set(self.values.get() + 1);
        if self.values.get() > limits::JSON_VALUES.most {
            return Err(de::Error::custom("too many values"));
        }
        deserializer.deserialize_any(self)
    }
}

impl<'a> Visitor<'a> for Builder<'_> {
    type Value = Document<'a>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        Ok(Document::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Self::Value, E> {
        Ok(Document::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Self::Value, E> {
        Ok(Document::Number(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Self::Value, E> {
        Ok(Document::Number(value.into()))
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<Self::Value, E> {
        Number::from_f64(value).map(Document::Number).ok_or_else(|| E::custom("number out of range"))
    }

    fn visit_borrowed_str<E>(self, text: &'a str) -> Result<Self::Value, E> {
        Ok(Document::String(text.into()))
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        Ok(Document::String(text.to_owned().into()))
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut array: A) -> Result<Self::Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = array.next_element_seed(self)? {
            items.push(item);
        }
        Ok(Document::Array(items.into()))
    }

    fn visit_map<A: MapAccess<'a>>(self, mut object: A) -> Result<Self::Value, A::Error> {
        let mut members = Vec::new();
        // A key is a string, but does not count as a value.
        while let Some(Document::String(key)) = object.next_key_seed(Builder { values: &Cell::new(0) })? {
            members.push((key, object.next_value_seed(self)?));
        }
        let mut keys: Vec<&str> = members.iter().map(|(key, _)| key.as_ref()).collect();
        keys.sort_unstable();
        if let Some([key, ..]) = keys.chunk_by(PartialEq::eq).find(|equal| equal.len() > 1) {
            let key = quoted(key.as_bytes());
            return Err(de::Error::custom(format_args!("the key {key} occurs twice in the object that ends")));
        }
        Ok(Document::Object(members.into()))
    }
}

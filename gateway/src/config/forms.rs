//! Reads values in the forms that people type: sizes with units, numbers in quotes, one string for a list.

use super::masked::masked;
use bytesize::ByteSize;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use std::fmt::{self, Display};
use std::marker::PhantomData;
use std::str::FromStr;

/// The items of a list that is written as one string.
pub fn items(text: &str) -> impl Iterator<Item = &str> {
    text.split(|char: char| char == ',' || char == ';' || char.is_whitespace()).filter(|item| !item.is_empty())
}

/// Reads a string or an integer as text.
pub fn text<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    from.deserialize_any(Text { is_list: false })
}

/// Reads a `T` from its text. Here and below, the field `F` is `T` or `Option<T>`.
pub fn parsed<'de, T: FromStr<Err: Display>, F: From<T>, D: Deserializer<'de>>(from: D) -> Result<F, D::Error> {
    text(from)?.parse().map(F::from).map_err(D::Error::custom)
}

/// Reads an array, or its items in one string.
pub fn list<'de, T: FromStr<Err: Display>, F: From<Vec<T>>, D: Deserializer<'de>>(from: D) -> Result<F, D::Error> {
    let text = from.deserialize_any(Text { is_list: true })?;
    items(&text).map(str::parse).collect::<Result<Vec<T>, _>>().map(F::from).map_err(D::Error::custom)
}

/// The same for a `T` that splits the items itself.
pub fn joined<'de, T: FromStr<Err: Display>, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    from.deserialize_any(Text { is_list: true })?.parse().map_err(D::Error::custom)
}

/// Reads an array of texts that may contain commas and spaces, or one such text.
pub fn phrases<'de, T: FromStr<Err: Display>, F: From<Vec<T>>, D: Deserializer<'de>>(from: D) -> Result<F, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a string or a list of strings")]
    enum Phrases {
        One(String),
        Many(Vec<String>),
    }

    let texts = match Phrases::deserialize(from)? {
        Phrases::One(text) => vec![text],
        Phrases::Many(texts) => texts,
    };
    texts.iter().map(|text| text.parse()).collect::<Result<Vec<T>, _>>().map(F::from).map_err(D::Error::custom)
}

/// Reads a whole number.
pub fn number<'de, T: TryFrom<u64>, F: From<T>, D: Deserializer<'de>>(from: D) -> Result<F, D::Error> {
    let text = text(from)?;
    fit(&text, text.parse().ok(), "a whole number of 0 or more")
}

/// Reads a number of seconds, with or without its unit.
pub fn seconds<'de, F: From<u64>, D: Deserializer<'de>>(from: D) -> Result<F, D::Error> {
    let text = text(from)?;
    let number = text.strip_suffix('s').unwrap_or(&text).trim_end();
    fit::<u64, _, _>(&text, number.parse().ok(), "a whole number of seconds")
}

/// Reads a number of bytes, with or without a unit.
pub fn size<'de, T: TryFrom<u64>, F: From<T>, D: Deserializer<'de>>(from: D) -> Result<F, D::Error> {
    let text = text(from)?;
    let bytes = match text.ends_with(char::is_alphabetic) {
        // This parser saturates.
        true => text.parse().ok().map(|ByteSize(bytes)| bytes).filter(|bytes| *bytes < u64::MAX),
        false => text.parse().ok(),
    };
    fit(&text, bytes, "a size, such as 65536, \"2MB\" or \"2MiB\"")
}

fn fit<T: TryFrom<u64>, F: From<T>, E: Error>(text: &str, number: Option<u64>, expected: &str) -> Result<F, E> {
    let number = number.ok_or_else(|| E::custom(format_args!("{:?} is not {expected}", masked(text))))?;
    T::try_from(number).map(F::from).map_err(|_| E::custom(format_args!("{text} is too large")))
}

/// Compares names without their case and separators.
pub fn is_same_name(a: &str, b: &str) -> bool {
    let letters = |name: &str| name.replace(['-', '_', ' '], "").to_ascii_lowercase();
    letters(a) == letters(b)
}

/// Reads the name of a variant.
pub fn variant<'de, T, D: Deserializer<'de>, const N: usize>(from: D, variants: [(&str, T); N]) -> Result<T, D::Error> {
    let text = text(from)?;
    let names = variants.each_ref().map(|(name, _)| *name).join(", ");
    let found = variants.into_iter().find(|(name, _)| is_same_name(name, &text));
    found
        .map(|(_, variant)| variant)
        .ok_or_else(|| D::Error::custom(format_args!("{:?} is not one of {names}", masked(&text))))
}

/// Reads `[[tables]]`, or one `[table]`.
pub fn tables<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<Vec<T>, D::Error> {
    from.deserialize_any(Tables(PhantomData))
}

struct Text {
    /// Whether it also takes an array, whose items it joins with commas.
    is_list: bool,
}

impl<'de> Visitor<'de> for Text {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_list { "a list" } else { "a string or a whole number" })
    }

    fn visit_str<E>(self, text: &str) -> Result<String, E> {
        Ok(text.trim().into())
    }

    fn visit_i64<E>(self, number: i64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_u64<E>(self, number: u64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<String, A::Error> {
        #[derive(Deserialize)]
        struct Item(#[serde(deserialize_with = "text")] String);

        if !self.is_list {
            return Err(A::Error::custom("expected one value, not a list"));
        }
        let mut items = Vec::new();
        while let Some(Item(item)) = array.next_element()? {
            items.push(item);
        }
        Ok(items.join(","))
    }
}

struct Tables<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for Tables<T> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("one or more tables")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, array: A) -> Result<Vec<T>, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(array))
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Vec<T>, A::Error> {
        Ok(vec![T::deserialize(MapAccessDeserializer::new(table))?])
    }
}

//! Stores the properties, looks a setting up under any of its names, and parses values such as numbers and booleans.

use super::error::PropertyError;
use super::keys::{self, PropertyKey};
use std::format;
use std::string::String;
use std::vec::Vec;

/// All names and values, in the order in which they were given.
#[derive(Clone, Default)]
pub(super) struct PropertyPairs(Vec<(String, String)>);

/// A value, with the name that it was given under.
#[derive(Clone, Copy)]
pub(super) struct PropertyPair<'a> {
    pub name: &'a str,
    pub value: &'a str,
}

impl PropertyPairs {
    /// Appends a pair without the whitespace around it, which Java and librdkafka also ignore.
    pub fn push(&mut self, name: &str, value: &str) {
        self.0.push((name.trim().into(), value.trim().into()));
    }

    /// Removes a setting under all of its names.
    pub fn remove(&mut self, name: &str) {
        let name = name.trim();
        let key = keys::find(name);
        self.0.retain(|(other, _)| other != name && (key.is_none() || keys::find(other) != key));
    }

    /// The pairs as they were given, including any comments after their values.
    pub fn iter_with_comments(&self) -> impl Iterator<Item = PropertyPair<'_>> {
        self.0.iter().map(|(name, value)| PropertyPair { name, value })
    }

    /// The pairs without the comments after their values.
    pub fn iter(&self) -> impl Iterator<Item = PropertyPair<'_>> {
        self.iter_with_comments().map(PropertyPair::without_comment)
    }

    /// The names that are safe to print. An unknown name without a value is left out, because it may be a secret that has lost
    /// its key.
    pub fn printable_names(&self) -> impl Iterator<Item = &str> {
        let has_value = |pair: &PropertyPair<'_>| !pair.value.trim_matches('=').is_empty();
        self.iter_with_comments()
            .filter(move |pair| has_value(pair) || keys::find(pair.name).is_some())
            .map(|pair| pair.name)
    }

    /// The pairs that have any name of this key.
    pub fn all_with_key(&self, key: PropertyKey) -> impl Iterator<Item = PropertyPair<'_>> {
        self.iter().filter(move |pair| keys::find(pair.name) == Some(key))
    }

    /// The last pair that has any name of this key. Returns `None` if there is no such pair, or if its value is empty.
    pub fn get(&self, key: PropertyKey) -> Option<PropertyPair<'_>> {
        self.all_with_key(key).last().filter(|pair| !pair.value.is_empty())
    }

    pub fn require(&self, key: PropertyKey) -> Result<PropertyPair<'_>, PropertyError> {
        self.get(key).ok_or_else(|| PropertyError::new(key.first().unwrap_or(&""), "is missing"))
    }

    /// If the key has a value, parses it into `setting`.
    pub fn parse_into<'a, T>(
        &'a self,
        key: PropertyKey,
        setting: &mut T,
        parse: impl FnOnce(PropertyPair<'a>) -> Result<T, PropertyError>,
    ) -> Result<(), PropertyError> {
        if let Some(pair) = self.get(key) {
            *setting = parse(pair)?;
        }
        Ok(())
    }

    /// If the key has a value, passes the pair to `check`. This is for keys that are only validated, and change no setting.
    pub fn validate_if_set<'a>(
        &'a self,
        key: PropertyKey,
        check: impl FnOnce(PropertyPair<'a>) -> Result<(), PropertyError>,
    ) -> Result<(), PropertyError> {
        self.get(key).map_or(Ok(()), check)
    }
}

impl PropertyPair<'_> {
    /// Removes a comment after the value. Java's format has no such comments, but people write them.
    pub fn without_comment(self) -> Self {
        match self.value.split_once('#') {
            Some((value, _)) if !keys::can_value_contain_hash(self.name) => {
                PropertyPair { value: value.trim_end(), ..self }
            }
            _ => self,
        }
    }

    /// Returns a warning if the value seems to end in a comment. Call it on a pair whose comment has not been removed.
    pub fn comment_warning(self) -> Option<&'static str> {
        let key = keys::find(self.name)?;
        let has_word_with_hash = self.value.split_whitespace().any(|word| word.starts_with('#'));
        if self.without_comment().value != self.value {
            Some("the comment after the value is ignored; other clients need it on a line of its own")
        } else if keys::NAMES_AND_PATHS.contains(&key) && has_word_with_hash {
            Some("the text from # on is part of the value; a comment needs a line of its own")
        } else {
            None
        }
    }

    pub fn error(self, problem: impl core::fmt::Display) -> PropertyError {
        PropertyError::new(self.name, problem)
    }

    pub fn parse_u32(self) -> Result<u32, PropertyError> {
        self.value.parse().map_err(|_| self.error(format!("must be a whole number from 0 to {}", u32::MAX)))
    }

    pub fn parse_positive_u32(self) -> Result<u32, PropertyError> {
        self.parse_u32().ok().filter(|number| *number > 0).ok_or_else(|| self.error("must be a positive whole number"))
    }

    /// Parses a time limit. Returns `None` for the values that turn a limit off: -1 in Java, and 0 or -1 in librdkafka.
    pub fn parse_optional_time_limit(self) -> Result<Option<u32>, PropertyError> {
        if matches!(self.value, "-1" | "0") { Ok(None) } else { self.parse_u32().map(Some) }
    }

    pub fn parse_bool(self) -> Result<bool, PropertyError> {
        match self.value {
            "1" | "0" => Ok(self.value == "1"),
            _ => self.parse_one_of(&[("true", true), ("false", false)]),
        }
    }

    /// Looks the value up among `choices`, ignoring case.
    pub fn parse_one_of<T: Copy>(self, choices: &[(&str, T)]) -> Result<T, PropertyError> {
        if let Some((_, choice)) = choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(self.value)) {
            return Ok(*choice);
        }
        let names = Vec::from_iter(choices.iter().map(|(name, _)| *name)).join(", ");
        Err(self.error(format!("only these values are supported: {names}")))
    }
}

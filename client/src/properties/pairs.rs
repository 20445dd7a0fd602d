//! Keys with their values, and the types of values.

use super::error::PropertyError;
use super::keys::{self, Key};
use std::format;
use std::string::String;
use std::vec::Vec;

/// In the order in which they were given.
#[derive(Clone, Default)]
pub(super) struct Pairs(Vec<(String, String)>);

/// A value, with the name that it was given under.
#[derive(Clone, Copy)]
pub(super) struct Pair<'a> {
    pub name: &'a str,
    pub value: &'a str,
}

impl Pairs {
    /// Java and librdkafka also ignore the whitespace around a value.
    pub fn push(&mut self, name: &str, value: &str) {
        self.0.push((name.trim().into(), value.trim().into()));
    }

    /// Removes a setting under all of its names.
    pub fn remove(&mut self, name: &str) {
        let (name, key) = (name.trim(), keys::find(name.trim()).unwrap_or_default());
        self.0.retain(|(other, _)| other != name && !key.contains(&other.as_str()));
    }

    /// The pairs with any comments after their values.
    pub fn verbatim(&self) -> impl Iterator<Item = Pair<'_>> {
        self.0.iter().map(|(name, value)| Pair { name, value })
    }

    pub fn iter(&self) -> impl Iterator<Item = Pair<'_>> {
        self.verbatim().map(Pair::without_comment)
    }

    pub fn all(&self, key: Key) -> impl Iterator<Item = Pair<'_>> {
        self.iter().filter(|pair| key.contains(&pair.name))
    }

    /// The last value, unless it is empty.
    pub fn get(&self, key: Key) -> Option<Pair<'_>> {
        self.all(key).last().filter(|pair| !pair.value.is_empty())
    }

    pub fn require(&self, key: Key) -> Result<Pair<'_>, PropertyError> {
        self.get(key).ok_or_else(|| PropertyError::new(key.first().unwrap_or(&""), "is missing"))
    }

    /// Overwrites `setting` if the key is there.
    pub fn read<'a, T>(
        &'a self,
        key: Key,
        setting: &mut T,
        parse: impl FnOnce(Pair<'a>) -> Result<T, PropertyError>,
    ) -> Result<(), PropertyError> {
        self.get(key).map_or(Ok(()), |pair| parse(pair).map(|value| *setting = value))
    }
}

impl Pair<'_> {
    /// Java's format has no comments after a value, but people write them.
    fn without_comment(self) -> Self {
        match self.value.split_once('#') {
            Some((value, _)) if !keys::is_free_text(self.name) => Pair { value: value.trim_end(), ..self },
            _ => self,
        }
    }

    /// What to tell the author of this verbatim pair, if its value seems to end in a comment.
    pub fn comment_warning(self) -> Option<&'static str> {
        let key = keys::find(self.name)?;
        if self.without_comment().value != self.value {
            Some("the comment after the value is ignored; other clients need it on a line of its own")
        } else if keys::NAMES_AND_PATHS.contains(&key) && self.value.split_whitespace().any(|it| it.starts_with('#')) {
            Some("the text from # on is part of the value; a comment needs a line of its own")
        } else {
            None
        }
    }

    pub fn error(self, problem: impl core::fmt::Display) -> PropertyError {
        PropertyError::new(self.name, problem)
    }

    pub fn number(self) -> Result<u32, PropertyError> {
        self.value.parse().map_err(|_| self.error(format!("must be a whole number from 0 to {}", u32::MAX)))
    }

    pub fn positive(self) -> Result<u32, PropertyError> {
        self.number().ok().filter(|number| *number > 0).ok_or_else(|| self.error("must be a positive whole number"))
    }

    /// A time that -1 turns off in Java, and 0 or -1 in librdkafka.
    pub fn limit(self) -> Result<Option<u32>, PropertyError> {
        if matches!(self.value, "-1" | "0") { Ok(None) } else { self.number().map(Some) }
    }

    pub fn boolean(self) -> Result<bool, PropertyError> {
        match self.value {
            "1" | "0" => Ok(self.value == "1"),
            _ => self.one_of(&[("true", true), ("false", false)]),
        }
    }

    pub fn one_of<T: Copy>(self, choices: &[(&str, T)]) -> Result<T, PropertyError> {
        let found = choices.iter().find(|(name, _)| name.eq_ignore_ascii_case(self.value)).map(|(_, choice)| *choice);
        let names = || Vec::from_iter(choices.iter().map(|(name, _)| *name)).join(", ");
        found.ok_or_else(|| self.error(format!("only these values are supported: {}", names())))
    }
}

//! The error for properties that cannot be used.

use core::fmt;
use kafka_view::escape::Escaped;
use std::format;
use std::string::{String, ToString};

/// Why properties cannot be used. It names the key or the line, and never quotes a value other than a path.
#[derive(Clone, PartialEq, Eq)]
pub struct PropertyError {
    key: Option<String>,
    message: String,
}

impl PropertyError {
    pub(super) fn new(key: &str, problem: impl fmt::Display) -> Self {
        PropertyError { key: Some(key.into()), message: format!("{key}: {problem}") }
    }

    pub(super) fn without_key(problem: impl fmt::Display) -> Self {
        PropertyError { key: None, message: problem.to_string() }
    }

    /// The same error without its explanation.
    pub(crate) fn brief(&self) -> Self {
        PropertyError { key: self.key.clone(), message: "invalid properties".into() }
    }

    /// The key at fault, if there is one.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        self.key.as_deref()
    }
}

impl fmt::Display for PropertyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Escaped(&self.message))
    }
}

impl fmt::Debug for PropertyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("PropertyError").field(&self.message).finish()
    }
}

impl core::error::Error for PropertyError {}

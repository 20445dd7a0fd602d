//! Turns files and pasted text into bytes.

pub(crate) mod compressed;
mod document;
pub(crate) mod dropped;
pub(crate) mod files;
pub(crate) mod folder;
pub(crate) mod json;
pub(crate) mod outbox;
pub(crate) mod paste;
mod reading;
mod segment;
mod signature;
mod source;
mod tree;
mod unicode;

pub(crate) use document::{Document, ParseError};
pub(crate) use files::{cannot_read, check_standard_input, name, open, progress_bar, read_to_end};
pub(crate) use reading::{Form, Reading};
pub(crate) use signature::Signature;
pub(crate) use source::{parse_json, read_as, read_json, recognize, to_bytes};
pub(crate) use unicode::{first_undecodable, is_text, to_utf8};

//! Turns a message into a tree of fields.

mod batches;
pub(crate) mod body;
pub(crate) mod budget;
pub(crate) mod changes;
pub(crate) mod control;
pub(crate) mod cut;
pub(crate) mod embedded;
pub(crate) mod error_message;
mod expected;
pub(crate) mod fields;
pub(crate) mod index;
mod message;
pub(crate) mod part;
pub(crate) mod payload;
pub(crate) mod prefix;
pub(crate) mod record;
mod record_field;
pub(crate) mod rows;
pub(crate) mod secrets;
pub(crate) mod shape;
pub(crate) mod strict;
mod tree;

pub(crate) use message::{Decoded, Explained, Subject, check};
pub use message::{StartsWith, What};
pub(crate) use tree::Tree;

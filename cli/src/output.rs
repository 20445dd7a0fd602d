//! Writes text, JSON and HTML.

pub(crate) mod batch_json;
pub(crate) mod body_json;
pub(crate) mod change;
pub(crate) mod html;
pub(crate) mod index;
pub(crate) mod json;
mod message;
pub(crate) mod notes;
pub(crate) mod outbox;
pub(crate) mod progress;
pub(crate) mod records;
pub(crate) mod schema;
pub(crate) mod text;

//! [`test_support::by_view`] in the command's types, to compare with [`kafka_view_cli::testing::json::decode`].

use kafka_view::DecodeError;
use kafka_view::messages::Message;
use kafka_view_cli::testing::json::{Decoded, Unknown};
use test_support::{by_view, json};

/// Decodes a message at the start of `bytes`.
pub fn decode(message: Message, version: i16, bytes: &[u8]) -> Result<Decoded, DecodeError> {
    let json::Decoded { json, unknown, rest } = by_view::decode(message, version, bytes)?;
    Ok(Decoded { json, unknown: unknown_fields(unknown), rest })
}

/// Converts unknown tagged fields.
pub fn unknown_fields(fields: Vec<json::Unknown>) -> Vec<Unknown> {
    fields.into_iter().map(|json::Unknown { path, tag, bytes }| Unknown { path, tag, bytes }).collect()
}

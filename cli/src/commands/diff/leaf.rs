//! The values that have no parts. They are compared as bytes, and only the part that a line can show becomes text.

use crate::output::body_json::value_json;
use crate::output::json::Json;
use crate::value::Hex;
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::schema::Value;

/// More bytes than a line shows, even in characters of four bytes.
pub(super) const WINDOW: usize = 256;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Leaf<'a> {
    /// A number or another small value, as JSON.
    Short(String),
    Bytes(&'a [u8], Notation),
    /// A secret, and the number that is shown in its place.
    Secret(&'a [u8], usize),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Notation {
    /// A string of JSON, with `\xff` for a byte that is not UTF-8.
    Text,
    Base64,
    Hex,
    /// `0xff`. It has no quotes, so that it differs from any text.
    Binary,
}

impl<'a> Leaf<'a> {
    pub(super) fn small(value: impl Into<serde_json::Value>) -> Self {
        Leaf::Short(Json::of(value).to_string())
    }

    pub(super) fn of_field(value: Value<'a>) -> Self {
        match value {
            Value::String(text) => Leaf::Bytes(text.as_bytes(), Notation::Text),
            Value::Bytes(bytes) => Leaf::Bytes(bytes, Notation::Base64),
            _ => Leaf::Short(value_json(value).to_string()),
        }
    }

    /// A key or a value, which is shown as text if it is UTF-8.
    pub(super) fn of_data(data: Option<&'a [u8]>) -> Self {
        match data {
            None => Leaf::small(()),
            Some(bytes) if std::str::from_utf8(bytes).is_ok() => Leaf::Bytes(bytes, Notation::Text),
            Some(bytes) => Leaf::Bytes(bytes, Notation::Binary),
        }
    }

    /// The offset of the first byte in which two values of one notation differ.
    pub(super) fn first_difference(&self, other: &Leaf<'_>) -> usize {
        match (self, other) {
            (Leaf::Bytes(a, of_a), Leaf::Bytes(b, of_b)) if of_a == of_b => {
                let chunks = a.chunks_exact(WINDOW).zip(b.chunks_exact(WINDOW));
                let same = chunks.take_while(|(a, b)| a == b).count() * WINDOW;
                same + a.iter().skip(same).zip(b.iter().skip(same)).take_while(|(a, b)| a == b).count()
            }
            _ => 0,
        }
    }

    /// The text of the bytes that are within [`WINDOW`] of offset `at`.
    pub(super) fn text_around(&self, at: usize) -> String {
        let (bytes, notation) = match self {
            Leaf::Short(text) => return text.clone(),
            Leaf::Secret(_, number) => return format!("\"*** secret {number} ***\""),
            Leaf::Bytes(bytes, notation) => (*bytes, *notation),
        };
        // Base64 encodes groups of three bytes.
        let start = at.saturating_sub(WINDOW) / 3 * 3;
        let end = bytes.len().min(at + WINDOW);
        let shown = bytes.get(start..end).unwrap_or_default();
        let more = if end < bytes.len() { "…" } else { "" };
        match notation {
            Notation::Text => format!("\"{}{more}\"", escaped(shown)),
            Notation::Base64 => format!("\"{}{more}\"", BASE64_STANDARD.encode(shown)),
            Notation::Hex => format!("\"{}{more}\"", Hex(shown)),
            Notation::Binary => format!("0x{}{more}", Hex(shown)),
        }
    }
}

/// The inside of a string in [`Notation::Text`].
fn escaped(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        let quoted = Json::of(chunk.valid()).to_string();
        text += quoted.get(1..quoted.len() - 1).unwrap_or_default();
        text.extend(chunk.invalid().iter().map(|byte| format!("\\x{byte:02x}")));
    }
    text
}

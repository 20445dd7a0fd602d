//! The text with which a broker explains an error code. It is never shortened, because the cause often comes last.

use kafka_view::Str;

/// The whole message in quotes, on one line, and safe to print on a terminal.
pub(crate) fn quoted(message: Str<'_>) -> String {
    format!("{:?}", String::from_utf8_lossy(message.as_bytes()))
}

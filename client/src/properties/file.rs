//! Decodes a properties file, and parses it into keys and values with the crate `java_properties`.

use super::error::PropertyError;
use super::keys;
use java_properties::{LineContent, PropertiesIter};
use std::format;
use std::string::String;
use std::vec::Vec;

/// The keys in whose values a backslash is an ordinary character. Only librdkafka has these keys, and its files have no escapes.
const KEYS_WITHOUT_ESCAPES: [keys::PropertyKey; 5] =
    [keys::USERNAME, keys::PASSWORD, keys::CA_FILE, keys::CERTIFICATE_FILE, keys::KEY_FILE];

/// Decodes a file as UTF-16 if it starts with a UTF-16 byte order mark. Otherwise tries UTF-8, and falls back to Latin-1, which
/// is Java's default.
pub(super) fn decode(bytes: &[u8]) -> String {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        String::from_utf16_lossy(&Vec::from_iter(bytes.chunks(2).filter_map(|pair| pair.try_into().ok()).map(unit)))
    };
    match bytes {
        [0xff, 0xfe, ..] => utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] => utf16(u16::from_be_bytes),
        _ => core::str::from_utf8(bytes).map_or_else(|_| bytes.iter().copied().map(char::from).collect(), String::from),
    }
}

/// Returns the keys and values in the order of their lines.
pub(super) fn parse(text: &str) -> Result<Vec<(String, String)>, PropertyError> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    // Concatenated files have byte order marks in the middle.
    let lines = Vec::from_iter(text.lines().map(|line| line.trim_start_matches('\u{feff}')));
    // A byte order mark makes the parser read UTF-8.
    let mut escaped = String::from('\u{feff}');
    for line in &lines {
        let key = line.split('=').next().unwrap_or_default().trim();
        if KEYS_WITHOUT_ESCAPES.iter().any(|names| names.contains(&key)) {
            escaped += &line.replace('\\', r"\\");
        } else {
            escaped += line;
        }
        escaped.push('\n');
    }
    let mut pairs = Vec::new();
    for line in PropertiesIter::new(escaped.as_bytes()) {
        match line.map(|line| (line.line_number(), line.consume_content())) {
            Ok((_, LineContent::Comment(_))) => {}
            Ok((_, LineContent::KVPair(key, value))) if looks_like_property(&key, &value) => pairs.push((key, value)),
            Ok((number, _)) => {
                let problem =
                    "is not like `name.of.key=value`; a value that continues needs a backslash before the line break";
                return Err(PropertyError::without_key(format!("line {number} {problem}")));
            }
            Err(error) => {
                // Unlike Java, the parser also rejects invalid escapes in comments. Such errors are ignored.
                let number = error.line_number().unwrap_or(1);
                let line = lines.get(number.saturating_sub(1));
                let is_comment = line.is_some_and(|line| line.trim_start().starts_with(['#', '!']));
                if !is_comment {
                    return Err(PropertyError::without_key(format!(r"line {number} has an invalid \u escape")));
                }
            }
        }
    }
    Ok(pairs)
}

/// Whether a line looks like a property.
///
/// A line that does not may be the continuation of a password or a PEM key. Treating it as an unsupported key would leak that
/// secret into warnings and errors.
fn looks_like_property(key: &str, value: &str) -> bool {
    let is_name = key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    let is_word = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
    let has_value = !value.trim_matches(['=', ' ']).is_empty();
    keys::find(key).is_some() || (is_name && key.contains('.')) || (is_word && has_value)
}

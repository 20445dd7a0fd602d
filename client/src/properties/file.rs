//! Decodes a properties file, and parses it into keys and values with the crate `java_properties`.

use super::error::PropertyError;
use super::keys;
use super::pairs::PropertyPair;
use core::char::REPLACEMENT_CHARACTER;
use encoding_rs::UTF_8;
use java_properties::{LineContent, PropertiesIter};
use std::format;
use std::string::String;
use std::vec::Vec;

/// The keys in whose values a backslash is an ordinary character. Only librdkafka has these keys, and its files have no escapes.
const KEYS_WITHOUT_ESCAPES: [keys::PropertyKey; 5] =
    [keys::USERNAME, keys::PASSWORD, keys::CA_FILE, keys::CERTIFICATE_FILE, keys::KEY_FILE];

/// Like [`parse`], for the bytes of a file. They are UTF-8, unless a byte order mark selects UTF-16.
pub(super) fn parse_bytes(bytes: &[u8]) -> Result<Vec<(String, String)>, PropertyError> {
    let (text, _, is_lossy) = UTF_8.decode(bytes);
    parse_decoded(&text, is_lossy)
}

/// Returns the keys and values in the order of their lines.
pub(super) fn parse(text: &str) -> Result<Vec<(String, String)>, PropertyError> {
    parse_decoded(text, false)
}

/// If `is_lossy`, a replacement character in the text stands for bytes that could not be decoded.
fn parse_decoded(text: &str, is_lossy: bool) -> Result<Vec<(String, String)>, PropertyError> {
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
            // UTF-16 without a byte order mark is valid UTF-8, with a NUL beside each letter.
            Ok((number, LineContent::KVPair(key, _))) if key.contains('\0') => return Err(encoding_error(number)),
            Ok((number, LineContent::KVPair(key, value))) if is_lossy && has_replacement(&key, &value) => {
                // The value may continue over several lines.
                let mut continued = lines.iter().skip(number.saturating_sub(1));
                let offset = continued.position(|line| line.contains(REPLACEMENT_CHARACTER));
                return Err(encoding_error(number + offset.unwrap_or(0)));
            }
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

/// Whether a property has a replacement character outside of the comment after its value.
fn has_replacement(name: &str, value: &str) -> bool {
    // `Properties::get` returns an application's own value whole, so only a known key can have such a comment.
    let can_have_comment = keys::find(name).is_some();
    let value = if can_have_comment { PropertyPair { name, value }.without_comment().value } else { value };
    name.contains(REPLACEMENT_CHARACTER) || value.contains(REPLACEMENT_CHARACTER)
}

fn encoding_error(line: usize) -> PropertyError {
    PropertyError::without_key(format!("line {line} cannot be decoded; save the file as UTF-8"))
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

//! Formats values as short text on one line, safe to print on a terminal, and reads UUIDs back.

use kafka_view::escape::{Escaped, is_unprintable};
use kafka_view::{ApiKey, ErrorCode, Uuid, schema::FieldType};
use std::borrow::Cow;
use std::fmt::{self, Display, Write};

/// Maximum number of characters to show of a string. In hex, half as many bytes are shown.
const SHOWN: usize = 40;

/// Escapes a text by the library's rule, so that it stays on one line and cannot steer a terminal.
#[must_use]
pub fn safe(text: &str) -> Cow<'_, str> {
    // Without an early exit, the compiler vectorizes this check, which settles nearly every line.
    let is_plain_ascii = text.bytes().fold(true, |is_plain, byte| is_plain & matches!(byte, b' '..=b'~'));
    if !is_plain_ascii && text.contains(is_unprintable) { Escaped(text).to_string().into() } else { text.into() }
}

/// Displays JSON in which the characters that [`safe`] escapes have JSON's escapes. It keeps its meaning, because such
/// characters occur only inside its strings. A raw line break is always outside of them.
pub(crate) struct Safe<T>(pub(crate) T);

impl<T: Display> Display for Safe<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(SafeWriter(f), "{}", self.0)
    }
}

struct SafeWriter<W>(W);

impl<W: Write> Write for SafeWriter<W> {
    fn write_str(&mut self, json: &str) -> fmt::Result {
        if json.bytes().all(|byte| matches!(byte, b' '..=b'~' | b'\n')) {
            return self.0.write_str(json);
        }
        for c in json.chars() {
            if is_unprintable(c) && c != '\n' {
                write!(self.0, "\\u{:04x}", u32::from(c))?;
            } else {
                self.0.write_char(c)?;
            }
        }
        Ok(())
    }
}

/// A string in quotes. Control characters and invalid UTF-8 are escaped, and long strings are truncated.
#[must_use]
pub fn quoted(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len().min(SHOWN) + 2);
    text.push('"');
    let is_plain = |byte: &u8| matches!(byte, b' '..=b'~') && !matches!(byte, b'"' | b'\'' | b'\\');
    if bytes.len() <= SHOWN && bytes.iter().all(is_plain) {
        text.extend(bytes.iter().chain(b"\"").copied().map(char::from));
        return text;
    }
    let mut shown = 0_usize;
    for chunk in bytes.utf8_chunks() {
        let valid = chunk.valid().chars().map(|c| c.escape_debug().to_string());
        let invalid = chunk.invalid().iter().map(|byte| format!("\\x{byte:02x}"));
        for piece in valid.chain(invalid) {
            if shown == SHOWN {
                return text + "…\"";
            }
            text += &piece;
            shown = shown.saturating_add(1);
        }
    }
    text + "\""
}

/// Displays any number of bytes in hex, without holding the whole text in memory.
pub(crate) struct Hex<'a>(pub(crate) &'a [u8]);

impl Display for Hex<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const CHUNK_LEN: usize = 4096;
        self.0.chunks(CHUNK_LEN).try_for_each(|chunk| f.write_str(&hex::encode(chunk)))
    }
}

/// Bytes in hex, truncated if there are many.
#[must_use]
pub fn hexed(bytes: &[u8]) -> String {
    match bytes.get(..SHOWN / 2) {
        Some(shown) if shown.len() < bytes.len() => format!("0x{}…", hex::encode(shown)),
        _ => format!("0x{}", hex::encode(bytes)),
    }
}

/// Shows the offset of a byte and the bytes around it, in hex and as text: eight before it, the byte itself in
/// brackets, and seven after it.
#[must_use]
pub fn around(bytes: &[u8], at: usize) -> String {
    const EACH_SIDE: usize = 8;
    let from = at.min(bytes.len()).saturating_sub(EACH_SIDE);
    let shown = bytes.get(from..).unwrap_or(&[]);
    let shown = shown.get(..2 * EACH_SIDE).unwrap_or(shown);
    let (mut hex, mut text) = (String::new(), String::new());
    for (place, byte) in (from..).zip(shown) {
        let left = match at.checked_add(1) {
            _ if place == at => '[',
            Some(next) if place == next => ']',
            _ => ' ',
        };
        hex += &format!("{left}{byte:02x}");
        text.push(graphic(*byte));
    }
    match at.checked_sub(bytes.len()) {
        Some(_) => hex += " [end]",
        None if bytes.len().checked_sub(1) == Some(at) => hex.push(']'),
        None => {}
    }
    format!("at {:04x} {hex:<51} {text}", at.min(bytes.len()))
}

/// A byte as a character: a dot unless it is printable ASCII.
#[must_use]
pub fn graphic(byte: u8) -> char {
    if byte.is_ascii_graphic() || byte == b' ' { char::from(byte) } else { '.' }
}

/// Bytes in quotes if they are printable text, otherwise in hex.
#[must_use]
pub fn blob(bytes: &[u8]) -> String {
    let is_text = std::str::from_utf8(bytes).is_ok_and(|text| !text.chars().any(char::is_control));
    if is_text { quoted(bytes) } else { hexed(bytes) }
}

/// A number. Error codes and API keys are followed by their names.
#[must_use]
pub fn number(value: i64, field_type: FieldType) -> String {
    let name = i16::try_from(value).ok().and_then(|code| match field_type {
        FieldType::ErrorCode if code != 0 => Some(ErrorCode(code).name().unwrap_or("unknown error")),
        FieldType::ApiKey => Some(ApiKey(code).name().unwrap_or("unknown API")),
        _ => None,
    });
    name.map_or_else(|| value.to_string(), |name| format!("{value} ({name})"))
}

/// The name of an error, or `unknown error 999`.
#[must_use]
pub fn error_name(code: ErrorCode) -> String {
    code.name().map_or_else(|| format!("unknown error {}", code.0), str::to_owned)
}

/// Converts milliseconds since the Unix epoch to a UTC date. Returns `None` for negative numbers and dates beyond the
/// calendar.
#[must_use]
pub fn date(milliseconds: i64) -> Option<String> {
    let timestamp = jiff::Timestamp::from_millisecond(milliseconds).ok()?;
    (milliseconds >= 0).then(|| timestamp.to_string())
}

/// Like [`date`], but returns the number if it has no date, and `None` only for -1, which means "no timestamp".
#[must_use]
pub fn time(milliseconds: i64) -> Option<String> {
    (milliseconds != -1).then(|| date(milliseconds).unwrap_or_else(|| milliseconds.to_string()))
}

/// Reads a UUID in either form that the command prints: Kafka's 22 characters, or hex with hyphens.
pub(crate) fn parse_uuid(text: &str) -> Option<Uuid> {
    if !text.split('-').map(str::len).eq([8, 4, 4, 4, 12]) {
        return text.parse().ok();
    }
    let mut bytes = [0; 16];
    hex::decode_to_slice(text.replace('-', ""), &mut bytes).ok()?;
    Some(Uuid(bytes))
}

/// `1 element`, `2 elements`.
#[must_use]
pub fn count(n: usize, one: &str, many: &str) -> String {
    if n == 1 { ["1 ", one].concat() } else { format!("{n} {many}") }
}

/// A field's name as Kafka's protocol guide writes it in headers: `client_id` for `ClientId`.
#[must_use]
pub fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for c in name.chars() {
        if c.is_ascii_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(c.to_ascii_lowercase());
    }
    snake
}

/// The first sentence of a doc comment. The others may be about the library rather than the message.
#[must_use]
pub fn first_sentence(about: &str) -> &str {
    about.find(". ").and_then(|end| about.get(..=end)).unwrap_or(about)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_is_escaped_while_it_is_written() {
        let json = serde_json::json!(["é\n\u{7f}\u{9b}\u{202e}\u{2028}"]);
        assert_eq!(Safe(format_args!("{json:#}")).to_string(), "[\n  \"é\\n\\u007f\\u009b\\u202e\\u2028\"\n]");
    }

    #[test]
    fn strings_are_safe_and_short() {
        assert_eq!(quoted(b""), "\"\"");
        assert_eq!(quoted("a\"\n\u{1b}\u{9b}é\u{202e}".as_bytes()), r#""a\"\n\u{1b}\u{9b}é\u{202e}""#);
        assert_eq!(quoted(b"a\xffb"), r#""a\xffb""#);
        assert_eq!(quoted(&[b'a'; SHOWN]), format!("\"{}\"", "a".repeat(SHOWN)));
        assert_eq!(quoted(&[b'a'; SHOWN + 1]), format!("\"{}…\"", "a".repeat(SHOWN)));
        assert_eq!(quoted(&[0xff; 1_000_000]).len(), 4 * SHOWN + "\"…\"".len());
    }

    #[test]
    fn bytes_are_text_or_hex() {
        assert_eq!(blob(b"text"), "\"text\"");
        assert_eq!(blob(b"\0\x01"), "0x0001");
        assert_eq!(hexed(&[0xab; SHOWN / 2]), format!("0x{}", "ab".repeat(SHOWN / 2)));
        assert_eq!(hexed(&[0xab; 1000]), format!("0x{}…", "ab".repeat(SHOWN / 2)));
    }

    #[test]
    fn bytes_around_one() {
        let bytes: Vec<_> = (b'a'..=b'z').collect();
        assert_eq!(around(&bytes, 0), "at 0000 [61]62 63 64 65 66 67 68 69 6a 6b 6c 6d 6e 6f 70    abcdefghijklmnop");
        assert_eq!(around(&bytes, 10), "at 000a  63 64 65 66 67 68 69 6a[6b]6c 6d 6e 6f 70 71 72    cdefghijklmnopqr");
        assert_eq!(around(&bytes, 25), "at 0019  72 73 74 75 76 77 78 79[7a]                        rstuvwxyz");
        assert_eq!(around(&bytes, 26), "at 001a  73 74 75 76 77 78 79 7a [end]                      stuvwxyz");
        assert_eq!(around(&bytes, usize::MAX), around(&bytes, 26));
        assert_eq!(around(&[], 0).trim_end(), "at 0000  [end]");
        assert_eq!(around(b"\x1b\x80", 1).trim_end(), format!("at 0001  1b[80]{:44} ..", ""));
    }

    #[test]
    fn numbers_have_names() {
        assert_eq!(number(0, FieldType::ErrorCode), "0");
        assert_eq!(number(-1, FieldType::ErrorCode), "-1 (UNKNOWN_SERVER_ERROR)");
        assert_eq!(number(999, FieldType::ErrorCode), "999 (unknown error)");
        assert_eq!(
            [error_name(ErrorCode(999)), error_name(ErrorCode(3))],
            ["unknown error 999", "UNKNOWN_TOPIC_OR_PARTITION"]
        );
        assert_eq!(number(78, FieldType::ApiKey), "78 (ShareFetch)");
        assert_eq!(number(78, FieldType::Int16), "78");
    }

    #[test]
    fn dates() {
        assert_eq!(date(0).as_deref(), Some("1970-01-01T00:00:00Z"));
        assert_eq!(date(1_795_999_430_521).as_deref(), Some("2026-11-30T00:43:50.521Z"));
        assert_eq!([date(-1), date(i64::MAX), date(i64::MIN)], [None, None, None]);
        assert_eq!(time(0), date(0));
        assert_eq!([time(-1), time(-2), time(i64::MAX)], [None, Some("-2".into()), Some(i64::MAX.to_string())]);
    }

    #[test]
    fn names() {
        assert_eq!(snake_case("RequestApiKey"), "request_api_key");
        assert_eq!(first_sentence("One. Two."), "One.");
        assert_eq!(first_sentence("Version 0.11, alone."), "Version 0.11, alone.");
    }
}

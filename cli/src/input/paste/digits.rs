//! Reads plain hex and base64.

use super::candidate::Candidate;
use crate::input::reading::Form;
use base64::prelude::{BASE64_STANDARD_NO_PAD, BASE64_URL_SAFE_NO_PAD, Engine};

/// Reads hex digits, and ignores white space.
pub(super) fn hex(text: &str) -> Result<Candidate, String> {
    if let Some((at, c)) = text.char_indices().find(|(_, c)| !c.is_ascii_hexdigit() && !c.is_ascii_whitespace()) {
        let line = text.bytes().take(at).filter(|&byte| byte == b'\n').count() + 1;
        let hint = if c == '*' { "\n  a repeat mark needs offsets; od -v and hexdump -v print every line" } else { "" };
        return Err(format!("'{}' at byte {at} (line {line}) is not a hex digit{hint}", c.escape_debug()));
    }
    let digits: Vec<_> = text.bytes().filter(u8::is_ascii_hexdigit).collect();
    let bytes = hex::decode(&digits).map_err(|_| format!("the number of hex digits is odd: {}", digits.len()))?;
    Ok(Candidate::new(Form::Hex, bytes))
}

/// Whether a line has several groups of digits, and one is not whole bytes. That suggests line numbers or decimal words.
pub(super) fn splits_bytes(text: &str) -> bool {
    let is_grouped = |line: &&str| line.split_whitespace().nth(1).is_some();
    text.lines().filter(is_grouped).flat_map(str::split_whitespace).any(|group| group.len() % 2 == 1)
}

/// Reads base64, on one line or several.
pub(super) fn base64(text: &str, forced: Option<Form>) -> Option<Candidate> {
    let text: String = text.lines().map(str::trim).collect();
    // Hex with a typo and many words are valid base64, too. Most Kafka data begins with zeros, which are `A`.
    let is_mixed = text.contains(char::is_uppercase) && text.contains(char::is_lowercase);
    let others = text.bytes().filter(|byte| !byte.is_ascii_hexdigit() && *byte != b'-').count();
    let is_likely = text.starts_with("AA") || text.ends_with('=') || (is_mixed && others >= 4 && text.len() >= 12);
    if !is_likely && forced != Some(Form::Base64) {
        return None;
    }
    let text = text.trim_end_matches('=');
    let bytes = BASE64_STANDARD_NO_PAD.decode(text).or_else(|_| BASE64_URL_SAFE_NO_PAD.decode(text)).ok()?;
    Some(Candidate::new(Form::Base64, bytes))
}

pub(super) fn is_hex(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

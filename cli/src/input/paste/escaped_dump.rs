//! Unfolds a dump that a structured logger has written on one line, as a JSON string.

use super::{dump, strings};

/// A shorter string may be a part of a row's text column.
const MIN_STRING_LEN: usize = 32;

/// Moves each such dump below its log entry, one row per line. Returns `None` if the text has none.
pub(super) fn unfold(text: &str) -> Option<String> {
    text.lines().find_map(unfold_entry)?;
    let mut unfolded = String::new();
    for line in text.lines() {
        unfolded += unfold_entry(line).as_deref().unwrap_or(line);
        unfolded.push('\n');
    }
    Some(unfolded)
}

/// Keeps the text before each dump, because it may name the direction.
fn unfold_entry(line: &str) -> Option<String> {
    let mut unfolded = String::new();
    let mut uncopied = line;
    let mut rest = line;
    while let Some((_, opened)) = rest.split_once('"') {
        let Some((string, after)) = strings::split_at_closing_quote(opened, '"') else { break };
        if let Some(dump) = unescape_dump(string) {
            unfolded.extend([uncopied.strip_suffix(opened)?, "\n", dump.trim_end(), "\n"]);
            uncopied = after;
        }
        rest = after;
    }
    (!unfolded.is_empty()).then(|| unfolded + uncopied)
}

fn unescape_dump(string: &str) -> Option<String> {
    if string.len() < MIN_STRING_LEN || !string.contains("\\n") {
        return None;
    }
    let text: String = serde_json::from_str(&format!("\"{string}\"")).ok()?;
    // A string with other control characters is a message, whose records may contain a dump.
    let is_binary = text.contains(|c: char| c.is_control() && !c.is_whitespace());
    (!is_binary && text.contains('\n') && dump::begins_clearly(&text)).then_some(text)
}

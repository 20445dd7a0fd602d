//! Unfolds a dump that a structured logger has written on one line, as a JSON string.

use super::{dump, strings};

/// A shorter string may be a part of a row's text column.
const MIN_STRING_LEN: usize = 32;

/// Two versions of a log that has such dumps.
#[derive(Default)]
pub(super) struct Unfolded {
    /// Each dump follows the text of its entry, which may name the direction, with one row per line.
    pub(super) with_dumps: String,
    pub(super) without_dumps: String,
}

/// Returns `None` if the text has no such dump.
pub(super) fn unfold(text: &str) -> Option<Unfolded> {
    text.lines().find_map(split_at_dump)?;
    let mut log = Unfolded::default();
    for mut rest in text.lines() {
        // The end of the entry belongs above its last dump, so each dump waits until the next one is found.
        let mut waiting_dump = String::new();
        while let Some((before, dump, after)) = split_at_dump(rest) {
            log.with_dumps.extend([waiting_dump.as_str(), before]);
            log.without_dumps.push_str(before);
            waiting_dump = format!("\n{}\n", dump.trim_end());
            rest = after;
        }
        log.with_dumps.extend([rest, waiting_dump.trim_end(), "\n"]);
        log.without_dumps.extend([rest, "\n"]);
    }
    dump::is_dump(&log.with_dumps).then_some(log)
}

/// Returns the text before the first string that holds a dump, the dump, and the text after the string.
fn split_at_dump(line: &str) -> Option<(&str, String, &str)> {
    let mut rest = line;
    loop {
        let (_, opened) = rest.split_once('"')?;
        let (string, after) = strings::split_at_closing_quote(opened, '"')?;
        if let Some(dump) = unescape_dump(string) {
            return Some((line.strip_suffix(opened)?.strip_suffix('"')?, dump, after));
        }
        rest = after;
    }
}

fn unescape_dump(string: &str) -> Option<String> {
    if string.len() < MIN_STRING_LEN || !string.contains("\\n") {
        return None;
    }
    let text: String = serde_json::from_str(&format!("\"{string}\"")).ok()?;
    // A string with other control characters is a message, whose records may contain a dump.
    let is_binary = text.contains(|c: char| c.is_control() && !c.is_whitespace());
    (!is_binary && text.contains('\n') && dump::has_padded_row(&text)).then_some(text)
}

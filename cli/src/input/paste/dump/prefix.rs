//! Skips what a logger puts before each row of a dump, such as `Dec 28 13:01:00 app: `, `DEBUG:root:` or `msg="`.

use crate::input::paste::strings;
use std::iter::successors;

/// The extent of a prefix. It does not count bytes, because their number may differ from line to line.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Prefix {
    /// The number of words that end with white space.
    words: usize,
    /// The character that touches the offset, and how often it occurs earlier in the same word.
    separator: Option<(char, usize)>,
}

impl Prefix {
    pub(super) const NONE: Prefix = Prefix { words: 0, separator: None };

    /// Measures the text before an offset.
    pub(super) fn of(text: &str) -> Prefix {
        // In `|0010|` and `[0010]`, the first character belongs to the row.
        let text = text.strip_suffix(['|', '[']).filter(|text| !text.ends_with(char::is_alphanumeric)).unwrap_or(text);
        let (words, rest) = text.rsplit_once(char::is_whitespace).unwrap_or(("", text));
        Prefix {
            words: words.split_whitespace().count(),
            separator: rest.chars().next_back().map(|last| (last, rest.matches(last).count() - 1)),
        }
    }

    /// Returns each prefix of a line that consists of whole words, with the text after it.
    pub(super) fn whole_words(line: &str) -> impl Iterator<Item = (Prefix, &str)> {
        after_words(line).enumerate().map(|(words, rest)| (Prefix { words, separator: None }, rest))
    }

    /// Returns the text after the prefix. If a quote touches the offset, the text stops before the closing quote.
    pub(super) fn strip(self, line: &str) -> Option<&str> {
        let rest = after_words(line).nth(self.words)?;
        let Some((separator, earlier)) = self.separator else { return Some(rest) };
        let word = rest.split_whitespace().next()?;
        let (at, _) = word.match_indices(separator).nth(earlier)?;
        let rest = rest.get(at + separator.len_utf8()..)?;
        if !matches!(separator, '"' | '\'') {
            return Some(rest);
        }
        Some(strings::split_at_closing_quote(rest, separator).map_or(rest, |(content, _)| content))
    }
}

/// Returns a line, and then its rest after each word.
fn after_words(line: &str) -> impl Iterator<Item = &str> {
    successors(Some(line.trim_start()), |rest| Some(rest.split_once(char::is_whitespace)?.1.trim_start()))
}

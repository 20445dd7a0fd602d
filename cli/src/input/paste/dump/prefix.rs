//! Skips what a logger puts before each row of a dump, such as `Dec 28 13:01:00 app: `, `DEBUG:root:` or `msg="`.

use std::iter::successors;

const MAX_WORDS: usize = 32;
const MAX_SEPARATORS: usize = 64;
const SEPARATORS: [char; 4] = [':', '=', ']', '"'];

/// The extent of a prefix. It does not count bytes, because their number may differ from line to line.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Prefix {
    /// The number of words that end with white space.
    words: usize,
    /// The number of separators in the rest, which touches the offset.
    separators: usize,
}

impl Prefix {
    pub(super) const NONE: Prefix = Prefix { words: 0, separators: 0 };

    /// Returns each prefix of a line that consists of whole words, with the text after it.
    pub(super) fn whole_words(line: &str) -> impl Iterator<Item = (Prefix, &str)> {
        after_words(line).enumerate().map(|(words, rest)| (Prefix { words, separators: 0 }, rest))
    }

    /// Returns each possible prefix of a line, with the text after it.
    pub(super) fn candidates(line: &str) -> impl Iterator<Item = (Prefix, &str)> {
        after_words(line).enumerate().flat_map(|(words, rest)| {
            after_separators(rest).enumerate().map(move |(separators, rest)| (Prefix { words, separators }, rest))
        })
    }

    /// Returns the text after the prefix. If a quote touches the offset, the text stops before the closing quote.
    pub(super) fn strip(self, line: &str) -> Option<&str> {
        let rest = after_words(line).nth(self.words)?;
        let rest = after_separators(rest).nth(self.separators)?;
        let is_quoted = line.strip_suffix(rest)?.ends_with('"');
        Some(if is_quoted { before_closing_quote(rest) } else { rest })
    }
}

/// Returns a line, and then its rest after each word.
fn after_words(line: &str) -> impl Iterator<Item = &str> {
    successors(Some(line.trim_start()), |rest| Some(rest.split_once(char::is_whitespace)?.1.trim_start()))
        .take(MAX_WORDS + 1)
}

/// Returns a text, and then its rest after each separator in its first word.
fn after_separators(text: &str) -> impl Iterator<Item = &str> {
    let is_plain = |c: char| !c.is_whitespace() && !SEPARATORS.contains(&c);
    successors(Some(text), move |rest| rest.trim_start_matches(is_plain).strip_prefix(SEPARATORS))
        .take(MAX_SEPARATORS + 1)
}

fn before_closing_quote(text: &str) -> &str {
    let mut is_escaped = false;
    let closes = |c: char| {
        let closes = c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        closes
    };
    text.split_once(closes).map_or(text, |(before, _)| before)
}

//! Tells the rows of a dump from the lines around them.

use super::prefix::Prefix;
use super::row::Row;
use crate::input::paste::digits::is_hex;

/// How many later lines with candidates may confirm a row. The limit keeps the work linear.
const LOOKAHEAD: usize = 4;

pub(super) enum Line<'a> {
    Row(Row<'a>),
    /// `*`: the previous row repeats up to the next offset.
    Repeat,
    /// The offset after the last byte.
    End(&'a str),
    /// A heading or a line of a log.
    Text,
    /// Bytes without an offset: an excerpt, or a row that has lost its offset.
    Bytes {
        has_label: bool,
    },
    /// An offset, and something other than bytes.
    Damaged,
}

/// Classifies and numbers the lines that are not empty. A parsed line is many times larger than its text, so only the last
/// row is kept.
pub(super) fn lines(text: &str) -> impl Iterator<Item = (usize, Line<'_>)> {
    let mut lines = (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty());
    let mut previous = None;
    std::iter::from_fn(move || {
        let (number, line) = lines.next()?;
        let later = lines.clone().map(|(_, line)| line);
        let Some(row) = find_row(line, previous.as_ref(), later) else {
            return Some((number, classify_other(line, previous.as_ref())));
        };
        previous = Some(row.clone());
        Some((number, Line::Row(row)))
    })
}

/// Prefers a row whose offset agrees with that of a neighbor, because that works behind any prefix.
fn find_row<'a>(
    line: &'a str,
    previous: Option<&Row<'a>>,
    later: impl Iterator<Item = &'a str> + Clone,
) -> Option<Row<'a>> {
    let has_predecessor = |row: &Row<'_>| previous.is_some_and(|previous| row.rows_after(previous).is_some());
    let guess = Row::parse(line, previous.map_or(Prefix::NONE, |row| row.prefix));
    if guess.as_ref().is_some_and(has_predecessor) {
        return guess;
    }
    let later = later.map(Row::candidates).filter(|rows| !rows.is_empty()).take(LOOKAHEAD).flatten();
    let has_successor = |row: &Row<'_>| {
        let mut distances = later.clone().filter_map(|next| next.rows_after(row));
        // An offset of zero is evidence in itself, so rows may be missing after it.
        row.is_long() && distances.any(|rows| rows == 1 || row.is_at_zero())
    };
    let is_confirmed = |row: &Row<'_>| has_predecessor(row) || row.is_evidently_first() || has_successor(row);
    Row::candidates(line).into_iter().find(is_confirmed).or(guess)
}

/// Classifies a line that is not a row.
fn classify_other<'a>(line: &'a str, previous: Option<&Row<'_>>) -> Line<'a> {
    let (prefix, offset_len) = previous.map_or((Prefix::NONE, 0), |row| (row.prefix, row.offset.len()));
    let mut words = prefix.strip(line).unwrap_or_default().trim_start_matches('|').split_whitespace();
    match (words.next(), words.next()) {
        (Some("*" | "•"), None) => Line::Repeat,
        (Some(offset), None) if is_hex(offset) && offset.len() == offset_len => Line::End(offset),
        (Some(word), Some(next)) if is_offset(word, offset_len) && !are_cells(word, next) => Line::Damaged,
        (first, _) if has_bytes(line) => Line::Bytes { has_label: first.is_some_and(is_label) },
        (Some(word), Some(_)) if is_offset(word, offset_len) => Line::Damaged,
        _ => Line::Text,
    }
}

fn is_offset(word: &str, len: usize) -> bool {
    let digits = word.trim_matches([':', '|']).trim_start_matches("0x");
    is_hex(digits) && (digits.len() == len || (digits.starts_with("0000") && digits != word))
}

/// Whether two words are alike, so that the first is no offset.
fn are_cells(word: &str, next: &str) -> bool {
    is_hex(word) && is_hex(next) && word.len() == next.len()
}

/// Whether a word is neither a number nor a damaged one.
fn is_label(word: &str) -> bool {
    let word = word.trim_end_matches([':', '=']);
    word.len() > 2 && word.chars().all(char::is_alphabetic) && !is_hex(word)
}

/// Whether a line has bytes in hex, other than the numbers of the columns.
fn has_bytes(line: &str) -> bool {
    let words = || line.split_whitespace();
    let numbers = words().filter_map(|word| u8::from_str_radix(word, 16).ok());
    let mut run = 0;
    let has_cells = words().any(|word| {
        run = if is_hex(word) && matches!(word.len(), 2 | 4) { run + 1 } else { 0 };
        run == 4
    });
    (has_cells || words().all(is_hex)) && !numbers.eq(0..16)
}

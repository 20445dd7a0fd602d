//! Removes the text column from dumps without offsets, such as Zephyr's `00 02 69 64 |..id`. What remains is plain hex.

use super::digits::is_hex;
use super::{dump, log};

/// The most bars in a line that are tried as the start of its column. The limit keeps the work linear.
const MAX_BARS: usize = 4;

/// A text without its text column. Lines keep their numbers.
pub(super) struct Stripped {
    pub(super) text: String,
    /// The first line whose column does not show its bytes.
    pub(super) differing_line: Option<usize>,
}

/// Returns `None` unless the text clearly has a text column, and no offsets.
pub(super) fn strip(text: &str) -> Option<Stripped> {
    let lines = || text.lines().map(without_level);
    // A bar can also precede a comment or more bytes. Only a text column shows unprintable bytes as dots.
    let has_column = lines().filter_map(Row::parse).any(|row| row.is_shown() && row.has_unprintable_byte());
    if !has_column || dump::is_dump(&lines().flat_map(|line| [line, "\n"]).collect::<String>()) {
        return None;
    }
    let mut stripped = Stripped { text: String::new(), differing_line: None };
    let mut follows_heading = false;
    for (number, line) in (1..).zip(lines()) {
        if let Some(row) = Row::parse(line) {
            // The bar keeps a number at the end of the heading out of the bytes.
            if follows_heading {
                stripped.text.push('|');
            }
            if row.needs_prefix() {
                stripped.text += row.prefix;
            }
            stripped.text += row.cells;
            if !row.is_shown() {
                stripped.differing_line.get_or_insert(number);
            }
            follows_heading = false;
        } else {
            stripped.text += line;
            follows_heading = log::has_word(line);
        }
        stripped.text.push('\n');
    }
    Some(stripped)
}

/// Removes the level that Zephyr's minimal logger puts before each line. `D:` and `E:` would pass for offsets.
fn without_level(line: &str) -> &str {
    ["E: ", "W: ", "I: ", "D: "].iter().find_map(|level| line.trim_start().strip_prefix(level)).unwrap_or(line)
}

/// A line with bytes in hex, a bar and text.
struct Row<'a> {
    prefix: &'a str,
    cells: &'a str,
    column: &'a str,
}

impl<'a> Row<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        if ["#", "//", "/*", ";", "%", "--"].iter().any(|comment| line.trim_start().starts_with(comment)) {
            return None;
        }
        let mut rows = line.match_indices('|').take(MAX_BARS).filter_map(|(bar, _)| Row::split(line, bar));
        rows.clone().find(Row::is_shown).or_else(|| rows.find(Row::may_be_edited))
    }

    fn split(line: &'a str, bar: usize) -> Option<Self> {
        let before = line.get(..bar)?.trim_end();
        let is_cell_or_gap = |word: &&str| word.trim().is_empty() || (word.trim().len() == 2 && is_hex(word.trim()));
        let words = before.split_inclusive(char::is_whitespace).rev();
        let len: usize = words.take_while(is_cell_or_gap).map(str::len).sum();
        let (prefix, cells) = before.split_at(before.len() - len);
        (!cells.is_empty()).then_some(Row { prefix, cells, column: line.get(bar + 1..)? })
    }

    fn bytes(&self) -> impl Iterator<Item = u8> {
        self.cells.split_whitespace().filter_map(|cell| u8::from_str_radix(cell, 16).ok())
    }

    fn has_unprintable_byte(&self) -> bool {
        self.bytes().any(|byte| !matches!(byte, b' '..=b'~'))
    }

    /// Whether the column shows the bytes. Spaces do not count, because dumps add some and web pages drop some.
    fn is_shown(&self) -> bool {
        let character = |byte: u8| if byte.is_ascii_graphic() { char::from(byte) } else { '.' };
        let expected = || self.bytes().filter(|&byte| byte != b' ').map(character);
        let shown = || self.column.chars().filter(|c| !c.is_whitespace());
        shown().eq(expected()) || shown().eq(expected().chain(['|']))
    }

    /// Whether the line can be a row although its column differs: it has no label, and the bar precedes no more bytes.
    fn may_be_edited(&self) -> bool {
        let precedes_bytes = self.column.starts_with(' ') && self.column.split_whitespace().next().is_some_and(is_hex);
        !self.needs_prefix() && !precedes_bytes
    }

    /// Whether the prefix may have a label, an arrow or more bytes, rather than only a time or a terminal's number.
    fn needs_prefix(&self) -> bool {
        let is_time_or_terminal = |word: &str| word.contains(|c: char| c.is_ascii_digit()) && !is_hex(word);
        log::has_word(self.prefix) || !self.prefix.split_whitespace().all(is_time_or_terminal)
    }
}

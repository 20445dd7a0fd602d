//! Splits a line of a dump into its offset, its cells and its text column.

use super::prefix::Prefix;
use crate::input::paste::digits::is_hex;
use crate::input::reading::Form;

/// The most cells in a row: the limit of `xxd -c`.
const MAX_CELLS: usize = 256;
/// The most words to skip when guessing a prefix from one row.
const MAX_GUESSED_WORDS: usize = 16;
/// The most zero-padded numbers in a line that are tried as its offset.
const MAX_PADDED_NUMBERS: usize = 12;
/// The most of them that are kept as possible rows.
const MAX_CANDIDATES: usize = 3;

/// A line with an offset and at least one cell. A cell is a byte or a word.
#[derive(Clone)]
pub(super) struct Row<'a> {
    pub(super) prefix: Prefix,
    pub(super) offset: &'a str,
    /// The text between the offset and the first cell.
    gap: &'a str,
    /// The digits of each word that looks like a cell, and the rest of the line. The last ones may be the text column.
    cells: Vec<(&'a str, &'a str)>,
}

/// What follows the cells of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TextColumn {
    Absent,
    /// It shows each byte in its place, with a dot if it is not printable.
    Exact,
    /// It has the right letters and digits in the right order.
    Matches,
    Differs,
}

impl<'a> Row<'a> {
    /// `prefix` comes from another row. Any other prefix needs a long row as evidence.
    pub(super) fn parse(line: &'a str, prefix: Prefix) -> Option<Self> {
        if let Some(row) = Row::after_prefix(line, prefix) {
            return Some(row);
        }
        // A line that begins with two numbers is more likely to be all bytes.
        let begins_with_numbers = line.split_whitespace().take(2).all(|word| is_hex(word.trim_start_matches("0x")));
        let max_words = if begins_with_numbers { 0 } else { MAX_GUESSED_WORDS };
        Prefix::whole_words(line)
            .take(max_words + 1)
            .filter_map(|(prefix, rest)| Row::at(rest, prefix))
            .find(|row| row.cells.len() >= 4 && row.offset.len() >= 4)
    }

    /// Returns the rows that begin at a zero-padded number in a line.
    ///
    /// Such a number may also be a time or an ID, so each row needs more evidence.
    pub(super) fn candidates(line: &'a str) -> Vec<Self> {
        line.match_indices('0')
            .map(|(at, _)| line.split_at(at))
            .filter(|(before, _)| may_precede_offset(before))
            .filter(|(_, rest)| digits(rest).is_some_and(|(number, _)| number.len() >= 4))
            .take(MAX_PADDED_NUMBERS)
            .filter_map(|(before, _)| Row::after_prefix(line, Prefix::of(before)))
            .take(MAX_CANDIDATES)
            .collect()
    }

    /// Whether it needs no neighbor as evidence: its offset is zero, and it has a whole text column.
    pub(super) fn is_evidently_first(&self) -> bool {
        let column = self.cells.last().map_or("", |(_, after)| after.trim());
        self.is_at_zero()
            && self.is_long()
            && column.len() >= self.digits() / 2
            && matches!(self.bytes(Form::Dump, None), Some((_, TextColumn::Exact | TextColumn::Matches)))
    }

    /// How many rows it comes after an earlier one, or `None` if their layouts or offsets do not fit one dump.
    pub(super) fn rows_after(&self, earlier: &Row<'_>) -> Option<u64> {
        if !earlier.is_long() || self.offset.len() != earlier.offset.len() || self.gap != earlier.gap {
            return None;
        }
        let len = earlier.digits() as u64 / 2;
        let index = |row: &Row<'_>, radix| {
            let offset = u64::from_str_radix(row.offset, radix).ok()?;
            offset.is_multiple_of(len).then_some(offset / len)
        };
        let radixes = [16, 10].into_iter().chain(self.is_from_od().then_some(8));
        let distances = radixes.filter_map(|radix| index(self, radix)?.checked_sub(index(earlier, radix)?));
        distances.filter(|&rows| rows > 0).min()
    }

    /// Whether its cells have too many digits to be a few numbers in a log's prefix.
    pub(super) fn is_long(&self) -> bool {
        self.digits() >= 16
    }

    fn after_prefix(line: &'a str, prefix: Prefix) -> Option<Self> {
        Row::at(prefix.strip(line)?, prefix)
    }

    fn at(text: &'a str, prefix: Prefix) -> Option<Self> {
        let (offset, after) = digits(text.trim_start_matches([' ', '\t', '|', '[']))?;
        // gdb names the address: `0x4010 <buffer+8>:`.
        let symbol = after.strip_prefix(" <").and_then(|symbol| symbol.split_once('>'));
        let after = symbol.map_or(after, |(_, after)| after);
        let rest = after.trim_start_matches([' ', '\t', ':', '|', ']', '-']);
        let gap = after.strip_suffix(rest).filter(|gap| gap.ends_with([' ', '\t']))?;
        let width = digits(rest)?.0.len();
        let mut row = Row { prefix, offset, gap, cells: Vec::new() };
        let stands_out = row.is_set_apart() || offset.len() > width || (row.is_from_od() && width > 7);
        let is_offset = gap.contains(':') || (offset.len() >= 4 && stands_out);
        if !is_offset || offset.len() > 16 {
            return None;
        }
        row.cells = cells(rest, width);
        (!row.cells.is_empty()).then_some(row)
    }

    /// Whether punctuation marks the offset, as in `0010:` or `|0010|`.
    pub(super) fn is_marked(&self) -> bool {
        !self.gap.trim().is_empty()
    }

    /// Whether punctuation or more than one space follows the offset.
    pub(super) fn is_set_apart(&self) -> bool {
        self.gap != " "
    }

    /// The number of digits in a cell.
    pub(super) fn width(&self) -> usize {
        self.cells.first().map_or(0, |(cell, _)| cell.len())
    }

    /// The number of digits in all cells.
    pub(super) fn digits(&self) -> usize {
        self.cells.iter().map(|(cell, _)| cell.len()).sum()
    }

    /// Whether it has the offset of od, or of hexdump without `-C`. Both print words in the machine's byte order.
    pub(super) fn is_from_od(&self) -> bool {
        !self.is_marked() && matches!(self.offset.len(), 6 | 7)
    }

    /// Whether it has the offset of xxd.
    pub(super) fn is_from_xxd(&self) -> bool {
        self.is_marked() && self.offset.len() == 8
    }

    pub(super) fn is_at_zero(&self) -> bool {
        self.offset.bytes().all(|digit| digit == b'0')
    }

    /// Returns the bytes, or `None` if something other than a text column follows them. `has_text` says whether the
    /// previous row has such a column.
    pub(super) fn bytes(&self, form: Form, has_text: Option<bool>) -> Option<(Vec<u8>, TextColumn)> {
        let (mut bytes, mut letters, mut ends) = (Vec::new(), Vec::new(), Vec::new());
        for (cell, after) in &self.cells {
            let Some(mut cell) = self.decode(cell, form) else { break };
            if matches!(form, Form::Words | Form::Od) {
                cell.reverse();
            }
            // Tools differ in how they show other characters, and Markdown drops some.
            letters.extend(cell.iter().copied().filter(u8::is_ascii_alphanumeric));
            bytes.extend(cell);
            ends.push((bytes.len(), letters.len(), after.trim_end()));
        }
        let &(_, _, last) = ends.last()?;
        let is_apart = |text: &str| text.starts_with("  ") || text.starts_with(['\t', '|']) || text.starts_with(" |");
        // A text column may look like more cells, so find the place where it spells the cells before it.
        let spelled = ends.iter().rev().find(|&&(len, count, text)| {
            let may_be_text = has_text.unwrap_or(is_apart(text) || !last.is_empty());
            let shown = text.bytes().filter(u8::is_ascii_alphanumeric);
            may_be_text && !text.is_empty() && fits_column(text, len) && shown.eq(letters.iter().copied().take(count))
        });
        match spelled {
            Some(&(len, _, text)) => {
                bytes.truncate(len);
                let shown: Vec<_> =
                    bytes.iter().map(|&byte| if matches!(byte, b' '..=b'~') { byte } else { b'.' }).collect();
                let is_exact = shown.trim_ascii() == text.trim().as_bytes();
                Some((bytes, if is_exact { TextColumn::Exact } else { TextColumn::Matches }))
            }
            None if last.is_empty() => Some((bytes, TextColumn::Absent)),
            None => {
                let is_text = has_text != Some(false) && is_apart(last) && fits_column(last, bytes.len());
                is_text.then_some((bytes, TextColumn::Differs))
            }
        }
    }

    fn decode(&self, cell: &str, form: Form) -> Option<Vec<u8>> {
        match cell.len() {
            len if form == Form::Bits => {
                (0..len).step_by(8).map(|at| u8::from_str_radix(cell.get(at..at + 8)?, 2).ok()).collect()
            }
            3 if self.is_from_od() => Some(vec![u8::from_str_radix(cell, 8).ok()?]),
            6 if self.is_from_od() => Some(u16::from_str_radix(cell, 8).ok()?.to_be_bytes().to_vec()),
            _ => hex::decode(cell).ok(),
        }
    }
}

/// Whether a number after this text can be an offset. It cannot in `eth0000`, `12.0000` or `INFO[0000]`.
fn may_precede_offset(text: &str) -> bool {
    !text.strip_suffix('[').unwrap_or(text).ends_with(|c: char| c.is_alphanumeric() || c == '.')
}

/// Splits off cells of `width` digits, each with the text after it. The last may be narrower.
fn cells(mut text: &str, width: usize) -> Vec<(&str, &str)> {
    let mut cells = Vec::new();
    while let Some((cell, after)) = digits(text).filter(|_| cells.len() < MAX_CELLS) {
        // OpenSSL puts a hyphen in the middle of a row.
        let ends =
            after.is_empty() || after.starts_with([' ', '\t', '|']) || (cells.len() == 7 && after.starts_with('-'));
        if !ends || cell.len() > width || (cell.len() % 2 == 1 && (cell.len(), width) != (3, 3)) {
            break;
        }
        cells.push((cell, after));
        if cell.len() < width {
            break;
        }
        text = after.strip_prefix('-').unwrap_or(after).trim_start();
    }
    cells
}

/// Whether a text has room in the column for `len` bytes, with two delimiters.
fn fits_column(text: &str, len: usize) -> bool {
    text.len() <= 8 * MAX_CELLS && text.chars().filter(|c| !c.is_whitespace()).count() <= len + 2
}

/// Splits off a number in hex, with or without `0x`.
fn digits(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix("0x").unwrap_or(text);
    Some(text.split_at(text.bytes().take_while(u8::is_ascii_hexdigit).count())).filter(|(digits, _)| !digits.is_empty())
}

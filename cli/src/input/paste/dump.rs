//! Reads dumps: rows with an offset, bytes or words, and perhaps a text column.
//!
//! The offsets must agree with the number of bytes, which reveals lost lines. The text column reveals the byte order.

mod line;
mod prefix;
mod row;

use super::candidate::{Candidate, Parsed, column_differs, could_also_be};
use crate::input::reading::Form;
use crate::value::count;
use line::{Line, lines};
use prefix::Prefix;
use row::{Row, TextColumn};
use std::cmp::Reverse;

/// The most bytes that the repeat marks of a text may stand for.
const MAX_REPEATED: usize = 16 << 20;

/// Reads the dumps in a text.
pub(super) fn parse(text: &str, forced: Option<Form>) -> Parsed {
    let mut rows = lines(text).filter_map(|(_, line)| if let Line::Row(row) = line { Some(row) } else { None });
    let is_od = text.trim_start().starts_with("0000000 ");
    let unsupported = || "this output of od or hexdump is damaged or not in hex or octal: use od -t x1".to_owned();
    let Some(first) = rows.next() else { return if is_od { Err(unsupported()) } else { Ok(Vec::new()) } };
    let has_more = rows.next().is_some();
    let is_evident = is_od || forced.is_some() || begins_dump(&first, has_more);

    let (mut found, mut errors) = (Vec::new(), Vec::new());
    for form in forced.map_or_else(|| forms(&first), |form| vec![form]) {
        let read = |radix| Assembly::new(form, radix).read(text, is_evident);
        // Old versions of librdkafka print decimal offsets.
        let assembly = match form {
            Form::Od => read(8),
            _ => read(16).or_else(|error| read(10).map_err(|other| error.or_later(other))),
        };
        match assembly {
            Ok(assembly) => found.push(assembly),
            Err(error) => errors.push(error),
        }
    }
    let Some(best) = found.iter().map(Assembly::score).max() else {
        let error = errors.into_iter().reduce(Damage::or_later).filter(|_| is_evident);
        return error.map_or(Ok(Vec::new()), |it| Err(format!("line {} of the dump: {}", it.line, it.cause)));
    };
    found.retain(|it| it.score() == best);
    // Outside of od and hexdump, groups of these sizes are rarely swapped. Only xxd has an option for it.
    if !first.is_from_od() && !(5..=16).contains(&first.width()) {
        if let ([usual, others @ ..], true) = (found.as_mut_slice(), first.is_from_xxd()) {
            let others = others.iter().filter(|other| other.result.bytes != usual.result.bytes);
            usual.result.remarks.extend(others.map(|other| could_also_be(other.result.form)));
        }
        found.truncate(1);
    }
    let has_matching_text = |it: &Assembly| it.has_text == Some(true) && it.differing.is_empty();
    let is_certain = is_evident || has_more || found.iter().any(|it| has_matching_text(it) || it.has_ended);
    if !is_certain && !first.is_at_zero() {
        return Ok(Vec::new());
    }
    // One unmarked row is more likely hex that begins with a zero field, so its byte order is no reason to refuse it.
    if !is_certain {
        found.truncate(1);
    }
    let is_usual = is_certain && found.len() == 1;
    Ok(found.into_iter().map(|it| it.into_candidate().usual(is_usual)).collect())
}

/// Whether a text is clearly a dump, even a damaged one.
pub(super) fn is_dump(text: &str) -> bool {
    parse(text, None).map_or(true, |dumps| dumps.len() > 1 || dumps.iter().any(|dump| dump.is_usual))
}

/// Whether a line looks like a row of a dump.
pub(super) fn is_row(line: &str) -> bool {
    Row::parse(line, Prefix::NONE).is_some()
}

/// Whether a text has a row whose offset is padded with zeros, unlike a line number in a stack trace.
pub(super) fn has_padded_row(text: &str) -> bool {
    lines(text).any(|(_, line)| matches!(line, Line::Row(row) if row.offset.len() >= 4 && row.offset.starts_with('0')))
}

/// Whether a first row clearly belongs to a dump. Hex that is grouped by field may look like a row, too.
fn begins_dump(first: &Row<'_>, has_more: bool) -> bool {
    let is_full = first.digits() == 32;
    let has_single_bytes = first.is_set_apart() && first.width() == 2 && (first.is_at_zero() || is_full);
    (first.is_marked() && (first.prefix == Prefix::NONE || first.is_at_zero()))
        || (first.offset.ends_with('0') && (has_single_bytes || (has_more && is_full)))
}

/// The forms that a dump with this first row may have.
fn forms(first: &Row<'_>) -> Vec<Form> {
    let has_words = first.width() > 3;
    let is_od = first.is_from_od();
    let forms = [
        (Form::Dump, !(is_od && has_words)),
        (Form::Words, has_words && (first.width() <= 16 || first.is_from_xxd())),
        (Form::Bits, first.is_from_xxd() && first.width().is_multiple_of(8)),
        (Form::Od, is_od && first.offset.len() == 7),
    ];
    forms.into_iter().filter_map(|(form, is_possible)| is_possible.then_some(form)).collect()
}

const NOT_A_ROW: &str = "expected an offset and bytes";

/// What the previous line of a text was.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Previous {
    /// Words, or nothing.
    Text,
    /// A part of a dump, with this line number.
    Dump(usize),
    /// Bytes without offsets, which begin in this line.
    Excerpt(usize),
}

struct Damage {
    line: usize,
    cause: String,
}

impl Damage {
    /// Of two readings that fail, the one that gets further is more likely right.
    fn or_later(self, other: Damage) -> Damage {
        if other.line > self.line { other } else { self }
    }
}

/// Joins rows under one assumption about offsets and byte order.
struct Assembly {
    result: Candidate,
    radix: u32,
    /// The offset that the next row should have. `None` before the first.
    next: Option<u64>,
    last_row: Vec<u8>,
    /// The number of digits in a cell of the last row.
    width: usize,
    has_text: Option<bool>,
    is_repeating: bool,
    has_ended: bool,
    repeated: usize,
    ignored: usize,
    /// The first line with bytes that belong to no dump, and the number of such lines.
    excerpts: Option<(usize, usize)>,
    /// The lines whose text column does not show their bytes.
    differing: Vec<usize>,
    /// The number of lines whose text column has every character in the right place.
    exact: usize,
}

impl Assembly {
    fn new(form: Form, radix: u32) -> Self {
        Assembly {
            result: Candidate::new(form, Vec::new()),
            radix,
            next: None,
            last_row: Vec::new(),
            width: 0,
            has_text: None,
            is_repeating: false,
            has_ended: false,
            repeated: 0,
            ignored: 0,
            excerpts: None,
            differing: Vec::new(),
            exact: 0,
        }
    }

    /// `is_evident` means that the text is clearly a dump, so that other bytes in it are only excerpts.
    fn read(mut self, text: &str, is_evident: bool) -> Result<Self, Damage> {
        let mut last = 0;
        let mut previous = Previous::Text;
        for (number, line) in lines(text) {
            last = number;
            // Bytes that touch a dump are one of its rows, whose offset is damaged.
            let follows_dump = previous == Previous::Dump(number - 1);
            previous = match (&line, previous) {
                (Line::Row(row), Previous::Excerpt(first)) if !row.is_at_zero() && !self.is_next(row) => {
                    return Err(Damage { line: first, cause: NOT_A_ROW.to_owned() });
                }
                (Line::Text, _) => Previous::Text,
                (Line::Bytes { .. }, Previous::Excerpt(first)) => Previous::Excerpt(first),
                (Line::Bytes { .. }, _) => Previous::Excerpt(number),
                _ => Previous::Dump(number),
            };
            let added = match line {
                Line::Row(row) => self.row(&row, number),
                Line::End(offset) => self.end(offset),
                Line::Text => {
                    self.ignored += 1;
                    Ok(())
                }
                Line::Bytes { has_label } if is_evident && (has_label || !follows_dump) => {
                    let (_, count) = self.excerpts.get_or_insert((number, 0));
                    *count += 1;
                    Ok(())
                }
                Line::Bytes { .. } | Line::Damaged => Err(NOT_A_ROW.to_owned()),
                Line::Repeat => {
                    self.is_repeating = true;
                    Ok(())
                }
            };
            added.map_err(|cause| Damage { line: number, cause })?;
        }
        if self.is_repeating {
            return Err(Damage { line: last, cause: "no offset follows the repeat mark".to_owned() });
        }
        Ok(self)
    }

    /// Whether a row begins where the previous one ended.
    fn is_next(&self, row: &Row<'_>) -> bool {
        self.offset(row.offset).is_ok_and(|offset| self.next == Some(offset))
    }

    /// How well the text column supports this reading.
    fn score(&self) -> (Reverse<usize>, usize) {
        (Reverse(self.differing.len()), self.exact)
    }

    fn row(&mut self, row: &Row<'_>, number: usize) -> Result<(), String> {
        let offset = self.offset(row.offset)?;
        match self.next {
            None if offset > 0 => self.result.remarks.push(format!("the dump begins at offset {}", row.offset)),
            None => {}
            Some(_) if offset == 0 && !self.is_repeating => self.result.splits.push(self.result.bytes.len()),
            Some(_) => self.advance_to(offset)?,
        }
        let (bytes, text) =
            row.bytes(self.result.form, self.has_text).ok_or("it has something other than bytes and their text")?;
        // The text column of a row of spaces is blank.
        if text != TextColumn::Absent || bytes.iter().any(|&byte| byte != b' ') {
            self.has_text.get_or_insert(text != TextColumn::Absent);
        }
        self.differing.extend((text == TextColumn::Differs).then_some(number));
        self.exact += usize::from(text == TextColumn::Exact);
        self.result.bytes.extend(&bytes);
        self.next = Some(offset.saturating_add(bytes.len() as u64));
        (self.last_row, self.width) = (bytes, row.width());
        Ok(())
    }

    fn end(&mut self, offset: &str) -> Result<(), String> {
        let offset = self.offset(offset)?;
        self.has_ended = true;
        // The last word is padded with zeros.
        let padding = self.next.and_then(|next| usize::try_from(next.checked_sub(offset)?).ok());
        let zeros = self.last_row.iter().rev().take_while(|&&byte| byte == 0).count();
        match padding.filter(|&padding| padding < self.width / 2 && padding <= zeros) {
            Some(padding) => self.result.bytes.truncate(self.result.bytes.len() - padding),
            None => self.advance_to(offset)?,
        }
        self.next = Some(offset);
        self.last_row.clear();
        Ok(())
    }

    fn offset(&self, digits: &str) -> Result<u64, String> {
        u64::from_str_radix(digits, self.radix).map_err(|_| format!("{digits} is not an offset"))
    }

    /// Checks an offset, and fills the gap before it if there is a repeat mark.
    fn advance_to(&mut self, offset: u64) -> Result<(), String> {
        let gap = offset
            .checked_sub(self.next.unwrap_or(0))
            .ok_or("unexpected offset: a line is missing, repeated or out of order")?;
        let gap = usize::try_from(gap).unwrap_or(usize::MAX);
        if !std::mem::take(&mut self.is_repeating) {
            return if gap == 0 {
                Ok(())
            } else {
                Err(format!("{} missing before it", count(gap, "byte is", "bytes are")))
            };
        }
        self.repeated = self.repeated.saturating_add(gap);
        if self.repeated > MAX_REPEATED {
            return Err(format!("repeat marks stand for more than the limit of {} MiB", MAX_REPEATED >> 20));
        }
        if gap.checked_rem(self.last_row.len()) != Some(0) {
            return Err("the repeat mark before it does not stand for whole rows".to_owned());
        }
        self.result.bytes.extend(self.last_row.repeat(gap / self.last_row.len()));
        Ok(())
    }

    fn into_candidate(self) -> Candidate {
        let mut result = self.result;
        if let Some(line) = self.differing.first() {
            result = result.remark(column_differs(*line));
        }
        if let Some((line, lines)) = self.excerpts {
            let others = if lines > 1 { format!(" and {} more", lines - 1) } else { String::new() };
            result = result.remark(format!("ignored the bytes without offsets in line {line}{others}"));
        }
        result
            .remark_if(self.repeated > 0, format!("repeat marks stand for {} bytes", self.repeated))
            .remark_if(self.ignored > 0, format!("ignored {} without bytes", count(self.ignored, "line", "lines")))
    }
}

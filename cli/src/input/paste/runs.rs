//! Finds hex, numbers and base64 among words, where no quotes or brackets say how far they reach.

use super::candidate::LONG;
use super::digits::is_hex;
use super::labels;
use std::iter::Peekable;

/// Consecutive words that may be bytes.
#[derive(Clone, Copy)]
pub(super) struct Run<'a> {
    pub(super) before: &'a str,
    pub(super) text: &'a str,
    pub(super) after: &'a str,
    /// The number that could be either the end of a heading or the start of the run.
    pub(super) heading: Option<HeadingNumber<'a>>,
}

/// A number between words and a run, as in `len=53`.
#[derive(Clone, Copy)]
pub(super) struct HeadingNumber<'a> {
    pub(super) before: &'a str,
    pub(super) text: &'a str,
    /// The text from the number to the end of the run.
    pub(super) with_run: &'a str,
}

impl Run<'_> {
    /// Whether it begins with a zero byte, as nearly all of Kafka's data does.
    pub(super) fn begins_with_zero(&self) -> bool {
        ["00", "0x0", "0 ", "0,", "AA"].iter().any(|zero| self.text.starts_with(zero))
    }

    /// Whether it is clearly meant as bytes, even if it cannot be read.
    pub(super) fn is_data(&self) -> bool {
        self.begins_with_zero() && self.text.len() >= LONG
    }
}

/// Whether a text has something that is clearly meant as bytes.
pub(super) fn has_bytes(text: &str) -> bool {
    text.contains("\\x00") || text.contains("\\0\\0") || find(text).any(|run| run.is_data())
}

/// Returns the runs of a text.
pub(super) fn find(text: &str) -> impl Iterator<Item = Run<'_>> {
    let mut tokens = tokens(text).peekable();
    std::iter::from_fn(move || {
        let mut heading: Option<Token<'_>> = None;
        loop {
            let first = tokens.next()?;
            let before = text.get(..first.start)?;
            let previous = heading.take();
            if labels::ends_with_source_location(text.get(..first.end())?) {
                continue;
            }
            if previous.is_none() && tokens.peek().is_some_and(|next| first.may_end_heading(before, next)) {
                heading = Some(first);
                continue;
            }
            let end = if first.is_number() || tokens.peek().is_some_and(|next| first.is_typo_beside(next)) {
                numbers(first, &mut tokens)
            } else {
                base64(first, &mut tokens)
            };
            if let Some(end) = end {
                let (head, after) = text.split_at(end);
                let heading = previous.map(|number| {
                    let (before, with_run) = head.split_at(number.start);
                    HeadingNumber { before, text: number.text, with_run }
                });
                return Some(Run { before, text: head.get(first.start..)?, after, heading });
            }
        }
    })
}

/// The value of a number that is decimal or begins with `0x`.
pub(super) fn quantity(number: &str) -> Option<usize> {
    match number.strip_prefix("0x") {
        Some(digits) => usize::from_str_radix(digits, 16).ok(),
        None => number.parse().ok(),
    }
}

/// Whether a number and the text before it state a length.
pub(super) fn is_length(before: &str, number: &str) -> bool {
    ends_with_length_label(before) && quantity(number).is_some()
}

/// Whether a number and the text before it state a length in hex with leading zeros, as in `size=0x06`. Zero is
/// excluded, because it is usually the first byte of a length prefix.
pub(super) fn is_padded_length(before: &str, number: &str) -> bool {
    number.starts_with("0x0") && is_length(before, number) && quantity(number) != Some(0)
}

/// Whether a number is written like a quantity. Other numbers with a leading zero may be data even after `size:`, because a
/// length prefix looks like that.
pub(super) fn may_be_quantity(before: &str, number: &str) -> bool {
    !number.trim_start_matches("0x").starts_with('0') || is_padded_length(before, number)
}

/// Whether a text ends with the label of a length, such as `len=` or `"frameSize": `.
fn ends_with_length_label(text: &str) -> bool {
    let label = text.trim_end_matches([' ', '\t', '=', ':']).trim_end_matches(['"', '\'']).as_bytes();
    let ends_with = |name: &[u8]| label.rchunks(name.len()).next().is_some_and(|end| end.eq_ignore_ascii_case(name));
    ends_with(b"len") || ends_with(b"length") || ends_with(b"size")
}

/// Returns the end of the numbers that begin with `first`, or `None` if it is a word or a count before the bytes.
fn numbers<'a>(first: Token<'a>, tokens: &mut Peekable<impl Iterator<Item = Token<'a>>>) -> Option<usize> {
    let (mut last, mut count) = (first, 1_usize);
    while let Some(next) = tokens.peek().filter(|next| next.continues(&last)) {
        let (width, next_width) = (last.text.len(), next.text.len());
        let is_count = next.text.parse().is_ok_and(|it: usize| it == count || width != next_width);
        if is_count && next.precedes_unit() {
            break;
        }
        if count == 1 && width != next_width && !first.text.starts_with('0') && width < 2 * LONG {
            let is_word = width % 2 == 1 && first.text.bytes().all(|byte| byte.is_ascii_alphabetic());
            if is_word || (next_width >= 2 * LONG && next.text.starts_with("00")) {
                return None;
            }
        }
        (last, count) = (tokens.next()?, count + 1);
    }
    Some(last.end())
}

/// Returns the end of the base64 that begins with `first`, and may be wrapped.
fn base64<'a>(first: Token<'a>, tokens: &mut Peekable<impl Iterator<Item = Token<'a>>>) -> Option<usize> {
    let padding = |token: Token<'_>| token.after.bytes().take_while(|&byte| byte == b'=').count();
    let is_padded = padding(first) > 0 && !first.is_label();
    let has_digit = first.text.contains(|c: char| c.is_ascii_digit());
    if !is_base64(first.text) || !(first.text.starts_with("AA") || is_padded || (has_digit && first.text.len() >= 12)) {
        return None;
    }
    let mut last = first;
    while let Some(next) = tokens.next_if(|next| {
        let is_alone = next.after.trim_start_matches('=').lines().next().is_none_or(|rest| rest.trim().is_empty());
        next.begins_line && is_alone && last.gap_to(next).trim().is_empty() && wraps(last.text, next.text)
    }) {
        last = next;
    }
    Some(last.end() + if last.is_label() { 0 } else { padding(last) })
}

fn is_base64(word: &str) -> bool {
    word.len() >= 2 && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/-_".contains(&byte))
}

/// Whether a line continues the base64 that the previous line ends with.
pub(super) fn wraps(previous: &str, line: &str) -> bool {
    /// Tools wrap base64 after 60, 64 or 76 characters.
    const MIN_WIDTH: usize = 60;
    let last = previous.rsplit([' ', '=', ':', '"']).next().unwrap_or(previous);
    last.len() >= MIN_WIDTH && is_base64(last) && !is_hex(last) && is_base64(line.trim().trim_end_matches('='))
}

#[derive(Clone, Copy)]
struct Token<'a> {
    start: usize,
    text: &'a str,
    after: &'a str,
    begins_line: bool,
}

impl<'a> Token<'a> {
    fn end(&self) -> usize {
        self.start + self.text.len()
    }

    fn gap_to(&self, next: &Token<'_>) -> &'a str {
        self.after.get(..next.start.saturating_sub(self.end())).unwrap_or_default()
    }

    /// Whether it is the next number in a list.
    fn continues(&self, previous: &Token<'_>) -> bool {
        let is_adjacent = previous.gap_to(self).chars().all(|c| c.is_whitespace() || c == ',');
        is_adjacent && (self.is_number() || self.is_typo_beside(previous))
    }

    fn precedes_unit(&self) -> bool {
        self.after.trim_start_matches(' ').starts_with("bytes")
    }

    /// Whether it is a number that may belong to the words `before` it, rather than to the numbers from `next` on.
    fn may_end_heading(&self, before: &str, next: &Token<'_>) -> bool {
        let is_plain_number = self.is_number() && self.text.len() < 2 * LONG;
        if !is_plain_number || self.begins_line || !next.continues(self) || next.precedes_unit() {
            return false;
        }
        let digits = self.text.strip_prefix("0x").unwrap_or(self.text);
        let may_be_quantity = may_be_quantity(before, self.text);
        if may_be_quantity && (next.begins_line || is_length(before, self.text)) {
            return true;
        }
        let follows_name = before.trim_end_matches(' ').ends_with(['=', ':']) && !labels::is_label(before);
        let can_be_value = !ends_with_length_label(before) || quantity(self.text).is_some();
        let stands_out =
            may_be_quantity || (digits.len() < LONG && digits.len() != next.text.trim_start_matches("0x").len());
        follows_name && can_be_value && stands_out
    }

    /// Whether a value follows it, as in `a=1`. The padding of base64 has none.
    fn is_label(&self) -> bool {
        let has_value = |rest: &str| rest.starts_with(|c: char| c.is_alphanumeric() || "[{(<-".contains(c));
        let has_quoted_value = |rest: &str| rest.strip_prefix(['"', '\'']).is_some_and(has_value);
        self.after.starts_with(':')
            || self.after.strip_prefix('=').is_some_and(|it| has_value(it) || has_quoted_value(it))
    }

    fn is_number(&self) -> bool {
        let text = self.text.strip_prefix('-').unwrap_or(self.text);
        let digits = text.strip_prefix("0x").unwrap_or(text);
        let is_capitalized = digits.starts_with(char::is_uppercase) && digits.ends_with(char::is_lowercase);
        // A time has three pairs, and a date has a longer year.
        let pairs = || text.split([':', '-']);
        let has_pairs = pairs().nth(3).is_some() && pairs().all(|pair| pair.len() == 2 && is_hex(pair));
        let is_long_typo = text.starts_with("00") && text.len() >= 2 * LONG && text.chars().all(char::is_alphanumeric);
        ((is_hex(digits) && !is_capitalized) || has_pairs || is_long_typo) && !self.is_label()
    }

    /// Whether it is a number like its neighbor, but for a wrong character. The run then fails, rather than ends early.
    fn is_typo_beside(&self, other: &Token<'_>) -> bool {
        let is_alike = self.text.len() == other.text.len() && self.text.chars().all(char::is_alphanumeric);
        let next = self.after.trim_start().split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default();
        let is_among_numbers = self.start > other.start && next.len() == self.text.len() && is_hex(next);
        let begins_with_digit = self.text.starts_with(|c: char| c.is_ascii_digit());
        is_alike && (begins_with_digit || is_among_numbers) && !self.is_label() && other.is_number()
    }
}

/// Splits a text at white space and punctuation. Times and bytes with colons stay whole.
fn tokens(text: &str) -> impl Iterator<Item = Token<'_>> {
    let is_delimiter = |c: char| c.is_whitespace() || "=\"'`[]{}()<>;|…".contains(c);
    let mut at = 0;
    std::iter::from_fn(move || {
        let rest = text.get(at..)?;
        let skipped = rest.find(|c| !is_delimiter(c) && !matches!(c, ',' | ':' | '.'))?;
        let (gap, rest) = rest.split_at(skipped);
        let (mut is_numeric, mut has_colon) = (true, false);
        let end = rest.char_indices().find(|&(index, c)| {
            let precedes_digit = || rest.as_bytes().get(index + 1).is_some_and(u8::is_ascii_hexdigit);
            let ends = match c {
                ':' => !(is_numeric && precedes_digit()),
                ',' => !(has_colon && precedes_digit()),
                _ => is_delimiter(c),
            };
            has_colon |= c == ':';
            is_numeric &= c.is_ascii_hexdigit() || matches!(c, ':' | '-' | 'T');
            ends
        });
        let word = rest.split_at(end.map_or(rest.len(), |(index, _)| index)).0.trim_end_matches('.');
        let token = Token {
            start: at + skipped,
            text: word,
            after: rest.get(word.len()..)?,
            begins_line: at == 0 || gap.contains('\n'),
        };
        at = token.end();
        Some(token)
    })
}

//! Finds a stray word in the middle of the bytes. Taking it for a label would drop the bytes on one side of it.

use super::candidate::{Candidate, LONG};
use super::digits::is_hex;
use super::{labels, whole};
use crate::input::reading::{Form, Reading};
use std::ops::Range;

/// Returns `found`, the bytes among the words of `text`, unless a word interrupts them.
pub(super) fn check(found: Candidate, text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    let stray = match found.form {
        Form::Hex | Form::HexList | Form::Decimal | Form::Octal => among_numbers(text, &found, reading),
        Form::Base64 => among_base64(text),
        _ => None,
    };
    let Some(before) = stray.and_then(|at| text.get(..at)) else { return Ok(found) };
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    Err(format!("a word interrupts the bytes in line {line}, column {column}: remove it, or keep only one part"))
}

/// Returns the offset of the first words that have the start of a message before them, and more numbers after them.
fn among_numbers(text: &str, found: &Candidate, reading: Reading<'_>) -> Option<usize> {
    let part = |range: Range<usize>| text.get(range).unwrap_or_default();
    let (mut phrases, mut start) = (phrases(text).peekable(), 0);
    while let Some(phrase) = phrases.next() {
        let end = phrases.peek().map_or(text.len(), |next| next.start);
        let (before, after) = (part(start..phrase.start), part(phrase.end..end));
        let is_only = start == 0 && end == text.len();
        start = phrase.end;

        let left = before.rsplit(|c| !is_numeric(c)).next().unwrap_or_default();
        let right = after.split(|c| !is_numeric(c)).next().unwrap_or_default();
        let has_colon = right.strip_prefix(':').is_some_and(|it| !left.contains(':') || it.starts_with([' ', '\n']));
        if has_colon || labels::is_label(part(phrase.clone())) {
            continue;
        }
        let is_stray = if is_only {
            // If the reading has all the numbers, the words were only a comment.
            let is_complete =
                || whole::read(&[before, after].concat(), reading).is_ok_and(|it| it.bytes == found.bytes);
            !is_time(left) && digits_from_zero(left) > 1 && continues(right) && !is_complete()
        } else {
            // In a log, words at either end of a line are labels and comments.
            let is_within_line = !left.trim_end_matches(' ').ends_with('\n');
            is_within_line && digits_from_zero(left) >= 2 * LONG && right.lines().next().is_some_and(continues)
        };
        if is_stray {
            return Some(phrase.start);
        }
    }
    None
}

/// Returns each sequence of words that only spaces separate. It has a letter that no number has.
fn phrases(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut letters = text.char_indices().filter(|&(at, c)| {
        let is_prefix = c == 'x' && text.get(..at).is_some_and(|before| before.ends_with('0'));
        c.is_alphabetic() && !c.is_ascii_hexdigit() && !is_prefix
    });
    let mut next = letters.next();
    std::iter::from_fn(move || {
        let (first, c) = next?;
        let mut end = first + c.len_utf8();
        let joins = |gap: &str| gap.chars().all(|c| c.is_alphabetic() || c == ' ') && !gap.contains("ff ff");
        loop {
            next = letters.next();
            match next.filter(|&(at, _)| text.get(end..at).is_some_and(joins)) {
                Some((at, c)) => end = at + c.len_utf8(),
                None => break,
            }
        }
        // The first and the last word may have hex digits at their ends, as "before" does.
        let start = text.get(..first)?.trim_end_matches(char::is_alphabetic).len();
        Some(start..text.len() - text.get(end..)?.trim_start_matches(char::is_alphabetic).len())
    })
}

fn is_numeric(c: char) -> bool {
    c.is_ascii_hexdigit() || c.is_whitespace() || matches!(c, ',' | ':' | 'x')
}

fn numbers(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).map(|it| it.trim_start_matches("0x")).filter(|it| is_hex(it))
}

/// Counts the digits from the first zero byte on, where nearly all of Kafka's data begins.
fn digits_from_zero(text: &str) -> usize {
    numbers(text).skip_while(|it| *it != "0" && !it.starts_with("00")).map(|it| it.len().max(2)).sum()
}

fn is_time(text: &str) -> bool {
    text.matches(':').count() == 2 && numbers(text).nth(4).is_none() && !text.trim_end().ends_with(':')
}

/// Whether the numbers after a word are more bytes, rather than a port, a size, a time or a word such as "a".
fn continues(text: &str) -> bool {
    /// The digits of a timestamp in milliseconds.
    const MAX_DECIMAL: usize = 13;
    let mut numbers = numbers(text);
    let Some(first) = numbers.next() else { return false };
    let is_decimal = first.len() <= MAX_DECIMAL && first.bytes().all(|byte| byte.is_ascii_digit());
    let is_quantity = is_decimal && !first.starts_with("00") && numbers.next().is_none();
    let has_digit = text.contains(|c: char| c.is_ascii_digit()) || first.starts_with("ff");
    has_digit && !is_quantity && !is_time(text)
}

/// Returns the offset of the first words between unfinished base64 and more of it.
fn among_base64(text: &str) -> Option<usize> {
    let is_base64 = |word: &str| word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/-_".contains(&byte));
    let (mut at, mut is_open, mut stray) = (0, false, None);
    for word in text.split_inclusive(' ') {
        let trimmed = word.split_whitespace().next().unwrap_or_default();
        if is_open && trimmed.chars().all(char::is_lowercase) && !word.contains('\n') && !labels::is_label(trimmed) {
            stray.get_or_insert(at);
        } else {
            let is_data =
                is_base64(trimmed.trim_end_matches('=')) && (trimmed.contains("AA") || trimmed.ends_with('='));
            if is_data && stray.is_some() {
                return stray;
            }
            let last = word.trim_end_matches(' ').rsplit(['\n', '=', ':']).next().unwrap_or_default();
            (is_open, stray) = (last.starts_with("AA") && is_base64(last), None);
        }
        at += word.len();
    }
    None
}

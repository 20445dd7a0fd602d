//! Finds an escaped string without quotes after the words of a log, as in `sent \x00\x00\x00\x1b`.

use super::candidate::Candidate;
use super::{strings, whole};
use crate::input::reading::Reading;

/// Splits a text where such a string begins. The string must have a zero byte, as nearly all of Kafka's data does.
pub(super) fn split(text: &str) -> Option<(&str, &str)> {
    if !text.contains('\\') {
        return None;
    }
    let zero = ["\\x00", "\\000", "\\0\\", "\\u0000"].iter().filter_map(|zero| text.find(zero)).min()?;
    let line = text.get(..zero)?.rfind('\n').map_or(0, |at| at + 1);
    let mut splits = text.get(line..=zero)?.match_indices('\\').map(|(at, _)| text.split_at(line + at));
    let (before, string) = splits.find(|(before, string)| {
        before.ends_with(|c: char| c.is_whitespace() || "=:,([{<>`".contains(c)) && strings::begins_with_byte(string)
    })?;
    // A single escape among words is the name of a byte, as in `unexpected \x00 in the header`.
    let is_single = string.matches('\\').nth(1).is_none() && string.split_whitespace().next()?.len() <= 8;
    let has_label = !before.trim().is_empty();
    (has_label && !is_single && !strings::ends_within_quotes(before)).then_some((before, string))
}

/// Reads the string that a text begins with. Nothing marks its end, so it ends where a message does, or else with its
/// line.
pub(super) fn read(text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    /// Each possible end costs a pass over the string.
    const MAX_ENDS: usize = 4;
    let (escaped, tail) = text.split_at(text.rfind('\\').unwrap_or(0));
    let tail = tail.lines().next().unwrap_or_default();
    let read_to = |end| whole::read(text.split_at(escaped.len() + end).0, reading);
    let ends = tail.match_indices([' ', '\t', ',', ';', ')', ']', '}', '>', '`']).map(|(end, _)| end);
    let message = ends.take(MAX_ENDS).filter_map(|end| read_to(end).ok()).find(|it| (reading.fits)(&it.bytes));
    match message {
        Some(message) => Ok(message.remark("ignored the text around the bytes")),
        None => Ok(read_to(tail.len())?.remark("read the string without quotes up to the end of its line")),
    }
}

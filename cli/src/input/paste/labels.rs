//! Finds the label before a value, such as `payload:`.

use super::sides::Side;

/// How far from a value its label is sought, in bytes.
pub(super) const NEAR: usize = 64;

pub(super) fn announces_bytes(label: &str) -> bool {
    const LABELS: &str = "base64 body buf buffer bytes data frame hex message msg packet payload raw value";
    LABELS.split(' ').any(|it| it == label) || Side::named_in(label).is_some()
}

/// Whether words introduce another value even without a colon, as in the message of a failed test.
pub(super) fn is_label(words: &str) -> bool {
    let label = label(words).to_ascii_lowercase();
    announces_bytes(&label) || ["actual", "expected", "got", "want"].contains(&label.as_str())
}

pub(super) fn begins_line(before: &str) -> bool {
    !near(before).rsplit('\n').next().unwrap_or_default().contains(char::is_alphanumeric)
}

/// The end of the text before a value.
pub(super) fn near(before: &str) -> &str {
    (before.len().saturating_sub(NEAR)..).find_map(|at| before.get(at..)).unwrap_or_default()
}

/// The last word before a value on its line. In a system call such as `write(3, `, it includes the descriptor, and
/// in a source location the line number.
pub(super) fn label(before: &str) -> String {
    let line = near(before).rsplit('\n').next().unwrap_or_default();
    if let Some(location) = line.split_whitespace().next_back().filter(|word| ends_with_source_location(word)) {
        // The file's name is left out, because a name such as `request.go` says nothing about the value.
        return location.rsplit('.').next().unwrap_or(location).to_owned();
    }
    let mut words = line.rsplit(|c: char| !c.is_alphabetic());
    let word = words.find(|word| word.len() > 1).unwrap_or_default();
    let call = line.strip_suffix(", ").and_then(|line| line.rsplit_once('('));
    let descriptor = call.map_or("", |(_, it)| it.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default());
    [word, descriptor].concat()
}

/// Whether a text ends with a source file and a line number, such as `main.go:42`.
pub(super) fn ends_with_source_location(text: &str) -> bool {
    const EXTENSIONS: &str = "c cc cpp cs erl ex go h java js kt php py rb rs scala swift ts zig";
    let (before, line) = text.split_at(text.trim_end_matches(|c: char| c.is_ascii_digit()).len());
    let Some(file) = before.strip_suffix(':') else { return false };
    let has_extension = |extension| file.strip_suffix(extension).is_some_and(|stem: &str| stem.ends_with('.'));
    !line.starts_with('0') && line.parse::<u16>().is_ok() && EXTENSIONS.split(' ').any(has_extension)
}

//! Collects the bytes in a log, a shell command or prose. Each entry contributes its likeliest value.

use super::candidate::{Candidate, LONG, TRUNCATED};
use super::labels::{NEAR, announces_bytes, begins_line, ends_with_source_location, label, near};
use super::pieces::{self, Piece};
use super::runs::{self, Run};
use super::{heading, unquoted, whole};
use crate::input::reading::Reading;
use crate::input::unicode;

/// Returns the bytes among the words of a text. Returns `None` if the text has no words, and is damaged instead.
pub(super) fn read(text: &str, reading: Reading<'_>) -> Result<Option<Candidate>, String> {
    let has_words = text.lines().any(has_word);
    let unquoted = text.trim().trim_matches(['"', '\'']);
    if !has_words && unquoted.len() < text.trim().len() {
        return Ok(whole::read(unquoted, reading)
            .ok()
            .map(|found| found.remark("ignored the quotes around the bytes")));
    }
    let mut pieces = Vec::new();
    let mut only = None;
    for (index, (line, entry)) in entries(text).enumerate() {
        let Some(Value { label, found, is_marked, lines_before, .. }) = value(entry, reading) else { continue };
        only = (index == 0 && is_marked && entry.len() == text.len()).then(|| found.clone());
        pieces::add(&mut pieces, Piece::new(line + lines_before, Some(label), found, reading))?;
    }
    let joined = pieces::join(pieces, reading);
    if !has_words {
        return Ok(joined.ok().flatten().filter(|it| it.is_message(reading)));
    }
    let none = "found no bytes in the text: expected hex, a dump, a byte list, an escaped string or base64";
    joined?.map(Ok).or(only).unwrap_or_else(|| Err(none.to_owned())).map(Some)
}

/// Whether a line has a word that is not a number in hex or base64.
pub(super) fn has_word(line: &str) -> bool {
    line.split(|c: char| !c.is_alphanumeric() && c != '\\').any(is_word)
}

fn is_word(word: &str) -> bool {
    word.len() > 1
        && word.chars().all(char::is_alphabetic)
        && !word.chars().all(|c| c.is_ascii_hexdigit())
        && !word.starts_with("AA")
}

/// Splits a text before each line with a word, and numbers the parts by their first line.
fn entries(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let (mut lines, mut rest) = ((1..).zip(text.split_inclusive('\n')).peekable(), text);
    std::iter::from_fn(move || {
        let (number, mut previous) = lines.next()?;
        let mut len = previous.len();
        // A blank line ends the bytes.
        let is_blank = |line: &str| line.trim().is_empty();
        while let Some((_, line)) = lines.next_if(|(_, line)| {
            let code = ["//", "/*", "# "].iter().fold(*line, |line, mark| line.split(mark).next().unwrap_or(line));
            let is_data = !has_word(code) && !is_blank(code) && !is_blank(previous);
            is_data || is_blank(line) || previous.ends_with(" \\\n") || runs::wraps(previous.trim_end(), line)
        }) {
            (previous, len) = (line, len + line.len());
        }
        let entry;
        (entry, rest) = rest.split_at(len);
        Some((number, entry))
    })
}

/// A sequence of bytes in an entry.
struct Value {
    label: String,
    found: Result<Candidate, String>,
    /// Whether brackets, quotes or a label set it apart from the words around it.
    is_marked: bool,
    /// The number of lines of the entry before it.
    lines_before: usize,
    rank: Rank,
}

/// How likely a value is the message. Earlier fields count more.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// It is too long for an ordinary number, and either fits or begins like a message.
    is_substantial: bool,
    /// It begins the line, or its label says that bytes follow.
    is_announced: bool,
    fits: bool,
    len: usize,
}

/// Returns the likeliest value of an entry.
fn value(entry: &str, reading: Reading<'_>) -> Option<Value> {
    let embedded = match unquoted::split(entry) {
        Some((before, string)) => Some((before, unquoted::read(string, reading))),
        None => whole::embedded(entry, reading).transpose().map(|found| (before_embedded(entry), found)),
    };
    let embedded = embedded.map(|(before, found)| {
        let rank = rank(&found, before, true, reading);
        Value { label: label(before), found, is_marked: true, lines_before: 0, rank }
    });
    // A run within a string or a list is only a part of it.
    if embedded.as_ref().is_some_and(|it| it.rank.is_substantial) {
        return embedded;
    }
    let text = join_literals(&without_comments(&unicode::plain_text(entry)));
    let (mut best, mut rivals): (Option<(Value, &str)>, usize) = (None, 0);
    for run in runs::find(&text) {
        let (run, remark) = heading::resolve(run, reading);
        let Some(mut value) = read_run(run, reading) else { continue };
        value.found = value.found.and_then(|found| Ok(remark?.into_iter().fold(found, Candidate::remark)));
        rivals += usize::from(value.rank.fits || value.rank.is_substantial);
        if best.as_ref().is_none_or(|(best, _)| value.rank > best.rank) {
            best = Some((value, run.before));
        }
    }
    let Some((best, before)) = best.filter(|(best, _)| embedded.is_none() || best.rank.is_substantial) else {
        return embedded;
    };
    let has_rival = rivals > usize::from(best.rank.fits || best.rank.is_substantial);
    let place = if best.label.is_empty() { "at its start".to_owned() } else { format!("after \"{}\"", best.label) };
    let remark = format!("the line has several values that could be the bytes: read the one {place}");
    let found = best.found.map(|found| found.remark_if(has_rival, remark));
    Some(Value { found, lines_before: before.matches('\n').count(), ..best })
}

/// Joins what source code or a shell splits over lines: `"00" + "1b"`, and a line that ends with a backslash.
fn join_literals(entry: &str) -> String {
    let mut joined = String::new();
    let mut parts = entry.split('"').enumerate().peekable();
    while let Some((index, part)) = parts.next() {
        let is_inside = index % 2 == 1;
        joined += part;
        let is_seam =
            |(_, gap): &(usize, &str)| gap.contains(['+', '\n']) && gap.chars().all(|c| " \t\n+\\".contains(c));
        if parts.next_if(|gap| is_inside && is_seam(gap)).is_none() && parts.peek().is_some() {
            joined.push('"');
        }
    }
    joined.replace("\\\n", "\n")
}

/// Removes each comment that follows bytes. Elsewhere, `#` and `//` are just punctuation.
fn without_comments(entry: &str) -> String {
    let mut has_bytes = false;
    let lines = entry.lines().map(|line| {
        let mut marks = line.match_indices(['/', '#']).map(|(at, _)| line.split_at(at)).take(NEAR);
        let comment = marks.find(|(code, comment)| {
            let is_mark = ["//", "/*", "#"].iter().any(|mark| comment.starts_with(mark)) && code.ends_with([' ', '\t']);
            is_mark
                && (has_bytes || runs::find(code).any(|run| run.begins_with_zero() || is_announced(run.before, true)))
        });
        has_bytes |= comment.is_some();
        comment.map_or(line, |(code, _)| code)
    });
    lines.flat_map(|line| [line, "\n"]).collect()
}

fn read_run(run: Run<'_>, reading: Reading<'_>) -> Option<Value> {
    let before = near(run.before).trim_end();
    let precedes_word = run.after.trim_start_matches(' ').starts_with(char::is_alphabetic);
    let is_log_text = ends_with_source_location(before) && !precedes_word;
    let is_marked = before.ends_with([':', '=', '"', '\'', '`']) || is_log_text || run.heading.is_some();
    // In prose, a short number is a count, a port or a version.
    if !is_marked && !begins_line(run.before) && !run.begins_with_zero() && run.text.len() < 2 * LONG {
        return None;
    }
    let is_truncated = ["...", "…"].iter().any(|mark| run.after.trim_start_matches(' ').starts_with(mark));
    let found = whole::read(run.text, reading)
        .map(|it| it.remark_if(is_truncated, TRUNCATED).remark("ignored the text around the bytes"));
    if found.is_err() && !run.is_data() {
        return None;
    }
    let looks_like_bytes = run.begins_with_zero() || run.text.contains(' ');
    let mut rank = rank(&found, run.before, looks_like_bytes, reading);
    rank.is_substantial &= found.is_ok() || run.text.len() >= 2 * LONG;
    Some(Value { label: label(run.before), found, is_marked, lines_before: 0, rank })
}

fn rank(found: &Result<Candidate, String>, before: &str, looks_like_bytes: bool, reading: Reading<'_>) -> Rank {
    let is_announced = is_announced(before, looks_like_bytes);
    let Ok(Candidate { bytes, .. }) = found else {
        return Rank { is_substantial: true, is_announced, ..Rank::default() };
    };
    let (fits, len) = ((reading.fits)(bytes), bytes.len());
    Rank { is_substantial: len >= LONG && (fits || bytes.first() == Some(&0)), is_announced, fits, len }
}

/// `may_lead` says whether the value counts at the start of a line, where a log has its date.
fn is_announced(before: &str, may_lead: bool) -> bool {
    (may_lead && begins_line(before)) || announces_bytes(&label(before).to_ascii_lowercase())
}

/// The text before the escaped string of an entry, or else before its longest list.
fn before_embedded(entry: &str) -> &str {
    const OPENING: [char; 4] = ['[', '{', '(', '<'];
    if let Some((before, _)) = entry.split_once('\\') {
        return before.rsplit_once(['"', '\'']).map_or("", |(before, _)| before);
    }
    let lists = entry.match_indices(OPENING).zip(entry.split(OPENING).skip(1));
    let longest = lists.max_by_key(|(_, list)| list.find([']', '}', ')', '>']).unwrap_or(list.len()));
    longest.map_or("", |((at, _), _)| entry.split_at(at).0)
}

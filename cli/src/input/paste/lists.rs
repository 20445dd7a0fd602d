//! Reads lists of numbers, such as `00:1b`, `0x00, 0x1b`, `[0, -56]` and `<Buffer 00 1b>`.

use super::candidate::{Candidate, Parsed, TRUNCATED};
use super::digits::is_hex;
use crate::input::reading::Form;

/// Within other text, shorter lists are thread numbers, array sizes and the like.
const MIN_EMBEDDED: usize = 4;

/// Reads a text that is a list and nothing else.
pub(super) fn bare(text: &str) -> Vec<Candidate> {
    readings(&without_comments(text), false)
}

/// Reads the one list in brackets within a text, such as a line of a log or of source code.
pub(super) fn in_brackets(text: &str) -> Parsed {
    // In a log, `#` and `//` before the list are not comments.
    let found = search(&without_comments(text))?;
    if found.is_empty() && text.trim().lines().count() == 1 { search(text) } else { Ok(found) }
}

fn search(text: &str) -> Parsed {
    const OPENING: [char; 4] = ['[', '{', '(', '<'];
    const CLOSING: [char; 4] = [']', '}', ')', '>'];
    let groups = || text.split(OPENING).skip(1);
    let is_alone = groups().filter(|group| !group.is_empty()).count() == 1 && text.trim_start().starts_with(OPENING);
    let (mut found, mut has_short) = (Vec::new(), false);
    for group in groups() {
        let (list, after) = group.split_once(CLOSING).unzip();
        let is_last = text.as_bytes().as_ptr_range().end == group.as_bytes().as_ptr_range().end;
        let list = list.unwrap_or(group);
        let is_long = words(list).count() >= MIN_EMBEDDED;
        let is_whole_text = is_alone && after.is_some_and(|after| !after.contains(char::is_alphanumeric));
        if !is_long && !is_whole_text {
            has_short |= words(list).count() > 1 && !readings(list, true).is_empty();
            continue;
        }
        let mut candidates = readings(list.strip_prefix("Buffer ").unwrap_or(list), true);
        candidates.retain(|it| it.form == Form::HexList || !list.starts_with("Buffer "));
        if candidates.is_empty() || (after.is_none() && !is_last) {
            if is_long && words(list).take(MIN_EMBEDDED).all(|word| item(word).is_some()) {
                return Err(describe_damage(list));
            }
        } else if found.is_empty() {
            found.extend(candidates.into_iter().map(|it| it.remark_if(after.is_none(), TRUNCATED)));
        } else {
            return Err("the text has several byte lists: keep one".to_owned());
        }
    }
    Ok(found.into_iter().map(|it| it.remark_if(has_short, "ignored lists of fewer than four numbers")).collect())
}

fn describe_damage(list: &str) -> String {
    let is_byte = |word| item(word).is_some_and(|it| [10, 16].iter().any(|&radix| it.byte(radix).is_some()));
    match words(list).position(|word| !is_byte(word)) {
        Some(index) => format!("element {} of the list is not a byte", index + 1),
        None => "the list mixes notations, or contains an expression".to_owned(),
    }
}

/// Removes comments and casts, and replaces character literals with numbers.
fn without_comments(text: &str) -> String {
    let text = text.replace("(byte)", "");
    let (mut plain, mut rest) = (String::new(), text.as_str());
    while let Some(c) = rest.chars().next() {
        let follows_space = plain.is_empty() || plain.ends_with(char::is_whitespace);
        let line_end = || rest.find('\n').unwrap_or(rest.len());
        let len = match rest.as_bytes() {
            [b'\'', byte @ b' '..=b'~', b'\'', ..] if *byte != b'\\' => {
                plain += &format!("{byte:#04x}");
                3
            }
            [b'/', b'*', ..] => {
                plain.push(' ');
                rest.find("*/").map_or(rest.len(), |at| at + 2)
            }
            // Base64 has `//`, too.
            [b'/', b'/', ..] if follows_space || plain.ends_with(',') => line_end(),
            [b'#', ..] | [b'/', b'/', b' ', ..] => line_end(),
            [b';' | b'%', b' ', ..] | [b'-' | b'<', b'-', ..] if follows_space && !precedes_byte(rest) => line_end(),
            _ => {
                plain.push(c);
                c.len_utf8()
            }
        };
        rest = rest.split_at(len).1;
    }
    plain
}

/// Whether the mark that `text` begins with is a separator, as in `00 ; 1b`.
fn precedes_byte(text: &str) -> bool {
    text.split_whitespace().nth(1).and_then(item).is_some_and(|it| it.digits.len() <= 3) && text.starts_with(';')
}

fn words(list: &str) -> impl Iterator<Item = &str> {
    list.split(|c: char| c.is_whitespace() || matches!(c, ',' | ';' | '|')).filter(|word| !word.is_empty())
}

/// An element of a list.
#[derive(Clone, Copy)]
struct Item<'a> {
    digits: &'a str,
    is_negative: bool,
    /// Whether a prefix or suffix marks it as hex.
    is_marked: bool,
}

fn item(word: &str) -> Option<Item<'_>> {
    let unsigned = word.strip_prefix('-');
    let word = unsigned.unwrap_or(word);
    let word = word.strip_suffix("u8").map_or(word, |word| word.trim_end_matches('_'));
    let marked = ["0x", "0X", "\\x", "$"].iter().find_map(|prefix| word.strip_prefix(prefix));
    let marked = marked.or(word.strip_suffix('h').filter(|digits| digits.len() == 2));
    let digits = marked.unwrap_or(word);
    is_hex(digits).then_some(Item { digits, is_negative: unsigned.is_some(), is_marked: marked.is_some() })
}

impl Item<'_> {
    fn byte(self, radix: u32) -> Option<u8> {
        let value = u8::from_str_radix(self.digits, if self.is_marked { 16 } else { radix }).ok()?;
        if self.is_negative { (value <= 128).then(|| value.wrapping_neg()) } else { Some(value) }
    }

    fn is_padded(self) -> bool {
        self.digits.len() > 1 && self.digits.starts_with('0')
    }
}

/// The separators that a list may have instead of white space and commas.
const SEPARATORS: [&str; 6] = [":", "-", ".", "_", "%", "0x"];

/// Splits a list at one of the [`SEPARATORS`], or into words. Allowing only one keeps offsets and timestamps from being data.
///
/// An item is many times larger than its text, so callers iterate again instead of collecting.
fn split<'a>(list: &'a str, separator: Option<&'a str>) -> Box<dyn Iterator<Item = Option<Item<'a>>> + 'a> {
    let Some(separator) = separator else { return Box::new(words(list).map(item)) };
    let lines = list.lines().map(str::trim).map(move |line| line.strip_prefix(separator).unwrap_or(line));
    let words = lines.flat_map(move |line| line.split_terminator(separator));
    Box::new(words.map(|word| item(word).filter(|it| it.digits.len() <= 2)))
}

fn readings(list: &str, has_brackets: bool) -> Vec<Candidate> {
    // Node ends a long list with `... 12 more bytes`.
    let cut = list.split_once("...").or_else(|| list.split_once('…'));
    let cut = cut.filter(|(_, after)| words(after).next().is_none() || words(after).nth(1) == Some("more"));
    let list = cut.map_or(list, |(list, _)| list);
    let is_list =
        |separator: &_| split(list, *separator).next().is_some() && split(list, *separator).all(|it| it.is_some());
    let Some(separator) = [None].into_iter().chain(SEPARATORS.map(Some)).find(is_list) else { return Vec::new() };
    let items = || split(list, separator).flatten();
    let unmarked = || items().filter(|it| !it.is_marked);
    let all = |radix| items().map(|it| it.byte(radix)).collect::<Option<Vec<_>>>();
    let has_width = |width| unmarked().all(|it| it.digits.len() == width);
    let is_padded = unmarked().any(Item::is_padded);
    let is_code = has_brackets || list.contains(',') || items().any(|it| it.is_marked);
    let has_numbers = unmarked().next().is_some() && (has_brackets || items().nth(1).is_some());

    let hex = if items().all(|it| it.digits.len() % 2 == 0 && !it.is_negative) {
        hex::decode(items().map(|it| it.digits).collect::<String>()).ok()
    } else {
        // Among `00` and `01`, a single digit is a typo.
        all(16).filter(|_| (!is_padded || has_width(2)) && unmarked().all(|it| !it.is_negative))
    };
    let decimal = if has_numbers && (!is_padded || has_width(3)) { all(10) } else { None };
    let octal = if has_numbers && is_padded && has_width(3) { all(8) } else { None };
    let is_hex_usual = has_width(2) || decimal.is_none();
    [(Form::Decimal, decimal, is_code && !is_padded), (Form::HexList, hex, is_hex_usual), (Form::Octal, octal, false)]
        .into_iter()
        .filter_map(|(form, bytes, is_usual)| Some(Candidate::new(form, bytes?).usual(is_usual)))
        .map(|candidate| candidate.remark_if(cut.is_some(), TRUNCATED))
        .collect()
}

//! Reads escaped strings, as programming languages and strace print them.

use super::candidate::{Candidate, Parsed, TRUNCATED};
use super::ellipsis;
use crate::input::reading::Form;
use crate::input::unicode::plain;

/// The most quoted strings in a text. Each takes memory, even if it is empty.
const MAX_LITERALS: usize = 100_000;

/// Reads the escaped string within a text.
pub(super) fn parse(text: &str, forced: Option<Form>) -> Parsed {
    let is_forced = matches!(forced, Some(Form::String | Form::RustString | Form::Latin1));
    if !is_forced && is_character_dump(text) {
        return Err("this looks like the output of od -c: use od -t x1, or --from string if spaces are data".to_owned());
    }
    let all = literals(text)?;
    if all.iter().any(Literal::has_bytes) || (is_forced && !text.contains("\\\\")) {
        return readings(&all);
    }
    // A log in JSON escapes the string a second time.
    let inner =
        all.iter().filter(|it| it.content.contains("\\\\")).filter_map(|it| unescape(it.content, Form::String).ok());
    let inner = String::from_utf8_lossy(&inner.collect::<Vec<_>>().join(&b","[..])).into_owned();
    let all = literals(&inner)?;
    if !all.iter().any(Literal::has_bytes) {
        return Ok(Vec::new());
    }
    Ok(readings(&all)?.into_iter().map(|it| it.remark("the string was escaped twice")).collect())
}

/// Whether a text begins with a numeric escape.
pub(super) fn begins_with_byte(text: &str) -> bool {
    matches!(text.as_bytes(), [b'\\', b'x' | b'0'..=b'7', ..] | [b'\\', b'u', b'0', b'0', ..])
}

/// Whether the last quoted string of a text is still open at its end.
pub(super) fn ends_within_quotes(text: &str) -> bool {
    literals(text).is_ok_and(|all| all.last().is_some_and(|last| last.after.is_none()))
}

/// Whether each character or escape stands alone, as in the output of `od -A n -c`.
fn is_character_dump(text: &str) -> bool {
    let is_cell = |word: &str| matches!(word.as_bytes(), [_] | [b'\\', _] | [b'0'..=b'3', b'0'..=b'7', b'0'..=b'7']);
    text.contains("\\0 ") && text.split_whitespace().all(is_cell)
}

/// A string in quotes.
#[derive(Clone, Copy)]
struct Literal<'a> {
    /// The text between the previous literal and this one.
    before: &'a str,
    quote: char,
    content: &'a str,
    /// The text up to the next literal, or `None` if the closing quote is missing.
    after: Option<&'a str>,
}

impl<'a> Literal<'a> {
    /// Whether it has a numeric escape. Every Kafka message needs one.
    fn has_bytes(&self) -> bool {
        let mut bytes = self.content.bytes();
        while bytes.any(|byte| byte == b'\\') {
            if matches!(bytes.next(), Some(b'x' | b'u' | b'0'..=b'7')) {
                return true;
            }
        }
        false
    }

    fn is_truncated(&self) -> bool {
        self.after.is_none_or(|after| after.starts_with("...") || after.starts_with('…'))
    }

    /// Whether it continues the previous literal: in source code, or as the next buffer of a `writev`.
    fn continues(&self) -> bool {
        self.before.chars().all(|c| c.is_whitespace() || matches!(c, '+' | '\\' | '.' | 'b'))
            || (self.before.ends_with("{iov_base=") && !self.before.contains('\n'))
    }

    /// The system call and the file descriptor, in a line of strace.
    fn call(&self) -> Option<(&'a str, &'a str)> {
        let (name, arguments) = self.before.lines().last()?.split_once('(')?;
        let descriptor = arguments.split_once(", ")?.0;
        descriptor.starts_with(|c: char| c.is_ascii_digit()).then_some((name.rsplit(' ').next()?, descriptor))
    }

    /// The number of bytes that its system call transferred, if it is the call's last buffer.
    fn transferred(&self) -> Option<usize> {
        let (call, result) = self.after?.lines().next()?.rsplit_once(" = ")?;
        let result: i64 = result.split(' ').next()?.parse().ok()?;
        call.trim_end().ends_with(')').then(|| usize::try_from(result).unwrap_or(0))
    }
}

fn literals(text: &str) -> Result<Vec<Literal<'_>>, String> {
    if text.trim_start().starts_with('\\') {
        return Ok(vec![Literal {
            before: "",
            quote: '"',
            content: text.trim_start().trim_end_matches('\n'),
            after: Some(""),
        }]);
    }
    let mut found: Vec<Literal<'_>> = Vec::new();
    let mut rest = text;
    while let Some((at, opening)) = rest.char_indices().find(|&(at, c)| opens(rest.split_at(at).0, c)) {
        let (before, inside) = (rest.split_at(at).0, rest.split_at(at + opening.len_utf8()).1);
        let quote = plain(opening).unwrap_or(opening);
        let (content, after) = match split_at_closing_quote(inside, opening) {
            Some((content, after)) => (content, Some(after)),
            None => (inside.trim_end().trim_end_matches(['.', '…']), None),
        };
        if let Some(previous) = found.last_mut() {
            previous.after = Some(before);
        }
        if found.len() == MAX_LITERALS {
            return Err(format!("the text has more than the limit of {MAX_LITERALS} quoted strings"));
        }
        found.push(Literal { before, quote, content, after });
        rest = after.unwrap_or_default();
    }
    Ok(found)
}

/// Splits the text after an opening quote into the string's content and what follows the string.
pub(super) fn split_at_closing_quote(text: &str, opening: char) -> Option<(&str, &str)> {
    let quote = plain(opening).unwrap_or(opening);
    let mut is_escaped = false;
    text.split_once(|c: char| {
        let closes = !is_escaped && (c == quote || (opening != quote && plain(c) == Some(quote)));
        is_escaped = c == '\\' && !is_escaped;
        closes
    })
}

/// Whether a character is an opening quote, and not the apostrophe in `can't`.
fn opens(before: &str, c: char) -> bool {
    match plain(c) {
        Some('"') => true,
        Some('\'') => !before.strip_suffix(['b', 'u']).unwrap_or(before).ends_with(char::is_alphanumeric),
        _ => false,
    }
}

fn readings(all: &[Literal<'_>]) -> Parsed {
    let has_bytes = |string: &&[Literal<'_>]| string.iter().any(Literal::has_bytes);
    let call = |string: &[Literal<'_>]| string.first()?.call().map(|(name, descriptor)| format!("{name} {descriptor}"));
    let mut strings: Vec<_> = all.chunk_by(|_, next| next.continues()).collect();
    let Some(first) = strings.iter().copied().find(has_bytes).or(strings.last().copied()) else {
        return Ok(Vec::new());
    };
    let first_call = call(first);
    if has_bytes(&first) {
        strings.retain(|string| has_bytes(string) || (first_call.is_some() && call(string) == first_call));
    }
    if strings.len() > 1 && (first_call.is_none() || strings.iter().any(|string| call(string) != first_call)) {
        return Err(
            "the text has several escaped strings: keep one, or the calls for one direction of a socket".to_owned()
        );
    }
    let pieces = || strings.iter().copied().flatten();
    if pieces().rev().skip(1).any(Literal::is_truncated) {
        return Err("a string before the last is truncated; strace -s 65536 prints more".to_owned());
    }
    if pieces().any(|it| it.after.is_some_and(|after| after.starts_with(" <repeats"))) {
        return Err("the string has a repeat mark of gdb: print the bytes with x/Nxb".to_owned());
    }
    let read = |form| {
        let mut bytes = Vec::new();
        for string in &strings {
            let start = bytes.len();
            for literal in *string {
                bytes.extend(unescape(literal.content, form)?);
            }
            // After a partial write, the next call repeats the rest.
            if let Some(len) = string.last().and_then(Literal::transferred).filter(|_| strings.len() > 1) {
                bytes.truncate(start.saturating_add(len));
            }
        }
        let mut candidate = Candidate::new(form, bytes)
            .remark_if(strings.len() > 1, format!("joined {} system calls", strings.len()))
            .remark_if(pieces().any(|it| it.content.contains('\n')), "ignored the line breaks in the string")
            .remark_if(pieces().any(Literal::is_truncated), TRUNCATED);
        // A printer that marks a cut after the string has not marked one within it.
        candidate.has_ellipsis = pieces().any(|it| ellipsis::is_in(it.content)) && !pieces().any(Literal::is_truncated);
        Ok::<_, String>(candidate)
    };
    let may_be_rust = pieces().all(|it| it.quote == '"') && first_call.is_none();
    let has_rust_prefix = pieces().all(|it| it.before.ends_with('b'));
    let rust = read(Form::RustString).ok().filter(|_| may_be_rust).map(|it| it.usual(has_rust_prefix));
    let (string, latin1) = (read(Form::String)?, read(Form::Latin1).ok());
    let is_usual =
        latin1.as_ref().is_none_or(|it| it.bytes == string.bytes) && !rust.as_ref().is_some_and(|it| it.is_usual);
    Ok([Some(string.usual(is_usual)), rust, latin1].into_iter().flatten().collect())
}

/// A byte, or a character that still needs an encoding.
enum Unit {
    Byte(u8),
    Char(char),
}

fn unescape(content: &str, form: Form) -> Result<Vec<u8>, String> {
    // A terminal may wrap a line anywhere, even within an escape.
    let content = content.replace('\n', "");
    let (mut bytes, mut chars) = (Vec::new(), content.chars());
    while let Some(c) = chars.next() {
        let at = bytes.len();
        let mut unit = Unit::Char(c);
        if c == '\\' {
            let (escaped, rest) =
                escape(chars.as_str(), form).ok_or_else(|| format!("invalid escape at byte {at} of the string"))?;
            (unit, chars) = (escaped, rest.chars());
        } else if plain(c).is_none() || c == '\u{a0}' && form != Form::Latin1 {
            return Err(format!(
                "invisible character U+{:04X} at byte {at} of the string: replace or escape it",
                u32::from(c)
            ));
        }
        match unit {
            Unit::Byte(byte) => bytes.push(byte),
            Unit::Char(char::REPLACEMENT_CHARACTER) => {
                return Err(format!(
                    "U+FFFD at byte {at} of the string: the original byte was lost when it was printed"
                ));
            }
            Unit::Char(c) if form == Form::Latin1 => bytes.push(u8::try_from(c).map_err(|error| error.to_string())?),
            Unit::Char(c) => bytes.extend(c.encode_utf8(&mut [0; 4]).bytes()),
        }
    }
    Ok(bytes)
}

/// Reads the escape after a backslash, and returns the text after it.
fn escape(text: &str, form: Form) -> Option<(Unit, &str)> {
    let (letter, rest) = text.split_at_checked(1)?;
    let number = |len| {
        let (digits, rest) = rest.strip_prefix('{').map_or(rest.split_at_checked(len), |rest| rest.split_once('}'))?;
        Some((u32::from_str_radix(digits, 16).ok().filter(|_| !digits.starts_with('+'))?, rest))
    };
    let byte = match letter.bytes().next()? {
        b'x' => return number(2).and_then(|(value, rest)| Some((Unit::Byte(value.try_into().ok()?), rest))),
        b'u' | b'U' => {
            let (value, rest) = number(if letter == "u" { 4 } else { 8 })?;
            return Some((Unit::Char(char::from_u32(value)?), rest));
        }
        b'0' if form == Form::RustString => 0,
        b'0'..=b'7' if form != Form::RustString => {
            let (digits, rest) = text.split_at(text.bytes().take(3).take_while(|it| matches!(it, b'0'..=b'7')).count());
            return Some((Unit::Byte(u8::from_str_radix(digits, 8).ok()?), rest));
        }
        b'a' => 0x07,
        b'b' => 0x08,
        b't' => b'\t',
        b'n' => b'\n',
        b'v' => 0x0b,
        b'f' => 0x0c,
        b'r' => b'\r',
        b'e' | b'E' => 0x1b,
        byte if byte.is_ascii_punctuation() => byte,
        _ => return None,
    };
    Some((Unit::Byte(byte), rest))
}

//! Turns pasted text into bytes.
//!
//! Each parser returns all readings that it finds. If there are several, the expected message decides. The notes name
//! the readings that lost, so a choice is never silent.

mod candidate;
mod digits;
mod dump;
mod lists;
mod packets;
mod strings;
mod words;

use super::reading::{Form, Reading};
use super::unicode;
use crate::value::count;
use candidate::{Candidate, Parsed, could_also_be};

/// The largest text whose form is detected. Plain hex has no limit.
const MAX_TEXT: usize = 64 << 20;

/// The bytes in a text.
#[derive(Debug)]
pub(super) struct Pasted {
    pub(super) bytes: Vec<u8>,
    pub(super) form: Form,
    /// How the text was read. Empty for plain hex without another reading.
    pub(super) notes: Vec<String>,
}

/// Reads a text in the form that `reading` names, or in any form.
pub(super) fn parse(input: &[u8], reading: Reading<'_>) -> Result<Pasted, String> {
    let input = unicode::utf8(input);
    if !input.is_empty() && !unicode::is_text(&input) {
        return Err("the input is binary, not text: omit --hex and --from".to_owned());
    }
    let forced = reading.form.filter(|&form| form != Form::Text);
    let mut candidates = candidates(&String::from_utf8_lossy(&input), forced, reading)?;
    if let Some(form) = forced {
        candidates.retain(|candidate| candidate.form == form);
    }
    let mut distinct: Vec<Candidate> = Vec::new();
    for mut candidate in candidates {
        if forced != Some(Form::Hex) {
            packets::unwrap(&mut candidate, reading)?;
        }
        match distinct.iter_mut().find(|other| other.bytes == candidate.bytes) {
            Some(other) => other.is_usual |= candidate.is_usual,
            None => distinct.push(candidate),
        }
    }
    let Candidate { form, bytes, mut remarks, .. } = distinct.remove(choose(&distinct, reading)?);
    remarks.extend(distinct.iter().map(|other| could_also_be(other.form)));
    if form != Form::Hex || !remarks.is_empty() {
        remarks.insert(0, format!("read {} from {}", count(bytes.len(), "byte", "bytes"), form.describe()));
    }
    Ok(Pasted { bytes, form, notes: remarks })
}

/// Reads hex digits and white space. Unlike [`parse`], it removes no markup.
pub(crate) fn plain_hex(input: &[u8]) -> Result<Vec<u8>, String> {
    digits::hex(&String::from_utf8_lossy(input)).map(|candidate| candidate.bytes)
}

/// Returns the readings of a text, the likeliest first.
fn candidates(text: &str, forced: Option<Form>, reading: Reading<'_>) -> Parsed {
    if text.len() > MAX_TEXT {
        let limit = format!("a text of more than {} MiB must be plain hex", MAX_TEXT >> 20);
        if forced.is_some_and(|form| form != Form::Hex) {
            return Err(limit);
        }
        let hex = digits::hex(text).map_err(|error| format!("{limit}: {error}"))?;
        return Ok(vec![hex.remark(limit)]);
    }
    // No offset or list element is this long, so only base64 could compete.
    let is_run = text.split_whitespace().next().is_some_and(|word| word.len() > 16 && !word.starts_with("AA"));
    if let Some(Ok(hex)) = (is_run && forced.is_none()).then(|| digits::hex(text)) {
        return Ok(vec![hex]);
    }
    let exact = unicode::without_markup(text);
    let text: String = exact.chars().filter_map(unicode::plain).collect();
    let hex = digits::hex(&text);
    match (forced, words::parse(&text, reading)) {
        (Some(Form::Words), Some(words)) => return Ok(vec![words]),
        (None, Some(words)) if words::is_from_od(&text) => return Ok(vec![hex?.usual(true), words]),
        // Swapping on weaker evidence would hide the bug of a client that writes little-endian numbers.
        (None, Some(words)) if text.trim().contains(' ') && (reading.fits)(&words.bytes) => {
            let hex = hex?;
            let differs = hex.bytes != words.bytes;
            return Ok(vec![hex.remark_if(differs, could_also_be(Form::Words))]);
        }
        _ => {}
    }
    let others = match forced {
        Some(Form::Hex) => return Ok(vec![hex?]),
        Some(Form::Dump | Form::Words | Form::Od | Form::Bits) => return dump::parse(&text, forced),
        Some(_) => return without_offsets(&exact, &text, forced),
        None => match dump::parse(&text, None) {
            Ok(dumps) if dumps.iter().any(|dump| dump.is_usual) || dumps.len() > 1 => Ok(dumps),
            Ok(dumps) => without_offsets(&exact, &text, None).map(|others| [others, dumps].concat()),
            Err(error) => Err(error),
        },
    };
    let hex = hex.map(|hex| hex.remark_if(digits::splits_bytes(&text), "joined groups with an odd number of digits"));
    rank(hex, others, reading)
}

/// Places the reading as plain hex among the others.
fn rank(hex: Result<Candidate, String>, others: Parsed, reading: Reading<'_>) -> Parsed {
    match (hex, others) {
        (Ok(hex), Ok(others)) => {
            // Plain hex wins if it fits. Otherwise it is the last resort, except against several better readings.
            let is_unlikely = others.len() > 1 && others.iter().all(|other| other.bytes != hex.bytes);
            let mut all: Vec<_> = others.into_iter().filter(|other| other.bytes != hex.bytes).collect();
            let is_first = !all.is_empty() && (reading.fits)(&hex.bytes);
            all.insert(if is_first { 0 } else { all.len() }, hex.usual(is_first || !is_unlikely));
            Ok(all)
        }
        (Ok(hex), Err(_)) if (reading.fits)(&hex.bytes) => Ok(vec![hex]),
        (Ok(_), Err(error)) => Err(format!("{error}; if every digit is data, use --from hex")),
        (Err(error), Ok(others)) if others.is_empty() => Err(error),
        (Err(_), others) => others,
    }
}

/// Tries the forms other than dumps. Those that cover the whole text come before those that are found within it.
fn without_offsets(exact: &str, text: &str, forced: Option<Form>) -> Parsed {
    let whole = |text: &str| lists::bare(text).into_iter().chain(digits::base64(text, forced)).collect::<Vec<_>>();
    let parsers: [&dyn Fn() -> Parsed; 4] =
        [&|| Ok(whole(text)), &|| strings::parse(exact, forced), &|| lists::in_brackets(text), &|| {
            let Some(value) = labeled_value(text) else { return Ok(Vec::new()) };
            Ok(whole(value).into_iter().map(|it| it.remark("ignored the label or quotes around the bytes")).collect())
        }];
    for parser in parsers {
        let found = parser()?;
        if found.iter().any(|candidate| forced.is_none_or(|form| form == candidate.form)) {
            return Ok(found);
        }
    }
    Ok(Vec::new())
}

/// Returns the value in `DEBUG sent: VALUE`, `data=VALUE` or `"VALUE"`.
fn labeled_value(text: &str) -> Option<&str> {
    let text = text.trim();
    let line = text.lines().next()?.trim_end_matches(['=', '"', '\'', ',', ';', '}', ' ']);
    let ends = [line.rfind(": "), line.rfind(":\""), line.rfind('='), line.strip_suffix(':').map(str::len)];
    let (label, value) = text.split_at(ends.into_iter().flatten().max().map_or(0, |at| at + 1));
    // Without a word, it may be an offset.
    let is_label = label.contains(|c: char| c.is_alphabetic() && !c.is_ascii_hexdigit() && c != 'x');
    let value = value.trim_end_matches([',', ';', '}']).trim().trim_matches(['"', '\'']);
    (is_label || label.is_empty()).then_some(value)
}

/// Returns the index of the only reading that fits, or else of the usual one.
fn choose(candidates: &[Candidate], reading: Reading<'_>) -> Result<usize, String> {
    let mut pool: Vec<_> = candidates.iter().enumerate().collect();
    if pool.len() > 1 && pool.iter().any(|(_, candidate)| (reading.fits)(&candidate.bytes)) {
        pool.retain(|(_, candidate)| (reading.fits)(&candidate.bytes));
    }
    match (pool.as_slice(), pool.iter().find(|(_, candidate)| candidate.is_usual)) {
        ([], _) => Err(format!("the text is not {}", reading.form.unwrap_or(Form::Text).describe())),
        ([(index, _)], _) | (_, Some((index, _))) => Ok(*index),
        _ => {
            let forms: Vec<_> = pool.iter().map(|(_, candidate)| candidate.form.describe()).collect();
            Err(format!("the text is ambiguous: it could be {}", forms.join(" or ")))
        }
    }
}

#[cfg(test)]
mod tests;

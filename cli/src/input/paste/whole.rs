//! Reads a text that holds one sequence of bytes.
//!
//! Each parser returns all readings that it finds. If there are several, the expected message decides. The remarks name
//! the readings that lost, so a choice is never silent.

use super::candidate::{Candidate, Parsed, could_also_be};
use super::{digits, dump, lists, packets, strings, words};
use crate::input::reading::{Form, Reading};
use crate::input::unicode;

/// The largest text whose form is detected. Only plain hex may be longer.
pub(super) const MAX_TEXT: usize = 64 << 20;

/// Reads a text without markup, in the form that `reading` names or in any form.
pub(super) fn read(text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    best(candidates(text, reading.forced(), reading)?, reading)
}

/// Reads the one escaped string or list in brackets within a text, if it has any.
pub(super) fn embedded(text: &str, reading: Reading<'_>) -> Result<Option<Candidate>, String> {
    let mut found = strings::parse(text, reading.forced())?;
    if found.is_empty() {
        found = lists::in_brackets(&unicode::plain_text(text))?;
    }
    found.retain(|candidate| reading.forced().is_none_or(|form| form == candidate.form));
    (!found.is_empty()).then(|| best(found, reading)).transpose()
}

fn best(mut candidates: Vec<Candidate>, reading: Reading<'_>) -> Result<Candidate, String> {
    if let Some(form) = reading.forced() {
        candidates.retain(|candidate| candidate.form == form);
    }
    let mut distinct: Vec<Candidate> = Vec::new();
    for mut candidate in candidates {
        if reading.forced() != Some(Form::Hex) {
            packets::unwrap(&mut candidate, reading)?;
        }
        match distinct.iter_mut().find(|other| other.bytes == candidate.bytes) {
            Some(other) => other.is_usual |= candidate.is_usual,
            None => distinct.push(candidate),
        }
    }
    let mut best = distinct.remove(choose(&distinct, reading)?);
    best.remarks.extend(distinct.iter().map(|other| could_also_be(other.form)));
    Ok(best)
}

/// Returns the readings of a text, the likeliest first.
pub(super) fn candidates(text: &str, forced: Option<Form>, reading: Reading<'_>) -> Parsed {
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
    let (exact, text) = (text, unicode::plain_text(text));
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
        Some(_) => return without_offsets(exact, &text, forced),
        None => match dump::parse(&text, None) {
            Ok(dumps) if dumps.iter().any(|dump| dump.is_usual) || dumps.len() > 1 => Ok(dumps),
            Ok(dumps) => without_offsets(exact, &text, None).map(|others| [others, dumps].concat()),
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
    let bare = || Ok(lists::bare(text).into_iter().chain(digits::base64(text, forced)).collect());
    let parsers: [&dyn Fn() -> Parsed; 3] = [&bare, &|| strings::parse(exact, forced), &|| lists::in_brackets(text)];
    for parser in parsers {
        let found = parser()?;
        if found.iter().any(|candidate| forced.is_none_or(|form| form == candidate.form)) {
            return Ok(found);
        }
    }
    Ok(Vec::new())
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

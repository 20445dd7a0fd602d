//! Decides whether the number that ends a heading is the first byte. In `len=53` it is not, but in `data: 53` it is.

use super::candidate::LONG;
use super::runs::{self, HeadingNumber, Place, Run};
use super::{labels, whole};
use crate::input::reading::Reading;
use kafka_view::frame;

/// Extends a run by the number in its heading, if that number is data. If both readings are possible, a remark names
/// the choice.
pub(super) fn resolve<'a>(run: Run<'a>, reading: Reading<'_>) -> (Run<'a>, Option<String>) {
    let Some(number) = run.heading else { return (run, None) };
    let Ok(extended) = whole::read(number.with_run, reading) else { return (run, None) };
    let rest = whole::read(run.text, reading).map(|found| found.bytes).unwrap_or_default();
    let extended_run = Run { before: number.before, text: number.with_run, ..run };
    if number.place == Place::Field {
        return match is_value_of_field(number, run, &rest, &extended.bytes, reading) {
            true => (run, Some(ignored(number))),
            false => (extended_run, Some(included(number)).filter(|_| !extended_run.begins_with_zero())),
        };
    }
    let is_field = is_length_field(number, &rest, &extended.bytes, reading);
    let counts_rest = runs::is_length(number.before, number.text) && runs::quantity(number.text) == Some(rest.len());
    let is_ambiguous = is_field && (reading.fits)(&rest);
    if counts_rest && !is_ambiguous {
        return (if is_field { extended_run } else { run }, None);
    }
    if is_field || begins_list(number) || is_data(number, run, &rest, &extended.bytes, reading) {
        (extended_run, Some(included(number)))
    } else {
        (run, Some(ignored(number)))
    }
}

fn included(number: HeadingNumber<'_>) -> String {
    format!("included {} in the bytes; delete it if it belongs to the heading", subject(number))
}

fn ignored(number: HeadingNumber<'_>) -> String {
    format!("ignored {}: if it is data, delete the words before it", subject(number))
}

fn subject(number: HeadingNumber<'_>) -> String {
    match labels::label(number.before).as_str() {
        "" => "the number at the end of a heading".to_owned(),
        label => format!("the number after \"{label}\""),
    }
}

/// Whether the number after a field's name is that field's value: only the bytes without it are a message, or it is a short
/// number before a long group of digits.
fn is_value_of_field(
    number: HeadingNumber<'_>,
    run: Run<'_>,
    rest: &[u8],
    extended: &[u8],
    reading: Reading<'_>,
) -> bool {
    let next_number = run.text.split_whitespace().next().unwrap_or_default();
    let is_short = !number.text.starts_with('0') && number.text.len() < LONG;
    let precedes_group = next_number.len() >= LONG && next_number.bytes().all(|byte| byte.is_ascii_hexdigit());
    (is_short && precedes_group) || ((reading.fits)(rest) && !(reading.fits)(extended))
}

/// Whether a length with leading zeros is the first field of the message. If neither reading is valid, the number has
/// to be as wide as a frame's length prefix.
fn is_length_field(number: HeadingNumber<'_>, rest: &[u8], extended: &[u8], reading: Reading<'_>) -> bool {
    let is_prefix = || extended.len() == frame::PREFIX + rest.len() && !(reading.fits)(rest);
    runs::is_padded_length(number.before, number.text) && ((reading.fits)(extended) || is_prefix())
}

/// Whether a length with leading zeros is spelled like the next number on its line, as in `len: 0x01 0x00`.
fn begins_list(number: HeadingNumber<'_>) -> bool {
    let line = number.with_run.lines().next().unwrap_or_default();
    let next = line.split([' ', '\t', ',']).filter(|word| !word.is_empty()).nth(1).unwrap_or_default();
    runs::is_padded_length(number.before, number.text) && next.starts_with("0x") && next.len() == number.text.len()
}

/// Weighs the label, the number's value and the expected message. `rest` is the bytes of the run, and `extended` also
/// includes the number.
fn is_data(number: HeadingNumber<'_>, run: Run<'_>, rest: &[u8], extended: &[u8], reading: Reading<'_>) -> bool {
    let counts_rest = number.text.parse() == Ok(rest.len());
    let rest_fits = (reading.fits)(rest);
    let completes_message = !rest_fits && (reading.fits)(extended);
    let next_number = run.text.split(|c: char| c.is_whitespace() || c == ',').next().unwrap_or_default();
    let shares_prefix = number.text.starts_with("0x") && next_number.starts_with("0x");
    let looks_like_rest = shares_prefix || number.text.len() == next_number.len();
    let punctuation = number.before.rsplit(char::is_alphanumeric).next().unwrap_or_default();
    if runs::is_length(number.before, number.text) {
        looks_like_rest && completes_message
    } else if labels::is_label(number.before) && punctuation.contains([':', '=']) {
        // The byte stays even if the message is valid without it, because it may be the bug that the user looks for.
        completes_message || (looks_like_rest && !counts_rest)
    } else {
        looks_like_rest && (completes_message || !(counts_rest || rest_fits))
    }
}

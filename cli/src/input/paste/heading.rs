//! Decides whether the number that ends a heading is the first byte. In `len=53` it is not, but in `data: 53` it is.
//!
//! After other words, as in `fd=12`, only the expected message can tell.

use super::candidate::LONG;
use super::runs::{self, HeadingNumber, Run};
use super::{labels, whole};
use crate::input::reading::Reading;
use kafka_view::frame;

/// Extends a run by the number in its heading, if that number is data. Also returns a remark that names the choice, or an
/// error if nothing decides it.
pub(super) fn resolve<'a>(run: Run<'a>, reading: Reading<'_>) -> (Run<'a>, Result<Option<String>, String>) {
    let Some(number) = run.heading else { return (run, Ok(None)) };
    let Ok(extended) = whole::read(number.with_run, reading) else { return (run, Ok(None)) };
    let rest = whole::read(run.text, reading).map(|found| found.bytes).unwrap_or_default();
    let extended_run = Run { before: number.before, text: number.with_run, ..run };
    let readings = Readings {
        rest_fits: (reading.fits)(&rest),
        extended_fits: (reading.fits)(&extended.bytes),
        counts_rest: runs::quantity(number.text) == Some(rest.len()),
    };
    let is_data = if runs::is_length(number.before, number.text) && runs::may_be_quantity(number.before, number.text) {
        let is_field = is_length_field(number, readings, extended.bytes.len() == frame::PREFIX + rest.len());
        if readings.counts_rest && !(is_field && readings.rest_fits) {
            return (if is_field { extended_run } else { run }, Ok(None));
        }
        is_field || begins_list(number) || (looks_like_rest(number, run) && readings.only_extended_fits())
    } else if announces_bytes(number.before) {
        // The byte stays even if the message is valid without it, because it may be the bug that the user looks for.
        readings.only_extended_fits() || (looks_like_rest(number, run) && !readings.counts_rest)
    } else if precedes_group(number, run) {
        false
    } else if readings.rest_fits != readings.extended_fits {
        readings.extended_fits
    } else if readings.counts_rest {
        false
    } else {
        return (run, Err(ambiguous(number)));
    };
    if is_data { (extended_run, Ok(Some(included(number)))) } else { (run, Ok(Some(ignored(number)))) }
}

/// What is known about the bytes of a run without the number, and with it.
#[derive(Clone, Copy)]
struct Readings {
    rest_fits: bool,
    extended_fits: bool,
    /// Whether the number is that of the bytes after it.
    counts_rest: bool,
}

impl Readings {
    const fn only_extended_fits(self) -> bool {
        self.extended_fits && !self.rest_fits
    }
}

fn ambiguous(number: HeadingNumber<'_>) -> String {
    format!("{} is ambiguous: delete it if it belongs to the heading, or else the words before it", subject(number))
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

/// Whether a text ends with a label such as `data:`.
fn announces_bytes(before: &str) -> bool {
    let punctuation = before.rsplit(char::is_alphanumeric).next().unwrap_or_default();
    labels::is_label(before) && punctuation.contains([':', '='])
}

/// Whether it is a short number before a long group of digits. No tool prints bytes like that.
fn precedes_group(number: HeadingNumber<'_>, run: Run<'_>) -> bool {
    let next_number = run.text.split_whitespace().next().unwrap_or_default();
    let is_short = !number.text.starts_with('0') && number.text.len() < LONG;
    is_short && next_number.len() >= LONG && next_number.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether a length with leading zeros is the first field of the message. If neither reading is valid, the number has
/// to be as wide as a frame's length prefix.
fn is_length_field(number: HeadingNumber<'_>, readings: Readings, is_as_wide_as_prefix: bool) -> bool {
    let is_prefix = is_as_wide_as_prefix && !readings.rest_fits;
    runs::is_padded_length(number.before, number.text) && (readings.extended_fits || is_prefix)
}

/// Whether a length with leading zeros is spelled like the next number on its line, as in `len: 0x01 0x00`.
fn begins_list(number: HeadingNumber<'_>) -> bool {
    let line = number.with_run.lines().next().unwrap_or_default();
    let next = line.split([' ', '\t', ',']).filter(|word| !word.is_empty()).nth(1).unwrap_or_default();
    runs::is_padded_length(number.before, number.text) && next.starts_with("0x") && next.len() == number.text.len()
}

/// Whether the number is written like the first one of the run.
fn looks_like_rest(number: HeadingNumber<'_>, run: Run<'_>) -> bool {
    let next_number = run.text.split(|c: char| c.is_whitespace() || c == ',').next().unwrap_or_default();
    let shares_prefix = number.text.starts_with("0x") && next_number.starts_with("0x");
    shares_prefix || number.text.len() == next_number.len()
}

//! Decides whether `...` within an escaped string is data, or marks bytes that a printer or a person left out.

use super::candidate::{Candidate, TRUNCATED};
use crate::input::reading::{Form, Reading};

const MARKS: [&str; 2] = ["...", "…"];

/// Whether the text of a string has an ellipsis.
pub(super) fn is_in(content: &str) -> bool {
    MARKS.iter().any(|mark| content.contains(mark))
}

/// Keeps an ellipsis as data if the bytes are the expected message with it. Otherwise the string is incomplete.
pub(super) fn resolve(mut found: Candidate, reading: Reading<'_>) -> Result<Candidate, String> {
    // A form on the command line asks for every character.
    if !found.has_ellipsis || reading.form != Some(Form::Text) {
        return Ok(found);
    }
    if (reading.fits)(&found.bytes) {
        return Ok(found.remark("read \"...\" in the string as data, not as a mark for missing bytes"));
    }
    let front = MARKS.iter().find_map(|mark| found.bytes.strip_suffix(mark.as_bytes()));
    let Some(len) = front.map(<[u8]>::len) else {
        return Err(format!(
            "\"...\" in the string seems to mark missing bytes: print all bytes, or if it is data, pass {}",
            found.form.option()
        ));
    };
    found.bytes.truncate(len);
    let remark = format!("if the final \"...\" is data, pass {} to keep it", found.form.option());
    Ok(found.remark(TRUNCATED).remark(remark))
}

//! Turns pasted text into bytes.
//!
//! The steps go from the outside in: fenced blocks, a shell prompt, the two directions of a connection, the entries of a
//! log, and the notation of the bytes. Each step adds a note about what it chose or ignored.

mod blocks;
mod candidate;
mod digits;
mod dump;
mod ellipsis;
mod escaped_dump;
mod heading;
mod labels;
mod lists;
mod log;
mod packets;
mod pieces;
mod runs;
mod sides;
mod stray;
mod strings;
mod text_column;
mod unquoted;
mod whole;
mod wireshark;
mod words;

use super::reading::{Form, Reading};
use super::unicode;
use crate::value::count;
use candidate::{Candidate, column_differs};
use pieces::Piece;
use sides::Side;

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
        return Err("the input is binary, not text: omit --hex and --from, or save the text as UTF-8".to_owned());
    }
    let text = String::from_utf8_lossy(&input);
    let read = if text.len() > whole::MAX_TEXT { whole::read } else { document };
    // Undecodable bytes do no harm in a comment or a text column, so they are reported only with an error.
    let found = read(&text, reading).map_err(|error| match unicode::encoding_error(&input) {
        Some(cause) => format!("{error}\n  {cause}"),
        None => error,
    })?;
    let Candidate { form, bytes, mut remarks, .. } = ellipsis::resolve(found, reading)?;
    if form != Form::Hex || !remarks.is_empty() {
        remarks.insert(0, format!("read {} from {}", count(bytes.len(), "byte", "bytes"), form.describe()));
    }
    Ok(Pasted { bytes, form, notes: remarks })
}

/// Reads the fenced blocks within prose, or else the whole text.
fn document(text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    let mut pieces = [Vec::new(), Vec::new()];
    for block in blocks::fenced(text) {
        let found = session(block.text, reading);
        if found.is_ok() || runs::has_bytes(block.text) {
            let [first, second] = &mut pieces;
            let side = if Side::named_in(block.introduction) == Some(Side::Second) { second } else { first };
            pieces::add(side, Piece::new(block.line, None, found, reading))?;
        }
    }
    let found = match pieces.map(|pieces| pieces::join(pieces, reading).transpose()) {
        [Some(first), Some(second)] => sides::choose([first, second], reading),
        [Some(found), None] | [None, Some(found)] => found,
        [None, None] => return session(text, reading),
    };
    found.map(|found| found.remark("ignored the text outside the fenced blocks"))
}

/// Reads the output of a shell command, or the command itself if the message is there.
fn session(text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    let output = connection(&unicode::without_markup(text), reading);
    let command = blocks::command(text).and_then(|line| one_direction(line, reading).ok());
    let Some(command) = command.filter(|command| !command.bytes.is_empty()) else { return output };
    let (command_fits, is_blank) =
        ((reading.fits)(&command.bytes), output.as_ref().is_ok_and(|it| it.bytes.is_empty()));
    match output {
        Ok(output) if !is_blank && (!command_fits || (reading.fits)(&output.bytes)) => {
            Ok(output.remark_if(command_fits, "ignored the bytes in the shell command"))
        }
        Err(error) if !command_fits => Err(error),
        _ => Ok(command.remark_if(!is_blank, "read the shell command, and ignored its output")),
    }
}

/// Reads one direction of a text that may have both.
fn connection(text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    if reading.forced() == Some(Form::Hex) {
        return whole::read(text, reading);
    }
    if let Some(sides) = wireshark::sides(text)? {
        return sides::choose(sides.map(|side| whole::read(&side, Reading { form: None, ..reading })), reading);
    }
    let Some(log) = escaped_dump::unfold(text) else { return without_text_column(text, reading) };
    match labeled_direction(&log.without_dumps, reading) {
        // The dumps were only a detail beside the message.
        Ok(found) if found.is_message(reading) => Ok(found.remark("ignored the dumps in JSON strings")),
        _ => labeled_direction(&log.with_dumps, reading)
            .map(|found| found.remark("read only the dumps, after splitting JSON strings into lines"))
            .map_err(|error| format!("after splitting JSON strings into lines: {error}")),
    }
}

/// Reads one direction of a log that may have dumps without offsets. The words in their text column are not labels.
fn without_text_column(text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    let stripped = text_column::strip(text).filter(|_| reading.forced() != Some(Form::Dump));
    let Some(stripped) = stripped else { return labeled_direction(text, reading) };
    let found = labeled_direction(&stripped.text, reading)?.remark("ignored the text column");
    Ok(match stripped.differing_line {
        Some(line) => found.remark(column_differs(line)),
        None => found,
    })
}

/// Reads one direction of a log whose labels may name both.
fn labeled_direction(text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    let sides = sides::split(text).map(|sides| {
        sides.map(|side| Some(one_direction(&side, reading)).filter(|found| has_message(found, &side, reading)))
    });
    match sides {
        Some([Some(first), Some(second)]) => sides::choose([first, second], reading),
        _ => one_direction(text, reading),
    }
}

/// Whether the lines of one direction have bytes, even damaged ones, rather than only words and numbers.
fn has_message(found: &Result<Candidate, String>, text: &str, reading: Reading<'_>) -> bool {
    match found {
        Ok(found) => found.bytes.first() == Some(&0) || (reading.fits)(&found.bytes) || dump::is_dump(text),
        Err(_) => runs::has_bytes(text),
    }
}

/// Reads a text as one sequence of bytes, or else collects the bytes among its words.
fn one_direction(text: &str, reading: Reading<'_>) -> Result<Candidate, String> {
    let whole = whole::read(text, reading);
    let is_settled = whole.as_ref().is_ok_and(|it| it.form == Form::Hex || (reading.fits)(&it.bytes));
    if is_settled || reading.forced() == Some(Form::Hex) || dump::is_dump(&unicode::plain_text(text)) {
        return whole;
    }
    match (whole, log::read(text, reading)) {
        // The list or string was only a detail beside the message.
        (Ok(_), Ok(Some(found))) if found.is_message(reading) => Ok(found),
        (Ok(found), _) => Ok(found),
        (Err(_), Ok(Some(found))) => stray::check(found, &unicode::plain_text(text), reading),
        (Err(_), Err(error)) | (Err(error), Ok(None)) => Err(error),
    }
}

#[cfg(test)]
mod tests;

//! `json --lines` and `encode --lines`: answers each line of JSON with one line, even if the input is invalid.

mod answer;
pub(crate) mod decode;
pub(crate) mod encode;
mod line;
mod sequences;
mod with_header;

use crate::error::{Error, Fault};
use crate::input::{cannot_read, to_utf8};
use crate::inspect::secrets::{Mask, Secrets};
use crate::limits;
use std::collections::BTreeSet;
use std::io::{self, BufRead, Read, Write};

/// Runs `json --lines`.
pub(crate) fn decode_all(
    secrets: Secrets,
    input: &mut dyn BufRead,
    out: &mut dyn Write,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let mask = Mask::for_conversion(secrets);
    answer_all(input, out, |_, line, out| {
        decode::answer(line, &mask, out)?;
        mask.report(notes)
    })
}

/// Runs `encode --lines`. Each dropped field gets one note, because a program may never read the notes.
pub(crate) fn encode_all(input: &mut dyn BufRead, out: &mut dyn Write, notes: &mut dyn Write) -> Result<(), Error> {
    let mut reported = BTreeSet::new();
    answer_all(input, out, |number, line, out| {
        for dropped in encode::answer(line, out)?.iter().filter(|dropped| reported.insert(dropped.field)) {
            writeln!(notes, "kafka-view: note: line {number}: {dropped}")?;
        }
        Ok(())
    })
}

/// Passes each line and its number to `answer`. A line above the limit is the last, because it may never end.
fn answer_all(
    input: &mut dyn BufRead,
    out: &mut dyn Write,
    mut answer: impl FnMut(u64, &[u8], &mut dyn Write) -> io::Result<()>,
) -> Result<(), Error> {
    let mut input = to_utf8(input);
    for number in 1.. {
        let mut line = Vec::new();
        let read = input.by_ref().take(limits::JSON.most as u64).read_until(b'\n', &mut line);
        if read.map_err(|error| cannot_read("-", &error))? == 0 {
            break;
        }
        if line.len() == limits::JSON.most && !line.ends_with(b"\n") {
            answer::write_failure(&Fault::new(format!("the line exceeds {}", limits::JSON)), out)?;
            return Err(Error::input(format_args!("line {number} exceeds {}", limits::JSON)));
        }
        answer(number, line.trim_ascii_end(), out)?;
        // A program may wait for this answer before it writes the next line.
        out.flush()?;
    }
    Ok(())
}

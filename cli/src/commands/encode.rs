//! `encode`: converts JSON to a message body.

use super::coding::Coding;
use crate::error::Error;
use crate::input::{self, json::encode};
use crate::output::text::Text;
use std::io::{BufRead, Write};

/// The bytes to convert to hex at once, so that the whole text is never in memory.
const HEX_CHUNK_LEN: usize = 4096;

/// Runs the command.
pub(crate) fn run(
    args: &Coding,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let message = args.message()?;
    let version = args.required_version(message)?;
    let source = input::read_json(&args.input, stdin)?;
    let json = input::parse_json("JSON", &source)?;
    let (bytes, dropped) = encode(message, version, &json, &[]).map_err(Error::input)?;
    for field in dropped {
        writeln!(notes, "kafka-view: note: {field}")?;
    }
    if args.hex {
        for chunk in bytes.chunks(HEX_CHUNK_LEN) {
            write!(text.out, "{}", hex::encode(chunk))?;
        }
        writeln!(text.out)?;
    } else {
        text.out.write_all(&bytes)?;
    }
    Ok(())
}

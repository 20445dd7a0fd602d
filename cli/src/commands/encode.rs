//! `encode`: converts JSON to a message body.

use super::coding::Coding;
use crate::error::Error;
use crate::input::{self, json::encode};
use crate::output::text::Text;
use crate::value::Hex;
use std::io::{BufRead, Write};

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
        writeln!(text.out, "{}", Hex(&bytes))?;
    } else {
        text.out.write_all(&bytes)?;
    }
    Ok(())
}

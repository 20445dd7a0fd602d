//! Reads the bytes or the JSON of an input. Every subcommand that takes text comes through here.

use super::document::{Document, ParseError};
use super::files::{cannot_read, name, open, read_to_end};
use super::reading::{Form, Reading};
use super::signature::Signature;
use super::{paste, unicode};
use crate::error::Error;
use crate::limits;
use crate::value::safe;
use std::io::{BufRead, Write};

/// Reads a file, or standard input for `-`, as binary or as text. `notes` gets the form that was recognized.
pub(crate) fn read_as(
    input: &str,
    reading: Reading<'_>,
    stdin: &mut dyn BufRead,
    notes: &mut dyn Write,
) -> Result<Vec<u8>, Error> {
    let (mut file, size) = open(input, stdin)?;
    let signature = recognize(input, &mut file, reading)?;
    let limit = if matches!(reading.form, None | Some(Form::Binary)) { reading.limit } else { limits::INPUT };
    let content = read_to_end(input, &mut file, size, limit).map_err(|error| match signature {
        Some(signature) => Error::Input(vec![error.to_string(), signature.advice(&name(input))]),
        None => error,
    })?;
    let bytes = to_bytes(input, content, reading, notes)?;
    if bytes.len() > reading.limit.most {
        return Err(Error::input(format_args!("{} exceeds {}", name(input), reading.limit)));
    }
    Ok(bytes)
}

/// Looks at the first bytes of an input, and refuses a capture unless the command line says that the bytes are meant as they are.
pub(crate) fn recognize(input: &str, file: &mut dyn BufRead, reading: Reading<'_>) -> Result<Option<Signature>, Error> {
    match Signature::of(file.fill_buf().map_err(|error| cannot_read(input, &error))?) {
        Some(Signature::Capture) if reading.form != Some(Form::Binary) => {
            Err(Error::input(Signature::Capture.advice(&name(input))))
        }
        signature => Ok(signature),
    }
}

/// Like [`read_as`], for content that has been read.
pub(crate) fn to_bytes(
    input: &str,
    content: Vec<u8>,
    reading: Reading<'_>,
    notes: &mut dyn Write,
) -> Result<Vec<u8>, Error> {
    let place = if input == "-" { String::new() } else { format!("{}: ", safe(input)) };
    match reading.form {
        None if unicode::is_text(&content) && !(reading.fits)(&content) => match paste::parse(&content, reading) {
            // The byte grid of such a text would show its secrets.
            Ok(pasted) if pasted.bytes.len() > 1 => Err(Error::input(format_args!(
                "{} is text that looks like {}: add --hex, or --from binary to read it as it is",
                name(input),
                pasted.form.describe()
            ))),
            _ => {
                writeln!(notes, "kafka-view: note: {place}the input looks like text; --hex reads bytes from text")?;
                Ok(content)
            }
        },
        None | Some(Form::Binary) => Ok(content),
        Some(_) => {
            let pasted =
                paste::parse(&content, reading).map_err(|error| Error::input(format_args!("{place}{error}")))?;
            pasted.notes.iter().try_for_each(|note| writeln!(notes, "kafka-view: note: {place}{note}"))?;
            Ok(pasted.bytes)
        }
    }
}

/// Reads a file, or standard input for `-`, as the text for [`parse_json`].
pub(crate) fn read_json(input: &str, stdin: &mut dyn BufRead) -> Result<Vec<u8>, Error> {
    let (file, size) = open(input, stdin)?;
    read_to_end(input, &mut unicode::to_utf8(file), size, limits::JSON)
}

/// Parses the text of an input. `subject` says in an error what is invalid.
pub(crate) fn parse_json<'t>(subject: &str, text: &'t [u8]) -> Result<Document<'t>, Error> {
    Document::parse(text).map_err(|error| match error {
        ParseError::TooManyValues => Error::input(format_args!("the {subject} exceeds {}", limits::JSON_VALUES)),
        ParseError::Invalid(error) => {
            let reason = unicode::encoding_error(text).unwrap_or_else(|| error.to_string());
            Error::input(format_args!("invalid {subject}: {reason}"))
        }
    })
}

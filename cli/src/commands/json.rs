//! `json`: converts a message body to JSON, in the format of Kafka's own converters.

pub use crate::input::json::{Unknown, encode};
pub use crate::names::camel_case;
pub use crate::output::json::{Decoded, decode};

use super::coding::Coding;
use crate::error::Error;
use crate::input;
use crate::output::json::decode_with_path;
use crate::output::text::Text;
use crate::value::{count, safe};
use std::io::{BufRead, Write};

/// Runs the command. Notes that are not part of the output go to `notes`.
pub(crate) fn run(
    args: &Coding,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let (message, version) = args.message_and_version()?;
    let bytes = input::read_bytes(&args.input, args.hex, stdin)?;
    let decoded = decode_with_path(message, version, &bytes).map_err(Error::input)?;
    writeln!(text.out, "{}", safe(&format!("{:#}", decoded.json)))?;
    for Unknown { path, tag, bytes } in &decoded.unknown {
        let path = if path.is_empty() { message.name() } else { path };
        writeln!(notes, "kafka-view: note: unknown tagged field {tag} in {path}: {}", hex::encode(bytes))?;
    }
    if decoded.rest > 0 {
        let at = bytes.len().saturating_sub(decoded.rest);
        let rest = count(decoded.rest, "byte", "bytes");
        writeln!(notes, "kafka-view: note: {rest} after the body, from byte {at} on; Kafka ignores them")?;
    }
    Ok(())
}

//! `json`: converts a message body to JSON, in the format of Kafka's own converters.

pub use crate::input::json::{Unknown, encode};
pub use crate::names::camel_case;
pub use crate::output::json::{Decoded, decode};

#[doc(hidden)]
pub use crate::compat::json::*;

use super::coding::Coding;
use super::shared::Shared;
use crate::error::Error;
use crate::input::{self, Reading};
use crate::inspect::{secrets::Mask, shape};
use crate::output::json::decode_with_path;
use crate::output::text::Text;
use crate::value::{count, safe};
use kafka_view::schema::MessageKind;
use std::io::{BufRead, Write};

/// Runs the command. Notes that are not part of the output go to `notes`.
pub(crate) fn run(
    args: &Coding,
    shared: &Shared,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let (message, version) = args.message_and_version()?;
    let is_response = message.schema().kind == MessageKind::Response;
    let fits = |bytes: &[u8]| shape::is_body(bytes, message, version);
    let bytes =
        input::read_as(&args.input, Reading { is_response, fits: &fits, ..shared.reading(args.hex) }, stdin, notes)?;
    if let Some(hint) = shape::body_hint(&bytes, message, version) {
        writeln!(notes, "kafka-view: hint: {hint}")?;
    }
    let mask = Mask::new(shared.secrets, true);
    let bytes = mask.body(&bytes, 0, message, version);
    let decoded = decode_with_path(message, version, &bytes).map_err(Error::input)?;
    writeln!(text.out, "{}", safe(&format!("{:#}", decoded.json)))?;
    mask.report(notes)?;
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

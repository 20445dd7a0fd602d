//! `json`: converts a message body to JSON, in the format of Kafka's own converters.

use super::coding::Coding;
use super::secrets::SecretOptions;
use crate::error::Error;
use crate::input::{self, Form, Reading};
use crate::inspect::body::{Body, Struct};
use crate::inspect::{prefix::Layout, prefix::Prefix, secrets::Mask, shape};
use crate::output::body_json::struct_json;
use crate::output::text::Text;
use crate::value::{Hex, count};
use clap::Args;
use kafka_view::schema::MessageKind;
use std::io::{self, BufRead, BufWriter, Write};

/// Arguments of `json`.
#[derive(Debug, Args)]
pub(crate) struct Json {
    #[command(flatten)]
    pub coding: Coding,
    /// The form of the input, if --hex does not detect the right one
    #[arg(long, value_name = "FORM", conflicts_with = "lines")]
    pub from: Option<Form>,
    #[command(flatten)]
    pub secrets: SecretOptions,
}

/// Runs the command. Notes that are not part of the output go to `notes`.
pub(crate) fn run(
    json: &Json,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let args = &json.coding;
    let secrets = json.secrets.into();
    let message = args.message()?;
    if args.version.is_some() || message.schema().kind != MessageKind::Data {
        args.required_version(message)?;
    }
    let is_response = message.schema().kind == MessageKind::Response;
    let fits = |bytes: &[u8]| Layout::of(bytes, message, args.version).is_ok_and(|layout| layout.is_exact(bytes));
    let reading =
        Reading { is_response, is_stream: false, fits: &fits, ..Reading::frames(Form::chosen(json.from, args.hex)) };
    let bytes = input::read_as(&args.input, reading, stdin, notes)?;
    let layout = Layout::of(&bytes, message, args.version)?;
    let (version, start) = (layout.version, layout.start());
    if let Some(note) = layout.note(&bytes, args.version) {
        writeln!(notes, "kafka-view: note: {note}")?;
    }
    if let Some(hint) = shape::body_version_hint("the input", &bytes, message, version) {
        writeln!(notes, "kafka-view: hint: {hint}")?;
    }
    if let Some(hint) = shape::body_hint(&bytes, message, version) {
        writeln!(notes, "kafka-view: hint: {hint}")?;
    }
    let mask = Mask::for_conversion(secrets);
    let masked = mask.body(&bytes, start, message, version);
    let decoded = Body::decode(message, version, &masked, start);
    // Some clients state a version, but omit its last fields.
    if decoded.as_ref().is_err_and(|fault| fault.missing.is_some()) && layout.prefix != Prefix::None {
        note_start(&bytes, layout, args.version.is_some(), &Mask::new(secrets), notes)?;
    }
    let decoded = decoded.map_err(Error::input)?;
    struct_json(decoded.fields.clone()).write_indented(text.out)?;
    mask.report(notes)?;
    note_unknown(&decoded.fields, message.name(), notes)?;
    if decoded.rest > 0 {
        let at = bytes.len().saturating_sub(decoded.rest);
        let rest = count(decoded.rest, "byte", "bytes");
        writeln!(notes, "kafka-view: note: {rest} after the body, from byte {at} on; Kafka ignores them")?;
    }
    Ok(())
}

/// Shows the tagged fields that the JSON has no place for.
fn note_unknown(fields: &Struct<'_>, message: &str, notes: &mut dyn Write) -> io::Result<()> {
    // Standard error has no buffer of its own.
    let mut notes = BufWriter::new(notes);
    let mut written = Ok(());
    fields.each_unknown("", &mut |path, field| {
        let path = if path.is_empty() { message } else { path };
        if written.is_ok() {
            written =
                writeln!(notes, "kafka-view: note: unknown tagged field {} in {path}: {}", field.tag, Hex(field.bytes));
        }
    });
    written.and_then(|()| notes.flush())
}

/// Shows the fields of a cut message. They are only a note, because a program would take them for the whole message.
fn note_start(bytes: &[u8], layout: Layout, has_version: bool, mask: &Mask, notes: &mut dyn Write) -> io::Result<()> {
    let Layout { message, version, .. } = layout;
    let bytes = mask.body(bytes, layout.start(), message, version);
    let fields = Struct::salvage(message, version, &bytes, layout.start());
    let mut notes = BufWriter::new(notes);
    if !fields.members.is_empty() {
        write!(notes, "kafka-view: note: the fields before the cut: ")?;
        struct_json(fields).write_line(&mut notes)?;
        mask.report(&mut notes)?;
    } else if !has_version {
        writeln!(notes, "kafka-view: hint: if the input does not begin with a version or type, add --version")?;
    }
    notes.flush()
}

//! `schema`: shows the fields of a message, as Kafka's schema JSON or as a table of one version.

use crate::error::Error;
use crate::names;
use crate::output::{notes, schema, text::Text};
use kafka_view::messages::Message;

/// Runs the command.
pub(crate) fn run(name: &str, version: Option<i16>, text: &mut Text<'_>) -> Result<(), Error> {
    let messages = names::messages(name)?;
    match version {
        Some(version) => write_tables(&messages, version, text),
        None => write_json(&messages, text),
    }
}

fn write_json(messages: &[Message], text: &mut Text<'_>) -> Result<(), Error> {
    for &message in messages {
        let mut declaration = schema::to_json(message);
        if let Some(keys) = declaration.as_object_mut() {
            keys.extend(notes::to_json(message));
        }
        writeln!(text.out, "{declaration:#}")?;
    }
    Ok(())
}

fn write_tables(messages: &[Message], version: i16, text: &mut Text<'_>) -> Result<(), Error> {
    for (i, &message) in messages.iter().enumerate() {
        names::check_version(message, version)?;
        if i > 0 {
            writeln!(text.out)?;
        }
        text.tree(["", "field", "type", "notes", "meaning"], &schema::to_lines(message, version))?;
    }
    // A request and its response share their history, so it appears once.
    if let Some(&last) = messages.last() {
        notes::write_text(last, version, text)?;
    }
    Ok(())
}

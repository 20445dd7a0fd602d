//! `schema`: shows the fields of a message, as Kafka's schema JSON or as a table of one version.

pub use crate::output::schema::{from_on, to_json, to_kafka_text, versions};

#[doc(hidden)]
pub use crate::compat::schema::*;

use crate::error::Error;
use crate::names;
use crate::output::{schema, text::Text};

/// Runs the command.
pub(crate) fn run(name: &str, version: Option<i16>, text: &mut Text<'_>) -> Result<(), Error> {
    for (i, message) in names::messages(name)?.into_iter().enumerate() {
        let Some(version) = version else {
            writeln!(text.out, "{:#}", to_json(message))?;
            continue;
        };
        names::check_version(message, version)?;
        if i > 0 {
            writeln!(text.out)?;
        }
        text.tree(["", "field", "type", "notes", "meaning"], &schema::to_lines(message, version))?;
    }
    Ok(())
}

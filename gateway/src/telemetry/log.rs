//! The log, which goes to stderr.

use std::fmt::{self, Write};
use std::io::IsTerminal;
use tracing_subscriber::fmt::format;
use tracing_subscriber::prelude::*;

/// Logs events of this level and above.
pub fn start(level: tracing::Level) {
    let fields = format::debug_fn(|writer, field, value| match field.name() {
        "message" => write!(OneLine(writer), "{value:?}"),
        name => write!(OneLine(writer), "{name}={value:?}"),
    });
    tracing_subscriber::fmt()
        .with_max_level(level)
        .with_target(false)
        .with_ansi(std::io::stderr().is_terminal())
        .with_writer(std::io::stderr)
        .fmt_fields(fields.delimited(" "))
        // It would panic if stderr is full or closed. The gateway works without its log.
        .log_internal_errors(false)
        .init();
}

/// Escapes control characters, because names from brokers and clients may have line breaks and colours.
struct OneLine<'w, W>(&'w mut W);

impl<W: Write> Write for OneLine<'_, W> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.chars().try_for_each(|char| match char.is_control() {
            true => write!(self.0, "{}", char.escape_default()),
            false => self.0.write_char(char),
        })
    }
}

//! Writes text for people: titles, notes, and trees in columns, optionally in colour.

mod branches;
mod tree;
mod width;

use anstyle::Style;
use std::io::{self, Write};
use width::LineWidth;

/// An output for text.
pub struct Text<'o> {
    /// Receives the text.
    pub out: &'o mut dyn Write,
    /// Whether to use colours.
    pub colour: bool,
    /// The width of the terminal, for wrapping long texts. `None` disables wrapping.
    pub width: Option<usize>,
}

/// A line of a tree, with columns.
#[derive(Debug, Default)]
pub struct Line {
    /// Its depth in the tree.
    pub depth: usize,
    /// The column before the tree.
    pub left: String,
    /// The name in the tree.
    pub name: String,
    /// The colour of the name.
    pub style: Style,
    /// The type.
    pub kind: String,
    /// The value.
    pub value: String,
    /// The meaning, which may be long.
    pub about: String,
}

impl Text<'_> {
    pub(super) fn line_width(&self) -> LineWidth {
        self.width.map_or(LineWidth::Unlimited, LineWidth::Terminal)
    }

    /// Writes text in a style if colours are enabled.
    pub(crate) fn styled(&mut self, style: Style, text: &str) -> io::Result<()> {
        if self.colour && style != Style::new() && !text.is_empty() {
            write!(self.out, "{style}{text}{style:#}")
        } else {
            self.out.write_all(text.as_bytes())
        }
    }

    /// Writes a title in bold.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn title(&mut self, title: &str) -> io::Result<()> {
        self.styled(Style::new().bold(), title)?;
        writeln!(self.out)
    }

    /// Writes a dimmed line, which is wrapped on a terminal.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn note(&mut self, note: &str) -> io::Result<()> {
        for line in self.line_width().wrap(note, 0) {
            self.styled(Style::new().dimmed(), line)?;
            writeln!(self.out)?;
        }
        Ok(())
    }
}

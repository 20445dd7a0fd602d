//! Prints a message as text: its bytes as a grid, and its object tree.

use super::text::{Line, Text};
use crate::inspect::Explained;
use crate::inspect::rows::{Region, Row};
use crate::value::{count, graphic};
use anstyle::{AnsiColor, Style};
use std::collections::BTreeSet;
use std::io;

/// Bytes per row of the grid.
const WIDTH: usize = 16;

impl Text<'_> {
    /// Writes a message: title, notes, bytes, object tree.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn message(&mut self, input: &[u8], message: &Explained) -> io::Result<()> {
        let size = message.end.saturating_sub(message.start);
        let mut title = message.name.clone();
        if let Some(version) = message.version {
            title += &format!(" v{version}");
        }
        if let Some(version) = message.header_version {
            title += &format!(" · header v{version}");
        }
        title += &format!(" · {}", count(size, "byte", "bytes"));
        if message.start > 0 {
            title += &format!(" at {:04x}", message.start);
        }
        self.title(&title)?;
        for note in &message.notes {
            self.note(&format!("note: {note}"))?;
        }
        writeln!(self.out)?;
        self.layout(input, message)?;
        writeln!(self.out)?;
        self.rows(message)
    }

    /// Writes the object tree of a message.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn rows(&mut self, message: &Explained) -> io::Result<()> {
        let lines = message.rows.iter().map(|row| line(row, message.version));
        self.tree(["at     size  ", "name", "type", "value", "meaning"], &lines.collect::<Vec<_>>())
    }

    /// Writes the bytes of a message as a grid, coloured by the part they belong to.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn layout(&mut self, input: &[u8], message: &Explained) -> io::Result<()> {
        let bytes = input.get(message.start..message.end).unwrap_or(&[]);
        // Inner rows come later and paint over outer ones.
        let mut regions = vec![Region::Rest; bytes.len()];
        for row in message.rows.iter().filter(|row| !row.decompressed) {
            let from = row.offset.saturating_sub(message.start);
            if let Some(piece) = regions.get_mut(from..from.saturating_add(row.size)) {
                piece.fill(row.region);
            }
        }
        if self.colour {
            self.legend(&regions)?;
        }
        self.styled(Style::new().dimmed(), "       0  1  2  3  4  5  6  7   8  9  A  B  C  D  E  F")?;
        writeln!(self.out)?;
        for (i, (bytes, regions)) in bytes.chunks(WIDTH).zip(regions.chunks(WIDTH)).enumerate() {
            let at = message.start.saturating_add(i.saturating_mul(WIDTH));
            self.styled(Style::new().dimmed(), &format!("{at:04x} "))?;
            let gap = |i| if i == WIDTH / 2 { "  " } else { " " };
            self.cells(bytes, regions, |i, byte| format!("{}{byte:02x}", gap(i)))?;
            let used = bytes.len().saturating_mul(3).saturating_add(usize::from(bytes.len() > WIDTH / 2));
            write!(self.out, "{:1$}", "", (3 * WIDTH + 3).saturating_sub(used))?;
            self.cells(bytes, regions, |_, byte| graphic(byte).to_string())?;
            writeln!(self.out)?;
        }
        Ok(())
    }

    /// Writes the names of the regions in their colours.
    fn legend(&mut self, regions: &[Region]) -> io::Result<()> {
        for region in regions.iter().collect::<BTreeSet<_>>() {
            self.styled(region.style(), &format!("■ {}  ", region.name()))?;
        }
        writeln!(self.out)
    }

    /// Writes the cells of a row. Colour codes are written only where the region changes.
    fn cells(&mut self, bytes: &[u8], regions: &[Region], cell: impl Fn(usize, u8) -> String) -> io::Result<()> {
        let mut at = 0_usize;
        let mut bytes = bytes.iter().enumerate();
        for run in regions.chunk_by(PartialEq::eq) {
            let text: String = bytes.by_ref().take(run.len()).map(|(i, byte)| cell(i, *byte)).collect();
            if let Some(region) = regions.get(at) {
                self.styled(region.style(), &text)?;
            }
            at = at.saturating_add(run.len());
        }
        Ok(())
    }
}

impl Region {
    /// Its name in the legend.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Region::Frame => "frame",
            Region::Header => "rpc header",
            Region::Request => "request body",
            Region::Response => "response body",
            Region::Batch => "RecordBatch",
            Region::Record => "Record",
            Region::Tags => "tagged_fields",
            Region::Rest => "not decoded",
        }
    }

    const fn style(self) -> Style {
        match self {
            Region::Frame => AnsiColor::Yellow.on_default(),
            Region::Header => AnsiColor::Cyan.on_default(),
            Region::Request => AnsiColor::Green.on_default(),
            Region::Response => AnsiColor::BrightBlue.on_default(),
            Region::Batch => AnsiColor::Magenta.on_default(),
            Region::Record => AnsiColor::BrightMagenta.on_default(),
            Region::Tags => AnsiColor::BrightYellow.on_default().dimmed(),
            Region::Rest => AnsiColor::Red.on_default(),
        }
    }
}

/// Formats a row as a line of the tree.
fn line(row: &Row, version: Option<i16>) -> Line {
    let kind = match version {
        Some(version) if row.depth == 0 => format!("{} v{version}", row.kind),
        _ => row.kind.clone(),
    };
    Line {
        depth: row.depth,
        // A plus sign marks an offset in decompressed records.
        left: match row.decompressed {
            false => format!("{:04x} {:>6}  ", row.offset, row.size),
            true => format!("+{:04x}{:>6}  ", row.offset, row.size),
        },
        name: row.name.clone(),
        style: if row.depth == 0 { Style::new().bold() } else { row.region.style() },
        kind,
        value: row.value.clone().unwrap_or_default(),
        about: row.about.clone(),
    }
}

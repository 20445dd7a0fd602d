//! Prints a message as text: its bytes as a grid, and its object tree.

use super::text::{Line, Text};
use crate::inspect::Tree;
use crate::inspect::rows::{Region, Row};
use crate::value::{count, graphic};
use anstyle::{AnsiColor, Style};
use std::collections::BTreeSet;
use std::io;
use std::iter::repeat_n;

/// The bytes in a group of the grid. A row has two groups, or one on a narrow terminal.
const GROUP_LEN: usize = 8;
/// The columns that a row with two groups takes after its offset.
const WIDE_ROW_COLUMNS: usize = 68;

impl Text<'_> {
    /// Writes a message: title, notes, bytes, object tree.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn message(&mut self, input: &[u8], tree: &Tree) -> io::Result<()> {
        let message = &tree.message;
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
        self.layout(input, tree)?;
        writeln!(self.out)?;
        self.rows(input, tree, &|_| None)
    }

    /// Writes the object tree of a message. `remark` returns what follows the value of a row in parentheses.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn rows(&mut self, input: &[u8], tree: &Tree, remark: &dyn Fn(&Row) -> Option<String>) -> io::Result<()> {
        let line = |row: &Row| line(row, tree.message.version, remark(row));
        let mut outline = self.outline();
        tree.for_each(input, &mut |row| outline.add(&line(row)));
        let mut writer = self.begin_tree(["at     size  ", "name", "type", "value", "meaning"], outline)?;
        tree.try_for_each(input, |row| writer.write(&line(row)))
    }

    /// Writes the bytes of a message as a grid, coloured by the part they belong to.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn layout(&mut self, input: &[u8], tree: &Tree) -> io::Result<()> {
        let message = &tree.message;
        let bytes = input.get(message.start..message.end).unwrap_or(&[]);
        if self.colour {
            self.legend(tree.regions().map(|(region, _)| region).collect())?;
        }
        let offset_columns = format!("{:04x}", message.end).len();
        let is_wide = self.line_width().holds(offset_columns + WIDE_ROW_COLUMNS);
        let row_len = if is_wide { 2 * GROUP_LEN } else { GROUP_LEN };
        let gap = |i| if i == GROUP_LEN { "  " } else { " " };
        let hex_columns = |len: usize| 3 * len + usize::from(len > GROUP_LEN);
        let headings: String = (0..row_len).map(|i| format!("{}{i:2X}", gap(i))).collect();
        self.styled(Style::new().dimmed(), &format!("     {headings}"))?;
        writeln!(self.out)?;
        let mut all_regions = tree.regions().flat_map(|(region, len)| repeat_n(region, len));
        for (i, bytes) in bytes.chunks(row_len).enumerate() {
            let regions: Vec<_> = all_regions.by_ref().take(bytes.len()).collect();
            let at = message.start.saturating_add(i.saturating_mul(row_len));
            self.styled(Style::new().dimmed(), &format!("{at:04x} "))?;
            self.cells(bytes, &regions, |i, byte| format!("{}{byte:02x}", gap(i)))?;
            write!(self.out, "{:1$}  ", "", hex_columns(row_len) - hex_columns(bytes.len()))?;
            self.cells(bytes, &regions, |_, byte| graphic(byte).to_string())?;
            writeln!(self.out)?;
        }
        Ok(())
    }

    /// Writes the names of the regions in their colours.
    fn legend(&mut self, regions: BTreeSet<Region>) -> io::Result<()> {
        let width = self.line_width();
        let mut used = 0;
        for region in regions {
            let entry = format!("■ {}  ", region.name());
            if !width.holds(used + width.measure(&entry)) {
                writeln!(self.out)?;
                used = 0;
            }
            self.styled(region.style(), &entry)?;
            used += width.measure(&entry);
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
fn line(row: &Row, version: Option<i16>, remark: Option<String>) -> Line {
    let value = row.value.as_deref().unwrap_or_default();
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
        value: remark.map_or_else(|| value.to_owned(), |remark| format!("{value} ({remark})")),
        about: row.about.clone(),
    }
}

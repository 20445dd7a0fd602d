//! Writes a tree with columns. On a terminal, text that does not fit continues on the next line, beside the branches.

use super::width::LineWidth;
use super::{Line, Text};
use anstyle::Style;
use std::io;

const DIM: Style = Style::new().dimmed();

/// The spaces between two columns.
const GAP: usize = 2;
/// How far the text below a name is indented, to leave room for the branch to its children.
const INDENT: usize = 2;
/// The widest type that widens its column on a narrow terminal.
const MAX_KIND: usize = 10;
/// The widest value that widens its column on a narrow terminal.
const MAX_VALUE: usize = 24;
/// The widest value that widens its column at all. A long error message would otherwise widen every row.
const MAX_WIDE_VALUE: usize = 100;
/// The preferred width of the column for the meaning.
const GOOD_ABOUT: usize = 40;
/// The narrowest column for the meaning.
const MIN_ABOUT: usize = 30;

impl Text<'_> {
    /// Writes a tree with branches, and its columns under their headings.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn tree(&mut self, headings: [&str; 5], lines: &[Line]) -> io::Result<()> {
        let lines: Vec<_> = lines.iter().zip(branches(lines)).collect();
        let columns = Columns::choose(&lines, self.line_width());
        self.tree_headings(headings, columns)?;
        lines.iter().try_for_each(|(line, branch)| self.tree_line(line, branch, columns))
    }

    fn tree_headings(&mut self, headings: [&str; 5], columns: Columns) -> io::Result<()> {
        let Columns { left, name, kind, value, about } = columns;
        let [front, names, kinds, values, abouts] = headings;
        let others = format!("{front:left$}{names:name$}  {kinds:kind$}  {values:value$}");
        let all = format!("{others}  {abouts}");
        let width = self.line_width();
        if about == AboutPlace::Column && width.holds(width.measure(&all)) {
            self.styled(DIM.underline(), &all)?;
        } else {
            self.styled(DIM.underline(), others.trim_end())?;
            write!(self.out, "\n{:1$}", "", left + INDENT)?;
            self.styled(DIM.underline(), abouts)?;
        }
        writeln!(self.out)
    }

    fn tree_line(&mut self, line: &Line, branch: &Branch, columns: Columns) -> io::Result<()> {
        let front = format!("{:1$}{2}", line.left, columns.left, branch.first);
        self.styled(DIM, &front)?;
        let width = self.line_width();
        let name_start = width.measure(&front);
        let below_name = name_start + INDENT;
        let mut cursor = Cursor { text: self, left: columns.left, branch, column: name_start };
        cursor.write_wrapped(line.style, &line.name)?;

        let cells = [(&line.kind, DIM, columns.kind_start()), (&line.value, Style::new(), columns.value_start())];
        for (cell, style, start) in cells {
            // A cell moves to the left of its column rather than being split.
            let last_start = width.room_after(width.measure(cell));
            cursor.write_cell(style, cell, start.min(last_start).max(below_name))?;
        }

        let about = line.about.trim_start_matches(' ');
        match columns.about {
            AboutPlace::Column => cursor.write_cell(DIM.italic(), about, columns.about_start())?,
            AboutPlace::BelowName if about.is_empty() => {}
            AboutPlace::BelowName => {
                cursor.break_line(below_name)?;
                cursor.write_wrapped(DIM.italic(), about)?;
            }
        }
        writeln!(self.out)
    }
}

/// The widths of a tree's columns. A wider cell shifts the rest of its own line.
#[derive(Clone, Copy)]
struct Columns {
    left: usize,
    name: usize,
    kind: usize,
    value: usize,
    about: AboutPlace,
}

/// Where the meaning of a line goes.
#[derive(Clone, Copy, PartialEq)]
enum AboutPlace {
    Column,
    BelowName,
}

impl Columns {
    /// Chooses the widest layout that fits. A narrow terminal first gives up the room for long types and values, then
    /// the column for the meaning, and then the alignment.
    fn choose(lines: &[(&Line, Branch)], width: LineWidth) -> Self {
        let wide = Columns::with_limits(lines, width, usize::MAX, MAX_WIDE_VALUE);
        if width.holds(wide.about_start() + GOOD_ABOUT) {
            return wide;
        }
        let narrow = Columns::with_limits(lines, width, MAX_KIND, MAX_VALUE);
        if width.holds(narrow.about_start() + MIN_ABOUT) {
            return narrow;
        }
        let aligned = [wide, narrow].into_iter().find(|columns| width.holds(columns.value_start() + columns.value));
        let unaligned = Columns { name: 0, kind: 0, value: 0, ..narrow };
        Columns { about: AboutPlace::BelowName, ..aligned.unwrap_or(unaligned) }
    }

    /// Fits the columns to their content, except for types and values above a width.
    fn with_limits(lines: &[(&Line, Branch)], width: LineWidth, most_kind: usize, most_value: usize) -> Self {
        let widest = |of: &dyn Fn(&Line, &Branch) -> usize, most: usize| {
            lines.iter().map(|(line, branch)| of(line, branch)).filter(|&width| width <= most).max().unwrap_or(0)
        };
        Columns {
            left: widest(&|line, _| width.measure(&line.left), usize::MAX),
            name: widest(&|line, branch| width.measure(&branch.first) + width.measure(&line.name), usize::MAX),
            kind: widest(&|line, _| width.measure(&line.kind), most_kind),
            value: widest(&|line, _| width.measure(&line.value), most_value),
            about: AboutPlace::Column,
        }
    }

    fn kind_start(self) -> usize {
        self.left + self.name + GAP
    }

    fn value_start(self) -> usize {
        self.kind_start() + self.kind + GAP
    }

    fn about_start(self) -> usize {
        self.value_start() + self.value + GAP
    }
}

/// Writes the cells of one [`Line`], on as many lines of the terminal as they need.
struct Cursor<'a, 'o> {
    text: &'a mut Text<'o>,
    /// The width of the column before the tree.
    left: usize,
    branch: &'a Branch,
    /// Where the next character goes.
    column: usize,
}

impl Cursor<'_, '_> {
    /// Writes a cell at `start`. If that place is taken, the cell follows the previous one if it fits there, and
    /// otherwise goes to the next line.
    fn write_cell(&mut self, style: Style, cell: &str, start: usize) -> io::Result<()> {
        if cell.is_empty() {
            return Ok(());
        }
        let width = self.text.line_width();
        let free = start.max(self.column + GAP);
        if free == start || width.holds(free + width.measure(cell)) {
            write!(self.text.out, "{:1$}", "", free - self.column)?;
            self.column = free;
        } else {
            self.break_line(start)?;
        }
        self.write_wrapped(style, cell)
    }

    /// Writes text whose lines all begin at the current column.
    fn write_wrapped(&mut self, style: Style, cell: &str) -> io::Result<()> {
        let width = self.text.line_width();
        let start = self.column;
        for (index, piece) in width.wrap(cell, start).into_iter().enumerate() {
            if index > 0 {
                self.break_line(start)?;
            }
            self.text.styled(style, piece)?;
            self.column += width.measure(piece);
        }
        Ok(())
    }

    /// Moves to `column` on a new line, and continues the branches before it.
    fn break_line(&mut self, column: usize) -> io::Result<()> {
        let guides = format!("{:1$}{2}", "", self.left, self.branch.others);
        self.column = column;
        writeln!(self.text.out)?;
        self.text.styled(DIM, &format!("{guides:column$.column$}"))
    }
}

/// The branches in front of a name, and in front of the wrapped lines below it.
struct Branch {
    first: String,
    others: String,
}

/// The branches for the lines of a tree.
fn branches(lines: &[Line]) -> Vec<Branch> {
    // Goes from the last line to the first, and remembers the depths at which a later line continues the branch.
    let mut later: Vec<bool> = Vec::new();
    let mut branches: Vec<_> = lines
        .iter()
        .rev()
        .map(|line| {
            let has_children = later.len() > line.depth.saturating_add(1);
            later.resize(line.depth.saturating_add(1), false);
            let guide = |later: &bool| if *later { "│ " } else { "  " };
            // The outermost lines have no branches.
            let mut around = later.iter().skip(1);
            let own = around.next_back().filter(|_| line.depth > 0);
            let guides: String = around.map(guide).collect();
            let first = own.map_or("", |later| if *later { "├─" } else { "└─" });
            let others = format!("{guides}{}{}", own.map_or("", guide), if has_children { "│" } else { "" });
            let branch = Branch { first: format!("{guides}{first}"), others };
            if let Some(own) = later.last_mut() {
                *own = true;
            }
            branch
        })
        .collect();
    branches.reverse();
    branches
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn branches_hang_together() {
        let depths = [0, 1, 2, 2, 1, 2];
        let lines: Vec<_> = depths.iter().map(|&depth| Line { depth, ..Line::default() }).collect();
        let branches = branches(&lines);
        let first: Vec<_> = branches.iter().map(|branch| branch.first.as_str()).collect();
        assert_eq!(first, ["", "├─", "│ ├─", "│ └─", "└─", "  └─"]);
        let others: Vec<_> = branches.iter().map(|branch| branch.others.as_str()).collect();
        assert_eq!(others, ["│", "│ │", "│ │ ", "│   ", "  │", "    "]);
    }
}

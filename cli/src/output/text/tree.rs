//! Writes a tree with columns. On a terminal, text that does not fit continues on the next line, beside the branches.

use super::branches::{Branch, Branches};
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

impl<'o> Text<'o> {
    /// Writes a tree with branches, and its columns under their headings.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn tree(&mut self, headings: [&str; 5], lines: &[Line]) -> io::Result<()> {
        let mut outline = self.outline();
        lines.iter().for_each(|line| outline.add(line));
        let mut tree = self.begin_tree(headings, outline)?;
        lines.iter().try_for_each(|line| tree.write(line))
    }

    /// Begins to measure a tree whose lines are too many to keep. The caller generates them again for [`Text::begin_tree`].
    pub(crate) fn outline(&self) -> Outline {
        Outline {
            width: self.line_width(),
            wide: Columns::EMPTY,
            narrow: Columns::EMPTY,
            branches: Branches::default(),
        }
    }

    /// Writes the headings of a tree, and returns the writer for the lines that were measured.
    pub(crate) fn begin_tree<'t>(
        &'t mut self,
        headings: [&str; 5],
        outline: Outline,
    ) -> io::Result<TreeWriter<'t, 'o>> {
        let columns = Columns::choose(outline.wide, outline.narrow, outline.width);
        self.tree_headings(headings, columns)?;
        Ok(TreeWriter { text: self, columns, branches: outline.branches })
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

/// What the layout of a tree needs to know about its lines.
pub(crate) struct Outline {
    width: LineWidth,
    /// The columns with and without room for long types and values.
    wide: Columns,
    narrow: Columns,
    branches: Branches,
}

impl Outline {
    pub(crate) fn add(&mut self, line: &Line) {
        let cells = Columns {
            left: self.width.measure(&line.left),
            name: Branch::width(line.depth) + self.width.measure(&line.name),
            kind: self.width.measure(&line.kind),
            value: self.width.measure(&line.value),
            about: AboutPlace::Column,
        };
        self.wide.widen(cells, usize::MAX, MAX_WIDE_VALUE);
        self.narrow.widen(cells, MAX_KIND, MAX_VALUE);
        self.branches.add(line.depth);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.branches.is_empty()
    }
}

/// Writes the lines of an [`Outline`], in the same order.
pub(crate) struct TreeWriter<'t, 'o> {
    text: &'t mut Text<'o>,
    columns: Columns,
    branches: Branches,
}

impl TreeWriter<'_, '_> {
    pub(crate) fn write(&mut self, line: &Line) -> io::Result<()> {
        self.text.tree_line(line, &self.branches.take(line.depth), self.columns)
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
    const EMPTY: Self = Columns { left: 0, name: 0, kind: 0, value: 0, about: AboutPlace::Column };

    /// Chooses the widest layout that fits. A narrow terminal first gives up the room for long types and values, then
    /// the column for the meaning, and then the alignment.
    fn choose(wide: Self, narrow: Self, width: LineWidth) -> Self {
        if width.holds(wide.about_start() + GOOD_ABOUT) {
            return wide;
        }
        if width.holds(narrow.about_start() + MIN_ABOUT) {
            return narrow;
        }
        let aligned = [wide, narrow].into_iter().find(|columns| width.holds(columns.value_start() + columns.value));
        let unaligned = Columns { name: 0, kind: 0, value: 0, ..narrow };
        Columns { about: AboutPlace::BelowName, ..aligned.unwrap_or(unaligned) }
    }

    /// Makes room for the cells of a line, except for a type or a value above a width.
    fn widen(&mut self, cells: Columns, most_kind: usize, most_value: usize) {
        self.left = self.left.max(cells.left);
        self.name = self.name.max(cells.name);
        if cells.kind <= most_kind {
            self.kind = self.kind.max(cells.kind);
        }
        if cells.value <= most_value {
            self.value = self.value.max(cells.value);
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

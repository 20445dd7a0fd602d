//! Writes text for people: titles, notes, and trees in columns, optionally in colour.

use anstyle::Style;
use std::io::{self, Write};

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

    /// Writes a dimmed line.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn note(&mut self, note: &str) -> io::Result<()> {
        self.styled(Style::new().dimmed(), note)?;
        writeln!(self.out)
    }

    /// Writes a tree with branches, and its columns under their headings.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn tree(&mut self, headings: [&str; 5], lines: &[Line]) -> io::Result<()> {
        let lines: Vec<_> = lines.iter().zip(branches(lines)).collect();
        let Columns { left, name, kind, value, about } = Columns::of(&lines, self.width);
        let dim = Style::new().dimmed();
        let [front, names, kinds, values, abouts] = headings;
        let headings = format!("{front:left$}{names:name$}  {kinds:kind$}  {values:value$}  {abouts}");
        self.styled(dim.underline(), &headings)?;
        writeln!(self.out)?;
        for (line, branch) in &lines {
            self.styled(dim, &format!("{:left$}{}", line.left, branch.first))?;
            self.styled(line.style, &line.name)?;
            let mut used = [width(&line.left).max(left), width(&branch.first), width(&line.name)].iter().sum::<usize>();
            let mut to = left.saturating_add(name);
            for (cell, style, room) in [(&line.kind, dim, kind), (&line.value, Style::new(), value)] {
                to = to.saturating_add(2);
                if !cell.is_empty() {
                    let pad = to.saturating_sub(used).max(2);
                    write!(self.out, "{:pad$}", "")?;
                    self.styled(style, cell)?;
                    used = [used, pad, width(cell)].iter().sum();
                }
                to = to.saturating_add(room);
            }
            self.about(line, branch, used, about)?;
        }
        Ok(())
    }

    /// Writes the meaning of a line, of which `used` characters are already written. On a terminal, it is wrapped to
    /// begin at `column`.
    fn about(&mut self, line: &Line, branch: &Branch, used: usize, column: usize) -> io::Result<()> {
        let dim = Style::new().dimmed();
        let pad = column.saturating_sub(used).max(2);
        let room = self.width.map_or(usize::MAX, |width| width.saturating_sub(column));
        // If the column would be very narrow, the terminal does the wrapping.
        let room = if room < MIN_ROOM { usize::MAX } else { room };
        let first = room.saturating_sub(used.saturating_add(pad).saturating_sub(column));
        for (i, piece) in wrapped(&line.about, first, room).iter().enumerate() {
            if i > 0 {
                let guides = format!("{:1$}{2}", "", width(&line.left), branch.others);
                self.styled(dim, &format!("{guides:column$}"))?;
            } else if !piece.is_empty() {
                write!(self.out, "{:pad$}", "")?;
            }
            self.styled(dim.italic(), piece)?;
            writeln!(self.out)?;
        }
        Ok(())
    }
}

/// The widths of a tree's columns, and the position at which the last one begins.
struct Columns {
    left: usize,
    name: usize,
    kind: usize,
    value: usize,
    about: usize,
}

impl Columns {
    /// Fits the columns to their content. On a terminal that is too narrow for that, long types and values do not widen
    /// their columns but shift the rest of their own line, which leaves room for the meaning.
    fn of(lines: &[(&Line, Branch)], terminal: Option<usize>) -> Self {
        let columns = Columns::with_limits(lines, usize::MAX, MAX_WIDE_VALUE);
        if terminal.is_some_and(|width| columns.about.saturating_add(GOOD_ROOM) > width) {
            return Columns::with_limits(lines, MAX_KIND, MAX_VALUE);
        }
        columns
    }

    /// Fits the columns to their content, except for types and values above a width.
    fn with_limits(lines: &[(&Line, Branch)], most_kind: usize, most_value: usize) -> Self {
        let widest = |of: &dyn Fn(&Line, &Branch) -> usize, most: usize| {
            lines.iter().map(|(line, branch)| of(line, branch)).filter(|&width| width <= most).max().unwrap_or(0)
        };
        let left = widest(&|line, _| width(&line.left), usize::MAX);
        let name = widest(&|line, branch| width(&branch.first).saturating_add(width(&line.name)), usize::MAX);
        let kind = widest(&|line, _| width(&line.kind), most_kind);
        let value = widest(&|line, _| width(&line.value), most_value);
        let about = [left, name, 2, kind, 2, value, 2].iter().sum();
        Columns { left, name, kind, value, about }
    }
}

/// The widest type that widens its column on a narrow terminal.
const MAX_KIND: usize = 10;
/// The widest value that widens its column on a narrow terminal.
const MAX_VALUE: usize = 24;
/// The widest value that widens its column at all. A long error message would otherwise widen every row.
const MAX_WIDE_VALUE: usize = 100;
/// The preferred width of the column for the meaning.
const GOOD_ROOM: usize = 40;
/// The narrowest column in which text is wrapped.
const MIN_ROOM: usize = 20;

/// Wraps text at words. The first line has at most `first` characters, the others `room`, unless a single word is
/// longer.
fn wrapped(text: &str, first: usize, room: usize) -> Vec<String> {
    let (mut lines, mut line, mut room_here) = (Vec::new(), String::new(), first);
    for word in text.split(' ') {
        if !line.is_empty() && width(&line).saturating_add(width(word)) >= room_here {
            lines.push(std::mem::take(&mut line));
            room_here = room;
        }
        line = if line.is_empty() { word.to_owned() } else { format!("{line} {word}") };
    }
    lines.push(line);
    lines
}

/// The width of a text in characters, which is good enough for columns.
fn width(text: &str) -> usize {
    text.chars().count()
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
    fn words_stay_whole() {
        assert_eq!(wrapped("", 5, 5), [""]);
        assert_eq!(wrapped("one two three", 7, 9), ["one two", "three"]);
        assert_eq!(wrapped("one two three", 6, 9), ["one", "two three"]);
        assert_eq!(wrapped("extraordinary word", 4, 4), ["extraordinary", "word"]);
        assert_eq!(wrapped("a b", usize::MAX, usize::MAX), ["a b"]);
    }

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

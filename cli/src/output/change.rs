//! Formats a difference as a line of a tree.

use super::text::Line;
use crate::inspect::changes::Change;
use anstyle::{AnsiColor, Style};

/// A line that shows a change. `a` and `b` are the types or values on both sides.
pub(crate) fn line(change: Change, depth: usize, name: &str, [a, b]: [String; 2], about: &str) -> Line {
    let (mark, style) = match change {
        Change::Inside => ("  ", Style::new()),
        Change::Changed => ("~ ", AnsiColor::Yellow.on_default()),
        Change::Removed => ("- ", AnsiColor::Red.on_default()),
        Change::Added => ("+ ", AnsiColor::Green.on_default()),
    };
    Line { depth, left: mark.to_owned(), name: name.to_owned(), style, kind: a, value: b, about: about.to_owned() }
}

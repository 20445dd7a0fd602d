//! Measures text, and wraps it to the width of a terminal.

use ratatui::text::Span;

/// The fewest columns that text is wrapped to. If fewer are left, the line is too long, and the terminal wraps it.
const MIN_ROOM: usize = 12;

/// How long the lines of an output may be.
#[derive(Clone, Copy)]
pub(in crate::output) enum LineWidth {
    /// A file or a pipe.
    Unlimited,
    /// A terminal with this many columns.
    Terminal(usize),
}

impl LineWidth {
    /// The columns that a text takes. On a terminal, a character such as `世` takes two.
    pub fn measure(self, text: &str) -> usize {
        match self {
            LineWidth::Unlimited => text.chars().count(),
            LineWidth::Terminal(_) => Span::raw(text).width(),
        }
    }

    /// The columns that are left when `used` are taken.
    pub fn room_after(self, used: usize) -> usize {
        match self {
            LineWidth::Unlimited => usize::MAX,
            LineWidth::Terminal(columns) => columns.saturating_sub(used),
        }
    }

    /// Whether a line can hold this many columns.
    pub fn holds(self, columns: usize) -> bool {
        columns <= self.room_after(0)
    }

    /// Splits a text into lines that begin at the column `indent`. A line break replaces one space, or splits a word
    /// that is longer than a line.
    pub fn wrap(self, text: &str, indent: usize) -> Vec<&str> {
        let room = self.room_after(indent).max(MIN_ROOM);
        let mut lines = Vec::new();
        let mut rest = text;
        while let Some(overflow) = self.find_overflow(rest, room) {
            let (line, next) = match rest.bytes().take(overflow + 1).rposition(|byte| byte == b' ') {
                Some(space) => rest.split_at(space),
                None => rest.split_at(overflow),
            };
            lines.push(line);
            rest = next.strip_prefix(' ').unwrap_or(next);
        }
        lines.push(rest);
        lines
    }

    /// The offset of the first character that does not fit into `room` columns.
    fn find_overflow(self, text: &str, room: usize) -> Option<usize> {
        // No character takes more columns than bytes.
        if text.len() <= room {
            return None;
        }
        let mut used = 0;
        text.char_indices().find_map(|(at, c)| {
            used += self.measure(c.encode_utf8(&mut [0; 4]));
            (used > room).then_some(at)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::LineWidth::{Terminal, Unlimited};

    #[test]
    fn words_stay_whole() {
        assert_eq!(Terminal(13).wrap("", 0), [""]);
        assert_eq!(Terminal(13).wrap("one two three four", 0), ["one two three", "four"]);
        assert_eq!(Terminal(13).wrap("one two three four", 1), ["one two", "three four"]);
        assert_eq!(Terminal(13).wrap("one two three  four", 0), ["one two three", " four"]);
        assert_eq!(Terminal(0).wrap("one two three four", 50), ["one two", "three four"]);
        assert_eq!(Unlimited.wrap("one two three four", 50), ["one two three four"]);
    }

    #[test]
    fn a_word_that_is_longer_than_a_line_is_split() {
        assert_eq!(Terminal(12).wrap("0x0123456789abcdef (8)", 0), ["0x0123456789", "abcdef (8)"]);
        assert_eq!(Terminal(13).wrap("一二三四五六七", 0), ["一二三四五六", "七"]);
    }
}

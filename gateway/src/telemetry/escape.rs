//! Keeps text from brokers and clients from forging lines, or steering a terminal.

use kafka_view::escape::is_unprintable;
use std::fmt::{self, Debug, Display, Write};

/// A longer field is cut off after about this many bytes.
const MAX_LEN: usize = 2000;

/// Writes a field of an event.
pub fn write_field(to: &mut impl Write, name: &str, value: &dyn Debug) -> fmt::Result {
    if name != "message" {
        write!(to, "{name}=")?;
    }
    write!(to, "{}", OneLine(format_args!("{value:?}")))
}

/// Displays a value escaped, and cut off if it is long.
pub struct OneLine<T>(pub T);

impl<T: Display> Display for OneLine<T> {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut escaped = Escaped { to, len: 0 };
        write!(escaped, "{}", self.0)?;
        if escaped.len > MAX_LEN { to.write_str("...") } else { Ok(()) }
    }
}

struct Escaped<'a, W> {
    to: &'a mut W,
    /// Includes what was cut off.
    len: usize,
}

impl<W: Write> Write for Escaped<'_, W> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for char in text.chars() {
            let escape = is_unprintable(char).then(|| char.escape_default());
            self.len += escape.as_ref().map_or(char.len_utf8(), ExactSizeIterator::len);
            match escape {
                _ if self.len > MAX_LEN => break,
                Some(escape) => write!(self.to, "{escape}")?,
                None => self.to.write_char(char)?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(text: &str) -> String {
        let mut line = String::new();
        write_field(&mut line, "message", &format_args!("{text}")).unwrap();
        line
    }

    #[test]
    fn text_stays_text() {
        assert_eq!(written("a\r\n\u{1b}[2J\u{9b}\u{2028}\u{202e}"), r"a\r\n\u{1b}[2J\u{9b}\u{2028}\u{202e}");
        assert_eq!(written("Zürich 東京 \"{}\" %s"), "Zürich 東京 \"{}\" %s");
    }

    #[test]
    fn long_text_is_cut_off() {
        let most = "é".repeat(MAX_LEN / 2);
        assert_eq!(written(&most), most);
        assert_eq!(written(&most.repeat(2)), most + "...");
        assert_eq!(written(&"\n".repeat(MAX_LEN)).len(), MAX_LEN + 3);
    }
}

//! Keeps text from a peer or a user from forging a line of a log, or steering a terminal.

use core::fmt::{self, Display, Formatter, Write};

/// Displays a value on one line. Each [unprintable](is_unprintable) character appears as its escape in Rust.
///
/// ```
/// use kafka_view::escape::Escaped;
///
/// assert_eq!(Escaped("Zürich\n\u{202e}").to_string(), r"Zürich\n\u{202e}");
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Escaped<T>(pub T);

impl<T: Display> Display for Escaped<T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(Escaper(f), "{}", self.0)
    }
}

/// Whether a terminal would act on a character instead of showing it: controls, line ends, and changes of the text's direction.
#[must_use]
pub fn is_unprintable(c: char) -> bool {
    let turns = matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    c.is_control() || turns || matches!(c, '\u{2028}' | '\u{2029}')
}

struct Escaper<'f, 'o>(&'f mut Formatter<'o>);

impl Write for Escaper<'_, '_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for c in text.chars() {
            if is_unprintable(c) {
                write!(self.0, "{}", c.escape_default())?;
            } else {
                self.0.write_char(c)?;
            }
        }
        Ok(())
    }
}

//! Escapes text while it is written, because an escaped copy of a message's text can take six times its memory.

use std::io::{self, Write};

/// An output that replaces the characters which its place in a page does not allow.
pub(super) struct Escaping<'o> {
    out: &'o mut dyn Write,
    escape: fn(u8) -> Option<&'static str>,
}

impl<'o> Escaping<'o> {
    /// For the text of an element.
    pub(super) fn text(out: &'o mut dyn Write) -> Self {
        let escape = |byte| match byte {
            b'&' => Some("&amp;"),
            b'<' => Some("&lt;"),
            b'>' => Some("&gt;"),
            b'"' => Some("&quot;"),
            _ => None,
        };
        Escaping { out, escape }
    }

    /// For JSON in a `script` element, which would end at the first `</script`, even within a string.
    pub(super) fn json(out: &'o mut dyn Write) -> Self {
        Escaping { out, escape: |byte| (byte == b'<').then_some("\\u003c") }
    }
}

impl Write for Escaping<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let first = bytes.iter().enumerate().find_map(|(at, &byte)| Some((at, (self.escape)(byte)?)));
        match first {
            None => self.out.write(bytes),
            Some((0, escaped)) => self.out.write_all(escaped.as_bytes()).map(|()| 1),
            Some((at, _)) => self.out.write(bytes.split_at(at).0),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

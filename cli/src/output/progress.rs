//! Shows progress on a terminal that also shows the output.

use indicatif::{ProgressBar, ProgressStyle};
use std::io::{self, Write};

/// Creates a counter of bytes on standard error, for an input of unknown size.
pub(crate) fn counter() -> ProgressBar {
    let style = ProgressStyle::with_template("{bytes} read in {elapsed}; Ctrl-C prints the summary");
    ProgressBar::no_length().with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
}

/// Writes whole lines above a progress bar. The output must end with a line break.
pub(crate) struct AboveBar<W> {
    out: W,
    bar: ProgressBar,
    /// The beginning of a line, which the bar would overwrite.
    partial: Vec<u8>,
}

impl<W: Write> AboveBar<W> {
    pub(crate) fn new(out: W, bar: ProgressBar) -> Self {
        AboveBar { out, bar, partial: Vec::new() }
    }
}

impl<W: Write> Write for AboveBar<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.bar.is_hidden() {
            return self.out.write(bytes);
        }
        let (lines, rest) = bytes.split_at(bytes.iter().rposition(|&byte| byte == b'\n').map_or(0, |at| at + 1));
        if !lines.is_empty() {
            self.bar.suspend(|| {
                self.out.write_all(&self.partial)?;
                self.out.write_all(lines)?;
                self.out.flush()
            })?;
            self.partial.clear();
        }
        self.partial.extend_from_slice(rest);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

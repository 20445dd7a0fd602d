//! Reads files and standard input, and shows progress.

use crate::error::Error;
use crate::limits::Limit;
use crate::value::safe;
use indicatif::{ProgressBar, ProgressStyle};
use std::borrow::Cow;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};

/// Reads the rest of an input that [`open`] has returned. `size` is the number of bytes to expect.
///
/// # Errors
/// Fails if the input cannot be read, or exceeds the limit.
pub(crate) fn read_to_end(input: &str, file: &mut dyn Read, size: u64, limit: Limit) -> Result<Vec<u8>, Error> {
    let too_large = || Error::input(format_args!("{} exceeds {limit}", name(input)));
    let size = usize::try_from(size).ok().filter(|&size| size <= limit.most).ok_or_else(too_large)?;
    let mut bytes = Vec::with_capacity(size);
    file.take(limit.most as u64 + 1).read_to_end(&mut bytes).map_err(|error| cannot_read(input, &error))?;
    if bytes.len() > limit.most {
        return Err(too_large());
    }
    bytes.shrink_to_fit();
    Ok(bytes)
}

/// Opens a file, or standard input for `-`, to read it piece by piece. Also returns its size, which is 0 if unknown.
///
/// # Errors
/// Fails if the file cannot be read.
pub(crate) fn open<'i>(input: &str, stdin: &'i mut dyn BufRead) -> Result<(Box<dyn BufRead + 'i>, u64), Error> {
    /// Enough for the first block of a compressed file, which shows what the file is.
    const BUFFER: usize = 256 << 10;
    if input == "-" {
        return Ok((Box::new(stdin), 0));
    }
    let file = File::open(input).map_err(|error| cannot_read(input, &error))?;
    let metadata = file.metadata().map_err(|error| cannot_read(input, &error))?;
    if metadata.is_dir() {
        return Err(cannot_read(input, &io::ErrorKind::IsADirectory.into()));
    }
    Ok((Box::new(BufReader::with_capacity(BUFFER, file)), metadata.len()))
}

/// Checks that at most one input is standard input, which can be read only once.
pub(crate) fn check_standard_input<'i>(inputs: impl IntoIterator<Item = Option<&'i String>>) -> Result<(), Error> {
    if inputs.into_iter().flatten().filter(|input| *input == "-").count() > 1 {
        return Err(Error::Usage("only one input can be standard input (-)".to_owned()));
    }
    Ok(())
}

/// The name of an input in texts, escaped.
pub(crate) fn name(input: &str) -> Cow<'_, str> {
    if input == "-" { "standard input".into() } else { safe(input) }
}

/// The error for a file that cannot be read.
pub(crate) fn cannot_read(input: &str, error: &io::Error) -> Error {
    let input = name(input);
    match error.kind() {
        io::ErrorKind::IsADirectory => Error::input(format_args!("cannot read {input}: it is a directory")),
        _ => Error::input(format_args!("cannot read {input}: {error}")),
    }
}

/// Creates a progress bar on standard error for large inputs. It stays hidden if the output goes to a terminal, which
/// shows the progress by itself.
pub(crate) fn progress_bar(size: u64, is_output_on_terminal: bool) -> ProgressBar {
    /// Inputs of this size take a moment.
    const LARGE: u64 = 8 << 20;
    if is_output_on_terminal || size < LARGE {
        return ProgressBar::hidden();
    }
    let bar = ProgressBar::new(size);
    let bar = match ProgressStyle::with_template("{wide_bar} {bytes} of {total_bytes}, {eta} left") {
        Ok(style) => bar.with_style(style),
        Err(_) => bar,
    };
    // Show the bar now rather than after the first step.
    bar.tick();
    bar
}

//! Errors of commands, and errors in their input.

use crate::value::{around, count};
use kafka_view::escape::Escaped;
use kafka_view::{DecodeError, DecodeErrorKind, EncodeErrorKind};
use serde_json::{Map, Value};
use std::path::Path;
use std::{fmt, io};

/// The reason why a command fails.
#[derive(Debug)]
pub enum Error {
    /// The command line asks for something that does not exist.
    Usage(String),
    /// The input is invalid. Each error is one or more lines of text.
    Input(Vec<String>),
    /// The output cannot be written.
    Output(io::Error),
}

impl Error {
    /// A single error in the input.
    pub(crate) fn input(error: impl fmt::Display) -> Self {
        Error::Input(vec![error.to_string()])
    }

    /// The error for a file or folder that cannot be written.
    pub(crate) fn cannot_write(path: &Path, error: &io::Error) -> Self {
        Error::input(format_args!("cannot write {}: {error}", Escaped(path.display())))
    }

    /// The result of a command whose input has these errors.
    pub(crate) fn result_of(errors: Vec<String>) -> Result<(), Self> {
        if errors.is_empty() { Ok(()) } else { Err(Error::Input(errors)) }
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Error::Output(error)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Usage(text) => Escaped(text).fmt(f),
            Error::Input(errors) => f.write_str(&errors.join("\n")),
            Error::Output(error) => write!(f, "cannot write the output: {error}"),
        }
    }
}

impl std::error::Error for Error {}

/// An error in the input, with its offset and field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The kind of error.
    pub kind: FaultKind,
    /// The offset of the error in the input. For compressed records, the offset of their batch. JSON input has no
    /// offsets.
    pub offset: Option<u64>,
    /// The position of the error within compressed records.
    pub inner: Option<Inner>,
    /// The minimum number of missing bytes, or `None` if more bytes cannot help.
    pub missing: Option<u64>,
    /// The field, such as `responses[0].partitions[2].records`. Empty if the error does not concern a field.
    pub path: String,
    /// What a valid input has in this place. Empty if `kind` already says it.
    pub expected: String,
}

/// The kind of a [`Fault`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// Bytes that cannot be decoded.
    Decode(DecodeErrorKind),
    /// A value that cannot be encoded.
    Encode(EncodeErrorKind),
    /// Any other error, as text.
    Other(String),
}

/// A position within the compressed records of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Inner {
    /// An offset before decompression.
    Compressed(u64),
    /// An offset after decompression.
    Decompressed(u64),
}

impl Fault {
    /// An error without a position.
    pub(crate) fn new(kind: impl Into<FaultKind>) -> Self {
        Fault {
            kind: kind.into(),
            offset: None,
            inner: None,
            missing: None,
            path: String::new(),
            expected: String::new(),
        }
    }

    /// An error at an offset of the input.
    pub(crate) fn at(offset: usize, kind: impl Into<FaultKind>) -> Self {
        Fault { offset: Some(offset as u64), ..Fault::new(kind) }
    }

    /// The same error in a larger input, which has `start` more bytes at the front.
    pub(crate) fn shifted(self, start: u64) -> Self {
        Fault { offset: self.offset.map(|offset| offset.saturating_add(start)), ..self }
    }

    /// The same error, placed within the records of the batch that begins at `offset`.
    pub(crate) fn inside(self, inner: Inner) -> Self {
        Fault { inner: Some(inner), missing: None, ..self }
    }

    pub(crate) fn in_field(self, path: impl Into<String>) -> Self {
        Fault { path: path.into(), ..self }
    }

    /// The same error in a record of a batch. `field` is `None` if the error concerns the record as a whole.
    pub(crate) fn in_record(self, index: usize, field: Option<String>) -> Self {
        let parts = [self.path.clone(), format!("{RECORD}{index}"), field.unwrap_or_default()];
        self.in_field(join_path(parts.iter().map(String::as_str)))
    }

    /// The same error within an outer field, such as the records field around a record.
    pub(crate) fn within(self, outer: &str) -> Self {
        let path = join_path([outer, &self.path]);
        self.in_field(path)
    }

    pub(crate) fn expected(self, expected: impl Into<String>) -> Self {
        Fault { expected: expected.into(), ..self }
    }

    /// The same error in a message whose frame is complete: more bytes cannot help.
    pub(crate) fn in_whole_frame(self) -> Self {
        match self.missing {
            Some(_) => Fault { kind: "the frame ends inside the message".into(), missing: None, ..self },
            None => self,
        }
    }

    /// `{"kind","incomplete","missing","offset","path"}`
    ///
    /// Programs rely on `path` being a field of the message, so it ends before a record.
    pub(crate) fn json(&self) -> Map<String, Value> {
        let path = join_path(self.path.split(", ").take_while(|part| !part.starts_with(RECORD)));
        let members: [(&str, Value); 5] = [
            ("kind", self.what().into()),
            ("incomplete", self.missing.is_some().into()),
            ("missing", self.missing.unwrap_or(0).into()),
            ("offset", self.offset.unwrap_or(0).into()),
            ("path", path.into()),
        ];
        members.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    }

    /// Returns up to three lines: the error, the bytes around it, and what was expected. `input` must end where the
    /// message ends.
    #[must_use]
    pub fn report(&self, input: &[u8]) -> String {
        let mut report = self.to_string();
        if let (Some(offset), None) = (self.offset, self.inner) {
            report += &format!("\n  {}", around(input, usize::try_from(offset).unwrap_or(usize::MAX)));
        }
        if !self.expected.is_empty() {
            report += &format!("\n  expected {}", self.expected);
        }
        report
    }

    /// Describes the error. For compressed records, this includes the position within them, which `offset` cannot
    /// express.
    fn what(&self) -> String {
        let (inner, state) = match self.inner {
            None => return self.kind.to_string(),
            Some(Inner::Compressed(inner)) => (inner, "compressed"),
            Some(Inner::Decompressed(inner)) => (inner, "decompressed"),
        };
        let batch = self.offset.unwrap_or(0);
        format!("{} at byte {inner} of the {state} records of the batch at byte {batch}", self.kind)
    }
}

/// The word before the index of a record in a path.
const RECORD: &str = "record ";

fn join_path<'a>(parts: impl IntoIterator<Item = &'a str>) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Both may quote the keys and values of the user's JSON.
        let what = Escaped(self.what());
        let path = Escaped(&self.path);
        match self.offset {
            None if self.path.is_empty() => what.fmt(f)?,
            None => write!(f, "{path}: {what}")?,
            Some(offset) => {
                what.fmt(f)?;
                if self.inner.is_none() {
                    write!(f, " at byte {offset}")?;
                }
                if !self.path.is_empty() {
                    write!(f, ", in {path}")?;
                }
            }
        }
        match self.missing {
            None | Some(0) => Ok(()),
            Some(1) => f.write_str(": at least 1 byte is missing"),
            Some(missing) => write!(f, ": at least {missing} bytes are missing"),
        }
    }
}

impl std::error::Error for Fault {}

impl From<DecodeError> for Fault {
    fn from(error: DecodeError) -> Self {
        let missing = error.is_incomplete().then_some(error.missing.into());
        Fault { missing, ..Fault::at(error.offset as usize, error.kind) }
    }
}

impl From<DecodeErrorKind> for FaultKind {
    fn from(kind: DecodeErrorKind) -> Self {
        FaultKind::Decode(kind)
    }
}

impl From<EncodeErrorKind> for FaultKind {
    fn from(kind: EncodeErrorKind) -> Self {
        FaultKind::Encode(kind)
    }
}

impl From<String> for FaultKind {
    fn from(text: String) -> Self {
        FaultKind::Other(text)
    }
}

impl From<&str> for FaultKind {
    fn from(text: &str) -> Self {
        FaultKind::Other(text.to_owned())
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FaultKind::Decode(kind) => kind.fmt(f),
            FaultKind::Encode(kind) => kind.fmt(f),
            FaultKind::Other(text) => f.write_str(text),
        }
    }
}

/// Collects errors as text for standard error: the first ones in full, and the number of all others.
#[derive(Clone, Debug, Default)]
pub(crate) struct Faults {
    shown: Vec<String>,
    hidden: usize,
}

impl Faults {
    pub(crate) const MAX_SHOWN: usize = 20;

    /// Adds an error. `text` is called only if the error will be shown.
    pub(crate) fn add(&mut self, text: impl FnOnce() -> String) {
        if self.shown.len() < Self::MAX_SHOWN {
            self.shown.push(text());
        } else {
            self.add_hidden(1);
        }
    }

    /// Counts errors that have no text.
    pub(crate) fn add_hidden(&mut self, count: usize) {
        self.hidden = self.hidden.saturating_add(count);
    }

    /// Adds the errors of another part of the input.
    pub(crate) fn append(&mut self, others: Faults) {
        others.shown.into_iter().for_each(|text| self.add(|| text));
        self.add_hidden(others.hidden);
    }

    /// The number of errors, shown or not.
    pub(crate) fn count(&self) -> usize {
        self.shown.len().saturating_add(self.hidden)
    }

    /// Returns the texts, followed by the number of errors that are not shown.
    pub(crate) fn into_texts(mut self) -> Vec<String> {
        if self.hidden > 0 {
            self.shown.push(format!("and {}", count(self.hidden, "more error", "more errors")));
        }
        self.shown
    }

    /// The result of a command whose input has these errors.
    pub(crate) fn into_result(self) -> Result<(), Error> {
        Error::result_of(self.into_texts())
    }
}

//! One reading of a text.

use crate::input::reading::{Form, Reading};

/// The number of bytes from which a value is rarely an ordinary number.
pub(super) const LONG: usize = 8;

/// The result of a parser: no readings if the text has another form, and an error if it has this form but is damaged.
pub(super) type Parsed = Result<Vec<Candidate>, String>;

/// The remark for a text that its printer has shortened.
pub(super) const TRUNCATED: &str = "the text is truncated, so bytes are missing at the end";

/// The remark for a reading that was not chosen.
pub(super) fn could_also_be(form: Form) -> String {
    format!("the text could also be {}", form.describe())
}

/// The remark for a row of a dump that is damaged or edited.
pub(super) fn column_differs(line: usize) -> String {
    format!("the text column in line {line} does not match the bytes")
}

#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) form: Form,
    pub(super) bytes: Vec<u8>,
    /// The offsets in `bytes` at which a second, third or later dump begins.
    pub(super) splits: Vec<usize>,
    /// Whether such a text usually means this. It decides if the content does not.
    pub(super) is_usual: bool,
    /// Whether it comes from a string with `...`, which `bytes` includes as data.
    pub(super) has_ellipsis: bool,
    /// What was assumed or ignored.
    pub(super) remarks: Vec<String>,
}

impl Candidate {
    pub(super) fn new(form: Form, bytes: Vec<u8>) -> Self {
        Candidate { form, bytes, splits: Vec::new(), is_usual: false, has_ellipsis: false, remarks: Vec::new() }
    }

    /// Whether the bytes match the expected input, and are long enough to rule out a chance match.
    pub(super) fn is_message(&self, reading: Reading<'_>) -> bool {
        self.bytes.len() >= LONG && (reading.fits)(&self.bytes)
    }

    pub(super) fn usual(self, is_usual: bool) -> Self {
        Candidate { is_usual, ..self }
    }

    pub(super) fn remark(self, remark: impl Into<String>) -> Self {
        self.remark_if(true, remark)
    }

    pub(super) fn remark_if(mut self, applies: bool, remark: impl Into<String>) -> Self {
        self.remarks.extend(applies.then(|| remark.into()));
        self
    }
}

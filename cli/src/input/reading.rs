//! Says how to read an input, and what it should contain.

use crate::limits::{self, Limit};
use clap::ValueEnum;
use kafka_view::frame::{self, FrameKind};

/// The form of an input.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Form {
    /// The bytes themselves, even if they look like text
    Binary,
    /// Any of the forms below; the same as --hex
    Text,
    /// Hex digits and white space, with every digit as data
    Hex,
    /// Bytes in hex, with separators, prefixes or comments
    HexList,
    /// Bytes in decimal, signed or unsigned
    Decimal,
    /// Bytes in octal
    Octal,
    /// A dump with offsets and bytes in order, as from xxd
    Dump,
    /// A dump with little-endian words, as from hexdump
    Words,
    /// A dump with octal offsets, as from od
    Od,
    /// A dump with binary digits, as from xxd -b
    Bits,
    /// An escaped string, as in C, Go and Python
    String,
    /// An escaped string without octal escapes, as in Rust
    RustString,
    /// An escaped string with one byte per character instead of UTF-8
    Latin1,
    /// Base64 or base64url
    Base64,
}

impl Form {
    /// The form that `--from` and `--hex` choose. `--from` is more specific, so it wins.
    pub(crate) fn chosen(from: Option<Form>, hex: bool) -> Option<Form> {
        from.or(hex.then_some(Form::Text))
    }

    /// Its name in notes and errors, with the option that selects it.
    pub(super) fn describe(self) -> String {
        let name = match self {
            Form::Binary => "binary",
            Form::Text => "text",
            Form::Hex => "plain hex",
            Form::HexList => "a list of hex bytes",
            Form::Decimal => "a list of decimal bytes",
            Form::Octal => "a list of octal bytes",
            Form::Dump => "a dump with offsets",
            Form::Words => "a dump of little-endian words",
            Form::Od => "a dump with octal offsets",
            Form::Bits => "a dump of binary digits",
            Form::String => "an escaped string",
            Form::RustString => "a string without octal escapes",
            Form::Latin1 => "a Latin-1 string",
            Form::Base64 => "base64",
        };
        format!("{name} ({})", self.option())
    }

    /// The option that selects it.
    pub(super) fn option(self) -> String {
        format!("--from {}", self.to_possible_value().unwrap_or_default().get_name())
    }
}

/// How to read an input.
#[derive(Clone, Copy)]
pub(crate) struct Reading<'a> {
    /// The form that the command line names, if any.
    pub(crate) form: Option<Form>,
    /// Whether to take the broker's side if pasted packets have both directions.
    pub(crate) is_response: bool,
    /// Whether the subcommand reads the other direction from the same input.
    pub(crate) reads_both: bool,
    /// Whether the input may hold several messages, one after the other.
    pub(crate) is_stream: bool,
    /// The limit on the bytes. A text that holds them may be as long as any input.
    pub(crate) limit: Limit,
    /// Whether bytes are what the subcommand expects. It decides between two readings of a text.
    pub(crate) fits: &'a dyn Fn(&[u8]) -> bool,
}

impl Reading<'_> {
    /// Expects frames from a client.
    pub(crate) fn frames(form: Option<Form>) -> Self {
        Reading {
            form,
            is_response: false,
            reads_both: false,
            is_stream: true,
            limit: limits::INPUT,
            fits: &|bytes| frame::split(bytes, FrameKind::Response, usize::MAX).is_ok(),
        }
    }

    /// The form of a text, unless it is to be detected.
    pub(super) fn forced(&self) -> Option<Form> {
        self.form.filter(|&form| form != Form::Text)
    }
}

//! Reads the messages that `diff` compares.

use super::args::Diff;
use super::leaf::Leaf;
use crate::commands::explain::{self, Explain};
use crate::error::Error;
use crate::input;
use crate::inspect::secrets::{Mask, Secrets, Spans};
use crate::inspect::{Decoded, check};
use std::cell::RefCell;
use std::collections::HashMap;
use std::hash::BuildHasher;
use std::io::{BufRead, Write};
use std::ops::Range;
use std::rc::Rc;

/// A file with one valid message.
pub(super) struct File {
    bytes: Vec<u8>,
    /// The places of its secrets.
    masked: Spans,
    /// The header and the body.
    pub(super) parts: Vec<Decoded>,
    secrets: Numbers,
}

/// The number of each secret in either file, by its hash. Masks alone would make all secrets of one length equal.
type Numbers = Rc<RefCell<HashMap<u64, usize>>>;

impl File {
    /// All bytes, with their secrets. Ask [`File::secret`] before showing any.
    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Some bytes with their secrets.
    pub(super) fn exact(&self, span: &Range<usize>) -> &[u8] {
        self.bytes.get(span.clone()).unwrap_or_default()
    }

    /// What stands for some bytes, if they contain a secret.
    pub(super) fn secret(&self, span: &Range<usize>) -> Option<Leaf<'_>> {
        if !self.masked.overlaps(span) {
            return None;
        }
        let exact = self.exact(span);
        let mut numbers = self.secrets.borrow_mut();
        let hash = numbers.hasher().hash_one(exact);
        let unused = numbers.len() + 1;
        Some(Leaf::Secret(exact, *numbers.entry(hash).or_insert(unused)))
    }
}

pub(super) fn read_both(args: &Diff, stdin: &mut dyn BufRead, notes: &mut dyn Write) -> Result<[File; 2], Error> {
    input::check_standard_input([Some(&args.a), Some(&args.b)])?;
    if args.version.len() > 2 {
        return Err(Error::Usage("there are two messages, but more versions".to_owned()));
    }
    let mask = Mask::new(if args.show_secrets { Secrets::Show } else { Secrets::Auto });
    let reader = Reader { args, mask, secrets: Numbers::default() };
    let a = reader.read(&args.a, args.version.first().copied(), stdin, notes)?;
    let b = reader.read(&args.b, args.version.last().copied(), stdin, notes)?;
    Ok([a, b])
}

struct Reader<'a> {
    args: &'a Diff,
    mask: Mask,
    secrets: Numbers,
}

impl Reader<'_> {
    /// Reads the message in a file.
    fn read(
        &self,
        input: &str,
        version: Option<i16>,
        stdin: &mut dyn BufRead,
        notes: &mut dyn Write,
    ) -> Result<File, Error> {
        let args = self.args;
        let how = Explain {
            request: args.request.clone(),
            response: args.response.clone(),
            version,
            unframed: args.unframed,
            body: args.body,
            hex: args.hex,
            from: args.from,
            input: input.to_owned(),
            ..Explain::default()
        };
        let input = input::name(input);
        let bytes = explain::read(&how, &input, stdin, notes)?;
        let (what, starts_with) = (explain::what(&how)?, explain::starts_with(&how));
        let masked = self.mask.stream(&bytes, what, starts_with);
        self.mask.report(notes)?;
        let explained = check(&masked, what, starts_with);
        explained.errors(|fault| format!("{input}: {}", fault.report(&masked))).into_result()?;
        if explained.end < bytes.len() {
            let end = explained.end;
            return Err(Error::input(format_args!(
                "{input} has more than one message: the second begins at byte {end}"
            )));
        }
        Ok(File { bytes, masked: self.mask.take_masked(), parts: explained.parts, secrets: Rc::clone(&self.secrets) })
    }
}

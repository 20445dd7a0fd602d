//! Reads the messages that `diff` compares.

use super::args::Diff;
use crate::commands::explain::{self, Explain};
use crate::error::{Error, Faults};
use crate::input;
use crate::inspect::secrets::{Mask, Secrets};
use crate::inspect::{Decoded, Explained, explain};
use crate::output::json::decode;
use kafka_view::messages::Message;
use serde_json::Value;
use std::collections::HashMap;
use std::io::{BufRead, Write};

/// The header and the body of a message.
type Parts = Vec<(Message, Value)>;

pub(super) struct Reader<'a> {
    args: &'a Diff,
    mask: Mask,
    /// The number of each secret in either message. Masks alone would make all secrets of one length equal.
    secrets: HashMap<String, usize>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(args: &'a Diff) -> Self {
        let secrets = if args.show_secrets { Secrets::Show } else { Secrets::Auto };
        Reader { args, mask: Mask::new(secrets), secrets: HashMap::new() }
    }

    /// Reads the message in a file.
    pub(super) fn read(
        &mut self,
        input: &str,
        version: Option<i16>,
        stdin: &mut dyn BufRead,
        notes: &mut dyn Write,
    ) -> Result<Parts, Error> {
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
        let explained = explain(&masked, 0, what, starts_with);
        let mut faults = Faults::default();
        explained.faults.iter().for_each(|fault| faults.add(|| format!("{input}: {}", fault.report(&masked))));
        faults.into_result()?;
        if explained.end < bytes.len() {
            let end = explained.end;
            return Err(Error::input(format_args!(
                "{input} has more than one message: the second begins at byte {end}"
            )));
        }
        let mut shown = parts(&explained, &masked);
        for ((_, shown), (_, exact)) in shown.iter_mut().zip(parts(&explained, &bytes)) {
            self.number_secrets(shown, &exact);
        }
        Ok(shown)
    }

    /// Replaces each masked value with the number of its secret.
    fn number_secrets(&mut self, shown: &mut Value, exact: &Value) {
        match (shown, exact) {
            (Value::Array(shown), Value::Array(exact)) => {
                shown.iter_mut().zip(exact).for_each(|(shown, exact)| self.number_secrets(shown, exact));
            }
            (Value::Object(shown), Value::Object(exact)) => {
                shown.values_mut().zip(exact.values()).for_each(|(shown, exact)| self.number_secrets(shown, exact));
            }
            (shown, exact) if shown != exact => {
                let next = self.secrets.len() + 1;
                *shown = format!("*** secret {} ***", self.secrets.entry(exact.to_string()).or_insert(next)).into();
            }
            _ => {}
        }
    }
}

fn parts(explained: &Explained, bytes: &[u8]) -> Parts {
    let part = |part: &Decoded| {
        let decoded = decode(part.message, part.version, bytes.get(part.start..part.end)?).ok()?;
        Some((part.message, decoded.json))
    };
    let mut parts: Parts = explained.parts.iter().filter_map(part).collect();
    let trailing = explained.parts.last().and_then(|part| bytes.get(part.end..explained.end)).unwrap_or_default();
    if let (Some((_, Value::Object(fields))), false) = (parts.last_mut(), trailing.is_empty()) {
        fields.insert("trailing bytes".to_owned(), hex::encode(trailing).into());
    }
    parts
}

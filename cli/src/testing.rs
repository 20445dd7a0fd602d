//! What the tests and the fuzz targets need of the command. Nothing else may use it.

pub use crate::error::Error;
pub use crate::output::text::Text;

use crate::args::{self, CommandLine};
use crate::commands::pcap::Process;
use clap::Parser;
use std::io::{BufRead, Write};

/// A parsed command line, which runs in the process of its caller.
#[derive(Debug)]
pub struct Command(args::Command);

impl Command {
    /// Parses the arguments after the program's name.
    ///
    /// # Errors
    /// Fails if the command line is wrong.
    pub fn parse<'a>(args: impl IntoIterator<Item = &'a str>) -> Result<Self, clap::Error> {
        let parsed = CommandLine::try_parse_from(["kafka-view"].into_iter().chain(args))?;
        Ok(Command(parsed.command))
    }

    /// Executes the command. Notes that are not part of the output go to `notes`.
    ///
    /// # Errors
    /// Fails if the command line asks for something that does not exist, the input is invalid, or the output cannot be
    /// written.
    pub fn execute(&self, stdin: &mut dyn BufRead, text: &mut Text<'_>, notes: &mut dyn Write) -> Result<(), Error> {
        crate::dispatch(&self.0, Process::Test, stdin, text, notes)
    }
}

/// Parses the JSON that a function writes.
fn read_back(write: impl FnOnce(&mut dyn Write) -> std::io::Result<()>) -> serde_json::Value {
    let mut json = Vec::new();
    write(&mut json).expect("a vector accepts all bytes");
    serde_json::from_slice(&json).expect("the command writes valid JSON")
}

pub mod conversation {
    pub use crate::traffic::{Conversation, Dir, What};

    use crate::inspect::secrets::{Mask, Secrets};
    use crate::output::text::Text;
    use crate::traffic::{self, Topics};
    use std::io::{self, Write};

    /// Prints what `conversation --json --show-secrets` prints, and returns the errors in the messages.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn json(conversation: &mut Conversation<'_>, out: &mut dyn Write) -> io::Result<Vec<String>> {
        traffic::json(conversation, &Mask::new(Secrets::Show), &mut Topics::default(), out, &mut |_| {})
    }

    /// Prints what `conversation -vv` prints, and returns the errors in the messages.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn print(conversation: &mut Conversation<'_>, text: &mut Text<'_>) -> io::Result<Vec<String>> {
        traffic::print(conversation, 2, &Mask::new(Secrets::Auto), &mut Topics::default(), text, &mut |_| {})
    }
}

pub mod explain {
    pub use crate::inspect::rows::Row;
    pub use crate::inspect::{StartsWith, What};

    use crate::error::Fault;
    use crate::inspect::Tree;
    use std::ops::Deref;

    /// A message with all of its rows in memory. It dereferences to what [`super::Text::message`] prints.
    #[derive(Debug)]
    pub struct Explained {
        pub start: usize,
        pub end: usize,
        pub rows: Vec<Row>,
        pub faults: Vec<Fault>,
        pub notes: Vec<String>,
        tree: Tree,
    }

    impl Deref for Explained {
        type Target = Tree;

        fn deref(&self) -> &Tree {
            &self.tree
        }
    }

    /// Explains the message that begins at offset `start`, up to its first error.
    #[must_use]
    pub fn explain(input: &[u8], start: usize, what: What, starts_with: StartsWith) -> Explained {
        let tree = Tree::at(input, start, what, starts_with);
        let message = &tree.message;
        let (faults, notes) = (message.faults.clone(), message.notes.clone());
        Explained { start: message.start, end: message.end, rows: tree.to_rows(input), faults, notes, tree }
    }
}

pub mod json {
    pub use crate::input::json::Unknown;

    use crate::error::Fault;
    use crate::input::{self, parse_json};
    use crate::inspect::body::Body;
    use crate::output::body_json::struct_json;
    use kafka_view::DecodeError;
    use kafka_view::messages::Message;
    use serde_json::Value;

    /// A decoded message.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Decoded {
        /// Its fields.
        pub json: Value,
        /// Tagged fields that are not in the schema.
        pub unknown: Vec<Unknown>,
        /// The number of bytes after it.
        pub rest: usize,
    }

    /// Decodes the message at the start of `bytes`, as `json` does.
    ///
    /// # Errors
    /// Fails if the message is invalid.
    pub fn decode(message: Message, version: i16, bytes: &[u8]) -> Result<Decoded, DecodeError> {
        let Body { fields, rest } = Body::read(message, version, bytes, 0)?;
        let mut unknown = Vec::new();
        fields.each_unknown("", &mut |path, field| {
            unknown.push(Unknown { path: path.to_owned(), tag: field.tag, bytes: field.bytes.to_vec() });
        });
        Ok(Decoded { json: super::read_back(|out| struct_json(fields).write(out)), unknown, rest })
    }

    /// Encodes JSON as a message body, as `encode` does.
    ///
    /// # Errors
    /// Fails if the JSON does not match the schema or the version.
    pub fn encode(message: Message, version: i16, json: &Value, unknown: &[Unknown]) -> Result<Vec<u8>, Fault> {
        let text = json.to_string();
        let json = parse_json("JSON", text.as_bytes()).map_err(|error| Fault::new(error.to_string()))?;
        input::json::encode(message, version, &json, unknown).map(|(bytes, _)| bytes)
    }
}

pub mod lines {
    use crate::commands::lines;
    use crate::inspect::secrets::{Mask, Secrets};
    use serde_json::Value;

    /// The answer of `json --lines` to a line.
    #[must_use]
    pub fn decode(line: &[u8]) -> Value {
        super::read_back(|out| lines::decode::answer(line, &Mask::new(Secrets::Show), out))
    }

    /// The answer of `encode --lines` to a line.
    #[must_use]
    pub fn encode(line: &[u8]) -> Value {
        super::read_back(|out| lines::encode::answer(line, out).map(drop))
    }
}

pub mod records {
    pub use crate::output::records::Options;

    use crate::error::Error;
    use crate::inspect::secrets::{Mask, Secrets};
    use crate::output::records::{self, Source};
    use crate::output::text::Text;
    use std::io::{Read, Write};

    /// Prints the batches of one segment, and calls `progress` with the position after each one.
    ///
    /// # Errors
    /// Returns the errors in the segment.
    pub fn print(
        input: &mut dyn Read,
        options: Options,
        text: &mut Text<'_>,
        notes: &mut dyn Write,
        progress: impl FnMut(u64),
    ) -> Result<(), Error> {
        let mask = Mask::new(Secrets::Auto);
        let source = Source { file: None, mask: &mask, next_offset: &mut None };
        records::print(source, input, options, text, notes, progress)
    }
}

pub mod sample {
    pub use crate::commands::sample::{EMPTY_BATCH, frame};
}

pub mod tap {
    pub use crate::traffic::tap::view::View;
    pub use crate::traffic::{Connection, Dir, Entry, Peers, Room, Traffic};

    use crate::error::Error;
    use crate::inspect::secrets::Secrets;
    use crate::traffic::{Detail, Selection};

    /// Shows traffic as `tap` does without options.
    ///
    /// # Errors
    /// Fails only if an option is wrong.
    pub fn traffic() -> Result<Traffic, Error> {
        Traffic::new(&Selection::default(), Detail::default(), Secrets::Auto)
    }
}

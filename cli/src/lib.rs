//! The `kafka-view` command, which shows messages of the Apache Kafka protocol.
//!
//! This library is the inside of the command. It has no stable API.

#![warn(missing_docs, clippy::missing_errors_doc, clippy::missing_panics_doc)]
#![cfg_attr(
    not(test),
    warn(clippy::cast_possible_truncation, clippy::indexing_slicing, clippy::panic, clippy::unwrap_used)
)]

mod args;
mod commands;
mod error;
mod input;
mod inspect;
mod limits;
mod names;
mod output;
#[doc(hidden)]
pub mod testing;
mod traffic;
mod value;

use args::{Command, CommandLine};
use clap::{CommandFactory, Parser};
use commands::pcap::Process;
use commands::{
    apis, conversation, diff, encode, explain, install, json, lines, pcap, records, sample, schema, site, tap,
};
use error::Error;
use output::text::Text;
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::process::ExitCode;

/// The exit status if the reader of an output has left, as `head` does. A shell reports the same for a program that SIGPIPE ends.
const BROKEN_PIPE: u8 = 141;

/// Runs a command line. The exit status is 0 for success, 1 for invalid input, 2 for a wrong command line, and 141 if a closed
/// pipe has stopped the work.
pub fn run(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let command = match CommandLine::try_parse_from(args) {
        Ok(parsed) => parsed.command,
        Err(error) => {
            let error = args::with_safe_argument(error);
            return match error.print() {
                Err(cause) if !error.use_stderr() => fail(&Error::Output(cause)),
                _ => u8::try_from(error.exit_code()).map_or(ExitCode::FAILURE, ExitCode::from),
            };
        }
    };
    let stdout = io::stdout();
    let colour = anstream::AutoStream::choice(&stdout) != anstream::ColorChoice::Never;
    let width = terminal_size::terminal_size_of(&stdout).map(|(width, _)| usize::from(width.0));
    let mut out = BufWriter::new(stdout.lock());
    let mut text = Text { out: &mut out, colour, width };
    let done = dispatch(&command, Process::Own, &mut BufReader::new(io::stdin()), &mut text, &mut io::stderr());
    // The output comes before the errors.
    match (done, out.flush()) {
        (Ok(()), Ok(())) => ExitCode::SUCCESS,
        (Ok(()), Err(cause)) => fail(&Error::Output(cause)),
        (Err(error), Ok(())) | (Err(error @ Error::Output(_)), Err(_)) => fail(&error),
        // The work is done, so its result decides the status.
        (Err(error @ (Error::Input(_) | Error::Usage(_))), Err(cause)) => {
            fail(&Error::Output(cause));
            fail(&error)
        }
    }
}

/// Reports an error, and returns its exit status.
fn fail(error: &Error) -> ExitCode {
    let status = match error {
        Error::Output(cause) if cause.kind() == io::ErrorKind::BrokenPipe => return ExitCode::from(BROKEN_PIPE),
        Error::Output(_) | Error::Input(_) => 1,
        Error::Usage(_) => 2,
    };
    for line in error.to_string().lines() {
        // If this fails, only the status can report the error.
        let _ = writeln!(io::stderr(), "kafka-view: {}", value::safe(line));
    }
    ExitCode::from(status)
}

/// Executes a command. Notes that are not part of the output go to `notes`.
fn dispatch(
    command: &Command,
    process: Process,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    match command {
        Command::Sample { name, version, html: true, .. } => sample::write_page(name, *version, text.out),
        Command::Sample { name, version, json, .. } => sample::run(name, *version, *json, text),
        Command::Site { dir } => site::run(dir),
        Command::Explain(args) => explain::run(args, stdin, text, notes),
        Command::Conversation(args) => conversation::run(args, stdin, text, notes),
        Command::Pcap(args) => pcap::run(args, process, stdin, text, notes),
        Command::Tap(args) => tap::run(args, text, notes),
        Command::Diff(args) => diff::run(args, stdin, text, notes),
        Command::Json(args) if args.coding.lines => lines::decode_all(args.secrets.into(), stdin, text.out, notes),
        Command::Json(args) => json::run(args, stdin, text, notes),
        Command::Encode(args) if args.lines => lines::encode_all(stdin, text.out, notes),
        Command::Encode(args) => encode::run(args, stdin, text, notes),
        Command::Records(args) => records::run(args, stdin, text, notes),
        Command::Schema { name, version } => schema::run(name, *version, text),
        Command::Apis { json } => Ok(apis::run(*json, text.out)?),
        Command::Completions { shell } => Ok(install::completions(CommandLine::command(), *shell, text.out)?),
        Command::Man { dir } => install::man(CommandLine::command(), dir),
    }
}

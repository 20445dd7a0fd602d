//! `conversation`: shows both directions of a connection, message by message.

use super::secrets::SecretOptions;
use crate::error::Error;
use crate::input::{self, Form, Reading, Signature};
use crate::inspect::secrets::Mask;
use crate::inspect::shape::begins_with_batch;
use crate::limits;
use crate::output::text::Text;
use crate::traffic::{self, Conversation, Timing, Topics};
use clap::{ArgAction, Args};
use std::io::{BufRead, Write};

/// Arguments of `conversation`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The bytes from the client to the broker: a file, or - for standard input
    #[arg(value_name = "C2S")]
    pub c2s: String,
    /// The bytes from the broker to the client: a file, or - for standard input
    #[arg(value_name = "S2C")]
    pub s2c: String,
    /// When the bytes arrived: {"chunks": [[0 for C2S or 1 for S2C, offset, length, microseconds], ..]}
    #[arg(long, value_name = "FILE")]
    pub timing: Option<String>,
    /// Show the object tree of each message; -vv also shows its bytes
    #[arg(short, long, action = ArgAction::Count)]
    pub verbose: u8,
    /// Print each message as a line of JSON
    #[arg(long, conflicts_with = "verbose")]
    pub json: bool,
    /// The inputs are text: hex, a dump, a byte list, an escaped string or base64
    #[arg(long)]
    pub hex: bool,
    /// The form of the input, if --hex does not detect the right one
    #[arg(long, value_name = "FORM")]
    pub from: Option<Form>,
    #[command(flatten)]
    pub secrets: SecretOptions,
}

/// Runs the command.
pub(crate) fn run(
    args: &Arguments,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    input::check_standard_input([Some(&args.c2s), Some(&args.s2c), args.timing.as_ref()])?;
    let reading = Reading { reads_both: args.c2s == args.s2c, ..Reading::frames(Form::chosen(args.from, args.hex)) };
    let c2s = input::read_as(&args.c2s, reading, stdin, notes)?;
    let s2c = input::read_as(&args.s2c, Reading { is_response: true, ..reading }, stdin, notes)?;
    for (path, bytes) in [(&args.c2s, &c2s), (&args.s2c, &s2c)] {
        // A segment whose first batch is damaged still has a plausible header.
        let looks_like_segment = Signature::of(bytes) == Some(Signature::Segment) && !(reading.fits)(bytes);
        if begins_with_batch(bytes) || looks_like_segment {
            return Err(Error::input(Signature::Segment.advice(&input::name(path))));
        }
    }
    let timing = args.timing.as_ref().map(|path| read_timing(path, stdin)).transpose()?;
    // Show the bar first, because finding all requests takes a while.
    let bar = input::progress_bar((c2s.len() as u64).saturating_add(s2c.len() as u64), text.width.is_some());
    let mut conversation = Conversation::new(&c2s, &s2c, timing)?;
    let mut progress = |done| bar.set_position(done as u64);
    let mask = Mask::new(args.secrets.into());
    let mut topics = Topics::default();
    let errors = if args.json {
        traffic::json(&mut conversation, &mask, &mut topics, text.out, &mut progress)?
    } else {
        traffic::print(&mut conversation, args.verbose, &mask, &mut topics, text, &mut progress)?
    };
    bar.finish_and_clear();
    text.out.flush()?;
    mask.report(notes)?;
    limits::report(topics.limit_note(), notes)?;
    Error::result_of(errors)
}

fn read_timing(path: &str, stdin: &mut dyn BufRead) -> Result<Timing, Error> {
    let text = input::read_json(path, stdin)?;
    Timing::from_json(&input::parse_json("timing", &text)?)
}

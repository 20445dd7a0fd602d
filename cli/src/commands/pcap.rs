//! `pcap`: shows the Kafka messages in a capture of network traffic.

use super::secrets::SecretOptions;
use crate::error::Error;
use crate::input;
use crate::limits;
use crate::output::progress::{self, AboveBar};
use crate::output::text::Text;
use crate::traffic::capture::{Census, Flows, Next, Packets};
use crate::traffic::{Detail, Selection, Traffic, interrupt};
use clap::Args;
use indicatif::ProgressBar;
use std::io::{self, BufRead, BufWriter, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The time between updates of the output and the progress bar.
const TICK: Duration = Duration::from_millis(100);

/// The time for which a pipe is still read after Ctrl-C. tcpdump gets the same signal, and writes its last packets.
const GRACE: Duration = Duration::from_millis(300);

/// The size of the buffer for lines.
const BUFFER: usize = 1 << 16;

/// Arguments of `pcap`.
#[derive(Debug, Args)]
pub(crate) struct Pcap {
    /// Which messages to show.
    #[command(flatten)]
    pub selection: Selection,
    /// How to show them.
    #[command(flatten)]
    pub detail: Detail,
    /// A pcap or pcapng file, optionally compressed with gzip or zstd, or - for standard input
    pub input: String,
    /// More files
    pub more: Vec<String>,
    #[command(flatten)]
    pub secrets: SecretOptions,
}

/// Whether the command has the process to itself.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Process {
    /// The command handles signals, and reads the standard input of the process on a thread.
    Own,
    /// The command runs within a test, and reads the input that the test passes.
    Test,
}

/// Runs the command.
pub(crate) fn run(
    args: &Pcap,
    process: Process,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let mut traffic = Traffic::new(&args.selection, args.detail, args.secrets.into())?;
    let paths: Vec<_> = [&args.input].into_iter().chain(&args.more).collect();
    input::check_standard_input(paths.iter().copied().map(Some))?;
    let (must_end, stdin) = match process {
        Process::Own => (interrupt::watch()?, None),
        Process::Test => (Arc::default(), Some(stdin as &mut dyn BufRead)),
    };
    let mut packets = Packets::open(&paths, stdin)?;
    let bar = match packets.size {
        Some(size) => input::progress_bar(size, false),
        None if args.detail.summary => progress::counter(),
        None => ProgressBar::hidden(),
    };
    let census = {
        let shared_bar = if text.width.is_some() { bar.clone() } else { ProgressBar::hidden() };
        let mut out = BufWriter::with_capacity(BUFFER, AboveBar::new(&mut *text.out, shared_bar));
        let mut text = Text { out: &mut out, colour: text.colour, width: text.width };
        read(&mut packets, &mut traffic, &must_end, &bar, &mut text, notes)?
    };
    bar.finish_and_clear();

    let order_note = packets.limit_note();
    let mut errors = packets.errors;
    errors.extend(census.limit_errors());
    if packets.size.is_some() && must_end.load(Ordering::Relaxed) {
        errors.push("interrupted before the end of the capture".to_owned());
    }
    if census.kafka > 0 || census.alert.is_some() {
        traffic.add_payload(census.account, census.payload);
        traffic.print_summary(text)?;
        if !args.detail.json {
            census.notes().iter().try_for_each(|note| text.note(note))?;
        } else if let Some(note) = census.fragment_note() {
            writeln!(notes, "kafka-view: note: {note}")?;
        }
        text.out.flush()?;
        traffic.report_secrets(notes)?;
        traffic.report_unnamed(notes)?;
    }
    limits::report(order_note.into_iter().chain(census.limit_notes()).chain(traffic.limit_notes()), notes)?;
    if census.kafka == 0 && errors.is_empty() {
        let name = if paths.len() > 1 { "the capture".into() } else { input::name(&args.input) };
        errors.push(format!("no Kafka messages in {name}: {}", census.why_no_messages()));
    }
    errors.extend(traffic.into_errors());
    Error::result_of(errors)
}

/// Shows messages until the capture ends, or the user ends the command.
fn read(
    packets: &mut Packets<'_>,
    traffic: &mut Traffic,
    must_end: &AtomicBool,
    bar: &ProgressBar,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> io::Result<Census> {
    let (mut flows, mut updated, mut interrupted) = (Flows::new(limits::CONNECTIONS.most), Instant::now(), None);
    let grace = if packets.size.is_some() { Duration::ZERO } else { GRACE };
    loop {
        match packets.next() {
            Next::Packet(packet) => flows.add(&packet, &mut |peers, seen| traffic.observe(peers, seen, text))?,
            Next::Idle => {}
            Next::End => break,
        }
        if must_end.load(Ordering::Relaxed) && interrupted.get_or_insert_with(Instant::now).elapsed() >= grace {
            packets.stop();
        }
        if updated.elapsed() >= TICK {
            text.out.flush()?;
            bar.suspend(|| traffic.report_secrets(notes))?;
            bar.set_position(packets.position());
            updated = Instant::now();
        }
    }
    let census = flows.finish(&mut |peers, seen| traffic.observe(peers, seen, text))?;
    text.out.flush()?;
    Ok(census)
}

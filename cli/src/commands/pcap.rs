//! `pcap`: shows the Kafka messages in a capture of network traffic.

use super::shared::Shared;
use crate::error::Error;
use crate::input;
use crate::output::text::Text;
use crate::traffic::capture::flows::{Flows, Seen};
use crate::traffic::capture::packets::{Packet, Packets};
use crate::traffic::capture::segment::Content;
use crate::traffic::{Detail, Entry, Peers, Selection, Traffic};
use crate::value::count;
use clap::Args;
use std::io::{BufRead, Write};

/// Arguments of `pcap`.
#[derive(Debug, Args)]
pub struct Pcap {
    /// Which messages to show.
    #[command(flatten)]
    pub selection: Selection,
    /// How to show them.
    #[command(flatten)]
    pub detail: Detail,
    /// A capture file, or - for standard input
    pub input: String,
}

/// Runs the command.
pub(crate) fn run(
    args: &Pcap,
    _shared: &Shared,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    _notes: &mut dyn Write,
) -> Result<(), Error> {
    let mut traffic = Traffic::new(&args.selection, args.detail)?;
    let (file, size) = input::open(&args.input, stdin)?;
    let mut packets = Packets::open(input::name(&args.input), file)?;
    let bar = input::progress_bar(size, text.width.is_some());
    let mut flows = Flows::new();
    let mut unknown_link = None;
    let mut packet = Packet::default();
    // An error ends the capture, but what was read before it is shown.
    let end = loop {
        packet = match packets.next(packet) {
            Ok(Some(packet)) => packet,
            Ok(None) => break Ok(()),
            Err(error) => break Err(error),
        };
        match Content::of(&packet) {
            Content::Tcp(segment) => {
                let mut show = |peers: &Peers, entry: Entry<'_>| traffic.show(peers, &entry, text);
                flows.add(&segment, packet.time, &mut show)?;
            }
            Content::Other => {}
            Content::UnknownLink => unknown_link = Some(packet.link),
        }
        if packet.place.is_multiple_of(1024) {
            bar.set_position(packets.position());
        }
    };
    flows.finish(&mut |peers: &Peers, entry: Entry<'_>| traffic.show(peers, &entry, text))?;
    bar.finish_and_clear();
    if flows.seen.kafka > 0 {
        print_end(&traffic, args.detail, flows.seen, text)?;
    }
    end?;
    if flows.seen.kafka == 0 {
        return Err(nothing(input::name(&args.input), flows.seen, unknown_link));
    }
    Error::result_of(traffic.into_errors())
}

/// Prints the summary.
fn print_end(traffic: &Traffic, detail: Detail, seen: Seen, text: &mut Text<'_>) -> Result<(), Error> {
    traffic.print_summary(text)?;
    if detail.json {
        return Ok(());
    }
    let others = match (seen.all.saturating_sub(seen.kafka), seen.tls) {
        (0, _) => String::new(),
        (others, 0) => format!(", and {others} without"),
        (others, tls) => format!(", and {others} without, of which {tls} with TLS"),
    };
    text.note(&format!("connections with Kafka messages: {}{others}", seen.kafka))?;
    Ok(())
}

/// The error for a capture without Kafka messages.
fn nothing(name: &str, seen: Seen, unknown_link: Option<i32>) -> Error {
    let why = match (seen, unknown_link) {
        (Seen { all: 0, .. }, Some(link)) => format!("its link type, {link}, is not supported"),
        (Seen { all: 0, .. }, None) => "it has no TCP connections with data".to_owned(),
        (Seen { all, tls, .. }, _) if all == tls => "all connections are encrypted with TLS".to_owned(),
        (Seen { all, tls, .. }, _) => {
            let connections = count(all, "TCP connection", "TCP connections");
            let encrypted = if tls > 0 { format!(", {tls} of them encrypted with TLS") } else { String::new() };
            format!("it has {connections} with other protocols{encrypted}")
        }
    };
    Error::input(format_args!("no Kafka messages in {name}: {why}"))
}

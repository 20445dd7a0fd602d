//! `tap`: relays the connections between clients and a cluster, and shows their messages as they happen.

use super::secrets::SecretOptions;
use crate::error::Error;
use crate::limits;
use crate::output::text::Text;
use crate::traffic::tap::event::{Event, TICK};
use crate::traffic::tap::nodes::{self, Nodes};
use crate::traffic::tap::observer::Observer;
use crate::traffic::tap::screen;
use crate::traffic::{Detail, Selection, Traffic, interrupt};
use clap::Args;
use std::io::{self, Write};
use std::net::{SocketAddr, TcpListener};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};

/// The number of events that can wait to be shown. If there are more, the connections wait: no message is lost.
const MAX_EVENTS: usize = 64;

/// Arguments of `tap`.
#[derive(Debug, Args)]
pub(crate) struct Tap {
    /// A broker of the cluster
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    pub upstream: (String, u16),
    /// The address for clients to connect to; the brokers get the ports after it
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:9092")]
    pub listen: SocketAddr,
    /// Print lines on a terminal, too, instead of the live view
    #[arg(long)]
    pub lines: bool,
    /// Which messages to show.
    #[command(flatten)]
    pub selection: Selection,
    /// How to show them.
    #[command(flatten)]
    pub detail: Detail,
    #[command(flatten)]
    pub secrets: SecretOptions,
}

/// Splits `HOST:PORT`. An IPv6 address is in brackets.
fn address(text: &str) -> Result<(String, u16), &'static str> {
    if text.contains('@') {
        return Err("an address has no user or password");
    }
    let (host, port) = text.rsplit_once(':').ok_or("the port is missing")?;
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    let port = port.parse().map_err(|_| "the port is not a number up to 65535")?;
    if host.is_empty() { Err("the host is missing") } else { Ok((host.to_owned(), port)) }
}

/// Runs the command until the user ends it.
pub(crate) fn run(args: &Tap, text: &mut Text<'_>, notes: &mut dyn Write) -> Result<(), Error> {
    let mut traffic = Traffic::new(&args.selection, args.detail, args.secrets.into())?;
    nodes::connect(&args.upstream).map_err(Error::input)?;
    let cannot_listen = |error| Error::input(format_args!("cannot listen on {}: {error}", args.listen));
    let listener = TcpListener::bind(args.listen).map_err(cannot_listen)?;
    let (host, port) = &args.upstream;
    let title = format!("{} forwards to {host}:{port}", listener.local_addr().map_err(cannot_listen)?);
    let (sender, events) = mpsc::sync_channel(MAX_EVENTS);
    Nodes::start(listener, args.upstream.clone(), sender).map_err(cannot_listen)?;
    let (must_end, mut observer) = (interrupt::watch()?, Observer::default());
    let is_live = text.width.is_some() && !args.lines && !args.detail.json && !args.detail.summary;
    if is_live && args.detail.verbose == 0 {
        screen::run(&title, &mut traffic, &mut observer, &events, &must_end, text)?;
    } else {
        writeln!(notes, "kafka-view: {title}")?;
        print_lines(&mut traffic, &mut observer, &events, &must_end, text, notes)?;
    }
    observer.finish(&mut |peers, observation| traffic.observe(peers, observation, text))?;
    traffic.print_summary(text)?;
    text.out.flush()?;
    traffic.report_unnamed(notes)?;
    limits::report(traffic.limit_notes(), notes)?;
    Error::result_of(traffic.into_errors())
}

/// Prints the messages until the user ends the command.
fn print_lines(
    traffic: &mut Traffic,
    observer: &mut Observer,
    events: &Receiver<Event>,
    must_end: &AtomicBool,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> io::Result<()> {
    let mut take = |event, text: &mut Text<'_>| match event {
        Event::Note(note) => writeln!(notes, "kafka-view: {note}"),
        event => observer.take(event, &mut |peers, observation| {
            traffic.observe(peers, observation, text)?;
            traffic.report_secrets(notes)
        }),
    };
    while !must_end.load(Ordering::Relaxed) {
        match events.recv_timeout(TICK) {
            Ok(event) => take(event, text)?,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
        // What has arrived together is written together.
        for event in events.try_iter().take(MAX_EVENTS) {
            take(event, text)?;
        }
        text.out.flush()?;
    }
    events.try_iter().take(MAX_EVENTS).try_for_each(|event| take(event, text))
}

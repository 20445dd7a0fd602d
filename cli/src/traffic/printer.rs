//! Shows the messages of many connections as they arrive: a line for each, and a summary.

use super::contents::Contents;
use super::entry::{Entry, What};
use super::options::{Detail, Selection};
use super::report::{DIM, arrow, client_id, entry_json, fault_text, name_and_id, notes, print_details, print_notes};
use super::stream::Dir;
use super::summary::{Summary, latency_text};
use super::topics::Topics;
use crate::error::{Error, Fault, Faults};
use crate::inspect::budget::Budget;
use crate::names;
use crate::output::text::Text;
use crate::value::safe;
use jiff::{SignedDuration, Timestamp};
use kafka_view::{ApiKey, Str};
use serde_json::Value;
use std::io;
use std::net::SocketAddr;

/// The two ends of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peers {
    /// The address of the client.
    pub client: SocketAddr,
    /// The address of the broker.
    pub broker: SocketAddr,
}

/// The widths of the columns at first: time, connection, message, id, size and latency. Longer cells widen them.
const MIN_WIDTHS: [usize; 6] = [15, 20, 24, 4, 6, 7];

/// Prints the messages of any number of connections, and counts them.
pub struct Traffic {
    selection: Selection,
    /// The APIs in the selection.
    apis: Vec<ApiKey>,
    detail: Detail,
    topics: Topics,
    budget: Budget,
    summary: Summary,
    faults: Faults,
    /// The widths of the columns so far.
    widths: [usize; 6],
    /// The date of the last line.
    date: String,
}

impl Traffic {
    /// Prints messages in this detail, if they are selected.
    ///
    /// # Errors
    /// Fails if the selection has an unknown API.
    pub fn new(selection: &Selection, detail: Detail) -> Result<Self, Error> {
        let mut apis = Vec::new();
        for name in &selection.api {
            apis.extend(names::messages(name)?.iter().filter_map(|message| message.schema().api_key));
        }
        Ok(Traffic {
            apis,
            detail,
            topics: Topics::looking_for(&selection.topic),
            budget: Budget::default(),
            summary: Summary::default(),
            faults: Faults::default(),
            widths: MIN_WIDTHS,
            date: String::new(),
            selection: selection.clone(),
        })
    }

    /// Counts and prints a message, if it is selected.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn show(&mut self, peers: &Peers, entry: &Entry<'_>, text: &mut Text<'_>) -> io::Result<()> {
        // A tree decompresses the records a second time.
        self.budget.earn(entry.bytes.len().saturating_mul(2));
        let contents = Contents::new(entry, &self.budget, &mut self.topics);
        let client = client_id(entry);
        if !self.is_counted(&contents, client) {
            return Ok(());
        }
        let latency = latency(entry);
        self.summary.add(entry, &contents, &client.map(|client| client.as_bytes().into()), latency);
        self.add_faults(peers, entry, &contents);
        if !self.is_shown(&contents, latency) {
            return Ok(());
        }
        if self.detail.json {
            return writeln!(text.out, "{}", safe(&json(peers, entry, &contents, latency).to_string()));
        }
        self.print(peers, entry, &contents, latency, text)?;
        if self.detail.verbose > 0 && !matches!(entry.what, What::Skipped { .. }) {
            writeln!(text.out)?;
            print_details(text, (entry.bytes, 0), (entry, &contents), self.detail.verbose, &self.budget, &self.topics)?;
        }
        Ok(())
    }

    /// Whether the selection has the API, the client and the topics of a message.
    fn is_counted(&self, contents: &Contents<'_>, client: Option<Str<'_>>) -> bool {
        let Selection { client: clients, topic: topics, .. } = &self.selection;
        let is_of_api = || contents.preamble.is_some_and(|preamble| self.apis.contains(&preamble.api_key));
        let is_of_client = || client.is_some_and(|client| clients.iter().any(|wanted| client == wanted.as_str()));
        (self.apis.is_empty() || is_of_api())
            && (clients.is_empty() || is_of_client())
            && (topics.is_empty() || contents.facts.has_wanted_topic)
    }

    /// Whether a message that is counted is also shown.
    fn is_shown(&self, contents: &Contents<'_>, latency: Option<u64>) -> bool {
        let has_error = || contents.facts.error.is_some() || damage(contents).next().is_some();
        let is_slow = |least: SignedDuration| {
            latency.is_some_and(|latency| u128::from(latency) >= least.unsigned_abs().as_micros())
        };
        !self.detail.summary
            && (!self.selection.errors || has_error())
            && self.selection.slower_than.is_none_or(is_slow)
    }

    /// Adds the errors in a message to the list for standard error.
    fn add_faults(&mut self, peers: &Peers, entry: &Entry<'_>, contents: &Contents<'_>) {
        if matches!(entry.what, What::Skipped { .. }) {
            return;
        }
        for fault in damage(contents) {
            let (name, id) = name_and_id(entry, contents);
            let sender = if entry.dir == Dir::C2s { peers.client } else { peers.broker };
            self.faults.add(|| format!("{name} {id} from {sender}: {}", fault_text(entry, fault)));
        }
    }

    /// Prints the line of a message, after the headings and the date if necessary.
    fn print(
        &mut self,
        peers: &Peers,
        entry: &Entry<'_>,
        contents: &Contents<'_>,
        latency: Option<u64>,
        text: &mut Text<'_>,
    ) -> io::Result<()> {
        let time = entry.time.and_then(|time| Timestamp::from_microsecond(time.try_into().ok()?).ok());
        let time = time.unwrap_or_default();
        let (arrow, style) = arrow(entry.dir);
        let (name, id) = name_and_id(entry, contents);
        let cells = [
            time.strftime("%H:%M:%S%.6f").to_string(),
            format!("{} {arrow} {}", peers.client, peers.broker),
            name,
            id,
            entry.size().to_string(),
            latency.map_or_else(String::new, latency_text),
        ];
        for (width, cell) in self.widths.iter_mut().zip(&cells) {
            *width = cell.chars().count().max(*width);
        }
        self.print_date(time.strftime("%Y-%m-%d").to_string(), text)?;
        let [time_width, connection_width, name_width, id_width, size_width, latency_width] = self.widths;
        let [time, connection, name, id, size, latency] = &cells;
        text.styled(DIM, &format!("{time:time_width$}  "))?;
        text.styled(style, &format!("{connection:connection_width$}  {name:name_width$}"))?;
        text.styled(DIM, &format!("  {id:id_width$}  {size:>size_width$}"))?;
        let notes = notes(entry, contents);
        if notes.is_empty() {
            return writeln!(text.out);
        }
        write!(text.out, "  {latency:>latency_width$}  ")?;
        print_notes(text, &notes)
    }

    /// Prints the date of a message if it differs from the last one. The first date follows the headings.
    fn print_date(&mut self, date: String, text: &mut Text<'_>) -> io::Result<()> {
        if self.date == date {
            return Ok(());
        }
        if self.date.is_empty() {
            text.styled(DIM.underline(), &self.headings())?;
            writeln!(text.out)?;
        }
        text.note(&date)?;
        self.date = date;
        Ok(())
    }

    /// The headings of the columns, which are as wide as in the last line.
    #[must_use]
    pub fn headings(&self) -> String {
        let [time, connection, message, id, size, latency] = self.widths;
        format!(
            "{:time$}  {:connection$}  {:message$}  {:id$}  {:>size$}  {:>latency$}  notes",
            "time (UTC)", "connection", "message", "id", "size", "latency"
        )
    }

    /// Prints the summary after the messages. With `--json`, there is one only without messages.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn print_summary(&self, text: &mut Text<'_>) -> io::Result<()> {
        match self.detail {
            Detail { json: true, summary: true, .. } => return self.summary.print_json(text.out),
            Detail { json: true, .. } => return Ok(()),
            Detail { summary: false, .. } => writeln!(text.out)?,
            _ => {}
        }
        self.summary.print(text)
    }

    /// The messages so far, counted.
    #[must_use]
    pub fn summary(&self) -> &Summary {
        &self.summary
    }

    /// Returns the errors in the messages.
    #[must_use]
    pub fn into_errors(self) -> Vec<String> {
        self.faults.into_texts()
    }
}

/// The errors in a message, other than missing bytes.
fn damage<'c>(contents: &'c Contents<'_>) -> impl Iterator<Item = &'c Fault> {
    contents.faults.iter().filter(|fault| fault.missing.is_none())
}

/// The time from the last byte of a request to the last byte of its response, in microseconds.
fn latency(entry: &Entry<'_>) -> Option<u64> {
    let What::Response { context, .. } = &entry.what else { return None };
    Some(entry.time?.saturating_sub(context.time?))
}

/// Like the lines of `conversation --json`, with the connection, the latency, and the names of topics.
fn json(peers: &Peers, entry: &Entry<'_>, contents: &Contents<'_>, latency: Option<u64>) -> Value {
    let mut line = entry_json(entry, contents);
    if let Value::Object(fields) = &mut line {
        fields.insert("client".to_owned(), peers.client.to_string().into());
        fields.insert("broker".to_owned(), peers.broker.to_string().into());
        if let Some(latency) = latency {
            fields.insert("latency_us".to_owned(), latency.into());
        }
        if !contents.facts.topic_ids.is_empty() {
            let topics = contents.facts.topic_ids.iter();
            fields.insert(
                "topics".to_owned(),
                topics.map(|(id, name)| (id.to_string(), Value::from(name.as_str()))).collect(),
            );
        }
    }
    line
}

//! Shows the messages of many connections as they arrive: a line for each, and a summary.

use super::account::Account;
use super::contents::Contents;
use super::entry::{ClientId, Entry, What, Why};
use super::entry_json;
use super::exchange::unpaired_error;
use super::failure::Failure;
use super::lines::{Line, Lines};
use super::masking::Masked;
use super::observation::{Observation, Outcome, Peers};
use super::options::{Detail, Selection};
use super::report::{BAD, DIM, fault_text, name_and_id, notes, print_details};
use super::room::Room;
use super::stream::Dir;
use super::summary::Summary;
use super::topics::Topics;
use crate::error::{Error, Fault, Faults};
use crate::inspect::budget::Budget;
use crate::inspect::secrets::{Mask, Secrets};
use crate::limits;
use crate::names;
use crate::output::json::{Json, Object};
use crate::output::text::Text;
use crate::value::{Safe, count};
use jiff::SignedDuration;
use kafka_view::{ApiKey, Uuid};
use serde_json::json;
use std::io;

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
    lines: Lines,
    mask: Mask,
    /// The first topic ID without a name in a message that `--topic` left out, and the number of such messages.
    unnamed: Option<(Uuid, usize)>,
    /// The number of messages that did not fit in memory.
    cut: usize,
    /// The number of requests that were forgotten before their responses came.
    unpaired: usize,
    /// The number of connections on which a search for the next message used up its effort.
    given_up_searches: usize,
}

impl Traffic {
    /// Prints messages in this detail, if they are selected.
    ///
    /// # Errors
    /// Fails if the selection has an unknown API.
    pub(crate) fn new(selection: &Selection, detail: Detail, secrets: Secrets) -> Result<Self, Error> {
        let mut apis = Vec::new();
        for name in &selection.api {
            apis.extend(names::messages(name)?.iter().filter_map(|message| message.schema().api_key));
        }
        Ok(Traffic {
            apis,
            detail,
            topics: Topics::looking_for(&selection.topic),
            budget: Budget::default(),
            summary: Summary::new(limits::SUMMARY.most),
            faults: Faults::default(),
            lines: Lines::new(),
            mask: Mask::new(secrets),
            unnamed: None,
            cut: 0,
            unpaired: 0,
            given_up_searches: 0,
            selection: selection.clone(),
        })
    }

    /// Says once that credentials were masked.
    pub(crate) fn report_secrets(&self, notes: &mut dyn io::Write) -> io::Result<()> {
        self.mask.report(notes)
    }

    /// Counts and prints an observation, if it is selected.
    pub(crate) fn observe(
        &mut self,
        peers: &Peers,
        observation: Observation<'_>,
        text: &mut Text<'_>,
    ) -> io::Result<()> {
        match observation {
            Observation::Entry(entry) => self.show(peers, entry, text),
            Observation::End(outcome) => {
                self.summary.account += outcome.account;
                self.unpaired += outcome.unpaired;
                self.given_up_searches += usize::from(outcome.has_given_up_search);
                outcome.failure.as_ref().map_or(Ok(()), |failure| self.show_failure(peers, outcome, failure, text))
            }
            Observation::Proxied { source, time } => {
                let is_selected = self.is_selected([], &None) && self.selection.topic.is_empty();
                if !is_selected || !self.is_shown(false, None) || self.detail.json {
                    return Ok(());
                }
                let notes = &[(DIM, format!("on behalf of {source}"))];
                let line =
                    Line { time, dir: Dir::C2s, name: "(PROXY header)", id: "", size: None, latency: None, notes };
                self.lines.print(peers, &line, text)
            }
        }
    }

    /// Counts and prints a message, if it is selected.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn show(&mut self, peers: &Peers, entry: &Entry<'_>, text: &mut Text<'_>) -> io::Result<()> {
        // A tree decompresses the records a second time.
        self.budget.earn(entry.bytes.len().saturating_mul(2));
        let masked = Masked::new(entry, &self.mask);
        let contents = Contents::new(entry, &masked, &self.budget, &mut self.topics);
        self.summary.account.add(entry);
        self.cut += usize::from(entry.why == Why::Limit);
        if !self.is_selected(contents.preamble.map(|preamble| preamble.api_key), &entry.client().id) {
            return Ok(());
        }
        if !self.selection.topic.is_empty() && !contents.facts.has_wanted_topic {
            if let Some(id) = contents.facts.unnamed_topic {
                self.unnamed.get_or_insert((id, 0)).1 += 1;
            }
            return Ok(());
        }
        let latency = latency(entry);
        self.summary.add(entry, &contents, latency);
        masked.note_client_id(&self.mask);
        self.add_faults(peers, entry, &contents);
        if !self.is_shown(contents.facts.error.is_some() || damage(&contents).next().is_some(), latency) {
            return Ok(());
        }
        if self.detail.json {
            if contents.header_version.is_some() {
                masked.note_values(&self.mask);
            }
            return entry_json::write(entry, &contents, traffic_keys(peers, &contents, latency), text.out);
        }
        let ((name, id), notes) = (&name_and_id(entry, &contents), &notes(entry, &contents));
        let (time, size) = (entry.time.unwrap_or(0), Some(entry.size()));
        self.lines.print(peers, &Line { time, dir: entry.dir, name, id, size, latency, notes }, text)?;
        let has_details = self.detail.verbose > 0 && !matches!(entry.what, What::Skipped { .. });
        if has_details || contents.facts.has_strings() {
            masked.note_values(&self.mask);
        }
        if has_details {
            writeln!(text.out)?;
            print_details(text, &masked, (entry, &contents), self.detail.verbose, &self.budget, &self.topics)?;
        }
        Ok(())
    }

    /// Counts and prints a failed connection. It concerns all topics.
    fn show_failure(
        &mut self,
        peers: &Peers,
        outcome: &Outcome,
        failure: &Failure,
        text: &mut Text<'_>,
    ) -> io::Result<()> {
        if !self.is_selected(failure.apis(), &failure.client_id) {
            return Ok(());
        }
        self.summary.add_failure(failure);
        if !self.is_shown(true, None) {
            return Ok(());
        }
        if self.detail.json {
            // Programs that expect `length` or `skipped` in every line see an empty run of skipped bytes.
            let line = json!({
                "dir": "s2c", "offset": outcome.received, "skipped": 0, "t_us": outcome.time,
                "note": failure.to_string(), "failure": failure.json(),
                "client": peers.client.to_string(), "broker": peers.broker.to_string(),
            });
            return writeln!(text.out, "{}", Safe(&line));
        }
        let dir = failure.dir();
        let id = &failure.requests().next().map_or_else(String::new, |request| format!("#{}", request.correlation_id));
        let (name, notes) = ("(connection failed)", &[(BAD, failure.to_string())]);
        self.lines.print(peers, &Line { time: outcome.time, dir, name, id, size: None, latency: None, notes }, text)
    }

    /// Whether the selection has this client, and one of these APIs.
    fn is_selected(&self, apis: impl IntoIterator<Item = ApiKey>, client: &ClientId) -> bool {
        let clients = &self.selection.client;
        (self.apis.is_empty() || apis.into_iter().any(|api| self.apis.contains(&api)))
            && (clients.is_empty() || clients.iter().any(|wanted| client.as_deref() == Some(wanted.as_bytes())))
    }

    /// Whether something that is counted is also shown.
    fn is_shown(&self, has_error: bool, latency: Option<u64>) -> bool {
        let is_slow = |least: SignedDuration| {
            latency.is_some_and(|latency| u128::from(latency) >= least.unsigned_abs().as_micros())
        };
        !self.detail.summary && (!self.selection.errors || has_error) && self.selection.slower_than.is_none_or(is_slow)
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
        self.faults.add_hidden(contents.more_damaged);
    }

    /// The headings of the columns, which are as wide as in the last line.
    #[must_use]
    pub fn headings(&self) -> String {
        self.lines.headings()
    }

    /// Adds the payload of a capture that no connection has reported, and sets the size of all payload.
    pub(crate) fn add_payload(&mut self, rest: Account, all: u64) {
        self.summary.account += rest;
        self.summary.payload = Some(all);
    }

    /// Names the limits that were reached, and what the output lacks because of them.
    pub(crate) fn limit_notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.cut > 0 {
            notes.push(format!(
                "skipped the end of {}, with any errors there: a message exceeds the limit of {} MiB, or its share of {} \
                 for all connections",
                count(self.cut, "message", "messages"),
                Room::FULL.message >> 20,
                limits::CONNECTIONS
            ));
        }
        if self.given_up_searches > 0 {
            notes.push(format!(
                "on {}, the search for the next message reached the limit of its effort, so skipped bytes may hold messages",
                count(self.given_up_searches, "connection", "connections")
            ));
        }
        notes.extend(self.topics.limit_note());
        notes.extend(self.summary.limit_notes());
        notes
    }

    /// Warns if `--topic` left out messages that may be about the topic.
    pub(crate) fn report_unnamed(&self, notes: &mut dyn io::Write) -> io::Result<()> {
        let Some((id, messages)) = self.unnamed.filter(|_| self.topics.wants_a_name()) else { return Ok(()) };
        writeln!(
            notes,
            "kafka-view: note: --topic left out {} with a topic ID that no earlier Metadata response names; \
             select by ID instead, such as --topic {id}",
            count(messages, "message", "messages")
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

    /// Returns the errors in the messages, after the one for responses that are left unpaired.
    #[must_use]
    pub fn into_errors(self) -> Vec<String> {
        unpaired_error(self.unpaired).into_iter().chain(self.faults.into_texts()).collect()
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

/// The keys that a line has beyond those of `conversation --json`: the connection, the latency, and the names of topics.
fn traffic_keys(peers: &Peers, contents: &Contents<'_>, latency: Option<u64>) -> Object<'static> {
    let mut keys = Object::default();
    keys.put("client", Json::of(peers.client.to_string()));
    keys.put("broker", Json::of(peers.broker.to_string()));
    if let Some(latency) = latency {
        keys.put("latency_us", Json::of(latency));
    }
    if !contents.facts.topic_ids.is_empty() {
        let topics = contents.facts.topic_ids.iter().map(|(id, name)| (id.to_string(), Json::of(name.as_str())));
        keys.put("topics", Object::from_iter(topics).into());
    }
    keys
}

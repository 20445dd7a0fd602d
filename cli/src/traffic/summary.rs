//! Counts messages, and shows their number, size, latency and errors by API and by client.

use super::account::Account;
use super::contents::Contents;
use super::entry::{ClientId, Entry};
use super::failure::{Cause, Failure};
use super::report::{BAD, DIM};
use super::stream::Dir;
use crate::names::api_name;
use crate::output::text::Text;
use crate::value::{Safe, count, error_name, quoted, safe};
use comfy_table::{CellAlignment, Table, presets};
use hdrhistogram::Histogram;
use kafka_view::{ApiKey, ErrorCode};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{self, Write};

/// Maximum number of clients and APIs to tell apart.
const MAX_GROUPS: usize = 4096;

/// Maximum number of rows to show in a table.
const MAX_ROWS: usize = 20;

/// The messages of an observation, counted.
#[derive(Default)]
pub struct Summary {
    apis: BTreeMap<ApiKey, Counts>,
    clients: BTreeMap<ClientId, Counts>,
    all: Counts,
    /// The number of failed connections, and of their unanswered requests.
    failures: BTreeMap<Cause, (usize, usize)>,
    /// All payload, whether its messages are selected or not.
    pub(super) account: Account,
    /// The size of the payload according to the sequence numbers of a capture.
    pub(super) payload: Option<u64>,
}

/// What the messages are counted by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Group {
    /// The API.
    Api,
    /// The client.
    Client,
}

/// The columns of a table, after the name of the API or client.
pub const COLUMNS: [&str; 8] = ["requests", "sent", "received", "median", "90 %", "99 %", "maximum", "errors"];

/// An API or a client in a table.
#[derive(Clone, Debug)]
pub struct Row {
    /// Its name.
    pub name: String,
    /// A number to sort by for each of the [`COLUMNS`], and its text.
    pub cells: [(u64, String); COLUMNS.len()],
}

/// The messages of an API or a client.
#[derive(Clone, Default)]
pub struct Counts {
    /// The number of requests.
    pub requests: u64,
    /// The size of all requests in bytes.
    pub sent: u64,
    /// The size of all responses in bytes.
    pub received: u64,
    /// The number of responses with an error, by the first error in each.
    pub errors: BTreeMap<i16, u64>,
    /// The latencies in microseconds, if there are responses.
    pub latencies: Option<Histogram<u32>>,
    /// The longest latency in microseconds.
    pub longest: u64,
}

impl Counts {
    fn add(&mut self, entry: &Entry<'_>, error: Option<ErrorCode>, latency: Option<u64>) {
        /// Two digits of each latency count.
        const DIGITS: u8 = 2;
        let size = entry.size() as u64;
        if entry.dir == Dir::C2s {
            (self.requests, self.sent) = (self.requests.saturating_add(1), self.sent.saturating_add(size));
            return;
        }
        self.received = self.received.saturating_add(size);
        if let Some(error) = error {
            let count = self.errors.entry(error.0).or_default();
            *count = count.saturating_add(1);
        }
        if self.latencies.is_none() {
            self.latencies = Histogram::new(DIGITS).ok();
        }
        if let (Some(latencies), Some(latency)) = (&mut self.latencies, latency) {
            // Recording fails only for latencies of centuries.
            let _ = latencies.record(latency);
            self.longest = self.longest.max(latency);
        }
    }

    /// The median, the 90th and the 99th percentile, and the longest latency.
    fn latencies(&self) -> Option<[u64; 4]> {
        let latencies = self.latencies.as_ref()?;
        // The histogram rounds up.
        let [median, p90, p99] = [0.5, 0.9, 0.99].map(|at| latencies.value_at_quantile(at).min(self.longest));
        Some([median, p90, p99, self.longest])
    }

    fn errors(&self) -> u64 {
        self.errors.values().sum()
    }

    /// The row of an API or client with this name.
    fn row(&self, name: &str) -> Row {
        let [sent, received] = [self.sent, self.received].map(|size| (size, indicatif::HumanBytes(size).to_string()));
        let latencies = self.latencies().map(|all| all.map(|latency| (latency, latency_text(latency))));
        let [median, p90, p99, longest] = latencies.unwrap_or_default();
        let (requests, errors) = ((self.requests, self.requests.to_string()), (self.errors(), errors_text(self)));
        Row { name: safe(name).into_owned(), cells: [requests, sent, received, median, p90, p99, longest, errors] }
    }

    fn json(&self) -> Value {
        let latencies =
            self.latencies().map(|[p50, p90, p99, max]| json!({ "p50": p50, "p90": p90, "p99": p99, "max": max }));
        let errors = self.errors.iter().map(|(&code, &count)| (error_name(ErrorCode(code)), Value::from(count)));
        json!({
            "requests": self.requests, "sent": self.sent, "received": self.received,
            "latency_us": latencies, "errors": errors.collect::<Value>(),
        })
    }
}

impl Summary {
    pub(super) fn add(&mut self, entry: &Entry<'_>, contents: &Contents<'_>, latency: Option<u64>) {
        let Some(preamble) = contents.preamble else { return };
        let error = contents.facts.error.as_ref().map(|(code, _)| *code);
        self.all.add(entry, error, latency);
        let groups = [group(&mut self.apis, &preamble.api_key), group(&mut self.clients, &contents.client_id)];
        groups.into_iter().flatten().for_each(|counts| counts.add(entry, error, latency));
    }

    pub(super) fn add_failure(&mut self, failure: &Failure) {
        let (connections, unanswered) = self.failures.entry(failure.cause).or_default();
        *connections += 1;
        *unanswered += failure.unanswered.len();
    }

    /// The APIs, those with most requests first.
    #[must_use]
    pub fn apis(&self) -> Vec<(ApiKey, &Counts)> {
        sorted(&self.apis)
    }

    /// The clients, those with most requests first.
    #[must_use]
    pub fn clients(&self) -> Vec<(ClientId, &Counts)> {
        sorted(&self.clients)
    }

    /// The rows of a table, those with most requests first.
    #[must_use]
    pub fn rows(&self, by: Group) -> Vec<Row> {
        let client_name = |id: ClientId| id.as_deref().map_or_else(|| "no client ID".to_owned(), quoted);
        match by {
            Group::Api => self.apis().into_iter().map(|(api, counts)| counts.row(&api_name(api))).collect(),
            Group::Client => self.clients().into_iter().map(|(id, counts)| counts.row(&client_name(id))).collect(),
        }
    }

    /// Prints the summary as one line of JSON.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn print_json(&self, out: &mut dyn Write) -> io::Result<()> {
        let named = |mut names: Value, counts: &Counts| {
            if let (Value::Object(names), Value::Object(counts)) = (&mut names, counts.json()) {
                names.extend(counts);
            }
            names
        };
        let apis = self.apis().into_iter();
        let apis = apis.map(|(api, counts)| named(json!({ "api_key": api.0, "api": api.name() }), counts));
        let text = |id: ClientId| id.map(|id| String::from_utf8_lossy(&id).into_owned());
        let clients = self.clients().into_iter();
        let clients = clients.map(|(id, counts)| named(json!({ "client_id": text(id) }), counts));
        let failures = self.failures.iter().map(|(cause, (connections, unanswered))| {
            json!({ "cause": cause.key(), "connections": connections, "unanswered": unanswered })
        });
        let Account { decoded, skipped, lost, other } = self.account;
        let line = json!({
            "all": self.all.json(), "apis": apis.collect::<Value>(), "clients": clients.collect::<Value>(),
            "lost": lost, "skipped": skipped, "decoded": decoded, "other": other, "payload": self.payload,
            "failures": failures.collect::<Value>(),
        });
        writeln!(out, "{}", Safe(&line))
    }

    /// Prints the summary as tables, with a chart of the latencies.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn print(&self, text: &mut Text<'_>) -> io::Result<()> {
        if self.apis.is_empty() {
            text.note("no matching messages")?;
        } else {
            print_table(text, "API", &self.rows(Group::Api))?;
            print_table(text, "client", &self.rows(Group::Client))?;
            self.print_chart(text)?;
        }
        for (cause, &(connections, unanswered)) in &self.failures {
            let connections = count(connections, "connection", "connections");
            let unanswered = match unanswered {
                0 => String::new(),
                _ => format!(", {} unanswered", count(unanswered, "request", "requests")),
            };
            text.styled(BAD, &format!("{connections} failed{unanswered}: {cause}"))?;
            writeln!(text.out)?;
        }
        let Account { decoded, skipped, lost, other } = self.account;
        let parts = [
            (decoded, "decoded"),
            (skipped, "skipped"),
            (lost, "missing in the capture"),
            (other, "in other protocols"),
        ];
        let parts = parts.into_iter().filter(|&(bytes, _)| bytes > 0);
        let parts: Vec<_> = parts.map(|(bytes, what)| format!("{} {what}", indicatif::HumanBytes(bytes))).collect();
        if parts.is_empty() { Ok(()) } else { text.note(&format!("payload: {}", parts.join(", "))) }
    }

    /// Prints how many responses took how long.
    fn print_chart(&self, text: &mut Text<'_>) -> io::Result<()> {
        /// The upper ends of the bars, in microseconds. The last bar has no end.
        const ENDS: [u64; 10] = [100, 300, 1000, 3000, 10_000, 30_000, 100_000, 300_000, 1_000_000, 3_000_000];
        /// The length of the longest bar.
        const LONGEST: u64 = 40;
        let Some(latencies) = &self.all.latencies else { return Ok(()) };
        let mut bars = [0_u64; ENDS.len() + 1];
        for step in latencies.iter_recorded() {
            let at = ENDS.partition_point(|&end| end < step.value_iterated_to());
            if let Some(bar) = bars.get_mut(at) {
                *bar = bar.saturating_add(step.count_at_value().into());
            }
        }
        let most = bars.iter().copied().max().unwrap_or(0);
        let first = bars.iter().position(|&bar| bar > 0).unwrap_or(0);
        let last = bars.iter().rposition(|&bar| bar > 0).unwrap_or(0);
        text.title("latency")?;
        for (at, &bar) in bars.iter().enumerate().take(last.saturating_add(1)).skip(first) {
            let label = match ENDS.get(at) {
                Some(&end) => format!("up to {:>7}", latency_text(end)),
                None => "longer".to_owned(),
            };
            let eighths = bar.saturating_mul(8 * LONGEST).checked_div(most).unwrap_or(0).max(u64::from(bar > 0));
            let blocks = blocks(usize::try_from(eighths).unwrap_or(0));
            writeln!(text.out, "{label:13}  {blocks}{}{bar}", if blocks.is_empty() { "" } else { " " })?;
        }
        writeln!(text.out)
    }
}

/// A bar whose length is a number of eighths of a character.
fn blocks(eighths: usize) -> String {
    const PARTS: [&str; 8] = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"];
    format!("{}{}", "█".repeat(eighths / 8), PARTS.get(eighths % 8).unwrap_or(&""))
}

/// The counts of a group. `None` if there are too many groups.
fn group<'m, K: Ord + Clone>(groups: &'m mut BTreeMap<K, Counts>, key: &K) -> Option<&'m mut Counts> {
    if !groups.contains_key(key) && groups.len() < MAX_GROUPS {
        groups.insert(key.clone(), Counts::default());
    }
    groups.get_mut(key)
}

fn sorted<K: Ord + Clone>(groups: &BTreeMap<K, Counts>) -> Vec<(K, &Counts)> {
    let mut sorted: Vec<_> = groups.iter().map(|(key, counts)| (key.clone(), counts)).collect();
    sorted.sort_by(|(a, of_a), (b, of_b)| of_b.requests.cmp(&of_a.requests).then_with(|| a.cmp(b)));
    sorted
}

fn print_table(text: &mut Text<'_>, heading: &str, rows: &[Row]) -> io::Result<()> {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header([heading].into_iter().chain(COLUMNS));
    let hidden = rows.len().saturating_sub(MAX_ROWS);
    for Row { name, cells } in rows.iter().take(MAX_ROWS) {
        table.add_row([name].into_iter().chain(cells.iter().map(|(_, text)| text)));
    }
    for (at, column) in table.column_iter_mut().enumerate() {
        column.set_padding((0, 2));
        if (1..=7).contains(&at) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    for (at, line) in table.lines().enumerate() {
        let style = if at == 0 { DIM.underline() } else { anstyle::Style::new() };
        text.styled(style, line.trim_end())?;
        writeln!(text.out)?;
    }
    if hidden > 0 {
        text.note(&format!("and {hidden} more"))?;
    }
    writeln!(text.out)
}

/// `12: NOT_COORDINATOR 10, REQUEST_TIMED_OUT 2`
fn errors_text(counts: &Counts) -> String {
    /// Maximum number of errors to name.
    const MOST: usize = 2;
    let mut errors: Vec<_> = counts.errors.iter().collect();
    errors.sort_by_key(|&(code, &count)| (std::cmp::Reverse(count), *code));
    let names: Vec<_> =
        errors.iter().take(MOST).map(|&(&code, count)| format!("{} {count}", error_name(ErrorCode(code)))).collect();
    let more = if errors.len() > MOST { ", .." } else { "" };
    if errors.is_empty() { "0".to_owned() } else { format!("{}: {}{more}", counts.errors(), names.join(", ")) }
}

/// A duration in microseconds, with three digits.
pub(super) fn latency_text(micros: u64) -> String {
    let (value, unit) = match micros {
        0..1000 => return format!("{micros} µs"),
        1000..1_000_000 => (micros as f64 / 1e3, "ms"),
        _ => (micros as f64 / 1e6, "s"),
    };
    let digits = if value < 10.0 { 2 } else { usize::from(value < 100.0) };
    format!("{value:.digits$} {unit}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latencies_have_three_digits() {
        let texts = [7, 999, 1000, 12_345, 123_456, 1_500_000, 61_000_000].map(latency_text);
        assert_eq!(texts, ["7 µs", "999 µs", "1.00 ms", "12.3 ms", "123 ms", "1.50 s", "61.0 s"]);
    }
}

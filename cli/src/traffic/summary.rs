//! Counts messages, and shows their number, size, latency and errors by API and by client.

use super::account::Account;
use super::contents::Contents;
use super::counts::{Counts, Groups, Sample};
use super::entry::{ClientId, Entry};
use super::failure::{Cause, Failure};
use super::report::{BAD, DIM};
use crate::limits;
use crate::names::api_name;
use crate::output::json::{Json, Object};
use crate::output::text::Text;
use crate::value::{count, error_name, quoted, safe};
use comfy_table::{CellAlignment, Table, presets};
use kafka_view::{ApiKey, ErrorCode};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{self, Write};

/// Maximum number of rows to show in a table.
const MAX_ROWS: usize = 20;

/// The messages of an observation, counted.
pub struct Summary {
    apis: Groups<ApiKey>,
    clients: Groups<ClientId>,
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

impl Counts {
    fn errors(&self) -> u64 {
        self.errors.values().sum()
    }

    /// The row of an API or client with this name.
    fn row(&self, name: &str) -> Row {
        let [sent, received] = [self.sent, self.received].map(|size| (size, indicatif::HumanBytes(size).to_string()));
        let latencies = self.latencies.percentiles().map(|all| all.map(|latency| (latency, latency_text(latency))));
        let [median, p90, p99, longest] = latencies.unwrap_or_default();
        let (requests, errors) = ((self.requests, self.requests.to_string()), (self.errors(), errors_text(self)));
        Row { name: safe(name).into_owned(), cells: [requests, sent, received, median, p90, p99, longest, errors] }
    }

    fn json(&self) -> Value {
        let latencies = self
            .latencies
            .percentiles()
            .map(|[p50, p90, p99, max]| json!({ "p50": p50, "p90": p90, "p99": p99, "max": max }));
        let errors = self.errors.iter().map(|(&code, &count)| (error_name(ErrorCode(code)), Value::from(count)));
        json!({
            "requests": self.requests, "sent": self.sent, "received": self.received,
            "latency_us": latencies, "errors": errors.collect::<Value>(),
        })
    }
}

impl Summary {
    /// Creates a summary whose clients take at most `limit` bytes, and likewise its APIs.
    pub(super) fn new(limit: usize) -> Self {
        Summary {
            apis: Groups::new(limit),
            clients: Groups::new(limit),
            all: Counts::default(),
            failures: BTreeMap::new(),
            account: Account::default(),
            payload: None,
        }
    }

    pub(super) fn add(&mut self, entry: &Entry<'_>, contents: &Contents<'_>, latency: Option<u64>) {
        let Some(preamble) = contents.preamble else { return };
        let error = contents.facts.error.as_ref().map(|(code, _)| *code);
        self.count(
            preamble.api_key,
            &contents.client_id,
            Sample { dir: entry.dir, size: entry.size() as u64, error, latency },
        );
    }

    fn count(&mut self, api: ApiKey, client: &ClientId, sample: Sample) {
        self.all.add(sample);
        self.apis.add(&api, 0, sample);
        self.clients.add(client, client.as_deref().map_or(0, <[u8]>::len), sample);
    }

    pub(super) fn add_failure(&mut self, failure: &Failure) {
        let (connections, unanswered) = self.failures.entry(failure.cause).or_default();
        *connections += 1;
        *unanswered += failure.unanswered_count();
    }

    /// The rows of a table: at most `most` with the most requests, one for the rest of them, and one for those that did
    /// not fit in memory.
    #[must_use]
    pub fn rows(&self, by: Group, most: usize) -> Vec<Row> {
        let client_name = |id: &ClientId| id.as_deref().map_or_else(|| "no client ID".to_owned(), quoted);
        match by {
            Group::Api => rows(&self.apis, most, |&api| api_name(api).to_string(), "other APIs"),
            Group::Client => rows(&self.clients, most, client_name, "other clients"),
        }
    }

    /// Names the tables that did not fit in memory.
    pub(super) fn limit_notes(&self) -> impl Iterator<Item = String> {
        [("APIs", self.apis.others()), ("clients", self.clients.others())].into_iter().filter_map(|(what, others)| {
            let requests = others?.requests;
            let limit = limits::SUMMARY;
            Some(format!("the {what} in the summary exceed {limit}, so {requests} requests count as other {what}"))
        })
    }

    /// Prints the summary as one line of JSON.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn print_json(&self, out: &mut dyn Write) -> io::Result<()> {
        let api_name = |api: &ApiKey| json!({ "api_key": api.0, "api": api.name() });
        let client_name = |id: &ClientId| json!({ "client_id": id.as_deref().map(String::from_utf8_lossy) });
        let failures = self.failures.iter().map(|(cause, (connections, unanswered))| {
            json!({ "cause": cause.key(), "connections": connections, "unanswered": unanswered })
        });
        let Account { decoded, skipped, lost, other } = self.account;
        let line = Object::from_iter([
            ("all", Json::of(self.all.json())),
            ("apis", groups_json(&self.apis, api_name)),
            ("clients", groups_json(&self.clients, client_name)),
            ("lost", Json::of(lost)),
            ("skipped", Json::of(skipped)),
            ("decoded", Json::of(decoded)),
            ("other", Json::of(other)),
            ("payload", Json::of(self.payload)),
            ("failures", Json::of(failures.collect::<Value>())),
            ("other_apis", Json::of(self.apis.others().map(Counts::json))),
            ("other_clients", Json::of(self.clients.others().map(Counts::json))),
        ]);
        Json::from(line).write_line(out)
    }

    /// Prints the summary as tables, with a chart of the latencies.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub fn print(&self, text: &mut Text<'_>) -> io::Result<()> {
        let apis = self.rows(Group::Api, MAX_ROWS);
        if apis.is_empty() {
            text.note("no matching messages")?;
        } else {
            print_table(text, "API", &apis)?;
            print_table(text, "client", &self.rows(Group::Client, MAX_ROWS))?;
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
        let buckets = self.all.latencies.buckets();
        if buckets.is_empty() {
            return Ok(());
        }
        let mut bars = [0_u64; ENDS.len() + 1];
        for &(latency, count) in buckets {
            let at = ENDS.partition_point(|&end| end < latency);
            if let Some(bar) = bars.get_mut(at) {
                *bar = bar.saturating_add(count);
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

fn rows<K: Ord + Clone>(groups: &Groups<K>, most: usize, name: impl Fn(&K) -> String, others: &str) -> Vec<Row> {
    let sorted = groups.sorted();
    let (shown, hidden) = sorted.split_at(most.min(sorted.len()));
    let mut rows: Vec<_> = shown.iter().map(|(key, counts)| counts.row(&name(key))).collect();
    if !hidden.is_empty() {
        rows.push(Row { name: format!("and {} more", hidden.len()), cells: Default::default() });
    }
    rows.extend(groups.others().map(|counts| counts.row(others)));
    rows
}

/// An object for each group, which begins with the keys that `name` returns.
fn groups_json<'a, K: Ord + Clone>(groups: &'a Groups<K>, name: impl Fn(&K) -> Value + 'a) -> Json<'a> {
    Json::list(move |add| {
        for (key, counts) in groups.sorted() {
            let mut group = name(key);
            if let (Value::Object(group), Value::Object(counts)) = (&mut group, counts.json()) {
                group.extend(counts);
            }
            add(Json::of(group));
        }
    })
}

fn print_table(text: &mut Text<'_>, heading: &str, rows: &[Row]) -> io::Result<()> {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header([heading].into_iter().chain(COLUMNS));
    for Row { name, cells } in rows {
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
    use crate::traffic::Dir;

    #[test]
    fn clients_that_do_not_fit_have_a_row_of_their_own() {
        let mut summary = Summary::new(10_000);
        for device in 0..100 {
            let client = Some(format!("device-{device}").as_bytes().into());
            summary.count(ApiKey::HEARTBEAT, &client, Sample { dir: Dir::C2s, size: 7, error: None, latency: None });
        }
        let mut out = Vec::new();
        summary.print_json(&mut out).unwrap();
        let json: Value = serde_json::from_slice(&out).unwrap();
        let named = json["clients"].as_array().unwrap().len();
        assert_eq!((&json["other_clients"]["requests"], &json["other_apis"]), (&json!(100 - named), &Value::Null));

        let rows = summary.rows(Group::Client, MAX_ROWS);
        let [more, others] = &rows[MAX_ROWS..] else { panic!("{rows:?}") };
        assert_eq!(more.name, format!("and {} more", named - MAX_ROWS));
        assert_eq!((others.name.as_str(), &others.cells[0].1), ("other clients", &(100 - named).to_string()));
        let notes: Vec<_> = summary.limit_notes().collect();
        assert!(notes.len() == 1 && notes[0].starts_with("the clients in the summary exceed the limit"), "{notes:?}");
    }

    #[test]
    fn latencies_have_three_digits() {
        let texts = [7, 999, 1000, 12_345, 123_456, 1_500_000, 61_000_000].map(latency_text);
        assert_eq!(texts, ["7 µs", "999 µs", "1.00 ms", "12.3 ms", "123 ms", "1.50 s", "61.0 s"]);
    }
}

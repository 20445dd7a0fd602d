//! Prints the lines of `pcap` and `tap`, in columns that widen as needed.

use super::observation::Peers;
use super::report::{DIM, arrow, print_notes};
use super::stream::Dir;
use super::summary::latency_text;
use crate::output::text::Text;
use anstyle::Style;
use jiff::Timestamp;
use std::fmt::Write;
use std::io;

/// The widths of the columns at first: connection, message, id, size and latency.
const MIN_WIDTHS: [usize; 5] = [20, 24, 4, 6, 7];

/// The content of a line.
pub struct Line<'a> {
    /// In microseconds since the Unix epoch.
    pub time: u64,
    pub dir: Dir,
    pub name: &'a str,
    pub id: &'a str,
    pub size: Option<usize>,
    pub latency: Option<u64>,
    pub notes: &'a [(Style, String)],
}

/// The state of the table.
#[derive(Default)]
pub struct Lines {
    widths: [usize; 5],
    /// The date of the last line.
    date: String,
    /// The second and the addresses of the last line, with their texts. Formatting them costs more than decoding.
    clock: (Option<u64>, String),
    ends: (Option<Peers>, String, String),
    buffer: String,
}

impl Lines {
    pub fn new() -> Self {
        Lines { widths: MIN_WIDTHS, ..Lines::default() }
    }

    /// Prints a line, after the headings and the date if necessary.
    pub fn print(&mut self, peers: &Peers, line: &Line<'_>, text: &mut Text<'_>) -> io::Result<()> {
        if self.ends.0 != Some(*peers) {
            self.ends = (Some(*peers), peers.client.to_string(), peers.broker.to_string());
        }
        let size = line.size.map_or_else(String::new, |size| size.to_string());
        let latency = line.latency.map_or_else(String::new, latency_text);
        let connection = self.ends.1.len() + " > ".len() + self.ends.2.len();
        let mut gaps = [""; 5];
        let cells = [connection, line.name.len(), line.id.len(), size.len(), latency.chars().count()];
        for ((width, gap), cell) in self.widths.iter_mut().zip(&mut gaps).zip(cells) {
            *width = cell.max(*width);
            *gap = spaces(*width - cell);
        }
        self.set_clock(line.time / 1_000_000, text)?;

        let [after_connection, after_name, after_id, before_size, before_latency] = gaps;
        let ((arrow, style), (_, client, broker)) = (arrow(line.dir), &self.ends);
        self.buffer.clear();
        write!(self.buffer, "{}.{:06}  ", self.clock.1, line.time % 1_000_000).map_err(io::Error::other)?;
        text.styled(DIM, &self.buffer)?;
        let mut print = |style, parts: &[&str]| {
            self.buffer.clear();
            self.buffer.extend(parts.iter().copied());
            text.styled(style, &self.buffer)
        };
        print(style, &[client, " ", arrow, " ", broker, after_connection, "  ", line.name, after_name])?;
        print(DIM, &["  ", line.id, after_id, "  ", before_size, &size])?;
        if !line.notes.is_empty() {
            print(Style::new(), &["  ", before_latency, &latency, "  "])?;
        }
        print_notes(text, line.notes)
    }

    /// Moves to another second, and prints its date if that differs. The first date follows the headings.
    fn set_clock(&mut self, second: u64, text: &mut Text<'_>) -> io::Result<()> {
        if self.clock.0 == Some(second) {
            return Ok(());
        }
        let time = Timestamp::from_second(second.cast_signed()).unwrap_or_default();
        self.clock = (Some(second), time.strftime("%H:%M:%S").to_string());
        if self.date.is_empty() {
            text.styled(DIM.underline(), &self.headings())?;
            writeln!(text.out)?;
        }
        let date = time.strftime("%Y-%m-%d").to_string();
        if self.date != date {
            text.note(&date)?;
            self.date = date;
        }
        Ok(())
    }

    /// The headings of the columns, which are as wide as in the last line.
    pub fn headings(&self) -> String {
        let [connection, message, id, size, latency] = self.widths;
        format!(
            "{:15}  {:connection$}  {:message$}  {:id$}  {:>size$}  {:>latency$}  notes",
            "time (UTC)", "connection", "message", "id", "size", "latency"
        )
    }
}

fn spaces(count: usize) -> &'static str {
    /// Enough to pad two IPv4 addresses to the width of two IPv6 addresses.
    const SPACES: &str = "                                                                                ";
    SPACES.get(..count).unwrap_or(SPACES)
}

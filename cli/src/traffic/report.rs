//! Prints a conversation as a table, optionally with trees, or as lines of JSON.

use super::contents::{Contents, Facts, and_more};
use super::entries::Conversation;
use super::entry::{Context, Entry, What};
use super::entry_json;
use super::masking::Masked;
use super::stream::Dir;
use super::topics::Topics;
use crate::error::{Fault, Faults};
use crate::inspect::budget::Budget;
use crate::inspect::secrets::Mask;
use crate::inspect::{self, StartsWith, Subject, Tree};
use crate::names::api_and_version;
use crate::output::json::Object;
use crate::output::text::Text;
use crate::value::{count, error_name, quoted, safe};
use anstyle::{AnsiColor, Style};
use kafka_view::messages::header::RequestPreamble;
use kafka_view::schema::MessageKind;
use std::io::{self, Write};

/// Prints each entry as a line of JSON and returns the errors. Calls `progress` with the number of bytes done so far.
///
/// # Errors
/// Fails if the output cannot be written.
pub(crate) fn json(
    conversation: &mut Conversation<'_>,
    mask: &Mask,
    topics: &mut Topics,
    out: &mut dyn Write,
    progress: &mut dyn FnMut(usize),
) -> io::Result<Vec<String>> {
    let (mut faults, mut done, budget) = (Faults::default(), 0_usize, conversation.budget());
    for entry in conversation.by_ref() {
        let masked = Masked::new(&entry, mask);
        let contents = Contents::new(&entry, &masked, &budget, topics);
        masked.note_client_id(mask);
        if contents.header_version.is_some() {
            masked.note_values(mask);
        }
        entry_json::write(&entry, &contents, Object::default(), out)?;
        add_faults(&mut faults, &entry, &contents);
        done = done.saturating_add(entry.span.len());
        progress(done);
    }
    Ok(conversation.limit_error().into_iter().chain(faults.into_texts()).collect())
}

/// Adds the errors of an entry to the list for standard error.
fn add_faults(faults: &mut Faults, entry: &Entry<'_>, contents: &Contents<'_>) {
    for fault in &contents.faults {
        faults.add(|| {
            let of = contents.preamble.map_or_else(String::new, |preamble| {
                let name = api_and_version(preamble.api_key, preamble.api_version);
                format!("{name} #{}: ", preamble.correlation_id)
            });
            format!("{}: {of}{}", entry.dir, fault_text(entry, fault))
        });
    }
    faults.add_hidden(contents.more_damaged);
}

pub(super) fn fault_text(entry: &Entry<'_>, fault: &Fault) -> String {
    match entry.what {
        What::Skipped { .. } => format!("{fault}: {} skipped", count(entry.span.len(), "byte", "bytes")),
        _ => fault.to_string(),
    }
}

/// The widths of the columns.
struct Columns {
    has_time: bool,
    at: usize,
    size: usize,
    name: usize,
    id: usize,
}

pub(super) const DIM: Style = Style::new().dimmed();
const UNUSUAL: Style = AnsiColor::Yellow.on_default();
pub(super) const BAD: Style = AnsiColor::Red.on_default();

/// Prints a line for each entry and returns the errors. If `detail` is 1, each entry is followed by its tree; if it is
/// 2, also by its bytes. Calls `progress` with the number of bytes done so far.
///
/// # Errors
/// Fails if the output cannot be written.
pub(crate) fn print(
    conversation: &mut Conversation<'_>,
    detail: u8,
    mask: &Mask,
    topics: &mut Topics,
    text: &mut Text<'_>,
    progress: &mut dyn FnMut(usize),
) -> io::Result<Vec<String>> {
    let columns = Columns::of(conversation);
    // Trees and grids show offsets in a stream. One buffer serves both directions.
    let mut buffer = vec![0; if detail > 0 { conversation.longest_stream() } else { 0 }];
    let (mut faults, mut done) = (Faults::default(), 0_usize);
    let mut totals = Totals::default();
    let budget = conversation.budget();
    columns.print_headings(text)?;
    for entry in conversation.by_ref() {
        let masked =
            if detail > 0 { Masked::at_its_offset(&entry, mask, &mut buffer) } else { Masked::new(&entry, mask) };
        let contents = Contents::new(&entry, &masked, &budget, topics);
        masked.note_client_id(mask);
        if detail > 0 || contents.facts.has_strings() {
            masked.note_values(mask);
        }
        columns.print(text, &entry, &contents)?;
        if detail > 0 {
            writeln!(text.out)?;
            print_details(text, &masked, (&entry, &contents), detail, &budget, topics)?;
        }
        totals.add(&entry);
        add_faults(&mut faults, &entry, &contents);
        done = done.saturating_add(entry.span.len());
        progress(done);
    }
    if detail == 0 {
        writeln!(text.out)?;
    }
    totals.print(conversation, text)?;
    Ok(conversation.limit_error().into_iter().chain(faults.into_texts()).collect())
}

impl Columns {
    fn of(conversation: &Conversation<'_>) -> Self {
        let longest = conversation.longest_stream();
        let widths = conversation
            .known_requests()
            .map(|(id, api, version)| (api_and_version(api, version).len(), format!("#{id}").len()));
        let (name, id) = widths.fold((0, 0), |most, of| (most.0.max(of.0), most.1.max(of.1)));
        Columns {
            has_time: conversation.has_timing(),
            at: format!("{longest:x}").len().max(4),
            size: longest.to_string().len().max(4),
            name: name.max("(SASL token)".len()),
            id: id.max(4),
        }
    }

    fn print_headings(&self, text: &mut Text<'_>) -> io::Result<()> {
        let time = if self.has_time { format!("{:>11}  ", "seconds") } else { String::new() };
        let (at, size, name, id) = (self.at, self.size, self.name, self.id);
        let line = format!("  {time}{:>at$}  {:>size$}  {:<name$}  {:<id$}  notes", "at", "size", "message", "id");
        text.styled(DIM.underline(), &line)?;
        writeln!(text.out)
    }

    /// Prints the line of an entry.
    fn print(&self, text: &mut Text<'_>, entry: &Entry<'_>, contents: &Contents<'_>) -> io::Result<()> {
        let (arrow, style) = arrow(entry.dir);
        text.styled(style, arrow)?;
        if self.has_time {
            let time = entry.time.map_or_else(String::new, |time| {
                let (seconds, micros) =
                    (time.checked_div(1_000_000).unwrap_or(0), time.checked_rem(1_000_000).unwrap_or(0));
                format!("{seconds}.{micros:06}")
            });
            text.styled(DIM, &format!(" {time:>11} "))?;
        }
        let (at, size) = (self.at, self.size);
        text.styled(DIM, &format!(" {:0at$x}  {:>size$}  ", entry.span.start, entry.span.len()))?;
        let (name, id) = name_and_id(entry, contents);
        text.styled(if contents.preamble.is_some() { style } else { DIM }, &name)?;
        let notes = notes(entry, contents);
        let pad = self.name.saturating_sub(name.len());
        if notes.is_empty() {
            return writeln!(text.out, "{:pad$}  {id}", "");
        }
        write!(text.out, "{:pad$}  {id:<1$}  ", "", self.id)?;
        print_notes(text, &notes)
    }
}

/// The arrow of a direction, and its colour.
pub(super) const fn arrow(dir: Dir) -> (&'static str, Style) {
    match dir {
        Dir::C2s => ("→", AnsiColor::Green.on_default()),
        Dir::S2c => ("←", AnsiColor::BrightBlue.on_default()),
    }
}

/// The API and version of an entry, and its correlation id.
pub(super) fn name_and_id(entry: &Entry<'_>, contents: &Contents<'_>) -> (String, String) {
    let (name, id) = match (contents.preamble, &entry.what) {
        (Some(of), _) => (api_and_version(of.api_key, of.api_version), Some(of.correlation_id)),
        (None, What::Unmatched { id, .. }) => ("(response)".to_owned(), Some(*id)),
        (None, What::Token) => ("(SASL token)".to_owned(), None),
        (None, What::Skipped { .. }) => ("(skipped)".to_owned(), None),
        (None, _) => ("(incomplete)".to_owned(), None),
    };
    (name, id.map_or_else(String::new, |id| ["#", &id.to_string()].concat()))
}

/// Prints the notes at the end of a line.
pub(super) fn print_notes(text: &mut Text<'_>, notes: &[(Style, String)]) -> io::Result<()> {
    for (i, (style, note)) in notes.iter().enumerate() {
        if i > 0 {
            text.styled(DIM, " · ")?;
        }
        text.styled(*style, &safe(note))?;
    }
    writeln!(text.out)
}

/// Maximum number of errors on the line of an entry.
const MAX_FAULTS: usize = 5;

/// The notes on an entry, most important first.
pub(super) fn notes(entry: &Entry<'_>, contents: &Contents<'_>) -> Vec<(Style, String)> {
    let mut notes = Vec::new();
    let facts = &contents.facts;
    if let Some((code, path)) = &facts.error {
        let error = error_name(*code);
        let path = path.strip_suffix("errorCode").unwrap_or(path).trim_end_matches('.');
        let place = if path.is_empty() { String::new() } else { format!(" in {path}") };
        notes.push((BAD, format!("{error}{place}{}", and_more(facts.errors))));
        notes.extend(facts.error_messages.iter().map(|message| (BAD, message.clone())));
        notes.extend(facts.has_more_error_messages.then(|| (BAD, "and other messages".to_owned())));
    } else if entry.dir == Dir::S2c && facts.has_error_codes && contents.faults.is_empty() {
        notes.push((DIM, "ok".to_owned()));
    }
    if facts.batches > 0 {
        notes.push((Style::new(), records_note(facts)));
    }
    if let What::Request { is_new_client, .. } = entry.what {
        notes.extend(facts.names.iter().flatten().map(|names| (Style::new(), names.note())));
        // Every request repeats the client id, so it is shown only when it changes.
        if is_new_client {
            let name = |id| format!("client {}", quoted(id));
            notes.push((Style::new(), contents.client_id.as_deref().map_or_else(|| "no client ID".to_owned(), name)));
        }
    }
    notes.extend(contents.notes.iter().map(|note| (UNUSUAL, note.clone())));
    notes.extend(contents.faults.iter().take(MAX_FAULTS).map(|fault| (BAD, fault_text(entry, fault))));
    let more = contents.faults.len().saturating_sub(MAX_FAULTS) + contents.more_damaged;
    if more > 0 {
        notes.push((BAD, format!("and {}", count(more, "more error", "more errors"))));
    }
    notes
}

/// `20 records in 2 batches, zstd`
fn records_note(facts: &Facts) -> String {
    let mut text = count(facts.records, "record", "records");
    if facts.batches > 1 {
        text += &format!(" in {} batches", facts.batches);
    }
    let codecs: Vec<_> = facts.codecs.iter().map(String::as_str).collect();
    if !codecs.is_empty() {
        text += &format!(", {}", codecs.join(" and "));
    }
    text
}

/// Prints the tree of an entry, and its bytes if `detail` is above 1.
pub(super) fn print_details(
    text: &mut Text<'_>,
    masked: &Masked<'_>,
    (entry, contents): (&Entry<'_>, &Contents<'_>),
    detail: u8,
    budget: &Budget,
    topics: &Topics,
) -> io::Result<()> {
    let (bytes, at) = (&*masked.bytes, masked.start);
    let kind = if entry.dir == Dir::C2s { MessageKind::Request } else { MessageKind::Response };
    let tree = match contents.preamble {
        Some(preamble) => {
            let what = inspect::What::Known { kind, api: preamble.api_key, version: preamble.api_version };
            // `contents` has verified all checksums.
            let subject = if contents.faults.is_empty() {
                Subject::IntactFrame { start: at, what }
            } else {
                Subject::Message { start: at, what, starts_with: StartsWith::Frame }
            };
            Tree::new(budget, bytes, subject)
        }
        None => Tree::opaque(at..bytes.len()),
    };
    if detail > 1 {
        text.layout(bytes, &tree)?;
        writeln!(text.out)?;
    }
    if contents.preamble.is_some() {
        text.rows(bytes, &tree, &|row| topics.name_for(row))?;
        writeln!(text.out)?;
    }
    Ok(())
}

/// Counts messages and skipped bytes for the last lines of the output.
#[derive(Default)]
struct Totals {
    requests: usize,
    responses: usize,
    tokens: usize,
    skipped: usize,
}

impl Totals {
    fn add(&mut self, entry: &Entry<'_>) {
        let (total, n) = match entry.what {
            What::Request { .. } => (&mut self.requests, 1),
            What::Response { .. } | What::Unmatched { .. } => (&mut self.responses, 1),
            What::Token => (&mut self.tokens, 1),
            What::Fragment => return,
            What::Skipped { .. } => (&mut self.skipped, entry.span.len()),
        };
        *total = total.saturating_add(n);
    }

    fn print(&self, conversation: &Conversation<'_>, text: &mut Text<'_>) -> io::Result<()> {
        /// Maximum number of unanswered requests to name.
        const MOST: usize = 5;
        let mut line = format!(
            "{} and {}",
            count(self.requests, "request", "requests"),
            count(self.responses, "response", "responses")
        );
        if self.tokens > 0 {
            line += &format!(", {}", count(self.tokens, "SASL token", "SASL tokens"));
        }
        if self.skipped > 0 {
            line += &format!(", {} skipped", count(self.skipped, "byte", "bytes"));
        }
        text.note(&line)?;
        let unanswered: Vec<_> = conversation.unanswered().collect();
        let all = unanswered.len().saturating_add(conversation.forgotten());
        if all > 0 {
            let name = |(request, context): &(RequestPreamble, &Context)| {
                let name = api_and_version(request.api_key, request.api_version);
                format!("{name} #{} at {:04x}", request.correlation_id, context.at)
            };
            let shown: Vec<_> = unanswered.iter().take(MOST).map(name).collect();
            let more = all.saturating_sub(shown.len());
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            text.note(&format!("without a response: {}{more}", shown.join(", ")))?;
        }
        Ok(())
    }
}

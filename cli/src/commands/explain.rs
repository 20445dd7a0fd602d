//! `explain`: shows what each byte of a message means.

use super::secrets::SecretOptions;
use crate::error::{Error, Faults};
use crate::input::{self, Form, Reading};
use crate::inspect::budget::Budget;
use crate::inspect::prefix::Layout;
use crate::inspect::shape::{self, Advice};
use crate::inspect::{StartsWith, Subject, Tree, What, secrets::Mask, strict};
use crate::limits;
use crate::names;
use crate::output::html::{Assets, Page};
use crate::output::text::Text;
use crate::value::Safe;
use clap::Args;
use kafka_view::frame::FrameKind;
use kafka_view::messages::Message;
use kafka_view::schema::MessageKind;
use maud::Markup;
use std::borrow::Cow;
use std::io::{self, BufRead, Write};
use std::path::Path;

/// Arguments of `explain`.
#[derive(Debug, Default, Args)]
pub(crate) struct Explain {
    /// Read the input as requests of this API, regardless of their headers
    #[arg(long, value_name = "API", group = "what", requires = "version")]
    pub request: Option<String>,
    /// Read the input as responses of this API
    #[arg(long, value_name = "API", group = "what", requires = "version")]
    pub response: Option<String>,
    /// The version of the message
    #[arg(long, value_name = "N", requires = "what")]
    pub version: Option<i16>,
    /// The input is one message without its length prefix: a header and a body
    #[arg(long)]
    pub unframed: bool,
    /// The input is one body, without a header
    #[arg(long, requires = "what", conflicts_with = "unframed")]
    pub body: bool,
    /// The input is text: hex, a dump, a byte list, an escaped string or base64
    #[arg(long)]
    pub hex: bool,
    /// Also report what Kafka accepts but never writes, such as overlong varints, tags out of order and invalid UTF-8
    ///
    /// The exit status is 1 if there is anything to report.
    #[arg(long)]
    pub strict: bool,
    /// Print each row of the tree as a line of JSON
    #[arg(long)]
    pub json: bool,
    /// Print a web page that needs no other file
    #[arg(long, conflicts_with = "json")]
    pub html: bool,
    /// A file, or - for standard input; it holds requests unless an option says otherwise
    pub input: String,
    /// Read the input as this stored or embedded message, such as OffsetCommitValue or ConsumerProtocolAssignment
    #[arg(long = "as", value_name = "MESSAGE", group = "what", conflicts_with = "unframed")]
    pub stored: Option<String>,
    /// The form of the input, if --hex does not detect the right one
    #[arg(long, value_name = "FORM")]
    pub from: Option<Form>,
    #[command(flatten)]
    pub secrets: SecretOptions,
}

/// Runs the command. Notes that are not part of the output go to `notes`.
pub(crate) fn run(
    args: &Explain,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let what = what(args)?;
    let starts_with = starts_with(args);
    let (bytes, layout) = match &args.stored {
        Some(name) => read_stored(args, names::message(name)?, stdin, notes)?,
        None => {
            let bytes = read(args, "the input", stdin, notes)?;
            let has_no_options = (what, starts_with) == (What::Requests, StartsWith::Frame);
            let layout = if has_no_options { guess(&bytes, notes)? } else { None };
            (bytes, layout)
        }
    };
    let mask = Mask::new(args.secrets.into());
    let bytes = match layout {
        Some(layout) => mask.body(&bytes, layout.start(), layout.message, layout.version),
        None => mask.stream(&bytes, what, starts_with),
    };
    mask.report(notes)?;
    // Some bodies are empty.
    if bytes.is_empty() && starts_with != StartsWith::Body {
        return Err(Error::input("the input is empty"));
    }
    // The number of rows on the page.
    let mut rows = 0;
    // The strict check decompresses records a second time, so it has its own budget.
    let (budget, strict_budget) = (Budget::of(bytes.len()), Budget::of(bytes.len()));
    let (mut at, mut faults) = (0, Faults::default());
    let mut page = args.html.then(|| empty_page(&mask)).transpose()?;
    loop {
        let subject = layout.map_or(Subject::Message { start: at, what, starts_with }, Subject::Stored);
        let tree = Tree::new(&budget, &bytes, subject);
        let explained = &tree.message;
        if page.is_none() {
            if at > 0 && !args.json {
                writeln!(text.out)?;
            }
            print(text, &bytes, &tree, args.json)?;
        }
        if args.json {
            for note in &explained.notes {
                writeln!(notes, "kafka-view: note: {note}")?;
            }
        }
        at = explained.end;
        let known = bytes.get(..at).unwrap_or(&bytes);
        let mut found = explained.errors(|fault| fault.report(known));
        if args.strict {
            strict::check(&strict_budget, known, explained, &mut found);
        }
        if let Some(page) = &mut page {
            rows += tree.row_count;
            if rows > limits::PAGE_ROWS.most {
                return Err(Error::input(format_args!("the input exceeds {}", limits::PAGE_ROWS)));
            }
            page.add(None, Cow::Borrowed(&bytes), tree, &found.clone().into_texts(), &Markup::default());
        }
        faults.append(found);
        if at >= bytes.len() {
            break;
        }
    }
    if let Some(page) = page {
        let file = Path::new(&args.input).file_name().unwrap_or_default().to_string_lossy();
        page.write(&input::name(&file), Assets::Inside, &Markup::default(), text.out)?;
    }
    faults.into_result()
}

/// Creates the page for the input that `mask` has masked.
fn empty_page<'a>(mask: &Mask) -> Result<Page<'a>, Error> {
    let masked = mask.take_masked();
    if masked.iter().count() > limits::PAGE_MASKS.most {
        return Err(Error::input(format_args!("the input exceeds {}", limits::PAGE_MASKS)));
    }
    Ok(Page::of_input(masked.iter().collect()))
}

/// How to read the input, as far as the command line says it.
fn reading(args: &Explain) -> Reading<'static> {
    let limit = if args.html { limits::PAGE } else { limits::INPUT };
    Reading { limit, ..Reading::frames(Form::chosen(args.from, args.hex)) }
}

/// Reads the input, and gives advice if it does not start with what the command line says. `subject` names the input in a
/// hint about the version.
pub(super) fn read(
    args: &Explain,
    subject: &str,
    stdin: &mut dyn BufRead,
    notes: &mut dyn Write,
) -> Result<Vec<u8>, Error> {
    let (what, starts_with) = (what(args)?, starts_with(args));
    let is_response = what.frame_kind() == FrameKind::Response;
    let fits = |bytes: &[u8]| shape::is_message(bytes, what, starts_with);
    let is_stream = starts_with == StartsWith::Frame;
    let reading = Reading { is_response, is_stream, fits: &fits, ..reading(args) };
    let bytes = input::read_as(&args.input, reading, stdin, notes)?;
    let shape_hint = match shape::advice(&bytes, what, starts_with) {
        Some(Advice::Refusal(reason)) => return Err(Error::input(reason)),
        Some(Advice::Hint(hint)) => Some(hint),
        None => None,
    };
    if let Some(hint) = shape::version_hint(subject, &bytes, what, starts_with) {
        writeln!(notes, "kafka-view: hint: {hint}")?;
    }
    if let Some(hint) = shape_hint {
        writeln!(notes, "kafka-view: hint: {hint}")?;
    }
    Ok(bytes)
}

/// Reads the input of `--as`.
fn read_stored(
    args: &Explain,
    message: Message,
    stdin: &mut dyn BufRead,
    notes: &mut dyn Write,
) -> Result<(Vec<u8>, Option<Layout>), Error> {
    if message.schema().kind != MessageKind::Data {
        return Err(Error::Usage(format!("{} is not a stored message: use --request or --response", message.name())));
    }
    args.version.iter().try_for_each(|&version| names::check_version(message, version))?;
    let layout = |bytes: &[u8]| match (args.body, args.version) {
        (true, Some(version)) => Ok(Layout::bare(message, version)),
        (true, None) => Err(Error::Usage("a body does not state its version: add --version".to_owned())),
        (false, version) => Layout::of(bytes, message, version),
    };
    let fits = |bytes: &[u8]| layout(bytes).is_ok_and(|layout| layout.is_exact(bytes));
    let reading = Reading { is_stream: false, fits: &fits, ..reading(args) };
    let bytes = input::read_as(&args.input, reading, stdin, notes)?;
    let layout = layout(&bytes)?;
    if let Some(note) = layout.note(&bytes, args.version).filter(|_| !args.body) {
        writeln!(notes, "kafka-view: note: {note}")?;
    }
    Ok((bytes, Some(layout)))
}

/// Returns the stored message that an input without a frame is, if it can be only one.
fn guess(bytes: &[u8], notes: &mut dyn Write) -> io::Result<Option<Layout>> {
    let guesses = Layout::guesses(bytes);
    let names = guesses.iter().map(|layout| layout.message.name()).collect::<Vec<_>>().join(" or ");
    match guesses[..] {
        [] => {}
        [layout] => {
            writeln!(notes, "kafka-view: note: the input is not a request: read it as {names}; --as names another")?;
            return Ok(Some(layout));
        }
        _ => writeln!(notes, "kafka-view: hint: the input could be {names}: choose one with --as")?,
    }
    Ok(None)
}

/// What the input starts with, according to the command line.
pub(crate) fn starts_with(args: &Explain) -> StartsWith {
    match (args.unframed, args.body) {
        (_, true) => StartsWith::Body,
        (true, _) => StartsWith::Header,
        _ => StartsWith::Frame,
    }
}

/// Determines from the command line what the input contains.
pub(crate) fn what(args: &Explain) -> Result<What, Error> {
    let names = [(&args.request, MessageKind::Request), (&args.response, MessageKind::Response)];
    let name = names.into_iter().find_map(|(name, kind)| Some((name.as_deref()?, kind)));
    let (Some((name, kind)), Some(version)) = (name, args.version) else { return Ok(What::Requests) };
    let message = names::of_kind(name, kind)?;
    names::check_version(message, version)?;
    Ok(message.schema().api_key.map_or(What::Requests, |api| What::Known { kind, api, version }))
}

/// Prints a message as text, or each row of its tree as a line of JSON.
pub(crate) fn print(text: &mut Text<'_>, input: &[u8], tree: &Tree, json: bool) -> io::Result<()> {
    if !json {
        return text.message(input, tree);
    }
    tree.try_for_each(input, |row| writeln!(text.out, "{}", Safe(row.json(&tree.message.name))))
}

//! `diff`: shows the differences between two messages, or between two versions of an API.

pub(crate) mod args;
mod excerpts;
mod item;
mod leaf;
mod messages;
mod partners;
mod reader;

use crate::error::Error;
use crate::inspect::changes::{ABOUT_ENCODING, Change, Changes, FieldChange};
use crate::names;
use crate::output::change::line;
use crate::output::text::{Line, Text};
use crate::value::first_sentence;
use args::Diff;
use messages::AddLine;
use std::io::{BufRead, Write};
use std::path::Path;

/// Runs the command. Fails without a text if there are differences, so that the exit status is 1.
pub(crate) fn run(
    args: &Diff,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    match (api_and_version(&args.a), api_and_version(&args.b)) {
        (Some(a), Some(b)) => {
            let lines = versions(a, b)?;
            print(text, |add| lines.iter().try_for_each(|line| Ok(add(line)?)))
        }
        (None, None) => {
            let files = reader::read_both(args, stdin, notes)?;
            print(text, |add| messages::compare(&files, add))
        }
        (a, _) => {
            let (version, other) = if a.is_some() { (&args.a, &args.b) } else { (&args.b, &args.a) };
            Err(Error::Usage(format!(
                "{version} is a version of an API, but {other} is not: compare two versions, such as Fetch:12 and \
                 Fetch:17, or two files"
            )))
        }
    }
}

/// Prints the differences, and fails if there are any. There can be millions, so `find` runs twice: first to measure the
/// columns, and then to print.
fn print(text: &mut Text<'_>, find: impl Fn(&mut AddLine<'_>) -> Result<(), Error>) -> Result<(), Error> {
    let mut outline = text.outline();
    find(&mut |line| {
        outline.add(line);
        Ok(())
    })?;
    if outline.is_empty() {
        return Ok(());
    }
    let mut tree = text.begin_tree(["  ", "field", "A", "B", "meaning"], outline)?;
    find(&mut |line| tree.write(line))?;
    Err(Error::Input(Vec::new()))
}

/// Splits `Fetch:12` into an API and a version. Returns `None` for the name of an existing file.
fn api_and_version(arg: &str) -> Option<(&str, i16)> {
    let (name, version) = arg.split_once(':').filter(|_| !Path::new(arg).exists())?;
    Some((name, version.parse().ok()?))
}

/// The differences between two versions of an API, or of one of its messages.
fn versions((a, version_a): (&str, i16), (b, version_b): (&str, i16)) -> Result<Vec<Line>, Error> {
    let messages = names::messages(a)?;
    if messages != names::messages(b)? {
        return Err(Error::Usage(format!("{a} and {b} are different messages: compare two versions of one")));
    }
    let versions = [version_a, version_b];
    let mut lines = Vec::new();
    for message in messages {
        versions.iter().try_for_each(|&version| names::check_version(message, version))?;
        let changes = Changes::between(message, versions);
        if changes.is_empty() {
            continue;
        }
        let about = message.names().struct_info(0).map_or("", |of| first_sentence(of.about));
        let headings = versions.map(|version| format!("version {version}"));
        lines.push(line(Change::Inside, 0, message.name(), headings, about));
        if let Some(encodings) = changes.encoding {
            lines.push(line(Change::Changed, 1, "encoding", encodings, ABOUT_ENCODING));
        }
        add_fields(changes.fields, 1, &mut lines);
    }
    Ok(lines)
}

fn add_fields(fields: Vec<FieldChange>, depth: usize, lines: &mut Vec<Line>) {
    for field in fields {
        lines.push(line(field.change, depth, field.name, field.types, field.about));
        add_fields(field.fields, depth.saturating_add(1), lines);
    }
}

//! Formats what a layout does not show: which versions Kafka still accepts, an API's version history, and its errors.

use super::schema::{from_on, versions};
use super::text::{Line, Text};
use kafka_view::ApiKey;
use kafka_view::messages::Message;
use kafka_view::schema::{ErrorNote, MessageKind, VersionNote};
use maud::{Markup, html};
use serde_json::{Map, Value, json};
use std::io;

/// The release whose versions [`ApiKey::kafka_versions`] returns.
pub(crate) const CURRENT_KAFKA: &str = "Kafka 4.4";

/// Whether Kafka once accepted this version, and no longer does.
pub(crate) fn is_removed(api: ApiKey, version: i16) -> bool {
    let is_known = api.versions().is_some_and(|known| known.contains(&version));
    is_known && api.kafka_versions().is_none_or(|accepted| version < *accepted.start())
}

/// A warning for a version that Kafka no longer accepts.
pub(crate) fn removal_warning(message: Message, version: i16) -> Option<String> {
    let api = message.schema().api_key.filter(|api| is_removed(*api, version))?;
    Some(match api.kafka_versions() {
        Some(accepted) => format!("{CURRENT_KAFKA} no longer accepts {api} {version}, only {}.", versions(accepted)),
        None => format!("{CURRENT_KAFKA} no longer accepts any version of {api}."),
    })
}

/// The version history of a message's API. Empty if the API has no notes.
pub(crate) fn history(message: Message) -> &'static [VersionNote] {
    message.api_notes().map_or(&[], |notes| notes.history)
}

/// The errors of a response. Empty for a request, or if the API has no notes.
fn errors(message: Message) -> &'static [ErrorNote] {
    match message.api_notes() {
        Some(notes) if message.schema().kind == MessageKind::Response => notes.errors,
        _ => &[],
    }
}

/// Whether Kafka still accepts a version of the history, as a word.
fn status(message: Message, note: &VersionNote) -> &'static str {
    if message.schema().api_key.is_some_and(|api| is_removed(api, note.version)) { "removed" } else { "accepted" }
}

/// The keys that `schema` adds to Kafka's schema JSON.
pub(crate) fn to_json(message: Message) -> Map<String, Value> {
    let mut keys = Map::new();
    if let Some(api) = message.schema().api_key {
        keys.insert("kafkaVersions".into(), api.kafka_versions().map(versions).into());
    }
    if !history(message).is_empty() {
        let notes = history(message).iter().map(|note| json!({ "version": note.version, "about": note.about }));
        keys.insert("history".into(), notes.collect());
    }
    if !errors(message).is_empty() {
        keys.insert("errors".into(), errors(message).iter().map(error_to_json).collect());
    }
    keys
}

fn level_names(error: &ErrorNote) -> Vec<&'static str> {
    error.levels.iter().map(|level| level.name()).collect()
}

fn error_to_json(error: &ErrorNote) -> Value {
    json!({
        "code": error.code.0, "name": error.code.name(), "levels": level_names(error), "versions": from_on(Some(error.since)),
        "cause": error.cause, "advice": error.advice,
    })
}

/// Writes the errors that this version can carry, the version history, and a warning if Kafka has removed the version.
pub(crate) fn write_text(message: Message, version: i16, text: &mut Text<'_>) -> io::Result<()> {
    let error_line = |error: &ErrorNote| Line {
        name: format!("{} ({})", error.code, error.code.0),
        kind: level_names(error).join(", "),
        about: format!("{} {}", error.cause, error.advice),
        ..Line::default()
    };
    let lines: Vec<_> = errors(message).iter().filter(|error| error.since <= version).map(error_line).collect();
    if !lines.is_empty() {
        writeln!(text.out)?;
        text.tree(["", "error", "level", "", "cause, and what a client should do"], &lines)?;
    }

    let version_line = |note: &VersionNote| Line {
        name: format!("version {}", note.version),
        kind: status(message, note).to_owned(),
        about: note.about.to_owned(),
        ..Line::default()
    };
    let lines: Vec<_> = history(message).iter().map(version_line).collect();
    if !lines.is_empty() {
        writeln!(text.out)?;
        text.tree(["", "history", "status", "", "change"], &lines)?;
    }

    if let Some(warning) = removal_warning(message, version) {
        writeln!(text.out, "\n{warning}")?;
    }
    Ok(())
}

/// The errors and the version history, as tables for a web page.
pub(crate) fn to_html(message: Message) -> Markup {
    html! {
        @if !errors(message).is_empty() {
            details.notes data-name=(message.name()) open {
                summary { h2 { "Errors in " (message.name()) } }
                table {
                    (headings(&["error", "level", "versions", "cause", "what a client should do"]))
                    tbody {
                        @for error in errors(message) {
                            tr {
                                th scope="row" { code { (error.code) } " " small { (error.code.0) } }
                                @for cell in error_cells(error) { td { (cell) } }
                            }
                        }
                    }
                }
            }
        }
        @if !history(message).is_empty() {
            details.notes data-name=(message.name()) open {
                summary { h2 { "Version history of " (message.name()) } }
                table {
                    (headings(&["version", CURRENT_KAFKA, "change"]))
                    tbody {
                        @for note in history(message) {
                            tr {
                                th scope="row" { (note.version) }
                                @for cell in version_cells(message, note) { td { (cell) } }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// The texts in the tables of [`to_html`], for a search.
pub(crate) fn to_texts(message: Message) -> Vec<String> {
    let mut texts = Vec::new();
    for error in errors(message) {
        texts.push(format!("{} {}", error.code, error.code.0));
        texts.extend(error_cells(error));
    }
    for note in history(message) {
        texts.extend(version_cells(message, note));
    }
    texts
}

/// The cells that follow an error's name in its row.
fn error_cells(error: &ErrorNote) -> [String; 4] {
    [level_names(error).join(", "), from_on(Some(error.since)), error.cause.to_owned(), error.advice.to_owned()]
}

/// The cells that follow a version's number in its row.
fn version_cells(message: Message, note: &VersionNote) -> [String; 2] {
    [status(message, note).to_owned(), note.about.to_owned()]
}

fn headings(names: &[&str]) -> Markup {
    html! { thead { tr { @for name in names { th scope="col" { (name) } } } } }
}

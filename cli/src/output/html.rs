//! Writes messages as web pages.
//!
//! A page holds the rows of [`crate::inspect`] and the bytes of each message as JSON. The script in `html/` draws them.
//! Without it, the page shows the same text as a terminal.

mod data;
mod escape;
mod page_texts;
mod totals;
mod values;

use super::notes::{self, CURRENT_KAFKA};
use super::schema;
use super::text::Text;
use crate::error::Error;
use crate::inspect::budget::Budget;
use crate::inspect::{Explained, Tree};
use crate::value::count;
use escape::Escaping;
use kafka_view::messages::Message;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use std::borrow::Cow;
use std::io::{self, Write};
use std::ops::Range;
use totals::Totals;
use values::{Converter, Values};

pub(crate) use page_texts::PageTexts;

/// The styles of all pages.
pub(crate) const STYLES: &str = include_str!("html/page.css");
/// The script of all pages.
pub(crate) const SCRIPT: &str = concat!(
    include_str!("html/text.js"),
    include_str!("html/query.js"),
    include_str!("html/bytes.js"),
    include_str!("html/contents.js"),
    include_str!("html/unlisted.js"),
    include_str!("html/message.js"),
    include_str!("html/json.js"),
    include_str!("html/places.js"),
    include_str!("html/links.js"),
    include_str!("html/schema.js"),
    include_str!("html/lines.js"),
    include_str!("html/mouse.js"),
    include_str!("html/grid.js"),
    include_str!("html/tree.js"),
    include_str!("html/reader.js"),
    include_str!("html/card.js"),
    include_str!("html/view.js"),
    include_str!("html/messages.js"),
    include_str!("html/search.js"),
    include_str!("html/page.js")
);

/// Where a page has its styles and its script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Assets {
    /// In the page itself.
    Inside,
    /// In the files `page.css` and `page.js` beside the page.
    Beside,
}

/// A page under construction.
#[derive(Default)]
pub(crate) struct Page<'a> {
    links: Vec<Link>,
    sections: Vec<Section<'a>>,
    /// The declarations of the messages, each once.
    schemas: Vec<Message>,
    /// The parts of the input that are masked, in ascending order.
    masked: Vec<Range<usize>>,
    converter: Converter,
    /// Limits the decompression for the totals of all messages.
    budget: Budget,
}

/// A message in the list of a page's messages.
struct Link {
    id: String,
    name: String,
    has_errors: bool,
}

/// A message on a page. Its data and its text are many times larger than the message, so they are made while they are written.
struct Section<'a> {
    input: Cow<'a, [u8]>,
    tree: Tree,
    values: Values,
    /// What stands above the bytes.
    heading: Markup,
}

impl Section<'_> {
    fn write(self, id: &str, masked: &[Range<usize>], out: &mut dyn Write) -> io::Result<()> {
        let Section { input, tree, values, heading } = self;
        let Explained { name, start, end, .. } = &tree.message;
        let [id, name] = [id, name].map(|text| html! { (text) }.0);
        write!(out, r#"<section class="message" id="{id}" data-name="{name}" data-start="{start}" data-end="{end}">"#)?;
        write!(out, r#"{}<script class="data" type="application/json">"#, heading.0)?;
        data::write(&input, &tree, values, masked, &mut Escaping::json(out))?;
        write!(out, r#"</script><pre class="plain">"#)?;
        Text { out: &mut Escaping::text(out), colour: false, width: None }.message(&input, &tree)?;
        write!(out, "</pre></section>")
    }
}

impl<'a> Page<'a> {
    /// Creates a page for the messages of one input. `masked` lists its masked parts, which ascend and do not overlap.
    pub(crate) fn of_input(masked: Vec<Range<usize>>) -> Self {
        Page { masked, ..Page::default() }
    }

    /// Adds a message. `id` is its name in links, or `None` for its number. `errors` are shown above the bytes, and `more` after them.
    pub(crate) fn add(&mut self, id: Option<&str>, input: Cow<'a, [u8]>, tree: Tree, errors: &[String], more: &Markup) {
        let message = &tree.message;
        let (id, name) = match id {
            Some(id) => (id.to_owned(), id.to_owned()),
            None => (self.links.len().saturating_add(1).to_string(), name(message)),
        };
        let rows = tree.to_rows(&input);
        let values = self.converter.convert(&input, message, &rows);
        self.budget.earn(message.end.saturating_sub(message.start));
        let totals = Totals::of(input.get(..message.end).unwrap_or_default(), &rows, &self.budget);
        let heading = html! {
            header {
                div {
                    h1 { (message.name) @if let Some(version) = message.version { " " span { "v" (version) } } }
                    p { (message.about) }
                    (version_notes(message))
                    @for note in &message.notes { p.note { (note) } }
                }
                (facts(message, &totals))
            }
            @for error in errors { pre.error { (error) } }
            (more)
        };
        self.links.push(Link { id, name, has_errors: !errors.is_empty() });
        if let Some(declaration) = Message::from_name(&message.name) {
            if !self.schemas.contains(&declaration) {
                self.schemas.push(declaration);
            }
        }
        self.sections.push(Section { input, tree, values, heading });
    }

    /// Writes the page. `title` is its name, and `more` follows the links to its messages.
    pub(crate) fn write(self, title: &str, assets: Assets, more: &Markup, out: &mut dyn Write) -> Result<(), Error> {
        let links = html! {
            @for link in &self.links { a.faulty[link.has_errors] href={ "#" (link.id) } { (link.name) } }
        };
        let bar = html! {
            strong { (title) }
            @if self.links.len() > 2 {
                details.messages {
                    summary { (count(self.links.len(), "message", "messages")) }
                    nav aria-label="Messages" { (links) }
                }
            } @else if self.links.len() == 2 {
                nav.messages aria-label="Messages" { (links) }
            }
            (more)
            label.search {
                span.hidden { "Search fields, paths, offsets, values and bytes" }
                input type="search" placeholder="Search fields, values, bytes" autocomplete="off" spellcheck="false";
                output {}
                kbd { "/" }
            }
        };
        let schemas = html! {
            @for message in &self.schemas {
                (notes::to_html(*message))
                details.schema data-name=(message.name()) open {
                    summary { h2 { (message.name()) " in Kafka's schema JSON" } }
                    pre { (schema::to_kafka_text(&schema::to_json(*message))) }
                }
            }
        };
        write_document(title, assets, &bar, out, |out| {
            write!(out, "{}", self.findings().0)?;
            for (link, section) in self.links.iter().zip(self.sections) {
                section.write(&link.id, &self.masked, out)?;
            }
            write!(out, "{}", schemas.0)
        })
    }

    /// The notices that appear above every message of the page.
    fn findings(&self) -> Markup {
        let faulty: Vec<_> = self.links.iter().filter(|link| link.has_errors).collect();
        html! {
            // The errors of a single message are in view anyway.
            @if let Some(first) = faulty.first().filter(|_| self.links.len() > 1) {
                p.finding.faulty {
                    (faulty.len()) " of " (self.links.len()) " messages "
                    @if faulty.len() == 1 { "has" } @else { "have" } " errors. "
                    a href={ "#" (first.id) } { "Show the first" }
                }
            }
            @if let Some(first) = self.masked.first() {
                p.finding.masked {
                    "Possible credentials are masked with " code { "*" } ". To see them, pass " code { "--show-secrets" } ". "
                    a href=(format!("#at={:#x}-{:#x}", first.start, first.end.saturating_sub(1))) { "Show the first" }
                }
            }
            @if self.converter.has_left_out() {
                p.finding {
                    "Because of its size, this page leaves out some JSON and decompressed records. You cannot copy or search them. "
                    code { "kafka-view json" } " and " code { "kafka-view records" } " print them."
                }
            }
        }
    }
}

/// Writes a whole document, from the content of the bar at its top and a function that writes the content below it.
///
/// That content can be large, so it goes straight to the output. `html!` would copy it, and cannot leave an element open.
pub(crate) fn write_document(
    title: &str,
    assets: Assets,
    bar: &Markup,
    out: &mut dyn Write,
    write_main: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<(), Error> {
    write!(out, r#"{}<html lang="en">{}"#, DOCTYPE.0, head(title, assets).0)?;
    write!(out, "<body>{}<main>", top_bar(assets, bar).0)?;
    write_main(out)?;
    write!(out, "</main>{}</body></html>", script(assets).0)?;
    Ok(())
}

fn head(title: &str, assets: Assets) -> Markup {
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width";
            @if assets == Assets::Inside {
                // The page loads nothing, whatever a message contains.
                meta http-equiv="Content-Security-Policy" content=(NOTHING_ELSE);
            }
            title { (title) " · kafka-view" }
            link rel="icon" href=(ICON);
            // Tells the styles that the script will draw the messages.
            script { "document.documentElement.className = 'script'" }
            @match assets {
                Assets::Inside => style { (PreEscaped(STYLES)) },
                Assets::Beside => link rel="stylesheet" href="page.css";,
            }
        }
    }
}

fn top_bar(assets: Assets, content: &Markup) -> Markup {
    let home = html! { "kafka" b { "view" } };
    html! {
        header.bar {
            @match assets {
                Assets::Inside => span.home { (home) },
                Assets::Beside => a.home href="index.html" { (home) },
            }
            (content)
        }
    }
}

fn script(assets: Assets) -> Markup {
    match assets {
        Assets::Inside => html! { script { (PreEscaped(SCRIPT)) } },
        Assets::Beside => html! { script src="page.js" {} },
    }
}

/// Allows the styles, the script and the icon in the page itself.
const NOTHING_ELSE: &str =
    "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:; base-uri 'none'";

/// Four bytes in the colours of the parts of a message.
const ICON: &str = "data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'>\
    <rect width='7' height='7' rx='2' fill='%233f7fd8'/><rect x='9' width='7' height='7' rx='2' fill='%231f9d84'/>\
    <rect y='9' width='7' height='7' rx='2' fill='%23c08a12'/>\
    <rect x='9' y='9' width='7' height='7' rx='2' fill='%23d1543f'/></svg>";

/// The name of a message in a list of messages.
fn name(message: &Explained) -> String {
    let version = message.version.map_or_else(String::new, |version| format!(" v{version}"));
    format!("{:04x} {}{version}", message.start, message.name)
}

/// What the version of a message changed, and a warning if Kafka no longer accepts that version.
fn version_notes(message: &Explained) -> Markup {
    let (Some(declaration), Some(version)) = (Message::from_name(&message.name), message.version) else {
        return Markup::default();
    };
    html! {
        @if let Some(warning) = notes::removal_warning(declaration, version) { p.warning { (warning) } }
        @if let Some(note) = notes::history(declaration).iter().find(|note| note.version == version) {
            p.note { "Version " (version) ": " (note.about) }
        }
    }
}

/// What is known about a message as a whole.
fn facts(message: &Explained, totals: &Totals) -> Markup {
    let table = Message::from_name(&message.name).map(Message::schema);
    let api = table.and_then(|table| table.api_key);
    let if_any = |count: usize| (count > 0).then(|| count.to_string());
    let facts = [
        ("API key", api.map(|api| api.0.to_string())),
        ("versions", table.map(|table| schema::versions(table.versions()))),
        (CURRENT_KAFKA, api.map(|api| api.kafka_versions().map_or_else(|| "removed".to_owned(), schema::versions))),
        ("flexible", table.map(|table| schema::from_on(table.flexible_from()))),
        ("header", message.header_version.map(|version| format!("v{version}"))),
        ("bytes", Some(message.end.saturating_sub(message.start).to_string())),
        ("record batches", if_any(totals.batches)),
        ("records", if_any(totals.records)),
    ];
    html! {
        dl.facts {
            @for (name, value) in facts { @if let Some(value) = value { div { dt { (name) } dd { (value) } } } }
        }
    }
}

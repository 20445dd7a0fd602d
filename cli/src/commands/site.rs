//! `site`: writes web pages for every API and version, with an index.

use super::sample;
use crate::error::Error;
use crate::inspect::changes::{ABOUT_ENCODING, Change, Changes};
use crate::output::html::{Assets, Page, PageTexts, SCRIPT, STYLES, write_document};
use crate::output::notes::{CURRENT_KAFKA, is_removed};
use crate::output::schema;
use crate::value::{first_sentence, snake_case};
use kafka_view::ApiKey;
use kafka_view::messages::Message;
use kafka_view::schema::MessageKind;
use maud::{Markup, html};
use std::fs;
use std::path::Path;

/// Runs the command.
pub(crate) fn run(dir: &Path) -> Result<(), Error> {
    fs::create_dir_all(dir).map_err(|error| Error::cannot_write(dir, &error))?;
    let write = |name: &str, content: &[u8]| {
        let path = dir.join(name);
        fs::write(&path, content).map_err(|error| Error::cannot_write(&path, &error))
    };
    write("page.css", STYLES.as_bytes())?;
    write("page.js", SCRIPT.as_bytes())?;
    let apis: Vec<_> = ApiKey::ALL.iter().filter_map(|&api| Api::new(api)).collect();
    let mut texts = PageTexts::default();
    for api in &apis {
        for version in api.versions() {
            let mut page = Vec::new();
            api.write_page(version, &mut texts, &mut page)?;
            write(&file(api.name, version), &page)?;
        }
    }
    let mut index = Vec::new();
    write_index(&apis, &texts, &mut index)?;
    write("index.html", &index)
}

/// The file with the page of a version.
fn file(api: &str, version: i16) -> String {
    format!("{api}-{version}.html")
}

/// An API whose messages are known.
struct Api {
    key: ApiKey,
    name: &'static str,
    request: Message,
    response: Message,
}

impl Api {
    fn new(key: ApiKey) -> Option<Self> {
        let message = |kind| Message::of(key, kind);
        Some(Api {
            key,
            name: key.name()?,
            request: message(MessageKind::Request)?,
            response: message(MessageKind::Response)?,
        })
    }

    fn messages(&self) -> [Message; 2] {
        [self.request, self.response]
    }

    fn versions(&self) -> std::ops::RangeInclusive<i16> {
        self.request.schema().versions()
    }

    /// Links to the pages of all versions. `current` is the version of the page that has the links.
    fn links(&self, current: Option<i16>) -> Markup {
        html! {
            nav.versions aria-label={ "Versions of " (self.name) } {
                @if current.is_some() { span { "version" } }
                @for version in self.versions() {
                    a href=(file(self.name, version)) aria-current=[(Some(version) == current).then_some("page")] {
                        @if is_removed(self.key, version) {
                            s title={ (CURRENT_KAFKA) " no longer accepts this version" } { (version) }
                        } @else {
                            (version)
                        }
                    }
                }
            }
        }
    }

    /// Writes the page of a version, and adds its texts to `texts`.
    fn write_page(&self, version: i16, texts: &mut PageTexts, out: &mut Vec<u8>) -> Result<(), Error> {
        let mut page = Page::default();
        for message in self.messages() {
            let changes = version.checked_sub(1).filter(|&old| message.schema().has_version(old));
            let changes = changes.map_or_else(Markup::default, |old| self.changes(message, old, version));
            sample::add_to_page(&mut page, message, version, &changes)?;
        }
        texts.add(self.key, &page);
        page.write(&format!("{} v{version}", self.name), Assets::Beside, &self.links(Some(version)), out)
    }

    /// What changed since the version before.
    fn changes(&self, message: Message, old: i16, new: i16) -> Markup {
        let kind = schema::kind(message);
        let changes = Changes::between(message, [old, new]);
        let fields = changes.with_paths();
        html! {
            details.changes {
                summary {
                    "Since version " (old)
                    @if changes.is_empty() { ": the same layout" }
                    @for (path, field) in &fields { " " span class=(class(field.change)) { (path) } }
                    @if let Some([_, encoding]) = &changes.encoding { " " span.changed { (encoding) } }
                }
                ul {
                    @for (path, field) in &fields {
                        li class=(class(field.change)) {
                            @if field.change == Change::Removed { b { (path) } }
                            @else { a href={ "#" (kind) "&field=" (path) } { (path) } }
                            (from_to(&field.types)) " " span.about { (field.about) }
                        }
                    }
                    @if let Some(encodings) = &changes.encoding {
                        li.changed { b { "encoding" } (from_to(encodings)) " " span.about { (ABOUT_ENCODING) } }
                    }
                    li { a href={ (file(self.name, old)) "#" (kind) } { "Show version " (old) } }
                }
            }
        }
    }
}

/// What something was and what it is. Either may be empty.
fn from_to([old, new]: &[String; 2]) -> Markup {
    let arrow = if old.is_empty() || new.is_empty() { "" } else { " → " };
    html! { " " span.kind { (old) (arrow) (new) } }
}

const fn class(change: Change) -> &'static str {
    match change {
        Change::Added => "added",
        Change::Removed => "removed",
        Change::Changed | Change::Inside => "changed",
    }
}

/// Writes the page that lists the APIs.
fn write_index(apis: &[Api], texts: &PageTexts, out: &mut Vec<u8>) -> Result<(), Error> {
    let bar = html! {
        label.search {
            span.hidden { "Search APIs, fields, errors, KIPs" }
            input type="search" placeholder="Search APIs, fields, errors, KIPs" autocomplete="off" spellcheck="false";
            output {}
            kbd { "/" }
        }
        p.gaps role="status" data-text=(gaps(apis)) {}
    };
    let pages: usize = apis.iter().map(|api| api.versions().count()).sum();
    let main = html! {
        header.title {
            div {
                h1 { "The Kafka protocol, byte by byte" }
                p { "Every request and response in every version: what each byte means, and what changed." }
                p { (CURRENT_KAFKA) " no longer accepts the versions that are " s { "struck through" } "." }
            }
            dl.facts {
                div { dt { "APIs" } dd { (apis.len()) } }
                div { dt { "pages" } dd { (pages) } }
            }
        }
        table.apis {
            thead {
                tr {
                    th scope="col" { "key" }
                    th scope="col" { "API" }
                    th scope="col" { "versions" }
                    th scope="col" { "flexible" }
                    th scope="col" { "request header" }
                    th scope="col" { "response header" }
                }
            }
            tbody { @for api in apis { (index_row(api)) } }
        }
        (headers())
    };
    write_document("The Kafka protocol", Assets::Beside, &bar, out, |out| {
        out.write_all(main.0.as_bytes())?;
        texts.write(out)
    })
}

/// The notice that only some APIs have tables of errors and versions, so a search can miss the others.
fn gaps(apis: &[Api]) -> String {
    let names: Vec<_> = apis.iter().filter(|api| api.request.api_notes().is_some()).map(|api| api.name).collect();
    format!(
        "For an error or a KIP, the list may be incomplete. Only these APIs have tables of errors and versions: {}.",
        names.join(", ")
    )
}

/// The fields of each header version.
fn headers() -> Markup {
    let headers = Message::all().filter(|message| message.schema().kind == MessageKind::Header);
    let versions = headers.flat_map(|header| header.schema().versions().map(move |version| (header, version)));
    let fields = |header, version| {
        // The first line is the header itself.
        let fields = schema::to_lines(header, version).into_iter().skip(1);
        fields.map(|field| format!("{} {}", snake_case(&field.name), field.kind)).collect::<Vec<_>>().join(", ")
    };
    html! {
        section.headers {
            h2 { "Headers" }
            p { "A message on the wire is its length, an int32, then a header, then the body." }
            dl {
                @for (header, version) in versions {
                    dt { (header.name()) " v" (version) }
                    dd { (fields(header, version)) @if header.schema().is_flexible(version) { ", tagged fields" } }
                }
            }
        }
    }
}

fn index_row(api: &Api) -> Markup {
    let newest = *api.versions().end();
    let about = api.request.names().struct_info(0).map_or("", |of| first_sentence(of.about));
    let headers = |header: fn(ApiKey, i16) -> Option<i16>| {
        let mut versions: Vec<_> = api.versions().filter_map(|version| header(api.key, version)).collect();
        versions.dedup();
        versions.iter().map(|version| format!("v{version}")).collect::<Vec<_>>().join(", ")
    };
    html! {
        tr {
            td.key { (api.key.0) }
            th scope="row" { a href=(file(api.name, newest)) { (api.name) } p { (about) } }
            td { (api.links(None)) }
            td { (schema::from_on(api.request.schema().flexible_from())) }
            td { (headers(ApiKey::request_header_version)) }
            td { (headers(ApiKey::response_header_version)) }
        }
    }
}

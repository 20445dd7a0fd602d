//! Collects the names and descriptions on the pages of a site, so that its index can search them.

use super::Page;
use super::escape::Escaping;
use crate::output::json::Json;
use crate::output::{notes, schema};
use kafka_view::ApiKey;
use kafka_view::schema::MessageKind;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

/// The texts on the pages of a site, each with the messages that have it.
#[derive(Default)]
pub(crate) struct PageTexts(BTreeMap<String, Keys>);

/// The API keys of some requests and responses.
#[derive(Default)]
struct Keys {
    requests: BTreeSet<i16>,
    responses: BTreeSet<i16>,
}

impl PageTexts {
    /// Adds the texts in the trees, the notes and the schemas of a page.
    pub(crate) fn add(&mut self, api: ApiKey, page: &Page<'_>) {
        for &message in &page.schemas {
            let mut texts = notes::to_texts(message);
            add_strings(&schema::to_json(message), &mut texts);
            for section in page.sections.iter().filter(|section| section.tree.message.name == message.name()) {
                let rows = section.tree.to_rows(&section.input);
                texts.extend(rows.into_iter().flat_map(|row| [row.name, row.kind, row.about]));
            }
            let is_response = message.schema().kind == MessageKind::Response;
            for text in texts {
                let keys = self.0.entry(text).or_default();
                let side = if is_response { &mut keys.responses } else { &mut keys.requests };
                side.insert(api.0);
            }
        }
    }

    /// Writes the texts for `ApiSearch` in `search.js`, as pairs of [`Keys`] and the texts that exactly these messages share.
    /// Many texts are on the pages of several APIs, and this stores each of them once.
    pub(crate) fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (text, keys) in &self.0 {
            groups.entry([&keys.requests, &keys.responses]).or_default().push(text);
        }
        write!(out, r#"<script class="data" type="application/json">"#)?;
        Json::of(json!(Vec::from_iter(groups))).write(&mut Escaping::json(out))?;
        write!(out, "</script>")
    }
}

/// Adds the keys and the strings of a declaration, at any depth.
fn add_strings(value: &Value, texts: &mut Vec<String>) {
    match value {
        Value::String(text) => texts.push(text.clone()),
        Value::Array(elements) => elements.iter().for_each(|element| add_strings(element, texts)),
        Value::Object(members) => {
            texts.extend(members.keys().cloned());
            members.values().for_each(|member| add_strings(member, texts));
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

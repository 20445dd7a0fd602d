//! Compares two messages field by field.

use super::args::Diff;
use super::reader::Reader;
use crate::error::Error;
use crate::input;
use crate::inspect::budget::Budget;
use crate::inspect::changes::Change;
use crate::inspect::payload::each_record;
use crate::names::{self, camel_case};
use crate::output::batch_json::{Shape, batch_json, record_json};
use crate::output::change::line;
use crate::output::text::Line;
use crate::value::{Safe, count, number};
use base64::prelude::{BASE64_STANDARD, Engine};
use kafka_view::Records;
use kafka_view::messages::Message;
use kafka_view::schema::FieldType;
use serde_json::{Map, Value};
use std::collections::HashMap;
use std::io::{BufRead, Write};

/// The differences between the messages in two files.
pub(super) fn compare_files(args: &Diff, stdin: &mut dyn BufRead, notes: &mut dyn Write) -> Result<Vec<Line>, Error> {
    input::check_standard_input([Some(&args.a), Some(&args.b)])?;
    if args.version.len() > 2 {
        return Err(Error::Usage("there are two messages, but more versions".to_owned()));
    }
    let version = |at: usize| args.version.get(at).or(args.version.last()).copied();
    let mut reader = Reader::new(args);
    let a = reader.read(&args.a, version(0), stdin, notes)?;
    let b = reader.read(&args.b, version(1), stdin, notes)?;
    let mut lines = Vec::new();
    let place = |message: Message| ComparedField { of: Some((message, 0)), ..ComparedField::new(0, message.name()) };
    for (at, (message, json)) in a.iter().enumerate() {
        let other = b.get(at).filter(|(other, _)| other == message).map(|(_, json)| json);
        compare(place(*message), [Some(json), other], &mut lines);
    }
    for (at, (message, json)) in b.iter().enumerate() {
        if a.get(at).is_none_or(|(other, _)| other != message) {
            compare(place(*message), [None, Some(json)], &mut lines);
        }
    }
    Ok(lines)
}

/// A place in both messages.
#[derive(Clone, Copy)]
struct ComparedField<'p> {
    depth: usize,
    name: &'p str,
    /// The meaning of the field.
    about: &'p str,
    /// The type of the field, or of its elements. `None` outside of Kafka's schemas.
    field_type: Option<FieldType>,
    /// The struct in this place, or in the array there.
    of: Option<(Message, u8)>,
}

impl<'p> ComparedField<'p> {
    const fn new(depth: usize, name: &'p str) -> Self {
        ComparedField { depth, name, about: "", field_type: None, of: None }
    }

    fn line(&self, change: Change, values: [String; 2]) -> Line {
        line(change, self.depth, self.name, values, self.about)
    }

    const fn inner_depth(&self) -> usize {
        self.depth.saturating_add(1)
    }
}

/// Adds a line for each difference between two values.
fn compare(place: ComparedField<'_>, values: [Option<&Value>; 2], lines: &mut Vec<Line>) {
    match values {
        [a, b] if a == b => {}
        [Some(Value::Object(a)), Some(Value::Object(b))] => compare_objects(place, a, b, lines),
        [Some(Value::Array(a)), Some(Value::Array(b))] => compare_arrays(place, a, b, lines),
        _ => {
            let text = |value: &Value| match (value.as_i64(), place.field_type) {
                (Some(value), Some(field_type)) => number(value, field_type),
                _ => Safe(value).to_string(),
            };
            let texts = values.map(|value| value.map_or_else(String::new, text));
            lines.push(place.line(Change::between(&values), excerpts(&texts)));
        }
    }
}

fn compare_objects(place: ComparedField<'_>, a: &Map<String, Value>, b: &Map<String, Value>, lines: &mut Vec<Line>) {
    lines.push(place.line(Change::Inside, Default::default()));
    let only_in_b = b.keys().filter(|key| !a.contains_key(*key));
    for key in a.keys().chain(only_in_b) {
        let values = [a.get(key), b.get(key)];
        let field = place.of.and_then(|(message, node)| {
            let (field, info) = names::fields(message, node).find(|(_, info)| camel_case(info.name) == *key)?;
            Some((message, field, info))
        });
        let Some((message, field, info)) = field else {
            compare(ComparedField::new(place.inner_depth(), key), values, lines);
            continue;
        };
        let inner = ComparedField { about: info.about, ..ComparedField::new(place.inner_depth(), info.name) };
        if field.field_type() == FieldType::Records {
            let batches = values.map(|value| value.map(batches));
            compare(inner, batches.each_ref().map(Option::as_ref), lines);
        } else {
            let of = field.struct_id().map(|node| (message, node));
            compare(ComparedField { field_type: Some(field.field_type()), of, ..inner }, values, lines);
        }
    }
}

fn compare_arrays(place: ComparedField<'_>, a: &[Value], b: &[Value], lines: &mut Vec<Line>) {
    lines.push(place.line(Change::Inside, [a, b].map(|items| count(items.len(), "element", "elements"))));
    let keys = keys(place.of);
    // Elements with equal keys are paired in order. Without a key, that pairs all by their index.
    let mut unpaired: HashMap<_, Vec<usize>> = HashMap::new();
    for (at, item) in b.iter().enumerate().rev() {
        unpaired.entry(key_of(item, &keys)).or_default().push(at);
    }
    let mut compare_items = |item: &Value, at: usize, values: [Option<&Value>; 2]| {
        let name = format!("[{}]", label(item, &keys, at));
        compare(ComparedField { depth: place.inner_depth(), name: &name, about: "", ..place }, values, lines);
    };
    for (at, item) in a.iter().enumerate() {
        let other = unpaired.get_mut(&key_of(item, &keys)).and_then(Vec::pop).and_then(|at| b.get(at));
        compare_items(item, at, [Some(item), other]);
    }
    let mut added: Vec<_> = unpaired.into_values().flatten().collect();
    added.sort_unstable();
    for (at, item) in added.into_iter().filter_map(|at| Some((at, b.get(at)?))) {
        compare_items(item, at, [None, Some(item)]);
    }
}

/// The names of the fields that identify an element of an array.
fn keys(of: Option<(Message, u8)>) -> Vec<String> {
    let fields = of.into_iter().flat_map(|(message, node)| names::fields(message, node));
    fields.filter(|(_, info)| info.is_map_key).map(|(_, info)| camel_case(info.name)).collect()
}

fn key_of<'v>(item: &'v Value, keys: &[String]) -> Vec<Option<&'v Value>> {
    keys.iter().map(|key| item.get(key)).collect()
}

/// The key of an element, or its index.
fn label(item: &Value, keys: &[String], at: usize) -> String {
    let values: Vec<_> = keys.iter().filter_map(|key| item.get(key)).map(|value| Safe(value).to_string()).collect();
    if values.is_empty() { at.to_string() } else { values.join(", ") }
}

/// The batches and records in a records field.
fn batches(records: &Value) -> Value {
    let Some(bytes) = records.as_str().and_then(|text| BASE64_STANDARD.decode(text).ok()) else {
        return records.clone();
    };
    let budget = Budget::of(bytes.len());
    let batch = |batch| {
        let Ok(batch) = batch else { return Value::from("incomplete or damaged") };
        let mut records = Vec::new();
        let result = each_record(&batch, &budget, |record| {
            records.push(record_json(record, batch.is_control(), Shape::Compared))
        });
        let mut fields: Map<_, _> = batch_json(&batch, None, Shape::Compared);
        fields.insert("records".to_owned(), records.into());
        if let Err(fault) = result {
            fields.insert("error".to_owned(), fault.to_string().into());
        }
        fields.into()
    };
    Records::from(bytes.as_slice()).batches().map(batch).collect()
}

/// The parts of two texts that fit into their columns. Long texts begin shortly before their first difference.
fn excerpts(texts: &[String; 2]) -> [String; 2] {
    const SHOWN: usize = 40;
    const BEFORE: usize = 8;
    let [a, b] = texts;
    let same =
        if a.is_empty() || b.is_empty() { 0 } else { a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count() };
    texts.each_ref().map(|text| {
        let length = text.chars().count();
        if length <= SHOWN {
            return text.clone();
        }
        let from = same.saturating_sub(BEFORE).min(length.saturating_sub(SHOWN));
        let shown: String = text.chars().skip(from).take(SHOWN).collect();
        let (front, back) = (from > 0, from.saturating_add(SHOWN) < length);
        format!("{}{shown}{}", if front { "…" } else { "" }, if back { "…" } else { "" })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excerpts_show_the_difference() {
        let long = |end: &str| format!("{}{end}", "x".repeat(100));
        let [a, b] = excerpts(&[long("1"), long("2")]);
        assert_eq!((a.as_str(), b.as_str()), (&*format!("…{}1", "x".repeat(39)), &*format!("…{}2", "x".repeat(39))));
        assert_eq!(excerpts(&["1".to_owned(), String::new()]), ["1".to_owned(), String::new()]);
        let [a, _] = excerpts(&[long(""), "y".to_owned()]);
        assert_eq!(a, format!("{}…", "x".repeat(40)));
    }
}

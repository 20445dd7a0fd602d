//! Writes the bytes and rows of a message as JSON for the script of a page.

use super::values::Values;
use crate::inspect::Tree;
use crate::inspect::rows::Region;
use crate::output::json::{Json, Object};
use serde_json::json;
use std::collections::HashMap;
use std::io::{self, Write};
use std::ops::Range;

/// Writes the data of a message. `masked` lists the masked parts of the whole input.
///
/// `Message` in `message.js` reads the numbers of a row in this order. A row's strings are stored as indices into `texts`,
/// because most strings occur many times.
pub(super) fn write(
    input: &[u8],
    tree: &Tree,
    values: Values,
    masked: &[Range<usize>],
    out: &mut dyn Write,
) -> io::Result<()> {
    let (message, rows) = (&tree.message, tree.to_rows(input));
    let mut texts = Texts::default();
    let numbers: Vec<_> = rows
        .iter()
        .zip(&values.pointers)
        .map(|(row, pointer)| {
            let value = row.value.as_deref().unwrap_or_default();
            let [name, kind, value, about, region, pointer] =
                [row.name.as_str(), &row.kind, value, &row.about, row.region.class(), pointer]
                    .map(|text| texts.number(text));
            let is_inner = usize::from(row.decompressed);
            [row.depth, name, kind, value, about, region, row.offset, row.size, is_inner, pointer]
        })
        .collect();
    let masked = within(masked, message.start..message.end);
    let damaged: Vec<_> = rows.iter().enumerate().filter_map(|(i, row)| row.is_damaged.then_some(i)).collect();
    let members = [
        ("start", Json::of(message.start)),
        ("masked", Json::of(json!(masked))),
        ("texts", Json::list(move |add| texts.all.iter().for_each(|&text| add(Json::Text(text.into()))))),
        ("damaged", Json::of(damaged)),
        ("bytes", Json::Base64(input.get(message.start..message.end).unwrap_or(&[]))),
        ("rows", Json::list(move |add| numbers.iter().for_each(|row| add(Json::of(row.as_slice()))))),
        ("documents", Json::of(values.documents)),
        ("decompressed", Json::of(values.decompressed)),
    ];
    Json::from(Object::from_iter(members)).write(out)
}

/// The starts and ends of ascending ranges, clipped to a span.
fn within(ranges: &[Range<usize>], span: Range<usize>) -> Vec<[usize; 2]> {
    let first = ranges.partition_point(|range| range.end <= span.start);
    let overlapping = ranges.iter().skip(first).take_while(|range| range.start < span.end);
    overlapping.map(|range| [range.start.max(span.start), range.end.min(span.end)]).collect()
}

/// Interns strings, and numbers them.
#[derive(Default)]
struct Texts<'a> {
    all: Vec<&'a str>,
    numbers: HashMap<&'a str, usize>,
}

impl<'a> Texts<'a> {
    fn number(&mut self, text: &'a str) -> usize {
        *self.numbers.entry(text).or_insert_with(|| {
            self.all.push(text);
            self.all.len().saturating_sub(1)
        })
    }
}

impl Region {
    /// Its class in the styles, which give it a colour.
    const fn class(self) -> &'static str {
        match self {
            Region::Frame => "frame",
            Region::Header => "header",
            Region::Request | Region::Response => "body",
            Region::Batch => "batch",
            Region::Record => "record",
            Region::Tags => "tags",
            Region::Rest => "rest",
        }
    }
}

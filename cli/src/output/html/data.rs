//! Writes the bytes and rows of a message as JSON for the script of a page.

use super::values::Values;
use crate::inspect::Explained;
use crate::inspect::rows::Region;
use base64::prelude::{BASE64_STANDARD, Engine};
use maud::PreEscaped;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::ops::Range;

/// The data of a message, as the content of a `script` element. `masked` lists the masked parts of the whole input.
pub(super) fn to_script(
    input: &[u8],
    message: &Explained,
    values: Values,
    masked: &[Range<usize>],
) -> PreEscaped<String> {
    // The element would end at the first `</script`, even within a string.
    PreEscaped(data(input, message, values, masked).to_string().replace('<', "\\u003c"))
}

/// `Message` in `message.js` reads the numbers of a row in this order. A row's strings are stored as indices into `texts`,
/// because most strings occur many times.
fn data(input: &[u8], message: &Explained, values: Values, masked: &[Range<usize>]) -> Value {
    let mut texts = Texts::default();
    let rows: Vec<_> = message
        .rows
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
    let bytes = BASE64_STANDARD.encode(input.get(message.start..message.end).unwrap_or(&[]));
    let masked = within(masked, message.start..message.end);
    let damaged: Vec<_> = message.rows.iter().enumerate().filter_map(|(i, row)| row.is_damaged.then_some(i)).collect();
    let mut data = json!({ "start": message.start, "masked": masked, "texts": texts.all, "damaged": damaged });
    // `json!` would copy these, which can be large.
    let large = [
        ("bytes", bytes.into()),
        ("rows", rows.into()),
        ("documents", values.documents.into()),
        ("decompressed", values.decompressed.into()),
    ];
    if let Value::Object(fields) = &mut data {
        fields.extend(large.map(|(name, value): (_, Value)| (name.to_owned(), value)));
    }
    data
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

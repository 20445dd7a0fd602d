//! The values that `diff` compares, from a whole body down to the headers of a record. Each is decoded one level at a time.

use super::leaf::{Leaf, Notation, WINDOW};
use super::reader::File;
use crate::error::Error;
use crate::inspect::Decoded;
use crate::inspect::body::{Array, Body, Content, Node, Struct};
use crate::inspect::budget::Budget;
use crate::inspect::payload::Payload;
use crate::names::camel_case;
use crate::output::batch_json::{control_json, wire_batch_json};
use crate::value::count;
use kafka_view::messages::Message;
use kafka_view::records::{Batches, Record, RecordBatch, RecordHeaders, crc32c};
use kafka_view::schema::{FieldType, Value};
use std::borrow::Cow;
use std::ops::Range;

/// A value in a message.
pub(super) enum Item<'a> {
    /// A header or a body, and the bytes between it and the end of the message.
    Part {
        fields: Struct<'a>,
        trailing: Range<usize>,
        source: Source<'a>,
    },
    Node(Node<'a>, Source<'a>),
    /// Bytes of the file that have no field.
    Opaque(Range<usize>, &'a File),
    /// The tagged fields of a struct that are not in its schema.
    UnknownTags(Struct<'a>, &'a File),
    /// The tag of such a field, and the place of its value.
    UnknownTag(u32, Range<usize>, &'a File),
    Batch(RecordBatch<'a>),
    /// The records of a batch.
    Records(RecordBatch<'a>),
    Record {
        record: Record<'a>,
        is_control: bool,
    },
    Headers(RecordHeaders<'a>),
    /// The key and the value of a header.
    Header([Option<&'a [u8]>; 2]),
    /// A key or a value.
    Data(Option<&'a [u8]>),
    Small(serde_json::Value),
}

/// Where a field comes from.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    file: &'a File,
    version: i16,
}

/// The outermost level of an item.
pub(super) enum Shape<'a> {
    Leaf(Leaf<'a>),
    Object(Vec<Field<'a>>),
    List(List<'a>),
}

pub(super) struct Field<'a> {
    pub(super) name: Cow<'static, str>,
    pub(super) about: &'static str,
    /// `None` outside of Kafka's schemas.
    pub(super) field_type: Option<FieldType>,
    pub(super) item: Item<'a>,
}

impl<'a> Field<'a> {
    /// A field outside of Kafka's schemas.
    fn new(name: impl Into<Cow<'static, str>>, item: Item<'a>) -> Self {
        Field { name: name.into(), about: "", field_type: None, item }
    }
}

impl<'a> Item<'a> {
    /// The header and the body in a file.
    pub(super) fn parts(file: &'a File) -> Result<Vec<(Message, Self)>, Error> {
        let mut parts = Vec::new();
        for (index, &Decoded { message, version, start, end }) in file.parts.iter().enumerate() {
            let fields = Body::decode(message, version, file.bytes(), start).map_err(Error::input)?.fields;
            let next = file.parts.get(index + 1).map_or(file.bytes().len(), |next| next.start);
            parts.push((message, Item::Part { fields, trailing: end..next, source: Source { file, version } }));
        }
        Ok(parts)
    }

    /// Whether two values of one field are encoded alike, so that nothing in them can differ.
    pub(super) fn has_same_bytes(&self, other: &Item<'_>) -> bool {
        let (Item::Node(a, in_a), Item::Node(b, in_b)) = (self, other) else { return false };
        in_a.version == in_b.version && in_a.file.exact(&a.span) == in_b.file.exact(&b.span)
    }

    /// The offset of a field or of an element of an array.
    pub(super) fn start(&self) -> Option<usize> {
        if let Item::Node(node, _) = self { Some(node.span.start) } else { None }
    }

    /// The names and values of the fields that identify an element of an array.
    pub(super) fn key(&self) -> Vec<(&'static str, Leaf<'a>)> {
        let Item::Node(Node { content: Content::Struct(of), .. }, source) = self else { return Vec::new() };
        let keys = of.members.iter().filter(|member| member.info.is_map_key);
        keys.map(|member| (member.info.name, node_shape(&member.node, *source).into_leaf())).collect()
    }

    pub(super) fn shape(&self) -> Shape<'a> {
        match self {
            Item::Part { fields, trailing, source } => {
                let mut fields = struct_fields(fields, *source);
                if !trailing.is_empty() {
                    fields.push(Field::new("trailing bytes", Item::Opaque(trailing.clone(), source.file)));
                }
                Shape::Object(fields)
            }
            Item::Node(node, source) => node_shape(node, *source),
            Item::Opaque(span, file) => {
                Shape::Leaf(file.secret(span).unwrap_or(Leaf::Bytes(file.exact(span), Notation::Hex)))
            }
            Item::UnknownTags(of, file) => Elements::UnknownTags(of.clone(), file).into(),
            Item::UnknownTag(tag, span, file) => Shape::Object(vec![
                Field::new("tag", Item::Small((*tag).into())),
                Field::new("hex", Item::Opaque(span.clone(), file)),
            ]),
            Item::Batch(batch) => {
                // A file with a wrong checksum is not compared.
                let header = wire_batch_json(batch, true).into_iter();
                let header = header.map(|(name, value)| Field::new(name, Item::Small(value)));
                Shape::Object(header.chain([Field::new("records", Item::Records(*batch))]).collect())
            }
            // The file has passed the budget for all of its batches together.
            Item::Records(batch) => {
                Elements::Records(Payload::of(batch, &Budget::default()), batch.is_control()).into()
            }
            Item::Record { record, is_control } => Shape::Object(record_fields(record, *is_control)),
            Item::Headers(headers) => Elements::Headers(*headers).into(),
            Item::Header(key_and_value) => Elements::Header(*key_and_value).into(),
            Item::Data(data) => Shape::Leaf(Leaf::of_data(*data)),
            Item::Small(value) => Shape::Leaf(Leaf::small(value.clone())),
        }
    }
}

fn node_shape<'a>(node: &Node<'a>, source: Source<'a>) -> Shape<'a> {
    let value = match &node.content {
        Content::Struct(of) => return Shape::Object(struct_fields(of, source)),
        Content::Array(array) => return Elements::Array(array.clone(), source).into(),
        Content::Value(value) => *value,
    };
    // A length is encoded differently in other versions, so it is not part of a secret.
    let len = match value {
        Value::String(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::Records(records) => records.len(),
        _ => node.span.len(),
    };
    match (source.file.secret(&(node.span.end - len..node.span.end)), value) {
        (Some(secret), _) => Shape::Leaf(secret),
        (None, Value::Records(records)) => Elements::Batches(records.as_bytes()).into(),
        (None, _) => Shape::Leaf(Leaf::of_field(value)),
    }
}

fn struct_fields<'a>(of: &Struct<'a>, source: Source<'a>) -> Vec<Field<'a>> {
    let fields = of.members.iter().map(|member| Field {
        name: member.info.name.into(),
        about: member.info.about,
        field_type: Some(member.field.field_type()),
        item: Item::Node(member.node.clone(), source),
    });
    let unknown = || Field::new("unknown tagged fields", Item::UnknownTags(of.clone(), source.file));
    fields.chain(of.own_unknown().next().map(|_| unknown())).collect()
}

/// The sequence number is left out. It follows from the batch, so each record would repeat the batch's difference.
fn record_fields<'a>(record: &Record<'a>, is_control: bool) -> Vec<Field<'a>> {
    let mut fields = vec![
        Field::new("offset", Item::Small(record.offset.into())),
        Field::new("timestamp", Item::Small(record.timestamp.into())),
        Field::new("key", Item::Data(record.key)),
        Field::new("value", Item::Data(record.value)),
        Field::new("headers", Item::Headers(record.headers)),
    ];
    if is_control {
        fields.push(Field::new("controlRecord", Item::Small(control_json(record))));
    }
    fields
}

impl<'a> Shape<'a> {
    /// A leaf, or the beginning of the text of an object or a list.
    pub(super) fn into_leaf(self) -> Leaf<'a> {
        if let Shape::Leaf(leaf) = self {
            return leaf;
        }
        let mut text = String::new();
        self.add_beginning(&mut text);
        Leaf::Short(text)
    }

    /// Adds fields and elements in the manner of JSON, until the text is longer than a line shows.
    fn add_beginning(&self, text: &mut String) {
        match self {
            Shape::Leaf(leaf) => *text += &leaf.text_around(0),
            Shape::Object(fields) => add_parts(text, ['{', '}'], fields.iter(), |text, field| {
                *text += &format!("\"{}\":", camel_case(&field.name));
                field.item.shape().add_beginning(text);
            }),
            Shape::List(list) => {
                add_parts(text, ['[', ']'], list.items(), |text, item| item.shape().add_beginning(text))
            }
        }
    }
}

fn add_parts<T>(
    text: &mut String,
    [open, close]: [char; 2],
    parts: impl Iterator<Item = T>,
    add: impl Fn(&mut String, T),
) {
    text.push(open);
    for (index, part) in parts.enumerate() {
        if text.len() > WINDOW {
            return;
        }
        if index > 0 {
            text.push(',');
        }
        add(text, part);
    }
    text.push(close);
}

pub(super) struct List<'a> {
    pub(super) len: usize,
    elements: Elements<'a>,
}

enum Elements<'a> {
    Array(Array<'a>, Source<'a>),
    UnknownTags(Struct<'a>, &'a File),
    Batches(&'a [u8]),
    /// The records of a batch, and whether they are control records.
    Records(Payload<'a>, bool),
    Headers(RecordHeaders<'a>),
    Header([Option<&'a [u8]>; 2]),
}

impl<'a> From<Elements<'a>> for Shape<'a> {
    fn from(elements: Elements<'a>) -> Self {
        let mut list = List { len: 0, elements };
        list.len = match &list.elements {
            Elements::Array(array, _) => array.len,
            _ => list.items().count(),
        };
        Shape::List(list)
    }
}

impl List<'_> {
    pub(super) fn items(&self) -> Box<dyn Iterator<Item = Item<'_>> + '_> {
        match &self.elements {
            Elements::Array(array, source) => Box::new(array.elements().map(|node| Item::Node(node, *source))),
            Elements::UnknownTags(of, file) => Box::new(
                of.own_unknown().map(|(field, end)| Item::UnknownTag(field.tag, end - field.bytes.len()..end, file)),
            ),
            Elements::Batches(bytes) => Box::new(batches(bytes)),
            Elements::Records(payload, is_control) => {
                Box::new(payload.records().map(|record| Item::Record { record, is_control: *is_control }))
            }
            Elements::Headers(headers) => {
                Box::new(headers.iter().map(|it| Item::Header([Some(it.key.as_bytes()), it.value])))
            }
            Elements::Header(key_and_value) => Box::new(key_and_value.iter().map(|data| Item::Data(*data))),
        }
    }

    /// The struct at an offset that [`Item::start`] has returned.
    pub(super) fn item_at(&self, start: usize) -> Option<Item<'_>> {
        let Elements::Array(array, source) = &self.elements else { return None };
        Some(Item::Node(array.struct_at(start)?, *source))
    }
}

/// The batches in a records field. A fetch may end inside the last one.
fn batches(bytes: &[u8]) -> impl Iterator<Item = Item<'_>> {
    let mut batches = Batches::new(bytes);
    std::iter::from_fn(move || {
        let rest = batches.rest();
        let incomplete = || format!("incomplete: {}, crc32c {:08x}", count(rest.len(), "byte", "bytes"), crc32c(rest));
        Some(batches.next()?.map_or_else(|_| Item::Small(incomplete().into()), Item::Batch))
    })
}

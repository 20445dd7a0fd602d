//! `sample`: shows the smallest valid request and response of an API.

use crate::error::Error;
use crate::inspect::{self, StartsWith, What};
use crate::names;
use crate::output::html::{Assets, Page};
use crate::output::schema;
use crate::output::text::Text;
use kafka_view::messages::{Message, header::RequestHeader, header::ResponseHeader};
use kafka_view::schema::{Field, FieldInfo, FieldType, MessageKind, Tree, Value};
use kafka_view::{Encode, NamedEncodeError, Records, Str, Uuid};
use maud::Markup;
use std::io::Write;

/// Runs the command.
pub(crate) fn run(name: &str, version: Option<i16>, json: bool, text: &mut Text<'_>) -> Result<(), Error> {
    for (i, message) in names::messages(name)?.into_iter().enumerate() {
        let (bytes, what) = frame(message, version.unwrap_or(*message.schema().versions().end()))?;
        if i == 0 && !json {
            print_introduction(message, text)?;
        }
        super::explain::print(text, &bytes, &inspect::Tree::at(&bytes, 0, what, StartsWith::Frame), json)?;
        if !json {
            writeln!(text.out)?;
            text.title(&format!("{} in Kafka's schema JSON", message.name()))?;
            writeln!(text.out, "\n{:#}\n", schema::to_json(message))?;
        }
    }
    Ok(())
}

/// Writes the messages as a web page.
pub(crate) fn write_page(name: &str, version: Option<i16>, out: &mut dyn Write) -> Result<(), Error> {
    let messages = names::messages(name)?;
    let newest = messages.first().map_or(0, |message| *message.schema().versions().end());
    let version = version.unwrap_or(newest);
    let mut page = Page::default();
    for message in messages {
        add_to_page(&mut page, message, version, &Markup::default())?;
    }
    page.write(&format!("{name} v{version}"), Assets::Inside, &Markup::default(), out)
}

/// Adds the smallest request or response of a version to a web page. `more` follows its facts.
pub(crate) fn add_to_page(page: &mut Page<'_>, message: Message, version: i16, more: &Markup) -> Result<(), Error> {
    let (bytes, what) = frame(message, version)?;
    let mut tree = inspect::Tree::at(&bytes, 0, what, StartsWith::Frame);
    tree.message.notes.push(format!("The smallest valid message. {}", SMALLEST.join(" ")));
    page.add(Some(schema::kind(message)), bytes.into(), tree, &[], more);
    Ok(())
}

/// What the smallest messages have in common.
const SMALLEST: [&str; 2] = [
    "Numbers are 0, strings and bytes are empty, each array has one element. Nullable fields are not null.",
    "Tagged fields are left out.",
];

fn print_introduction(message: Message, text: &mut Text<'_>) -> Result<(), Error> {
    let api = message.schema().api_key.unwrap_or_default();
    let versions = schema::versions(message.schema().versions());
    let flexible = schema::from_on(message.schema().flexible_from());
    text.title(&format!("{api}: the smallest valid messages"))?;
    text.note(&format!("API key {}, versions {versions}, flexible versions {flexible}.", api.0))?;
    for note in SMALLEST {
        text.note(note)?;
    }
    writeln!(text.out)?;
    Ok(())
}

/// A record batch without records: a header of 61 bytes.
pub const EMPTY_BATCH: &[u8; 61] = b"\
    \0\0\0\0\0\0\0\0\0\0\0\x31\
    \xff\xff\xff\xff\x02\x2c\xe6\x4e\x55\
    \0\0\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\
    \xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\0";

/// Encodes the smallest valid request or response of a version, with its frame. Also returns what `explain` needs to
/// know about it.
///
/// # Errors
/// Fails if the message is not a request or response, or does not have the version.
pub fn frame(message: Message, version: i16) -> Result<(Vec<u8>, What), Error> {
    names::check_version(message, version)?;
    let name = message.name();
    let failed = |error| Error::Usage(NamedEncodeError { error, names: message.names() }.to_string());
    let (kind, Some(api)) = (message.schema().kind, message.schema().api_key) else {
        return Err(Error::Usage(format!("{name} is not a request or response")));
    };
    let mut content = Vec::new();
    let header = if kind == MessageKind::Request {
        let header = RequestHeader {
            request_api_key: api,
            request_api_version: version,
            client_id: Some(Str::default()),
            ..Default::default()
        };
        header.append_to(api.request_header_version(version).unwrap_or(0), &mut content)
    } else {
        ResponseHeader::default().append_to(api.response_header_version(version).unwrap_or(0), &mut content)
    };
    let smallest = Smallest { message, version, part: Part::Struct(0) };
    header.and_then(|_| message.append_to(version, smallest, &mut content)).map_err(failed)?;
    let length = i32::try_from(content.len()).unwrap_or(i32::MAX);
    Ok(([length.to_be_bytes().to_vec(), content].concat(), What::Known { kind, api, version }))
}

/// The smallest valid value of a message, or of a part of it.
#[derive(Clone, Copy)]
struct Smallest {
    message: Message,
    version: i16,
    part: Part,
}

#[derive(Clone, Copy)]
enum Part {
    Struct(u8),
    Array(&'static Field),
    Value(FieldType),
}

impl Smallest {
    fn element(self, field: &'static Field) -> Self {
        let part = field.struct_id().map_or(Part::Value(field.field_type()), Part::Struct);
        Smallest { part, ..self }
    }
}

impl Tree<'static> for Smallest {
    fn value(self) -> Option<Value<'static>> {
        let Part::Value(field_type) = self.part else { return None };
        Some(match field_type {
            FieldType::Bool => Value::Bool(false),
            FieldType::Float64 => Value::Float(0.0),
            FieldType::Uuid => Value::Uuid(Uuid::ZERO),
            FieldType::String | FieldType::ClassicString => Value::String(Str::default()),
            FieldType::Bytes => Value::Bytes(&[]),
            FieldType::Records => Value::Records(Records::from(&EMPTY_BATCH[..])),
            _ => Value::Int(0),
        })
    }

    fn elements(self) -> Option<usize> {
        matches!(self.part, Part::Array(_)).then_some(1)
    }

    fn item(self, _: usize) -> Option<Self> {
        if let Part::Array(field) = self.part { Some(self.element(field)) } else { None }
    }

    fn field(self, info: &'static FieldInfo) -> Option<Self> {
        let Part::Struct(node) = self.part else { return None };
        let (field, _) = names::fields(self.message, node).find(|(_, found)| found.name == info.name)?;
        // Omitted fields have their defaults, and tagged fields with defaults are not written.
        let is_written = field.is_in(self.version) && field.tag().is_none();
        let part = if field.is_array() { Smallest { part: Part::Array(field), ..self } } else { self.element(field) };
        is_written.then_some(part)
    }
}

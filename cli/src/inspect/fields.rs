//! Turns a header or body into rows, guided by its schema.

use super::part::Part;
use super::rows::{Region, Role, Row, Rows};
use super::{batches, embedded, error_message, expected};
use crate::names::type_name;
use crate::value::{blob, count, first_sentence, hexed, number, quoted, snake_case};
use kafka_view::messages::Message;
use kafka_view::schema::{Entity, Event, Field, FieldInfo, FieldType, Segment, Step, Value, Walk};
use kafka_view::{DecodeErrorKind, ErrorCode, FieldId, Records, Uuid};
use std::ops::Range;

/// Adds the rows of a header or body, and returns the offset of its end.
///
/// # Errors
/// Returns the offset at which the valid bytes end. The error itself is added to `rows`.
pub fn add(rows: &mut Rows<'_>, part: &Part<'_>) -> Result<usize, usize> {
    let depth = rows.depth();
    let mut end = part.at;
    let mut walk = match Walk::new(part.message.schema(), part.bytes, part.version) {
        Ok(walk) => walk,
        Err(error) => {
            let versions = part.message.schema().versions();
            let expected = format!("a version from {} to {}", versions.start(), versions.end());
            rows.fault(part.fault(error).expected(expected));
            return Err(end);
        }
    };
    // The structs that contain the next field, outermost first.
    let mut structs: Vec<OpenStruct> = Vec::new();
    let mut last_tag = None;
    let mut hidden: Option<Hidden> = None;
    while let Some(step) = walk.next() {
        let path = || walk.path().with(part.message.names()).to_string();
        match step {
            Ok(step) => {
                if hidden.as_ref().is_some_and(|hidden| hidden.list_ends(step.event)) {
                    Hidden::add_row(hidden.take(), rows, part, end);
                }
                let is_element = is_element(&step);
                if hidden.is_none() && is_element {
                    let is_shown = rows.has_room(step.index.unwrap_or(0) as usize);
                    hidden = (!is_shown).then_some(Hidden { from: end, elements: 0, depth: 0 });
                }
                match &mut hidden {
                    Some(hidden) => hidden.add(rows, part, &step, is_element, &path),
                    None => add_step(rows, part, &step, is_element, &path),
                }
                end = part.at.saturating_add(step.end as usize);
                match step.event {
                    Event::BeginStruct { .. } => {
                        structs.push(OpenStruct { field: step.field, index: step.index, in_tags: false });
                    }
                    Event::BeginTags { .. } => {
                        if let Some(innermost) = structs.last_mut() {
                            innermost.in_tags = true;
                        }
                    }
                    Event::EndStruct { .. } => drop(structs.pop()),
                    Event::KnownTag { size, .. } => last_tag = Some((step.end, size)),
                    _ => {}
                }
            }
            Err(error) => {
                let path = path();
                let last = walk.path().segments().last().copied();
                let expected = match structs.last() {
                    _ if error.kind == DecodeErrorKind::TagSize => expected::tag_size(part, last_tag, error),
                    // The path ends at the struct itself.
                    Some(innermost) if innermost.is_at(last) => expected::tags(part, innermost.in_tags, end),
                    _ => expected::field(part, last, error, end),
                };
                if hidden.is_none() && error.is_incomplete() {
                    end = add_cut_records(rows, part, last, end, &path);
                }
                Hidden::add_row(hidden, rows, part, end);
                rows.fault(part.fault(error).in_field(path).expected(expected));
                rows.break_off(depth, end);
                return Err(end);
            }
        }
    }
    rows.close_to(depth, end);
    Ok(end)
}

/// A struct that contains the next field.
struct OpenStruct {
    /// The field that holds it, and its index if that is an array. `None` for the message itself.
    field: Option<FieldId>,
    index: Option<u32>,
    /// Whether its tagged fields have begun.
    in_tags: bool,
}

impl OpenStruct {
    /// Whether a path with this last segment leads to the struct.
    fn is_at(&self, last: Option<Segment>) -> bool {
        (self.field, self.index) == (last.map(|last| last.field), last.and_then(|last| last.index))
    }
}

/// Whether an array element or a tagged field begins with this step.
fn is_element(step: &Step<'_>) -> bool {
    match step.event {
        Event::BeginStruct { .. } | Event::Value(_) => step.index.is_some(),
        Event::KnownTag { .. } | Event::UnknownTag(_) => true,
        _ => false,
    }
}

/// The last elements of an array, or the last tagged fields of a struct, if there are too many to show.
struct Hidden {
    /// The offset of the first one.
    from: usize,
    /// Their number.
    elements: usize,
    /// The number of structs and arrays that are open within the list.
    depth: usize,
}

impl Hidden {
    fn list_ends(&self, event: Event<'_>) -> bool {
        self.depth == 0 && matches!(event, Event::EndArray | Event::EndStruct { .. })
    }

    fn add(
        &mut self,
        rows: &mut Rows<'_>,
        part: &Part<'_>,
        step: &Step<'_>,
        is_element: bool,
        path: &dyn Fn() -> String,
    ) {
        if is_element && self.depth == 0 {
            self.elements = self.elements.saturating_add(1);
        }
        match step.event {
            Event::BeginStruct { .. } | Event::BeginArray { .. } => self.depth = self.depth.saturating_add(1),
            Event::EndStruct { .. } | Event::EndArray => self.depth = self.depth.saturating_sub(1),
            // Hidden records are still checked.
            Event::Value(Value::Records(records)) => {
                let at = part.at.saturating_add(step.end as usize).saturating_sub(records.len());
                rows.hide(|rows| batches::add(rows, records, at, part.may_cut_batches(), path));
            }
            _ => {}
        }
    }

    fn add_row(hidden: Option<Self>, rows: &mut Rows<'_>, part: &Part<'_>, end: usize) {
        if let Some(Hidden { from, elements, .. }) = hidden {
            rows.add_hidden(elements, "elements", from..end, part.region());
        }
    }
}

/// Adds a records field that is cut off by the end of the input. Its first batches may be complete.
fn add_cut_records(rows: &mut Rows<'_>, part: &Part<'_>, field: Option<Segment>, from: usize, path: &str) -> usize {
    let info = field.and_then(|of| {
        let is_records = part.message.schema().field(of.field)?.field_type() == FieldType::Records;
        part.message.names().field_info(of.field).filter(|_| is_records)
    });
    let bytes = part.bytes_from(from);
    let length = part.read_length(FieldType::Records, false, bytes);
    let (Some(info), Some((len, prefix))) = (info, length) else { return from };
    let Some(records) = bytes.get(prefix..).filter(|records| !records.is_empty()) else { return from };
    let at = from.saturating_add(prefix);
    rows.open(field_row(part, info, "records".to_owned(), from..at).value("cut"));
    rows.add(length_row(part, len, from..at).about("Size of the records in bytes. The input ends before that."));
    batches::add(rows, Records::from(records), at, true, &|| path.to_owned());
    at.saturating_add(records.len())
}

/// Adds the rows of a step.
fn add_step(rows: &mut Rows<'_>, part: &Part<'_>, step: &Step<'_>, is_element: bool, path: &dyn Fn() -> String) {
    let span = part.at.saturating_add(step.start as usize)..part.at.saturating_add(step.end as usize);
    let end = span.end;
    let (schema, names) = (part.message.schema(), part.message.names());
    let field = step.field.and_then(|id| Some((schema.field(id)?, names.field_info(id)?)));
    if is_element {
        rows.count_element();
    }
    match step.event {
        Event::BeginStruct { struct_id: node } => begin_struct(rows, part, step, node, field, span),
        Event::EndStruct { .. } => {
            if rows.innermost_region() == Some(Region::Tags) {
                rows.close(end);
            }
            rows.close(end);
        }
        Event::BeginArray { len } => {
            let Some((field, info)) = field else { return };
            let row = field_row(part, info, type_name(part.message, field), span.clone());
            rows.open(row.value(count(len as usize, "element", "elements")));
            let about = count(len as usize, "element follows.", "elements follow.");
            rows.add(length_row(part, len as usize, span).about(about));
        }
        Event::EndArray => rows.close(end),
        Event::Value(value) => {
            let Some((field, info)) = field else { return };
            match value {
                Value::Records(records) => add_records(rows, part, info, records, span, path),
                Value::Bytes(bytes) => match embedded::find(field, bytes) {
                    Some((message, version)) => add_embedded(rows, part, info, message, version, bytes, span),
                    None => rows.add(value_row(part, field, info, step, value, span)),
                },
                _ => rows.add(value_row(part, field, info, step, value, span)),
            }
        }
        Event::BeginTags { count } => {
            let about =
                format!("Number of tagged fields in the {}.", if part.is_header() { "header" } else { "struct" });
            let row = Row::new("tagged_fields", "uvarint", span.clone(), Region::Tags).value(count).about(about);
            if count == 0 {
                rows.add(row);
            } else {
                rows.open(row);
                rows.add(Row::new("length", "uvarint", span, Region::Tags).value(count));
            }
        }
        Event::KnownTag { tag, size } => rows.add(
            Row::new(format!("tag {tag}"), "uvarint", span, Region::Tags)
                .value(count(size as usize, "byte", "bytes"))
                .about("Number and size of the next tagged field."),
        ),
        Event::UnknownTag(field) => {
            let size = count(field.bytes.len(), "byte", "bytes");
            let value = if field.bytes.is_empty() { size } else { format!("{size} {}", hexed(field.bytes)) };
            let row = Row::new(format!("tag {}", field.tag), "unknown", span, Region::Tags).value(value);
            rows.add(row.about("A tagged field that this version of the schema does not have."));
        }
        _ => {}
    }
}

/// Adds a records field with its batches.
fn add_records(
    rows: &mut Rows<'_>,
    part: &Part<'_>,
    info: &FieldInfo,
    records: Records<'_>,
    span: Range<usize>,
    path: &dyn Fn() -> String,
) {
    let from = span.end.saturating_sub(records.len());
    let batches = count(batches::count_readable(records), "RecordBatch", "RecordBatches");
    rows.open(field_row(part, info, "records".to_owned(), span.clone()).value(batches));
    rows.add(length_row(part, records.len(), span.start..from).about("Size of the records in bytes."));
    batches::add(rows, records, from, part.may_cut_batches(), path);
    rows.close(span.end);
}

/// Adds a bytes field that holds a message of its own, after the version of that message.
fn add_embedded(
    rows: &mut Rows<'_>,
    part: &Part<'_>,
    info: &FieldInfo,
    message: Message,
    version: i16,
    bytes: &[u8],
    span: Range<usize>,
) {
    let from = span.end.saturating_sub(bytes.len());
    let at = from.saturating_add(embedded::VERSION_SIZE);
    rows.open(field_row(part, info, "bytes".to_owned(), span.clone()).value(count(bytes.len(), "byte", "bytes")));
    let outer_region = rows.region.replace(part.region());
    rows.add(length_row(part, bytes.len(), span.start..from).about("Size in bytes."));
    let stated = bytes.first_chunk().map_or(version, |bytes| i16::from_be_bytes(*bytes));
    rows.add(Row::new("version", "int16", from..at, part.region()).value(stated).about("Version of what follows."));
    let bytes = bytes.get(embedded::VERSION_SIZE..).unwrap_or_default();
    // There is no error, because the message was found by decoding it.
    let (Ok(end) | Err(end)) = add(rows, &Part { message, version, bytes, at, in_frame: true });
    rows.region = outer_region;
    if end < span.end {
        let rest = Row::opaque("trailing", "bytes", end..span.end);
        rows.add(rest.about("Bytes after the message, which Kafka ignores."));
    }
    rows.close(span.end);
}

/// Opens the row of a struct. `span` covers the marker of a nullable struct; otherwise it is empty.
fn begin_struct(
    rows: &mut Rows<'_>,
    part: &Part<'_>,
    step: &Step<'_>,
    node: u8,
    field: Option<(&Field, &FieldInfo)>,
    span: Range<usize>,
) {
    let (name, about) =
        part.message.names().struct_info(node).map_or(("", ""), |of| (of.name, first_sentence(of.about)));
    let marker = span.clone();
    let whole = Role::Part { message: part.message, version: part.version };
    rows.open(match (field, step.index) {
        (None, _) if !part.is_body() => {
            Row::new(name, format!("v{}", part.version), span, part.region()).about(about).role(whole)
        }
        (None, _) => Row::new(name, "struct", span, part.region())
            .about(format!("The message body, version {}.", part.version))
            .role(whole),
        (Some(_), Some(i)) => Row::new(format!("{name}[{i}]"), name, span, part.region())
            .value("struct")
            .about(about)
            .role(Role::Element(i as usize)),
        (Some((_, info)), None) => field_row(part, info, name.to_owned(), span).value("struct"),
    });
    if !marker.is_empty() {
        let kind = if field.is_some_and(|(field, _)| field.tag().is_some()) { "uvarint" } else { "int8" };
        let value = part.bytes_from(marker.start).first().map_or(0, |&byte| i8::from_be_bytes([byte]));
        let row = Row::new("marker", kind, marker, part.region()).value(value);
        rows.add(row.about("Not null: the struct follows."));
    }
}

/// The row of a field.
fn field_row(part: &Part<'_>, info: &FieldInfo, kind: String, span: Range<usize>) -> Row {
    // Kafka's protocol guide writes header fields in snake_case.
    let name = if part.is_header() { snake_case(info.name) } else { info.name.to_owned() };
    Row::new(name, kind, span, part.region()).about(info.about).role(Role::Field(info.name))
}

/// The row of the length of an array or of records.
fn length_row(part: &Part<'_>, len: usize, span: Range<usize>) -> Row {
    if part.is_flexible() {
        let value = format!("{} (compact, n+1)", len.saturating_add(1));
        Row::new("length", "uvarint", span, part.region()).value(value)
    } else {
        Row::new("length", "int32", span, part.region()).value(len)
    }
}

/// The row of a value other than records.
fn value_row(
    part: &Part<'_>,
    field: &Field,
    info: &FieldInfo,
    step: &Step<'_>,
    value: Value<'_>,
    span: Range<usize>,
) -> Row {
    let field_type = field.field_type();
    let is_array = field.is_array() && step.index.is_none();
    let with_length =
        |text: String, len| format!("{text} {}", length_text(part, field_type, is_array, span.start, len));
    let text = match value {
        Value::Bool(value) => value.to_string(),
        Value::Int(value) => number(value, field_type),
        Value::Float(value) => format!("{value:?}"),
        Value::Uuid(value) => format!("{value:#}"),
        Value::String(value) if field.entity() == Some(Entity::ErrorMessage) => {
            with_length(error_message::quoted(value), Some(value.len()))
        }
        Value::String(value) => with_length(quoted(value.as_bytes()), Some(value.len())),
        Value::Bytes(value) => with_length(blob(value), Some(value.len())),
        Value::Null if field.struct_id().is_some() && !field.is_array() => "null".to_owned(),
        _ => with_length("null".to_owned(), None),
    };
    let row = match step.index {
        Some(i) => Row::new(format!("{}[{i}]", field_type.name()), field_type.name(), span, part.region())
            .role(Role::Element(i as usize)),
        None => field_row(part, info, type_name(part.message, field), span),
    };
    let more = match value {
        Value::Int(code) if field_type == FieldType::ErrorCode => {
            let is_retriable = i16::try_from(code).is_ok_and(|code| ErrorCode(code).is_retriable());
            if is_retriable { "A later attempt may succeed.".to_owned() } else { String::new() }
        }
        Value::Uuid(id) if id != Uuid::ZERO => format!("Kafka prints it as {id}"),
        _ => String::new(),
    };
    let about = format!("{} {more}", row.about).trim().to_owned();
    row.value(text).about(about)
}

/// Describes the length prefix of a value, or of a null array, that begins at offset `at`. `len` is `None` for null.
fn length_text(part: &Part<'_>, field_type: FieldType, is_array: bool, at: usize, len: Option<usize>) -> String {
    if part.is_flexible() && field_type != FieldType::ClassicString {
        return format!("(compact, len+1={})", len.map_or(0, |len| len.saturating_add(1)));
    }
    let is_string = matches!(field_type, FieldType::String | FieldType::ClassicString) && !is_array;
    let bytes = part.bytes_from(at);
    let (name, len) = if is_string {
        ("int16", bytes.first_chunk().map(|bytes| i32::from(i16::from_be_bytes(*bytes))))
    } else {
        ("int32", bytes.first_chunk().map(|bytes| i32::from_be_bytes(*bytes)))
    };
    format!("({name} len={})", len.unwrap_or(-1))
}

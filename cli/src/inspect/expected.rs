//! Describes what a valid message has in place of an error.

use super::part::Part;
use crate::names::type_name;
use crate::value::count;
use kafka_view::schema::{FieldType, Segment};
use kafka_view::{DecodeError, DecodeErrorKind, varint};

/// Describes the field, or the element of its array, that should begin at offset `from`.
pub(super) fn field(part: &Part<'_>, of: Option<Segment>, error: DecodeError, from: usize) -> String {
    let field = of.and_then(|of| Some((of, part.message.schema().field(of.field)?)));
    let Some((of, field)) = field else { return String::new() };
    let is_array = field.is_array() && of.index.is_none();
    let is_struct = field.struct_id().is_some() && !is_array;
    let element = type_name(part.message, field);
    let element = element.trim_start_matches("[]");
    let is_bytes = matches!(field.field_type(), FieldType::Bytes | FieldType::Records);
    let what = match element {
        _ if is_array => format!("an array of {element}"),
        "bytes" | "records" => element.to_owned(),
        _ if element.starts_with(['i', 'A', 'E', 'I', 'O', 'U']) => format!("an {element}"),
        _ => format!("a {element}"),
    };
    match error.kind {
        DecodeErrorKind::UnexpectedNull => format!("{what}, which cannot be null in version {}", part.version),
        DecodeErrorKind::InvalidVarint => format!("{what}: a varint of at most 5 bytes that fits into 32 bits"),
        DecodeErrorKind::InvalidLength => format!("{what}: a length of at most {}", i32::MAX),
        DecodeErrorKind::Incomplete if is_struct => format!("{what}, or a null marker"),
        DecodeErrorKind::Incomplete if field.field_type().width() > 0 && !is_array => {
            format!("{what} of {}", count(field.field_type().width(), "byte", "bytes"))
        }
        DecodeErrorKind::Incomplete => {
            let bytes = part.bytes_from(from);
            let Some((len, size)) = part.read_length(field.field_type(), !is_array && !is_bytes, bytes) else {
                return format!("{what}, which begins with its length");
            };
            let left = remaining(bytes.len().saturating_sub(size));
            if is_array {
                let elements = count(len, "element", "elements");
                return format!(
                    "{elements} of {element}, as declared at byte {from}; {left}, and each needs at least one"
                );
            }
            format!("{what} of {}, as declared at byte {from}; {left}", count(len, "byte", "bytes"))
        }
        _ => String::new(),
    }
}

/// Describes the tagged fields of a struct that should begin at offset `from`, or a single one if `in_tags` is set.
pub(super) fn tags(part: &Part<'_>, in_tags: bool, from: usize) -> String {
    let mut rest = part.bytes_from(from);
    let mut number = || {
        let (value, size) = varint::unsigned(rest).ok()?;
        rest = rest.get(size..)?;
        Some(value)
    };
    let (first, second) = (number(), if in_tags { number() } else { None });
    let left = remaining(rest.len());
    match (first, second) {
        (Some(fields), None) if !in_tags => {
            let fields = count(fields as usize, "tagged field", "tagged fields");
            format!("{fields}, as declared at byte {from}; {left}, and each needs at least two")
        }
        (Some(tag), Some(size)) => {
            let size = count(size as usize, "byte", "bytes");
            format!("{size} for tagged field {tag}, as declared from byte {from} on; {left}")
        }
        _ if in_tags => "the number and the size of a tagged field, each a varint of at most 5 bytes".to_owned(),
        _ => "the number of tagged fields, a varint of at most 5 bytes".to_owned(),
    }
}

/// Describes a tagged field whose value does not have the declared size. `tag` is where the last value begins in the
/// part, and its declared size.
pub(super) fn tag_size(part: &Part<'_>, tag: Option<(u32, u32)>, error: DecodeError) -> String {
    match tag.filter(|(from, size)| (*from..=from.saturating_add(*size)).contains(&error.offset)) {
        Some((from, size)) => {
            let from = part.at.saturating_add(from as usize);
            format!(
                "a value of exactly {} from byte {from} on, as its tag declares",
                count(size as usize, "byte", "bytes")
            )
        }
        None => "a value of exactly the size that its tag declares".to_owned(),
    }
}

fn remaining(bytes: usize) -> String {
    format!("{} left", count(bytes, "byte is", "bytes are"))
}

//! Single fields of a message that no [`Entity`](kafka_view::schema::Entity) describes, by their names.

use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::schema::{Entity, Event, FieldInfo, MessageKind, Names, Select, Value, Walk};
use kafka_view::{ApiKey, DecodeError, ErrorCode, FieldId};
use std::ops::Range;

/// Names a field of one of the library's structs, as in `field!(FetchRequest.max_bytes)`. A misspelled name does not compile.
macro_rules! field {
    ($owner:ident . $field:ident) => {{
        const _: usize = std::mem::offset_of!($owner<'static>, $field);
        $crate::fields::FieldName::unchecked(stringify!($field))
    }};
}
pub(crate) use field;

/// The name of a field, from [`field!`]. It also matches fields of that name in other structs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldName(&'static str);

impl FieldName {
    /// Only for [`field!`].
    pub const fn unchecked(rust_name: &'static str) -> Self {
        FieldName(rust_name)
    }

    /// Whether a field has this name. Kafka's spelling differs from Rust's only in case and underscores.
    pub fn is(self, info: &FieldInfo) -> bool {
        self.0.bytes().filter(|byte| *byte != b'_').eq(info.name.bytes().map(|byte| byte.to_ascii_lowercase()))
    }

    /// The same for the field with this ID in a message.
    pub fn is_at(self, names: &Names, id: FieldId) -> bool {
        names.field_info(id).is_some_and(|info| self.is(info))
    }
}

/// A number or bool, and where it is in the body.
type Found = (i64, Range<usize>);

/// Finds a field of the message itself. The body may end after it. `None` only if this version has no such field.
pub fn find(
    api: ApiKey,
    kind: MessageKind,
    version: i16,
    body: &[u8],
    name: FieldName,
) -> Result<Option<Found>, DecodeError> {
    let Some(message) = Message::of(api, kind) else { return Ok(None) };
    let mut ids = (0..).map(|field| FieldId { struct_id: 0, field }).zip(message.schema().fields(0));
    let Some((id, _)) = ids.find(|(id, field)| field.is_in(version) && name.is_at(message.names(), *id)) else {
        return Ok(None);
    };
    for step in Walk::new(message.schema(), body, version)? {
        let step = step?;
        let value = match step.event {
            Event::Value(Value::Int(value)) => value,
            Event::Value(Value::Bool(value)) => value.into(),
            _ => continue,
        };
        if step.field == Some(id) {
            return Ok(Some((value, step.start as usize..step.end as usize)));
        }
    }
    Ok(None)
}

/// Changes such a field of a request in place. Does nothing if the version does not have it.
pub fn change(request: &mut [u8], name: FieldName, change: impl FnOnce(i64) -> i64) -> Result<(), DecodeError> {
    let (header, body) = RequestHeaderView::split(request)?;
    let (api, version, start) = (header.request_api_key, header.request_api_version, request.len() - body.len());
    let found = find(api, MessageKind::Request, version, body, name)?;
    replace(request, start, found, change);
    Ok(())
}

/// The same for a hint in a response. Does nothing if the field has not arrived.
pub fn change_response(
    response: &mut [u8],
    api: ApiKey,
    version: i16,
    name: FieldName,
    change: impl FnOnce(i64) -> i64,
) {
    let Ok((_, body)) = ResponseHeaderView::split(response, api, version) else { return };
    let Ok(found) = find(api, MessageKind::Response, version, body, name) else { return };
    replace(response, response.len() - body.len(), found, change);
}

fn replace(content: &mut [u8], start: usize, found: Option<Found>, change: impl FnOnce(i64) -> i64) {
    let Some((value, place)) = found else { return };
    // The value has as many bytes as before, the lowest last.
    let bytes = change(value).to_be_bytes();
    let place = content.get_mut(start + place.start..start + place.end).unwrap_or_default();
    for (old, new) in place.iter_mut().rev().zip(bytes.iter().rev()) {
        *old = *new;
    }
}

/// The error codes other than 0 in the part of a response that has arrived and decodes.
pub fn errors(api: ApiKey, version: i16, content: &[u8]) -> impl Iterator<Item = ErrorCode> {
    let select = || {
        let (_, body) = ResponseHeaderView::split(content, api, version).ok()?;
        let schema = Message::of(api, MessageKind::Response)?.schema();
        Select::new(schema, body, version, &[Entity::ErrorCode]).ok()
    };
    select().into_iter().flatten().map_while(Result::ok).filter_map(|code| match code.value {
        Value::Int(code) if code != 0 => i16::try_from(code).ok().map(ErrorCode),
        _ => None,
    })
}

/// An unsigned varint.
pub fn varint(value: usize) -> impl Iterator<Item = u8> {
    let width = (usize::BITS - value.leading_zeros()).div_ceil(7).max(1);
    (0..width).map(move |index| (value >> (7 * index)) as u8 & 0x7f | if index + 1 < width { 0x80 } else { 0 })
}

//! Validates a request while it streams.

use super::guard::{Allowed, Denied, Guard};
use kafka_view::frame::PREFIX;
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::schema::{Entity, Field, FieldType, MessageKind, Schema, Value};
use kafka_view::{ApiKey, DecodeError, DecodeErrorKind as Kind, varint};

/// Reads a request of any size by its schema, and tells which bytes may go upstream.
///
/// It clears the last byte only if the whole request is valid, and `guard` allows each string, 32-bit number and error code. A broker discards a
/// frame that is cut short.
pub struct Check<G> {
    schema: &'static Schema,
    version: i16,
    guard: G,
    /// What is left to read, the next part last. It grows only with the depth of the schema.
    parts: Vec<Part>,
    /// The position of the next part in the body.
    at: usize,
    /// The end of the body, or of the tagged field that is being read.
    end: usize,
    body_len: usize,
}

#[derive(Clone, Copy)]
enum Part {
    /// The fields of a struct from this index on, and its tag section.
    Struct(u8, usize),
    Field(&'static Field),
    /// This many elements of an array.
    Elements(&'static Field, usize),
    /// This many tagged fields of a struct.
    Tags(u8, usize),
    /// The end of a known tag's value, with the end of what contains it.
    TagEnd(usize),
}

/// Why a part was not read.
enum Halt {
    NeedsInput,
    Denied(Denied),
}

impl<G: Guard> Check<G> {
    /// Starts on a frame of `len` bytes. `content` is what has arrived after its length.
    pub fn new(content: &[u8], len: usize, guard: G) -> Result<Self, Denied> {
        let (header, schema, body) = split(content)?;
        guard.value(None, header.client_id.map_or(Value::Null, Value::String))?;
        let (version, body_len) = (header.request_api_version, len - PREFIX - (content.len() - body.len()));
        Ok(Self::body(schema, version, body_len, guard))
    }

    /// The same for a response. `None` if its header is unreadable.
    pub fn response(api: ApiKey, version: i16, content: &[u8], len: usize, guard: G) -> Option<Self> {
        let (_, body) = ResponseHeaderView::split(content, api, version).ok()?;
        let schema = Message::of(api, MessageKind::Response)?.schema();
        Some(Self::body(schema, version, len - PREFIX - (content.len() - body.len()), guard))
    }

    fn body(schema: &'static Schema, version: i16, body_len: usize, guard: G) -> Self {
        /// Enough for Produce and Fetch.
        const INITIAL_CAPACITY: usize = 12;
        let mut parts = Vec::with_capacity(INITIAL_CAPACITY);
        parts.push(Part::Struct(0, 0));
        Check { schema, version, guard, parts, at: 0, end: body_len, body_len }
    }

    /// Returns how many of the frame's last `left` bytes are cleared. `received` starts with the first of them.
    ///
    /// Records and other opaque bytes are cleared as soon as their length is known, so that they can be spliced.
    pub fn clear(&mut self, received: &[u8], left: usize) -> Result<usize, Denied> {
        while let Some(part) = self.parts.pop() {
            let cleared = left.saturating_sub(self.body_len - self.at);
            let mut input = Input { bytes: received.get(cleared..).unwrap_or_default(), at: self.at, end: self.end };
            match self.read(part, &mut input) {
                Ok(next) => self.parts.extend(next.into_iter().rev().flatten()),
                Err(Halt::NeedsInput) => {
                    self.parts.push(part);
                    return Ok(cleared);
                }
                Err(Halt::Denied(denied)) => {
                    self.parts.push(part);
                    return Err(denied);
                }
            }
            (self.at, self.end) = (input.at, input.end);
        }
        // Kafka ignores bytes after the body.
        Ok(left)
    }

    /// Reads the start of a part. Returns what remains of it, in wire order.
    fn read(&self, part: Part, input: &mut Input<'_>) -> Result<[Option<Part>; 3], Halt> {
        Ok(match part {
            Part::Struct(id, next) => {
                let mut fields = self.schema.fields(id).iter().enumerate().skip(next);
                match fields.find(|(_, field)| field.is_in(self.version) && field.tag().is_none()) {
                    Some((index, field)) => [self.field(field, input)?, Some(Part::Struct(id, index + 1)), None],
                    None if self.schema.is_flexible(self.version) => {
                        [Some(Part::Tags(id, input.varint()?)), None, None]
                    }
                    None => [None; 3],
                }
            }
            Part::Field(field) => [self.field(field, input)?, None, None],
            Part::Elements(_, 0) | Part::Tags(_, 0) => [None; 3],
            Part::Elements(field, n) => [self.value(field, false, input)?, Some(Part::Elements(field, n - 1)), None],
            Part::Tags(id, n) => {
                let (tag, size, others) = (input.varint()?, input.varint()?, Some(Part::Tags(id, n - 1)));
                let has_tag =
                    |field: &&Field| field.is_in(self.version) && field.tag().is_some_and(|t| t as usize == tag);
                let Some(field) = self.schema.fields(id).iter().find(has_tag) else {
                    return input.skip(size).map(|()| [others, None, None]);
                };
                // The library shows guards a tagged field only when all of it has arrived.
                input.clone().take(size)?;
                let outer_end = std::mem::replace(&mut input.end, input.at + size);
                [Some(Part::Field(field)), Some(Part::TagEnd(outer_end)), others]
            }
            Part::TagEnd(_) if input.at != input.end => return Err(input.error(Kind::TagSize)),
            Part::TagEnd(outer_end) => {
                input.end = outer_end;
                [None; 3]
            }
        })
    }

    /// Reads a field, up to the elements or the struct that it holds.
    fn field(&self, field: &'static Field, input: &mut Input<'_>) -> Result<Option<Part>, Halt> {
        let is_nullable = field.is_nullable_in(self.version);
        if field.is_array() {
            return Ok(Some(Part::Elements(field, self.length(size_of::<i32>(), is_nullable, input)?)));
        }
        let is_null = match (field.struct_id(), field.tag()) {
            (Some(_), Some(_)) => field.nullable_versions().is_some() && input.varint()? == 0,
            (Some(_), None) => is_nullable && input.int(1)? < 0,
            (None, _) => false,
        };
        match is_null {
            false => self.value(field, is_nullable, input),
            true if is_nullable => Ok(None),
            true => Err(input.error(Kind::UnexpectedNull)),
        }
    }

    /// Reads one value of the field's type, unless that is a struct.
    fn value(&self, field: &Field, is_nullable: bool, input: &mut Input<'_>) -> Result<Option<Part>, Halt> {
        let value = match field.field_type() {
            FieldType::Struct => return Ok(field.struct_id().map(|id| Part::Struct(id, 0))),
            FieldType::Bytes | FieldType::Records => {
                let len = self.length(size_of::<i32>(), is_nullable, input)?;
                return input.skip(len).map(|()| None);
            }
            FieldType::String => {
                let len = self.length(size_of::<i16>(), is_nullable, input)?;
                Value::String(input.take(len)?.into())
            }
            FieldType::Int32 => Value::Int(input.int(size_of::<i32>())?),
            FieldType::ErrorCode => Value::Int(input.int(size_of::<i16>())?),
            fixed if fixed.width() > 0 => return input.take(fixed.width()).map(|_| None),
            // No request has a field of another type.
            _ => return Err(input.error(Kind::UnsupportedVersion)),
        };
        self.guard.value(field.entity(), value).map(|Allowed| None).map_err(Halt::Denied)
    }

    /// Reads a length or count, which has `width` bytes unless it is compact. Null counts as 0.
    fn length(&self, width: usize, is_nullable: bool, input: &mut Input<'_>) -> Result<usize, Halt> {
        let length = match self.schema.is_flexible(self.version) {
            true => input.varint()?.checked_sub(1),
            false => usize::try_from(input.int(width)?).ok(),
        };
        let length = length.or(is_nullable.then_some(0)).ok_or_else(|| input.error(Kind::UnexpectedNull))?;
        // An element has at least one byte.
        input.clone().skip(length).map(|()| length)
    }
}

impl<G> Check<G> {
    /// Whether the last byte is cleared.
    pub fn is_done(&self) -> bool {
        self.parts.is_empty()
    }

    /// Whether the unread part of the request may have a name or an ID.
    pub fn expects_names(&self) -> bool {
        self.parts.iter().any(|part| match *part {
            Part::Elements(_, 0) | Part::Tags(_, 0) | Part::TagEnd(_) => false,
            Part::Field(field) | Part::Elements(field, _) => self.has_names(field),
            Part::Struct(id, next) => self.schema.fields(id).iter().skip(next).any(|field| self.has_names(field)),
            Part::Tags(id, _) => {
                self.schema.fields(id).iter().any(|field| field.tag().is_some() && self.has_names(field))
            }
        })
    }

    fn has_names(&self, field: &Field) -> bool {
        field.is_in(self.version)
            && match field.struct_id() {
                Some(id) => self.schema.fields(id).iter().any(|field| self.has_names(field)),
                None => field.entity().is_some_and(|entity| entity != Entity::Records),
            }
    }
}

/// The body from `at` to `end`. `bytes` is what has arrived from `at` on.
#[derive(Clone)]
struct Input<'a> {
    bytes: &'a [u8],
    at: usize,
    end: usize,
}

impl<'a> Input<'a> {
    /// Skips bytes, which need not have arrived.
    fn skip(&mut self, n: usize) -> Result<(), Halt> {
        if n > self.end - self.at {
            return Err(self.error(Kind::InvalidLength));
        }
        (self.bytes, self.at) = (self.bytes.get(n..).unwrap_or_default(), self.at + n);
        Ok(())
    }

    fn take(&mut self, n: usize) -> Result<&'a [u8], Halt> {
        let taken = self.bytes.get(..n);
        self.skip(n)?;
        taken.ok_or(Halt::NeedsInput)
    }

    /// Reads a signed number of `width` bytes.
    fn int(&mut self, width: usize) -> Result<i64, Halt> {
        let bytes = self.take(width)?;
        let sign = if matches!(bytes, [0x80..=0xff, ..]) { -1 } else { 0 };
        Ok(bytes.iter().fold(sign, |value, &byte| (value << 8) | i64::from(byte)))
    }

    fn varint(&mut self) -> Result<usize, Halt> {
        match varint::unsigned(self.bytes) {
            Ok((value, size)) => self.skip(size).map(|()| value as usize),
            Err(error) if error.is_incomplete() => self.skip(self.bytes.len() + 1).and(Err(Halt::NeedsInput)),
            Err(error) => Err(self.error(error.kind)),
        }
    }

    fn error(&self, kind: Kind) -> Halt {
        Halt::Denied(DecodeError { kind, offset: 0, missing: 0 }.shifted(self.at).into())
    }
}

/// The header, schema and body of a request in a known version.
pub(super) fn split(content: &[u8]) -> Result<(RequestHeaderView<'_>, &'static Schema, &[u8]), DecodeError> {
    const UNKNOWN: DecodeError = DecodeError { kind: Kind::UnsupportedVersion, offset: 0, missing: 0 };
    let (header, body) = RequestHeaderView::split(content)?;
    let schema = Message::of(header.request_api_key, MessageKind::Request).map(Message::schema);
    Ok((header, schema.filter(|schema| schema.has_version(header.request_api_version)).ok_or(UNKNOWN)?, body))
}

#[cfg(test)]
mod tests;

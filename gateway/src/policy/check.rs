//! Validates a request while it streams.

use super::guard::{Allowed, Denied, Guard};
use kafka_view::frame::PREFIX;
use kafka_view::messages::Message;
use kafka_view::messages::header::{RequestHeaderView, ResponseHeaderView};
use kafka_view::schema::{Entity, Field, FieldType, MessageKind, Schema, Value};
use kafka_view::{ApiKey, DecodeError, DecodeErrorKind as Kind, FieldId, Uuid, varint};

/// Reads a request of any size by its schema, and tells which bytes may go upstream.
///
/// It clears the last byte only if the whole request is valid, and `guard` allows each [value](Token::Value). A broker discards a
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
    Field(FieldId, &'static Field),
    /// This many elements of an array.
    Elements(FieldId, &'static Field, usize),
    /// This many tagged fields of a struct.
    Tags(u8, usize),
    /// The end of a known tag's value, with the end of what contains it.
    TagEnd(usize),
}

/// What one step has read.
#[derive(Clone, Copy)]
pub enum Token<'a> {
    /// A count, a marker, or a number that identifies nothing.
    Other,
    Value(FieldId, Value<'a>),
    /// The length of opaque bytes, and what they are. That many follow, and count as read.
    Payload(usize, Option<Entity>),
    /// The number of tagged fields at the end of the message itself.
    LastTags(usize),
    /// The tag and size of a known tagged field.
    Tag(usize),
    TagEnd,
}

/// How many fields of some kind are in the unread part of a message.
#[derive(Clone, Copy, Default)]
pub struct Ahead {
    /// Those that the counts so far promise.
    pub certain: usize,
    /// Whether there may be more.
    pub is_open: bool,
}

impl Ahead {
    pub fn is_possible(self) -> bool {
        self.certain > 0 || self.is_open
    }

    fn and(self, other: Self) -> Self {
        Ahead { certain: self.certain.saturating_add(other.certain), is_open: self.is_open || other.is_open }
    }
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
        while !self.is_done() {
            let cleared = left.saturating_sub(self.left());
            if self.step(received.get(cleared..).unwrap_or_default())?.is_none() {
                return Ok(cleared);
            }
        }
        // Kafka ignores bytes after the body.
        Ok(left)
    }

    /// Reads on in `unread`, which starts [`left`](Self::left) bytes before the end. `None` if it needs more bytes, or is done.
    #[inline]
    pub fn step<'a>(&mut self, unread: &'a [u8]) -> Result<Option<Token<'a>>, Denied> {
        let Some(&part) = self.parts.last() else { return Ok(None) };
        let mut input = Input { bytes: unread, at: self.at, end: self.end, token: Token::Other };
        let next = match self.read(part, &mut input) {
            Ok(next) => next,
            Err(Halt::NeedsInput) => return Ok(None),
            Err(Halt::Denied(denied)) => return Err(denied),
        };
        self.parts.pop();
        self.parts.extend(next.into_iter().rev().flatten());
        (self.at, self.end) = (input.at, input.end);
        Ok(Some(input.token))
    }

    /// Reads the start of a part. Returns what remains of it, in wire order.
    fn read(&self, part: Part, input: &mut Input<'_>) -> Result<[Option<Part>; 3], Halt> {
        Ok(match part {
            Part::Struct(id, next) => {
                let mut fields = self.fields(id).skip(next);
                match fields.find(|(_, field)| field.is_in(self.version) && field.tag().is_none()) {
                    Some((at, field)) => {
                        [self.field(at, field, input)?, Some(Part::Struct(id, usize::from(at.field) + 1)), None]
                    }
                    None if self.schema.is_flexible(self.version) => {
                        let count = input.varint()?;
                        if id == 0 {
                            input.token = Token::LastTags(count);
                        }
                        [Some(Part::Tags(id, count)), None, None]
                    }
                    None => [None; 3],
                }
            }
            Part::Field(id, field) => [self.field(id, field, input)?, None, None],
            Part::Elements(_, _, 0) | Part::Tags(_, 0) => [None; 3],
            Part::Elements(id, field, n) => {
                [self.value(id, field, false, input)?, Some(Part::Elements(id, field, n - 1)), None]
            }
            Part::Tags(id, n) => {
                let (tag, size, others) = (input.varint()?, input.varint()?, Some(Part::Tags(id, n - 1)));
                let has_tag =
                    |field: &Field| field.is_in(self.version) && field.tag().is_some_and(|t| t as usize == tag);
                let Some((id, field)) = self.fields(id).find(|(_, field)| has_tag(field)) else {
                    input.token = Token::Payload(size, None);
                    return input.skip(size).map(|()| [others, None, None]);
                };
                // The library shows guards a tagged field only when all of it has arrived.
                input.clone().take(size)?;
                let outer_end = std::mem::replace(&mut input.end, input.at + size);
                input.token = Token::Tag(tag);
                [Some(Part::Field(id, field)), Some(Part::TagEnd(outer_end)), others]
            }
            Part::TagEnd(_) if input.at != input.end => return Err(input.error(Kind::TagSize)),
            Part::TagEnd(outer_end) => {
                (input.end, input.token) = (outer_end, Token::TagEnd);
                [None; 3]
            }
        })
    }

    /// Reads a field, up to the elements or the struct that it holds.
    fn field(&self, id: FieldId, field: &'static Field, input: &mut Input<'_>) -> Result<Option<Part>, Halt> {
        let is_nullable = field.is_nullable_in(self.version);
        if field.is_array() {
            let count = self.length(size_of::<i32>(), is_nullable, input)?;
            return Ok(Some(Part::Elements(id, field, count.unwrap_or(0))));
        }
        let is_null = match (field.struct_id(), field.tag()) {
            (Some(_), Some(_)) => field.nullable_versions().is_some() && input.varint()? == 0,
            (Some(_), None) => is_nullable && input.int(1)? < 0,
            (None, _) => false,
        };
        match is_null {
            false => self.value(id, field, is_nullable, input),
            true if is_nullable => Ok(None),
            true => Err(input.error(Kind::UnexpectedNull)),
        }
    }

    /// Reads one value of the field's type, unless that is a struct.
    fn value(
        &self,
        id: FieldId,
        field: &Field,
        is_nullable: bool,
        input: &mut Input<'_>,
    ) -> Result<Option<Part>, Halt> {
        let value = match field.field_type() {
            FieldType::Struct => return Ok(field.struct_id().map(|id| Part::Struct(id, 0))),
            FieldType::Bytes | FieldType::Records => {
                let Some(len) = self.length(size_of::<i32>(), is_nullable, input)? else { return Ok(None) };
                input.token = Token::Payload(len, field.entity());
                return input.skip(len).map(|()| None);
            }
            FieldType::String => match self.length(size_of::<i16>(), is_nullable, input)? {
                Some(len) => Value::String(input.take(len)?.into()),
                None => Value::Null,
            },
            FieldType::Bool => Value::Bool(input.int(1)? != 0),
            FieldType::Uuid => Value::Uuid(Uuid(input.take(size_of::<Uuid>())?.try_into().unwrap_or_default())),
            FieldType::Uint16 => Value::Int(input.int(size_of::<u16>())? & 0xffff),
            FieldType::Int8 => Value::Int(input.int(size_of::<i8>())?),
            FieldType::Int32 => Value::Int(input.int(size_of::<i32>())?),
            FieldType::ErrorCode => Value::Int(input.int(size_of::<i16>())?),
            fixed if fixed.width() > 0 => return input.take(fixed.width()).map(|_| None),
            // No request has a field of another type.
            _ => return Err(input.error(Kind::UnsupportedVersion)),
        };
        input.token = Token::Value(id, value);
        self.guard.value(field.entity(), value).map(|Allowed| None).map_err(Halt::Denied)
    }

    /// Reads a length or count, which has `width` bytes unless it is compact. `None` for null.
    fn length(&self, width: usize, is_nullable: bool, input: &mut Input<'_>) -> Result<Option<usize>, Halt> {
        let length = match self.schema.is_flexible(self.version) {
            true => input.varint()?.checked_sub(1),
            false => usize::try_from(input.int(width)?).ok(),
        };
        if length.is_none() && !is_nullable {
            return Err(input.error(Kind::UnexpectedNull));
        }
        // An element has at least one byte.
        input.clone().skip(length.unwrap_or(0)).map(|()| length)
    }
}

impl<G> Check<G> {
    /// Whether the last byte is cleared.
    pub fn is_done(&self) -> bool {
        self.parts.is_empty()
    }

    /// The bytes of the frame that have not been read.
    pub fn left(&self) -> usize {
        self.body_len - self.at
    }

    /// Whether the unread part of the request may have a name or an ID.
    pub fn expects_names(&self) -> bool {
        self.ahead(&|entity| entity != Entity::Records).is_possible()
    }

    /// Counts the unread fields with some entities.
    pub fn ahead(&self, counts: &impl Fn(Entity) -> bool) -> Ahead {
        let all = |fields: &mut dyn Iterator<Item = &Field>| {
            fields.map(|field| self.in_field(field, counts)).fold(Ahead::default(), Ahead::and)
        };
        let parts = self.parts.iter().map(|part| match *part {
            Part::Elements(_, _, 0) | Part::Tags(_, 0) | Part::TagEnd(_) => Ahead::default(),
            Part::Field(_, field) => self.in_field(field, counts),
            Part::Elements(_, field, n) => {
                let each = self.in_value(field, counts);
                Ahead { certain: each.certain.saturating_mul(n), ..each }
            }
            Part::Struct(id, next) => all(&mut self.schema.fields(id).iter().skip(next)),
            Part::Tags(id, _) => all(&mut self.schema.fields(id).iter().filter(|field| field.tag().is_some())),
        });
        parts.fold(Ahead::default(), Ahead::and)
    }

    fn in_field(&self, field: &Field, counts: &impl Fn(Entity) -> bool) -> Ahead {
        if !field.is_in(self.version) {
            return Ahead::default();
        }
        let each = self.in_value(field, counts);
        let may_be_absent = field.tag().is_some() || field.struct_id().is_some() && field.is_nullable_in(self.version);
        if field.is_array() || may_be_absent { Ahead { certain: 0, is_open: each.is_possible() } } else { each }
    }

    fn in_value(&self, field: &Field, counts: &impl Fn(Entity) -> bool) -> Ahead {
        let Some(id) = field.struct_id() else {
            return Ahead { certain: field.entity().is_some_and(counts).into(), is_open: false };
        };
        self.schema.fields(id).iter().map(|field| self.in_field(field, counts)).fold(Ahead::default(), Ahead::and)
    }

    fn fields(&self, struct_id: u8) -> impl Iterator<Item = (FieldId, &'static Field)> {
        let fields = self.schema.fields(struct_id).iter().enumerate();
        fields.map(move |(index, field)| (FieldId { struct_id, field: index as u8 }, field))
    }
}

/// The body from `at` to `end`. `bytes` is what has arrived from `at` on.
#[derive(Clone)]
struct Input<'a> {
    bytes: &'a [u8],
    at: usize,
    end: usize,
    token: Token<'a>,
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

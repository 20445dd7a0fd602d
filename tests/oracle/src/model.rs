//! Predicts which inputs Kafka's generated readers accept, and which ours accept.
//!
//! One pass over the table of a message accepts what either side accepts, and notes each deliberate difference. Both
//! results follow from that. If a prediction is wrong, one of the readers or this model has a fault. The model shares
//! only the tables with our readers. It may recurse, because its inputs are not hostile.

use kafka_view::messages::Message;
use kafka_view::schema::{Field, FieldType, Schema};

/// A deliberate difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// A varint's fifth byte has more than the four bits that fit. Kafka drops them.
    VarintBits,
    /// A compact length above 2^31 - 1. In Kafka it becomes negative, which means null.
    LengthWraps,
    /// A count of tagged fields above 2^31 - 1. In Kafka it becomes negative. Before 4.4, that meant none.
    NegativeTags,
    /// A known tagged field does not fill the size that its tag declares. Kafka does not look at the size.
    TagSize,
    /// A tag that the schema has only in other versions. Kafka refuses it; we keep it as unknown.
    TagOfOtherVersion,
    /// A string above 32767 bytes with a compact length. Kafka refuses it.
    LongString,
    /// A tag section of more than 10,000 fields. Kafka refuses it since 4.4.
    ManyTags,
    /// An array of more than 1,000,000 elements. Kafka refuses it since 4.4.
    LongArray,
}

impl Difference {
    /// Whether Kafka is the side that accepts.
    pub fn kafka_accepts(self) -> bool {
        use Difference::{LengthWraps, NegativeTags, TagSize, VarintBits};
        matches!(self, VarintBits | LengthWraps | NegativeTags | TagSize)
    }
}

/// The prediction for an input.
#[derive(Debug)]
pub struct Forecast {
    /// The differences between the two sides, in the order of the bytes.
    pub differences: Vec<Difference>,
    /// The number of bytes left over after the message. `None` if both sides refuse it.
    pub rest: Option<usize>,
}

impl Forecast {
    pub fn we_accept(&self) -> bool {
        self.rest.is_some() && !self.differences.iter().any(|of| of.kafka_accepts())
    }
    pub fn kafka_accepts(&self) -> bool {
        self.rest.is_some() && self.differences.iter().all(|of| of.kafka_accepts())
    }
}

/// Kafka's limit on the tagged fields of one struct, since 4.4.
const MAX_TAGS: u32 = 10_000;

/// Kafka's limit on the elements of one array, since 4.4.
pub const MAX_ELEMENTS: usize = 1_000_000;

/// `has_limits` says whether this release of Kafka has the limits [`MAX_TAGS`] and [`MAX_ELEMENTS`].
pub fn forecast(message: Message, version: i16, bytes: &[u8], has_limits: bool) -> Forecast {
    let schema = message.schema();
    let flexible = schema.is_flexible(version);
    let knows_tags = message.name() != "RequestHeader";
    let mut model = Model { schema, version, flexible, has_limits, knows_tags, bytes, differences: Vec::new() };
    let read = model.structure(0);
    Forecast { rest: read.map(|()| model.bytes.len()), differences: model.differences }
}

struct Model<'a> {
    schema: &'static Schema,
    version: i16,
    flexible: bool,
    has_limits: bool,
    /// Whether Kafka knows the tags in the table. The one in request header 3 comes with Kafka 4.5.
    knows_tags: bool,
    /// The unread bytes.
    bytes: &'a [u8],
    differences: Vec<Difference>,
}

/// `None` if both sides refuse the input.
type Read<T> = Option<T>;

impl<'a> Model<'a> {
    fn take(&mut self, n: usize) -> Read<&'a [u8]> {
        let (taken, rest) = self.bytes.split_at_checked(n)?;
        self.bytes = rest;
        Some(taken)
    }

    fn uvarint(&mut self) -> Read<u32> {
        let mut value = 0;
        for shift in [0, 7, 14, 21, 28] {
            let byte = u32::from(self.take(1)?[0]);
            value |= (byte & 0x7f) << shift;
            if byte < 0x80 {
                if shift == 28 && byte > 0x0f {
                    self.differences.push(Difference::VarintBits);
                }
                return Some(value);
            }
        }
        None
    }

    /// Reads a length or count, which is negative for null.
    fn length(&mut self, classic_width: usize) -> Read<i32> {
        if self.flexible {
            let n = self.uvarint()?;
            if n > 1 << 31 {
                self.differences.push(Difference::LengthWraps);
            }
            return Some(n.wrapping_sub(1).cast_signed());
        }
        Some(match *self.take(classic_width)? {
            [a, b] => i16::from_be_bytes([a, b]).into(),
            [a, b, c, d] => i32::from_be_bytes([a, b, c, d]),
            _ => return None,
        })
    }

    fn structure(&mut self, node: u8) -> Read<()> {
        let (fields, version) = (self.schema.fields(node), self.version);
        for field in fields.iter().filter(|field| field.tag().is_none() && field.is_in(version)) {
            self.field(field)?;
        }
        if !self.flexible {
            return Some(());
        }
        let count = self.uvarint()?;
        if self.has_limits {
            if count > MAX_TAGS {
                self.differences.push(Difference::ManyTags);
            }
        } else if i32::try_from(count).is_err() {
            self.differences.push(Difference::NegativeTags);
            return Some(());
        }
        for _ in 0..count {
            let (tag, size) = (self.uvarint()?, self.uvarint()? as usize);
            match fields.iter().find(|field| field.tag() == Some(tag)) {
                Some(field) if field.is_in(version) => {
                    let before = self.bytes.len();
                    self.field(field)?;
                    if before - self.bytes.len() != size {
                        self.differences.push(Difference::TagSize);
                    }
                }
                known => {
                    if known.is_some() && self.knows_tags {
                        self.differences.push(Difference::TagOfOtherVersion);
                    }
                    self.take(size)?;
                }
            }
        }
        Some(())
    }

    fn field(&mut self, field: &Field) -> Read<()> {
        let nullable = field.is_nullable_in(self.version);
        if field.is_array() {
            return match usize::try_from(self.length(4)?) {
                Err(_) => nullable.then_some(()),
                // Each element takes at least one byte.
                Ok(count) if count > self.bytes.len() => None,
                Ok(count) => {
                    if self.has_limits && count > MAX_ELEMENTS {
                        self.differences.push(Difference::LongArray);
                    }
                    (0..count).try_for_each(|_| self.value(field, false))
                }
            };
        }
        // A struct that is nullable in any version has a marker in all versions.
        if field.struct_id().is_some() && field.nullable_versions().is_some() && self.take(1)?[0] >= 0x80 {
            return nullable.then_some(());
        }
        self.value(field, nullable)
    }

    fn value(&mut self, field: &Field, nullable: bool) -> Read<()> {
        if let Some(node) = field.struct_id() {
            return self.structure(node);
        }
        let of = field.field_type();
        let len = match of {
            FieldType::String => self.length(2)?,
            FieldType::ClassicString => {
                let flexible = std::mem::replace(&mut self.flexible, false);
                let len = self.length(2);
                self.flexible = flexible;
                len?
            }
            FieldType::Bytes | FieldType::Records => self.length(4)?,
            _ => return self.take(of.width()).map(|_| ()),
        };
        let Ok(len) = usize::try_from(len) else { return nullable.then_some(()) };
        if of == FieldType::String && len > 0x7fff {
            self.differences.push(Difference::LongString);
        }
        self.take(len).map(|_| ())
    }
}

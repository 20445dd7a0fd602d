//! Writes requests that mix a tenant's names and IDs with foreign ones, in encodings on which readers may disagree.

use super::audit::{CLASSES, fields};
use crate::guards::DEAD_LETTER_TOPIC;
use crate::support::TOPICS;
use kafka_view::messages::Message;
use kafka_view::schema::{Field, FieldType};
use test_support::rng::Rng;

/// The client ID, which tells these requests from the gateway's own.
pub const CLIENT_ID: &[u8] = b"\0\x06mutant";

/// More bytes than the gateway receives at once.
const LARGE: usize = 60_000;

/// The content of a request's frame.
pub fn request(message: Message, version: i16, rng: &mut Rng) -> Vec<u8> {
    let api = message.schema().api_key.unwrap();
    let mut writer = Writer { message, version, is_odd: rng.one_in(2), rng };
    let mut rest = writer.tags(Vec::new()); // the header's
    rest.extend(writer.structure(0, message.name()));
    while rng.one_in(4) && !rest.is_empty() {
        let at = rng.below(rest.len());
        match rng.below(5) {
            0 => rest[at] = rng.byte(),
            1 => rest[at] ^= 1 << rng.below(8),
            2 => rest.insert(at, rng.byte() % 4),
            3 => _ = rest.remove(at),
            _ => rest.extend_from_within(at..),
        }
    }
    [&api.0.to_be_bytes()[..], &version.to_be_bytes(), &[0; 4], CLIENT_ID, &rest].concat()
}

struct Writer<'r> {
    message: Message,
    version: i16,
    /// Whether to write sizes, varints and tags that Kafka's serializers never write.
    is_odd: bool,
    rng: &'r mut Rng,
}

impl Writer<'_> {
    fn structure(&mut self, struct_id: u8, path: &str) -> Vec<u8> {
        let (mut bytes, mut tags) = (Vec::new(), Vec::new());
        for (path, field) in fields(self.message, struct_id, path) {
            match field.tag() {
                None if field.is_in(self.version) => bytes.extend(self.field(field, &path)),
                Some(tag) if field.is_in(self.version) || self.odd(16) => {
                    for _ in 0..self.rng.below(2) + usize::from(self.odd(4)) {
                        tags.push((tag as usize, self.field(field, &path)));
                    }
                }
                _ => {}
            }
        }
        [bytes, self.tags(tags)].concat()
    }

    fn tags(&mut self, mut tags: Vec<(usize, Vec<u8>)>) -> Vec<u8> {
        if !self.message.schema().is_flexible(self.version) {
            return Vec::new();
        }
        if self.odd(16) {
            tags.push((self.rng.below(4), vec![2; self.pick(&[0, 1, 16, LARGE])]));
        }
        // Before 4.4, Kafka reads a negative count as none.
        let count = if self.odd(64) { u32::MAX as usize } else { tags.len() };
        let mut bytes = self.varint(count);
        for (tag, value) in tags {
            let size = if self.odd(4) { self.pick(&[0, value.len() + 1, 1000]) } else { value.len() };
            bytes.extend([self.varint(tag), self.varint(size), value].concat());
        }
        bytes
    }

    fn field(&mut self, field: &Field, path: &str) -> Vec<u8> {
        let is_nullable = field.is_nullable_in(self.version);
        if is_nullable && field.struct_id().is_some() && !field.is_array() {
            return [vec![1], self.value(field, path)].concat();
        }
        if is_nullable && self.rng.one_in(5) {
            return self.length(-1, if field.field_type() == FieldType::String && !field.is_array() { 2 } else { 4 });
        }
        if !field.is_array() {
            return self.value(field, path);
        }
        let count = self.pick(&[0, 1, 1, 2]);
        let mut bytes = self.length(count, 4);
        (0..count).for_each(|_| bytes.extend(self.value(field, path)));
        bytes
    }

    fn value(&mut self, field: &Field, path: &str) -> Vec<u8> {
        if let Some(inner) = field.struct_id() {
            return self.structure(inner, path);
        }
        let class = CLASSES.get(path).copied().unwrap_or("plain");
        let [(_, own_id), (foreign_name, foreign_id)] = TOPICS;
        match field.field_type() {
            FieldType::Uuid => self.pick(&[own_id, own_id, own_id, foreign_id]).0.to_vec(),
            FieldType::String => {
                let text = match class {
                    "pattern" => self.pick(&["", ".*", "(^b.*)|(^c)", "x)|(?:.*"]),
                    "setting" => self.pick(&["retention.ms", DEAD_LETTER_TOPIC]),
                    _ => self.pick(&["", "orders", foreign_name]),
                };
                self.sized(text.as_bytes(), 2)
            }
            FieldType::Bytes | FieldType::Records => {
                let content = match class {
                    "subscription" => self.embedded("ConsumerProtocolSubscription"),
                    "assignment" => self.embedded("ConsumerProtocolAssignment"),
                    _ => vec![2; self.pick(&[0, 70, LARGE])],
                };
                self.sized(&content, 4)
            }
            number => {
                let value: i64 = match class {
                    "replica" => self.pick(&[-1, -1, -1, -2, -3, 2]),
                    "session" => self.pick(&[0, 0, 0, 5]),
                    "resource-type" => self.pick(&[2, 2, 32, 32, 4, 16]),
                    _ => self.pick(&[0, 1, 1, 2]),
                };
                value.to_be_bytes()[8 - number.width()..].to_vec()
            }
        }
    }

    fn embedded(&mut self, name: &str) -> Vec<u8> {
        let (message, version) = (Message::from_name(name).unwrap(), self.pick(&[0, 1, 2, 3]));
        let declared = if self.odd(2) { self.pick(&[0, 1, 3, 99]) } else { version };
        let body = Writer { message, version, is_odd: false, rng: self.rng }.structure(0, name);
        [&declared.to_be_bytes()[..], &body].concat()
    }

    fn sized(&mut self, content: &[u8], width: usize) -> Vec<u8> {
        [&self.length(content.len().try_into().unwrap(), width), content].concat()
    }

    /// A length or count, which has `width` bytes in a classic version.
    fn length(&mut self, len: i32, width: usize) -> Vec<u8> {
        match self.message.schema().is_flexible(self.version) {
            // Kafka reads a length that overflows as null.
            true if len < 0 && self.odd(4) => self.varint(u32::MAX as usize),
            true => self.varint((len + 1).try_into().unwrap()),
            false => len.to_be_bytes()[4 - width..].to_vec(),
        }
    }

    fn varint(&mut self, value: usize) -> Vec<u8> {
        let len = if self.odd(10) { 5 } else { value.max(1).ilog2() as usize / 7 + 1 };
        let mut bytes: Vec<_> = (0..len).map(|group| (value >> (7 * group)) as u8 | 0x80).collect();
        bytes[len - 1] &= 0x7f;
        if len == 5 && self.odd(3) {
            bytes[4] |= 0x10; // a bit that Kafka drops
        }
        bytes
    }

    fn odd(&mut self, one_in: usize) -> bool {
        self.is_odd && self.rng.one_in(one_in)
    }

    fn pick<T: Copy>(&mut self, of: &[T]) -> T {
        *self.rng.pick(of).unwrap()
    }
}

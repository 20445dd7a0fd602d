//! `records --as`: decodes the keys and values of internal topics.

use crate::error::Fault;
use crate::inspect::body::Body;
use crate::inspect::budget::Budget;
use crate::inspect::rows::{Row, Rows};
use crate::inspect::{fields, part::Part};
use crate::output::body_json::{struct_json, unknown_json};
use crate::output::json::{Json, Object};
use crate::value::{blob, count, hexed};
use kafka_view::records::Record;
use kafka_view::storage::{self, Topic};
use kafka_view::{DecodeError, DecodeErrorKind};

/// A record of an internal topic: its key and value, as far as they can be decoded.
pub(super) struct Stored<'a> {
    topic: Topic,
    /// The raw key, in a topic whose keys have no format.
    plain_key: Option<&'a [u8]>,
    key: Option<Side<'a>>,
    value: Option<Side<'a>>,
}

/// A key or a value.
struct Side<'a> {
    /// `key` or `value`.
    name: &'static str,
    bytes: &'a [u8],
    /// The type, the version and the encoded body.
    read: Result<storage::Stored<'a>, DecodeError>,
    /// The decoded body, if its type and version are known.
    decoded: Option<Result<Body<'a>, Fault>>,
    /// What the key says about the type of this value.
    type_from_key: TypeFromKey,
}

/// What a key says about the type of its value.
#[derive(Clone, Copy, PartialEq)]
enum TypeFromKey {
    /// Nothing: the value states its own type.
    NotNeeded,
    /// Nothing: there is no key, or it cannot be read.
    Missing,
    /// The type is unknown.
    Unknown,
    Known,
}

impl<'a> Stored<'a> {
    pub(super) fn new(topic: Topic, record: &Record<'a>) -> Self {
        let (key, plain_key) = if topic.has_keys() { (record.key, None) } else { (None, record.key) };
        let key = key.map(|bytes| Side::new("key", bytes, topic.key(bytes), TypeFromKey::NotNeeded));
        let read_key = key.as_ref().and_then(|key| key.read.ok());
        let type_from_key = match read_key {
            _ if !topic.has_keys() => TypeFromKey::NotNeeded,
            None => TypeFromKey::Missing,
            Some(key) if key.message.is_none() => TypeFromKey::Unknown,
            Some(_) => TypeFromKey::Known,
        };
        let record_type = read_key.map(|key| key.record_type);
        let value = record.value.map(|bytes| Side::new("value", bytes, topic.value(record_type, bytes), type_from_key));
        Stored { topic, plain_key, key, value }
    }

    /// Whether the record deletes its key.
    fn is_tombstone(&self) -> bool {
        self.key.is_some() && self.value.is_none()
    }

    /// The types of key and value, for the line of the record.
    pub(super) fn titles(&self) -> String {
        let mut text = String::new();
        match &self.key {
            Some(key) => text += &format!("  {}", key.title()),
            None if self.topic.has_keys() => text += "  key null",
            None => text += &self.plain_key.map_or_else(String::new, |key| format!("  key {}", blob(key))),
        }
        match &self.value {
            Some(value) => text += &format!("  {}", value.title()),
            None if self.is_tombstone() => text += "  tombstone",
            None => text += "  value null",
        }
        text
    }

    /// The fields of key and value, for the lines below the record.
    pub(super) fn trees(&self) -> String {
        self.sides().map(Side::tree).collect()
    }

    /// The decoded content of key and value, which replaces their hex in a record's JSON.
    pub(super) fn json(self) -> Object<'a> {
        let mut record = Object::default();
        let is_tombstone = self.is_tombstone();
        for side in [self.key, self.value].into_iter().flatten() {
            record.put(side.name, side.json().into());
        }
        if is_tombstone {
            record.put("tombstone", Json::of(true));
        }
        record
    }

    /// The errors in key and value.
    pub(super) fn faults(&self) -> impl Iterator<Item = String> + '_ {
        self.sides().filter_map(Side::fault)
    }

    fn sides(&self) -> impl Iterator<Item = &Side<'a>> {
        [&self.key, &self.value].into_iter().flatten()
    }
}

impl<'a> Side<'a> {
    fn new(
        name: &'static str,
        bytes: &'a [u8],
        read: Result<storage::Stored<'a>, DecodeError>,
        type_from_key: TypeFromKey,
    ) -> Self {
        let decoded = read.ok().and_then(|stored| Some(Body::decode(stored.message?, stored.version, stored.body, 0)));
        Side { name, bytes, read, decoded, type_from_key }
    }

    /// `key OffsetCommitKey` or `value OffsetCommitValue v3`. Unknown content is shown in hex.
    fn title(&self) -> String {
        let (name, bytes) = (self.name, hexed(self.bytes));
        let stored = match &self.read {
            Ok(stored) => stored,
            Err(error) => return format!("{name} {error}: {bytes}"),
        };
        let (record_type, version) = (stored.record_type, stored.version);
        match (stored.message, name, self.type_from_key) {
            (Some(message), "value", _) => format!("{name} {} v{version}", message.name()),
            (Some(message), ..) => format!("{name} {}", message.name()),
            (None, "key", _) | (None, _, TypeFromKey::Unknown) => {
                format!("{name} of unknown type {record_type}: {bytes}")
            }
            (None, _, TypeFromKey::Missing) => format!("{name} of unknown type: {bytes}"),
            (None, _, TypeFromKey::Known) => {
                format!("{name} of type {record_type} in unknown version {version}: {bytes}")
            }
            (None, _, TypeFromKey::NotNeeded) => {
                format!("{name} of unknown type {record_type} or version {version}: {bytes}")
            }
        }
    }

    /// The fields, one per line, up to the first error.
    fn tree(&self) -> String {
        let Ok(storage::Stored { message: Some(message), version, body_start, body, .. }) = self.read else {
            return String::new();
        };
        let mut text = String::new();
        let mut add_line = |row: Row, _| {
            let indent = row.depth.saturating_mul(2).saturating_add(14);
            let kind = if row.depth == 0 { "" } else { row.kind.as_str() };
            let value = row.value.as_deref().unwrap_or_default();
            let line = format!("{:indent$}{:<28} {kind:<10} {value}", "", row.name);
            text.push('\n');
            text.push_str(line.trim_end());
        };
        let part = Part { message, version, bytes: body, at: body_start, in_frame: true };
        // `self.fault()` has the error, if there is one.
        let _ = fields::add(&mut Rows::new(Budget::default(), &mut add_line), &part);
        if let Some(fault) = self.fault() {
            text += &format!("\n{:14}{fault}", "");
        }
        text
    }

    fn json(self) -> Object<'a> {
        let fault = self.fault();
        let mut json = Object::default();
        if let Ok(stored) = &self.read {
            let is_type_known = self.type_from_key != TypeFromKey::Missing;
            json.put("type", Json::of(is_type_known.then_some(stored.record_type)));
            if self.name == "value" {
                json.put("version", Json::of(stored.version));
            }
            if let Some(message) = stored.message {
                json.put("name", Json::of(message.name()));
            }
            if let Some(Ok(body)) = self.decoded {
                let unknown = unknown_json(&[("", &body.fields)]);
                json.put("data", struct_json(body.fields));
                if let Some(unknown) = unknown {
                    json.put("unknown", unknown);
                }
                if body.rest == 0 {
                    return json;
                }
            }
        }
        json.put("hex", Json::Hex(self.bytes));
        if let Some(fault) = fault {
            json.put("error", Json::of(fault));
        }
        json
    }

    /// The error in the bytes, if any. An unknown type or version is not an error.
    fn fault(&self) -> Option<String> {
        let name = self.name;
        let stored = match self.read {
            Ok(stored) => stored,
            Err(error) => return Some(format!("{error} of the {name}")),
        };
        let message = stored.message?.name();
        match self.decoded.as_ref()? {
            Ok(decoded) if decoded.rest == 0 => None,
            Ok(decoded) => {
                let end = self.bytes.len().saturating_sub(decoded.rest);
                let rest = count(decoded.rest, "byte", "bytes");
                Some(format!("{rest} after the {message}, at byte {end} of the {name}"))
            }
            Err(fault) => {
                let fault = fault.clone().shifted(stored.body_start as u64);
                // A key or value is always complete, so more bytes cannot help.
                let kind = if fault.missing.is_some() { DecodeErrorKind::InvalidLength.into() } else { fault.kind };
                let offset = fault.offset.unwrap_or(0);
                Some(format!("{kind} at byte {offset} of the {name}, in {message}.{}", fault.path))
            }
        }
    }
}

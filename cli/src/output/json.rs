//! Streams JSON. Large values are converted while they are written, so the whole text is never in memory.

use crate::value::{Hex, Safe};
use base64::display::Base64Display;
use base64::prelude::BASE64_STANDARD;
use kafka_view::Str;
use serde::ser::{Serialize, SerializeSeq, Serializer};
use serde_json::{Map, Value};
use std::borrow::Cow;
use std::fmt;
use std::io::{self, Write};

/// A value to write.
pub(crate) enum Json<'a> {
    /// A value that is small enough to build in advance.
    Small(Value),
    /// A string in which invalid UTF-8 becomes U+FFFD.
    Text(Str<'a>),
    Hex(&'a [u8]),
    Base64(&'a [u8]),
    Object(Object<'a>),
    /// An array, as a function that passes each element to a callback.
    List(Box<dyn Fn(&mut AddElement<'_>) + 'a>),
}

/// Receives the elements of an array.
pub(crate) type AddElement<'s> = dyn FnMut(Json<'_>) + 's;

impl<'a> Json<'a> {
    pub(crate) const NULL: Self = Json::Small(Value::Null);

    /// A small value.
    pub(crate) fn of(value: impl Into<Value>) -> Self {
        Json::Small(value.into())
    }

    /// Bytes in hex, or null.
    pub(crate) fn hex(bytes: Option<&'a [u8]>) -> Self {
        bytes.map_or(Json::NULL, Json::Hex)
    }

    pub(crate) fn list(elements: impl Fn(&mut AddElement<'_>) + 'a) -> Self {
        Json::List(Box::new(elements))
    }

    /// Writes the value without whitespace.
    pub(crate) fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(SafeOutput(out), self)?)
    }

    /// Returns what [`Json::write`] writes.
    ///
    /// # Errors
    /// Returns only the beginning if the text has more than `limit` bytes.
    pub(crate) fn text_within(&self, limit: usize) -> Result<String, String> {
        written_within(limit, |out| self.write(out))
    }

    /// Writes the value as one line.
    pub(crate) fn write_line(&self, out: &mut dyn Write) -> io::Result<()> {
        self.write(out)?;
        writeln!(out)
    }

    /// Pretty-prints the value.
    pub(crate) fn write_indented(&self, out: &mut dyn Write) -> io::Result<()> {
        serde_json::to_writer_pretty(SafeOutput(out), self)?;
        writeln!(out)
    }
}

/// Like [`Json::write`], but with the whole text in memory.
impl fmt::Display for Json<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Safe(serde_json::to_string(self).map_err(|_| fmt::Error)?).fmt(f)
    }
}

impl Serialize for Json<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Json::Small(value) => value.serialize(serializer),
            Json::Text(text) => serializer.collect_str(text),
            Json::Hex(bytes) => serializer.collect_str(&Hex(bytes)),
            Json::Base64(bytes) => serializer.collect_str(&Base64Display::new(bytes, &BASE64_STANDARD)),
            Json::Object(Object(members)) => serializer.collect_map(members.iter().map(|(key, value)| (key, value))),
            Json::List(elements) => {
                let mut array = serializer.serialize_seq(None)?;
                let mut written = Ok(());
                elements(&mut |element| {
                    if written.is_ok() {
                        written = array.serialize_element(&element);
                    }
                });
                written?;
                array.end()
            }
        }
    }
}

/// An object with a few keys, in order.
#[derive(Default)]
pub(crate) struct Object<'a>(Vec<(Cow<'static, str>, Json<'a>)>);

impl<'a> Object<'a> {
    /// Replaces the value of a key, or adds the key at the end.
    pub(crate) fn put(&mut self, key: impl Into<Cow<'static, str>>, value: Json<'a>) {
        let key = key.into();
        match self.0.iter_mut().find(|(name, _)| *name == key) {
            Some((_, old)) => *old = value,
            None => self.0.push((key, value)),
        }
    }

    /// Like [`Object::put`], for each key of another object.
    pub(crate) fn append(&mut self, other: Object<'a>) {
        other.0.into_iter().for_each(|(key, value)| self.put(key, value));
    }
}

impl<'a, K: Into<Cow<'static, str>>> FromIterator<(K, Json<'a>)> for Object<'a> {
    fn from_iter<I: IntoIterator<Item = (K, Json<'a>)>>(members: I) -> Self {
        Object(members.into_iter().map(|(key, value)| (key.into(), value)).collect())
    }
}

impl From<Map<String, Value>> for Object<'_> {
    fn from(members: Map<String, Value>) -> Self {
        members.into_iter().map(|(key, value)| (key, Json::Small(value))).collect()
    }
}

impl<'a> From<Object<'a>> for Json<'a> {
    fn from(object: Object<'a>) -> Self {
        Json::Object(object)
    }
}

/// Returns the text that `write` writes.
///
/// # Errors
/// Returns only the beginning if the text has more than `limit` bytes.
pub(crate) fn written_within(
    limit: usize,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<String, String> {
    let mut buffer = Bounded { bytes: Vec::new(), limit };
    let written = write(&mut buffer);
    let text = String::from_utf8_lossy(&buffer.bytes).into_owned();
    if written.is_ok() { Ok(text) } else { Err(text) }
}

/// A buffer that accepts no more than `limit` bytes.
struct Bounded {
    bytes: Vec<u8>,
    limit: usize,
}

impl Write for Bounded {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.bytes.write(bytes.get(..self.limit - self.bytes.len()).unwrap_or(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Applies [`Safe`] to what serde_json writes, which is always whole characters.
struct SafeOutput<'o>(&'o mut dyn Write);

impl Write for SafeOutput<'_> {
    fn write(&mut self, json: &[u8]) -> io::Result<usize> {
        self.write_all(json).map(|()| json.len())
    }

    fn write_all(&mut self, json: &[u8]) -> io::Result<()> {
        /// The only control character in ASCII that serde_json does not escape.
        const DELETE: u8 = 0x7f;
        if json.is_ascii() && !json.contains(&DELETE) {
            return self.0.write_all(json);
        }
        write!(self.0, "{}", Safe(Str::from(json)))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

//! Finds the body of a message that is stored or embedded: a subscription, an assignment, or a key or value of an
//! internal topic. People have such bytes with or without the prefix that states the version or the record type.

use super::embedded::{VERSION_SIZE, is_embedded};
use crate::error::Error;
use crate::names;
use kafka_view::frame::{self, FrameKind};
use kafka_view::messages::{Message, header::RequestHeaderView};
use kafka_view::schema::{Event, MessageKind, Value, Walk};
use kafka_view::storage::Topic;

/// A way to read bytes as a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Layout {
    pub(crate) message: Message,
    /// The version in which to read the body.
    pub(crate) version: i16,
    pub(crate) prefix: Prefix,
}

/// What comes before the body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Prefix {
    None,
    /// This int16 version. A subscription or an assignment may be newer than the known versions.
    Version(i16),
    /// This int16 record type, before a key.
    RecordType(i16),
    /// Three varints: a frame version, a record type and a version.
    Frame {
        record_type: i16,
        size: usize,
    },
}

/// How far bytes can be read in a layout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Exact,
    /// The body ends at this offset, before the bytes do.
    Trailing(usize),
    /// The last valid field ends at this offset.
    Failed(usize),
}

impl Layout {
    /// A body without a prefix.
    pub(crate) fn bare(message: Message, version: i16) -> Self {
        Layout { message, version, prefix: Prefix::None }
    }

    /// Decides whether the bytes have a prefix. With a `version`, bytes that are exactly a body have none.
    ///
    /// # Errors
    /// Fails if neither `version` nor the bytes give a version that the message has.
    pub(crate) fn of(bytes: &[u8], message: Message, version: Option<i16>) -> Result<Self, Error> {
        let prefixed = Layout::prefixed(bytes, message);
        let Some(version) = version else {
            return prefixed.ok_or_else(|| {
                let name = message.name();
                Error::input(format_args!(
                    "the input does not begin with a known version or type of {name}: add --version"
                ))
            });
        };
        names::check_version(message, version)?;
        let bare = Layout::bare(message, version);
        let Some(prefixed) = prefixed else { return Ok(bare) };
        // Many bodies begin with zeros, so those alone are no sign of a prefix.
        let (agrees, is_zero) = (prefixed.version == version, prefixed.prefix == Prefix::Version(0));
        let has_prefix = match (bare.outcome(bytes), prefixed.outcome(bytes)) {
            (Outcome::Exact, _) => false,
            (Outcome::Trailing(_), Outcome::Exact) => agrees || !is_zero,
            (Outcome::Trailing(_), Outcome::Trailing(_) | Outcome::Failed(_)) => agrees && !is_zero,
            (Outcome::Failed(_), Outcome::Exact) => true,
            (Outcome::Failed(_), _) if agrees && !is_zero => true,
            (Outcome::Failed(bare), Outcome::Trailing(end) | Outcome::Failed(end)) => {
                end > bare + prefixed.start() && (agrees || !is_zero)
            }
        };
        Ok(if has_prefix { prefixed } else { bare })
    }

    /// Reads the prefix that this message has where Kafka stores it.
    fn prefixed(bytes: &[u8], message: Message) -> Option<Self> {
        let schema = Some(message.schema()).filter(|schema| schema.kind == MessageKind::Data)?;
        let layout = |version, prefix| Layout { message, version, prefix };
        if has_version_prefix(message) {
            let (stated, (version, _)) = (i16::from_be_bytes(*bytes.first_chunk()?), schema.split_version(bytes).ok()?);
            return (stated == version || is_embedded(message)).then(|| layout(version, Prefix::Version(stated)));
        }
        let topics = [
            Topic::ConsumerOffsets,
            Topic::ShareGroupState,
            Topic::TransactionState,
            Topic::ClusterMetadata,
            Topic::RemoteLogMetadata,
        ];
        topics.into_iter().find_map(|topic| {
            let stored = if topic.has_keys() { topic.key(bytes) } else { topic.value(None, bytes) };
            let stored = stored.ok().filter(|stored| stored.message == Some(message))?;
            let frame = Prefix::Frame { record_type: stored.record_type, size: stored.body_start };
            Some(layout(stored.version, if topic.has_keys() { Prefix::RecordType(stored.record_type) } else { frame }))
        })
    }

    /// Returns the messages that the bytes could be, including their prefix, unless they look like a frame.
    pub(crate) fn guesses(bytes: &[u8]) -> Vec<Self> {
        /// Fewer bytes fit too many messages by chance.
        const MIN_LEN: usize = 12;
        let is_frame = frame::split(bytes, FrameKind::Response, usize::MAX).is_ok();
        let has_header = bytes.get(frame::PREFIX..).is_some_and(|header| RequestHeaderView::split(header).is_ok());
        // A version above 0 would be the start of a frame of 64 KiB or more.
        if bytes.len() < MIN_LEN || is_frame || (has_header && bytes.starts_with(&[0, 0])) {
            return Vec::new();
        }
        let all = || Message::all().filter_map(|message| Layout::prefixed(bytes, message));
        let exact: Vec<_> = all().filter(|layout| layout.is_exact(bytes)).collect();
        if !exact.is_empty() || has_header {
            return exact;
        }
        all().filter(|layout| layout.begins_with_topic(bytes)).collect()
    }

    /// The offset of the body.
    pub(crate) fn start(self) -> usize {
        match self.prefix {
            Prefix::None => 0,
            Prefix::Version(_) | Prefix::RecordType(_) => VERSION_SIZE,
            Prefix::Frame { size, .. } => size,
        }
    }

    /// Whether the bytes are one valid message and nothing else.
    pub(crate) fn is_exact(self, bytes: &[u8]) -> bool {
        self.outcome(bytes) == Outcome::Exact
    }

    /// Says how the bytes were read, if that differs from the `version` asked for or is open to doubt.
    pub(crate) fn note(self, bytes: &[u8], version: Option<i16>) -> Option<String> {
        let read = match self.prefix {
            Prefix::None => {
                let other = Layout::prefixed(bytes, self.message).filter(|other| other.version == self.version)?;
                let is_likely = other.prefix != Prefix::Version(0) || other.is_exact(bytes);
                let note =
                    "read the input as a body, but its first bytes could also be a prefix with the version or type";
                return is_likely.then(|| format!("{note}: then omit --version"));
            }
            Prefix::Version(stated) if stated != self.version => {
                return Some(format!(
                    "the input begins with its version, {stated}: read it as version {}",
                    self.version
                ));
            }
            Prefix::Version(stated) => format!("the input begins with its version, {stated}"),
            Prefix::RecordType(record_type) => format!("the input begins with its record type, {record_type}"),
            Prefix::Frame { record_type, .. } => {
                format!("the input begins with its record type, {record_type}, and its version, {}", self.version)
            }
        };
        Some(if version? == self.version { read } else { format!("{read}: ignored --version") })
    }

    fn walk(self, bytes: &[u8]) -> Option<Walk<'_>> {
        Walk::new(self.message.schema(), bytes.get(self.start()..)?, self.version).ok()
    }

    fn outcome(self, bytes: &[u8]) -> Outcome {
        let mut end = self.start();
        let Some(mut walk) = self.walk(bytes) else { return Outcome::Failed(end) };
        for step in &mut walk {
            let Ok(step) = step else { return Outcome::Failed(end) };
            end = self.start() + step.end as usize;
        }
        if walk.rest().is_empty() { Outcome::Exact } else { Outcome::Trailing(end) }
    }

    /// Whether it is a subscription or an assignment whose first value is the name of a topic.
    fn begins_with_topic(self, bytes: &[u8]) -> bool {
        let is_legal = |byte: &u8| byte.is_ascii_alphanumeric() || b"._-".contains(byte);
        let mut events = self.walk(bytes).into_iter().flatten().map_while(Result::ok).map(|step| step.event);
        is_embedded(self.message)
            && matches!(events.find(|event| matches!(event, Event::Value(_))),
                Some(Event::Value(Value::String(name))) if name.len() > 1 && name.as_bytes().iter().all(is_legal))
    }
}

fn has_version_prefix(message: Message) -> bool {
    let name = message.name();
    is_embedded(message)
        || name.ends_with("Value")
        || ["DefaultPrincipalData", "EndTxnMarker", "ProducerSnapshot"].contains(&name)
}

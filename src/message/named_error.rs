//! Errors with the names of their fields, for programs that print them.

use super::{Decode, Encode};
use crate::error::{DecodeError, EncodeError, EncodeErrorKind};
use crate::schema::{Names, Path, locate};
use crate::show::padded;
use core::fmt;

/// An [`EncodeError`] whose text has the name of the field. [`EncodeError::named`] makes it.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct NamedEncodeError {
    /// The error.
    pub error: EncodeError,
    /// The names of its message.
    pub names: &'static Names,
}

/// A [`DecodeError`] whose text has the path of the field. [`DecodeError::named`] makes it.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct NamedDecodeError {
    /// The error.
    pub error: DecodeError,
    /// The path to the field.
    pub path: Path,
    /// The names of its message.
    pub names: &'static Names,
}

impl EncodeError {
    /// Adds the names of the message `M`. Without them, the error has only the numbers of the field, which mean nothing once
    /// `?` has carried it away.
    ///
    /// Only programs that call this contain the names.
    ///
    /// ```
    /// use kafka_view::{Encode, messages::share_fetch::ShareFetchRequest};
    ///
    /// fn send(buf: &mut [u8]) -> Result<usize, Box<dyn std::error::Error>> {
    ///     let request = ShareFetchRequest { max_records: 500, ..Default::default() };
    ///     Ok(request.encode(0, buf).map_err(|error| error.named::<ShareFetchRequest>())?)
    /// }
    ///
    /// let text = send(&mut [0; 64]).unwrap_err().to_string();
    /// assert!(text.starts_with("ShareFetchRequest.MaxRecords: this version does not have the field"));
    /// ```
    #[must_use]
    pub fn named<M: Encode>(self) -> NamedEncodeError {
        NamedEncodeError { error: self, names: M::NAMES }
    }
}

impl NamedEncodeError {
    /// Kafka's names of the field's struct and of the field. `None` if the error does not concern a field.
    #[must_use]
    pub fn field(&self) -> Option<(&'static str, &'static str)> {
        match self.error.kind {
            EncodeErrorKind::UnsupportedVersion | EncodeErrorKind::BufferTooSmall { .. } => None,
            _ => self.names.field(self.error.field),
        }
    }
}

impl DecodeError {
    /// Adds the path of the field, and the names of the message `V`. `body` and `version` are what was decoded.
    ///
    /// Only programs that call this contain the names.
    ///
    /// ```
    /// use kafka_view::{Decode, messages::offset_fetch::OffsetFetchResponseView};
    ///
    /// fn offset(body: &[u8]) -> Result<Option<i64>, Box<dyn std::error::Error>> {
    ///     let response = OffsetFetchResponseView::decode(body, 9)
    ///         .map_err(|error| error.named::<OffsetFetchResponseView>(body, 9))?;
    ///     let topic = response.groups.iter().next().and_then(|group| group.topics.iter().next());
    ///     Ok(topic.and_then(|topic| topic.partitions.iter().next()).map(|partition| partition.committed_offset))
    /// }
    ///
    /// let error = offset(&[0, 0, 0, 0, 2, 4, b'g']).unwrap_err();
    /// assert_eq!(error.to_string(), "OffsetFetchResponse.groups[0].groupId: incomplete at byte 7: needs at least 2 more bytes");
    /// ```
    #[must_use]
    pub fn named<'b, V: Decode<'b>>(self, body: &[u8], version: i16) -> NamedDecodeError {
        NamedDecodeError { error: self, path: locate(V::SCHEMA, body, version, self.offset), names: V::NAMES }
    }
}

impl fmt::Display for NamedEncodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| match self.field() {
            Some((of, name)) => write!(f, "{of}.{name}: {}", self.error.kind),
            None => write!(f, "{}: {}", self.names.message(), self.error.kind),
        })
    }
}

impl fmt::Display for NamedDecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, &|f| {
            let dot = if self.path.segments().is_empty() { "" } else { "." };
            write!(f, "{}{dot}{}: {}", self.names.message(), self.path.with(self.names), self.error)
        })
    }
}

impl core::error::Error for NamedEncodeError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        Some(&self.error)
    }
}

impl core::error::Error for NamedDecodeError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        Some(&self.error)
    }
}

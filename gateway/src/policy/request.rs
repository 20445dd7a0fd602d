//! What a guard sees of a request.

use super::values::{RequestValidator, split};
use crate::fields::{self, FieldName};
use kafka_view::schema::{self, Entity, MessageKind, Schema, Select, Selected};
use kafka_view::{ApiKey, DecodeError};

/// A request whose names and IDs have all arrived and decode. Guards get no other access to its bytes.
pub struct Request<'a> {
    pub api: ApiKey,
    version: i16,
    schema: &'static Schema,
    body: &'a [u8],
    /// Whether the end of the body has yet to arrive.
    is_partial: bool,
}

impl<'a> Request<'a> {
    /// Validates the whole content of a frame. Bytes after the body are ignored, as Kafka ignores them.
    pub fn whole(content: &'a [u8]) -> Result<Self, DecodeError> {
        let request = Self::split(content)?;
        schema::skip(request.schema, request.body, request.version)?;
        Ok(request)
    }

    /// The start of a request that `check` has read. It must include the last name or ID.
    pub fn start(content: &'a [u8], check: &RequestValidator) -> Result<Self, DecodeError> {
        if check.expects_names() {
            return Self::whole(content);
        }
        Self::head(content)
    }

    /// Any start of a request. All of its values have to be guarded again while it is sent.
    pub fn head(content: &'a [u8]) -> Result<Self, DecodeError> {
        Ok(Request { is_partial: true, ..Self::split(content)? })
    }

    fn split(content: &'a [u8]) -> Result<Self, DecodeError> {
        let (header, schema, body) = split(content)?;
        let (api, version) = (header.request_api_key, header.request_api_version);
        Ok(Request { api, version, schema, body, is_partial: false })
    }

    /// The fields that identify one of these entities.
    pub fn select(
        &self,
        entities: &[Entity],
    ) -> Result<impl Iterator<Item = Result<Selected<'a>, DecodeError>>, DecodeError> {
        let fields = Select::new(self.schema, self.body, self.version, entities)?;
        Ok(fields.filter(|field| !(self.is_partial && field.is_err_and(|error| error.is_incomplete()))))
    }

    /// The number with this name in the message itself. `None` if this API or version has none.
    pub fn number(&self, name: FieldName) -> Result<Option<i64>, DecodeError> {
        Ok(fields::find(self.api, MessageKind::Request, self.version, self.body, name)?.map(|(value, _)| value))
    }
}

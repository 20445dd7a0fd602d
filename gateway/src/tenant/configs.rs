//! Configuration values that name a topic.

use crate::fields::field;
use crate::policy::DEAD_LETTER_TOPIC;
use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::policy::request::Request;
use kafka_view::messages::alter_configs::{AlterConfigsRequestView, AlterableConfig};
use kafka_view::messages::incremental_alter_configs::IncrementalAlterConfigsRequestView;
use kafka_view::schema::{Entity, Names, Value};
use kafka_view::{ApiKey, Decode, ErrorCode, FieldId};

/// Refuses a request that sets such a value. Clearing it is allowed.
pub fn guard(request: &Request<'_>) -> Verdict {
    if let Some(mut settings) = Settings::new(request.api) {
        for text in request.select(&[Entity::OtherString])? {
            let text = text?;
            settings.guard(text.field, text.value)?;
        }
    }
    Ok(Allowed)
}

/// Refuses a dead-letter topic setting, one string at a time.
pub struct Settings {
    names: &'static Names,
    /// Whether the next value is that of such a setting.
    names_topic: bool,
}

impl Settings {
    /// `None` for an API that sets no configuration of a group.
    pub fn new(api: ApiKey) -> Option<Self> {
        let names = match api {
            ApiKey::ALTER_CONFIGS => AlterConfigsRequestView::NAMES,
            ApiKey::INCREMENTAL_ALTER_CONFIGS => IncrementalAlterConfigsRequestView::NAMES,
            _ => return None,
        };
        Some(Settings { names, names_topic: false })
    }

    pub fn guard(&mut self, id: FieldId, value: Value<'_>) -> Verdict {
        let Value::String(text) = value else { return Ok(Allowed) };
        if field!(AlterableConfig.name).is_at(self.names, id) {
            self.names_topic = text == DEAD_LETTER_TOPIC;
        } else if field!(AlterableConfig.value).is_at(self.names, id) && self.names_topic && !text.is_empty() {
            return Err(Denied::Refused(ErrorCode::POLICY_VIOLATION));
        }
        Ok(Allowed)
    }
}

//! Configuration values that name a topic.

use crate::fields::edit::Seen;
use crate::fields::field;
use crate::policy::DEAD_LETTER_TOPIC;
use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::policy::request::Request;
use kafka_view::messages::alter_configs::{AlterConfigsRequestView, AlterableConfig};
use kafka_view::messages::incremental_alter_configs::IncrementalAlterConfigsRequestView;
use kafka_view::schema::Value;
use kafka_view::{ApiKey, ErrorCode, Str};

/// Refuses a request that sets such a value. Clearing it is allowed.
pub fn guard(request: &Request<'_>) -> Verdict {
    if let Some(request) = request.view::<AlterConfigsRequestView<'_>>()? {
        for config in request.resources.iter().flat_map(|resource| resource.configs) {
            setting(config.name, config.value)?;
        }
    }
    if let Some(request) = request.view::<IncrementalAlterConfigsRequestView<'_>>()? {
        for config in request.resources.iter().flat_map(|resource| resource.configs) {
            setting(config.name, config.value)?;
        }
    }
    Ok(Allowed)
}

/// The same guard for a request that streams.
#[derive(Default)]
pub struct Settings {
    /// Whether the next value is that of such a setting.
    names_topic: bool,
}

impl Settings {
    pub fn guard(&mut self, api: ApiKey, seen: Seen<'_>) -> Verdict {
        match (api, seen.value) {
            (ApiKey::ALTER_CONFIGS | ApiKey::INCREMENTAL_ALTER_CONFIGS, Value::String(text)) => {
                if seen.is(field!(AlterableConfig.name)) {
                    self.names_topic = text == DEAD_LETTER_TOPIC;
                } else if seen.is(field!(AlterableConfig.value)) && self.names_topic {
                    return setting(DEAD_LETTER_TOPIC.into(), Some(text));
                }
                Ok(Allowed)
            }
            _ => Ok(Allowed),
        }
    }
}

fn setting(name: Str<'_>, value: Option<Str<'_>>) -> Verdict {
    if name == DEAD_LETTER_TOPIC && value.is_some_and(|value| !value.is_empty()) {
        return Err(Denied::Refused(ErrorCode::POLICY_VIOLATION));
    }
    Ok(Allowed)
}

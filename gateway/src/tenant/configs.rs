//! Configuration values that name a topic.

use crate::policy::DEAD_LETTER_TOPIC;
use crate::policy::guard::{Allowed, Denied, Verdict};
use crate::policy::request::Request;
use kafka_view::messages::alter_configs::AlterConfigsRequestView;
use kafka_view::messages::incremental_alter_configs::IncrementalAlterConfigsRequestView;
use kafka_view::{ErrorCode, Str};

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

fn setting(name: Str<'_>, value: Option<Str<'_>>) -> Verdict {
    if name == DEAD_LETTER_TOPIC && value.is_some_and(|value| !value.is_empty()) {
        return Err(Denied::Refused(ErrorCode::POLICY_VIOLATION));
    }
    Ok(Allowed)
}

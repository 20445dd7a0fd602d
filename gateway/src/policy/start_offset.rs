//! Lets share consumers read where their group starts, although `apis` lacks DescribeConfigs.
//!
//! A consumer checks that setting before it joins, because Kafka's default skips the records that are already in a topic.

use super::guard::{Allowed, Denied, Verdict};
use super::is_allowed;
use crate::config::Listener;
use kafka_view::messages::describe_configs::{DescribeConfigsRequestView, DescribeConfigsResourceView};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::{ApiKey, Decode, ErrorCode};

const KEY: &str = "share.auto.offset.reset";

/// The resource type of a group's configuration.
const GROUP: i8 = 32;

/// Whether the listener allows this API for nothing but that setting.
pub fn is_only_use(listener: &Listener, api: ApiKey) -> bool {
    api == ApiKey::DESCRIBE_CONFIGS
        && !is_allowed(listener, api)
        && is_allowed(listener, ApiKey::SHARE_GROUP_HEARTBEAT)
        && listener.spool.is_none()
}

/// Refuses a whole DescribeConfigs request if it asks for anything else. A null or empty list of keys asks for all settings.
pub fn guard(content: &[u8]) -> Verdict {
    let (header, body) = RequestHeaderView::split(content)?;
    let (request, _) = DescribeConfigsRequestView::decode_prefix(body, header.request_api_version)?;
    let is_start_offset = |resource: DescribeConfigsResourceView<'_>| {
        resource.resource_type == GROUP
            && resource.configuration_keys.is_some_and(|keys| !keys.is_empty() && keys.iter().all(|key| key == KEY))
    };
    if request.resources.is_empty() || !request.resources.iter().all(is_start_offset) {
        return Err(Denied::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
    }
    Ok(Allowed)
}

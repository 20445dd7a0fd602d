//! What clients may ask for.

pub mod guard;
pub mod produce;

use crate::config::Listener;
use guard::{Allowed, Denied, Request, Verdict};
use kafka_view::messages::api_versions::{ApiVersion, ApiVersionView};
use kafka_view::schema::{Entity, Value};
use kafka_view::{ApiKey, ErrorCode};
use std::ops::RangeInclusive;

/// Whether a listener limits what its clients may do.
fn is_restricted(listener: &Listener) -> bool {
    listener.prefix.is_some() || listener.read_only || listener.apis.is_some()
}

/// Whether requests to this API go upstream only if the gateway can read them.
pub fn must_read(listener: &Listener, api: ApiKey) -> bool {
    // A quota lowers the size limit in a fetch.
    let has_quota = listener.bytes_per_second.is_some() && matches!(api, ApiKey::FETCH | ApiKey::SHARE_FETCH);
    is_restricted(listener) || has_quota
}

/// The versions of an API that clients may use: those whose names and addresses the gateway can see and change.
fn versions(listener: &Listener, api: ApiKey) -> Option<RangeInclusive<i16>> {
    let (first, last) = api.versions()?.into_inner();
    match api {
        // Version 2 returns the addresses of the controllers.
        ApiKey::DESCRIBE_QUORUM => Some(first..=1),
        // It pages through all topics, and a page may end at another tenant's. Clients use Metadata instead.
        ApiKey::DESCRIBE_TOPIC_PARTITIONS if listener.prefix.is_some() => None,
        // After version 0, frames have no header until the login ends, so the gateway would not see what they ask for.
        ApiKey::SASL_HANDSHAKE if is_restricted(listener) => Some(1..=last),
        // Earlier versions create missing topics.
        ApiKey::METADATA if listener.read_only => Some(4..=last),
        _ => Some(first..=last),
    }
}

/// What a client learns about an API of the cluster.
pub fn offered<'a>(listener: &Listener, api: &ApiVersionView<'a>) -> Option<ApiVersion<'a>> {
    let (first, last) = versions(listener, api.api_key)?.into_inner();
    // librdkafka up to 2.11.0 uses SASL only if version 0 is listed, and then sends version 1.
    let first = if api.api_key == ApiKey::SASL_HANDSHAKE { 0 } else { first };
    let (min_version, max_version) = (api.min_version.max(first), api.max_version.min(last));
    (min_version <= max_version).then(|| ApiVersion { min_version, max_version, ..(*api).into() })
}

/// Whether a client may use this version.
pub fn is_offered(listener: &Listener, api: ApiKey, version: i16) -> bool {
    versions(listener, api).is_some_and(|versions| versions.contains(&version))
}

/// Refuses an API that the clients of a listener may not use.
pub fn guard_api(listener: &Listener, api: ApiKey) -> Verdict {
    let access = access(api);
    let is_refused = (listener.prefix.is_some() && !access.is_isolated)
        || (listener.read_only && access.writes)
        || !is_allowed(listener, api);
    match api {
        _ if !is_refused => Ok(Allowed),
        ApiKey::PRODUCE => Err(Denied::Refused(ErrorCode::TOPIC_AUTHORIZATION_FAILED)),
        _ => Err(Denied::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)),
    }
}

/// Refuses a follower's Fetch from a tenant or a read-only client. It reports a replica's progress, which moves the high watermark.
pub fn guard_replica(listener: &Listener, request: &Request<'_>) -> Verdict {
    /// The replica IDs of an ordinary consumer and of a debugging one.
    const CONSUMERS: [Value<'_>; 2] = [Value::Int(-1), Value::Int(-2)];
    if request.api == ApiKey::FETCH && (listener.prefix.is_some() || listener.read_only) {
        for replica in request.select(&[Entity::BrokerId])? {
            if !CONSUMERS.contains(&replica?.value) {
                return Err(Denied::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
            }
        }
    }
    Ok(Allowed)
}

/// Whether an API is among those in the configuration, or necessary for any other.
fn is_allowed(listener: &Listener, api: ApiKey) -> bool {
    let Some(apis) = &listener.apis else { return true };
    matches!(api, ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE)
        || apis.iter().any(|name| api.name() == Some(name))
}

/// Whether answers about the cluster may be wrong after a request.
pub fn changes_metadata(api: ApiKey) -> bool {
    matches!(api, ApiKey::CREATE_TOPICS | ApiKey::CREATE_PARTITIONS | ApiKey::DELETE_TOPICS | ApiKey::ELECT_LEADERS)
}

struct Access {
    /// Whether everything that it names can be confined to a tenant.
    is_isolated: bool,
    /// Whether it changes anything but the state of a reader.
    writes: bool,
}

/// An API that is not here belongs to the administrators of the cluster.
fn access(api: ApiKey) -> Access {
    let (is_isolated, writes) = match api {
        ApiKey::API_VERSIONS
        | ApiKey::SASL_HANDSHAKE
        | ApiKey::SASL_AUTHENTICATE
        | ApiKey::METADATA
        | ApiKey::DESCRIBE_CLUSTER
        | ApiKey::FETCH
        | ApiKey::LIST_OFFSETS
        | ApiKey::OFFSET_FOR_LEADER_EPOCH
        | ApiKey::FIND_COORDINATOR
        | ApiKey::JOIN_GROUP
        | ApiKey::SYNC_GROUP
        | ApiKey::HEARTBEAT
        | ApiKey::LEAVE_GROUP
        | ApiKey::CONSUMER_GROUP_HEARTBEAT
        | ApiKey::SHARE_GROUP_HEARTBEAT
        | ApiKey::SHARE_FETCH
        | ApiKey::SHARE_ACKNOWLEDGE
        | ApiKey::OFFSET_COMMIT
        | ApiKey::OFFSET_FETCH
        | ApiKey::LIST_GROUPS
        | ApiKey::DESCRIBE_GROUPS
        | ApiKey::CONSUMER_GROUP_DESCRIBE
        | ApiKey::SHARE_GROUP_DESCRIBE
        | ApiKey::STREAMS_GROUP_DESCRIBE
        | ApiKey::DESCRIBE_SHARE_GROUP_OFFSETS
        | ApiKey::DESCRIBE_CONFIGS
        | ApiKey::LIST_CONFIG_RESOURCES
        | ApiKey::DESCRIBE_PRODUCERS
        | ApiKey::DESCRIBE_TRANSACTIONS
        | ApiKey::LIST_TRANSACTIONS
        | ApiKey::LIST_PARTITION_REASSIGNMENTS
        | ApiKey::GET_TELEMETRY_SUBSCRIPTIONS
        | ApiKey::PUSH_TELEMETRY => (true, false),

        ApiKey::PRODUCE
        | ApiKey::INIT_PRODUCER_ID
        | ApiKey::ADD_PARTITIONS_TO_TXN
        | ApiKey::ADD_OFFSETS_TO_TXN
        | ApiKey::TXN_OFFSET_COMMIT
        | ApiKey::END_TXN
        | ApiKey::CREATE_TOPICS
        | ApiKey::CREATE_PARTITIONS
        | ApiKey::DELETE_TOPICS
        | ApiKey::DELETE_RECORDS
        | ApiKey::DELETE_GROUPS
        | ApiKey::OFFSET_DELETE
        // Its topology can create topics.
        | ApiKey::STREAMS_GROUP_HEARTBEAT
        | ApiKey::STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE
        | ApiKey::ALTER_SHARE_GROUP_OFFSETS
        | ApiKey::DELETE_SHARE_GROUP_OFFSETS
        | ApiKey::ALTER_CONFIGS
        | ApiKey::INCREMENTAL_ALTER_CONFIGS => (true, true),

        ApiKey::DESCRIBE_ACLS
        | ApiKey::DESCRIBE_TOPIC_PARTITIONS
        | ApiKey::DESCRIBE_CLIENT_QUOTAS
        | ApiKey::DESCRIBE_DELEGATION_TOKEN
        | ApiKey::DESCRIBE_LOG_DIRS
        | ApiKey::DESCRIBE_QUORUM
        | ApiKey::DESCRIBE_USER_SCRAM_CREDENTIALS => (false, false),

        _ => (false, true),
    };
    Access { is_isolated, writes }
}

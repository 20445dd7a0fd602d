//! What clients may ask for.

pub mod guard;
pub mod quota;
pub mod refuse;
pub mod request;
pub mod secrets;
pub mod start_offset;
pub mod values;

use crate::config::Listener;
use guard::{Allowed, Denied, Verdict};
use kafka_view::{ApiKey, ErrorCode};
use std::ops::RangeInclusive;

/// The topic to which brokers write a share group's undeliverable records (KIP-1191). No other setting of a group or topic in
/// Kafka 4.4 holds a name.
///
/// Adding the tenant's prefix would not do: by default, brokers require these names to start with `dlq.`.
pub const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// The first version of Metadata with `AllowAutoTopicCreation`.
pub const FIRST_WITH_AUTO_CREATE_FLAG: i16 = 4;

/// What a listener with a spool answers.
const SPOOL_APIS: [ApiKey; 5] =
    [ApiKey::API_VERSIONS, ApiKey::METADATA, ApiKey::DESCRIBE_CLUSTER, ApiKey::INIT_PRODUCER_ID, ApiKey::PRODUCE];

/// Whether a listener limits what its clients may do.
pub fn is_restricted(listener: &Listener) -> bool {
    listener.prefix.is_some() || listener.read_only || listener.apis.is_some() || listener.spool.is_some()
}

/// Whether a request is buffered whole before the guards run. `fits` tells whether it is within `limits.buffer`.
pub fn needs_whole(listener: &Listener, api: ApiKey, version: i16, fits: bool) -> bool {
    match api {
        // It has to be encoded anew, in a version that can forbid the creation of topics.
        ApiKey::METADATA if version < FIRST_WITH_AUTO_CREATE_FLAG => listener.read_only,
        // The replica ID may come last. If the request streams, a follower is cut off without an answer.
        ApiKey::FETCH => listener.read_only && fits,
        _ => needs_every_value(listener, api) && fits,
    }
}

/// Whether values after the last name of a request are guarded or changed, in a way that [`ValueGuard`](values::ValueGuard) cannot do.
pub fn needs_every_value(listener: &Listener, api: ApiKey) -> bool {
    match api {
        ApiKey::ALTER_CONFIGS | ApiKey::INCREMENTAL_ALTER_CONFIGS => listener.prefix.is_some(),
        // The flag that creates topics comes after them.
        ApiKey::METADATA => listener.read_only,
        _ => false,
    }
}

/// The versions of an API that clients may use: those whose names and addresses the gateway can see and change.
fn versions(listener: &Listener, api: ApiKey) -> Option<RangeInclusive<i16>> {
    let (first, last) = api.versions()?.into_inner();
    match api {
        // Version 2 returns the addresses of the controllers.
        ApiKey::DESCRIBE_QUORUM => Some(first..=1),
        // It pages through all topics, and a page may end at another tenant's. Clients use Metadata instead.
        ApiKey::DESCRIBE_TOPIC_PARTITIONS if listener.prefix.is_some() => None,
        // Later versions are for brokers, and skip the ACLs of the transaction and its topics.
        ApiKey::ADD_PARTITIONS_TO_TXN if listener.prefix.is_some() => Some(first..=3),
        // After version 0, frames have no header until the login ends, so the gateway would not see what they ask for.
        ApiKey::SASL_HANDSHAKE if is_restricted(listener) => Some(1..=last),
        _ => Some(first..=last),
    }
}

/// The versions of an API that ApiVersions may list.
pub fn offered(listener: &Listener, api: ApiKey) -> Option<RangeInclusive<i16>> {
    let (first, last) = versions(listener, api)?.into_inner();
    // librdkafka up to 2.11.0 uses SASL only if version 0 is listed, and then sends version 1.
    Some(if api == ApiKey::SASL_HANDSHAKE { 0..=last } else { first..=last })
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
        || (listener.spool.is_some() && !SPOOL_APIS.contains(&api))
        || !is_allowed(listener, api);
    match api {
        _ if !is_refused => Ok(Allowed),
        // Passwords cannot be checked without the cluster.
        ApiKey::SASL_HANDSHAKE => Err(Denied::Refused(ErrorCode::UNSUPPORTED_SASL_MECHANISM)),
        // Consumers retry any other error.
        ApiKey::FETCH | ApiKey::LIST_OFFSETS if listener.spool.is_some() => {
            Err(Denied::Refused(ErrorCode::TOPIC_AUTHORIZATION_FAILED))
        }
        ApiKey::PRODUCE => Err(Denied::Refused(ErrorCode::TOPIC_AUTHORIZATION_FAILED)),
        _ => Err(Denied::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)),
    }
}

/// Refuses a client's own login if the gateway logs in for it.
pub fn guard_login(has_login: bool, api: ApiKey) -> Verdict {
    match api {
        ApiKey::SASL_HANDSHAKE if has_login => Err(Denied::Refused(ErrorCode::UNSUPPORTED_SASL_MECHANISM)),
        _ => Ok(Allowed),
    }
}

/// Whether an API is among those in the configuration, or necessary for any other.
fn is_allowed(listener: &Listener, api: ApiKey) -> bool {
    let Some(apis) = &listener.apis else { return true };
    matches!(api, ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE)
        || apis.iter().any(|name| api.name() == Some(name))
}

/// The error message of a refusal.
pub fn reason(listener: &Listener, api: ApiKey, code: ErrorCode) -> String {
    match code {
        _ if listener.spool.is_some() && !SPOOL_APIS.contains(&api) => {
            format!("The gateway refuses {api}: its spool only takes records, without logins, groups or transactions.")
        }
        ErrorCode::SASL_AUTHENTICATION_FAILED => {
            "The gateway refuses this login, because the secret would travel on to the cluster unencrypted. Use SCRAM, \
             or ask the gateway's operator for [upstream.tls] or allow_plaintext_secrets."
                .into()
        }
        ErrorCode::INVALID_REGULAR_EXPRESSION => "The gateway cannot confine this regular expression.".into(),
        ErrorCode::INVALID_REQUEST => "A string is too long for Kafka to write.".into(),
        ErrorCode::UNKNOWN_TOPIC_ID => "There is no topic with this ID.".into(),
        ErrorCode::POLICY_VIOLATION => format!("A tenant cannot set {DEAD_LETTER_TOPIC}."),
        _ => format!("The gateway does not allow this {api} request."),
    }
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
        | ApiKey::DESCRIBE_LOG_DIRS
        | ApiKey::DESCRIBE_QUORUM
        | ApiKey::DESCRIBE_USER_SCRAM_CREDENTIALS => (false, false),

        // This includes DescribeDelegationToken: its HMACs are passwords, with which a client could write.
        _ => (false, true),
    };
    Access { is_isolated, writes }
}

#[cfg(test)]
mod tests;

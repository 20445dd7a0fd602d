//! FindCoordinator: finds the coordinator of a group or transactional ID.

use crate::{BrokerError, ErrorCode, ErrorScope, Str};

message! {
    /// Finds the coordinator of a group or, since version 1, of a transactional ID (KIP-98). Version 4 adds lookups of
    /// several keys at once (KIP-699), version 6 share coordinators (KIP-932).
    request FindCoordinatorRequest, FindCoordinatorRequestView, FindCoordinatorRequestEvent:
        key 10, versions 0..=6, flexible 3.., listeners broker {
        /// The group ID or transactional ID.
        Key             key:              string @(..=3), our_entity(coordinatorKey);
        /// 0 group, 1 transactional ID, 2 share-partition (KIP-932).
        KeyType         key_type:         int8 @(1..), our_entity(coordinatorType);
        /// The keys, all of this type (KIP-699). A share-partition is written as `groupId:topicId:partition`.
        CoordinatorKeys coordinator_keys: [string] @(4..), our_entity(coordinatorKey);
    }
}

message! {
    /// The coordinators.
    response FindCoordinatorResponse, FindCoordinatorResponseView, FindCoordinatorResponseEvent:
        key 10, versions 0..=6, flexible 3.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs throttle_time_ms: int32 @(1..), ignorable;
        /// The error for the whole request.
        ErrorCode      error_code:       error_code @(..=3);
        /// The error as text; null if there is none.
        ErrorMessage   error_message:    string nullable @(1..=3), ignorable, our_entity(errorMessage);
        /// Broker ID of the coordinator; -1 on error.
        NodeId         node_id:          int32 @(..=3), entity(brokerId);
        /// The host name.
        Host           host:             string @(..=3), our_entity(host);
        /// The port.
        Port           port:             int32 @(..=3), our_entity(port);
        /// The coordinator of each key (KIP-699).
        Coordinators   coordinators:     [Coordinator, CoordinatorView] @(4..);
    }
    /// The coordinator of a key.
    struct Coordinator, CoordinatorView {
        /// The key, as in the request.
        Key          key:           string, our_entity(coordinatorKey);
        /// Broker ID of the coordinator; -1 on error.
        NodeId       node_id:       int32, entity(brokerId);
        /// The host name.
        Host         host:          string, our_entity(host);
        /// The port.
        Port         port:          int32, our_entity(port);
        /// The error for this key.
        ErrorCode    error_code:    error_code;
        /// The error as text; null if there is none.
        ErrorMessage error_message: string nullable, ignorable, our_entity(errorMessage);
    }
}

/// What a key identifies: the `key_type` of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct CoordinatorType(pub i8);

impl CoordinatorType {
    /// A group of any kind, including a share group.
    pub const GROUP: Self = Self(0);
    /// A transactional ID.
    pub const TRANSACTION: Self = Self(1);
    /// The state of a share-partition, which only brokers look up.
    pub const SHARE: Self = Self(2);
}

impl<'a> FindCoordinatorRequest<'a> {
    /// Looks up one key, in the field that `version` has for it.
    ///
    /// Take `version` from [`common_version`](super::api_versions::ApiVersionsResponseView::common_version).
    #[must_use]
    pub fn single_key(key_type: CoordinatorType, key: &'a Str<'a>, version: i16) -> Self {
        let request = Self { key_type: key_type.0, ..Default::default() };
        match version {
            ..=3 => Self { key: *key, ..request },
            _ => Self { coordinator_keys: core::slice::from_ref(key).into(), ..request },
        }
    }
}

impl<'a> FindCoordinatorResponseView<'a> {
    /// The coordinator for a request with one key, in any version.
    ///
    /// Prefer this to the fields: from version 4, `error_code` and `node_id` read as `NONE` and 0 even after a failure.
    ///
    /// # Errors
    /// The broker's error, or `COORDINATOR_NOT_AVAILABLE` if the response has no result.
    pub fn coordinator(&self) -> Result<CoordinatorNode<'a>, BrokerError> {
        let missing = BrokerError { code: ErrorCode::COORDINATOR_NOT_AVAILABLE, scope: ErrorScope::Coordinator };
        self.results().next().map_or(Err(missing), |(_, result)| result)
    }

    /// Iterates over the keys, each with its coordinator or its error, in any version.
    ///
    /// Up to version 3 there is one result, and its key is `None`, because the response does not repeat it.
    pub fn results(
        &self,
    ) -> impl Iterator<Item = (Option<Str<'a>>, Result<CoordinatorNode<'a>, BrokerError>)> + use<'a> {
        let result = |code, node_id, host, port| {
            ErrorScope::Coordinator.check(code).map(|()| CoordinatorNode { node_id, host, port })
        };
        let has_single = !self.error_code.is_ok() || !self.host.is_empty();
        let single = has_single.then(|| (None, result(self.error_code, self.node_id, self.host, self.port)));
        let batched = self
            .coordinators
            .iter()
            .map(move |found| (Some(found.key), result(found.error_code, found.node_id, found.host, found.port)));
        single.into_iter().chain(batched)
    }
}

/// The broker that coordinates a key.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct CoordinatorNode<'a> {
    /// The broker ID.
    pub node_id: i32,
    /// The host name.
    pub host: Str<'a>,
    /// The port.
    pub port: i32,
}

show!(CoordinatorNode<'_>, |node| { node_id, host, port });

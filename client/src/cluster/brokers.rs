//! Gives each part of a client a socket to the broker that it needs, and keeps the metadata that names those brokers.
//!
//! During a step, the parts ask for sockets. A broker without a connection joins the [`ConnectQueue`], and the end of the
//! step connects the free sockets. `recovery` breaks out of retry loops that are stuck, and `diagnostics` explains failures.

mod diagnostics;
#[cfg(feature = "std")]
mod failover;
#[cfg(feature = "std")]
mod failures;
mod recovery;

#[cfg(feature = "std")]
pub(crate) use failures::BlamedPeer;

use super::any_broker::AnyBrokerSelector;
use super::connect_queue::{ConnectQueue, ConnectionKind};
use super::context::{Context, FailureSource};
use super::nodes::{BrokerStoreOutcome, KnownBrokers, SocketPeer};
use super::refresh::MetadataRefreshSchedule;
use super::socket_pool::SocketPool;
use super::topics::TopicCache;
use super::warnings::WarningLimiter;
use crate::error::Error;
use crate::machine::Socket;
use crate::platform::IS_HOST;
use crate::slot::{PartitionSlot, SocketSlot, TopicSlot};
use crate::trace::IS_LOGGING_ENABLED;

/// Everything that the parts of a client share for talking to the cluster. It corresponds to Java's `NetworkClient` and
/// `Metadata` together, and holds:
///
/// - the `Context`: the settings, the clock, wake-ups, random numbers and the latest errors
/// - the socket pool, the queue of brokers that wait for a socket, and the choice of a broker for requests that any can answer
/// - the metadata: the cluster ID, the known brokers, the cached topics and partitions, and the schedule for refreshing them
/// - the limiter for repeated warnings
pub(crate) struct Brokers<'m> {
    pub context: Context<'m>,
    pub sockets: SocketPool<'m>,
    pub topics: TopicCache<'m>,
    pub(super) nodes: KnownBrokers<'m>,
    pub(super) refresh_schedule: MetadataRefreshSchedule,
    cluster_id: ClusterIdState,
    /// Whether another cluster has replaced the previous one in this step.
    has_cluster_changed: bool,
    /// Whether part of a refresh has arrived in this step.
    has_new_metadata: bool,
    /// Whether an established connection has failed in this step.
    has_connection_broken: bool,
    /// Whether a known broker has joined the connect queue in this step. If no connection was asked for, the end of the step
    /// skips its scans of the brokers.
    is_node_waiting_for_socket: bool,
    /// The broker that the application's latest [`Route`](super::Route) led to.
    last_routed_node: Option<i32>,
    connect_queue: ConnectQueue,
    any_broker: AnyBrokerSelector,
    warnings: WarningLimiter,
    #[cfg(feature = "std")]
    failed_peers: failures::FailedPeers,
}

/// Which cluster the known brokers belong to. The numbers are hashes of a cluster ID.
#[derive(Clone, Copy, PartialEq)]
enum ClusterIdState {
    /// No cluster has answered yet. Only the bootstrap list is used.
    Unknown,
    Known(u32),
    /// The client has forgotten the brokers of its previous cluster. Only the bootstrap list is used.
    Rebootstrapping {
        previous: u32,
    },
}

impl<'m> Brokers<'m> {
    pub(super) fn new(
        mut context: Context<'m>,
        sockets: SocketPool<'m>,
        topics: TopicCache<'m>,
        nodes: KnownBrokers<'m>,
        bootstrap_len: usize,
    ) -> Self {
        let any_broker = AnyBrokerSelector::new(bootstrap_len, context.random());
        Brokers {
            context,
            sockets,
            topics,
            nodes,
            refresh_schedule: MetadataRefreshSchedule::NEW,
            cluster_id: ClusterIdState::Unknown,
            has_cluster_changed: false,
            has_new_metadata: false,
            has_connection_broken: false,
            is_node_waiting_for_socket: false,
            last_routed_node: None,
            connect_queue: ConnectQueue::NEW,
            any_broker,
            warnings: WarningLimiter::NEW,
            #[cfg(feature = "std")]
            failed_peers: failures::FailedPeers::default(),
        }
    }

    // Sockets. A part of the client has to ask again in every step until it gets a socket.

    /// Returns the least loaded socket, for a request that any broker can answer. Asks for a connection if there is none.
    pub fn least_loaded_socket(&mut self) -> Option<SocketSlot> {
        self.any_broker.least_loaded_socket(&mut self.sockets, &self.nodes, &mut self.context)
    }

    /// Returns the socket to a broker if it accepts a request, and asks for a connection if there is none. This also interrupts
    /// the socket's idle poll, and starts a metadata refresh if one is due.
    pub fn socket_to(&mut self, node: i32, kind: ConnectionKind) -> Option<SocketSlot> {
        if self.refresh_schedule.is_due(self.context.now()) {
            self.start_metadata_refresh();
        }
        // The known brokers are not used until the bootstrap list has confirmed their cluster.
        self.cluster_id()?;
        let Some(socket) = self.sockets.find_open_to_node(node, kind) else {
            self.request_connection(node, kind);
            return None;
        };
        let was_interrupted = self.sockets.interrupt_idle_poll(socket);
        if was_interrupted {
            return None;
        }
        let pooled = &mut self.sockets[socket];
        pooled.mark_wanted();
        pooled.accepts_requests().then_some(socket)
    }

    /// Puts a broker into the connect queue, or asks for metadata if its address is unknown.
    fn request_connection(&mut self, node: i32, kind: ConnectionKind) {
        match self.nodes.connect_state_mut(node) {
            Some(state) => {
                state.wait_for_socket(kind);
                self.is_node_waiting_for_socket = true;
            }
            None => self.request_metadata_refresh(),
        }
    }

    /// Like `socket_to`, for a coordinator. If there are more sockets than leaders, the coordinator gets a connection of its
    /// own, so that its requests do not wait for long polls.
    pub fn socket_to_coordinator(&mut self, node: i32) -> Option<SocketSlot> {
        self.socket_to(node, self.coordinator_connection_kind())
    }

    /// Whether the connection that [`socket_to_coordinator`](Self::socket_to_coordinator) uses is established.
    pub(super) fn is_connected_to_coordinator(&self, node: i32) -> bool {
        let socket = self.sockets.find_open_to_node(node, self.coordinator_connection_kind());
        socket.is_some_and(|socket| self.sockets[socket].is_established())
    }

    fn coordinator_connection_kind(&self) -> ConnectionKind {
        if self.has_more_sockets_than_leaders() { ConnectionKind::Control } else { ConnectionKind::Data }
    }

    /// Whether a coordinator can be found and reached without waiting for any Fetch. That needs a socket for each broker, one for
    /// the coordinator, and one for finding it.
    pub fn has_control_connections(&self) -> bool {
        IS_HOST && self.nodes.len() + 2 <= self.sockets.max_sockets()
    }

    /// Whether there are more sockets than leaders.
    pub(super) fn has_more_sockets_than_leaders(&self) -> bool {
        let max_sockets = self.sockets.max_sockets();
        // There cannot be more leaders than known brokers, so the leaders need not be counted.
        if self.nodes.len().max(1) < max_sockets {
            return true;
        }
        self.leader_count().max(1) < max_sockets
    }

    /// Whether the client can be connected to more than `count` leaders of its own partitions at once.
    pub fn can_connect_to_more_leaders_than(&self, count: usize) -> bool {
        // The leaders are counted last, because that takes a lookup for each broker.
        count < self.sockets.max_sockets().min(self.nodes.len()) && count < self.leader_count()
    }

    fn leader_count(&self) -> usize {
        self.nodes.ids().filter(|id| self.topics.leads_any_partition(*id)).count()
    }

    pub fn known_broker_count(&self) -> usize {
        self.nodes.len()
    }

    /// Records which broker gets the application's own request.
    pub(super) fn set_last_routed_node(&mut self, node: i32) {
        self.last_routed_node = Some(node);
    }

    /// When the backoff after a broker's failed connection ends, if the broker is known.
    pub(super) fn reconnect_backoff_until(&self, node: i32) -> Option<u64> {
        self.nodes.connect_state(node).map(|state| state.backoff().ends_at())
    }

    /// Whether a broker is unknown, or connecting to it has failed. A broken connection alone is not an outage.
    pub fn is_down(&self, node: i32) -> bool {
        self.nodes.connect_state(node).is_none_or(|state| state.is_down)
    }

    /// Whether an established connection to any broker has failed in this step.
    pub fn has_connection_broken(&self) -> bool {
        self.has_connection_broken
    }

    /// Whether a broker is known, and has not failed recently. A failure stops counting after the request timeout, because
    /// only another attempt can show that the broker is back.
    #[inline(never)]
    pub fn is_reachable(&self, node: i32) -> bool {
        let recent_since = self.context.now().saturating_sub(self.context.config().request_timeout_ms.into());
        self.reconnect_backoff_until(node).is_some_and(|until| until <= recent_since)
    }

    /// Closes all connections, ends the reconnect backoffs, and forgets an outage.
    pub(super) fn disconnect(&mut self) {
        for socket in self.sockets.slots() {
            // A failure that the next step would find belongs to the time before the disconnect.
            self.update_reconnect_backoff(socket);
            let pooled = &mut self.sockets[socket];
            // The broker may be gone. If the application always disconnects before the timeout, nothing else would reveal that.
            if pooled.connection.is_open() && !pooled.connection.is_idle() {
                self.refresh_schedule.on_connection_failed();
            }
            pooled.disconnect();
            // The next records probably go to the same leader, which can then answer the Metadata request too.
            if let Some(node) = pooled.suspended_node().filter(|node| self.topics.leads_any_partition(*node)) {
                self.any_broker.prefer_node(Some(node));
            }
        }
        self.end_reconnect_backoffs_by(0);
        if self.context.last_error().is_some_and(Error::is_retriable) {
            self.context.clear_last_error();
        }
    }

    /// With a `time` of 0, the brokers also count as [reachable](Self::is_reachable) again.
    pub(super) fn end_reconnect_backoffs_by(&mut self, time: u64) {
        self.any_broker.connect_state().end_backoff_by(time);
        for (_, state) in self.nodes.connect_states() {
            state.end_backoff_by(time);
        }
    }

    /// Whether a socket is connecting, waiting for a response, throttled or closing.
    pub fn has_busy_socket(&self) -> bool {
        self.sockets.iter().any(|pooled| {
            let is_free = pooled.connection.is_idle() && pooled.accepts_requests();
            !is_free && !pooled.connection.is_closed()
        })
    }

    /// The view of a socket for the code that performs the I/O.
    pub(super) fn socket_for_io(&mut self, socket: SocketSlot) -> Socket<'_, 'm> {
        let pooled = &mut self.sockets[socket];
        if self.context.are_tables_corrupt() {
            pooled.connection.fail(Error::Internal);
        }
        let peer = pooled.peer();
        let nodes = &self.nodes;
        let config = self.context.config();
        Socket::new(&mut pooled.connection, || nodes.address(peer, config))
    }

    // Metadata

    /// Asks for new metadata, because the cached metadata lacks something. If this keeps happening, the client asks another
    /// broker.
    pub fn request_metadata_refresh(&mut self) {
        if !self.is_refreshing_metadata() {
            self.refresh_schedule.on_incomplete_metadata();
        }
        self.start_metadata_refresh();
    }

    /// Asks for new metadata. Unlike `request_metadata_refresh`, this does not count toward a change of broker.
    #[inline(never)]
    pub fn start_metadata_refresh(&mut self) {
        if !self.is_refreshing_metadata() {
            self.refresh_schedule.start();
            self.context.wake_now();
        }
    }

    /// Asks at once for the leaders of partitions that have just been given slots. The old metadata stays valid.
    pub fn request_leaders_of_new_partitions(&mut self) {
        if !self.is_refreshing_metadata() {
            self.refresh_schedule.repeat_without_backoff();
            self.context.wake_now();
        }
    }

    pub fn is_refreshing_metadata(&self) -> bool {
        self.refresh_schedule.is_running(self.topics.topic_slot_count())
    }

    /// How long a topic or one of its partitions may be missing before that is an error.
    pub fn missing_topic_timeout_ms(&self, topic: TopicSlot) -> u32 {
        // A topic that has existed is only missing from a lagging broker's metadata, or is being created anew.
        if self.topics.is_missing(topic) && !self.topics.has_existed(topic) {
            return self.context.new_topic_timeout_ms();
        }
        self.context.config().request_timeout_ms
    }

    /// Clears the partition counts once they are past their maximum age, so that records wait for new counts.
    pub fn expire_partition_counts(&mut self, now: u64) {
        if self.refresh_schedule.have_partition_counts_expired(now) {
            self.refresh_schedule.on_partition_counts_cleared();
            self.topics.clear_partition_counts();
        }
    }

    /// The hash of the cluster ID, if the brokers are known to belong to that cluster.
    pub fn cluster_id(&self) -> Option<u32> {
        match self.cluster_id {
            ClusterIdState::Known(id) => Some(id),
            ClusterIdState::Unknown | ClusterIdState::Rebootstrapping { .. } => None,
        }
    }

    /// Whether no cluster has answered since the client was created.
    pub fn is_first_bootstrap(&self) -> bool {
        self.cluster_id == ClusterIdState::Unknown
    }

    /// Whether another cluster has replaced the previous one in this step. No request to the previous cluster is in flight.
    pub fn has_cluster_changed(&self) -> bool {
        self.has_cluster_changed
    }

    /// Whether leaders may have changed in this step.
    pub fn has_new_metadata(&self) -> bool {
        self.has_new_metadata
    }

    pub(super) fn on_metadata_arriving(&mut self) {
        self.has_new_metadata = true;
    }

    /// Stores the cluster ID from a refresh's response, and clears the leaders if the cluster has changed.
    ///
    /// The ID comes after the list of brokers in the response, so that list is complete by now. This therefore also removes the
    /// brokers that were not listed, and retires their sockets.
    pub(super) fn apply_cluster_id_and_broker_list(&mut self, id: u32) {
        debug_assert!(self.cluster_id().is_none_or(|known| known == id), "another cluster needs a new bootstrap");
        self.any_broker.on_cluster_id_known();
        if matches!(self.cluster_id, ClusterIdState::Rebootstrapping { previous } if previous != id) {
            warn!("the bootstrap list leads to another cluster now, which the client follows");
            self.has_cluster_changed = true;
            self.topics.clear_leaders();
        }
        self.cluster_id = ClusterIdState::Known(id);
        self.nodes.remove_unlisted();
        for socket in self.sockets.slots() {
            let pooled = &mut self.sockets[socket];
            if matches!(pooled.peer(), SocketPeer::Node(node, _) if !self.nodes.contains(node)) {
                pooled.retire();
            }
        }
    }

    /// Makes a bootstrap connection the connection of the cluster's only broker, whatever address that broker advertises. Call it
    /// when the socket's response has listed all brokers.
    ///
    /// Only a client with one socket does this, because it would otherwise have to close the connection and log in again.
    pub(super) fn identify_only_broker(&mut self, socket: SocketSlot) {
        let Some(id) = self.nodes.ids().next() else { return };
        let has_one_socket = self.sockets.max_sockets() == 1;
        let pooled = &mut self.sockets[socket];
        if has_one_socket && pooled.has_listed_single_broker() && matches!(pooled.peer(), SocketPeer::Bootstrap(_)) {
            pooled.identify_bootstrap_peer(SocketPeer::Node(id, ConnectionKind::Data));
            self.sockets.reindex_peers();
        }
    }

    /// Updates the sockets after [`KnownBrokers::insert_or_update`] has returned `result` for a broker, or reports the error.
    ///
    /// If the broker has moved, the connections to its old address are retired. If the broker has no connection, and a
    /// bootstrap connection leads to the same address, that connection becomes the broker's.
    pub(super) fn update_sockets_for_stored_node(&mut self, id: i32, result: Result<BrokerStoreOutcome, Error>) {
        let has_moved = match result {
            Ok(BrokerStoreOutcome::Skipped) => return,
            Ok(BrokerStoreOutcome::Stored) => false,
            Ok(BrokerStoreOutcome::AddressChanged) => true,
            Err(error) => {
                warn!("broker {} cannot be used: {}", id, error);
                self.context.report_error(error);
                return;
            }
        };
        let mut is_connected = self.sockets.find_open_to_node(id, ConnectionKind::Data).is_some();
        if is_connected && !has_moved {
            return;
        }
        let node = SocketPeer::Node(id, ConnectionKind::Data);
        let config = self.context.config();
        for socket in self.sockets.slots() {
            let pooled = &mut self.sockets[socket];
            if !pooled.connection.is_open() {
                continue;
            }
            match pooled.peer() {
                // The old address may belong to another broker.
                SocketPeer::Node(peer_id, _) if peer_id == id && has_moved => pooled.retire(),
                bootstrap @ SocketPeer::Bootstrap(_) if pooled.is_for_any_broker() && !is_connected => {
                    let is_same_address = self.nodes.address(node, config) == self.nodes.address(bootstrap, config);
                    if is_same_address {
                        pooled.identify_bootstrap_peer(node);
                        is_connected = true;
                    }
                }
                _ => {}
            }
        }
        if is_connected {
            self.sockets.reindex_peers();
        }
    }

    // The start and the end of a step

    pub(super) fn begin_step(&mut self, now: u64) {
        self.context.begin_step(now);
        self.has_cluster_changed = false;
        self.has_new_metadata = false;
        self.has_connection_broken = false;
    }

    /// Puts a socket into use after its login and the check of its cluster ID.
    pub(super) fn mark_socket_established(&mut self, socket: SocketSlot) {
        debug!("connected to {}", self.peer_name(socket));
        if self.sockets[socket].is_for_any_broker() {
            self.sockets.release_any_broker_sockets(Some(socket));
        }
        self.sockets[socket].mark_established(self.context.now());
    }

    /// Extends the reconnect backoff if a socket has failed, and resets it if the socket has answered a request. A failure is
    /// also logged and reported, and makes a metadata refresh due.
    pub(super) fn update_reconnect_backoff(&mut self, socket: SocketSlot) {
        let pooled = &mut self.sockets[socket];
        let Some(outcome) = pooled.connection.take_success_or_failure() else { return };
        self.has_connection_broken |= outcome.is_err() && !pooled.is_opening();
        self.any_broker.prefer_node(None);
        if pooled.is_for_any_broker() {
            self.any_broker.on_connection_outcome(&outcome, &mut self.context);
        }
        if let SocketPeer::Node(id, _) = pooled.peer() {
            if let Some(state) = self.nodes.connect_state_mut(id) {
                state.on_connection_outcome(&outcome, &mut self.context);
                state.is_down = outcome.is_err() && pooled.is_opening();
            }
        }
        #[cfg(feature = "std")]
        self.remember_connection_outcome(socket, outcome);
        if IS_LOGGING_ENABLED {
            self.log_connection_outcome(socket, outcome);
        }
        if let Err(error) = outcome {
            self.refresh_schedule.on_connection_failed();
            self.context.report_error_from(error, FailureSource::Connection);
        }
    }

    /// Sets the last error to that of a partition. `sender` is the socket of the broker that has returned it, if any.
    pub fn set_last_partition_error(&mut self, error: Error, slot: PartitionSlot, sender: Option<SocketSlot>) {
        self.context.set_last_error_from(error, || match sender {
            Some(socket) => FailureSource::Leader(slot, self.sockets[socket].peer().node_id()),
            None => FailureSource::Other,
        });
    }

    /// Opens the connections that were asked for, and frees a socket if a broker is left waiting. Returns the uptime at which
    /// the next step is due.
    pub(super) fn end_step(&mut self) -> u64 {
        let mut is_broker_waiting = self.is_node_waiting_for_socket || self.any_broker.connect_state().is_waiting();
        if is_broker_waiting {
            is_broker_waiting = self.open_requested_connections();
        }
        let are_all_sockets_pinned = self.sockets.end_step(is_broker_waiting, &mut self.context);
        if are_all_sockets_pinned {
            self.any_broker.cancel_broker_change(&mut self.context);
        }
        self.clear_connect_queue();
        let mut round_trip_ms = 0;
        for pooled in self.sockets.iter() {
            self.context.wake_at(pooled.connection.deadline());
            round_trip_ms = round_trip_ms.max(pooled.connection.round_trip_ms());
        }
        // A socket forgets its round-trip time when it connects again.
        if round_trip_ms > 0 {
            self.context.set_round_trip_ms(round_trip_ms);
        }
        self.context.next_step_at()
    }

    /// Connects free sockets, first to the broker that has waited longest. Returns whether a broker is left waiting.
    fn open_requested_connections(&mut self) -> bool {
        loop {
            // `None` stands for an any-broker connection.
            let nodes = self.nodes.connect_states().map(|(id, state)| (Some(id), state));
            let states = nodes.chain(Some((None, self.any_broker.connect_state())));
            let Some((node, kind, state)) = self.connect_queue.longest_waiting(states, &mut self.context) else {
                return false;
            };
            let Some(socket) = self.sockets.find_closed_or_grow() else { return true };
            self.connect_queue.on_socket_granted(state);
            let peer = match node {
                // An any-broker connection may have been opened to the same broker in this step.
                Some(id) if self.sockets.find_open_to_node(id, kind).is_some() => None,
                Some(id) => Some(SocketPeer::Node(id, kind)),
                None => self.any_broker.start_connection_attempt(&self.sockets, &self.nodes, &mut self.context),
            };
            let Some(peer) = peer else { continue };
            let pooled = &mut self.sockets[socket];
            pooled.open(peer);
            if node.is_none() {
                pooled.use_for_any_broker();
            }
            self.sockets.reindex_peers();
            debug!("socket {:?} connects to {}", socket, self.peer_name(socket));
        }
    }

    /// Empties the queue. A part that still needs a socket asks again in the next step.
    fn clear_connect_queue(&mut self) {
        self.any_broker.connect_state().stop_waiting();
        if self.is_node_waiting_for_socket {
            self.is_node_waiting_for_socket = false;
            for (_, state) in self.nodes.connect_states() {
                state.stop_waiting();
            }
        }
    }
}

//! Finds the connection for an application's own request.
//!
//! In each step, a [`Route`] resolves its [`Target`] to a node ID, and asks for a socket to that broker.

use super::connect_queue::ConnectionKind;
use super::coordinator::CoordinatorFinder;
use super::state::Cluster;
use crate::error::Error;
use crate::machine::{Machine, Socket};
use crate::slot::{Slot, SocketSlot};
use crate::time::Time;
use kafka_view::{ApiKey, ErrorCode};

/// The broker that a request is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Target<'a> {
    /// Any broker.
    Any,
    /// The broker with a node ID.
    Node(i32),
    /// The leader of a topic's partition.
    Leader(&'a str, i32),
    /// The coordinator of a group.
    Coordinator(&'a str),
}

/// The search for a connection to a [`Target`]. Drive it in place of its cluster until it has a result.
#[derive(Debug)]
pub struct Route<'a, 'm> {
    cluster: &'a mut Cluster<'m>,
    target: Target<'a>,
    coordinator: CoordinatorFinder,
    /// Whether a metadata refresh has run during this search. Until then, a missing partition is not an error, because the
    /// cached metadata may be out of date.
    has_refreshed: bool,
    result: Option<Result<SocketSlot, Error>>,
}

impl<'a, 'm> Route<'a, 'm> {
    /// Starts the search. It continues through outages until it is dropped.
    pub fn new(cluster: &'a mut Cluster<'m>, target: Target<'a>) -> Self {
        cluster.brokers.context.clear_last_error();
        cluster.take_error();
        Route { cluster, target, coordinator: CoordinatorFinder::NEW, has_refreshed: false, result: None }
    }

    /// The socket whose [connection](Cluster::connection) is ready, or an error that waiting is unlikely to fix.
    #[must_use]
    pub fn result(&self) -> Option<Result<usize, Error>> {
        self.result.map(|result| result.map(Slot::index))
    }

    /// Returns the socket to the target, or `None` while the search has to continue.
    fn find_target_socket(&mut self) -> Result<Option<SocketSlot>, Error> {
        if let Some(error) = self.cluster.take_error() {
            return Err(error);
        }
        let node = match self.target {
            Target::Any => return Ok(self.cluster.brokers.least_loaded_socket()),
            Target::Node(id) => {
                self.cluster.brokers.nodes.protect_from_eviction(id);
                Some(id)
            }
            Target::Leader(topic, index) => self.find_leader(topic, index)?,
            Target::Coordinator(group) => self.coordinator.find_node(&mut self.cluster.brokers, group),
        };
        let Some(node) = node else { return Ok(None) };
        self.cluster.brokers.set_last_routed_node(node);
        Ok(self.cluster.brokers.socket_to(node, ConnectionKind::Data))
    }

    /// Returns the node ID of a partition's leader, or `None` while metadata is on its way.
    fn find_leader(&mut self, name: &str, index: i32) -> Result<Option<i32>, Error> {
        let brokers = &mut self.cluster.brokers;
        let old_topic_count = brokers.topics.topic_slot_count();
        let topic = brokers.topics.add_topic_evicting_idle(name, &mut ())?;
        brokers.topics.mark_used(topic, brokers.context.now());
        if brokers.topics.topic_slot_count() > old_topic_count {
            brokers.context.wake_now();
        }
        if brokers.is_refreshing_metadata() {
            self.has_refreshed = true;
            return Ok(None);
        }
        if brokers.topics.make_room_for_partitions(topic, &mut ()) {
            brokers.request_metadata_refresh();
            return Ok(None);
        }
        let topics = &brokers.topics;
        let error = match (topics.error(topic), topics.find_partition(topic, index)) {
            (None, Some(slot)) => return Ok(Some(topics[slot].leader)),
            // The topic has no metadata yet, because it took over a retired topic's slot after the latest refresh had requested
            // that slot.
            (None, None) if topics.partition_count(topic) == 0 => {
                brokers.request_metadata_refresh();
                return Ok(None);
            }
            (error, _) => error.unwrap_or(Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
        };
        let may_be_created = error.is_retriable() && brokers.context.config().create_topics;
        if self.has_refreshed && !may_be_created {
            return Err(error);
        }
        brokers.request_metadata_refresh();
        Ok(None)
    }
}

impl<'m> Machine<'m> for Route<'_, 'm> {
    fn advance(&mut self, now: Time) -> u64 {
        let brokers = &mut self.cluster.brokers;
        brokers.topics.evict_idle_topics(now.uptime(), brokers.context.config().topic_idle_ms(), &mut ());
        self.cluster.begin_step(now);
        self.result = self.find_target_socket().transpose();
        let wake_at = self.cluster.end_step();
        // Ending the step may have closed the socket.
        if let Some(Ok(socket)) = self.result {
            if !self.cluster.brokers.sockets[socket].connection.is_ready() {
                self.result = None;
            }
        }
        wake_at
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.cluster.socket(index)
    }
}

impl Drop for Route<'_, '_> {
    fn drop(&mut self) {
        let brokers = &mut self.cluster.brokers;
        self.coordinator.abandon_request(brokers);
        if let Target::Leader(name, _) = self.target {
            if let Some(topic) = brokers.topics.find_by_name(name.as_bytes()) {
                brokers.topics.retire_if_unknown(topic);
            }
        }
    }
}

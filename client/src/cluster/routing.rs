//! Finds the connection for an application's own request.

use super::coordinator::Coordinator;
use super::queue::Lane;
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
    coordinator: Coordinator,
    /// Whether this search has asked for metadata, so that a missing partition is not old news.
    has_refreshed: bool,
    result: Option<Result<SocketSlot, Error>>,
}

impl<'a, 'm> Route<'a, 'm> {
    /// Starts the search. It continues through outages until it is dropped.
    pub fn new(cluster: &'a mut Cluster<'m>, target: Target<'a>) -> Self {
        cluster.brokers.context.clear_last_error();
        cluster.take_error();
        Route { cluster, target, coordinator: Coordinator::NEW, has_refreshed: false, result: None }
    }

    /// The socket whose [connection](Cluster::connection) is ready, or an error that waiting is unlikely to fix.
    #[must_use]
    pub fn result(&self) -> Option<Result<usize, Error>> {
        self.result.map(|result| result.map(Slot::index))
    }

    fn search(&mut self) -> Result<Option<SocketSlot>, Error> {
        self.cluster.take_error().map_or(Ok(()), Err)?;
        let node = match self.target {
            Target::Any => return Ok(self.cluster.brokers.any_socket()),
            Target::Node(id) => {
                self.cluster.brokers.nodes.keep(id);
                Some(id)
            }
            Target::Leader(topic, index) => self.leader(topic, index)?,
            Target::Coordinator(group) => self.coordinator.node(&mut self.cluster.brokers, group),
        };
        let Some(node) = node else { return Ok(None) };
        self.cluster.brokers.route_to(node);
        Ok(self.cluster.brokers.socket_to(node, Lane::Data))
    }

    fn leader(&mut self, name: &str, index: i32) -> Result<Option<i32>, Error> {
        let brokers = &mut self.cluster.brokers;
        let known = brokers.topics.len();
        let topic = brokers.topics.add_evicting(name, &mut ())?;
        brokers.topics.touch(topic, brokers.context.now());
        if brokers.topics.len() > known {
            brokers.context.wake();
        }
        if brokers.is_refreshing() {
            self.has_refreshed = true;
            return Ok(None);
        }
        if brokers.topics.make_room_for_partitions(topic, &mut ()) {
            brokers.refresh();
            return Ok(None);
        }
        let topics = &brokers.topics;
        let error = match (topics.error(topic), topics.find_partition(topic, index)) {
            (None, Some(slot)) => return Ok(Some(topics[slot].leader)),
            // It has taken the slot of a retired topic too late for the latest refresh.
            (None, None) if topics.partition_count(topic) == 0 => {
                brokers.refresh();
                return Ok(None);
            }
            (error, _) => error.unwrap_or(Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
        };
        if self.has_refreshed && !(error.is_retriable() && brokers.context.config().create_topics) {
            return Err(error);
        }
        brokers.refresh();
        Ok(None)
    }
}

impl<'m> Machine<'m> for Route<'_, 'm> {
    fn advance(&mut self, now: Time) -> u64 {
        let brokers = &mut self.cluster.brokers;
        brokers.topics.forget_idle(now.uptime(), brokers.context.config().topic_idle_ms(), &mut ());
        self.cluster.begin(now);
        self.result = self.search().transpose();
        let wake_at = self.cluster.end();
        // Ending the round may have closed the socket.
        let links = &self.cluster.brokers.links;
        self.result.take_if(|result| result.is_ok_and(|socket| !links[socket].connection.is_ready()));
        wake_at
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.cluster.socket(index)
    }
}

impl Drop for Route<'_, '_> {
    fn drop(&mut self) {
        let brokers = &mut self.cluster.brokers;
        self.coordinator.abandon(brokers);
        if let Target::Leader(name, _) = self.target {
            if let Some(topic) = brokers.topics.find(name.as_bytes()) {
                brokers.topics.retire_if_unknown(topic);
            }
        }
    }
}

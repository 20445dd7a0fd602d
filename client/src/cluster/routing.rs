//! Finds the connection for an application's own request.

use super::coordinator::Coordinator;
use super::nodes::Lane;
use super::state::Cluster;
use crate::error::Error;
use crate::machine::{Machine, Socket};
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
    result: Option<Result<usize, Error>>,
}

impl<'a, 'm> Route<'a, 'm> {
    /// Starts the search. It continues through outages until it is dropped.
    pub fn new(cluster: &'a mut Cluster<'m>, target: Target<'a>) -> Self {
        (cluster.last_error, cluster.unreported_error) = (None, None);
        Route { cluster, target, coordinator: Coordinator::new(), has_refreshed: false, result: None }
    }

    /// The socket whose [connection](Cluster::connection) is ready, or an error that waiting is unlikely to fix.
    #[must_use]
    pub fn result(&self) -> Option<Result<usize, Error>> {
        self.result
    }

    fn search(&mut self) -> Result<Option<usize>, Error> {
        self.cluster.take_error().map_or(Ok(()), Err)?;
        let node = match self.target {
            Target::Any => return Ok(self.cluster.any_socket()),
            Target::Node(id) => {
                self.cluster.kept_node = id;
                Some(id)
            }
            Target::Leader(topic, index) => self.leader(topic, index)?,
            Target::Coordinator(group) => self.coordinator.node(self.cluster, group),
        };
        self.cluster.routed = node.or(self.cluster.routed);
        Ok(node.and_then(|node| self.cluster.socket_to(node, Lane::Data)))
    }

    fn leader(&mut self, name: &str, index: i32) -> Result<Option<i32>, Error> {
        let topics = &mut self.cluster.topics;
        let known = topics.len();
        let topic = topics.add(name, true)?;
        if topic == known {
            self.cluster.wake_at(0);
        }
        if self.cluster.is_refreshing() {
            self.has_refreshed = true;
            return Ok(None);
        }
        let topics = &self.cluster.topics;
        let partition = topics.find_partition(topic, index).and_then(|slot| topics.partitions().get(slot));
        let error = match (topics.get(topic).and_then(|topic| topic.error), partition) {
            (None, Some(partition)) => return Ok(Some(partition.leader)),
            // It has taken the slot of a retired topic too late for the latest refresh.
            (None, None) if topics.get(topic).is_some_and(|topic| topic.partition_count == 0) => {
                self.cluster.refresh();
                return Ok(None);
            }
            (error, _) => error.unwrap_or(Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
        };
        if self.has_refreshed && !(error.is_retriable() && self.cluster.config.create_topics) {
            return Err(error);
        }
        self.cluster.refresh();
        Ok(None)
    }
}

impl<'m> Machine<'m> for Route<'_, 'm> {
    fn advance(&mut self, now: Time) -> u64 {
        self.cluster.begin(now);
        self.result = self.search().transpose();
        let wake_at = self.cluster.end();
        // Ending the round may have closed the socket.
        if let Some(Ok(socket)) = self.result {
            self.result =
                self.cluster.connection(socket).filter(|connection| connection.is_ready()).map(|_| Ok(socket));
        }
        wake_at
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.cluster.socket(index)
    }
}

impl Drop for Route<'_, '_> {
    fn drop(&mut self) {
        if let Some(ticket) = self.coordinator.request {
            self.cluster.abandon(ticket);
        }
        if let Target::Leader(name, _) = self.target {
            let topics = &mut self.cluster.topics;
            topics.retire_if_unknown(topics.find(name.as_bytes()).unwrap_or(usize::MAX));
        }
    }
}

//! Finds the coordinator of a group. It is not part of `Cluster`, so that a producer does not link it.

use super::backoff::{Backoff, ROUNDS};
use super::metadata::FoundNode;
use super::nodes::Lane;
use super::state::{Cluster, Ticket};
use crate::connection::Status;
use crate::error::Error;
use kafka_view::messages::find_coordinator::FindCoordinatorRequest;
use kafka_view::{ApiKey, ErrorCode};

const API: ApiKey = ApiKey::FIND_COORDINATOR;

#[derive(Debug)]
pub(crate) struct Coordinator {
    node: Option<i32>,
    pub(super) request: Option<Ticket>,
    backoff: Backoff,
    /// Counts the answers NOT_COORDINATOR.
    denials: u8,
    /// The end of the coordinator's connection backoff when it was found. A later one means that it has failed since.
    node_backoff_until: u64,
}

impl Coordinator {
    pub const fn new() -> Self {
        Coordinator { node: None, request: None, backoff: Backoff::NONE, denials: 0, node_backoff_until: 0 }
    }

    /// The coordinator's node ID. Call it in every round until it is known.
    pub fn node(&mut self, cluster: &mut Cluster<'_>, group: &str) -> Option<i32> {
        if let Some(ticket) = self.request {
            if cluster.status(ticket) != Status::Lost {
                self.read(cluster, ticket)?;
            }
            self.request = None;
            if cluster.now > self.backoff.until + u64::from(cluster.config.request_timeout_ms) {
                self.backoff.failures = 0;
            }
            cluster.retry_anywhere(&mut self.backoff);
        }
        self.node =
            self.node.filter(|id| backoff_until(cluster, *id).is_some_and(|until| until <= self.node_backoff_until));
        if self.node.is_none() && cluster.is_due(self.backoff.until) {
            // The cluster ID has to come from the bootstrap list, not from the coordinator's address.
            if !cluster.is_bound {
                cluster.start_refresh();
                return None;
            }
            let socket = cluster.any_socket()?;
            let version = cluster.version(socket, API, 0..=3)?;
            self.request =
                cluster.send(socket, &FindCoordinatorRequest { key: group.into(), ..Default::default() }, version, 0);
        }
        self.node
    }

    /// Whether a response is due, which blocks its socket until [`node`](Self::node) reads it.
    pub fn is_asking(&self) -> bool {
        self.request.is_some()
    }

    /// Looks for the coordinator again. Record the error first, because this reads `last_error`.
    pub fn forget(&mut self, cluster: &mut Cluster<'_>) {
        let Some(node) = self.node.take() else { return };
        cluster.wake_at(self.backoff.until);
        if let Some(Error::Broker(_, ErrorCode::NOT_COORDINATOR)) = cluster.last_error {
            self.denials = self.denials.wrapping_add(1);
            if self.denials % ROUNDS == 0 {
                cluster.reconnect(cluster.find_socket(node, Lane::Control).or(cluster.find_socket(node, Lane::Data)));
            }
        }
    }

    /// Returns `None` while the response is incomplete.
    fn read(&mut self, cluster: &mut Cluster<'_>, ticket: Ticket) -> Option<()> {
        let connection = &cluster.slots.get(ticket.socket)?.connection;
        match connection.response::<FindCoordinatorRequest<'_>>(ticket.id).transpose()? {
            Ok(response) => {
                let (id, code, throttle_time_ms) = (response.node_id, response.error_code, response.throttle_time_ms);
                if code.is_ok() {
                    let found = FoundNode { id, host: response.host, port: response.port };
                    let stored = found.store(cluster.nodes, &cluster.topics, id);
                    cluster.node_stored(id, stored);
                    cluster.kept_node = id;
                    (self.node, self.node_backoff_until) = (Some(id), backoff_until(cluster, id).unwrap_or(0));
                } else {
                    cluster.report(Error::Broker(API, code));
                }
                cluster.throttle(ticket.socket, throttle_time_ms);
                cluster.abandon(ticket);
            }
            Err(error) => cluster.fail(ticket.socket, error),
        }
        Some(())
    }
}

fn backoff_until(cluster: &Cluster<'_>, id: i32) -> Option<u64> {
    cluster.nodes.iter().find(|node| node.id == id).map(|node| node.candidate.backoff.until)
}

//! Finds the coordinator of a group with FindCoordinator, and finds it again when it moves or fails.
//!
//! This is not a part of `Cluster`, so that a producer does not link it.

use super::backoff::FAILURES_UNTIL_STUCK;
use super::broker_error::Refusal;
use super::brokers::Brokers;
use super::connect_queue::Lane;
use super::nodes::AdvertisedNode;
use super::request::{Call, Channel, Ticket};
use core::task::Poll;
use kafka_view::messages::find_coordinator::FindCoordinatorRequest;
use kafka_view::{ApiKey, ErrorCode};

const API: ApiKey = ApiKey::FIND_COORDINATOR;

/// The coordinator of one group, or the search for it.
#[derive(Debug)]
pub(crate) struct Coordinator {
    node: Option<i32>,
    /// The number of `NOT_COORDINATOR` errors. It wraps.
    denials: u8,
    call: Call,
    /// When the coordinator's reconnect backoff ended, at the time that the coordinator was found. A later end means that
    /// a connection has failed since.
    node_backoff_until: u64,
}

impl Coordinator {
    pub const NEW: Self = Coordinator { node: None, denials: 0, call: Call::NEW, node_backoff_until: 0 };

    /// The coordinator's node ID. Call this in every step until the ID is known.
    pub fn node(&mut self, brokers: &mut Brokers<'_>, group: &str) -> Option<i32> {
        self.receive(brokers);
        if self.node.is_some_and(|id| self.has_failed_or_left(brokers, id)) {
            self.node = None;
        }
        if self.node.is_none() && self.call.poll_due(&mut brokers.context).is_ready() {
            let ticket = send_request(brokers, group);
            self.call.start(ticket);
        }
        self.node
    }

    /// Whether the coordinator has had a failed connection since it was found, or has left the metadata.
    fn has_failed_or_left(&self, brokers: &Brokers<'_>, id: i32) -> bool {
        brokers.reconnect_backoff_until(id).is_none_or(|until| until > self.node_backoff_until)
    }

    /// Whether a request is in flight. Its response blocks the socket until [`node`](Self::node) reads it.
    pub fn is_asking(&self) -> bool {
        self.call.ticket().is_some()
    }

    pub fn abandon(&mut self, brokers: &mut Brokers<'_>) {
        self.call.abandon(&mut brokers.links);
    }

    /// Forgets the coordinator, because it has answered with `code`. Repeated `NOT_COORDINATOR` errors also replace the
    /// connection, which may lead to another broker.
    pub fn forget(&mut self, brokers: &mut Brokers<'_>, code: ErrorCode) {
        let Some(node) = self.node.take() else { return };
        brokers.context.wake_at(self.call.backoff().until());
        if code == ErrorCode::NOT_COORDINATOR {
            self.denials = self.denials.wrapping_add(1);
            if self.denials % FAILURES_UNTIL_STUCK == 0 {
                let sockets = &mut brokers.links;
                let socket = sockets.to_node(node, Lane::Control).or(sockets.to_node(node, Lane::Data));
                sockets.reconnect(socket);
            }
        }
    }

    fn receive(&mut self, brokers: &mut Brokers<'_>) {
        let result = self.call.poll(|ticket| {
            ticket.poll_whole::<FindCoordinatorRequest<'_>, _>(brokers, |response, tables| {
                let id = response.node_id;
                if !response.error_code.is_ok() {
                    return Err(response.error_code);
                }
                let advertised = AdvertisedNode { id, host: response.host, port: response.port };
                tables.nodes.mark_needed(id);
                let stored = tables.nodes.store(&advertised, tables.topics);
                Ok((id, stored))
            })
        });
        let Poll::Ready((socket, result)) = result else { return };
        match result {
            Ok(Ok((id, stored))) => {
                info!("broker {} coordinates the group", id);
                brokers.on_node_stored(id, stored);
                self.node = Some(id);
                self.node_backoff_until = brokers.reconnect_backoff_until(id).unwrap_or(0);
            }
            Ok(Err(code)) => Refusal::new(API, code).report(brokers, socket),
            // The failed connection reports its own error.
            Err(_) => {}
        }
        // Even a success backs off, because the broker that it names may deny being the coordinator.
        let context = &brokers.context;
        self.call.backoff().start_over_after(context.config().request_timeout_ms.into(), context.now());
        self.call.retry_anywhere(brokers);
    }
}

fn send_request(brokers: &mut Brokers<'_>, group: &str) -> Option<Ticket> {
    // The cluster ID has to come from the bootstrap list, not from the coordinator's address.
    if brokers.cluster_id().is_none() {
        brokers.start_refresh();
        return None;
    }
    let socket = brokers.any_socket()?;
    let request = FindCoordinatorRequest { key: group.into(), ..Default::default() };
    let sender = Channel::open(&mut brokers.links, socket, API, 0..=3)?;
    sender.send(&mut brokers.links, &request, 0)
}

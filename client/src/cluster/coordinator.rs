//! Finds the coordinator of a group with FindCoordinator, and finds it again when it moves or fails.
//!
//! This is not a part of `Cluster`, so that a producer does not link it.

use super::backoff::FAILURES_UNTIL_STUCK;
use super::broker_error::BrokerError;
use super::brokers::Brokers;
use super::connect_queue::ConnectionKind;
use super::nodes::AdvertisedNode;
use super::request::{RequestSender, RetryingRequest, SentRequest};
use core::task::Poll;
use kafka_view::messages::find_coordinator::FindCoordinatorRequest;
use kafka_view::{ApiKey, ErrorCode};

const API: ApiKey = ApiKey::FIND_COORDINATOR;

/// Finds and remembers the coordinator of one group.
#[derive(Debug)]
pub(crate) struct CoordinatorFinder {
    find_node: Option<i32>,
    /// The number of `NOT_COORDINATOR` errors. It wraps.
    not_coordinator_errors: u8,
    request: RetryingRequest,
    /// The end of the coordinator's reconnect backoff, as read when the coordinator was found. If the backoff now ends later, a
    /// connection to the coordinator has failed in the meantime.
    node_backoff_until: u64,
}

impl CoordinatorFinder {
    pub const NEW: Self = CoordinatorFinder {
        find_node: None,
        not_coordinator_errors: 0,
        request: RetryingRequest::NEW,
        node_backoff_until: 0,
    };

    /// Returns the coordinator's node ID, and sends FindCoordinator while the ID is unknown. Call this in every step until the
    /// ID is known.
    pub fn find_node(&mut self, brokers: &mut Brokers<'_>, group: &str) -> Option<i32> {
        self.receive(brokers);
        if self.find_node.is_some_and(|id| self.has_failed_or_left(brokers, id)) {
            self.find_node = None;
        }
        if self.find_node.is_none() && self.request.poll_can_send(&mut brokers.context).is_ready() {
            let sent_request = send_request(brokers, group);
            self.request.start_attempt(sent_request);
        }
        self.find_node
    }

    /// Whether the coordinator has had a failed connection since it was found, or has left the metadata.
    fn has_failed_or_left(&self, brokers: &Brokers<'_>, id: i32) -> bool {
        brokers.reconnect_backoff_until(id).is_none_or(|until| until > self.node_backoff_until)
    }

    /// Whether a request is in flight. Its response blocks the socket until [`find_node`](Self::find_node) reads it.
    pub fn has_request_in_flight(&self) -> bool {
        self.request.sent_request().is_some()
    }

    pub fn abandon(&mut self, brokers: &mut Brokers<'_>) {
        self.request.abandon(&mut brokers.sockets);
    }

    /// Forgets the coordinator, which has answered with the error `code`. Repeated `NOT_COORDINATOR` errors also replace the
    /// connection, because the old connection may lead to the wrong broker.
    pub fn mark_unknown(&mut self, brokers: &mut Brokers<'_>, code: ErrorCode) {
        let Some(node) = self.find_node.take() else { return };
        brokers.context.wake_at(self.request.backoff().until());
        if code == ErrorCode::NOT_COORDINATOR {
            self.not_coordinator_errors = self.not_coordinator_errors.wrapping_add(1);
            if self.not_coordinator_errors % FAILURES_UNTIL_STUCK == 0 {
                let sockets = &mut brokers.sockets;
                let socket = sockets
                    .find_open_to_node(node, ConnectionKind::Control)
                    .or(sockets.find_open_to_node(node, ConnectionKind::Data));
                sockets.reconnect(socket);
            }
        }
    }

    fn receive(&mut self, brokers: &mut Brokers<'_>) {
        let result = self.request.poll_attempt(|sent_request| {
            sent_request.poll_whole_response::<FindCoordinatorRequest<'_>, _>(brokers, |response, tables| {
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
                self.find_node = Some(id);
                self.node_backoff_until = brokers.reconnect_backoff_until(id).unwrap_or(0);
            }
            Ok(Err(code)) => BrokerError::new(API, code).report(brokers, socket),
            // The failed connection reports its own error.
            Err(_) => {}
        }
        // The backoff also follows a success, because the broker that the response names may deny being the coordinator.
        let context = &brokers.context;
        self.request.backoff().reset_failures_after(context.config().request_timeout_ms.into(), context.now());
        self.request.back_off_or_change_broker(brokers);
    }
}

fn send_request(brokers: &mut Brokers<'_>, group: &str) -> Option<SentRequest> {
    // The cluster ID has to come from the bootstrap list, not from the coordinator's address.
    if brokers.cluster_id().is_none() {
        brokers.start_refresh();
        return None;
    }
    let socket = brokers.least_loaded_socket()?;
    let request = FindCoordinatorRequest { key: group.into(), ..Default::default() };
    let sender = RequestSender::for_api(&mut brokers.sockets, socket, API, 0..=3)?;
    sender.send(&mut brokers.sockets, &request, 0)
}

//! Finds the coordinator of a group. It is not part of `Cluster`, so that a producer does not link it.

use super::backoff::ROUNDS;
use super::brokers::Brokers;
use super::call::{Call, Channel, Ticket};
use super::nodes::FoundNode;
use super::queue::Lane;
use super::refusal::Refusal;
use core::task::Poll;
use kafka_view::messages::find_coordinator::FindCoordinatorRequest;
use kafka_view::{ApiKey, ErrorCode};

const API: ApiKey = ApiKey::FIND_COORDINATOR;

#[derive(Debug)]
pub(crate) struct Coordinator {
    node: Option<i32>,
    /// Counts the answers NOT_COORDINATOR.
    denials: u8,
    call: Call,
    /// The end of the coordinator's connection backoff when it was found. A later one means that it has failed since.
    node_backoff_until: u64,
}

impl Coordinator {
    pub const NEW: Self = Coordinator { node: None, denials: 0, call: Call::NEW, node_backoff_until: 0 };

    /// The coordinator's node ID. Call it in every round until it is known.
    pub fn node(&mut self, brokers: &mut Brokers<'_>, group: &str) -> Option<i32> {
        self.receive(brokers);
        self.node.take_if(|id| brokers.backoff_until(*id).is_none_or(|until| until > self.node_backoff_until));
        if self.node.is_none() && self.call.poll_due(&mut brokers.context).is_ready() {
            self.call.start(send(brokers, group));
        }
        self.node
    }

    /// Whether a response is due, which blocks its socket until [`node`](Self::node) reads it.
    pub fn is_asking(&self) -> bool {
        self.call.ticket().is_some()
    }

    pub fn abandon(&mut self, brokers: &mut Brokers<'_>) {
        self.call.abandon(&mut brokers.links);
    }

    /// Looks for the coordinator again, because it has answered with `code`.
    pub fn forget(&mut self, brokers: &mut Brokers<'_>, code: ErrorCode) {
        let Some(node) = self.node.take() else { return };
        brokers.context.wake_at(self.call.backoff().until());
        if code == ErrorCode::NOT_COORDINATOR {
            self.denials = self.denials.wrapping_add(1);
            if self.denials % ROUNDS == 0 {
                let links = &mut brokers.links;
                links.reconnect(links.to_node(node, Lane::Control).or(links.to_node(node, Lane::Data)));
            }
        }
    }

    fn receive(&mut self, brokers: &mut Brokers<'_>) {
        let answer = self.call.poll(|ticket| {
            ticket.poll_whole::<FindCoordinatorRequest<'_>, _>(brokers, |response, known| {
                let id = response.node_id;
                if !response.error_code.is_ok() {
                    return Err(response.error_code);
                }
                known.nodes.keep(id);
                Ok((id, known.nodes.store(&FoundNode { id, host: response.host, port: response.port }, known.topics)))
            })
        });
        let Poll::Ready((socket, answer)) = answer else { return };
        match answer {
            Ok(Ok((id, stored))) => {
                info!("broker {} coordinates the group", id);
                brokers.node_stored(id, stored);
                (self.node, self.node_backoff_until) = (Some(id), brokers.backoff_until(id).unwrap_or(0));
            }
            Ok(Err(code)) => Refusal::new(API, code).report(brokers, socket),
            Err(_) => {}
        }
        // Even a success counts, because the coordinator that it names may deny being that.
        let context = &brokers.context;
        self.call.backoff().start_over_after(context.config().request_timeout_ms.into(), context.now());
        self.call.retry_anywhere(brokers);
    }
}

fn send(brokers: &mut Brokers<'_>, group: &str) -> Option<Ticket> {
    // The cluster ID has to come from the bootstrap list, not from the coordinator's address.
    if brokers.cluster_id().is_none() {
        brokers.start_refresh();
        return None;
    }
    let socket = brokers.any_socket()?;
    let request = FindCoordinatorRequest { key: group.into(), ..Default::default() };
    Channel::open(&mut brokers.links, socket, API, 0..=3)?.send(&mut brokers.links, &request, 0)
}

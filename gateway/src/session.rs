//! One connection between a client and a node.
//!
//! `requests.rs` and `responses.rs` are its two directions, which run in one task. Each takes a frame through three phases:
//!
//! | phase | request | response |
//! |---|---|---|
//! | `admit.rs` | runs the guards | counts it, and learns from it |
//! | `transform.rs` | compresses it, limits it, and adds a tenant's prefix | replaces addresses, names and versions |
//! | `route.rs` | answers it locally, or sends it upstream | matches it to its request, which may be the gateway's own |
//!
//! `piecewise.rs` changes messages that exceed `limits.buffer`. `stand_in.rs` handles a node whose address is unknown.
//!
//! The phases move the bytes, and choose what applies. The rules are in `policy/`, `tenant/` and `transform/`, which do no I/O.

mod admit;
mod broker;
mod piecewise;
mod requests;
mod responses;
mod route;
mod stand_in;
mod state;
#[cfg(test)]
mod tests;
mod transform;

pub use broker::Broker;
pub use state::Session;

use crate::failure::{Failure, SessionError, Side};
use crate::listener::Listener;
use crate::transport::connection::{Connection, Input, split};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::time::timeout;
use tracing::{debug, info, warn};

/// Relays between a client and a node, or any node, until one of them ends the connection. Logs how it went.
///
/// `local` is the address that the client has connected to.
pub async fn serve(listener: Arc<Listener>, client: Connection, [address, local]: [SocketAddr; 2], node: Option<i32>) {
    let traffic = listener.metrics.client(address.ip());
    let (from_client, to_client) = split(client);
    let session = Session::new(&listener, node, to_client, &traffic);
    let mut broker = Broker::new(&session);
    if let Some((connection, link)) = listener.connect_to_spool(local) {
        broker.attach(connection, link.into());
    }
    let result = session.run(from_client, &mut broker).await;

    let (at, requests) = (listener.config.listen, session.requests.load(Relaxed));
    let (sent, received) = (session.sent.bytes(), session.received.bytes());
    match result {
        Ok(()) | Err(SessionError { failure: Failure::Cut(_), .. }) => {
            info!(listener = %at, client = %address, node, requests, sent, received, "closed")
        }
        Err(SessionError { failure: Failure::Silent, .. }) => {
            debug!(listener = %at, client = %address, "closed without a request")
        }
        Err(SessionError { side, failure }) => {
            listener.metrics.failed_connections.inc();
            warn!(listener = %at, client = %address, node, requests, %side, "{failure}");
        }
    }
}

impl Session<'_> {
    /// Relays until one side ends the connection.
    pub async fn run(&self, from_client: Input, broker: &mut Broker<'_>) -> Result<(), SessionError> {
        let changes = &self.listener.shared.process.changes;
        let mut responses = pin!(async { self.responses().await.map_err(|error| error.in_frame_from(Side::Cluster)) });
        let result = tokio::select! {
            result = self.requests(from_client, broker) => result.map_err(|error| error.in_frame_from(Side::Client)),
            result = &mut responses => {
                // A broker that has lost a partition hangs up on producers with acks=0. One that stops hangs up on all.
                if result.as_ref().err().is_none_or(|error| error.side == Side::Cluster) {
                    changes.note();
                }
                if result.is_ok() {
                    self.hang_up().await;
                }
                return result;
            }
        };
        let patience = match &result {
            Err(error) if error.side == Side::Cluster => {
                changes.note();
                return result;
            }
            Err(error) if !error.failure.is_about_connection() => self.listener.limits().stall(),
            Err(_) if !broker.has_unconfirmed_records => return result,
            // The client may be gone. Only responses that pass keep its place.
            _ => self.listener.limits().connect(),
        };
        result.and(self.while_responses_pass(patience, Box::pin(self.finish(broker, responses))).await)
    }

    /// Lets the requests in flight finish, and closes both connections.
    async fn finish(
        &self,
        broker: &mut Broker<'_>,
        responses: Pin<&mut impl Future<Output = Result<(), SessionError>>>,
    ) -> Result<(), SessionError> {
        self.departure.is_tolerated.store(broker.has_unconfirmed_records, Relaxed);
        let close = async {
            self.in_flight_at_most(usize::from(broker.is_within_request)).await;
            self.hang_up().await;
            if broker.close().await && broker.has_unconfirmed_records {
                // The broker closes its end when it has read everything. Leaving earlier could reset the connection.
                std::future::pending().await
            }
        };
        tokio::select! {
            () = close => Ok(()),
            result = responses => result,
        }
    }

    /// Abandons `work` when the client has received nothing for `patience`. A shutdown has its own deadline.
    async fn while_responses_pass(
        &self,
        patience: Duration,
        mut work: impl Future<Output = Result<(), SessionError>> + Unpin,
    ) -> Result<(), SessionError> {
        loop {
            let received = self.received.bytes();
            if let Ok(result) = timeout(patience, &mut work).await {
                return result;
            }
            if self.received.bytes() == received && !*self.listener.shared.process.stop.borrow() {
                // A broker that hangs sends no error. Its clients time out, and ask for the new leaders.
                self.listener.shared.process.changes.note();
                return Ok(());
            }
        }
    }
}

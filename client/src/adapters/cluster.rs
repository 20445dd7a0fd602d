//! The async client for single requests to leaders, coordinators and other brokers.

use super::driver::drive;
use super::network::Network;
use crate::cluster::{self, Memory, Route, SentRequest, Target};
use crate::config::Config;
use crate::error::Error;
use crate::slot::{Slot, SocketSlot};
use crate::time::NEVER;
use kafka_view::Request;

/// An async client that routes any request to the right broker.
#[derive(Debug)]
pub struct Cluster<'m, N> {
    network: N,
    machine: cluster::Cluster<'m>,
    /// The previous request, which the next call cleans up. Either its response was lent to the application, or its call was
    /// canceled.
    previous: Option<SentRequest>,
}

impl<'m, N: Network> Cluster<'m, N> {
    /// Creates a client that connects on demand.
    ///
    /// # Errors
    ///
    /// A setting is invalid, the memory is too small, or the network has too few sockets.
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        mut network: N,
        config: &'m Config<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        memory.set_network_socket_count(N::SOCKETS)?;
        let machine = cluster::Cluster::new(config, memory, network.entropy())?;
        Ok(Cluster { network, machine, previous: None })
    }

    /// Sends a request once, in the highest version that suits it, and returns the response. Check its error codes.
    ///
    /// If the call is canceled, the broker may still execute the request. Its response is skipped.
    ///
    /// # Errors
    ///
    /// The target is not reached within [`Config::request_timeout_ms`], the connection fails, no version suits the
    /// request, or a message does not fit into the memory.
    pub async fn call<R: Request>(&mut self, target: Target<'_>, request: &R) -> Result<R::Response<'_>, Error> {
        let Cluster { network, machine, previous } = self;
        if let Some(sent_request) = previous.take() {
            sent_request.abandon(&mut machine.brokers.sockets);
        }
        let deadline = network.now().uptime() + u64::from(machine.brokers.context.config().request_timeout_ms);
        let found = drive(network, &mut Route::new(machine, target), deadline, |route| route.result()).await;
        let socket = SocketSlot::at(found.ok_or(machine.brokers.context.last_error_or_timeout())??);
        let id = machine.brokers.sockets[socket].connection.send_in_best_version(request)?;
        let sent_request = SentRequest::new(socket, id);
        *previous = Some(sent_request);
        drive(network, machine, NEVER, |machine| {
            machine.brokers.sockets[socket].connection.is_response_complete_or_failed(id).then_some(())
        })
        .await;

        let is_lost = sent_request.is_finished_or_lost(&machine.brokers.sockets);
        let cause = machine.brokers.context.last_error_or_timeout();
        let connection = &mut machine.brokers.sockets[socket].connection;
        if is_lost {
            return Err(connection.error().unwrap_or(cause));
        }
        connection.decode_response_and_throttle::<R>(id)
    }

    /// Makes the next call look up its leader again, for example after `NOT_LEADER_OR_FOLLOWER`.
    pub fn refresh(&mut self) {
        self.machine.refresh();
    }

    /// The sans-IO cluster, which has the latest error and the details of a failed login.
    pub fn machine(&self) -> &cluster::Cluster<'m> {
        &self.machine
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }
}

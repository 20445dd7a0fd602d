//! Requests to leaders, coordinators and other brokers.

use super::driver::drive;
use super::network::Network;
use crate::cluster::{self, Memory, Route, Target, Ticket};
use crate::config::Config;
use crate::connection::Status;
use crate::error::{Error, Resource};
use crate::time::NEVER;
use kafka_view::Request;

/// An async client that sends any request to the broker that it is for.
#[derive(Debug)]
pub struct Cluster<'m, N> {
    network: N,
    machine: cluster::Cluster<'m>,
    /// The previous request, whose response was lent out or never awaited.
    previous: Option<Ticket>,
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
        Resource::Sockets.check(N::SOCKETS, S)?;
        Ok(Cluster { machine: cluster::Cluster::new(config, memory, network.entropy())?, network, previous: None })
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
        if let Some(ticket) = previous.take() {
            machine.abandon(ticket);
        }
        let deadline = network.now().uptime() + u64::from(machine.config.request_timeout_ms);
        let found = drive(network, &mut Route::new(machine, target), deadline, |route| route.result()).await;
        let socket = found.ok_or(machine.cause())??;
        let id = machine.connection(socket).ok_or(Error::TimedOut)?.start_call(request)?;
        let ticket = *previous.insert(Ticket { socket, id });
        drive(network, machine, NEVER, |machine| machine.connection(socket)?.has_result(id).then_some(())).await;
        let (is_lost, cause) = (machine.status(ticket) == Status::Lost, machine.cause());
        match machine.connection(socket).ok_or(cause)? {
            connection if is_lost => Err(connection.error().unwrap_or(cause)),
            connection => connection.end_call::<R>(id),
        }
    }

    /// Makes the next call look up its leader again, for example after `NOT_LEADER_OR_FOLLOWER`.
    pub fn refresh(&mut self) {
        self.machine.refresh();
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }
}

//! The blocking client for single requests to leaders, coordinators and other brokers.

use crate::adapters::{self, Blocking, Network, block_on};
use crate::cluster::{self, Memory, Target};
use crate::config::Config;
use crate::error::Error;
use kafka_view::Request;

/// A blocking client that routes any request to the right broker.
#[derive(Debug)]
pub struct Cluster<'m, N>(adapters::Cluster<'m, N>);

impl<'m, N: Network + Blocking> Cluster<'m, N> {
    /// Creates a client that connects on demand. See [`adapters::Cluster::new`].
    pub fn new<const S: usize, const P: usize, const T: usize, const B: usize>(
        network: N,
        config: &'m Config<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, B>,
    ) -> Result<Self, Error> {
        adapters::Cluster::new(network, config, memory).map(Self)
    }

    /// Sends a request, and returns the response. See [`adapters::Cluster::call`].
    pub fn call<R: Request>(&mut self, target: Target<'_>, request: &R) -> Result<R::Response<'_>, Error> {
        block_on(self.0.call(target, request))
    }

    /// Makes the next call look up its leader again, for example after `NOT_LEADER_OR_FOLLOWER`.
    pub fn refresh(&mut self) {
        self.0.refresh();
    }

    /// The sans-IO cluster, which has the latest error and the details of a failed login.
    pub fn machine(&self) -> &cluster::Cluster<'m> {
        self.0.machine()
    }

    /// The network.
    pub fn network(&self) -> &N {
        self.0.network()
    }
}

//! The blocking client for single requests to one broker.

use crate::adapters::{self, Blocking, Network, block_on};
use crate::config::Config;
use crate::connection;
use crate::error::Error;
use kafka_view::{ChunkedEvents, Request, Window};

/// A blocking connection to the first address of [`Config::bootstrap`].
#[derive(Debug)]
pub struct Connection<'m, N>(adapters::Connection<'m, N>);

impl<'m, N: Network + Blocking> Connection<'m, N> {
    /// Creates a connection that opens on first use. See [`adapters::Connection::new`].
    pub fn new(network: N, config: &'m Config<'m>, memory: &'m mut [u8]) -> Result<Self, Error> {
        adapters::Connection::new(network, config, memory).map(Self)
    }

    /// Connects and logs in. See [`adapters::Connection::connect`].
    pub fn connect(network: N, config: &'m Config<'m>, memory: &'m mut [u8]) -> Result<Self, Error> {
        block_on(adapters::Connection::connect(network, config, memory)).map(Self)
    }

    /// Makes the first `ready` renew a login. See [`adapters::Connection::resume`].
    pub fn resume(&mut self) {
        self.0.resume();
    }

    /// Waits until the connection is logged in. See [`adapters::Connection::ready`].
    pub fn ready(&mut self) -> Result<(), Error> {
        block_on(self.0.ready())
    }

    /// Sends a request, and returns the response. See [`adapters::Connection::call`].
    pub fn call<R: Request>(&mut self, request: &R) -> Result<R::Response<'_>, Error> {
        block_on(self.0.call(request))
    }

    /// Sends a request whose response may have any size. See [`adapters::Connection::call_chunked`].
    pub fn call_chunked<R: Request>(&mut self, request: &R) -> Result<ChunkedEvents<R::Response<'static>>, Error> {
        block_on(self.0.call_chunked(request))
    }

    /// The received bytes of the response to [`call_chunked`](Self::call_chunked).
    pub fn window(&mut self) -> &mut Window<'m> {
        self.0.window()
    }

    /// Waits for more of the chunked response. See [`adapters::Connection::fill`].
    pub fn fill(&mut self) -> Result<(), Error> {
        block_on(self.0.fill())
    }

    /// The sans-IO connection, which has the broker's versions and the details of a failed login.
    pub fn machine(&self) -> &connection::Connection<'m> {
        self.0.machine()
    }

    /// The network.
    pub fn network(&self) -> &N {
        self.0.network()
    }

    /// Returns the network. See [`adapters::Connection::into_network`].
    pub fn into_network(self) -> N {
        self.0.into_network()
    }
}

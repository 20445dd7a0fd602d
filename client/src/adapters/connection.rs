//! The async client for single requests to one broker.

use super::driver::drive;
use super::network::Network;
use crate::config::Config;
use crate::connection::{self, Status, chunked_response_decoder};
use crate::error::{Error, NetworkError, ProtocolError};
use crate::time::NEVER;
use kafka_view::{ChunkedEvents, Request, Window};

/// An async connection to the first address of [`Config::bootstrap`], on socket 0.
#[derive(Debug)]
pub struct Connection<'m, N> {
    network: N,
    machine: connection::Connection<'m>,
    /// The previous request, which the next call cleans up. Either its response was lent to the application, or its call was
    /// canceled.
    previous: Option<i32>,
}

impl<'m, N: Network> Connection<'m, N> {
    /// Creates a connection that opens on first use. `memory` needs [`Config::request_buffer_len`] bytes, and room for
    /// the largest response.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new(mut network: N, config: &'m Config<'m>, memory: &'m mut [u8]) -> Result<Self, Error> {
        let machine = connection::Connection::new(config, memory, network.entropy())?;
        Ok(Connection { network, machine, previous: None })
    }

    /// Combines [`new`](Self::new) and [`ready`](Self::ready).
    ///
    /// # Errors
    ///
    /// The errors of `new` and `ready`.
    pub async fn connect(network: N, config: &'m Config<'m>, memory: &'m mut [u8]) -> Result<Self, Error> {
        let mut connection = Self::new(network, config, memory)?;
        connection.ready().await?;
        Ok(connection)
    }

    /// Makes the first [`ready`](Self::ready) [renew the login](connection::Connection::resume) of the network's socket.
    pub fn resume(&mut self) {
        self.machine.resume();
    }

    /// Waits until the connection is logged in and has nothing in flight. A closed one gets one attempt to reconnect.
    ///
    /// # Errors
    ///
    /// The broker cannot be reached, or the login fails.
    pub async fn ready(&mut self) -> Result<(), Error> {
        if let Some(id) = self.previous.take() {
            self.machine.finish(id);
        }
        let mut may_reopen = self.machine.phase() != connection::ConnectionPhase::Connecting;
        let check = |machine: &mut connection::Connection<'m>| {
            if machine.is_closed() {
                match machine.error() {
                    Some(error) if !may_reopen => return Some(Err(error)),
                    _ => machine.open(),
                }
                may_reopen = false;
            }
            (machine.is_ready() && machine.is_idle()).then_some(Ok(()))
        };
        drive(&mut self.network, &mut self.machine, NEVER, check).await.unwrap_or(Err(Error::TimedOut))
    }

    /// Sends a request once, in the highest version that suits it, and returns the response. Check its error codes.
    ///
    /// If the call is canceled, the broker may still execute the request. Its response is skipped.
    ///
    /// # Errors
    ///
    /// The connection fails, no version suits the request, or a message does not fit into the memory.
    pub async fn call<R: Request>(&mut self, request: &R) -> Result<R::Response<'_>, Error> {
        self.ready().await?;
        let id = self.machine.send_in_best_version(request)?;
        self.previous = Some(id);
        drive(&mut self.network, &mut self.machine, NEVER, |machine| {
            machine.is_response_complete_or_failed(id).then_some(())
        })
        .await;
        self.machine.decode_response_and_throttle::<R>(id)
    }

    /// Like [`call`](Self::call), for a response of any size. Read its events from the [`window`](Self::window), and
    /// [`fill`](Self::fill) the window when the events need more bytes. The next call skips the rest of the response.
    /// Throttling is left to the broker.
    ///
    /// # Errors
    ///
    /// The connection fails, no version suits the request, or it does not fit into the memory.
    pub async fn call_chunked<R: Request>(
        &mut self,
        request: &R,
    ) -> Result<ChunkedEvents<R::Response<'static>>, Error> {
        self.ready().await?;
        let id = self.machine.send_in_best_version(request)?;
        self.previous = Some(id);
        let check = |machine: &mut connection::Connection<'m>| (machine.status(id) != Status::Pending).then_some(());
        drive(&mut self.network, &mut self.machine, NEVER, check).await;
        let Status::Arriving { version, len } = self.machine.status(id) else { return Err(self.close_reason()) };
        chunked_response_decoder(len, version).ok_or(ProtocolError::Malformed(R::API_KEY).into())
    }

    /// The received bytes of the response to [`call_chunked`](Self::call_chunked).
    pub fn window(&mut self) -> &mut Window<'m> {
        self.machine.window()
    }

    /// Waits until more of the chunked response has arrived in the window. It also returns if the window already contains the
    /// rest of the response, or is full. Canceling it loses nothing.
    ///
    /// # Errors
    ///
    /// The connection fails.
    pub async fn fill(&mut self) -> Result<(), Error> {
        let before = self.window().unread().len();
        let check = |machine: &mut connection::Connection<'m>| {
            let is_filled = machine.window().unread().len() > before || !machine.is_waiting_for_broker();
            (is_filled || !machine.is_open()).then_some(())
        };
        drive(&mut self.network, &mut self.machine, NEVER, check).await;
        if self.machine.is_open() { Ok(()) } else { Err(self.close_reason()) }
    }

    /// Why the connection is not open.
    fn close_reason(&self) -> Error {
        self.machine.error().unwrap_or(NetworkError::Closed.into())
    }

    /// The sans-IO connection, which has the broker's versions and the details of a failed login.
    pub fn machine(&self) -> &connection::Connection<'m> {
        &self.machine
    }

    /// The network.
    pub fn network(&self) -> &N {
        &self.network
    }

    /// Returns the network. After [`ready`](Self::ready), its socket 0 is logged in and can be taken over.
    pub fn into_network(self) -> N {
        self.network
    }
}

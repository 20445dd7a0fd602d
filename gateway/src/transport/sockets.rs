//! The listening sockets of the process. They belong to no configuration, so a reload refuses no client.

use crate::sync::lock;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::task::{Context, Poll};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

#[derive(Default)]
pub struct Sockets {
    open: Mutex<VecDeque<(SocketAddr, TcpListener)>>,
    added: Notify,
}

/// The address of a listening socket, and the client that it has accepted.
pub type Incoming = (SocketAddr, io::Result<(TcpStream, SocketAddr)>);

#[derive(Debug, thiserror::Error)]
#[error("the gateway cannot listen at {address}: {cause}")]
pub struct BindError {
    pub address: SocketAddr,
    pub cause: io::Error,
}

impl Sockets {
    /// Opens a port unless it is open. This does not wait, because its number may be about to reach a client.
    pub fn open(&self, address: SocketAddr) -> Result<(), BindError> {
        let mut open = lock(&self.open);
        if open.iter().all(|(open, _)| *open != address) {
            open.push_back((address, bind(address).map_err(|cause| BindError { address, cause })?));
            self.added.notify_one();
        }
        Ok(())
    }

    /// Closes all other ports. Their connections stay.
    pub fn retain(&self, keep: &[SocketAddr]) {
        lock(&self.open).retain(|(address, _)| keep.contains(address));
    }

    /// Waits for a client at any port. It is cancel-safe, and meant for one task.
    pub async fn accept(&self) -> Incoming {
        loop {
            tokio::select! {
                incoming = poll_fn(|context| self.poll_accept(context)) => return incoming,
                () = self.added.notified() => {}
            }
        }
    }

    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<Incoming> {
        let mut open = lock(&self.open);
        for _ in 0..open.len() {
            // The ports take turns, so that a busy one starves no other.
            open.rotate_left(1);
            let Some((address, socket)) = open.front() else { break };
            if let Poll::Ready(result) = socket.poll_accept(context) {
                return Poll::Ready((*address, result));
            }
        }
        Poll::Pending
    }

    /// Whether an outgoing connection leads to one of these sockets.
    pub fn is_peer_of(&self, stream: &TcpStream) -> bool {
        let (Ok(from), Ok(to)) = (stream.local_addr(), stream.peer_addr()) else { return false };
        // A connection within a machine has the same IP address at both ends.
        let leads_to = |own: &SocketAddr| own.ip() == to.ip() || own.ip().is_unspecified() && from.ip() == to.ip();
        lock(&self.open).iter().any(|(own, _)| own.port() == to.port() && leads_to(own))
    }
}

fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = std::net::TcpListener::bind(address)?;
    socket.set_nonblocking(true)?;
    TcpListener::from_std(socket)
}

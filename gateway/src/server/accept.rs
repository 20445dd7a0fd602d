//! Takes a new connection through the connection limits and the handshake to its session.

use super::handshake::{self, handshake};
use crate::listener::Listener;
use crate::session;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpStream;
use tracing::{debug, warn};

/// Serves a client in a task of its own. `node` is the node whose port it has connected to.
pub fn accept(listener: Arc<Listener>, stream: TcpStream, peer: SocketAddr, node: Option<i32>) {
    match Slot::take(&listener) {
        Ok(slot) => _ = tokio::spawn(serve(slot, stream, peer, node)),
        Err(refusal) => {
            listener.metrics.refused_connections.inc();
            warn!(listener = %listener.config.listen, client = %peer, "refused: {refusal}");
        }
    }
}

async fn serve(slot: Slot, stream: TcpStream, mut client: SocketAddr, node: Option<i32>) {
    let (listener, at) = (&slot.0, slot.0.config.listen);
    let result = tokio::select! {
        result = handshake(listener, stream, &mut client) => result,
        () = listener.shared.process.stopped() => return,
    };
    match result {
        Ok((connection, named)) => session::serve(listener.clone(), connection, client, node.or(named)).await,
        Err(error @ handshake::Error::Silent) => debug!(listener = %at, %client, "{error}"),
        Err(error) => {
            listener.metrics.failed_connections.inc();
            warn!(listener = %at, %client, "{error}");
        }
    }
}

#[derive(Debug, PartialEq, thiserror::Error)]
enum Refusal {
    #[error("limits.connections is {0}")]
    Process(usize),
    #[error("the listener may have {0} connections")]
    Listener(usize),
}

/// Counts a connection until it is dropped.
struct Slot(Arc<Listener>);

impl Slot {
    /// Only the main loop takes slots, so the counts cannot grow after the check.
    fn take(listener: &Arc<Listener>) -> Result<Self, Refusal> {
        let (all, own) = (&listener.shared.process.connections, &listener.metrics.connections);
        if *all.borrow() >= listener.limits().connections {
            return Err(Refusal::Process(listener.limits().connections));
        }
        let open = usize::try_from(own.get()).unwrap_or_default();
        if let Some(most) = listener.config.connections.filter(|most| open >= *most) {
            return Err(Refusal::Listener(most));
        }
        all.send_modify(|open| *open += 1);
        own.inc();
        Ok(Slot(listener.clone()))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.0.shared.process.connections.send_modify(|open| *open -= 1);
        self.0.metrics.connections.dec();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;

    #[test]
    fn the_lower_limit_refuses_until_a_connection_ends() {
        for (all, own, refusal) in [(1, 2, Refusal::Process(1)), (2, 1, Refusal::Listener(1))] {
            let mut config = Config::simple(Vec::new(), ([127, 0, 0, 1], 9).into(), None);
            (config.limits.connections, config.listeners[0].connections) = (all, Some(own));
            let listener = Listener::detached(&config);
            let first = Slot::take(&listener).unwrap();
            assert_eq!(Slot::take(&listener).err(), Some(refusal));
            drop(first);
            assert!(Slot::take(&listener).is_ok());
        }
    }
}

//! Takes a new connection through the connection limits and the handshake to its session, and ends it if it loses access.

use super::handshake::{self, Client, handshake};
use crate::listener::{Listener, Reloads};
use crate::session;
use crate::transport::tls::{self, Acceptor, Certificate};
use std::fmt::Display;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio::time::sleep;
use tracing::{Instrument, Span, debug, info, warn};

/// Serves a client in a task of its own. `node` is the node whose port it has connected to.
pub fn accept(listener: Arc<Listener>, stream: TcpStream, peer: SocketAddr, node: Option<i32>) {
    match Slot::take(&listener) {
        Ok(slot) => {
            let (tls, reloads) = listener.access.enter();
            tokio::spawn(serve(slot, tls, reloads, stream, Client { address: peer, certificate: None }, node));
        }
        Err(refusal) => {
            listener.metrics.refused_connections.inc();
            warn!(listener = %listener.config.listen, client = %peer, "refused: {refusal}");
        }
    }
}

async fn serve(
    slot: Slot,
    tls: Option<Arc<Acceptor>>,
    reloads: Reloads,
    stream: TcpStream,
    mut client: Client,
    node: Option<i32>,
) {
    let (listener, at) = (&slot.0, slot.0.config.listen);
    let local = stream.local_addr().unwrap_or(at);
    let result = tokio::select! {
        result = handshake(listener, tls, stream, &mut client) => result,
        () = listener.stopped() => return,
    };
    let Client { address: client, certificate } = client;
    let span = certificate.as_ref().map_or_else(Span::none, Certificate::span);
    let fail = |cause: &dyn Display| {
        listener.metrics.failed_connections.inc();
        warn!(parent: &span, listener = %at, %client, "{cause}");
    };
    let (connection, named) = match result {
        Ok(accepted) => accepted,
        Err(error @ handshake::Error::Silent) => return debug!(listener = %at, %client, "{error}"),
        Err(error) => return fail(&error),
    };
    // The session sees the withdrawal too, and drains as it does at shutdown.
    let deadline = async {
        let withdrawal = listener.access.withdrawn().await;
        info!(parent: &span, listener = %at, %client, "closing: {withdrawal}");
        sleep(listener.limits().shutdown()).await;
        withdrawal
    };
    tokio::select! {
        // A refused certificate gets no further byte through.
        biased;
        error = reloads.refusal(certificate) => fail(&tls::explain(&io::Error::other(error), tls::Peer::Client)),
        withdrawal = deadline => fail(&format_args!("cut off after limits.shutdown_seconds: {withdrawal}")),
        () = session::serve(listener.clone(), connection, [client, local], node.or(named)).instrument(span.clone()) => {}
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

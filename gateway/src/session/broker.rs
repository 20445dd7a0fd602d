//! A session's connection to its broker, which opens with the first request that needs it.

use super::state::Session;
use crate::failure::{Failure, Side};
use crate::policy::secrets::Tokens;
use crate::sync::lock;
use crate::transport::connection::{Connection, split, unsplit};
use crate::transport::writer::Writer;
use crate::upstream::principal::Principal;
use crate::upstream::{Exposure, Link};
use std::sync::Arc;
use tokio::time::Instant;

/// The way upstream for requests.
pub struct Broker<'s> {
    session: &'s Session<'s>,
    open: Option<(Writer<'s>, Arc<Link>)>,
    /// Whether the broker lacks the end of the last request in flight, and so cannot answer it.
    pub(super) is_within_request: bool,
    /// Whether records were sent with acks=0. The client will not send them again.
    pub(super) has_unconfirmed_records: bool,
    /// What the client's SASL tokens contain. It is tracked only if the link must not carry a secret.
    pub(super) tokens: Tokens,
}

impl<'s> Broker<'s> {
    pub fn new(session: &'s Session<'s>) -> Self {
        Broker {
            session,
            open: None,
            is_within_request: false,
            has_unconfirmed_records: false,
            tokens: Tokens::default(),
        }
    }

    /// Uses this connection for the next requests and their responses.
    pub fn attach(&mut self, connection: Connection, link: Arc<Link>) {
        let (session, (from, to)) = (self.session, split(connection));
        session.from_broker.lend((from, link.clone()));
        self.open = Some((Writer::new(to, Side::Cluster, session.listener.limits().stall(), session.sent), link));
    }

    pub fn is_connected(&self) -> bool {
        self.open.is_some()
    }

    /// Whether the connection may carry a secret. Connects if necessary, because that depends on the broker's address.
    pub async fn exposure(&mut self) -> Result<Exposure, Failure> {
        self.ready().await?;
        let (_, link) = self.open.as_ref().ok_or(Failure::Cut(Side::Cluster))?;
        Ok(link.exposure())
    }

    /// Whether the node has moved, or was unknown when another one took the connection.
    pub fn is_misrouted(&self) -> bool {
        self.open.as_ref().is_some_and(|(_, link)| link.is_misrouted())
    }

    /// Whether the connection was opened for a node whose address was unknown, and may lead to any broker.
    pub fn is_stand_in(&self) -> bool {
        self.open.as_ref().is_some_and(|(_, link)| link.is_stand_in())
    }

    /// Makes sure that the next request reaches the node. Asks the stand-in where that is, if necessary.
    pub async fn find_node(&mut self) -> Result<(), Failure> {
        let Some(node) = self.session.node else { return Ok(()) };
        if self.is_stand_in()
            && !self.is_misrouted()
            && let Some((connection, link)) = self.detach().await
        {
            let asked = link.ask_nodes(connection).await;
            let (nodes, connection) = asked.map_err(|error| Failure::Unreachable(error.into()))?;
            self.attach(connection, link);
            for (id, address) in nodes {
                self.session.listener.node(id, Some(address));
            }
        }
        self.follow_node().await;
        self.ready().await?;
        match (self.is_stand_in(), self.is_misrouted()) {
            (false, _) => Ok(()),
            (true, false) => Err(Failure::UnknownNode(node)),
            (true, true) => Err(Failure::LoginElsewhere(node)),
        }
    }

    /// The connection, ready for a request. Connects or re-authenticates (KIP-368) if necessary.
    ///
    /// Kafka checks the lifetime of a login only when a request arrives, so an idle connection needs no timer.
    pub async fn ready(&mut self) -> Result<&mut Writer<'s>, Failure> {
        let is_due = |link: &Link| link.reauthenticate_at().is_some_and(|time| time <= Instant::now());
        if self.open.as_ref().is_none_or(|(_, link)| is_due(link)) {
            // Boxed, so that a session does not keep the memory of a handshake for its lifetime.
            Box::pin(self.connect_or_reauthenticate()).await?;
        }
        self.writer()
    }

    /// The connection, which [`ready`](Self::ready) has opened.
    pub fn writer(&mut self) -> Result<&mut Writer<'s>, Failure> {
        let (to, _) = self.open.as_mut().ok_or(Failure::Cut(Side::Cluster))?;
        to.patience = self.session.listener.limits().stall();
        Ok(to)
    }

    async fn connect_or_reauthenticate(&mut self) -> Result<(), Failure> {
        let Some((connection, link)) = self.detach().await else {
            let connected = self.session.listener.shared.upstream.connect(self.session.node).await;
            let (connection, link) = connected.map_err(|error| Failure::Unreachable(error.into()))?;
            self.attach(connection, link.into());
            return Ok(());
        };
        // The handshake queues behind records with acks=0, which a thin link or a broker's quota can hold up for long.
        let limits = self.session.listener.limits();
        let limit = if self.has_unconfirmed_records { limits.stall() } else { limits.connect() };
        let renewed = link.reauthenticate(connection, limit).await;
        self.attach(renewed.map_err(|error| Failure::Reauthentication(error.into()))?, link);
        Ok(())
    }

    /// Drops a misrouted connection, so that the next request reaches the node. A client's own login cannot move along.
    pub async fn follow_node(&mut self) {
        if self.is_misrouted() && *lock(&self.session.principal) == Principal::Anonymous {
            self.detach().await;
        }
    }

    /// Takes the whole connection back when no response is outstanding.
    async fn detach(&mut self) -> Option<(Connection, Arc<Link>)> {
        self.session.in_flight_at_most(0).await;
        let (to, link) = self.open.take()?;
        let (from, _) = self.session.from_broker.recall().await;
        Some((unsplit(from, to.into_inner())?, link))
    }

    /// Tells the broker that no more requests will come. `false` if there is no connection.
    pub async fn close(&mut self) -> bool {
        let Some((to, _)) = &mut self.open else { return false };
        to.close().await;
        true
    }
}

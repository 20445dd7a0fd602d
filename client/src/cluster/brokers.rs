//! Gives the parts of a client a socket to the broker that they need, and recovers from retries that are stuck.
//!
//! After a few rounds, each retry loop changes the connection, the broker or the metadata:
//!
//! | what keeps happening | what changes |
//! |---|---|
//! | a broker denies that it is the leader or coordinator | the connection, which may lead to another broker |
//! | a request that any broker can answer fails | the broker |
//! | new metadata does not help | the broker |
//! | the metadata has an earlier leader epoch | the broker, and in the end the epoch |
//! | `REBOOTSTRAP_REQUIRED`, or another cluster at a bootstrap address | all brokers and connections |

use super::backoff::Backoff;
use super::context::Context;
use super::link::Link;
use super::links::Links;
use super::nodes::{Nodes, Peer, PeerName, Stored};
use super::probes::Probes;
use super::queue::{Lane, Queue};
use super::refresh::{Refresh, Verdict};
use super::topics::Topics;
use super::warnings::{Subject, Warnings};
use crate::connection::LoginFailure;
use crate::error::{Error, NetworkError};
use crate::machine::Socket;
use crate::platform::IS_HOST;
use crate::slot::{SocketSlot, TopicSlot};
use crate::trace::IS_TRACING;
use kafka_view::ErrorCode;

pub(crate) struct Brokers<'m> {
    pub context: Context<'m>,
    pub links: Links<'m>,
    pub topics: Topics<'m>,
    pub(super) nodes: Nodes<'m>,
    pub(super) refresh: Refresh,
    binding: Binding,
    /// Whether another cluster has replaced the previous one in this round.
    is_replaced: bool,
    /// Whether part of a refresh has arrived in this round.
    has_new_metadata: bool,
    /// Whether a broker has asked for a socket in this round. A host looks at its many brokers only then.
    has_waiting_node: bool,
    /// The broker that got the application's latest own request.
    routed: Option<i32>,
    queue: Queue,
    probes: Probes,
    warnings: Warnings,
}

/// Which cluster the known brokers belong to. The numbers are hashes of a cluster ID.
#[derive(Clone, Copy, PartialEq)]
enum Binding {
    /// No cluster has answered yet. Only the bootstrap list is used.
    New,
    To(u32),
    /// The client has forgotten this cluster's brokers. Only the bootstrap list is used.
    Left(u32),
}

impl<'m> Brokers<'m> {
    pub(super) fn new(
        mut context: Context<'m>,
        links: Links<'m>,
        topics: Topics<'m>,
        nodes: Nodes<'m>,
        bootstrap_len: usize,
    ) -> Self {
        let probes = Probes::new(bootstrap_len, context.random());
        let (refresh, binding, queue) = (Refresh::NEW, Binding::New, Queue::NEW);
        Brokers {
            context,
            links,
            topics,
            nodes,
            refresh,
            binding,
            is_replaced: false,
            has_new_metadata: false,
            has_waiting_node: false,
            routed: None,
            queue,
            probes,
            warnings: Warnings::NONE,
        }
    }

    // Sockets. Ask in every round until there is one.

    /// The least busy socket that can take a request for any broker.
    pub fn any_socket(&mut self) -> Option<SocketSlot> {
        self.probes.socket(&mut self.links, &self.nodes, &mut self.context)
    }

    /// A socket that can take a request for a broker. It interrupts an idle poll.
    pub fn socket_to(&mut self, node: i32, lane: Lane) -> Option<SocketSlot> {
        if self.refresh.is_due(self.context.now()) {
            self.start_refresh();
        }
        self.cluster_id()?;
        if let Some(socket) = self.links.to_node(node, lane) {
            if self.links.interrupt(socket) {
                return None;
            }
            let link = &mut self.links[socket];
            link.want();
            return link.is_ready().then_some(socket);
        }
        match self.nodes.candidate_mut(node) {
            Some(candidate) => {
                candidate.want(lane);
                self.has_waiting_node |= IS_HOST;
            }
            None => self.refresh(),
        }
        None
    }

    /// Like `socket_to`, for a coordinator. If the leaders leave a socket free, it is one without long polls.
    pub fn control_socket(&mut self, node: i32) -> Option<SocketSlot> {
        self.socket_to(node, if self.has_spare_socket() { Lane::Control } else { Lane::Data })
    }

    /// Whether the leaders leave a socket free.
    pub(super) fn has_spare_socket(&self) -> bool {
        let leaves_one = |leaders: usize| leaders.max(1) < self.links.limit();
        IS_HOST && leaves_one(self.nodes.len())
            || leaves_one(self.nodes.ids().filter(|id| self.topics.has_leader(*id)).count())
    }

    /// Notes which broker gets the application's own request.
    pub(super) fn route_to(&mut self, node: i32) {
        self.routed = Some(node);
    }

    /// When the pause after a broker's failed connection ends, if the broker is known.
    pub(super) fn backoff_until(&self, node: i32) -> Option<u64> {
        self.nodes.candidate(node).map(|candidate| candidate.backoff().until())
    }

    /// Whether a broker is known, and has not failed recently. Only another attempt shows that it is back.
    #[inline(never)]
    pub fn is_reachable(&self, node: i32) -> bool {
        let since = self.context.now().saturating_sub(self.context.config().request_timeout_ms.into());
        self.backoff_until(node).is_some_and(|until| until <= since)
    }

    // Logs

    /// Returns whether to warn of a trouble with a socket's broker. The same warning then pauses.
    pub fn take_warning(&mut self, socket: SocketSlot, error: Error) -> bool {
        self.warnings.add(Subject::Peer(self.links[socket].peer()), error, self.context.now())
    }

    /// Like `take_warning`, for a trouble with a topic.
    pub fn take_topic_warning(&mut self, topic: TopicSlot, error: Error) -> bool {
        self.warnings.add(Subject::Topic(topic), error, self.context.now())
    }

    /// The name of a socket's broker.
    pub fn describe(&self, socket: SocketSlot) -> PeerName<'_> {
        self.nodes.describe(self.links[socket].peer(), self.context.config())
    }

    // Metadata

    /// Asks for new metadata, because something is missing from it.
    pub fn refresh(&mut self) {
        if !self.is_refreshing() {
            self.refresh.doubt();
        }
        self.start_refresh();
    }

    /// Asks for new metadata, without counting that against the broker that gave the old.
    #[inline(never)]
    pub(super) fn start_refresh(&mut self) {
        if !self.is_refreshing() {
            self.refresh.start();
            self.context.wake();
        }
    }

    /// Asks at once for the leaders of partitions that have just been given slots. The old metadata stays valid.
    pub fn ask_for_leaders(&mut self) {
        if !self.is_refreshing() {
            self.refresh.repeat();
            self.context.wake();
        }
    }

    pub fn is_refreshing(&self) -> bool {
        self.refresh.is_running(self.topics.len())
    }

    /// Forgets the partition counts once they are past their maximum age, so that records wait for new ones.
    pub fn expire_partition_counts(&mut self, now: u64) {
        if self.refresh.take_expiry(now) {
            self.topics.forget_partition_counts();
        }
    }

    /// The hash of the cluster ID, if the brokers are known to be that cluster's.
    pub fn cluster_id(&self) -> Option<u32> {
        match self.binding {
            Binding::To(id) => Some(id),
            Binding::New | Binding::Left(_) => None,
        }
    }

    /// Whether another cluster has replaced the previous one in this round. No request to the previous one is in flight.
    pub fn is_replaced(&self) -> bool {
        self.is_replaced
    }

    /// Whether leaders may have changed in this round.
    pub fn has_new_metadata(&self) -> bool {
        self.has_new_metadata
    }

    pub(super) fn note_new_metadata(&mut self) {
        self.has_new_metadata = true;
    }

    /// Takes the cluster ID, which follows the brokers. Drops the other brokers, and the leaders of another cluster.
    pub(super) fn bind(&mut self, id: u32) {
        debug_assert!(self.cluster_id().is_none_or(|bound| bound == id), "another cluster needs a new bootstrap");
        self.probes.use_nodes();
        if matches!(self.binding, Binding::Left(previous) if previous != id) {
            warn!("the bootstrap list leads to another cluster now, which the client follows");
            self.is_replaced = true;
            self.topics.forget_leaders();
        }
        self.binding = Binding::To(id);
        self.nodes.retain_listed();
        self.links.for_each(|link| {
            if matches!(link.peer(), Peer::Node(id, _) if self.nodes.candidate(id).is_none()) {
                link.retire();
            }
        });
    }

    /// Brings the sockets in line with the result of [`Nodes::store`].
    pub(super) fn node_stored(&mut self, id: i32, stored: Result<Stored, Error>) {
        let stored = stored.unwrap_or_else(|error| {
            warn!("broker {} cannot be used: {}", id, error);
            self.context.report(error);
            Stored::No
        });
        if stored == Stored::No {
            return;
        }
        let (node, config) = (Peer::Node(id, Lane::Data), self.context.config());
        let mut is_connected = self.links.to_node(id, Lane::Data).is_some();
        if IS_HOST && is_connected && stored != Stored::Moved {
            return;
        }
        self.links.for_each(|link| match link.peer() {
            _ if !link.connection.is_open() => {}
            // The old address may belong to another broker.
            Peer::Node(peer, _) if peer == id && stored == Stored::Moved => link.retire(),
            peer @ Peer::Bootstrap(_)
                if link.is_probe()
                    && !is_connected
                    && self.nodes.address(node, config) == self.nodes.address(peer, config) =>
            {
                link.identify(node);
                is_connected = true;
            }
            _ => {}
        });
        if is_connected {
            self.links.index_peers();
        }
    }

    // Recovery

    /// Takes a partition's error from the broker at `socket`. `backoff` has counted the partition's earlier failures.
    pub fn doubt_leader(&mut self, socket: Option<SocketSlot>, code: ErrorCode, backoff: &Backoff) {
        self.start_refresh();
        self.refresh.request_failed();
        let is_wrong_broker = matches!(code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        if is_wrong_broker && backoff.is_stuck() {
            self.links.reconnect(socket);
        }
    }

    /// Backs off after the failure of a request that any broker can answer.
    pub(super) fn retry_anywhere(&mut self, backoff: &mut Backoff) {
        let is_stuck = backoff.is_stuck();
        self.context.back_off(backoff);
        if is_stuck {
            // After a pause, the new broker might have lost its socket again.
            backoff.pause_until(self.context.now());
            self.context.wake();
            // Either connection may lead to the wrong broker. A random choice avoids a cycle.
            let (choice, asked) = (self.context.random() % 4, self.probes.asked());
            let is_chosen = |link: &Link<'_>| choice == 0 && link.is_probe() || choice == 1 && link.peer() == asked;
            self.links.reconnect(self.links.find(|link| link.is_established() && is_chosen(link)));
            self.change_broker();
            self.start_refresh(); // the client may know no other broker yet
        }
    }

    pub(super) fn change_broker(&mut self) {
        self.probes.change_broker(&mut self.links, &self.queue);
    }

    /// Counts a refresh whose first request has ended, and starts the pause before the next.
    pub(super) fn count_refresh(&mut self, backoff: &mut Backoff) {
        backoff.start_over_after(2 * u64::from(self.context.config().request_timeout_ms), self.context.now());
        self.context.count_failure(backoff);
        match self.refresh.count(self.topics.slots().any(|topic| self.topics.is_missing(topic))) {
            Verdict::Routine => backoff.forgive(),
            Verdict::Patience => {}
            Verdict::AnotherBroker => self.change_broker(),
            Verdict::AnotherBrokerAndConnection => {
                self.change_broker();
                // Only the application knows how its own requests were answered.
                self.links.reconnect(self.routed.and_then(|node| self.links.to_node(node, Lane::Data)));
            }
        }
    }

    /// Closes all connections, forgets all brokers, and starts again from the bootstrap list (KIP-1102).
    pub fn rebootstrap(&mut self, reason: Error) {
        self.links.for_each(|link| link.connection.close());
        self.nodes.clear();
        self.binding = self.cluster_id().map_or(self.binding, Binding::Left);
        self.probes.restart();
        self.context.note(reason);
        self.refresh.start();
    }

    // The steps of a round

    pub(super) fn begin(&mut self, now: u64) {
        self.context.begin(now);
        (self.is_replaced, self.has_new_metadata) = (false, false);
    }

    /// Puts a socket into use after its login.
    pub(super) fn establish(&mut self, socket: SocketSlot) {
        debug!("connected to {}", self.describe(socket));
        if self.links[socket].is_probe() {
            self.links.end_probes(Some(socket));
        }
        self.links[socket].establish(self.context.now());
    }

    /// Starts a backoff if a socket has failed, and ends it if the socket has answered.
    pub(super) fn take_news(&mut self, socket: SocketSlot) {
        let link = &mut self.links[socket];
        let Some(news) = link.connection.take_news() else { return };
        let peer = link.peer();
        if link.is_probe() {
            self.probes.update(&news, &mut self.context);
        }
        if let Peer::Node(id, _) = peer {
            if let Some(candidate) = self.nodes.candidate_mut(id) {
                candidate.update(&news, &mut self.context);
            }
        }
        if IS_TRACING && news.is_ok() && self.warnings.end_outage(peer) {
            info!("{} answers again", self.describe(socket));
        }
        if let Err(error) = news {
            if IS_TRACING {
                self.trace_failure(socket, error);
            }
            self.refresh.connection_failed();
            self.context.report(error);
        }
    }

    fn trace_failure(&mut self, socket: SocketSlot, error: Error) {
        let (is_news, peer) = (self.take_warning(socket, error), self.describe(socket));
        match (self.login_failure_of(socket), error) {
            (Some(failure), Error::Authentication(_)) => warn_if!(is_news, "{}: {}; {}", peer, error, failure),
            (Some(hint), _) => warn_if!(is_news, "{}: {}", peer, hint),
            // The error's own text has a hint, which does not apply here.
            (None, Error::Network(NetworkError::Closed)) => {
                warn_if!(is_news, "{}: the broker closed the connection", peer)
            }
            (None, _) => warn_if!(is_news, "{}: {}", peer, error),
        }
    }

    /// The details of the latest error, if it is a failed login.
    pub(super) fn login_failure(&self) -> Option<LoginFailure<'_>> {
        let error = self.context.last_error()?;
        self.links.slots().filter_map(|socket| self.login_failure_of(socket)).find(|failure| failure.explains(error))
    }

    /// It leaves out the hints while another socket works with the same settings.
    fn login_failure_of(&self, socket: SocketSlot) -> Option<LoginFailure<'_>> {
        let is_hint = |failure: &LoginFailure<'_>| failure.explains(NetworkError::Closed.into());
        let has_working = self.links.iter().any(|link| link.is_established() && link.has_named_brokers());
        self.links[socket].connection.login_failure().filter(|failure| !(is_hint(failure) && has_working))
    }

    /// Opens the connections that were asked for, and returns when to start the next round.
    pub(super) fn end(&mut self) -> u64 {
        let has_waiting_node = !IS_HOST || core::mem::take(&mut self.has_waiting_node);
        let is_contended = (has_waiting_node || self.probes.candidate().is_waiting()) && self.open_wanted();
        if self.links.rotate(is_contended, &mut self.context) {
            self.probes.stay(&mut self.context);
        }
        self.probes.candidate().withdraw();
        if has_waiting_node {
            self.nodes.candidates().for_each(|(_, candidate)| candidate.withdraw());
        }
        self.links.iter().for_each(|link| self.context.wake_at(link.connection.deadline()));
        self.context.next_round()
    }

    /// Connects free sockets, for the longest waiting first. Returns whether a broker is left waiting.
    fn open_wanted(&mut self) -> bool {
        loop {
            let nodes = self.nodes.candidates().map(|(id, candidate)| (Some(id), candidate));
            let candidates = nodes.chain(Some((None, self.probes.candidate())));
            let Some((node, lane, candidate)) = self.queue.next(candidates, &mut self.context) else { return false };
            let Some(socket) = self.links.free() else { return true };
            self.queue.serve(candidate);
            let peer = node.map(|id| Peer::Node(id, lane));
            if let Some(peer) = peer.or_else(|| self.probes.start(&self.links, &self.nodes, &mut self.context)) {
                self.links[socket].open(peer, node.is_none());
                self.links.index_peers();
                debug!("socket {:?} connects to {}", socket, self.describe(socket));
            }
        }
    }

    pub(super) fn socket(&mut self, socket: SocketSlot) -> Socket<'_, 'm> {
        let (link, nodes, config) = (&mut self.links[socket], &self.nodes, self.context.config());
        if self.context.is_corrupt() {
            link.connection.fail(Error::Internal);
        }
        let peer = link.peer();
        Socket::new(&mut link.connection, || nodes.address(peer, config))
    }
}

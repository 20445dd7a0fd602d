//! Chooses a broker for the requests that any broker can answer, such as Metadata and FindCoordinator.
//!
//! Like Java's `leastLoadedNode`, it prefers the established connection with the fewest requests in flight. If there is none,
//! or the client has to change brokers, it opens an *any-broker connection*. These connections rotate through the known
//! brokers and the bootstrap list.

use super::connect_queue::{BrokerConnectState, ConnectQueue, ConnectionKind};
use super::context::Context;
use super::nodes::{KnownBrokers, SocketPeer};
use super::pooled_socket::PooledSocket;
use super::socket_pool::SocketPool;
use crate::config::Config;
use crate::error::Error;
use crate::slot::SocketSlot;

/// How many addresses are considered for one new connection.
const MAX_CONSIDERED_ADDRESSES: usize = 4;

/// Selects a socket for a request that any broker can answer, and the address for a new any-broker connection.
pub(super) struct AnyBrokerSelector {
    /// Whether the client is switching away from the last used peer, because asking that peer again does not help. Meanwhile,
    /// only a newly chosen any-broker connection gets the next request, unless connecting takes too long.
    is_changing_broker: bool,
    /// The peer that got the latest request.
    last_used_peer: SocketPeer,
    /// The broker to try once, ahead of the rotation.
    preferred_node: Option<i32>,
    /// The position in the rotation of addresses, which starts at random. Once known brokers are used, odd positions are
    /// brokers and even positions are bootstrap servers.
    rotation_position: usize,
    bootstrap_server_count: usize,
    /// When to try another address in parallel, if the latest connection attempt has not completed by then.
    try_next_address_at: u64,
    connect_state: BrokerConnectState,
    /// Whether the known brokers are in the rotation. They join once the cluster ID is known, because only that ID can reveal
    /// that another cluster has taken over a broker's address.
    uses_known_brokers: bool,
}

impl AnyBrokerSelector {
    pub fn new(bootstrap_len: usize, random: u32) -> Self {
        AnyBrokerSelector {
            is_changing_broker: false,
            last_used_peer: SocketPeer::Retired,
            preferred_node: None,
            rotation_position: random as usize,
            bootstrap_server_count: bootstrap_len,
            try_next_address_at: 0,
            connect_state: BrokerConnectState::NEW,
            uses_known_brokers: false,
        }
    }

    /// The reconnect backoff of the any-broker connections, and their place in the queue for sockets.
    pub fn connect_state(&mut self) -> &mut BrokerConnectState {
        &mut self.connect_state
    }

    /// The peer that got the latest request.
    pub fn last_used_peer(&self) -> SocketPeer {
        self.last_used_peer
    }

    /// Adds the known brokers to the rotation.
    pub fn on_cluster_id_known(&mut self) {
        self.uses_known_brokers = true;
    }

    /// Sets the broker that the next any-broker connection leads to, if that broker is still known then.
    pub fn prefer_node(&mut self, node: Option<i32>) {
        self.preferred_node = node;
    }

    /// Starts again from the bootstrap list.
    pub fn rebootstrap(&mut self) {
        self.last_used_peer = SocketPeer::Retired;
        self.uses_known_brokers = false;
    }

    /// Returns the least loaded socket that accepts a request, and asks for a new connection if no suitable one is established.
    /// Call this in every step until it returns a socket.
    pub fn least_loaded_socket(
        &mut self,
        sockets: &mut SocketPool<'_>,
        nodes: &KnownBrokers<'_>,
        context: &mut Context<'_>,
    ) -> Option<SocketSlot> {
        let attempts = sockets.iter().filter(|pooled| is_opening_for_any_broker(pooled)).count();
        // A silent address must not hold up the connected brokers, or the other addresses.
        let is_overdue = attempts > 0 && context.poll_timer(self.try_next_address_at).is_ready();
        let has_untried_address = attempts < self.bootstrap_server_count + nodes.len();
        let can_start_attempt = attempts == 0 || (is_overdue && sockets.has_free_socket() && has_untried_address);

        let mut has_eligible_socket = false;
        let mut least_loaded = None;
        let mut least_load = usize::MAX;
        for socket in sockets.slots() {
            let pooled = &sockets[socket];
            let is_eligible = pooled.is_for_any_broker() || !self.is_changing_broker || is_overdue;
            if !is_eligible || !pooled.is_established() || pooled.peer() == SocketPeer::Retired {
                continue;
            }
            has_eligible_socket = true;
            // A socket with an idle poll is the last resort, because the poll would have to be interrupted.
            let has_idle_poll = pooled.has_idle_poll_in_flight();
            let load = if has_idle_poll { usize::MAX - 1 } else { pooled.connection.in_flight_count() };
            if pooled.accepts_requests() && load < least_load {
                least_loaded = Some(socket);
                least_load = load;
                // Interrupting the poll closes the socket, so its peer may not get the request.
                if !has_idle_poll {
                    self.last_used_peer = pooled.peer();
                }
            }
        }

        self.connect_state.stop_waiting();
        if can_start_attempt && !has_eligible_socket {
            self.request_connection(sockets, nodes, context);
        }
        least_loaded
    }

    /// Joins the connect queue for a connection to the next peer in the rotation. If that peer is already connected, its socket
    /// is used instead. If there is no suitable peer, the change of broker is given up.
    fn request_connection(
        &mut self,
        sockets: &mut SocketPool<'_>,
        nodes: &KnownBrokers<'_>,
        context: &mut Context<'_>,
    ) {
        let (peer, rotation) = self.peek_next_peer(sockets, nodes, context.config());
        let open_socket = peer.and_then(|peer| open_socket_to_broker(sockets, peer));
        match open_socket {
            None if peer.is_some() => {
                self.connect_state.wait_for_socket(ConnectionKind::Data);
                return;
            }
            Some(socket) if !sockets[socket].is_for_any_broker() => {
                sockets[socket].use_for_any_broker();
                self.rotation_position = rotation;
            }
            // There is no other broker, or the other broker does not answer, so the client keeps using the last used broker.
            _ => self.is_changing_broker = false,
        }
        self.preferred_node = None;
        context.wake_now();
    }

    /// Advances the rotation when a socket is free for a new connection. Returns the peer to connect to, if any.
    pub fn start_connection_attempt(
        &mut self,
        sockets: &SocketPool<'_>,
        nodes: &KnownBrokers<'_>,
        context: &mut Context<'_>,
    ) -> Option<SocketPeer> {
        let config = context.config();
        let (peer, rotation) = self.peek_next_peer(sockets, nodes, config);
        self.rotation_position = rotation;
        self.preferred_node = None;
        self.try_next_address_at = context.time_after_ms(config.connect_timeout_ms.min(config.request_timeout_ms) / 4);
        let peer = peer?;
        context.wake_now();
        // A broker that was given a socket earlier in this step does not need a second one.
        open_socket_to_broker(sockets, peer).is_none().then_some(peer)
    }

    /// The next suitable peer, and the position of the rotation after the search.
    ///
    /// The rotation alternates between known brokers and the bootstrap list, so the client finds a broker even if one of the
    /// two lists is out of date.
    fn peek_next_peer(
        &self,
        sockets: &SocketPool<'_>,
        nodes: &KnownBrokers<'_>,
        config: &Config<'_>,
    ) -> (Option<SocketPeer>, usize) {
        if let Some(id) = self.preferred_node.filter(|id| nodes.contains(*id) && !self.is_changing_broker) {
            return (Some(SocketPeer::Node(id, ConnectionKind::Data)), self.rotation_position);
        }
        let has_known_brokers = self.uses_known_brokers && nodes.len() > 0;
        let mut rotation = self.rotation_position;
        for _ in 0..MAX_CONSIDERED_ADDRESSES {
            rotation = rotation.wrapping_add(if has_known_brokers { 1 } else { 2 });
            let position = rotation / 2;
            let node = if has_known_brokers && rotation % 2 == 1 { nodes.nth_wrapping(position) } else { None };
            let peer = match node {
                Some((id, _)) => SocketPeer::Node(id, ConnectionKind::Data),
                None => SocketPeer::Bootstrap(position.checked_rem(self.bootstrap_server_count).unwrap_or(0)),
            };
            let should_skip = if self.is_changing_broker {
                nodes.address(peer, config) == nodes.address(self.last_used_peer, config)
            } else {
                // The broker has a connection of its own, or is about to get one.
                node.is_some_and(|(id, state)| {
                    state.is_waiting() || sockets.find_open_to_node(id, ConnectionKind::Data).is_some()
                })
            };
            if !should_skip {
                return (Some(peer), rotation);
            }
        }
        (None, rotation)
    }

    /// Records that an any-broker connection has failed, or has answered a request. Either ends a change of broker.
    pub fn on_connection_outcome(&mut self, outcome: &Result<(), Error>, context: &mut Context<'_>) {
        self.connect_state.on_connection_outcome(outcome, context);
        self.is_changing_broker = false;
    }

    /// Makes the next request go to a different broker than the last used one.
    pub fn change_broker(&mut self, sockets: &mut SocketPool<'_>, queue: &ConnectQueue) {
        if !self.is_changing_broker {
            debug!("asking another broker");
            self.is_changing_broker = true;
            queue.move_to_front(&mut self.connect_state);
            sockets.release_any_broker_sockets(None);
        }
    }

    /// Gives up a change of broker that cannot get a socket.
    pub fn cancel_broker_change(&mut self, context: &mut Context<'_>) {
        if self.is_changing_broker {
            self.is_changing_broker = false;
            context.wake_now();
        }
    }
}

/// Whether a socket is an any-broker connection that is still connecting or logging in.
fn is_opening_for_any_broker(pooled: &PooledSocket<'_>) -> bool {
    pooled.is_for_any_broker() && pooled.connection.is_open() && !pooled.is_established()
}

/// The open socket to a peer, if the peer is a known broker.
fn open_socket_to_broker(sockets: &SocketPool<'_>, peer: SocketPeer) -> Option<SocketSlot> {
    match peer {
        SocketPeer::Node(id, kind) => sockets.find_open_to_node(id, kind),
        SocketPeer::Bootstrap(_) | SocketPeer::Retired => None,
    }
}

#[cfg(test)]
mod tests {
    use super::super::nodes::{AdvertisedBroker, KnownBrokersStorage};
    use super::super::socket_pool::{SocketInitializer, SocketPoolStorage};
    use super::super::topics::TopicCacheStorage;
    use super::*;
    use crate::slot::InvalidSlotFlag;

    #[test]
    fn attempts_alternate_between_brokers_and_the_bootstrap_list_and_skip_the_last_used_address() {
        let mut context = Context::at(0);
        let mut socket_storage = SocketPoolStorage::<1>::new();
        let settings = SocketInitializer { config: context.config(), buffer_len: 0, secret: [0; 16] };
        let mut sockets = socket_storage.build_pool(settings, &mut [], 1, InvalidSlotFlag::for_test()).unwrap();
        let mut node_storage = KnownBrokersStorage::<1>::new();
        let mut nodes = node_storage.nodes();
        let advertised = AdvertisedBroker { id: 7, host: "a".into(), port: 9092 };
        nodes.insert_or_update(&advertised, &TopicCacheStorage::<0, 0>::new().topics()).unwrap();
        let node = SocketPeer::Node(7, ConnectionKind::Data);

        let mut selector = AnyBrokerSelector::new(2, 0);
        let peers = [(); 2].map(|()| selector.start_connection_attempt(&sockets, &nodes, &mut context).unwrap());
        assert_eq!(peers, [SocketPeer::Bootstrap(1), SocketPeer::Bootstrap(0)], "the cluster ID is unknown");
        selector.on_cluster_id_known();
        let peers = [(); 4].map(|()| selector.start_connection_attempt(&sockets, &nodes, &mut context).unwrap());
        assert_eq!(peers, [node, SocketPeer::Bootstrap(1), node, SocketPeer::Bootstrap(0)]);

        // The broker has the address of the first bootstrap server.
        selector.last_used_peer = node;
        selector.change_broker(&mut sockets, &ConnectQueue::NEW);
        let peers = [(); 2].map(|()| selector.start_connection_attempt(&sockets, &nodes, &mut context).unwrap());
        assert_eq!(peers, [SocketPeer::Bootstrap(1); 2]);
    }
}

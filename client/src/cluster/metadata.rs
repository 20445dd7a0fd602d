//! Asks for metadata, and reads responses of any size through the window.

use super::nodes::{Candidate, Lane, MAX_HOST_LEN, Node, Peer};
use super::state::{Cause, Cluster, Ticket};
use super::topics::Topics;
use crate::config::IS_HOST;
use crate::connection::Status;
use crate::error::{Error, ProtocolError, Resource};
use heapless::VecView;
use kafka_view::events::Next;
use kafka_view::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponseEvent as Event, MetadataResponseTopicView,
};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode, Part, Str};

const API: ApiKey = ApiKey::METADATA;
const MALFORMED: Error = Error::Protocol(ProtocolError::Malformed(API));
const OTHER_CLUSTER: Error = Error::Protocol(ProtocolError::OtherCluster);

const TOPICS_PER_REQUEST: usize = if IS_HOST { 32 } else { 4 };

/// Upper bounds for the bytes of a request without client ID and topics, and of a topic without its name.
const REQUEST_OVERHEAD: usize = 24;
const TOPIC_OVERHEAD: usize = 20;

impl Cluster<'_> {
    pub(super) fn update_metadata(&mut self) {
        if let Some((ticket, end)) = self.refresh.request {
            match self.read_metadata(ticket, true) {
                None => return,
                Some(true) => self.complete_metadata(end),
                Some(false) => {
                    self.refresh.cause = Cause::Failure;
                    self.count_refresh();
                }
            }
            self.refresh.request = None;
        }
        // Only the start of a refresh waits. Its other requests and new topics do not.
        if self.is_refreshing() && (!self.refresh.is_wanted || self.is_due(self.refresh.backoff.until)) {
            self.refresh.request =
                self.any_socket().and_then(|socket| self.request_metadata(socket, self.refresh.next_topic));
        }
    }

    /// Asks a new connection for its cluster ID, because its address may have passed to another cluster since the client
    /// learned it. Returns `None` until the ID has matched.
    pub(super) fn check_cluster(&mut self, socket: usize) -> Option<()> {
        let id = match self.connection(socket)?.oldest_of(API) {
            Some(id) => id,
            None => self.request_metadata(socket, usize::MAX)?.0.id,
        };
        self.read_metadata(Ticket { socket, id }, false)?.then_some(())
    }

    /// Asks for the topics from `slot` on, as far as they fit. Returns the slot after the last.
    #[inline(never)]
    fn request_metadata(&mut self, socket: usize, mut slot: usize) -> Option<(Ticket, usize)> {
        self.connection(socket)?.is_ready().then_some(())?;
        let version = self.version(socket, API, 4..=13)?;
        let mut topics = [MetadataRequestTopic::default(); TOPICS_PER_REQUEST];
        let (mut count, mut len) = (0, REQUEST_OVERHEAD + self.config.client_id.len());
        while let (Some(entry), Some(topic)) = (topics.get_mut(count), self.topics.get(slot)) {
            if !topic.is_retired {
                len += TOPIC_OVERHEAD + topic.name().len();
                if count > 0 && len > self.config.request_buffer_len {
                    break;
                }
                entry.name = Some(topic.name().into());
                count += 1;
            }
            slot += 1;
        }
        let request = MetadataRequest {
            allow_auto_topic_creation: self.config.create_topics,
            ..MetadataRequest::new(topics.get(..count)?)
        };
        let sent = self.slots.get_mut(socket)?.connection.send(&request, version, 0);
        Some((self.ticket(socket, sent)?, slot))
    }

    /// Reads what has arrived. Returns `None` until the request has ended, and then whether it has succeeded.
    #[inline(never)]
    fn read_metadata(&mut self, ticket: Ticket, is_refresh: bool) -> Option<bool> {
        let slot = self.slots.get_mut(ticket.socket)?;
        match slot.connection.status(ticket.id) {
            Status::Pending => return None,
            Status::Lost => return Some(false),
            Status::Arriving { version, len } if slot.events.is_none() => {
                (slot.events, slot.usage.has_brokers) = (ChunkedEvents::new(len, version).ok(), false);
            }
            Status::Arriving { .. } => {}
        }
        let result = self.read_events(ticket.socket, is_refresh)?;
        let has_cluster = self
            .slots
            .iter()
            .any(|slot| slot.is_established() && slot.usage.has_brokers && matches!(slot.usage.peer, Peer::Node(..)));
        let slot = self.slots.get_mut(ticket.socket)?;
        slot.events = None;
        match result {
            Ok(()) => slot.connection.finish(ticket.id),
            Err(error @ Error::Broker(_, ErrorCode::REBOOTSTRAP_REQUIRED)) => self.rebootstrap(error),
            // Only the bootstrap list can lead to another cluster, and only if no broker of this one is connected.
            // A refresh has already stored the other's brokers.
            Err(OTHER_CLUSTER) if is_refresh || !has_cluster && matches!(slot.usage.peer, Peer::Bootstrap(_)) => {
                self.rebootstrap(OTHER_CLUSTER)
            }
            Err(error) => slot.connection.fail(error),
        }
        Some(result.is_ok() && self.is_bound)
    }

    fn read_events(&mut self, socket: usize, is_refresh: bool) -> Option<Result<(), Error>> {
        loop {
            let slot = self.slots.get_mut(socket)?;
            let Some(events) = &mut slot.events else { return Some(Err(MALFORMED)) };
            // A broker that is starting may know no brokers, and then nothing that it says counts.
            let has_brokers = slot.usage.has_brokers;
            match events.next_part(slot.connection.window()).map(|(next, _)| next) {
                Ok(Next::Event(Event::MetadataResponse(part))) => {
                    let (throttle_time_ms, code) = (part.throttle_time_ms(), part.error_code().unwrap_or_default());
                    let cluster_id = part.cluster_id().filter(|_| has_brokers).map(|id| hash(id.unwrap_or_default()));
                    slot.connection.throttle(throttle_time_ms.unwrap_or(0));
                    if !code.is_ok() {
                        return Some(Err(Error::Broker(API, code)));
                    }
                    if cluster_id.is_some() {
                        if self.is_bound && cluster_id != self.cluster_id {
                            return Some(Err(OTHER_CLUSTER));
                        } else if is_refresh {
                            self.bind(cluster_id);
                        }
                    }
                }
                Ok(Next::Event(Event::MetadataResponseBroker(part))) => {
                    let Some(broker) = part.whole() else { return Some(Err(MALFORMED)) };
                    slot.usage.has_brokers = true;
                    if is_refresh {
                        let found = FoundNode { id: broker.node_id, host: broker.host, port: broker.port };
                        let stored = found.store(self.nodes, &self.topics, self.kept_node);
                        let id = found.id;
                        self.node_stored(id, stored);
                    }
                }
                Ok(Next::Event(Event::MetadataResponseTopic(part))) if part.is_start() => {
                    self.refresh.topic =
                        (is_refresh && has_brokers).then(|| read_topic(&part, &mut self.topics)).flatten();
                }
                Ok(Next::Event(Event::MetadataResponsePartition(part))) => {
                    let Some(found) = part.whole() else { return Some(Err(MALFORMED)) };
                    if let Some(topic) = self.refresh.topic {
                        let (index, leader, epoch) = (found.partition_index, found.leader_id, found.leader_epoch);
                        self.set_leader(topic, index, leader, epoch);
                    }
                }
                Ok(Next::More) => return None,
                Ok(Next::End) => return Some(if has_brokers { Ok(()) } else { Err(MALFORMED) }),
                Ok(_) => {}
                Err(error) => return Some(Err(Error::reading(API, &error))),
            }
        }
    }

    /// Takes the cluster ID, which follows the brokers. Drops the other brokers, and the leaders of another cluster.
    fn bind(&mut self, cluster_id: Option<u32>) {
        if self.cluster_id.is_some() && self.cluster_id != cluster_id {
            self.is_replaced = true;
            self.topics.forget_leaders();
        }
        (self.cluster_id, self.is_bound) = (cluster_id, true);
        self.nodes.retain_mut(|node| core::mem::take(&mut node.is_listed));
        for slot in self.slots.iter_mut() {
            if matches!(slot.usage.peer, Peer::Node(id, _) if !self.nodes.iter().any(|node| node.id == id)) {
                slot.usage.retire();
            }
        }
    }

    fn complete_metadata(&mut self, end: usize) {
        let (refresh, max_age_ms) = (&mut self.refresh, self.config.metadata_max_age_ms);
        refresh.is_wanted = false;
        if core::mem::replace(&mut refresh.next_topic, end) == 0 {
            refresh.expires_at = self.now + u64::from(max_age_ms);
            // It is early, so that a busy producer never has to wait for partition counts.
            refresh.due_at = refresh.expires_at - u64::from(max_age_ms / 8);
            self.count_refresh();
            self.count_earlier_epochs();
        }
    }

    /// Brings the sockets in line with the result of [`FoundNode::store`].
    #[inline(never)]
    pub(super) fn node_stored(&mut self, id: i32, stored: Result<Option<Stored>, Error>) {
        let Ok(Some(Stored { index, has_moved })) = stored.map_err(|error| self.report(error)) else { return };
        let mut is_connected = self.find_socket(id, Lane::Data).is_some();
        let address = self.nodes.get(index).map(Node::address);
        for slot in self.slots.iter_mut().filter(|slot| slot.connection.is_open()) {
            match slot.usage.peer {
                // The old address may belong to another broker.
                Peer::Node(node, _) if node == id && has_moved => slot.usage.retire(),
                Peer::Bootstrap(entry)
                    if slot.usage.is_probe
                        && !is_connected
                        && address == Some(self.config.bootstrap_address(entry)) =>
                {
                    (slot.usage.peer, is_connected) = (Peer::Node(id, Lane::Data), true);
                }
                _ => {}
            }
        }
    }
}

/// FNV-1a. It stands in for a cluster ID, which can have any length.
fn hash(id: Str<'_>) -> u32 {
    id.as_bytes().iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

/// Updates a topic, and returns its slot.
#[inline(never)]
fn read_topic(part: &Part<MetadataResponseTopicView<'_>>, topics: &mut Topics<'_>) -> Option<usize> {
    let slot = topics.find(part.name()??.as_bytes())?;
    let count = part.partitions()?;
    let result = match part.error_code()? {
        ErrorCode::NONE => topics.reserve(slot, count),
        code => Err(Error::Broker(API, code)),
    };
    if matches!(part.error_code()?, ErrorCode::NONE | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
        topics.truncate(slot, count);
    }
    if part.error_code()?.is_ok() {
        topics.set_id(slot, part.topic_id()?);
    }
    let topic = topics.get_mut(slot)?;
    topic.error = result.err();
    match result {
        Ok(()) => topic.partition_count = count,
        // The old count would hide the new partitions.
        Err(Error::TooSmall { .. }) => topic.partition_count = 0,
        Err(_) => {}
    }
    Some(slot)
}

/// A broker in a response.
pub(super) struct FoundNode<'a> {
    pub id: i32,
    pub host: Str<'a>,
    pub port: i32,
}

pub(super) struct Stored {
    index: usize,
    has_moved: bool,
}

impl FoundNode<'_> {
    /// Stores the broker if there is room, or if it is needed and another is not.
    ///
    /// A response lists brokers before leaders. So in a cluster larger than the table, a new leader takes two refreshes.
    #[inline(never)]
    pub fn store(&self, nodes: &mut VecView<Node>, topics: &Topics<'_>, kept: i32) -> Result<Option<Stored>, Error> {
        let (0.., Ok(port)) = (self.id, u16::try_from(self.port)) else { return Ok(None) };
        Resource::HostName.check(MAX_HOST_LEN, self.host.len())?;
        let is_needed = |id| id == kept || topics.partitions().iter().any(|partition| partition.leader == id);
        let known = nodes.iter().position(|node| node.id == self.id);
        let index = match known {
            Some(index) => index,
            None => match nodes.push(Node::UNUSED).map_err(|_| Resource::Brokers.needs(nodes.len() + 1)) {
                Ok(()) => nodes.len() - 1,
                Err(full) if is_needed(self.id) => nodes.iter().position(|node| !is_needed(node.id)).ok_or(full)?,
                Err(_) => return Ok(None),
            },
        };
        let Some(node) = nodes.get_mut(index) else { return Ok(None) };
        node.is_listed = true;
        let has_moved = known.is_some() && (node.port != port || node.host.as_bytes() != self.host.as_bytes());
        if known.is_none() || has_moved {
            (node.id, node.port, node.candidate) = (self.id, port, Candidate::NEW);
            node.host.clear();
            let _ = node.host.push_str(self.host.to_str().unwrap_or_default()); // its length has been checked
        }
        Ok(Some(Stored { index, has_moved }))
    }
}

//! Asks for metadata, and reads responses of any size through the window.

use super::backoff::Backoff;
use super::nodes::{Candidate, Lane, MAX_HOST_LEN, Node};
use super::state::{Cluster, Peer, Ticket};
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

const TOPICS_PER_REQUEST: usize = if IS_HOST { 32 } else { 4 };

/// Upper bounds for the bytes of a request without client ID and topics, and of a topic without its name.
const REQUEST_OVERHEAD: usize = 24;
const TOPIC_OVERHEAD: usize = 20;

/// After this many refreshes in a row, the broker that answers them may be cut off from its cluster.
const REFRESHES_PER_BOOTSTRAP: u32 = 8;

impl Cluster<'_> {
    pub(super) fn update_metadata(&mut self) {
        if let Some((ticket, end)) = self.refresh.request {
            match self.status(ticket) {
                Status::Pending => return,
                Status::Lost => {}
                Status::Arriving { version, len } => match self.read_metadata(ticket.socket, version, len) {
                    Ok(false) => return,
                    Ok(true) => self.complete_metadata(ticket, end),
                    Err(error) => self.fail(ticket.socket, error),
                },
            }
            (self.refresh.request, self.refresh.events) = (None, None);
        }
        // Only the start of a refresh waits. Its other requests and new topics do not.
        if self.is_refreshing() && (!self.refresh.is_wanted || self.is_due(self.refresh.backoff.until)) {
            self.refresh.request = self.request_metadata();
        }
    }

    #[inline(never)]
    fn request_metadata(&mut self) -> Option<(Ticket, usize)> {
        let socket = self.any_socket()?;
        let version = self.version(socket, API, 4..=13)?;
        let mut topics = [MetadataRequestTopic::default(); TOPICS_PER_REQUEST];
        let (mut count, mut len) = (0, REQUEST_OVERHEAD + self.config.client_id.len());
        let mut slot = self.refresh.next_topic;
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

    /// Reads what has arrived. Returns whether that was all.
    #[inline(never)]
    fn read_metadata(&mut self, socket: usize, version: i16, len: usize) -> Result<bool, Error> {
        if self.refresh.events.is_none() {
            self.refresh.events = ChunkedEvents::new(len, version).ok();
        }
        loop {
            let (Some(slot), Some(events)) = (self.slots.get_mut(socket), &mut self.refresh.events) else {
                return Err(MALFORMED);
            };
            match events.next_part(slot.connection.window()).map(|(next, _)| next) {
                Ok(Next::Event(Event::MetadataResponse(part))) => {
                    let (throttle_time_ms, code) = (part.throttle_time_ms(), part.error_code().unwrap_or_default());
                    slot.connection.throttle(throttle_time_ms.unwrap_or(0));
                    if !code.is_ok() {
                        self.rebootstrap();
                        return Err(Error::Broker(API, code));
                    }
                }
                Ok(Next::Event(Event::MetadataResponseBroker(part))) => {
                    let broker = part.whole().ok_or(MALFORMED)?;
                    let found = FoundNode { id: broker.node_id, host: broker.host, port: broker.port };
                    let stored = found.store(self.nodes, &self.topics, self.kept_node);
                    let id = found.id;
                    self.node_stored(id, stored);
                }
                Ok(Next::Event(Event::MetadataResponseTopic(part))) if part.is_start() => {
                    self.refresh.topic = read_topic(&part, &mut self.topics);
                }
                Ok(Next::Event(Event::MetadataResponsePartition(part))) => {
                    let found = part.whole().ok_or(MALFORMED)?;
                    if let Some(topic) = self.refresh.topic {
                        self.topics.set_leader(topic, found.partition_index, found.leader_id, found.leader_epoch);
                    }
                }
                Ok(Next::More) => return Ok(false),
                Ok(Next::End) => return Ok(true),
                Ok(_) => {}
                Err(error) => return Err(Error::reading(API, &error)),
            }
        }
    }

    fn complete_metadata(&mut self, ticket: Ticket, end: usize) {
        self.abandon(ticket);
        let refresh = &mut self.refresh;
        refresh.is_wanted = false;
        if core::mem::replace(&mut refresh.next_topic, end) > 0 {
            return;
        }
        refresh.expires_at = self.now + u64::from(self.config.metadata_max_age_ms);
        if self.now > refresh.backoff.until + 2 * u64::from(self.config.request_timeout_ms) {
            refresh.backoff = Backoff::NONE;
        }
        refresh.backoff.extend(self.now, self.config, &mut self.random);
        if refresh.backoff.failures % REFRESHES_PER_BOOTSTRAP == 0 {
            self.rebootstrap();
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
                // The old address may belong to another broker. The socket finishes its requests, and then closes.
                Peer::Node(node, _) if node == id && has_moved => {
                    (slot.usage.peer, slot.usage.is_probe) = (Peer::Bootstrap(0), false);
                }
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
        let has_moved = known.is_some() && (node.port != port || node.host.as_bytes() != self.host.as_bytes());
        if known.is_none() || has_moved {
            (node.id, node.port, node.candidate) = (self.id, port, Candidate::NEW);
            node.host.clear();
            let _ = node.host.push_str(self.host.to_str().unwrap_or_default()); // its length has been checked
        }
        Ok(Some(Stored { index, has_moved }))
    }
}

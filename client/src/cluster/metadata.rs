//! Asks for metadata, and reads responses of any size through the window.

use super::brokers::Brokers;
use super::call::{Call, Channel, Ticket};
use super::nodes::{FoundNode, Peer};
use crate::error::{Error, ProtocolError};
use crate::platform::SIZES;
use crate::slot::{SocketSlot, TopicSlot};
use core::task::{Poll, ready};
use kafka_view::events::Next;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponseEvent as Event};
use kafka_view::{ApiKey, ErrorCode, Str};

const API: ApiKey = ApiKey::METADATA;
const MALFORMED: Error = Error::Protocol(ProtocolError::Malformed(API));
const OTHER_CLUSTER: Error = Error::Protocol(ProtocolError::OtherCluster);

const TOPICS_PER_REQUEST: usize = SIZES.topics_per_request;

/// Upper bounds for the bytes of a request without client ID and topics, and of a topic without its name.
const REQUEST_OVERHEAD: usize = 24;
const TOPIC_OVERHEAD: usize = 20;

/// After this many refreshes in a row with an earlier leader epoch, the cluster has gone back, as after a restore.
const REFRESHES_PER_EPOCH: u8 = 16;

pub(super) struct Metadata {
    call: Call,
    /// The number of topics that are up to date once the request in flight has succeeded.
    asked: usize,
    listing: Listing,
}

/// Stores the topics and leaders of a refresh.
struct Listing {
    /// The topic whose partitions are arriving.
    topic: Option<TopicSlot>,
    /// Whether a leader was ignored for its epoch, and in how many refreshes in a row before.
    has_earlier_epoch: bool,
    earlier_epochs: u8,
}

#[derive(Clone, Copy, PartialEq)]
enum Purpose {
    Refresh,
    /// Only the cluster ID counts.
    Check,
}

impl Metadata {
    pub const NEW: Self = Metadata {
        call: Call::NEW,
        asked: 0,
        listing: Listing { topic: None, has_earlier_epoch: false, earlier_epochs: 0 },
    };

    /// Reads the response of a refresh, and sends its next request.
    pub fn advance(&mut self, brokers: &mut Brokers<'_>) {
        if let Poll::Ready((_, has_succeeded)) =
            self.call.poll(|ticket| self.listing.poll(brokers, ticket, Purpose::Refresh))
        {
            let (now, max_age_ms) = (brokers.context.now(), brokers.context.config().metadata_max_age_ms);
            if !has_succeeded {
                brokers.refresh.request_failed();
                brokers.count_refresh(self.call.backoff());
            } else if brokers.refresh.answered(self.asked, now, max_age_ms) {
                brokers.count_refresh(self.call.backoff());
                self.listing.count_earlier_epochs(brokers);
            }
        }
        if self.call.ticket().is_some() || !brokers.is_refreshing() {
            return;
        }
        // Only the start of a refresh waits. Its other requests and new topics do not.
        if !brokers.refresh.is_starting() || self.call.poll_due(&mut brokers.context).is_ready() {
            self.asked = brokers.refresh.done();
            self.call.start(brokers.any_socket().and_then(|socket| send(brokers, socket, &mut self.asked)));
        }
    }

    /// Asks a new connection for its cluster ID, because its address may have passed to another cluster since the client
    /// learned it. Ready once the ID has matched.
    pub fn poll_check(&mut self, brokers: &mut Brokers<'_>, socket: SocketSlot) -> Poll<()> {
        let mut all_topics = brokers.topics.len();
        let sent = Ticket::oldest(&brokers.links, socket, API).map(|(ticket, _)| ticket);
        let ticket = sent.or_else(|| send(brokers, socket, &mut all_topics));
        match ticket.map(|ticket| self.listing.poll(brokers, ticket, Purpose::Check)) {
            Some(Poll::Ready(true)) => Poll::Ready(()),
            _ => Poll::Pending,
        }
    }
}

/// Asks for the topics after the first `done`, as far as they fit, and adds them to `done`.
fn send(brokers: &mut Brokers<'_>, socket: SocketSlot, done: &mut usize) -> Option<Ticket> {
    if !brokers.links[socket].connection.is_ready() {
        return None;
    }
    let (channel, config) = (Channel::open(&mut brokers.links, socket, API, 4..=13)?, brokers.context.config());
    let mut topics = [MetadataRequestTopic::default(); TOPICS_PER_REQUEST];
    let (mut count, mut len) = (0, REQUEST_OVERHEAD + config.client_id.len());
    for slot in brokers.topics.slots().skip(*done) {
        let Some(entry) = topics.get_mut(count) else { break };
        if !brokers.topics.is_retired(slot) {
            let name = brokers.topics.name(slot);
            len += TOPIC_OVERHEAD + name.len();
            if count > 0 && len > config.request_buffer_len {
                break;
            }
            entry.name = Some(name.into());
            count += 1;
        }
        *done += 1;
    }
    let request = MetadataRequest {
        allow_auto_topic_creation: config.create_topics,
        ..MetadataRequest::new(topics.get(..count)?)
    };
    channel.send(&mut brokers.links, &request, 0)
}

impl Listing {
    /// Reads what has arrived. The result is whether the response is complete, and from the client's cluster.
    fn poll(&mut self, brokers: &mut Brokers<'_>, ticket: Ticket, purpose: Purpose) -> Poll<bool> {
        let socket = ticket.socket();
        let result = ticket.poll(brokers, |brokers, arriving| {
            brokers.links[socket].begin_metadata(arriving.version, arriving.len);
            let result = ready!(self.read(brokers, ticket, purpose));
            brokers.links[socket].end_metadata();
            if let Some(error) = result.err().filter(|error| calls_for_bootstrap(brokers, socket, purpose, error)) {
                warn_if!(
                    brokers.take_warning(socket, error),
                    "{}: {}; starting again from the bootstrap list",
                    brokers.describe(socket),
                    error
                );
                brokers.rebootstrap(error);
            }
            Poll::Ready(result)
        });
        result.map(|result| result.is_ok() && brokers.cluster_id().is_some())
    }

    fn read(&mut self, brokers: &mut Brokers<'_>, ticket: Ticket, purpose: Purpose) -> Poll<Result<(), Error>> {
        let is_refresh = purpose == Purpose::Refresh;
        if is_refresh {
            brokers.note_new_metadata();
        }
        loop {
            let link = &mut brokers.links[ticket.socket()];
            // A broker that is starting may know no brokers, and then nothing that it says counts.
            let has_brokers = link.has_named_brokers();
            let (events, window) = link.metadata().ok_or(MALFORMED)?;
            match &events.next_part(window) {
                Ok((Next::Event(Event::MetadataResponse(part)), _)) => {
                    let (throttle_time_ms, code) = (part.throttle_time_ms(), part.error_code().unwrap_or_default());
                    let cluster_id =
                        part.cluster_id().filter(|_| has_brokers).map(|id| hash_cluster_id(id.unwrap_or_default()));
                    ticket.throttle(brokers, throttle_time_ms.unwrap_or(0));
                    match cluster_id {
                        _ if !code.is_ok() => return Poll::Ready(Err(Error::Broker(API, code))),
                        Some(id) if brokers.cluster_id().is_some_and(|bound| bound != id) => {
                            return Poll::Ready(Err(OTHER_CLUSTER));
                        }
                        Some(id) if is_refresh => brokers.bind(id),
                        _ => {}
                    }
                }
                Ok((Next::Event(Event::MetadataResponseBroker(part)), _)) => {
                    let broker = part.whole().ok_or(MALFORMED)?;
                    let (id, found) =
                        (broker.node_id, FoundNode { id: broker.node_id, host: broker.host, port: broker.port });
                    if is_refresh {
                        let stored = brokers.nodes.store(&found, &brokers.topics);
                        brokers.node_stored(id, stored);
                    }
                    brokers.links[ticket.socket()].name_broker();
                }
                Ok((Next::Event(Event::MetadataResponseTopic(part)), _)) if part.is_start() => {
                    let name = part.name().flatten().filter(|_| is_refresh && has_brokers);
                    let topic = name.and_then(|name| brokers.topics.find(name.as_bytes()));
                    // The client may have stopped using the topic since its request.
                    self.topic = topic.filter(|topic| !brokers.topics.is_retired(*topic));
                    if let (Some(topic), Some(code), Some(id), Some(count)) =
                        (self.topic, part.error_code(), part.topic_id(), part.partitions())
                    {
                        brokers.topics.update(topic, code, id, count);
                        if let Some(error) = brokers.topics.error(topic) {
                            warn_if!(
                                brokers.take_topic_warning(topic, error),
                                "topic {}: {}",
                                brokers.topics.name(topic),
                                error
                            );
                        }
                    }
                }
                Ok((Next::Event(Event::MetadataResponsePartition(part)), _)) => {
                    let found = part.whole().ok_or(MALFORMED)?;
                    let (index, leader, epoch) = (found.partition_index, found.leader_id, found.leader_epoch);
                    self.set_leader(brokers, index, leader, epoch);
                }
                Ok((Next::More, _)) => return Poll::Pending,
                Ok((Next::End, _)) => return Poll::Ready(if has_brokers { Ok(()) } else { Err(MALFORMED) }),
                Ok(_) => {}
                Err(error) => return Poll::Ready(Err(Error::reading(API, error))),
            }
        }
    }

    /// Takes a partition's leader.
    ///
    /// An earlier epoch comes from a broker that lags (KIP-320), and its leader would find a valid position out of range.
    /// It counts only if no broker knows better, and the later leader is not just out of reach.
    fn set_leader(&mut self, brokers: &mut Brokers<'_>, index: i32, leader: i32, epoch: i32) {
        let Some(slot) = self.topic.and_then(|topic| brokers.topics.find_partition(topic, index)) else { return };
        let known = &brokers.topics[slot];
        if !(0..known.leader_epoch).contains(&epoch) || self.earlier_epochs >= REFRESHES_PER_EPOCH {
            if leader < 0 {
                let (topic, error) = (known.topic, Error::Broker(API, ErrorCode::LEADER_NOT_AVAILABLE));
                warn_if!(brokers.take_topic_warning(topic, error), "{} has no leader", brokers.topics.describe(slot));
            }
            brokers.topics.set_leader(slot, leader, epoch);
        } else if brokers.nodes.candidate(known.leader).is_none_or(|later| later.backoff().failures() == 0) {
            debug!(
                "ignoring leader epoch {} of {}, which is older than {}",
                epoch,
                brokers.topics.describe(slot),
                known.leader_epoch
            );
            self.has_earlier_epoch = true;
        }
    }

    /// Counts the refreshes in a row that had an earlier leader epoch, and spreads them over the brokers.
    fn count_earlier_epochs(&mut self, brokers: &mut Brokers<'_>) {
        self.earlier_epochs = if core::mem::take(&mut self.has_earlier_epoch) { self.earlier_epochs + 1 } else { 0 };
        if self.earlier_epochs > 0 && self.earlier_epochs % 2 == 0 {
            brokers.change_broker();
        }
    }
}

/// Only the bootstrap list can lead to another cluster, and only if no broker of this one is connected. But a refresh has
/// already stored the other cluster's brokers.
fn calls_for_bootstrap(brokers: &Brokers<'_>, socket: SocketSlot, purpose: Purpose, error: &Error) -> bool {
    let has_cluster = || {
        let mut links = brokers.links.iter();
        links.any(|link| link.is_established() && link.has_named_brokers() && matches!(link.peer(), Peer::Node(..)))
    };
    match *error {
        Error::Broker(_, ErrorCode::REBOOTSTRAP_REQUIRED) => true,
        OTHER_CLUSTER => {
            purpose == Purpose::Refresh || matches!(brokers.links[socket].peer(), Peer::Bootstrap(_)) && !has_cluster()
        }
        _ => false,
    }
}

/// The FNV-1a hash of a cluster ID, which can have any length. An outbox stores it.
pub(crate) fn hash_cluster_id(id: Str<'_>) -> u32 {
    id.as_bytes().iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

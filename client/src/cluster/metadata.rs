//! Sends Metadata requests, and applies their responses to the tables of brokers and topics.
//!
//! A request either refreshes the metadata, or checks the cluster ID of a new connection, or does both after the application has
//! disconnected. Responses are decoded as they pass through the socket's window, so they can have any size.

use super::brokers::Brokers;
use super::nodes::{AdvertisedBroker, SocketPeer};
use super::pooled_socket::PooledSocket;
use super::request::{RequestSender, RetryingRequest, SentRequest};
use super::watched_node::WatchedNode;
use crate::error::{Error, ProtocolError};
use crate::platform::SIZES;
use crate::slot::{SocketSlot, TopicSlot};
use core::task::{Poll, ready};
use kafka_view::events::Next;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponseEvent as Event};
use kafka_view::{ApiKey, ErrorCode, Str, Uuid};

const API: ApiKey = ApiKey::METADATA;
const MALFORMED: Error = Error::Protocol(ProtocolError::Malformed(API));
const OTHER_CLUSTER: Error = Error::Protocol(ProtocolError::OtherCluster);

/// An upper bound for the bytes of a request without its client ID and topics.
const REQUEST_OVERHEAD: usize = 24;
/// An upper bound for the bytes of a topic without its name.
const TOPIC_OVERHEAD: usize = 20;

/// After this many refreshes have reported an older leader epoch than the cached one, the client accepts the older
/// epoch. It assumes that the cluster's state was rolled back, for example by a restore.
const MAX_STALE_EPOCH_REFRESHES: u8 = 16;

/// Keeps the metadata up to date, like the Java class of the same name.
pub(super) struct MetadataUpdater {
    request: RetryingRequest,
    /// The number of topics that are up to date once the request in flight has succeeded.
    requested_topics: usize,
    /// The new coordinator that gets the requests of the current refresh. Without one, any broker will do.
    coordinator: Option<WatchedNode>,
    reader: MetadataResponseReader,
}

/// Applies the parts of a Metadata response as they arrive.
struct MetadataResponseReader {
    /// The topic whose partitions are arriving, if the client uses it.
    current_topic: Option<TopicSlot>,
    stale_epochs: StaleEpochs,
    /// The number of earlier refreshes with [`StaleEpochs::OfReachableLeader`], since the last one without a stale epoch.
    stale_epoch_refreshes: u8,
}

/// Whether a leader has been ignored in this refresh, because its epoch was older than the cached one.
#[derive(Clone, Copy, PartialEq)]
enum StaleEpochs {
    None,
    /// The cached leaders of all such partitions are unreachable.
    OfUnreachableLeaders,
    OfReachableLeader,
}

/// Why a Metadata request was sent.
#[derive(Clone, Copy, PartialEq)]
enum MetadataPurpose {
    Refresh,
    /// Only the cluster ID of the response is used.
    ClusterIdCheck,
    /// A refresh that also checks the cluster ID. Its list of brokers is ignored, because that list comes before the ID.
    CheckAndRefreshTopics,
}

impl MetadataUpdater {
    pub const NEW: Self = MetadataUpdater {
        request: RetryingRequest::NEW,
        requested_topics: 0,
        coordinator: None,
        reader: MetadataResponseReader {
            current_topic: None,
            stale_epochs: StaleEpochs::None,
            stale_epoch_refreshes: 0,
        },
    };

    /// Reads the response of a refresh, and sends the refresh's next request.
    pub fn advance(&mut self, brokers: &mut Brokers<'_>) {
        self.read_refresh_response(brokers);
        self.coordinator.take_if(|node| node.is_lost(brokers));
        self.start_refresh_at_new_coordinator(brokers);
        if self.is_refresh_request_due(brokers) {
            let Some(socket) = self.choose_socket(brokers) else { return };
            self.send_refresh_request(brokers, socket);
        }
    }

    /// Waits for the request in flight, whose response may predate the move. Also waits until the member has connected to the
    /// coordinator, so that a silent coordinator holds up no other refresh.
    fn start_refresh_at_new_coordinator(&mut self, brokers: &mut Brokers<'_>) {
        if self.request.sent_request().is_some() {
            return;
        }
        let Some(node) = brokers.refresh_schedule.new_coordinator() else { return };
        if brokers.is_connected_to_coordinator(node) {
            brokers.refresh_schedule.start_at_new_coordinator();
            self.coordinator = Some(WatchedNode::new(brokers, node));
        }
    }

    fn choose_socket(&self, brokers: &mut Brokers<'_>) -> Option<SocketSlot> {
        match self.coordinator {
            Some(node) => brokers.socket_to_coordinator(node.id),
            None => brokers.least_loaded_socket(),
        }
    }

    pub fn end_backoff(&mut self) {
        self.request.backoff().end_pause();
    }

    /// Forgets the request in flight, and lets the next one start at once.
    pub fn on_disconnected(&mut self) {
        self.request.on_disconnected();
    }

    fn read_refresh_response(&mut self, brokers: &mut Brokers<'_>) {
        let response = self.request.poll_attempt(|sent_request| {
            let is_check = brokers.sockets[sent_request.socket()].is_reopening();
            let purpose = if is_check { MetadataPurpose::CheckAndRefreshTopics } else { MetadataPurpose::Refresh };
            self.reader.poll_response(brokers, sent_request, purpose)
        });
        let Poll::Ready((socket, has_succeeded)) = response else { return };
        if !has_succeeded {
            brokers.refresh_schedule.on_request_failed();
            brokers.on_refresh_attempt_ended(self.request.backoff());
            return;
        }
        if brokers.sockets[socket].is_reopening() {
            brokers.mark_socket_established(socket);
        }
        let now = brokers.context.now();
        let max_age_ms = brokers.context.config().metadata_max_age_ms;
        let is_first_response = brokers.refresh_schedule.on_response(self.requested_topics, now, max_age_ms);
        if !brokers.is_refreshing_metadata() {
            self.coordinator = None;
        }
        if is_first_response {
            brokers.on_refresh_attempt_ended(self.request.backoff());
            self.reader.track_stale_epoch_refreshes(brokers);
        }
    }

    /// Whether a refresh is running, and its next request may be sent.
    fn is_refresh_request_due(&self, brokers: &mut Brokers<'_>) -> bool {
        if self.request.sent_request().is_some() || !brokers.is_refreshing_metadata() {
            return false;
        }
        // Only the first request of a refresh waits for the backoff. Its other requests, and those for new topics, do not.
        !brokers.refresh_schedule.awaits_first_response() || self.request.poll_can_send(&mut brokers.context).is_ready()
    }

    fn send_refresh_request(&mut self, brokers: &mut Brokers<'_>, socket: SocketSlot) {
        self.requested_topics = brokers.refresh_schedule.refreshed_topics();
        let sent_request = send_metadata_request(brokers, socket, &mut self.requested_topics);
        self.request.start_attempt(sent_request);
    }

    /// Requests the cluster ID on a new connection, because another cluster may have taken over the address since the client
    /// learned it. Ready once the ID has matched. A different ID fails the connection.
    ///
    /// On a socket that is reopening, a refresh that is due serves as the check, unless it could create topics in another cluster.
    /// This function then stays pending, and the refresh's response puts the socket into use.
    pub fn poll_cluster_id_check(&mut self, brokers: &mut Brokers<'_>, socket: SocketSlot) -> Poll<()> {
        let can_refresh = brokers.sockets[socket].is_reopening() && !brokers.context.config().create_topics;
        let sent_request = match SentRequest::oldest_of_api(&brokers.sockets, socket, API) {
            Some((sent_request, _)) if Some(sent_request) == self.request.sent_request() => None,
            Some((sent_request, _)) => Some(sent_request),
            None if can_refresh && self.is_refresh_request_due(brokers) => {
                self.send_refresh_request(brokers, socket);
                None
            }
            None => {
                // The request starts after the last topic, so it lists none.
                let mut next_topic = brokers.topics.topic_slot_count();
                send_metadata_request(brokers, socket, &mut next_topic)
            }
        };
        let Some(sent_request) = sent_request else { return Poll::Pending };
        let has_matched = ready!(self.reader.poll_response(brokers, sent_request, MetadataPurpose::ClusterIdCheck));
        if has_matched { Poll::Ready(()) } else { Poll::Pending }
    }
}

/// Asks for as many topics as fit into one request, starting at the index `next_topic`, and advances `next_topic` past them.
fn send_metadata_request(brokers: &mut Brokers<'_>, socket: SocketSlot, next_topic: &mut usize) -> Option<SentRequest> {
    if !brokers.sockets[socket].connection.is_ready() {
        return None;
    }
    let sender = RequestSender::for_api(&mut brokers.sockets, socket, API, 4..=13)?;
    let config = brokers.context.config();
    let mut topics = [MetadataRequestTopic::default(); SIZES.topics_per_request];
    let mut count = 0;
    let mut request_len = REQUEST_OVERHEAD + config.client_id.len();
    for slot in brokers.topics.slots().skip(*next_topic) {
        let Some(entry) = topics.get_mut(count) else { break };
        if !brokers.topics.is_retired(slot) {
            let name = brokers.topics.name(slot);
            request_len += TOPIC_OVERHEAD + name.len();
            if count > 0 && request_len > config.request_buffer_len {
                break;
            }
            entry.name = Some(name.into());
            count += 1;
        }
        *next_topic += 1;
    }
    let request = MetadataRequest {
        allow_auto_topic_creation: config.create_topics,
        ..MetadataRequest::new(topics.get(..count)?)
    };
    sender.send(&mut brokers.sockets, &request, 0)
}

impl MetadataResponseReader {
    /// Reads the part of the response that has arrived. Ready when the request has ended, with `true` if the response was
    /// complete and came from the client's cluster.
    fn poll_response(
        &mut self,
        brokers: &mut Brokers<'_>,
        sent_request: SentRequest,
        purpose: MetadataPurpose,
    ) -> Poll<bool> {
        let socket = sent_request.socket();
        let result = ready!(sent_request.poll_response(brokers, |brokers, response| {
            brokers.sockets[socket].begin_metadata_response(response.version, response.len);
            let result = ready!(self.apply_received_parts(brokers, sent_request, purpose));
            brokers.sockets[socket].end_metadata_response();
            if let Err(error) = result {
                rebootstrap_if_needed(brokers, socket, purpose, error);
            }
            Poll::Ready(result)
        }));
        Poll::Ready(result.is_ok() && brokers.cluster_id().is_some())
    }

    /// Decodes and applies the parts of the response that are in the window.
    fn apply_received_parts(
        &mut self,
        brokers: &mut Brokers<'_>,
        sent_request: SentRequest,
        purpose: MetadataPurpose,
    ) -> Poll<Result<(), Error>> {
        let socket = sent_request.socket();
        let stores_brokers = purpose == MetadataPurpose::Refresh;
        let stores_topics = purpose != MetadataPurpose::ClusterIdCheck;
        if stores_topics {
            brokers.on_metadata_arriving();
        }
        loop {
            let pooled = &mut brokers.sockets[socket];
            // A broker that is starting may know no brokers, and then the rest of its response is not trusted.
            let has_brokers = pooled.has_listed_brokers();
            let (decoder, window) = pooled.metadata_decoder().ok_or(MALFORMED)?;
            match &decoder.next_part(window) {
                Ok((Next::Event(Event::MetadataResponse(part)), _)) => {
                    let throttle_time_ms = part.throttle_time_ms().unwrap_or(0);
                    let code = part.error_code().unwrap_or_default();
                    let cluster_id = part.cluster_id().filter(|_| has_brokers);
                    let cluster_id = cluster_id.map(|id| hash_cluster_id(id.unwrap_or_default()));
                    sent_request.apply_throttle(brokers, throttle_time_ms);
                    if !code.is_ok() {
                        return Poll::Ready(Err(Error::Broker(API, code)));
                    }
                    let Some(id) = cluster_id else { continue };
                    if brokers.cluster_id().is_some_and(|known| known != id) {
                        return Poll::Ready(Err(OTHER_CLUSTER));
                    }
                    if stores_brokers {
                        brokers.apply_cluster_id_and_broker_list(id);
                        brokers.identify_only_broker(socket);
                    }
                    brokers.mark_peer_answered(socket);
                }
                Ok((Next::Event(Event::MetadataResponseBroker(part)), _)) => {
                    let broker = part.whole().ok_or(MALFORMED)?;
                    if stores_brokers {
                        let id = broker.node_id;
                        let advertised = AdvertisedBroker { id, host: broker.host, port: broker.port };
                        let result = brokers.nodes.insert_or_update(&advertised, &brokers.topics);
                        brokers.update_sockets_for_stored_node(id, result);
                    }
                    brokers.sockets[socket].on_broker_listed();
                }
                Ok((Next::Event(Event::MetadataResponseTopic(part)), _)) if part.is_start() => {
                    let name = part.name().flatten().filter(|_| stores_topics && has_brokers);
                    let topic = name.and_then(|name| brokers.topics.find_by_name(name.as_bytes()));
                    // The client may have stopped using the topic since its request.
                    self.current_topic = topic.filter(|topic| !brokers.topics.is_retired(*topic));
                    if let (Some(code), Some(id), Some(count)) = (part.error_code(), part.topic_id(), part.partitions())
                    {
                        self.store_topic_metadata(brokers, code, id, count);
                    }
                }
                Ok((Next::Event(Event::MetadataResponsePartition(part)), _)) => {
                    let partition = part.whole().ok_or(MALFORMED)?;
                    let index = partition.partition_index;
                    let leader = partition.leader_id;
                    let epoch = partition.leader_epoch;
                    self.store_partition_leader(brokers, index, leader, epoch);
                }
                Ok((Next::More, _)) => return Poll::Pending,
                Ok((Next::End, _)) => return Poll::Ready(if has_brokers { Ok(()) } else { Err(MALFORMED) }),
                Ok(_) => {}
                Err(error) => return Poll::Ready(Err(Error::from_read_error(API, error))),
            }
        }
    }

    /// Stores the current topic's error code, ID and partition count.
    fn store_topic_metadata(&self, brokers: &mut Brokers<'_>, code: ErrorCode, id: Uuid, partition_count: usize) {
        let Some(topic) = self.current_topic else { return };
        brokers.topics.update_topic(topic, code, id, partition_count);
        if let Some(error) = brokers.topics.error(topic) {
            warn_if!(brokers.admit_topic_warning(topic, error), "topic {}: {}", brokers.topics.name(topic), error);
        }
    }

    /// Stores the leader of a partition of the current topic.
    ///
    /// An epoch older than the cached one usually comes from a broker with outdated metadata (KIP-320). The former leader that
    /// it names could reject a consumer's valid position as out of range. So an older epoch is accepted only after
    /// [`MAX_STALE_EPOCH_REFRESHES`] refreshes. Refreshes do not count toward that limit while the cached leader is unreachable.
    fn store_partition_leader(&mut self, brokers: &mut Brokers<'_>, index: i32, leader: i32, epoch: i32) {
        let Some(topic) = self.current_topic else { return };
        let Some(slot) = brokers.topics.find_partition(topic, index) else { return };
        let cached = &brokers.topics[slot];
        let is_stale = (0..cached.leader_epoch).contains(&epoch);
        if is_stale && self.stale_epoch_refreshes < MAX_STALE_EPOCH_REFRESHES {
            let cached_leader = brokers.nodes.connect_state(cached.leader);
            let is_cached_leader_unreachable = cached_leader.is_some_and(|state| state.backoff().failures() > 0);
            if !is_cached_leader_unreachable {
                debug!(
                    "ignoring leader epoch {} of {}, which is older than {}",
                    epoch,
                    brokers.topics.partition_name(slot),
                    cached.leader_epoch
                );
                self.stale_epochs = StaleEpochs::OfReachableLeader;
            } else if self.stale_epochs == StaleEpochs::None {
                self.stale_epochs = StaleEpochs::OfUnreachableLeaders;
            }
            return;
        }
        if leader < 0 {
            let error = Error::Broker(API, ErrorCode::LEADER_NOT_AVAILABLE);
            warn_if!(
                brokers.admit_topic_warning(topic, error),
                "{} has no leader",
                brokers.topics.partition_name(slot)
            );
        }
        brokers.topics.set_leader(slot, leader, epoch);
    }

    /// Counts the refreshes that had an older leader epoch, and changes the broker after every second one.
    fn track_stale_epoch_refreshes(&mut self, brokers: &mut Brokers<'_>) {
        match core::mem::replace(&mut self.stale_epochs, StaleEpochs::None) {
            StaleEpochs::None => self.stale_epoch_refreshes = 0,
            StaleEpochs::OfUnreachableLeaders => {}
            StaleEpochs::OfReachableLeader => {
                self.stale_epoch_refreshes += 1;
                if self.stale_epoch_refreshes.is_multiple_of(2) {
                    brokers.switch_to_another_broker();
                }
            }
        }
    }
}

/// Starts again from the bootstrap list if the error of a Metadata response calls for it.
///
/// If a new connection reports another cluster ID, the client starts again only if that connection leads to a bootstrap server,
/// and no broker of its own cluster is connected. If a refresh reports another ID, the client always starts again, because the
/// response has already put the other cluster's brokers into the table.
fn rebootstrap_if_needed(brokers: &mut Brokers<'_>, socket: SocketSlot, purpose: MetadataPurpose, error: Error) {
    let is_needed = match error {
        Error::Broker(_, ErrorCode::REBOOTSTRAP_REQUIRED) => true,
        OTHER_CLUSTER if purpose == MetadataPurpose::Refresh => true,
        OTHER_CLUSTER => {
            let is_bootstrap_server = matches!(brokers.sockets[socket].peer(), SocketPeer::Bootstrap(_));
            is_bootstrap_server && !brokers.sockets.iter().any(is_connected_to_own_cluster)
        }
        _ => false,
    };
    if is_needed {
        warn_if!(
            brokers.admit_broker_warning(socket, error),
            "{}: {}; starting again from the bootstrap list",
            brokers.peer_name(socket),
            error
        );
        brokers.rebootstrap(error);
    }
}

fn is_connected_to_own_cluster(pooled: &PooledSocket<'_>) -> bool {
    pooled.is_established() && pooled.has_listed_brokers() && matches!(pooled.peer(), SocketPeer::Node(..))
}

/// The FNV-1a hash of a cluster ID, which can have any length. An outbox stores the hash, so it must not change.
pub(crate) fn hash_cluster_id(id: Str<'_>) -> u32 {
    const OFFSET_BASIS: u32 = 0x811c_9dc5;
    const PRIME: u32 = 0x0100_0193;
    id.as_bytes().iter().fold(OFFSET_BASIS, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(PRIME))
}

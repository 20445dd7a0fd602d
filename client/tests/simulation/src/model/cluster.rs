//! The state that all nodes share.

use super::consumer_group::ConsumerGroup;
use super::cut_off::CutOff;
use super::fault::{Fault, Faults};
use super::fetch::Fetches;
use super::log::{Batch, Log};
use super::profile::{Profile, Quirk};
use super::quota::FetchQuota;
use super::request::{Request, require};
use super::share_group::ShareGroup;
use super::share_partition::SharePartition;
use super::share_session::{NegativeMaxRecords, ShareSession};
use kafka_view::{ApiKey, ErrorCode, Str, Uuid};
use std::collections::HashMap;
use std::sync::LazyLock;

pub const HOUR: i64 = 3_600_000;
pub const DAY: i64 = 24 * HOUR;

/// How long a coordinator waits for its replicas before it refuses a request: Kafka's `offsets.commit.timeout.ms`.
const COORDINATOR_WRITE_TIMEOUT_MS: u64 = 5000;

/// Node N is `broker-N`. Node 0 exists, so that a default leader hint names a real broker.
pub(super) static HOSTS: LazyLock<[String; 1000]> = LazyLock::new(|| std::array::from_fn(|id| format!("broker-{id}")));

pub struct Cluster {
    /// Milliseconds since the start.
    pub now: u64,
    pub id: &'static str,
    pub profile: Profile,
    pub quirk: Option<Quirk>,
    pub nodes: Vec<Node>,
    /// The host that all nodes advertise, instead of `broker-N`.
    pub advertised_host: Option<&'static str>,
    pub coordinator: i32,
    pub(super) cut_off: Option<CutOff>,
    /// The nodes that a coordinator takes with it when it is cut off, such as those in its zone. They keep naming it too.
    pub coordinator_neighbors: Vec<i32>,
    /// Of all topics. An index into this list identifies a partition.
    pub partitions: Vec<Partition>,
    pub faults: Faults,
    /// Requires SASL, with this session lifetime. 0 is unlimited.
    pub sasl_lifetime_ms: Option<u64>,
    /// Whether only a connection's first login succeeds, as when each token names another principal.
    pub rejects_reauthentication: bool,
    /// The number of bytes that follow the body of each response, within its frame.
    pub trailing_len: usize,
    /// Whether expired producers are swept before every append, which is the worst case.
    pub sweeps_eagerly: bool,
    pub fetches: Fetches,
    pub consumer_group: ConsumerGroup,
    pub group: ShareGroup,
    pub share_sessions: Vec<ShareSession>,
    /// How many share sessions have ended because their connection closed.
    pub disconnected_share_sessions: usize,
    /// The times at which a share session acquired records after a ShareFetch that had found none.
    pub idle_session_acquisitions: Vec<u64>,
    /// One quota for the ShareFetch and Fetch responses of all members and nodes.
    pub fetch_quota: Option<FetchQuota>,
    /// Whether a share consumer has asked for records. Until then, the clock does not search the partitions for locks.
    pub(crate) has_share_consumers: bool,
    pub negative_max_records: NegativeMaxRecords,
    /// Whether each ShareFetch starts at the next partition of its session, as in Kafka. Otherwise, it starts at the lowest one.
    pub rotates_share_partitions: bool,
    /// Every request, with its node and the time at which it was read.
    pub requests: Vec<(ApiKey, i32, u64)>,
    /// The topics that the latest Metadata request has named, unless it named none.
    pub described: Vec<String>,
    /// Counts the changes that can end a long poll.
    pub changes: u64,
    /// The connections below this ID lead to a former deployment, which tells its clients to bootstrap again.
    pub obsolete_connections: usize,
    /// The node that fails InitProducerId and FindCoordinator, although any other would answer them.
    pub failing_node: Option<i32>,
    /// The partition that refuses batches, because it has too few in-sync replicas.
    pub under_replicated: Option<usize>,
    /// The next producer ID.
    pub producer_ids: i64,
    /// Where each topic's partitions started when it was created. It saves a search, unless a test has changed the topic.
    first_by_name: HashMap<&'static [u8], usize>,
    first_by_id: HashMap<Uuid, usize>,
}

#[derive(Clone, Copy)]
pub struct Node {
    pub is_up: bool,
    pub port: u16,
    /// The node that new connections to its address reach instead, and until when.
    pub detour: (i32, u64),
    /// Until then, it knows no brokers and no topics, like one that is starting.
    pub is_blank_until: u64,
    /// How long it takes for each Produce request, if it is slow.
    pub produce_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug)]
pub struct Topic {
    pub name: &'static str,
    pub partitions: i32,
    pub log_append_time: bool,
    pub is_compacted: bool,
    pub max_message_bytes: usize,
}

pub struct Partition {
    pub topic: Topic,
    pub topic_id: Uuid,
    pub index: i32,
    /// -1 during an election.
    pub leader: i32,
    /// The leader and epoch that Metadata still reports, and until when.
    pub(super) stale: (i32, i32, u64),
    pub log: Log,
    pub share: SharePartition,
    /// Every batch that a producer sent, with the answer.
    pub produced: Vec<(Batch, ErrorCode)>,
    /// Every committed offset, with its leader epoch.
    pub commits: Vec<(i64, i32)>,
    /// Every timestamp that ListOffsets was asked for, with the answer.
    pub listed: Vec<(i64, i64)>,
    /// Every offset for which Fetch answered OFFSET_OUT_OF_RANGE.
    pub out_of_range: Vec<i64>,
}

impl Topic {
    pub const fn new(name: &'static str, partitions: i32) -> Self {
        Topic { name, partitions, log_append_time: false, is_compacted: false, max_message_bytes: 1 << 20 }
    }
}

impl Cluster {
    pub fn new(seed: u64, nodes: usize) -> Self {
        Cluster {
            now: 0,
            id: "model",
            profile: Profile::Current,
            quirk: None,
            nodes: vec![Node { is_up: true, port: 9092, detour: (-1, 0), is_blank_until: 0, produce_ms: None }; nodes],
            advertised_host: None,
            coordinator: nodes as i32 - 1,
            cut_off: None,
            coordinator_neighbors: Vec::new(),
            partitions: Vec::new(),
            faults: Faults::new(seed),
            sasl_lifetime_ms: None,
            rejects_reauthentication: false,
            trailing_len: 0,
            sweeps_eagerly: true,
            fetches: Fetches::default(),
            consumer_group: ConsumerGroup::default(),
            group: ShareGroup::default(),
            share_sessions: Vec::new(),
            disconnected_share_sessions: 0,
            idle_session_acquisitions: Vec::new(),
            fetch_quota: None,
            has_share_consumers: false,
            negative_max_records: NegativeMaxRecords::AcquiresNothing,
            rotates_share_partitions: false,
            requests: Vec::new(),
            described: Vec::new(),
            changes: 0,
            obsolete_connections: 0,
            failing_node: None,
            under_replicated: None,
            producer_ids: 0,
            first_by_name: HashMap::new(),
            first_by_id: HashMap::new(),
        }
    }

    pub fn create(&mut self, topic: Topic) {
        let first = self.partitions.len();
        let [low, high, ..] = (first + 1).to_le_bytes();
        let mut topic_id = Uuid([low; 16]);
        topic_id.0[1] ^= high;
        self.first_by_name.entry(topic.name.as_bytes()).or_insert(first);
        self.first_by_id.insert(topic_id, first);
        for index in 0..topic.partitions {
            self.partitions.push(Partition {
                topic,
                topic_id,
                index,
                leader: (self.partitions.len() % self.nodes.len()) as i32,
                stale: (-1, -1, 0),
                log: Log::default(),
                share: SharePartition::default(),
                produced: Vec::new(),
                commits: Vec::new(),
                listed: Vec::new(),
                out_of_range: Vec::new(),
            });
        }
    }

    pub fn unix_ms(&self) -> i64 {
        1_800_000_000_000 + self.now as i64
    }

    /// The running node that listens at an address. The host `bootstrap` is another name of node 0, which no broker advertises.
    pub fn node_at(&self, host: &str, port: u16) -> Option<i32> {
        let host = if host == "bootstrap" { &HOSTS[0] } else { host };
        let found =
            self.nodes.iter().zip(&*HOSTS).position(|(node, name)| node.is_up && name == host && node.port == port);
        let (other, until) = self.nodes[found?].detour;
        Some(if self.now < until { other } else { found? as i32 }).filter(|node| self.nodes[*node as usize].is_up)
    }

    /// Another cluster with the same topics, whose only broker has the ID and address of `node`.
    pub fn lookalike(&self, node: i32) -> Cluster {
        let mut other = Cluster::new(0, self.nodes.len());
        (other.id, other.profile, other.sasl_lifetime_ms) = ("other", self.profile, self.sasl_lifetime_ms);
        other.nodes.iter_mut().for_each(|node| node.is_up = false);
        other.nodes[node as usize] = Node { is_up: true, detour: (-1, 0), ..self.nodes[node as usize] };
        other.coordinator = node;
        self.partitions.iter().filter(|it| it.index == 0).for_each(|first| other.create(first.topic));
        for partition in &mut other.partitions {
            partition.leader = node;
            partition.topic_id.0[15] ^= 0xff;
        }
        other
    }

    pub fn find<'a>(&self, topic: impl Into<Str<'a>>, index: i32) -> Result<usize, ErrorCode> {
        let topic = topic.into();
        let found = self.search(self.first_by_name.get(topic.as_bytes()), index, |it| topic == it.topic.name);
        found.ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
    }

    pub(super) fn find_id(&self, id: Uuid, index: i32) -> Result<usize, ErrorCode> {
        self.search(self.first_by_id.get(&id), index, |it| it.topic_id == id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)
    }

    fn search(&self, first: Option<&usize>, index: i32, has_topic: impl Fn(&Partition) -> bool) -> Option<usize> {
        let matches = |it: &Partition| it.index == index && has_topic(it);
        let guess = first.map(|first| first.wrapping_add(index as usize));
        guess
            .filter(|at| self.partitions.get(*at).is_some_and(matches))
            .or_else(|| self.partitions.iter().position(matches))
    }

    /// Finds a partition of a request, which has either the name or the ID of its topic.
    pub(super) fn find_either(&self, name: Str<'_>, id: Uuid, index: i32) -> Result<usize, ErrorCode> {
        if !name.is_empty() {
            return self.find(name, index);
        }
        self.find_id(id, index).or_else(|code| {
            let sibling = self.partitions.iter().find(|it| it.topic_id == id).ok_or(code)?;
            self.find(sibling.topic.name, index)
        })
    }

    /// Elects a leader that has the log up to `offset`. Metadata shows it after `lag_ms`.
    pub fn elect(&mut self, partition: usize, leader: i32, offset: i64, lag_ms: u64) {
        event!("leader moved", "p{partition} to node {leader}, visible in {lag_ms} ms");
        let partition = &mut self.partitions[partition];
        partition.stale = (partition.leader, partition.log.epoch(), self.now + lag_ms);
        partition.leader = leader;
        partition.log.start_epoch(offset);
        partition.share.reload();
        self.changes += 1;
    }

    /// Goes back to a snapshot from before the elections since the last batch, which has `leader`.
    pub fn restore(&mut self, partition: usize, leader: i32) {
        let partition = &mut self.partitions[partition];
        let epoch = partition.log.epoch();
        partition.log.forget_empty_epochs();
        if partition.log.epoch() < epoch {
            event!("epoch went back", "from {epoch} to {}", partition.log.epoch());
            (partition.leader, partition.stale) = (leader, (-1, -1, 0));
            partition.share.reload();
        }
    }

    /// The fault that a node or a connection has for every request of an API.
    pub(super) fn lasting_fault(&self, node: i32, connection: usize, api: ApiKey) -> Option<Fault> {
        let (is_obsolete, is_failing) = (connection < self.obsolete_connections, self.failing_node == Some(node));
        if self.is_cut_off_coordinator(node) && is_for_coordinator(api) {
            return Some(Fault::Delay(COORDINATOR_WRITE_TIMEOUT_MS));
        }
        Some(Fault::Error(match api {
            ApiKey::METADATA if is_obsolete => ErrorCode::REBOOTSTRAP_REQUIRED,
            ApiKey::PRODUCE if is_obsolete => ErrorCode::NOT_LEADER_OR_FOLLOWER,
            ApiKey::PRODUCE => return self.nodes[node as usize].produce_ms.map(Fault::Delay),
            ApiKey::INIT_PRODUCER_ID if is_failing => ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
            ApiKey::FIND_COORDINATOR if is_failing => ErrorCode::COORDINATOR_NOT_AVAILABLE,
            _ => return None,
        }))
    }

    pub fn sweep_producers(&mut self) {
        let horizon = self.unix_ms() - DAY;
        self.partitions.iter_mut().for_each(|partition| partition.log.expire_producers(horizon));
    }

    /// The time at which the next acquisition lock expires.
    pub fn deadline(&self) -> u64 {
        if !self.has_share_consumers {
            return u64::MAX;
        }
        self.partitions.iter().map(|partition| partition.share.deadline).min().unwrap_or(u64::MAX)
    }

    pub fn advance(&mut self, now: u64) {
        self.now = now;
        crate::trace::NOW.set(now);
        if !self.has_share_consumers {
            return;
        }
        for partition in self.partitions.iter_mut().filter(|partition| partition.share.deadline <= now) {
            partition.share.expire_locks(now);
            self.changes += 1;
        }
    }

    /// Checks that a request reached the leader, in `epoch` unless that is -1.
    pub(super) fn check_leader(&self, request: &Request<'_>, partition: usize, epoch: i32) -> Result<(), ErrorCode> {
        request.check_partition(partition)?;
        let Partition { log, leader, .. } = &self.partitions[partition];
        require(epoch == -1 || epoch >= log.epoch(), ErrorCode::FENCED_LEADER_EPOCH)?;
        require(epoch <= log.epoch(), ErrorCode::UNKNOWN_LEADER_EPOCH)?;
        require(*leader == request.node, ErrorCode::NOT_LEADER_OR_FOLLOWER)
    }

    /// The leader and its epoch, for the errors that carry them (KIP-951).
    pub(super) fn leader_hint(&self, partition: usize, code: ErrorCode) -> Option<(i32, i32)> {
        let Partition { log, leader, .. } = &self.partitions[partition];
        matches!(code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH)
            .then(|| (*leader, log.epoch()))
    }

    pub(super) fn check_coordinator(&self, request: &Request<'_>) -> Result<(), ErrorCode> {
        request.check()?;
        require(!self.is_cut_off_coordinator(request.node), ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
        require(request.node == self.coordinator, ErrorCode::NOT_COORDINATOR)
    }
}

fn is_for_coordinator(api: ApiKey) -> bool {
    use ApiKey as A;
    matches!(api, A::CONSUMER_GROUP_HEARTBEAT | A::SHARE_GROUP_HEARTBEAT | A::OFFSET_COMMIT | A::OFFSET_FETCH)
}

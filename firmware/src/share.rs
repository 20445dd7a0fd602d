//! The member of a share group (KIP-932): joins, fetches, acknowledges, leaves.

use crate::broker::{Broker, Error, check};
use crate::clock::Moment;
use crate::console::say;
use crate::incoming::{self, Assigned};
use heapless::Vec;
use kafka_view::compression::Decompressor;
use kafka_view::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest};
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use kafka_view::messages::share_fetch::{FINAL_EPOCH, FetchPartition, FetchTopic, INITIAL_EPOCH, ShareFetchRequest};
use kafka_view::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use kafka_view::{ApiKey, ErrorCode, Str, Uuid};

/// How many partitions the member can be assigned.
const PARTITIONS: usize = 4;

/// The approximate maximum size of a response, in bytes. This is more than fits into memory.
const MAX_BYTES: i32 = 256 << 10;

/// How long the broker may wait for new records, in milliseconds.
const MAX_WAIT: i32 = 250;

/// How many records to acquire at a time.
const MAX_RECORDS: i32 = 400;

/// A member of a share group, subscribed to one topic.
pub struct Member {
    group: &'static str,
    topic: &'static str,
    /// A UUID that the client chooses.
    id: &'static str,
    epoch: i32,
    topic_id: Uuid,
    partitions: Vec<Assigned, PARTITIONS>,
    last_heartbeat: Moment,
    /// How often to send a heartbeat, in milliseconds.
    heartbeat_interval: u32,
    /// The epoch of the share session.
    session: i32,
    /// Whether a slow record has already delayed this member. That happens only once.
    was_slow: bool,
}

impl Member {
    pub fn new(group: &'static str, topic: &'static str, id: &'static str) -> Self {
        Member {
            group,
            topic,
            id,
            epoch: 0,
            topic_id: Uuid::ZERO,
            partitions: Vec::new(),
            last_heartbeat: Moment::now(),
            heartbeat_interval: 0,
            session: INITIAL_EPOCH,
            was_slow: false,
        }
    }

    /// Joins the group, or rejoins it on a new connection. Pending acknowledgements are dropped: when a connection
    /// ends, the broker releases its records.
    pub fn join(&mut self, broker: &mut Broker) -> Result<(), Error> {
        self.session = INITIAL_EPOCH;
        let coordinator = self.find_coordinator(broker)?;
        self.check_leaders(coordinator, broker)?;
        self.heartbeat(broker)?;
        while self.partitions.is_empty() {
            broker.idle(100);
            self.heartbeat(broker)?;
        }
        Ok(())
    }

    /// Returns the id of the broker that coordinates the group. A new cluster needs a moment to choose one.
    fn find_coordinator(&self, broker: &mut Broker) -> Result<i32, Error> {
        let api = ApiKey::FIND_COORDINATOR;
        let key = Str::from(self.group);
        let request = FindCoordinatorRequest::single_key(CoordinatorType::GROUP, &key, *broker.versions(api).end());
        loop {
            match broker.call(&request)?.coordinator() {
                Ok(node) => return Ok(node.node_id),
                Err(error) if error.code.is_retriable() => broker.idle(200),
                Err(error) => return Err(Error::Refused(api, error.code)),
            }
        }
    }

    /// Checks that the connected broker is the coordinator and leads every partition: there is only one connection.
    fn check_leaders(&self, coordinator: i32, broker: &mut Broker) -> Result<(), Error> {
        let api = ApiKey::METADATA;
        let port = i32::from(broker.port);
        let response = broker.call(&MetadataRequest::new(&[MetadataRequestTopic::by_name(self.topic)]))?;
        if !response.brokers.iter().any(|broker| broker.node_id == coordinator && broker.port == port) {
            return Err(Error::OtherBroker(coordinator));
        }
        for topic in response.topics {
            check(api, topic.error_code)?;
            if let Some(other) = topic.partitions.iter().find(|partition| partition.leader_id != coordinator) {
                return Err(Error::OtherBroker(other.leader_id));
            }
            say!("topic {}: {} partitions, led by broker {coordinator}", self.topic, topic.partitions.len());
        }
        Ok(())
    }

    /// Sends a heartbeat if it is due.
    pub fn heartbeat_if_due(&mut self, broker: &mut Broker) -> Result<(), Error> {
        if self.last_heartbeat.elapsed() < self.heartbeat_interval {
            return Ok(());
        }
        self.heartbeat(broker)
    }

    fn heartbeat(&mut self, broker: &mut Broker) -> Result<(), Error> {
        loop {
            let code = self.send_heartbeat(self.epoch, broker)?;
            match code {
                ErrorCode::NONE => return Ok(()),
                // The group has removed this member, so it joins again.
                ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_MEMBER_EPOCH => {
                    say!("rejoins: {code}");
                    (self.epoch, self.session) = (0, INITIAL_EPOCH);
                    self.partitions.clear();
                }
                code if code.is_retriable() => broker.idle(200),
                code => return Err(Error::Refused(ApiKey::SHARE_GROUP_HEARTBEAT, code)),
            }
        }
    }

    /// Leaves the group.
    pub fn leave(&mut self, broker: &mut Broker) -> Result<(), Error> {
        check(ApiKey::SHARE_GROUP_HEARTBEAT, self.send_heartbeat(-1, broker)?)
    }

    /// Sends a ShareGroupHeartbeat. Epoch 0 joins the group, -1 leaves it.
    fn send_heartbeat(&mut self, epoch: i32, broker: &mut Broker) -> Result<ErrorCode, Error> {
        let topics = [Str::from(self.topic)];
        let request = ShareGroupHeartbeatRequest {
            group_id: self.group.into(),
            member_id: self.id.into(),
            member_epoch: epoch,
            // Only needed to join: later heartbeats leave out what has not changed.
            subscribed_topic_names: (epoch == 0).then_some((&topics).into()),
            ..Default::default()
        };
        let response = broker.call(&request)?;
        if !response.error_code.is_ok() {
            return Ok(response.error_code);
        }
        self.epoch = response.member_epoch;
        self.last_heartbeat = Moment::now();
        self.heartbeat_interval = u32::try_from(response.heartbeat_interval_ms).unwrap_or_default();
        if let Some(assignment) = response.assignment {
            self.partitions.clear();
            // This member has subscribed to one topic, so there is at most one.
            for topic in assignment.topic_partitions {
                self.topic_id = topic.topic_id;
                for partition in topic.partitions {
                    if self.partitions.push(Assigned::new(partition)).is_ok() {
                        say!("assigned: {partition} in epoch {}", self.epoch);
                    } else {
                        say!("partition {partition} is not read: this firmware has room for {PARTITIONS}");
                    }
                }
            }
            self.session = INITIAL_EPOCH; // the first request of a session names all partitions
        }
        Ok(ErrorCode::NONE)
    }

    /// Sends pending acknowledgements, and fetches and processes new records. Returns how many were acquired.
    pub fn fetch(&mut self, broker: &mut Broker, codecs: &mut Decompressor<'_>) -> Result<usize, Error> {
        if self.session == INITIAL_EPOCH {
            self.partitions.iter_mut().for_each(|partition| partition.acks.clear());
        }
        self.request(self.session, broker)?;
        let response = incoming::read(broker, codecs, &mut self.partitions)?;
        match response.error_code {
            ErrorCode::NONE => self.session = next_session(self.session),
            // The broker has dropped the session, and with it the acknowledgements.
            ErrorCode::SHARE_SESSION_NOT_FOUND | ErrorCode::INVALID_SHARE_SESSION_EPOCH => {
                say!("opens a new session: {}", response.error_code);
                self.session = INITIAL_EPOCH;
            }
            code => return Err(Error::Refused(ApiKey::SHARE_FETCH, code)),
        }
        if let Some(lock) = response.slow.filter(|_| !self.was_slow) {
            self.was_slow = true;
            say!("takes longer than the lock of {lock} ms");
            let start = Moment::now();
            while start.elapsed() < lock + 1_000 {
                broker.idle(100);
                self.heartbeat_if_due(broker)?;
            }
        }
        Ok(response.records)
    }

    /// Sends the last acknowledgements and closes the session.
    pub fn close(&mut self, broker: &mut Broker, codecs: &mut Decompressor<'_>) -> Result<(), Error> {
        self.request(FINAL_EPOCH, broker)?;
        incoming::read(broker, codecs, &mut self.partitions).map(|_| ())
    }

    /// Sends a ShareFetch with all pending acknowledgements. A request that opens a session names all partitions, and
    /// others only those that have acknowledgements.
    fn request(&self, session: i32, broker: &mut Broker) -> Result<(), Error> {
        let named = self.partitions.iter().filter(|partition| session == INITIAL_EPOCH || !partition.acks.is_empty());
        let partitions: Vec<_, PARTITIONS> =
            named.map(|partition| FetchPartition::new(partition.index, &partition.acks)).collect();
        let topic = (!partitions.is_empty()).then(|| FetchTopic::new(self.topic_id, &partitions[..]));
        broker.send(&ShareFetchRequest {
            max_wait_ms: if session == FINAL_EPOCH { 0 } else { MAX_WAIT },
            max_bytes: MAX_BYTES,
            max_records: MAX_RECORDS,
            batch_size: MAX_RECORDS,
            // This member renews no locks, so `new` need not look for renewals in the topics.
            topics: topic.as_slice().into(),
            ..ShareFetchRequest::new(self.group, self.id, session, &[])
        })
    }
}

/// After the largest number comes 1, because 0 would open a new session.
fn next_session(session: i32) -> i32 {
    session.checked_add(1).unwrap_or(1)
}

//! Fetch sessions (KIP-227), as in `FetchManager`.

use crate::model::request::{Request, require};
use kafka_view::messages::fetch::{FetchRequestView, PartitionData};
use kafka_view::{ErrorCode, Uuid};
use std::collections::BTreeMap;

/// The first version with topic IDs.
const BY_ID: i16 = 13;

/// What the brokers remember of Fetch requests.
pub struct Fetches {
    /// The size of the cache. When it is full, a request gets no session.
    pub max_sessions: usize,
    /// How many sessions have been opened.
    pub sessions_opened: i32,
    /// How many partitions all requests and responses have named.
    pub partitions_named: usize,
    /// The bytes of records in all responses.
    pub record_bytes: usize,
    /// The whole bytes of those responses, with their lists of aborted transactions.
    pub response_bytes: usize,
    sessions: BTreeMap<i32, Session>,
    /// The long polls, by connection.
    suspended: BTreeMap<usize, Context>,
}

struct Session {
    node: i32,
    has_topic_ids: bool,
    next_epoch: i32,
    partitions: Vec<Wanted>,
}

/// The partitions that one request is for.
pub(super) struct Context {
    pub partitions: Vec<Wanted>,
    connection: usize,
    node: i32,
    has_topic_ids: bool,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Sessionless,
    Full,
    /// With the ID of its session.
    Incremental(i32),
}

/// `CachedPartition`.
#[derive(Clone)]
pub(super) struct Wanted {
    pub topic: String,
    pub topic_id: Uuid,
    pub index: i32,
    pub current_leader_epoch: i32,
    pub offset: i64,
    pub last_fetched_epoch: i32,
    pub max_bytes: i32,
    /// The high watermark and the log start offset in the latest response.
    reported: (i64, i64),
    had_records: bool,
}

impl Default for Fetches {
    fn default() -> Self {
        let (sessions, suspended) = Default::default();
        Fetches {
            max_sessions: 1000,
            sessions_opened: 0,
            partitions_named: 0,
            record_bytes: 0,
            response_bytes: 0,
            sessions,
            suspended,
        }
    }
}

impl Fetches {
    pub fn evict_sessions(&mut self) {
        self.sessions.clear();
    }

    /// Applies a request to its session, unless it is a long poll that has done so before.
    pub(super) fn context(&mut self, request: &Request<'_>, view: &FetchRequestView<'_>) -> Result<Context, ErrorCode> {
        if let Some(context) = self.suspended.remove(&request.connection) {
            return Ok(context);
        }
        let (id, has_topic_ids) = (view.session_id, request.version >= BY_ID);
        let (kind, mut partitions) = if view.session_epoch > 0 {
            let session = self.sessions.get_mut(&id).filter(|session| session.node == request.node);
            let session = session.ok_or(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)?;
            assert_eq!(session.has_topic_ids, has_topic_ids, "a session changes how it names its topics");
            require(session.next_epoch == view.session_epoch, ErrorCode::INVALID_FETCH_SESSION_EPOCH)?;
            session.next_epoch += 1;
            event!("incremental fetch", "session {id}, epoch {}", view.session_epoch);
            (Kind::Incremental(id), std::mem::take(&mut session.partitions))
        } else {
            self.sessions.retain(|other, session| (*other, session.node) != (id, request.node));
            (if view.session_epoch == 0 { Kind::Full } else { Kind::Sessionless }, Vec::new())
        };
        self.update(&mut partitions, view);
        let kind = match kind {
            Kind::Incremental(id) if partitions.is_empty() => {
                self.sessions.remove(&id);
                Kind::Sessionless
            }
            _ => kind,
        };
        Ok(Context { partitions, connection: request.connection, node: request.node, has_topic_ids, kind })
    }

    fn update(&mut self, partitions: &mut Vec<Wanted>, view: &FetchRequestView<'_>) {
        let mut named = BTreeMap::new();
        for topic in view.topics {
            for found in topic.partitions {
                let wanted = Wanted {
                    topic: topic.topic.to_string(),
                    topic_id: topic.topic_id,
                    index: found.partition,
                    current_leader_epoch: found.current_leader_epoch,
                    offset: found.fetch_offset,
                    last_fetched_epoch: found.last_fetched_epoch,
                    max_bytes: found.partition_max_bytes,
                    reported: (-1, -1),
                    had_records: false,
                };
                let order = named.len();
                assert!(named.insert(wanted.key(), (order, wanted)).is_none(), "a request names a partition twice");
            }
        }
        self.partitions_named += named.len();
        for cached in partitions.iter_mut() {
            if let Some((_, wanted)) = named.remove(&cached.key()) {
                *cached = Wanted { reported: cached.reported, ..wanted };
            }
        }
        partitions.extend(BTreeMap::from_iter(named.into_values()).into_values());
        for topic in view.forgotten_topics_data {
            for index in topic.partitions {
                event!("partition forgotten", "{}{} {index}", topic.topic, topic.topic_id);
                let key = (index, topic.topic_id.0, topic.topic.to_string());
                partitions.retain(|cached| cached.key() != key);
            }
        }
    }

    pub(super) fn suspend(&mut self, context: Context) {
        self.suspended.insert(context.connection, context);
    }

    /// Like `finish`, for an empty response. It opens no session.
    pub(super) fn throttled(&mut self, context: Context) -> i32 {
        if context.is_incremental() { self.finish(context) } else { 0 }
    }

    /// Stores what a response has said, and returns its session ID.
    pub(super) fn finish(&mut self, context: Context) -> i32 {
        let Context { mut partitions, node, has_topic_ids, kind, .. } = context;
        match kind {
            Kind::Full if self.sessions.len() < self.max_sessions => {
                self.sessions_opened += 1;
                self.sessions.insert(self.sessions_opened, Session { node, has_topic_ids, next_epoch: 1, partitions });
                self.sessions_opened
            }
            Kind::Incremental(id) => {
                // Those that had records go to the back, so that each gets its turn.
                partitions.sort_by_key(|partition| partition.had_records);
                if let Some(session) = self.sessions.get_mut(&id) {
                    session.partitions = partitions;
                }
                id
            }
            Kind::Full | Kind::Sessionless => 0,
        }
    }
}

impl Context {
    pub fn is_incremental(&self) -> bool {
        matches!(self.kind, Kind::Incremental(_))
    }
}

impl Wanted {
    fn key(&self) -> (i32, [u8; 16], String) {
        (self.index, self.topic_id.0, self.topic.clone())
    }

    /// Takes the result of a read. Returns whether an incremental response has to include it.
    pub fn take_news(&mut self, data: &PartitionData<'_>, records_len: usize) -> bool {
        let offsets = if data.error_code.is_ok() { (data.high_watermark, data.log_start_offset) } else { (-1, -1) };
        self.had_records = records_len > 0;
        std::mem::replace(&mut self.reported, offsets) != offsets
            || self.had_records
            || !data.error_code.is_ok()
            || data.diverging_epoch.end_offset >= 0
    }
}

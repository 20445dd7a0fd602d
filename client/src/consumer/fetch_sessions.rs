//! Fetch sessions (KIP-227), in which a request and its response list only the partitions that have changed.
//!
//! With a session for each leader, a partition without records appears in no request, and so needs no attention at all.
//!
//! The broker keeps answering for a partition from the offset that it was last given. So [`FetchSessions`] remembers that
//! offset, and accepts records only while it is still the position of the partition's cursor. Anything unexpected ends the
//! session, and the next Fetch opens a new one.

use super::due::DuePartitions;
use crate::cluster::{Brokers, Context, SocketPool, TopicCache};
use crate::error::Error;
use crate::fetched::{
    CursorChange, FIRST_FETCH_VERSION_WITH_TOPIC_IDS, FetchCursor, FetchCursors, FetchSessionFields, PartitionEnd,
    PartitionSelection, max_fetch_version,
};
use crate::slot::{InvalidSlotFlag, PartitionSlot, SocketSlot, Table, TableStorage};
use kafka_view::ApiKey;

const FIRST_VERSION_WITH_SESSIONS: i16 = 7;

/// How long to open no new sessions after a sign that they would not last. Each session occupies a slot in the broker's cache.
const SESSION_SUSPENSION_MS: u32 = 10_000;

/// The fetch session of each socket, and what the brokers have cached for each partition.
pub(super) struct FetchSessions<'m> {
    /// The latest session of each socket. A closed session stays, so that its successor can evict it from the broker's cache.
    sessions: Table<'m, SocketSlot, Option<FetchSession>>,
    partitions: Table<'m, PartitionSlot, Option<FetchSessionPartition>>,
    /// No session is opened before this time.
    suspended_until: u64,
}

/// The session with one leader, on one connection.
#[derive(Clone, Copy)]
pub(super) struct FetchSession {
    leader_id: i32,
    /// A session could outlast its connection, but a lost request would leave its epoch unknown.
    connection_generation: u32,
    /// All requests of a session use one version of Fetch, so that they identify topics in the same way.
    version: i16,
    /// The broker's ID for this session. Until the first response, it is the ID of the session to replace, or 0.
    id: i32,
    /// The session ID in the response that is being read.
    response_session_id: Option<i32>,
    state: FetchSessionState,
}

#[derive(Clone, Copy, PartialEq)]
enum FetchSessionState {
    /// `next_epoch` is 0 until the broker has created the session.
    Open {
        next_epoch: i32,
    },
    /// The session cannot continue, for example because it has a partition that no request can remove. It is closed once no
    /// request is in flight.
    Invalid,
    Closed,
}

/// What the broker was last told about a partition in a session.
#[derive(Clone, Copy)]
struct FetchSessionPartition {
    socket: SocketSlot,
    leader_epoch: i32,
    /// It is `None` if the next request has to list the partition again.
    fetch_offset: Option<i64>,
    max_bytes: u32,
}

impl FetchSessions<'_> {
    // Sessions

    /// The session of a socket, unless it is closed.
    pub fn session(&self, socket: SocketSlot) -> Option<&FetchSession> {
        self.sessions[socket].as_ref().filter(|session| session.state != FetchSessionState::Closed)
    }

    /// Opens a session with the leader `node`, and returns the fields for its first Fetch, which lists `selection`.
    ///
    /// Returns `None` if sessions are suspended, or the broker does not support them.
    pub fn open(
        &mut self,
        brokers: &Brokers<'_>,
        socket: SocketSlot,
        node: i32,
        selection: &PartitionSelection,
    ) -> Option<FetchSessionFields<'static>> {
        if self.suspended_until > brokers.context.now() {
            return None;
        }
        let connection = &brokers.sockets[socket].connection;
        let version = connection
            .choose_version(ApiKey::FETCH, FIRST_VERSION_WITH_SESSIONS..=max_fetch_version(selection))
            .ok()?;
        let previous = self.sessions[socket].filter(|previous| previous.leader_id == node);
        let session = FetchSession {
            leader_id: node,
            connection_generation: connection.generation(),
            version,
            id: previous.map_or(0, |previous| previous.id),
            response_session_id: None,
            state: FetchSessionState::Open { next_epoch: 0 },
        };
        self.sessions[socket] = Some(session);
        Some(session.request_fields(None))
    }

    /// Closes the session of a socket. Its partitions become due, because they need a new Fetch.
    pub fn close(&mut self, brokers: &mut Brokers<'_>, due: &mut DuePartitions<'_>, socket: SocketSlot) {
        let Some(session) = &mut self.sessions[socket] else { return };
        session.state = FetchSessionState::Closed;
        for slot in brokers.topics.partition_slots() {
            if self.session_socket_of(slot) == Some(socket) {
                self.partitions[slot] = None;
                due.insert(slot);
            }
        }
        brokers.context.wake_now();
    }

    /// Opens no session for a while. The open sessions continue.
    pub fn suspend_new_sessions(&mut self, context: &Context<'_>) {
        self.suspended_until = context.time_after_ms(SESSION_SUSPENSION_MS);
    }

    // Partitions

    /// The socket whose session contains the partition.
    pub fn session_socket_of(&self, slot: PartitionSlot) -> Option<SocketSlot> {
        self.partitions[slot].map(|cached| cached.socket)
    }

    /// Whether a session fetches the right records for the partition, even if the next request does not list it.
    pub fn is_partition_up_to_date(&self, slot: PartitionSlot, cursor: &FetchCursor, now: u64) -> bool {
        let has_position =
            self.partitions[slot].is_some_and(|cached| cached.fetch_offset == Some(cursor.position().offset));
        has_position && cursor.change_since_request() == CursorChange::None && cursor.can_fetch(now)
    }

    /// Invalidates the session of a partition that has been removed or recreated, or has a new leader or leader epoch.
    pub fn invalidate_if_partition_changed(
        &mut self,
        topics: &TopicCache<'_>,
        slot: PartitionSlot,
        cursor: &FetchCursor,
    ) {
        let Some(cached) = self.partitions[slot] else { return };
        let Some(session) = &mut self.sessions[cached.socket] else { return };
        let has_same_leader = topics.partition(slot).is_some_and(|metadata| {
            metadata.leader == session.leader_id && metadata.leader_epoch == cached.leader_epoch
        });
        if !has_same_leader || cursor.change_since_request() == CursorChange::Replaced {
            session.invalidate();
            self.partitions[slot] = None;
        }
    }

    /// Makes the next request list the partitions with a backlog whose limits in the session are below `batch_len`. A broker exceeds a
    /// limit only for the first partition of a response, so they would get one batch per Fetch between them.
    pub fn renew_limits_below(
        &mut self,
        batch_len: u32,
        topics: &TopicCache<'_>,
        cursors: &FetchCursors<'_>,
        due: &mut DuePartitions<'_>,
        socket: SocketSlot,
    ) {
        for slot in topics.partition_slots() {
            let Some(cached) = &mut self.partitions[slot] else { continue };
            if cached.socket == socket && cached.max_bytes < batch_len && !cursors[slot].is_at_end() {
                cached.fetch_offset = None;
                due.insert(slot);
            }
        }
    }

    // Requests and responses

    /// Records what a Fetch has told the broker: the positions of `selection`, and the partitions to forget.
    pub fn on_request_sent(
        &mut self,
        topics: &TopicCache<'_>,
        cursors: &mut FetchCursors<'_>,
        socket: SocketSlot,
        selection: &PartitionSelection,
        fields: &FetchSessionFields<'_>,
        max_partition_bytes: u32,
    ) {
        for &slot in selection.slots() {
            let cursor = &mut cursors[slot];
            cursor.clear_change_since_request();
            let leader_epoch = topics[slot].leader_epoch;
            self.partitions[slot] = Some(FetchSessionPartition {
                socket,
                leader_epoch,
                fetch_offset: Some(cursor.position().offset),
                max_bytes: max_partition_bytes,
            });
        }
        if let Some(forgotten) = fields.forgotten {
            for &slot in forgotten.slots() {
                self.partitions[slot] = None;
            }
        }
    }

    /// Records that the response on `socket` belongs to the session `id`.
    pub fn on_session_id(&mut self, socket: SocketSlot, id: i32) {
        if let Some(session) = &mut self.sessions[socket] {
            session.response_session_id = Some(id);
        }
    }

    /// Handles the start of a partition's data in a response. The cursor accepts the records only if the session has fetched them
    /// from the cursor's position. Otherwise it only updates the partition's end.
    pub fn on_partition_start(
        &mut self,
        cursors: &mut FetchCursors<'_>,
        socket: SocketSlot,
        slot: Option<PartitionSlot>,
        end: PartitionEnd,
        now: u64,
    ) {
        let slot = slot.filter(|slot| self.session_socket_of(*slot) == Some(socket));
        let Some(session) = self.sessions[socket].as_mut().filter(|session| session.response_session_id.is_some())
        else {
            return;
        };
        let Some(slot) = slot else {
            // No request would ever remove this partition from the session.
            session.invalidate();
            return;
        };
        let cursor = &mut cursors[slot];
        if self.is_partition_up_to_date(slot, cursor, now) {
            cursor.await_response_on(socket);
        } else if end.readable().is_some() {
            cursor.end = end;
        }
    }

    /// After a response without records, starts a backoff for each of the session's partitions that is
    /// [inside an open transaction](FetchCursor::is_inside_open_transaction). An incremental response does not mention such partitions.
    pub fn back_off_inside_open_transactions(
        &self,
        brokers: &mut Brokers<'_>,
        cursors: &mut FetchCursors<'_>,
        due: &mut DuePartitions<'_>,
        socket: SocketSlot,
    ) {
        let now = brokers.context.now();
        for slot in brokers.topics.partition_slots() {
            let cursor = &mut cursors[slot];
            if cursor.is_inside_open_transaction()
                && self.session_socket_of(slot) == Some(socket)
                && self.is_partition_up_to_date(slot, cursor, now)
            {
                brokers.context.back_off(&mut cursor.backoff);
                due.insert(slot);
            }
        }
    }

    /// Advances the session epoch. The session ends if the request has failed, or the response was not part of the session.
    pub fn on_request_ended(&mut self, socket: SocketSlot, result: Result<(), Error>) {
        let Some(session) = &mut self.sessions[socket] else { return };
        let response_id = session.response_session_id.take();
        match (result, session.state, response_id) {
            (Ok(()), FetchSessionState::Open { next_epoch: epoch }, Some(id)) if epoch == 0 || id == session.id => {
                session.id = id;
                session.state = FetchSessionState::Open { next_epoch: epoch.checked_add(1).unwrap_or(1) };
            }
            _ => session.invalidate(),
        }
    }
}

impl FetchSession {
    /// The leader.
    pub fn leader_id(&self) -> i32 {
        self.leader_id
    }

    /// Whether another request can be sent in the session.
    pub fn can_continue(&self, sockets: &SocketPool<'_>, socket: SocketSlot) -> bool {
        let connection = &sockets[socket].connection;
        let has_same_connection = connection.is_open() && connection.generation() == self.connection_generation;
        matches!(self.state, FetchSessionState::Open { .. }) && has_same_connection
    }

    /// Whether the session's version of Fetch can identify the topics of `selection`.
    pub fn can_identify_topics(&self, selection: &PartitionSelection) -> bool {
        self.version < FIRST_FETCH_VERSION_WITH_TOPIC_IDS || selection.has_topic_ids()
    }

    /// The session's fields for its next request.
    pub fn request_fields<'a>(&self, forgotten: Option<&'a PartitionSelection>) -> FetchSessionFields<'a> {
        debug_assert!(matches!(self.state, FetchSessionState::Open { .. }), "the session should be usable");
        let epoch = match self.state {
            FetchSessionState::Open { next_epoch } => next_epoch,
            FetchSessionState::Invalid | FetchSessionState::Closed => 0,
        };
        FetchSessionFields { id: self.id, epoch, version: self.version, forgotten }
    }

    fn invalidate(&mut self) {
        if self.state != FetchSessionState::Closed {
            self.state = FetchSessionState::Invalid;
        }
    }
}

/// The memory of [`FetchSessions`].
pub(super) struct FetchSessionStorage<const SOCKETS: usize, const PARTITIONS: usize> {
    sessions: TableStorage<Option<FetchSession>, SOCKETS>,
    partitions: TableStorage<Option<FetchSessionPartition>, PARTITIONS>,
}

impl<const SOCKETS: usize, const PARTITIONS: usize> FetchSessionStorage<SOCKETS, PARTITIONS> {
    pub fn new() -> Self {
        FetchSessionStorage { sessions: TableStorage::filled(None), partitions: TableStorage::filled(None) }
    }

    /// Reserves room on the heap for as many sockets and partitions as a host can have.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self) {
        self.sessions.reserve(crate::limits::SOCKETS, || None);
        self.partitions.reserve(crate::limits::PARTITIONS, || None);
    }

    pub fn sessions<'m>(&'m mut self, invalid_slot: &'m InvalidSlotFlag) -> Result<FetchSessions<'m>, Error> {
        Ok(FetchSessions {
            sessions: self.sessions.table(invalid_slot)?,
            partitions: self.partitions.table(invalid_slot)?,
            suspended_until: 0,
        })
    }
}

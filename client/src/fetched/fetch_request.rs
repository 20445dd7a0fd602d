//! Builds a Fetch request from the cursors of the selected partitions, and sends it.

use super::cursor::FetchCursors;
use super::selection::{PartitionSelection, saturating_i32};
use crate::cluster::{Brokers, RequestSender, SentRequest};
use crate::slot::SocketSlot;
use kafka_view::ApiKey;
use kafka_view::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic};

const MIN_VERSION: i16 = 4;
/// The first version in which the leader checks for truncation (KIP-595).
const FIRST_VERSION_WITH_LAST_FETCHED_EPOCH: i16 = 12;
/// The first version of Fetch that identifies topics by ID instead of by name.
pub(crate) const FIRST_FETCH_VERSION_WITH_TOPIC_IDS: i16 = 13;

/// The bytes of a partition in a request.
pub(crate) const FETCH_PARTITION_LEN: usize = 33;

/// How long a broker may wait before it answers a Fetch, and what the response may contain.
pub(crate) struct FetchLimits {
    pub max_wait_ms: u32,
    /// If set, the request is an idle poll, and the broker waits this long instead. The request's timeout is still based on
    /// `max_wait_ms`.
    pub idle_wait_ms: Option<u32>,
    pub min_bytes: u32,
    pub max_bytes: u32,
    pub max_partition_bytes: u32,
    pub read_committed: bool,
}

/// The fields that make a Fetch part of a fetch session (KIP-227).
#[derive(Clone, Copy)]
pub(crate) struct FetchSessionFields<'a> {
    pub id: i32,
    pub epoch: i32,
    /// The version of Fetch that the session uses.
    pub version: i16,
    /// The partitions to remove from the session.
    pub forgotten: Option<&'a PartitionSelection>,
}

impl FetchSessionFields<'_> {
    /// Whether the request continues a session, so that its response leaves out the partitions that have not changed.
    pub(super) fn is_incremental(&self) -> bool {
        self.epoch != 0
    }
}

/// The newest version of Fetch that can identify the topics of `selection`.
pub(crate) fn max_fetch_version(selection: &PartitionSelection) -> i16 {
    if selection.has_topic_ids() { FIRST_FETCH_VERSION_WITH_TOPIC_IDS } else { FIRST_FETCH_VERSION_WITH_TOPIC_IDS - 1 }
}

/// Sends a Fetch.
#[inline(never)]
pub(super) fn send(
    brokers: &mut Brokers<'_>,
    socket: SocketSlot,
    selection: &PartitionSelection,
    cursors: &FetchCursors<'_>,
    limits: &FetchLimits,
    session: Option<&FetchSessionFields<'_>>,
) -> Option<SentRequest> {
    let max_version = session.map_or(max_fetch_version(selection), |session| session.version);
    let sender = RequestSender::for_api(&mut brokers.sockets, socket, ApiKey::FETCH, MIN_VERSION..=max_version)?;
    let topics = &brokers.topics;

    let mut partition_entries = PartitionSelection::new_request_entry_array::<FetchPartition<'_>>();
    let mut topic_entries = PartitionSelection::new_request_entry_array::<FetchTopic<'_>>();
    let fetch_topics = selection.build_request_topics(
        topics,
        &mut partition_entries,
        &mut topic_entries,
        |entry, slot, metadata| {
            let position = cursors[slot].position();
            entry.partition = metadata.index;
            entry.current_leader_epoch = metadata.leader_epoch;
            entry.fetch_offset = position.offset;
            // A broker holds back a response that cannot reach `min_bytes`.
            let useful_bytes = cursors[slot].refetch_plan.max_bytes().max(limits.min_bytes);
            entry.partition_max_bytes = saturating_i32(limits.max_partition_bytes.min(useful_bytes));
            if sender.version >= FIRST_VERSION_WITH_LAST_FETCHED_EPOCH {
                entry.last_fetched_epoch = position.leader_epoch;
            }
        },
        |entry, topic, partitions| {
            entry.topic = topics.name(topic).into();
            entry.topic_id = topics.id(topic);
            entry.partitions = partitions.into();
        },
    );
    let mut request = FetchRequest {
        max_wait_ms: saturating_i32(limits.idle_wait_ms.unwrap_or(limits.max_wait_ms)),
        min_bytes: saturating_i32(limits.min_bytes),
        max_bytes: saturating_i32(limits.max_bytes),
        isolation_level: limits.read_committed.into(),
        topics: fetch_topics.into(),
        ..Default::default()
    };

    if let Some(session) = session {
        request.session_id = session.id;
        request.session_epoch = session.epoch;
    }
    // The request borrows these arrays. They are filled only when they are needed, because they are large.
    let mut forgotten_indexes;
    let mut forgotten_entries;
    if let Some(forgotten) = session.and_then(|session| session.forgotten) {
        forgotten_indexes = PartitionSelection::new_request_entry_array::<i32>();
        forgotten_entries = PartitionSelection::new_request_entry_array::<ForgottenTopic<'_>>();
        let forgotten_topics = forgotten.build_request_topics(
            topics,
            &mut forgotten_indexes,
            &mut forgotten_entries,
            |entry, _, metadata| *entry = metadata.index,
            |entry, topic, partitions| {
                entry.topic = topics.name(topic).into();
                entry.topic_id = topics.id(topic);
                entry.partitions = partitions.into();
            },
        );
        request.forgotten_topics_data = forgotten_topics.into();
    }

    let sent_request = sender.send(&mut brokers.sockets, &request, limits.max_wait_ms)?;
    if limits.idle_wait_ms.is_some() {
        sent_request.mark_as_idle_poll(&mut brokers.sockets);
    }
    Some(sent_request)
}

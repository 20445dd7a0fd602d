//! The metadata cache: the topics and partitions that a client uses, with their IDs and leaders.
//!
//! Each topic and partition has a slot, which also indexes the client's own tables. This file manages the topics.
//! `partitions` manages the partitions, `update` applies Metadata responses, and `expiry` evicts idle topics.

mod expiry;
mod partitions;
#[cfg(test)]
mod tests;
mod update;

pub(crate) use expiry::ClientTopicState;

use super::lookup::{RowLookup, RowLookupStorage};
use crate::error::{Error, Invalid, Resource};
use crate::slot::{List, ListStorage, Slot, TopicSlot, slots};
use heapless::String;
use kafka_view::{ApiKey, ErrorCode, Str, Uuid};

pub(crate) const MAX_TOPIC_NAME_LEN: usize = 249;

const NO_LEADER: i32 = -1;
const NO_LEADER_EPOCH: i32 = -1;

/// Whether a name has the length and the characters that Kafka allows.
pub(crate) fn is_legal_topic_name(name: &str) -> bool {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    (1..=MAX_TOPIC_NAME_LEN).contains(&name.len()) && name.bytes().all(is_legal)
}

/// The topics and partitions that a client uses.
pub(crate) struct TopicCache<'m> {
    topics: List<'m, CachedTopic>,
    /// `None` is a vacant slot, whose partition has been removed.
    partitions: List<'m, Option<PartitionInfo>>,
    /// The number of partition slots that are not vacant.
    occupied_partition_slots: usize,
    /// Whether a topic may have more partitions than fit. Its partitions then get slots only when they are used. Otherwise,
    /// such a topic gets an error.
    allows_partial_topics: bool,
    /// The earliest uptime at which an idle topic can expire.
    next_expiry_at: u64,
    /// See [`revision`](Self::revision). It wraps.
    revision: usize,
    /// The topic that `add` has found last. The next record is likely to be for the same topic.
    last_found_topic: TopicSlot,
    topics_by_name: RowLookup<'m, [u8]>,
    topics_by_id: RowLookup<'m, Uuid>,
    partitions_by_index: RowLookup<'m, (TopicSlot, i32)>,
    /// A vacant slot has the key `None`.
    partitions_by_topic: RowLookup<'m, Option<TopicSlot>>,
    partitions_by_leader: RowLookup<'m, i32>,
}

/// What the client knows about a topic.
struct CachedTopic {
    /// Zero while unknown, and on services without topic IDs.
    id: Uuid,
    /// Zero while unknown.
    partition_count: usize,
    /// The topic's error in the latest metadata, or `TooSmall` if its partitions did not fit into the cache.
    error: Option<Error>,
    /// Whether the client has stopped using the topic. Metadata requests leave out a retired topic, because asking for it could
    /// create it automatically. Another topic may reuse its slot.
    is_retired: bool,
    /// The uptime of the topic's latest use, in the clients that forget idle topics.
    used_at: u64,
    scope: PartitionScope,
    /// The index of partition 0's slot. The slots of the other partitions usually follow it.
    first_partition_row: usize,
    name: String<MAX_TOPIC_NAME_LEN, u8>,
}

/// Which partitions of a topic get a slot.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum PartitionScope {
    /// Every partition that the metadata lists.
    All,
    /// Only the partitions that the client adds.
    Selected,
}

/// A partition and its leader.
#[derive(Clone, Copy)]
pub(crate) struct PartitionInfo {
    pub topic: TopicSlot,
    pub index: i32,
    /// The leader's node ID, or -1 while it is unknown.
    pub leader: i32,
    /// -1 while unknown.
    pub leader_epoch: i32,
}

/// The storage for a [`TopicCache`]. It holds `TOPICS` topics and `PARTITIONS` partitions, or more after
/// [`reserve`](Self::reserve).
pub(super) struct TopicCacheStorage<const TOPICS: usize, const PARTITIONS: usize> {
    topics: ListStorage<CachedTopic, TOPICS>,
    partitions: ListStorage<Option<PartitionInfo>, PARTITIONS>,
    topics_by_name: RowLookupStorage,
    topics_by_id: RowLookupStorage,
    partitions_by_index: RowLookupStorage,
    partitions_by_topic: RowLookupStorage,
    partitions_by_leader: RowLookupStorage,
}

impl<const TOPICS: usize, const PARTITIONS: usize> TopicCacheStorage<TOPICS, PARTITIONS> {
    pub const fn new() -> Self {
        TopicCacheStorage {
            topics: ListStorage::new(),
            partitions: ListStorage::new(),
            topics_by_name: RowLookupStorage::new(),
            topics_by_id: RowLookupStorage::new(),
            partitions_by_index: RowLookupStorage::new(),
            partitions_by_topic: RowLookupStorage::new(),
            partitions_by_leader: RowLookupStorage::new(),
        }
    }

    /// On a host, reserves room on the heap for these numbers of topics, partitions and different leaders.
    #[cfg(feature = "alloc")]
    pub fn reserve(&mut self, topics: usize, partitions: usize, leaders: usize) {
        self.topics.reserve(topics);
        self.partitions.reserve(partitions);
        self.topics_by_name.reserve(topics, topics);
        self.topics_by_id.reserve(topics, topics);
        self.partitions_by_index.reserve(partitions, partitions);
        // The extra keys stand for a vacant slot and for an unknown leader.
        self.partitions_by_topic.reserve(partitions, topics + 1);
        self.partitions_by_leader.reserve(partitions, leaders + 1);
    }

    pub fn topics(&mut self) -> TopicCache<'_> {
        TopicCache {
            topics: self.topics.list(),
            partitions: self.partitions.list(),
            occupied_partition_slots: 0,
            allows_partial_topics: false,
            next_expiry_at: 0,
            revision: 0,
            last_found_topic: TopicSlot::FIRST,
            topics_by_name: self.topics_by_name.lookup(),
            topics_by_id: self.topics_by_id.lookup(),
            partitions_by_index: self.partitions_by_index.lookup(),
            partitions_by_topic: self.partitions_by_topic.lookup(),
            partitions_by_leader: self.partitions_by_leader.lookup(),
        }
    }
}

impl TopicCache<'_> {
    /// Allows a topic to have more partitions than fit. Instead of an error, its partitions then get slots only when they are
    /// used.
    ///
    /// This is for a device, which sends to few partitions. It has no effect if the cache is on the heap, where it would only
    /// hide that a limit has been reached.
    pub fn allow_partial_topics(&mut self) {
        self.allows_partial_topics = !self.partitions.is_on_heap();
    }

    /// A number that changes whenever a topic, a partition or a leader may have changed. While it stays the same, the caller
    /// can skip its searches.
    pub fn revision(&self) -> usize {
        self.revision
    }

    fn bump_revision(&mut self) {
        self.revision = self.revision.wrapping_add(1);
    }

    /// The number of topic slots that have ever been used.
    pub fn topic_slot_count(&self) -> usize {
        self.topics.len()
    }

    /// All topic slots that have ever been used, including those of retired topics.
    pub fn slots(&self) -> impl Iterator<Item = TopicSlot> + use<> {
        slots(self.topic_slot_count())
    }

    /// Whether this cache has the slot. Use it to validate a slot from the application, which may belong to another client.
    pub fn contains(&self, slot: TopicSlot) -> bool {
        slot.index() < self.topic_slot_count()
    }

    #[inline]
    fn topic(&self, slot: TopicSlot) -> Option<&CachedTopic> {
        debug_assert!(self.contains(slot), "topic slot {slot:?} is not in use");
        self.topics.get(slot.index())
    }

    /// Borrows a topic in order to change it, which starts a new [revision](Self::revision).
    fn edit_topic(&mut self, slot: TopicSlot) -> Option<&mut CachedTopic> {
        debug_assert!(self.contains(slot), "topic slot {slot:?} is not in use");
        self.bump_revision();
        self.topics.get_mut(slot.index())
    }

    #[inline]
    pub fn name(&self, slot: TopicSlot) -> &str {
        self.topic(slot).map_or("", |topic| topic.name.as_str())
    }

    /// Like `name`, for a slot from the application, which may belong to another client. The name is empty if this client has
    /// no such slot.
    pub fn checked_name(&self, slot: TopicSlot) -> &str {
        if self.contains(slot) { self.name(slot) } else { "" }
    }

    /// The topic ID. It is zero while unknown, and on services without topic IDs.
    #[inline(never)]
    pub fn id(&self, slot: TopicSlot) -> Uuid {
        self.topic(slot).map_or(Uuid::ZERO, |topic| topic.id)
    }

    /// The number of the topic's partitions in the cluster. It is zero while unknown.
    pub fn partition_count(&self, slot: TopicSlot) -> usize {
        self.topic(slot).map_or(0, |topic| topic.partition_count)
    }

    /// The topic's error in the latest metadata, or `TooSmall` if its partitions did not fit into the cache.
    pub fn error(&self, slot: TopicSlot) -> Option<Error> {
        self.topic(slot)?.error
    }

    pub fn clear_error(&mut self, slot: TopicSlot) {
        if let Some(topic) = self.edit_topic(slot) {
            topic.error = None;
        }
    }

    /// Whether the topic is in use, and the metadata says that it does not exist.
    pub fn is_missing(&self, slot: TopicSlot) -> bool {
        const MISSING: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        self.topic(slot).is_some_and(|topic| !topic.is_retired && matches!(topic.error, Some(MISSING)))
    }

    /// Whether the client has seen metadata in which the topic exists.
    pub fn has_existed(&self, slot: TopicSlot) -> bool {
        self.partition_count(slot) > 0 || self.id(slot) != Uuid::ZERO
    }

    /// Whether the client has stopped using the topic.
    pub fn is_retired(&self, slot: TopicSlot) -> bool {
        self.topic(slot).is_none_or(|topic| topic.is_retired)
    }

    pub fn find_by_name(&self, name: &[u8]) -> Option<TopicSlot> {
        self.topics_by_name.find_row(name, &self.topics, |topic| topic.name.as_bytes() == name).map(Slot::at)
    }

    pub fn find_by_id(&self, id: Uuid) -> Option<TopicSlot> {
        self.topics_by_id.find_row(&id, &self.topics, |topic| topic.id == id && id != Uuid::ZERO).map(Slot::at)
    }

    /// Finds the topic of a response, which has either the topic's name or its ID.
    pub fn find_by_name_or_id(&self, name: Str<'_>, id: Uuid) -> Option<TopicSlot> {
        self.find_by_name(name.as_bytes()).or_else(|| self.find_by_id(id))
    }

    /// Finds or adds a topic. The metadata for a topic in a new slot is requested automatically. If the topic reuses a retired
    /// topic's slot, the caller has to ask for a refresh.
    pub fn find_or_add_topic(&mut self, name: &str, scope: PartitionScope) -> Result<TopicSlot, Error> {
        match self.topics.get(self.last_found_topic.index()) {
            Some(topic) if topic.name.as_str() == name && !topic.is_retired => Ok(self.last_found_topic),
            _ => self.find_or_insert(name, scope),
        }
    }

    /// The slow path of `add`. It also puts a retired topic back into use.
    #[inline(never)]
    fn find_or_insert(&mut self, name: &str, scope: PartitionScope) -> Result<TopicSlot, Error> {
        let Some(slot) = self.find_by_name(name.as_bytes()) else { return self.insert(name, scope) };
        self.last_found_topic = slot;
        if let Some(topic) = self.edit_topic(slot).filter(|topic| topic.is_retired) {
            topic.is_retired = false;
            // The error is stale, because refreshes leave out retired topics.
            topic.error = None;
        }
        Ok(slot)
    }

    /// Stores a new topic in a new slot, or in a retired topic's slot if the table is full.
    #[cold]
    fn insert(&mut self, name: &str, scope: PartitionScope) -> Result<TopicSlot, Error> {
        if !is_legal_topic_name(name) {
            return Err(Invalid::TopicName.into());
        }
        let mut topic = CachedTopic {
            id: Uuid::ZERO,
            partition_count: 0,
            error: None,
            is_retired: false,
            used_at: 0,
            scope,
            first_partition_row: 0,
            name: String::new(),
        };
        topic.name.push_str(name).map_err(|_| Invalid::TopicName)?;
        let old_len = self.topic_slot_count();
        let row = match self.topics.push(topic) {
            Ok(()) => old_len,
            Err(topic) => {
                let retired = self.topics.iter_mut().enumerate().find(|(_, old)| old.is_retired);
                let (row, retired) = retired.ok_or(Resource::Topics.too_small_error(old_len + 1))?;
                *retired = topic;
                self.topics_by_id.remove_key(row);
                row
            }
        };
        self.bump_revision();
        self.topics_by_name.set_key(row, name.as_bytes());
        Ok(Slot::at(row))
    }

    /// Retires a topic whose partition count is unknown, and none of whose partitions has a slot. The client must have no
    /// pending work for the topic.
    pub fn retire_if_unknown(&mut self, slot: TopicSlot) {
        if self.partition_count(slot) > 0 {
            return;
        }
        let is_unused = !self.has_partitions(slot);
        if let Some(topic) = self.edit_topic(slot) {
            topic.is_retired = is_unused;
        }
    }

    /// Retires a topic if `wanted` is `Selected` and none of its partitions has a slot. Otherwise, puts the topic back into
    /// use. `Selected` also becomes the topic's scope, and a retired topic loses its ID and partition count.
    pub fn retire_if_unused(&mut self, slot: TopicSlot, wanted: PartitionScope) {
        let is_unused = wanted == PartitionScope::Selected && !self.has_partitions(slot);
        let Some(topic) = self.edit_topic(slot) else { return };
        topic.is_retired = is_unused;
        if wanted == PartitionScope::Selected {
            topic.scope = wanted;
        }
        if is_unused {
            topic.id = Uuid::ZERO;
            topic.partition_count = 0;
            self.topics_by_id.remove_key(slot.index());
        }
    }
}

//! The topics and partitions that a client uses.

mod expiry;

pub(crate) use expiry::TopicState;

use super::lookup::{Index, Lookup};
use crate::error::{Error, Invalid, Resource};
#[cfg(feature = "alloc")]
use crate::limits;
use crate::platform::HostOnly;
use crate::slot::{List, PartitionSlot, Reserved, Slot, TopicSlot, slots};
use core::fmt;
use core::hash::Hash;
use heapless::{String, VecView};
use kafka_view::{ApiKey, ErrorCode, Str, Uuid};

pub(crate) const MAX_NAME_LEN: usize = 249;

pub(crate) struct Topics<'m> {
    topics: List<'m, Topic>,
    /// `None` is a slot that has been given back.
    partitions: List<'m, Option<Partition>>,
    /// Whether a whole topic that does not fit gets its slots on demand, instead of an error.
    allows_sparse: bool,
    /// The earliest uptime at which an idle topic can expire.
    next_expiry: u64,
    revision: HostOnly<u64>,
    /// The row that `add` has found last. The next record is likely to be for the same topic.
    latest: HostOnly<usize>,
    // Of the topics:
    by_name: Lookup<'m, [u8]>,
    by_id: Lookup<'m, Uuid>,
    // Of the partitions:
    by_index: Lookup<'m, (TopicSlot, i32)>,
    /// A vacant slot has the key `None`.
    by_topic: Lookup<'m, Option<TopicSlot>>,
    by_leader: Lookup<'m, i32>,
}

/// The memory of [`Topics`] in `Memory::on_heap`.
pub(super) struct HeapTopics {
    topics: Reserved<Topic>,
    partitions: Reserved<Option<Partition>>,
    by_name: Index,
    by_id: Index,
    by_index: Index,
    by_topic: Index,
    by_leader: Index,
}

#[cfg(feature = "alloc")]
impl HeapTopics {
    pub fn new() -> Self {
        use limits::{BROKERS, PARTITIONS, TOPICS};
        HeapTopics {
            topics: Reserved::new(TOPICS),
            partitions: Reserved::new(PARTITIONS),
            by_name: Index::new(TOPICS, TOPICS),
            by_id: Index::new(TOPICS, TOPICS),
            by_index: Index::new(PARTITIONS, PARTITIONS),
            by_topic: Index::new(PARTITIONS, TOPICS + 1),
            by_leader: Index::new(PARTITIONS, BROKERS + 1),
        }
    }
}

pub(super) struct Topic {
    /// Zero while unknown, and on services without topic IDs.
    id: Uuid,
    /// Zero while unknown.
    partition_count: usize,
    /// What the latest metadata said against the topic.
    error: Option<Error>,
    /// Whether the client has stopped using it. Metadata requests leave it out, since they could create it, and
    /// another topic may take its slot.
    is_retired: bool,
    /// The uptime of its latest use, in the clients that forget idle topics.
    used_at: u64,
    coverage: Coverage,
    /// The index of partition 0's slot. The others usually follow it.
    first_slot: usize,
    name: String<MAX_NAME_LEN, u8>,
}

/// Which partitions of a topic get a slot.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Coverage {
    /// Each one that the metadata lists.
    Whole,
    /// Those that the client adds.
    Chosen,
}

#[derive(Clone, Copy)]
pub(crate) struct Partition {
    pub topic: TopicSlot,
    pub index: i32,
    /// -1 while unknown, like the epoch.
    pub leader: i32,
    pub leader_epoch: i32,
}

impl Partition {
    const fn new(topic: TopicSlot, index: i32) -> Self {
        Partition { topic, index, leader: -1, leader_epoch: -1 }
    }

    fn is(&self, topic: TopicSlot, index: i32) -> bool {
        self.topic == topic && self.index == index
    }
}

impl<'m> Topics<'m> {
    pub(super) fn new(topics: &'m mut VecView<Topic>, partitions: &'m mut VecView<Option<Partition>>) -> Self {
        Topics {
            topics: List::new(topics),
            partitions: List::new(partitions),
            allows_sparse: false,
            next_expiry: 0,
            revision: HostOnly::new(|| 0),
            latest: HostOnly::new(|| 0),
            by_name: Lookup::SEARCH,
            by_id: Lookup::SEARCH,
            by_index: Lookup::SEARCH,
            by_topic: Lookup::SEARCH,
            by_leader: Lookup::SEARCH,
        }
    }

    pub(super) fn move_to(&mut self, heap: &'m mut HeapTopics) {
        self.topics.move_to(&mut heap.topics);
        self.partitions.move_to(&mut heap.partitions);
        self.by_name = Lookup::new(&mut heap.by_name);
        self.by_id = Lookup::new(&mut heap.by_id);
        self.by_index = Lookup::new(&mut heap.by_index);
        self.by_topic = Lookup::new(&mut heap.by_topic);
        self.by_leader = Lookup::new(&mut heap.by_leader);
    }

    /// Lets a whole topic that does not fit get its slots on demand, instead of an error.
    ///
    /// That is for a device, which sends to few partitions. On the heap, it would only hide that a limit is reached.
    pub fn allow_sparse(&mut self) {
        self.allows_sparse = !self.partitions.is_on_heap();
    }

    /// On a host, a number that grows whenever a topic, a partition or a leader may have changed. It saves searches.
    pub fn revision(&self) -> Option<u64> {
        self.revision.get().copied()
    }

    fn revise(&mut self) {
        if let Some(revision) = self.revision.get_mut() {
            *revision += 1;
        }
    }

    // Topics

    pub fn len(&self) -> usize {
        self.topics.len()
    }

    pub fn slots(&self) -> impl Iterator<Item = TopicSlot> + use<> {
        slots(self.len())
    }

    /// Checks a slot that has passed through the application.
    pub fn contains(&self, slot: TopicSlot) -> bool {
        slot.index() < self.len()
    }

    fn topic(&self, slot: TopicSlot) -> Option<&Topic> {
        debug_assert!(self.contains(slot), "topic slot {slot:?} is not in use");
        self.topics.get(slot.index())
    }

    fn change(&mut self, slot: TopicSlot, change: impl FnOnce(&mut Topic)) {
        self.revise();
        debug_assert!(self.contains(slot), "topic slot {slot:?} is not in use");
        if let Some(topic) = self.topics.get_mut(slot.index()) {
            change(topic);
        }
    }

    #[cfg_attr(target_os = "none", inline(never))]
    pub fn name(&self, slot: TopicSlot) -> &str {
        self.topic(slot).map_or("", |topic| topic.name.as_str())
    }

    /// The name in a slot that has passed through the application. It is empty if the slot is another client's.
    pub fn checked_name(&self, slot: TopicSlot) -> &str {
        if self.contains(slot) { self.name(slot) } else { "" }
    }

    /// Zero while unknown, and on services without topic IDs.
    #[inline(never)]
    pub fn id(&self, slot: TopicSlot) -> Uuid {
        self.topic(slot).map_or(Uuid::ZERO, |topic| topic.id)
    }

    /// Zero while unknown.
    pub fn partition_count(&self, slot: TopicSlot) -> usize {
        self.topic(slot).map_or(0, |topic| topic.partition_count)
    }

    /// What the latest metadata said against the topic.
    pub fn error(&self, slot: TopicSlot) -> Option<Error> {
        self.topic(slot)?.error
    }

    pub fn clear_error(&mut self, slot: TopicSlot) {
        self.change(slot, |topic| topic.error = None);
    }

    /// Whether the metadata has denied that the topic exists, and it is in use.
    pub fn is_missing(&self, slot: TopicSlot) -> bool {
        const MISSING: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        self.topic(slot).is_some_and(|topic| !topic.is_retired && matches!(topic.error, Some(MISSING)))
    }

    pub fn is_retired(&self, slot: TopicSlot) -> bool {
        self.topic(slot).is_none_or(|topic| topic.is_retired)
    }

    #[cfg_attr(target_os = "none", inline(never))]
    pub fn find(&self, name: &[u8]) -> Option<TopicSlot> {
        self.by_name.position(name, &self.topics, |topic| topic.name.as_bytes() == name).map(Slot::at)
    }

    pub fn find_id(&self, id: Uuid) -> Option<TopicSlot> {
        self.by_id.position(&id, &self.topics, |topic| topic.id == id && id != Uuid::ZERO).map(Slot::at)
    }

    /// Finds the topic of a response, which has either its name or its ID.
    pub fn find_either(&self, name: Str<'_>, id: Uuid) -> Option<TopicSlot> {
        self.find(name.as_bytes()).or_else(|| self.find_id(id))
    }

    /// Finds or adds a topic. The cluster asks for the metadata of a new one, unless it takes the slot of a retired one.
    pub fn add(&mut self, name: &str, coverage: Coverage) -> Result<TopicSlot, Error> {
        let is_in_use = |topic: &Topic| topic.name.as_str() == name && !topic.is_retired;
        match self.latest.get() {
            Some(row) if self.topics.get(*row).is_some_and(is_in_use) => Ok(Slot::at(*row)),
            _ => self.add_another(name, coverage),
        }
    }

    #[cfg_attr(not(target_os = "none"), inline(never))]
    fn add_another(&mut self, name: &str, coverage: Coverage) -> Result<TopicSlot, Error> {
        let Some(slot) = self.find(name.as_bytes()) else { return self.push(name, coverage) };
        self.latest = HostOnly::new(|| slot.index());
        self.change(slot, |topic| {
            if core::mem::take(&mut topic.is_retired) {
                topic.error = None; // no refresh has asked about it since
            }
        });
        Ok(slot)
    }

    #[cold]
    fn push(&mut self, name: &str, coverage: Coverage) -> Result<TopicSlot, Error> {
        let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
        if name.is_empty() || !name.bytes().all(is_legal) {
            return Err(Invalid::TopicName.into());
        }
        let mut topic = Topic {
            id: Uuid::ZERO,
            partition_count: 0,
            error: None,
            is_retired: false,
            used_at: 0,
            coverage,
            first_slot: 0,
            name: String::new(),
        };
        topic.name.push_str(name).map_err(|_| Invalid::TopicName)?;
        let len = self.len();
        let mut row = len;
        if let Err(topic) = self.topics.push(topic) {
            let retired = self.topics.iter_mut().enumerate().find(|(_, old)| old.is_retired);
            let (index, old) = retired.ok_or(Resource::Topics.needs(len + 1))?;
            (row, *old) = (index, topic);
            self.by_id.remove(row);
        }
        self.revise();
        self.by_name.set(row, name.as_bytes());
        Ok(Slot::at(row))
    }

    /// Retires a topic that nothing waits for, if it has never had partitions.
    pub fn retire_if_unknown(&mut self, slot: TopicSlot) {
        if self.partition_count(slot) == 0 {
            let is_retired = !self.has_partitions(slot);
            self.change(slot, |topic| topic.is_retired = is_retired);
        }
    }

    /// Retires a topic that is neither wanted as a whole nor has a partition, or takes it back into use.
    pub fn update_use(&mut self, slot: TopicSlot, coverage: Coverage) {
        let is_retired = coverage == Coverage::Chosen && !self.has_partitions(slot);
        self.change(slot, |topic| {
            topic.is_retired = is_retired;
            if coverage == Coverage::Chosen {
                topic.coverage = coverage;
            }
            if is_retired {
                (topic.id, topic.partition_count) = (Uuid::ZERO, 0);
            }
        });
        if is_retired {
            self.by_id.remove(slot.index());
        }
    }

    fn first_partition(&self, topic: TopicSlot) -> Option<PartitionSlot> {
        self.partitions_of(topic).next().map(|(slot, _)| slot)
    }

    fn has_partitions(&self, topic: TopicSlot) -> bool {
        self.first_partition(topic).is_some()
    }

    // Partitions

    /// The number of partition slots that have ever been used.
    pub fn partition_len(&self) -> usize {
        self.partitions.len()
    }

    pub fn partition_capacity(&self) -> usize {
        self.partitions.capacity()
    }

    /// All slots that have ever been used, including vacant ones.
    pub fn partition_slots(&self) -> impl Iterator<Item = PartitionSlot> + use<> {
        slots(self.partition_len())
    }

    /// The partition in a slot, unless that is vacant.
    pub fn partition(&self, slot: PartitionSlot) -> Option<&Partition> {
        self.partitions.get(slot.index())?.as_ref()
    }

    pub fn partitions(&self) -> impl Iterator<Item = (PartitionSlot, &Partition)> {
        self.partitions.iter().enumerate().filter_map(|(index, partition)| Some((Slot::at(index), partition.as_ref()?)))
    }

    /// The partitions of a topic, in no particular order. On the heap, the others cost nothing.
    pub fn partitions_of(&self, topic: TopicSlot) -> impl Iterator<Item = (PartitionSlot, &Partition)> {
        self.select(&self.by_topic, Some(topic), move |partition| partition.topic == topic)
    }

    /// Like `partitions_of`, for the partitions that a broker leads. For -1, those without a leader.
    pub fn led_by(&self, node: i32) -> impl Iterator<Item = (PartitionSlot, &Partition)> {
        self.select(&self.by_leader, node, move |partition| partition.leader == node)
    }

    fn select<'a, K: Hash>(
        &'a self,
        lookup: &'a Lookup<'m, K>,
        key: K,
        has_key: impl Fn(&Partition) -> bool,
    ) -> impl Iterator<Item = (PartitionSlot, &'a Partition)> {
        let slots = lookup.candidates(&key, self.partition_len()).map(Slot::at);
        slots.filter_map(move |slot| Some((slot, self.partition(slot).filter(|partition| has_key(partition))?)))
    }

    /// Whether a broker leads any of the partitions.
    pub(super) fn has_leader(&self, node: i32) -> bool {
        self.led_by(node).next().is_some()
    }

    /// The name of a partition, for logs.
    pub fn describe(&self, slot: PartitionSlot) -> PartitionName<'_> {
        PartitionName(self.name(self[slot].topic), self[slot].index)
    }

    #[cfg_attr(target_os = "none", inline(never))]
    pub fn find_partition(&self, topic: TopicSlot, index: i32) -> Option<PartitionSlot> {
        let guess = Slot::at(self.topic(topic)?.first_slot.wrapping_add(index as usize));
        if self.partition(guess).is_some_and(|partition| partition.is(topic, index)) {
            Some(guess)
        } else {
            self.look_up_partition(topic, index)
        }
    }

    #[cfg_attr(not(target_os = "none"), inline(never))]
    fn look_up_partition(&self, topic: TopicSlot, index: i32) -> Option<PartitionSlot> {
        let has_key = |row: &Option<Partition>| row.is_some_and(|partition| partition.is(topic, index));
        self.by_index.position(&(topic, index), &self.partitions, has_key).map(Slot::at)
    }

    /// Finds or adds a partition.
    pub fn add_partition(&mut self, topic: TopicSlot, index: i32) -> Result<PartitionSlot, Error> {
        self.find_partition(topic, index).map_or_else(|| self.push_partition(topic, index), Ok)
    }

    #[cold]
    fn push_partition(&mut self, topic: TopicSlot, index: i32) -> Result<PartitionSlot, Error> {
        if index < 0 {
            return Err(Invalid::Partition.into());
        }
        let vacant = self.by_topic.position(&None, &self.partitions, Option::is_none);
        let (slot, partition) = (vacant.unwrap_or(self.partition_len()), Partition::new(topic, index));
        match self.partitions.get_mut(slot) {
            Some(vacant) => *vacant = Some(partition),
            None => self.partitions.push(Some(partition)).map_err(|_| Resource::Partitions.needs(slot + 1))?,
        }
        if index == 0 {
            self.change(topic, |topic| topic.first_slot = slot);
        }
        self.set_keys(slot, topic, index);
        Ok(Slot::at(slot))
    }

    /// Tells the lookups of a new partition.
    fn set_keys(&mut self, row: usize, topic: TopicSlot, index: i32) {
        self.revise();
        self.by_index.set(row, &(topic, index));
        self.by_topic.set(row, &Some(topic));
        self.by_leader.set(row, &-1);
    }

    /// Gives the slot of one partition to another.
    pub fn replace_partition(&mut self, slot: PartitionSlot, topic: TopicSlot, index: i32) {
        debug_assert!(index >= 0 && self.find_partition(topic, index).is_none(), "the partition should be new");
        if let Some(place) = self.partitions.get_mut(slot.index()) {
            *place = Some(Partition::new(topic, index));
            self.set_keys(slot.index(), topic, index);
        }
    }

    /// Frees the slot of a partition. Metadata does not bring it back.
    pub fn remove_partition(&mut self, slot: PartitionSlot) {
        if let Some(removed) = self.partitions.get_mut(slot.index()).and_then(Option::take) {
            self.change(removed.topic, |topic| topic.coverage = Coverage::Chosen);
            self.by_index.remove(slot.index());
            self.by_topic.set(slot.index(), &None);
            self.by_leader.remove(slot.index());
        }
    }

    // Metadata

    /// Takes what a response says about a topic, apart from its leaders.
    pub(super) fn update(&mut self, slot: TopicSlot, code: ErrorCode, id: Uuid, count: usize) {
        let result = if code.is_ok() { self.reserve(slot, count) } else { Err(Error::Broker(ApiKey::METADATA, code)) };
        let has_count = matches!(code, ErrorCode::NONE | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        // A recreated topic starts at leader epoch 0, and only an ID shows that this is the same one.
        let may_be_new = code.is_ok() && (self.id(slot) != id || id == Uuid::ZERO);
        for row in self.by_topic.candidates(&Some(slot), self.partitions.len()) {
            let partition = self.partitions.get_mut(row).and_then(Option::as_mut);
            let Some(partition) = partition.filter(|partition| partition.topic == slot) else { continue };
            if has_count && partition.index as usize >= count {
                partition.leader = -1;
                self.by_leader.set(row, &-1);
            }
            if may_be_new {
                partition.leader_epoch = -1;
            }
        }
        if code.is_ok() && id == Uuid::ZERO {
            self.by_id.remove(slot.index());
        } else if code.is_ok() {
            self.by_id.set(slot.index(), &id);
        }
        self.change(slot, |topic| {
            if result.is_ok() && topic.partition_count != count {
                info!("topic {} has {} partitions", topic.name.as_str(), count);
            }
            topic.error = result.err();
            if code.is_ok() {
                // If the partitions do not fit, the old count would hide the new ones.
                (topic.id, topic.partition_count) = (id, if result.is_ok() { count } else { 0 });
            }
        });
    }

    /// Gives slots to all `count` partitions of a whole topic, or to no further one.
    fn reserve(&mut self, topic: TopicSlot, count: usize) -> Result<(), Error> {
        if self.topic(topic).is_some_and(|topic| topic.coverage == Coverage::Whole) {
            let others = match self.by_index.len() {
                Some(all) => all - self.partitions_of(topic).count(),
                None => self.partitions().filter(|(_, other)| other.topic != topic).count(),
            };
            if let Err(error) = Resource::Partitions.check(self.partitions.capacity(), others.saturating_add(count)) {
                if self.allows_sparse && self.partition_count(topic) != count {
                    warn!("topic {}: {}; records without a key may all go to one partition", self.name(topic), error);
                }
                return if self.allows_sparse { Ok(()) } else { Err(error) };
            }
            for index in 0..i32::try_from(count).unwrap_or(0) {
                self.add_partition(topic, index)?;
            }
        }
        Ok(())
    }

    pub(super) fn set_leader(&mut self, slot: PartitionSlot, leader: i32, epoch: i32) {
        self.revise();
        if leader >= 0 && self[slot].leader != leader {
            info!("broker {} leads {} in epoch {}", leader, self.describe(slot), epoch);
        }
        if let Some(Some(partition)) = self.partitions.get_mut(slot.index()) {
            (partition.leader, partition.leader_epoch) = (leader, epoch);
            self.by_leader.set(slot.index(), &leader);
        }
    }

    pub(super) fn forget_partition_counts(&mut self) {
        self.revise();
        self.topics.iter_mut().for_each(|topic| topic.partition_count = 0);
    }

    pub(super) fn forget_leaders(&mut self) {
        self.revise();
        for (row, partition) in self.partitions.iter_mut().enumerate() {
            if let Some(partition) = partition {
                (partition.leader, partition.leader_epoch) = (-1, -1);
                self.by_leader.set(row, &-1);
            }
        }
    }
}

/// The partition in a slot that is not vacant.
impl core::ops::Index<PartitionSlot> for Topics<'_> {
    type Output = Partition;

    #[cfg_attr(target_os = "none", inline(never))]
    fn index(&self, slot: PartitionSlot) -> &Partition {
        debug_assert!(self.partition(slot).is_some(), "partition slot {slot:?} is not in use");
        self.partition(slot).unwrap_or(const { &Partition::new(TopicSlot::FIRST, -1) })
    }
}

pub(crate) struct PartitionName<'a>(&'a str, i32);

impl fmt::Display for PartitionName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.0, self.1)
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for PartitionName<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=str}-{=i32}", self.0, self.1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use heapless::Vec;

    const ID: Uuid = Uuid([1; 16]);

    fn with_topics(test: impl FnOnce(&mut Topics<'_>)) {
        test(&mut Topics::new(&mut Vec::<_, 2>::new(), &mut Vec::<_, 3>::new()));
    }

    #[test]
    fn a_whole_topic_gets_all_of_its_slots_or_none() {
        with_topics(|topics| {
            let topic = topics.add("a", Coverage::Whole).unwrap();
            topics.update(topic, ErrorCode::NONE, ID, 2);
            assert_eq!((topics.partition_len(), topics.partition_count(topic)), (2, 2));
            topics.update(topic, ErrorCode::NONE, ID, 4);
            assert_eq!((topics.partition_len(), topics.partition_count(topic)), (2, 0));
            assert_eq!(topics.error(topic), Some(Resource::Partitions.needs(4)));
        });
    }

    #[test]
    fn a_leader_epoch_lasts_as_long_as_the_topic_id() {
        with_topics(|topics| {
            let topic = topics.add("a", Coverage::Whole).unwrap();
            let epochs = [ID, ID, Uuid([2; 16]), Uuid::ZERO, Uuid::ZERO].map(|id| {
                topics.update(topic, ErrorCode::NONE, id, 1);
                let slot = topics.find_partition(topic, 0).unwrap();
                let epoch = topics[slot].leader_epoch;
                topics.set_leader(slot, 1, 7);
                epoch
            });
            assert_eq!(epochs, [-1, 7, -1, -1, -1]);
        });
    }

    #[test]
    #[cfg(feature = "alloc")]
    fn the_lookups_agree_with_a_search_after_any_change() {
        let (mut names, mut rows, mut heap) = (Vec::<_, 9>::new(), Vec::<_, 45>::new(), HeapTopics::new());
        (heap.topics, heap.partitions) = (Reserved::new(9), Reserved::new(45));
        let (mut topics, mut random) = (Topics::new(&mut names, &mut rows), oorandom::Rand32::new(0));
        topics.move_to(&mut heap);
        let mut below = |end: u8| random.rand_range(0..end.into()) as u8;
        for _ in 0..5000 {
            let name = [b'a' + below(12)];
            let coverage = [Coverage::Whole, Coverage::Chosen][usize::from(below(2))];
            let Ok(topic) = topics.add(core::str::from_utf8(&name).unwrap(), coverage) else { continue };
            let (index, slot) = (below(8).into(), PartitionSlot::at(below(45).into()));
            match (below(20), topics.partition(slot).is_some()) {
                (0..3, _) => topics.update(topic, ErrorCode::NONE, Uuid([below(20); 16]), below(8).into()),
                (3..7, _) => drop(topics.add_partition(topic, index)),
                (7..13, true) => topics.set_leader(slot, i32::from(below(4)) - 1, 0),
                (13..16, true) => topics.remove_partition(slot),
                (16, true) if topics.find_partition(topic, index).is_none() => {
                    topics.replace_partition(slot, topic, index);
                }
                (17, _) => {
                    let slots = std::vec::Vec::from_iter(topics.partitions_of(topic).map(|(slot, _)| slot));
                    slots.into_iter().for_each(|slot| topics.remove_partition(slot));
                    topics.update_use(topic, Coverage::Chosen);
                }
                (18, _) if below(10) == 0 => topics.forget_leaders(),
                _ => {}
            }
            for topic in topics.slots() {
                assert_eq!(topics.find(topics.name(topic).as_bytes()), Some(topic));
                let id = Some(topics.id(topic)).filter(|id| *id != Uuid::ZERO);
                assert_eq!(topics.find_id(topics.id(topic)).map(|found| topics.id(found)), id);
            }
            for (slot, partition) in topics.partitions() {
                assert_eq!(topics.find_partition(partition.topic, partition.index), Some(slot));
                assert_eq!(topics.partitions_of(partition.topic).filter(|found| found.0 == slot).count(), 1);
                assert_eq!(topics.led_by(partition.leader).filter(|found| found.0 == slot).count(), 1);
            }
            assert!(topics.by_index.len().is_none_or(|len| len == topics.partitions().count()));
        }
    }

    #[test]
    fn slots_that_are_given_back_are_used_again() {
        with_topics(|topics| {
            let [a, b] = ["a", "b"].map(|name| topics.add(name, Coverage::Chosen).unwrap());
            let slot = topics.add_partition(a, 5).unwrap();
            topics.update_use(a, Coverage::Chosen);
            assert_eq!(topics.add("c", Coverage::Chosen), Err(Resource::Topics.needs(3)));
            topics.remove_partition(slot);
            topics.update_use(a, Coverage::Chosen);
            assert_eq!((topics.add("c", Coverage::Chosen), topics.add_partition(b, 0)), (Ok(a), Ok(slot)));
        });
    }
}

//! The topics and partitions that a client uses.

use crate::error::{Error, Invalid, Resource};
use crate::slot::{List, PartitionSlot, Slot, TopicSlot, slots};
use core::fmt;
use core::ops::Index;
use heapless::String;
use kafka_view::{ApiKey, ErrorCode, Str, Uuid};

const MAX_NAME_LEN: usize = 249;

pub(crate) struct Topics<'m> {
    topics: List<'m, Topic>,
    /// `None` is a slot that has been given back.
    partitions: List<'m, Option<Partition>>,
    /// Whether a whole topic that does not fit gets its slots on demand, instead of an error.
    allows_sparse: bool,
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
}

impl<'m> Topics<'m> {
    pub(super) fn new(topics: List<'m, Topic>, partitions: List<'m, Option<Partition>>) -> Self {
        Topics { topics, partitions, allows_sparse: false }
    }

    /// Lets a whole topic that does not fit get its slots on demand, instead of an error.
    pub fn allow_sparse(&mut self) {
        self.allows_sparse = true;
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

    #[inline]
    fn topic(&self, slot: TopicSlot) -> Option<&Topic> {
        debug_assert!(self.contains(slot), "topic slot {slot:?} is not in use");
        self.topics.get(slot.index())
    }

    fn change(&mut self, slot: TopicSlot, change: impl FnOnce(&mut Topic)) {
        debug_assert!(self.contains(slot), "topic slot {slot:?} is not in use");
        if let Some(topic) = self.topics.get_mut(slot.index()) {
            change(topic);
        }
    }

    #[cfg_attr(target_os = "none", inline(never))]
    #[cfg_attr(not(target_os = "none"), inline)]
    pub fn name(&self, slot: TopicSlot) -> &str {
        self.topic(slot).map_or("", |topic| topic.name.as_str())
    }

    /// The name in a slot that has passed through the application. It is empty if the slot is another client's.
    #[inline]
    pub fn checked_name(&self, slot: TopicSlot) -> &str {
        if self.contains(slot) { self.name(slot) } else { "" }
    }

    /// Zero while unknown, and on services without topic IDs.
    #[inline(never)]
    pub fn id(&self, slot: TopicSlot) -> Uuid {
        self.topic(slot).map_or(Uuid::ZERO, |topic| topic.id)
    }

    /// Zero while unknown.
    #[inline]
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
    #[cfg_attr(not(target_os = "none"), inline)]
    pub fn find(&self, name: &[u8]) -> Option<TopicSlot> {
        self.topics.iter().position(|topic| topic.name.as_bytes() == name).map(Slot::at)
    }

    pub fn find_id(&self, id: Uuid) -> Option<TopicSlot> {
        self.topics.iter().position(|topic| topic.id == id && id != Uuid::ZERO).map(Slot::at)
    }

    /// Finds the topic of a response, which has either its name or its ID.
    pub fn find_either(&self, name: Str<'_>, id: Uuid) -> Option<TopicSlot> {
        self.find(name.as_bytes()).or_else(|| self.find_id(id))
    }

    /// Finds or adds a topic. The cluster asks for the metadata of a new one, unless it takes the slot of a retired one.
    #[inline]
    pub fn add(&mut self, name: &str, coverage: Coverage) -> Result<TopicSlot, Error> {
        let Some(slot) = self.find(name.as_bytes()) else { return self.push(name, coverage) };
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
            coverage,
            first_slot: 0,
            name: String::new(),
        };
        topic.name.push_str(name).map_err(|_| Invalid::TopicName)?;
        let len = self.len();
        let Err(topic) = self.topics.push(topic) else { return Ok(Slot::at(len)) };
        let retired = self.topics.iter_mut().enumerate().find(|(_, old)| old.is_retired);
        let (index, old) = retired.ok_or(Resource::Topics.needs(len + 1))?;
        *old = topic;
        Ok(Slot::at(index))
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
    }

    fn has_partitions(&self, topic: TopicSlot) -> bool {
        self.partitions().any(|(_, partition)| partition.topic == topic)
    }

    // Partitions

    /// The number of partition slots that have ever been used.
    #[inline]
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
    #[inline]
    pub fn partition(&self, slot: PartitionSlot) -> Option<&Partition> {
        self.partitions.get(slot.index())?.as_ref()
    }

    #[inline]
    pub fn partitions(&self) -> impl Iterator<Item = (PartitionSlot, &Partition)> {
        self.partitions.iter().enumerate().filter_map(|(index, partition)| Some((Slot::at(index), partition.as_ref()?)))
    }

    /// Whether a broker leads any of the partitions.
    pub(super) fn has_leader(&self, node: i32) -> bool {
        self.partitions().any(|(_, partition)| partition.leader == node)
    }

    /// The name of a partition, for logs.
    pub fn describe(&self, slot: PartitionSlot) -> PartitionName<'_> {
        PartitionName(self.name(self[slot].topic), self[slot].index)
    }

    #[cfg_attr(target_os = "none", inline(never))]
    #[cfg_attr(not(target_os = "none"), inline)]
    pub fn find_partition(&self, topic: TopicSlot, index: i32) -> Option<PartitionSlot> {
        let matches = |partition: &Partition| partition.topic == topic && partition.index == index;
        let guess = Slot::at(self.topic(topic)?.first_slot.wrapping_add(index as usize));
        if self.partition(guess).is_some_and(matches) {
            Some(guess)
        } else {
            self.partitions().find(|(_, partition)| matches(partition)).map(|(slot, _)| slot)
        }
    }

    /// Finds or adds a partition.
    #[inline]
    pub fn add_partition(&mut self, topic: TopicSlot, index: i32) -> Result<PartitionSlot, Error> {
        self.find_partition(topic, index).map_or_else(|| self.push_partition(topic, index), Ok)
    }

    #[cold]
    fn push_partition(&mut self, topic: TopicSlot, index: i32) -> Result<PartitionSlot, Error> {
        if index < 0 {
            return Err(Invalid::Partition.into());
        }
        let (slot, partition) =
            (self.partitions.iter().take_while(|old| old.is_some()).count(), Partition::new(topic, index));
        match self.partitions.get_mut(slot) {
            Some(vacant) => *vacant = Some(partition),
            None => self.partitions.push(Some(partition)).map_err(|_| Resource::Partitions.needs(slot + 1))?,
        }
        if index == 0 {
            self.change(topic, |topic| topic.first_slot = slot);
        }
        Ok(Slot::at(slot))
    }

    /// Gives the slot of one partition to another.
    pub fn replace_partition(&mut self, slot: PartitionSlot, topic: TopicSlot, index: i32) {
        debug_assert!(index >= 0 && self.find_partition(topic, index).is_none(), "the partition should be new");
        if let Some(place) = self.partitions.get_mut(slot.index()) {
            *place = Some(Partition::new(topic, index));
        }
    }

    /// Frees the slot of a partition. Metadata does not bring it back.
    pub fn remove_partition(&mut self, slot: PartitionSlot) {
        if let Some(removed) = self.partitions.get_mut(slot.index()).and_then(Option::take) {
            self.change(removed.topic, |topic| topic.coverage = Coverage::Chosen);
        }
    }

    // Metadata

    /// Takes what a response says about a topic, apart from its leaders.
    pub(super) fn update(&mut self, slot: TopicSlot, code: ErrorCode, id: Uuid, count: usize) {
        let result = if code.is_ok() { self.reserve(slot, count) } else { Err(Error::Broker(ApiKey::METADATA, code)) };
        let has_count = matches!(code, ErrorCode::NONE | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        // A recreated topic starts at leader epoch 0, and only an ID shows that this is the same one.
        let may_be_new = code.is_ok() && (self.id(slot) != id || id == Uuid::ZERO);
        for partition in self.partitions.iter_mut().flatten().filter(|partition| partition.topic == slot) {
            if has_count && partition.index as usize >= count {
                partition.leader = -1;
            }
            if may_be_new {
                partition.leader_epoch = -1;
            }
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
            let others = self.partitions().filter(|(_, other)| other.topic != topic).count();
            if let Err(error) = Resource::Partitions.check(self.partitions.capacity(), others.saturating_add(count)) {
                return if self.allows_sparse { Ok(()) } else { Err(error) };
            }
            for index in 0..i32::try_from(count).unwrap_or(0) {
                self.add_partition(topic, index)?;
            }
        }
        Ok(())
    }

    pub(super) fn set_leader(&mut self, slot: PartitionSlot, leader: i32, epoch: i32) {
        if leader >= 0 && self[slot].leader != leader {
            info!("broker {} leads {} in epoch {}", leader, self.describe(slot), epoch);
        }
        if let Some(Some(partition)) = self.partitions.get_mut(slot.index()) {
            (partition.leader, partition.leader_epoch) = (leader, epoch);
        }
    }

    pub(super) fn forget_partition_counts(&mut self) {
        self.topics.iter_mut().for_each(|topic| topic.partition_count = 0);
    }

    pub(super) fn forget_leaders(&mut self) {
        self.partitions
            .iter_mut()
            .flatten()
            .for_each(|partition| (partition.leader, partition.leader_epoch) = (-1, -1));
    }
}

/// The partition in a slot that is not vacant.
impl Index<PartitionSlot> for Topics<'_> {
    type Output = Partition;

    #[cfg_attr(target_os = "none", inline(never))]
    #[cfg_attr(not(target_os = "none"), inline)]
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
        test(&mut Topics::new(List::new(&mut Vec::<_, 2>::new(), None), List::new(&mut Vec::<_, 3>::new(), None)));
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

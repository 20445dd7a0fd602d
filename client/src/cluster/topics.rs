//! The topics and partitions that a client uses. Their positions in these tables are called slots.

use crate::error::{Error, Invalid, Resource};
use heapless::{String, VecView};
use kafka_view::{ApiKey, ErrorCode, Str, Uuid};

const MAX_NAME_LEN: usize = 249;

pub(crate) struct Topic {
    /// Zero while unknown, and on services without topic IDs.
    pub id: Uuid,
    /// Zero while unknown.
    pub partition_count: usize,
    /// What the latest metadata said against the topic.
    pub error: Option<Error>,
    /// Whether the client has stopped using it. Metadata requests leave it out, since they could create it, and
    /// another topic may take its slot.
    pub is_retired: bool,
    /// Whether each of its partitions gets a slot.
    pub has_all_partitions: bool,
    /// The slot of partition 0. The others usually follow it.
    first_slot: usize,
    name: String<MAX_NAME_LEN, u8>,
}

impl Topic {
    const NEW: Self = Topic {
        is_retired: false,
        id: Uuid::ZERO,
        partition_count: 0,
        error: None,
        has_all_partitions: false,
        first_slot: 0,
        name: String::new(),
    };

    pub fn name(&self) -> &str {
        self.name.as_str()
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Partition {
    pub topic: usize,
    pub index: i32,
    /// -1 while unknown, like the epoch.
    pub leader: i32,
    pub leader_epoch: i32,
}

impl Partition {
    const VACANT: Self = Partition { topic: usize::MAX, index: -1, leader: -1, leader_epoch: -1 };

    /// Whether the slot has been given back.
    pub fn is_vacant(&self) -> bool {
        self.index < 0
    }
}

pub(crate) struct Topics<'m> {
    topics: &'m mut VecView<Topic>,
    partitions: &'m mut VecView<Partition>,
    /// Whether a topic whose partitions do not all fit gets its slots on demand, instead of an error.
    pub allows_sparse: bool,
}

impl<'m> Topics<'m> {
    pub(super) fn new(topics: &'m mut VecView<Topic>, partitions: &'m mut VecView<Partition>) -> Self {
        Topics { topics, partitions, allows_sparse: false }
    }

    pub fn len(&self) -> usize {
        self.topics.len()
    }

    #[inline]
    pub fn get(&self, slot: usize) -> Option<&Topic> {
        self.topics.get(slot)
    }

    #[inline]
    pub fn name(&self, slot: usize) -> &str {
        self.get(slot).map_or("", Topic::name)
    }

    pub fn id(&self, slot: usize) -> Uuid {
        self.get(slot).map_or(Uuid::ZERO, |topic| topic.id)
    }

    pub fn get_mut(&mut self, slot: usize) -> Option<&mut Topic> {
        self.topics.get_mut(slot)
    }

    pub fn find(&self, name: &[u8]) -> Option<usize> {
        self.topics.iter().position(|topic| topic.name.as_bytes() == name)
    }

    pub fn find_id(&self, id: Uuid) -> Option<usize> {
        self.topics.iter().position(|topic| topic.id == id && id != Uuid::ZERO)
    }

    /// Finds the topic of a response, which has either its name or its ID.
    pub fn find_either(&self, name: Str<'_>, id: Uuid) -> Option<usize> {
        self.find(name.as_bytes()).or_else(|| self.find_id(id))
    }

    /// Finds or adds a topic. The cluster asks for the metadata of a new one, unless it takes the slot of a retired one.
    pub fn add(&mut self, name: &str, all_partitions: bool) -> Result<usize, Error> {
        if let Some((slot, topic)) = self.topics.iter_mut().enumerate().find(|(_, topic)| topic.name() == name) {
            if core::mem::take(&mut topic.is_retired) {
                topic.error = None; // no refresh has asked about it since
            }
            return Ok(slot);
        }
        self.push(name, all_partitions)
    }

    #[inline(never)]
    fn push(&mut self, name: &str, all_partitions: bool) -> Result<usize, Error> {
        let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
        if name.is_empty() || !name.bytes().all(is_legal) {
            return Err(Invalid::TopicName.into());
        }
        let slot = self.topics.len();
        let mut topic = Topic { has_all_partitions: all_partitions, ..Topic::NEW };
        topic.name.push_str(name).map_err(|_| Invalid::TopicName)?;
        let Err(topic) = self.topics.push(topic) else { return Ok(slot) };
        let retired = self.topics.iter_mut().enumerate().find(|(_, old)| old.is_retired);
        let (slot, old) = retired.ok_or(Resource::Topics.needs(slot + 1))?;
        *old = topic;
        Ok(slot)
    }

    /// Retires a topic that nothing waits for, if it has never had partitions.
    #[inline(never)]
    pub fn retire_if_unknown(&mut self, slot: usize) {
        if let Some(topic) = self.topics.get_mut(slot).filter(|topic| topic.partition_count == 0) {
            topic.is_retired = !self.partitions.iter().any(|partition| partition.topic == slot);
        }
    }

    /// Whether the metadata has denied that a topic in use exists.
    pub(super) fn has_missing(&self) -> bool {
        const MISSING: Error = Error::Broker(ApiKey::METADATA, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        self.topics.iter().any(|topic| !topic.is_retired && matches!(topic.error, Some(MISSING)))
    }

    #[inline(never)]
    pub(super) fn forget_partition_counts(&mut self) {
        self.topics.iter_mut().for_each(|topic| topic.partition_count = 0);
    }

    pub(super) fn forget_leaders(&mut self) {
        self.partitions.iter_mut().for_each(|partition| (partition.leader, partition.leader_epoch) = (-1, -1));
    }

    #[inline]
    pub fn partitions(&self) -> &[Partition] {
        self.partitions
    }

    pub fn partition_mut(&mut self, slot: usize) -> Option<&mut Partition> {
        self.partitions.get_mut(slot)
    }

    pub fn find_partition(&self, topic: usize, index: i32) -> Option<usize> {
        let matches = |partition: &Partition| partition.topic == topic && partition.index == index;
        let guess = self.get(topic)?.first_slot.wrapping_add(index as usize);
        if self.partitions.get(guess).is_some_and(matches) {
            Some(guess)
        } else {
            self.partitions.iter().position(matches)
        }
    }

    /// Finds or adds a partition.
    pub fn add_partition(&mut self, topic: usize, index: i32) -> Result<usize, Error> {
        if index < 0 {
            return Err(Invalid::Partition.into());
        }
        if let Some(slot) = self.find_partition(topic, index) {
            return Ok(slot);
        }
        let slot = self.partitions.iter().take_while(|partition| !partition.is_vacant()).count();
        let partition = Partition { topic, index, ..Partition::VACANT };
        match self.partitions.get_mut(slot) {
            Some(vacant) => *vacant = partition,
            None => self.partitions.push(partition).map_err(|_| Resource::Partitions.needs(slot + 1))?,
        }
        if let (0, Some(topic)) = (index, self.get_mut(topic)) {
            topic.first_slot = slot;
        }
        Ok(slot)
    }

    /// Frees the slot of a partition. Metadata does not bring it back.
    pub fn remove_partition(&mut self, slot: usize) -> Option<()> {
        let topic = core::mem::replace(self.partition_mut(slot)?, Partition::VACANT).topic;
        self.get_mut(topic)?.has_all_partitions = false;
        Some(())
    }

    /// Forgets the leader epochs unless the ID shows that it is the same topic. A recreated one starts at epoch 0.
    pub(super) fn set_id(&mut self, topic: usize, id: Uuid) -> Option<()> {
        if core::mem::replace(&mut self.get_mut(topic)?.id, id) != id || id == Uuid::ZERO {
            for partition in self.partitions.iter_mut().filter(|partition| partition.topic == topic) {
                partition.leader_epoch = -1;
            }
        }
        Some(())
    }

    /// Forgets the leaders of a topic's partitions from index `count` on, which no longer exist.
    pub(super) fn truncate(&mut self, topic: usize, count: usize) {
        for partition in self.partitions.iter_mut() {
            if partition.topic == topic && partition.index as usize >= count {
                partition.leader = -1;
            }
        }
    }

    /// Gives slots to all `count` partitions of a topic that wants them, or to no further one.
    pub(super) fn reserve(&mut self, topic: usize, count: usize) -> Result<(), Error> {
        if self.get(topic).is_some_and(|topic| topic.has_all_partitions) {
            let others = self.partitions.iter().filter(|other| other.topic != topic && !other.is_vacant()).count();
            if let Err(error) = Resource::Partitions.check(self.partitions.capacity(), others.saturating_add(count)) {
                return if self.allows_sparse { Ok(()) } else { Err(error) };
            }
            for index in 0..i32::try_from(count).unwrap_or(0) {
                self.add_partition(topic, index)?;
            }
        }
        Ok(())
    }
}

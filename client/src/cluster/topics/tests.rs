//! Tests of the metadata cache as a whole.

use super::*;
use crate::slot::PartitionSlot;

const ID: Uuid = Uuid([1; 16]);

fn with_topics(test: impl FnOnce(&mut TopicCache<'_>)) {
    test(&mut TopicCacheStorage::<2, 3>::new().topics());
}

#[test]
fn a_whole_topic_gets_all_of_its_slots_or_none() {
    with_topics(|topics| {
        let topic = topics.find_or_add_topic("a", PartitionScope::All).unwrap();
        topics.update_topic(topic, ErrorCode::NONE, ID, 2);
        assert_eq!((topics.partition_slot_count(), topics.partition_count(topic)), (2, 2));
        topics.update_topic(topic, ErrorCode::NONE, ID, 4);
        assert_eq!((topics.partition_slot_count(), topics.partition_count(topic)), (2, 0));
        assert_eq!(topics.error(topic), Some(Resource::Partitions.too_small_error(4)));
    });
}

#[test]
fn a_leader_epoch_lasts_as_long_as_the_topic_id() {
    with_topics(|topics| {
        let topic = topics.find_or_add_topic("a", PartitionScope::All).unwrap();
        let epochs = [ID, ID, Uuid([2; 16]), Uuid::ZERO, Uuid::ZERO].map(|id| {
            topics.update_topic(topic, ErrorCode::NONE, id, 1);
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
    let mut storage = TopicCacheStorage::<9, 45>::new();
    storage.reserve(9, 45, 4);
    let mut topics = storage.topics();
    let mut random = oorandom::Rand32::new(0);
    let mut below = |end: u8| random.rand_range(0..end.into()) as u8;
    for _ in 0..5000 {
        let name = [b'a' + below(12)];
        let scope = [PartitionScope::All, PartitionScope::Selected][usize::from(below(2))];
        let Ok(topic) = topics.find_or_add_topic(core::str::from_utf8(&name).unwrap(), scope) else { continue };
        let index = below(8).into();
        let slot = PartitionSlot::at(below(45).into());
        match (below(20), topics.partition(slot).is_some()) {
            (0..3, _) => topics.update_topic(topic, ErrorCode::NONE, Uuid([below(20); 16]), below(8).into()),
            (3..7, _) => drop(topics.add_partition(topic, index)),
            (7..13, true) => topics.set_leader(slot, i32::from(below(4)) - 1, 0),
            (13..16, true) => topics.remove_partition(slot),
            (16, true) if topics.find_partition(topic, index).is_none() => {
                topics.replace_partition(slot, topic, index);
            }
            (17, _) => {
                while let Some(slot) = topics.any_partition_of(topic) {
                    topics.remove_partition(slot);
                }
                topics.retire_if_unused(topic, PartitionScope::Selected);
            }
            (18, _) if below(10) == 0 => topics.clear_leaders(),
            _ => {}
        }
        for topic in topics.slots() {
            assert_eq!(topics.find_by_name(topics.name(topic).as_bytes()), Some(topic));
            let id = Some(topics.id(topic)).filter(|id| *id != Uuid::ZERO);
            assert_eq!(topics.find_by_id(topics.id(topic)).map(|found| topics.id(found)), id);
        }
        for (slot, partition) in topics.partitions() {
            assert_eq!(topics.find_partition(partition.topic, partition.index), Some(slot));
            assert_eq!(topics.partitions_of(partition.topic).filter(|found| found.0 == slot).count(), 1);
            assert_eq!(topics.partitions_led_by(partition.leader).filter(|found| found.0 == slot).count(), 1);
        }
        assert_eq!(topics.occupied_partition_slots, topics.partitions().count());
    }
}

#[test]
fn slots_that_are_given_back_are_used_again() {
    with_topics(|topics| {
        let [a, b] = ["a", "b"].map(|name| topics.find_or_add_topic(name, PartitionScope::Selected).unwrap());
        let slot = topics.add_partition(a, 5).unwrap();
        topics.retire_if_unused(a, PartitionScope::Selected);
        assert_eq!(topics.find_or_add_topic("c", PartitionScope::Selected), Err(Resource::Topics.too_small_error(3)));
        topics.remove_partition(slot);
        topics.retire_if_unused(a, PartitionScope::Selected);
        assert_eq!(topics.find_or_add_topic("c", PartitionScope::Selected), Ok(a));
        assert_eq!(topics.add_partition(b, 0), Ok(slot));
    });
}

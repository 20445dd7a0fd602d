//! Images of format 1, which every later release must open. Never change them.
//!
//! In each, the ring has wrapped, record 30 was refused, and a round is open: its batches were sent without an answer. On
//! flash, that is a whole round. On the disk, it is a piece of a repair.

use super::{DISK, FLASH, Rig};
use client_simulation::app::{Fate, Sent};
use client_simulation::model::Entry;
use kafka_view::records::partition_for_key;
use kafka_view_client::adapters::block_on;
use kafka_view_client::outbox::{Contents, Geometry};

/// The model cluster's clock starts here.
pub const START_MS: i64 = 1_800_000_000_000;

fn record(number: u32) -> Sent {
    let key = (number % 3 == 1).then(|| format!("key {number}").into_bytes());
    let headers = [("unit".into(), Some(b"K".into())), ("null".into(), None)];
    let padding = vec![b'v'; if matches!(number, 30 | 104) { 200 } else { 10 }];
    let value = [&number.to_be_bytes()[..], &padding].concat();
    let headers = headers[..number as usize % 4 % 3].into();
    let entry = Entry { offset: 0, timestamp: START_MS - i64::from(number), key, value, headers };
    Sent { topic: "t", partition: (number % 3 != 1).then_some(2), entry, ..Sent::default() }
}

/// A batch on the wire: the partition, the producer ID, the epoch, and the number of records.
type Batch = (usize, i64, i16, usize);

fn check(geometry: Geometry, image: &[u8], settled: &[usize], repeated: &[Batch]) {
    let (mut rig, mut buffer) = (Rig::new(geometry), [0; 1028]);
    rig.load(geometry, image.into());
    let mut contents = block_on(Contents::open(rig.site.drive.copy(), &mut buffer)).unwrap();
    let status = contents.status();
    assert_eq!((status.accepted, status.records, status.refused, contents.in_flight()), (115, 15, 1, 100..110));
    for number in 100..115 {
        let (found, Sent { topic, partition, entry, .. }) = (block_on(contents.next_record()), record(number));
        let found = found.unwrap().unwrap();
        assert_eq!((found.number, found.topic, found.partition), (number.into(), topic, partition));
        assert_eq!(
            (found.timestamp, found.key, found.value),
            (entry.timestamp, entry.key.as_deref(), Some(&entry.value[..]))
        );
        assert_eq!(found.headers.len(), entry.headers.len());
    }

    rig.site.records = (0..115).map(|number| (record(number), Fate::default())).collect();
    rig.boot(|app| app.store(0, 1));
    rig.boot(|app| app.drain());
    for partition in &rig.world.cluster.partitions {
        let index = |sent: &Sent| sent.partition.or_else(|| partition_for_key(sent.entry.key.as_ref()?, 3));
        let waiting = (100..116).filter(|number| !settled.contains(number)).map(|number| &rig.site.records[number].0);
        let expected = waiting.filter(|sent| index(sent) == Some(partition.index)).map(|sent| sent.entry.clone());
        let stored = partition.log.entries().map(|entry| Entry { offset: 0, ..entry.clone() });
        assert_eq!(Vec::from_iter(stored), Vec::from_iter(expected));
    }
    for &(partition, producer_id, epoch, records) in repeated {
        let (batch, _) = &rig.world.cluster.partitions[partition].produced[0];
        let numbers = (batch.view().producer_id(), batch.view().producer_epoch(), batch.view().base_sequence());
        assert_eq!((numbers, batch.entries.len()), ((producer_id, epoch, 0), records));
    }
    assert_eq!((rig.site.status.possible_duplicates, rig.site.status.refused), (0, 1));
}

#[test]
fn flash_of_format_1_opens() {
    check(FLASH, include_bytes!("flash-1.bin"), &[], &[(0, 1, 0, 2), (1, 1, 0, 1), (2, 1, 0, 7)]);
}

#[test]
fn a_disk_of_format_1_opens() {
    check(DISK, include_bytes!("disk-1.bin"), &[100, 103, 109], &[(2, 1, 1, 2)]);
}

//! A share worker reads records that are larger than its memory.

use super::TOPIC;
use super::wire::{Wire, pass};
use client_simulation::model::{Entry, Fault, LOCK_MS, Topic};
use client_simulation::{World, writer};
use kafka_view::compression::{Codec, Decompressor};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::Error;
use kafka_view_client::blocking::ShareConsumer;
use kafka_view_client::share::{ConsumeError, Memory, Piece, RecordPart, ShareConfig};
use std::{cell::RefCell, time::Duration};

/// Reads one batch with values of these lengths. The first attempt at each large one meets `fault`.
/// Returns the number of failed attempts, and the highest delivery count.
fn read(codec: Codec, lens: &[usize], fault: Fault) -> (usize, i16) {
    let written = Vec::from_iter(lens.iter().enumerate().map(|(id, len)| Entry {
        offset: id as i64,
        timestamp: 1000 + id as i64,
        key: (id % 2 == 0).then(|| vec![7; id]),
        value: writer::value(id, *len),
        headers: vec![("null".into(), None), ("unit".into(), Some(vec![id as u8]))],
    }));
    let mut batch = writer::batch(Default::default(), &written);
    batch.bytes = batch.view().compress(codec, &mut vec![0; 1 << 20]).unwrap().as_bytes().to_vec();
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    world.cluster.partitions[0].log.append(batch);
    world.cluster.partitions[0].log.replicate();

    let (world, mut config) = (RefCell::new(world), ShareConfig::new("broker-0", "group", &[TOPIC]));
    (config.window_len, config.client.request_timeout_ms) = (1024, 2000);
    let mut history = vec![0; 33 << 10];
    let mut decompressor = Decompressor::new(&mut history, 1 << 20);
    let mut memory = Memory::<_, 1>::new(vec![0; config.memory_len(1, 256)]);
    let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
    if codec != Codec::None {
        consumer.set_decompressor(&mut decompressor);
    }
    let (mut entries, mut failures, mut deliveries) = (Vec::new(), 0, 0);
    while let Some(polled) = consumer.recv_timeout(Duration::from_secs(20)).transpose() {
        let (entry, receipt) = match polled {
            Ok(record) => (Entry::new(&record), record.receipt),
            Err(ConsumeError::Unreadable { first_offset: offset, .. }) => {
                let (mut entry, receipt) = (Entry { offset, ..Default::default() }, consumer.unreadable().unwrap());
                if receipt.delivery_count() == 1 {
                    world.borrow_mut().cluster.faults.script(ApiKey::FETCH, [fault]);
                }
                let mut left = 0;
                if consumer.read_in_pieces(receipt, |piece| add(&mut entry, &mut left, piece)).is_err() {
                    failures += 1;
                    consumer.release(receipt).unwrap();
                    continue;
                }
                (entry, receipt)
            }
            Err(error) => panic!("{error}"),
        };
        entries.push(entry);
        deliveries = deliveries.max(receipt.delivery_count());
        consumer.accept(receipt).unwrap();
    }
    assert!(entries == written, "{codec}, {fault:?}");
    (failures, deliveries)
}

fn add(entry: &mut Entry, left: &mut usize, piece: Piece<'_>) {
    if std::mem::replace(left, piece.left) == 0 && piece.part == RecordPart::HeaderKey {
        entry.headers.push(Default::default());
    }
    entry.timestamp = piece.timestamp;
    let header = entry.headers.last_mut();
    match piece.part {
        RecordPart::Key => entry.key.get_or_insert_default().extend(piece.bytes),
        RecordPart::Value => entry.value.extend(piece.bytes),
        RecordPart::HeaderKey => header.unwrap().0 += std::str::from_utf8(piece.bytes).unwrap(),
        RecordPart::HeaderValue => header.unwrap().1.get_or_insert_default().extend(piece.bytes),
    }
}

#[test]
fn large_records_and_their_neighbors_take_one_delivery() {
    assert_eq!(read(Codec::None, &[2000, 10, 300_000, 5000, 500, 10, 1024], Fault::None), (0, 1));
    assert_eq!(read(Codec::Gzip, &[10, 20_000, 30_000, 500, 10], Fault::None), (0, 1));
    assert_eq!(read(Codec::Lz4, &[10, 30_000, 500, 10], Fault::None), (0, 1));
}

#[test]
fn a_failed_attempt_is_an_error_and_the_record_comes_again() {
    let code = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    for fault in [Fault::Corrupt, Fault::Error(code), Fault::PartitionError(0, code), Fault::LoseRequest] {
        assert_eq!(read(Codec::None, &[5000], fault), (1, 2), "{fault:?}");
    }
}

#[test]
fn a_quota_only_delays_the_pieces() {
    assert_eq!(read(Codec::None, &[5000], Fault::Throttle(300)), (0, 1));
}

/// Runs a case on a batch of `count` records, none of which fits.
fn with_large_records(count: usize, case: impl FnOnce(&RefCell<World>, &mut ShareConsumer<'_, Wire<'_>>)) {
    let entry = |id| Entry { offset: id as i64, value: writer::value(id, 5000), ..Default::default() };
    let mut world = World::new(0, 1);
    world.cluster.create(Topic::new(TOPIC, 1));
    world.cluster.partitions[0].log.append(writer::batch(Default::default(), &Vec::from_iter((0..count).map(entry))));
    world.cluster.partitions[0].log.replicate();
    let (world, config) = (RefCell::new(world), ShareConfig::new("broker-0", "group", &[TOPIC]));
    let mut memory = Memory::<_, 1>::new(vec![0; config.memory_len(1, 256)]);
    case(&world, &mut ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap());
}

#[test]
fn a_quota_that_never_admits_the_batch_ends_with_the_lock() {
    with_large_records(1, |world, consumer| {
        consumer.recv().unwrap_err();
        let receipt = consumer.unreadable().unwrap();
        world.borrow_mut().cluster.faults.script(ApiKey::FETCH, [Fault::Throttle(LOCK_MS as i32 / 4); 10]);
        let expired = Error::Broker(ApiKey::SHARE_FETCH, ErrorCode::INVALID_RECORD_STATE);
        assert_eq!(consumer.read_in_pieces(receipt, |_| ()), Err(expired.into()));
    });
}

#[test]
fn a_slow_worker_gets_a_large_record_only_if_its_lock_will_last() {
    with_large_records(4, |world, consumer| {
        let mut offsets = Vec::new();
        while let Err(ConsumeError::Unreadable { first_offset, .. }) = consumer.recv_timeout(Duration::from_secs(20)) {
            let receipt = consumer.unreadable().unwrap();
            consumer.read_in_pieces(receipt, |_| ()).unwrap();
            consumer.run_for(Duration::from_millis(100)).unwrap(); // the consumer comes across the next record
            pass(world, LOCK_MS * 6 / 10);
            consumer.accept(receipt).unwrap();
            offsets.push(first_offset);
        }
        assert_eq!((offsets, consumer.close()), (vec![0, 1, 2, 3], Ok(())));
    });
}

//! Batches that have a right checksum, but are not what Kafka sends.

use super::{requests, world};
use client_simulation::app::{ConsumerApp, ShareApp, Size};
use client_simulation::model::{Batch, Entry, Fault};
use client_simulation::writer::{Writer, batch};
use client_simulation::{App, BOOTSTRAP, World};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view::records::{BatchSettings, HEADER_LEN, crc32c};
use kafka_view_client::consumer::{BatchMode, ConsumeError, ConsumerConfig, Start, Unreadable};
use kafka_view_client::share::{AcknowledgeType, ShareConfig};

const VALUE_LEN: usize = 200;

/// A batch queue on a host, a record buffer for a whole batch, and a record buffer for one record.
const SIZES: [Size; 3] = [
    Size { sockets: 8, buffer_len: 1 << 20 },
    Size { sockets: 2, buffer_len: 4000 },
    Size { sockets: 2, buffer_len: 350 },
];

fn with_each_consumer(case: impl Fn(&mut ConsumerApp<'_, '_>)) {
    for size in SIZES {
        for batch_mode in [BatchMode::VERIFIED, BatchMode::STREAMED] {
            println!("{size:?}, {batch_mode:?}");
            let mut config = ConsumerConfig::new(BOOTSTRAP);
            config.batch_mode = batch_mode;
            ConsumerApp::with(&mut world(1), &config, size, Codec::Gzip, &case);
        }
    }
}

fn with_each_share_consumer(case: impl Fn(&mut ShareApp<'_, '_>)) {
    for size in SIZES {
        println!("{size:?}");
        ShareApp::with(&mut world(1), &ShareConfig::new(BOOTSTRAP, "group", &["t"]), size, Codec::Gzip, &case);
    }
}

/// Writes the batches 0, 1 to 3, and 4, and returns the second.
fn write_three_batches<'w>(writer: &mut Writer, world: &'w mut World) -> &'w mut Batch {
    for count in [1, 3, 1] {
        writer.write_sized(world, 0, count, VALUE_LEN);
    }
    &mut world.cluster.partitions[0].log.batches[1]
}

/// The bytes of a batch with these records, and the offsets from `first` through `last`.
fn encode(first: i64, last: i64, entries: &[Entry], codec: Codec) -> Vec<u8> {
    let relative = Vec::from_iter(entries.iter().map(|entry| Entry { offset: entry.offset - first, ..entry.clone() }));
    let settings = BatchSettings { last_offset: Some(last - first), partition_leader_epoch: 0, ..Default::default() };
    let mut bytes = batch(settings, &relative).view().compress(codec, &mut [0; 4000]).unwrap().as_bytes().to_vec();
    bytes[..8].copy_from_slice(&first.to_be_bytes());
    bytes
}

/// Leaves a batch only the records at `offsets`, and makes its header claim `count`.
fn recount(batch: &mut Batch, offsets: &[i64], count: i32, codec: Codec) {
    let entries = Vec::from_iter(batch.entries.iter().filter(|entry| offsets.contains(&entry.offset)).cloned());
    let mut bytes = encode(batch.first, batch.last, &entries, codec);
    bytes[HEADER_LEN - 4..HEADER_LEN].copy_from_slice(&count.to_be_bytes());
    let crc = crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    batch.bytes = bytes;
}

/// Reads to the end of the log, and skips after each error. Returns the offsets of the records, and the errors.
fn read_and_skip(app: &mut ConsumerApp<'_, '_>, from: i64) -> (Vec<i64>, Vec<ConsumeError>) {
    let end = app.world.cluster.partitions[0].log.end();
    let mut offsets = Vec::new();
    let mut errors = Vec::new();
    app.appetite = 0;
    app.assign(0, Start::Offset(from));
    app.run_until("the log is read", |app| {
        while let Some(polled) = app.consumer.poll().map(|record| record.map(|record| record.offset)).transpose() {
            match polled {
                Ok(offset) => offsets.push(offset),
                Err(error) => {
                    app.consumer.skip(&error);
                    errors.push(error);
                }
            }
        }
        app.position(0) == Some(end)
    });
    (offsets, errors)
}

/// The offsets that a batch of the offsets 1 to 3 holds, and the count that it claims.
const WRONG_COUNTS: [(&[i64], i32); 7] =
    [(&[], 3), (&[1, 2], 3), (&[1, 3], 3), (&[1, 2, 3], -1), (&[], -1), (&[1, 2, 3], 2), (&[1, 2, 3], 0)];

#[test]
fn a_batch_with_a_wrong_count_is_unreadable() {
    for (held, count) in WRONG_COUNTS {
        for (codec, from) in [(Codec::None, 0), (Codec::Gzip, 0), (Codec::None, 3), (Codec::Gzip, 3)] {
            println!("{held:?} as {count} records, {codec}, from {from}");
            with_each_consumer(|app| {
                recount(write_three_batches(&mut app.writer, app.world), held, count, codec);
                let (offsets, errors) = read_and_skip(app, from);
                let [ConsumeError::Unreadable { first_offset, last_offset: 3, cause: Unreadable::RecordCount, .. }] =
                    errors[..]
                else {
                    panic!("{errors:?}")
                };
                assert!((1..=3).contains(&first_offset), "{errors:?}");
                let mut unnamed =
                    [&[0], held].concat().into_iter().filter(|offset| (from..first_offset).contains(offset));
                assert!(unnamed.all(|offset| offsets.contains(&offset)), "{offsets:?}, {errors:?}");
                assert_eq!(offsets.last(), Some(&4));
            });
        }
    }
}

#[test]
fn a_compacted_batch_with_the_right_count_is_readable() {
    for held in [&[][..], &[1, 2], &[1, 3], &[3], &[1, 2, 3]] {
        for (codec, from) in [(Codec::None, 0), (Codec::Gzip, 0), (Codec::None, 3), (Codec::Gzip, 3)] {
            with_each_consumer(|app| {
                recount(write_three_batches(&mut app.writer, app.world), held, held.len() as i32, codec);
                let expected = [&[0], held, &[4]].concat().into_iter().filter(|offset| *offset >= from);
                assert_eq!(read_and_skip(app, from), (expected.collect(), vec![]), "{codec}");
            });
        }
    }
}

#[test]
fn a_share_consumer_does_not_take_the_records_that_a_batch_lacks_for_a_gap() {
    for (held, count) in [(&[][..], 3), (&[1, 2], 3), (&[1, 2, 3], -1)] {
        for codec in [Codec::None, Codec::Gzip] {
            println!("{held:?} as {count} records, {codec}");
            with_each_share_consumer(|app| {
                app.unreadable_verdict = AcknowledgeType::REJECT;
                app.run_for(2000);
                recount(write_three_batches(&mut app.writer, app.world), held, count, codec);
                app.catch_up();
                let is_wrong_count = |error: &_| {
                    matches!(error, ConsumeError::Unreadable { cause: Unreadable::RecordCount, last_offset: ..=3, .. })
                };
                assert!(!app.errors.is_empty() && app.errors.iter().all(is_wrong_count), "{:?}", app.errors);
                assert!([0, 4].iter().all(|offset| app.received.contains(&(0, *offset, 1))), "{:?}", app.received);
            });
        }
    }
}

/// Makes the last batch of [`write_three_batches`] start with the last record of the previous batch.
fn write_overlapping_batches(writer: &mut Writer, world: &mut World) {
    let repeated = write_three_batches(writer, world).entries[2].clone();
    let last = &mut world.cluster.partitions[0].log.batches[2];
    last.bytes = encode(3, 4, &[repeated, last.entries[0].clone()], Codec::None);
}

#[test]
fn a_batch_that_starts_inside_the_previous_one_loses_and_repeats_no_record() {
    for repeats_earlier_batches in [false, true] {
        with_each_consumer(|app| {
            write_overlapping_batches(&mut app.writer, app.world);
            let batches = &mut app.world.cluster.partitions[0].log.batches;
            recount(&mut batches[1], &[1, 3], 2, Codec::None);
            if repeats_earlier_batches {
                batches[2].bytes = [&batches[1].bytes[..], &batches[2].bytes].concat();
            }
            assert_eq!(read_and_skip(app, 0), (vec![0, 1, 3, 4], vec![]));
        });
    }
    with_each_share_consumer(|app| {
        app.run_for(2000);
        write_overlapping_batches(&mut app.writer, app.world);
        app.catch_up();
        assert_eq!(app.received, [0, 1, 2, 3, 4].map(|offset| (0, offset, 1)));
        assert_eq!(app.errors, []);
    });
}

#[test]
fn a_share_consumer_does_not_trust_the_gap_before_batches_that_overlap() {
    ShareApp::with(&mut world(1), &ShareConfig::new(BOOTSTRAP, "group", &["t"]), SIZES[1], Codec::None, |app| {
        app.unreadable_verdict = AcknowledgeType::REJECT;
        app.run_for(2000);
        let batch = write_three_batches(&mut app.writer, app.world);
        batch.bytes = [encode(2, 4, &[], Codec::None), encode(4, 4, &[], Codec::None)].concat();
        app.run_until("there is an error", |app| !app.errors.is_empty());
        assert!(matches!(app.errors[0], ConsumeError::Unreadable { first_offset: 1, .. }), "{:?}", app.errors);
    });
}

#[test]
fn a_batch_that_starts_before_the_previous_one_is_an_error_that_skips_nothing() {
    ConsumerApp::with(&mut world(1), &ConsumerConfig::new(BOOTSTRAP), SIZES[1], Codec::None, |app| {
        write_three_batches(&mut app.writer, app.world);
        let batches = &mut app.world.cluster.partitions[0].log.batches;
        batches[1].bytes = [&batches[1].bytes[..], &batches[0].bytes].concat();
        let (offsets, errors) = read_and_skip(app, 0);
        assert_eq!(offsets, [0, 1, 2, 3, 4]);
        assert!(matches!(errors[..], [ConsumeError::BadResponse { offset: 4, .. }]), "{errors:?}");
    });
}

fn assert_bad_responses(errors: &[ConsumeError], count: usize, fetch_offset: i64) {
    let names_fetch_offset =
        |error: &_| matches!(error, ConsumeError::BadResponse { offset, .. } if *offset == fetch_offset);
    assert!(errors.len() == count && errors.iter().all(names_fetch_offset), "{errors:?}");
}

#[test]
fn a_cut_first_batch_is_fetched_again_after_a_pause() {
    with_each_consumer(|app| {
        write_three_batches(&mut app.writer, app.world);
        app.world.cluster.faults.script(ApiKey::FETCH, [Fault::CutFirstBatch]);
        assert_eq!(read_and_skip(app, 1), (vec![1, 2, 3, 4], vec![]));
        let fetches = requests(app.world, ApiKey::FETCH);
        assert!(fetches.windows(2).any(|pair| pair[1].1 - pair[0].1 >= 50), "{fetches:?}");
    });
}

#[test]
fn a_first_batch_that_stays_cut_is_an_error_that_skips_nothing() {
    with_each_consumer(|app| {
        write_three_batches(&mut app.writer, app.world);
        app.world.cluster.faults.script(ApiKey::FETCH, [Fault::CutFirstBatch; 20]);
        app.assign(0, Start::Offset(1));
        app.run_until("the error repeats", |app| app.errors.len() == 2);
        assert_bad_responses(&app.errors, 2, 1);
        app.consumer.skip(&app.errors[1]);
        app.world.cluster.faults.clear_script();
        app.catch_up();
        assert_eq!(app.received, [1, 2, 3, 4].map(|offset| (0, offset)));
    });
}

#[test]
fn a_share_consumer_keeps_the_records_of_a_cut_first_batch() {
    for cuts in 1..=3 {
        with_each_share_consumer(|app| {
            app.run_for(2000);
            app.world.cluster.faults.script(ApiKey::SHARE_FETCH, [Fault::CutFirstBatch; 10]);
            app.world.cluster.faults.script(ApiKey::FETCH, vec![Fault::CutFirstBatch; cuts]);
            app.run_for(2000);
            write_three_batches(&mut app.writer, app.world);
            app.catch_up();
            assert_eq!(app.received, [0, 1, 2, 3, 4].map(|offset| (0, offset, 1)));
            assert_bad_responses(&app.errors, cuts - 1, 0);
        });
    }
}

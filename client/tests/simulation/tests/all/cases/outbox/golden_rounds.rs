//! Open rounds of earlier releases, which every later release must finish without duplicates. Never change the files.
//!
//! Each folder below has an outbox's image, and the batches that two partitions had stored at the same moment.
//! The last batch of each partition is unacknowledged. Partition 0 gets most of the records.
//!
//! | folder | the round |
//! |---|---|
//! | `2877fdf/gzip`, `2877fdf/zstd` | A small batch, and one that fills the default `batch_size`. miniz_oxide or ruzstd has compressed them. |
//! | `2877fdf/probe-disk`, `2877fdf/probe-flash` | A repair whose checkpoint has all optional fields. A probe replaces a piece in the middle of one lane for the second time, and the other lane waits in doubt. |
//! | `f2c9b09/gzip-flash`, `f2c9b09/zstd-disk` | Two batches that zlib-rs or libzstd has compressed, after an acknowledged round. |
//!
//! A build of the whole workspace resends the batches with the native codecs, and a build of this package with the portable ones.

#![cfg(not(kafka_view_small))]

use super::Rig;
use super::golden::START_MS;
use client_simulation::Incident;
use client_simulation::app::{Fate, Sent, Size};
use client_simulation::model::{Batch, Entry, HOUR};
use kafka_view::ErrorCode;
use kafka_view::compression::{Codec, append_decompressed, compress};
use kafka_view::records::Batches;
use kafka_view_client::outbox::{Geometry, Medium};
use kafka_view_client::producer::Compression;

const DISK: Geometry = Geometry::new(Medium::Disk, 10, 256 << 10, 1);
const FLASH: Geometry = Geometry::new(Medium::Flash, 32, 64 << 10, 8);
const MEMORY: Size = Size { sockets: 3, buffer_len: 1_100_000 };

/// How many records each outbox has accepted.
const RECORDS: u32 = 300;

/// A compressor whose output is larger than any library's. It starts a gzip member for each 4 KiB.
const WEAK_GZIP: Compression = Compression::new(Codec::Gzip, |input, output| {
    input.chunks(4096).try_fold(0, |len, chunk| Some(len + compress(Codec::Gzip, chunk, &mut output[len..]).ok()?))
});

#[test]
fn a_repair_with_all_optional_fields_is_finished() {
    for (name, geometry) in [("2877fdf/probe-disk", DISK), ("2877fdf/probe-flash", FLASH)] {
        assert_recognized(&mut load(name, geometry), None);
    }
}

#[test]
fn a_full_batch_is_recognized_whatever_compresses_it() {
    for (name, compression) in
        [("2877fdf/gzip", Compression::GZIP), ("2877fdf/zstd", Compression::ZSTD), ("2877fdf/gzip", WEAK_GZIP)]
    {
        assert_recognized(&mut load(name, DISK), Some(compression));
    }
}

#[test]
fn a_round_of_f2c9b09_is_recognized() {
    assert_recognized(&mut load("f2c9b09/gzip-flash", FLASH), Some(Compression::GZIP));
    assert_recognized(&mut load("f2c9b09/zstd-disk", DISK), Some(Compression::ZSTD));
}

#[test]
fn a_zstd_batch_that_just_met_its_topics_limit_is_recognized() {
    let mut rig = load("2877fdf/zstd", DISK);
    limit_to_stored_batch(&mut rig);
    assert_recognized(&mut rig, Some(Compression::ZSTD));
}

/// A broker checks the size of a batch before it looks for a duplicate.
#[test]
fn a_batch_that_outgrows_its_topics_limit_is_counted_and_not_lost() {
    let mut rig = load("2877fdf/gzip", DISK);
    limit_to_stored_batch(&mut rig);
    let stored = latest_batch(&rig, 0);
    assert_eq!(drain(&mut rig, Some(WEAK_GZIP)), stored.entries.len());
}

fn record(number: u32) -> Sent {
    let reading = format!(r#"{{"sensor":"s-{:02}","pascals":{:06},"ok":1}}"#, number % 17, number * 7919 % 200_000);
    let value = [&number.to_be_bytes(), reading.repeat(100).as_bytes()].concat();
    let entry = Entry { timestamp: START_MS - i64::from(number), value, ..Entry::default() };
    Sent { topic: "t", partition: Some((number % 20 == 5).into()), entry, ..Sent::default() }
}

fn unpack(name: &str, file: &str) -> Vec<u8> {
    let packed = std::fs::read(format!("tests/all/cases/outbox/{name}/{file}.zst")).unwrap();
    let mut bytes = Vec::new();
    append_decompressed(Codec::Zstd, &packed, 4 << 20, &mut bytes).unwrap();
    bytes
}

/// Restores the device and the cluster, an hour after the files were saved.
fn load(name: &str, geometry: Geometry) -> Rig {
    let mut rig = Rig::new(geometry);
    rig.config.buffer_len = 16 << 10;
    rig.load(geometry, unpack(name, "outbox"));
    rig.site.records = (0..RECORDS).map(|number| (record(number), Fate::confirmed(number.into()))).collect();
    for partition in &mut rig.world.cluster.partitions[..2] {
        for batch in Batches::new(&unpack(name, &format!("partition-{}", partition.index))) {
            partition.log.append(Batch::new(&batch.unwrap()));
        }
        partition.log.replicate();
    }
    // The saved batches have lower IDs.
    rig.world.cluster.producer_ids = 100;
    rig.world.sleep(HOUR as u64);
    rig
}

fn latest_batch(rig: &Rig, partition: usize) -> Batch {
    rig.world.cluster.partitions[partition].log.batches.last().unwrap().clone()
}

fn limit_to_stored_batch(rig: &mut Rig) {
    let bytes = latest_batch(rig, 0).bytes.len();
    rig.world.cause(Incident::Limit { partition: 0, bytes });
}

/// Checks that the cluster gets every record, and that all duplicates are counted. Returns the number of duplicates.
fn drain(rig: &mut Rig, compression: Option<Compression>) -> usize {
    rig.config.producer.compression = compression;
    rig.site.boot(&mut rig.world, &rig.config, Some(MEMORY), |app| app.drain());
    rig.site.check(&mut rig.world)
}

/// Drains, and checks that each batch in flight is resent with the same sequence range and the same records.
fn assert_recognized(rig: &mut Rig, compression: Option<Compression>) {
    let in_flight = [0, 1].map(|partition| latest_batch(rig, partition));
    assert_eq!(drain(rig, compression), 0);
    assert_eq!(rig.site.status.possible_duplicates, 0);
    let identity = |batch: &Batch| {
        let view = batch.view();
        (view.producer_id(), view.producer_epoch(), view.base_sequence(), view.last_offset_delta(), view.codec())
    };
    for (partition, stored) in rig.world.cluster.partitions.iter().zip(in_flight) {
        let (resent, _) = partition.produced.iter().find(|(_, answer)| *answer == ErrorCode::NONE).unwrap();
        assert_eq!(identity(resent), identity(&stored));
        assert!(resent.entries.iter().map(|entry| &entry.value).eq(stored.entries.iter().map(|entry| &entry.value)));
    }
}

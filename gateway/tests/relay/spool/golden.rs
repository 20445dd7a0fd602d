//! Spools in version 1 of the format, which every later release must open. Never change the files in `format-1/`, `2877fdf/`
//! and `f2c9b09/`.
//!
//! All are compressed with zstd. Those in `format-1/` are what `write` leaves. For another format, `NEW_GOLDEN_SPOOL=DIR` saves
//! a new set.

use super::cluster::Cluster;
use super::records::{PLAIN, Record, batch, in_file, large, record, records, varied, words};
use super::site::{BOTH, Site};
use crate::support::{NONE, Scratch, eventually};
use kafka_view::ErrorCode;
use kafka_view::compression::{Codec, append_decompressed, compress};
use std::fs;
use std::path::{Path, PathBuf};

const FILES: [&str; 3] = ["readings/outbox", "events/outbox", "events/refused"];

const CONFIGS: [(&str, &str); 4] = [
    ("max.message.bytes", "900000"),
    ("message.timestamp.before.max.ms", "1577880000000"), // 50 years
    ("message.timestamp.after.max.ms", "3600000"),
    ("cleanup.policy", "compact"),
];

/// Producer 1's last five batches, with their sequence numbers.
const FIVE: [(i32, &str); 5] = [(10, "a"), (11, "b c"), (13, "d e f"), (16, "g h i j"), (20, "k l")];

#[test]
fn a_spool_of_format_1_opens() {
    verify(Site::start(Cluster::start(), unpack("format-1", &FILES), BOTH));
}

/// miniz_oxide has compressed the batch in flight.
#[test]
fn a_spool_of_2877fdf_keeps_its_codecs_and_its_open_round() {
    verify_codecs_and_open_round("2877fdf", 2, 58);
}

/// zlib-rs has compressed the batch in flight.
#[test]
fn a_spool_of_f2c9b09_keeps_its_codecs_and_its_open_round() {
    verify_codecs_and_open_round("f2c9b09", 14_410, 58);
}

/// `readings` has its codec in a note, and `events` in the summary of its second sector. `readings` also has an open round: the
/// cluster has stored a batch of `in_flight` records in this epoch, but has not answered.
fn verify_codecs_and_open_round(release: &str, epoch: i16, in_flight: usize) {
    const ACKNOWLEDGED: usize = 10;
    let readings = numbered();
    let cluster = Cluster::start();
    cluster.state().producers = 100;
    cluster.state().batches.insert(("readings".into(), 0, 1, epoch, 0), in_flight);
    cluster.state().topics.insert("readings".into(), readings[..ACKNOWLEDGED + in_flight].into());
    let site = Site::start(cluster, unpack(release, &["readings/outbox", "events/outbox"]), BOTH);

    // The facts and the producer's sequence numbers are known without a link.
    assert_eq!([site.partitions("readings"), site.partitions("events")], [3, 3]);
    assert_eq!(site.send("readings", (1, 0, 0), &readings[..ACKNOWLEDGED]), NONE);

    for (topic, expected, codec) in [("readings", readings, Codec::Gzip), ("events", across_sectors(), Codec::Zstd)] {
        let forwarded = site.drain(topic, expected.len() as u64);
        assert!(forwarded == expected, "{}", words(&forwarded));
        assert_eq!(site.cluster.state().codecs[topic], codec);
    }
}

#[test]
fn a_new_spool_keeps_the_same() {
    let mut site = write();
    site.gateway.kill();
    if let Some(dir) = std::env::var_os("NEW_GOLDEN_SPOOL").map(PathBuf::from) {
        for name in FILES {
            let mut packed = vec![0; 1 << 20];
            let len = compress(Codec::Zstd, &fs::read(site.path(name)).unwrap(), &mut packed).unwrap();
            create(&dir.join(name).with_extension("zst"), &packed[..len]);
        }
    }
    site.cluster.state().topics.clear();
    site.gateway.restart();
    verify(site);
}

fn write() -> Site {
    let mut site = Site::online(BOTH, &CONFIGS);
    eventually(|| site.partitions("events") == 3);
    site.store("events", "forwarded bad");
    site.drain("events", 2);
    site.cluster.go_down();
    site.gateway.restart();

    // `events` gets a note with facts, two batches that a power cut has left incomplete, and the note that ends one.
    assert_eq!(site.send("events", (4, 0, 0), &records("one two first-cut")), NONE);
    site.restart_without("events", "first-cut", 4096);
    site.store("events", "plain");
    assert_eq!(site.send("events", (5, 0, 0), &records("three second-cut four")), NONE);
    site.restart_without("events", "second-cut", 4096);

    // The second sector of `readings` starts within producer 2's batch. Only its summary has the facts and producer 1.
    for (sequence, values) in FIVE {
        assert_eq!(site.send("readings", (1, 2, sequence), &records(values)), NONE);
    }
    assert_eq!(site.produce("readings", 2, &batch(&across_sectors(), (2, 0, 0), Codec::Zstd)), NONE);
    assert_eq!(site.send("readings", (3, 0, 0), &with_keys()), NONE);
    site
}

fn verify(site: Site) {
    for topic in ["readings", "events"] {
        assert_eq!(site.partitions(topic), 3);
        for (record, error) in [
            (large("large", 900_000), ErrorCode::MESSAGE_TOO_LARGE),
            (Record { key: None, ..record("keyless") }, ErrorCode::INVALID_RECORD),
        ] {
            assert_eq!(site.send(topic, PLAIN, &[record]), error, "{topic}");
        }
    }

    assert_eq!(site.send("readings", (3, 0, 0), &with_keys()), NONE);
    assert_eq!(site.produce("readings", 2, &batch(&across_sectors(), (2, 0, 0), Codec::Zstd)), NONE);
    for (sequence, values) in FIVE {
        assert_eq!(site.send("readings", (1, 2, sequence), &records(values)), NONE);
    }
    assert_eq!(site.send("readings", (1, 1, 22), &records("fenced")), ErrorCode::INVALID_PRODUCER_EPOCH);
    assert_eq!(site.send("readings", (1, 2, 23), &records("gap")), ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_eq!(site.send("readings", (1, 2, 22), &records("m")), NONE);

    // A retry adds only the missing records.
    assert_eq!(site.send("events", (4, 0, 0), &records("one two first-cut")), NONE);
    assert_eq!(site.send("events", (5, 0, 0), &records("three second-cut four")), NONE);
    site.store("events", "bad-again");

    let (readings, expected) =
        (site.forward("readings", 20), [records("a b c d e f g h i j k l m"), with_keys(), across_sectors()]);
    assert!(readings == expected.concat(), "{}", words(&readings));
    assert_eq!(site.drain("events", 10), records("one two plain three first-cut second-cut four"));
    site.expect("events", &[("refused_records_total", 2), ("damaged_records_total", 0)]);
    let refused = in_file(&site.path("events/refused"));
    assert_eq!(words(&refused), "bad bad-again");
    let [(header, Some(reason))] = &refused[0].headers[..] else { panic!("{refused:?}") };
    assert!(header == "kafka-view-refusal" && reason.contains("INVALID_RECORD"), "{refused:?}");
}

fn across_sectors() -> Vec<Record> {
    ["x", "y", "z"].map(|word| Record { partition: 2, ..large(word, 800_000) }).into()
}

fn with_keys() -> Vec<Record> {
    varied().into_iter().map(|record| Record { key: record.key.or(Some("key".into())), ..record }).collect()
}

fn numbered() -> Vec<Record> {
    (0..120).map(|number| large(&number.to_string(), 10_000)).collect()
}

fn unpack(folder: &str, files: &[&str]) -> Scratch {
    let scratch = Scratch::new();
    for name in files {
        let packed = fs::read(format!("tests/relay/spool/{folder}/{name}.zst")).unwrap();
        let mut bytes = Vec::new();
        append_decompressed(Codec::Zstd, &packed, 32 << 20, &mut bytes).unwrap();
        create(&scratch.path(name), &bytes);
    }
    scratch
}

fn create(path: &Path, bytes: &[u8]) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, bytes).unwrap();
}

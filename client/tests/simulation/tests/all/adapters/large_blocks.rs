//! The manual's consumers read a batch of a broker's default limit that is one compressed block.

use super::TOPIC;
use super::wire::Wire;
use client_simulation::model::{Entry, Topic};
use client_simulation::{World, writer};
use kafka_view::compression::Codec;
use kafka_view::records::BuildError;
use kafka_view_client::blocking::{Consumer, ShareConsumer};
use kafka_view_client::consumer::{self, ConsumerConfig, Start};
use kafka_view_client::share::{self, ShareConfig};
use std::{cell::RefCell, time::Duration};

const COUNT: usize = 20;
const PATIENCE: Duration = Duration::from_secs(20);

/// A raw block of one literal. franz-go and librdkafka write raw blocks.
fn snappy(bytes: &[u8]) -> Vec<u8> {
    let len = bytes.len();
    let size = [len as u8 | 0x80, (len >> 7) as u8 | 0x80, (len >> 14) as u8];
    [&size[..], &[62 << 2], &(len - 1).to_le_bytes()[..3], bytes].concat()
}

/// A frame whose blocks may have 4 MiB, as franz-go writes it, with one block of literals.
fn lz4(bytes: &[u8]) -> Vec<u8> {
    let rest = bytes.len() - 15;
    let block = [&[0xf0][..], &vec![255; rest / 255], &[(rest % 255) as u8], bytes].concat();
    [&b"\x04\x22\x4d\x18\x60\x70\x73"[..], &(block.len() as u32).to_le_bytes(), &block, &[0; 4]].concat()
}

fn worlds() -> [RefCell<World>; 2] {
    let entry = |id| Entry { offset: id as i64, value: writer::value(id, 52_000), ..Default::default() };
    let plain = writer::batch(Default::default(), &Vec::from_iter((0..COUNT).map(entry)));
    [(Codec::Snappy, snappy as fn(&[u8]) -> _), (Codec::Lz4, lz4)].map(|(codec, compress)| {
        let (mut batch, mut out) = (plain.clone(), vec![0; 1 << 20]);
        let compressed = plain.view().with_payload(codec, &mut out, |records, room| {
            let payload = compress(records);
            room[..payload.len()].copy_from_slice(&payload);
            Ok::<_, BuildError>(payload.len())
        });
        batch.bytes = compressed.unwrap().as_bytes().to_vec();
        let mut world = World::new(0, 1);
        world.cluster.create(Topic::new(TOPIC, 1));
        world.cluster.partitions[0].log.append(batch);
        world.cluster.partitions[0].log.replicate();
        RefCell::new(world)
    })
}

#[test]
fn the_partition_consumer_reads_them() {
    for world in worlds() {
        let (config, mut memory) = (ConsumerConfig::new("broker-0"), consumer::Memory::on_heap(4 << 20));
        let mut consumer = Consumer::new(Wire::new(&world), &config, &mut memory).unwrap();
        consumer.assign_all(TOPIC, Start::Earliest).unwrap();
        for id in 0..COUNT {
            assert!(consumer.recv_timeout(PATIENCE).unwrap().unwrap().value == Some(&writer::value(id, 52_000)));
        }
    }
}

#[test]
fn the_share_consumer_reads_them() {
    for world in worlds() {
        let (config, mut memory) = (ShareConfig::new("broker-0", "group", &[TOPIC]), share::Memory::on_heap(4 << 20));
        let mut consumer = ShareConsumer::new(Wire::new(&world), &config, &mut memory).unwrap();
        for id in 0..COUNT {
            let job = consumer.recv_timeout(PATIENCE).unwrap().unwrap();
            assert!(job.value == Some(&writer::value(id, 52_000)));
            let receipt = job.receipt;
            consumer.accept(receipt).unwrap();
        }
    }
}

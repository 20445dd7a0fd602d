//! The validation of batches. `World` checks that each message passes unchanged, even a damaged one.

use crate::messages::{batch, delivery, produce, request, share_fetch};
use crate::world::World;
use kafka_view::compression::Codec;
use kafka_view::messages::produce::{ProduceRequest, TopicProduceData};
use kafka_view::records::{Batches, BuildError};

/// Passes a records field in a Produce request and in a ShareFetch response, and returns their lines of the summary.
fn counts_of(records: &[u8]) -> [String; 2] {
    let mut world = World::new();
    let connection = world.connect();
    world.request(connection, &produce(records));
    world.request(connection, &share_fetch());
    world.respond(connection, &delivery(records, 1));
    assert_eq!(world.logged("missed: "), [""; 0]);
    [world.summary("Produce: "), world.summary("ShareFetch: ")]
}

/// A batch of ten records with a valid checksum, whose payload no codec could read.
fn compressed(codec: Codec) -> Vec<u8> {
    let plain = batch(10);
    let mut bytes = vec![0; 4000];
    let plain = Batches::new(&plain).next().unwrap().unwrap();
    plain.with_payload(codec, &mut bytes, |_, room| Ok::<_, BuildError>(room.len())).unwrap();
    bytes
}

fn in_all_codecs() -> [Vec<u8>; 5] {
    [batch(10), compressed(Codec::Gzip), compressed(Codec::Snappy), compressed(Codec::Lz4), compressed(Codec::Zstd)]
}

#[test]
fn batches_are_counted_in_all_codecs() {
    assert_eq!(counts_of(&in_all_codecs().concat()), ["5 batches, 50 records, 0 damaged batches"; 2]);
}

#[test]
fn one_flipped_bit_damages_only_its_batch() {
    for damaged in 0..5 {
        // The checksum, the sign and the lowest bit of the count, and the payload.
        for (position, bit) in [(17, 1), (57, 0x80), (60, 1), (3999, 1)] {
            let mut batches = in_all_codecs();
            batches[damaged][position] ^= bit;
            let counts = counts_of(&batches.concat());
            assert_eq!(counts, ["5 batches, 40 records, 1 damaged batches"; 2], "batch {damaged}, byte {position}");
        }
    }
}

#[test]
fn only_a_broker_may_cut_the_last_batch() {
    for len in [5, 30, 3000] {
        let [produced, delivered] = counts_of(&[&batch(10), &batch(10)[..len]].concat());
        assert_eq!(produced, "2 batches, 10 records, 1 damaged batches");
        assert_eq!(delivered, "1 batches, 10 records, 0 damaged batches");
    }
}

#[test]
fn a_damaged_length_in_a_response_can_look_like_a_cut() {
    let mut damaged = batch(10);
    damaged[9] ^= 1; // adds 64 KiB to the length
    let [produced, delivered] = counts_of(&[batch(10), damaged, batch(10)].concat());
    assert_eq!(produced, "2 batches, 10 records, 1 damaged batches");
    assert_eq!(delivered, "1 batches, 10 records, 0 damaged batches");
}

#[test]
fn the_longest_name_of_a_topic_fits_and_a_longer_one_is_logged() {
    for (len, missed) in [(249, 0), (300, 1)] {
        let name = "t".repeat(len);
        let topics = [TopicProduceData { name: name.as_str().into(), ..Default::default() }];
        let mut world = World::new();
        let connection = world.connect();
        world.request(connection, &request(&ProduceRequest { topic_data: (&topics).into(), ..Default::default() }, 12));
        assert_eq!(world.logged("missed: the batches of a Produce").len(), missed);
    }
}

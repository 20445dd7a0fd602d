//! The body of the fuzz target `client`, which plays the broker.
//!
//! The first byte of the input selects a client, and the next two a schedule. The rest edits the model's responses, up to
//! replacing them. Whatever arrives, a client must not panic, spin, send a malformed request or report a record twice.

use super::{consumer, group, producer, setting, share};
use crate::model::{PASSWORD, USER};
use crate::tamper::Tamper;
use crate::world::World;
use kafka_view_client::{Config, Connection, Sasl};
use test_support::rng::Rng;

pub fn run(input: &[u8]) {
    let [client, low, high, edits @ ..] = input else { return };
    let mut world = setting::world(u16::from_le_bytes([*low, *high]).into());
    world.network.tamper = Some(Tamper(edits.iter().copied().collect()));
    match client {
        // Rare, because SCRAM is slow on purpose.
        255 => meet_impostor(&mut world),
        _ => [producer::run, consumer::run, share::run, group::run][usize::from(client % 4)](&mut world),
    }
}

pub(super) fn random_input(rng: &mut Rng) -> Vec<u8> {
    let mut input = rng.bytes(3);
    for _ in 0..30 {
        input.extend(vec![0; rng.below(8)]);
        input.extend([rng.byte() | 128, rng.byte(), rng.byte(), rng.byte()]);
    }
    input
}

/// No answer lets a broker without the password pass for one that has it.
fn meet_impostor(world: &mut World) {
    world.cluster.sasl_lifetime_ms = Some(0);
    let mut config = Config::new("broker-0");
    config.sasl = Some(Sasl::scram_sha_256(USER, PASSWORD));
    config.request_buffer_len = 512;
    let mut memory = [0; 1024];
    let mut connection = Connection::new(&config, &mut memory, world.entropy()).unwrap();
    connection.open();
    while world.now() < 60_000 {
        world.advance(&mut connection);
        assert!(!connection.is_ready(), "the client trusts an impostor");
        world.wait(&mut connection, 60_000);
    }
}

//! The body of the fuzz target `client`, which plays the broker.
//!
//! The first byte of the input selects a client, and the next two a schedule. The rest edits the model's responses, up to
//! replacing them. Whatever arrives, a client must not panic, spin, send a malformed request or report a record twice.

use crate::model::{PASSWORD, USER};
use crate::schedule::{self, Client};
use crate::tamper::Tamper;
use crate::world::World;
use kafka_view_client::{Config, Connection, Sasl};

pub fn run(input: &[u8]) {
    let [client, low, high, edits @ ..] = input else { return };
    let mut world = schedule::world(u16::from_le_bytes([*low, *high]).into());
    world.network.tamper = Some(Tamper(edits.iter().copied().collect()));
    match client {
        // Rare, because SCRAM is slow on purpose.
        255 => meet_impostor(&mut world),
        _ => Client::ALL[usize::from(*client) % Client::ALL.len()].run_in(&mut world),
    }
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

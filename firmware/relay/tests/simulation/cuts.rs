//! Which ends of a connection are logged as lost deliveries.

use crate::host::Condition;
use crate::messages::{GROUP, answer_to_commit, batch, commit, delivery, share_fetch};
use crate::world::{Connection, World};
use kafka_view::ErrorCode;
use smoltcp::time::Duration;

fn start_fetch() -> (World, Connection) {
    let mut world = World::new();
    let connection = world.connect();
    world.request(connection, &share_fetch());
    (world, connection)
}

/// Lets what was sent arrive, ends the connection, and returns the number of cuts that were logged.
fn cuts(world: &mut World, connection: Connection) -> usize {
    world.run_for(Duration::from_millis(30));
    world.close(connection);
    world.logged("inside a ShareFetch response").len()
}

/// The first nine bytes are the length and the header.
#[test]
fn a_broker_closes_inside_the_response() {
    let response = delivery(&batch(100), 100);
    for len in [9, 1000, 30_000, response.len() - 1] {
        let (mut world, connection) = start_fetch();
        world.broker.send(connection.broker, &response[..len]);
        assert_eq!(cuts(&mut world, connection), 1, "{len} bytes");
    }
}

/// The relay still reads the whole response.
#[test]
fn a_client_gives_up_inside_the_response() {
    let (mut world, connection) = start_fetch();
    world.broker.send(connection.broker, &delivery(&batch(100), 100));
    world.run_until("a part arrives", |world| world.clients.received(connection.client).len() > 20_000);
    world.clients.socket(connection.client).abort();
    assert_eq!(cuts(&mut world, connection), 1);

    let next = world.connect();
    assert_eq!(world.logged("slot 0: opened").len(), 2);
    assert_eq!(cuts(&mut world, next), 1);
}

/// The client's socket takes the whole response.
#[test]
fn a_client_vanishes_before_a_short_response() {
    let (mut world, connection) = start_fetch();
    world.clients.condition = Condition::Vanished;
    world.broker.send(connection.broker, &delivery(&batch(1), 1));
    assert_eq!(cuts(&mut world, connection), 1);
}

#[test]
fn a_whole_response_is_not_logged() {
    let (mut world, connection) = start_fetch();
    world.respond(connection, &delivery(&batch(100), 100));
    assert_eq!(cuts(&mut world, connection), 0);
}

#[test]
fn the_loss_of_a_later_response_is_not_logged() {
    let (mut world, connection) = start_fetch();
    world.respond(connection, &delivery(&batch(100), 100));
    world.request(connection, &commit(GROUP, 86, 14));
    world.run_for(Duration::from_secs(1));
    world.clients.condition = Condition::Vanished;
    world.broker.send(connection.broker, &answer_to_commit(ErrorCode::NONE));
    assert_eq!(cuts(&mut world, connection), 0);
}

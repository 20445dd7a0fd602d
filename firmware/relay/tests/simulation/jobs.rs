//! The counts of jobs.

use crate::messages::{GROUP, answer_to_commit, batch, commit, delivery, share_fetch};
use crate::world::{Connection, World};
use kafka_view::ErrorCode;

fn acquire_and_commit(world: &mut World) -> Connection {
    let connection = world.connect();
    world.request(connection, &share_fetch());
    world.respond(connection, &delivery(&batch(100), 100));
    world.request(connection, &commit(GROUP, 86, 14));
    connection
}

#[test]
fn a_commit_that_is_lost_with_its_connection_stays_in_doubt() {
    let mut world = World::new();
    let lost = acquire_and_commit(&mut world);
    world.close(lost);
    let repeated = acquire_and_commit(&mut world);
    assert_eq!(world.logged("slot 0: opened").len(), 2);
    world.respond(repeated, &answer_to_commit(ErrorCode::NONE));
    assert_eq!(world.summary("jobs of workers: "), "200 acquired, 86 accepted, 0 released, 14 rejected, 100 in doubt");
}

#[test]
fn a_refused_commit_is_logged_and_stays_in_doubt() {
    let mut world = World::new();
    let refused = acquire_and_commit(&mut world);
    let confirmed = acquire_and_commit(&mut world);
    world.respond(refused, &answer_to_commit(ErrorCode::SHARE_SESSION_NOT_FOUND));
    assert_eq!(world.logged("refused: a request of workers").len(), 1);
    assert_eq!(world.summary("jobs of workers: "), "200 acquired, 0 accepted, 0 released, 0 rejected, 200 in doubt");
    world.respond(confirmed, &answer_to_commit(ErrorCode::NONE));
    assert_eq!(world.summary("jobs of workers: "), "200 acquired, 86 accepted, 0 released, 14 rejected, 100 in doubt");
}

#[test]
fn groups_without_room_are_counted_together() {
    let mut world = World::new();
    let connection = world.connect();
    let too_long = "g".repeat(33);
    for group in [&too_long, "1", "2", "3", "4", "5", "6", "7", "8", "9"] {
        world.request(connection, &commit(group, 2, 1));
        world.respond(connection, &answer_to_commit(ErrorCode::NONE));
    }
    assert_eq!(world.summary("jobs of 8: "), "0 acquired, 2 accepted, 0 released, 1 rejected, 0 in doubt");
    assert_eq!(world.summary("jobs of other groups: "), "0 acquired, 4 accepted, 0 released, 2 rejected, 0 in doubt");
}

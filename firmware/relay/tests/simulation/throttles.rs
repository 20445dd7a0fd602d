//! The log of a broker that enforces a quota.

use crate::messages::{batch, delivery, share_fetch, throttled};
use crate::world::{Connection, World};
use smoltcp::time::Duration;

const WARNING: &str = "throttled: a fetch of workers";

fn throttle_fetch(world: &mut World, connection: Connection) {
    world.request(connection, &share_fetch());
    world.respond(connection, &throttled());
}

#[test]
fn the_first_throttled_fetch_is_logged_at_once() {
    let mut world = World::new();
    let connection = world.connect();
    world.request(connection, &share_fetch());
    world.respond(connection, &delivery(&batch(10), 10));
    world.proxy.statistics().log();
    assert_eq!(world.logged("throttled"), [""; 0]);

    throttle_fetch(&mut world, connection);
    assert_eq!(world.logged(WARNING).len(), 1);
    assert_eq!(world.summary("jobs of workers: "), "10 acquired, 0 accepted, 0 released, 0 rejected, 0 in doubt");
}

#[test]
fn all_slots_together_log_one_throttled_fetch_per_minute_and_count_every_one() {
    let mut world = World::new();
    let connections = [world.connect(), world.connect()];
    let mut logged_at = Vec::new();
    for _ in 0..100 {
        for connection in connections {
            throttle_fetch(&mut world, connection);
            logged_at.resize(world.logged(WARNING).len(), world.now());
            world.run_for(Duration::from_secs(1));
        }
    }
    assert_eq!(logged_at.len(), 4);
    for pair in logged_at.windows(2) {
        let pause = pair[1] - pair[0];
        assert!((60..62).contains(&pause.secs()), "{pause}");
    }
    assert_eq!(world.summary("throttled fetches: "), "200");
}

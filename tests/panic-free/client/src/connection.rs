//! `Connection` with every SASL mechanism, and `Cluster`.

use crate::{display, drive, unknown};
use core::hint::black_box;
use kafka_view::ApiKey;
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view_client::cluster::{Cluster, Memory, Route, Target};
use kafka_view_client::{Config, Connection, Error, Sasl};

pub fn connection() {
    // Each of these holds a pointer to its mechanism, which is thereby linked.
    black_box(Sasl::plain(unknown(), unknown()));
    black_box(Sasl::scram_sha_256(unknown(), unknown()));
    black_box(Sasl::scram_sha_512(unknown(), unknown()));
    black_box(black_box(Sasl::oauth_bearer(&"")).mechanism());
    display(Error::Full);
    black_box(black_box(Error::Full).is_retriable());

    let config = black_box(Config::new(unknown()));
    let Ok(mut connection) = Connection::new(&config, unknown(), unknown()) else { return };
    black_box(&mut connection).resume();
    drive(&mut connection);
    black_box((connection.is_ready(), connection.is_closed(), connection.error(), connection.reauthenticate_at()));
    black_box(connection.login_failure());
    black_box((connection.versions(ApiKey(unknown())), connection.status(unknown())));
    black_box(&connection.response::<MetadataRequest<'_>>(unknown()));
    black_box(&connection.send(&unknown::<MetadataRequest<'_>>(), unknown(), unknown()));
    black_box(connection.window());
    black_box(&mut connection).finish(unknown());
    black_box(&mut connection).throttle(unknown());
    black_box(&mut connection).close();
    black_box(&mut connection).open();
}

pub fn cluster() {
    let config = black_box(Config::new(unknown()));
    let mut memory = Memory::<&mut [u8], 3>::new(unknown());
    let Ok(mut cluster) = Cluster::new(&config, &mut memory, unknown()) else { return };
    drive(&mut cluster);
    cluster.refresh();
    black_box((cluster.take_error(), cluster.last_error(), cluster.connection(unknown())));
    black_box(cluster.login_failure());
    let mut route = Route::new(&mut cluster, black_box(Target::Any));
    drive(&mut route);
    black_box(route.result());
}

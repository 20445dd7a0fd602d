//! Idle connections, throttling, logins and bootstrapping, seen through a producer.

use super::producer::{outcomes, send};
use super::{ONE_SOCKET, ROOMY, requests, world};
use client_simulation::app::ProducerApp;
use client_simulation::model::{Fault, PASSWORD, USER};
use client_simulation::{App, Incident};
use kafka_view::ApiKey;
use kafka_view_client::producer::ProducerConfig;
use kafka_view_client::{AuthError, Error, Sasl};

const CONFIG: ProducerConfig = ProducerConfig::new("broker-0");

#[test]
fn a_connection_that_was_idle_for_four_minutes_is_not_trusted() {
    for is_asleep in [false, true] {
        ProducerApp::with(&mut world(1), &CONFIG, ONE_SOCKET, |app| {
            send(app, 0, 1);
            app.settle();
            if is_asleep {
                app.world.sleep(241_000)
            } else {
                app.run_for(241_000)
            }
            send(app, 0, 1);
            assert!(app.run(1000, |app| app.sent[1].is_stored()));
        });
    }
}

#[test]
fn every_request_has_a_deadline() {
    let mut config = CONFIG;
    config.client.sasl = Some(Sasl::plain(USER, PASSWORD));
    for api in [
        ApiKey::API_VERSIONS,
        ApiKey::SASL_HANDSHAKE,
        ApiKey::SASL_AUTHENTICATE,
        ApiKey::METADATA,
        ApiKey::INIT_PRODUCER_ID,
        ApiKey::PRODUCE,
    ] {
        ProducerApp::with(&mut world(1), &config, ONE_SOCKET, |app| {
            app.world.cluster.sasl_lifetime_ms = Some(0);
            app.world.cluster.faults.script(api, [Fault::Silence]);
            send(app, 0, 1);
            assert_eq!(outcomes(app), "S");
            assert!((10_000..65_000).contains(&app.world.now()), "{api}");
        });
    }
}

#[test]
fn a_throttled_connection_waits_without_timing_out() {
    ProducerApp::with(&mut world(1), &CONFIG, ROOMY, |app| {
        app.world.cluster.faults.script(ApiKey::PRODUCE, [Fault::Throttle(45_000)]);
        for expected in ["S", "SS"] {
            send(app, 0, 1);
            assert_eq!(outcomes(app), expected);
        }
        assert!(
            matches!(requests(app.world, ApiKey::PRODUCE)[..], [(_, first), (_, second)] if second >= first + 45_000)
        );
    });
}

#[test]
fn a_session_is_renewed_on_its_connection() {
    let mut config = CONFIG;
    config.client.sasl = Some(Sasl::plain(USER, PASSWORD));
    ProducerApp::with(&mut world(1), &config, ONE_SOCKET, |app| {
        app.world.cluster.sasl_lifetime_ms = Some(5000);
        send(app, 0, 1);
        app.settle();
        let attempts = app.world.network.attempts.len();
        for _ in 0..100 {
            send(app, 0, 1);
            app.run_for(300);
        }
        assert_eq!((outcomes(app), app.world.network.attempts.len()), ("S".repeat(101), attempts));
    });
}

#[test]
fn a_wrong_password_and_an_impostor_differ_from_an_outage() {
    for (sasl, expected) in [
        (Sasl::plain(USER, "wrong"), AuthError::Rejected),
        (Sasl::scram_sha_256(USER, PASSWORD), AuthError::ServerSignature),
    ] {
        let mut config = CONFIG;
        config.client.sasl = Some(sasl);
        ProducerApp::with(&mut world(1), &config, ONE_SOCKET, |app| {
            app.world.cluster.sasl_lifetime_ms = Some(0);
            app.world.cause(Incident::Stop(0));
            send(app, 0, 1);
            app.run_for(5000);
            assert!(app.errors.is_empty() && app.producer.last_error().is_some_and(Error::is_retriable));
            app.world.cause(Incident::Start(0));
            app.run_until("the login fails", |app| !app.errors.is_empty());
            assert_eq!(app.errors, [Error::Authentication(expected)]);
        });
    }
}

#[test]
fn the_client_bootstraps_again_when_all_known_brokers_are_gone() {
    ProducerApp::with(&mut world(1), &ProducerConfig::new("broker-0,broker-1:9192"), ONE_SOCKET, |app| {
        for expected in ["S", "SS"] {
            send(app, 0, 1);
            assert_eq!(outcomes(app), expected);
            (0..3).for_each(|node| app.world.cause(Incident::ChangePort(node, 9192)));
        }
    });
}

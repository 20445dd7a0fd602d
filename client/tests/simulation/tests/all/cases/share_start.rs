//! A share consumer joins only a group that has chosen its start offset, and has shown that.

use super::{ONE_SOCKET, ROOMY, requests, world};
use client_simulation::app::ShareApp;
use client_simulation::model::{Fault, Profile, Quirk};
use client_simulation::{App, BOOTSTRAP, Incident, World, trace};
use kafka_view::compression::Codec;
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::share::ShareConfig;
use kafka_view_client::{Error, Invalid};

const API: ApiKey = ApiKey::DESCRIBE_CONFIGS;
const NOT_CHOSEN: Error = Error::Invalid(Invalid::StartOffset);
/// The grace period of a client that has no builder is its request timeout.
const GRACE_MS: u64 = 30_000;

fn world_with_default_start() -> World {
    trace::enable();
    let mut world = world(1);
    world.cluster.group.start_offset = None;
    world
}

fn with_member(world: &mut World, script: impl FnOnce(&mut ShareApp<'_, '_>)) {
    let mut config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    config.window_len = 512;
    ShareApp::with(world, &config, ROOMY, Codec::None, script);
}

fn assert_receives_a_record(app: &mut ShareApp<'_, '_>) {
    app.writer.write(app.world, 0, 1);
    app.catch_up();
    assert_eq!(app.received, [(0, 0, 1)]);
}

fn warnings_about_the_start() -> Vec<String> {
    let mut warnings = trace::take_client_log(log::Level::Warn);
    warnings.retain(|warning| warning.contains("share.auto.offset.reset"));
    warnings
}

#[test]
fn a_member_stays_out_until_the_group_has_chosen() {
    for profile in [Profile::Current, Profile::EarlyShareGroups, Profile::FlexibleOnly] {
        let mut world = world_with_default_start();
        world.cluster.profile = profile;
        with_member(&mut world, |app| {
            app.run_until("the error is reported", |app| !app.errors.is_empty());
            assert!((GRACE_MS..GRACE_MS + 2000).contains(&app.world.now()), "{} ms", app.world.now());
            app.run_for(10_000);
            assert!(app.errors.len() > 1 && app.errors.iter().all(|error| *error == NOT_CHOSEN.into()));
            assert_eq!(requests(app.world, ApiKey::SHARE_GROUP_HEARTBEAT), []);
            assert_eq!(warnings_about_the_start().len(), 1);

            app.world.cluster.group.start_offset = Some("earliest");
            assert_receives_a_record(app);
        });
    }
}

#[test]
fn any_chosen_value_takes_one_request_and_no_warning() {
    for value in ["earliest", "latest", "by_duration:PT1H"] {
        let mut world = world_with_default_start();
        world.cluster.group.start_offset = Some(value);
        with_member(&mut world, |app| {
            assert_receives_a_record(app);
            assert_eq!((&app.errors[..], requests(app.world, API).len()), (&[][..], 1));
        });
        assert_eq!(trace::take_client_log(log::Level::Warn), [""; 0]);
    }
}

#[test]
fn a_setting_that_arrives_within_the_grace_period_causes_no_error() {
    let config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    ShareApp::sized::<1>(&mut world_with_default_start(), &config, ONE_SOCKET, Codec::None, |app| {
        app.run_for(GRACE_MS - 2000);
        assert_eq!(app.consumer.last_error(), Some(NOT_CHOSEN));
        app.world.cluster.group.start_offset = Some("earliest");
        assert_receives_a_record(app);
        assert_eq!((&app.errors[..], app.consumer.last_error()), (&[][..], None));
    });
    assert_eq!(warnings_about_the_start(), [""; 0]);
}

/// Runs a script with one socket and with several, in a group that has chosen its start offset.
fn with_obstacle(fault: Fault, quirk: Option<Quirk>, script: impl Fn(&mut ShareApp<'_, '_>)) {
    println!("{fault:?}, {quirk:?}");
    let script = |app: &mut ShareApp<'_, '_>| {
        app.world.cluster.faults.script(API, [fault; 1000]);
        app.world.cluster.quirk = quirk;
        script(app);
        assert_eq!(requests(app.world, ApiKey::SHARE_GROUP_HEARTBEAT), []);
        assert!(requests(app.world, API).len() < 250, "the retries should back off");

        app.world.cluster.faults.clear_script();
        app.world.cluster.quirk = None;
        // Only a new connection shows that the broker has got an API.
        (0..3).for_each(|node| app.world.cause(Incident::Reset(node)));
        assert_receives_a_record(app);
        assert_eq!(app.consumer.last_error(), None);
    };
    with_member(&mut world(1), script);
    let mut config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    config.window_len = 512;
    ShareApp::sized::<1>(&mut world(1), &config, ONE_SOCKET, Codec::None, script);
}

#[test]
fn an_answer_that_does_not_show_the_setting_is_a_configuration_error() {
    let refusal = |code| (Fault::Error(code), None, code);
    for (fault, quirk, code) in [
        refusal(ErrorCode::GROUP_AUTHORIZATION_FAILED),
        refusal(ErrorCode::INVALID_REQUEST),
        refusal(ErrorCode(999)),
        (Fault::None, Some(Quirk::Lacks(API)), ErrorCode::UNSUPPORTED_VERSION),
        (Fault::None, Some(Quirk::OmitsConfigSources), ErrorCode::NONE),
        (Fault::None, Some(Quirk::AddsConfigs(30)), ErrorCode::NONE),
    ] {
        let expected = Error::Invalid(Invalid::StartOffsetUnreadable(code));
        with_obstacle(fault, quirk, |app| {
            app.run_for(20_000);
            assert!(
                !app.errors.is_empty() && app.errors.iter().all(|error| *error == expected.into()),
                "{:?}",
                app.errors
            );
        });
        let message = expected.to_string();
        assert!(message.contains("ACL DescribeConfigs") && message.contains("skip_start_offset_check"), "{message}");
    }
}

#[test]
fn a_check_without_an_answer_is_retried_like_an_outage() {
    for fault in [Fault::LoseRequest, Fault::CutResponse, Fault::Silence, Fault::Error(ErrorCode::REQUEST_TIMED_OUT)] {
        with_obstacle(fault, None, |app| {
            app.run_for(GRACE_MS - 1000);
            for _ in 0..1000 {
                assert_eq!(app.consumer.last_error(), Some(Error::StartOffsetUnanswered), "at {} ms", app.world.now());
                app.run_for(73);
            }
            assert_eq!(app.errors, []);
        });
    }
}

#[test]
fn a_slow_answer_counts_until_the_request_times_out() {
    with_member(&mut world(1), |app| {
        app.world.cluster.faults.script(API, [Fault::Delay(25_000); 10]);
        assert_receives_a_record(app);
        assert_eq!(requests(app.world, API).len(), 1);
    });
}

#[test]
fn a_member_that_skips_the_check_does_not_ask() {
    let mut config = ShareConfig::new(BOOTSTRAP, "group", &["t"]);
    config.skip_start_offset_check = true;
    ShareApp::with(&mut world_with_default_start(), &config, ROOMY, Codec::None, |app| {
        assert_receives_a_record(app);
        assert_eq!((&app.errors[..], requests(app.world, API).len()), (&[][..], 0));
    });
}

#[test]
fn other_configs_in_the_response_are_ignored() {
    let mut world = world_with_default_start();
    world.cluster.group.start_offset = Some("earliest");
    world.cluster.quirk = Some(Quirk::AddsConfigs(2));
    with_member(&mut world, assert_receives_a_record);
    assert_eq!(warnings_about_the_start(), [""; 0]);
}

#[test]
fn a_failed_request_does_not_undo_an_earlier_answer() {
    let mut world = world_with_default_start();
    world.cluster.faults.script(API, [Fault::None, Fault::LoseResponse, Fault::Error(ErrorCode::REQUEST_TIMED_OUT)]);
    with_member(&mut world, |app| {
        app.run_until("the error is reported", |app| !app.errors.is_empty());
        assert_eq!((&app.errors[..], app.world.cluster.group.joins), (&[NOT_CHOSEN.into()][..], 0));
    });
}

#[test]
fn an_outage_at_the_start_does_not_skip_the_check() {
    with_member(&mut world_with_default_start(), |app| {
        app.world.cluster.nodes[2].is_up = false;
        app.run_for(100_000);
        app.world.cluster.nodes[2].is_up = true;
        app.run_until("the error is reported", |app| app.errors.contains(&NOT_CHOSEN.into()));
        assert_eq!(app.world.cluster.group.joins, 0);
    });
}

#[test]
fn a_rejoin_does_not_ask_again() {
    with_member(&mut world(1), |app| {
        app.run_until("the member has joined", |app| app.consumer.member_epoch() > 0);
        app.world.cluster.group.start_offset = None;
        app.world.cluster.group.members.clear();
        app.run_until("the member has joined again", |app| app.world.cluster.group.joins == 2);
        assert_receives_a_record(app);
        assert_eq!(requests(app.world, API).len(), 1);
    });
}

#[test]
fn a_member_closes_at_once_during_the_check() {
    for fault in [Fault::None, Fault::Silence] {
        with_member(&mut world_with_default_start(), |app| {
            app.world.cluster.faults.script(API, [fault]);
            app.run_for(2000);
            app.close();
            app.run_for(60_000);
            assert_eq!((&app.errors[..], app.world.cluster.group.joins), (&[][..], 0));
            assert!(requests(app.world, API).iter().all(|(_, time)| *time < 2100));
        });
        assert_eq!(warnings_about_the_start(), [""; 0]);
    }
}

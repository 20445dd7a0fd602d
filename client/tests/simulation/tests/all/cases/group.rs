//! Membership, revocation and commits in a consumer group.

use super::{ONE_SOCKET, ROOMY, every_error, requests, world};
use client_simulation::app::{Change, Change::*, GroupApp, Size};
use client_simulation::model::{Fault, Profile, Topic};
use client_simulation::{App, BOOTSTRAP, Incident, World};
use kafka_view::{ApiKey, ErrorCode};
use kafka_view_client::group::{ConsumeError, GroupConfig, GroupConsumer, Memory, Reset, Start};
use kafka_view_client::{Error, Invalid, Resource};

const HEARTBEAT: ApiKey = ApiKey::CONSUMER_GROUP_HEARTBEAT;

type Group<'a, 'm> = GroupApp<'a, 'm>;

fn config() -> GroupConfig<'static> {
    let mut config = GroupConfig::new(BOOTSTRAP, "group", &["t"]);
    (config.consumer.window_len, config.consumer.client.request_buffer_len) = (256, 512);
    config
}

/// Runs a case in which member 0 of 2 has started.
fn run_with(world: &mut World, config: GroupConfig<'_>, size: Size, case: impl FnOnce(&mut Group<'_, '_>)) {
    GroupApp::with(world, &config, (2, size), |app| {
        app.join();
        case(app);
    });
    assert!(world.cluster.faults.is_script_finished());
}

/// Runs a case with one socket and with several, on a topic that has `records` in each partition.
fn run(partitions: i32, records: i64, case: impl Fn(&mut Group<'_, '_>)) {
    for size in [ONE_SOCKET, ROOMY] {
        run_with(&mut world(partitions), config(), size, |app| {
            (0..partitions as usize).filter(|_| records > 0).for_each(|at| app.writer.write(app.world, at, records));
            case(app);
        });
    }
}

/// Lets member 0 take so many records, and no more. It has not finished the last.
fn take(app: &mut Group<'_, '_>, count: usize) {
    app.member(0).appetite = count;
    app.run_until("the records have arrived", |app| app.member(0).appetite == 0);
}

fn catch_up(app: &mut Group<'_, '_>) {
    app.member(0).appetite = usize::MAX;
    app.run_until("the group has no lag", |app| app.has_no_lag());
}

fn offsets(app: &Group<'_, '_>) -> Vec<i64> {
    app.received.iter().map(|received| received.2).collect()
}

fn changes(app: &Group<'_, '_>) -> Vec<Change> {
    app.changes.iter().map(|change| change.1).collect()
}

fn epochs(app: &Group<'_, '_>) -> Vec<i32> {
    app.world.cluster.consumer_group.heartbeats.iter().map(|heartbeat| heartbeat.1).collect()
}

fn await_request(app: &mut Group<'_, '_>, api: ApiKey, fault: Fault) {
    app.world.cluster.faults.script(api, [fault]);
    app.run_until("the request has arrived", |app| app.world.cluster.faults.is_script_finished());
}

#[test]
fn buffered_records_are_not_delivered_after_the_last_commit() {
    run(1, 6, |app| {
        take(app, 2);
        app.world.cause(Incident::Withhold(0));
        app.run_for(10_000);
        app.member(0).appetite = usize::MAX;
        app.run_for(10_000);
        assert_eq!((offsets(app), app.committed(0), changes(app)), (vec![0, 1], Some(2), vec![Assigned, Revoked]));
        assert_eq!(app.member(0).consumer.partitions().count(), 0);
    });
}

#[test]
fn automatic_commits_cover_neither_prefetched_records_nor_the_current_one() {
    run(1, 6, |app| {
        take(app, 3);
        app.run_for(20_000);
        assert_eq!(app.committed(0), Some(2));
        let count = requests(app.world, ApiKey::OFFSET_COMMIT).len();
        app.run_for(20_000);
        assert_eq!(requests(app.world, ApiKey::OFFSET_COMMIT).len(), count, "an unchanged offset is committed again");
    });
}

#[test]
fn closing_commits_the_current_record_only_if_the_application_has() {
    for (commits, expected) in [(false, 2), (true, 3)] {
        run(1, 6, |app| {
            take(app, 3);
            if commits {
                app.commit(0);
            }
            app.close(0);
            app.run_until("it has left", |app| app.is_gone(0));
            assert_eq!((app.committed(0), &app.commit_results[..]), (Some(expected), &[Ok(())][..]));
            assert!(app.world.cluster.consumer_group.members.is_empty());
            assert_eq!(app.member(0).consumer.poll(), Err(Error::from(Invalid::Closed).into()));
            assert_eq!(app.member(0).consumer.commit(), Err(Invalid::Closed.into()));
        });
    }
}

#[test]
fn a_new_partition_waits_for_its_offset_whatever_goes_wrong() {
    for (api, code) in every_error(&[ApiKey::OFFSET_FETCH]) {
        run_with(&mut world(1), config(), ONE_SOCKET, |app| {
            app.writer.write(app.world, 0, 3);
            app.world.cluster.partitions[0].commits.push((2, 0));
            app.world
                .cluster
                .faults
                .script(api, [Fault::Error(code), Fault::PartitionError(0, code), Fault::Delay(3000)]);
            take(app, 1);
            assert_eq!((offsets(app), requests(app.world, ApiKey::LIST_OFFSETS).len()), (vec![2], 0), "{code:?}");
        });
    }
}

#[test]
fn revoking_a_partition_cancels_the_lookup_of_its_offset() {
    run_with(&mut world(1), config(), ROOMY, |app| {
        app.writer.write(app.world, 0, 3);
        app.world.cluster.faults.script(ApiKey::OFFSET_FETCH, [Fault::Error(ErrorCode::UNSTABLE_OFFSET_COMMIT); 100]);
        app.run_until("it is assigned", |app| !app.changes.is_empty());
        app.world.cause(Incident::Withhold(0));
        app.run_until("it is revoked", |app| app.changes.len() == 2);
        let count = requests(app.world, ApiKey::OFFSET_FETCH).len();
        app.run_for(20_000);
        assert!(requests(app.world, ApiKey::OFFSET_FETCH).len() <= count + 1);
        assert_eq!(
            (requests(app.world, ApiKey::LIST_OFFSETS).len(), app.committed(0), offsets(app)),
            (0, None, vec![])
        );
        app.world.cause(Incident::Withhold(0));
        take(app, 1);
    });
}

#[test]
fn a_partition_that_comes_back_between_two_polls_loads_its_offset_again() {
    for incident in [Incident::Withhold(0), Incident::EvictMembers] {
        run(1, 6, |app| {
            take(app, 2);
            for _ in 0..2 {
                app.world.cause(incident);
                app.run_for(10_000);
            }
            // Once the member has let go, another one processes two records.
            app.member(0).appetite = 1;
            app.run_until("it is assigned again", |app| app.changes.len() == 3);
            app.world.cluster.partitions[0].commits.push((4, 0));
            take(app, 1);
            assert_eq!(offsets(app), [0, 1, 4]);
        });
    }
}

#[test]
fn a_stale_request_is_repeated_with_the_new_epoch() {
    run(2, 3, |app| {
        app.world.cause(Incident::Withhold(1));
        take(app, 2);
        // The member does not learn of its new epoch.
        app.world.cause(Incident::Withhold(1));
        await_request(app, HEARTBEAT, Fault::LoseResponse);
        app.world.cluster.faults.script(HEARTBEAT, [Fault::Error(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS); 2]);
        app.world.cluster.faults.script(ApiKey::OFFSET_FETCH, [Fault::Error(ErrorCode::STALE_MEMBER_EPOCH); 3]);
        app.commit(0);
        catch_up(app);
        assert_eq!((&app.commit_results[..], &app.errors[..], app.repeats()), (&[Ok(())][..], &[][..], 0));
        let times = requests(app.world, ApiKey::OFFSET_FETCH);
        assert!(times.len() <= 6 && times.windows(2).all(|pair| pair[1].1 >= pair[0].1 + 50), "{times:?}");
    });
}

/// The model panics at a heartbeat that lacks a field, or joins with partitions.
#[test]
fn a_fenced_member_joins_again_with_all_fields_and_commits_nothing_for_what_it_has_lost() {
    run(1, 6, |app| {
        take(app, 3);
        app.world.cause(Incident::EvictMembers);
        app.commit(0);
        app.run_for(20_000);
        assert_eq!((&app.commit_results[..], app.committed(0)), (&[Err(Error::PartitionsLost)][..], None));
        app.commit(0);
        app.run_for(1000);
        assert_eq!((app.commit_results[1], app.committed(0)), (Err(Error::PartitionsLost), None));
        catch_up(app);
        assert_eq!((changes(app), app.repeats()), (vec![Assigned, Lost, Assigned], 3));
        assert_eq!(epochs(app).iter().filter(|epoch| **epoch == 0).count(), 2);
    });
}

#[test]
fn leaving_waits_for_the_epoch_in_a_pending_response() {
    run(2, 3, |app| {
        app.world.cause(Incident::Withhold(1));
        take(app, 3);
        app.world.cause(Incident::Withhold(1));
        app.member(0).consumer.seek("t", 0, Start::Offset(1)).unwrap();
        await_request(app, HEARTBEAT, Fault::Delay(2000));
        app.member(0).consumer.seek("t", 0, Start::Offset(2)).unwrap();
        app.close(0);
        app.run_until("it has left", |app| app.is_gone(0));
        assert_eq!((app.committed(0), &app.commit_results[..]), (Some(2), &[Ok(())][..]));
        assert_eq!((epochs(app).last(), app.world.cluster.consumer_group.members.len()), (Some(&-1), 0));
    });
}

#[test]
fn a_member_whose_join_is_fenced_takes_a_new_id() {
    for fences_rejoins in [false, true] {
        run(1, 3, |app| {
            app.world.cluster.consumer_group.fences_rejoins = fences_rejoins;
            // Epoch 0 must not be the previous one, which any broker accepts.
            app.world.cause(Incident::Withhold(0));
            app.run_for(1000);
            app.world.cause(Incident::Withhold(0));
            take(app, 1);
            let id = app.member(0).consumer.member_id().to_owned();
            await_request(app, HEARTBEAT, Fault::Error(ErrorCode::FENCED_MEMBER_EPOCH));
            app.run_for(3000);
            assert!(app.member(0).consumer.member_epoch() > 0);
            assert_eq!(app.member(0).consumer.member_id() != id, fences_rejoins);
            catch_up(app);
        });
    }
}

#[test]
fn a_member_without_answers_stops_and_then_loses_its_partitions() {
    run(1, 200, |app| {
        app.job_ms = vec![400];
        take(app, 1);
        let start = app.world.cluster.consumer_group.heartbeats.last().unwrap().2;
        app.world.cluster.faults.script(HEARTBEAT, [Fault::Error(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS); 100]);
        app.member(0).appetite = usize::MAX;
        app.run_for(16_000);
        let received = app.received.len();
        app.run_until("the partition is lost", |app| changes(app) == [Assigned, Lost]);
        assert!((start + 44_000..=start + 45_000).contains(&app.world.now()));
        assert!(received > 10 && app.received.len() == received);
        catch_up(app);
    });
}

#[test]
fn an_application_that_stays_away_for_a_session_gets_no_buffered_record() {
    run(1, 6, |app| {
        take(app, 3);
        app.stall(0, 50_000);
        app.join();
        app.run_for(49_000);
        assert_eq!(app.partitions_of(1), [0]);
        let received = app.received.len();
        catch_up(app);
        assert_eq!((app.received.len(), app.changes[2]), (received, (0, Lost, 0)));
    });
}

#[test]
fn an_application_that_holds_a_revoked_partition_too_long_loses_the_others_too() {
    let mut config = config();
    (config.rebalance_timeout_ms, config.auto_commit_ms) = (8000, None);
    run_with(&mut world(2), config, ROOMY, |app| {
        app.writer.write(app.world, 0, 6);
        take(app, 1);
        app.commit(0);
        app.world.cause(Incident::Withhold(1));
        await_request(app, HEARTBEAT, Fault::None);
        app.run_for(100);
        app.stall(0, 9000);
        take(app, 1);
        assert!(app.changes.contains(&(0, Lost, 0)), "{:?}", app.changes);
    });
}

#[test]
fn with_manual_commits_a_partition_moves_only_after_the_application_has_seen_that() {
    let mut config = config();
    config.auto_commit_ms = None;
    run_with(&mut world(1), config, ROOMY, |app| {
        app.writer.write(app.world, 0, 6);
        take(app, 3);
        app.world.cause(Incident::Withhold(0));
        app.run_for(60_000);
        let id = app.member(0).consumer.member_id().to_owned();
        assert_eq!((app.world.cluster.is_owner(&id, 0), app.committed(0)), (true, None));
        assert_eq!(app.member(0).consumer.resume("t", 0), Err(Invalid::Unassigned.into()));
        app.member(0).appetite = 1; // it commits when it sees the revocation
        app.run_for(1000);
        assert_eq!((app.world.cluster.is_owner(&id, 0), app.committed(0)), (false, Some(3)));
        // The broker would accept it.
        assert_eq!(app.member(0).consumer.commit_offset("t", 0, 1), Err(Invalid::Unassigned.into()));

        app.world.cause(Incident::Withhold(0));
        take(app, 3);
        app.member(0).consumer.commit_offset("t", 0, 4).unwrap();
        app.close(0);
        app.run_until("it has left", |app| app.is_gone(0));
        assert_eq!(app.committed(0), Some(4));
    });
}

#[test]
fn partitions_that_a_topic_gains_start_as_the_reset_says() {
    for (reset, expected) in [(Reset::Earliest, Some(3)), (Reset::Latest, None)] {
        let (mut world, mut config) = (world(2), config());
        (config.consumer.reset, config.auto_commit_ms) = (reset, None);
        let gained = world.cluster.partitions.pop().unwrap();
        world.cluster.partitions[0].topic.partitions = 1;
        run_with(&mut world, config, ROOMY, |app| {
            app.run_for(10_000);
            app.world.cluster.partitions.push(gained);
            app.world.cluster.partitions[0].topic.partitions = 2;
            app.writer.write(app.world, 1, 3);
            app.run_for(10_000);
            assert_eq!((app.partitions_of(0), offsets(app).last().map(|last| last + 1)), (vec![0, 1], expected));
        });
    }
}

#[test]
fn an_unread_fetch_does_not_block_heartbeats() {
    for (appetite, job_ms) in [(1, 0), (usize::MAX, 700)] {
        let mut config = config();
        config.consumer.max_partition_bytes = Some(1 << 20);
        run_with(&mut world(3), config, ONE_SOCKET, |app| {
            (0..300).for_each(|batch| app.writer.write(app.world, batch % 3, 5));
            (app.member(0).appetite, app.job_ms) = (appetite, vec![job_ms]);
            app.run_for(120_000);
            let times = Vec::from_iter(app.world.cluster.consumer_group.heartbeats.iter().map(|heartbeat| heartbeat.2));
            assert!(times.len() > 14 && times.windows(2).all(|pair| pair[1] < pair[0] + 10_000), "{times:?}");
            assert!(changes(app) == [Assigned; 3] && app.received.len() >= appetite.min(100));
        });
    }
}

#[test]
fn a_topic_id_that_the_metadata_lacks_is_waited_for() {
    run_with(&mut world(0), config(), ROOMY, |app| {
        app.run_for(3000);
        app.world.cluster.faults.script(ApiKey::METADATA, [Fault::LoseResponse; 8]);
        app.world.cluster.create(Topic::new("t", 1));
        app.writer.write(app.world, 0, 3);
        let id = app.member(0).consumer.member_id().to_owned();
        app.run_until("the group assigns it", |app| app.world.cluster.is_owner(&id, 0));
        app.run_for(100);
        assert_eq!(changes(app), []);
        catch_up(app);
        assert_eq!((offsets(app), &app.errors[..]), (vec![0, 1, 2], &[][..]));
    });
}

#[test]
fn a_position_is_not_committed_for_a_recreated_topic() {
    run(1, 3, |app| {
        take(app, 3);
        app.world.cluster.partitions[0].topic_id.0[0] ^= 0xff;
        app.member(0).appetite = usize::MAX;
        app.run_until("the new topic is assigned", |app| app.changes.len() == 3);
        assert_eq!(app.committed(0), None);
        catch_up(app);
        assert_eq!((offsets(app), &app.errors[..]), (vec![0, 1, 2, 0, 1, 2], &[][..]));
    });
}

#[test]
fn too_many_partitions_are_an_error_and_those_that_fit_are_read() {
    run(8, 1, |app| {
        app.run_for(20_000);
        let is_expected = |error: &ConsumeError| {
            matches!(error, ConsumeError::Client(Error::TooSmall { resource: Resource::Partitions, needed: 8, .. }))
        };
        assert!(!app.errors.is_empty() && app.errors.iter().all(is_expected), "{:?}", app.errors);
        assert_eq!(app.received.len(), 6);
        app.join();
        catch_up(app);
        assert_eq!((app.partitions_of(0).len(), app.partitions_of(1).len(), app.repeats()), (4, 4, 0));
    });
}

#[test]
#[cfg_attr(kafka_view_small, ignore = "devices have only fixed tables")]
fn two_hosts_share_hundreds_of_partitions() {
    let mut world = World::new(0, 3);
    world.cluster.create(Topic::new("t", 600));
    run_with(
        &mut world,
        GroupConfig::new(BOOTSTRAP, "group", &["t"]),
        Size { sockets: 8, buffer_len: 1 << 20 },
        |app| {
            for round in 1..=2 {
                (0..600).for_each(|at| app.writer.write(app.world, at, 1));
                app.run_until("all have arrived", |app| app.received.len() == 600 * round);
                app.join();
                app.run_until("the partitions are shared", |app| app.partitions_of(1).len() == 300);
            }
            catch_up(app);
            assert_eq!((app.repeats(), &app.errors[..]), (0, &[][..]));
        },
    );
}

#[test]
fn the_member_recovers_from_every_error_code() {
    for (api, code) in every_error(&[HEARTBEAT, ApiKey::OFFSET_COMMIT]) {
        let mut config = config();
        config.auto_commit_ms = Some(100);
        run_with(&mut world(1), config, ONE_SOCKET, |app| {
            app.world.cluster.consumer_group.heartbeat_interval_ms = 500;
            app.writer.write(app.world, 0, 2);
            app.world.cluster.faults.script(api, [Fault::Error(code), Fault::None, Fault::Error(code)]);
            catch_up(app);
            while !app.world.cluster.faults.is_script_finished() {
                app.writer.write(app.world, 0, 1);
                catch_up(app);
            }
        });
    }
}

#[test]
fn a_broker_without_kip_848_is_reported_with_the_alternative() {
    for profile in [Profile::EventHubs, Profile::Current] {
        let mut world = world(1);
        world.cluster.profile = profile;
        if profile == Profile::Current {
            world.cluster.faults.script(HEARTBEAT, [Fault::Error(ErrorCode::UNSUPPORTED_VERSION)]);
        }
        run_with(&mut world, config(), ONE_SOCKET, |app| {
            app.run_until("there is an error", |app| !app.errors.is_empty());
            assert_eq!(app.errors[0], Error::Unsupported(HEARTBEAT).into());
            assert!(app.errors[0].to_string().contains("use the partition consumer"));
            app.close(0);
            app.run_until("it has closed", |app| app.is_gone(0));
        });
    }
}

#[test]
fn invalid_settings_are_refused() {
    let changes: [(fn(&mut GroupConfig<'_>), _); 6] = [
        (|config| config.consumer.group = None, Invalid::Group),
        (|config| config.topics = &[], Invalid::Subscription),
        (|config| config.topics = &["a b"], Invalid::TopicName),
        (|config| config.auto_commit_ms = Some(0), Invalid::Timeout),
        (|config| config.rebalance_timeout_ms = 0, Invalid::Timeout),
        (|config| config.consumer.max_wait_ms = 30_000, Invalid::SessionTimeout),
    ];
    for (change, invalid) in changes {
        let mut config = config();
        change(&mut config);
        let mut memory: Memory<'_, _> = Memory::new([0; 2000]);
        assert_eq!(GroupConsumer::new(&config, &mut memory, [0; 32]).err(), Some(invalid.into()));
    }
}

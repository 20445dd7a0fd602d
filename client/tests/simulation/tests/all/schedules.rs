//! A sample of the seeded schedules. `simulate` runs more.

use client_simulation::schedule::{self, Client};
use test_support::cases::{is_thorough, one_of};

/// A thorough run also checks that the schedules reach `events`, without which they would prove little.
fn run(client: Client, events: &[&str]) {
    let tally = schedule::run_all(client, 0..250 / one_of(20_u64)).unwrap_or_else(|failure| panic!("{failure}"));
    assert!(matches!(client, Client::Hostile) || !tally.contains_key("unsupported version"));
    // Fewer schedules can miss a rare event.
    if !is_thorough() {
        return;
    }
    for event in ["faulty request", "write cut", "leader moved", "re-authentication", "sleep"].iter().chain(events) {
        assert!(tally.contains_key(event), "no schedule has the event '{event}': {tally:#?}");
    }
    assert!(tally.contains_key("trailing bytes"), "no schedule has trailing bytes");
    for event in ["other cluster reached", "rebootstrap required"] {
        assert!(matches!(client, Client::Hostile) || tally.contains_key(event), "no schedule has the event '{event}'");
    }
    if matches!(client, Client::Consumer | Client::Share | Client::Group) {
        for event in ["narrow link", "storm on a narrow link", "link broken", "idle poll"] {
            assert!(tally.contains_key(event), "no schedule has the event '{event}'");
        }
    }
}

#[test]
fn producer() {
    let outcomes = ["stored", "refused", "unknown", "sent again"];
    let repeats = ["duplicate recognized", "duplicate not recognized", "producer expired"];
    run(Client::Producer, &[&outcomes[..], &repeats, &["backpressure", "narrow link", "disconnected"]].concat());
}

/// Every seventh schedule of the producer has a program that pauses.
#[test]
fn pausing_producer() {
    let mut events = Vec::new();
    for seed in (6..).step_by(7).take(600 / one_of(10_usize)) {
        let tally = schedule::run_all(Client::Producer, seed..seed + 1).unwrap_or_else(|failure| panic!("{failure}"));
        events.extend(tally.into_keys());
    }
    for event in [
        "heap form",
        "async form",
        "heap-free form",
        "pauses in an outage",
        "busy in an outage",
        "frozen in an outage",
        "failing neighbor",
    ] {
        assert!(events.contains(&event), "no schedule has the event '{event}'");
    }
}

#[test]
fn partition_consumer() {
    let events = ["record", "commit", "out of range", "truncation noticed", "batch corrupted"];
    let streaming = ["provisional record", "provisional records taken back", "batch changed"];
    let sessions = if kafka_view::IS_MICROCONTROLLER { &[][..] } else { &["incremental fetch", "partition forgotten"] };
    run(Client::Consumer, &[&events[..], &streaming, sessions].concat());
}

/// In this schedule, retention passes a streamed batch after the application has taken damaged records from it.
#[test]
fn a_reset_does_not_confirm_provisional_records() {
    let tally = schedule::run_all(Client::Consumer, 809..810).unwrap_or_else(|failure| panic!("{failure}"));
    for event in ["provisional record", "batch corrupted", "out of range"] {
        assert!(tally.contains_key(event), "the schedule lacks the event '{event}', so choose another seed");
    }
}

#[test]
fn share_consumer() {
    run(
        Client::Share,
        &[
            "acknowledged",
            "acknowledgement failed",
            "lock expired",
            "share session refused",
            "batch corrupted",
            "job",
            "archived",
            "short-lived workers",
            "all jobs fail",
            "bad jobs",
        ],
    );
}

/// In this schedule, a round trip outlasts a leader's turn on its socket, and its partitions need two requests.
#[test]
#[cfg_attr(kafka_view_small, ignore = "a microcontroller's schedules make other random choices")]
fn a_share_session_gets_all_of_its_partitions_before_its_turn_ends() {
    let tally = schedule::run_all(Client::Share, 31_822..31_823).unwrap_or_else(|failure| panic!("{failure}"));
    assert!(tally.contains_key("storm on a narrow link"), "the schedule has changed, so choose another seed");
}

#[test]
fn group_consumer() {
    let members = ["member left", "member crashed", "member stalled", "member expired", "stale epoch", "clean group"];
    let errors = ["out of range", "job too long"];
    run(Client::Group, &[&members[..], &errors, &["record", "commit", "assigned", "revoked", "lost"]].concat());
}

/// In this schedule, the coordinator's turn on the only socket has time for one request, and a commit is always due.
#[test]
#[cfg(kafka_view_small)] // a host's schedules make other random choices
fn commits_do_not_starve_the_lookup_of_an_offset() {
    let tally = schedule::run_all(Client::Group, 15_760..15_761).unwrap_or_else(|failure| panic!("{failure}"));
    assert!(tally.contains_key("storm on a narrow link"), "the schedule has changed, so choose another seed");
}

#[test]
fn outbox() {
    let cuts = ["cut in a write", "cut in an erase", "cut in a sync", "cut during recovery", "crash", "weak unit"];
    let failures = ["storage failed", "call canceled", "damage", "unconfirmed", "full", "dropped", "stepped back"];
    let forwarding = ["duplicate recognized", "duplicate", "set aside", "declined", "patient", "paused", "low limit"];
    let reads = ["read while busy", "misread"];
    run(Client::Outbox, &[&cuts[..], &failures, &reads, &forwarding, &["narrow link", "disconnected"]].concat());
}

/// Runs the fuzz target on random input.
#[test]
fn hostile_broker() {
    run(Client::Hostile, &["response edited", "stored", "record", "acknowledged"]);
}

//! An acknowledgement is in doubt until the response to its own request confirms it.

use super::halves::{Advertise, Slot};
use super::threads::{self, connected};
use super::{advertise, share_fetch_response};
use kafka_view::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
};
use kafka_view::messages::share_fetch::{
    AcknowledgementBatch, AcquiredRecords, FetchPartition, FetchTopic, PartitionData, ShareFetchRequest,
};
use kafka_view::relay::{JobCounter, JobCounts, JobMemory, Memory, Relay, Tap};
use kafka_view::{ErrorCode, Str, Uuid, frame};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::sync::Mutex;

#[derive(Default)]
struct Jobs(Mutex<BTreeMap<String, JobCounts>>);

impl JobCounter for Jobs {
    fn add(&self, group_id: Option<Str<'_>>, counts: JobCounts) {
        let group = group_id.map_or("none".into(), |id| id.to_string());
        *self.0.lock().unwrap().entry(group).or_default() += counts;
    }
}

impl Jobs {
    fn of(&self, group: &str) -> JobCounts {
        self.0.lock().unwrap().get(group).copied().unwrap_or_default()
    }

    /// The accepted, released and rejected jobs of a group, and those in doubt.
    fn endings(&self, group: &str) -> [u64; 4] {
        let counts = self.of(group);
        [counts.accepted, counts.released, counts.rejected, counts.in_doubt().try_into().unwrap()]
    }
}

fn slot<const PENDING: usize>(jobs: &Jobs) -> Slot<'_, impl Tap, impl Tap> {
    let job_memory = Box::leak(Box::new(JobMemory::<300, PENDING>::with_sizes()));
    Slot::of(
        Relay::with_taps(Box::leak(Box::new(Memory::new())), advertise as Advertise, (), ())
            .count_jobs(job_memory, jobs),
    )
}

fn batches(types: &[i8]) -> Vec<AcknowledgementBatch<'_>> {
    let batch = AcknowledgementBatch {
        last_offset: types.len() as i64 - 1,
        acknowledge_types: types.into(),
        ..Default::default()
    };
    Vec::from_iter((!types.is_empty()).then_some(batch))
}

/// A ShareAcknowledge request with one type for each offset.
fn commit(group: &str, correlation_id: i32, types: &[i8]) -> Vec<u8> {
    let batches = batches(types);
    let partitions = [AcknowledgePartition::new(0, &batches[..])];
    let topics = [AcknowledgeTopic::new(Uuid([7; 16]), &partitions)];
    let mut bytes = Vec::new();
    let request = ShareAcknowledgeRequest::new(group, "member", 1, &topics);
    frame::append_request(&request, 2, correlation_id, None, &mut bytes).unwrap();
    bytes
}

fn answer(correlation_id: i32, error_code: ErrorCode) -> Vec<u8> {
    let mut bytes = Vec::new();
    let response = ShareAcknowledgeResponse { error_code, ..Default::default() };
    frame::append_response(&response, 2, correlation_id, &mut bytes).unwrap();
    bytes
}

fn success(correlation_id: i32) -> Vec<u8> {
    answer(correlation_id, ErrorCode::NONE)
}

#[test]
fn a_commit_that_is_lost_with_its_connection_stays_in_doubt() {
    let asked = commit("g", 5, &[[1; 86].as_slice(), &[3; 14]].concat());
    let answer = success(5);
    for answered_len in 0..answer.len() {
        let jobs = Jobs::default();
        let mut slot = slot::<1>(&jobs);
        slot.request(&asked);
        slot.respond(&answer[..answered_len]);
        slot.reset();
        // The next client uses the same correlation ID, at first without acknowledgements.
        slot.request(&commit("g", 5, &[]));
        slot.respond(&answer);
        assert_eq!(jobs.endings("g"), [0, 0, 0, 100]);
        slot.request(&asked);
        slot.respond(&answer);
        assert_eq!(jobs.endings("g"), [86, 0, 14, 100]);
    }
}

#[test]
fn memory_that_is_used_again_forgets_its_requests() {
    let jobs = Jobs::default();
    let mut memory = Memory::new();
    let mut job_memory = JobMemory::new();
    let mut slot =
        Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, (), ()).count_jobs(&mut job_memory, &jobs));
    slot.request(&commit("g", 5, &[1]));
    let mut slot =
        Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, (), ()).count_jobs(&mut job_memory, &jobs));
    slot.request(&commit("g", 5, &[]));
    slot.respond(&success(5));
    assert_eq!(jobs.endings("g"), [0, 0, 0, 1]);
}

#[test]
fn the_doubt_of_single_counts_adds_up() {
    let changes = std::cell::RefCell::new(Vec::new());
    let count = |_: Option<Str<'_>>, counts: JobCounts| changes.borrow_mut().push(counts.in_doubt());
    let mut memory = Memory::new();
    let mut job_memory = JobMemory::new();
    let mut slot =
        Slot::of(Relay::with_taps(&mut memory, advertise as Advertise, (), ()).count_jobs(&mut job_memory, &count));
    slot.request(&commit("g", 5, &[1, 1, 3]));
    slot.respond(&success(5));
    assert_eq!(changes.take(), [2, 1, -3]);
}

/// The relay numbers its requests with 15 bits.
#[test]
fn a_request_that_the_broker_passes_over_is_not_taken_for_a_later_one() {
    let jobs = Jobs::default();
    let mut slot = slot::<1>(&jobs);
    slot.request(&commit("g", 5, &[1]));
    let heartbeat = b"\0\0\0\x0a\0\x0c\0\0\0\0\0\x07\xff\xff";
    for _ in 1..1 << 15 {
        slot.request(heartbeat);
        slot.respond(b"\0\0\0\x06\0\0\0\x07\0\0");
    }
    let later = commit("g", 6, &[]);
    assert_eq!(slot.request(&later), b"");
    slot.respond(&answer(5, ErrorCode::INVALID_REQUEST));
    assert_eq!(slot.request(&[]), later);
    slot.respond(&success(6));
    assert_eq!(jobs.endings("g"), [0, 0, 0, 1]);
}

#[test]
fn gaps_and_renewals_end_no_job() {
    let jobs = Jobs::default();
    let mut slot = slot::<1>(&jobs);
    slot.request(&commit("g", 5, &[0, 1, 2, 2, 3, 3, 3, 4]));
    assert_eq!(jobs.endings("g"), [0, 0, 0, 6]);
    slot.respond(&success(5));
    assert_eq!(jobs.endings("g"), [1, 2, 3, 0]);
}

#[test]
fn a_response_confirms_only_the_oldest_request_with_its_id() {
    let jobs = Jobs::default();
    let mut slot = slot::<4>(&jobs);
    slot.request(&[commit("g", 5, &[]), commit("g", 5, &[1]), commit("g", 6, &[2]), commit("g", 5, &[3])].concat());
    let refusal = answer(5, ErrorCode::INVALID_SHARE_SESSION_EPOCH);
    for (answer, expected) in
        [(success(6), [0, 1, 0, 2]), (success(5), [0, 1, 0, 2]), (refusal, [0, 1, 0, 2]), (success(5), [0, 1, 1, 1])]
    {
        slot.respond(&answer);
        assert_eq!(jobs.endings("g"), expected);
    }
}

#[test]
fn jobs_are_confirmed_under_the_group_of_their_request() {
    let jobs = Jobs::default();
    let mut slot = slot::<4>(&jobs);
    let (longest, too_long) = ("g".repeat(255), "g".repeat(256));
    for (group, types) in [("a", &[1][..]), (&longest, &[1, 1]), (&too_long, &[1, 1, 1]), ("", &[1, 1, 1, 1])] {
        slot.request(&commit(group, 5, types));
    }
    slot.respond(&success(5).repeat(4));
    assert_eq!(["a", &longest, "none", ""].map(|group| jobs.endings(group)), [1, 2, 3, 4].map(|jobs| [jobs, 0, 0, 0]));
}

#[test]
fn acknowledgements_without_room_stay_in_doubt() {
    let jobs = Jobs::default();
    let mut slot = slot::<1>(&jobs);
    slot.request(&[commit("g", 5, &[1]), commit("g", 5, &[2])].concat());
    slot.respond(&success(5));
    // This one has room again, and must not take the response of the one before it.
    slot.request(&commit("g", 5, &[3]));
    slot.respond(&success(5));
    assert_eq!(jobs.endings("g"), [1, 0, 0, 2]);
    slot.respond(&success(5));
    assert_eq!(jobs.endings("g"), [1, 0, 1, 1]);
}

#[test]
fn only_a_failed_acknowledgement_keeps_a_fetch_from_confirming() {
    let batches = batches(&[1]);
    let partitions = [FetchPartition::new(0, &batches[..])];
    let topics = [FetchTopic::new(Uuid([7; 16]), &partitions)];
    let asked = super::request(&ShareFetchRequest::new("g", "member", 1, &topics), 1);
    let ranges = [AcquiredRecords { first_offset: 3, last_offset: 4, ..Default::default() }];
    let empty = PartitionData { records: Some([][..].into()), ..Default::default() };
    let acquired = PartitionData { acquired_records: (&ranges).into(), ..empty };
    let moved = PartitionData { error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER, ..empty };
    let refused = PartitionData { acknowledge_error_code: ErrorCode::INVALID_RECORD_STATE, ..empty };
    let message = "x".repeat(300);
    let unreadable = PartitionData { error_message: Some(message[..].into()), ..moved };
    for (throttle_time_ms, partitions, expected) in [
        (0, [acquired, moved], (2, 1, 0)),
        (70, [empty, empty], (0, 1, 0)),
        (0, [acquired, refused], (2, 0, 0)),
        (0, [acquired, unreadable], (2, 0, 1)),
    ] {
        let jobs = Jobs::default();
        let mut slot = slot::<1>(&jobs);
        slot.request(&asked);
        slot.respond(&share_fetch_response(throttle_time_ms, &partitions));
        let counts = jobs.of("g");
        assert_eq!((counts.acquired, counts.accepted, counts.missed_messages), expected);
        assert_eq!(counts.in_doubt(), 1 - counts.accepted as i64);
    }
}

#[test]
fn two_threads_confirm_every_commit() {
    const COMMITS: u64 = 1000;
    let jobs = Jobs::default();
    let (asked, answer) = (commit("g", 5, &[1]).repeat(4), success(5).repeat(4));
    let (mut client, from_client) = connected();
    let (to_broker, mut broker) = connected();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut memory = Memory::new();
            let relay = Relay::with_taps(&mut memory, advertise, (), ());
            threads::relay(&from_client, &to_broker, relay.count_jobs(&mut JobMemory::new(), &jobs));
        });
        for _ in 0..COMMITS / 4 {
            client.write_all(&asked).unwrap();
            broker.read_exact(&mut asked.clone()).unwrap();
            broker.write_all(&answer).unwrap();
            client.read_exact(&mut answer.clone()).unwrap();
        }
        drop((client, broker));
    });
    assert_eq!(jobs.endings("g"), [COMMITS, 0, 0, 0]);
}

//! Checks the counts of jobs against what the broker has received and answered.

use super::coverage::{Coverage, Situation};
use super::exchange::Exchange;
use super::expected;
use super::pipe::Passed;
use super::seen::{Counted, Seen};
use kafka_view::relay::JobCounts;

/// The size of the job counter's buffers, and the number of requests that it remembers.
pub const BUFFER: usize = 400;
pub const PENDING: usize = 2;

/// Checks one exchange. `response` is `None` if the connection has ended before it.
pub fn check(exchange: &Exchange, request: &Passed, response: Option<(&Passed, bool)>, coverage: &mut Coverage) {
    let sent = sum(&request.counts, exchange.group_id.as_deref());
    assert_eq!((sent.acquired, endings(sent)), (0, [0; 3]), "a request confirms its own jobs");
    let asked = asked_endings(exchange).filter(|_| sent.missed_messages == 0);
    if let Some(asked) = asked {
        let all = asked.into_iter().fold(0, u64::saturating_add);
        let is_received = request.frame.len() == exchange.request.frame.len();
        assert!(sent.acknowledged <= all && (sent.acknowledged == all || !is_received), "a job is not in doubt");
    } else if asked_endings(exchange).is_some() {
        assert!(exchange.request.held_len > BUFFER, "a request that fits is missed");
    }
    let Some((response, has_ended)) = response else {
        return coverage.add_if(sent.acknowledged > 0, Situation::UnansweredJobs);
    };

    let (confirmations, others): (Vec<_>, Vec<_>) =
        response.counts.iter().cloned().partition(|(_, counts)| endings(*counts) != [0; 3]);
    let confirmed = endings(sum(&confirmations, exchange.group_id.as_deref()));
    let answered = sum(&others, exchange.remembered_group().as_deref());
    let reports = expected::in_response(exchange);
    let is_success = reports.as_ref().is_some_and(|reports| !reports.iter().any(|seen| is_refusal(&seen.report)));
    let is_read = has_ended && answered.missed_messages == 0;
    if let Some(reports) = reports.filter(|_| is_read) {
        assert_eq!(answered.acquired, reports.iter().map(|seen| acquired(&seen.report)).fold(0, u64::saturating_add));
    }
    let asked = asked.map(|asked| asked.map(|jobs| jobs.min(u32::MAX.into())));
    if confirmed == [0; 3] {
        let must_confirm = is_success && is_read && exchange.has_room.get();
        assert!(!must_confirm || asked.is_none_or(|asked| asked == [0; 3]), "jobs stay in doubt without a reason");
        return coverage.add_if(sent.acknowledged > 0 && !is_success, Situation::RefusedJobs);
    }
    assert!(is_success && sent.missed_messages == 0, "jobs are confirmed without a success");
    assert!(asked.is_none_or(|asked| asked == confirmed), "{confirmed:?} are not the jobs of the request");
    assert!(confirmed.iter().sum::<u64>() <= sent.acknowledged);
    coverage.add(Situation::ConfirmedJobs);
}

/// Adds up counts, which all have to be for this group.
fn sum(counted: &[Counted], group_id: Option<&[u8]>) -> JobCounts {
    let mut sum = JobCounts::ZERO;
    for (group, counts) in counted {
        assert_eq!(group.as_deref(), group_id);
        sum += *counts;
    }
    sum
}

fn endings(counts: JobCounts) -> [u64; 3] {
    [counts.accepted, counts.released, counts.rejected]
}

/// The jobs that a request accepts, releases and rejects. `None` if it is invalid.
fn asked_endings(exchange: &Exchange) -> Option<[u64; 3]> {
    let mut endings = [0_u64; 3];
    for seen in expected::batches(exchange)?.iter().flat_map(|batch| expected::in_batch(exchange, batch)) {
        if let Seen::Acknowledged(_, [first, last], kind @ 1..=3) = seen.report {
            let jobs = &mut endings[kind as usize - 1];
            *jobs = jobs.saturating_add(last.abs_diff(first) + 1);
        }
    }
    Some(endings)
}

fn is_refusal(report: &Seen) -> bool {
    matches!(report, Seen::AcknowledgementFailed(..) | Seen::ShareFetchFailed(_) | Seen::ShareAcknowledgeFailed(_))
}

fn acquired(report: &Seen) -> u64 {
    match *report {
        Seen::Acquired(_, [first, last, _]) if 0 <= first && first <= last => last.abs_diff(first) + 1,
        _ => 0,
    }
}

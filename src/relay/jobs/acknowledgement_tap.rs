//! Counts the acknowledgements in requests, and remembers them for the response.

use super::counts::{JobCounter, JobCounts};
use super::pending::{Endings, PendingRequests};
use crate::Str;
use crate::messages::share_fetch::AcknowledgeType;
use crate::relay::observer::{Observation, RequestBody};
use crate::relay::report::{AcknowledgedRange, Observer, Report};
use crate::relay::tap::{MessageHead, Tap};

/// The [`Tap`] of requests that [`Relay::count_jobs`](crate::relay::Relay::count_jobs) adds. You need it only to name the type of a half.
pub struct AcknowledgementTap<'m, C> {
    observation: Observation<'m, RequestBody>,
    pending: PendingRequests<'m>,
    /// The number of the current request, if it gets a response.
    number: Option<u16>,
    tally: Tally<'m, C>,
}

struct Tally<'m, C> {
    counter: &'m C,
    /// What the current request has acknowledged so far.
    endings: Endings,
}

impl<'m, C> AcknowledgementTap<'m, C> {
    pub(super) const fn new(buffer: &'m mut [u8], pending: PendingRequests<'m>, counter: &'m C) -> Self {
        let tally = Tally { counter, endings: [0; 3] };
        AcknowledgementTap { observation: Observation::new(buffer), pending, number: None, tally }
    }
}

impl<C: JobCounter> Tap for AcknowledgementTap<'_, C> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.number = head.number;
        self.tally.endings = [0; 3];
        self.observation.begin(head, &mut self.tally);
    }

    fn read(&mut self, piece: &[u8]) {
        let is_complete = self.observation.read(piece, &mut self.tally);
        if is_complete
            && self.tally.endings != [0; 3]
            && let Some(number) = self.number
        {
            self.pending.insert(number, self.observation.group_id(), self.tally.endings);
        }
    }
}

impl<C> Tally<'_, C> {
    /// Returns the number of jobs that a range ends. Gaps and renewals end none.
    fn add(&mut self, range: AcknowledgedRange) -> Option<u64> {
        let [accepted, released, rejected] = &mut self.endings;
        let ending = match range.acknowledge_type {
            AcknowledgeType::ACCEPT => accepted,
            AcknowledgeType::RELEASE => released,
            AcknowledgeType::REJECT => rejected,
            _ => return None,
        };
        // A real request ends far fewer than 2^32 jobs. Any excess stays in doubt.
        *ending = ending.saturating_add(range.offset_count().try_into().unwrap_or(u32::MAX));
        Some(range.offset_count())
    }
}

impl<C: JobCounter> Observer for Tally<'_, C> {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        let mut counts = JobCounts::ZERO;
        if let Report::Acknowledged { range, .. } = report {
            let Some(jobs) = self.add(range) else { return };
            counts.acknowledged = jobs;
        } else {
            // Requests have no other report but `Missed`.
            counts.missed_messages = 1;
        }
        self.counter.add(group_id, counts);
    }
}

show!([C] AcknowledgementTap<'_, C>, |tap| { number });

//! Counts the acquired jobs in responses, and the acknowledgements that they confirm.

use super::counts::{JobCounter, JobCounts};
use super::pending::{Endings, PendingRequests};
use crate::relay::name::Name;
use crate::relay::observer::{Observation, ResponseBody};
use crate::relay::report::{Observer, Report};
use crate::relay::tap::{MessageHead, Tap};
use crate::{ApiKey, Str};

/// The [`Tap`] of responses that [`Relay::count_jobs`](crate::relay::Relay::count_jobs) adds. You need it only to name the type of a half.
pub struct ConfirmationTap<'m, C> {
    observation: Observation<'m, ResponseBody>,
    pending: PendingRequests<'m>,
    /// The group of the request that the current response answers. The response's head may lack it.
    request_group_id: Option<Name>,
    verdict: Verdict<'m, C>,
}

struct Verdict<'m, C> {
    counter: &'m C,
    /// What the current response will confirm. A failure clears it.
    endings: Option<Endings>,
}

impl<'m, C> ConfirmationTap<'m, C> {
    pub(super) const fn new(buffer: &'m mut [u8], pending: PendingRequests<'m>, counter: &'m C) -> Self {
        let verdict = Verdict { counter, endings: None };
        ConfirmationTap { observation: Observation::new(buffer), pending, request_group_id: None, verdict }
    }
}

impl<C: JobCounter> Tap for ConfirmationTap<'_, C> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.verdict.endings = head.number.and_then(|number| self.pending.remove(number, &mut self.request_group_id));
        self.observation.begin(head, &mut self.verdict);
    }

    fn read(&mut self, piece: &[u8]) {
        let is_complete = self.observation.read(piece, &mut self.verdict);
        if is_complete && let Some(endings) = self.verdict.endings {
            let [accepted, released, rejected] = endings.map(u64::from);
            let group_id = self.request_group_id.as_ref().map(Name::as_str);
            self.verdict.counter.add(group_id, JobCounts { accepted, released, rejected, ..JobCounts::ZERO });
        }
    }

    fn reset(&mut self) {
        self.pending.clear();
    }
}

impl<C: JobCounter> Observer for Verdict<'_, C> {
    fn observe(&mut self, group_id: Option<Str<'_>>, report: Report<'_>) {
        let mut counts = JobCounts::ZERO;
        match report {
            Report::Acquired { range, .. } => counts.acquired = range.offset_count().unwrap_or(0),
            Report::Missed { .. } => counts.missed_messages = 1,
            Report::AcknowledgementFailed { .. }
            | Report::ShareFetchFailed { .. }
            | Report::ShareAcknowledgeFailed { .. } => {
                self.endings = None;
                return;
            }
            // Kafka applies acknowledgements even if it throttles the fetch, or cannot fetch from a partition.
            Report::FetchFailed { .. } | Report::Throttled { .. } => return,
            Report::Acknowledged { .. }
            | Report::Committed(_)
            | Report::OffsetFetchFailed { .. }
            | Report::Topic { .. } => return,
        }
        self.counter.add(group_id, counts);
    }

    #[inline]
    fn wants(api_key: ApiKey) -> bool {
        matches!(api_key, ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE)
    }
}

show!([C] ConfirmationTap<'_, C>, |tap| { endings: tap.verdict.endings });

//! Limits prefetching while the delivery counts suggest that members close or crash with unread records.
//!
//! Each close costs the prefetched records a delivery, and a member cannot know when its application will close. It assumes that
//! the application runs about as many jobs again as it has run so far. After second deliveries, it prefetches at most that many
//! records, and an eighth as many for each further delivery. The next member can then work off what this one leaves behind, and
//! a member that lives on soon outgrows the limit.
//!
//! A redelivered job is evidence from its start, because an application may acknowledge all its jobs just before it closes. A
//! release withdraws the evidence, because the delivery count of a bad job rises without any prefetching. The second
//! deliveries that follow one of the member's own lost responses are no evidence either.

use super::receipt::Receipt;
use crate::slot::PartitionSlot;

/// The evidence is kept for the delivery counts from 2 to 5, which is Kafka's default limit. Higher counts are treated like 5.
const REDELIVERY_LEVELS: usize = 4;
/// Each level divides the limit by this number.
const DIVISOR_PER_LEVEL: u32 = 8;
/// One redelivered job is evidence for this many further jobs, because the next fetches may read other partitions.
const EVIDENCE_PER_JOB: u8 = 16;

/// Derives a limit for prefetching from the jobs that the application has started.
pub(super) struct PrefetchLimiter {
    started_jobs: u32,
    /// The partition and offset of the latest release. That job is no evidence when it comes back, however it ends.
    released_job: Option<(PartitionSlot, i64)>,
    /// Until this many jobs have started, a second delivery may be a record of a lost response.
    lost_until_job: u32,
    /// For each level, how many jobs with a lower delivery count it takes to lift its limit.
    evidence: [u8; REDELIVERY_LEVELS],
}

impl PrefetchLimiter {
    pub const NEW: Self =
        PrefetchLimiter { started_jobs: 0, released_job: None, lost_until_job: 0, evidence: [0; REDELIVERY_LEVELS] };

    pub fn on_job_started(&mut self, receipt: &Receipt) {
        self.count_job(self.unexplained_delivery_count(receipt));
    }

    pub fn on_job_released(&mut self, receipt: &Receipt) {
        self.withdraw_evidence(self.unexplained_delivery_count(receipt));
        self.released_job = Some(job_of(receipt));
    }

    /// Notes that a fetch has failed. The broker redelivers that fetch's records first, and up to `records` of them are no evidence.
    pub fn on_response_lost(&mut self, records: u32) {
        self.lost_until_job = self.lost_until_job.max(self.started_jobs.saturating_add(records));
    }

    fn may_have_been_lost(&self, delivery_count: i16) -> bool {
        delivery_count == 2 && self.started_jobs < self.lost_until_job
    }

    fn unexplained_delivery_count(&self, receipt: &Receipt) -> i16 {
        let was_released = self.released_job == Some(job_of(receipt));
        if was_released || self.may_have_been_lost(receipt.delivery_count()) { 1 } else { receipt.delivery_count() }
    }

    fn count_job(&mut self, delivery_count: i16) {
        self.started_jobs = self.started_jobs.saturating_add(1);
        // This is true of nearly all jobs.
        if delivery_count <= 1 && self.evidence == [0; REDELIVERY_LEVELS] {
            return;
        }
        for (evidence, level) in self.evidence.iter_mut().zip(2..=i16::MAX) {
            *evidence = if delivery_count >= level {
                evidence.saturating_add(EVIDENCE_PER_JOB)
            } else {
                evidence.saturating_sub(1)
            };
        }
    }

    fn withdraw_evidence(&mut self, delivery_count: i16) {
        for (evidence, _) in self.evidence.iter_mut().zip(2..=delivery_count) {
            *evidence = evidence.saturating_sub(EVIDENCE_PER_JOB);
        }
    }

    /// The most jobs to acquire from all brokers together, if there is a limit. It can be 0.
    pub fn max_jobs(&self) -> Option<u32> {
        let mut max_jobs = None;
        let mut level_limit = self.started_jobs;
        for evidence in self.evidence {
            if evidence > 0 {
                max_jobs = Some(level_limit);
            }
            level_limit /= DIVISOR_PER_LEVEL;
        }
        max_jobs
    }
}

fn job_of(receipt: &Receipt) -> (PartitionSlot, i64) {
    (receipt.slot(), *receipt.offsets().start())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit_after(runs: &[(u32, i16)]) -> Option<u32> {
        let mut limiter = PrefetchLimiter::NEW;
        for &(jobs, delivery_count) in runs {
            (0..jobs).for_each(|_| limiter.count_job(delivery_count));
        }
        limiter.max_jobs()
    }

    #[test]
    fn the_limit_falls_with_the_delivery_count() {
        let limits = [1, 2, 3, 4, 5, 10].map(|delivery_count| limit_after(&[(1024, delivery_count)]));
        assert_eq!(limits, [None, Some(1024), Some(128), Some(16), Some(2), Some(2)]);
    }

    #[test]
    fn a_release_withdraws_only_the_evidence_of_its_own_job() {
        let mut limiter = PrefetchLimiter::NEW;
        limiter.count_job(2);
        limiter.count_job(4);
        assert_eq!(limiter.max_jobs(), Some(0));
        limiter.withdraw_evidence(4);
        assert_eq!(limiter.max_jobs(), Some(2));
    }

    #[test]
    fn a_small_loss_does_not_replace_a_larger_one() {
        let mut limiter = PrefetchLimiter::NEW;
        limiter.on_response_lost(500);
        limiter.on_response_lost(1);
        (0..499).for_each(|_| limiter.count_job(1));
        assert!(limiter.may_have_been_lost(2));
        assert!(!limiter.may_have_been_lost(3));
        limiter.count_job(1);
        assert!(!limiter.may_have_been_lost(2));
    }

    #[test]
    fn lower_delivery_counts_lift_a_limit_sooner_after_one_job_than_after_many() {
        assert_eq!(limit_after(&[(1, 3), (15, 1)]), Some(2));
        assert_eq!(limit_after(&[(1, 3), (16, 1)]), None);
        assert_eq!(limit_after(&[(1, 5), (16, 2)]), Some(17));
        assert_eq!(limit_after(&[(2000, 2), (254, 1)]), Some(2254));
        assert_eq!(limit_after(&[(2000, 2), (255, 1)]), None);
    }
}

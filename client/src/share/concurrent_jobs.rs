//! Measures jobs that run concurrently, as in `serve`.
//!
//! The time between two records says nothing about such jobs. So this file adds up the time of all running jobs over a *round*,
//! which ends once as many jobs have finished as have run at a time.

#![cfg_attr(not(feature = "tokio"), allow(dead_code, reason = "only `serve` runs jobs concurrently"))]

/// The number and the duration of concurrent jobs.
pub(super) struct ConcurrentJobs {
    limit: u32,
    running: u32,
    measured_until: u64,
    round: JobRound,
    /// The average duration of a job in the previous round.
    previous_duration_ms: Option<u32>,
}

#[derive(Default)]
struct JobRound {
    total_ms: u64,
    most_running: u32,
    finished: u32,
}

impl ConcurrentJobs {
    pub fn new(limit: u32) -> Self {
        ConcurrentJobs { limit, running: 0, measured_until: 0, round: JobRound::default(), previous_duration_ms: None }
    }

    pub fn limit(&self) -> u32 {
        self.limit
    }

    /// How many more jobs could start now.
    pub fn free_slots(&self) -> u32 {
        self.limit.saturating_sub(self.running)
    }

    /// Counts the time of the running jobs up to `now`. Returns the microseconds that this adds per slot.
    pub fn measure_until(&mut self, now: u64) -> u64 {
        let added_ms = now.saturating_sub(self.measured_until).saturating_mul(self.running.into());
        self.measured_until = now;
        self.round.total_ms = self.round.total_ms.saturating_add(added_ms);
        added_ms.saturating_mul(1000).checked_div(self.limit.into()).unwrap_or(0)
    }

    pub fn on_job_started(&mut self) {
        self.running = self.running.saturating_add(1);
        self.round.most_running = self.round.most_running.max(self.running);
    }

    pub fn on_job_ended(&mut self) {
        self.running = self.running.saturating_sub(1);
        self.round.finished += 1;
        if self.round.finished >= self.round.most_running {
            self.previous_duration_ms = Some(self.round.average_ms());
            self.round = JobRound { most_running: self.running, ..JobRound::default() };
        }
    }

    pub fn has_finished_round(&self) -> bool {
        self.previous_duration_ms.is_some()
    }

    /// The average duration of a job. Jobs that have become slower count before they finish.
    pub fn duration_ms(&self) -> u32 {
        self.round.average_ms().max(self.previous_duration_ms.unwrap_or(0))
    }
}

impl JobRound {
    fn average_ms(&self) -> u32 {
        let average_ms = self.total_ms.checked_div(self.most_running.into()).unwrap_or(0);
        u32::try_from(average_ms).unwrap_or(u32::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_time_does_not_count_and_unfinished_jobs_do() {
        let mut jobs = ConcurrentJobs::new(4);
        jobs.on_job_started();
        jobs.measure_until(5);
        jobs.on_job_ended();
        jobs.measure_until(1000);
        assert_eq!(jobs.duration_ms(), 5);
        jobs.on_job_started();
        jobs.on_job_started();
        assert_eq!(jobs.measure_until(3000), 1_000_000);
        assert_eq!(jobs.duration_ms(), 2000);
    }
}

//! The `serve` loop of a share consumer.
//!
//! It receives records, spawns a job for each, renews the acquisition locks of the running jobs, and acknowledges each record
//! when its job ends.

use super::running::{RunningJobs, ServeLoopEvent};
use crate::adapters::network::Network;
use crate::adapters::share::ShareConsumer;
use crate::error::{Error, Invalid};
use crate::share::{AcknowledgeType, Acknowledged, Acquired, ConsumeError, Receipt};
use core::pin::pin;
use core::time::Duration;
use std::time::Instant;
use std::vec::Vec;

/// Kafka's default lock duration. It applies until a broker has reported the actual one.
const DEFAULT_LOCK_MS: u32 = 30_000;

/// A job's lock is first renewed after the lock duration divided by this number. The renewal comes so early because a prefetched
/// record may have only a sixteenth of its lock duration left when its job starts.
const FIRST_RENEWAL_DIVISOR: u32 = 32;
/// After its first renewal, a lock is renewed this many times per lock duration.
const RENEWALS_PER_LOCK: u32 = 3;

type ShareJobs = RunningJobs<ShareJob, AcknowledgeType>;

/// The record that a task processes.
struct ShareJob {
    receipt: Receipt,
    /// `None` once the record's lock cannot be renewed. The job goes on, and its acknowledgement may fail.
    renew_at: Option<Instant>,
}

impl<N: Network, H: FnMut(&Acknowledged<'_>)> ShareConsumer<'_, N, H> {
    /// Runs up to `limit` jobs at a time, each in a tokio task, and renews their locks for as long as they take.
    ///
    /// `start` copies what it needs from a record, and returns the job. The job returns how to acknowledge the record. If a job
    /// panics, its record is released. Once `stop` is ready, this method waits for the running jobs and returns. Then
    /// [`close`](Self::close) the consumer, which also reports failed acknowledgements. Canceling this method aborts the jobs.
    ///
    /// For long jobs, set [`max_records`](crate::share::ShareConfig::max_records) to 1, so that no records wait here while
    /// other members are idle.
    ///
    /// # Errors
    ///
    /// `limit` is 0. The errors of [`recv`](Self::recv) and [`acknowledge`](Self::acknowledge) are returned after the
    /// running jobs have finished.
    pub async fn serve<F: Future<Output = AcknowledgeType> + Send + 'static>(
        &mut self,
        limit: usize,
        stop: impl Future,
        mut start: impl FnMut(Acquired<'_>) -> F,
    ) -> Result<(), ConsumeError> {
        let mut jobs = ShareJobs::new(limit)?;
        if self.machine.is_closing() {
            return Err(Error::from(Invalid::Closed).into());
        }
        let mut stop = pin!(stop);
        // Once this result is set, no new job starts. It is returned when the last running job has finished.
        let mut final_result = None;
        loop {
            if let Some(result) = final_result {
                if jobs.is_empty() {
                    return result;
                }
            }
            self.renew_due_locks(&mut jobs).await;

            let timeout = time_until_renewal(&mut jobs);
            let is_stopping = final_result.is_some();
            let can_start_job = !is_stopping && jobs.has_room();
            // Receives a record and creates its job. If no job may start, this only keeps the consumer running.
            let next_job = async {
                if !can_start_job {
                    self.run_for(timeout).await?;
                    return Ok(None);
                }
                let record = self.recv_timeout(timeout).await?;
                Ok(record.map(|record| (record.receipt, start(record))))
            };
            let stop = (!is_stopping).then_some(stop.as_mut());
            let result = match jobs.next_event(stop, next_job).await {
                ServeLoopEvent::Consumer(Ok(Some((receipt, job)))) => {
                    let renew_at = Some(Instant::now() + self.lock_duration() / FIRST_RENEWAL_DIVISOR);
                    jobs.spawn(ShareJob { receipt, renew_at }, job);
                    continue;
                }
                ServeLoopEvent::Consumer(Ok(None)) => continue,
                ServeLoopEvent::Consumer(Err(error)) => Err(error),
                ServeLoopEvent::JobEnded(job, result) => {
                    let kind = result.unwrap_or(AcknowledgeType::RELEASE); // the job has panicked
                    match self.acknowledge(job.receipt, kind).await {
                        Ok(()) => continue,
                        Err(error) => Err(error.into()),
                    }
                }
                ServeLoopEvent::Stop => Ok(()),
            };
            // The first error is the one to return.
            if !matches!(final_result, Some(Err(_))) {
                final_result = Some(result);
            }
        }
    }

    /// Renews all locks that are due, in one round trip if possible.
    async fn renew_due_locks(&mut self, jobs: &mut ShareJobs) {
        let now = Instant::now();
        let due = Vec::from_iter(jobs.records().filter(|job| job.renew_at.is_some_and(|at| at <= now)));
        if due.is_empty() {
            return;
        }
        let receipts = Vec::from_iter(due.iter().map(|job| job.receipt));
        let are_all_renewed = self.renew_locks(receipts).await.is_ok();
        for job in due {
            // One lost lock fails all renewals of its partition. So after a failure, each lock is renewed separately.
            let result = if are_all_renewed { Ok(()) } else { self.renew(job.receipt).await };
            job.renew_at = result.ok().map(|()| now + self.lock_duration() / RENEWALS_PER_LOCK);
            match result {
                Ok(()) | Err(Error::Unsupported(_)) => {}
                Err(error) => warn!("the lock of a running job cannot be renewed: {}", error),
            }
        }
    }

    fn lock_duration(&self) -> Duration {
        Duration::from_millis(self.machine().lock_timeout_ms().unwrap_or(DEFAULT_LOCK_MS).into())
    }
}

/// The time until the next renewal. It is rounded up, because the consumer counts whole milliseconds.
fn time_until_renewal(jobs: &mut ShareJobs) -> Duration {
    match jobs.records().filter_map(|job| job.renew_at).min() {
        Some(renew_at) => renew_at.saturating_duration_since(Instant::now()) + Duration::from_millis(1),
        None => Duration::MAX,
    }
}

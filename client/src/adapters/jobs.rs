//! Runs the records of a share group as concurrent tokio tasks.
//!
//! One loop receives records, spawns a job for each, renews the acquisition locks of the running jobs, and acknowledges each
//! record when its job ends.

use super::network::Network;
use super::share::ShareConsumer;
use crate::error::{Error, Invalid};
use crate::share::{AcknowledgeType, Acknowledged, Acquired, ConsumeError, Receipt};
use core::future::poll_fn;
use core::pin::pin;
use core::task::{Context, Poll};
use core::time::Duration;
use std::time::Instant;
use std::vec::Vec;
use tokio::task::{Id, JoinSet};

/// Kafka's default lock duration. It applies until a broker has reported the actual one.
const DEFAULT_LOCK_MS: u32 = 30_000;

/// A job's lock is first renewed after the lock duration divided by this number. The renewal comes so early because a prefetched
/// record may have only a sixteenth of its lock duration left when its job starts.
const FIRST_RENEWAL_DIVISOR: u32 = 32;
/// After its first renewal, a lock is renewed this many times per lock duration.
const RENEWALS_PER_LOCK: u32 = 3;

/// The jobs that have been spawned, and whose records are not acknowledged yet.
#[derive(Default)]
struct RunningJobs {
    tasks: JoinSet<AcknowledgeType>,
    running: Vec<RunningJob>,
}

/// Links a task to the record that it processes.
struct RunningJob {
    task: Id,
    receipt: Receipt,
    /// `None` once the record's lock cannot be renewed. The job goes on, and its acknowledgement may fail.
    renew_at: Option<Instant>,
}

/// The event that wakes the loop of [`ShareConsumer::serve`].
enum ServeLoopEvent {
    JobFinished(Receipt, AcknowledgeType),
    /// The application has asked to stop, or the consumer has failed.
    Stop(Result<(), ConsumeError>),
    /// A job was spawned, or a renewal is due.
    Continue,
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
        if limit == 0 {
            return Err(Error::from(Invalid::JobLimit).into());
        }
        if self.machine.is_closing() {
            return Err(Error::from(Invalid::Closed).into());
        }
        let mut stop = pin!(stop);
        let mut jobs = RunningJobs::default();
        // Once this result is set, no new job starts. It is returned when the last running job has finished.
        let mut final_result = None;
        loop {
            if let Some(result) = final_result {
                if jobs.running.is_empty() {
                    return result;
                }
            }
            self.renew_due_locks(&mut jobs.running).await;

            let timeout = jobs.time_until_renewal();
            let is_stopping = final_result.is_some();
            let can_start_job = !is_stopping && jobs.running.len() < limit;
            // Receives a record and creates its job. If no job may start, this only keeps the consumer running.
            let next_job = async {
                if !can_start_job {
                    self.run_for(timeout).await?;
                    return Ok(None);
                }
                let record = self.recv_timeout(timeout).await?;
                Ok(record.map(|record| (record.receipt, start(record))))
            };
            let poll_job_end_or_stop = |context: &mut Context<'_>| match jobs.poll_finished_job(context) {
                Poll::Pending if !is_stopping => stop.as_mut().poll(context).map(|_| ServeLoopEvent::Stop(Ok(()))),
                finished => finished,
            };
            let event = match race_with_interruption(poll_job_end_or_stop, next_job).await {
                Ok(Ok(Some((receipt, job)))) => {
                    let renew_at = Some(Instant::now() + self.lock_duration() / FIRST_RENEWAL_DIVISOR);
                    let task = jobs.tasks.spawn(job).id();
                    jobs.running.push(RunningJob { task, receipt, renew_at });
                    ServeLoopEvent::Continue
                }
                Ok(Ok(None)) => ServeLoopEvent::Continue,
                Ok(Err(error)) => ServeLoopEvent::Stop(Err(error)),
                Err(event) => event,
            };

            let result = match event {
                ServeLoopEvent::JobFinished(receipt, kind) => match self.acknowledge(receipt, kind).await {
                    Ok(()) => continue,
                    Err(error) => Err(error.into()),
                },
                ServeLoopEvent::Stop(result) => result,
                ServeLoopEvent::Continue => continue,
            };
            // The first error is the one to return.
            if !matches!(final_result, Some(Err(_))) {
                final_result = Some(result);
            }
        }
    }

    /// Renews all locks that are due, in one round trip if possible.
    async fn renew_due_locks(&mut self, running: &mut [RunningJob]) {
        let now = Instant::now();
        let due = Vec::from_iter(running.iter_mut().filter(|job| job.renew_at.is_some_and(|at| at <= now)));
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

impl RunningJobs {
    /// The time until the next renewal. It is rounded up, because the consumer counts whole milliseconds.
    fn time_until_renewal(&self) -> Duration {
        match self.running.iter().filter_map(|job| job.renew_at).min() {
            Some(renew_at) => renew_at.saturating_duration_since(Instant::now()) + Duration::from_millis(1),
            None => Duration::MAX,
        }
    }

    /// Removes one finished job, and returns how to acknowledge its record. The record of a job that panicked is to be released.
    fn poll_finished_job(&mut self, context: &mut Context<'_>) -> Poll<ServeLoopEvent> {
        let Poll::Ready(Some(result)) = self.tasks.poll_join_next_with_id(context) else { return Poll::Pending };
        let (task, kind) = result.unwrap_or_else(|error| (error.id(), AcknowledgeType::RELEASE));
        let Some(index) = self.running.iter().position(|job| job.task == task) else {
            return Poll::Ready(ServeLoopEvent::Continue);
        };
        let job = self.running.swap_remove(index);
        Poll::Ready(ServeLoopEvent::JobFinished(job.receipt, kind))
    }
}

/// Races `future` against an interruption, like a biased `select!` with two branches.
///
/// On each wake-up, `poll_interruption` is polled first. If it is ready, `future` is dropped, and the interruption's value is
/// returned as `Err`, which does not mean a failure. If `future` finishes first, its output is returned as `Ok`.
async fn race_with_interruption<T, E>(
    mut poll_interruption: impl FnMut(&mut Context<'_>) -> Poll<E>,
    future: impl Future<Output = T>,
) -> Result<T, E> {
    let mut future = pin!(future);
    poll_fn(|context| match poll_interruption(context) {
        Poll::Ready(event) => Poll::Ready(Err(event)),
        Poll::Pending => future.as_mut().poll(context).map(Ok),
    })
    .await
}

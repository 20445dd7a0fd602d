//! The `serve` loop of a share consumer.
//!
//! It receives records, spawns a job for each, renews the acquisition locks of the running jobs, and acknowledges each record
//! when its job ends.

use super::running::{RunningJobs, ServeLoopEvent};
use crate::adapters::driver::drive;
use crate::adapters::network::Network;
use crate::adapters::share::ShareConsumer;
use crate::error::{Error, Invalid};
use crate::group::ServeError;
use crate::share::{AcknowledgeType, Acknowledged, Acquired, ConsumeError, JobLocks, Receipt};
use core::pin::pin;
use tokio::task::JoinError;

impl<N: Network, H: FnMut(&Acknowledged<'_>)> ShareConsumer<'_, N, H> {
    /// Runs up to `limit` jobs at a time, each in a tokio task, and renews their locks for as long as they take.
    ///
    /// `start` copies what it needs from a record, and returns the job. The job returns how to acknowledge the record. Once
    /// `stop` is ready, this method waits for the running jobs and returns. Then [`close`](Self::close) the consumer, which also
    /// reports failed acknowledgements. Canceling this method aborts the jobs.
    ///
    /// While all jobs return a release, the consumer [slows down](crate::share::ShareConfig::release_pause_ms), whatever `limit` is.
    ///
    /// # Errors
    ///
    /// `limit` is 0, a job panics, or [`recv`](Self::recv) or [`acknowledge`](Self::acknowledge) fails. The first error is
    /// returned after the running jobs have finished. A panic releases the job's record, and causes [`Error::JobPanicked`].
    pub async fn serve<F: Future<Output = AcknowledgeType> + Send + 'static>(
        &mut self,
        limit: usize,
        stop: impl Future,
        start: impl FnMut(Acquired<'_>) -> F,
    ) -> Result<(), ConsumeError> {
        self.serve_with_job_errors(limit, stop, start).await.map_err(|error| match error {
            ServeError::Consume(error) => error,
            ServeError::Job { .. } => Error::JobPanicked.into(),
        })
    }

    /// Like [`serve`](Self::serve), with an error that names the record of a job and holds its panic.
    pub(crate) async fn serve_with_job_errors<F: Future<Output = AcknowledgeType> + Send + 'static>(
        &mut self,
        limit: usize,
        stop: impl Future,
        start: impl FnMut(Acquired<'_>) -> F,
    ) -> Result<(), ServeError> {
        self.machine.set_concurrency(Some(u32::try_from(limit).unwrap_or(u32::MAX)));
        let guard = EndConcurrencyOnDrop(self);
        guard.0.run_jobs(limit, stop, start).await
    }

    async fn run_jobs<F: Future<Output = AcknowledgeType> + Send + 'static>(
        &mut self,
        limit: usize,
        stop: impl Future,
        mut start: impl FnMut(Acquired<'_>) -> F,
    ) -> Result<(), ServeError> {
        let mut jobs = RunningJobs::new(limit)?;
        let mut locks = JobLocks::default();
        if self.machine.is_closing() {
            return Err(Error::from(Invalid::Closed).into());
        }
        let mut stop = pin!(stop);
        // Once this result is set, no new job starts. It is returned when the last running job has finished.
        let mut final_result = None;
        loop {
            if let Some(result) = final_result.take_if(|_| jobs.is_empty() && !locks.has_finished_jobs()) {
                return result;
            }
            let is_stopping = final_result.is_some();
            if is_stopping {
                self.machine.flush();
            }
            let can_start_job = !is_stopping && jobs.has_room();
            let stop = (!is_stopping).then_some(stop.as_mut());
            let result = match jobs.next_event(stop, self.wait_for_work(&mut locks, can_start_job)).await {
                ServeLoopEvent::Consumer(Ok(true)) => match self.machine.take_record() {
                    Ok(record) => {
                        let receipt = record.receipt;
                        jobs.spawn(receipt, start(record));
                        locks.on_job_started(&mut self.machine, receipt);
                        continue;
                    }
                    Err(error) => Err(error.into()),
                },
                ServeLoopEvent::Consumer(Ok(false)) => continue,
                ServeLoopEvent::Consumer(Err(error)) => Err(error.into()),
                ServeLoopEvent::JobEnded(receipt, result) => match self.end_job(&mut locks, receipt, result) {
                    Ok(()) => continue,
                    Err(error) => Err(error),
                },
                ServeLoopEvent::Stop => Ok(()),
            };
            // The first error is the one to return.
            if !matches!(final_result, Some(Err(_))) {
                final_result = Some(result);
            }
        }
    }

    /// Acknowledges the record of a job that has ended. A panic is an error, because its cause may make all jobs panic, and their
    /// releases would use up the deliveries of every record.
    fn end_job(
        &mut self,
        locks: &mut JobLocks,
        receipt: Receipt,
        result: Result<AcknowledgeType, JoinError>,
    ) -> Result<(), ServeError> {
        self.machine.on_concurrent_job_ended(self.network.now());
        let kind = result.as_ref().copied().unwrap_or(AcknowledgeType::RELEASE);
        locks.on_job_ended(receipt, kind);
        let queued = locks.queue_acknowledgements(&mut self.machine);
        if let Err(panic) = result {
            let (topic, partition, offset) = self.machine.locate(receipt);
            warn!("the job for offset {} of {}-{} has panicked", offset, topic, partition);
            return Err(ServeError::Job { topic: topic.into(), partition, offset, error: panic.into() });
        }
        queued?;
        Ok(())
    }

    /// Drives the consumer until it has a record or an error for `take_record`, and then returns `true`. Returns `false` earlier if
    /// `locks` has changed, or a renewal has become due.
    async fn wait_for_work(&mut self, locks: &mut JobLocks, wants_record: bool) -> Result<bool, Error> {
        if wants_record && self.has_record_without_step() {
            return Ok(true);
        }
        let ShareConsumer { machine, network, handler, failures } = self;
        machine.set_wants_records(wants_record);
        let deadline = locks.next_renewal_at(machine.context().now());
        let outcome = drive(network, machine, deadline, |machine| {
            let lock_ms = machine.lock_timeout_ms().unwrap_or(0);
            let mut has_renewal_result = false;
            while let Some(acknowledged) = machine.acknowledged() {
                if acknowledged.kind == AcknowledgeType::RENEW {
                    locks.on_renewal_result(&acknowledged, lock_ms);
                    has_renewal_result = true;
                } else {
                    failures.other = failures.other.or(acknowledged.result.err());
                }
                handler(&acknowledged);
            }
            match locks.queue_acknowledgements(machine) {
                Err(error) => Some(Err(error)),
                Ok(true) => Some(Ok(false)),
                Ok(false) if has_renewal_result => Some(Ok(false)),
                Ok(false) if wants_record => machine.poll_ready().is_ready().then_some(Ok(true)),
                Ok(false) => machine.context().take_error().map(Err),
            }
        });
        outcome.await.unwrap_or(Ok(false))
    }
}

/// Returns the consumer to one job at a time, even if `serve` is canceled.
struct EndConcurrencyOnDrop<'a, 'm, N, H>(&'a mut ShareConsumer<'m, N, H>);

impl<N, H> Drop for EndConcurrencyOnDrop<'_, '_, N, H> {
    fn drop(&mut self) {
        self.0.machine.set_concurrency(None);
    }
}

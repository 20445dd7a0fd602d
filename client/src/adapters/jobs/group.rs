//! The `serve` loop of a group consumer. It spawns and aborts the tasks, and the [`JobScheduler`] makes all decisions.

use super::running::{RunningJobs, ServeLoopEvent};
use crate::adapters::driver::drive;
use crate::adapters::group::GroupConsumer;
use crate::adapters::network::Network;
use crate::error::{Error, Invalid};
use crate::group::{Fetched, JobId, JobOutcome, JobScheduler, ServeError};
use crate::time::NEVER;
use core::pin::pin;
use std::boxed::Box;

type JobError = Box<dyn core::error::Error + Send + Sync>;

/// The record that a task processes.
struct GroupJob {
    id: JobId,
    offset: i64,
}

impl<N: Network> GroupConsumer<'_, N> {
    /// Runs up to `limit` jobs at a time, each in a tokio task, and sends heartbeats for as long as they take.
    ///
    /// `start` copies what it needs from a record, and returns the job. Each partition runs one job at a time, in the order of its
    /// records, and the partitions take turns. Once `stop` is ready, this method waits for the running jobs, commits, and returns.
    /// Then [`close`](Self::close) the consumer. This example needs the crate `tokio`.
    ///
    /// ```no_run
    /// # use kafka_view_client::adapters::{GroupConsumer, TokioNetwork};
    /// # async fn charge(order: Vec<u8>) -> std::io::Result<()> { Ok(()) }
    /// # async fn work(mut consumer: GroupConsumer<'_, TokioNetwork>) -> Result<(), Box<dyn std::error::Error>> {
    /// let stop = tokio::signal::ctrl_c();
    /// let result = consumer.serve(8, stop, |order| charge(order.value.unwrap_or_default().to_vec())).await;
    /// consumer.close().await?;
    /// result?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Commits and rebalances
    ///
    /// A record is committed only after its job has returned `Ok`. Commits follow
    /// [`auto_commit_ms`](crate::group::GroupConfig::auto_commit_ms). If that is `None`, this method still commits every 5 s.
    /// Records that `recv` has returned before this call count as finished, and are committed too.
    ///
    /// A revoked partition is given up once its running job has finished and is committed, and the other partitions go on
    /// meanwhile. The job is aborted if it is still running after nine tenths of
    /// [`rebalance_timeout_ms`](crate::group::GroupConfig::rebalance_timeout_ms). The job of a [lost](crate::group::Event::Lost)
    /// partition is aborted at once. Canceling this method aborts all jobs. The record of an aborted job is delivered again.
    ///
    /// # Memory
    ///
    /// Records are copied to the heap until their jobs have finished. The partitions with a backlog share 16 MiB for that, and a
    /// partition that has used up its share is not fetched. With large batches the total can reach 64 MiB, plus one record for each
    /// partition in the responses that are already on their way. The next call continues with the records that are still queued.
    ///
    /// # Errors
    ///
    /// `limit` is 0, a job fails or panics, or [`recv`](Self::recv) or [`commit`](Self::commit) would fail. As with `recv`, the
    /// error of a partition follows the jobs of its earlier records.
    ///
    /// The first error is returned after the running jobs have finished and are committed. You can then call this method again,
    /// which retries a failed job. To drop a record, return `Ok` from its job. You can also [`seek`](Self::seek) past a failed
    /// record, unless the member has given up its partition meanwhile.
    ///
    /// An error can also follow the stop signal. If you call this method in a loop, pass a signal that stays ready once it has
    /// fired, such as `CancellationToken::cancelled`, and not `ctrl_c()` itself.
    pub async fn serve<F, E>(
        &mut self,
        limit: usize,
        stop: impl Future,
        start: impl FnMut(Fetched<'_>) -> F,
    ) -> Result<(), ServeError>
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Into<Box<dyn core::error::Error + Send + Sync>>,
    {
        let jobs = RunningJobs::new(limit)?;
        if self.machine.is_closing() {
            return Err(Error::from(Invalid::Closed).into());
        }
        let result = self.run_jobs(jobs, stop, start).await;
        match self.commit().await {
            // The records of a lost partition are delivered again, as after any other loss during this call.
            Ok(()) | Err(Error::PartitionsLost) => result,
            Err(error) => result.and(Err(error.into())),
        }
    }

    /// Runs jobs until `stop` or an error, and then waits for the running jobs.
    async fn run_jobs<F, E>(
        &mut self,
        mut jobs: RunningJobs<GroupJob, Result<(), JobError>>,
        stop: impl Future,
        mut start: impl FnMut(Fetched<'_>) -> F,
    ) -> Result<(), ServeError>
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Into<JobError>,
    {
        let mut stop = pin!(stop);
        let mut scheduler = JobScheduler::new(&mut self.machine);
        let mut first_error = None;
        while !(scheduler.is_stopping() && jobs.is_empty()) {
            let stop = (!scheduler.is_stopping()).then_some(stop.as_mut());
            let has_room = jobs.has_room();
            let step = drive(&mut self.network, &mut scheduler, NEVER, |scheduler| {
                (scheduler.needs_attention() || (has_room && scheduler.can_start_job())).then_some(())
            });
            match jobs.next_event(stop, step).await {
                ServeLoopEvent::Consumer(_) => {
                    while jobs.has_room() {
                        let started =
                            scheduler.start_job(|id, record| (GroupJob { id, offset: record.offset }, start(record)));
                        let Some((record, job)) = started else { break };
                        jobs.spawn(record, async move { job.await.map_err(Into::into) });
                    }
                }
                ServeLoopEvent::JobEnded(job, result) => {
                    let result = result.unwrap_or_else(|panic| Err(panic.into()));
                    first_error = first_error.or(end_job(&mut scheduler, &job, result).err());
                }
                ServeLoopEvent::Stop => scheduler.stop(),
            }
            while let Some(id) = scheduler.take_job_to_abort() {
                jobs.abort_if(|job| job.id == id);
            }
            first_error = first_error.or(scheduler.take_error().map(ServeError::Consume));
        }
        first_error.map_or(Ok(()), Err)
    }
}

/// Reports the end of a job to the scheduler. Returns the job's error, unless the job was aborted.
fn end_job(
    scheduler: &mut JobScheduler<'_, '_>,
    job: &GroupJob,
    result: Result<(), JobError>,
) -> Result<(), ServeError> {
    let outcome = if result.is_ok() { JobOutcome::Succeeded } else { JobOutcome::Failed };
    let is_counted = scheduler.on_job_ended(job.id, outcome);
    match result {
        Err(error) if is_counted => {
            let topic = scheduler.topic(job.id);
            warn!("the job for offset {} of {}-{} has failed", job.offset, topic, job.id.partition);
            Err(ServeError::Job { topic: topic.into(), partition: job.id.partition, offset: job.offset, error })
        }
        _ => Ok(()),
    }
}

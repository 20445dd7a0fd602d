//! Runs the records of a share group as concurrent tokio tasks.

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

/// The brokers' default, until one has named its own.
const DEFAULT_LOCK_MS: u32 = 30_000;

/// A job's first renewal comes after this fraction of a lock, because a prefetched record may have only a sixteenth left.
const FIRST_RENEWAL: u32 = 32;
const RENEWALS_PER_LOCK: u32 = 3;

#[derive(Default)]
struct Jobs {
    tasks: JoinSet<AcknowledgeType>,
    running: Vec<Job>,
}

struct Job {
    task: Id,
    receipt: Receipt,
    /// `None` once its lock cannot be renewed. The job goes on, and its acknowledgement may fail.
    renew_at: Option<Instant>,
}

enum Event {
    Finished(Receipt, AcknowledgeType),
    Ending(Result<(), ConsumeError>),
    Other,
}

impl<N: Network, H: FnMut(&Acknowledged<'_>)> ShareConsumer<'_, N, H> {
    /// Runs up to `limit` jobs at a time, each in a tokio task, and renews their locks for as long as they take.
    ///
    /// `start` copies what it needs from a record, and returns the job. The job returns how to acknowledge the record; one
    /// that panics releases it. Once `stop` is ready, the running jobs finish and this returns. Then
    /// [`close`](Self::close) the consumer, which also reports failed acknowledgements. Canceling this aborts the jobs.
    ///
    /// For long jobs, set [`max_records`](crate::share::ShareConfig::max_records) to 1, so that no records wait here while
    /// other members are idle.
    ///
    /// # Errors
    ///
    /// `limit` is 0. Those of [`recv`](Self::recv) and [`acknowledge`](Self::acknowledge) come after the running jobs have
    /// finished.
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
        let (mut stop, mut jobs, mut end) = (pin!(stop), Jobs::default(), None);
        loop {
            if let Some(result) = end.take_if(|_| jobs.running.is_empty()) {
                return result;
            }
            self.renew_due(&mut jobs.running).await;
            let (pause, has_room) = (jobs.until_renewal(), end.is_none() && jobs.running.len() < limit);
            let next = async {
                if !has_room {
                    return Ok(self.run_for(pause).await.map(|()| None)?);
                }
                Ok(self.recv_timeout(pause).await?.map(|record| (record.receipt, start(record))))
            };
            let interruption = |context: &mut Context<'_>| match jobs.poll_finished(context) {
                Poll::Pending if end.is_none() => stop.as_mut().poll(context).map(|_| Event::Ending(Ok(()))),
                finished => finished,
            };
            let event = match unless(interruption, next).await {
                Ok(Ok(Some((receipt, job)))) => {
                    let renew_at = Some(Instant::now() + self.lock() / FIRST_RENEWAL);
                    jobs.running.push(Job { task: jobs.tasks.spawn(job).id(), receipt, renew_at });
                    Event::Other
                }
                Ok(Ok(None)) => Event::Other,
                Ok(Err(error)) => Event::Ending(Err(error)),
                Err(event) => event,
            };
            let ending = match event {
                Event::Finished(receipt, kind) => self.acknowledge(receipt, kind).await.err().map(|it| Err(it.into())),
                Event::Ending(result) => Some(result),
                Event::Other => None,
            };
            end = end.filter(Result::is_err).or(ending).or(end);
        }
    }

    /// Renews the locks that are due in one round trip.
    async fn renew_due(&mut self, running: &mut [Job]) {
        let now = Instant::now();
        let due = Vec::from_iter(running.iter_mut().filter(|job| job.renew_at.is_some_and(|at| at <= now)));
        if due.is_empty() {
            return;
        }
        let together = self.renew_all(Vec::from_iter(due.iter().map(|job| job.receipt))).await;
        for job in due {
            // One lost lock fails the renewals of its whole partition.
            let result = if together.is_ok() { together } else { self.renew(job.receipt).await };
            job.renew_at = result.ok().map(|()| now + self.lock() / RENEWALS_PER_LOCK);
            match result {
                Ok(()) | Err(Error::Unsupported(_)) => {}
                Err(error) => warn!("the lock of a running job cannot be renewed: {}", error),
            }
        }
    }

    fn lock(&self) -> Duration {
        Duration::from_millis(self.machine().lock_timeout_ms().unwrap_or(DEFAULT_LOCK_MS).into())
    }
}

impl Jobs {
    /// Rounded up, because the consumer counts whole milliseconds.
    fn until_renewal(&self) -> Duration {
        let first = self.running.iter().filter_map(|job| job.renew_at).min();
        first.map_or(Duration::MAX, |at| at.saturating_duration_since(Instant::now()) + Duration::from_millis(1))
    }

    fn poll_finished(&mut self, context: &mut Context<'_>) -> Poll<Event> {
        let Poll::Ready(Some(result)) = self.tasks.poll_join_next_with_id(context) else { return Poll::Pending };
        let (task, kind) = result.unwrap_or_else(|error| (error.id(), AcknowledgeType::RELEASE));
        let index = self.running.iter().position(|job| job.task == task);
        Poll::Ready(index.map_or(Event::Other, |index| Event::Finished(self.running.swap_remove(index).receipt, kind)))
    }
}

/// Runs `future`, unless the `interruption` is ready first.
async fn unless<T, E>(
    mut interruption: impl FnMut(&mut Context<'_>) -> Poll<E>,
    future: impl Future<Output = T>,
) -> Result<T, E> {
    let mut future = pin!(future);
    poll_fn(|context| match interruption(context) {
        Poll::Ready(event) => Poll::Ready(Err(event)),
        Poll::Pending => future.as_mut().poll(context).map(Ok),
    })
    .await
}

//! Decides when a pipeline flushes its producer, and when it commits its consumer's offsets.
//!
//! The consumer's auto-commit is off. Each commit follows a flush, and the pipeline returns no input until the commit has ended.

use crate::adapters::{GroupConsumer, Network, Producer};
use crate::error::Error;
use crate::group::{ConsumeError, Event};
use crate::producer::ProduceError;

/// Why a call to a [`Pipeline`](super::Pipeline) failed.
#[derive(Clone, Copy)]
pub(super) enum PipelineError {
    /// The consumer failed. The pipeline stays usable.
    Consume(ConsumeError),
    /// The producer failed. After [`ProduceError::Undelivered`], the pipeline commits nothing more.
    Produce(ProduceError),
}

impl From<ConsumeError> for PipelineError {
    fn from(error: ConsumeError) -> Self {
        PipelineError::Consume(error)
    }
}

/// Flushes and commits at an interval, and before the consumer gives up a partition.
pub(super) struct CommitSchedule {
    interval_ms: u64,
    /// The consumer's uptime at which the next commit is due.
    next_commit_at: u64,
    /// The error for outputs that were not delivered. Once it is set, nothing more is committed.
    undelivered_error: Option<ProduceError>,
}

impl CommitSchedule {
    pub fn new(interval_ms: u32) -> Self {
        CommitSchedule { interval_ms: interval_ms.into(), next_commit_at: 0, undelivered_error: None }
    }

    /// Whether the consumer has an input or an error that can be returned at once. This is not the case if a commit or a step
    /// of the consumer is due, or if a partition event has to be handled first.
    pub fn has_input(&mut self, consumer: &mut GroupConsumer<'_, impl Network>) -> bool {
        // A partition event is left to `wait_for_input`: polling would give up a revoked partition before it is committed.
        !self.is_commit_due(consumer) && consumer.has_event_without_step() && !consumer.machine.has_partition_event()
    }

    /// Waits until an input or an error is ready, and commits whenever a commit is due. Returns `false` if the wait or a commit
    /// times out.
    pub async fn wait_for_input<N: Network>(
        &mut self,
        consumer: &mut GroupConsumer<'_, N>,
        producer: &mut Producer<'_, N>,
        timeout_ms: u64,
    ) -> Result<bool, PipelineError> {
        let mut deadline = None;
        loop {
            if self.is_commit_due(consumer) {
                match self.commit(consumer, producer).await {
                    Err(PipelineError::Consume(ConsumeError::Client(error)))
                        if error.is_retriable() && consumer.machine.is_committing() =>
                    {
                        return Ok(false);
                    }
                    result => result?,
                }
            }
            if consumer.wait_for_event(0).await.is_none() {
                let now = consumer.machine.context().now();
                let deadline = *deadline.get_or_insert(now.saturating_add(timeout_ms));
                // The producer does no I/O while the consumer waits, so it is flushed first. The next Fetch is already in flight.
                self.flush_outputs(producer).await?;
                let wait_ms = deadline.min(self.next_commit_at).saturating_sub(now);
                if consumer.wait_for_event(wait_ms).await.is_none() {
                    if consumer.machine.context().now() >= deadline {
                        return Ok(false);
                    }
                    continue;
                }
            }
            if !consumer.machine.has_partition_event() {
                return Ok(true);
            }
            // Make a commit due now, because the next poll gives up the revoked partition.
            if let Ok(Event::Revoked { .. }) = consumer.machine.take_event() {
                self.next_commit_at = 0;
            }
        }
    }

    /// Marks the latest input as finished, waits until all outputs are stored, and commits.
    pub async fn commit<N: Network>(
        &mut self,
        consumer: &mut GroupConsumer<'_, N>,
        producer: &mut Producer<'_, N>,
    ) -> Result<(), PipelineError> {
        self.next_commit_at = 0;
        consumer.machine.finish_record();
        self.flush_and_commit_finished(consumer, producer).await
    }

    /// Flushes, commits the finished inputs, and leaves the group. It leaves even if the flush or the commit fails.
    pub async fn close<N: Network>(
        &mut self,
        consumer: &mut GroupConsumer<'_, N>,
        producer: &mut Producer<'_, N>,
    ) -> Result<(), PipelineError> {
        let result = if consumer.machine.is_closing() {
            self.flush_outputs(producer).await
        } else {
            consumer.machine.include_unchanged_positions_in_next_commit();
            self.flush_and_commit_finished(consumer, producer).await
        };
        let closed = consumer.close().await;
        result?;
        closed.map_err(|error| ConsumeError::from(error).into())
    }

    /// Flushes the outputs, commits the finished inputs, and schedules the next commit.
    async fn flush_and_commit_finished<N: Network>(
        &mut self,
        consumer: &mut GroupConsumer<'_, N>,
        producer: &mut Producer<'_, N>,
    ) -> Result<(), PipelineError> {
        self.flush_outputs(producer).await?;
        let result = consumer.commit_finished().await;
        // The next commit is scheduled even if this one was refused, for example for a deleted topic. Retrying at once would hold
        // up the other inputs.
        if !consumer.machine.is_committing() {
            self.next_commit_at = consumer.machine.context().now().saturating_add(self.interval_ms);
        }
        match result {
            // Losing the partitions is not an error, because their next owner processes the inputs again.
            Ok(()) | Err(Error::PartitionsLost) => Ok(()),
            Err(error) => Err(ConsumeError::from(error).into()),
        }
    }

    fn is_commit_due(&self, consumer: &mut GroupConsumer<'_, impl Network>) -> bool {
        self.undelivered_error.is_some() || consumer.machine.context().now() >= self.next_commit_at
    }

    async fn flush_outputs(&mut self, producer: &mut Producer<'_, impl Network>) -> Result<(), PipelineError> {
        let result = match self.undelivered_error {
            Some(error) => Err(error),
            None => producer.flush().await,
        };
        self.undelivered_error = result.err().filter(|error| matches!(error, ProduceError::Undelivered { .. }));
        result.map_err(PipelineError::Produce)
    }
}

//! Decides when a pipeline flushes its producer, and commits its consumer.
//!
//! The consumer's commits are manual. Each follows a flush, and no record is taken until it has ended.

use crate::adapters::{GroupConsumer, Network, Producer};
use crate::error::Error;
use crate::group::{ConsumeError, Event};
use crate::producer::ProduceError;
use crate::time::NEVER;
use core::fmt;

/// Why a call to a [`Pipeline`](super::Pipeline) failed.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum PipelineError {
    /// The consumer failed. The pipeline stays usable.
    Consume(ConsumeError),
    /// The producer failed. After [`ProduceError::Undelivered`] the pipeline commits nothing more, and repeats the error.
    /// Close it: its successor gets the inputs again.
    Produce(ProduceError),
}

impl fmt::Display for PipelineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PipelineError::Consume(error) => write!(f, "input: {error}"),
            PipelineError::Produce(error) => write!(f, "output: {error}"),
        }
    }
}

impl core::error::Error for PipelineError {}

impl From<Error> for PipelineError {
    fn from(error: Error) -> Self {
        PipelineError::Consume(error.into())
    }
}

pub(super) struct Checkpoints {
    interval_ms: u64,
    /// The consumer's uptime at which the next commit is due.
    due_at: u64,
    /// Whether the application may still be working on the latest input.
    has_open_input: bool,
    /// Why outputs are missing for good.
    loss: Option<ProduceError>,
}

impl Checkpoints {
    pub fn new(interval_ms: Option<u32>) -> Self {
        let interval_ms = interval_ms.map_or(NEVER, |ms| ms.max(1).into());
        Checkpoints { interval_ms, due_at: 0, has_open_input: false, loss: None }
    }

    /// Whether an input or an error can be taken, with nothing to do before.
    #[inline]
    pub fn has_input(&mut self, consumer: &mut GroupConsumer<'_, impl Network>) -> bool {
        // After a revocation, a poll would give the partition up.
        self.has_open_input = !self.is_due(consumer) && consumer.has_event() && !consumer.machine.has_change();
        self.has_open_input
    }

    /// Waits until an input or an error can be taken. Returns `false` after the timeout, or that of a commit.
    pub async fn wait<N: Network>(
        &mut self,
        consumer: &mut GroupConsumer<'_, N>,
        producer: &mut Producer<'_, N>,
        timeout_ms: u64,
    ) -> Result<bool, PipelineError> {
        let mut deadline = None;
        loop {
            if self.is_due(consumer) {
                match self.commit(consumer, producer).await {
                    Err(PipelineError::Consume(ConsumeError::Client(error))) if error.is_retriable() => {
                        return Ok(false);
                    }
                    result => result?,
                }
            }
            if consumer.wait_for_event(0).await.is_none() {
                let now = consumer.machine.context().now();
                let deadline = *deadline.get_or_insert(now.saturating_add(timeout_ms));
                // The producer rests while the consumer waits. The next Fetch is already on its way.
                self.flush(producer).await?;
                if consumer.wait_for_event(deadline.min(self.due_at).saturating_sub(now)).await.is_none() {
                    if consumer.machine.context().now() >= deadline {
                        return Ok(false);
                    }
                    continue;
                }
            }
            if !consumer.machine.has_change() {
                self.has_open_input = true;
                return Ok(true);
            }
            if let Ok(Event::Revoked { .. }) = consumer.machine.take() {
                self.due_at = 0;
            }
        }
    }

    /// Commits all inputs that were taken, once their outputs are stored.
    pub async fn commit<N: Network>(
        &mut self,
        consumer: &mut GroupConsumer<'_, N>,
        producer: &mut Producer<'_, N>,
    ) -> Result<(), PipelineError> {
        (self.due_at, self.has_open_input) = (0, false);
        self.flush(producer).await?;
        match consumer.commit().await {
            // The next owner of the partitions repeats the inputs.
            Ok(()) | Err(Error::PartitionsLost) => {}
            Err(error) => return Err(error.into()),
        }
        self.due_at = consumer.machine.context().now().saturating_add(self.interval_ms);
        Ok(())
    }

    /// Leaves the group, even if the last flush or commit fails.
    pub async fn close<N: Network>(
        &mut self,
        consumer: &mut GroupConsumer<'_, N>,
        producer: &mut Producer<'_, N>,
    ) -> Result<(), PipelineError> {
        let result = match self.has_open_input {
            true => self.flush(producer).await,
            false => self.commit(consumer, producer).await,
        };
        self.has_open_input = true; // a repeated call has nothing to commit
        result.and(consumer.close().await.map_err(Into::into))
    }

    #[inline]
    fn is_due(&self, consumer: &mut GroupConsumer<'_, impl Network>) -> bool {
        self.loss.is_some() || consumer.machine.context().now() >= self.due_at
    }

    async fn flush(&mut self, producer: &mut Producer<'_, impl Network>) -> Result<(), PipelineError> {
        let result = match self.loss {
            Some(loss) => Err(loss),
            None => producer.flush().await,
        };
        self.loss = result.err().filter(|error| matches!(error, ProduceError::Undelivered { .. }));
        result.map_err(PipelineError::Produce)
    }
}

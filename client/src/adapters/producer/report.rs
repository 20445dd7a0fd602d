//! Passes outcomes to the application's handler, and remembers what a later call or a drop has to report.

use crate::producer::{self, Delivery, Outcome, ProduceError};

/// What a producer remembers between calls, above all what it has yet to tell the application.
#[derive(Default)]
pub(crate) struct DeliveryReport {
    /// The failures that no call has returned yet.
    undelivered: Option<ProduceError>,
    /// The context of the first record in the latest `undelivered`.
    #[cfg(feature = "std")]
    first_undelivered: producer::FailureContext,
    /// The batches that a thread has stored, and that the handler has yet to see.
    #[cfg(feature = "std")]
    stored_batches: std::collections::VecDeque<producer::StoredBatchCopy>,
    /// The state of the queue after the latest flush.
    #[cfg(feature = "std")]
    queue_after_flush: Option<QueueSnapshot>,
    #[cfg(feature = "std")]
    pub thread: ThreadState,
}

/// Whether a thread drives the producer between the calls.
#[cfg(feature = "std")]
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum ThreadState {
    #[default]
    Absent,
    Active,
    /// The thread must not use the network, because the latest call that may wait was `disconnect`.
    Resting,
}

/// The state of a producer's queue. It changes whenever a record is accepted or gets its outcome.
#[cfg(feature = "std")]
#[derive(Clone, Copy, PartialEq)]
struct QueueSnapshot {
    record_count: usize,
    dequeued_batch_count: usize,
}

impl DeliveryReport {
    /// Passes each finished batch to the handler. Adds its records to `undelivered` if they were not stored and will not be sent
    /// again.
    pub fn drain_deliveries(
        &mut self,
        machine: &mut producer::Producer<'_>,
        handler: &mut Option<impl FnMut(&mut Delivery<'_, '_>)>,
    ) {
        #[cfg(feature = "std")]
        if let Some(handler) = handler {
            while let Some(batch) = self.stored_batches.pop_front() {
                handler(&mut batch.delivery());
            }
        }
        while let Some(mut delivery) = machine.delivery() {
            if let Some(handler) = handler {
                handler(&mut delivery);
            }
            let outcome = delivery.outcome();
            let (Outcome::Refused(cause) | Outcome::Unknown(cause)) = outcome else { continue };
            if delivery.is_sent_again() {
                continue;
            }
            #[cfg(feature = "std")]
            if self.undelivered.is_none() {
                self.first_undelivered = delivery.failure_context();
            }
            let totals = self.undelivered.get_or_insert(ProduceError::Undelivered { refused: 0, unknown: 0, cause });
            if let ProduceError::Undelivered { refused, unknown, .. } = totals {
                let count = if matches!(outcome, Outcome::Refused(_)) { refused } else { unknown };
                *count = count.saturating_add(delivery.count());
            }
        }
    }

    /// Removes and returns the failures that no call has returned yet.
    pub fn take_undelivered(&mut self) -> Option<ProduceError> {
        self.undelivered.take()
    }
}

/// For the owned producers.
#[cfg(feature = "std")]
impl DeliveryReport {
    /// The context of the first record in the latest [`ProduceError::Undelivered`].
    pub fn first_undelivered(&self) -> &producer::FailureContext {
        &self.first_undelivered
    }

    /// Moves the stored batches out of the producer, so that the records behind them need not wait for the handler.
    pub fn set_aside_stored_batches(&mut self, machine: &mut producer::Producer<'_>) {
        machine.take_stored_deliveries(|delivery| self.stored_batches.push_back(delivery.copy()));
    }

    pub fn on_flush_ended(&mut self, machine: &producer::Producer<'_>) {
        self.queue_after_flush = Some(QueueSnapshot::of(machine));
    }

    /// Whether a flush has already returned with exactly the records that are queued.
    pub fn is_unchanged_since_flush(&self, machine: &producer::Producer<'_>) -> bool {
        self.queue_after_flush == Some(QueueSnapshot::of(machine))
    }
}

#[cfg(feature = "std")]
impl QueueSnapshot {
    fn of(machine: &producer::Producer<'_>) -> Self {
        QueueSnapshot {
            record_count: machine.queued_record_count(),
            dequeued_batch_count: machine.dequeued_batch_count(),
        }
    }
}

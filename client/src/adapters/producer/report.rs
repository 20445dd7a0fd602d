//! Passes outcomes to the application's handler, and remembers what a later call has to report.

use crate::producer::{self, Delivery, Outcome, ProduceError};
use kafka_view::records::crc32c;

/// What a producer has yet to tell the application.
#[derive(Default)]
pub(crate) struct DeliveryReport {
    /// The failures that no call has returned yet.
    undelivered: Option<ProduceError>,
    /// The hash of the topic that has failed last.
    latest_topic_hash: u32,
    /// The context of the first record in the latest `undelivered`.
    #[cfg(feature = "std")]
    pub first_undelivered: producer::FailureContext,
}

impl DeliveryReport {
    /// Passes each finished batch to the handler. Adds its records to `undelivered` if they were not stored and will not be sent
    /// again.
    pub fn drain_deliveries(
        &mut self,
        machine: &mut producer::Producer<'_>,
        handler: &mut Option<impl FnMut(&mut Delivery<'_, '_>)>,
    ) {
        while let Some(mut delivery) = machine.delivery() {
            if let Some(handler) = handler {
                handler(&mut delivery);
            }
            if matches!(delivery.outcome(), Outcome::Stored { .. }) || delivery.is_sent_again() {
                continue;
            }
            #[cfg(feature = "std")]
            if self.undelivered.is_none() {
                self.first_undelivered = delivery.failure_context();
            } else if self.first_undelivered.topic != delivery.topic() {
                self.first_undelivered.has_other_topics = true;
            }
            self.latest_topic_hash = crc32c(delivery.topic().as_bytes());
            ProduceError::count(&mut self.undelivered, delivery.outcome(), delivery.count());
        }
    }

    /// The failures that no call has returned yet.
    #[cfg(feature = "std")]
    pub fn undelivered(&self) -> Option<ProduceError> {
        self.undelivered
    }

    /// Whether the latest of the failures that no call has returned yet is in this topic.
    pub fn is_latest_failed_topic(&self, topic: &str) -> bool {
        self.undelivered.is_some() && self.latest_topic_hash == crc32c(topic.as_bytes())
    }

    /// Removes and returns the failures that no call has returned yet.
    pub fn take_undelivered(&mut self) -> Option<ProduceError> {
        self.undelivered.take()
    }
}

//! Tells when `send` should wait although there is memory, so that records do not expire while they queue for a slow link.

use super::accumulator::RecordAccumulator;
use super::partitioner::Partitioner;
use crate::cluster::{Brokers, FAILURES_UNTIL_STUCK};
use crate::error::Error;
use crate::platform::IS_HOST;
use kafka_view::ErrorCode;

/// The link should carry the queue in this fraction of the delivery timeout. A batch's timeout starts with its first record, so
/// it has to cover the queue before the batch, the batch itself, and a retry.
const DELIVERY_TIMEOUT_DIVISOR: u32 = 4;

/// Whether the queue is too long for the link, and waiting would shorten it. A microcontroller's queue is too small for that.
pub(super) fn is_queue_too_long_for_link(
    brokers: &Brokers<'_>,
    partitioner: &Partitioner<'_>,
    accumulator: &RecordAccumulator<'_>,
) -> bool {
    let Some(timeout_ms) = accumulator.config().delivery_timeout_ms.filter(|_| IS_HOST) else { return false };
    let limit = accumulator.window.carried_len_in(timeout_ms / DELIVERY_TIMEOUT_DIVISOR);
    accumulator.pool.used_len() > limit && !has_outage(brokers, partitioner, accumulator)
}

/// Whether some records wait for the cluster, rather than for their turn on the link.
fn has_outage(brokers: &Brokers<'_>, partitioner: &Partitioner<'_>, accumulator: &RecordAccumulator<'_>) -> bool {
    let topics = &brokers.topics;
    let lacks_metadata = |topic| topics.error(topic).is_some() || brokers.context.last_error().is_some();
    let keeps_failing = |slot| {
        let sequencer = &accumulator.sequencers[slot];
        let is_stuck = sequencer.backoff.failures() >= FAILURES_UNTIL_STUCK.into();
        let lacks_replicas = matches!(sequencer.last_error(), Some(Error::Broker(_, ErrorCode::REQUEST_TIMED_OUT)));
        !sequencer.queue.is_empty() && (is_stuck || lacks_replicas || brokers.is_down(topics[slot].leader))
    };
    partitioner.topics_awaiting_metadata(brokers).any(lacks_metadata) || topics.partition_slots().any(keeps_failing)
}

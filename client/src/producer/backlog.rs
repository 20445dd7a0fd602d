//! Tells when `send` should wait although there is memory, so that records do not expire while they queue for a slow link.
//!
//! Each leader may keep a part of the queue, so that the records for a silent broker do not hold up those for the others.

use super::accumulator::RecordAccumulator;
use super::partitioner::RecordDestination;
use super::pool::BatchQueue;
use crate::cluster::{Brokers, FAILURES_UNTIL_STUCK};
use crate::error::Error;
use crate::slot::PartitionSlot;
use kafka_view::ErrorCode;

/// The link should carry the queue in this fraction of the delivery timeout. A batch's timeout starts with its first record, so
/// it has to cover the queue before the batch, the batch itself, and a retry.
const DELIVERY_TIMEOUT_DIVISOR: u32 = 4;

/// What makes the producer answer a record with [`Error::Full`].
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum QueueLimit {
    Memory,
    /// For a caller that can wait. A microcontroller's memory is too small for the link to matter.
    MemoryAndLink,
}

/// Whether the queue is too long for the link to take `len` more bytes, and waiting would shorten it. `unassigned` has the batches
/// that wait for the metadata of the destination's topic.
pub(super) fn is_queue_too_long_for_link(
    brokers: &Brokers<'_>,
    accumulator: &RecordAccumulator<'_>,
    unassigned: &BatchQueue,
    to: RecordDestination,
    len: usize,
) -> bool {
    let Some(timeout_ms) = accumulator.config().delivery_timeout_ms else { return false };
    let limit = accumulator.window.carried_len_in(timeout_ms / DELIVERY_TIMEOUT_DIVISOR);
    let pool = &accumulator.pool;
    if pool.used_len() <= limit {
        return false;
    }
    let Some(destination) = to.slot else {
        let is_metadata_coming = brokers.topics.error(to.topic).is_none() && brokers.context.last_error().is_none();
        return is_metadata_coming && !unassigned.is_empty();
    };
    if has_outage(brokers, accumulator, destination) {
        return false;
    }
    let mut total_len = 0;
    let mut leader_len = len;
    for (slot, partition) in brokers.topics.partitions() {
        let queued_len = pool.queue_len(&accumulator.sequencers[slot].queue);
        if queued_len == 0 || has_outage(brokers, accumulator, slot) {
            continue;
        }
        total_len += queued_len;
        if partition.leader == brokers.topics[destination].leader {
            leader_len += queued_len;
        }
    }
    total_len > limit && leader_len.saturating_mul(brokers.known_broker_count()) > limit
}

/// Whether a partition's records wait for the cluster, rather than for their turn on the link.
fn has_outage(brokers: &Brokers<'_>, accumulator: &RecordAccumulator<'_>, slot: PartitionSlot) -> bool {
    let sequencer = &accumulator.sequencers[slot];
    let is_stuck = sequencer.backoff.failures() >= FAILURES_UNTIL_STUCK.into();
    let lacks_replicas = matches!(sequencer.last_error(), Some(Error::Broker(_, ErrorCode::REQUEST_TIMED_OUT)));
    is_stuck || lacks_replicas || brokers.is_down(brokers.topics[slot].leader)
}

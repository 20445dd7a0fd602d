//! The producer ID, the epoch and the next sequence number of one partition.
//!
//! Sequence numbers are never reused within an epoch. To start again at 0, the partition bumps its epoch or gets a new ID.

use super::encoded_batch::{ProducerFields, sequence_after};
use super::producer_id::ProducerIdManager;

/// The producer ID, epoch and sequence number for a partition's next new batch.
#[derive(Clone, Copy)]
pub(super) struct SequenceState {
    producer_id: i64,
    epoch: i16,
    /// The first sequence number of the next new batch.
    sequence: i32,
    pending_reset: Option<SequenceReset>,
    /// Whether a batch in doubt has been repeated with this producer ID.
    has_resent_batch_in_doubt: bool,
}

/// What has to change before another batch gets sequence numbers. A new producer ID includes a new epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub(super) enum SequenceReset {
    Epoch,
    ProducerId,
}

impl SequenceState {
    pub const NEW: Self = SequenceState {
        producer_id: -1,
        epoch: -1,
        sequence: -1,
        pending_reset: Some(SequenceReset::Epoch),
        has_resent_batch_in_doubt: false,
    };

    /// The state for the ID, epoch and sequence number that an outbox has chosen.
    pub fn starting_at(fields: ProducerFields) -> Self {
        let ProducerFields { producer_id, epoch, sequence } = fields;
        SequenceState { producer_id, epoch, sequence, pending_reset: None, has_resent_batch_in_doubt: false }
    }

    pub fn needs_reset(&self) -> bool {
        self.pending_reset.is_some()
    }

    pub fn require_reset(&mut self, reset: SequenceReset, cause: &'static str) {
        if self.pending_reset < Some(reset) {
            debug!("producer {} needs a new {:?}, because {}", self.producer_id, reset, cause);
            self.pending_reset = Some(reset);
        }
    }

    /// Drops the producer ID, which another cluster may have given to another producer.
    pub fn on_cluster_replaced(&mut self) {
        self.require_reset(SequenceReset::Epoch, "the cluster has changed");
        self.producer_id = -1;
        self.epoch = -1;
    }

    /// Starts a new epoch if a reset is pending, and returns whether it did. If the reset needs another producer ID, this
    /// discards the current ID and returns `false`, so the caller has to try again once the new ID has arrived.
    pub fn try_start_new_epoch(&mut self, producer_ids: &mut ProducerIdManager) -> bool {
        let Some(reset) = self.pending_reset else { return false };
        let Some(current) = producer_ids.current() else { return false };
        let is_same_id = current.id == self.producer_id;
        let epoch = match self.epoch.checked_add(1) {
            _ if !is_same_id || current.id < 0 => current.first_epoch,
            Some(epoch) if reset == SequenceReset::Epoch => epoch,
            _ => {
                producer_ids.discard_id();
                return false;
            }
        };
        let has_repeated = self.has_resent_batch_in_doubt && is_same_id;
        *self = SequenceState {
            producer_id: current.id,
            epoch,
            sequence: 0,
            pending_reset: None,
            has_resent_batch_in_doubt: has_repeated,
        };
        true
    }

    /// Reserves the sequence numbers for `count` records, and returns the first.
    pub fn reserve_sequence_numbers(&mut self, count: usize) -> i32 {
        debug_assert!(!self.needs_reset(), "sequence numbers are never reused");
        let first = self.sequence;
        self.sequence = sequence_after(first, count);
        first
    }

    /// The header fields for a batch of this epoch that starts at `sequence`.
    pub fn producer_fields(&self, sequence: i32) -> ProducerFields {
        let SequenceState { producer_id, epoch, .. } = *self;
        ProducerFields { producer_id, epoch, sequence: if producer_id < 0 { -1 } else { sequence } }
    }

    pub fn on_batch_repeated(&mut self) {
        self.has_resent_batch_in_doubt = true;
    }

    pub fn has_resent_batch_in_doubt(&self) -> bool {
        self.has_resent_batch_in_doubt
    }
}

/// The tests include the limits that a simulation would need billions of records, or thousands of failures, to reach.
#[cfg(test)]
mod tests {
    use super::*;

    fn sequence_state(epoch: i16, sequence: i32) -> SequenceState {
        SequenceState { producer_id: 1, epoch, sequence, pending_reset: None, has_resent_batch_in_doubt: true }
    }

    #[test]
    fn the_sequence_wraps_to_zero_also_inside_a_batch() {
        for (sequence, expected) in [(i32::MAX - 3, i32::MAX), (i32::MAX - 2, 0), (i32::MAX, 2)] {
            let mut sequence_state = sequence_state(0, sequence);
            assert_eq!(
                [sequence_state.reserve_sequence_numbers(3), sequence_state.reserve_sequence_numbers(1)],
                [sequence, expected]
            );
        }
    }

    #[test]
    fn a_new_epoch_keeps_the_producer_id() {
        let mut sequence_state = sequence_state(4, 9);
        sequence_state.require_reset(SequenceReset::Epoch, "");
        assert!(
            sequence_state.try_start_new_epoch(&mut ProducerIdManager::known(1))
                && sequence_state.has_resent_batch_in_doubt()
        );
        assert!(matches!(sequence_state, SequenceState { producer_id: 1, epoch: 5, sequence: 0, .. }));
    }

    #[test]
    fn the_last_epoch_or_a_fenced_one_is_followed_by_a_new_producer_id() {
        for (epoch, reset) in [(i16::MAX, SequenceReset::Epoch), (0, SequenceReset::ProducerId)] {
            let mut sequence_state = sequence_state(epoch, 9);
            let mut producer_ids = ProducerIdManager::known(1);
            sequence_state.require_reset(reset, "");
            sequence_state.require_reset(SequenceReset::Epoch, "");
            assert!(!sequence_state.try_start_new_epoch(&mut producer_ids) && producer_ids.current().is_none());
            assert!(
                sequence_state.try_start_new_epoch(&mut ProducerIdManager::known(2))
                    && !sequence_state.has_resent_batch_in_doubt()
            );
            assert!(matches!(sequence_state, SequenceState { producer_id: 2, epoch: 0, sequence: 0, .. }));
        }
    }

    #[test]
    fn without_idempotence_all_numbers_are_minus_one() {
        let mut sequence_state = SequenceState::NEW;
        assert!(sequence_state.try_start_new_epoch(&mut ProducerIdManager::new(false)));
        assert!(matches!(
            sequence_state.producer_fields(7),
            ProducerFields { producer_id: -1, epoch: -1, sequence: -1 }
        ));
    }
}

//! The producer ID, epoch and sequence numbers of one partition.

use super::batch::{Numbers, sequence_after};
use super::identity::Identity;

#[derive(Clone, Copy)]
pub(super) struct Numbering {
    producer_id: i64,
    epoch: i16,
    /// The first sequence number of the next new batch.
    sequence: i32,
    renewal: Option<Renewal>,
    /// Whether a batch in doubt has been repeated with this producer ID.
    has_repeated: bool,
}

/// What has to change before another batch gets numbers. The later includes the earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub(super) enum Renewal {
    Epoch,
    ProducerId,
}

impl Numbering {
    pub const NEW: Self =
        Numbering { producer_id: -1, epoch: -1, sequence: -1, renewal: Some(Renewal::Epoch), has_repeated: false };

    /// The epoch that an outbox has chosen.
    pub fn of(Numbers { producer_id, epoch, sequence }: Numbers) -> Self {
        Numbering { producer_id, epoch, sequence, renewal: None, has_repeated: false }
    }

    pub fn needs_renewal(&self) -> bool {
        self.renewal.is_some()
    }

    pub fn require(&mut self, renewal: Renewal, cause: &'static str) {
        if self.renewal < Some(renewal) {
            debug!("producer {} needs a new {:?}, because {}", self.producer_id, renewal, cause);
            self.renewal = Some(renewal);
        }
    }

    /// Drops the numbers, which in another cluster may be another producer's.
    pub fn forget(&mut self) {
        self.require(Renewal::Epoch, "the cluster has changed");
        (self.producer_id, self.epoch) = (-1, -1);
    }

    /// Starts the required epoch, and returns whether it has. It discards the `identity` if that is used up.
    pub fn renew(&mut self, identity: &mut Identity) -> bool {
        let (Some(renewal), Some(current)) = (self.renewal, identity.current()) else { return false };
        let is_same_id = current.id == self.producer_id;
        let epoch = match self.epoch.checked_add(1) {
            _ if !is_same_id || current.id < 0 => current.first_epoch,
            Some(epoch) if renewal == Renewal::Epoch => epoch,
            _ => {
                identity.discard();
                return false;
            }
        };
        let has_repeated = self.has_repeated && is_same_id;
        *self = Numbering { producer_id: current.id, epoch, sequence: 0, renewal: None, has_repeated };
        true
    }

    /// Takes the sequence numbers for `count` records, and returns the first.
    pub fn take(&mut self, count: usize) -> i32 {
        debug_assert!(!self.needs_renewal(), "sequence numbers are never reused");
        let next = sequence_after(self.sequence, count);
        core::mem::replace(&mut self.sequence, next)
    }

    /// The numbers in the header of a batch of this epoch.
    pub fn numbers(&self, sequence: i32) -> Numbers {
        let Numbering { producer_id, epoch, .. } = *self;
        Numbers { producer_id, epoch, sequence: if producer_id < 0 { -1 } else { sequence } }
    }

    pub fn repeat(&mut self) {
        self.has_repeated = true;
    }

    pub fn has_repeated(&self) -> bool {
        self.has_repeated
    }
}

/// They include the limits that a simulation would need billions of records, or thousands of failures, to reach.
#[cfg(test)]
mod tests {
    use super::*;

    fn numbering(epoch: i16, sequence: i32) -> Numbering {
        Numbering { producer_id: 1, epoch, sequence, renewal: None, has_repeated: true }
    }

    #[test]
    fn the_sequence_wraps_to_zero_also_inside_a_batch() {
        for (sequence, expected) in [(i32::MAX - 3, i32::MAX), (i32::MAX - 2, 0), (i32::MAX, 2)] {
            let mut numbering = numbering(0, sequence);
            assert_eq!([numbering.take(3), numbering.take(1)], [sequence, expected]);
        }
    }

    #[test]
    fn a_new_epoch_keeps_the_producer_id() {
        let mut numbering = numbering(4, 9);
        numbering.require(Renewal::Epoch, "");
        assert!(numbering.renew(&mut Identity::known(1)) && numbering.has_repeated());
        assert!(matches!(numbering, Numbering { producer_id: 1, epoch: 5, sequence: 0, .. }));
    }

    #[test]
    fn the_last_epoch_or_a_fenced_one_is_followed_by_a_new_producer_id() {
        for (epoch, renewal) in [(i16::MAX, Renewal::Epoch), (0, Renewal::ProducerId)] {
            let (mut numbering, mut identity) = (numbering(epoch, 9), Identity::known(1));
            numbering.require(renewal, "");
            numbering.require(Renewal::Epoch, "");
            assert!(!numbering.renew(&mut identity) && identity.current().is_none());
            assert!(numbering.renew(&mut Identity::known(2)) && !numbering.has_repeated());
            assert!(matches!(numbering, Numbering { producer_id: 2, epoch: 0, sequence: 0, .. }));
        }
    }

    #[test]
    fn without_idempotence_all_numbers_are_minus_one() {
        let mut numbering = Numbering::NEW;
        assert!(numbering.renew(&mut Identity::new(false)));
        assert!(matches!(numbering.numbers(7), Numbers { producer_id: -1, epoch: -1, sequence: -1 }));
    }
}

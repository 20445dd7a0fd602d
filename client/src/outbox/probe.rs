//! Splits a batch in doubt that the link may not carry.
//!
//! Its first piece is a *probe*: a few records, in the same epoch. If the broker takes the probe, the repair goes on in pieces
//! that fit the send window. If the probe is out of order, the broker probably has the longer batch. That one is then *restored*
//! and sent with more time, so that the broker can confirm it. Only if that keeps failing is the round counted.

use super::checkpoint::Checkpoint;
use crate::producer::{Fit, MAX_REFUSED_PROBES};

/// What the piece of a repair is, or is going to be. It is not stored.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Piece {
    /// It comes from the stored checkpoint, and may be a probe for the rest of its lane.
    Recovered,
    /// A probe for the records before this number.
    ProbeFor(u64),
    /// The batch whose probe was out of order.
    Restored,
    Ordinary,
}

impl Piece {
    /// What limits its batch, if it is in doubt.
    pub fn fit(self) -> Fit {
        if matches!(self, Piece::ProbeFor(_)) { Fit::Probe } else { Fit::AsBefore }
    }

    /// The end of the longer batch to restore, should the piece be out of order.
    pub fn longer_end(self, checkpoint: &Checkpoint) -> Option<u64> {
        let round = &checkpoint.round;
        let end = match self {
            // Release `c303e06` kept an attempt whose first records it had dropped.
            Piece::Recovered if checkpoint.dropped > 0 => return None,
            Piece::Recovered => round.end,
            Piece::ProbeFor(end) => end,
            Piece::Restored | Piece::Ordinary => return None,
        };
        (end > round.attempt_end() && round.refused_probes < MAX_REFUSED_PROBES).then_some(end)
    }
}

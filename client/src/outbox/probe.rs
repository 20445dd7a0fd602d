//! Splits a batch in doubt that the link may not carry.
//!
//! Its first piece is a *probe*: a few records, in the same epoch. If the broker takes the probe, the repair goes on in pieces
//! that fit the send window. If the probe is out of order, the broker probably has the longer batch. That one is then *restored*
//! and sent with more time, so that the broker can confirm it. Only if that keeps failing is the round counted.

use super::checkpoint::Checkpoint;
use crate::producer::{Fit, MAX_REFUSED_PROBES};

/// What the piece of a repair is, or is going to be. It is not stored.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum PieceKind {
    /// It comes from the stored checkpoint, and may be a probe for the rest of its lane.
    Recovered,
    /// A probe for the records before this number.
    ProbeFor(u64),
    /// The batch whose probe was out of order.
    Restored,
    Ordinary,
}

impl PieceKind {
    /// What limits its batch, if it is in doubt.
    pub fn fit(self) -> Fit {
        if matches!(self, PieceKind::ProbeFor(_)) { Fit::Probe } else { Fit::AsBefore }
    }

    /// The end of the longer batch to restore, should the piece be out of order.
    pub fn longer_end(self, checkpoint: &Checkpoint) -> Option<u64> {
        let round = &checkpoint.round;
        let end = match self {
            // A checkpoint of release `c303e06` may hold an attempt whose first records were dropped.
            // Its longer batch would have other records than the one that the broker has.
            PieceKind::Recovered if checkpoint.dropped > 0 => return None,
            PieceKind::Recovered => round.end,
            PieceKind::ProbeFor(end) => end,
            PieceKind::Restored | PieceKind::Ordinary => return None,
        };
        (end > round.attempt_end() && round.refused_probes < MAX_REFUSED_PROBES).then_some(end)
    }
}

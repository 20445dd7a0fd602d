//! Splits a batch that may be too large for the network link, or whose partition accepts no records.
//!
//! The batch's first piece is a *probe*: its first few records, sent in the batch's epoch if the batch is in doubt. If the
//! broker accepts the probe, the repair continues in pieces that fit the send window. If the broker refuses the probe as out of
//! order, it probably has the original batch. The original is then *restored*: it is rebuilt and sent with more time, so that
//! the broker can confirm it. Only if that keeps failing does the round count as possible duplicates.

use super::checkpoint::Checkpoint;
use crate::producer::{MAX_REFUSED_PROBES, RetryHistory};

/// The role of the current or next piece of a repair. It is not stored.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum RepairPieceKind {
    /// The piece comes from the stored checkpoint, and may be a probe.
    FromCheckpoint,
    Probe,
    /// The original batch, which is sent again because its probe was refused as out of order.
    RestoredBatch,
    Ordinary,
}

impl RepairPieceKind {
    /// The history of the piece's batch, if the piece is in doubt.
    pub fn retry_history(self) -> RetryHistory {
        match self {
            RepairPieceKind::Probe => RetryHistory::NEW,
            RepairPieceKind::RestoredBatch => RetryHistory::RESTORED,
            RepairPieceKind::FromCheckpoint | RepairPieceKind::Ordinary => RetryHistory::REBUILT,
        }
    }

    /// Returns the record number at which the original batch ends, if the piece may be a probe. That batch is restored if the
    /// broker refuses the piece as out of order.
    pub fn restorable_end(self, checkpoint: &Checkpoint) -> Option<u64> {
        let round = &checkpoint.round;
        let end = match self {
            // A stored checkpoint may hold an attempt whose first records were dropped.
            // The restored batch would have other records than the batch that the broker has.
            RepairPieceKind::FromCheckpoint if checkpoint.dropped > 0 => return None,
            RepairPieceKind::FromCheckpoint | RepairPieceKind::Probe => round.probed_batch_end,
            RepairPieceKind::RestoredBatch | RepairPieceKind::Ordinary => return None,
        };
        (end > round.attempt_end() && round.refused_probes < MAX_REFUSED_PROBES).then_some(end)
    }
}

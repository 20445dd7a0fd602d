//! Splits a batch in doubt that the link may not carry.
//!
//! Its first piece is a *probe*: a few records, in the same epoch. If the broker takes the probe, the repair goes on in pieces
//! that fit the send window. If the probe is out of order, the broker probably has the longer batch. That one is then *restored*
//! and sent with more time, so that the broker can confirm it. Only if that keeps failing is the round counted.
//!
//! None of this is stored. After a start, a piece that is out of order is restored to the rest of its lane, which is the
//! batch that the whole round had.

use super::checkpoint::Checkpoint;
use crate::producer::{Fit, MAX_REFUSED_PROBES};

pub(super) struct Prober {
    /// Whether the link has lost a batch of this round, so that each lane in doubt starts with a probe.
    suspects_link: bool,
    piece: Piece,
    refused_probes: u8,
}

/// What the piece in doubt is, or is going to be.
#[derive(Clone, Copy)]
enum Piece {
    /// It comes from the stored checkpoint, and may be a probe.
    Recovered,
    /// A probe for the records before this number.
    ProbeFor(u64),
    Other,
}

impl Prober {
    pub const AFTER_START: Self = Prober { suspects_link: false, piece: Piece::Recovered, refused_probes: 0 };
    pub const FOR_NEW_ROUND: Self = Prober { piece: Piece::Other, ..Self::AFTER_START };

    /// What limits the next piece in doubt.
    pub fn fit(&self) -> Fit {
        if matches!(self.piece, Piece::ProbeFor(_)) { Fit::Probe } else { Fit::AsBefore }
    }

    pub fn suspect_link(&mut self) {
        self.suspects_link = true;
    }

    /// Starts a lane that may be in doubt, in a round that ends before `round_end`.
    pub fn start_lane(&mut self, round_end: u64) {
        self.piece = if self.suspects_link { Piece::ProbeFor(round_end) } else { Piece::Other };
        self.refused_probes = 0;
    }

    /// Starts a piece in a new epoch.
    pub fn start_piece(&mut self) {
        self.piece = Piece::Other;
        self.refused_probes = 0;
    }

    /// Replaces the piece that ends before `piece_end` with a probe.
    pub fn probe(&mut self, piece_end: u64) {
        self.piece = Piece::ProbeFor(piece_end);
    }

    /// The end of the longer batch to restore, if the checkpoint's piece is out of order.
    pub fn longer_end(&self, checkpoint: &Checkpoint) -> Option<u64> {
        let end = match self.piece {
            // Release `c303e06` kept an attempt whose first records it had dropped.
            Piece::Recovered if checkpoint.dropped > 0 => return None,
            Piece::Recovered => checkpoint.round.end,
            Piece::ProbeFor(end) => end,
            Piece::Other => return None,
        };
        (end > checkpoint.round.attempt_end() && self.refused_probes < MAX_REFUSED_PROBES).then_some(end)
    }

    pub fn restore(&mut self) {
        self.piece = Piece::Other;
        self.refused_probes += 1;
    }
}

//! What an outbox says about itself.

use super::checkpoint::Checkpoint;
use super::log::{Log, Place};
use super::storage::Storage;
use crate::error::Error;
use core::fmt;

/// The backlog of an outbox, and what has become of its records. The counters are stored, and so cover its whole life.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Status {
    /// The records that wait, including those that are being forwarded.
    pub records: u64,
    /// The bytes of storage from the oldest of them to the end of the log.
    pub bytes: u64,
    /// The bytes of storage that can still take records.
    pub free_bytes: u64,
    /// How long ago the oldest of them was accepted, if the date was known then and is known now.
    pub age_ms: Option<u64>,
    /// Why they do not move, if they do not.
    pub obstacle: Option<Obstacle>,
    /// The records that were ever accepted. It is also the [number](super::StoredRecord::number) of the next one.
    pub accepted: u64,
    /// The records that the cluster may have more than once. They are counted before they are sent again, a round at a time:
    ///
    /// - Their outcome was unknown, and the broker may have forgotten the producer: their timestamps are older than about 22
    ///   hours, or there is no wall clock. With `log_append_time`, the time since they were first sent counts instead.
    /// - Their outcome was unknown, and then they were refused, or could not be sent in the same batches again.
    /// - The storage is damaged where it may have said what was sent.
    pub possible_duplicates: u64,
    /// The records that the cluster would never take.
    pub refused: u64,
    /// The records that made room with [`WhenFull::DropOldest`](super::WhenFull::DropOldest). Those in flight may be stored.
    pub dropped: u64,
    /// The records that could not be read when their turn came.
    pub damaged: u64,
}

impl Status {
    /// The status of a log whose oldest waiting record is at `place`.
    pub(super) fn of(log: &Log<'_, impl Storage>, checkpoint: &Checkpoint, place: Place) -> Self {
        let records = log.end().saturating_sub(checkpoint.cursor);
        Status {
            records,
            bytes: if records > 0 { log.len_from(place) } else { 0 },
            free_bytes: log.free_len(),
            age_ms: None,
            obstacle: None,
            accepted: log.end(),
            possible_duplicates: checkpoint.possible_duplicates,
            refused: checkpoint.refused,
            dropped: checkpoint.dropped,
            damaged: checkpoint.damaged.wrapping_add(checkpoint.round.missing),
        }
    }
}

/// Why the records of an outbox do not move. It keeps trying in each case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Obstacle {
    /// The link or a broker is down, which passes by itself.
    Outage(Error),
    /// An operator has to repair something, such as a password, a permission, or a missing topic or partition.
    Fault(Error),
    /// The bootstrap list leads to another cluster than the one that the outbox is bound to. See `Outbox::bind`.
    OtherCluster,
    /// The handler does not take a record that the cluster has refused with this error.
    Handler(Error),
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Obstacle::Outage(error) | Obstacle::Fault(error) => error.fmt(f),
            Obstacle::OtherCluster => f.write_str("the cluster is not the one that got the earlier records"),
            Obstacle::Handler(error) => write!(f, "a refused record cannot be set aside: {error}"),
        }
    }
}

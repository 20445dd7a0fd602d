//! The backlog and the counters that an outbox reports.

use super::checkpoint::Checkpoint;
use super::log::{LogPosition, SectorLog};
use super::obstacle::Obstacle;
use super::storage::Storage;

/// The backlog of an outbox, and what has become of its records. The counters are stored, and so cover its whole life.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Status {
    /// The records that wait, including those that are being forwarded.
    pub records: u64,
    /// The bytes of storage from the oldest waiting record to the end of the log.
    pub bytes: u64,
    /// The bytes of storage that are still free for records.
    pub free_bytes: u64,
    /// How long ago the oldest waiting record was accepted, if the date was known then and is known now.
    pub age_ms: Option<u64>,
    /// Why the waiting records cannot be forwarded, if they cannot.
    pub obstacle: Option<Obstacle>,
    /// The records that were ever accepted. It is also the [number](super::StoredRecord::number) of the next one.
    pub accepted: u64,
    /// The records that the cluster may have more than once. They are counted before they are sent again, a round at a time:
    ///
    /// - Their outcome was unknown, and the broker may have forgotten the producer: their timestamps or their first attempt are
    ///   older than about 22 hours, or there is no wall clock. With `log_append_time`, only the first attempt counts.
    /// - Their outcome was unknown, then their batch was refused or could not be built again, and the broker did not accept its
    ///   first part either.
    /// - Their topic had fewer partitions than before, so they were partitioned again.
    /// - `bind` or `refuse_next` interrupted their round.
    /// - The storage is damaged where it may have said what was sent.
    pub possible_duplicates: u64,
    /// The records that have left the outbox because the cluster would never accept them.
    pub refused: u64,
    /// The records that [`WhenFull::DropOldest`](super::WhenFull::DropOldest) has discarded. The cluster may have any that
    /// were in flight.
    pub dropped: u64,
    /// The records that could not be read when they were due to be forwarded.
    pub damaged: u64,
    /// The records at the end of a disk's log that the latest start has discarded, because an entry before them was torn.
    /// They were not confirmed, unless the disk is damaged there. This number is not stored.
    pub discarded: u64,
}

impl Status {
    /// The status of a log whose oldest waiting record is at `position`.
    pub(super) fn of(
        log: &SectorLog<'_, impl Storage>,
        checkpoint: &Checkpoint,
        position: LogPosition,
        discarded: u16,
    ) -> Self {
        let records = log.next_record_number().saturating_sub(checkpoint.cursor);
        Status {
            records,
            bytes: if records > 0 { log.byte_len_from(position) } else { 0 },
            free_bytes: log.free_len(),
            age_ms: None,
            obstacle: None,
            accepted: log.next_record_number(),
            possible_duplicates: checkpoint.possible_duplicates,
            refused: checkpoint.refused,
            dropped: checkpoint.dropped,
            damaged: checkpoint.damaged.wrapping_add(checkpoint.round.unreadable_records),
            discarded: discarded.into(),
        }
    }
}

//! Detects a job that repeatedly outlasts the member's session timeout. A job is the application's work on one record.
//!
//! The member then loses its partitions before it can commit the job's record. Without an error, the application would get the
//! same record again forever.

use crate::consumer::Consumer;
use crate::error::Error;
use crate::fetched::FetchPosition;
use crate::slot::{PartitionSlot, TopicSlot};

/// Remembers the record of the latest job that has outlasted a session.
pub(super) struct LongJobDetector(Option<LongJobRecord>);

/// Identifies a record without a `PartitionSlot`, because the member loses its slots with the session.
#[derive(Clone, Copy)]
struct LongJobRecord {
    topic: TopicSlot,
    partition: i32,
    /// The consumer's position before the record.
    offset: i64,
}

impl LongJobDetector {
    pub const NONE: Self = LongJobDetector(None);

    /// Handles a session that has ended while the application was busy. `latest` is the partition of the application's latest
    /// record, and the position before that record.
    ///
    /// Reports `JobTooLong` if the member has not moved past the record during which the previous session ended.
    pub fn on_session_lost(&mut self, consumer: &mut Consumer<'_>, latest: Option<(PartitionSlot, FetchPosition)>) {
        let Some((slot, FetchPosition { offset, .. })) = latest else { return };
        if is_committed(consumer, slot, offset) {
            return;
        }
        let metadata = consumer.topics()[slot];
        let previous = self.0;
        self.0 = Some(LongJobRecord { topic: metadata.topic, partition: metadata.index, offset });
        let Some(previous) = previous else { return };
        let Some(previous_slot) = consumer.topics().find_partition(previous.topic, previous.partition) else { return };
        let reached = if previous_slot == slot { Some(offset) } else { consumer.position(previous_slot) };
        let has_passed = reached.is_some_and(|reached| reached > previous.offset);
        if !has_passed && !is_committed(consumer, previous_slot, previous.offset) {
            consumer.context().report_error(Error::JobTooLong);
        }
    }
}

/// Whether the group's offset covers the record at `offset`.
fn is_committed(consumer: &mut Consumer<'_>, slot: PartitionSlot, offset: i64) -> bool {
    consumer.offsets().committed(slot).is_some_and(|committed| committed > offset)
}

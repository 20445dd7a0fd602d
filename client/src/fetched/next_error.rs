//! Holds the error that a consumer's next poll returns, and detects topics and partitions that do not exist.

use super::consume_error::{ConsumeError, PartitionError};
use crate::cluster::{Brokers, Context, TopicCache};
use crate::error::Error;
use crate::slot::{PartitionSlot, TopicSlot};
use crate::time::NEVER;
use core::task::Poll;
use kafka_view::ErrorCode;

/// The error that the application gets next. There is at most one at a time.
pub(crate) struct NextConsumeError {
    /// When to report a topic or partition that does not exist.
    report_missing_at: u64,
    error: Option<ConsumeError>,
    /// The revision of the `TopicCache` at the latest search for missing topics. The search is repeated when the revision
    /// changes.
    checked_revision: Option<usize>,
    /// Whether the latest check found a topic without metadata.
    needs_metadata_refresh: bool,
}

/// A topic or partition that the consumer uses, but the cluster lacks.
#[derive(Clone, Copy)]
struct MissingPartition {
    topic: TopicSlot,
    /// -1 if the whole topic is missing.
    index: i32,
}

/// Who chooses a consumer's partitions.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum AssignedBy {
    Application,
    /// The group's coordinator. A slot may then still hold a revoked partition, so a missing partition is not an error.
    Coordinator,
}

impl NextConsumeError {
    pub(super) const NONE: Self = NextConsumeError {
        report_missing_at: NEVER,
        error: None,
        checked_revision: None,
        needs_metadata_refresh: false,
    };

    pub fn is_empty(&self) -> bool {
        self.error.is_none()
    }

    #[cfg(feature = "std")]
    pub fn peek(&self) -> Option<&ConsumeError> {
        self.error.as_ref()
    }

    pub fn set(&mut self, error: ConsumeError) {
        debug_assert!(self.is_empty(), "{error} would replace another error");
        self.error = Some(error);
    }

    /// Ready if there is an error. If none is set, it adopts the error that the cluster has reported.
    pub fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.error.is_none() {
            self.error = context.take_error().map(ConsumeError::Client);
        }
        if self.error.is_some() { Poll::Ready(()) } else { Poll::Pending }
    }

    /// Removes and returns the error. If there is none, it returns the client's latest error, or else a timeout.
    pub fn take(&mut self, context: &Context<'_>) -> ConsumeError {
        let error = self.error.take().unwrap_or(context.last_error_or_timeout().into());
        self.fail_if_corrupt(context);
        error
    }

    /// Puts [`Error::Internal`] ahead of the buffered records once the client's tables may be corrupt.
    pub fn fail_if_corrupt(&mut self, context: &Context<'_>) {
        if context.are_tables_corrupt() {
            self.error = Some(Error::Internal.into());
        }
    }

    /// Whether the error says that a partition's position was out of range.
    pub fn is_out_of_range(&self, topics: &TopicCache<'_>, slot: PartitionSlot) -> bool {
        let Some(ConsumeError::OutOfRange { topic, partition, .. }) = &self.error else { return false };
        topic.slot(topics) == Some(topics[slot].topic) && *partition == topics[slot].index
    }

    /// Discards an error about the position of partition `index`. With `None`, any partition of the topic matches.
    ///
    /// An application that acted on such an error after a seek would undo the seek.
    pub fn discard_position_error(&mut self, topics: &TopicCache<'_>, slot: TopicSlot, index: Option<i32>) {
        use ConsumeError::{BadResponse, NoOffset, OutOfRange, Truncated, Unreadable};
        if let Some(
            OutOfRange { topic, partition, .. }
            | Truncated { topic, partition, .. }
            | Unreadable { topic, partition, .. }
            | BadResponse { topic, partition, .. }
            | NoOffset { topic, partition },
        ) = &self.error
        {
            if topic.slot(topics) == Some(slot) && index.is_none_or(|index| index == *partition) {
                self.error = None;
            }
        }
    }

    /// Reports a topic or partition that is still missing after its grace period. The delay lets a new topic appear.
    pub fn report_missing_topics(&mut self, brokers: &mut Brokers<'_>, assigned_by: AssignedBy) {
        if self.checked_revision == Some(brokers.topics.revision()) {
            if self.needs_metadata_refresh {
                brokers.request_metadata_refresh();
            }
            if brokers.context.poll_timer(self.report_missing_at).is_pending() {
                return;
            }
        }
        let missing = self.find_missing_partition(brokers, assigned_by);
        self.checked_revision = Some(brokers.topics.revision());
        let Some(missing) = missing else {
            self.report_missing_at = NEVER;
            return;
        };
        let timeout_ms = match missing.index {
            #[cfg(feature = "std")]
            0.. => brokers.context.new_topic_timeout_ms(),
            _ => brokers.missing_topic_timeout_ms(missing.topic),
        };
        let context = &mut brokers.context;
        self.report_missing_at = self.report_missing_at.min(context.time_after_ms(timeout_ms));
        if context.poll_timer(self.report_missing_at).is_ready() && self.is_empty() {
            let error = PartitionError::Broker(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            self.set(error.as_consume_error_by_index(&brokers.topics, missing.topic, missing.index, -1));
            self.report_missing_at = NEVER;
            self.checked_revision = None;
        }
    }

    /// Finds a missing topic or partition. It also reports the errors of topics, and asks for metadata where that is lacking.
    fn find_missing_partition(
        &mut self,
        brokers: &mut Brokers<'_>,
        assigned_by: AssignedBy,
    ) -> Option<MissingPartition> {
        let mut missing = None;
        self.needs_metadata_refresh = false;
        for topic in brokers.topics.slots() {
            let topics = &mut brokers.topics;
            let partition_count = topics.partition_count(topic);
            let error = topics.error(topic);
            if topics.is_missing(topic) {
                missing = Some(MissingPartition { topic, index: -1 });
            } else {
                topics.clear_error(topic);
                if topics.is_retired(topic) {
                    continue;
                }
                if assigned_by == AssignedBy::Application && partition_count > 0 {
                    let mut indexes = topics.partitions_of(topic).map(|(_, metadata)| metadata.index);
                    if let Some(index) = indexes.find(|index| *index as usize >= partition_count) {
                        missing = Some(MissingPartition { topic, index });
                    }
                }
            }
            if let Some(error) = error {
                brokers.context.report_error(error);
            }
            if partition_count == 0 || error.is_some() {
                brokers.request_metadata_refresh();
            }
            self.needs_metadata_refresh |= partition_count == 0 || brokers.topics.is_missing(topic);
        }
        missing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_an_invalid_slot_an_error_always_precedes_the_records() {
        let context = Context::at(0);
        let mut next_error = NextConsumeError::NONE;
        next_error.fail_if_corrupt(&context);
        assert!(next_error.is_empty());

        context.corrupt();
        next_error.fail_if_corrupt(&context);
        assert_eq!(next_error.take(&context), ConsumeError::Client(Error::Internal));
        assert!(!next_error.is_empty());
    }
}

//! The error that a consumer's next poll returns.

use super::consume_error::{ConsumeError, Problem};
use crate::cluster::{Brokers, Context, Topics};
use crate::platform::{HostOnly, IS_HOST};
use crate::slot::{PartitionSlot, TopicSlot};
use crate::time::NEVER;
use core::task::Poll;
use kafka_view::ErrorCode;

pub(crate) struct NextError {
    /// When to report a topic or partition that does not exist.
    missing_at: u64,
    error: Option<ConsumeError>,
    checked: HostOnly<Checked>,
}

/// The latest look at the topics. Another one would find the same.
struct Checked {
    revision: u64,
    needs_refresh: bool,
}

/// Who chooses a consumer's partitions.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum AssignedBy {
    Application,
    /// A slot may hold a revoked partition, which need not exist.
    Coordinator,
}

impl NextError {
    pub(super) const NONE: Self = NextError { missing_at: NEVER, error: None, checked: HostOnly::NONE };

    pub fn is_none(&self) -> bool {
        self.error.is_none()
    }

    pub fn set(&mut self, error: ConsumeError) {
        debug_assert!(self.is_none(), "{error} would replace another error");
        self.error = Some(error);
    }

    /// Ready if there is an error. Without one, it takes the cluster's error.
    pub fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.error.is_none() {
            self.error = context.take_error().map(ConsumeError::Client);
        }
        if self.error.is_some() { Poll::Ready(()) } else { Poll::Pending }
    }

    /// Takes the error, or else the best explanation for the lack of a record.
    pub fn take(&mut self, context: &Context<'_>) -> ConsumeError {
        self.error.take().unwrap_or(context.cause().into())
    }

    /// Whether the error says that a partition's position was out of range.
    pub fn is_out_of_range(&self, topics: &Topics<'_>, slot: PartitionSlot) -> bool {
        let Some(ConsumeError::OutOfRange { topic, partition, .. }) = &self.error else { return false };
        topic.slot(topics) == Some(topics[slot].topic) && *partition == topics[slot].index
    }

    /// Drops an error about the position of a partition, or of any in the topic. Acting on it would undo a seek.
    pub fn forget_position(&mut self, topics: &Topics<'_>, slot: TopicSlot, index: Option<i32>) {
        use ConsumeError::{NoOffset, OutOfRange, Truncated, Unreadable};
        if let Some(
            OutOfRange { topic, partition, .. }
            | Truncated { topic, partition, .. }
            | Unreadable { topic, partition, .. }
            | NoOffset { topic, partition },
        ) = &self.error
        {
            if topic.slot(topics) == Some(slot) && index.is_none_or(|index| index == *partition) {
                self.error = None;
            }
        }
    }

    /// Looks for what the cluster lacks, and reports it unless it appears soon: it may just have been created.
    pub fn check_topics(&mut self, brokers: &mut Brokers<'_>, assigned_by: AssignedBy) {
        if let Some(checked) = self.checked.get().filter(|checked| Some(checked.revision) == brokers.topics.revision())
        {
            if checked.needs_refresh {
                brokers.refresh();
            }
            if brokers.context.poll_timer(self.missing_at).is_pending() {
                return;
            }
        }
        let (mut missing, mut needs_refresh) = (None, false);
        for slot in brokers.topics.slots() {
            let topics = &mut brokers.topics;
            let (count, error) = (topics.partition_count(slot), topics.error(slot));
            if topics.is_missing(slot) {
                missing = Some((slot, -1));
            } else {
                topics.clear_error(slot);
                if topics.is_retired(slot) {
                    continue;
                }
                if assigned_by == AssignedBy::Application {
                    let mut partitions = topics.partitions_of(slot).map(|(_, found)| found.index);
                    let beyond = partitions.find(|index| (1..=*index as usize).contains(&count));
                    missing = beyond.map(|index| (slot, index)).or(missing);
                }
            }
            if let Some(error) = error {
                brokers.context.report(error);
            }
            if count == 0 || error.is_some() {
                brokers.refresh();
            }
            needs_refresh |= IS_HOST && (count == 0 || brokers.topics.is_missing(slot));
        }
        self.checked = HostOnly::from_option(|| Some(Checked { revision: brokers.topics.revision()?, needs_refresh }));
        let Some((topic, partition)) = missing else {
            self.missing_at = NEVER;
            return;
        };
        let context = &mut brokers.context;
        self.missing_at = self.missing_at.min(context.after(context.config().request_timeout_ms));
        if context.poll_timer(self.missing_at).is_ready() && self.is_none() {
            self.set(Problem::Refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION).of(&brokers.topics, topic, partition, -1));
            (self.missing_at, self.checked) = (NEVER, HostOnly::NONE);
        }
    }
}

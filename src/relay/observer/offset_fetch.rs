//! The reports of an OffsetFetch response.

use super::stream::{Reporter, Reports, failure};
use crate::messages::offset_fetch::{
    CommittedOffset, OffsetFetchResponseEvent as Event, OffsetFetchResponsePartitionView, OffsetFetchResponseView,
};
use crate::relay::name::Name;
use crate::relay::report::{MissCause, Report};
use crate::{ErrorCode, Str, Uuid};

/// The current topic. Its name has left the window by the time that its partitions arrive.
#[derive(Default)]
pub(in crate::relay) struct OffsetFetch {
    topic_name: Name,
    topic_id: Uuid,
}

impl OffsetFetch {
    fn report_partition(&self, partition: Option<OffsetFetchResponsePartitionView<'_>>, reports: &mut Reports<'_>) {
        let Some(partition) = partition else { return };
        let group_id = reports.group_id.as_ref().map(Name::as_str);
        let committed = CommittedOffset::new(group_id, self.topic_name.as_str(), self.topic_id, &partition);
        reports.observer.observe(group_id, Report::Committed(committed));
    }
}

impl Reporter for OffsetFetch {
    type Message = OffsetFetchResponseView<'static>;

    #[inline]
    fn event(&mut self, event: &Event<'_>, reports: &mut Reports<'_>) -> Result<(), MissCause> {
        match event {
            Event::OffsetFetchResponse(response) => report_error(response.error_code(), reports),
            Event::OffsetFetchResponseGroup(group) => {
                remember(group.group_id(), reports.group_id.get_or_insert_default())?;
                report_error(group.error_code(), reports);
            }
            Event::OffsetFetchResponseTopic(topic) => remember(topic.name(), &mut self.topic_name)?,
            Event::OffsetFetchResponseTopics(topic) => {
                remember(topic.name(), &mut self.topic_name)?;
                self.topic_id = topic.topic_id().unwrap_or(self.topic_id);
            }
            Event::OffsetFetchResponsePartition(partition) => self.report_partition(partition.whole(), reports),
            Event::OffsetFetchResponsePartitions(partition) => {
                self.report_partition(partition.whole().map(|partition| partition.single()), reports);
            }
        }
        Ok(())
    }
}

fn report_error(code: Option<ErrorCode>, reports: &mut Reports<'_>) {
    if let Some((group_id, code)) = reports.group_id.as_ref().map(Name::as_str).zip(failure(code)) {
        reports.observer.observe(Some(group_id), Report::OffsetFetchFailed { group_id, code });
    }
}

/// Copies the name that an event has, if any.
fn remember(name: Option<Str<'_>>, copy: &mut Name) -> Result<(), MissCause> {
    if name.is_none_or(|name| copy.set(name)) { Ok(()) } else { Err(MissCause::NameTooLong) }
}

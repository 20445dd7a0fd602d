//! The reports of an OffsetFetch response.

use super::stream::{Observe, Reporter};
use crate::messages::offset_fetch::{
    CommittedOffset, OffsetFetchResponseEvent as Event, OffsetFetchResponsePartitionView, OffsetFetchResponseView,
};
use crate::relay::report::{MissCause, Report};
use crate::relay::requests_in_flight::{Name, copy_name};
use crate::{ErrorCode, Str, Uuid};

/// The current group and topic. Their names have left the window by the time that their partitions arrive.
pub(super) struct OffsetFetch {
    group_id: Name,
    topic_name: Name,
    topic_id: Uuid,
}

impl OffsetFetch {
    /// Starts on a response. Up to version 7, it needs the group ID of the request.
    pub(super) fn new(version: i16, group_id: Option<Name>) -> Result<Self, MissCause> {
        let group_id = if version <= 7 { group_id.ok_or(MissCause::NameTooLong)? } else { Name::new() };
        Ok(OffsetFetch { group_id, topic_name: Name::new(), topic_id: Uuid::ZERO })
    }

    fn group_id(&self) -> Str<'_> {
        self.group_id.as_slice().into()
    }

    fn report_partition(&self, partition: Option<OffsetFetchResponsePartitionView<'_>>, observe: Observe<'_>) {
        let Some(partition) = partition else { return };
        let topic_name = self.topic_name.as_slice().into();
        observe(Report::Committed(CommittedOffset::new(Some(self.group_id()), topic_name, self.topic_id, &partition)));
    }

    fn report_error(&self, code: Option<ErrorCode>, observe: Observe<'_>) {
        if let Some(code) = code.filter(|code| !code.is_ok()) {
            observe(Report::OffsetFetchFailed { group_id: self.group_id(), code });
        }
    }
}

impl Reporter for OffsetFetch {
    type Message = OffsetFetchResponseView<'static>;

    fn event(&mut self, event: Event<'_>, observe: Observe<'_>) -> Result<(), MissCause> {
        match event {
            Event::OffsetFetchResponse(response) => self.report_error(response.error_code(), observe),
            Event::OffsetFetchResponseGroup(group) => {
                remember(group.group_id(), &mut self.group_id)?;
                self.report_error(group.error_code(), observe);
            }
            Event::OffsetFetchResponseTopic(topic) => remember(topic.name(), &mut self.topic_name)?,
            Event::OffsetFetchResponseTopics(topic) => {
                remember(topic.name(), &mut self.topic_name)?;
                self.topic_id = topic.topic_id().unwrap_or(self.topic_id);
            }
            Event::OffsetFetchResponsePartition(partition) => self.report_partition(partition.whole(), observe),
            Event::OffsetFetchResponsePartitions(partition) => {
                self.report_partition(partition.whole().map(|partition| partition.single()), observe);
            }
        }
        Ok(())
    }
}

/// Copies the name that an event has, if any.
fn remember(name: Option<Str<'_>>, copy: &mut Name) -> Result<(), MissCause> {
    if let Some(name) = name {
        *copy = copy_name(name).ok_or(MissCause::NameTooLong)?;
    }
    Ok(())
}

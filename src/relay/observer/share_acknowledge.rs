//! The reports of a ShareAcknowledge response.

use super::stream::{Reporter, Reports, failure};
use crate::Uuid;
use crate::messages::share_acknowledge::{ShareAcknowledgeResponseEvent as Event, ShareAcknowledgeResponseView};
use crate::relay::report::{MissCause, Report};

#[derive(Default)]
pub(in crate::relay) struct ShareAcknowledge {
    /// The current topic.
    topic_id: Uuid,
}

impl Reporter for ShareAcknowledge {
    type Message = ShareAcknowledgeResponseView<'static>;

    #[inline]
    fn event(&mut self, event: &Event<'_>, reports: &mut Reports<'_>) -> Result<(), MissCause> {
        let topic_id = self.topic_id;
        match event {
            Event::ShareAcknowledgeResponse(response) => {
                if let Some(code) = failure(response.error_code()) {
                    reports.send(Report::ShareAcknowledgeFailed { code });
                }
            }
            Event::ShareAcknowledgeTopicResponse(topic) => self.topic_id = topic.topic_id().unwrap_or(topic_id),
            Event::PartitionData(partition) => {
                if let Some((partition_index, code)) = partition.partition_index().zip(failure(partition.error_code()))
                {
                    reports.send(Report::AcknowledgementFailed { topic_id, partition_index, code });
                }
            }
            Event::LeaderIdAndEpoch(_) | Event::NodeEndpoint(_) => {}
        }
        Ok(())
    }
}

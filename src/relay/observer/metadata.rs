//! The reports of a Metadata response.

use super::stream::{Reporter, Reports};
use crate::Uuid;
use crate::messages::metadata::{MetadataResponseEvent as Event, MetadataResponseView};
use crate::relay::report::{MissCause, Report};

#[derive(Default)]
pub(in crate::relay) struct Metadata;

impl Reporter for Metadata {
    type Message = MetadataResponseView<'static>;

    #[inline]
    fn event(&mut self, event: &Event<'_>, reports: &mut Reports<'_>) -> Result<(), MissCause> {
        if let Event::MetadataResponseTopic(topic) = event
            && topic.is_start()
        {
            let topic_name = topic.name().flatten().filter(|name| !name.is_empty());
            let topic_id = topic.topic_id().filter(|id| *id != Uuid::ZERO);
            reports.send(Report::Topic { topic_name, topic_id });
        }
        Ok(())
    }
}

//! The reports of a Metadata response.

use super::stream::{Observe, Reporter};
use crate::Uuid;
use crate::messages::metadata::{MetadataResponseEvent as Event, MetadataResponseView};
use crate::relay::report::{MissCause, Report};

pub(super) struct Metadata;

impl Reporter for Metadata {
    type Message = MetadataResponseView<'static>;

    fn event(&mut self, event: Event<'_>, observe: Observe<'_>) -> Result<(), MissCause> {
        if let Event::MetadataResponseTopic(topic) = event
            && topic.is_start()
        {
            let topic_name = topic.name().flatten().filter(|name| !name.is_empty());
            let topic_id = topic.topic_id().filter(|id| *id != Uuid::ZERO);
            observe(Report::Topic { topic_name, topic_id });
        }
        Ok(())
    }
}

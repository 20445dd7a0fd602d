//! Asks a broker which of some topic IDs are a tenant's.

use super::Client;
use super::listing::next_event;
use super::masks::IdSet;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponseEvent, MetadataResponseView,
};
use kafka_view::{DecodeError, EncodeError, Window, frame};

/// The first version of Metadata in which brokers find topics by their IDs.
const VERSION: i16 = 12;

/// A Metadata request on the client's own connection, so that the same broker answers it for the same user.
pub struct Lookup {
    /// The IDs that the broker has not confirmed as the tenant's.
    pub(super) unconfirmed: IdSet,
}

impl Lookup {
    /// Asks for all topics.
    pub(super) fn all() -> Self {
        Lookup { unconfirmed: IdSet::default() }
    }

    /// The request, as a frame.
    pub fn request(&self, correlation_id: i32) -> Result<Vec<u8>, EncodeError> {
        let topic = |&topic_id| MetadataRequestTopic { topic_id, name: None, ..Default::default() };
        let topics: Vec<_> = self.unconfirmed.as_slice().iter().map(topic).collect();
        let topics = (!topics.is_empty()).then(|| topics.as_slice().into());
        let request = MetadataRequest { topics, ..Default::default() };
        let mut frame = Vec::new();
        frame::append_request(&request, VERSION, correlation_id, None, &mut frame)?;
        Ok(frame)
    }

    /// A reader for a response whose body has `len` bytes. It keeps no partitions, and returns `None` while it needs more bytes.
    pub fn reader(
        &mut self,
        Client { tenant, .. }: &Client,
        len: usize,
    ) -> Result<impl FnMut(&mut Window<'_>) -> Result<Option<()>, DecodeError>, DecodeError> {
        let mut events = ChunkedEvents::<MetadataResponseView<'static>>::new(len, VERSION)?.allow_trailing_bytes();
        Ok(move |window: &mut Window<'_>| {
            loop {
                match next_event(&mut events, window)? {
                    Next::More => return Ok(None),
                    Next::End => return Ok(events.skip_rest(window).then_some(())),
                    Next::Event(MetadataResponseEvent::MetadataResponseTopic(topic)) => {
                        let is_own =
                            topic.name().flatten().is_some_and(|name| tenant.prefix.owns_topic(name.as_bytes()));
                        if let Some(id) = topic.topic_id().filter(|_| is_own) {
                            tenant.topic_ids.insert(id);
                            self.unconfirmed.remove(id);
                        }
                    }
                    _ => {}
                }
            }
        })
    }
}

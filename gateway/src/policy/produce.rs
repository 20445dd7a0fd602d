//! Validates a Produce request while it streams.

use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::frame::PREFIX;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::produce::{ProduceRequestEvent, ProduceRequestView};
use kafka_view::{DecodeError, DecodeErrorKind, ReadError, Window};

/// Reads every field of a Produce request except the record payloads, and tells which bytes may go upstream.
///
/// It clears the last byte only if the whole request is valid. A broker discards a frame that is cut short.
pub struct ProduceCheck {
    events: ChunkedEvents<ProduceRequestView<'static>>,
    /// The number of topics that have not begun, once it is known.
    topics_left: Option<usize>,
    has_ended: bool,
}

impl ProduceCheck {
    /// Starts on a frame of `len` bytes. `content` is what has arrived after its length.
    pub fn new(content: &[u8], len: usize) -> Result<Self, DecodeError> {
        let (header, body) = RequestHeaderView::split(content)?;
        let body_len = len - PREFIX - (content.len() - body.len());
        let events = ChunkedEvents::new(body_len, header.request_api_version)?.raw();
        Ok(ProduceCheck { events, topics_left: None, has_ended: false })
    }

    /// Whether the rest of the request has no topic name or ID.
    pub fn has_seen_all_topics(&self) -> bool {
        self.topics_left == Some(0)
    }

    /// Returns how many of the frame's last `left` bytes are cleared. The first `received` of them are at the start of `memory`.
    ///
    /// A payload is cleared as soon as its length is known, so that it can be spliced.
    pub fn clear(&mut self, memory: &mut [u8], received: usize, left: usize) -> Result<usize, DecodeError> {
        while !self.has_ended {
            let cleared = left.saturating_sub(self.events.left());
            let mut window = Window::new(memory);
            if self.events.field().is_some() {
                // The reader only counts the bytes of a payload, so any bytes will do in their place.
                window.filled(window.capacity());
            } else {
                window.filled(received);
                window.consume(cleared);
            }
            match self.events.next(&mut window) {
                Ok(Next::Event(ProduceRequestEvent::ProduceRequest(request))) if request.is_start() => {
                    self.topics_left = request.topic_data();
                }
                Ok(Next::Event(ProduceRequestEvent::TopicProduceData(topic))) if topic.is_start() => {
                    self.topics_left = self.topics_left.and_then(|topics| topics.checked_sub(1));
                }
                // Kafka ignores bytes after the body.
                Ok(Next::End) | Err(ReadError::Decode(DecodeError { kind: DecodeErrorKind::TrailingBytes, .. })) => {
                    self.has_ended = true;
                }
                Err(ReadError::Decode(error)) => return Err(error),
                // The window is too small, and grows when more bytes are received.
                Ok(Next::More) | Err(_) => return Ok(cleared),
                Ok(_) => {}
            }
        }
        Ok(left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::guard::Request;
    use kafka_view::frame;
    use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

    /// A request with two topics of two partitions.
    fn request(version: i16, records: &[u8]) -> Vec<u8> {
        let partitions = [PartitionProduceData { records: Some(records.into()), ..Default::default() }; 2];
        let topics = [TopicProduceData { partition_data: (&partitions).into(), ..Default::default() }; 2];
        let request = ProduceRequest { topic_data: (&topics).into(), ..Default::default() };
        let mut frame = Vec::new();
        frame::append_request(&request, version, 1, None, &mut frame).unwrap();
        frame
    }

    #[test]
    fn the_last_byte_is_cleared_exactly_if_the_request_decodes() {
        for version in [3, 9, 13] {
            let valid = request(version, &[1; 5]);
            let (len, (_, body)) = (valid.len(), RequestHeaderView::split(&valid[PREFIX..]).unwrap());
            for (at, byte) in (len - body.len()..len).flat_map(|at| [0, 1, 2, 3, 4, 9, 0x80, 0xff].map(|b| (at, b))) {
                let mut frame = valid.clone();
                frame[at] = byte;
                let mut check = ProduceCheck::new(&frame[PREFIX..], len).unwrap();
                let mut results = (0..=len).map(|received| check.clear(&mut frame, received, len));
                let end = results.find(|result| !result.is_ok_and(|cleared| cleared < len)).unwrap();
                assert_eq!(end.is_ok(), Request::whole(&frame[PREFIX..]).is_ok(), "{frame:?}");
            }
        }
    }

    #[test]
    fn a_payload_is_cleared_before_it_arrives() {
        let mut frame = request(13, &[7; 10_000]);
        let (len, payload) = (frame.len(), frame.iter().position(|byte| *byte == 7).unwrap());
        let mut check = ProduceCheck::new(&frame[PREFIX..100], len).unwrap();
        assert_eq!(check.clear(&mut frame[..100], 100, len), Ok(payload + 10_000));
        assert!(Request::start_of_produce(&frame[PREFIX..100], &check).is_err());
        check.clear(&mut frame, 21_000, len).unwrap();
        assert!(Request::start_of_produce(&frame[PREFIX..21_000], &check).is_ok());
    }
}

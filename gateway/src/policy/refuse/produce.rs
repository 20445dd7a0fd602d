//! Refuses a Produce request while it streams.

use super::{Error, MAX_PARTS, write_frame};
use crate::fields::field;
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::header::RequestPreamble;
use kafka_view::messages::produce::{
    PartitionProduceResponse, ProduceRequestEvent, ProduceRequestView, ProduceResponse, TopicProduceResponse,
};
use kafka_view::schema::{FieldInfo, Tree, Value};
use kafka_view::{DecodeError, ErrorCode, Uuid, Window};

/// Refuses a Produce request, which may be larger than memory: it reads the names and numbers, and skips the records.
pub struct ProduceRefusal {
    events: ChunkedEvents<ProduceRequestView<'static>>,
    topics: Vec<Topic>,
    parts: usize,
    /// The memory for more topics.
    room: usize,
}

/// The name and ID of a topic, and the indexes of its partitions.
type Topic = (Vec<u8>, Uuid, Vec<i32>);

impl ProduceRefusal {
    /// `len` is the length of the request's body, and `room` the memory for its names and numbers.
    pub fn new(version: i16, len: usize, room: usize) -> Result<Self, DecodeError> {
        let events = ChunkedEvents::new(len, version)?.raw();
        Ok(ProduceRefusal { events, topics: Vec::new(), parts: 0, room })
    }

    /// Reads what is in the window. `None` if it needs more.
    pub fn next(&mut self, window: &mut Window<'_>) -> Result<Option<()>, Error> {
        loop {
            let size = match self.events.next(window)? {
                Next::More => return Ok(None),
                Next::End => return Ok(self.events.skip_rest(window).then_some(())),
                Next::Event(ProduceRequestEvent::TopicProduceData(topic)) if topic.is_start() => {
                    let (name, id) = (topic.name().unwrap_or_default(), topic.topic_id().unwrap_or_default());
                    self.topics.push((name.as_bytes().to_vec(), id, Vec::new()));
                    size_of::<Topic>() + name.as_bytes().len()
                }
                Next::Event(ProduceRequestEvent::PartitionProduceData(partition)) if partition.is_start() => {
                    if let (Some((_, _, indexes)), Some(index)) = (self.topics.last_mut(), partition.index()) {
                        indexes.push(index);
                    }
                    size_of::<i32>()
                }
                Next::Event(_) => continue,
                _ => {
                    self.events.skip();
                    continue;
                }
            };
            self.parts += 1;
            self.room = self.room.checked_sub(size).ok_or(Error::TooLarge)?;
            if self.parts > MAX_PARTS {
                return Err(Error::TooLarge);
            }
        }
    }

    /// Returns the length of the response's frame, and writes it if it fits into `out`.
    pub fn write(
        &self,
        request: RequestPreamble,
        code: ErrorCode,
        reason: &str,
        out: &mut [u8],
    ) -> Result<usize, Error> {
        write_frame(request, Node { part: Part::Response(&self.topics), code, reason }, out)
    }
}

/// A part of the response, with the error for its partitions.
#[derive(Clone, Copy)]
struct Node<'a> {
    part: Part<'a>,
    code: ErrorCode,
    reason: &'a str,
}

#[derive(Clone, Copy)]
enum Part<'a> {
    Response(&'a [Topic]),
    Topics(&'a [Topic]),
    Topic(&'a Topic),
    Partitions(&'a [i32]),
    Partition(i32),
    Value(Value<'a>),
}

impl<'a> Tree<'a> for Node<'a> {
    fn value(self) -> Option<Value<'a>> {
        if let Part::Value(value) = self.part { Some(value) } else { None }
    }

    fn elements(self) -> Option<usize> {
        match self.part {
            Part::Topics(topics) => Some(topics.len()),
            Part::Partitions(indexes) => Some(indexes.len()),
            _ => None,
        }
    }

    fn item(self, index: usize) -> Option<Self> {
        let part = match self.part {
            Part::Topics(topics) => Part::Topic(topics.get(index)?),
            Part::Partitions(indexes) => Part::Partition(*indexes.get(index)?),
            _ => return None,
        };
        Some(Node { part, ..self })
    }

    fn field(self, info: &'static FieldInfo) -> Option<Self> {
        let part = match self.part {
            Part::Response(topics) if field!(ProduceResponse.responses).is(info) => Part::Topics(topics),
            Part::Topic((name, ..)) if field!(TopicProduceResponse.name).is(info) => {
                Part::Value(Value::String(name.as_slice().into()))
            }
            Part::Topic((_, id, _)) if field!(TopicProduceResponse.topic_id).is(info) => Part::Value(Value::Uuid(*id)),
            Part::Topic((.., indexes)) if field!(TopicProduceResponse.partition_responses).is(info) => {
                Part::Partitions(indexes)
            }
            Part::Partition(index) if field!(PartitionProduceResponse.index).is(info) => {
                Part::Value(Value::Int(index.into()))
            }
            Part::Partition(_) if field!(PartitionProduceResponse.error_code).is(info) => {
                Part::Value(Value::Int(self.code.0.into()))
            }
            Part::Partition(_) if field!(PartitionProduceResponse.base_offset).is(info) => Part::Value(Value::Int(-1)),
            Part::Partition(_) if field!(PartitionProduceResponse.error_message).is(info) => {
                Part::Value(Value::String(self.reason.into()))
            }
            _ => return None,
        };
        Some(Node { part, ..self })
    }
}

//! Reads Produce responses of any size. They can have an error for each record.

use super::pool::State;
use super::state::{Answer, Producer, Response};
use crate::cluster::Ticket;
use crate::connection::Status;
use crate::error::{Error, Invalid};
use kafka_view::events::Next;
use kafka_view::messages::produce::ProduceResponseEvent as Event;
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode};

const API: ApiKey = ApiKey::PRODUCE;

impl Producer<'_> {
    /// Reads what has arrived.
    #[inline(never)]
    pub(super) fn receive(&mut self) {
        for socket in 0..self.responses.len() {
            while self.read_event(socket).is_some() {}
        }
    }

    fn read_event(&mut self, socket: usize) -> Option<()> {
        let (connection, topics) = self.cluster.connection_and_topics(socket)?;
        let id = connection.oldest_of(API)?;
        let Status::Arriving { version, len } = connection.status(id) else { return None };
        let response = match self.responses.get_mut(socket)? {
            Some(response) if response.id == id => response,
            other => {
                other.insert(Response { id, topic: None, answer: None, events: ChunkedEvents::new(len, version).ok()? })
            }
        };
        match &response.events.next_part(connection.window()) {
            Ok((Next::Event(Event::ProduceResponse(part)), _)) => {
                let throttle_time_ms = part.throttle_time_ms().unwrap_or(0);
                connection.throttle(throttle_time_ms);
            }
            Ok((Next::Event(Event::TopicProduceResponse(part)), _)) => {
                response.topic = part.name().and_then(|name| topics.find(name.as_bytes()));
            }
            Ok((Next::Event(Event::PartitionProduceResponse(part)), _)) => {
                if let Some(index) = part.index() {
                    response.answer = Some(Answer {
                        slot: response.topic.and_then(|topic| topics.find_partition(topic, index)),
                        code: part.error_code()?,
                        base_offset: part.base_offset()?,
                        has_create_time: part.log_append_time_ms()? == -1,
                    });
                }
                if let Some(answer) = response.answer.take_if(|_| part.is_end()) {
                    if !answer.code.is_ok() {
                        let message = part.error_message().flatten().unwrap_or_default().as_bytes();
                        self.error_message.clear();
                        let _ = self
                            .error_message
                            .extend_from_slice(message.get(..self.error_message.capacity()).unwrap_or(message));
                    }
                    self.apply(Ticket { socket, id }, &answer);
                }
            }
            // A batch that the response leaves out is lost from here on.
            Ok((Next::End, _)) => connection.finish(id),
            Ok((Next::More, _)) => return None,
            Ok(_) => {}
            Err(error) => {
                let error = Error::reading(API, error);
                connection.fail(error);
                self.cluster.report(error);
            }
        }
        Some(())
    }

    fn apply(&mut self, ticket: Ticket, answer: &Answer) -> Option<()> {
        let partition = self.partitions.get_mut(answer.slot?)?;
        let is_sent = |state| matches!(state, State::InFlight(sent) if sent == ticket);
        let (index, block) = self.pool.iter(partition.queue.first).find(|(_, block)| is_sent(block.state))?;
        if self.config.log_append_time && answer.code.is_ok() && answer.has_create_time && !block.is_in_doubt {
            self.cluster.report(Invalid::LogAppendTime.into());
        }
        match answer.code {
            ErrorCode::NONE | ErrorCode::DUPLICATE_SEQUENCE_NUMBER => {
                partition.stored(&mut self.pool, index, Some(answer.base_offset).filter(|offset| *offset >= 0));
            }
            code => {
                // Also after a timeout, the broker may be a former leader that is cut off from its cluster.
                if code.is_retriable() {
                    self.cluster.refresh();
                }
                partition.failed(&mut self.pool, index, Ok(code));
            }
        }
        Some(())
    }
}

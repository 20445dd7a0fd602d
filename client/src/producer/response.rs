//! Reads Produce responses. From version 8, they can have an error for each record, and so any size.

use super::pool::State;
use super::state::{Answer, BATCHES_PER_REQUEST, Producer, Response};
use crate::cluster::Ticket;
use crate::config::IS_HOST;
use crate::connection::Status;
use crate::error::{Error, Invalid};
use kafka_view::events::Next;
use kafka_view::messages::produce::{ProduceRequest, ProduceResponseEvent as Event};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode};

const API: ApiKey = ApiKey::PRODUCE;

impl Producer<'_> {
    /// Reads what has arrived.
    #[inline(never)]
    pub(super) fn receive(&mut self) {
        for socket in 0..self.responses.len() {
            while self.read_response(socket).is_some() {}
        }
    }

    fn read_response(&mut self, socket: usize) -> Option<()> {
        let connection = self.cluster.connection(socket)?;
        let ticket = Ticket { socket, id: connection.oldest_of(API)? };
        match connection.status(ticket.id) {
            // Reading in chunks takes too much flash for a microcontroller.
            Status::Arriving { version: version @ 8.., len } if IS_HOST => self.read_event(ticket, version, len),
            _ => self.read_whole(ticket),
        }
    }

    fn read_whole(&mut self, ticket: Ticket) -> Option<()> {
        let (connection, topics) = self.cluster.connection_and_topics(ticket.socket)?;
        let response = match connection.response::<ProduceRequest<'_>>(ticket.id) {
            Ok(response) => response?,
            Err(error) => return self.fail(ticket, error),
        };
        let mut answers = heapless::Vec::<_, BATCHES_PER_REQUEST>::new();
        for topic in response.responses {
            let topic_slot = topics.find(topic.name.as_bytes());
            for result in topic.partition_responses {
                // There is room for all that were sent.
                let _ = answers.push(Answer {
                    slot: topic_slot.and_then(|topic| topics.find_partition(topic, result.index)),
                    code: result.error_code,
                    base_offset: result.base_offset,
                    has_create_time: result.log_append_time_ms == -1,
                });
            }
        }
        connection.throttle(response.throttle_time_ms);
        connection.finish(ticket.id);
        for answer in &answers {
            self.apply(ticket, answer);
        }
        Some(())
    }

    fn read_event(&mut self, ticket @ Ticket { socket, id }: Ticket, version: i16, len: usize) -> Option<()> {
        let (connection, topics) = self.cluster.connection_and_topics(socket)?;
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
                    self.apply(ticket, &answer);
                }
            }
            // A batch that the response leaves out is lost from here on.
            Ok((Next::End, _)) => connection.finish(id),
            Ok((Next::More, _)) => return None,
            Ok(_) => {}
            Err(error) => {
                let error = Error::reading(API, error);
                return self.fail(ticket, error);
            }
        }
        Some(())
    }

    fn fail(&mut self, ticket: Ticket, error: Error) -> Option<()> {
        self.cluster.fail(ticket.socket, error);
        self.cluster.report(error);
        None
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
                    self.cluster.refused(Some(ticket.socket), code, &partition.backoff);
                }
                partition.failed(&mut self.pool, index, Ok(code));
            }
        }
        Some(())
    }
}

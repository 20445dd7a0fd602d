//! Reads Produce responses. From version 8, they can have an error for each record, and so any size.

use super::dispatch::BATCHES_PER_REQUEST;
use super::partitions::{Answer, Partitions};
use crate::cluster::{Arriving, Brokers, Ticket};
use crate::connection::response_events;
use crate::error::{Error, ProtocolError};
use crate::platform::IS_HOST;
use crate::slot::{SocketSlot, Table, TopicSlot};
use core::task::Poll;
use kafka_view::events::Next;
use kafka_view::messages::produce::{ProduceRequest, ProduceResponseEvent as Event, ProduceResponseView};
use kafka_view::{ApiKey, ChunkedEvents, Str};

const API: ApiKey = ApiKey::PRODUCE;

/// The first version with error messages.
const WITH_MESSAGES: i16 = 8;

const MAX_MESSAGE_LEN: usize = 1024;

/// Reading in chunks takes too much flash for a microcontroller, which so needs no room for that either.
const READINGS_PER_SOCKET: usize = IS_HOST as usize;

pub(super) struct Responses<'m>([Option<ChunkReader<'m>>; IS_HOST as usize]);

struct ChunkReader<'m> {
    readings: Table<'m, SocketSlot, Readings>,
    error_message: heapless::Vec<u8, MAX_MESSAGE_LEN>,
}

pub(super) type Readings = [Option<Reading>; READINGS_PER_SOCKET];

pub(super) const NO_READINGS: Readings = [const { None }; READINGS_PER_SOCKET];

/// The latest response on a socket that was read in chunks.
pub(super) struct Reading {
    ticket: Ticket,
    topic: Option<TopicSlot>,
    /// The result of its current partition, until the error message has arrived too.
    answer: Option<Answer>,
    events: ChunkedEvents<ProduceResponseView<'static>>,
}

impl<'m> Responses<'m> {
    pub fn new(readings: Table<'m, SocketSlot, Readings>) -> Self {
        let mut reader = Some(ChunkReader { readings, error_message: heapless::Vec::new() });
        Responses(core::array::from_fn(|_| reader.take()))
    }

    pub fn error_message(&self) -> Option<Str<'_>> {
        let message = &self.0.first()?.as_ref()?.error_message;
        (!message.is_empty()).then(|| message.as_slice().into())
    }

    /// Reads what has arrived. A batch that a response leaves out is lost from here on.
    #[inline(never)]
    pub fn receive(&mut self, brokers: &mut Brokers<'_>, partitions: &mut Partitions<'_>, socket: SocketSlot) {
        while let Some((ticket, version)) = Ticket::oldest(&brokers.links, socket, API) {
            let result = match (version, self.0.first_mut()) {
                (WITH_MESSAGES.., Some(Some(reader))) if IS_HOST => {
                    ticket.poll(brokers, |brokers, arriving| reader.read(brokers, partitions, ticket, arriving))
                }
                _ => poll_whole(brokers, partitions, ticket),
            };
            match result {
                Poll::Pending => return,
                Poll::Ready(Ok(())) => {}
                // The connection reports it in the next round, but its batches need their cause in this one.
                Poll::Ready(Err(error)) => brokers.context.report(error),
            }
        }
    }
}

impl ChunkReader<'_> {
    fn read(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        ticket: Ticket,
        arriving: Arriving,
    ) -> Poll<Result<(), Error>> {
        const MALFORMED: ProtocolError = ProtocolError::Malformed(API);
        let reading = match self.readings[ticket.socket()].first_mut().ok_or(MALFORMED)? {
            Some(reading) if reading.ticket == ticket => reading,
            other => {
                let events = response_events(arriving.len, arriving.version).ok_or(MALFORMED)?;
                other.insert(Reading { ticket, topic: None, answer: None, events })
            }
        };
        loop {
            match &reading.events.next_part(brokers.links[ticket.socket()].connection.window()) {
                Ok((Next::Event(Event::ProduceResponse(part)), _)) => {
                    let throttle_time_ms = part.throttle_time_ms().unwrap_or(0);
                    ticket.throttle(brokers, throttle_time_ms);
                }
                Ok((Next::Event(Event::TopicProduceResponse(part)), _)) => {
                    reading.topic = part.name().and_then(|name| brokers.topics.find(name.as_bytes()));
                }
                Ok((Next::Event(Event::PartitionProduceResponse(part)), _)) => {
                    if let (Some(index), Some(code), Some(base_offset)) =
                        (part.index(), part.error_code(), part.base_offset())
                    {
                        let slot = reading.topic.and_then(|topic| brokers.topics.find_partition(topic, index));
                        let has_create_time = part.log_append_time_ms() == Some(-1);
                        reading.answer = Some(Answer { slot, code, base_offset, has_create_time });
                    }
                    if let Some(answer) = reading.answer.take_if(|_| part.is_end()) {
                        // It is not traced, because it can quote records.
                        if !answer.code.is_ok() {
                            let message = part.error_message().flatten().unwrap_or_default().as_bytes();
                            self.error_message.clear();
                            let _ =
                                self.error_message.extend_from_slice(message.get(..MAX_MESSAGE_LEN).unwrap_or(message));
                        }
                        partitions.answered(brokers, ticket, &answer);
                    }
                }
                Ok((Next::End, _)) => return Poll::Ready(Ok(())),
                Ok((Next::More, _)) => return Poll::Pending,
                Ok(_) => {}
                Err(error) => return Poll::Ready(Err(Error::reading(API, error))),
            }
        }
    }
}

fn poll_whole(brokers: &mut Brokers<'_>, partitions: &mut Partitions<'_>, ticket: Ticket) -> Poll<Result<(), Error>> {
    let mut answers = heapless::Vec::<_, BATCHES_PER_REQUEST>::new();
    let result = ticket.poll_whole::<ProduceRequest<'_>, _>(brokers, |response, known| {
        for topic in response.responses {
            let topic_slot = known.topics.find(topic.name.as_bytes());
            for result in topic.partition_responses {
                // There is room for all that were sent.
                let _ = answers.push(Answer {
                    slot: topic_slot.and_then(|topic| known.topics.find_partition(topic, result.index)),
                    code: result.error_code,
                    base_offset: result.base_offset,
                    has_create_time: result.log_append_time_ms == -1,
                });
            }
        }
    });
    answers.iter().for_each(|answer| partitions.answered(brokers, ticket, answer));
    result
}

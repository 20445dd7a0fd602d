//! Reads Produce responses, and passes the result for each partition to the accumulator.
//!
//! Up to version 7, a response fits into the connection's receive window and is decoded whole. From version 8, a response can
//! have an error for each record, so its size is unbounded. A host reads such a response in chunks.

use super::accumulator::{ProducePartitionResult, RecordAccumulator};
use super::config::ProducerConfig;
use super::dispatch::BATCHES_PER_REQUEST;
use super::encoded_batch::record_id;
use crate::cluster::{ArrivingResponse, Brokers, SentRequest};
use crate::connection::chunked_response_decoder;
use crate::error::{Error, ProtocolError};
use crate::platform::HostOnly;
use crate::slot::{PartitionSlot, SocketSlot, Table, TopicSlot};
use core::task::Poll;
use kafka_view::events::Next;
use kafka_view::messages::produce::{ProduceRequest, ProduceResponseEvent as Event, ProduceResponseView};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode, Str};

const API: ApiKey = ApiKey::PRODUCE;

const FIRST_VERSION_WITH_MESSAGES: i16 = 8;

/// Each error message has to fit into the connection's window. Kafka's longest message quotes three invalid records.
const MIN_WINDOW_FOR_MESSAGES: usize = 4096;

/// The most bytes that are kept of an error message.
const MAX_MESSAGE_LEN: usize = 1024;

/// Reads the Produce responses of all sockets.
pub(super) struct ProduceResponseReader<'m> {
    /// Reading in chunks takes too much flash for a microcontroller.
    chunked: HostOnly<ChunkedProduceReader<'m>>,
}

/// Reads responses piece by piece, and keeps the latest error message.
struct ChunkedProduceReader<'m> {
    responses: PartialProduceResponses<'m>,
    error_message: heapless::Vec<u8, MAX_MESSAGE_LEN>,
}

type PartialProduceResponses<'m> = Table<'m, SocketSlot, Option<PartialProduceResponse>>;

/// How far the latest chunked response on a socket has been read.
pub(super) struct PartialProduceResponse {
    request: SentRequest,
    topic: Option<TopicSlot>,
    /// The result for the current partition, until its error message has arrived too.
    pending_result: Option<ProducePartitionResult>,
    events: ChunkedEvents<ProduceResponseView<'static>>,
}

/// A record that the broker has named as a cause of its batch's error.
#[derive(Clone, Copy)]
pub(super) struct RecordError {
    pub partition: PartitionSlot,
    pub id: u32,
    pub code: ErrorCode,
}

impl RecordError {
    /// Identifies the record at `index` of the batch that `result` is about.
    fn find(
        accumulator: &RecordAccumulator<'_>,
        request: SentRequest,
        result: &ProducePartitionResult,
        index: i32,
    ) -> Option<Self> {
        let partition = result.slot?;
        let batch = accumulator.batch_in_request(partition, request)?;
        let index = usize::try_from(index).ok().filter(|index| *index < accumulator.pool[batch].encoded.front.count)?;
        Some(RecordError { partition, id: record_id(accumulator.pool.memory(batch), index), code: result.code })
    }
}

impl<'m> ProduceResponseReader<'m> {
    /// Creates a reader. `responses` holds each socket's progress through a chunked response. Without it, responses are read
    /// whole.
    pub fn new(responses: Option<PartialProduceResponses<'m>>) -> Self {
        let chunked = || Some(ChunkedProduceReader { responses: responses?, error_message: heapless::Vec::new() });
        ProduceResponseReader { chunked: HostOnly::from_option(chunked) }
    }

    /// The newest version of Produce whose responses can always be read.
    pub fn preferred_version(&self, config: &ProducerConfig<'_>) -> i16 {
        let can_read_messages =
            self.chunked.get().is_some() && config.client.request_buffer_len >= MIN_WINDOW_FOR_MESSAGES;
        if can_read_messages { FIRST_VERSION_WITH_MESSAGES } else { FIRST_VERSION_WITH_MESSAGES - 1 }
    }

    /// The broker's explanation for the latest batch that it refused.
    pub fn error_message(&self) -> Option<Str<'_>> {
        let message = &self.chunked.get()?.error_message;
        (!message.is_empty()).then(|| message.as_slice().into())
    }

    /// Reads the Produce responses that have arrived on a socket. If a response has no result for one of the request's batches,
    /// that batch later counts as lost.
    #[inline(never)]
    pub fn receive(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        socket: SocketSlot,
        on_record_error: &mut dyn FnMut(RecordError),
    ) {
        while let Some((request, version)) = SentRequest::oldest_of_api(&brokers.sockets, socket, API) {
            let result = match self.chunked.get_mut() {
                Some(reader) if version >= FIRST_VERSION_WITH_MESSAGES => {
                    request.poll_response(brokers, |brokers, arriving| {
                        reader.read_arrived_chunk(brokers, accumulator, request, arriving, on_record_error)
                    })
                }
                _ => read_whole_response(brokers, accumulator, request),
            };
            match result {
                Poll::Pending => return,
                Poll::Ready(Ok(())) => {}
                // The connection reports the error in the next step, but the lost batches need their cause in this one.
                Poll::Ready(Err(error)) => brokers.context.report_error(error),
            }
        }
    }
}

impl ChunkedProduceReader<'_> {
    /// Reads the part of a response that is in the window.
    fn read_arrived_chunk(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        request: SentRequest,
        arriving: ArrivingResponse,
        on_record_error: &mut dyn FnMut(RecordError),
    ) -> Poll<Result<(), Error>> {
        let response = match &mut self.responses[request.socket()] {
            Some(response) if response.request == request => response,
            outdated => {
                let events =
                    chunked_response_decoder(arriving.len, arriving.version).ok_or(ProtocolError::Malformed(API))?;
                outdated.insert(PartialProduceResponse { request, topic: None, pending_result: None, events })
            }
        };
        loop {
            match &response.events.next_part(brokers.sockets[request.socket()].connection.window()) {
                Ok((Next::Event(Event::ProduceResponse(part)), _)) => {
                    let throttle_time_ms = part.throttle_time_ms().unwrap_or(0);
                    request.apply_throttle(brokers, throttle_time_ms);
                }
                Ok((Next::Event(Event::TopicProduceResponse(part)), _)) => {
                    response.topic = part.name().and_then(|name| brokers.topics.find_by_name(name.as_bytes()));
                }
                Ok((Next::Event(Event::PartitionProduceResponse(part)), _)) => {
                    if let (Some(index), Some(code), Some(base_offset)) =
                        (part.index(), part.error_code(), part.base_offset())
                    {
                        let slot = response.topic.and_then(|topic| brokers.topics.find_partition(topic, index));
                        let lacks_append_time = part.log_append_time_ms() == Some(-1);
                        let log_start_offset = part.log_start_offset().unwrap_or(-1);
                        response.pending_result = Some(ProducePartitionResult {
                            slot,
                            code,
                            base_offset,
                            log_start_offset,
                            lacks_append_time,
                        });
                    }
                    if !part.is_end() {
                        continue;
                    }
                    let Some(result) = response.pending_result.take() else { continue };
                    if !result.code.is_ok() {
                        // The message is not logged, because it can quote records.
                        let message = part.error_message().flatten().unwrap_or_default().as_bytes();
                        let truncated = message.get(..MAX_MESSAGE_LEN).unwrap_or(message);
                        self.error_message.clear();
                        let _ = self.error_message.extend_from_slice(truncated);
                    }
                    accumulator.on_partition_result(brokers, request, &result);
                }
                Ok((Next::Event(Event::BatchIndexAndErrorMessage(part)), _)) => {
                    let (Some(result), Some(index)) = (&response.pending_result, part.batch_index()) else { continue };
                    if let Some(error) = RecordError::find(accumulator, request, result, index) {
                        on_record_error(error);
                    }
                }
                Ok((Next::End, _)) => return Poll::Ready(Ok(())),
                Ok((Next::More, _)) => return Poll::Pending,
                Ok(_) => {}
                Err(error) => return Poll::Ready(Err(Error::from_read_error(API, error))),
            }
        }
    }
}

/// Decodes a response once all of it is in the window.
fn read_whole_response(
    brokers: &mut Brokers<'_>,
    accumulator: &mut RecordAccumulator<'_>,
    request: SentRequest,
) -> Poll<Result<(), Error>> {
    let mut results = heapless::Vec::<_, BATCHES_PER_REQUEST>::new();
    let status = request.poll_whole_response::<ProduceRequest<'_>, _>(brokers, |response, metadata| {
        for topic in response.responses {
            let topic_slot = metadata.topics.find_by_name(topic.name.as_bytes());
            for partition in topic.partition_responses {
                // There is room for all partitions that were sent.
                let _ = results.push(ProducePartitionResult {
                    slot: topic_slot.and_then(|topic| metadata.topics.find_partition(topic, partition.index)),
                    code: partition.error_code,
                    base_offset: partition.base_offset,
                    log_start_offset: partition.log_start_offset,
                    lacks_append_time: partition.log_append_time_ms == -1,
                });
            }
        }
    });
    for result in &results {
        accumulator.on_partition_result(brokers, request, result);
    }
    status
}

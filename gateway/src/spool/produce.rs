//! Passes the batches of a Produce request to their topics as they arrive, and responds once each batch has its result.

use super::append::read_batch_sequence;
use super::queue::AppendRequest;
use super::refusal::{AppendResult, Refusal};
use super::registry::ListenerTopics;
use super::requests::RequestReader;
use super::topic::TopicHandle;
use crate::failure::{Failure, RefusalError, Violation};
use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::header::RequestPreamble;
use kafka_view::messages::produce::*;
use kafka_view::records::HEADER_LEN;
use kafka_view::{ErrorCode, Str, frame};
use tokio::sync::oneshot;
use tracing::warn;

pub const NO_TRANSACTIONS: Refusal =
    Refusal::new(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, "The gateway's spool has no transactions.");

/// The refusal for a topic that the listener does not have. Clients give up at once on this error code, whereas after
/// UNKNOWN_TOPIC_OR_PARTITION they would wait for the topic to appear.
const TOPIC_NOT_SPOOLED: Refusal =
    Refusal::new(ErrorCode::TOPIC_AUTHORIZATION_FAILED, "The gateway's spool does not have this topic.");

const BAD_ACKS: Refusal = Refusal::new(ErrorCode::INVALID_REQUIRED_ACKS, "acks must be 0, 1 or -1.");

/// The most memory for the topic names and results of one request.
const MAX_PENDING_LEN: usize = 2 << 20;

/// The memory that each topic or partition is assumed to need, besides its name.
const TOPIC_OR_PARTITION_OVERHEAD: usize = 128;

/// A Produce response that waits for the results of its batches.
pub struct PendingProduceResponse {
    request: RequestPreamble,
    acks: i16,
    /// An estimate of the memory that this value and the encoded response need.
    pub estimated_memory_len: usize,
    topics: Vec<PendingTopic>,
}

/// A topic of a Produce request, with the partitions whose results are awaited.
struct PendingTopic {
    name: Vec<u8>,
    partitions: Vec<PendingPartition>,
}

/// A partition of a Produce request, with the channel on which its result arrives.
struct PendingPartition {
    index: i32,
    result: oneshot::Receiver<AppendResult>,
}

/// The result for one partition of a Produce request.
struct PartitionAppendOutcome {
    index: i32,
    /// The error code and message, unless the batch is confirmed.
    error: Option<(ErrorCode, String)>,
}

/// Looks up a topic of the listener, and logs a warning if there is none.
pub fn find_topic<'t>(topics: &'t ListenerTopics, name: Str<'_>) -> Result<&'t TopicHandle, Refusal> {
    str::from_utf8(name.as_bytes()).ok().and_then(|name| topics.get(name)).ok_or_else(|| {
        // The topic is a field and not part of the message, so that the log treats these warnings as repeats. Clients can ask for
        // any number of names.
        warn!(topic = ?truncate_topic_name(name.as_bytes()), "a client asks for a topic that spool.topics does not have");
        TOPIC_NOT_SPOOLED
    })
}

/// Shortens a topic name for the log. A valid name is never shortened.
fn truncate_topic_name(name: &[u8]) -> Str<'_> {
    name.get(..250).unwrap_or(name).into()
}

/// Logs a refused batch. The topic and the reason are part of the message, because the log treats equal messages as repeats, and
/// one topic or reason must not hide another.
fn log_refusal(topic: &[u8], partition: i32, refusal: &Refusal) {
    // `find_topic` has logged this refusal.
    if *refusal == TOPIC_NOT_SPOOLED {
        return;
    }
    let Refusal { code, reason, detail } = refusal;
    let detail = Some(detail).filter(|detail| !detail.is_empty());
    warn!(partition, detail, "the spool refuses a batch for {} with {code}: {reason}", truncate_topic_name(topic));
}

/// Reads the body of a Produce request, and queues each batch for its topic's worker.
pub async fn queue_request_batches(
    requests: &mut RequestReader<'_>,
    request: RequestPreamble,
    topics: &ListenerTopics,
) -> Result<PendingProduceResponse, Failure> {
    let events = ChunkedEvents::<ProduceRequestView<'static>>::new(requests.body_len, request.api_version)?;
    let mut events = events.allow_trailing_bytes();
    let mut pending = PendingProduceResponse { request, acks: -1, estimated_memory_len: 0, topics: Vec::new() };
    let mut request_check = Ok(());
    let mut topic = Err(TOPIC_NOT_SPOOLED);
    loop {
        match events.next_part(&mut requests.window) {
            Ok((Next::Event(ProduceRequestEvent::ProduceRequest(part)), _)) if part.is_start() => {
                pending.acks = part.acks().unwrap_or(pending.acks);
                if part.transactional_id().flatten().is_some() {
                    request_check = Err(NO_TRANSACTIONS);
                } else if !(-1..=1).contains(&pending.acks) {
                    request_check = Err(BAD_ACKS);
                }
            }
            Ok((Next::Event(ProduceRequestEvent::TopicProduceData(part)), _)) if part.is_start() => {
                let name = part.name().unwrap_or_default();
                topic = find_topic(topics, name).and_then(|topic| request_check.clone().map(|()| topic));
                pending.topics.push(PendingTopic { name: name.as_bytes().into(), partitions: Vec::new() });
                pending.charge_memory(name.as_bytes().len() + TOPIC_OR_PARTITION_OVERHEAD)?;
            }
            Ok((Next::Event(ProduceRequestEvent::PartitionProduceData(part)), len)) if part.is_start() => {
                pending.charge_memory(TOPIC_OR_PARTITION_OVERHEAD)?;
                if let (Some(index), Some(pending_topic)) = (part.index(), pending.topics.last_mut()) {
                    let result = queue_partition_batch(requests, &topic, index, len).await?;
                    pending_topic.partitions.push(PendingPartition { index, result });
                }
            }
            Ok((Next::More, _)) => requests.read_more().await?,
            Ok((Next::End, _)) => return requests.skip(events.left()).await.map(|()| pending),
            Ok(_) => {}
            Err(error) => return Err(RefusalError::Read(error).into()),
        }
    }
}

/// Reads a partition's `len` bytes of records, and queues them. Returns the channel on which the result arrives.
async fn queue_partition_batch(
    requests: &mut RequestReader<'_>,
    topic: &Result<&TopicHandle, Refusal>,
    partition: i32,
    len: usize,
) -> Result<oneshot::Receiver<AppendResult>, Failure> {
    let (reply, result) = oneshot::channel();
    match topic {
        Ok(topic) => {
            // Keep only the header of an oversized batch. The worker needs its sequence numbers, which later batches must not
            // skip.
            let kept_len = if len > requests.limits.buffer { HEADER_LEN } else { len };
            let kept = requests.read_bytes(kept_len).await?;
            requests.skip(len - kept_len).await?;
            let sequence = read_batch_sequence(&kept.bytes, partition);
            let batch = (kept_len == len).then_some(kept);
            topic.queue.send(AppendRequest { partition, sequence, batch, reply }).await;
        }
        Err(refusal) => {
            requests.skip(len).await?;
            let _ = reply.send(Err(refusal.clone()));
        }
    }
    Ok(result)
}

impl PendingProduceResponse {
    /// Accounts for `len` more bytes of memory, and fails if the request needs too many.
    fn charge_memory(&mut self, len: usize) -> Result<(), RefusalError> {
        self.estimated_memory_len += len;
        if self.estimated_memory_len > MAX_PENDING_LEN { Err(RefusalError::TooLarge) } else { Ok(()) }
    }

    /// Waits for the results of all batches, logs the refusals, and returns the response's frame. With acks=0 the frame is empty,
    /// and a refusal is returned as an error, which closes the connection.
    pub async fn into_frame(self) -> Result<Vec<u8>, Failure> {
        let mut topics = Vec::new();
        for PendingTopic { name, partitions } in self.topics {
            let mut results = Vec::new();
            for PendingPartition { index, result } in partitions {
                let refusal = result.await.unwrap_or(Err(Refusal::STORAGE)).err();
                if let Some(refusal) = &refusal {
                    log_refusal(&name, index, refusal);
                }
                results.push(PartitionAppendOutcome {
                    index,
                    error: refusal.map(|refusal| (refusal.code, refusal.message())),
                });
            }
            topics.push((name, results));
        }
        let mut bytes = Vec::new();
        if self.acks == 0 {
            let first_error = topics.iter().flat_map(|(_, results)| results).find_map(|result| result.error.as_ref());
            return first_error.map_or(Ok(bytes), |(code, _)| Err(Violation::RefusedOneWay(*code).into()));
        }
        let version = self.request.api_version;
        let partitions: Vec<Vec<_>> = (topics.iter())
            .map(|(_, results)| results.iter().map(|result| partition_response(result, version)).collect())
            .collect();
        let responses: Vec<_> = (topics.iter().zip(&partitions))
            .map(|((name, _), partitions)| TopicProduceResponse {
                name: name.as_slice().into(),
                partition_responses: partitions.as_slice().into(),
                ..Default::default()
            })
            .collect();
        let response = ProduceResponse { responses: responses.as_slice().into(), ..Default::default() };
        frame::append_response(&response, version, self.request.correlation_id, &mut bytes)?;
        Ok(bytes)
    }
}

fn partition_response(result: &PartitionAppendOutcome, version: i16) -> PartitionProduceResponse<'_> {
    let error = result.error.as_ref();
    let error_code = match error.map_or(ErrorCode::NONE, |(code, _)| *code) {
        // Clients that use Produce version 3 do not know this code. Kafka replaces it in the same way.
        ErrorCode::KAFKA_STORAGE_ERROR if version < 4 => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        code => code,
    };
    let error_message = error.map(|(_, message)| message.as_str().into());
    PartitionProduceResponse { index: result.index, error_code, base_offset: -1, error_message, ..Default::default() }
}

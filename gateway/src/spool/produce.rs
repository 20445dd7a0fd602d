//! Passes the batches of a Produce request to their topics as they arrive, and answers when all have their verdicts.

use super::intake::stamp;
use super::queue::Job;
use super::registry::Topics;
use super::requests::Requests;
use super::topic::Topic;
use super::verdict::{Refusal, Verdict};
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

/// Clients wait for an unknown topic to appear, but give up at once on this error.
const OTHER_TOPIC: Refusal =
    Refusal::new(ErrorCode::TOPIC_AUTHORIZATION_FAILED, "The gateway's spool does not have this topic.");

const BAD_ACKS: Refusal = Refusal::new(ErrorCode::INVALID_REQUIRED_ACKS, "acks must be 0, 1 or -1.");

/// The memory for the names and verdicts of one request, and what each topic or partition counts besides a name.
const RECEIPT_LEN: usize = 2 << 20;
const PART_LEN: usize = 128;

/// The verdicts that a request waits for.
pub struct Receipt {
    request: RequestPreamble,
    acks: i16,
    /// About the bytes that it and its response take.
    pub len: usize,
    /// The name and the partitions of each topic.
    topics: Vec<(Vec<u8>, Vec<Pending>)>,
}

/// A partition's index, and the verdict on its batch.
type Pending = (i32, oneshot::Receiver<Verdict>);

pub fn find<'t>(topics: &'t Topics, name: Str<'_>) -> Result<&'t Topic, Refusal> {
    str::from_utf8(name.as_bytes()).ok().and_then(|name| topics.get(name)).ok_or_else(|| {
        // Clients can ask for any number of names, so the log counts all of them as one cause.
        warn!(topic = ?shortened(name.as_bytes()), "a client asks for a topic that spool.topics does not have");
        OTHER_TOPIC
    })
}

/// A name for the log. No valid one is cut.
fn shortened(name: &[u8]) -> Str<'_> {
    name.get(..250).unwrap_or(name).into()
}

/// The log counts repeats by their message, so one topic or kind of refusal does not hide another.
fn log_refusal(topic: &[u8], partition: i32, refusal: &Refusal) {
    // `find` has logged it.
    if *refusal == OTHER_TOPIC {
        return;
    }
    let Refusal { code, reason, detail } = refusal;
    let detail = Some(detail).filter(|detail| !detail.is_empty());
    warn!(partition, detail, "the spool refuses a batch for {} with {code}: {reason}", shortened(topic));
}

/// Reads the body of a request.
pub async fn submit(
    requests: &mut Requests<'_>,
    request: RequestPreamble,
    topics: &Topics,
) -> Result<Receipt, Failure> {
    let events = ChunkedEvents::<ProduceRequestView<'static>>::new(requests.body_len, request.api_version)?;
    let mut events = events.allow_trailing_bytes();
    let mut receipt = Receipt { request, acks: -1, len: 0, topics: Vec::new() };
    let (mut whole, mut topic) = (Ok(()), Err(OTHER_TOPIC));
    loop {
        let (used, partition) = match events.next_part(&mut requests.window) {
            Ok((Next::Event(ProduceRequestEvent::ProduceRequest(part)), _)) if part.is_start() => {
                receipt.acks = part.acks().unwrap_or(receipt.acks);
                if part.transactional_id().flatten().is_some() {
                    whole = Err(NO_TRANSACTIONS);
                } else if !(-1..=1).contains(&receipt.acks) {
                    whole = Err(BAD_ACKS);
                }
                continue;
            }
            Ok((Next::Event(ProduceRequestEvent::TopicProduceData(part)), _)) if part.is_start() => {
                let name = part.name().unwrap_or_default();
                topic = find(topics, name).and_then(|topic| whole.clone().map(|()| topic));
                receipt.topics.push((name.as_bytes().into(), Vec::new()));
                (name.as_bytes().len() + PART_LEN, None)
            }
            Ok((Next::Event(ProduceRequestEvent::PartitionProduceData(part)), len)) if part.is_start() => {
                (PART_LEN, part.index().map(|index| (index, len)))
            }
            Ok((Next::More, _)) => {
                requests.more().await?;
                continue;
            }
            Ok((Next::End, _)) => return requests.skip(events.left()).await.map(|()| receipt),
            Ok(_) => continue,
            Err(error) => return Err(RefusalError::Read(error).into()),
        };
        receipt.len = Some(receipt.len + used).filter(|len| *len <= RECEIPT_LEN).ok_or(RefusalError::TooLarge)?;
        if let (Some((index, len)), Some((_, partitions))) = (partition, receipt.topics.last_mut()) {
            partitions.push((index, submit_batch(requests, &topic, index, len).await?));
        }
    }
}

async fn submit_batch(
    requests: &mut Requests<'_>,
    topic: &Result<&Topic, Refusal>,
    partition: i32,
    len: usize,
) -> Result<oneshot::Receiver<Verdict>, Failure> {
    let (reply, verdict) = oneshot::channel();
    match topic {
        Ok(topic) => {
            // The header of an oversized batch still says which one must not be passed.
            let kept_len = if len > requests.limits.buffer { HEADER_LEN } else { len };
            let kept = requests.take(kept_len).await?;
            requests.skip(len - kept_len).await?;
            let (stamp, batch) = (stamp(&kept.bytes, partition), (kept_len == len).then_some(kept));
            topic.jobs.send(Job { partition, stamp, batch, reply }).await;
        }
        Err(refusal) => {
            requests.skip(len).await?;
            let _ = reply.send(Err(refusal.clone()));
        }
    }
    Ok(verdict)
}

impl Receipt {
    /// Waits for the verdicts, and returns the response's frame, which is empty with acks=0.
    pub async fn response(self) -> Result<Vec<u8>, Failure> {
        let mut topics = Vec::new();
        for (name, partitions) in self.topics {
            let mut refusals = Vec::new();
            for (index, verdict) in partitions {
                let refusal = verdict.await.unwrap_or(Err(Refusal::STORAGE)).err();
                if let Some(refusal) = &refusal {
                    log_refusal(&name, index, refusal);
                }
                refusals.push((index, refusal.map(|refusal| (refusal.code, refusal.message()))));
            }
            topics.push((name, refusals));
        }
        let mut bytes = Vec::new();
        if self.acks == 0 {
            let refused =
                topics.iter().flat_map(|(_, partitions)| partitions).find_map(|(_, refusal)| refusal.as_ref());
            return refused.map_or(Ok(bytes), |(code, _)| Err(Violation::RefusedOneWay(*code).into()));
        }
        let version = self.request.api_version;
        let partitions: Vec<Vec<_>> = (topics.iter())
            .map(|(_, partitions)| {
                partitions.iter().map(|(index, refusal)| result(*index, refusal.as_ref(), version)).collect()
            })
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

fn result(index: i32, refusal: Option<&(ErrorCode, String)>, version: i16) -> PartitionProduceResponse<'_> {
    let error_code = match refusal.map_or(ErrorCode::NONE, |(code, _)| *code) {
        // Clients of version 3 do not know it, so Kafka replaces it too.
        ErrorCode::KAFKA_STORAGE_ERROR if version < 4 => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        code => code,
    };
    let error_message = refusal.map(|(_, message)| message.as_str().into());
    PartitionProduceResponse { index, error_code, base_offset: -1, error_message, ..Default::default() }
}

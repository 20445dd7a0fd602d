//! Reduces the responses to ListOffsets, OffsetFetch and OffsetCommit to one form.

use super::state::{Consumer, Position};
use crate::cluster::{Ticket, Topics};
use crate::connection::{Connection, Status};
use crate::error::Error;
use crate::fetched::MAX_PARTITIONS;
use kafka_view::messages::list_offsets::ListOffsetsRequest;
use kafka_view::messages::offset_commit::OffsetCommitRequest;
use kafka_view::messages::offset_fetch::OffsetFetchRequest;
use kafka_view::{ApiKey, ErrorCode};

#[derive(Default)]
pub(super) struct Answers {
    /// The error of the whole request.
    pub code: ErrorCode,
    partitions: heapless::Vec<Answer, MAX_PARTITIONS>,
}

pub(super) struct Answer {
    pub slot: usize,
    pub code: ErrorCode,
    pub position: Position,
}

impl Consumer<'_> {
    /// Reads and finishes a response. Returns `None` until it has arrived, and no answers if it is lost.
    #[inline(never)]
    pub(super) fn read_answers(&mut self, ticket: Ticket, api: ApiKey) -> Option<Answers> {
        let (cluster, mut answers) = (&mut self.fetcher.cluster, Answers::default());
        if cluster.status(ticket) != Status::Lost {
            let (connection, topics) = cluster.connection_and_topics(ticket.socket)?;
            match answers.read(connection, topics, ticket.id, api).transpose()? {
                Ok(throttle_time_ms) => connection.throttle(throttle_time_ms),
                Err(error) => connection.fail(error),
            }
            cluster.abandon(ticket);
        }
        Some(answers)
    }
}

impl Answers {
    pub fn as_slice(&self) -> &[Answer] {
        &self.partitions
    }

    /// Returns the throttle time.
    fn read(
        &mut self,
        connection: &Connection<'_>,
        topics: &Topics<'_>,
        id: i32,
        api: ApiKey,
    ) -> Result<Option<i32>, Error> {
        Ok(match api {
            ApiKey::LIST_OFFSETS => connection.response::<ListOffsetsRequest<'_>>(id)?.map(|response| {
                for topic in response.topics {
                    let slot = topics.find(topic.name.as_bytes());
                    for found in topic.partitions {
                        self.add(topics, slot, found.partition_index, found.error_code, (found.offset, -1));
                    }
                }
                response.throttle_time_ms
            }),
            ApiKey::OFFSET_FETCH => connection.response::<OffsetFetchRequest<'_>>(id)?.map(|response| {
                self.code = response.error_code;
                for topic in response.topics {
                    let slot = topics.find(topic.name.as_bytes());
                    for found in topic.partitions {
                        let position = (found.committed_offset, found.committed_leader_epoch);
                        self.add(topics, slot, found.partition_index, found.error_code, position);
                    }
                }
                response.throttle_time_ms
            }),
            _ => connection.response::<OffsetCommitRequest<'_>>(id)?.map(|response| {
                for topic in response.topics {
                    let slot = topics.find_either(topic.name, topic.topic_id);
                    for found in topic.partitions {
                        self.add(topics, slot, found.partition_index, found.error_code, (-1, -1));
                    }
                }
                response.throttle_time_ms
            }),
        })
    }

    #[inline(never)]
    fn add(
        &mut self,
        topics: &Topics<'_>,
        topic: Option<usize>,
        index: i32,
        code: ErrorCode,
        position: Position,
    ) -> Option<()> {
        let slot = topics.find_partition(topic?, index)?;
        self.partitions.push(Answer { slot, code, position }).ok() // there is room for all that were asked for
    }
}

//! ListOffsets, and the committed offsets of one group without members.

use super::cluster::Cluster;
use super::request::{Reply, Request, code, each, require};
use kafka_view::ErrorCode;
use kafka_view::messages::{list_offsets::*, offset_commit::*, offset_fetch::*};

impl Cluster {
    pub(super) fn list_offsets(&mut self, request: &Request<'_>) -> Reply {
        let view: ListOffsetsRequestView = request.decode();
        assert_eq!(view.replica_id, -1);
        let partitions = each(view.topics, |topic| {
            each(topic.partitions, |wanted| {
                let result = self.find(topic.name, wanted.partition_index).and_then(|at| {
                    self.check_leader(request, at, wanted.current_leader_epoch)?;
                    Ok(self.list_offset(at, wanted.timestamp, view.isolation_level == 1))
                });
                trace!("  {}-{} at {}: {result:?}", topic.name, wanted.partition_index, wanted.timestamp);
                let (offset, epoch) = result.unwrap_or((-1, -1));
                ListOffsetsPartitionResponse {
                    partition_index: wanted.partition_index,
                    error_code: code(&result),
                    offset,
                    leader_epoch: if request.version >= 4 { epoch } else { -1 },
                    ..Default::default()
                }
            })
        });
        let topics = each(view.topics.iter().zip(&partitions), |(topic, partitions)| ListOffsetsTopicResponse {
            name: topic.name,
            partitions: partitions.into(),
            ..Default::default()
        });
        request.reply(&ListOffsetsResponse {
            throttle_time_ms: request.throttle_ms(),
            topics: (&topics).into(),
            ..Default::default()
        })
    }

    fn list_offset(&mut self, at: usize, timestamp: i64, read_committed: bool) -> (i64, i32) {
        let partition = &mut self.partitions[at];
        let (log, end) = (&partition.log, partition.log.readable_end(read_committed));
        let (offset, epoch) = match timestamp {
            EARLIEST => (log.start, log.epoch_at(log.start)),
            LATEST => (end, log.epoch()),
            _ => log
                .entries()
                .find(|entry| (log.start..end).contains(&entry.offset) && entry.timestamp >= timestamp)
                .map_or((-1, -1), |entry| (entry.offset, log.epoch_at(entry.offset))),
        };
        partition.listed.push((timestamp, offset));
        (offset, epoch)
    }

    pub(super) fn offset_fetch(&self, request: &Request<'_>) -> Reply {
        let wanted = request.decode::<OffsetFetchRequestView>().topics.expect("a client should name its topics");
        if let Err(error_code) = self.check_coordinator(request) {
            return request.reply(&OffsetFetchResponse { error_code, ..Default::default() });
        }
        let partitions = each(wanted, |topic| {
            each(topic.partition_indexes, |partition_index| {
                let result = self.find(topic.name, partition_index).map_or(Ok(None), |at| {
                    request.check_partition(at).map(|()| self.partitions[at].commits.last().copied())
                });
                let (committed_offset, committed_leader_epoch) = result.ok().flatten().unwrap_or((-1, -1));
                OffsetFetchResponsePartition {
                    partition_index,
                    committed_offset,
                    committed_leader_epoch,
                    error_code: code(&result),
                    ..Default::default()
                }
            })
        });
        let topics = each(wanted.iter().zip(&partitions), |(topic, partitions)| OffsetFetchResponseTopic {
            name: topic.name,
            partitions: partitions.into(),
            ..Default::default()
        });
        request.reply(&OffsetFetchResponse {
            throttle_time_ms: request.throttle_ms(),
            topics: (&topics).into(),
            ..Default::default()
        })
    }

    pub(super) fn offset_commit(&mut self, request: &Request<'_>) -> Reply {
        let view: OffsetCommitRequestView = request.decode();
        let partitions = each(view.topics, |topic| {
            each(topic.partitions, |commit| {
                let result = self.find_either(topic.name, topic.topic_id, commit.partition_index).and_then(|at| {
                    self.check_coordinator(request).and(request.check_partition(at))?;
                    require(view.generation_id_or_member_epoch < 0, ErrorCode::ILLEGAL_GENERATION)?;
                    self.partitions[at].commits.push((commit.committed_offset, commit.committed_leader_epoch));
                    Ok(())
                });
                trace!("  {}-{} at {}: {result:?}", topic.name, commit.partition_index, commit.committed_offset);
                OffsetCommitResponsePartition {
                    partition_index: commit.partition_index,
                    error_code: code(&result),
                    ..Default::default()
                }
            })
        });
        let topics = each(view.topics.iter().zip(&partitions), |(topic, partitions)| OffsetCommitResponseTopic {
            topic_id: topic.topic_id,
            name: topic.name,
            partitions: partitions.into(),
            ..Default::default()
        });
        request.reply(&OffsetCommitResponse {
            throttle_time_ms: request.throttle_ms(),
            topics: (&topics).into(),
            ..Default::default()
        })
    }
}

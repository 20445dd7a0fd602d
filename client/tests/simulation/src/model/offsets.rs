//! ListOffsets, and the committed offsets of one group.

use super::cluster::Cluster;
use super::consumer_group::Commit;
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
        let view: OffsetFetchRequestView = request.decode();
        if let Some(group) = view.groups.iter().next() {
            return self.offset_fetch_for_member(request, &group);
        }
        let wanted = view.topics.expect("a client should name its topics");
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

    fn offset_fetch_for_member(&self, request: &Request<'_>, group: &OffsetFetchRequestGroupView<'_>) -> Reply {
        let id = group.member_id.expect("a member should name itself");
        let status = self.check_coordinator(request).and_then(|()| self.check_member(id, group.member_epoch));
        trace!("  member {id} in epoch {}: {status:?}", group.member_epoch);
        let wanted =
            each(group.topics.expect("a client should name its topics").iter().filter(|_| status.is_ok()), |it| it);
        let partitions = each(&wanted, |topic| {
            each(topic.partition_indexes, |partition_index| {
                let result = self
                    .find_either(topic.name, topic.topic_id, partition_index)
                    .and_then(|at| request.check_partition(at).map(|()| self.partitions[at].commits.last().copied()));
                let (committed_offset, committed_leader_epoch) = result.ok().flatten().unwrap_or((-1, -1));
                OffsetFetchResponsePartitions {
                    partition_index,
                    committed_offset,
                    committed_leader_epoch,
                    error_code: code(&result),
                    ..Default::default()
                }
            })
        });
        let topics = each(wanted.iter().zip(&partitions), |(topic, partitions)| OffsetFetchResponseTopics {
            name: topic.name,
            topic_id: topic.topic_id,
            partitions: partitions.into(),
            ..Default::default()
        });
        let groups = [OffsetFetchResponseGroup {
            group_id: group.group_id,
            topics: (&topics).into(),
            error_code: code(&status),
            ..Default::default()
        }];
        request.reply(&OffsetFetchResponse {
            throttle_time_ms: request.throttle_ms(),
            groups: (&groups).into(),
            ..Default::default()
        })
    }

    pub(super) fn offset_commit(&mut self, request: &Request<'_>) -> Reply {
        let view: OffsetCommitRequestView = request.decode();
        let partitions = each(view.topics, |topic| {
            each(topic.partitions, |commit| {
                let result = self.find_either(topic.name, topic.topic_id, commit.partition_index).and_then(|at| {
                    self.check_coordinator(request).and(request.check_partition(at))?;
                    if view.member_id.is_empty() {
                        require(view.generation_id_or_member_epoch < 0, ErrorCode::ILLEGAL_GENERATION)?;
                    } else {
                        assert!(request.version >= 9, "a member should commit with version 9 or later");
                        self.check_member(view.member_id, view.generation_id_or_member_epoch)?;
                        let is_by_owner = self.is_owner(&view.member_id.to_string(), at);
                        self.consumer_group.commits.push(Commit {
                            partition: at,
                            offset: commit.committed_offset,
                            is_by_owner,
                        });
                    }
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

//! ShareFetch, ShareAcknowledge and their sessions, as in `SharePartitionManager` and `KafkaApis`.

use super::cluster::{Cluster, Partition};
use super::fault::Fault;
use super::fetch::transmit;
use super::profile::Profile;
use super::request::{Reply, Request, code, each, require};
use kafka_view::messages::share_acknowledge::{self, ShareAcknowledgeRequestView, ShareAcknowledgeResponse};
use kafka_view::messages::share_fetch::*;
use kafka_view::{ErrorCode, Uuid};
use std::collections::{BTreeMap, BTreeSet};

/// As long as Kafka's messages for a failed acknowledgement.
const ERROR_MESSAGE: &str = "This acknowledgement failed, because its member does not hold all of these records now.";

/// What a broker does with a ShareFetch whose `max_records` is negative, as that of an idle poll is.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum NegativeMaxRecords {
    /// It waits for records, but acquires none, as Kafka does up to 4.4.0.
    AcquiresNothing,
    /// It answers `INVALID_REQUEST` and leaves the session unchanged, as `KafkaApis` does in Kafka 4.4.1.
    Refused,
    /// It acquires records without a limit, which no release of Kafka does.
    Unlimited,
}

pub struct ShareSession {
    node: i32,
    connection: usize,
    member: String,
    next_epoch: i32,
    /// In the order in which they were added.
    partitions: Vec<usize>,
    /// Whether its latest ShareFetch found no records.
    is_idle: bool,
    /// Whether the broker has refused an idle poll in it. The client then abandons the session, which ends with its connection.
    pub has_refused_idle_poll: bool,
}

/// By partition. Acknowledgements take effect at once, and their results wait for the long poll.
pub(super) type AcknowledgeResults = BTreeMap<usize, ErrorCode>;

#[derive(Default)]
struct Read {
    error: Option<ErrorCode>,
    records: Vec<u8>,
    ranges: Vec<AcquiredRecords<'static>>,
}

/// What a ShareFetch response can still take.
struct Room {
    records: i32,
    /// Kafka divides `max_bytes` equally among the session's partitions, whether or not they have records.
    partition_bytes: usize,
    /// Whether the current pass over the partitions has read a batch.
    has_batch: bool,
}

impl Cluster {
    /// Ends the sessions that a closed connection opened.
    pub fn disconnect(&mut self, connection: usize) {
        while let Some(at) = self.share_sessions.iter().position(|session| session.connection == connection) {
            self.disconnected_share_sessions += 1;
            self.close_session(at);
        }
    }

    fn close_session(&mut self, at: usize) {
        let session = self.share_sessions.remove(at);
        for at in session.partitions {
            let Partition { leader, share, .. } = &mut self.partitions[at];
            if *leader != session.node {
                continue;
            }
            if self.profile == Profile::EarlyShareGroups {
                share.undo_deliveries(&session.member);
            } else {
                share.release(&session.member);
            }
        }
        self.changes += 1;
    }

    fn session(&self, node: i32, member: &str) -> Option<usize> {
        self.share_sessions.iter().position(|session| session.node == node && session.member == member)
    }

    fn find_by_id(&self, topic: Uuid, index: i32) -> Result<usize, ErrorCode> {
        self.find_id(topic, index)
    }

    pub(super) fn share_fetch(&mut self, request: &Request<'_>, results: &mut Option<AcknowledgeResults>) -> Reply {
        let view: ShareFetchRequestView = request.decode();
        let member = view.member_id.unwrap().to_str().unwrap();
        self.has_share_consumers = true;
        let results = match results {
            Some(results) => results,
            None => match self.update_session(request, &view, member) {
                Ok(new) => results.insert(new),
                Err(error_code) => {
                    event!("share session refused", "epoch {}: {error_code:?}", view.share_session_epoch);
                    return request.reply(&ShareFetchResponse { error_code, ..Default::default() });
                }
            },
        };
        let mut reads = BTreeMap::new();
        if let Some(session) = self.session(request.node, member) {
            let mut wanted = self.share_sessions[session].partitions.clone();
            if let Fault::Unrequested(at) = request.fault {
                wanted.retain(|other| *other != at);
                wanted.push(at);
            }
            if self.rotates_share_partitions {
                let count = view.share_session_epoch as usize % wanted.len().max(1);
                wanted.rotate_left(count);
            } else {
                wanted.sort_unstable();
            }
            let is_unlimited = view.max_records < 0 && self.negative_max_records == NegativeMaxRecords::Unlimited;
            let mut room = Room {
                records: if is_unlimited { i32::MAX } else { view.max_records },
                partition_bytes: (view.max_bytes as usize / wanted.len().max(1)).max(1),
                has_batch: false,
            };
            for pass in self.read_passes(&wanted) {
                room.has_batch = false;
                reads.extend(pass.iter().filter_map(|at| Some((*at, self.acquire(request, &view, *at, &mut room)?))));
            }
            let deadline = request.started_at + view.max_wait_ms as u64;
            // Available records end the wait, even if the request may acquire none.
            let has_records = |at: &usize| {
                let Partition { log, share, .. } = &self.partitions[*at];
                !log.batches_from(share.first_available()).is_empty()
            };
            let has_used_limit = room.records < view.max_records;
            let has_news =
                has_used_limit || !reads.is_empty() || view.max_records < 0 && wanted.iter().any(has_records);
            if !has_news && !wanted.is_empty() && self.now < deadline && request.fault != Fault::NoWait {
                request.note_wait(view.max_wait_ms, self.now);
                return Reply::Wait(deadline);
            }
            let was_idle = std::mem::replace(&mut self.share_sessions[session].is_idle, !has_used_limit);
            if was_idle && has_used_limit {
                self.idle_session_acquisitions.push(self.now);
            }
        }
        let len = reads.values().map(|read: &Read| read.records.len()).sum();
        let over_quota = self.fetch_quota.as_mut().and_then(|quota| quota.admit(len, self.now).err());
        if over_quota.is_some() || matches!(request.fault, Fault::ThrottleAndDrop(_)) {
            // The records stay acquired, and the response keeps the results of the acknowledgements.
            reads.clear();
        }
        for at in results.keys() {
            reads.entry(*at).or_default();
        }
        let partitions = each(&reads, |(at, read)| {
            let error_code = read.error.unwrap_or(ErrorCode::NONE);
            let (leader_id, leader_epoch) = self.leader_hint(*at, error_code).unwrap_or((0, 0));
            let data = PartitionData {
                partition_index: self.partitions[*at].index,
                error_code,
                acknowledge_error_code: *results.get(at).unwrap_or(&ErrorCode::NONE),
                current_leader: LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() },
                records: Some(read.records[..].into()),
                acquired_records: (&read.ranges).into(),
                ..Default::default()
            };
            (self.partitions[*at].topic_id, data)
        });
        let by_topic = each(partitions.chunk_by(|a, b| a.0 == b.0), |topic| (topic[0].0, each(topic, |it| it.1)));
        let topics = each(&by_topic, |(id, partitions)| ShareFetchableTopicResponse {
            topic_id: *id,
            partitions: partitions.into(),
            ..Default::default()
        });
        request.reply(&ShareFetchResponse {
            throttle_time_ms: over_quota.unwrap_or(request.throttle_ms()),
            acquisition_lock_timeout_ms: self.partitions[0].share.lock_ms as i32,
            responses: (&topics).into(),
            ..Default::default()
        })
    }

    /// `DelayedShareFetch` reads the partitions whose fetch offset has moved separately, and acquires their records last.
    fn read_passes(&mut self, wanted: &[usize]) -> [Vec<usize>; 2] {
        let mut unmoved = Vec::new();
        let mut moved = Vec::new();
        for &at in wanted {
            let share = &mut self.partitions[at].share;
            let fetch_offset = Some(share.first_available());
            if share.latest_fetch_offset == fetch_offset {
                unmoved.push(at);
            } else {
                moved.push(at);
            }
            share.latest_fetch_offset = fetch_offset;
        }
        [unmoved, moved]
    }

    fn update_session(
        &mut self,
        request: &Request<'_>,
        view: &ShareFetchRequestView<'_>,
        member: &str,
    ) -> Result<AcknowledgeResults, ErrorCode> {
        request.check()?;
        let is_refused = view.max_records < 0 && self.negative_max_records == NegativeMaxRecords::Refused;
        if let Some(session) = self.session(request.node, member) {
            self.share_sessions[session].has_refused_idle_poll |= is_refused;
        }
        require(!is_refused, ErrorCode::INVALID_REQUEST)?;
        let (epoch, node, connection) = (view.share_session_epoch, request.node, request.connection);
        let limits = [view.max_wait_ms, view.min_bytes, view.max_bytes, view.max_records];
        // With limits of 0, Kafka 4.1 logs an exception, and other brokers acquire records all the same.
        assert!(view.max_bytes > 0 && view.max_records != 0, "a ShareFetch should ask for records");
        assert!(!view.is_renew_ack && epoch != FINAL_EPOCH, "a ShareFetch that renews or closes must not fetch");
        if epoch == INITIAL_EPOCH {
            self.share_sessions.retain(|session| session.node != node || session.member != member);
            self.share_sessions.push(ShareSession {
                node,
                connection,
                member: member.into(),
                next_epoch: 0,
                partitions: Vec::new(),
                is_idle: false,
                has_refused_idle_poll: false,
            });
        }
        let session = self.continue_session(node, member, epoch)?;

        let mut results = AcknowledgeResults::new();
        let mut named = BTreeSet::new();
        for (topic, partition) in
            view.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)))
        {
            assert!(named.insert((topic.topic_id, partition.partition_index)), "a request names a partition twice");
            let at = self.find_by_id(topic.topic_id, partition.partition_index)?;
            if !self.share_sessions[session].partitions.contains(&at) {
                self.share_sessions[session].partitions.push(at);
            }
            if !partition.acknowledgement_batches.is_empty() {
                assert_ne!(epoch, INITIAL_EPOCH, "the first request of a session must not acknowledge");
                let result = self.acknowledge(request, member, at, partition.acknowledgement_batches, false);
                results.insert(at, code(&result));
            }
        }
        for topic in view.forgotten_topics_data {
            for index in topic.partitions {
                let at = self.find_by_id(topic.topic_id, index)?;
                self.share_sessions[session].partitions.retain(|other| *other != at);
            }
        }
        trace!(
            "  c{connection} epoch {epoch} of {:?}, limits {limits:?}: {results:?}",
            self.share_sessions[session].partitions
        );
        Ok(results)
    }

    /// Checks the epoch of a request, and returns its session.
    fn continue_session(&mut self, node: i32, member: &str, epoch: i32) -> Result<usize, ErrorCode> {
        let session = self.session(node, member).ok_or(ErrorCode::SHARE_SESSION_NOT_FOUND)?;
        let next_epoch = &mut self.share_sessions[session].next_epoch;
        require([FINAL_EPOCH, *next_epoch].contains(&epoch), ErrorCode::INVALID_SHARE_SESSION_EPOCH)?;
        *next_epoch += 1;
        Ok(session)
    }

    pub(super) fn share_acknowledge(&mut self, request: &Request<'_>) -> Reply {
        let view: ShareAcknowledgeRequestView = request.decode();
        let (member, epoch) = (view.member_id.unwrap().to_str().unwrap(), view.share_session_epoch);
        assert_ne!(epoch, INITIAL_EPOCH, "ShareAcknowledge cannot open a session");
        let session = match request.check().and_then(|()| self.continue_session(request.node, member, epoch)) {
            Ok(session) => session,
            Err(error_code) => {
                event!("share session refused", "epoch {epoch}: {error_code:?}");
                return request.reply(&ShareAcknowledgeResponse { error_code, ..Default::default() });
            }
        };
        let mut named = BTreeSet::new();
        let results = each(view.topics, |topic| {
            each(topic.partitions, |partition| {
                assert!(named.insert((topic.topic_id, partition.partition_index)), "a request names a partition twice");
                let result = self.find_by_id(topic.topic_id, partition.partition_index).and_then(|at| {
                    self.acknowledge(request, member, at, partition.acknowledgement_batches, view.is_renew_ack)
                });
                share_acknowledge::PartitionData {
                    partition_index: partition.partition_index,
                    error_code: code(&result),
                    error_message: result.is_err().then_some(ERROR_MESSAGE.into()),
                    // Kafka leaves the schema's defaults in the other fields.
                    ..share_acknowledge::PartitionDataView::default().into()
                }
            })
        });
        if epoch == FINAL_EPOCH {
            self.close_session(session);
        }
        let topics = each(view.topics.iter().zip(&results), |(topic, partitions)| {
            share_acknowledge::ShareAcknowledgeTopicResponse {
                topic_id: topic.topic_id,
                partitions: partitions.into(),
                ..Default::default()
            }
        });
        request.reply(&ShareAcknowledgeResponse {
            throttle_time_ms: request.throttle_ms(),
            acquisition_lock_timeout_ms: self.partitions[0].share.lock_ms as i32,
            responses: (&topics).into(),
            ..Default::default()
        })
    }

    fn acknowledge<'a>(
        &mut self,
        request: &Request<'_>,
        member: &str,
        at: usize,
        batches: impl IntoIterator<Item = AcknowledgementBatchView<'a>>,
        may_renew: bool,
    ) -> Result<(), ErrorCode> {
        self.changes += 1;
        self.check_leader(request, at, -1)?;
        let acks = acknowledgements(batches, may_renew)?;
        trace!("  p{at}: acknowledges {:?}", each(&acks, |(offset, kind)| (offset, kind.0)));
        self.partitions[at].share.acknowledge(member, &acks, self.now)
    }

    /// Acquires offsets while the response has room for records and bytes. It carries whole batches all the same.
    fn acquire(
        &mut self,
        request: &Request<'_>,
        view: &ShareFetchRequestView<'_>,
        at: usize,
        room: &mut Room,
    ) -> Option<Read> {
        if self.lost_leadership(request.node, at).is_some() {
            return None;
        }
        if let Err(code) = self.check_leader(request, at, -1) {
            return Some(Read { error: Some(code), ..Default::default() });
        }
        let Partition { log, share, .. } = &mut self.partitions[at];
        let member = view.member_id.unwrap().to_str().unwrap();
        let is_strict = view.share_acquire_mode == ShareAcquireMode::RECORD_LIMIT.0;
        let batches = log.batches_from(share.first_available());
        let mut ranges: Vec<AcquiredRecords> = Vec::new();
        let mut cut = &[][..];
        let mut bytes = room.partition_bytes;
        for batch in batches {
            if room.records <= 0 || bytes == 0 {
                break;
            }
            // Only the first batch of a pass may exceed the limit. A later one is cut, and not acquired.
            if batch.bytes.len() > bytes && room.has_batch {
                cut = &batch.bytes[..bytes];
                break;
            }
            room.has_batch = true;
            bytes = bytes.saturating_sub(batch.bytes.len());
            for offset in batch.first..=batch.last {
                if is_strict && room.records == 0 {
                    break;
                }
                let Some(delivery_count) = share.acquire(member, offset, self.now) else { continue };
                room.records -= 1;
                if share.skip_if_aborted(offset) {
                    continue;
                }
                match ranges.last_mut() {
                    Some(last) if (last.last_offset + 1, last.delivery_count) == (offset, delivery_count) => {
                        last.last_offset = offset
                    }
                    _ => ranges.push(AcquiredRecords {
                        first_offset: offset,
                        last_offset: offset,
                        delivery_count,
                        ..Default::default()
                    }),
                }
            }
        }
        let last = ranges.last()?.last_offset;
        trace!("  p{at}: acquires {:?}", each(&ranges, |it| (it.first_offset..=it.last_offset, it.delivery_count)));
        let mut records = transmit(request, &batches[..batches.partition_point(|it| it.first <= last)]);
        records.extend(cut);
        share.transferred += records.len();
        Some(Read { error: None, records, ranges })
    }
}

/// Validates acknowledgement batches, and returns the type for each offset.
fn acknowledgements<'a>(
    batches: impl IntoIterator<Item = AcknowledgementBatchView<'a>>,
    may_renew: bool,
) -> Result<Vec<(i64, AcknowledgeType)>, ErrorCode> {
    /// More offsets than any simulated log has.
    const MAX_OFFSET: i64 = 10_000;
    let mut acks = Vec::new();
    for batch in batches {
        let (first, last, kinds) =
            (batch.first_offset, batch.last_offset, each(batch.acknowledge_types, AcknowledgeType));
        let is_valid = acks.last().map_or(-1, |(offset, _)| *offset) < first
            && (first..MAX_OFFSET).contains(&last)
            && [1, last - first + 1].contains(&(kinds.len() as i64))
            && kinds.iter().all(|kind| (0..=3 + i8::from(may_renew)).contains(&kind.0));
        require(is_valid, ErrorCode::INVALID_REQUEST)?;
        acks.extend((first..=last).zip(kinds.into_iter().cycle()));
    }
    Ok(acks)
}

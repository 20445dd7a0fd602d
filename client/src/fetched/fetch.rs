//! Builds Fetch requests, and applies their responses to the cursors, apart from the records.

use super::aborted::Aborted;
use super::consume_error::Problem;
use super::cursor::Cursor;
use super::selection::{Selection, signed};
use crate::cluster::{Brokers, Channel, Refusal, Ticket};
use crate::error::{Error, ProtocolError};
use crate::platform::{HostOnly, IS_HOST};
use crate::slot::{PartitionSlot, SocketSlot, Table, TopicSlot};
use core::task::Poll;
use kafka_view::events::Next;
use kafka_view::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponseEvent as Event, FetchResponseView, FetchTopic, ForgottenTopic,
};
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode};

pub(super) const API: ApiKey = ApiKey::FETCH;

/// The last version with topic names, and the first in which the leader checks for truncation (KIP-595).
const BY_NAME: i16 = 12;
pub(crate) const BY_ID: i16 = 13;

/// The bytes of a partition in a request.
pub(crate) const FETCH_PARTITION_LEN: usize = 33;

pub(super) type Events = ChunkedEvents<FetchResponseView<'static>>;

pub(crate) struct Limits {
    pub max_wait_ms: u32,
    /// Makes it an idle poll. The timeout still follows `max_wait_ms`.
    pub idle_wait_ms: Option<u32>,
    pub min_bytes: u32,
    pub max_bytes: u32,
    /// `None` leaves the choice to the reader.
    pub max_partition_bytes: Option<u32>,
    pub read_committed: bool,
}

/// What a Fetch says about its session.
#[derive(Clone, Copy)]
pub(crate) struct Step<'a> {
    pub(super) id: i32,
    pub(super) epoch: i32,
    pub(super) version: i16,
    pub(super) forgotten: Option<&'a Selection>,
}

pub(super) fn newest_version(selection: &Selection) -> i16 {
    if selection.has_topic_ids() { BY_ID } else { BY_NAME }
}

#[inline(never)]
pub(super) fn send(
    brokers: &mut Brokers<'_>,
    socket: SocketSlot,
    selection: &Selection,
    cursors: &Table<'_, PartitionSlot, Cursor>,
    limits: &Limits,
    (partition_limit, step): (usize, HostOnly<Step<'_>>),
) -> Option<Ticket> {
    let newest = step.get().map_or(newest_version(selection), |step| step.version);
    let (channel, names) = (Channel::open(&mut brokers.links, socket, API, 4..=newest)?, &brokers.topics);
    let partition_max_bytes = limits.max_partition_bytes.map_or(signed(partition_limit), signed);
    let (mut partitions, mut topics) = (Selection::room::<FetchPartition<'_>>(), Selection::room::<FetchTopic<'_>>());
    let topics = selection.group(
        names,
        (&mut partitions, &mut topics),
        |entry, slot, partition| {
            let position = cursors[slot].position();
            (entry.partition, entry.current_leader_epoch) = (partition.index, partition.leader_epoch);
            (entry.fetch_offset, entry.partition_max_bytes) = (position.offset, partition_max_bytes);
            if channel.version >= BY_NAME {
                entry.last_fetched_epoch = position.leader_epoch;
            }
        },
        |entry, topic, run| {
            (entry.topic, entry.topic_id, entry.partitions) = (names.name(topic).into(), names.id(topic), run.into());
        },
    );
    let mut request = FetchRequest {
        max_wait_ms: signed(limits.idle_wait_ms.unwrap_or(limits.max_wait_ms)),
        min_bytes: signed(limits.min_bytes),
        max_bytes: signed(limits.max_bytes),
        isolation_level: limits.read_committed.into(),
        topics: topics.into(),
        ..Default::default()
    };
    let (mut indexes, mut forgotten_topics);
    if let Some(step) = step.get() {
        (request.session_id, request.session_epoch) = (step.id, step.epoch);
        if let Some(forgotten) = step.forgotten {
            (indexes, forgotten_topics) = (Selection::room::<i32>(), Selection::room::<ForgottenTopic<'_>>());
            let topics = forgotten.group(
                names,
                (&mut indexes, &mut forgotten_topics),
                |entry, _, partition| *entry = partition.index,
                |entry, topic, run| {
                    (entry.topic, entry.topic_id, entry.partitions) =
                        (names.name(topic).into(), names.id(topic), run.into());
                },
            );
            request.forgotten_topics_data = topics.into();
        }
    }
    let ticket = channel.send(&mut brokers.links, &request, limits.max_wait_ms)?;
    if limits.idle_wait_ms.is_some() {
        ticket.mark_idle(&mut brokers.links);
    }
    Some(ticket)
}

/// The Fetch response that is being read.
pub(super) struct Reading {
    topic: Option<TopicSlot>,
    has_records: bool,
    /// The session that goes on after the response, or 0 if it has to end. `None` if the response has no session.
    session_id: HostOnly<i32>,
}

impl Reading {
    pub const NEW: Self = Reading { topic: None, has_records: false, session_id: HostOnly::NONE };

    pub fn has_records(&self) -> bool {
        self.has_records
    }

    /// The session that goes on after a complete response, or 0.
    pub fn session_id(&self) -> i32 {
        self.session_id.get().copied().unwrap_or(0)
    }

    /// Lets the answer for a partition of a session count, if the broker has its position. Its end counts in any case.
    fn admit(&mut self, cursor: Option<&mut Cursor>, socket: SocketSlot, now: u64, end: Option<i64>) {
        if self.session_id.get().is_none() {
            return;
        }
        match cursor.filter(|cursor| cursor.listed().is_some_and(|listed| listed.socket == socket)) {
            Some(cursor) if cursor.is_in_step(now) => cursor.wait_for(socket),
            Some(cursor) => cursor.set_end(end.filter(|end| *end >= 0).or(cursor.end()).unwrap_or(-1)),
            // No request would ever remove this partition.
            None => self.session_id = HostOnly::new(|| 0),
        }
    }

    /// Reads one event, and updates the current `partition`. The result is the length of the records that follow the
    /// event, or `None` if nothing more is to be read.
    pub fn step(
        &mut self,
        brokers: &mut Brokers<'_>,
        ticket: Ticket,
        events: Option<&mut Events>,
        cursors: &mut Table<'_, PartitionSlot, Cursor>,
        partition: &mut Option<PartitionSlot>,
        aborted: Option<&mut Aborted>,
    ) -> Poll<Result<Option<usize>, Error>> {
        let socket = ticket.socket();
        let connection = &mut brokers.links[socket].connection;
        let next = events.ok_or(ProtocolError::Malformed(API))?.next_part(connection.window());
        let (event, records_len) = match &next {
            Ok((Next::Event(event), records_len)) => (event, *records_len),
            Ok((Next::End, _)) => {
                connection.end_long_poll(self.has_records);
                return Poll::Ready(Ok(None));
            }
            Ok(_) => return Poll::Pending,
            Err(error) => return Poll::Ready(Err(Error::reading(API, error))),
        };
        self.has_records |= records_len > 0;
        match event {
            Event::FetchResponse(part) if part.is_start() => {
                let (throttle_time_ms, code) = (part.throttle_time_ms(), part.error_code().unwrap_or_default());
                self.session_id = HostOnly::from_option(|| part.session_id().filter(|id| *id != 0 && code.is_ok()));
                ticket.throttle(brokers, throttle_time_ms.unwrap_or(0));
                if IS_HOST
                    && matches!(code, ErrorCode::FETCH_SESSION_ID_NOT_FOUND | ErrorCode::INVALID_FETCH_SESSION_EPOCH)
                {
                    debug!("{} has dropped the fetch session: {}", brokers.describe(socket), code);
                    return Poll::Ready(Ok(None));
                }
                if !code.is_ok() {
                    Refusal::new(API, code).report(brokers, socket);
                    brokers.refresh(); // the topic IDs may be out of date
                    return Poll::Ready(Ok(None));
                }
            }
            Event::FetchableTopicResponse(part) => {
                self.topic = part.topic().and_then(|name| brokers.topics.find_either(name, part.topic_id()?));
            }
            Event::AbortedTransaction(part) => {
                if let (Some(aborted), Some(transaction)) = (aborted, part.whole()) {
                    aborted.add(transaction.producer_id, transaction.first_offset);
                }
            }
            Event::PartitionData(part) => {
                if let Some(index) = part.partition_index() {
                    *partition = self.topic.and_then(|topic| brokers.topics.find_partition(topic, index));
                    if IS_HOST {
                        let end = if aborted.is_some() { part.last_stable_offset() } else { part.high_watermark() };
                        self.admit(partition.map(|slot| &mut cursors[slot]), socket, brokers.context.now(), end);
                    }
                }
                let Some(slot) = partition.filter(|slot| cursors[*slot].waits_for(socket)) else {
                    return Poll::Ready(Ok(Some(records_len)));
                };
                let cursor = &mut cursors[slot];
                match (part.error_code(), aborted) {
                    (None, _) => {}
                    (Some(code), _) if !code.is_ok() => {
                        let refusal = Refusal::new(API, code);
                        refusal.trace_for(brokers, socket, slot);
                        cursor.refused(brokers, refusal);
                        return Poll::Ready(Ok(Some(records_len)));
                    }
                    (_, None) => cursor.set_end(part.high_watermark().unwrap_or(-1)),
                    (_, Some(aborted)) => {
                        *aborted = Aborted::new(cursor.focus());
                        cursor.set_end(part.last_stable_offset().unwrap_or(-1));
                    }
                }
                if let Some(diverging) = part.diverging_epoch().filter(|diverging| diverging.end_offset >= 0) {
                    cursor
                        .raise(Problem::Truncated { end_offset: diverging.end_offset, leader_epoch: diverging.epoch });
                }
                if part.is_end() {
                    cursor.answered();
                }
            }
            _ => {}
        }
        Poll::Ready(Ok(Some(records_len)))
    }
}

//! Sends Fetch requests, and reads responses of any size.

use super::aborted::Aborted;
use super::consume_error::Problem;
use super::fetcher::{Fetcher, report_refusal};
use super::field::{Destination, Verdict};
use super::selection::{Selection, signed};
use crate::cluster::{Backoff, Ticket};
use crate::connection::Status;
use crate::error::Error;
use kafka_view::events::Next;
use kafka_view::messages::fetch::{FetchPartition, FetchRequest, FetchResponseEvent as Event, FetchTopic};
use kafka_view::records::BatchHeader;
use kafka_view::{ApiKey, ChunkedEvents};

const API: ApiKey = ApiKey::FETCH;

/// The last version with topic names, and the first in which the leader checks for truncation (KIP-595).
const BY_NAME: i16 = 12;
pub(crate) const BY_ID: i16 = 13;

/// The bytes of a partition in a request.
pub(crate) const FETCH_PARTITION_LEN: usize = 33;

pub(crate) struct Limits {
    pub max_wait_ms: u32,
    pub min_bytes: u32,
    pub max_bytes: u32,
    /// `None` is the size of the record buffer.
    pub max_partition_bytes: Option<u32>,
    pub read_committed: bool,
}

impl Fetcher<'_> {
    /// Asks for the records after the progress of each partition.
    #[inline(never)]
    pub fn send_fetch(&mut self, socket: usize, selection: &Selection, limits: &Limits) -> Option<Ticket> {
        let version = self.cluster.version(socket, API, 4..=if selection.has_topic_ids { BY_ID } else { BY_NAME })?;
        let (connection, names) = self.cluster.connection_and_topics(socket)?;
        let partition_max_bytes = limits.max_partition_bytes.map_or(signed(self.field.buffer.capacity()), signed);
        let (mut partitions, mut topics) =
            (Selection::room::<FetchPartition<'_>>(), Selection::room::<FetchTopic<'_>>());
        let topics = selection.group(
            names,
            (&mut partitions, &mut topics),
            |entry, slot, partition| {
                let progress = &self.cursors.get(slot)?.progress;
                (entry.partition, entry.current_leader_epoch) = (partition.index, partition.leader_epoch);
                (entry.fetch_offset, entry.partition_max_bytes) = (progress.offset, partition_max_bytes);
                if version >= BY_NAME {
                    entry.last_fetched_epoch = progress.leader_epoch;
                }
                Some(())
            },
            |entry, _, partition, run| {
                (entry.topic, entry.topic_id) = (names.name(partition.topic).into(), names.id(partition.topic));
                entry.partitions = run.into();
                Some(())
            },
        )?;
        let request = FetchRequest {
            max_wait_ms: signed(limits.max_wait_ms),
            min_bytes: signed(limits.min_bytes),
            max_bytes: signed(limits.max_bytes),
            isolation_level: limits.read_committed.into(),
            topics: topics.into(),
            ..Default::default()
        };
        let sent = connection.send(&request, version, limits.max_wait_ms);
        self.await_answers(socket, selection, sent)
    }

    /// Takes the result of sending a request to a leader.
    pub fn await_answers(&mut self, socket: usize, selection: &Selection, sent: Result<i32, Error>) -> Option<Ticket> {
        let ticket = self.cluster.ticket(socket, sent)?;
        for slot in selection.slots() {
            self.cursors.get_mut(*slot)?.socket = Some(socket);
        }
        Some(ticket)
    }

    /// Reads what has arrived, and returns whether the request has ended. With `aborted`, it keeps committed records only.
    ///
    /// When the buffer is full, it waits if it `can_wait`, and otherwise leaves the rest to another Fetch.
    pub fn read_fetch(&mut self, ticket: Ticket, aborted: Option<&mut Aborted>, can_wait: bool) -> bool {
        match self.cluster.status(ticket) {
            Status::Pending => return false,
            Status::Lost => {}
            Status::Arriving { version, len } => {
                let Some(is_new) = self.claim(ticket) else { return false };
                if is_new {
                    self.events = ChunkedEvents::new(len, version).ok();
                }
                match self.read_events(ticket.socket, aborted, can_wait) {
                    None => return false,
                    Some(Ok(())) => {}
                    Some(Err(error)) => self.cluster.fail(ticket.socket, error),
                }
            }
        }
        self.finish(ticket);
        true
    }

    /// Reads the rest of the current records field. Returns `None` if it has to be called again.
    #[inline(never)]
    pub fn read_records(&mut self, socket: usize, mut aborted: Option<&mut Aborted>, can_wait: bool) -> Option<()> {
        let window = self.cluster.connection(socket)?.window();
        let slot = self.slot.unwrap_or(usize::MAX);
        let Some(cursor) = self.cursors.get_mut(slot).filter(|cursor| cursor.socket == Some(socket)) else {
            self.slot = None;
            return self.field.read(window, None).ok();
        };
        let judge = &mut |batch: &BatchHeader<'_>| {
            cursor.focus = batch.producer_id();
            aborted.as_mut().map_or(Verdict::Keep, |aborted| aborted.judge(batch))
        };
        self.field.read(window, Some(Destination { slot, progress: &mut cursor.progress, can_wait, judge })).ok()
    }

    #[inline(never)]
    fn read_events(
        &mut self,
        socket: usize,
        mut aborted: Option<&mut Aborted>,
        can_wait: bool,
    ) -> Option<Result<(), Error>> {
        loop {
            self.read_records(socket, aborted.as_deref_mut(), can_wait)?;
            let (connection, topics) = self.cluster.connection_and_topics(socket)?;
            let next = self.events.as_mut()?.next_part(connection.window());
            let (event, records_len) = match &next {
                Ok((Next::Event(event), records_len)) => (event, *records_len),
                Ok((Next::End, _)) => {
                    connection.end_long_poll(self.has_records);
                    return Some(Ok(()));
                }
                Ok(_) => return None,
                Err(error) => return Some(Err(Error::reading(API, error))),
            };
            self.field.start(records_len);
            self.has_records |= records_len > 0;
            match event {
                Event::FetchResponse(part) if part.is_start() => {
                    let (throttle_time_ms, code) = (part.throttle_time_ms()?, part.error_code()?);
                    connection.throttle(throttle_time_ms);
                    if !code.is_ok() {
                        report_refusal(&mut self.cluster, Error::Broker(API, code));
                        self.cluster.refresh(); // the topic IDs may be out of date
                        return Some(Ok(()));
                    }
                }
                Event::FetchableTopicResponse(part) => {
                    self.topic = part.topic().and_then(|name| topics.find_either(name, part.topic_id()?));
                }
                Event::AbortedTransaction(part) => {
                    if let Some(aborted) = &mut aborted {
                        aborted.add(part.producer_id()?, part.first_offset()?);
                    }
                }
                Event::PartitionData(part) => {
                    if let Some(index) = part.partition_index() {
                        self.slot = self.topic.and_then(|topic| topics.find_partition(topic, index));
                    }
                    let cursor = self.slot.and_then(|slot| self.cursors.get_mut(slot));
                    let Some(cursor) = cursor.filter(|cursor| cursor.socket == Some(socket)) else { continue };
                    if let Some(code) = part.error_code() {
                        if !code.is_ok() {
                            cursor.refused(&mut self.cluster, API, code);
                            continue;
                        }
                        cursor.end = part.high_watermark()?;
                        if let Some(aborted) = &mut aborted {
                            (**aborted, cursor.end) = (Aborted::new(cursor.focus), part.last_stable_offset()?);
                        }
                    }
                    if let Some(diverging) = part.diverging_epoch().filter(|diverging| diverging.end_offset >= 0) {
                        cursor.problem = Some(Problem::Truncated {
                            end_offset: diverging.end_offset,
                            leader_epoch: diverging.epoch,
                        });
                    }
                    if part.is_end() {
                        cursor.socket = None;
                        if cursor.progress.failure.is_none() && cursor.problem.is_none() {
                            cursor.backoff = Backoff::NONE;
                        }
                    }
                }
                _ => {}
            }
        }
    }
}

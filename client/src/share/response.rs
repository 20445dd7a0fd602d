//! Reads the responses of a session. Those to ShareFetch can have any size.

use super::state::{AcquiredRange, Locks, Purpose, SESSION_LOST, ShareConsumer, SharePartition};
use crate::cluster::{Backoff, Partition, Ticket};
use crate::connection::Status;
use crate::error::{Error, ProtocolError, Resource};
use crate::fetched::report_refusal;
use kafka_view::events::Next;
use kafka_view::messages::share_acknowledge::ShareAcknowledgeRequest;
use kafka_view::messages::share_fetch::ShareFetchResponseEvent as Event;
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode, Uuid};

const API: ApiKey = ApiKey::SHARE_FETCH;
const MALFORMED: Error = Error::Protocol(ProtocolError::Malformed(API));

impl ShareConsumer<'_> {
    /// Reads what has arrived for a session. It never waits for the application, because heartbeats may follow.
    #[inline(never)]
    pub(super) fn read_response(&mut self, socket: usize) -> Option<()> {
        let session = self.sessions.get_mut(socket)?;
        let (ticket, purpose) = session.request?;
        if purpose == Purpose::Reread {
            self.fetcher.read_fetch(ticket, None, false).then(|| session.request = None)?;
            return if self.fetcher.has_records { Some(()) } else { self.pause_fruitless_rereads(socket) };
        }
        let result = match self.fetcher.cluster.status(ticket) {
            Status::Pending => return None,
            Status::Lost => Err(self.fetcher.cluster.cause()),
            Status::Arriving { version, len } => {
                let result = if purpose == Purpose::Acquire {
                    if self.fetcher.claim(ticket)? {
                        (self.response.free, self.response.has_acquired) = (self.free_ranges(socket), false);
                        (self.response.refusal, self.response.has_foreign_error) = (None, false);
                        self.response.events = ChunkedEvents::new(len, version).ok();
                    }
                    self.read_events(socket)?
                } else {
                    self.read_results(ticket)?
                };
                result.inspect_err(|error| match error {
                    Error::Broker(..) => {
                        report_refusal(&mut self.fetcher.cluster, *error);
                        self.fetcher.cluster.refresh(); // a topic may have been deleted
                    }
                    _ => self.fetcher.cluster.fail(socket, *error),
                })
            }
        };
        // A response may break off among the ranges of a partition.
        if let Some(slot) = self.fetcher.cursors.iter().position(|cursor| cursor.socket == Some(socket)) {
            self.end_partition(slot);
        }
        self.fetcher.finish(ticket);
        if result.is_err() || purpose == Purpose::Close {
            return self.end_session(socket, result.err().unwrap_or(SESSION_LOST));
        }
        self.sessions.get_mut(socket)?.request = None;
        for partition in self.partitions.iter_mut().filter(|partition| partition.socket == Some(socket)) {
            partition.settle(Err(MALFORMED)); // unless the response had a result
        }
        Some(())
    }

    /// Lets the other partitions go on if a Fetch has brought nothing, as under a quota that never admits the batch.
    fn pause_fruitless_rereads(&mut self, socket: usize) -> Option<()> {
        let until = self.fetcher.cluster.now() + u64::from(self.config.client.max_backoff_ms);
        for slot in 0..self.len() {
            if self.partitions.get(slot)?.socket == Some(socket) && self.needs_reread(slot) {
                self.fetcher.cursors.get_mut(slot)?.backoff.until = until;
                self.fetcher.cluster.wake_at(until);
            }
        }
        Some(())
    }

    /// Reads a ShareAcknowledge response. Returns `None` until all of it has arrived.
    #[inline(never)]
    fn read_results(&mut self, ticket: Ticket) -> Option<Result<(), Error>> {
        let (connection, topics) = self.fetcher.cluster.connection_and_topics(ticket.socket)?;
        let response = match connection.response::<ShareAcknowledgeRequest<'_>>(ticket.id).transpose()? {
            Ok(response) => response,
            Err(error) => return Some(Err(error)),
        };
        for topic in response.responses {
            for result in topic.partitions {
                let key = (ticket.socket, &topic.topic_id, result.partition_index);
                settle(topics.partitions(), self.partitions, key, result.error_code);
            }
        }
        let code = response.error_code;
        connection.throttle(response.throttle_time_ms);
        Some(to_result(code))
    }

    /// Returns `None` until the response has ended.
    #[inline(never)]
    fn read_events(&mut self, socket: usize) -> Option<Result<(), Error>> {
        loop {
            self.fetcher.read_records(socket, None, false)?;
            let next = self.response.events.as_mut()?.next_part(self.fetcher.cluster.connection(socket)?.window());
            let (event, records_len) = match &next {
                Ok((Next::Event(event), records_len)) => (event, *records_len),
                Ok((Next::End, _)) => {
                    let (cluster, has_acquired) = (&mut self.fetcher.cluster, self.response.has_acquired);
                    cluster.connection(socket)?.end_long_poll(has_acquired);
                    // This may replace the connection, so it waits until no records are at stake.
                    if let Some((code, backoff)) = self.response.refusal.filter(|_| !has_acquired) {
                        cluster.refused(Some(socket), code, &backoff);
                    }
                    // Another connection of this member has reached the same broker, and replaced the session.
                    let is_replaced = self.response.has_foreign_error && !self.holds_records(socket);
                    return Some(if is_replaced { Err(SESSION_LOST) } else { Ok(()) });
                }
                Ok(_) => return None,
                Err(error) => return Some(Err(Error::reading(API, error))),
            };
            self.fetcher.field.start(records_len);
            match event {
                Event::ShareFetchResponse(part) if part.is_start() => {
                    let (code, lock_ms, throttle_time_ms) =
                        (part.error_code()?, part.acquisition_lock_timeout_ms()?, part.throttle_time_ms()?);
                    self.fetcher.cluster.throttle(socket, throttle_time_ms);
                    if !code.is_ok() {
                        return Some(Err(Error::Broker(API, code)));
                    }
                    self.start_locks(socket, lock_ms);
                }
                Event::ShareFetchableTopicResponse(part) if part.is_start() => {
                    self.response.topic_id = part.topic_id()?
                }
                Event::PartitionData(part) => {
                    let is_end = part.is_end();
                    if let Some(index) = part.partition_index() {
                        let (code, ack_code) = (part.error_code()?, part.acknowledge_error_code()?);
                        self.start_partition(socket, index, code, ack_code);
                    }
                    if let Some(slot) = self.fetcher.slot.take_if(|_| is_end) {
                        self.end_partition(slot);
                    }
                }
                Event::AcquiredRecords(part) => {
                    let (first, last, count) = (part.first_offset()?, part.last_offset()?, part.delivery_count()?);
                    // The records of a partition that was not asked for are left to their locks.
                    if self.fetcher.slot.is_some_and(|slot| self.add_range(slot, first, last, count).is_none()) {
                        return Some(Err(MALFORMED));
                    }
                }
                _ => {}
            }
        }
    }

    fn start_locks(&mut self, socket: usize, lock_ms: i32) -> Option<()> {
        let (session, cluster) = (self.sessions.get_mut(socket)?, &self.fetcher.cluster);
        self.lock_ms = if lock_ms > 0 { lock_ms.unsigned_abs() } else { cluster.config.request_timeout_ms };
        // The response may have waited in the socket while the application was busy.
        let acquired_at = cluster.now().min(session.sent_at + u64::from(self.config.max_wait_ms));
        self.response.locked_until = acquired_at + u64::from(self.lock_ms);
        session.must_yield = cluster.is_draining(socket);
        Some(())
    }

    #[inline(never)]
    fn start_partition(&mut self, socket: usize, index: i32, code: ErrorCode, ack_code: ErrorCode) -> Option<()> {
        let key = (socket, &self.response.topic_id, index);
        let slot = settle(self.fetcher.cluster.topics.partitions(), self.partitions, key, ack_code);
        self.response.has_foreign_error |= slot.is_none() && !code.is_ok();
        let slot = slot?;
        let (partition, cursor) = (self.partitions.get_mut(slot)?, self.fetcher.cursors.get_mut(slot)?);
        if !code.is_ok() {
            self.response.refusal = Some((code, cursor.backoff));
            cursor.refused(&mut self.fetcher.cluster, API, code);
        } else if partition.unread.is_empty() {
            partition.unread = self.response.free.start..self.response.free.start;
            (partition.locks, partition.locked_until) = (Locks::Held, self.response.locked_until);
            cursor.restart(partition.guess, -1);
            (cursor.socket, cursor.backoff) = (Some(socket), Backoff::NONE);
            (self.fetcher.slot, self.response.last_offset) = (Some(slot), -1);
        }
        Some(())
    }

    /// Returns `None` if the range is invalid.
    #[inline(never)]
    fn add_range(&mut self, slot: usize, first: i64, last: i64, delivery_count: i16) -> Option<()> {
        let previous_last = core::mem::replace(&mut self.response.last_offset, last);
        let partition = self.partitions.get_mut(slot)?;
        if first <= previous_last || last < first || last == i64::MAX {
            return None;
        }
        self.response.has_acquired = true;
        match self.ranges.get_mut(partition.unread.clone())?.last_mut() {
            Some(range) if range.last.get() + 1 == first && range.delivery_count.get() == delivery_count => {
                range.last.set(last)
            }
            _ => match self.response.free.next() {
                Some(index) => {
                    *self.ranges.get_mut(index)? =
                        AcquiredRange { first: first.into(), last: last.into(), delivery_count: delivery_count.into() };
                    partition.unread.end = index + 1;
                }
                // Only a broker that exceeds `max_records` gets here. The locks of these are left to expire.
                None => self.fetcher.cluster.report(Resource::MaxRecords.needs(self.config.ranges_per_session() + 1)),
            },
        }
        Some(())
    }

    #[inline(never)]
    fn end_partition(&mut self, slot: usize) -> Option<()> {
        let first = self.next_range(slot).map(|range| range.first.get());
        let (partition, cursor) = (self.partitions.get_mut(slot)?, self.fetcher.cursors.get_mut(slot)?);
        cursor.socket = None;
        if first? < partition.guess {
            partition.guess = 0;
            cursor.restart(first?, -1);
            self.fetcher.field.buffer.discard(slot);
        } else if partition.guess > 0 || cursor.progress.offset <= self.response.last_offset {
            partition.guess = self.response.last_offset + 1;
        }
        Some(())
    }
}

/// Gives a result to the partition with this socket, topic ID and index. Returns its slot.
#[inline(never)]
fn settle(
    names: &[Partition],
    partitions: &mut [SharePartition],
    (socket, topic_id, index): (usize, &Uuid, i32),
    code: ErrorCode,
) -> Option<usize> {
    let (slot, (_, partition)) = names.iter().zip(partitions).enumerate().find(|(_, (found, partition))| {
        found.index == index && partition.socket == Some(socket) && partition.topic_id == *topic_id
    })?;
    partition.settle(to_result(code));
    Some(slot)
}

fn to_result(code: ErrorCode) -> Result<(), Error> {
    if code.is_ok() { Ok(()) } else { Err(Error::Broker(API, code)) }
}

//! Reads ShareFetch responses of any size.

use super::state::{AcquiredRange, Purpose, SESSION_LOST, ShareConsumer};
use crate::cluster::Backoff;
use crate::connection::Status;
use crate::error::{Error, ProtocolError, Resource};
use kafka_view::events::Next;
use kafka_view::messages::share_fetch::ShareFetchResponseEvent as Event;
use kafka_view::{ApiKey, ChunkedEvents, ErrorCode};

const API: ApiKey = ApiKey::SHARE_FETCH;
const MALFORMED: Error = Error::Protocol(ProtocolError::Malformed(API));

impl ShareConsumer<'_> {
    /// Reads what has arrived for a session. It never waits for the application, because heartbeats may follow.
    #[inline(never)]
    pub(super) fn read_response(&mut self, socket: usize) -> Option<()> {
        let session = self.sessions.get_mut(socket)?;
        let (ticket, purpose) = session.request?;
        if purpose == Purpose::Reread {
            return self.fetcher.read_fetch(ticket, None, false).then(|| session.request = None);
        }
        let result = match self.fetcher.cluster.status(ticket) {
            Status::Pending => return None,
            Status::Lost => Err(self.fetcher.cluster.cause()),
            Status::Arriving { version, len } => {
                if self.fetcher.claim(ticket)? {
                    let count = self.config.ranges_per_session();
                    self.response.free = socket * count..(socket + 1) * count;
                    self.response.events = ChunkedEvents::new(len, version).ok();
                }
                self.read_events(socket, purpose)?.inspect_err(|error| match error {
                    Error::Broker(..) => self.fetcher.cluster.report(*error),
                    _ => self.fetcher.cluster.fail(socket, *error),
                })
            }
        };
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

    /// Returns `None` until the response has ended.
    #[inline(never)]
    fn read_events(&mut self, socket: usize, purpose: Purpose) -> Option<Result<(), Error>> {
        loop {
            self.fetcher.read_records(socket, None, false)?;
            let next = self.response.events.as_mut()?.next_part(self.fetcher.cluster.connection(socket)?.window());
            let (event, records_len) = match &next {
                Ok((Next::Event(event), records_len)) => (event, *records_len),
                Ok((Next::End, _)) => return Some(Ok(())),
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
                    if purpose == Purpose::Acquire {
                        self.start_locks(socket, lock_ms);
                    }
                }
                Event::ShareFetchableTopicResponse(part) if part.is_start() => {
                    self.response.topic_id = part.topic_id()?
                }
                Event::PartitionData(part) => {
                    let is_end = part.is_end();
                    if let Some(index) = part.partition_index() {
                        let (code, ack_code) = (part.error_code()?, part.acknowledge_error_code()?);
                        self.start_partition(socket, purpose, index, code, ack_code);
                    }
                    if let Some(slot) = self.fetcher.slot.take_if(|_| is_end) {
                        self.end_partition(slot);
                    }
                }
                Event::AcquiredRecords(part) => {
                    let (first, last, count) = (part.first_offset()?, part.last_offset()?, part.delivery_count()?);
                    if self.add_range(first, last, count).is_none() {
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
        session.unread_until = acquired_at + u64::from(self.lock_ms);
        session.must_yield = cluster.is_draining(socket);
        Some(())
    }

    #[inline(never)]
    fn start_partition(
        &mut self,
        socket: usize,
        purpose: Purpose,
        index: i32,
        code: ErrorCode,
        ack_code: ErrorCode,
    ) -> Option<()> {
        let slot =
            self.fetcher.cluster.topics.partitions().iter().zip(self.used()).position(|(found, partition)| {
                found.index == index && partition.socket == Some(socket) && partition.topic_id == self.response.topic_id
            })?;
        let (partition, cursor) = (self.partitions.get_mut(slot)?, self.fetcher.cursors.get_mut(slot)?);
        partition.settle(if ack_code.is_ok() { Ok(()) } else { Err(Error::Broker(API, ack_code)) });
        if !code.is_ok() {
            cursor.refused(&mut self.fetcher.cluster, API, code);
        } else if purpose == Purpose::Acquire && partition.unread.is_empty() {
            partition.unread = self.response.free.start..self.response.free.start;
            cursor.restart(partition.guess, -1);
            (cursor.socket, cursor.backoff) = (Some(socket), Backoff::NONE);
            (self.fetcher.slot, self.response.last_offset) = (Some(slot), -1);
        }
        Some(())
    }

    /// Returns `None` if the range is invalid, or was not asked for.
    #[inline(never)]
    fn add_range(&mut self, first: i64, last: i64, delivery_count: i16) -> Option<()> {
        let previous_last = core::mem::replace(&mut self.response.last_offset, last);
        let partition = self.partitions.get_mut(self.fetcher.slot?)?;
        if first <= previous_last || last < first || last == i64::MAX {
            return None;
        }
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
                // Only a broker that exceeds `max_records` gets here. It delivers these again when their locks expire.
                None => self.fetcher.cluster.report(Resource::MaxRecords.needs(self.config.ranges_per_session() + 1)),
            },
        }
        Some(())
    }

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
        self.pace.speed_up(self.config.max_records);
        Some(())
    }
}

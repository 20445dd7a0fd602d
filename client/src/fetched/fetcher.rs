//! The record buffer, the cursors that lead into it, and the one response that may write to it.

use super::aborted::Aborted;
use super::buffer::RecordBuffer;
use super::codecs::Codecs;
use super::cursor::Cursor;
use super::fetch::{self, Events, Limits, Reading, Step};
use super::field::{Destination, FieldReader, Halt, Verdict};
use super::next_error::NextError;
use super::progress::Position;
use super::selection::Selection;
use super::streaming::BatchMode;
use crate::bytes::take;
use crate::cluster::{Arriving, Brokers, Links, Ticket};
use crate::config::{Config, MIN_BUFFER_LEN};
use crate::connection::response_events;
use crate::error::{Error, Resource};
use crate::platform::{HostOnly, SIZES};
use crate::slot::{PartitionSlot, SocketSlot, Table};
use core::task::{Poll, ready};
use kafka_view::compression::Decompressor;
use kafka_view::records::BatchHeader;

pub(crate) const DEFAULT_WINDOW_LEN: usize = SIZES.default_fetch_window_len;

/// An upper bound for the bytes of a request without its client ID, group and topics.
pub(crate) const REQUEST_LEN: usize = 72;

pub(crate) struct Fetcher<'m> {
    pub cursors: Table<'m, PartitionSlot, Cursor>,
    pub batch_mode: BatchMode,
    /// The response that may write to the buffer. Other responses with records wait in their sockets.
    owner: Option<Ticket>,
    /// Its current partition.
    partition: Option<PartitionSlot>,
    reading: Reading,
    /// The bytes for the topics of a request, and of a response that is read as a whole.
    budget: usize,
    pub field: FieldReader<'m>,
    pub next_error: NextError,
    events: Option<Events>,
}

/// How a consumer's bytes are divided.
pub(crate) struct Layout<'m> {
    pub sockets: &'m mut [u8],
    /// For the consumer's own use.
    pub reserved: &'m mut [u8],
    pub records: &'m mut [u8],
}

impl<'m> Layout<'m> {
    pub fn new(
        config: &Config<'_>,
        window_len: usize,
        sockets: usize,
        reserved: usize,
        mut bytes: &'m mut [u8],
    ) -> Result<Self, Error> {
        Resource::Window.check(window_len, MIN_BUFFER_LEN)?;
        let sockets = config.request_buffer_len.saturating_add(window_len).saturating_mul(sockets);
        Resource::Memory.check(bytes.len(), sockets.saturating_add(reserved).saturating_add(RecordBuffer::MIN_LEN))?;
        let (sockets, reserved) = (take(&mut bytes, sockets), take(&mut bytes, reserved));
        Ok(Layout { sockets, reserved, records: take(&mut bytes, i32::MAX as usize) })
    }
}

impl<'m> Fetcher<'m> {
    pub fn new(
        config: &Config<'_>,
        window_len: usize,
        group: &str,
        cursors: Table<'m, PartitionSlot, Cursor>,
        records: &'m mut [u8],
        codecs: Option<&'m mut dyn Codecs>,
    ) -> Self {
        let overhead = REQUEST_LEN + config.client_id.len() + group.len();
        Fetcher {
            cursors,
            batch_mode: BatchMode::VERIFIED,
            owner: None,
            partition: None,
            reading: Reading::NEW,
            budget: window_len.min(config.request_buffer_len).saturating_sub(overhead),
            field: FieldReader::new(records, codecs),
            next_error: NextError::NONE,
            events: None,
        }
    }

    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.field.codecs = Some(decompressor);
    }

    /// The bytes for the topics of a [`Selection`].
    pub fn budget(&self) -> usize {
        self.budget
    }

    /// Continues a partition at another position, and drops its buffered records.
    pub fn seek(&mut self, slot: PartitionSlot, position: Position) {
        self.cursors[slot].restart(position);
        self.discard(slot);
    }

    /// Like `seek`, to the application's own position. Records that it has taken beyond that are not repeated.
    pub fn rewind(&mut self, slot: PartitionSlot, position: Position) {
        self.cursors[slot].rewind(position);
        self.discard(slot);
    }

    /// Drops all that is known of a partition.
    pub fn remove(&mut self, slot: PartitionSlot) {
        self.cursors[slot].vacate();
        self.discard(slot);
    }

    fn discard(&mut self, slot: PartitionSlot) {
        self.field.buffer.discard(slot);
    }

    /// Asks for the records after the position of each cursor.
    pub fn send_fetch(
        &mut self,
        brokers: &mut Brokers<'_>,
        socket: SocketSlot,
        selection: &Selection,
        limits: &Limits,
    ) -> Option<Ticket> {
        self.send_step(brokers, socket, selection, limits, HostOnly::NONE)
    }

    /// Like `send_fetch`, and as a `step` of a session if there is one.
    pub fn send_step(
        &mut self,
        brokers: &mut Brokers<'_>,
        socket: SocketSlot,
        selection: &Selection,
        limits: &Limits,
        step: HostOnly<Step<'_>>,
    ) -> Option<Ticket> {
        let ticket = fetch::send(
            brokers,
            socket,
            selection,
            &self.cursors,
            limits,
            (self.batch_mode.partition_limit(&self.field), step),
        )?;
        if let Some(step) = step.get() {
            selection
                .slots()
                .iter()
                .for_each(|slot| self.cursors[*slot].list(socket, brokers.topics[*slot].leader_epoch));
            step.forgotten.iter().flat_map(|forgotten| forgotten.slots()).for_each(|slot| self.cursors[*slot].unlist());
        }
        // The later responses of a session leave out the partitions without news.
        if step.get().is_none_or(|step| step.epoch == 0) {
            self.await_answers(socket, selection);
        }
        Some(ticket)
    }

    /// Takes the partitions of a request that has been sent to their leader.
    pub fn await_answers(&mut self, socket: SocketSlot, selection: &Selection) {
        selection.slots().iter().for_each(|slot| self.cursors[*slot].wait_for(socket));
    }

    /// Reads a Fetch response, and is ready once the request has ended. With `aborted`, it keeps committed records only.
    ///
    /// When the buffer is full, it waits if it `can_wait`, and otherwise leaves the rest to another Fetch. The result is
    /// the ID of the session that goes on, or 0.
    pub fn poll_fetch(
        &mut self,
        brokers: &mut Brokers<'_>,
        ticket: Ticket,
        aborted: Option<&mut Aborted>,
        can_wait: bool,
    ) -> Poll<i32> {
        let session_id = ready!(self.poll_response(brokers, ticket, aborted, can_wait, |_| ()));
        self.finish(brokers, ticket, brokers.topics.partition_slots());
        Poll::Ready(session_id)
    }

    /// Like `poll_fetch`, but the caller has to `finish` the request. `on_partition` gets each partition that is being read.
    pub fn poll_response(
        &mut self,
        brokers: &mut Brokers<'_>,
        ticket: Ticket,
        mut aborted: Option<&mut Aborted>,
        can_wait: bool,
        mut on_partition: impl FnMut(PartitionSlot),
    ) -> Poll<i32> {
        // The partitions of a lost or unreadable response back off, and its connection has the error.
        let result = ready!(ticket.poll(brokers, |brokers, arriving| {
            ready!(self.claim_for_fetch(&brokers.links, ticket, arriving));
            loop {
                if let Some(slot) = self.partition {
                    on_partition(slot);
                }
                ready!(self.poll_records(&mut brokers.links, ticket.socket(), aborted.as_deref_mut(), can_wait));
                let (events, cursors) = (self.events.as_mut(), &mut self.cursors);
                let step =
                    self.reading.step(brokers, ticket, events, cursors, &mut self.partition, aborted.as_deref_mut());
                let Some(records_len) = ready!(step)? else { return Poll::Ready(Ok(())) };
                self.field.start(records_len);
            }
        }));
        self.field.end_response();
        Poll::Ready(result.map_or(0, |()| self.reading.session_id()))
    }

    /// Whether the latest Fetch response has had any records.
    pub fn has_fetched_records(&self) -> bool {
        self.reading.has_records()
    }

    /// Gives the buffer to a response, once no other has it. The result is whether the response is new.
    pub fn poll_claim(&mut self, links: &Links<'_>, ticket: Ticket) -> Poll<bool> {
        if let Some(owner) = self.owner.filter(|owner| !owner.is_over(links)) {
            return if owner == ticket { Poll::Ready(false) } else { Poll::Pending };
        }
        (self.owner, self.partition, self.reading) = (Some(ticket), None, Reading::NEW);
        self.field.start(0);
        Poll::Ready(true)
    }

    fn claim_for_fetch(&mut self, links: &Links<'_>, ticket: Ticket, arriving: Arriving) -> Poll<()> {
        if ready!(self.poll_claim(links, ticket)) {
            self.events = response_events(arriving.len, arriving.version);
        }
        Poll::Ready(())
    }

    /// Lends the reader of Fetch responses and the decompressor to a caller that does not use the buffer.
    pub fn poll_lend(
        &mut self,
        links: &Links<'_>,
        ticket: Ticket,
        arriving: Arriving,
    ) -> Poll<(Option<&mut Events>, Option<&mut (dyn Codecs + 'm)>)> {
        ready!(self.claim_for_fetch(links, ticket, arriving));
        Poll::Ready((self.events.as_mut(), self.field.codecs.as_deref_mut()))
    }

    /// The partition that gets the records of the current response.
    pub fn partition(&self) -> Option<PartitionSlot> {
        self.partition
    }

    pub fn set_partition(&mut self, partition: Option<PartitionSlot>) {
        self.partition = partition;
    }

    /// Reads the rest of the current records field.
    pub fn poll_records(
        &mut self,
        links: &mut Links<'_>,
        socket: SocketSlot,
        mut aborted: Option<&mut Aborted>,
        can_wait: bool,
    ) -> Poll<()> {
        let connection = &mut links[socket].connection;
        let (window, mode) = (connection.window(), self.batch_mode);
        self.partition.take_if(|slot| !self.cursors[*slot].waits_for(socket));
        let result = match self.partition {
            Some(slot) => {
                let (progress, focus) = self.cursors[slot].reading();
                let judge = &mut |batch: &BatchHeader<'_>| {
                    *focus = batch.producer_id();
                    aborted.as_mut().map_or(Verdict::Keep, |aborted| aborted.judge(batch))
                };
                mode.read(&mut self.field, window, Some(Destination { slot, progress, can_wait, judge }))
            }
            None => mode.read(&mut self.field, window, None),
        };
        if result == Err(Halt::Abandoned) {
            debug!("closing socket {:?} instead of skipping the rest of a batch", socket);
            connection.close();
        }
        if result.is_ok() { Poll::Ready(()) } else { Poll::Pending }
    }

    /// Takes the buffer back from a request that has ended.
    pub fn release(&mut self, brokers: &mut Brokers<'_>, ticket: Ticket) {
        if self.owner == Some(ticket) {
            (self.owner, self.partition) = (None, None);
            brokers.context.wake(); // for a response that waits for the buffer
        }
    }

    /// Takes the end of a request. The partitions that got no answer back off.
    pub fn finish(
        &mut self,
        brokers: &mut Brokers<'_>,
        ticket: Ticket,
        candidates: impl Iterator<Item = PartitionSlot>,
    ) {
        self.release(brokers, ticket);
        for slot in candidates {
            let cursor = &mut self.cursors[slot];
            if cursor.waits_for(ticket.socket()) {
                cursor.stop_waiting();
                brokers.context.back_off(&mut cursor.backoff);
            }
        }
    }
}

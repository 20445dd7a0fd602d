//! Sends Fetch requests, and reads their responses into the record buffer.
//!
//! There is one record buffer, so only one response at a time may write to it. That response *claims* the buffer, and the
//! other responses wait in their sockets.

use super::aborted_transactions::AbortedTransactions;
use super::buffer::RecordBuffer;
use super::cursor::FetchCursors;
use super::decompressor::DynDecompressor;
use super::fetch_request::{self, FetchLimits, FetchSessionFields};
use super::fetch_response::{FetchEvent, FetchResponseEvents, FetchResponseReader};
use super::next_error::NextConsumeError;
use super::progress::FetchPosition;
use super::records_reader::{FetchedBatchAction, RecordsDestination, RecordsReadInterruption, RecordsReader};
use super::selection::PartitionSelection;
use super::streaming::BatchMode;
use crate::bytes::split_off_front;
use crate::cluster::{ArrivingResponse, Brokers, SentRequest, SocketPool};
use crate::config::{Config, MIN_BUFFER_LEN};
use crate::connection::chunked_response_decoder;
use crate::error::{Error, Resource};
use crate::platform::SIZES;
use crate::slot::{PartitionSlot, SocketSlot};
use core::task::{Poll, ready};
use kafka_view::compression::Decompressor;
use kafka_view::records::BatchHeader;

pub(crate) const DEFAULT_WINDOW_LEN: usize = SIZES.default_fetch_window_len;

/// An upper bound for the bytes of a request without its client ID, group and topics.
pub(crate) const REQUEST_OVERHEAD_LEN: usize = 72;

/// What happens to a Fetch response whose records do not fit into the record buffer.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum WhenBufferFull {
    /// The response stays in its socket until the application has made room. It blocks the responses after it.
    Wait,
    /// The remaining records are skipped, and left to another Fetch.
    Skip,
}

/// The record buffer, the cursors of the partitions, and the response that is being read.
pub(crate) struct Fetcher<'m> {
    pub cursors: FetchCursors<'m>,
    pub batch_mode: BatchMode,
    /// The request whose response has claimed the buffer.
    buffer_owner: Option<SentRequest>,
    /// The bytes available for the topics of a request, and of a response that is read as a whole.
    topics_byte_budget: usize,
    pub reader: RecordsReader<'m>,
    pub next_error: NextConsumeError,
    response: FetchResponseReader,
}

impl<'m> Fetcher<'m> {
    pub fn new(
        config: &Config<'_>,
        window_len: usize,
        group: &str,
        cursors: FetchCursors<'m>,
        records: &'m mut [u8],
        decompressor: Option<&'m mut dyn DynDecompressor>,
    ) -> Self {
        let overhead = REQUEST_OVERHEAD_LEN + config.client_id.len() + group.len();
        Fetcher {
            cursors,
            batch_mode: BatchMode::VERIFIED,
            buffer_owner: None,
            topics_byte_budget: window_len.min(config.request_buffer_len).saturating_sub(overhead),
            reader: RecordsReader::new(records, decompressor),
            next_error: NextConsumeError::NONE,
            response: FetchResponseReader::new(),
        }
    }

    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.reader.decompressor = Some(decompressor);
    }

    /// The bytes available for the topics and partitions of a [`PartitionSelection`].
    pub fn topics_byte_budget(&self) -> usize {
        self.topics_byte_budget
    }

    // Positions

    /// Moves a partition to another position, and discards its buffered records.
    pub fn seek(&mut self, slot: PartitionSlot, position: FetchPosition) {
        self.cursors[slot].seek(position);
        self.reader.buffer.discard_partition(slot);
    }

    /// Moves a partition's cursor back to the application's position, and discards its buffered records. Unlike after a seek,
    /// provisional records that the application has already received are not delivered again.
    pub fn rewind(&mut self, slot: PartitionSlot, position: FetchPosition) {
        self.cursors[slot].rewind(position);
        self.reader.buffer.discard_partition(slot);
    }

    /// Clears the cursor of a partition, and discards its buffered records.
    pub fn remove_partition(&mut self, slot: PartitionSlot) {
        self.cursors[slot].clear();
        self.reader.buffer.discard_partition(slot);
    }

    // Requests

    /// Sends a Fetch for the records after the position of each selected partition, outside any fetch session.
    pub fn send_fetch(
        &mut self,
        brokers: &mut Brokers<'_>,
        socket: SocketSlot,
        selection: &PartitionSelection,
        limits: &FetchLimits,
    ) -> Option<SentRequest> {
        self.send_fetch_in_session(brokers, socket, selection, limits, None)
    }

    /// Like `send_fetch`, but as part of a fetch session if there is one.
    pub fn send_fetch_in_session(
        &mut self,
        brokers: &mut Brokers<'_>,
        socket: SocketSlot,
        selection: &PartitionSelection,
        limits: &FetchLimits,
        session: Option<&FetchSessionFields<'_>>,
    ) -> Option<SentRequest> {
        let partition_limit = self.batch_mode.partition_max_bytes(&self.reader);
        let request = fetch_request::send(brokers, socket, selection, &self.cursors, limits, partition_limit, session)?;
        // An incremental response need not mention a partition, so no partition may wait for it.
        if !session.is_some_and(FetchSessionFields::is_incremental) {
            self.mark_awaiting_response(socket, selection);
        }
        Some(request)
    }

    /// Makes the selected partitions wait for the response on `socket`.
    pub fn mark_awaiting_response(&mut self, socket: SocketSlot, selection: &PartitionSelection) {
        for slot in selection.slots() {
            self.cursors[*slot].await_response_on(socket);
        }
    }

    /// Releases the request's claim on the buffer. Each partition in `candidates` that still waits for the response backs off.
    pub fn on_request_ended(
        &mut self,
        brokers: &mut Brokers<'_>,
        request: SentRequest,
        candidates: impl Iterator<Item = PartitionSlot>,
    ) {
        self.release_buffer_claim(brokers, request);
        for slot in candidates {
            let cursor = &mut self.cursors[slot];
            if cursor.is_awaiting_response_on(request.socket()) {
                cursor.stop_awaiting_response();
                brokers.context.back_off(&mut cursor.backoff);
            }
        }
    }

    // Responses

    /// Combines [`poll_response`](Self::poll_response) and [`on_request_ended`](Self::on_request_ended), for a consumer that
    /// needs no events.
    pub fn poll_fetch(
        &mut self,
        brokers: &mut Brokers<'_>,
        request: SentRequest,
        aborted: Option<&mut AbortedTransactions>,
        when_full: WhenBufferFull,
    ) -> Poll<()> {
        // The result can be ignored: the connection has already recorded any error, and the unanswered partitions back off.
        let _ = ready!(self.poll_response(brokers, request, aborted, when_full, |_, _| ()));
        self.on_request_ended(brokers, request, brokers.topics.partition_slots());
        Poll::Ready(())
    }

    /// Reads what has arrived of a Fetch response. Once it is ready, call [`on_request_ended`](Self::on_request_ended).
    ///
    /// If `aborted` is given, the records of aborted transactions are dropped, as `read_committed` requires.
    ///
    /// An error means that the response is lost or malformed.
    pub fn poll_response(
        &mut self,
        brokers: &mut Brokers<'_>,
        request: SentRequest,
        mut aborted: Option<&mut AbortedTransactions>,
        when_full: WhenBufferFull,
        mut on_event: impl FnMut(FetchEvent, &mut FetchCursors<'_>),
    ) -> Poll<Result<(), Error>> {
        let result = ready!(request.poll_response(brokers, |brokers, arriving| {
            ready!(self.poll_claim_buffer_for_fetch(&brokers.sockets, request, arriving));
            loop {
                if let Some(slot) = self.response.partition {
                    on_event(FetchEvent::PartitionProgress { slot }, &mut self.cursors);
                }
                ready!(self.poll_records(&mut brokers.sockets, request.socket(), aborted.as_deref_mut(), when_full));
                let next = self.response.poll_event(
                    brokers,
                    request,
                    &mut self.cursors,
                    aborted.as_deref_mut(),
                    &mut on_event,
                );
                match ready!(next)? {
                    Some(records_len) => self.reader.start_records_field(records_len),
                    None => return Poll::Ready(Ok(())),
                }
            }
        }));
        self.reader.on_response_end();
        Poll::Ready(result)
    }

    /// Whether the latest Fetch response contained any records.
    pub fn has_fetched_records(&self) -> bool {
        self.response.has_records()
    }

    /// The partition that gets the next records of the current response.
    pub fn current_partition(&self) -> Option<PartitionSlot> {
        self.response.partition
    }

    pub fn set_current_partition(&mut self, partition: Option<PartitionSlot>) {
        self.response.partition = partition;
    }

    /// Reads the rest of the current `records` field. The records are skipped unless their partition waits for this response.
    pub fn poll_records(
        &mut self,
        sockets: &mut SocketPool<'_>,
        socket: SocketSlot,
        mut aborted: Option<&mut AbortedTransactions>,
        when_full: WhenBufferFull,
    ) -> Poll<()> {
        let connection = &mut sockets[socket].connection;
        let window = connection.window();
        self.response.partition =
            self.response.partition.filter(|slot| self.cursors[*slot].is_awaiting_response_on(socket));
        let result = match self.response.partition {
            Some(slot) => {
                let cursor = &mut self.cursors[slot];
                let on_batch = &mut |batch: &BatchHeader<'_>| {
                    cursor.latest_producer_id = batch.producer_id();
                    aborted.as_mut().map_or(FetchedBatchAction::Keep, |aborted| aborted.choose_batch_action(batch))
                };
                let can_wait = when_full == WhenBufferFull::Wait;
                let destination = RecordsDestination { slot, progress: &mut cursor.progress, can_wait, on_batch };
                self.batch_mode.read_records(&mut self.reader, window, Some(destination))
            }
            None => self.batch_mode.read_records(&mut self.reader, window, None),
        };
        if result == Err(RecordsReadInterruption::TooLongToSkip) {
            debug!("closing socket {:?} instead of skipping the rest of a batch", socket);
            connection.close();
        }
        if result.is_ok() { Poll::Ready(()) } else { Poll::Pending }
    }

    // Claims on the buffer

    /// Claims the buffer for the response to `request`. Pending while another response has the buffer. Returns whether the claim
    /// is new.
    pub fn poll_claim_buffer(&mut self, sockets: &SocketPool<'_>, request: SentRequest) -> Poll<bool> {
        if let Some(owner) = self.buffer_owner.filter(|owner| !owner.is_finished_or_lost(sockets)) {
            return if owner == request { Poll::Ready(false) } else { Poll::Pending };
        }
        self.buffer_owner = Some(request);
        self.response.start_response();
        self.reader.start_records_field(0);
        Poll::Ready(true)
    }

    /// Claims the buffer for a Fetch response, and sets up its decoder.
    fn poll_claim_buffer_for_fetch(
        &mut self,
        sockets: &SocketPool<'_>,
        request: SentRequest,
        arriving: ArrivingResponse,
    ) -> Poll<()> {
        let is_new = ready!(self.poll_claim_buffer(sockets, request));
        if is_new {
            self.response.events = chunked_response_decoder(arriving.len, arriving.version);
        }
        Poll::Ready(())
    }

    /// Lends the decoder of Fetch responses and the decompressor to a caller that reads the records itself.
    pub fn poll_lend_decoders(
        &mut self,
        sockets: &SocketPool<'_>,
        request: SentRequest,
        arriving: ArrivingResponse,
    ) -> Poll<(Option<&mut FetchResponseEvents>, Option<&mut (dyn DynDecompressor + 'm)>)> {
        ready!(self.poll_claim_buffer_for_fetch(sockets, request, arriving));
        Poll::Ready((self.response.events.as_mut(), self.reader.decompressor.as_deref_mut()))
    }

    /// Releases the claim of a request that has ended, if it has one.
    pub fn release_buffer_claim(&mut self, brokers: &mut Brokers<'_>, request: SentRequest) {
        if self.buffer_owner == Some(request) {
            self.buffer_owner = None;
            self.response.partition = None;
            brokers.context.wake_now(); // another response may be waiting for the buffer
        }
    }
}

/// A consumer's bytes, divided by purpose.
pub(crate) struct ConsumerBufferLayout<'m> {
    /// The request buffer and the window of each socket.
    pub sockets: &'m mut [u8],
    /// For the consumer's own use.
    pub reserved: &'m mut [u8],
    /// The record buffer, which gets all remaining bytes.
    pub records: &'m mut [u8],
}

impl<'m> ConsumerBufferLayout<'m> {
    pub fn new(
        config: &Config<'_>,
        window_len: usize,
        socket_count: usize,
        reserved_len: usize,
        mut bytes: &'m mut [u8],
    ) -> Result<Self, Error> {
        Resource::Window.check_capacity(window_len, MIN_BUFFER_LEN)?;
        let sockets_len = config.request_buffer_len.saturating_add(window_len).saturating_mul(socket_count);
        let min_len = sockets_len.saturating_add(reserved_len).saturating_add(RecordBuffer::MIN_LEN);
        Resource::Memory.check_capacity(bytes.len(), min_len)?;
        let sockets = split_off_front(&mut bytes, sockets_len);
        let reserved = split_off_front(&mut bytes, reserved_len);
        let records = split_off_front(&mut bytes, i32::MAX as usize);
        Ok(ConsumerBufferLayout { sockets, reserved, records })
    }
}

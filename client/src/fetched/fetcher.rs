//! Sends Fetch requests, and reads their responses into the record store.
//!
//! A response first *claims* its [lane](super::lane). While the lane is taken, other responses wait in their sockets.

use super::aborted_transactions::AbortedTransactions;
use super::buffer::RecordBuffer;
use super::cursor::FetchCursors;
use super::decompressor::DynDecompressor;
use super::fetch_request::{self, FetchLimits, FetchSessionFields};
use super::fetch_response::{FetchEvent, FetchResponseEvents, FetchResponseReader};
use super::lane::PerLane;
use super::next_error::NextConsumeError;
use super::progress::FetchPosition;
use super::provisional::RecordsDigest;
use super::records_reader::{FetchedBatchAction, RecordsDestination, RecordsReadInterruption, RecordsReader};
use super::selection::PartitionSelection;
use super::store::RecordStore;
use super::streaming::BatchMode;
use super::when_full::WhenBufferFull;
use crate::bytes::split_off_front;
use crate::cluster::{ArrivingResponse, Brokers, SentRequest, SocketPool};
use crate::config::{Config, MIN_BUFFER_LEN};
use crate::connection::chunked_response_decoder;
use crate::error::{Error, Resource};
use crate::platform::{HostOnly, SIZES};
use crate::slot::{PartitionSlot, SocketSlot};
use core::task::{Poll, ready};
use kafka_view::compression::Decompressor;
use kafka_view::records::BatchHeader;

pub(crate) const DEFAULT_WINDOW_LEN: usize = SIZES.default_fetch_window_len;

/// An upper bound for the bytes of a request without its client ID, group and topics.
pub(crate) const REQUEST_OVERHEAD_LEN: usize = 72;

/// The record store, the cursors of the partitions, and the responses that are being read.
pub(crate) struct Fetcher<'m> {
    pub cursors: FetchCursors<'m>,
    pub batch_mode: BatchMode,
    /// The request whose response is using the record buffer or its decompressor, which all lanes share.
    buffer_owner: HostOnly<SentRequest>,
    /// The bytes available for the topics of a request, and of a response that is read as a whole.
    topics_byte_budget: usize,
    pub store: RecordStore<'m>,
    pub next_error: NextConsumeError,
    responses: PerLane<IncomingResponse>,
}

/// The current or latest response in a lane.
#[derive(Default)]
pub(crate) struct IncomingResponse {
    /// The request whose response has claimed the lane.
    request: Option<SentRequest>,
    fields: FetchResponseReader,
    pub records: RecordsReader,
}

impl IncomingResponse {
    /// Whether a Fetch response contained any records.
    pub fn has_records(&self) -> bool {
        self.fields.has_records()
    }

    /// Whether some batches have to be fetched again.
    pub fn has_wasted_batches(&self) -> bool {
        self.records.has_wasted_batches
    }

    /// The partition that gets the next records.
    pub fn partition(&self) -> Option<PartitionSlot> {
        self.fields.partition
    }

    pub fn set_partition(&mut self, partition: Option<PartitionSlot>) {
        self.fields.partition = partition;
    }
}

impl<'m> Fetcher<'m> {
    #[inline(always)] // saves copies on a device's stack
    pub fn new(
        config: &Config<'_>,
        window_len: usize,
        group: &str,
        cursors: FetchCursors<'m>,
        store: RecordStore<'m>,
    ) -> Self {
        let overhead = REQUEST_OVERHEAD_LEN + config.client_id.len() + group.len();
        Fetcher {
            cursors,
            batch_mode: BatchMode::VERIFIED,
            buffer_owner: HostOnly::NONE,
            topics_byte_budget: window_len.min(config.request_buffer_len).saturating_sub(overhead),
            store,
            next_error: NextConsumeError::NONE,
            responses: PerLane::default(),
        }
    }

    pub fn set_decompressor(&mut self, decompressor: &'m mut Decompressor<'_>) {
        self.store.set_decompressor(decompressor);
    }

    /// The bytes available for the topics and partitions of a [`PartitionSelection`].
    pub fn topics_byte_budget(&self) -> usize {
        self.topics_byte_budget
    }

    /// The bytes to ask of a partition whose records should fit into the record buffer.
    pub fn buffered_partition_bytes(&self) -> u32 {
        if self.batch_mode.is_streamed() && !self.responses.first().records.streaming.has_small_batches {
            return 1; // the broker then sends one whole batch, and no truncated one
        }
        u32::try_from(self.store.buffer_len()).unwrap_or(u32::MAX)
    }

    /// If the next record is provisional, the digest of the batch's records up to and including that record.
    pub fn provisional_digest(&self) -> Option<RecordsDigest> {
        self.store.buffer.is_provisional().then_some(self.responses.first().records.streaming.digest)
    }

    // Positions

    /// Moves a partition to another position, and discards its buffered records.
    pub fn seek(&mut self, slot: PartitionSlot, position: FetchPosition) {
        self.cursors[slot].seek(position);
        self.store.discard_partition(slot);
    }

    /// Moves a partition's cursor back to the application's position, and discards its buffered records. Unlike after a seek,
    /// provisional records that the application has already received are not delivered again.
    pub fn rewind(&mut self, slot: PartitionSlot, position: FetchPosition) {
        self.cursors[slot].rewind(position);
        self.store.discard_partition(slot);
    }

    /// Clears the cursor of a partition, and discards its buffered records.
    pub fn remove_partition(&mut self, slot: PartitionSlot) {
        self.cursors[slot].clear();
        self.store.discard_partition(slot);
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
        let request = fetch_request::send(brokers, socket, selection, &self.cursors, limits, session)?;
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

    /// Releases the request's lane. Each partition in `candidates` that still waits for the response backs off.
    pub fn on_request_ended(
        &mut self,
        brokers: &mut Brokers<'_>,
        request: SentRequest,
        candidates: impl Iterator<Item = PartitionSlot>,
    ) {
        self.release_lane(brokers, request);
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
        let lane = self.store.lane(request.socket());
        if let Some(aborted) = &mut aborted {
            aborted.allow_heap_like(&self.store);
        }
        request.poll_response(brokers, |brokers, arriving| {
            ready!(self.poll_claim_lane_for_fetch(&brokers.sockets, request, arriving));
            loop {
                if let Some(slot) = self.responses.at(lane).partition() {
                    on_event(FetchEvent::PartitionProgress { slot }, &mut self.cursors);
                }
                ready!(self.poll_records(&mut brokers.sockets, request, aborted.as_deref_mut(), when_full));
                let response = self.responses.at(lane);
                let aborted = aborted.as_deref_mut();
                match ready!(response.fields.poll_event(brokers, request, &mut self.cursors, aborted, &mut on_event))? {
                    Some(records_len) => response.records.start_records_field(records_len),
                    None => return Poll::Ready(Ok(())),
                }
            }
        })
    }

    /// The current or latest response in the socket's lane.
    pub fn response(&mut self, socket: SocketSlot) -> &mut IncomingResponse {
        self.responses.at(self.store.lane(socket))
    }

    /// Reads the rest of the current `records` field. The records are skipped unless their partition waits for this response.
    pub fn poll_records(
        &mut self,
        sockets: &mut SocketPool<'_>,
        request: SentRequest,
        mut aborted: Option<&mut AbortedTransactions>,
        when_full: WhenBufferFull,
    ) -> Poll<()> {
        let socket = request.socket();
        let is_buffer_taken = self.is_buffer_taken(sockets, request);
        let connection = &mut sockets[socket].connection;
        let window = connection.window();
        let lane = self.store.lane(socket);
        let IncomingResponse { fields, records, .. } = self.responses.at(lane);
        fields.partition = fields.partition.filter(|slot| self.cursors[*slot].is_awaiting_response_on(socket));
        let result = match fields.partition {
            Some(slot) => {
                let cursor = &mut self.cursors[slot];
                let on_batch = &mut |batch: &BatchHeader<'_>| {
                    let Some(aborted) = &mut aborted else { return FetchedBatchAction::Keep };
                    aborted.choose_batch_action(batch, &mut cursor.refetch_plan)
                };
                let destination = RecordsDestination {
                    store: &mut self.store,
                    lane,
                    slot,
                    progress: &mut cursor.progress,
                    when_full,
                    is_buffer_taken,
                    on_batch,
                };
                self.batch_mode.read_records(records, window, Some(destination))
            }
            None => self.batch_mode.read_records(records, window, None),
        };
        if records.is_skipping {
            self.store.abandon_download(lane);
        }
        if !is_buffer_taken {
            self.buffer_owner = HostOnly::from_option(|| records.is_filling_buffer().then_some(request));
        }
        if result == Err(RecordsReadInterruption::TooLongToSkip) {
            debug!("closing socket {:?} instead of skipping the rest of a batch", socket);
            connection.close();
        }
        if result.is_ok() { Poll::Ready(()) } else { Poll::Pending }
    }

    // Claims

    /// Whether another request's response is using the record buffer.
    fn is_buffer_taken(&self, sockets: &SocketPool<'_>, request: SentRequest) -> bool {
        self.buffer_owner.get().is_some_and(|owner| *owner != request && !owner.is_finished_or_lost(sockets))
    }

    /// Claims a lane for the response to `request`. Pending while another response has the lane. Returns whether the claim is new.
    pub fn poll_claim_lane(&mut self, sockets: &SocketPool<'_>, request: SentRequest) -> Poll<bool> {
        let response = self.response(request.socket());
        if let Some(owner) = response.request.filter(|owner| !owner.is_finished_or_lost(sockets)) {
            return if owner == request { Poll::Ready(false) } else { Poll::Pending };
        }
        response.request = Some(request);
        response.fields.start_response();
        response.records.start_records_field(0);
        response.records.has_wasted_batches = false;
        Poll::Ready(true)
    }

    /// Claims a lane for a Fetch response, and sets up its decoder.
    fn poll_claim_lane_for_fetch(
        &mut self,
        sockets: &SocketPool<'_>,
        request: SentRequest,
        arriving: ArrivingResponse,
    ) -> Poll<()> {
        let is_new = ready!(self.poll_claim_lane(sockets, request));
        if is_new {
            // A `PieceReader` borrows this decoder to stream a large record.
            self.response(request.socket()).fields.events =
                chunked_response_decoder(arriving.len, arriving.version).map(FetchResponseEvents::allow_large_records);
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
        ready!(self.poll_claim_lane_for_fetch(sockets, request, arriving));
        if self.is_buffer_taken(sockets, request) {
            return Poll::Pending;
        }
        self.buffer_owner = HostOnly::new(|| request);
        let response = self.responses.at(self.store.lane(request.socket()));
        Poll::Ready((response.fields.events.as_mut(), self.store.decompressor.as_deref_mut()))
    }

    /// Releases the claim of a request that has ended, if it has one.
    pub fn release_lane(&mut self, brokers: &mut Brokers<'_>, request: SentRequest) {
        let lane = self.store.lane(request.socket());
        let response = self.responses.at(lane);
        if response.request == Some(request) {
            response.request = None;
            response.set_partition(None);
            self.store.abandon_download(lane);
            brokers.context.wake_now(); // another response may be waiting for the lane or its memory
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

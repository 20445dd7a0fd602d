//! Builds and sends Produce requests.
//!
//! For each leader that has a batch due, the dispatcher seals one batch per partition until the request is full. Sealing writes a
//! batch's header and checksum. The batches are not copied into the request. Instead, a *splice* tells the connection where each
//! batch lies: in the pool, or as a compressed copy in the *scratch* buffer.

use super::accumulator::{BatchOwner, RecordAccumulator};
use super::config::{Compression, MESSAGE_OVERHEAD, PARTITION_OVERHEAD, ProducerConfig, TOPIC_OVERHEAD};
use super::encoded_batch::{BatchFront, EncodedBatch, ID_LEN, ProducerFields};
use super::expiry_clock::ProducerExpiryClock;
use super::pool::BatchPool;
use super::producer_id::ProducerIdManager;
use super::ready::DueLeader;
use crate::cluster::{Brokers, Cluster, ConnectionKind, RequestSender, SentRequest};
use crate::connection::{RecordsSplice, SplicedRecords};
use crate::machine::{Machine, Socket};
use crate::platform::SIZES;
use crate::slot::{BatchSlot, PartitionSlot, SocketSlot, Table};
use core::ops::{ControlFlow, Range};
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::HEADER_LEN;
use kafka_view::{ApiKey, UncheckedPartitions};

/// The most batches in one request. Each is for another partition.
pub(super) const BATCHES_PER_REQUEST: usize = SIZES.partitions_per_request;

/// While slow responses show that requests are queueing, this many requests in flight are enough to keep the broker or link busy.
const SATURATING_REQUEST_COUNT: usize = 2;

/// While the broker or link is kept busy, an open batch below this size waits for more records, because each batch costs a header
/// and work in the broker.
const MIN_BATCH_LEN_WHILE_BUSY: usize = 32 << 10;

/// Sends the batches that are due, and tells each socket where the batches of its request lie.
pub(super) struct ProduceDispatcher<'m> {
    payloads: Table<'m, SocketSlot, ProducePayload>,
    /// Room for compressed copies. Each request that is being written has a region of the size of one batch. Splices address
    /// the pool's bytes as if they followed the scratch.
    compression_scratch: &'m mut [u8],
    /// The version of Produce to use, unless a broker requires a newer one.
    preferred_version: i16,
}

/// The batches of the latest request on a socket. Unused entries are empty.
#[derive(Clone, Copy)]
pub(super) struct ProducePayload {
    splices: [RecordsSplice; BATCHES_PER_REQUEST],
    batches: [Option<BatchSlot>; BATCHES_PER_REQUEST],
    /// The index of the request's region of the scratch. There can be fewer regions than sockets.
    scratch_region: usize,
}

impl ProducePayload {
    pub const EMPTY: Self = ProducePayload {
        splices: [RecordsSplice::EMPTY; BATCHES_PER_REQUEST],
        batches: [None; BATCHES_PER_REQUEST],
        scratch_region: 0,
    };
}

/// Collects the batches of one request.
struct ProduceRequestBuilder {
    socket: SocketSlot,
    leader: DueLeader,
    /// The request's share of the send window.
    max_len: usize,
    /// The batches added so far. Those of one topic are adjacent.
    batches: heapless::Vec<SealedBatch, BATCHES_PER_REQUEST>,
    /// An upper bound for the bytes of the request without its batches.
    framing_len: usize,
    /// The bytes of the batches before compression.
    batches_len: usize,
    /// What is left of the request's region of the scratch.
    free_scratch: Range<usize>,
    /// The size of the previous copy in the scratch, which serves as an estimate for the next.
    last_compressed_len: usize,
}

/// A batch whose header and checksum are written, together with the location of the bytes to send.
#[derive(Clone, Copy)]
struct SealedBatch {
    partition: PartitionSlot,
    batch: BatchSlot,
    splice: RecordsSplice,
}

impl<'m> ProduceDispatcher<'m> {
    pub fn new(payloads: Table<'m, SocketSlot, ProducePayload>, scratch: &'m mut [u8], preferred_version: i16) -> Self {
        ProduceDispatcher { payloads, compression_scratch: scratch, preferred_version }
    }

    /// A socket, together with the batches that its latest request refers to.
    pub fn socket_with_payload<'a>(
        &'a mut self,
        cluster: &'a mut Cluster<'m>,
        pool: &'a mut BatchPool<'_>,
        index: usize,
    ) -> Option<Socket<'a, 'm>> {
        if pool.take_moved_flag() {
            self.relocate_splices(&cluster.brokers, pool);
        }
        let splices = &self.payloads[cluster.brokers.sockets.slot(index)?].splices;
        Some(
            cluster
                .socket(index)?
                .with_payload(SplicedRecords { bytes: [self.compression_scratch, pool.bytes()], splices }),
        )
    }

    /// Updates the requests that are being written, after their batches have moved in the pool.
    fn relocate_splices(&mut self, brokers: &Brokers<'_>, pool: &BatchPool<'_>) {
        for socket in sockets_writing_records(brokers) {
            let ProducePayload { splices, batches, .. } = &mut self.payloads[socket];
            for (splice, batch) in splices.iter_mut().zip(batches) {
                let Some(batch) = *batch else { continue };
                let is_in_scratch = splice.start < self.compression_scratch.len();
                if is_in_scratch {
                    continue;
                }
                // A shorter splice is a compressed copy, which follows the original.
                let original_len = pool[batch].encoded.front.len;
                let offset = if splice.len < original_len { original_len } else { 0 };
                splice.start = self.compression_scratch.len() + pool.byte_range(batch).start + offset;
            }
        }
    }

    /// Sends a request to each leader for which a batch is due. The request includes the leader's batches that still linger.
    pub fn send_due_batches(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        producer_ids: &mut ProducerIdManager,
        clock: &ProducerExpiryClock,
    ) {
        let mut previous = None;
        while let Some(leader) = accumulator.next_due_leader(brokers, previous, clock) {
            previous = Some(leader);
            let Some(sender) = self.sender_to_leader(brokers, accumulator, leader) else { continue };
            let Some(scratch) = self.claim_scratch_region(brokers, &accumulator.pool, sender.socket) else { continue };
            let mut request = ProduceRequestBuilder::new(brokers, accumulator, sender.socket, leader, scratch);
            self.fill_request(brokers, accumulator, &mut request, producer_ids, clock);
            self.send_request(brokers, accumulator, sender, &request.batches);
        }
    }

    /// Returns a sender for a Produce request to a leader, unless its connection is not ready or has enough requests in flight.
    fn sender_to_leader(
        &self,
        brokers: &mut Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        leader: DueLeader,
    ) -> Option<RequestSender> {
        let socket = brokers.socket_to(leader.node, ConnectionKind::Data)?;
        let connection = &brokers.sockets[socket].connection;
        if connection.in_flight_count() >= accumulator.config().max_in_flight {
            return None;
        }
        let is_kept_busy =
            accumulator.window.are_requests_queueing() && connection.in_flight_count() >= SATURATING_REQUEST_COUNT;
        if is_kept_busy && accumulator.is_next_batch_open_and_small(leader, MIN_BATCH_LEN_WHILE_BUSY) {
            return None;
        }
        let oldest_supported = *connection.versions(ApiKey::PRODUCE).start();
        let newest = oldest_supported.max(self.preferred_version).min(12);
        RequestSender::for_api(&mut brokers.sockets, socket, ApiKey::PRODUCE, 3..=newest)
    }

    /// Claims a region of the scratch for a socket's next request. Returns `None` if all regions are in use, which lasts until
    /// another request has been written. Without compression, the region is empty.
    fn claim_scratch_region(
        &mut self,
        brokers: &Brokers<'_>,
        pool: &BatchPool<'_>,
        socket: SocketSlot,
    ) -> Option<Range<usize>> {
        if self.compression_scratch.is_empty() {
            return Some(0..0);
        }
        let region_len = pool.max_batch_len();
        let region_count = self.compression_scratch.len().checked_div(region_len)?;
        let is_free = |region: &usize| {
            sockets_writing_records(brokers).all(|other| self.payloads[other].scratch_region != *region)
        };
        let region = (0..region_count).find(is_free)?;
        self.payloads[socket].scratch_region = region;
        Some(region * region_len..(region + 1) * region_len)
    }

    /// Adds a batch from each of the leader's partitions, until the request is full.
    fn fill_request(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        request: &mut ProduceRequestBuilder,
        producer_ids: &mut ProducerIdManager,
        clock: &ProducerExpiryClock,
    ) {
        let mut walk = accumulator.ready.start_leader_walk(brokers, request.leader);
        while let Some(slot) = accumulator.ready.current_in_walk(&walk) {
            // While the batch waited, it may have become too old to be repeated.
            accumulator.expire_or_prepare_head(brokers, slot, producer_ids, clock);
            if accumulator.next_batch_due_at(slot, clock).is_none() {
                accumulator.ready.on_nothing_to_send(slot, &mut brokers.context);
            } else if self.add_batch(brokers, accumulator, request, slot, producer_ids, clock).is_break() {
                return;
            }
            accumulator.ready.advance_walk(&mut walk);
        }
    }

    /// Seals a partition's next batch and adds it to the request, if it may be sent in this request. Returns `Break` if the
    /// request has no room for the batch.
    fn add_batch(
        &mut self,
        brokers: &Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        request: &mut ProduceRequestBuilder,
        slot: PartitionSlot,
        producer_ids: &mut ProducerIdManager,
        clock: &ProducerExpiryClock,
    ) -> ControlFlow<()> {
        let Some(next) = request.eligible_batch(brokers, accumulator, slot, clock) else {
            return ControlFlow::Continue(());
        };
        let config = accumulator.config();
        let pool = &mut accumulator.pool;
        let sequencer = &mut accumulator.sequencers[slot];

        let topic = brokers.topics[slot].topic;
        let last_of_topic = request.batches.iter().rposition(|sealed| brokers.topics[sealed.partition].topic == topic);
        request.framing_len += PARTITION_OVERHEAD;
        if last_of_topic.is_none() {
            request.framing_len += TOPIC_OVERHEAD + brokers.topics.name(topic).len();
        }
        request.batches_len += pool[next].encoded.front.len;
        if request.is_overfull(config) {
            return ControlFlow::Break(());
        }

        pool.close(next);
        let start = self.compression_scratch.len() + pool.byte_range(next).start;
        let (batch, memory) = pool.batch_and_memory_mut(next);
        if accumulator.owner == BatchOwner::Producer {
            sequencer.split_to_fit(batch, memory, request.max_len);
        }
        sequencer.on_sending(brokers, request.socket);
        let fields = sequencer.assign_sequence(batch, clock);
        producer_ids.on_batch_sent(&fields, sequencer.has_resent_batch_in_doubt());
        batch.encoded.seal(memory, &fields);
        let mut sealed = SealedBatch {
            partition: slot,
            batch: next,
            splice: RecordsSplice { encoded_len_before: 0, start, len: batch.encoded.front.len },
        };
        let may_compress = !sequencer.is_codec_refused() && !batch.encoded.is_precompressed();
        if let Some(compression) = config.compression.as_ref().filter(|_| may_compress) {
            self.compress_batch(pool, request, &mut sealed, compression, &fields)?;
        }
        request.insert_after(last_of_topic, sealed);
        ControlFlow::Continue(())
    }

    /// Compresses a batch, and points its splice at the copy if the copy is shorter. Returns `Break` if too little of the scratch
    /// region is left, so that the batch has to wait for the next request.
    fn compress_batch(
        &mut self,
        pool: &mut BatchPool<'_>,
        request: &mut ProduceRequestBuilder,
        sealed: &mut SealedBatch,
        compression: &Compression,
        fields: &ProducerFields,
    ) -> ControlFlow<()> {
        let region_len = pool.max_batch_len();
        let splice = &mut sealed.splice;
        let (batch, memory) = pool.batch_and_memory_mut(sealed.batch);
        let (original, rest) = memory.split_at_mut_checked(splice.len).unwrap_or_default();

        // A large record has room for the copy in its own memory, before its ID.
        let own_room = rest.split_last_chunk_mut::<ID_LEN>().map(|(room, _)| room);
        if let Some(room) = own_room.filter(|room| room.len() > region_len) {
            if let Some(len) = write_compressed_copy(compression, &batch.encoded, fields, original, room) {
                splice.start += splice.len;
                splice.len = len;
            }
            return ControlFlow::Continue(());
        }

        let room = self.compression_scratch.get_mut(request.free_scratch.clone()).unwrap_or_default();
        if let Some(len) = write_compressed_copy(compression, &batch.encoded, fields, original, room) {
            splice.start = request.free_scratch.start;
            splice.len = len;
            request.free_scratch.start += len;
            request.last_compressed_len = len;
        } else if room.len() < splice.len.min(region_len) {
            // The batch gets the whole region when it is the first of a request.
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    /// Starts a request, and marks its batches as in flight.
    #[inline(never)]
    fn send_request(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &mut RecordAccumulator<'_>,
        sender: RequestSender,
        batches: &[SealedBatch],
    ) {
        if batches.is_empty() {
            return;
        }
        let sent_request = self.encode_request(brokers, accumulator, sender, batches);
        let snapshot = accumulator.window.snapshot(brokers.context.now());
        for sealed in batches {
            if let Some(sent_request) = sent_request {
                accumulator.pool[sealed.batch].on_sent(sent_request, snapshot);
            }
            accumulator.ready.mark_changed(sealed.partition);
        }
        if let Some(sent_request) = sent_request {
            accumulator.ready.on_request_sent(sent_request, batches.len());
        }
    }

    /// Writes a request into its connection's buffer, with a splice in place of each batch.
    fn encode_request(
        &mut self,
        brokers: &mut Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        sender: RequestSender,
        batches: &[SealedBatch],
    ) -> Option<SentRequest> {
        let metadata = &brokers.topics;
        let config = accumulator.config();
        let payload = SplicedRecords { bytes: [self.compression_scratch, accumulator.pool.bytes()], splices: &[] };
        let mut partitions = heapless::Vec::<_, BATCHES_PER_REQUEST>::new();
        for sealed in batches {
            let index = metadata[sealed.partition].index;
            let records = Some(payload.records(&sealed.splice)?.into());
            partitions.push(PartitionProduceData { index, records, ..Default::default() }).ok()?;
        }

        let mut topics = heapless::Vec::<_, BATCHES_PER_REQUEST>::new();
        let mut start = 0;
        for (end, sealed) in (1..).zip(batches) {
            let topic = metadata[sealed.partition].topic;
            let is_last_of_topic = batches.get(end).is_none_or(|next| metadata[next.partition].topic != topic);
            if is_last_of_topic {
                let name = metadata.name(topic).into();
                let partition_data = partitions.get(start..end)?.into();
                topics.push(TopicProduceData { name, partition_data, ..Default::default() }).ok()?;
                start = end;
            }
        }

        let ProducePayload { splices, batches: slots, .. } = &mut self.payloads[sender.socket];
        for (index, (splice, slot)) in splices.iter_mut().zip(slots).enumerate() {
            let sealed = batches.get(index);
            *splice = sealed.map_or(RecordsSplice::EMPTY, |sealed| sealed.splice);
            *slot = sealed.map(|sealed| sealed.batch);
        }
        // The broker should time out before the client, so that the other partitions of the request get their results.
        let timeout_ms = i32::try_from(config.client.request_timeout_ms / 4 * 3).unwrap_or(i32::MAX);
        let request = ProduceRequest { acks: config.acks as i16, timeout_ms, ..ProduceRequest::new(topics.as_slice()) };
        let extra_time_ms = extra_timeout_ms(accumulator, batches);
        // A walk visits each partition once. Its order is arbitrary, so the encoder's check would be quadratic.
        let request = UncheckedPartitions(&request);
        sender.send_spliced(&mut brokers.sockets, &request, splices.get_mut(..batches.len())?, extra_time_ms)
    }
}

impl ProduceRequestBuilder {
    fn new(
        brokers: &Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        socket: SocketSlot,
        leader: DueLeader,
        scratch: Range<usize>,
    ) -> Self {
        let is_other_busy =
            |other: &SocketSlot| *other != socket && brokers.sockets[*other].connection.in_flight_count() > 0;
        let other_connections = brokers.sockets.slots().filter(is_other_busy).count();
        ProduceRequestBuilder {
            socket,
            leader,
            max_len: accumulator.window.max_request_len(other_connections),
            batches: heapless::Vec::new(),
            framing_len: MESSAGE_OVERHEAD + accumulator.config().client.client_id.len(),
            batches_len: 0,
            free_scratch: scratch,
            last_compressed_len: 0,
        }
    }

    /// A partition's next batch, if it may be sent in this request.
    fn eligible_batch(
        &self,
        brokers: &Brokers<'_>,
        accumulator: &RecordAccumulator<'_>,
        slot: PartitionSlot,
        clock: &ProducerExpiryClock,
    ) -> Option<BatchSlot> {
        let pool = &accumulator.pool;
        let sequencer = &accumulator.sequencers[slot];
        let has_other_leader = brokers.topics.partition(slot)?.leader != self.leader.node;
        let is_backing_off = sequencer.backoff.ends_at() > brokers.context.now();
        if has_other_leader || is_backing_off || sequencer.socket_in_use(pool).is_some_and(|used| used != self.socket) {
            return None;
        }
        let next = sequencer.next_sendable(pool, accumulator.config().max_in_flight, clock)?;
        // Only the head is split, so a batch that is too large waits until the batches before it are stored.
        let needs_split = pool[next].encoded.front.len > self.max_len;
        if needs_split && sequencer.head(pool) != Some(next) {
            return None;
        }
        Some(next)
    }

    /// Whether the request exceeds a limit, now that `framing_len` and `batches_len` include one more batch. That batch then has
    /// to wait for another request. The first batch is always accepted.
    fn is_overfull(&self, config: &ProducerConfig<'_>) -> bool {
        let exceeds_buffer = self.framing_len > config.client.request_buffer_len;
        let exceeds_limit = self.framing_len + self.batches_len > config.request_limit().min(self.max_len);
        let lacks_scratch = self.last_compressed_len > self.free_scratch.len();
        self.batches.is_full() || (!self.batches.is_empty() && (exceeds_buffer || exceeds_limit || lacks_scratch))
    }

    /// Inserts a batch after the one at `index`, or else at the end. The caller has checked that there is room.
    fn insert_after(&mut self, index: Option<usize>, mut sealed: SealedBatch) {
        let later_batches = index.and_then(|index| self.batches.get_mut(index + 1..)).unwrap_or_default();
        for later in later_batches {
            core::mem::swap(later, &mut sealed);
        }
        let _ = self.batches.push(sealed);
    }
}

/// The extra timeout for a large request. Unless one of its batches has timed out before, it leaves time for a retry, because the
/// connection may be dead.
fn extra_timeout_ms(accumulator: &RecordAccumulator<'_>, batches: &[SealedBatch]) -> u32 {
    let wire_len = batches.iter().map(|sealed| sealed.splice.len).sum();
    let batches = || batches.iter().map(|sealed| &accumulator.pool[sealed.batch]);
    let needed_ms = accumulator.window.extra_timeout_ms(batches().map(|batch| batch.encoded.front.len).sum(), wire_len);
    if batches().any(|batch| batch.retries.has_timed_out()) {
        return needed_ms;
    }
    let config = accumulator.config();
    let plausible_ms = config.client.request_timeout_ms.max(accumulator.window.latest_response_ms());
    let affordable_ms = config.delivery_timeout_ms.unwrap_or(u32::MAX) / 4;
    needed_ms.min(plausible_ms).min(affordable_ms)
}

fn sockets_writing_records(brokers: &Brokers<'_>) -> impl Iterator<Item = SocketSlot> {
    brokers.sockets.slots().filter(|socket| brokers.sockets[*socket].connection.is_writing_records())
}

/// Writes a compressed copy of a batch, and returns its length if it is shorter than the original. The original is kept, so
/// that it can be split or handed back to the application.
#[inline(never)]
fn write_compressed_copy(
    compression: &Compression,
    batch: &EncodedBatch,
    fields: &ProducerFields,
    original: &[u8],
    out: &mut [u8],
) -> Option<usize> {
    let records = original.get(HEADER_LEN..)?;
    let compressed_len = (compression.compress)(records, out.get_mut(HEADER_LEN..)?)?;
    if compressed_len >= records.len() {
        return None;
    }
    let len = HEADER_LEN + compressed_len;
    let front = BatchFront { len, ..batch.front };
    let compressed = EncodedBatch { front, finished_codec: Some(compression.codec), ..*batch };
    compressed.seal(out.get_mut(..len)?, fields);
    Some(len)
}

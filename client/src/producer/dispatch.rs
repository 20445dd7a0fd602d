//! Builds and sends Produce requests.

use super::batch::{Batch, Extent, ID_LEN, Numbers};
use super::config::{Compression, MESSAGE_OVERHEAD, PARTITION_OVERHEAD, TOPIC_OVERHEAD};
use super::identity::Identity;
use super::partitions::Partitions;
use super::pool::Pool;
use super::ready::DueLeader;
use super::sequencer::Clock;
use crate::cluster::{Brokers, Channel, Cluster, Lane, Ticket};
use crate::connection::{Payload, Splice};
use crate::machine::{Machine, Socket};
use crate::platform::{IS_HOST, SIZES};
use crate::slot::{BlockSlot, PartitionSlot, Slot, SocketSlot, Table};
use core::ops::{ControlFlow, Range};
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::HEADER_LEN;

/// The most partitions in one request.
pub(super) const BATCHES_PER_REQUEST: usize = SIZES.partitions_per_request;

/// While requests are queueing, two in flight keep the broker or the link busy.
const BUSY_IN_FLIGHT: usize = 2;

/// An open batch below this size then waits for more records, because each batch costs a header and work in the broker.
const SMALL_BATCH_LEN: usize = 32 << 10;

/// Kafka's longest error message quotes three invalid records.
const WINDOW_FOR_MESSAGES: usize = 4096;

pub(super) struct Dispatcher<'m> {
    requests: Table<'m, SocketSlot, Request>,
    /// With compression, regions of one batch for the requests that are being written. Splices count it as following the
    /// pool's bytes.
    scratch: &'m mut [u8],
}

/// The batches of the latest request on a socket. Unused entries are empty.
#[derive(Clone, Copy)]
pub(super) struct Request {
    splices: [Splice; BATCHES_PER_REQUEST],
    blocks: [Option<BlockSlot>; BATCHES_PER_REQUEST],
    /// Its region of the scratch, where there can be fewer regions than sockets.
    region: usize,
}

impl Request {
    pub const NONE: Self =
        Request { splices: [Splice::EMPTY; BATCHES_PER_REQUEST], blocks: [None; BATCHES_PER_REQUEST], region: 0 };
}

/// A request that is being filled.
struct Draft {
    socket: SocketSlot,
    leader: i32,
    /// Its share of the send window.
    max_len: usize,
    /// Those of a topic are adjacent.
    batches: heapless::Vec<Sealed, BATCHES_PER_REQUEST>,
    message_len: usize,
    payload_len: usize,
    /// What is left of the socket's scratch, and what the previous batch took.
    scratch: Range<usize>,
    previous_len: usize,
}

/// A batch that is sealed for a request.
#[derive(Clone, Copy)]
struct Sealed {
    partition: PartitionSlot,
    block: BlockSlot,
    splice: Splice,
}

impl<'m> Dispatcher<'m> {
    pub fn new(requests: Table<'m, SocketSlot, Request>, scratch: &'m mut [u8]) -> Self {
        Dispatcher { requests, scratch }
    }

    /// A socket, with the batches that its latest request refers to.
    pub fn socket<'a>(
        &'a mut self,
        cluster: &'a mut Cluster<'m>,
        pool: &'a mut Pool<'_>,
        index: usize,
    ) -> Option<Socket<'a, 'm>> {
        if pool.take_moved() {
            self.follow(&cluster.brokers, pool);
        }
        let splices = &self.requests[cluster.brokers.links.slot(index)?].splices;
        Some(cluster.socket(index)?.with_payload(Payload { bytes: [pool.bytes(), self.scratch], splices }))
    }

    /// Finds the batches of the requests that are being written again, after they have moved.
    fn follow(&mut self, brokers: &Brokers<'_>, pool: &Pool<'_>) {
        for socket in brokers.links.slots().filter(|socket| brokers.links[*socket].connection.is_writing_records()) {
            let Request { splices, blocks, .. } = &mut self.requests[socket];
            for (splice, block) in splices.iter_mut().zip(blocks) {
                if let Some(block) = block.filter(|_| splice.start < pool.bytes().len()) {
                    let len = pool[block].batch.front.len;
                    splice.start = pool.range(block).start + if splice.len < len { len } else { 0 };
                }
            }
        }
    }

    /// Sends a request to each leader for which a batch is due. It also takes the leader's batches that still linger.
    pub fn send(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        identity: &mut Identity,
        clock: &Clock,
    ) {
        let mut previous = None;
        while let Some(leader) = partitions.next_due_leader(brokers, previous, clock) {
            previous = Some(leader);
            let Some(channel) = open(brokers, partitions, leader) else { continue };
            let Some(region) = self.take_region(brokers, partitions, channel.socket) else { continue };
            let mut draft = Draft::new(brokers, partitions, channel.socket, leader.node, region);
            self.fill(brokers, partitions, &mut draft, leader, identity, clock);
            self.send_draft(brokers, partitions, channel, &draft.batches);
        }
    }

    /// The region of the scratch for a socket's next request. If all are in use, one is free once a request is written.
    fn take_region(&mut self, brokers: &Brokers<'_>, partitions: &Partitions<'_>, socket: SocketSlot) -> Option<usize> {
        if self.scratch.is_empty() {
            return Some(socket.index());
        }
        let writing = || brokers.links.slots().filter(|other| brokers.links[*other].connection.is_writing_records());
        let mut regions = 0..self.scratch.len().checked_div(partitions.pool.batch_len())?;
        let region = regions.find(|region| writing().all(|other| self.requests[other].region != *region))?;
        self.requests[socket].region = region;
        Some(region)
    }

    /// Adds a batch of each of the leader's partitions, until the request is full.
    fn fill(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        draft: &mut Draft,
        leader: DueLeader,
        identity: &mut Identity,
        clock: &Clock,
    ) {
        let mut walk = partitions.ready.partitions_for(brokers, leader);
        while let Some(slot) = partitions.ready.current(&walk) {
            // The batch may have become too old for its numbers while it waited.
            partitions.settle(brokers, slot, identity, clock);
            if partitions.due_at(slot, clock).is_none() {
                partitions.ready.on_nothing_to_send(slot, &mut brokers.context);
            } else if self.add(brokers, partitions, draft, slot, identity, clock).is_break() {
                return;
            }
            partitions.ready.advance(&mut walk);
        }
    }

    /// Seals a partition's next batch, if it belongs into the request. Breaks if it does not fit.
    fn add(
        &mut self,
        brokers: &Brokers<'_>,
        partitions: &mut Partitions<'_>,
        draft: &mut Draft,
        slot: PartitionSlot,
        identity: &mut Identity,
        clock: &Clock,
    ) -> ControlFlow<()> {
        let Some(found) = brokers.topics.partition(slot) else { return ControlFlow::Continue(()) };
        let config = partitions.config();
        let split_limit = partitions.split_limit(draft.max_len);
        let (pool, sequencer) = (&mut partitions.pool, &mut partitions.sequencers[slot]);
        let belongs = found.leader == draft.leader
            && sequencer.backoff.until() <= brokers.context.now()
            && sequencer.socket(pool).is_none_or(|used| used == draft.socket);
        let next = belongs.then(|| sequencer.sendable(pool, config.max_in_flight, clock));
        let Some(next) = next.flatten() else { return ControlFlow::Continue(()) };
        // Only the head is split, so a batch that is too large waits until those before it are stored.
        if pool[next].batch.front.len > split_limit && sequencer.head(pool) != Some(next) {
            return ControlFlow::Continue(());
        }

        let sibling = draft.batches.iter().rposition(|sealed| brokers.topics[sealed.partition].topic == found.topic);
        draft.message_len += PARTITION_OVERHEAD;
        if sibling.is_none() {
            draft.message_len += TOPIC_OVERHEAD + brokers.topics.name(found.topic).len();
        }
        draft.payload_len += pool[next].batch.front.len;
        let is_full = draft.message_len > config.client.request_buffer_len
            || draft.message_len + draft.payload_len > config.request_limit().min(draft.max_len)
            || draft.previous_len > draft.scratch.len();
        if draft.batches.is_full() || is_full && !draft.batches.is_empty() {
            return ControlFlow::Break(());
        }

        pool.close(next);
        let (range, (block, memory)) = (pool.range(next), pool.with_memory(next));
        let numbers = sequencer.number(block, memory, split_limit, clock);
        identity.note_sent(&numbers, sequencer.has_repeated());
        block.batch.seal(memory, &numbers);
        let batch = block.batch;
        let mut splice = Splice { after: 0, start: range.start, len: batch.front.len };
        if let (Some(compression), None | Some(Codec::None)) = (&config.compression, batch.finished) {
            let (scratch_start, batch_len) = (pool.bytes().len() + draft.scratch.start, pool.batch_len());
            let (_, memory) = pool.with_memory(next);
            let (original, own) = memory.split_at_mut_checked(splice.len).unwrap_or_default();
            // A large record has room for the copy in its own memory.
            if let Some(own) =
                own.split_last_chunk_mut::<ID_LEN>().map(|(own, _)| own).filter(|own| own.len() > batch_len)
            {
                if let Some(len) = compress(compression, &batch, &numbers, original, own) {
                    splice = Splice { start: splice.start + splice.len, len, ..splice };
                }
            } else {
                let room = self.scratch.get_mut(draft.scratch.clone()).unwrap_or_default();
                match compress(compression, &batch, &numbers, original, room) {
                    Some(len) => {
                        splice = Splice { start: scratch_start, len, ..splice };
                        (draft.scratch.start, draft.previous_len) = (draft.scratch.start + len, len);
                    }
                    // It gets the whole scratch when it comes first.
                    None if room.len() < splice.len.min(batch_len) => return ControlFlow::Break(()),
                    None => {}
                }
            }
        }
        draft.insert(sibling, Sealed { partition: slot, block: next, splice });
        ControlFlow::Continue(())
    }

    #[inline(never)]
    fn send_draft(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        channel: Channel,
        batches: &[Sealed],
    ) {
        if batches.is_empty() {
            return;
        }
        let ticket = self.encode(brokers, partitions, channel, batches);
        let departure = partitions.window.depart(brokers.context.now());
        for sealed in batches {
            if let Some(ticket) = ticket {
                partitions.pool[sealed.block].send(ticket, departure);
            }
            partitions.ready.mark_changed(sealed.partition);
        }
        ticket.into_iter().for_each(|ticket| partitions.ready.on_request_sent(ticket, batches.len()));
    }

    fn encode(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &Partitions<'_>,
        channel: Channel,
        batches: &[Sealed],
    ) -> Option<Ticket> {
        let (known, config) = (&brokers.topics, partitions.config());
        let payload = Payload { bytes: [partitions.pool.bytes(), self.scratch], splices: &[] };
        let mut entries = heapless::Vec::<_, BATCHES_PER_REQUEST>::new();
        for Sealed { partition, splice, .. } in batches {
            let (index, records) = (known[*partition].index, Some(payload.records(splice)?.into()));
            entries.push(PartitionProduceData { index, records, ..Default::default() }).ok()?;
        }
        let (mut topics, mut start) = (heapless::Vec::<_, BATCHES_PER_REQUEST>::new(), 0);
        for (end, sealed) in (1..).zip(batches) {
            let topic = known[sealed.partition].topic;
            if batches.get(end).is_none_or(|next| known[next.partition].topic != topic) {
                let (name, partition_data) = (known.name(topic).into(), entries.get(start..end)?.into());
                topics.push(TopicProduceData { name, partition_data, ..Default::default() }).ok()?;
                start = end;
            }
        }
        let Request { splices, blocks, .. } = &mut self.requests[channel.socket];
        for (index, (splice, block)) in splices.iter_mut().zip(blocks).enumerate() {
            (*splice, *block) = batches.get(index).map_or((Splice::EMPTY, None), |new| (new.splice, Some(new.block)));
        }
        // The broker should give up first, so that the other partitions of the request get their answers.
        let timeout_ms = i32::try_from(config.client.request_timeout_ms / 4 * 3).unwrap_or(i32::MAX);
        let request = ProduceRequest { acks: config.acks as i16, timeout_ms, ..ProduceRequest::new(topics.as_slice()) };
        let len = batches.iter().map(|sealed| partitions.pool[sealed.block].batch.front.len).sum();
        let extra_time_ms = partitions.window.extra_time_ms(len);
        channel.send_spliced(&mut brokers.links, &request, splices.get_mut(..batches.len())?, extra_time_ms)
    }
}

impl Draft {
    fn new(brokers: &Brokers<'_>, partitions: &Partitions<'_>, socket: SocketSlot, leader: i32, region: usize) -> Self {
        let scratch_len = partitions.pool.batch_len();
        let is_busy = |other: &SocketSlot| *other != socket && brokers.links[*other].connection.in_flight() > 0;
        Draft {
            socket,
            leader,
            max_len: partitions.window.share(brokers.links.slots().filter(is_busy).count()),
            batches: heapless::Vec::new(),
            message_len: MESSAGE_OVERHEAD + partitions.config().client.client_id.len(),
            payload_len: 0,
            scratch: region * scratch_len..(region + 1) * scratch_len,
            previous_len: 0,
        }
    }

    /// Adds a batch after another one, or at the end.
    fn insert(&mut self, after: Option<usize>, mut sealed: Sealed) {
        let later = after.and_then(|index| self.batches.get_mut(index + 1..)).unwrap_or_default();
        later.iter_mut().for_each(|later| core::mem::swap(later, &mut sealed));
        let _ = self.batches.push(sealed); // it is not full
    }
}

fn open(brokers: &mut Brokers<'_>, partitions: &Partitions<'_>, leader: DueLeader) -> Option<Channel> {
    let (socket, config) = (brokers.socket_to(leader.node, Lane::Data)?, partitions.config());
    let connection = &brokers.links[socket].connection;
    let is_kept_busy = partitions.window.is_queueing() && connection.in_flight() >= BUSY_IN_FLIGHT;
    if connection.in_flight() >= config.max_in_flight
        || is_kept_busy && partitions.waits_with_less(leader, SMALL_BATCH_LEN)
    {
        return None;
    }
    // Version 8 adds error messages, each of which has to fit into the window.
    let preferred = if IS_HOST && config.client.request_buffer_len >= WINDOW_FOR_MESSAGES { 8 } else { 7 };
    let newest = (*connection.versions(ApiKey::PRODUCE).start()).max(preferred).min(12);
    Channel::open(&mut brokers.links, socket, ApiKey::PRODUCE, 3..=newest)
}

/// Writes a compressed copy of a batch, and returns its length if that is shorter. The original stays, so that it can be
/// split or handed back.
#[inline(never)]
fn compress(
    compression: &Compression,
    batch: &Batch,
    numbers: &Numbers,
    original: &[u8],
    out: &mut [u8],
) -> Option<usize> {
    let records = original.get(HEADER_LEN..)?;
    let len =
        (compression.compress)(records, out.get_mut(HEADER_LEN..)?).filter(|len| *len < records.len())? + HEADER_LEN;
    let compressed = Batch { front: Extent { len, ..batch.front }, finished: Some(compression.codec), ..*batch };
    compressed.seal(out.get_mut(..len)?, numbers);
    Some(len)
}

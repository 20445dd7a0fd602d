//! Builds and sends Produce requests.

use super::batch::{Batch, Extent, ID_LEN, Numbers};
use super::config::Compression;
use super::partitions::Partitions;
use super::pool::Pool;
use super::sequencer::Clock;
use crate::cluster::{Brokers, Channel, Lane, Ticket};
use crate::config::IS_HOST;
use crate::connection::Splice;
use crate::slot::{BlockSlot, PartitionSlot, SocketSlot, Table, slots_from};
use core::ops::Range;
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::HEADER_LEN;

/// The most partitions in one request.
pub(super) const BATCHES_PER_REQUEST: usize = if IS_HOST { 32 } else { 4 };

/// Upper bounds for the bytes of a request or response without client ID and topics, and of each partition in it.
const MESSAGE_OVERHEAD: usize = 32;
const PARTITION_OVERHEAD: usize = 48;

/// The most bytes of records in a request with several batches, like `max.request.size` of the Java client.
const MAX_PAYLOAD_LEN: usize = 1 << 20;

/// Kafka's longest error message quotes three invalid records.
const WINDOW_FOR_MESSAGES: usize = 4096;

/// The batches of the request that a socket is writing. Unused entries are empty.
pub(super) type Splices = [Splice; BATCHES_PER_REQUEST];

pub(super) struct Dispatcher<'m> {
    splices: Table<'m, SocketSlot, Splices>,
}

/// A batch that is sealed for a request.
struct Sealed {
    partition: PartitionSlot,
    block: BlockSlot,
    splice: Splice,
}

type Selection = heapless::Vec<Sealed, BATCHES_PER_REQUEST>;

impl<'m> Dispatcher<'m> {
    pub fn new(splices: Table<'m, SocketSlot, Splices>) -> Self {
        Dispatcher { splices }
    }

    pub fn splices(&self, socket: SocketSlot) -> &[Splice] {
        &self.splices[socket]
    }

    /// Sends a request to a partition's leader, if the partition has a batch ready.
    pub fn send(
        &mut self,
        brokers: &mut Brokers<'_>,
        partitions: &mut Partitions<'_>,
        slot: PartitionSlot,
        clock: &Clock,
    ) {
        if partitions.ready_batch(&mut brokers.context, slot, clock).is_none() {
            return;
        }
        let leader = brokers.topics[slot].leader;
        let Some(channel) = open(brokers, partitions, leader) else { return };
        let mut selection = Selection::new();
        select(brokers, partitions, leader, channel.socket, clock, &mut selection);
        if selection.is_empty() {
            return;
        }
        if let Some(ticket) = send(brokers, partitions, channel, &selection, &mut self.splices[channel.socket]) {
            selection.iter().for_each(|sealed| partitions.pool[sealed.block].send(ticket));
        }
    }
}

fn open(brokers: &mut Brokers<'_>, partitions: &Partitions<'_>, leader: i32) -> Option<Channel> {
    let (socket, config) = (brokers.socket_to(leader, Lane::Data)?, partitions.config());
    let connection = &brokers.links[socket].connection;
    if connection.in_flight() >= config.max_in_flight {
        return None;
    }
    // Version 8 adds error messages, each of which has to fit into the window.
    let preferred = if IS_HOST && config.client.request_buffer_len >= WINDOW_FOR_MESSAGES { 8 } else { 7 };
    let newest = (*connection.versions(ApiKey::PRODUCE).start()).max(preferred).min(12);
    Channel::open(&mut brokers.links, socket, ApiKey::PRODUCE, 3..=newest)
}

/// Seals a ready batch of each of the leader's partitions, until the request is full.
#[inline(never)]
fn select(
    brokers: &mut Brokers<'_>,
    partitions: &mut Partitions<'_>,
    leader: i32,
    socket: SocketSlot,
    clock: &Clock,
    selection: &mut Selection,
) {
    let (config, mut scratch) = (partitions.config(), partitions.pool.scratch(socket));
    let (mut message_len, mut payload_len, mut previous_len) = (MESSAGE_OVERHEAD + config.client.client_id.len(), 0, 0);
    // If not all fit, a random start keeps any partition from starving.
    let count = brokers.topics.partition_len();
    for slot in slots_from((brokers.context.random() as usize).checked_rem(count).unwrap_or(0), count) {
        let found = &brokers.topics[slot];
        if found.leader != leader
            || partitions.sequencers[slot].socket(&partitions.pool).is_some_and(|used| used != socket)
        {
            continue;
        }
        let Some(next) = partitions.ready_batch(&mut brokers.context, slot, clock) else { continue };
        let pool = &mut partitions.pool;
        let (range, (block, memory)) = (pool.range(next), pool.with_memory(next));
        message_len += PARTITION_OVERHEAD + brokers.topics.name(found.topic).len();
        payload_len += block.batch.front.len;
        let is_full = message_len > config.client.request_buffer_len
            || payload_len > MAX_PAYLOAD_LEN
            || previous_len > scratch.len();
        if selection.is_full() || is_full && !selection.is_empty() {
            break;
        }
        let numbers = partitions.sequencers[slot].number(block, memory, clock);
        block.batch.seal(memory, &numbers);
        let batch = block.batch;
        let mut splice = Splice { after: 0, start: range.start, len: batch.front.len };
        if let (Some(compression), None | Some(Codec::None)) = (&config.compression, batch.finished) {
            // A large record has room for the copy in its own blocks.
            let mut own = splice.start + splice.len..range.end - ID_LEN;
            let room = if own.len() > pool.block_len() { &mut own } else { &mut scratch };
            match compress(pool, compression, &batch, &numbers, splice.start, room) {
                Some(compressed) => (splice, previous_len) = (compressed, compressed.len),
                // It gets the whole scratch block when it comes first.
                None if scratch.len() < splice.len.min(pool.block_len()) => break,
                None => {}
            }
        }
        let _ = selection.push(Sealed { partition: slot, block: next, splice }); // it is not full
    }
}

/// Compresses a batch into the front of `room`, if that makes it shorter. The original stays, so that it can be split or
/// handed back.
fn compress(
    pool: &mut Pool<'_>,
    compression: &Compression,
    batch: &Batch,
    numbers: &Numbers,
    start: usize,
    room: &mut Range<usize>,
) -> Option<Splice> {
    let [records, out] = pool.pair([start + HEADER_LEN..start + batch.front.len, room.clone()]);
    let len =
        (compression.compress)(records, out.get_mut(HEADER_LEN..)?).filter(|len| *len < records.len())? + HEADER_LEN;
    let compressed = Batch { front: Extent { len, ..batch.front }, finished: Some(compression.codec), ..*batch };
    compressed.seal(out.get_mut(..len)?, numbers);
    let start = room.start;
    room.start += len;
    Some(Splice { after: 0, start, len })
}

/// Groups the batches by topic, and puts them into `splices` in that order.
#[inline(never)]
fn send(
    brokers: &mut Brokers<'_>,
    partitions: &Partitions<'_>,
    channel: Channel,
    selection: &[Sealed],
    splices: &mut Splices,
) -> Option<Ticket> {
    let (known, config) = (&brokers.topics, partitions.config());
    let mut entries = [PartitionProduceData::default(); BATCHES_PER_REQUEST];
    let mut topics = heapless::Vec::<_, BATCHES_PER_REQUEST>::new();
    *splices = [Splice::default(); BATCHES_PER_REQUEST];
    let (mut free, mut ordered) = (entries.as_mut_slice(), splices.iter_mut());
    for topic in known.slots() {
        let mut count = 0;
        for Sealed { partition, splice, .. } in selection.iter().filter(|sealed| known[sealed.partition].topic == topic)
        {
            let entry = free.get_mut(count)?;
            entry.index = known[*partition].index;
            entry.records = Some(partitions.pool.bytes().get(splice.start..splice.start + splice.len)?.into());
            *ordered.next()? = *splice;
            count += 1;
        }
        let used;
        (used, free) = free.split_at_mut_checked(count)?;
        if count > 0 {
            let name = known.name(topic).into();
            topics.push(TopicProduceData { name, partition_data: (&*used).into(), ..Default::default() }).ok()?;
        }
    }
    // The broker should give up first, so that the other partitions of the request get their answers.
    let timeout_ms = i32::try_from(config.client.request_timeout_ms / 4 * 3).unwrap_or(i32::MAX);
    let request = ProduceRequest { acks: config.acks as i16, timeout_ms, ..ProduceRequest::new(topics.as_slice()) };
    channel.send_spliced(&mut brokers.links, &request, splices.get_mut(..selection.len())?)
}

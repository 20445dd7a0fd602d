//! A producer's round, and its Produce requests.

use super::batch::{Batch, Extent, ID_LEN, Numbers};
use super::config::Compression;
use super::pool::State;
use super::sequencer::Clock;
use super::state::{BATCHES_PER_REQUEST, Producer};
use crate::cluster::{Lane, Ticket};
use crate::config::IS_HOST;
use crate::connection::{Payload, Splice};
use crate::machine::{Machine, Socket};
use crate::time::Time;
use core::ops::Range;
use kafka_view::ApiKey;
use kafka_view::compression::Codec;
use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use kafka_view::records::HEADER_LEN;

/// Upper bounds for the bytes of a request or response without client ID and topics, and of each partition in it.
const MESSAGE_OVERHEAD: usize = 32;
const PARTITION_OVERHEAD: usize = 48;

/// The most bytes of records in a request with several batches, like `max.request.size` of the Java client.
const MAX_PAYLOAD_LEN: usize = 1 << 20;

/// Kafka's longest error message quotes three invalid records.
const WINDOW_FOR_MESSAGES: usize = 4096;

/// The batches of a request, as partition slots and block indices.
type Selection = heapless::Vec<(usize, usize), BATCHES_PER_REQUEST>;

impl<'m> Machine<'m> for Producer<'m> {
    #[inline(never)]
    fn advance(&mut self, now: Time) -> u64 {
        self.excuse_absence(now.uptime());
        self.cluster.begin(now);
        if self.cluster.is_replaced() {
            self.forget_cluster();
        }
        self.assign();
        self.identity.receive(&mut self.cluster);
        self.receive();
        if !self.is_empty() {
            let (clock, count) = (Clock::new(self.config, now), self.cluster.topics.partitions().len());
            for slot in 0..count {
                self.settle(slot, &clock);
            }
            self.leave_unhealthy_partitions();
            self.identity.request(&mut self.cluster);
            for slot in 0..count {
                self.dispatch(slot, &clock);
            }
        }
        self.due_at = self.cluster.end();
        self.due_at
    }

    #[inline(never)]
    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        let payload = Payload { bytes: self.pool.bytes, splices: self.splices.get(index)? };
        Some(Socket { payload, ..self.cluster.socket(index)? })
    }
}

impl Producer<'_> {
    /// Sends a request to a partition's leader, if the partition has a batch ready.
    #[inline(never)]
    fn dispatch(&mut self, slot: usize, clock: &Clock) -> Option<()> {
        self.ready_batch(slot, clock)?;
        let leader = self.cluster.topics.partitions().get(slot)?.leader;
        let socket = self.cluster.socket_to(leader, Lane::Data)?;
        let connection =
            self.cluster.connection(socket).filter(|connection| connection.in_flight() < self.config.max_in_flight)?;
        // Version 8 adds error messages, each of which has to fit into the window.
        let preferred = if IS_HOST && self.config.client.request_buffer_len >= WINDOW_FOR_MESSAGES { 8 } else { 7 };
        let newest = (*connection.versions(ApiKey::PRODUCE).start()).max(preferred).min(12);
        let version = self.cluster.version(socket, ApiKey::PRODUCE, 3..=newest)?;
        let mut selection = Selection::new();
        self.select(leader, socket, clock, &mut selection);
        if selection.is_empty() {
            return None;
        }
        let ticket = self.send_request(socket, version, &selection)?;
        for (_, index) in &selection {
            self.pool.blocks.get_mut(*index)?.state = State::InFlight(ticket);
        }
        Some(())
    }

    #[inline(never)]
    fn ready_batch(&mut self, slot: usize, clock: &Clock) -> Option<usize> {
        let partition = self.partitions.get(slot).filter(|partition| !partition.queue.is_empty())?;
        let index = partition.sendable(&self.pool, self.config.max_in_flight, clock)?;
        let block = self.pool.blocks.get(index)?;
        let ready_at = if block.is_lingering() { block.since + u64::from(self.config.linger_ms) } else { 0 };
        self.cluster.is_due(ready_at.max(partition.backoff.until)).then_some(index)
    }

    /// Seals a ready batch of each of the leader's partitions, until the request is full.
    #[inline(never)]
    fn select(&mut self, leader: i32, socket: usize, clock: &Clock, selection: &mut Selection) -> Option<()> {
        *self.splices.get_mut(socket)? = [Splice::default(); BATCHES_PER_REQUEST];
        let scratch_start = (self.pool.blocks.len() + socket) * self.pool.block_len;
        let mut scratch = scratch_start..scratch_start + self.pool.block_len;
        let (mut message_len, mut payload_len) = (MESSAGE_OVERHEAD + self.config.client.client_id.len(), 0);
        let mut previous_len = 0;
        // If not all fit, a random start keeps any partition from starving.
        let count = self.cluster.topics.partitions().len();
        let start = (self.cluster.random() as usize).checked_rem(count)?;
        for slot in (start..start + count).map(|slot| if slot < count { slot } else { slot - count }) {
            let partition = *self.cluster.topics.partitions().get(slot)?;
            if partition.leader != leader
                || self.partitions.get(slot)?.socket(&self.pool).is_some_and(|used| used != socket)
            {
                continue;
            }
            let Some(index) = self.ready_batch(slot, clock) else { continue };
            let (block, memory) = self.pool.get(index)?;
            message_len += PARTITION_OVERHEAD + self.cluster.topics.get(partition.topic)?.name().len();
            payload_len += block.batch.front.len;
            let is_full = message_len > self.config.client.request_buffer_len
                || payload_len > MAX_PAYLOAD_LEN
                || previous_len > scratch.len();
            if selection.is_full() || is_full && !selection.is_empty() {
                break;
            }
            let numbers = self.partitions.get_mut(slot)?.number(block, memory, clock);
            block.batch.seal(memory, &numbers);
            let (batch, memory_len) = (block.batch, memory.len());
            let mut splice = Splice { after: 0, start: index * self.pool.block_len, len: batch.front.len };
            if let (Some(compression), None | Some(Codec::None)) = (&self.config.compression, batch.finished) {
                // A large record has room for the copy in its own blocks.
                let mut own = splice.start + splice.len..splice.start + memory_len - ID_LEN;
                let room = if own.len() > self.pool.block_len { &mut own } else { &mut scratch };
                match self.compress(compression, &batch, &numbers, splice.start, room) {
                    Some(compressed) => (splice, previous_len) = (compressed, compressed.len),
                    // It gets the whole scratch block when it comes first.
                    None if scratch.len() < splice.len.min(self.pool.block_len) => break,
                    None => {}
                }
            }
            *self.splices.get_mut(socket)?.get_mut(selection.len())? = splice;
            selection.push((slot, index)).ok()?;
        }
        Some(())
    }

    /// Compresses a batch into the front of `room`, if that makes it shorter. The original stays, so that it can be
    /// split or handed back.
    fn compress(
        &mut self,
        compression: &Compression,
        batch: &Batch,
        numbers: &Numbers,
        start: usize,
        room: &mut Range<usize>,
    ) -> Option<Splice> {
        let [records, out] =
            self.pool.bytes.get_disjoint_mut([start + HEADER_LEN..start + batch.front.len, room.clone()]).ok()?;
        let len = (compression.compress)(records, out.get_mut(HEADER_LEN..)?).filter(|len| *len < records.len())?
            + HEADER_LEN;
        let compressed = Batch { front: Extent { len, ..batch.front }, finished: Some(compression.codec), ..*batch };
        compressed.seal(out.get_mut(..len)?, numbers);
        let start = room.start;
        room.start += len;
        Some(Splice { after: 0, start, len })
    }

    #[inline(never)]
    fn send_request(&mut self, socket: usize, version: i16, selection: &[(usize, usize)]) -> Option<Ticket> {
        let (connection, known) = self.cluster.connection_and_topics(socket)?;
        let splices = self.splices.get_mut(socket)?;
        let unordered = *splices;
        let mut partitions = [PartitionProduceData::default(); BATCHES_PER_REQUEST];
        let mut topics = heapless::Vec::<_, BATCHES_PER_REQUEST>::new();
        let (mut free, mut ordered) = (partitions.as_mut_slice(), splices.iter_mut());
        for topic in 0..known.len() {
            let mut count = 0;
            for ((slot, _), splice) in selection.iter().zip(&unordered) {
                let partition = known.partitions().get(*slot)?;
                if partition.topic == topic {
                    let data = free.get_mut(count)?;
                    data.index = partition.index;
                    data.records = Some(self.pool.bytes.get(splice.start..splice.start + splice.len)?.into());
                    *ordered.next()? = *splice;
                    count += 1;
                }
            }
            let used;
            (used, free) = free.split_at_mut_checked(count)?;
            if count > 0 {
                let name = known.get(topic)?.name().into();
                topics.push(TopicProduceData { name, partition_data: (&*used).into(), ..Default::default() }).ok()?;
            }
        }
        // The broker should give up first, so that the other partitions of the request get their answers.
        let timeout_ms = i32::try_from(self.config.client.request_timeout_ms / 4 * 3).unwrap_or(i32::MAX);
        let request =
            ProduceRequest { acks: self.config.acks as i16, timeout_ms, ..ProduceRequest::new(topics.as_slice()) };
        let sent = connection.send_spliced(&request, version, splices.get_mut(..selection.len())?);
        drop(topics);
        self.cluster.ticket(socket, sent)
    }
}

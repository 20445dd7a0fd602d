//! The public face of the producer, how it accepts records, and its round.

use super::batch::{self, Batch, Head, ID_LEN, OVERHEAD};
use super::config::ProducerConfig;
use super::delivery::Delivery;
use super::dispatch::Dispatcher;
use super::identity::Identity;
use super::memory::Memory;
use super::partitioner::Partitioner;
use super::partitions::{Origin, Partitions};
use super::pool::Pool;
use super::record::Record;
use super::response::Responses;
use super::sequencer::Clock;
use crate::bytes::Writer;
use crate::cluster::{Brokers, Cluster};
use crate::connection::LoginFailure;
use crate::error::{Error, Invalid};
use crate::machine::{Machine, Socket};
use crate::slot::BlockSlot;
use crate::time::{LATE_MS, Time};
use core::fmt;
use kafka_view::Str;
use kafka_view::compression::Codec;
use kafka_view::records::RecordBatch;

/// A sans-IO producer. Drive it as a [`Machine`], and take each [`delivery`](Self::delivery).
pub struct Producer<'m> {
    /// Whether a `flush` is waiting, so that a late call is the network's doing and not the application's.
    is_awaited: bool,
    partitions: Partitions<'m>,
    partitioner: Partitioner<'m>,
    dispatcher: Dispatcher<'m>,
    identity: Identity,
    cluster: Cluster<'m>,
    responses: Responses<'m>,
}

impl<'m> Producer<'m> {
    /// Creates a producer that connects on demand. `entropy` must be unpredictable: it seeds jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>(
        config: &'m ProducerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N, Q>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        let ((mut cluster, partitioner, partitions, dispatcher, responses), _) = memory.divide(config, 0, entropy)?;
        cluster.brokers.topics.allow_sparse();
        let identity = Identity::new(config.idempotent);
        Ok(Producer { is_awaited: false, partitions, partitioner, dispatcher, identity, cluster, responses })
    }

    /// Accepts a record, with or without a connection.
    ///
    /// # Errors
    ///
    /// The record is not accepted. After [`Error::Full`], drive the producer, take its deliveries and try again.
    /// Otherwise the record is invalid, or can never fit.
    pub fn send(&mut self, record: &Record<'_>, now: Time) -> Result<(), Error> {
        let timestamp = record.timestamp.or(now.unix_ms).unwrap_or(-1);
        if timestamp < -1 {
            return Err(Invalid::Timestamp.into());
        }
        let (brokers, partitions, partitioner) =
            (&mut self.cluster.brokers, &mut self.partitions, &mut self.partitioner);
        // In an outage, the queued batches may have left no row for records that wait for metadata.
        if partitions.pool.is_empty() || !brokers.is_refreshing() {
            brokers.expire_partition_counts(now.uptime());
        }
        let to = partitioner.destination(brokers, partitions, record.topic, record.partition, record.key)?;
        let head = Head { id: record.id, timestamp, content_len: record.content_len() };
        // The usual case skips the checks for memory.
        if let Some((block, limit)) = partitioner.joinable(partitions, to) {
            if append(&mut partitions.pool, block, limit, &head, record) {
                return Ok(());
            }
        }
        partitions.config().check_size(head.content_len.saturating_add(OVERHEAD))?;
        let block =
            partitioner.make_room(brokers, partitions, to, &head, &Origin { now: now.uptime(), source: None })?;
        let place = partitions.pool.push_record(block, &head);
        debug_assert!(place.is_some(), "the room was made for this record");
        record.write_content(&mut Writer::new(place.unwrap_or_default()));
        Ok(())
    }

    /// Accepts a finished batch, which may be compressed. The producer replaces its base offset and producer fields.
    /// It is never split, and its delivery has the one `id`.
    ///
    /// # Errors
    ///
    /// Those of [`send`](Self::send), and [`Invalid::Batch`].
    pub fn send_batch(
        &mut self,
        topic: &str,
        partition: i32,
        batch: RecordBatch<'_>,
        id: u32,
        now: Time,
    ) -> Result<(), Error> {
        let is_valid = !batch.is_transactional() && !batch.is_control() && !matches!(batch.codec(), Codec::Unknown(_));
        let count =
            batch.records_count().filter(|count| is_valid && *count > 0 && *count - 1 == batch.last_offset_delta());
        let count = count.filter(|_| batch.magic() == 2 && batch.verify_crc().is_ok()).ok_or(Invalid::Batch)?;
        self.partitions.config().check_size(batch.size())?;
        let (brokers, partitions, partitioner) =
            (&mut self.cluster.brokers, &mut self.partitions, &mut self.partitioner);
        let to = partitioner.destination(brokers, partitions, topic, Some(partition), None)?;
        let (finished, origin) = (Batch::finished(&batch, count as usize), Origin { now: now.uptime(), source: None });
        let block = partitioner.start_batch(brokers, partitions, to, finished, batch.size() + ID_LEN, &origin)?;
        batch::copy(&batch, id, partitions.pool.with_memory(block).1);
        Ok(())
    }

    /// Makes the accepted records stop waiting for more.
    pub fn flush(&mut self) {
        self.partitions.flush();
    }

    /// The next outcome. Those of a partition come in the order of its records.
    ///
    /// Records keep their memory until it is taken. After a failure or a split, their partition also waits for that.
    pub fn delivery(&mut self) -> Option<Delivery<'_, 'm>> {
        let (brokers, partitions, partitioner) =
            (&mut self.cluster.brokers, &mut self.partitions, &mut self.partitioner);
        let (topic, queue) = match partitions.next_outcome(brokers) {
            Some(slot) => (brokers.topics[slot].topic, &mut partitions.sequencers[slot].queue),
            None => {
                let mut topics = partitioner.waiting(brokers);
                let topic = topics
                    .find(|topic| Delivery::waiting_in(&partitions.pool, partitioner.unassigned(*topic)).is_some())?;
                (topic, partitioner.unassigned(topic))
            }
        };
        Delivery::new(&mut partitions.pool, queue, brokers.topics.name(topic), &brokers.context)
    }

    /// Whether the delivery of every accepted record has been taken.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.partitions.pool.is_empty()
    }

    /// Takes an error that retrying is unlikely to fix, such as a wrong password. The records stay queued.
    pub fn take_error(&mut self) -> Option<Error> {
        self.cluster.take_error()
    }

    /// The first 1,024 bytes of the broker's explanation for the latest batch that it answered with an error.
    ///
    /// It needs a host, Produce 8, and a [`request_buffer_len`](crate::Config::request_buffer_len) of at least 4 KiB.
    #[must_use]
    pub fn error_message(&self) -> Option<Str<'_>> {
        self.responses.error_message()
    }

    /// The latest error of a connection. It is cleared when a broker answers again after a failure.
    #[must_use]
    pub fn last_error(&self) -> Option<Error> {
        self.cluster.last_error()
    }

    /// The broker's reason for a failed login, its mechanisms, or a hint at what it expects.
    #[must_use]
    pub fn login_failure(&self) -> Option<LoginFailure<'_>> {
        self.cluster.login_failure()
    }
}

/// For the adapter.
impl<'m> Producer<'m> {
    pub(crate) fn brokers(&mut self) -> &mut Brokers<'m> {
        &mut self.cluster.brokers
    }

    /// Whether a round should come before the next record: after each full batch, and once per millisecond.
    pub(crate) fn is_due(&self, now: Time) -> bool {
        now.uptime() >= self.partitions.next_round() || now.uptime() != self.cluster.brokers.context.now()
    }

    /// Says whether a `flush` is waiting, so that a late round is the network's doing and not the application's.
    pub(crate) fn set_awaited(&mut self, is_awaited: bool) {
        self.is_awaited = is_awaited;
    }

    /// A number that changes whenever there may be room after [`Error::Full`].
    pub(crate) fn dequeued(&self) -> usize {
        self.partitions.pool.dequeued()
    }

    /// An uptime by which the last batch reaches its delivery timeout.
    pub(crate) fn expires_at(&self) -> u64 {
        self.partitions.expires_by(self.cluster.brokers.context.now())
    }
}

impl Producer<'_> {
    /// Restarts the delivery timeout, once, of batches that spent much of it while the application was away.
    fn excuse_absence(&mut self, now: u64) {
        let half_timeout = u64::from(self.partitions.config().delivery_timeout_ms.unwrap_or(u32::MAX) / 2);
        if !self.is_awaited && now.saturating_sub(self.partitions.next_round()) > half_timeout.max(LATE_MS) {
            self.partitions.pool.for_each(&|block| block.excuse(now));
            self.partitions.ready.request_full_scan_by(now);
        }
    }
}

/// Returns whether the batch took the record.
#[cfg_attr(target_pointer_width = "64", inline(always))]
fn append(pool: &mut Pool<'_>, block: BlockSlot, limit: usize, head: &Head, record: &Record<'_>) -> bool {
    let (block, memory) = pool.with_memory(block);
    block.batch.push(memory, limit, head).map(|place| record.write_content(&mut Writer::new(place))).is_some()
}

impl<'m> Machine<'m> for Producer<'m> {
    #[cfg_attr(target_os = "none", inline(always))]
    fn advance(&mut self, now: Time) -> u64 {
        self.excuse_absence(now.uptime());
        self.partitioner.forget_idle(&mut self.cluster.brokers, &mut self.partitions, now.uptime());
        self.cluster.begin(now);
        let (brokers, partitions) = (&mut self.cluster.brokers, &mut self.partitions);
        if brokers.is_replaced() {
            self.identity.discard();
            partitions.forget_numbers();
        }
        self.partitioner.assign(brokers, partitions);
        self.partitioner.retire_numbers(&mut self.identity);
        if self.identity.receive(brokers) || brokers.has_new_metadata() {
            partitions.ready.request_full_scan_by(now.uptime());
        }
        brokers.links.slots().for_each(|socket| self.responses.receive(brokers, partitions, socket));
        if !partitions.pool.is_empty() {
            let clock = Clock::new(partitions.config(), now);
            partitions.review(brokers, &mut self.identity, &clock);
            self.identity.send(brokers);
            self.dispatcher.send(brokers, partitions, &mut self.identity, &clock);
        }
        self.partitions.end_round(self.cluster.end());
        self.partitions.next_round()
    }

    fn socket(&mut self, index: usize) -> Option<Socket<'_, 'm>> {
        self.dispatcher.socket(&mut self.cluster, &mut self.partitions.pool, index)
    }
}

impl fmt::Debug for Producer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Producer({:?})", self.cluster)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Action;

    #[test]
    fn after_an_invalid_slot_nothing_is_written_and_the_error_stays() {
        let config = ProducerConfig::new("broker");
        let mut memory = Memory::<_>::new(std::vec![0; config.memory_len(1, 6, 500)]);
        let mut producer = Producer::new(&config, &mut memory, [0; 32]).unwrap();
        let now = Time::new(0, None);
        producer.send(&Record::new("t", b"value"), now).unwrap();
        producer.advance(now);
        producer.socket(0).unwrap().connected();
        producer.advance(now);
        assert_eq!(producer.socket(0).unwrap().action(), Some(Action::Write));

        producer.brokers().context.corrupt();
        assert_eq!(producer.socket(0).unwrap().action(), Some(Action::Close));
        assert_eq!([producer.take_error(), producer.take_error()], [Some(Error::Internal); 2]);
    }
}

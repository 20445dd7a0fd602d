//! The memory of a producer.

use super::config::ProducerConfig;
use super::dispatch::{BATCHES_PER_REQUEST, Dispatcher, Splices};
use super::partitioner::{Partitioner, Topic};
use super::partitions::Partitions;
use super::pool::{Pool, Row};
use super::response::{NO_READINGS, Readings, Responses};
use super::sequencer::Sequencer;
use crate::bytes::take;
use crate::cluster::{Cluster, Tables};
use crate::connection::Splice;
use crate::error::{Error, Resource};
use crate::slot::{Rows, Table};

const MIN_BLOCK_LEN: usize = 96;

/// The memory of one producer: bytes, and tables of these sizes.
///
/// | parameter | counts |
/// |---|---|
/// | `SOCKETS` | connections at a time; if there are more leaders, they take turns |
/// | `PARTITIONS` | the partitions of all topics; of a topic that does not fit, those that get records |
/// | `TOPICS` | all topics that it ever sends to, except those that never existed |
/// | `BROKERS` | the leaders of the partitions |
/// | `BATCHES` | batches that are open, queued or in flight: at least 2, and best more than the busy partitions |
///
/// Each socket takes twice [`request_buffer_len`](crate::Config::request_buffer_len) of the bytes. The rest is divided
/// into `BATCHES` equal blocks, and with compression one more per socket. A batch fills one block. A larger record can
/// take up to `BATCHES - 1`. With compression it takes twice its size, within that limit, for the compressed copy. It
/// is sent uncompressed only if the copy fits neither there nor into one block.
///
/// ```
/// use kafka_view_client::producer::Memory;
///
/// let mut bytes = [0; 4096];
/// let memory = Memory::<_, 1, 4>::new(&mut bytes); // one socket, four partitions
/// ```
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 1,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
    const BATCHES: usize = 6,
> {
    tables: Tables<'m, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    blocks: [Row; BATCHES],
    sequencers: Rows<Sequencer, PARTITIONS>,
    topics: Rows<Topic, TOPICS>,
    splices: [Splices; SOCKETS],
    readings: [Readings; SOCKETS],
    bytes: B,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>
    Memory<'_, B, S, P, T, N, Q>
{
    /// Memory with the bytes of an array, a slice or a `Vec`.
    #[inline]
    pub fn new(bytes: B) -> Self {
        const { assert!(Q >= 2, "a producer needs two batches") };
        Memory {
            tables: Tables::new(),
            blocks: [Row::FREE; Q],
            sequencers: Rows::filled(Sequencer::NEW),
            topics: Rows::filled(Topic::NEW),
            splices: [[Splice::default(); BATCHES_PER_REQUEST]; S],
            readings: [NO_READINGS; S],
            bytes,
        }
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 16, 512, 32, 32, 64> {
    /// Memory on the heap: tables for a host, and `len` bytes. The sockets take 512 KiB by default.
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        alloc::boxed::Box::new(Self::new(alloc::vec![0; len]))
    }
}

type Parts<'m> = (Cluster<'m>, Partitioner<'m>, Partitions<'m>, Dispatcher<'m>, Responses<'m>);

impl<'m, B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize, const Q: usize>
    Memory<'m, B, S, P, T, N, Q>
{
    /// Divides the memory among the parts of a producer.
    #[inline]
    pub(super) fn divide(&'m mut self, config: &'m ProducerConfig<'m>, entropy: [u8; 32]) -> Result<Parts<'m>, Error> {
        let mut bytes = self.bytes.as_mut();
        Resource::Memory.check(bytes.len(), config.memory_len(S, Q, MIN_BLOCK_LEN))?;
        let for_sockets = take(&mut bytes, config.memory_len(S, Q, 0));
        let block_len = bytes.len().checked_div(config.blocks(S, Q)).unwrap_or(0);
        let pool = Pool::new(Table::new(&mut self.blocks)?, bytes, block_len);
        Ok((
            Cluster::with_tables(&config.client, &mut self.tables, for_sockets, entropy)?,
            Partitioner::new(self.topics.table()?),
            Partitions::new(config, pool, self.sequencers.table()?),
            Dispatcher::new(Table::new(&mut self.splices)?),
            Responses::new(Table::new(&mut self.readings)?),
        ))
    }
}

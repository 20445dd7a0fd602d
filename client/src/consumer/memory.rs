//! The memory of a partition consumer.

use super::config::ConsumerConfig;
use super::state::{Assigned, Consumer, WholeTopic};
use crate::cluster::{Backoff, Coordinator, Tables, Ticket};
use crate::error::{Error, Invalid};
use crate::fetched::{Aborted, Cursor, Fetcher, HeapExtras};
use kafka_view::{ApiKey, Uuid};

/// The bytes and tables of one [`Consumer`].
///
/// Each socket takes `request_buffer_len + window_len` bytes. The rest is the record buffer, which needs 69 bytes more than
/// the largest record. A batch that does not fit into it, once decompressed, is fetched several times.
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 1,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
> {
    tables: Tables<'m, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    cursors: [Cursor; PARTITIONS],
    partitions: [Assigned; PARTITIONS],
    topics: [WholeTopic; TOPICS],
    requests: [Option<(Ticket, ApiKey)>; SOCKETS],
    bytes: B,
    extras: HeapExtras<'m>,
}

impl<B: AsMut<[u8]>, const S: usize, const P: usize, const T: usize, const N: usize> Memory<'_, B, S, P, T, N> {
    /// Memory with the bytes of an array, a slice or a `Vec`.
    #[inline]
    pub fn new(bytes: B) -> Self {
        Memory {
            tables: Tables::new(),
            cursors: [Cursor::NEW; P],
            partitions: [Assigned::NEW; P],
            topics: [WholeTopic { start: None, count: 0, commits_start: false, id: Uuid::ZERO }; T],
            requests: [None; S],
            bytes,
            extras: HeapExtras::default(),
        }
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 8, 256, 32, 32> {
    /// Memory on the heap: tables for a host, and `len` bytes. With default settings, 4 MiB suit batches of 1 MiB.
    ///
    /// With the feature `std`, it includes a decompressor with another `len` bytes, for the codecs that are enabled. From
    /// 2 MiB on, it also adds 1 MiB to each window, so that any batch within a broker's default limit fits as one compressed
    /// block.
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        let extras = HeapExtras::new(len);
        let bytes = alloc::vec![0; len.saturating_add(8 * extras.window_len())];
        alloc::boxed::Box::new(Memory { extras, ..Self::new(bytes) })
    }
}

impl<'m> Consumer<'m> {
    /// Creates a consumer without partitions. `entropy` must be unpredictable: it seeds jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    #[inline]
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m ConsumerConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        if config.group.is_some_and(str::is_empty) {
            return Err(Invalid::Group.into());
        }
        let (window_len, codecs) =
            (config.window_len.saturating_add(memory.extras.window_len()), memory.extras.codecs());
        let Memory { tables, cursors, partitions, topics, requests, bytes, .. } = memory;
        let [for_sockets, _, for_records] = Fetcher::split(&config.client, window_len, S, 0, bytes.as_mut())?;
        let group = config.group.unwrap_or_default();
        Ok(Consumer {
            config,
            partitions,
            topics,
            requests,
            wants_records: false,
            has_new_start: false,
            turn: 0,
            group_request: None,
            group_backoff: Backoff::NONE,
            commit: None,
            query: None,
            coordinator: Coordinator::new(),
            fetcher: Fetcher::new(&config.client, group, tables, cursors, [for_sockets, for_records], codecs, entropy)?,
            aborted: Aborted::new(-1),
        })
    }
}

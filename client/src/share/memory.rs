//! The memory of a share consumer.

use super::config::{MAX_TOPICS, ShareConfig};
use super::pace::Pace;
use super::request::MIN_REQUEST_LEN;
use super::state::{AcquiredRange, Member, Response, Session, ShareConsumer, SharePartition};
use crate::cluster::Tables;
use crate::error::{Error, Invalid, Resource};
use crate::fetched::{Cursor, Fetcher, HeapExtras};
use kafka_view::Uuid;
use zerocopy::FromBytes;

/// For this many bytes that `on_heap` adds to a window, it adds one for acquired ranges.
const RANGES_SHARE: usize = 4;

/// The bytes and tables of one [`ShareConsumer`]. `PARTITIONS` counts those that are assigned at one time.
///
/// [`ShareConfig::memory_len`] has the bytes that the sockets take. The rest is the record buffer, which needs 69 bytes more
/// than the largest record that is read as a whole.
///
/// It works best with a socket for each leader and one for heartbeats. With fewer, brokers take turns between deliveries.
pub struct Memory<
    'm,
    B,
    const SOCKETS: usize = 2,
    const PARTITIONS: usize = 4,
    const TOPICS: usize = 1,
    const BROKERS: usize = 4,
> {
    tables: Tables<'m, SOCKETS, PARTITIONS, TOPICS, BROKERS>,
    cursors: [Cursor; PARTITIONS],
    partitions: [SharePartition; PARTITIONS],
    sessions: [Session; SOCKETS],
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
            partitions: core::array::from_fn(|_| SharePartition::new()),
            sessions: [Session::default(); S],
            bytes,
            extras: HeapExtras::default(),
        }
    }
}

#[cfg(feature = "alloc")]
impl Memory<'_, alloc::vec::Vec<u8>, 8, 128, 32, 32> {
    /// Memory on the heap: tables for a host, and `len` bytes. With default settings, 4 MiB suit batches of 1 MiB.
    ///
    /// With the feature `std`, it includes a decompressor with another `len` bytes, for the codecs that are enabled. From
    /// 2 MiB on, it also adds 1 MiB to each window, so that any batch within a broker's default limit fits as one compressed
    /// block, and room for the offset ranges of a broker that exceeds `max_records`.
    #[must_use]
    #[inline(never)] // the tables pass through its frame
    pub fn on_heap(len: usize) -> alloc::boxed::Box<Self> {
        let extras = HeapExtras::new(len);
        let spare_len = extras.window_len();
        alloc::boxed::Box::new(Memory {
            extras,
            ..Self::new(alloc::vec![0; len.saturating_add(8 * (spare_len + spare_len / RANGES_SHARE))])
        })
    }
}

impl ShareConfig<'_> {
    /// The bytes that a [`Memory`] with these `SOCKETS` needs for a record buffer of `buffer_len` bytes.
    #[must_use]
    pub const fn memory_len(&self, sockets: usize, buffer_len: usize) -> usize {
        let ranges = self.ranges_per_session().saturating_mul(size_of::<AcquiredRange>());
        let per_socket = self.client.request_buffer_len.saturating_add(self.window_len).saturating_add(ranges);
        per_socket.saturating_mul(sockets).saturating_add(buffer_len)
    }
}

impl<'m> ShareConsumer<'m> {
    /// Creates a member that joins its group. `entropy` must be unpredictable: it seeds the member ID, jitter and SCRAM nonces.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or the memory is too small.
    #[inline(never)]
    pub fn new<const S: usize, const P: usize, const T: usize, const N: usize>(
        config: &'m ShareConfig<'m>,
        memory: &'m mut Memory<'m, impl AsMut<[u8]>, S, P, T, N>,
        entropy: [u8; 32],
    ) -> Result<Self, Error> {
        if config.group.is_empty() {
            return Err(Invalid::Group.into());
        }
        if !(1..=MAX_TOPICS).contains(&config.topics.len()) {
            return Err(Invalid::Subscription.into());
        }
        if config.max_records == 0 {
            return Err(Invalid::MaxRecords.into());
        }
        let needed = MIN_REQUEST_LEN + config.client.client_id.len() + config.group.len();
        Resource::RequestBuffer.check(config.client.request_buffer_len, needed)?;
        let (spare_len, codecs) = (memory.extras.window_len(), memory.extras.codecs());
        let Memory { tables, cursors, partitions, sessions, bytes, .. } = memory;
        let ranges = config.ranges_per_session().saturating_add(spare_len / RANGES_SHARE / size_of::<AcquiredRange>());
        let reserved = ranges.saturating_mul(S * size_of::<AcquiredRange>());
        let [for_sockets, ranges, for_records] =
            Fetcher::split(&config.client, config.window_len.saturating_add(spare_len), S, reserved, bytes.as_mut())?;
        let mut fetcher =
            Fetcher::new(&config.client, config.group, tables, cursors, [for_sockets, for_records], codecs, entropy)?;
        for topic in config.topics {
            fetcher.cluster.topics.add(topic, false)?;
        }
        Ok(ShareConsumer {
            wants_records: false,
            is_held_back: false,
            is_flushing: false,
            is_closing: false,
            config,
            partitions,
            sessions,
            ranges: <[AcquiredRange]>::mut_from_bytes(ranges).unwrap_or_default(),
            pace: Pace::NEW,
            lock_ms: 0,
            member: Member::new(&mut fetcher.cluster),
            fetcher,
            unreadable: None,
            next_unreadable: None,
            unsent: None,
            response: Response {
                topic_id: Uuid::ZERO,
                free: 0..0,
                last_offset: -1,
                locked_until: 0,
                has_acquired: false,
                has_foreign_error: false,
                refusal: None,
                events: None,
            },
        })
    }
}

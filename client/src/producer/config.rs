//! The settings of a producer.

use crate::cluster::MAX_TOPIC_NAME_LEN;
use crate::config::Config;
use crate::connection::MAX_IN_FLIGHT;
use crate::error::{Error, Invalid, Resource};
use core::fmt;
use kafka_view::compression::Codec;

/// An upper bound for the bytes of a Produce request or response without its client ID and topics.
pub(super) const MESSAGE_OVERHEAD: usize = 32;

/// An upper bound for the bytes of each topic in such a message, without its name and partitions.
pub(super) const TOPIC_OVERHEAD: usize = 8;

/// An upper bound for the bytes of each partition in such a message, without its records.
pub(super) const PARTITION_OVERHEAD: usize = 40;

/// The default of Java's `delivery.timeout.ms`.
pub(crate) const DEFAULT_DELIVERY_TIMEOUT_MS: u32 = 120_000;

/// Azure Event Hubs recommends this limit, and closes the connection above 1,046,528 bytes.
const DEFAULT_MAX_REQUEST_SIZE: usize = 1_000_000;

/// Kafka's default `socket.request.max.bytes`, less room for the framing. A broker closes the connection on a larger request.
const BROKER_REQUEST_LIMIT: usize = (100 << 20) - (64 << 10);

/// How to produce. Start with [`ProducerConfig::new`], and assign to the fields.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct ProducerConfig<'a> {
    /// How to reach the cluster.
    pub client: Config<'a>,
    /// Whether batches get sequence numbers. Without them, each partition has one batch in flight, and a batch whose
    /// response is lost ends as unknown. Default: `true`.
    pub idempotent: bool,
    /// Which replicas confirm a batch. Default: all.
    pub acks: Acks,
    /// How long a batch waits for more records, unless a request to its leader leaves earlier. Default: 5 ms.
    pub linger_ms: u32,
    /// The most bytes in a batch of several records, before compression. A small [`Memory`](super::Memory) has a
    /// tighter limit, and so does a small `max_request_size`. Default: 1,000,000.
    pub batch_size: usize,
    /// The most bytes in a Produce request of several records, with all framing and before compression. If it is set, `send`
    /// refuses a record that exceeds it together with a batch header, as in Java. Default: `None`, which limits such requests to
    /// 1,000,000 bytes. A larger record is then sent alone, and so is a larger batch if `batch_size` allows one.
    pub max_request_size: Option<usize>,
    /// The most requests in flight on a connection, from 1 to 5. Default: 5.
    pub max_in_flight: usize,
    /// How to compress batches. Default: none.
    pub compression: Option<Compression>,
    /// The longest time from a batch's first record until its outcome, even if the batch is in flight. `None` keeps records
    /// through any outage. Default: 2 minutes.
    ///
    /// The application's pauses do not count. A pause is a gap between two calls that do I/O, if it lasts over half a second or
    /// over a hundredth of this timeout, whichever is shorter. A freeze while a call waits, as in a suspend, is a pause too.
    /// For a shared producer, only a freeze is a pause.
    ///
    /// A batch takes records for a sixteenth of this time, so that young records do not expire with old ones. It stays open longer
    /// for `linger_ms`, for a slow broker, and where the memory is too small for more batches.
    pub delivery_timeout_ms: Option<u32>,
    /// The brokers' `producer.id.expiration.ms`. A higher value than theirs can cause duplicates. Default: 24 hours.
    pub producer_expiry_ms: u32,
    /// Promises that all topics have `message.timestamp.type=LogAppendTime`. Retries are then safe without a wall
    /// clock, and with old timestamps. Default: `false`.
    pub log_append_time: bool,
}

impl<'a> ProducerConfig<'a> {
    /// The default settings, with a [bootstrap list](Config::bootstrap).
    #[must_use]
    pub const fn new(bootstrap: &'a str) -> Self {
        ProducerConfig {
            client: Config::new(bootstrap),
            idempotent: true,
            acks: Acks::All,
            linger_ms: 5,
            batch_size: 1_000_000,
            max_request_size: None,
            max_in_flight: MAX_IN_FLIGHT,
            compression: None,
            delivery_timeout_ms: Some(DEFAULT_DELIVERY_TIMEOUT_MS),
            producer_expiry_ms: 86_400_000,
            log_append_time: false,
        }
    }

    /// The bytes that a [`Memory`](super::Memory) with these `SOCKETS` and `BATCHES` needs for blocks of `block_len` bytes.
    #[must_use]
    pub const fn memory_len(&self, sockets: usize, batches: usize, block_len: usize) -> usize {
        let for_sockets = self.client.request_buffer_len.saturating_mul(sockets.saturating_mul(2));
        for_sockets.saturating_add(self.block_count(sockets, batches).saturating_mul(block_len))
    }

    /// The number of equal blocks into which the memory is divided. With compression, each socket has one as scratch.
    pub(super) const fn block_count(&self, sockets: usize, batches: usize) -> usize {
        if self.compression.is_some() { batches.saturating_add(sockets) } else { batches }
    }

    /// The most bytes in a request of several records.
    pub(super) fn request_limit(&self) -> usize {
        self.max_request_size.unwrap_or(DEFAULT_MAX_REQUEST_SIZE)
    }

    /// The most bytes in a batch of several records. It leaves room for the rest of a request, with any topic name.
    ///
    /// A `batch_size` above the default request limit is the application's choice, so that limit does not apply to it.
    pub(super) fn batch_limit(&self) -> usize {
        if self.max_request_size.is_none() && self.batch_size > DEFAULT_MAX_REQUEST_SIZE {
            return self.batch_size;
        }
        let framing =
            MESSAGE_OVERHEAD + self.client.client_id.len() + TOPIC_OVERHEAD + MAX_TOPIC_NAME_LEN + PARTITION_OVERHEAD;
        self.batch_size.min(self.request_limit().saturating_sub(framing))
    }

    /// The largest batch for which the memory grows. Only a `max_request_size` shows that the brokers accept more than by default.
    pub(super) fn growth_limit(&self) -> usize {
        match self.max_request_size {
            Some(_) => self.client.memory_limit,
            None => self.client.memory_limit.min(BROKER_REQUEST_LIMIT),
        }
    }

    /// Checks a finished batch, or one with a single record, against `max_request_size`.
    pub(super) fn check_max_request_size(&self, batch_len: usize) -> Result<(), Error> {
        Resource::RequestSize.check_capacity(self.max_request_size.unwrap_or(usize::MAX), batch_len)
    }

    pub(super) fn validate(&self) -> Result<(), Error> {
        match self {
            Self { idempotent: true, acks: Acks::Leader, .. } => Err(Invalid::Acks.into()),
            Self { delivery_timeout_ms: Some(0), .. } => Err(Invalid::Timeout.into()),
            Self { max_in_flight: 1..=MAX_IN_FLIGHT, .. } => Ok(()),
            _ => Err(Invalid::MaxInFlight.into()),
        }
    }
}

/// Which replicas confirm a batch. Kafka's `acks=0` is left out, because it gives no outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum Acks {
    /// All in-sync replicas.
    All = -1,
    /// Only the leader. A stored record is lost if the leader fails before it is replicated.
    Leader = 1,
}

/// A codec with its compressor. A program links only the compressors that it names.
#[derive(Clone, Copy)]
pub struct Compression {
    pub(super) codec: Codec,
    pub(super) compress: fn(&[u8], &mut [u8]) -> Option<usize>,
}

macro_rules! built_in {
    ($($name:ident $codec:ident $condition:meta, $doc:literal;)+) => { $(
        #[doc = $doc]
        #[cfg($condition)]
        pub const $name: Self = Self::new(Codec::$codec, |input, output| {
            kafka_view::compression::compress(Codec::$codec, input, output).ok()
        });
    )+ };
}

impl Compression {
    built_in! {
        GZIP Gzip all(feature = "gzip", feature = "alloc"), "gzip, which needs a heap.";
        SNAPPY Snappy feature = "snappy", "Snappy.";
        LZ4 Lz4 feature = "lz4", "LZ4.";
        ZSTD Zstd any(feature = "zstd", feature = "native"), "Zstandard, which needs a heap.";
    }

    /// Your own compressor. It returns the length of its output, or `None` if that does not fit.
    #[must_use]
    pub const fn new(codec: Codec, compress: fn(&[u8], &mut [u8]) -> Option<usize>) -> Self {
        Compression { codec, compress }
    }
}

impl fmt::Debug for Compression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.codec.fmt(f)
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for Compression {
    fn format(&self, f: defmt::Formatter<'_>) {
        self.codec.format(f);
    }
}

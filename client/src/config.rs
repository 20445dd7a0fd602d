//! The settings that all clients share.

use crate::address::Address;
use crate::error::{Error, Invalid, Resource};
use crate::platform::SIZES;
use crate::sasl::Sasl;

/// The smallest request buffer or window.
pub(crate) const MIN_BUFFER_LEN: usize = 128;

const DEFAULT_MAX_IDLE_MS: u32 = 180_000;

/// How to reach a cluster. Start with [`Config::new`], and assign to the fields.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Config<'a> {
    /// The bootstrap servers, from which the client learns the other brokers, such as `a:9092,[::1]:9093`. The default port is
    /// 9092.
    pub bootstrap: &'a str,
    /// The name in the broker's logs and quotas. Default: `kafka-view`.
    pub client_id: &'a str,
    /// How to log in. Default: no login.
    pub sasl: Option<Sasl<'a>>,
    /// How long connecting may take, with DNS and TLS. Default: 10 s.
    ///
    /// On a host's networks, it restarts whenever connecting makes progress. After a timeout, the next attempts get up to four
    /// times as long, except for the TCP handshake.
    pub connect_timeout_ms: u32,
    /// How long a request may go without a byte in either direction. Default: 30 s.
    ///
    /// A long poll gets more time, and so does a Produce request that is too large for a slow link. On a host, a call whose time
    /// limit is a multiple of this timeout may also wait for up to three more of them, so that it can connect over a slow link.
    pub request_timeout_ms: u32,
    /// How long an unused connection stays open. Default: 3 minutes, because some NATs silently drop it after 4.
    pub max_idle_ms: u32,
    /// How long an unused connection stays open on a network [with TCP keepalive](crate::adapters::Network::has_keepalive).
    /// Default: 9 minutes, because brokers close a connection after 10.
    ///
    /// It is ignored if `max_idle_ms` is below 3 minutes. Otherwise, the longer of the two applies.
    pub max_idle_with_keepalive_ms: u32,
    /// The pause after a failure. It doubles with each further failure, and jitter takes off up to half. Default: 100 ms.
    pub backoff_ms: u32,
    /// The longest backoff. A large batch that keeps failing may wait longer, up to a minute. Default: 1 s.
    pub max_backoff_ms: u32,
    /// How old the metadata may get. A client in use refreshes it shortly before, to find new partitions. Default: 5 minutes.
    pub metadata_max_age_ms: u32,
    /// How long a producer or a `Cluster` remembers a topic that it does not use. Values below 5 s count as 5 s.
    /// Default: 5 minutes.
    pub metadata_max_idle_ms: u32,
    /// Whether to ask the broker to create missing topics. Default: `false`.
    pub create_topics: bool,
    /// The bytes per socket for one request, without its records. An OAUTHBEARER token has to fit.
    /// Default: 512 on microcontrollers, and 16 KiB on hosts.
    pub request_buffer_len: usize,
    /// The bytes to which a `Memory::on_heap` may grow for large records and batches, on a host with the feature `std`. A
    /// consumer's memory for decompression has about the same limit. The additional memory is freed after use.
    ///
    /// Default: 0, which allows no growth. A [`Client`](crate::Client) sets 128 MiB, unless you call its
    /// [`memory`](crate::Client::memory).
    pub memory_limit: usize,
    /// It is set by `SASL_PLAINTEXT` in the properties, and by `Client::allow_plaintext_secrets`.
    #[cfg(feature = "std")]
    pub(crate) allows_plaintext_secrets: bool,
}

impl<'a> Config<'a> {
    /// The default settings, with a bootstrap list.
    #[must_use]
    pub const fn new(bootstrap: &'a str) -> Self {
        Config {
            bootstrap,
            client_id: "kafka-view",
            sasl: None,
            connect_timeout_ms: 10_000,
            request_timeout_ms: 30_000,
            max_idle_ms: DEFAULT_MAX_IDLE_MS,
            max_idle_with_keepalive_ms: 540_000,
            backoff_ms: 100,
            max_backoff_ms: 1000,
            metadata_max_age_ms: 300_000,
            metadata_max_idle_ms: 300_000,
            create_topics: false,
            request_buffer_len: SIZES.default_request_buffer_len,
            memory_limit: 0,
            #[cfg(feature = "std")]
            allows_plaintext_secrets: false,
        }
    }

    /// Validates the settings, and checks that `len` bytes of memory are enough for this number of sockets. Returns the number
    /// of bootstrap servers.
    pub(crate) fn validate_and_count_servers(&self, sockets: usize, len: usize) -> Result<usize, Error> {
        let bootstrap_len = self.bootstrap_server_count().ok_or(Invalid::Bootstrap)?;
        if self.connect_timeout_ms == 0 || self.request_timeout_ms == 0 || self.max_idle_ms == 0 {
            return Err(Invalid::Timeout.into());
        }
        Resource::RequestBuffer.check_capacity(self.request_buffer_len, MIN_BUFFER_LEN)?;
        let min_len_per_socket = self.request_buffer_len.saturating_add(MIN_BUFFER_LEN);
        Resource::Memory.check_capacity(len, min_len_per_socket.saturating_mul(sockets))?;
        Ok(bootstrap_len)
    }

    /// The number of bootstrap servers, or `None` if the list is empty or has an invalid entry.
    fn bootstrap_server_count(&self) -> Option<usize> {
        let mut count = 0;
        for address in Address::parse_list(self.bootstrap) {
            address?;
            count += 1;
        }
        (count > 0).then_some(count)
    }

    /// The minimum time that an unused connection with TCP keepalive stays open. It is 0 if `max_idle_ms` is below its default.
    pub(crate) fn keepalive_idle_ms(&self) -> u32 {
        if self.max_idle_ms < DEFAULT_MAX_IDLE_MS { 0 } else { self.max_idle_with_keepalive_ms }
    }

    /// How long an unused topic is remembered. The minimum is Java's, and leaves time for the topic's metadata to arrive.
    pub(crate) fn topic_idle_ms(&self) -> u64 {
        self.metadata_max_idle_ms.max(5000).into()
    }

    /// An entry of the bootstrap list. The address is empty if there is no such entry.
    pub(crate) fn bootstrap_address(&self, index: usize) -> Address<'a> {
        Address::parse_list(self.bootstrap).nth(index).flatten().unwrap_or_default()
    }
}

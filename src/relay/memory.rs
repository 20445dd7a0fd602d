//! The buffers of a relay.

/// The buffers of one connection, and the number of its requests that may be in flight. With the defaults and one observer, a relay takes
/// less than 32 KiB of RAM on a microcontroller, including its state and its stack.
///
/// A message may be larger than any buffer. Only these parts have to fit:
///
/// | buffer | bytes by default | has to hold | otherwise |
/// |---|--:|---|---|
/// | `REQUESTS` | 3,072 | the header and the transactional ID of a Produce request | [`RequestBufferTooSmall`](super::RelayError::RequestBufferTooSmall) |
/// | `RESPONSES`, which exists twice | 8,192 | an ApiVersions response, which has 880 bytes in Kafka 4.4, but can exceed 1,024 with other brokers; the addresses of new leaders | [`ResponseBufferTooSmall`](super::RelayError::ResponseBufferTooSmall) |
/// | `OBSERVER` | 4,160 | a partition with its error messages, or with its committed offset's metadata of 4,096 bytes | [`Report::Missed`](super::Report::Missed) |
///
/// A request's group ID has to fit into `REQUESTS` with the header, or [taps lack it](super::MessageHead#groups). Only
/// [`Relay::new`](super::Relay::new) and `with_observer` use `OBSERVER`, so make it 0 for [`with_taps`](super::Relay::with_taps).
///
/// `IN_FLIGHT` requests may wait for their responses, and each takes 10 bytes in the [`RequestsInFlight`](super::RequestsInFlight).
/// librdkafka sends one request for each partition without waiting, so a lower number slows it down if the broker is distant.
///
/// An address takes about 16 bytes plus its host, so the default has room for about 140 brokers with hosts of 40 bytes. Any longer list,
/// such as the coordinators of 1,000 groups, passes with about 250 bytes of [padding](crate::rewrite::PaddedRewrite) for each address.
/// Sarama rejects padding in versions without tagged fields.
///
/// Produce, Fetch, ShareFetch and ShareAcknowledge responses can end with the addresses of new leaders. If the changed addresses do not
/// fit, they are left out, and the client asks for them with a Metadata request.
///
/// ```
/// use kafka_view::relay::Memory;
///
/// let for_a_device = Memory::<256, 2048, 256, 16>::with_sizes();
/// let with_fewer_system_calls = Memory::<65_536, 65_536>::with_sizes();
/// ```
pub struct Memory<
    const REQUESTS: usize = 3072,
    const RESPONSES: usize = 8192,
    const OBSERVER: usize = 4160,
    const IN_FLIGHT: usize = 256,
> {
    pub(super) requests: [u8; REQUESTS],
    pub(super) responses: [u8; RESPONSES],
    /// The part of a response that has new addresses or versions.
    pub(super) changed: [u8; RESPONSES],
    pub(super) observer: [u8; OBSERVER],
}

impl Memory {
    /// Creates buffers of the default sizes.
    #[must_use]
    pub const fn new() -> Self {
        Self::with_sizes()
    }
}

impl Default for Memory {
    fn default() -> Self {
        Self::new()
    }
}

impl<const REQUESTS: usize, const RESPONSES: usize, const OBSERVER: usize, const IN_FLIGHT: usize>
    Memory<REQUESTS, RESPONSES, OBSERVER, IN_FLIGHT>
{
    /// Creates buffers of the sizes in the type. `REQUESTS` or `RESPONSES` below 64 bytes does not compile.
    #[must_use]
    pub const fn with_sizes() -> Self {
        const { assert!(REQUESTS >= 64 && RESPONSES >= 64, "REQUESTS and RESPONSES need at least 64 bytes") };
        Memory { requests: [0; REQUESTS], responses: [0; RESPONSES], changed: [0; RESPONSES], observer: [0; OBSERVER] }
    }
}

show!(
    [const REQUESTS: usize, const RESPONSES: usize, const OBSERVER: usize, const IN_FLIGHT: usize]
    Memory<REQUESTS, RESPONSES, OBSERVER, IN_FLIGHT>,
    |memory| { requests: memory.requests.len(), responses: memory.responses.len(), observer: memory.observer.len() }
);

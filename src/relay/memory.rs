//! The buffers of a relay.

/// The buffers of one connection. With the default sizes, they and the relay's state take less than 32 KiB.
///
/// No buffer limits the size of a message. Only these parts have to fit:
///
/// | buffer | bytes by default | has to hold | otherwise |
/// |---|--:|---|---|
/// | `REQUESTS` | 3,072 | the header and the transactional ID of a Produce request | [`RequestBufferTooSmall`](super::RelayError::RequestBufferTooSmall) |
/// | `RESPONSES`, which exists twice | 10,240 | an ApiVersions response; a list of addresses, before and after the change | [`ResponseBufferTooSmall`](super::RelayError::ResponseBufferTooSmall) |
/// | `OBSERVER` | 4,160 | a partition with its error messages, or with its committed offset's metadata of 4,096 bytes | [`Report::Missed`](super::Report::Missed) |
///
/// An address takes about 16 bytes plus its host. A FindCoordinator response has an address and the group ID for each group that an admin
/// tool asks about, so the default has room for 100 to 200 groups. Whatever the sizes, a group ID of more than 255 bytes in an OffsetFetch
/// causes `Report::Missed`.
///
/// Produce, Fetch, ShareFetch and ShareAcknowledge responses can end with the addresses of new leaders. If the changed addresses do not
/// fit, they are left out, and the client asks for them with a Metadata request.
///
/// Larger buffers also save system calls:
///
/// ```
/// let memory = kafka_view::relay::Memory::<65_536, 65_536>::with_sizes();
/// ```
pub struct Memory<const REQUESTS: usize = 3072, const RESPONSES: usize = 10_240, const OBSERVER: usize = 4160> {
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

impl<const REQUESTS: usize, const RESPONSES: usize, const OBSERVER: usize> Memory<REQUESTS, RESPONSES, OBSERVER> {
    /// Creates buffers of the sizes in the type. A size below 64 does not compile.
    #[must_use]
    pub const fn with_sizes() -> Self {
        const { assert!(REQUESTS >= 64 && RESPONSES >= 64 && OBSERVER >= 64, "each buffer needs at least 64 bytes") };
        Memory { requests: [0; REQUESTS], responses: [0; RESPONSES], changed: [0; RESPONSES], observer: [0; OBSERVER] }
    }
}

show!(
    [const REQUESTS: usize, const RESPONSES: usize, const OBSERVER: usize] Memory<REQUESTS, RESPONSES, OBSERVER>,
    |memory| { requests: memory.requests.len(), responses: memory.responses.len(), observer: memory.observer.len() }
);

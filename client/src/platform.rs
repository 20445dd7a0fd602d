//! How a host differs from a microcontroller.
//!
//! Both run the same algorithms. A host has larger [`SIZES`], and some [`HostOnly`] parts that are not worth their flash on a
//! microcontroller. None of this depends on the feature `alloc`, which only decides where tables can live.

use crate::limits;

/// Whether the target has memory and stack to spare, unlike a microcontroller.
pub(crate) const IS_HOST: bool = !kafka_view::IS_MICROCONTROLLER;

/// Whether the owned clients exist, with their explanations of errors and their growing memory.
pub(crate) const HAS_STD: bool = cfg!(feature = "std");

/// The sizes of arrays on the stack or inside a client, and the default sizes of buffers.
pub(crate) struct Sizes {
    /// The most partitions in one Produce or Fetch request.
    pub partitions_per_request: usize,
    /// The most topics in one Metadata request.
    pub topics_per_request: usize,
    /// The most topics in a subscription, which a heartbeat lists on the stack.
    pub subscribed_topics: usize,
    /// The most ranges of acknowledgements for one partition in one request. Further ranges go into later requests.
    pub ack_ranges: usize,
    /// The most aborted transactions that a consumer keeps for one partition of one response.
    pub aborted_transactions: usize,
    /// The longest host name of a broker.
    pub host_name_len: usize,
    /// The most bytes kept of a broker's error message. On a microcontroller, Kafka's list of assignors just fits.
    pub error_message_len: usize,
    /// The slices in one vectored write. A Produce request has two for each batch.
    pub write_slices: usize,
    pub default_request_buffer_len: usize,
    pub default_fetch_window_len: usize,
    pub default_outbox_buffer_len: usize,
}

pub(crate) const SIZES: Sizes = if IS_HOST { HOST_SIZES } else { MICROCONTROLLER_SIZES };

const HOST_SIZES: Sizes = Sizes {
    partitions_per_request: 256,
    topics_per_request: 256,
    subscribed_topics: limits::TOPICS,
    ack_ranges: 16,
    aborted_transactions: 256,
    host_name_len: 255,
    error_message_len: 1024,
    write_slices: 65,
    default_request_buffer_len: 16 << 10,
    default_fetch_window_len: 256 << 10,
    default_outbox_buffer_len: 1152 << 10,
};

const MICROCONTROLLER_SIZES: Sizes = Sizes {
    partitions_per_request: 4,
    topics_per_request: 4,
    subscribed_topics: 8,
    ack_ranges: 8,
    aborted_transactions: 8,
    host_name_len: 127,
    error_message_len: 80,
    write_slices: 4,
    default_request_buffer_len: 512,
    default_fetch_window_len: 512,
    default_outbox_buffer_len: 516,
};

/// An `Option` that is always `None` on a microcontroller.
pub(crate) type HostOnly<T> = PlatformOption<T, { IS_HOST as usize }>;

/// An `Option` that is always `None` without the feature `std`.
pub(crate) type StdOnly<T> = PlatformOption<T, { HAS_STD as usize }>;

/// An `Option` if `N` is 1. If `N` is 0, it is always `None`, and takes neither room nor code.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlatformOption<T, const N: usize>([Option<T>; N]);

impl<T, const N: usize> PlatformOption<T, N> {
    pub const NONE: Self = PlatformOption([const { None }; N]);

    /// Calls `make` if the platform has the value.
    pub fn new(make: impl FnOnce() -> T) -> Self {
        Self::from_option(|| Some(make()))
    }

    /// Like [`new`](Self::new), for a value that is optional on every platform.
    pub fn from_option(make: impl FnOnce() -> Option<T>) -> Self {
        let mut new = Self::NONE;
        if let Some(place) = new.0.first_mut() {
            *place = make();
        }
        new
    }

    pub fn get(&self) -> Option<&T> {
        self.0.first()?.as_ref()
    }

    pub fn get_mut(&mut self) -> Option<&mut T> {
        self.0.first_mut()?.as_mut()
    }

    pub fn as_mut(&mut self) -> PlatformOption<&mut T, N> {
        PlatformOption::from_option(|| self.get_mut())
    }
}

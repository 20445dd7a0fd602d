//! zstd. These modules use RFC 8878's names and section numbers.
//!
//! `frame` reads the headers and checks all lengths and checksums, so every feature accepts the same valid frames.
//!
//! | feature | keeps the window | decodes blocks | compresses |
//! |---|---|---|---|
//! | `zstd-decode` | `heap_free` | `block` | |
//! | `zstd` | `on_heap`, with the back end `portable` | `block` | `ruzstd` |
//! | `zstd-native` | `on_heap`, with the back end `native` | libzstd | libzstd |
//!
//! `--cfg kafka_view_portable` overrides the feature `zstd-native`, for tests whose other packages turn it on.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "lengths in a block have at most 21 bits, a window 28, an offset 32, and sizes of content 64"
)]

#[cfg(any(test, kafka_view_portable, not(feature = "zstd-native")))]
mod block;
#[cfg(feature = "zstd")]
mod block_decoder;
mod format;
mod frame;
#[cfg(kafka_view_zstd_heap_free)]
mod heap_free;
#[cfg(all(feature = "zstd-native", any(test, not(kafka_view_portable))))]
mod native;
#[cfg(feature = "zstd")]
mod on_heap;
#[cfg(all(feature = "zstd", any(test, kafka_view_portable, not(feature = "zstd-native"))))]
mod portable;
#[cfg(all(test, feature = "zstd-native"))]
mod tests;

#[cfg(all(feature = "zstd-native", not(kafka_view_portable)))]
use native as back_end;
#[cfg(all(feature = "zstd", any(kafka_view_portable, not(feature = "zstd-native"))))]
use portable as back_end;

// `zstd-native` includes the feature `zstd`, and replaces its compressor. Cargo would warn of an unused dependency.
#[cfg(feature = "zstd-native")]
use ruzstd as _;

#[cfg(feature = "zstd")]
pub(super) use back_end::compress;
#[cfg(kafka_view_zstd_heap_free)]
pub(super) use {block::Context, heap_free::HeapFree as Zstd};

#[cfg(feature = "zstd")]
pub(super) type Zstd = on_heap::OnHeap<back_end::Decoder>;

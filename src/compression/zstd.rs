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
//! If a build has both `zstd` and `zstd-native`, the latter wins. `--cfg kafka_view_portable` reverses that, for tests.

#![expect(
    clippy::arithmetic_side_effects,
    reason = "lengths in a block have at most 21 bits, a window 28, an offset 32, and sizes of content 64"
)]

#[cfg(any(not(feature = "zstd-native"), all(feature = "zstd", any(test, kafka_view_portable))))]
mod block;
#[cfg(not(kafka_view_zstd_heap_free))]
mod block_decoder;
mod format;
mod frame;
#[cfg(kafka_view_zstd_heap_free)]
mod heap_free;
#[cfg(all(feature = "zstd-native", any(test, not(all(feature = "zstd", kafka_view_portable)))))]
mod native;
#[cfg(not(kafka_view_zstd_heap_free))]
mod on_heap;
#[cfg(all(feature = "zstd", any(test, kafka_view_portable, not(feature = "zstd-native"))))]
mod portable;
#[cfg(all(test, feature = "zstd", feature = "zstd-native"))]
mod tests;

#[cfg(all(feature = "zstd-native", not(all(feature = "zstd", kafka_view_portable))))]
use native as back_end;
#[cfg(all(feature = "zstd", any(kafka_view_portable, not(feature = "zstd-native"))))]
use portable as back_end;

// If a build has both features, libzstd replaces this compressor. Cargo would warn of an unused dependency.
#[cfg(all(feature = "zstd", feature = "zstd-native"))]
use ruzstd as _;

#[cfg(not(kafka_view_zstd_heap_free))]
pub(super) use back_end::compress;
#[cfg(kafka_view_zstd_heap_free)]
pub(super) use {block::Context, heap_free::HeapFree as Zstd};

#[cfg(not(kafka_view_zstd_heap_free))]
pub(super) type Zstd = on_heap::OnHeap<back_end::Decoder>;

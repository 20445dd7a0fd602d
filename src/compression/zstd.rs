//! zstd. Names and section numbers in these modules are those of RFC 8878.
//!
//! `frame` reads the headers and checks all lengths and checksums, so every feature accepts the same valid frames.
//!
//! | feature | keeps the window | decodes blocks | compresses |
//! |---|---|---|---|
//! | `zstd-decode` | `in_place` | `block` | |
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
#[cfg(zstd_in_place)]
mod in_place;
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

#[cfg(feature = "zstd")]
pub(super) use back_end::compress;
#[cfg(zstd_in_place)]
pub(super) use {block::Context, in_place::InPlace as Zstd};

#[cfg(feature = "zstd")]
pub(super) type Zstd = on_heap::OnHeap<back_end::Decoder>;

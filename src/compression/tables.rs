//! The decoding tables in a `Decompressor`. gzip and heap-free zstd need about 10 KB each, and share that space.

#[cfg(feature = "gzip")]
use super::gzip::Gzip;
#[cfg(kafka_view_zstd_heap_free)]
use super::zstd::Context;

/// The tables of the codec that needed them last.
///
/// They must be built in place, because a temporary copy would double the stack. `tests/flash/measure` checks that.
#[allow(clippy::large_enum_variant, reason = "there is no heap")]
#[cfg_attr(kafka_view_zstd_heap_free, repr(u8))] // makes a new value all zeros, which takes no flash
pub(super) enum Tables {
    #[cfg(kafka_view_zstd_heap_free)]
    Zstd(Context),
    #[cfg(feature = "gzip")]
    Gzip(Gzip),
}

// Each loop runs at most twice. It replaces an `unreachable!`, which the panic proof forbids.
#[allow(clippy::never_loop, reason = "with a single codec, there is nothing to switch")]
impl Tables {
    #[inline(always)]
    pub(super) fn new() -> Self {
        #[cfg(kafka_view_zstd_heap_free)]
        return const { Tables::Zstd(Context::EMPTY) };
        #[cfg(not(kafka_view_zstd_heap_free))]
        return Tables::Gzip(Gzip::in_place());
    }

    #[cfg(feature = "gzip")]
    pub(super) fn gzip(&mut self) -> &mut Gzip {
        loop {
            match self {
                Tables::Gzip(gzip) => return gzip,
                #[cfg(kafka_view_zstd_heap_free)]
                Tables::Zstd(_) => self.switch_to_gzip(),
            }
        }
    }

    #[cfg(kafka_view_zstd_heap_free)]
    pub(super) fn zstd(&mut self) -> &mut Context {
        loop {
            match self {
                Tables::Zstd(context) => return context,
                #[cfg(feature = "gzip")]
                Tables::Gzip(_) => *self = const { Tables::Zstd(Context::EMPTY) },
            }
        }
    }

    #[cfg(all(feature = "gzip", kafka_view_zstd_heap_free))]
    #[inline(never)]
    fn switch_to_gzip(&mut self) {
        *self = Tables::Gzip(Gzip::zeroed());
    }
}

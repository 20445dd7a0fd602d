//! The decoding tables in a `Decompressor`. gzip and heap-free zstd need about 10 KB each, and share that space.

#[cfg(feature = "gzip")]
use super::gzip::Gzip;
#[cfg(zstd_in_place)]
use super::zstd::Context;

/// The tables of the codec that needed them last.
///
/// They must be built in place, because a temporary copy would double the stack. `tests/flash/measure` checks that.
#[allow(clippy::large_enum_variant, reason = "there is no heap")]
#[cfg_attr(zstd_in_place, repr(u8))] // makes a new value all zeros, which takes no flash
pub(super) enum Tables {
    #[cfg(zstd_in_place)]
    Zstd(Context),
    #[cfg(feature = "gzip")]
    Gzip(Gzip),
}

#[allow(clippy::never_loop, reason = "with a single codec, there is nothing to switch")]
impl Tables {
    #[inline(always)]
    pub(super) fn new() -> Self {
        #[cfg(zstd_in_place)]
        return const { Tables::Zstd(Context::EMPTY) };
        #[cfg(not(zstd_in_place))]
        return Tables::Gzip(Gzip::in_place());
    }

    #[cfg(feature = "gzip")]
    pub(super) fn gzip(&mut self) -> &mut Gzip {
        loop {
            match self {
                Tables::Gzip(gzip) => return gzip,
                #[cfg(zstd_in_place)]
                Tables::Zstd(_) => self.switch_to_gzip(),
            }
        }
    }

    #[cfg(zstd_in_place)]
    pub(super) fn zstd(&mut self) -> &mut Context {
        loop {
            match self {
                Tables::Zstd(context) => return context,
                #[cfg(feature = "gzip")]
                Tables::Gzip(_) => *self = Tables::new(),
            }
        }
    }

    #[cfg(all(feature = "gzip", zstd_in_place))]
    #[inline(never)]
    fn switch_to_gzip(&mut self) {
        *self = Tables::Gzip(Gzip::default());
    }
}

//! Passes libzstd's contexts from one call to the next on the same thread.
//!
//! Creating a context takes several times as long as compressing or decompressing a small batch, and functions such as `compress`
//! have no state to keep one in. Thread-local storage needs `std`, so only the feature `native` keeps contexts.

#[cfg(feature = "native")]
extern crate std;

#[cfg(feature = "native")]
use core::cell::Cell;
use zstd_safe::{CCtx, DCtx};

/// A context that becomes its thread's idle context when it is dropped.
pub(super) struct Reused<C: Context>(Option<C>);

impl<C: Context> Reused<C> {
    pub(super) const fn new() -> Self {
        Reused(None)
    }

    /// Returns the context, or `None` if it cannot be allocated. The context may be in the middle of an earlier call's frame.
    pub(super) fn context(&mut self) -> Option<&mut C> {
        if self.0.is_none() {
            self.0 = C::replace_idle(None).or_else(C::create);
        }
        self.0.as_mut()
    }
}

impl<C: Context> Drop for Reused<C> {
    fn drop(&mut self) {
        if let Some(context) = self.0.take().filter(|context| context.heap_len() <= C::MAX_IDLE_LEN) {
            C::replace_idle(Some(context));
        }
    }
}

pub(super) trait Context: Sized {
    /// The most heap that an idle context may hold.
    const MAX_IDLE_LEN: usize;

    fn create() -> Option<Self>;

    fn heap_len(&self) -> usize;

    /// Exchanges the thread's idle context. A thread that is ending has none, and keeps none.
    fn replace_idle(context: Option<Self>) -> Option<Self>;
}

macro_rules! impl_context {
    ($context:ident, $max_idle_len:expr) => {
        impl Context for $context<'static> {
            const MAX_IDLE_LEN: usize = $max_idle_len;

            fn create() -> Option<Self> {
                $context::try_create()
            }

            fn heap_len(&self) -> usize {
                self.sizeof()
            }

            #[cfg(feature = "native")]
            fn replace_idle(context: Option<Self>) -> Option<Self> {
                std::thread_local!(static IDLE: Cell<Option<$context<'static>>> = const { Cell::new(None) });
                IDLE.try_with(|idle| idle.replace(context)).ok()?
            }

            #[cfg(not(feature = "native"))]
            fn replace_idle(_: Option<Self>) -> Option<Self> {
                None
            }
        }
    };
}

// Enough for batches of 32 KiB. For larger ones, creating the context is a small part of the work.
impl_context!(CCtx, 700_000);
// Enough for the window of 2 MiB that Java and librdkafka declare.
impl_context!(DCtx, 3_000_000);

#[cfg(all(test, feature = "native"))]
mod tests {
    use super::*;
    use crate::compression::sink::Sink;
    use crate::compression::zstd::block_decoder::BlockDecoder;
    use crate::compression::zstd::native::{Decoder, compress};
    use alloc::vec;

    #[test]
    fn a_thread_keeps_only_small_contexts() {
        for (len, is_kept) in [(32 << 10, true), (1 << 20, false)] {
            compress(&vec![0; len], &mut Sink::new(&mut [])).unwrap();
            assert_eq!(CCtx::replace_idle(None).is_some(), is_kept, "after compressing {len} bytes");
        }
        for (window_size, is_kept) in [(2 << 20, true), (4 << 20, false)] {
            drop(Decoder::start(None, window_size).unwrap());
            assert_eq!(DCtx::replace_idle(None).is_some(), is_kept, "after a window of {window_size} bytes");
        }
    }

    #[test]
    fn a_new_decoder_takes_the_idle_context() {
        drop(Decoder::start(None, 2 << 20).unwrap());
        assert!(Decoder::start(None, 1 << 20).unwrap().heap() > 2 << 20);
    }
}

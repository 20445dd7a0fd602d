//! What `Memory::on_heap` adds to the bytes that it is asked for. Without the feature `std`, that is nothing.

use super::codecs::Codecs;
use kafka_view::compression::Decompressor;

/// Bounds the work for one batch.
#[cfg(feature = "std")]
const DECOMPRESSED_LIMIT: u64 = 1 << 30;

/// A broker's default `message.max.bytes`, rounded down. franz-go and librdkafka compress such a batch as one block.
const BATCH_LEN: usize = 1 << 20;

#[derive(Default)]
pub(crate) struct HeapExtras<'m> {
    #[cfg(feature = "std")]
    bytes: alloc::vec::Vec<u8>,
    #[cfg(feature = "std")]
    decompressor: Option<Decompressor<'m>>,
    #[cfg(not(feature = "std"))]
    decompressor: core::marker::PhantomData<Decompressor<'m>>,
}

#[cfg(feature = "std")]
impl<'m> HeapExtras<'m> {
    pub fn new(len: usize) -> Self {
        HeapExtras { bytes: alloc::vec![0; len], decompressor: None }
    }

    pub fn codecs(&'m mut self) -> Option<&'m mut dyn Codecs> {
        if self.bytes.is_empty() {
            return None;
        }
        Some(self.decompressor.insert(Decompressor::new(&mut self.bytes, DECOMPRESSED_LIMIT)))
    }

    fn len(&self) -> usize {
        self.bytes.len()
    }
}

#[cfg(not(feature = "std"))]
impl<'m> HeapExtras<'m> {
    #[cfg(feature = "alloc")]
    pub fn new(_: usize) -> Self {
        Self::default()
    }

    pub fn codecs(&'m mut self) -> Option<&'m mut dyn Codecs> {
        None
    }

    fn len(&self) -> usize {
        0
    }
}

impl HeapExtras<'_> {
    /// The bytes that each window has beyond `window_len`. A program that asks for little memory has little to spare.
    pub fn window_len(&self) -> usize {
        if self.len() >= 2 * BATCH_LEN { BATCH_LEN } else { 0 }
    }
}

//! The decompressor as a trait object, so that a consumer without one links no codec.

use kafka_view::compression::Decompressor;
use kafka_view::records::ChunkedPayload;
#[cfg(feature = "legacy")]
use kafka_view::records::RecordBatch;
use kafka_view::{ReadError, Window};

pub(crate) trait Codecs: Send {
    /// See [`ChunkedPayload::decompress`].
    fn decompress(&mut self, payload: &mut ChunkedPayload, window: &mut Window<'_>)
    -> Result<Option<&[u8]>, ReadError>;

    /// Lends the decompressor to another reader.
    fn lend(&mut self, reader: &mut dyn FnMut(&mut Decompressor<'_>));

    /// Decompresses a message of magic 0 or 1 as a whole, because its offsets count back from its end.
    #[cfg(feature = "legacy")]
    fn decompress_message(&mut self, message: &RecordBatch<'_>) -> Result<&[u8], ReadError>;
}

impl Codecs for Decompressor<'_> {
    fn decompress(
        &mut self,
        payload: &mut ChunkedPayload,
        window: &mut Window<'_>,
    ) -> Result<Option<&[u8]>, ReadError> {
        payload.decompress(window, self)
    }

    fn lend(&mut self, reader: &mut dyn FnMut(&mut Decompressor<'_>)) {
        reader(self);
    }

    #[cfg(feature = "legacy")]
    fn decompress_message(&mut self, message: &RecordBatch<'_>) -> Result<&[u8], ReadError> {
        self.start_with_magic(message.magic(), message.codec())?;
        let mut input = message.payload();
        while self.fill(&mut input)? {}
        Ok(self.unread())
    }
}

/// The decompressor that `Memory::on_heap` brings along.
#[cfg(feature = "std")]
#[derive(Default)]
pub(crate) struct HeapCodecs<'m> {
    bytes: alloc::vec::Vec<u8>,
    decompressor: Option<Decompressor<'m>>,
}

#[cfg(feature = "std")]
impl<'m> HeapCodecs<'m> {
    /// Bounds the work for one batch.
    const LIMIT: u64 = 1 << 30;

    pub fn new(len: usize) -> Self {
        HeapCodecs { bytes: alloc::vec![0; len], decompressor: None }
    }

    pub fn lend(&'m mut self) -> Option<&'m mut dyn Codecs> {
        if self.bytes.is_empty() {
            return None;
        }
        Some(self.decompressor.insert(Decompressor::new(&mut self.bytes, Self::LIMIT)))
    }
}

//! The decompressor as a trait object, so that a consumer without one links no codec.

use kafka_view::compression::Decompressor;
use kafka_view::records::ChunkedPayload;
#[cfg(feature = "legacy")]
use kafka_view::records::RecordBatch;
use kafka_view::{ReadError, Window};

/// What a consumer needs of a [`Decompressor`].
pub(crate) trait DynDecompressor: Send {
    /// See [`ChunkedPayload::decompress`].
    fn decompress(&mut self, payload: &mut ChunkedPayload, window: &mut Window<'_>)
    -> Result<Option<&[u8]>, ReadError>;

    /// Lends the decompressor to another reader.
    fn lend(&mut self, reader: &mut dyn FnMut(&mut Decompressor<'_>));

    /// Decompresses a message of magic 0 or 1 as a whole, because its offsets are relative to its last record.
    #[cfg(feature = "legacy")]
    fn decompress_message(&mut self, message: &RecordBatch<'_>) -> Result<&[u8], ReadError>;
}

impl DynDecompressor for Decompressor<'_> {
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

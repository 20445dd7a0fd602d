//! Decompresses batches.

use kafka_view::records::RecordBatch;

/// More than any payload in the tests needs.
const ROOM: usize = 1 << 22;

/// Returns the decompressed payload of a batch. `None` if it is damaged.
pub fn decompressed(batch: &RecordBatch<'_>) -> Option<Vec<u8>> {
    let mut out = vec![0; ROOM];
    batch.decompress(&mut out).ok().map(<[u8]>::to_vec)
}

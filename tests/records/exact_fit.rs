//! A batch whose records exactly fill the decompressor's memory or limit is readable, wherever its chunks end.

use kafka_view::compression::{Codec, DecompressErrorKind, Decompressor};
use kafka_view::records::{BatchSettings, ChunkedPayload, NewRecord, RecordBatch, RecordBatchBuilder};
use kafka_view::{ReadError, Window};
use test_support::chunks::{Chunks, Peer};

const AMPLE: usize = 1000;

#[test]
fn output_may_fill_the_memory_or_the_limit() {
    // The length decides at which bit a deflate stream ends.
    for value_len in 200..216 {
        let mut plain = [0; AMPLE];
        let mut builder = RecordBatchBuilder::new(&mut plain, BatchSettings::default()).unwrap();
        builder.push(&NewRecord { value: Some(&vec![7; value_len]), ..Default::default() }).unwrap();
        let plain = builder.finish().unwrap();
        let len = plain.payload().len();
        for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
            let mut buf = [0; AMPLE];
            let batch = plain.compress(codec, &mut buf).unwrap();
            assert_eq!(batch.codec(), codec);
            assert_eq!(byte_by_byte(&batch, AMPLE, len).as_deref(), Ok(plain.payload()), "{codec:?}");
            assert_eq!(byte_by_byte(&batch, len, AMPLE).as_deref(), Ok(plain.payload()), "{codec:?}");
            let Err(ReadError::Decompress(error)) = byte_by_byte(&batch, AMPLE, len - 1) else {
                panic!("{codec:?} exceeds the limit")
            };
            assert!(matches!(error.kind, DecompressErrorKind::TooLarge { .. }), "{codec:?}: {error}");
        }
    }
}

fn byte_by_byte(batch: &RecordBatch<'_>, memory_len: usize, limit: usize) -> Result<Vec<u8>, ReadError> {
    let mut memory = vec![0; memory_len];
    let mut decompressor = Decompressor::new(&mut memory, limit as u64);
    let mut received = [0; AMPLE];
    let mut window = Window::new(&mut received);
    let mut peer = Peer::new(batch.payload(), Chunks::Of(1));
    let mut payload = ChunkedPayload::new(batch);
    let mut output = Vec::new();
    while let Some(piece) = payload.decompress(&mut window, &mut decompressor)? {
        output.extend_from_slice(piece);
        if piece.is_empty() {
            peer.send(&mut window);
        }
    }
    Ok(output)
}

//! Fuzzes any codec: what the targets `gzip`, `lz4`, `snappy` and `zstd` have in common.

use super::with_buffers;
use kafka_view::compression::{Codec, DecompressErrorKind, Decompressor, decompress};

/// The maximum size of the output.
const LIMIT: usize = 100_000;

/// Decompresses into one buffer and through windows. Both must have the same output or error, within the limit.
pub fn decompress_any(codec: Codec, data: &[u8]) {
    // Windows for the whole output, for gzip and most of lz4, and too small for most inputs.
    with_buffers([LIMIT, LIMIT], |[buf, window]| {
        let whole = decompress(codec, data, buf);
        for size in [LIMIT, 70_000, 300] {
            let (mut input, mut stream) = (data, Decompressor::new(&mut window[..size], LIMIT as u64));
            stream.start(codec).unwrap();
            let mut out = 0;
            let end = loop {
                match stream.fill(&mut input) {
                    Ok(true) => {
                        let piece = stream.take(usize::MAX);
                        assert!(!piece.is_empty());
                        out += piece.len();
                        assert!(out <= LIMIT);
                        if let Ok(whole) = whole {
                            assert_eq!(*piece, whole[out - piece.len()..out]);
                        }
                    }
                    Ok(false) => break Ok(()),
                    Err(error) => break Err(error),
                }
            };
            assert_eq!(stream.position(), out as u64);
            match end {
                Err(error) if matches!(error.kind, DecompressErrorKind::MemoryTooSmall { .. }) => {
                    assert!(matches!(error.kind, DecompressErrorKind::MemoryTooSmall { needed } if needed > size));
                }
                end => assert_eq!(end.map(|()| out), whole.map(<[u8]>::len)),
            }
        }
    });
}

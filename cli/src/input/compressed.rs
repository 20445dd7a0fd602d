//! Decompresses a capture while it is read.

use flate2::read::MultiGzDecoder;
use std::cell::Cell;
use std::io::{self, Cursor, Read};
use std::rc::Rc;

/// A file may expand to this many bytes, plus `MAX_RATIO` for each compressed byte.
const ALLOWANCE: u64 = 16 << 20;
const MAX_RATIO: u64 = 250;

/// Limits the window of zstd to 128 MiB, as the `zstd` command does.
const MAX_WINDOW_LOG: u32 = 27;

/// The first read of an uncompressed file returns this many bytes, which are enough to tell what it is.
const FRONT: u64 = 64;

/// Returns the content of a file. gzip and zstd are recognized by their first bytes.
pub fn open<'r>(mut file: impl Read + 'r) -> io::Result<Box<dyn Read + 'r>> {
    let mut front = Vec::new();
    file.by_ref().take(FRONT).read_to_end(&mut front)?;
    let consumed = Rc::default();
    let file = Counted { inner: Cursor::new(front.clone()).chain(file), count: Rc::clone(&consumed) };
    let (codec, decoder): (_, Box<dyn Read>) = match front.as_slice() {
        [0x1f, 0x8b, ..] => ("gzip", Box::new(MultiGzDecoder::new(file))),
        // pzstd begins with a skippable frame.
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => {
            let mut decoder = zstd::Decoder::new(file)?;
            decoder.window_log_max(MAX_WINDOW_LOG)?;
            ("zstd", Box::new(decoder))
        }
        _ => return Ok(Box::new(file)),
    };
    Ok(Box::new(Limited { codec, decoder, consumed, produced: 0 }))
}

/// Says how the content that [`open`] returned is still compressed.
pub fn unsupported(content: &[u8]) -> Option<&'static str> {
    match content {
        [0x1f, 0x8b, ..] | [0x28, 0xb5, 0x2f, 0xfd, ..] => Some("twice"),
        [0xfd, b'7', b'z', b'X', ..] => Some("with xz"),
        [b'B', b'Z', b'h', ..] => Some("with bzip2"),
        [0x04, 0x22, 0x4d, 0x18, ..] => Some("with lz4"),
        [b'P', b'K', 3, 4, ..] => Some("with zip"),
        _ => None,
    }
}

/// Counts the bytes that are read.
pub struct Counted<R> {
    pub inner: R,
    pub count: Rc<Cell<u64>>,
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.inner.read(buffer).inspect(|&count| self.count.set(self.count.get() + count as u64))
    }
}

/// Refuses decompression bombs.
struct Limited<'r> {
    codec: &'static str,
    decoder: Box<dyn Read + 'r>,
    consumed: Rc<Cell<u64>>,
    produced: u64,
}

impl Read for Limited<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let codec = self.codec;
        if self.produced.saturating_sub(ALLOWANCE) > self.consumed.get().saturating_mul(MAX_RATIO) {
            return Err(io::Error::other(format!(
                "it expands more than {MAX_RATIO} times; if you trust it, use `{codec} -dc FILE | kafka-view pcap -`"
            )));
        }
        let count = self.decoder.read(buffer).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => io::Error::other(format!("its {codec} data is truncated")),
            kind => io::Error::new(kind, format!("{codec}: {error}")),
        })?;
        self.produced += count as u64;
        Ok(count)
    }
}

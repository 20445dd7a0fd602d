//! Makes the reads of `embedded-tls` cancel-safe, as the client requires.

use crate::say;
use embedded_io_async::{Error, ErrorKind, ErrorType, Read, Write};

/// A TLS record starts with its type, its version and its length.
const HEADER_LEN: usize = 5;

/// A stream that holds back each TLS record until all of it has arrived.
///
/// `embedded-tls` loses a record's header if its `read` is dropped in mid-record. On this stream, it waits only between
/// records.
pub struct WholeRecords<'a, S> {
    stream: S,
    buffer: &'a mut [u8],
    received: usize,
    taken: usize,
}

impl<'a, S> WholeRecords<'a, S> {
    pub fn new(stream: S, buffer: &'a mut [u8]) -> Self {
        WholeRecords { stream, buffer, received: 0, taken: 0 }
    }

    /// The length of the record, as far as it is known.
    fn needed(&self) -> usize {
        match self.buffer[..self.received] {
            [_, _, _, high, low, ..] => HEADER_LEN + usize::from(u16::from_be_bytes([high, low])),
            _ => HEADER_LEN,
        }
    }
}

impl<S> ErrorType for WholeRecords<'_, S> {
    type Error = ErrorKind;
}

impl<S: Read> Read for WholeRecords<'_, S> {
    async fn read(&mut self, out: &mut [u8]) -> Result<usize, ErrorKind> {
        while self.received < self.needed() {
            let needed = self.needed();
            let Some(space) = self.buffer.get_mut(self.received..needed) else {
                say!("lost: a TLS record needs a buffer of {needed} bytes");
                return Err(ErrorKind::OutOfMemory);
            };
            match self.stream.read(space).await.map_err(|error| error.kind())? {
                0 => return Ok(0),
                len => self.received += len,
            }
        }
        let len = out.len().min(self.received - self.taken);
        out[..len].copy_from_slice(&self.buffer[self.taken..][..len]);
        self.taken += len;
        if self.taken == self.received {
            self.received = 0;
            self.taken = 0;
        }
        Ok(len)
    }
}

impl<S: Write> Write for WholeRecords<'_, S> {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, ErrorKind> {
        self.stream.write(bytes).await.map_err(|error| error.kind())
    }

    async fn flush(&mut self) -> Result<(), ErrorKind> {
        self.stream.flush().await.map_err(|error| error.kind())
    }
}

//! Reads a pipe on a thread, so that waiting for packets delays neither the output nor Ctrl-C.

use crate::input::compressed;
use std::io::{self, Cursor, Read};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::thread;
use std::time::{Duration, Instant};

/// The time to wait for input before the caller gets a turn.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The size and the number of chunks to read ahead.
const CHUNK: usize = 1 << 16;
const MAX_CHUNKS: usize = 8;

/// The decompressed content of a pipe. Reading fails with `WouldBlock` each time the waits add up to `POLL_INTERVAL`.
pub struct Pipe {
    chunks: Receiver<io::Result<Vec<u8>>>,
    chunk: Cursor<Vec<u8>>,
    waited: Duration,
}

impl Pipe {
    /// Calls `open` on the thread, too, because opening a FIFO waits for its writer.
    pub fn spawn<R: Read>(open: impl FnOnce() -> io::Result<R> + Send + 'static) -> io::Result<Self> {
        let (sender, chunks) = mpsc::sync_channel(MAX_CHUNKS);
        thread::Builder::new().spawn(move || {
            if let Err(error) = open().and_then(|pipe| forward(pipe, &sender)) {
                // Sending fails only if the command has ended.
                let _ = sender.send(Err(error));
            }
        })?;
        Ok(Pipe { chunks, chunk: Cursor::default(), waited: Duration::ZERO })
    }
}

impl Read for Pipe {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.chunk.position() == self.chunk.get_ref().len() as u64 {
            let start = Instant::now();
            match self.chunks.recv_timeout(POLL_INTERVAL.saturating_sub(self.waited)) {
                Ok(chunk) => (self.chunk, self.waited) = (Cursor::new(chunk?), self.waited + start.elapsed()),
                Err(RecvTimeoutError::Disconnected) => return Ok(0),
                Err(RecvTimeoutError::Timeout) => {
                    self.waited = Duration::ZERO;
                    return Err(io::ErrorKind::WouldBlock.into());
                }
            }
        }
        self.chunk.read(buffer)
    }
}

fn forward(pipe: impl Read, sender: &SyncSender<io::Result<Vec<u8>>>) -> io::Result<()> {
    let (mut content, mut buffer) = (compressed::open(pipe)?, vec![0; CHUNK]);
    loop {
        let chunk = match content.read(&mut buffer) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            count => buffer.get(..count?).unwrap_or_default(),
        };
        if chunk.is_empty() || sender.send(Ok(chunk.to_vec())).is_err() {
            return Ok(());
        }
    }
}

//! The bytes that were received and not sent on: a fixed amount of memory, whatever the size of the messages.

use crate::failure::Failure;
use crate::sync::heavy;
use crate::telemetry::metrics::Traffic;
use crate::transport::connection::{Input, Output};
use crate::transport::memory::{DEFAULT_BUFFER_LEN, Pool, Share, progress, share};
use crate::transport::pipe::{self, Pipe};
use kafka_view::Window;
use kafka_view::rewrite::{ChunkedRewrite, Field, Piece, RewriteError, Rewriter};
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};

/// Memory for the first bytes of a connection that was idle.
const SMALL: usize = 256;

/// Memory for a short message.
const SHORT: usize = 4 << 10;

/// Memory for a changed part of a message that streams: the usual amount, and room for longer names.
const USUAL_OUT: usize = DEFAULT_BUFFER_LEN + DEFAULT_BUFFER_LEN / 4;

/// Received bytes. A connection that is idle has no memory here.
pub struct Buffer {
    memory: Vec<u8>,
    /// The number of bytes, which are at the start of the memory.
    len: usize,
    /// The maximum size of a message that has to be seen whole.
    limit: usize,
    /// Where changed bytes are written.
    out: Vec<u8>,
    /// The length of the first message.
    message: usize,
    pool: Arc<Pool>,
    /// Memory reserved from the pool for a large message. `memory` and `out` may use this much together.
    share: Option<Share>,
    patience: Duration,
}

impl Buffer {
    /// `patience` is the time that a peer may pause within a message.
    pub fn new(limit: usize, pool: Arc<Pool>, patience: Duration) -> Self {
        let (memory, out) = (Vec::new(), Vec::new());
        Buffer { memory, len: 0, limit, out, message: 0, pool, share: None, patience }
    }

    /// The received bytes.
    pub fn bytes(&self) -> &[u8] {
        self.memory.get(..self.len).unwrap_or_default()
    }

    /// The received bytes, to change them in place.
    pub fn bytes_mut(&mut self) -> &mut [u8] {
        self.memory.get_mut(..self.len).unwrap_or_default()
    }

    /// Waits for the first bytes of a message. `false` at the end of the connection.
    pub async fn next(&mut self, reader: &mut (impl AsyncRead + Unpin)) -> Result<bool, Failure> {
        self.message = 0;
        self.release();
        if self.len == 0 && !self.memory.is_empty() {
            self.len = match read_now(reader, self.memory.get_mut(..SHORT).unwrap_or_default()).await {
                Some(result) => match result? {
                    0 => return Ok(false),
                    n => n,
                },
                None => {
                    (self.memory, self.out) = (Vec::new(), Vec::new());
                    0
                }
            };
        }
        if self.len == 0 {
            let mut first = [0; SMALL];
            let n = reader.read(&mut first).await?;
            self.memory.resize(SHORT, 0);
            for (space, byte) in self.memory.iter_mut().zip(first.iter().take(n)) {
                *space = *byte;
            }
            self.len = n;
        }
        Ok(self.len > 0)
    }

    /// Returns the memory for a large message. Never more than the usual memory is filled beyond its end.
    fn release(&mut self) -> Option<Share> {
        let share = self.share.take_if(|_| self.len <= DEFAULT_BUFFER_LEN)?;
        self.memory.truncate(DEFAULT_BUFFER_LEN);
        self.memory.shrink_to_fit();
        self.out = Vec::new();
        Some(share)
    }

    /// Receives the first message, which has `len` bytes. If it streams, receives only its first `start` bytes.
    pub async fn begin(
        &mut self,
        reader: &mut (impl AsyncRead + Unpin),
        len: usize,
        start: usize,
    ) -> Result<(), Failure> {
        self.message = len;
        match len > DEFAULT_BUFFER_LEN {
            true => self.fill(reader, start).await,
            // If a read does not fill its buffer, tokio knows that nothing more has arrived. So a spare byte saves a system call.
            false => self.receive(reader, len, SHORT.max(len + 1)).await,
        }
    }

    /// Receives until there are this many bytes.
    pub async fn fill(&mut self, reader: &mut (impl AsyncRead + Unpin), wanted: usize) -> Result<(), Failure> {
        self.receive(reader, wanted, wanted).await
    }

    /// Receives at least `wanted` bytes, and up to `most` if they have arrived and fit into the usual memory.
    async fn receive(
        &mut self,
        reader: &mut (impl AsyncRead + Unpin),
        wanted: usize,
        most: usize,
    ) -> Result<(), Failure> {
        if wanted > self.limit {
            return Err(Failure::Buffer(self.limit));
        }
        let needed = most.min(DEFAULT_BUFFER_LEN).max(wanted);
        if needed > self.memory.len() {
            if needed > DEFAULT_BUFFER_LEN {
                self.take_share().await?;
            }
            self.memory.resize(needed.next_power_of_two().min(self.message).max(needed), 0);
        }
        let end = most.min(self.memory.len()).max(wanted);
        while self.len < wanted {
            let space = self.memory.get_mut(self.len..end).unwrap_or_default();
            match progress(self.patience, self.share.as_ref(), reader.read(space)).await? {
                0 => return Err(Failure::Cut),
                n => self.len += n,
            }
        }
        Ok(())
    }

    /// Waits for all the memory that the message may need.
    async fn take_share(&mut self) -> Result<(), Failure> {
        if self.share.is_none() {
            self.share = Some(self.pool.take(share(self.message, self.limit)).await?);
        }
        Ok(())
    }

    /// Makes room for changed bytes.
    async fn grow_out(&mut self, needed: usize) -> Result<(), Failure> {
        if needed > USUAL_OUT {
            self.take_share().await?;
        }
        if needed > self.room() {
            return Err(Failure::Buffer(self.limit));
        }
        self.out.resize(needed.next_power_of_two().min(self.room()), 0);
        Ok(())
    }

    /// The memory for what is made of the first message.
    pub fn room(&self) -> usize {
        self.share.as_ref().map_or(USUAL_OUT, |share| share.bytes.saturating_sub(self.memory.len()))
    }

    /// Reserves memory for what is remembered of a message that streams, and returns its size.
    pub async fn reserve(&mut self) -> Result<usize, Failure> {
        if self.message > DEFAULT_BUFFER_LEN {
            self.take_share().await?;
        }
        Ok(self.room())
    }

    /// Reserves `bytes` of working memory until the result is dropped. The pool pays for what exceeds the `room`.
    pub fn scratch(&self, bytes: usize) -> Result<Option<Share>, Failure> {
        let extra = bytes.saturating_sub(self.room());
        (extra > 0).then(|| self.pool.take_now(extra)).transpose()
    }

    /// Reserves memory for an answer of this length, which takes over the share of the first message.
    pub async fn reserve_answer(&mut self, len: usize) -> Result<(), Failure> {
        match &mut self.share {
            _ if len <= DEFAULT_BUFFER_LEN => {}
            _ if len > self.pool.bytes => return Err(Failure::Answer(len)),
            Some(share) => share.grow(len)?,
            None => self.share = Some(self.pool.take(len).await?),
        }
        Ok(())
    }

    /// Frees the memory of the first message, which is gone. Keeps the share if an answer of this length needs it.
    pub fn keep_for_answer(&mut self, len: usize) {
        if let Some(share) = self.release().filter(|_| len > DEFAULT_BUFFER_LEN) {
            self.share = Some(share);
        }
    }

    /// Waits for something other than the bytes of the message. Gives up early if others need the memory that the message takes.
    pub async fn wait<T>(&self, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        progress(self.patience, self.share.as_ref(), work).await
    }

    /// Runs something slow on the first message, on another thread.
    pub async fn work<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&[u8]) -> T + Send + 'static,
    ) -> Result<T, Failure> {
        let memory = std::mem::take(&mut self.memory);
        let end = self.message.min(self.len);
        let result = heavy(move || (work(memory.get(..end).unwrap_or_default()), memory)).await;
        let (result, memory) = result.ok_or(Failure::Cut)?;
        self.memory = memory;
        Ok(result)
    }

    /// Puts a shorter message in the place of the first one.
    pub fn shorten(&mut self, message: &[u8]) {
        self.consume(self.message.min(self.len).saturating_sub(message.len()));
        self.message = message.len();
        if let Some(place) = self.memory.get_mut(..message.len()) {
            place.copy_from_slice(message);
        }
    }

    /// Drops the first bytes.
    pub fn consume(&mut self, n: usize) {
        let n = n.min(self.len);
        self.memory.copy_within(n..self.len, 0);
        self.len -= n;
    }

    /// Reads the first message in pieces, after `skipped` bytes that have arrived. `next` takes bytes from the window, and returns `None`
    /// if it needs more.
    pub async fn read<T>(
        &mut self,
        reader: &mut (impl AsyncRead + Unpin),
        skipped: usize,
        mut next: impl FnMut(&mut Window<'_>) -> Result<Option<T>, Failure>,
    ) -> Result<T, Failure> {
        self.consume(skipped);
        let mut rest = self.message.saturating_sub(skipped);
        loop {
            let mut window = Window::new(&mut self.memory);
            window.filled(self.len);
            let result = next(&mut window)?;
            window.space(); // moves the rest to the front
            let left = window.unread().len();
            rest = rest.saturating_sub(self.len.saturating_sub(left));
            self.len = left;
            if let Some(result) = result {
                return Ok(result);
            }
            self.receive(reader, left + 1, rest).await?;
        }
    }

    /// Drops a message of `len` bytes, which need not have arrived.
    pub async fn skip(&mut self, mut len: usize, reader: &mut (impl AsyncRead + Unpin)) -> Result<(), Failure> {
        while len > self.len {
            len -= self.len;
            self.len = 0;
            self.receive(reader, 1, len).await?;
        }
        self.consume(len);
        Ok(())
    }

    /// Sends a message of `len` bytes unchanged.
    pub async fn copy(&mut self, mut len: usize, reader: &mut Input, writer: &mut Writer<'_>) -> Result<(), Failure> {
        while len > 0 {
            if self.len == 0 {
                self.receive(reader, 1, len).await?;
            }
            let n = self.len.min(len);
            let bytes = self.bytes().get(..n).unwrap_or_default();
            let unseen = writer.write_with_rest(bytes, len - n, reader, self.share.as_ref()).await?;
            self.consume(n);
            len -= n + unseen;
        }
        Ok(())
    }

    /// Receives at least one more byte of the first message.
    pub async fn more(&mut self, reader: &mut (impl AsyncRead + Unpin)) -> Result<(), Failure> {
        self.receive(reader, self.len + 1, self.message).await
    }

    /// Sends a message with changes.
    ///
    /// `clear` gets the received bytes and the number of the message's unsent bytes. It returns how many of those may be sent.
    pub async fn rewrite<F: FnMut(&mut Field<'_, '_>)>(
        &mut self,
        mut message: ChunkedRewrite,
        rewriter: &mut Rewriter<F>,
        mut clear: impl FnMut(&[u8], usize) -> Result<usize, Failure>,
        reader: &mut Input,
        writer: &mut Writer<'_>,
    ) -> Result<(), Failure> {
        loop {
            let (capacity, out_len, left) = (self.memory.len(), self.out.len(), message.left());
            let cleared = clear(self.bytes(), left)?;
            let mut window = Window::new(&mut self.memory);
            window.filled(self.len.min(cleared));
            let (mut taken, mut wanted, mut room) = (0, 0, 0);
            match message.next(rewriter, &mut window, &mut self.out) {
                Ok(Piece::Send(bytes)) => {
                    taken = left - message.left();
                    let rest = if taken == self.len { message.passing().min(cleared - taken) } else { 0 };
                    message.passed(writer.write_with_rest(bytes, rest, reader, self.share.as_ref()).await?);
                }
                Ok(Piece::More) => wanted = self.len + 1,
                Ok(Piece::End) => return Ok(()),
                Err(RewriteError::WindowTooSmall { .. }) => wanted = capacity + 1,
                Err(error) => match error.needed().filter(|needed| *needed > out_len) {
                    Some(needed) => room = needed,
                    None => return Err(error.into()),
                },
            }
            if taken > 0 {
                self.consume(taken);
                // What had to be seen whole has left. The rest streams.
                self.release();
            }
            if room > 0 {
                self.grow_out(room).await?;
            }
            self.receive(reader, wanted, message.left()).await?;
        }
    }
}

/// Reads what has arrived. `None` if there is nothing.
async fn read_now(reader: &mut (impl AsyncRead + Unpin), memory: &mut [u8]) -> Option<std::io::Result<usize>> {
    let mut read = pin!(reader.read(memory));
    poll_fn(|context| match read.as_mut().poll(context) {
        Poll::Ready(result) => Poll::Ready(Some(result)),
        Poll::Pending => Poll::Ready(None),
    })
    .await
}

/// Sends bytes to a peer, and gives up if it takes none for too long.
pub struct Writer<'c> {
    pub to: Output,
    patience: Duration,
    traffic: &'c Traffic,
}

impl<'c> Writer<'c> {
    pub fn new(to: Output, patience: Duration, traffic: &'c Traffic) -> Self {
        Writer { to, patience, traffic }
    }

    pub async fn write(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        self.write_with(bytes, None).await
    }

    /// The same, for bytes that take a share of the memory for large messages.
    async fn write_with(&mut self, mut bytes: &[u8], share: Option<&Share>) -> Result<(), Failure> {
        while !bytes.is_empty() {
            let n = progress(self.patience, share, self.to.write(bytes)).await?;
            if n == 0 {
                return Err(Failure::Cut);
            }
            bytes = bytes.get(n..).unwrap_or_default();
            self.traffic.add(n);
        }
        // TLS keeps what the socket did not take.
        progress(self.patience, share, self.to.flush()).await
    }

    /// Sends `bytes`, and then the next `rest` bytes from the other peer if the kernel can move them. Returns how many of those it has
    /// moved: `rest` or 0.
    async fn write_with_rest(
        &mut self,
        bytes: &[u8],
        rest: usize,
        from: &mut Input,
        share: Option<&Share>,
    ) -> Result<usize, Failure> {
        if let (Input::Left(from), Output::Left(to), None, pipe::MIN_LEN..) = (from, &self.to, share, rest)
            && let Ok(pipe) = Pipe::with(bytes)
        {
            let (mut held, mut left) = (bytes.len(), rest);
            while left > 0 {
                let received = progress(self.patience, None, pipe.receive(from.as_ref(), left)).await?;
                if received == 0 {
                    return Err(Failure::Cut);
                }
                (held, left) = (held + received, left - received);
                while held > 0 {
                    let sent = progress(self.patience, None, pipe.send(to.as_ref(), held)).await?;
                    self.traffic.add(sent);
                    held -= sent;
                }
            }
            pipe.put_back();
            return Ok(rest);
        }
        self.write_with(bytes, share).await?;
        Ok(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transport::connection::{plain, split};
    use tokio::net::TcpStream;

    #[tokio::test]
    async fn an_idle_connection_has_no_memory() {
        let (mut client, mut server) = tokio::io::duplex(1 << 10);
        let mut buffer = Buffer::new(1 << 20, Pool::new(1 << 20), Duration::from_secs(5));
        client.write_all(&[7; 300]).await.unwrap();
        assert!(buffer.next(&mut server).await.unwrap());
        buffer.fill(&mut server, 300).await.unwrap();
        buffer.consume(300);
        let waits = tokio::time::timeout(Duration::from_millis(10), buffer.next(&mut server)).await;
        assert!(waits.is_err() && buffer.memory.is_empty());
        client.write_all(&[8]).await.unwrap();
        drop(client);
        assert!(buffer.next(&mut server).await.unwrap());
        assert_eq!(buffer.bytes(), [8]);
        buffer.consume(1);
        assert!(!buffer.next(&mut server).await.unwrap());
    }

    /// For example, a broker may not say whose the topics in a message are.
    #[tokio::test(start_paused = true)]
    async fn a_message_that_waits_for_a_peer_gives_up_its_memory_for_others() {
        let (mut client, mut server) = tokio::io::duplex(64 << 10);
        let pool = Pool::new(share(40 << 10, 1 << 20));
        let mut buffer = Buffer::new(1 << 20, pool.clone(), Duration::from_secs(600));
        client.write_all(&[7; 40 << 10]).await.unwrap();
        buffer.begin(&mut server, 40 << 10, SHORT).await.unwrap();
        buffer.fill(&mut server, 40 << 10).await.unwrap();
        let waits = async {
            let result = buffer.wait(std::future::pending::<Result<(), _>>()).await;
            drop(buffer);
            result
        };
        let (result, other) = tokio::join!(waits, pool.take(1));
        assert!(matches!(result, Err(Failure::Slow)) && other.is_ok());
    }

    /// On Linux, most of these bytes go through a pipe, which holds less than what comes and goes at once.
    #[tokio::test]
    async fn bytes_that_nobody_has_to_see_pass_unchanged() {
        async fn pair() -> (TcpStream, TcpStream) {
            let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let (near, far) = tokio::join!(TcpStream::connect(socket.local_addr().unwrap()), socket.accept());
            (near.unwrap(), far.unwrap().0)
        }
        let ((mut from, near), (far, mut to)) = (pair().await, pair().await);
        let sent: Vec<u8> = (0..5_000_000u32).map(|i| (i % 251) as u8).collect();
        let send = async {
            for part in sent.chunks(77_777) {
                from.write_all(part).await.unwrap();
                tokio::task::yield_now().await;
            }
        };
        let relay = async {
            let traffic = Traffic::default();
            let (mut reader, _open) = split(plain(near));
            let (_also_open, writer) = split(plain(far));
            let mut writer = Writer::new(writer, Duration::from_secs(5), &traffic);
            let mut buffer = Buffer::new(1 << 20, Pool::new(1 << 20), Duration::from_secs(5));
            // Two messages, so that the second one uses the pipe again.
            for len in [3_000_001, 1_999_999] {
                assert!(buffer.next(&mut reader).await.unwrap());
                buffer.begin(&mut reader, len, SHORT).await.unwrap();
                buffer.copy(len, &mut reader, &mut writer).await.unwrap();
            }
            assert_eq!(traffic.bytes(), 5_000_000);
        };
        let receive = async {
            let mut received = Vec::new();
            to.read_to_end(&mut received).await.unwrap();
            received
        };
        let (received, ..) = tokio::join!(receive, relay, send);
        assert!(received == sent);
    }
}

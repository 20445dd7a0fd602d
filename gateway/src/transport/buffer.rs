//! The bytes that were received and not sent on: a fixed amount of memory, whatever the size of the messages.

use crate::config::limits::{DEFAULT_BUFFER_LEN, share};
use crate::failure::{Failure, Side};
use crate::sync::heavy;
use crate::transport::connection::Input;
use crate::transport::memory::{Pool, Share, progress, transfer};
use crate::transport::spare::{self, SHORT};
use crate::transport::writer::Writer;
use kafka_view::Window;
use kafka_view::rewrite::{ChunkedRewrite, Field, PaddedRewrite, Piece, RewriteError, Rewriter};
use kafka_view::schema::ChunkedSelect;
use std::future::{Future, poll_fn};
use std::ops::Range;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::time::timeout;

/// How long a peer may pause while its message is buffered for optional work.
const OPTIONAL_PATIENCE: Duration = Duration::from_secs(1);

/// A message that is changed piecewise is read and written in pieces of this size, unless one value needs more.
const PIECE_LEN: usize = 8 << 10;

/// How an attempt to change a message in the buffer has ended.
#[derive(PartialEq)]
#[must_use]
pub enum Rewritten {
    Sent,
    /// Its changes reach beyond the limit. None of it has been sent or consumed.
    TooLarge,
}

/// Received bytes. A connection that is idle has no memory here.
pub struct Buffer {
    /// The sender.
    pub peer: Side,
    /// Empty, or at least [`SHORT`] bytes.
    memory: Vec<u8>,
    /// The number of bytes, which are at the start of the memory.
    len: usize,
    /// The most bytes that it holds without a share of the pool.
    own: usize,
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
    pub fn new(peer: Side, own: usize, limit: usize, pool: Arc<Pool>, patience: Duration) -> Self {
        let (memory, out) = (Vec::new(), Vec::new());
        Buffer { peer, memory, len: 0, own, limit, out, message: 0, pool, share: None, patience }
    }

    /// Changes the arguments of `new` between two messages.
    pub fn set_limits(&mut self, limit: usize, pool: &Arc<Pool>, patience: Duration) {
        (self.limit, self.patience) = (limit, patience);
        if !Arc::ptr_eq(&self.pool, pool) {
            self.pool = pool.clone();
        }
    }

    /// The length of the first message.
    pub fn message_len(&self) -> usize {
        self.message
    }

    /// The most bytes that it holds without a share of the pool. Longer messages stream.
    pub fn own_len(&self) -> usize {
        self.own
    }

    /// The same for changed bytes, with room for longer names.
    fn own_room(&self) -> usize {
        self.own + self.own / 4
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
        if self.len == 0 {
            let read = poll_fn(|context| {
                if self.memory.is_empty() {
                    self.memory = spare::take();
                }
                let read = pin!(reader.read(self.memory.get_mut(..SHORT).unwrap_or_default())).poll(context);
                if read.is_pending() {
                    spare::put_back(&mut self.memory);
                    spare::put_back(&mut self.out);
                }
                read
            });
            self.len = read.await.map_err(|error| Failure::io(self.peer, error))?;
            take_turns(self.len).await;
        }
        Ok(self.len > 0)
    }

    /// Returns the memory for a large message. Never more than the usual memory is filled beyond its end.
    fn release(&mut self) -> Option<Share> {
        let share = self.share.take_if(|_| self.len <= self.own)?;
        self.memory.truncate(self.own);
        self.memory.shrink_to_fit();
        self.out = Vec::new();
        Some(share)
    }

    /// Frees the connection's own memory beyond the received bytes, or beyond `kept` if that is more. A connection that waits for
    /// its peer thus holds a message only once, and not both before and after a change.
    fn shrink(&mut self, kept: usize) {
        if let Some(start) = self.memory.get(..self.len.max(kept).max(SHORT))
            && start.len() < self.memory.len()
            && self.share.is_none()
        {
            // Shrinking in place would leave a gap that is too small for the next message.
            self.memory = start.to_vec();
        }
    }

    /// Receives the first message, which has `len` bytes. If it streams, receives only its first `start` bytes.
    pub async fn begin(
        &mut self,
        reader: &mut (impl AsyncRead + Unpin),
        len: usize,
        start: usize,
    ) -> Result<(), Failure> {
        self.message = len;
        match len > self.own {
            true => self.fill(reader, start).await,
            // If a read does not fill its buffer, tokio knows that nothing more has arrived. So a spare byte saves a system call.
            false => self.receive(reader, len, SHORT.max(len + 1)).await,
        }
    }

    /// Receives until there are this many bytes.
    pub async fn fill(&mut self, reader: &mut (impl AsyncRead + Unpin), wanted: usize) -> Result<(), Failure> {
        self.receive(reader, wanted, wanted).await
    }

    /// Receives all of the first message if memory is free at once. Gives up when the peer pauses, or others wait for the memory.
    pub async fn try_fill(&mut self, reader: &mut (impl AsyncRead + Unpin)) -> Result<bool, Failure> {
        if self.message > self.limit {
            return Ok(false);
        }
        if self.len < self.message && self.share.is_none() {
            self.share = self.pool.take_now(share(self.message, self.limit)).ok();
        }
        while self.len < self.message && self.share.as_ref().is_some_and(|share| !share.is_wanted()) {
            let earlier_len = self.len;
            match timeout(OPTIONAL_PATIENCE, self.more(reader)).await {
                Ok(received) => received?,
                // A read yields to other connections. The time that they take is no pause of the peer.
                Err(_) if self.len > earlier_len => {}
                Err(_) => break,
            }
        }
        self.release();
        Ok(self.len >= self.message)
    }

    /// Receives at least `wanted` bytes, and up to `most` if they have arrived and fit into the usual memory.
    async fn receive(
        &mut self,
        reader: &mut (impl AsyncRead + Unpin),
        wanted: usize,
        most: usize,
    ) -> Result<(), Failure> {
        if wanted > self.limit.max(self.memory.len()) {
            return Err(Failure::Buffer(self.limit));
        }
        let needed = most.min(self.own).max(wanted);
        if needed > self.memory.len() {
            if needed > self.own {
                self.take_share().await?;
            }
            self.memory.resize(needed.next_power_of_two().min(self.message).max(needed), 0);
        }
        let end = most.min(self.memory.len()).max(wanted);
        while self.len < wanted {
            let space = self.memory.get_mut(self.len..end).unwrap_or_default();
            match transfer(self.peer, self.patience, self.share.as_ref(), reader.read(space)).await? {
                0 => return Err(Failure::Cut(self.peer)),
                n => {
                    self.len += n;
                    take_turns(n).await;
                }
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
    async fn make_room(&mut self, needed: usize) -> Result<(), Failure> {
        if needed > self.own_room() {
            self.take_share().await?;
        }
        if needed > self.room() {
            // A long prefix can multiply the size of a list of names.
            let share = self.share.as_mut().filter(|_| needed <= self.limit).ok_or(Failure::Buffer(self.limit))?;
            share.grow(self.memory.len() + needed)?;
        }
        Ok(())
    }

    /// The memory for what is made of the first message.
    pub fn room(&self) -> usize {
        self.share.as_ref().map_or(self.own_room(), |share| share.bytes.saturating_sub(self.memory.len()))
    }

    /// Reserves memory for what is remembered of a message that streams, and returns its size.
    pub async fn reserve(&mut self) -> Result<usize, Failure> {
        if self.message > self.own {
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
    pub fn wait<T>(&self, side: Side, work: impl Future<Output = T>) -> impl Future<Output = Result<T, Failure>> {
        progress(side, self.patience, self.share.as_ref(), work)
    }

    /// Runs something slow on the first message, on another thread.
    pub async fn work<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&[u8]) -> T + Send + 'static,
    ) -> Result<T, Failure> {
        let memory = std::mem::take(&mut self.memory);
        let end = self.message.min(self.len);
        let result = heavy(move || (work(memory.get(..end).unwrap_or_default()), memory)).await;
        let (result, memory) = result.ok_or(Failure::Cut(Side::Gateway))?;
        self.memory = memory;
        Ok(result)
    }

    /// Puts another message in the place of the first one, which has arrived. It must not be much longer.
    pub fn replace(&mut self, message: &[u8]) {
        let following = self.message.min(self.len)..self.len;
        (self.message, self.len) = (message.len(), message.len() + following.len());
        if self.len > self.memory.len() {
            self.memory.reserve_exact(self.len - self.memory.len());
            self.memory.resize(self.len, 0);
        }
        self.memory.copy_within(following, message.len());
        if let Some(place) = self.memory.get_mut(..message.len()) {
            place.copy_from_slice(message);
        }
        self.release();
    }

    /// Removes received bytes from the first message.
    pub fn remove(&mut self, range: Range<usize>) {
        self.memory.copy_within(range.end..self.len, range.start);
        self.len -= range.len();
        self.message -= range.len();
    }

    /// Drops the first bytes.
    fn consume(&mut self, n: usize) {
        let n = n.min(self.len);
        if n > 0 {
            self.memory.copy_within(n..self.len, 0);
            self.len -= n;
        }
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

    /// Drops the first message, which need not have arrived.
    pub async fn skip(&mut self, reader: &mut (impl AsyncRead + Unpin)) -> Result<(), Failure> {
        let mut len = self.message;
        while len > self.len {
            len -= self.len;
            self.len = 0;
            self.receive(reader, 1, len).await?;
        }
        self.consume(len);
        self.shrink(0);
        Ok(())
    }

    /// Sends the first message unchanged.
    pub async fn copy(&mut self, reader: &mut Input, writer: &mut Writer<'_>) -> Result<(), Failure> {
        self.pass(self.message, reader, writer).await
    }

    /// Sends the next `len` bytes unchanged.
    async fn pass(&mut self, mut len: usize, reader: &mut Input, writer: &mut Writer<'_>) -> Result<(), Failure> {
        while len > 0 {
            if self.len == 0 {
                self.receive(reader, 1, len).await?;
            }
            let n = self.len.min(len);
            let bytes = self.bytes().get(..n).unwrap_or_default();
            let unseen = writer.write_with_rest(bytes, len - n, (self.peer, reader), self.share.as_ref()).await?;
            self.consume(n);
            self.release();
            len -= n + unseen;
        }
        Ok(())
    }

    /// Receives at least one more byte of the first message.
    pub async fn more(&mut self, reader: &mut (impl AsyncRead + Unpin)) -> Result<(), Failure> {
        self.receive(reader, self.len + 1, self.message).await
    }

    /// Like `more`, but grows memory that is nearly full, so that reads do not become tiny. It may grow beyond the limit, up to the
    /// listener's pool: such a message is changed piecewise, and needs no room for a copy.
    pub async fn next_chunk(&mut self, reader: &mut (impl AsyncRead + Unpin)) -> Result<(), Failure> {
        const GROWTH: usize = 256 << 10;
        let wanted = (self.len + SHORT).min(self.message).max(self.len + 1);
        if wanted > self.limit.max(self.memory.len()) {
            self.take_share().await?;
            let room = self.own_room();
            let len = (wanted + GROWTH).min(self.pool.bytes.saturating_sub(2 * room));
            let share = self.share.as_mut().filter(|_| wanted <= len).ok_or(Failure::List(self.pool.bytes))?;
            share.grow(len + room)?;
            self.memory.reserve_exact(len - self.memory.len());
            self.memory.resize(len, 0);
        }
        self.receive(reader, wanted, self.message).await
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
    ) -> Result<Rewritten, Failure> {
        loop {
            if self.out.is_empty() {
                self.out = spare::take();
                self.out.fill(0);
            }
            let (capacity, out_len, left) = (self.memory.len(), self.out.len(), message.left());
            let (cleared, out_start) = (clear(self.bytes(), left)?, self.out.as_ptr().addr());
            let mut window = Window::new(&mut self.memory);
            window.filled(self.len.min(cleared));
            let (mut wanted, mut room) = (0, 0);
            match message.next(rewriter, &mut window, &mut self.out) {
                Ok(Piece::Send(bytes)) => {
                    let (len, is_changed) = (bytes.len(), bytes.as_ptr().addr() == out_start);
                    let taken = left - message.left();
                    let rest = if taken == self.len { message.passing().min(cleared - taken) } else { 0 };
                    if is_changed {
                        self.consume(taken);
                        self.shrink(0);
                    }
                    let bytes = if is_changed { &self.out } else { &self.memory }.get(..len).unwrap_or_default();
                    let unseen = writer.write_with_rest(bytes, rest, (self.peer, reader), self.share.as_ref()).await?;
                    message.passed(unseen);
                    self.consume(if is_changed { 0 } else { taken });
                    // What had to be seen whole has left. The rest streams.
                    self.release();
                }
                Ok(Piece::More) => wanted = self.len + 1,
                Ok(Piece::End) => return Ok(Rewritten::Sent),
                Err(RewriteError::WindowTooSmall { .. }) => wanted = capacity + 1,
                Err(error) => match error.needed().filter(|needed| *needed > out_len) {
                    Some(needed) => room = needed,
                    None => return Err(error.into()),
                },
            }
            if message.left() == self.message && (wanted > self.limit || room > self.limit.max(self.room())) {
                return Ok(Rewritten::TooLarge);
            }
            if room > 0 {
                self.make_room(room).await?;
                self.out.resize(room.next_power_of_two().min(self.room()), 0);
            } else if self.share.is_none() && self.out.len() > SHORT {
                // Its bytes have left, or will be written again when more have arrived.
                self.out = Vec::new();
            }
            self.receive(reader, wanted, message.left()).await?;
        }
    }

    /// Sends a message of any size with changes, until `edit` fails. Returns its last bytes, which the caller sends.
    pub async fn rewrite_piecewise(
        &mut self,
        mut message: PaddedRewrite,
        max_growth: impl Fn(&ChunkedSelect) -> isize,
        mut edit: impl FnMut(&mut Field<'_, '_>) -> Result<(), Failure>,
        reader: &mut Input,
        writer: &mut Writer<'_>,
    ) -> Result<Vec<u8>, Failure> {
        self.out = Vec::new();
        // The bytes that have been taken. They are dropped only to make space, because megabytes may follow them.
        let mut taken = 0;
        let mut window_len = PIECE_LEN;
        let mut out_len = PIECE_LEN;
        let mut end = Vec::new();
        loop {
            if message.passing() > PIECE_LEN.max(self.len - taken) {
                // The last of these bytes may be the frame's.
                let passing = message.passing() - 1;
                self.consume(std::mem::take(&mut taken));
                self.pass(passing, reader, writer).await?;
                message.passed(passing);
            }
            let left = message.left();
            let wanted = window_len.min(left);
            if self.len - taken < wanted {
                self.consume(std::mem::take(&mut taken));
                if wanted <= self.own && out_len <= self.own_room() {
                    self.release();
                }
                // The changed bytes take the other half.
                let most = left.min(self.own / 2).max(wanted);
                self.shrink(most);
                self.receive(reader, wanted, most).await?;
            }
            self.make_room(out_len).await?;

            let mut out = vec![0; out_len];
            let mut window = Window::new(self.memory.get_mut(taken..taken + wanted).unwrap_or_default());
            window.filled(wanted);
            let piece = message.next(&mut window, &mut out, &max_growth, &mut edit);
            taken += left - message.left();
            match piece {
                Ok(Piece::Send(mut bytes)) => {
                    if message.is_complete() {
                        // Only the caller's write completes the frame.
                        let (start, last) = bytes.split_at(bytes.len().saturating_sub(PIECE_LEN));
                        end = last.to_vec();
                        bytes = start;
                    }
                    if !bytes.is_empty() {
                        writer.write_with_rest(bytes, 0, (self.peer, reader), self.share.as_ref()).await?;
                    }
                    take_turns(SHORT).await;
                    window_len = PIECE_LEN;
                    out_len = PIECE_LEN;
                }
                Ok(Piece::More) => {}
                Ok(Piece::End) => break,
                Err(Failure::Rewrite(RewriteError::WindowTooSmall { .. })) => {
                    if window_len >= self.limit {
                        return Err(Failure::Buffer(self.limit));
                    }
                    window_len = self.limit.min(2 * window_len);
                }
                Err(Failure::Rewrite(error)) => out_len = error.needed().ok_or(error)?,
                Err(failure) => return Err(failure),
            }
        }
        self.consume(taken);
        Ok(end)
    }
}

/// Charges received bytes to the task's budget, so that a busy connection yields to others after about 64 KB.
///
/// tokio allows 128 operations per turn, whatever their size, which could be megabytes to parse.
async fn take_turns(received: usize) {
    const BYTES_PER_OPERATION: usize = 512;
    for _ in 0..received / BYTES_PER_OPERATION {
        tokio::task::coop::consume_budget().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::telemetry::metrics::Traffic;
    use crate::transport::connection::{plain, split};
    use tokio::io::AsyncWriteExt;
    use tokio::net::TcpStream;

    #[tokio::test(start_paused = true)]
    async fn an_idle_connection_has_no_memory() {
        let (mut client, mut server) = tokio::io::duplex(1 << 10);
        let mut buffer =
            Buffer::new(Side::Client, DEFAULT_BUFFER_LEN, 1 << 20, Pool::new(1 << 20), Duration::from_secs(600));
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

    #[tokio::test]
    async fn a_peer_that_never_pauses_lets_others_run() {
        let (mut peer, other) = (tokio::io::repeat(7), tokio::spawn(async {}));
        let mut buffer =
            Buffer::new(Side::Client, DEFAULT_BUFFER_LEN, 1 << 20, Pool::new(1 << 20), Duration::from_secs(600));
        buffer.begin(&mut peer, 200_000, SHORT).await.unwrap();
        buffer.skip(&mut peer).await.unwrap();
        assert!(other.is_finished());
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_pause_of_the_peer_ends_optional_buffering() {
        const LEN: usize = 1 << 20;
        // Other connections keep the thread busy whenever this one yields.
        tokio::spawn(async {
            loop {
                tokio::time::advance(OPTIONAL_PATIENCE).await;
            }
        });
        for (sent_len, is_buffered) in [(LEN, true), (LEN - 1, false)] {
            let (mut client, mut server) = tokio::io::duplex(LEN);
            let pool = Pool::new(share(LEN, LEN));
            let mut buffer = Buffer::new(Side::Client, DEFAULT_BUFFER_LEN, LEN, pool, Duration::from_secs(600));
            client.write_all(&vec![7; sent_len]).await.unwrap();
            buffer.begin(&mut server, LEN, SHORT).await.unwrap();
            assert_eq!(buffer.try_fill(&mut server).await.unwrap(), is_buffered);
        }
    }

    /// For example, a broker may not say whose the topics in a message are.
    #[tokio::test(start_paused = true)]
    async fn a_message_that_waits_for_a_peer_gives_up_its_memory_for_others() {
        let (mut client, mut server) = tokio::io::duplex(64 << 10);
        let pool = Pool::new(share(40 << 10, 1 << 20));
        let mut buffer = Buffer::new(Side::Client, DEFAULT_BUFFER_LEN, 1 << 20, pool.clone(), Duration::from_secs(600));
        client.write_all(&[7; 40 << 10]).await.unwrap();
        buffer.begin(&mut server, 40 << 10, SHORT).await.unwrap();
        buffer.fill(&mut server, 40 << 10).await.unwrap();
        let waits = async {
            let result = buffer.wait(Side::Cluster, std::future::pending::<()>()).await;
            drop(buffer);
            result
        };
        let (result, other) = tokio::join!(waits, pool.take(1));
        assert!(matches!(result, Err(Failure::Slow(Side::Cluster))) && other.is_ok());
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
            let mut writer = Writer::new(writer, Side::Cluster, Duration::from_secs(600), &traffic);
            let mut buffer =
                Buffer::new(Side::Client, DEFAULT_BUFFER_LEN, 1 << 20, Pool::new(1 << 20), Duration::from_secs(600));
            // Two messages, so that the second one uses the pipe again.
            for len in [3_000_001, 1_999_999] {
                assert!(buffer.next(&mut reader).await.unwrap());
                buffer.begin(&mut reader, len, SHORT).await.unwrap();
                buffer.copy(&mut reader, &mut writer).await.unwrap();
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

//! A peer's bytes as frames, which need not fit into memory.

use super::buffer::{Buffer, Rewritten};
use super::connection::Input;
use super::memory::Pool;
use super::writer::Writer;
use crate::config::Limits;
use crate::config::limits::DEFAULT_BUFFER_LEN;
use crate::failure::{Failure, Side, Violation};
use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::rewrite::{ChunkedRewrite, Field, PaddedRewrite, Rewriter};
use kafka_view::schema::ChunkedSelect;
use kafka_view::{DecodeError, DecodeErrorKind, Window};
use std::ops::Range;
use std::sync::Arc;

/// The frames that a peer sends.
pub struct Frames {
    from: Input,
    buffer: Buffer,
    /// The maximum length of a frame's content.
    limit: usize,
}

impl Frames {
    pub fn new(peer: Side, from: Input, limits: &Limits, pool: &Arc<Pool>) -> Self {
        let own = match from {
            Input::Left(_) => DEFAULT_BUFFER_LEN,
            // TLS holds a record of the same size.
            Input::Right(_) => DEFAULT_BUFFER_LEN / 2,
        };
        let buffer = Buffer::new(peer, own, limits.buffer, pool.clone(), limits.stall());
        Frames { from, buffer, limit: limits.message }
    }

    /// The sender.
    pub fn peer(&self) -> Side {
        self.buffer.peer
    }

    /// Changes the limits for the following frames.
    pub fn set_limits(&mut self, limits: &Limits, pool: &Arc<Pool>) {
        self.limit = limits.message;
        self.buffer.set_limits(limits.buffer, pool, limits.stall());
    }

    /// Waits for the first byte of a frame. `false` at the end of the connection. Canceling it loses nothing.
    pub async fn wait(&mut self) -> Result<bool, Failure> {
        self.buffer.next(&mut self.from).await
    }

    /// Receives a short frame whole, and the first `start` bytes of a long one.
    pub async fn next(&mut self, kind: FrameKind, start: usize) -> Result<Frame<'_>, Failure> {
        let Frames { from, buffer, limit } = self;
        buffer.fill(from, PREFIX).await?;
        let len = length(buffer.bytes(), kind, *limit, buffer.peer)?;
        buffer.begin(from, len, start).await?;
        Ok(Frame { from, buffer })
    }

    pub fn into_inner(self) -> Input {
        self.from
    }
}

/// A frame whose start has arrived. One of `copy`, `rewrite`, `read` and `skip` consumes it.
pub struct Frame<'f> {
    from: &'f mut Input,
    buffer: &'f mut Buffer,
}

impl Frame<'_> {
    /// The length of the whole frame, its prefix included.
    pub fn len(&self) -> usize {
        self.buffer.message_len()
    }

    pub fn is_whole(&self) -> bool {
        self.bytes().len() == self.len()
    }

    /// What has arrived.
    pub fn bytes(&self) -> &[u8] {
        let bytes = self.buffer.bytes();
        bytes.get(..self.len()).unwrap_or(bytes)
    }

    /// What has arrived after the prefix.
    pub fn content(&self) -> &[u8] {
        self.bytes().get(PREFIX..).unwrap_or_default()
    }

    pub fn content_mut(&mut self) -> &mut [u8] {
        let end = self.bytes().len();
        self.buffer.bytes_mut().get_mut(PREFIX..end).unwrap_or_default()
    }

    /// The frame's memory, to reserve more of it.
    pub fn buffer(&mut self) -> &mut Buffer {
        self.buffer
    }

    /// Receives the first `wanted` bytes, or all of a shorter frame.
    pub async fn receive(&mut self, wanted: usize) -> Result<(), Failure> {
        self.buffer.fill(self.from, wanted.min(self.buffer.message_len())).await
    }

    /// Receives at least one more byte.
    pub async fn receive_more(&mut self) -> Result<(), Failure> {
        self.buffer.more(self.from).await
    }

    /// Receives the rest, and waits for memory if necessary.
    pub async fn receive_all(&mut self) -> Result<(), Failure> {
        self.receive(usize::MAX).await
    }

    /// Receives the rest for optional work. `false` if that would take memory that is short.
    pub async fn try_receive_all(&mut self) -> Result<bool, Failure> {
        self.buffer.try_fill(self.from).await
    }

    /// Shortens the frame while it arrives. `filter` gets the received bytes, and returns a range to remove and whether it is done.
    pub async fn filter(
        &mut self,
        mut filter: impl FnMut(&mut [u8]) -> Result<(Range<usize>, bool), DecodeError>,
    ) -> Result<(), Failure> {
        loop {
            let (dropped, is_done) = filter(self.buffer.bytes_mut())?;
            self.buffer.remove(dropped);
            if is_done {
                return Ok(());
            }
            self.buffer.next_chunk(self.from).await?;
        }
    }

    /// Puts another frame in the place of this one, which must be whole.
    pub fn replace(&mut self, frame: &[u8]) {
        self.buffer.replace(frame);
    }

    /// Waits for something that depends on `side`. Gives up early if others need the frame's memory.
    pub fn wait<T>(&self, side: Side, work: impl Future<Output = T>) -> impl Future<Output = Result<T, Failure>> {
        self.buffer.wait(side, work)
    }

    /// Sends the frame unchanged.
    pub async fn copy(&mut self, to: &mut Writer<'_>) -> Result<(), Failure> {
        self.buffer.copy(self.from, to).await
    }

    /// Sends the frame with changes. See [`Buffer::rewrite`].
    pub fn rewrite<F: FnMut(&mut Field<'_, '_>)>(
        &mut self,
        message: ChunkedRewrite,
        rewriter: &mut Rewriter<F>,
        clear: impl FnMut(&[u8], usize) -> Result<usize, Failure>,
        to: &mut Writer<'_>,
    ) -> impl Future<Output = Result<Rewritten, Failure>> {
        self.buffer.rewrite(message, rewriter, clear, self.from, to)
    }

    /// The same for a frame of any size. See [`Buffer::rewrite_piecewise`].
    pub async fn rewrite_piecewise(
        &mut self,
        message: PaddedRewrite,
        max_growth: impl Fn(&ChunkedSelect) -> isize,
        edit: impl FnMut(&mut Field<'_, '_>) -> Result<(), Failure>,
        to: &mut Writer<'_>,
    ) -> Result<Vec<u8>, Failure> {
        self.buffer.rewrite_piecewise(message, max_growth, edit, self.from, to).await
    }

    /// Reads the frame in pieces. See [`Buffer::read`].
    pub async fn read<T>(
        &mut self,
        skipped: usize,
        next: impl FnMut(&mut Window<'_>) -> Result<Option<T>, Failure>,
    ) -> Result<T, Failure> {
        self.buffer.read(self.from, skipped, next).await
    }

    /// Drops the frame.
    pub async fn skip(&mut self) -> Result<(), Failure> {
        self.buffer.skip(self.from).await
    }
}

/// The length of the frame with this start, its prefix included. Recognizes other protocols.
fn length(start: &[u8], kind: FrameKind, limit: usize, peer: Side) -> Result<usize, Failure> {
    frame::length(start, kind, limit).map(|len| len + PREFIX).map_err(|error| {
        match (peer, start.first_chunk::<PREFIX>()) {
            (Side::Client, Some([0x16, 3, ..])) => Violation::TlsClient.into(),
            (Side::Client, Some(b"GET " | b"POST" | b"HEAD" | b"PUT ")) => Violation::HttpClient.into(),
            (Side::Cluster, Some([0x15, 3, ..])) => Violation::TlsCluster.into(),
            (Side::Cluster, Some(b"HTTP" | b"SSH-")) => Violation::OtherCluster.into(),
            _ if error.kind == DecodeErrorKind::FrameTooLarge => Failure::Message(limit),
            _ => Failure::Decode(error),
        }
    })
}

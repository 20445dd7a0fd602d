//! Reads a connection's requests. A Produce request can have any size, and only one of its batches is held at a time.

use crate::config::Limits;
use crate::config::limits::DEFAULT_BUFFER_LEN;
use crate::failure::{Failure, RefusalError, Side};
use crate::transport::memory::{Pool, Share, transfer};
use kafka_view::Window;
use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, DuplexStream, ReadHalf};

/// The window has room for a header or a name of the greatest length, and the fields around it.
pub const WINDOW_LEN: usize = 33 << 10;

pub struct Requests<'w> {
    from: ReadHalf<DuplexStream>,
    pub window: Window<'w>,
    /// The length of the current request's body.
    pub body_len: usize,
    pub limits: Limits,
    pool: Arc<Pool>,
}

/// Bytes of a request, with their memory if they are many.
pub struct Held {
    pub bytes: Vec<u8>,
    pub _share: Option<Share>,
}

impl<'w> Requests<'w> {
    pub fn new(from: ReadHalf<DuplexStream>, memory: &'w mut [u8], limits: Limits, pool: Arc<Pool>) -> Self {
        Requests { from, window: Window::new(memory), body_len: 0, limits, pool }
    }

    /// Reads the header of the next request. `None` at the end of the connection.
    pub async fn next(&mut self) -> Result<Option<RequestPreamble>, Failure> {
        if self.window.unread().is_empty() {
            // An idle client may stay for as long as it likes.
            match self.from.read(self.window.space()).await {
                Ok(len @ 1..) => self.window.filled(len),
                _ => return Ok(None),
            }
        }
        while self.window.unread().len() < PREFIX {
            self.more().await?;
        }
        // The session has applied the limit.
        let len = frame::length(self.window.unread(), FrameKind::Request, i32::MAX as usize)?;
        self.window.consume(PREFIX);
        loop {
            let content = self.window.unread().get(..len).unwrap_or(self.window.unread());
            match RequestHeaderView::split(content) {
                Ok((_, body)) => {
                    let (request, header_len) = (RequestHeaderView::preamble(content)?, content.len() - body.len());
                    self.window.consume(header_len);
                    self.body_len = len - header_len;
                    return Ok(Some(request));
                }
                Err(error) if error.is_incomplete() && content.len() < len => self.more().await?,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Receives at least one more byte into the window.
    pub async fn more(&mut self) -> Result<(), Failure> {
        if self.window.space().is_empty() {
            return Err(RefusalError::TooLarge.into());
        }
        let len = transfer(Side::Client, self.limits.stall(), None, self.from.read(self.window.space())).await?;
        self.window.filled(len);
        if len == 0 { Err(Failure::Cut(Side::Client)) } else { Ok(()) }
    }

    /// The whole body of the current request.
    pub async fn body(&mut self) -> Result<Held, Failure> {
        if self.body_len > self.limits.buffer {
            return Err(Failure::Buffer(self.limits.buffer));
        }
        self.take(self.body_len).await
    }

    /// The next `len` bytes.
    pub async fn take(&mut self, len: usize) -> Result<Held, Failure> {
        let share = if len > DEFAULT_BUFFER_LEN / 2 { Some(self.pool.take(len).await?) } else { None };
        let mut bytes = Vec::with_capacity(len);
        bytes.extend_from_slice(self.window.unread().get(..len).unwrap_or(self.window.unread()));
        self.window.consume(bytes.len());
        while bytes.len() < len {
            let mut rest = (&mut self.from).take((len - bytes.len()) as u64);
            if transfer(Side::Client, self.limits.stall(), share.as_ref(), rest.read_buf(&mut bytes)).await? == 0 {
                return Err(Failure::Cut(Side::Client));
            }
        }
        Ok(Held { bytes, _share: share })
    }

    /// Drops the next `len` bytes.
    pub async fn skip(&mut self, mut len: usize) -> Result<(), Failure> {
        loop {
            let skipped = len.min(self.window.unread().len());
            self.window.consume(skipped);
            len -= skipped;
            if len == 0 {
                return Ok(());
            }
            self.more().await?;
        }
    }
}

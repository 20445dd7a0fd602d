//! Reads a connection's requests. A Produce request can have any size, because its batches are read one at a time.

use crate::config::Limits;
use crate::config::limits::DEFAULT_BUFFER_LEN;
use crate::failure::{Failure, RefusalError, Side};
use crate::transport::memory::{Pool, Share, transfer};
use kafka_view::Window;
use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, DuplexStream, ReadHalf};

/// The size of the read buffer. It fits the longest request header or topic name, together with the fields around it.
pub const WINDOW_LEN: usize = 33 << 10;

/// Reads the requests of one connection through a window of fixed size.
pub struct RequestReader<'w> {
    from: ReadHalf<DuplexStream>,
    pub window: Window<'w>,
    /// The length of the current request's body.
    pub body_len: usize,
    pub limits: Limits,
    pool: Arc<Pool>,
}

/// Bytes that were read from a request. A large buffer keeps its reservation in the memory pool until it is dropped.
pub struct BufferedBytes {
    pub bytes: Vec<u8>,
    pub _share: Option<Share>,
}

impl<'w> RequestReader<'w> {
    pub fn new(from: ReadHalf<DuplexStream>, memory: &'w mut [u8], limits: Limits, pool: Arc<Pool>) -> Self {
        RequestReader { from, window: Window::new(memory), body_len: 0, limits, pool }
    }

    /// Reads the header of the next request. Returns `None` at the end of the connection.
    pub async fn read_next_header(&mut self) -> Result<Option<RequestPreamble>, Failure> {
        if self.window.unread().is_empty() {
            // This read has no timeout, because a client may be idle between requests for any length of time.
            match self.from.read(self.window.space()).await {
                Ok(len @ 1..) => self.window.filled(len),
                _ => return Ok(None),
            }
        }
        while self.window.unread().len() < PREFIX {
            self.read_more().await?;
        }
        // The session has already checked the request's size.
        let len = frame::length(self.window.unread(), FrameKind::Request, i32::MAX as usize)?;
        self.window.consume(PREFIX);
        loop {
            let content = self.window.unread().get(..len).unwrap_or(self.window.unread());
            match RequestHeaderView::split(content) {
                Ok((_, body)) => {
                    let request = RequestHeaderView::preamble(content)?;
                    let header_len = content.len() - body.len();
                    self.window.consume(header_len);
                    self.body_len = len - header_len;
                    return Ok(Some(request));
                }
                Err(error) if error.is_incomplete() && content.len() < len => self.read_more().await?,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Receives at least one more byte into the window.
    pub async fn read_more(&mut self) -> Result<(), Failure> {
        if self.window.space().is_empty() {
            return Err(RefusalError::TooLarge.into());
        }
        let len = transfer(Side::Client, self.limits.stall(), None, self.from.read(self.window.space())).await?;
        self.window.filled(len);
        if len == 0 { Err(Failure::Cut(Side::Client)) } else { Ok(()) }
    }

    /// Reads the whole body of the current request.
    pub async fn read_body(&mut self) -> Result<BufferedBytes, Failure> {
        if self.body_len > self.limits.buffer {
            return Err(Failure::Buffer(self.limits.buffer));
        }
        self.read_bytes(self.body_len).await
    }

    /// Reads the next `len` bytes.
    pub async fn read_bytes(&mut self, len: usize) -> Result<BufferedBytes, Failure> {
        let share = if len > DEFAULT_BUFFER_LEN / 2 { Some(self.pool.take(len).await?) } else { None };
        let mut bytes = Vec::with_capacity(len);
        bytes.extend_from_slice(self.window.unread().get(..len).unwrap_or(self.window.unread()));
        self.window.consume(bytes.len());
        while bytes.len() < len {
            let mut rest = (&mut self.from).take((len - bytes.len()) as u64);
            let read_len =
                transfer(Side::Client, self.limits.stall(), share.as_ref(), rest.read_buf(&mut bytes)).await?;
            if read_len == 0 {
                return Err(Failure::Cut(Side::Client));
            }
        }
        Ok(BufferedBytes { bytes, _share: share })
    }

    /// Discards the next `len` bytes.
    pub async fn skip(&mut self, mut len: usize) -> Result<(), Failure> {
        loop {
            let skipped = len.min(self.window.unread().len());
            self.window.consume(skipped);
            len -= skipped;
            if len == 0 {
                return Ok(());
            }
            self.read_more().await?;
        }
    }
}

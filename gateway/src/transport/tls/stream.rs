//! A TLS connection that keeps little memory for a peer that does not read.

use super::MAX_RECORD_LEN;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio_rustls::TlsStream;

/// What any write may encrypt at once. If the socket does not take it, it stays in memory.
const MIN_WRITE_LEN: usize = 4 << 10;

/// Larger writes save system calls.
const MAX_WRITE_LEN: usize = 4 * MAX_RECORD_LEN;

/// The bytes that all connections share for larger writes.
static SHARED: Semaphore = Semaphore::const_new(512 << 10);

pub struct Stream {
    tls: TlsStream<TcpStream>,
    /// Held until the socket has taken a larger write.
    share: Option<SemaphorePermit<'static>>,
}

impl Stream {
    pub(super) fn new(tls: impl Into<TlsStream<TcpStream>>) -> Self {
        Stream { tls: tls.into(), share: None }
    }

    /// The name that the client has sent as SNI.
    pub fn server_name(&self) -> Option<&str> {
        match &self.tls {
            TlsStream::Server(stream) => stream.get_ref().1.server_name(),
            TlsStream::Client(_) => None,
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tls).poll_read(context, to)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.as_mut().poll_flush(context))?;
        let wanted = bytes.len().min(MAX_WRITE_LEN);
        if wanted > MIN_WRITE_LEN {
            self.share = u32::try_from(wanted).ok().and_then(|wanted| SHARED.try_acquire_many(wanted).ok());
        }
        let most = if self.share.is_some() { wanted } else { MIN_WRITE_LEN };
        Pin::new(&mut self.tls).poll_write(context, bytes.get(..most).unwrap_or(bytes))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.tls).poll_flush(context))?;
        self.share = None;
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tls).poll_shutdown(context)
    }
}

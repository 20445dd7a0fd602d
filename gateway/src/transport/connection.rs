//! Connections with and without TLS, and their two directions.

use socket2::{SockRef, TcpKeepalive};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio_util::either::Either::{self, Left, Right};

/// A connection that changes the bytes on their way, such as TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Sync + Unpin> Stream for S {}

/// A plain connection, or another one.
pub type Connection = Either<TcpStream, Box<dyn Stream>>;

/// What a peer sends.
pub type Input = Either<OwnedReadHalf, ReadHalf<Box<dyn Stream>>>;

/// What a peer receives.
pub type Output = Either<OwnedWriteHalf, WriteHalf<Box<dyn Stream>>>;

pub fn plain(stream: TcpStream) -> Connection {
    Left(stream)
}

pub fn wrapped(stream: impl Stream + 'static) -> Connection {
    Right(Box::new(stream))
}

/// The two directions of a connection.
pub fn split(connection: Connection) -> (Input, Output) {
    match connection {
        Left(plain) => {
            let (from, to) = plain.into_split();
            (Left(from), Left(to))
        }
        Right(other) => {
            let (from, to) = tokio::io::split(other);
            (Right(from), Right(to))
        }
    }
}

/// Reverses [`split`]. The directions have to be of the same connection.
pub fn unsplit(input: Input, output: Output) -> Option<Connection> {
    match (input, output) {
        (Left(from), Left(to)) => from.reunite(to).ok().map(Left),
        (Right(from), Right(to)) if from.is_pair_of(&to) => Some(Right(from.unsplit(to))),
        _ => None,
    }
}

/// Makes a new connection send short messages at once, and end when its peer has vanished.
pub fn set_up(stream: &TcpStream) -> io::Result<()> {
    /// The silence before the first question to the peer, and the time between questions.
    const KEEPALIVE: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(10));
    stream.set_nodelay(true)?;
    SockRef::from(stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE.0).with_interval(KEEPALIVE.1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn connections_notice_that_the_peer_has_vanished() {
        let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(socket.local_addr().unwrap()).await.unwrap();
        set_up(&stream).unwrap();
        assert!(SockRef::from(&stream).keepalive().unwrap() && stream.nodelay().unwrap());
    }
}

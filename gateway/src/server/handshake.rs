//! What comes before a client's first request: the PROXY header, TLS and SNI.

use crate::listener::Listener;
use crate::sync::lock;
use crate::transport::connection::{Connection, plain, set_up, wrapped};
use crate::transport::{proxy, tls};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A load balancer's TCP check, for example.
    #[error("closed without a request")]
    Silent,
    #[error("the client did not finish the {0}")]
    TimedOut(&'static str),
    #[error(transparent)]
    Proxy(#[from] proxy::Error),
    #[error("{}", tls::explain(.0, tls::Peer::Client))]
    Tls(io::Error),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Who is connecting. A handshake fills in what it learns, even if it then fails.
pub struct Client {
    /// A PROXY header replaces it.
    pub address: SocketAddr,
    pub certificate: Option<tls::Certificate>,
}

/// Returns the connection, and the node that it names by SNI.
pub async fn handshake(
    listener: &Listener,
    tls: Option<Arc<tls::Acceptor>>,
    mut stream: TcpStream,
    client: &mut Client,
) -> Result<(Connection, Option<i32>), Error> {
    let start = Instant::now();
    let limits = listener.limits();
    let left = |limit: Duration| limit.saturating_sub(start.elapsed());
    let first_byte_timeout = if tls.is_some() { limits.connect().min(limits.handshake()) } else { limits.connect() };
    let first = peek(&stream, left(first_byte_timeout)).await?;
    if listener.config.proxy_protocol {
        let header = timeout(left(first_byte_timeout), proxy::read_header(&mut stream)).await;
        client.address = header.map_err(|_| Error::TimedOut("PROXY header"))??.unwrap_or(client.address);
        peek(&stream, left(first_byte_timeout)).await?;
    } else if proxy::is_header(&first) {
        return Err(proxy::Error::Unexpected.into());
    }
    set_up(&stream)?;
    let Some(tls) = tls else { return Ok((plain(stream), None)) };
    let accepted = timeout(left(limits.handshake()), Box::pin(tls.accept(stream, &mut client.certificate))).await;
    let stream =
        accepted.map_err(|_| Error::TimedOut("TLS handshake within limits.handshake_seconds"))?.map_err(Error::Tls)?;
    let node = stream.server_name().and_then(|name| lock(&listener.endpoint).node_named(name));
    Ok((wrapped(stream), node))
}

/// Waits for bytes, and leaves them in the socket. Those that have not arrived are 0.
async fn peek(stream: &TcpStream, limit: Duration) -> Result<[u8; proxy::SIGNATURE_LEN], Error> {
    let mut bytes = [0; proxy::SIGNATURE_LEN];
    match timeout(limit, stream.peek(&mut bytes)).await {
        Ok(Ok(1..)) => Ok(bytes),
        _ => Err(Error::Silent),
    }
}

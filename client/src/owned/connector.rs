//! The connectors of a [`Client`], for tunnels and other TLS libraries.

use super::client::Client;
#[cfg(feature = "tokio")]
use super::runtime::{BoxedAsyncStream, Tokio};
use crate::adapters::{BoxedStream, StdConnector, StdStream};
use std::boxed::Box;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
#[cfg(feature = "tokio")]
use {std::string::String, tokio::io::AsyncRead, tokio::io::AsyncWrite};

/// The connector of blocking clients and outboxes.
impl Client {
    /// Makes the blocking clients and the outboxes connect through your own code, for a tunnel or another TLS library.
    ///
    /// ```no_run
    /// use std::net::TcpStream;
    ///
    /// // `ssh -L 19092:kafka-1:9092 -L 29092:kafka-2:9092` forwards one local port to each broker.
    /// let through_tunnel = |host: &str, _port: u16| match host {
    ///     "kafka-1" => TcpStream::connect("localhost:19092"),
    ///     "kafka-2" => TcpStream::connect("localhost:29092"),
    ///     _ => Err(std::io::Error::other("the tunnel has no port for this host")),
    /// };
    /// let client = kafka_view_client::Client::new("kafka-1:9092").connector(through_tunnel, |_host, stream| Ok(stream));
    /// ```
    ///
    /// `open` gets the host and the port of a bootstrap server or a broker, and returns a connection that leads there. It runs on
    /// a thread of its own, so it may block, for example for a proxy's handshake. The client stops waiting for it after
    /// [`connect_timeout_ms`](crate::Config::connect_timeout_ms), but cannot end it. So give `open` timeouts of its own, such as
    /// `TcpStream::connect_timeout` for each of a host's addresses.
    ///
    /// `wrap` gets the same host and that connection, which is non-blocking by then. It must not block, and its stream has to pass
    /// on `WouldBlock`, as `rustls::StreamOwned` does.
    ///
    /// [`tls`](Self::tls) still applies, on top of your stream. The client cannot tell whether a connector encrypts, so without
    /// `tls`, PLAIN and OAUTHBEARER need [`allow_plaintext_secrets`](Self::allow_plaintext_secrets), even on loopback.
    ///
    /// After [`tokio`](Self::tokio), only an outbox uses this connector. Creating another client fails until you have set an async
    /// connector too.
    pub fn connector<S: Read + Write + Send + 'static>(
        mut self,
        open: impl Fn(&str, u16) -> io::Result<TcpStream> + Send + Sync + 'static,
        wrap: impl Fn(&str, StdStream) -> io::Result<S> + Send + Sync + 'static,
    ) -> Self {
        let wrap = move |host: &str, tcp: StdStream| Ok(Box::new(wrap(host, tcp)?) as BoxedStream);
        self.settings.std_connector = Some(StdConnector { open: Arc::new(open), wrap: Arc::new(wrap) });
        self
    }
}

/// The connector of async clients.
#[cfg(feature = "tokio")]
impl Client<Tokio> {
    /// Makes the async clients connect through your own code, for a tunnel or another TLS library.
    ///
    /// This example needs the crate `tokio`.
    ///
    /// ```no_run
    /// let client = kafka_view_client::Client::new("kafka-1:9092").tokio().connector(|host, port| async move {
    ///     let stream = tokio::net::TcpStream::connect((host, port)).await?;
    ///     stream.set_nodelay(true)?;
    ///     Ok(stream) // or a TLS stream on top of it
    /// });
    /// ```
    ///
    /// `connect` gets the host and the port of a bootstrap server or a broker, and returns a stream that leads there. See
    /// [`TokioNetwork::with_connector`](crate::adapters::TokioNetwork::with_connector) for the options that its socket should have.
    ///
    /// [`tls`](Self::tls) still applies, on top of your stream. The client cannot tell whether a connector encrypts, so without
    /// `tls`, PLAIN and OAUTHBEARER need [`allow_plaintext_secrets`](Self::allow_plaintext_secrets), even on loopback.
    ///
    /// An outbox connects from its own thread, which has no runtime. Opening one fails unless you have also set a blocking
    /// connector, before [`tokio`](Client::tokio).
    pub fn connector<F, S>(mut self, connect: impl Fn(String, u16) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = io::Result<S>> + Send + 'static,
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        self.settings.tokio_connector = Some(Arc::new(move |host, port| {
            let attempt = connect(host, port);
            Box::pin(async { Ok(Box::new(attempt.await?) as BoxedAsyncStream) })
        }));
        self
    }
}

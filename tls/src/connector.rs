//! Opens a connection, and runs the handshake on it.

use crate::buffer::SocketBuffer;
use crate::chain::Requirements;
use crate::config::{DatePolicy, TlsConfig};
use crate::error::{ConfigError, handshake_cause};
use crate::provider::Provider;
use crate::stream::TlsStream;
use crate::transport::Transport;
use crate::verifier::Verifier;
use core::fmt;
use core::time::Duration;
use embedded_tls::TlsContext;
use kafka_view_client::adapters::{Buffering, Clock, Connector};
use kafka_view_client::{Address, NetworkError};
use rustls_pki_types::{ServerName, UnixTime};

/// A [`Connector`] that adds TLS 1.3 to another one. The [crate's front page](crate) has an example.
///
/// The handshake's arithmetic does not yield, so it blocks the executor, for seconds on a Cortex-M0.
pub struct TlsConnector<'a, C, K, R, const SOCKETS: usize = 1> {
    inner: C,
    config: TlsConfig<'a>,
    clock: K,
    random: R,
    buffers: heapless::Vec<SocketBuffer<'a>, SOCKETS>,
}

impl<'a, C: Connector, K: Clock, R: FnMut(&mut [u8]), const SOCKETS: usize> TlsConnector<'a, C, K, R, SOCKETS> {
    /// Wraps the connector `inner`.
    ///
    /// - `clock` supplies the date, against which certificates are checked.
    /// - `random` fills a slice from a cryptographically secure generator. The secrecy of every connection depends on it.
    /// - `buffers` has one buffer for each socket. [`BUFFER_LEN`](crate::BUFFER_LEN) bytes hold any record. A producer
    ///   may use less, as long as the broker's handshake and each of its responses fit.
    ///
    /// # Errors
    ///
    /// A root CA is missing or is not in DER, a buffer is too small, or `random` repeats itself.
    pub fn new(
        inner: C,
        config: TlsConfig<'a>,
        clock: K,
        mut random: R,
        buffers: [&'a mut [u8]; SOCKETS],
    ) -> Result<Self, ConfigError> {
        config.validate()?;
        check_generator(&mut random)?;
        let buffers = buffers.into_iter().map(SocketBuffer::new).collect::<Option<_>>();
        let buffers = buffers.ok_or(ConfigError::BufferTooSmall)?;
        Ok(TlsConnector { inner, config, clock, random, buffers })
    }

    /// The date for checking certificates, or `None` if their expiry may go unchecked.
    fn date(&mut self) -> Result<Option<UnixTime>, NetworkError> {
        let Some(unix_ms) = self.clock.now().unix_ms else {
            return match self.config.date_policy {
                DatePolicy::Required => Err(NetworkError::TlsNoDate),
                DatePolicy::Optional => Ok(None),
            };
        };
        let since_1970 = Duration::from_millis(u64::try_from(unix_ms).unwrap_or(0));
        Ok(Some(UnixTime::since_unix_epoch(since_1970)))
    }
}

impl<'a, C, K, R, const SOCKETS: usize> Connector for TlsConnector<'a, C, K, R, SOCKETS>
where
    C: Connector + 'a,
    K: Clock,
    R: FnMut(&mut [u8]),
{
    type Stream = TlsStream<'a, C>;

    const BUFFERING: Buffering = Buffering::Buffered;

    fn classify_error(error: NetworkError) -> NetworkError {
        error
    }

    async fn connect(&mut self, socket: usize, address: Address<'_>) -> Result<Self::Stream, NetworkError> {
        // Certificates and SNI have no dot at the end of a name.
        let host = address.host.strip_suffix('.').unwrap_or(address.host);
        let name = ServerName::try_from(host).map_err(|_| NetworkError::TlsWrongName)?;
        let hello = client_hello(host, &name);
        let requirements = Requirements { roots: self.config.roots, name, date: self.date()? };

        let buffer = self.buffers.get(socket).ok_or(NetworkError::Other)?;
        let transport = Transport::new(self.inner.connect(socket, address).await?, buffer.receive_len());
        let mut connection = buffer.lend(transport).ok_or(NetworkError::Other)?;

        let mut provider = Provider::new(&mut self.random, Verifier::new(requirements), self.config.identity);
        let result = connection.as_mut().open(TlsContext::new(&hello, &mut provider)).await;
        let client_auth = provider.client_auth();
        let verifier = provider.into_verifier();
        match result {
            Ok(()) if verifier.is_authenticated() => Ok(TlsStream::new(connection, client_auth)),
            Ok(()) => Err(NetworkError::TlsUnauthenticated),
            Err(error) => Err(verifier.failure().unwrap_or(client_auth.explain(handshake_cause(error)))),
        }
    }

    async fn disconnect(&mut self, socket: usize, stream: Option<Self::Stream>) {
        let inner_stream = match stream {
            Some(stream) => stream.close().await,
            None => None,
        };
        self.inner.disconnect(socket, inner_stream).await;
    }
}

impl<C, K, R, const SOCKETS: usize> fmt::Debug for TlsConnector<'_, C, K, R, SOCKETS> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsConnector").field("config", &self.config).finish_non_exhaustive()
    }
}

/// The settings that embedded-tls puts into the ClientHello.
fn client_hello<'a>(host: &'a str, name: &ServerName<'_>) -> embedded_tls::TlsConfig<'a> {
    let mut hello = embedded_tls::TlsConfig::new();
    if cfg!(feature = "rsa") {
        hello = hello.enable_rsa_signatures();
    }
    // RFC 6066 forbids IP addresses in SNI.
    if let ServerName::DnsName(_) = name {
        hello = hello.with_server_name(host);
    }
    hello
}

/// Notices a generator that is switched off, or a placeholder. With constant bytes, choosing a key could loop forever.
fn check_generator(random: &mut impl FnMut(&mut [u8])) -> Result<(), ConfigError> {
    let mut first = [0; 16];
    let mut second = [0; 16];
    random(&mut first);
    random(&mut second);
    if first == second { Err(ConfigError::NotRandom) } else { Ok(()) }
}

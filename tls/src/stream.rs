//! A connection after its handshake.

use crate::buffer::LentConnection;
use crate::error::{ClientAuth, alert_cause, stream_cause};
use crate::record::{ALERT, APPLICATION_DATA, HANDSHAKE, split_plaintext};
use crate::transport::Transport;
use core::fmt;
use embedded_io_async::{ErrorType, Read, Write};
use embedded_tls::TlsError;
use kafka_view_client::NetworkError;
use kafka_view_client::adapters::Connector;

/// A connection of a [`TlsConnector`](crate::TlsConnector).
///
/// `read` is cancel-safe. Canceling `write` or `flush` ends the connection. After an error, the stream keeps
/// failing in the same way.
pub struct TlsStream<'a, C: Connector + 'a> {
    connection: LentConnection<'a, Transport<C>>,
    /// An error once the connection has ended. It is also an error during each write, in case the write is canceled: embedded-tls
    /// would then encrypt the next record with the same nonce.
    health: Result<(), NetworkError>,
    client_auth: ClientAuth,
}

impl<'a, C: Connector> TlsStream<'a, C> {
    pub(crate) fn new(connection: LentConnection<'a, Transport<C>>, client_auth: ClientAuth) -> Self {
        TlsStream { connection, health: Ok(()), client_auth }
    }

    /// Sends `close_notify`, and returns the stream below. A failed connection is only dropped.
    pub(crate) async fn close(self) -> Option<C::Stream> {
        self.health.ok()?;
        Some(self.connection.close().await.into_stream())
    }

    async fn read_application_data(&mut self, out: &mut [u8]) -> Result<usize, NetworkError> {
        loop {
            // This is what remains of one record's plaintext, with its content type and padding. `cipher.rs` explains why.
            let mut plaintext = self.connection.as_mut().read_buffered().await.map_err(stream_cause)?;
            let (content_type, content) = split_plaintext(plaintext.peek_all()).ok_or(NetworkError::Closed)?;
            if content_type != ALERT {
                self.client_auth = ClientAuth::Settled;
            }
            match content_type {
                APPLICATION_DATA if !content.is_empty() => {
                    let len = out.len().min(content.len());
                    return Ok(plaintext.pop_into(out.get_mut(..len).unwrap_or_default()));
                }
                // Session tickets are of no use without resumption. After a KeyUpdate, the next record cannot be decrypted, and
                // the client connects again.
                APPLICATION_DATA | HANDSHAKE => plaintext.pop_all(),
                ALERT => return Err(alert_cause(content)),
                _ => return Err(NetworkError::Closed),
            };
        }
    }

    fn begin_write(&mut self) -> Result<(), NetworkError> {
        self.health?;
        self.health = Err(NetworkError::Closed);
        Ok(())
    }

    fn end_write<T>(&mut self, result: Result<T, TlsError>) -> Result<T, NetworkError> {
        let result = result.map_err(|error| self.client_auth.explain(stream_cause(error)));
        self.health = result.as_ref().map(|_| ()).map_err(|error| *error);
        result
    }
}

impl<C: Connector> ErrorType for TlsStream<'_, C> {
    type Error = NetworkError;
}

impl<C: Connector> Read for TlsStream<'_, C> {
    async fn read(&mut self, out: &mut [u8]) -> Result<usize, NetworkError> {
        self.health?;
        if out.is_empty() {
            return Ok(0);
        }
        let result = self.read_application_data(out).await.map_err(|cause| self.client_auth.explain(cause));
        result.inspect_err(|error| self.health = Err(*error))
    }
}

impl<C: Connector> Write for TlsStream<'_, C> {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, NetworkError> {
        self.begin_write()?;
        let result = self.connection.as_mut().write(bytes).await;
        self.end_write(result)
    }

    async fn flush(&mut self) -> Result<(), NetworkError> {
        self.begin_write()?;
        let result = self.connection.as_mut().flush().await;
        self.end_write(result)
    }
}

impl<C: Connector> fmt::Debug for TlsStream<'_, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsStream").field("health", &self.health).finish_non_exhaustive()
    }
}

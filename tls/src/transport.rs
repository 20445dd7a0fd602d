//! The stream below embedded-tls. It checks each record's header, and makes reading cancel-safe.
//!
//! embedded-tls reads a record's header into its future, and then asks for the whole body in one call. If that future is
//! dropped, the header is lost. So the transport keeps the header, and returns from the second call only when the body is
//! complete. After a cancellation, embedded-tls asks for a header again and gets the same one. It then offers the same part of its
//! buffer, where the start of the body is still in place. This needs no second buffer.
//!
//! During the handshake, embedded-tls gets other headers than the server has sent, because it needs each message in one record. The
//! transport joins the fragments of the ServerHello, and `reassembly.rs` those of the encrypted messages. That part need not be
//! cancel-safe, because canceling a handshake drops the connection.

use crate::buffer::MAX_RECORD_LEN;
use crate::cipher::AFTER_HANDSHAKE;
use crate::error::TransportError;
use crate::reassembly::Reassembly;
use crate::record::{self, HEADER_LEN, MESSAGE_HEADER_LEN, message_len};
use crate::record::{ALERT, APPLICATION_DATA, CHANGE_CIPHER_SPEC, HANDSHAKE, LEGACY_VERSION};
use embedded_io_async::{ErrorType, Read, Write};
use kafka_view_client::adapters::{Buffering, Connector};

/// How far the handshake has come, judging by the records that have passed.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    /// The server has yet to answer, which it does in plaintext.
    AwaitingServerHello,
    /// The ServerHello has begun with this message header.
    InServerHello([u8; MESSAGE_HEADER_LEN]),
    /// The first encrypted record comes next.
    AwaitingEncryptedExtensions,
    /// The server is sending its encrypted handshake messages.
    AwaitingServerFinished,
    /// The client has written again, which it does only to end the handshake or to abort it.
    Established,
}

pub(crate) struct Transport<C: Connector> {
    stream: C::Stream,
    /// The length of the receive buffer of embedded-tls.
    buffer_len: usize,
    phase: Phase,
    record: IncomingRecord,
    /// Whether embedded-tls has just taken a header, so that its next read is for the body.
    is_header_taken: bool,
}

/// The record that is arriving.
#[derive(Default)]
struct IncomingRecord {
    header: [u8; HEADER_LEN],
    header_received: usize,
    body_received: usize,
}

impl<C: Connector> Transport<C> {
    pub fn new(stream: C::Stream, buffer_len: usize) -> Self {
        let record = IncomingRecord::default();
        Transport { stream, buffer_len, phase: Phase::AwaitingServerHello, record, is_header_taken: false }
    }

    pub fn into_stream(self) -> C::Stream {
        self.stream
    }

    /// Returns the next header for embedded-tls.
    async fn present_header(&mut self) -> Result<[u8; HEADER_LEN], TransportError> {
        while self.receive_header().await? == CHANGE_CIPHER_SPEC {
            self.skip_change_cipher_spec().await?;
        }
        let header = match (self.phase, self.record.header) {
            (Phase::Established, [content_type, _, minor, high, low]) => {
                Some([content_type, AFTER_HANDSHAKE, minor, high, low])
            }
            (_, [HANDSHAKE, ..]) => {
                let mut message_header = [0; MESSAGE_HEADER_LEN];
                self.receive_hello_fragments(&mut message_header).await?;
                self.phase = Phase::InServerHello(message_header);
                message_len(&message_header).and_then(|len| record::header(HANDSHAKE, len))
            }
            (_, [APPLICATION_DATA, ..]) => record::header(APPLICATION_DATA, self.buffer_len),
            (_, alert) => Some(alert),
        };
        header.ok_or(TransportError::BufferTooSmall)
    }

    /// Supplies the body for the header that embedded-tls has taken.
    async fn present_body(&mut self, out: &mut [u8]) -> Result<(), TransportError> {
        let reassembly = match self.phase {
            Phase::AwaitingServerHello | Phase::Established => return self.receive_body(out).await,
            Phase::InServerHello(message_header) => return self.finish_server_hello(message_header, out).await,
            _ if out.len() != self.buffer_len => None,
            Phase::AwaitingEncryptedExtensions => Reassembly::start(out),
            Phase::AwaitingServerFinished => Reassembly::resume(out),
        };
        let mut reassembly = reassembly.ok_or(TransportError::UnexpectedRead)?;
        let body = reassembly.reserve_record(self.record.body_len()).ok_or(TransportError::BufferTooSmall)?;
        self.phase = Phase::AwaitingServerFinished;
        self.receive_body(body).await
    }

    async fn finish_server_hello(
        &mut self,
        message_header: [u8; MESSAGE_HEADER_LEN],
        out: &mut [u8],
    ) -> Result<(), TransportError> {
        let (start, rest) = out.split_first_chunk_mut().ok_or(TransportError::UnexpectedRead)?;
        *start = message_header;
        self.receive_hello_fragments(rest).await?;
        // The keys change after this message, so it has to end its record.
        if self.record.body_remaining() > 0 {
            return Err(TransportError::InvalidRecord);
        }
        self.phase = Phase::AwaitingEncryptedExtensions;
        Ok(())
    }

    /// Fills `out` from as many plaintext handshake records as it takes.
    async fn receive_hello_fragments(&mut self, mut out: &mut [u8]) -> Result<(), TransportError> {
        while !out.is_empty() {
            if self.receive_header().await? != HANDSHAKE {
                return Err(TransportError::InvalidRecord);
            }
            let (fragment, rest) = out.split_at_mut(out.len().min(self.record.body_remaining()));
            fill::<C>(&mut self.stream, fragment, &mut 0).await?;
            self.record.body_received += fragment.len();
            if self.record.body_remaining() == 0 {
                self.record = IncomingRecord::default();
            }
            out = rest;
        }
        Ok(())
    }

    /// This record means nothing in TLS 1.3. embedded-tls would read it into the buffer that holds the pending fragments.
    async fn skip_change_cipher_spec(&mut self) -> Result<(), TransportError> {
        let mut body = [0];
        self.receive_body(&mut body).await?;
        if body == [1] { Ok(()) } else { Err(TransportError::InvalidRecord) }
    }

    /// Completes the header of the current record, and returns its content type.
    async fn receive_header(&mut self) -> Result<u8, TransportError> {
        let IncomingRecord { header, header_received, .. } = &mut self.record;
        fill::<C>(&mut self.stream, header, header_received).await?;
        self.check_header()?;
        Ok(self.record.header[0])
    }

    /// Refuses plaintext once the keys are agreed. embedded-tls would act on it, although anyone on the path can send it.
    fn check_header(&self) -> Result<(), TransportError> {
        let is_expected = match (self.phase, self.record.header) {
            (Phase::AwaitingServerHello | Phase::InServerHello(_), header) => {
                matches!(header, [HANDSHAKE | ALERT, LEGACY_VERSION, ..])
            }
            (phase, [CHANGE_CIPHER_SPEC, _, _, 0, 1]) => phase != Phase::Established,
            (_, [APPLICATION_DATA, LEGACY_VERSION, LEGACY_VERSION, ..]) => true,
            _ => false,
        };
        let has_valid_len = (1..=MAX_RECORD_LEN).contains(&self.record.body_len());
        if is_expected && has_valid_len { Ok(()) } else { Err(TransportError::InvalidRecord) }
    }

    async fn receive_body(&mut self, out: &mut [u8]) -> Result<(), TransportError> {
        if out.len() != self.record.body_len() {
            return Err(TransportError::UnexpectedRead);
        }
        fill::<C>(&mut self.stream, out, &mut self.record.body_received).await?;
        self.record = IncomingRecord::default();
        Ok(())
    }
}

impl IncomingRecord {
    fn body_len(&self) -> usize {
        let [.., high, low] = self.header;
        u16::from_be_bytes([high, low]).into()
    }

    fn body_remaining(&self) -> usize {
        self.body_len() - self.body_received
    }
}

/// Reads until `buffer` is full. `received` counts its bytes, so that a canceled call can be continued.
async fn fill<C: Connector>(
    stream: &mut C::Stream,
    buffer: &mut [u8],
    received: &mut usize,
) -> Result<(), TransportError> {
    while let Some(space @ [_, ..]) = buffer.get_mut(*received..) {
        match stream.read(space).await.map_err(C::classify_error)? {
            0 => return Err(TransportError::Closed),
            len => *received += len,
        }
    }
    Ok(())
}

impl<C: Connector> ErrorType for Transport<C> {
    type Error = TransportError;
}

impl<C: Connector> Read for Transport<C> {
    async fn read(&mut self, out: &mut [u8]) -> Result<usize, TransportError> {
        // The flag is cleared before the first await, so the read after a cancellation is for the header again.
        if core::mem::take(&mut self.is_header_taken) {
            self.present_body(out).await?;
        } else {
            let header: &mut [u8; HEADER_LEN] = out.try_into().map_err(|_| TransportError::UnexpectedRead)?;
            *header = self.present_header().await?;
            self.is_header_taken = true;
        }
        Ok(out.len())
    }
}

impl<C: Connector> Write for Transport<C> {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, TransportError> {
        if self.phase == Phase::AwaitingServerFinished {
            self.phase = Phase::Established;
        }
        match self.stream.write(bytes).await.map_err(C::classify_error)? {
            0 => Err(TransportError::Closed), // `write_all` would panic
            len => Ok(len),
        }
    }

    async fn flush(&mut self) -> Result<(), TransportError> {
        if C::BUFFERING != Buffering::Unbuffered {
            self.stream.flush().await.map_err(C::classify_error)?;
        }
        Ok(())
    }
}

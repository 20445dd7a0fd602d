//! The stream below embedded-tls. It checks each record's header, and makes reading cancel-safe.
//!
//! embedded-tls reads a record's header into its future, and then asks for the whole body in one call. If that future is
//! dropped, the header is lost. So the transport keeps the header, and returns from the second call only when the body is
//! complete. After a cancellation, embedded-tls asks for a header again and gets the same one. It then offers the same part of its
//! buffer, where the start of the body is still in place. This needs no second buffer.

use crate::buffer::MAX_RECORD_LEN;
use crate::cipher::{AFTER_HANDSHAKE, ALERT, APPLICATION_DATA, HANDSHAKE, LEGACY_VERSION};
use crate::error::TransportError;
use embedded_io_async::{ErrorType, Read, Write};
use kafka_view_client::adapters::{Buffering, Connector};

const HEADER_LEN: usize = 5;
const CHANGE_CIPHER_SPEC: u8 = 20;

/// How far the handshake has come, judging by the records that have passed.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    /// The server has yet to answer, which it does in plaintext.
    AwaitingServerHello,
    /// The server is sending its encrypted handshake messages.
    AwaitingServerFinished,
    /// The client has written again, which it does only to end the handshake or to abort it.
    Established,
}

pub(crate) struct Transport<C: Connector> {
    stream: C::Stream,
    phase: Phase,
    record: IncomingRecord,
}

/// The record that is arriving.
#[derive(Default)]
struct IncomingRecord {
    header: [u8; HEADER_LEN],
    header_received: usize,
    /// Whether embedded-tls has just taken the header, so that its next read is for the body.
    is_header_taken: bool,
    body_received: usize,
}

impl<C: Connector> Transport<C> {
    pub fn new(stream: C::Stream) -> Self {
        let record = IncomingRecord::default();
        Transport { stream, phase: Phase::AwaitingServerHello, record }
    }

    pub fn into_stream(self) -> C::Stream {
        self.stream
    }

    async fn read_header(&mut self, out: &mut [u8]) -> Result<(), TransportError> {
        let IncomingRecord { header, header_received, .. } = &mut self.record;
        fill::<C>(&mut self.stream, header, header_received).await?;
        self.check_header()?;
        let out: &mut [u8; HEADER_LEN] = out.try_into().map_err(|_| TransportError::UnexpectedRead)?;
        *out = self.record.header;
        if self.phase == Phase::Established {
            out[1] = AFTER_HANDSHAKE;
        }
        self.record.is_header_taken = true;
        Ok(())
    }

    /// Refuses plaintext once the keys are agreed. embedded-tls would act on it, although anyone on the path can send it.
    fn check_header(&self) -> Result<(), TransportError> {
        let is_expected = match (self.phase, self.record.header) {
            (Phase::AwaitingServerHello, [HANDSHAKE | ALERT, LEGACY_VERSION, ..]) => true,
            (Phase::AwaitingServerHello, _) => false,
            (Phase::AwaitingServerFinished, [CHANGE_CIPHER_SPEC, ..]) => true,
            (_, [APPLICATION_DATA, LEGACY_VERSION, LEGACY_VERSION, ..]) => true,
            _ => false,
        };
        let has_valid_len = (1..=MAX_RECORD_LEN).contains(&self.record.body_len());
        if is_expected && has_valid_len { Ok(()) } else { Err(TransportError::InvalidRecord) }
    }

    async fn read_body(&mut self, out: &mut [u8]) -> Result<(), TransportError> {
        if out.len() != self.record.body_len() {
            return Err(TransportError::UnexpectedRead);
        }
        fill::<C>(&mut self.stream, out, &mut self.record.body_received).await?;
        self.record = IncomingRecord::default();
        if self.phase == Phase::AwaitingServerHello {
            self.phase = Phase::AwaitingServerFinished;
        }
        Ok(())
    }
}

impl IncomingRecord {
    fn body_len(&self) -> usize {
        let [.., high, low] = self.header;
        u16::from_be_bytes([high, low]).into()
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
        if core::mem::take(&mut self.record.is_header_taken) {
            self.read_body(out).await?;
        } else {
            self.read_header(out).await?;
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

//! One TLS connection over a non-blocking stream.

use super::tls::invalid;
use rustls::ClientConnection;
use std::boxed::Box;
use std::io::{self, ErrorKind, IoSlice, Read, Write};

/// Both directions advance the handshake. Unlike `rustls::Stream`, it reads while a write is blocked.
pub(super) struct Session(Box<ClientConnection>);

impl Session {
    pub fn new(connection: ClientConnection) -> Self {
        Session(connection.into())
    }

    /// Reads as many records as have arrived and fit, and continues an unfinished write.
    pub fn read(&mut self, stream: &mut (impl Read + Write), buffer: &mut [u8]) -> io::Result<usize> {
        let mut len = 0;
        while let Some(room @ [_, ..]) = buffer.get_mut(len..) {
            match self.read_some(stream, room) {
                Ok(count @ 1..) => len += count,
                end if len == 0 => return end,
                _ => break, // the next read finds the end or the error again
            }
        }
        Ok(len)
    }

    /// Accepts plaintext once the handshake is complete, and everything earlier has been written.
    pub fn write(&mut self, stream: &mut (impl Read + Write), pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.send(stream)?;
        while self.0.is_handshaking() {
            self.receive(stream)?;
            self.send(stream)?;
        }
        let len = self.0.writer().write_vectored(pieces)?;
        self.try_send(stream).map(|()| len)
    }

    fn read_some(&mut self, stream: &mut (impl Read + Write), buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            // If the broker has hung up, its alert says more than the failed write.
            let sent = self.try_send(stream);
            match self.0.reader().read(buffer) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return result,
            }
            match self.receive(stream) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return sent.and(Err(error)),
                result => result?,
            }
        }
    }

    fn receive(&mut self, stream: &mut (impl Read + Write)) -> io::Result<()> {
        let len = self.0.read_tls(stream);
        if let Err(error) = self.0.process_new_packets() {
            let _ = self.send(stream); // the alert, for the broker's log
            return Err(invalid(error));
        }
        if len? == 0 { Err(ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
    }

    fn send(&mut self, stream: &mut impl Write) -> io::Result<()> {
        while self.0.wants_write() {
            if self.0.write_tls(stream)? == 0 {
                return Err(ErrorKind::BrokenPipe.into());
            }
        }
        stream.flush()
    }

    fn try_send(&mut self, stream: &mut impl Write) -> io::Result<()> {
        self.send(stream).or_else(|error| if error.kind() == ErrorKind::WouldBlock { Ok(()) } else { Err(error) })
    }
}

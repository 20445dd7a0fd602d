//! Connections with or without TLS.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use tokio_rustls::rustls::{ClientConfig, ClientConnection, Connection, ServerConfig, ServerConnection};

/// A connection. Unlike with rustls's own stream, a full socket does not keep it from reading.
pub struct Wire {
    pub socket: TcpStream,
    pub tls: Option<Connection>,
}

impl Wire {
    pub fn client(socket: TcpStream, tls: Option<&Arc<ClientConfig>>) -> io::Result<Self> {
        let name = "127.0.0.1".try_into().unwrap();
        Self::new(socket, tls.map(|config| ClientConnection::new(config.clone(), name).unwrap().into()))
    }

    pub fn server(socket: TcpStream, tls: Option<&Arc<ServerConfig>>) -> io::Result<Self> {
        Self::new(socket, tls.map(|config| ServerConnection::new(config.clone()).unwrap().into()))
    }

    /// The SNI that a server has received.
    pub fn server_name(&self) -> Option<String> {
        let Some(Connection::Server(tls)) = &self.tls else { return None };
        tls.server_name().map(Into::into)
    }

    fn new(mut socket: TcpStream, mut tls: Option<Connection>) -> io::Result<Self> {
        tls.as_mut().map(|tls| tls.complete_io(&mut socket)).transpose()?;
        Ok(Wire { socket, tls })
    }
}

impl Read for Wire {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let Some(tls) = &mut self.tls else { return self.socket.read(buf) };
        loop {
            match tls.reader().read(buf) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return result,
            }
            tls.read_tls(&mut self.socket)?;
            tls.process_new_packets().map_err(io::Error::other)?;
        }
    }
}

impl Write for Wire {
    fn write(&mut self, buf: &[u8]) -> io::Result<usize> {
        self.flush()?;
        let Some(tls) = &mut self.tls else { return self.socket.write(buf) };
        let len = tls.writer().write(buf)?;
        // The bytes are taken. The next call reports an error.
        let _ = self.flush();
        Ok(len)
    }

    fn flush(&mut self) -> io::Result<()> {
        while let Some(tls) = self.tls.as_mut().filter(|tls| tls.wants_write()) {
            tls.write_tls(&mut self.socket)?;
        }
        Ok(())
    }
}

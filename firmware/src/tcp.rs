//! One TCP socket of smoltcp, as the [`Connector`] of a client. It polls instead of using interrupts.

use crate::network::{self, HOST};
use crate::nic::{MAX_WINDOW, Nic};
use crate::place;
use core::cell::RefCell;
use embassy_futures::yield_now;
use embedded_io_async::{ErrorKind, ErrorType, Read, Write};
use emulator::say;
use heapless::{String, format};
use kafka_view_client::adapters::Connector;
use kafka_view_client::{Address, NetworkError};
use smoltcp::iface::{Interface, SocketHandle, SocketSet, SocketStorage};
use smoltcp::socket::tcp::{Socket, SocketBuffer, State};

/// The first ephemeral port.
const FIRST_LOCAL_PORT: u16 = 49_152;

/// The bootstrap list for a broker on the computer that runs QEMU.
pub fn bootstrap(port: u16) -> String<24> {
    format!("{HOST}:{port}").unwrap_or_default()
}

/// Connects to the computer that runs QEMU. There is no DNS, so only the port of an address counts.
pub struct Tcp(&'static RefCell<Stack>);

/// The connection. At most one exists at a time.
pub struct TcpStream(&'static RefCell<Stack>);

struct Stack {
    nic: Nic,
    iface: Interface,
    sockets: SocketSet<'static>,
    handle: SocketHandle,
    local_port: u16,
    has_stream: bool,
}

impl Tcp {
    /// Starts the clock and the network controller. This works once. The buffers are for received and sent bytes.
    #[inline(never)] // its temporaries must not stay on the stack
    pub fn start(rx: &'static mut [u8], tx: &'static mut [u8]) -> Self {
        assert!(rx.len() <= MAX_WINDOW);
        let (nic, iface) = network::start();
        let storage = place!([SocketStorage<'static>; 1] = Default::default());
        let mut sockets = SocketSet::new(&mut storage[..]);
        let mut socket = Socket::new(SocketBuffer::new(rx), SocketBuffer::new(tx));
        socket.set_nagle_enabled(false); // a request is sent in several pieces
        socket.set_ack_delay(None); // the receive buffer holds too few segments to wait for a second one
        let handle = sockets.add(socket);
        let stack = Stack { nic, iface, sockets, handle, local_port: FIRST_LOCAL_PORT, has_stream: false };
        Tcp(place!(RefCell<Stack> = RefCell::new(stack)))
    }
}

impl Connector for Tcp {
    type Stream = TcpStream;

    async fn connect(&mut self, _socket: usize, address: Address<'_>) -> Result<TcpStream, NetworkError> {
        self.0.borrow_mut().open(address.port)?;
        let stream = TcpStream(self.0);
        loop {
            let state = self.0.borrow_mut().poll().state();
            match state {
                State::SynSent => yield_now().await,
                State::Closed => {
                    say!("lost: connection refused");
                    return Err(NetworkError::Refused);
                }
                _ => return Ok(stream),
            }
        }
    }
}

impl Stack {
    fn open(&mut self, port: u16) -> Result<(), NetworkError> {
        if self.has_stream {
            return Err(NetworkError::Other);
        }
        self.local_port = self.local_port.wrapping_add(1).max(FIRST_LOCAL_PORT);
        let socket = self.sockets.get_mut::<Socket>(self.handle);
        socket.connect(self.iface.context(), (HOST, port), self.local_port).map_err(|_| NetworkError::Other)?;
        self.has_stream = true;
        Ok(())
    }

    /// Sends and receives packets, and returns the socket.
    fn poll(&mut self) -> &mut Socket<'static> {
        self.iface.poll(network::now(), &mut self.nic, &mut self.sockets);
        self.sockets.get_mut(self.handle)
    }
}

impl TcpStream {
    /// Repeats a read or write of up to `len` bytes until it moves some, or fails with `None`.
    async fn transfer(
        &self,
        len: usize,
        mut attempt: impl FnMut(&mut Socket<'_>) -> Option<usize>,
    ) -> Result<usize, ErrorKind> {
        loop {
            let moved = attempt(self.0.borrow_mut().poll());
            match moved {
                Some(0) if len > 0 => yield_now().await,
                Some(moved) => return Ok(moved),
                None => {
                    say!("lost: connection closed");
                    return Err(ErrorKind::ConnectionReset);
                }
            }
        }
    }
}

impl ErrorType for TcpStream {
    type Error = ErrorKind;
}

impl Read for TcpStream {
    async fn read(&mut self, buf: &mut [u8]) -> Result<usize, ErrorKind> {
        self.transfer(buf.len(), |socket| socket.recv_slice(buf).ok()).await
    }
}

impl Write for TcpStream {
    async fn write(&mut self, buf: &[u8]) -> Result<usize, ErrorKind> {
        self.transfer(buf.len(), |socket| socket.send_slice(buf).ok()).await
    }

    /// Starts to send. The rest goes out while the client waits for the response.
    async fn flush(&mut self) -> Result<(), ErrorKind> {
        self.0.borrow_mut().poll();
        Ok(())
    }
}

impl Drop for TcpStream {
    fn drop(&mut self) {
        let mut stack = self.0.borrow_mut();
        stack.poll().abort();
        stack.poll(); // sends the reset
        stack.has_stream = false;
    }
}

//! Lends one buffer to connection after connection.
//!
//! A stream cannot borrow from its connector, and a `TlsConnection` never returns its buffers. So the borrow is checked at run
//! time, as in a `RefCell`. This is the crate's only unsafe code.

use crate::cipher::CipherSuite;
use core::cell::Cell;
use core::mem::{ManuallyDrop, MaybeUninit};
use embedded_io_async::{Read, Write};
use embedded_tls::TlsConnection;

/// The length of a buffer that holds any TLS record. Each socket needs one.
pub const BUFFER_LEN: usize = 1 + SEND_LEN + MAX_RECORD_LEN;

/// The length of the smallest buffer that a connector accepts. It holds received records of up to 1 KiB.
pub const MIN_BUFFER_LEN: usize = 1 + SEND_LEN + 1024;

/// The longest encrypted record that TLS 1.3 allows, without its header.
pub(crate) const MAX_RECORD_LEN: usize = (1 << 14) + 256;

/// The part of a buffer in which records are encrypted. Longer writes are split, but a handshake message has to fit.
pub(crate) const SEND_LEN: usize = 2048;

/// `reassembly.rs` needs the length of the receiving part to fit into a record's header.
const MAX_RECEIVE_LEN: usize = u16::MAX as usize;

/// The states of a buffer, as stored in its first byte.
const FREE: u8 = 0;
const LENT: u8 = 1;

/// One socket's buffer.
pub(crate) struct SocketBuffer<'a> {
    /// The state lives in the buffer, because a connection may outlive this struct.
    state: &'a Cell<u8>,
    send: &'a Cell<[u8]>,
    receive: &'a Cell<[u8]>,
}

impl<'a> SocketBuffer<'a> {
    /// Returns `None` if `bytes` is shorter than [`MIN_BUFFER_LEN`].
    pub fn new(bytes: &'a mut [u8]) -> Option<Self> {
        if bytes.len() < MIN_BUFFER_LEN {
            return None;
        }
        let (state, rest) = bytes.split_first_mut()?;
        let (send, receive) = rest.split_at_mut_checked(SEND_LEN)?;
        let receive_len = receive.len().min(MAX_RECEIVE_LEN);
        let receive = receive.get_mut(..receive_len)?;
        *state = FREE;
        Some(SocketBuffer {
            state: Cell::from_mut(state),
            send: Cell::from_mut(send),
            receive: Cell::from_mut(receive),
        })
    }

    pub fn receive_len(&self) -> usize {
        self.receive.as_ptr().len()
    }

    /// Creates a connection in this buffer. Returns `None` while the previous connection exists.
    pub fn lend<T: Read + Write + 'a>(&self, transport: T) -> Option<LentConnection<'a, T>> {
        if self.state.replace(LENT) != FREE {
            return None;
        }
        // SAFETY: the cells come from exclusive borrows for `'a`, and only this function accesses their contents. The state was
        // `FREE`, so the references from the previous call have been destroyed along with their connection.
        let (receive, send) = unsafe { (&mut *self.receive.as_ptr(), &mut *self.send.as_ptr()) };
        let connection = MaybeUninit::new(TlsConnection::new(transport, receive, send));
        Some(LentConnection { connection, state: self.state })
    }
}

/// A connection that frees its buffer when it ends.
pub(crate) struct LentConnection<'a, T: Read + Write + 'a> {
    /// Always initialized. `MaybeUninit` keeps the compiler from assuming that the references inside stay exclusive until the end
    /// of a function that takes this struct by value, since that function may drop it and connect again.
    connection: MaybeUninit<TlsConnection<'a, T, CipherSuite>>,
    state: &'a Cell<u8>,
}

impl<'a, T: Read + Write + 'a> LentConnection<'a, T> {
    /// The connection. Callers must not move it out, or keep a slice of its buffers after this borrow.
    pub fn as_mut(&mut self) -> &mut TlsConnection<'a, T, CipherSuite> {
        // SAFETY: only `close` and `drop` end the connection, and nothing can use `self` after them.
        unsafe { self.connection.assume_init_mut() }
    }

    /// Sends `close_notify` if the transport allows it, and returns the transport.
    pub async fn close(self) -> T {
        let this = ManuallyDrop::new(self);
        // If this future is dropped, the connection is dropped first, because it is created later.
        let _free = FreeOnDrop(this.state);
        // SAFETY: the connection is initialized, and `ManuallyDrop` prevents a second drop.
        let connection = unsafe { this.connection.assume_init_read() };
        connection.close().await.unwrap_or_else(|(transport, _)| transport)
    }
}

impl<'a, T: Read + Write + 'a> Drop for LentConnection<'a, T> {
    fn drop(&mut self) {
        let _free = FreeOnDrop(self.state);
        // SAFETY: the connection is initialized, and is not used again.
        unsafe { self.connection.assume_init_drop() };
    }
}

struct FreeOnDrop<'a>(&'a Cell<u8>);

impl Drop for FreeOnDrop<'_> {
    fn drop(&mut self) {
        self.0.set(FREE);
    }
}

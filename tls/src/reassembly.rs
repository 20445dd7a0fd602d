//! Joins encrypted handshake messages that span records, as section 5.1 of RFC 8446 requires. embedded-tls 0.19 cannot.
//!
//! Only the transport can read a record, and only the cipher can decrypt it. All that they share is the receive buffer of
//! embedded-tls. So during the handshake, the transport announces each record with the length of that buffer, and both get to see
//! all of it:
//!
//! ```text
//! | 1 byte | pending plaintext | record | free space | pending length: 2 bytes | record length: 2 bytes |
//! ```
//!
//! The transport puts each record after the pending plaintext, and the cipher decrypts it there. If the record ends within a
//! message, embedded-tls gets only the first byte, which reads as an empty handshake record. Otherwise it gets all pending messages.
//! Either way it counts one record, so its nonces stay in step with the server's.

use crate::record::{HANDSHAKE, message_len};

const PENDING_START: usize = 1;

/// The receive buffer during the encrypted part of the handshake.
pub(crate) struct Reassembly<'a> {
    bytes: &'a mut [u8],
    pending_len: &'a mut [u8; 2],
    record_len: &'a mut [u8; 2],
}

impl<'a> Reassembly<'a> {
    /// Starts without pending plaintext.
    pub fn start(buffer: &'a mut [u8]) -> Option<Self> {
        let reassembly = Reassembly::resume(buffer)?;
        *reassembly.pending_len = [0; 2];
        Some(reassembly)
    }

    /// Continues with the state that the buffer holds.
    pub fn resume(buffer: &'a mut [u8]) -> Option<Self> {
        let (rest, record_len) = buffer.split_last_chunk_mut()?;
        let (bytes, pending_len) = rest.split_last_chunk_mut()?;
        Some(Reassembly { bytes, pending_len, record_len })
    }

    /// Returns the space for the body of the next record, or `None` if it does not fit.
    pub fn reserve_record(&mut self, len: usize) -> Option<&mut [u8]> {
        *self.record_len = u16::try_from(len).ok()?.to_be_bytes();
        self.record()
    }

    /// The body of the latest record.
    pub fn record(&mut self) -> Option<&mut [u8]> {
        let start = PENDING_START + self.pending_len();
        let len = usize::from(u16::from_be_bytes(*self.record_len));
        self.bytes.get_mut(start..start + len)
    }

    /// Adds the first `len` bytes of the decrypted record to the pending plaintext.
    ///
    /// Returns the messages for embedded-tls, which may be none. They start the buffer, and their content type follows them.
    pub fn accept_fragment(self, len: usize) -> Option<&'a mut [u8]> {
        let total_len = self.pending_len() + len;
        let used = self.bytes.get_mut(..PENDING_START + total_len)?;
        let mut ready_len = 0;
        if are_whole_messages(used.get(PENDING_START..)?) {
            used.copy_within(PENDING_START.., 0);
            ready_len = total_len;
        }
        *self.pending_len = u16::try_from(total_len - ready_len).ok()?.to_be_bytes();
        *used.get_mut(ready_len)? = HANDSHAKE;
        used.get_mut(..ready_len)
    }

    fn pending_len(&self) -> usize {
        u16::from_be_bytes(*self.pending_len).into()
    }
}

fn are_whole_messages(mut bytes: &[u8]) -> bool {
    while let Some(rest) = message_len(bytes).and_then(|len| bytes.get(len..)) {
        bytes = rest;
    }
    bytes.is_empty()
}

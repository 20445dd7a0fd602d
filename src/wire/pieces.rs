//! Encoded messages whose records stay where they are.

use core::iter::FusedIterator;

/// Where records belong in an encoded message: the number of bytes that were free in the buffer when the writer got to them.
pub(super) type Note = u32;

/// An encoded message whose records stay where they are: an iterator of the pieces to send, in this order.
///
/// [`frame::request_pieces`](crate::frame::request_pieces), [`frame::response_pieces`](crate::frame::response_pieces) and
/// [`Encode::encode_pieces`](crate::Encode::encode_pieces) return it. No piece is empty. The buffer stays borrowed until
/// the pieces are dropped.
///
/// Send the pieces one by one, or several at once. One by one, a TCP socket should have `set_nodelay(true)`: otherwise the last
/// piece may wait until the peer has confirmed the others.
///
/// ```
/// use std::io::{IoSlice, Write};
/// # use kafka_view::{Encode, messages::sasl_authenticate::SaslAuthenticateRequest};
/// # fn send(mut socket: impl Write) -> Result<(), Box<dyn std::error::Error>> {
/// # let request = SaslAuthenticateRequest::default();
/// # let mut buf = [0; 64];
/// # let mut pieces = request.encode_pieces(2, &mut buf)?;
///
/// while pieces.left() > 0 {
///     let slices: Vec<_> = pieces.clone().map(IoSlice::new).collect();
///     match socket.write_vectored(&slices)? {
///         0 => return Err("the connection was closed".into()),
///         sent => pieces.advance(sent),
///     }
/// }
/// # Ok(())
/// # }
/// # let mut sent = Vec::new();
/// # send(&mut sent).unwrap();
/// # assert_eq!(sent, [1, 0]);
/// ```
#[derive(Clone)]
pub struct Pieces<'p, R> {
    /// The unsent rest of the current piece. Empty only at the end.
    first: &'p [u8],
    /// The records after it, if the current piece comes before records.
    second: &'p [u8],
    /// The records after those.
    records: R,
    /// The rest of the writer's buffer: in front the bytes between records, at the end the notes for `records`, in reverse
    /// order.
    written: &'p [u8],
    left: usize,
}

impl<'p, R: Iterator<Item = &'p [u8]>> Pieces<'p, R> {
    /// The pieces of a message of `len` bytes.
    pub(crate) fn new(written: &'p [u8], len: usize, records: R) -> Self {
        let mut pieces = Pieces { first: &[], second: &[], records, written, left: len };
        pieces.load();
        pieces
    }

    /// The unsent rest of the current piece. Empty only after the last one.
    #[must_use]
    pub fn first(&self) -> &'p [u8] {
        self.first
    }

    /// The number of unsent bytes in all pieces.
    #[must_use]
    pub fn left(&self) -> usize {
        self.left
    }

    /// Skips the next `n` bytes, which may end inside a piece: those that a socket has accepted.
    pub fn advance(&mut self, mut n: usize) {
        while n > 0 && !self.first.is_empty() {
            let (sent, rest) = self.first.split_at_checked(n).unwrap_or((self.first, &[]));
            self.first = rest;
            self.left = self.left.saturating_sub(sent.len());
            n = n.saturating_sub(sent.len());
            self.load();
        }
    }

    /// Moves to the next piece that is not empty, if the current one was sent.
    fn load(&mut self) {
        while self.first.is_empty() {
            self.first = core::mem::take(&mut self.second);
            if !self.first.is_empty() {
                return;
            }
            let (Some(records), Some((written, note))) = (self.next_records(), self.written.split_last_chunk()) else {
                self.first = self.written.get(..self.left).unwrap_or_default();
                return;
            };
            #[expect(clippy::cast_possible_truncation, reason = "the note was truncated too")]
            let between_len = (self.written.len() as Note).wrapping_sub(Note::from_ne_bytes(*note));
            let between = written.split_at_checked(between_len as usize);
            (self.first, self.written) = between.unwrap_or_default();
            self.second = records;
        }
    }

    inline_on_hosts! {
        fn next_records(&mut self) -> Option<&'p [u8]> {
            self.records.next()
        }
    }
}

impl<'p, R: Iterator<Item = &'p [u8]>> Iterator for Pieces<'p, R> {
    type Item = &'p [u8];

    fn next(&mut self) -> Option<&'p [u8]> {
        let piece = self.first;
        self.advance(piece.len());
        (!piece.is_empty()).then_some(piece)
    }
}

impl<'p, R: Iterator<Item = &'p [u8]>> FusedIterator for Pieces<'p, R> {}

show!([R] Pieces<'_, R>, |pieces| { first: pieces.first.len(), left });

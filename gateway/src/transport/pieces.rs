//! A frame that is changed while it streams, as the buffer sees it.

use crate::failure::Failure;

/// Turns the bytes of a frame into those of another, a piece at a time.
pub trait Pieces {
    /// The bytes of the original frame that have not been taken.
    fn left(&self) -> usize;

    /// The number of changed bytes that wait.
    fn held(&self) -> usize;

    /// The changed bytes, after [`Next::Send`] and [`Next::End`].
    fn take_output(&mut self) -> Vec<u8>;

    /// Takes bytes from the front of `unread`, which starts [`left`](Self::left) bytes before the end of the frame. It may hold
    /// `room` changed bytes.
    fn next(&mut self, unread: &mut &[u8], room: usize) -> Result<Next, Failure>;
}

/// What [`Pieces`] need next.
#[derive(Debug, PartialEq)]
pub enum Next {
    /// At least this many unread bytes.
    Input(usize),
    /// Permission to hold this many changed bytes.
    Room(usize),
    /// That the output is sent, and then this many unread bytes, which are not changed.
    Send { passing: usize },
    /// Nothing. The output is the end of the frame.
    End,
}

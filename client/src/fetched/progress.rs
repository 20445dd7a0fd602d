//! How far a partition has been read into the record buffer.

use super::checkpoint::Checkpoint;
use super::consume_error::Problem;
use super::unreadable::Unreadable;

/// Where reading continues.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Position {
    pub offset: i64,
    /// The leader epoch of the record before it, or -1.
    pub leader_epoch: i32,
}

impl Position {
    /// A position without a leader epoch.
    pub const fn at(offset: i64) -> Self {
        Position { offset, leader_epoch: -1 }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Progress {
    /// Every wanted record below this offset is verified, and has entered the buffer.
    pub(crate) offset: i64,
    /// The leader epoch of the batch that led there, or -1.
    pub(crate) leader_epoch: i32,
    /// Why nothing can be read at that offset. It is reported after the buffered records.
    pub(crate) problem: Option<Problem>,
    pub(super) checkpoint: Checkpoint,
}

impl Progress {
    pub(crate) const fn new(offset: i64, leader_epoch: i32) -> Self {
        Progress { offset, leader_epoch, problem: None, checkpoint: Checkpoint::NONE }
    }

    /// Notes that a batch is unreadable from the current offset on. A record that is too large affects no other.
    pub(crate) fn fail(&mut self, cause: Unreadable, last_offset: i64) {
        let is_single = matches!(cause, Unreadable::TooLarge { .. });
        let last_offset = if is_single { self.offset } else { last_offset.max(self.offset) };
        self.problem = Some(Problem::Unreadable(cause, last_offset));
    }

    /// Why the records at the offset are unreadable, and the last offset that is affected.
    pub(crate) fn failure(&self) -> Option<(Unreadable, i64)> {
        if let Some(Problem::Unreadable(cause, last_offset)) = self.problem { Some((cause, last_offset)) } else { None }
    }
}

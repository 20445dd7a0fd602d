//! How far one partition has been fetched, and what is in the way.

use super::checkpoint::{Checkpoint, Digest};
use super::consume_error::Problem;
use super::progress::{Position, Progress};
use super::unreadable::Unreadable;
use crate::cluster::{Backoff, Brokers, Refusal};
use crate::platform::HostOnly;
use crate::slot::SocketSlot;
use kafka_view::{ApiKey, ErrorCode};

#[derive(Clone, Copy)]
pub(crate) struct Cursor {
    /// The socket that owes an answer for the partition. Without it, an answer is ignored.
    socket: Option<SocketSlot>,
    progress: Progress,
    pub backoff: Backoff,
    /// The high watermark or last stable offset, or -1.
    end: i64,
    /// See [`Aborted`](super::Aborted).
    focus: i64,
    listed: HostOnly<Listed>,
}

/// What the session of a socket knows of a partition.
#[derive(Clone, Copy)]
pub(crate) struct Listed {
    pub socket: SocketSlot,
    pub(super) leader_epoch: i32,
    pub(super) knowledge: Knowledge,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Knowledge {
    Offset(i64),
    /// The cursor has been moved.
    Outdated,
    /// The partition has been removed, or belongs to an earlier topic of the same name.
    Foreign,
}

impl Cursor {
    pub const NEW: Self = Cursor {
        socket: None,
        progress: Progress::new(0, -1),
        backoff: Backoff::NONE,
        end: -1,
        focus: -1,
        listed: HostOnly::NONE,
    };

    /// Every wanted record below this position has entered the buffer.
    pub fn position(&self) -> Position {
        Position { offset: self.progress.offset, leader_epoch: self.progress.leader_epoch }
    }

    /// Continues at another position. The caller discards the buffered records.
    #[inline(never)]
    pub fn restart(&mut self, position: Position) {
        (self.socket, self.progress) = (None, Progress::new(position.offset, position.leader_epoch));
        if let Some(listed) = self.listed.get_mut().filter(|listed| listed.knowledge != Knowledge::Foreign) {
            listed.knowledge = Knowledge::Outdated;
        }
    }

    /// Like `restart`, for the application's own position. Records that it has taken beyond that are not repeated.
    pub(super) fn rewind(&mut self, position: Position) {
        let checkpoint = self.progress.checkpoint;
        let reset = self.unreported_reset();
        self.restart(position);
        self.progress.checkpoint = checkpoint;
        self.progress.problem = reset;
    }

    /// Ignores whatever is answered for the partition that the cursor has had so far.
    pub fn disown(&mut self) {
        self.stop_waiting();
        if let Some(listed) = self.listed.get_mut() {
            listed.knowledge = Knowledge::Foreign;
        }
    }

    /// Makes room for another partition.
    pub(super) fn vacate(&mut self) {
        self.disown();
        *self = Cursor { listed: self.listed, ..Self::NEW };
    }

    /// Notes that the application has taken a provisional record, and returns the verified position.
    pub fn take_provisional(&mut self, taken: Digest) -> Position {
        self.progress.checkpoint = Checkpoint { offset: self.progress.offset, taken };
        self.position()
    }

    /// Whether the application has taken records after this position of its own, which may be unverified.
    pub fn has_provisional_after(&self, offset: i64) -> bool {
        self.progress.checkpoint.after(offset).is_some()
    }

    /// What a fetch session knows of the partition.
    pub fn listed(&self) -> Option<&Listed> {
        self.listed.get()
    }

    /// Notes that the session of `socket` has been given the position.
    pub(super) fn list(&mut self, socket: SocketSlot, leader_epoch: i32) {
        let knowledge = Knowledge::Offset(self.progress.offset);
        self.listed = HostOnly::new(|| Listed { socket, leader_epoch, knowledge });
    }

    pub fn unlist(&mut self) {
        self.listed = HostOnly::NONE;
    }

    /// Whether a session fetches the right records for the partition, without being asked again.
    pub fn is_in_step(&self, now: u64) -> bool {
        self.listed().is_some_and(|listed| listed.knowledge == Knowledge::Offset(self.progress.offset))
            && self.is_free(now)
    }

    /// The high watermark or last stable offset.
    pub fn end(&self) -> Option<i64> {
        (self.end >= 0).then_some(self.end)
    }

    pub fn set_end(&mut self, end: i64) {
        self.end = end;
    }

    /// Whether no further record is known to exist.
    pub fn is_at_end(&self) -> bool {
        self.progress.offset >= self.end
    }

    /// The progress and the focus, for the reader of a records field.
    pub(super) fn reading(&mut self) -> (&mut Progress, &mut i64) {
        (&mut self.progress, &mut self.focus)
    }

    pub(super) fn focus(&self) -> i64 {
        self.focus
    }

    /// Whether no answer is due, and the partition is not backing off.
    pub fn is_resting(&self, now: u64) -> bool {
        self.socket.is_none() && self.backoff.until() <= now
    }

    /// Whether a Fetch for the partition may be sent.
    pub fn is_free(&self, now: u64) -> bool {
        self.is_resting(now) && self.is_healthy()
    }

    pub fn is_healthy(&self) -> bool {
        self.progress.problem.is_none()
    }

    pub fn is_waiting(&self) -> bool {
        self.socket.is_some()
    }

    pub fn waits_for(&self, socket: SocketSlot) -> bool {
        self.socket == Some(socket)
    }

    pub fn wait_for(&mut self, socket: SocketSlot) {
        self.socket = Some(socket);
    }

    /// Ignores whatever else the socket answers.
    pub fn stop_waiting(&mut self) {
        self.socket = None;
    }

    /// Takes the end of an answer without an error code.
    pub(super) fn answered(&mut self) {
        self.stop_waiting();
        if self.is_healthy() {
            self.backoff = Backoff::NONE;
        }
    }

    /// Takes the error of the partition. The position stays. Returns whether the error will be reported.
    pub fn refused(&mut self, brokers: &mut Brokers<'_>, refusal: Refusal) -> bool {
        brokers.doubt_leader(self.socket.take(), refusal.code, &self.backoff);
        if (refusal.api, refusal.code) == (ApiKey::FETCH, ErrorCode::OFFSET_OUT_OF_RANGE) {
            self.raise(Problem::OutOfRange);
            return true;
        }
        let is_reported = !refusal.is_transient();
        if is_reported {
            self.raise(Problem::Refused(refusal.code));
        }
        brokers.context.note(refusal.error());
        brokers.context.back_off(&mut self.backoff);
        is_reported
    }

    /// Stops fetching until the problem has been taken. An unreported reset is kept, because no retry would raise it again.
    pub fn raise(&mut self, problem: Problem) {
        if self.unreported_reset().is_none() {
            self.progress.problem = Some(problem);
        }
    }

    pub fn unreported_reset(&self) -> Option<Problem> {
        self.progress.problem.filter(|problem| matches!(problem, Problem::Reset { .. }))
    }

    pub fn problem_mut(&mut self) -> Option<&mut Problem> {
        self.progress.problem.as_mut()
    }

    /// Takes a problem other than a [`failure`](Self::failure).
    pub fn take_problem(&mut self) -> Option<Problem> {
        self.progress.problem.take_if(|problem| !matches!(problem, Problem::Unreadable(..)))
    }

    pub fn take_refusal(&mut self) -> Option<Problem> {
        self.progress.problem.take_if(|problem| matches!(problem, Problem::Refused(_)))
    }

    /// Why nothing can be read at the position, and the last offset that is affected.
    pub fn failure(&self) -> Option<(Unreadable, i64)> {
        self.progress.failure()
    }

    /// Takes any problem. Unreadable records include the provisional ones, which will therefore come again.
    pub fn take_any_problem(&mut self) -> Option<Problem> {
        if self.failure().is_some() {
            self.progress.checkpoint.taken = Digest::NONE;
        }
        self.progress.problem.take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::with_brokers;

    fn refused(api: ApiKey, code: ErrorCode) -> (Option<Problem>, bool) {
        with_brokers(|brokers| {
            let mut cursor = Cursor::NEW;
            cursor.wait_for(SocketSlot::FIRST);
            let is_reported = cursor.refused(brokers, Refusal::new(api, code));
            assert!(brokers.is_refreshing() && !cursor.is_waiting() && !cursor.is_free(0));
            assert_eq!(is_reported, !cursor.is_healthy());
            (cursor.take_problem(), cursor.is_resting(0))
        })
    }

    #[test]
    fn only_an_error_that_is_not_transient_is_a_problem() {
        const DENIED: ErrorCode = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        assert_eq!(refused(ApiKey::FETCH, ErrorCode::NOT_LEADER_OR_FOLLOWER), (None, false));
        assert_eq!(refused(ApiKey::FETCH, DENIED), (Some(Problem::Refused(DENIED)), false));
        assert_eq!(refused(ApiKey::FETCH, ErrorCode::OFFSET_OUT_OF_RANGE), (Some(Problem::OutOfRange), true));
    }
}

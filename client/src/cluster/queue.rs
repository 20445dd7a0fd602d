//! The queue for sockets. If there are too few, the broker that has waited longest gets the next.

use super::backoff::Backoff;
use super::context::Context;
use crate::error::Error;

/// A broker answers a connection's requests in order, so those that must not wait for a long poll need another one.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub(crate) enum Lane {
    Data,
    Control,
}

/// The place of a broker, or of the probes, in the queue.
#[derive(Clone, Copy)]
pub(super) struct Candidate {
    backoff: Backoff,
    /// The number of its latest connection attempt.
    turn: u32,
    /// The connection that it lacks in this round.
    wants: Option<Lane>,
}

impl Candidate {
    pub const NEW: Self = Candidate { backoff: Backoff::NONE, turn: 0, wants: None };

    /// The pause after its failed connections.
    pub fn backoff(&self) -> &Backoff {
        &self.backoff
    }

    pub fn is_waiting(&self) -> bool {
        self.wants.is_some()
    }

    /// Asks for a socket in this round. The first lane that is asked for counts.
    pub fn want(&mut self, lane: Lane) {
        self.wants = self.wants.or(Some(lane));
    }

    pub fn withdraw(&mut self) {
        self.wants = None;
    }

    /// Takes the failure of its connection, or the news that the connection has answered a request.
    pub fn update(&mut self, news: &Result<(), Error>, context: &mut Context<'_>) {
        if news.is_err() {
            context.count_failure(&mut self.backoff);
        } else if self.backoff.failures() > 0 {
            self.backoff = Backoff::NONE;
            context.clear_last_error();
        }
    }
}

pub(super) struct Queue {
    /// The number of connection attempts.
    turns: u32,
}

impl Queue {
    pub const NEW: Self = Queue { turns: 0 };

    /// The candidate that has waited longest, of those that want a socket and are not backing off.
    pub fn next<'c, T>(
        &self,
        candidates: impl Iterator<Item = (T, &'c mut Candidate)>,
        context: &mut Context<'_>,
    ) -> Option<(T, Lane, &'c mut Candidate)> {
        let (mut next, mut longest) = (None, 0);
        for (name, candidate) in candidates {
            let (Some(lane), waited) = (candidate.wants, self.turns.wrapping_sub(candidate.turn)) else { continue };
            if context.poll_timer(candidate.backoff.until()).is_ready() && (next.is_none() || waited > longest) {
                (next, longest) = (Some((name, lane, candidate)), waited);
            }
        }
        next
    }

    /// Moves a candidate that gets a socket to the back.
    pub fn serve(&mut self, candidate: &mut Candidate) {
        self.turns = self.turns.wrapping_add(1);
        (candidate.turn, candidate.wants) = (self.turns, None);
    }

    pub fn put_first(&self, candidate: &mut Candidate) {
        candidate.turn = self.turns.wrapping_add(1); // the time that it has waited wraps
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn serve(queue: &mut Queue, candidates: &mut [Candidate], context: &mut Context<'_>) -> Option<usize> {
        candidates.iter_mut().for_each(|candidate| candidate.want(Lane::Data));
        let (index, _, candidate) = queue.next(candidates.iter_mut().enumerate(), context)?;
        queue.serve(candidate);
        Some(index)
    }

    #[test]
    fn candidates_take_turns_unless_one_is_put_first() {
        let (mut queue, mut candidates, mut context) = (Queue::NEW, [Candidate::NEW; 3], Context::at(0));
        assert_eq!([(); 4].map(|()| serve(&mut queue, &mut candidates, &mut context).unwrap()), [0, 1, 2, 0]);
        queue.put_first(&mut candidates[0]);
        assert_eq!(serve(&mut queue, &mut candidates, &mut context), Some(0));
    }

    #[test]
    fn a_failed_candidate_waits_until_its_pause_ends() {
        let (mut queue, mut candidates, mut context) = (Queue::NEW, [Candidate::NEW], Context::at(0));
        candidates[0].update(&Err(Error::TimedOut), &mut context);
        assert_eq!(serve(&mut queue, &mut candidates, &mut context), None);
        context.begin(context.next_round());
        assert_eq!(serve(&mut queue, &mut candidates, &mut context), Some(0));
    }
}

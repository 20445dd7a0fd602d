//! Drives both halves in random turns, and checks that a request waits exactly when it has to.

use super::connection::{Connection, Ending};
use super::coverage::{Coverage, Situation};
use super::exchange::Exchange;
use super::pipe::Pipe;
use super::slot::{Slot, Step};
use kafka_view::relay::{ObservesRequests, RelayError};
use test_support::rng::Rng;

/// No connection needs so many turns, even with one byte in each.
const MAX_TURNS: usize = 50_000_000;

/// What came out of a relay.
pub struct Outcome {
    pub requests: Pipe,
    pub responses: Pipe,
    pub end: End,
}

#[derive(Clone, Copy, Debug)]
pub enum End {
    /// Both halves have returned `Closed`.
    Closed,
    Abandoned,
    RequestFailed(RelayError),
    ResponseFailed(RelayError),
}

impl End {
    /// What a `reset` after this end exercises.
    pub fn reuse(self) -> Situation {
        match self {
            End::Closed => Situation::ResetAfterClose,
            End::Abandoned => Situation::ResetMidway,
            End::RequestFailed(_) | End::ResponseFailed(_) => Situation::ResetAfterError,
        }
    }
}

pub fn run<R: ObservesRequests, const IN_FLIGHT: usize>(
    slot: &mut Slot<'_, R, IN_FLIGHT>,
    connection: &Connection,
    coverage: &mut Coverage,
) -> Outcome {
    let mut requests = Pipe::new(slot.request_log.clone(), connection.seed + 1);
    requests.unread = connection.client_bytes().into();
    requests.is_closed = true;
    let responses = Pipe::new(slot.response_log.clone(), connection.seed + 2);
    let mut poll_loop =
        PollLoop { slot, connection, coverage, requests, responses, begun: 0, asked: 0, matched: 0, is_waiting: false };
    let end = poll_loop.run();
    Outcome { requests: poll_loop.requests, responses: poll_loop.responses, end }
}

struct PollLoop<'l, 'm, R, const IN_FLIGHT: usize> {
    slot: &'l mut Slot<'m, R, IN_FLIGHT>,
    connection: &'l Connection,
    coverage: &'l mut Coverage,
    requests: Pipe,
    responses: Pipe,
    /// The number of requests that have had a `Send`.
    begun: usize,
    /// The number of requests that the broker has received in full.
    asked: usize,
    /// The number of responses that the relay has looked up in its table.
    matched: usize,
    /// Whether the requests have returned `Wait` since the latest `Flush` of the responses.
    is_waiting: bool,
}

impl<R: ObservesRequests, const IN_FLIGHT: usize> PollLoop<'_, '_, R, IN_FLIGHT> {
    fn run(&mut self) -> End {
        let mut rng = Rng::new(self.connection.seed);
        // Some brokers are slow, so that the table fills.
        let turns_of_client = if rng.one_in(2) { 2 } else { 30 };
        for turns in 0..MAX_TURNS {
            if self.connection.ending == (Ending::Abandoned { turns }) {
                return End::Abandoned;
            }
            // The broker closes once the requests have ended. A poll loop may also call a half that waits.
            let is_idle = self.responses.is_closed || self.is_waiting && !rng.one_in(8);
            if !is_idle && !rng.one_in(turns_of_client) {
                if let Err(error) = self.turn_of_requests() {
                    return End::RequestFailed(error);
                }
                continue;
            }
            match self.turn_of_responses() {
                Ok(Step::Closed) => return End::Closed,
                Ok(_) => {}
                Err(error) => return End::ResponseFailed(error),
            }
        }
        panic!("the relay makes no progress");
    }

    fn turn_of_requests(&mut self) -> Result<(), RelayError> {
        let step = self.slot.request_step()?;
        self.is_waiting = step == Step::Wait;
        match step {
            Step::Send(_) if self.begun == self.requests.passed.len() => {
                assert_eq!(self.reason_to_wait(), None, "a request does not wait");
                self.begun += 1;
            }
            Step::Wait => {
                assert_eq!(self.begun, self.requests.passed.len(), "a request waits after its first byte");
                self.coverage.add(self.reason_to_wait().expect("a request waits without a reason"));
            }
            Step::Closed => {
                self.responses.unread.extend(self.connection.last_broker_bytes());
                self.responses.is_closed = true;
            }
            _ => {}
        }
        self.requests.follow(&step, &mut self.slot.requests, self.coverage);
        self.answer();
        Ok(())
    }

    /// The broker answers a request as soon as it has the last byte, which is before the `Flush`.
    fn answer(&mut self) {
        let Some(exchange) = self.connection.exchanges.get(self.asked) else { return };
        if self.asked < self.begun && self.requests.current.frame.len() == exchange.request.frame.len() {
            self.responses.unread.extend(self.connection.answer(self.asked));
            self.asked += 1;
        }
    }

    fn turn_of_responses(&mut self) -> Result<Step, RelayError> {
        let step = self.slot.response_step(&mut self.matched)?;
        match step {
            Step::Receive => assert!(!(self.is_waiting && self.responses.is_silent()), "both halves wait"),
            Step::Flush => self.is_waiting = false,
            Step::Closed => assert!(self.responses.is_closed, "the broker has not closed its connection"),
            _ => {}
        }
        self.responses.follow(&step, &mut self.slot.responses, self.coverage);
        Ok(step)
    }

    /// Why the next request has to wait, if it does.
    fn reason_to_wait(&self) -> Option<Situation> {
        let (begun, later) = self.connection.exchanges.split_at(self.begun);
        let next = &later[0];
        let unanswered = begun.iter().filter(|exchange| exchange.response.is_some()).skip(self.matched);
        let in_flight: Vec<&Exchange> = unanswered.filter(|exchange| !exchange.is_one_way()).collect();
        let mut groups = in_flight.iter().filter_map(|exchange| exchange.group_id.as_ref());
        if next.group_id.as_ref().is_some_and(|group_id| groups.any(|other| other != group_id)) {
            return Some(Situation::WaitForGroup);
        }
        (in_flight.len() == IN_FLIGHT && !next.is_one_way()).then_some(Situation::WaitForRoom)
    }
}

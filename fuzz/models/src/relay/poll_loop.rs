//! Drives both halves in random turns, and checks that a request waits exactly when it has to.

use super::connection::{Connection, Ending};
use super::coverage::{Coverage, Situation};
use super::exchange::Exchange;
use super::jobs;
use super::pipe::Pipe;
use super::slot::{Slot, Step};
use kafka_view::relay::RelayError;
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

pub fn run<const IN_FLIGHT: usize>(
    slot: &mut Slot<'_, IN_FLIGHT>,
    connection: &Connection,
    coverage: &mut Coverage,
) -> Outcome {
    let mut requests = Pipe::new(slot.log.clone(), slot.recorder.clone(), connection.seed + 1);
    requests.unread = connection.client_bytes().into();
    requests.is_closed = true;
    let responses = Pipe::new(slot.log.clone(), slot.recorder.clone(), connection.seed + 2);
    let mut poll_loop =
        PollLoop { slot, connection, coverage, requests, responses, begun: 0, asked: 0, matched: 0, is_waiting: false };
    let end = poll_loop.run();
    Outcome { requests: poll_loop.requests, responses: poll_loop.responses, end }
}

struct PollLoop<'l, 'm, const IN_FLIGHT: usize> {
    slot: &'l mut Slot<'m, IN_FLIGHT>,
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

impl<const IN_FLIGHT: usize> PollLoop<'_, '_, IN_FLIGHT> {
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
                    self.requests.collect();
                    return End::RequestFailed(error);
                }
                continue;
            }
            match self.turn_of_responses() {
                Ok(Step::Closed) => return End::Closed,
                Ok(_) => {}
                Err(error) => {
                    self.responses.collect();
                    return End::ResponseFailed(error);
                }
            }
        }
        panic!("the relay makes no progress");
    }

    fn turn_of_requests(&mut self) -> Result<(), RelayError> {
        let step = self.slot.request_step()?;
        self.is_waiting = step == Step::Wait;
        match step {
            Step::Send(_) if self.begun == self.requests.passed.len() => {
                assert!(!self.has_to_wait(), "a request does not wait");
                self.note_what_is_remembered();
                self.begun += 1;
            }
            Step::Wait => {
                assert_eq!(self.begun, self.requests.passed.len(), "a request waits after its first byte");
                assert!(self.has_to_wait(), "a request waits without a reason");
                self.coverage.add(Situation::WaitForRoom);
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

    fn in_flight(&self) -> impl Iterator<Item = &Exchange> {
        let begun = self.connection.exchanges[..self.begun].iter();
        let unanswered = begun.filter(|exchange| exchange.response.is_some()).skip(self.matched);
        unanswered.filter(|exchange| !exchange.is_one_way())
    }

    fn has_to_wait(&self) -> bool {
        self.in_flight().count() == IN_FLIGHT && !self.connection.exchanges[self.begun].is_one_way()
    }

    /// Notes what the relay has to remember of the request that begins.
    fn note_what_is_remembered(&mut self) {
        let next = &self.connection.exchanges[self.begun];
        let remembered = self.in_flight().find_map(Exchange::remembered_group);
        let has_other_group = remembered.is_some() && next.group_id.is_some() && remembered != next.group_id;
        next.is_group_remembered.set(!has_other_group);
        next.has_room.set(self.in_flight().filter(|exchange| exchange.is_share()).count() < jobs::PENDING);
        self.coverage.add_if(has_other_group, Situation::OtherGroup);
    }
}

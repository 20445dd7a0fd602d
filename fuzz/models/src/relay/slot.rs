//! Keeps the parts of a relay in a struct, as firmware does, and gives both halves one interface.

use super::seen::Log;
use kafka_view::relay::{
    self, Memory, Relay, RelayError, RequestObserver, RequestStep, Requests, RequestsInFlight, ResponseStep, Responses,
};
use kafka_view::rewrite::Address;

type Advertise<'m> = &'m dyn Fn(Address<'_>) -> Option<(&'static str, u16)>;

pub struct Slot<'m, const IN_FLIGHT: usize> {
    pub requests: RequestHalf<'m>,
    pub responses: Responses<'m, Advertise<'m>, Log>,
    in_flight: RequestsInFlight<IN_FLIGHT>,
    pub request_log: Log,
    pub response_log: Log,
}

pub enum RequestHalf<'m> {
    Plain(Requests<'m>),
    Observed(Box<Requests<'m, RequestObserver<'m, Log>>>),
}

/// Evaluates an expression for either type of the half.
macro_rules! with_requests {
    ($half:expr, |$requests:ident| $expression:expr) => {
        match $half {
            RequestHalf::Plain($requests) => $expression,
            RequestHalf::Observed($requests) => $expression,
        }
    };
}

/// A step of either half.
#[derive(Debug, PartialEq)]
pub enum Step {
    Receive,
    Send(Vec<u8>),
    Flush,
    Wait,
    Closed,
}

impl<'m, const IN_FLIGHT: usize> Slot<'m, IN_FLIGHT> {
    /// Observes the requests if there is a buffer for that.
    pub fn new<const REQUESTS: usize, const RESPONSES: usize, const OBSERVER: usize>(
        memory: &'m mut Memory<REQUESTS, RESPONSES, OBSERVER, IN_FLIGHT>,
        advertise: Advertise<'m>,
        buffer: Option<&'m mut [u8]>,
    ) -> Self {
        let request_log = Log::default();
        let response_log = Log::default();
        let relay = Relay::with_observer(memory, advertise, response_log.clone());
        let Some(buffer) = buffer else {
            let (requests, responses, in_flight) = relay.split();
            return Slot { requests: RequestHalf::Plain(requests), responses, in_flight, request_log, response_log };
        };
        let (requests, responses, in_flight) = relay.observe_requests(buffer, request_log.clone()).split();
        Slot { requests: RequestHalf::Observed(Box::new(requests)), responses, in_flight, request_log, response_log }
    }

    pub fn reset(&mut self) {
        with_requests!(&mut self.requests, |half| relay::reset(half, &mut self.responses, &mut self.in_flight));
    }

    pub fn request_step(&mut self) -> Result<Step, RelayError> {
        let step = with_requests!(&mut self.requests, |half| half.next(|| &mut self.in_flight))?;
        Ok(match step {
            RequestStep::Receive => Step::Receive,
            RequestStep::Send(bytes) => Step::Send(bytes.to_vec()),
            RequestStep::Flush => Step::Flush,
            RequestStep::Wait => Step::Wait,
            RequestStep::Closed => Step::Closed,
        })
    }

    /// Adds 1 to `locks` if the half locks the table, which it does once for each response.
    pub fn response_step(&mut self, locks: &mut usize) -> Result<Step, RelayError> {
        let step = self.responses.next(|| {
            *locks += 1;
            &mut self.in_flight
        });
        Ok(match step? {
            ResponseStep::Receive => Step::Receive,
            ResponseStep::Send(bytes) => Step::Send(bytes.to_vec()),
            ResponseStep::Flush => Step::Flush,
            ResponseStep::Closed => Step::Closed,
        })
    }
}

/// The methods that both halves have.
pub trait Half {
    fn space(&mut self) -> &mut [u8];
    fn filled(&mut self, len: usize);
    fn unsent(&mut self, len: usize);
}

impl Half for RequestHalf<'_> {
    fn space(&mut self) -> &mut [u8] {
        with_requests!(self, |half| half.space())
    }

    fn filled(&mut self, len: usize) {
        with_requests!(self, |half| half.filled(len));
    }

    fn unsent(&mut self, len: usize) {
        with_requests!(self, |half| half.unsent(len));
    }
}

impl Half for Responses<'_, Advertise<'_>, Log> {
    fn space(&mut self) -> &mut [u8] {
        Responses::space(self)
    }

    fn filled(&mut self, len: usize) {
        Responses::filled(self, len);
    }

    fn unsent(&mut self, len: usize) {
        Responses::unsent(self, len);
    }
}

//! Keeps the parts of a relay in a struct, as firmware does, and gives both halves one interface.

use super::seen::Log;
use super::tapped::Recorder;
use kafka_view::relay::{
    self, AcknowledgementTap, ConfirmationTap, Relay, RelayError, RequestStep, Requests, RequestsInFlight,
    ResponseStep, Responses, Tap,
};
use kafka_view::rewrite::Address;

pub type Advertise<'m> = &'m dyn Fn(Address<'_>) -> Option<(&'static str, u16)>;

type RequestTaps<'m> = (&'m mut dyn Tap, AcknowledgementTap<'m, Log>);
type ResponseTaps<'m> = (&'m mut dyn Tap, ConfirmationTap<'m, Log>);

pub struct Slot<'m, const IN_FLIGHT: usize> {
    pub requests: Requests<'m, RequestTaps<'m>>,
    pub responses: Responses<'m, Advertise<'m>, ResponseTaps<'m>>,
    in_flight: RequestsInFlight<IN_FLIGHT>,
    pub log: Log,
    pub recorder: Recorder,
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
    /// The log and the recorder are those of the relay's taps.
    pub fn new(
        relay: Relay<'m, Advertise<'m>, ResponseTaps<'m>, RequestTaps<'m>, IN_FLIGHT>,
        log: Log,
        recorder: Recorder,
    ) -> Self {
        let (requests, responses, in_flight) = relay.split();
        Slot { requests, responses, in_flight, log, recorder }
    }

    pub fn reset(&mut self) {
        relay::reset(&mut self.requests, &mut self.responses, &mut self.in_flight);
    }

    pub fn request_step(&mut self) -> Result<Step, RelayError> {
        Ok(match self.requests.next(|| &mut self.in_flight)? {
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

impl Half for Requests<'_, RequestTaps<'_>> {
    fn space(&mut self) -> &mut [u8] {
        Requests::space(self)
    }

    fn filled(&mut self, len: usize) {
        Requests::filled(self, len);
    }

    fn unsent(&mut self, len: usize) {
        Requests::unsent(self, len);
    }
}

impl Half for Responses<'_, Advertise<'_>, ResponseTaps<'_>> {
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

//! One request of any type at a time, for the adapters.

use super::state::Connection;
use crate::error::{Error, Invalid};
use kafka_view::schema::{Event, Value, Walk};
use kafka_view::{Decode, Request, VersionError};

impl Connection<'_> {
    /// Sends a request in the highest version that suits it.
    pub(crate) fn start_call<R: Request>(&mut self, request: &R) -> Result<i32, Error> {
        let version = request.best_version(self.versions(R::API_KEY)).map_err(|error| match error {
            VersionError::Encode(_) => Invalid::Request(R::API_KEY).into(),
            _ => Error::Unsupported(R::API_KEY),
        })?;
        self.send(request, version, 0)
    }

    /// Whether more of a response has to arrive, and the window has room for it.
    pub(crate) fn awaits_broker(&self) -> bool {
        self.in_flight() > 0 && !self.incoming.awaits_reader()
    }

    /// Decodes the response, and obeys its throttle time.
    pub(crate) fn end_call<R: Request>(&mut self, id: i32) -> Result<R::Response<'_>, Error> {
        let body = self.body(id)?.unwrap_or_default();
        self.throttle(throttle_time_ms::<R>(body, self.oldest().version).unwrap_or(0));
        self.response::<R>(id)?.ok_or(Error::TimedOut)
    }
}

fn throttle_time_ms<R: Request>(body: &[u8], version: i16) -> Option<i32> {
    Walk::new(R::Response::SCHEMA, body, version).ok()?.map_while(Result::ok).find_map(|step| match step.event {
        Event::Value(Value::Int(ms))
            if R::Response::NAMES.field(step.field?)?.1.eq_ignore_ascii_case("ThrottleTimeMs") =>
        {
            ms.try_into().ok()
        }
        _ => None,
    })
}

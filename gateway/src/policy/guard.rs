//! What a guard can decide.
//!
//! Kafka reads some bytes that the library rejects, such as a known tag with a wrong size. A decode error therefore says nothing about
//! what a broker would do with the request, and must never count as "nothing found".

use crate::failure::{Failure, Violation};
use kafka_view::messages::header::RequestPreamble;
use kafka_view::{DecodeError, ErrorCode};

/// A guard's result: allowed, refused or unreadable. `?` turns a decode error into the last.
pub type Verdict = Result<Allowed, Denied>;

/// A guard has read all fields that concern it, and has no objection.
#[derive(Debug, PartialEq)]
pub struct Allowed;

/// Why a request does not go upstream.
#[derive(Debug, PartialEq)]
pub enum Denied {
    /// The client gets a response with this error.
    Refused(ErrorCode),
    /// The connection is closed, as a broker would close it.
    Unreadable(DecodeError),
}

impl Denied {
    /// The reason to close the connection. A refusal is one, too, if the start of the request has gone upstream.
    pub fn failure(self, request: RequestPreamble) -> Failure {
        match self {
            Denied::Refused(code) => Violation::CutOff(request.api_key, code).into(),
            Denied::Unreadable(error) => Violation::Unreadable(request, error).into(),
        }
    }
}

impl From<DecodeError> for Denied {
    fn from(error: DecodeError) -> Self {
        Denied::Unreadable(error)
    }
}

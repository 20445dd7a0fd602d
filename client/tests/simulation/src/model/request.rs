//! One request, as its handler sees it.

use super::fault::Fault;
use kafka_view::{ApiKey, Decode, ErrorCode, Response, frame};
use std::fmt::Debug;

pub(super) struct Request<'a> {
    pub connection: usize,
    pub node: i32,
    pub api: ApiKey,
    pub version: i16,
    pub correlation_id: i32,
    pub body: &'a [u8],
    pub fault: Fault,
    pub started_at: u64,
}

pub(super) enum Reply {
    Frame(Vec<u8>),
    /// A long poll: handle the request again at this time, or when the cluster changes.
    Wait(u64),
    /// A Produce request with `acks` 0 has no response.
    Nothing,
    Close,
}

impl<'a> Request<'a> {
    pub fn decode<V: Decode<'a>>(&self) -> V {
        V::decode(self.body, self.version).unwrap_or_else(|error| panic!("malformed {} request: {error}", self.api))
    }

    pub fn reply(&self, response: &(impl Response + Debug)) -> Reply {
        // `append_response` would zero the frame byte by byte in unoptimized code.
        let encode = |frame: &mut [u8]| frame::encode_response(response, self.version, self.correlation_id, frame);
        let mut frame = vec![0; 1024];
        let mut result = encode(&mut frame);
        if let Some(needed) = result.as_ref().err().and_then(|error| error.needed()) {
            frame = vec![0; needed];
            result = encode(&mut frame);
        }
        frame.truncate(result.unwrap_or_else(|error| panic!("{error} in {response:?}")));
        Reply::Frame(frame)
    }

    /// Fails if the whole request is to fail.
    pub fn check(&self) -> Result<(), ErrorCode> {
        if let Fault::Error(code) = self.fault { Err(code) } else { Ok(()) }
    }

    /// Fails if the whole request or this partition is to fail.
    pub fn check_partition(&self, partition: usize) -> Result<(), ErrorCode> {
        match self.fault {
            Fault::PartitionError(failing, code) if failing == partition => Err(code),
            _ => self.check(),
        }
    }

    /// Counts a long poll that waits for longer than any schedule's `max_wait_ms`.
    pub fn note_wait(&self, max_wait_ms: i32, now: u64) {
        if max_wait_ms > 3000 && now == self.started_at {
            event!("idle poll", "c{} for {max_wait_ms} ms", self.connection);
        }
    }

    pub fn throttle_ms(&self) -> i32 {
        if let Fault::Throttle(ms) | Fault::ThrottleAndDrop(ms) = self.fault { ms } else { 0 }
    }
}

pub(super) fn code<T>(result: &Result<T, ErrorCode>) -> ErrorCode {
    *result.as_ref().err().unwrap_or(&ErrorCode::NONE)
}

pub(super) fn require(condition: bool, otherwise: ErrorCode) -> Result<(), ErrorCode> {
    if condition { Ok(()) } else { Err(otherwise) }
}

/// Collects the elements of an array in a response, which borrows them.
pub(super) fn each<T, U>(items: impl IntoIterator<Item = T>, map: impl FnMut(T) -> U) -> Vec<U> {
    items.into_iter().map(map).collect()
}

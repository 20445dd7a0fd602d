//! Parses a response without the library.

use super::fault::Fault;
use crate::{Body, BodyReader};
use kafka_view::ErrorScope;

pub struct Response<'a> {
    /// Why the whole request has failed.
    pub failure: Option<Fault>,
    /// The partitions of all topics.
    pub partitions: Vec<Partition<'a>>,
}

pub struct Partition<'a> {
    pub topic_id: [u8; 16],
    pub index: i32,
    pub error_code: i16,
    pub acknowledge_error_code: i16,
    pub records: &'a [u8],
    pub ranges: Vec<Acquired>,
}

/// An element of `acquired_records`.
#[derive(Clone, Copy)]
pub struct Acquired {
    pub first: i64,
    pub last: i64,
    pub delivery_count: i16,
}

impl<'a> Response<'a> {
    pub fn read(body: &mut BodyReader<'a>, version: i16) -> Self {
        let throttle_time_ms = body.int32();
        let error_code = body.error_code();
        body.nullable_string(); // ErrorMessage
        if version >= 1 {
            body.int32(); // AcquisitionLockTimeoutMs
        }
        let mut partitions = Vec::new();
        for _ in 0..body.count() {
            let topic_id = body.uuid();
            for _ in 0..body.count() {
                partitions.push(Partition::read(body, version, topic_id));
            }
            body.tags();
        }
        node_endpoints(body);
        body.tags();
        let range_count: usize = partitions.iter().map(|partition| partition.ranges.len()).sum();
        let failure = match (error_code, throttle_time_ms, range_count) {
            (0, 1.., 0) => Some(Fault::Throttled(throttle_time_ms)),
            (0, _, _) => None,
            _ => Some(Fault::Broker(ErrorScope::Request, error_code)),
        };
        Response { failure, partitions }
    }
}

impl<'a> Partition<'a> {
    fn read(body: &mut BodyReader<'a>, version: i16, topic_id: [u8; 16]) -> Self {
        let index = body.int32();
        let error_code = body.error_code();
        body.nullable_string(); // ErrorMessage
        let acknowledge_error_code = body.error_code();
        body.nullable_string(); // AcknowledgeErrorMessage
        body.int32(); // LeaderId
        body.int32(); // LeaderEpoch
        body.tags();
        let records = if version == 0 { body.nullable_records().unwrap_or_default() } else { body.records() };
        let mut ranges = Vec::new();
        for _ in 0..body.count() {
            ranges.push(Acquired { first: body.int64(), last: body.int64(), delivery_count: body.int16() });
            body.tags();
        }
        body.tags();
        Partition { topic_id, index, error_code, acknowledge_error_code, records, ranges }
    }
}

pub fn node_endpoints<'a>(body: &mut impl Body<'a>) {
    for _ in 0..body.count() {
        body.int32(); // NodeId
        body.string(); // Host
        body.int32(); // Port
        body.nullable_string(); // Rack
        body.tags();
    }
}

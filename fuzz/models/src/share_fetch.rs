//! Fuzzes ShareFetch: the decoders and the readers of acquired records do what a naive model does.
//!
//! `generate` writes a response, `response` and `log` parse it again, and `model` predicts what a member finds in it.
//! `batches`, `view`, `delivery` and `chunked` compare the library with that prediction. `request` covers the other direction.

mod acks;
mod arrivals;
mod batches;
mod chunked;
mod delivery;
mod fault;
mod generate;
mod generate_records;
mod log;
mod model;
mod request;
mod response;
mod settings;
mod view;

use crate::{BodyReader, Input, decode_checked, with_buffers};
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_fetch::ShareFetchResponseView;
use model::Model;
use response::Response;
use settings::{AMPLE_MEMORY, Settings};

/// Input: the `Settings`, then choices for the message. Returns the length of the response's body, or `None` for a request.
pub fn check(data: &[u8]) -> Option<usize> {
    let mut input = Input(data);
    let settings = Settings::new(&mut input);
    if settings.is_request {
        request::check(input, &settings);
        return None;
    }
    let body = generate::response(input, settings.version);
    check_response(&body, &settings);
    Some(body.len())
}

fn check_response(body: &[u8], settings: &Settings) {
    let mut reader = BodyReader::new(body, true);
    let response = Response::read(&mut reader, settings.version);
    let Some(view) = decode_checked::<ShareFetchResponseView<'_>>(body, settings.version, reader) else { return };
    with_buffers([settings.memory_len, AMPLE_MEMORY], |[memory, buf]| {
        // All partitions and readers share a decompressor, so unread output of one must not appear in the next.
        let decompressor = &mut Decompressor::new(memory, settings.output_limit);
        let mut models = Vec::new();
        for partition in &response.partitions {
            let log = log::parse(partition.records, decompressor, settings.output_limit);
            batches::check_size_faults(&log, settings, buf);
            models.push(Model::new(partition, log));
        }
        // Plain loops keep no state between partitions, so one partition is enough.
        if let Some(model) = models.first() {
            batches::check(model, decompressor, buf);
        }
        view::check(&view, response.failure, &models, decompressor, settings);
        delivery::check(&view, &models, decompressor, settings);
        chunked::check(body, response.failure, &models, decompressor, settings);
    });
}

/// The seeds must still generate long arrays after a change to the generator.
#[test]
fn seeds_have_more_than_255_partitions_and_ranges() {
    let mut most_partitions = 0;
    let mut most_ranges = 0;
    for seed in test_support::seeds::samples("share_fetch") {
        let mut input = Input(&seed);
        let settings = Settings::new(&mut input);
        if settings.is_request {
            continue;
        }
        let body = generate::response(input, settings.version);
        let mut reader = BodyReader::new(&body, true);
        let partitions = Response::read(&mut reader, settings.version).partitions;
        if reader.finish().is_ok() {
            most_partitions = most_partitions.max(partitions.len());
            most_ranges = partitions.iter().map(|partition| partition.ranges.len()).fold(most_ranges, usize::max);
        }
    }
    assert!(most_partitions > 255 && most_ranges > 255, "{most_partitions} partitions, {most_ranges} ranges");
}

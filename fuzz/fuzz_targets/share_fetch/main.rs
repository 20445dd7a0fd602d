//! Fuzzes the readers of acquired records: they deliver and acknowledge what a naive model does.
//!
//! `generate` writes a response, `log` parses its batches again, and `model` predicts what a member finds in them.
//! `view`, `delivery`, `chunked` and `acks` compare the library with that prediction.
#![no_main]

mod acks;
mod chunked;
mod delivery;
mod generate;
mod log;
mod model;
mod view;

use generate::Response;
use kafka_view::compression::Decompressor;
use kafka_view::messages::share_fetch::{PartitionDataView, ShareFetchResponseView};
use kafka_view::{BrokerError, Decode, ErrorScope};
use kafka_view_fuzz::{Input, assert_yields, with_buffers};
use libfuzzer_sys::fuzz_target;
use model::Model;
use test_support::chunks::Chunks;

/// More ranges than the acknowledgements of a generated partition need.
const AMPLE: usize = 2048;
/// The limit of a decompressor. Generated batches are smaller.
const OUTPUT_LIMIT: u64 = 1 << 17;
/// Enough memory for any output within the limit.
const MEMORY: usize = 1 << 18;

fuzz_target!(|data: &[u8]| share_fetch(data));

/// Input: the reader, the size of its memory, eight actions of the member, then choices for the response.
fn share_fetch(data: &[u8]) {
    let mut input = Input(data);
    let [reader, size] = input.chunk();
    let actions: [u8; 8] = input.chunk();
    let response = generate::response(input);
    let window_len = if size < 128 { response.body.len() + 64 } else { usize::from(size) - 64 };
    let chunks = Chunks::of_byte((reader / 8) ^ 1);
    with_buffers([MEMORY, window_len], |[memory, window]| {
        let models: Vec<_> = response.partitions.iter().map(|partition| Model::new(partition, memory)).collect();
        let check_calls = match reader % 8 {
            0 => view::check_calls::<64>,
            1 => view::check_calls::<0>,
            2 => view::check_calls::<1>,
            3 => view::check_calls::<2>,
            4 => view::check_calls::<5>,
            5 => {
                return check_view(
                    &response,
                    &models,
                    &mut memory[..size.into()],
                    size,
                    &view::check_with_little_memory,
                );
            }
            6 => return chunked::check::<AMPLE>(&response, &models, chunks, window, memory),
            _ => return chunked::check::<2>(&response, &models, chunks, window, memory),
        };
        check_view(&response, &models, memory, size, &|partition, decompressor, model| {
            check_calls(partition, decompressor, model, &actions);
        });
        let check_steps = if reader % 2 == 0 { delivery::check::<32> } else { delivery::check::<2> };
        check_steps(&response, &models, memory, &actions);
    });
}

/// Checks `partitions` and the broker's errors, and passes each readable partition to `check`.
fn check_view(
    response: &Response,
    models: &[Model],
    memory: &mut [u8],
    split: u8,
    check: &dyn Fn(&PartitionDataView<'_>, &mut Decompressor<'_>, &Model),
) {
    let view = ShareFetchResponseView::decode(&response.body, response.version).expect("the response is valid");
    assert_broker_error(view.partitions().err(), ErrorScope::Request, response.error_code);
    let Ok(partitions) = view.partitions() else { return };
    let expected: Vec<_> =
        response.partitions.iter().map(|written| (written.topic_id, written.index, &written.records[..])).collect();
    assert_yields(
        || view.partitions().expect("the request has not failed"),
        |(topic_id, data)| (topic_id.0, data.partition_index, data.records.unwrap_or_default().as_bytes()),
        &expected,
        split,
    );
    // The partitions share a decompressor, so unread output of one must not appear in the next.
    let mut decompressor = Decompressor::new(memory, OUTPUT_LIMIT);
    for (((_, partition), written), model) in partitions.zip(&response.partitions).zip(models) {
        let error = partition.acquired(&mut decompressor).err();
        assert_broker_error(error, ErrorScope::Partition { index: written.index }, written.error_code);
        if error.is_none() {
            check(&partition, &mut decompressor, model);
        }
    }
}

fn assert_broker_error(error: Option<BrokerError>, scope: ErrorScope, code: i16) {
    assert_eq!(error.map(|error| (error.scope, error.code.0)), (code != 0).then_some((scope, code)));
}

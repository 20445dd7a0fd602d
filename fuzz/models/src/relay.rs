//! Fuzzes the relay: on connections with random chunks and partial writes, it agrees with the views and the `Rewriter` on whole frames.
//!
//! One slot serves all connections of an input, so each but the first also checks `reset`.

mod connection;
mod coverage;
mod exchange;
mod expected;
mod frames;
mod pipe;
mod poll_loop;
mod requests;
mod responses;
mod seen;
mod setup;
mod slot;
mod verdict;

pub use coverage::{Coverage, Situation};

use crate::Input;
use connection::Connection;
use kafka_view::relay::{Memory, ObservesRequests, Relay};
use kafka_view::rewrite::Address;
use seen::Log;
use setup::Setup;
use slot::{Advertise, Slot};

const MAX_CONNECTIONS: usize = 4;

/// Input: choices for the buffers, the advertised host, and the connections.
pub fn check(data: &[u8]) -> Coverage {
    let mut input = Input(data);
    match input.byte() % 7 {
        0 | 1 => check_with(&mut Memory::<400, 150, 100_000, 3>::with_sizes(), input),
        2 => check_with(&mut Memory::<64, 150, 100_000, 1>::with_sizes(), input),
        3 | 4 => check_with(&mut Memory::<64, 300, 64, 3>::with_sizes(), input),
        _ => check_with(&mut Memory::new(), input),
    }
}

fn check_with<const REQUESTS: usize, const RESPONSES: usize, const OBSERVER: usize, const IN_FLIGHT: usize>(
    memory: &mut Memory<REQUESTS, RESPONSES, OBSERVER, IN_FLIGHT>,
    mut input: Input<'_>,
) -> Coverage {
    let setup = Setup::new(memory, &mut input);
    let advertise: Advertise<'_> = &|address: Address<'_>| setup.advertise(address);
    let request_log = Log::default();
    let response_log = Log::default();
    let relay = Relay::with_observer(memory, advertise, response_log.clone());
    let Some(len) = setup.request_observer else {
        return serve(Slot::new(relay, request_log, response_log), &setup, input);
    };
    let mut buffer = vec![0; len];
    let relay = relay.observe_requests(&mut buffer, request_log.clone());
    serve(Slot::new(relay, request_log, response_log), &setup, input)
}

fn serve<R: ObservesRequests, const IN_FLIGHT: usize>(
    mut slot: Slot<'_, R, IN_FLIGHT>,
    setup: &Setup,
    mut input: Input<'_>,
) -> Coverage {
    let mut coverage = Coverage::default();
    for _ in 0..MAX_CONNECTIONS {
        let connection = Connection::new(&mut input, setup);
        let outcome = poll_loop::run(&mut slot, &connection, &mut coverage);
        verdict::check(&connection, &outcome, setup, &mut coverage);
        if input.is_empty() {
            break;
        }
        coverage.add(outcome.end.reuse());
        slot.reset();
    }
    coverage
}
